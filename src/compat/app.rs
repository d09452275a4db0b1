//! The released paths of items that have moved or were renamed.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub use crate::compat::effect::Effect;
pub use crate::compat::event::{Event, update};
pub use crate::present::recording::Verified;

pub(crate) mod lines {
    pub use crate::present::command_line::{hand_over_word, quote, short_hash, truncation_option};
}

pub(crate) mod cluster_volumes {
    pub use crate::present::volumes::{CAVEAT, TITLES, cells};
}

pub(crate) mod effect {
    pub use crate::compat::effect::Effect;
    pub use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten};
}

pub(crate) mod event {
    pub use crate::compat::event::{CheckEvent, Event};
    pub use crate::present::recording::Verified;
}

pub mod mirror_act {
    pub use crate::present::mirror::failover::{FailoverAction as FailoverAct, FailoverRequest as FailoverWish};
}

pub(crate) mod recording {
    pub use crate::present::recording::{Fact, Header, Recorded};
}

pub mod situation {
    pub use crate::compat::situation::Situation;
    pub use crate::present::start_verdict::do_not_start;
    pub use crate::present::urgency::Urgency;
}

pub(crate) mod forms {
    pub use crate::compat::forms::{
        AdminCheck, BrokerResults, ClusterChange, ClusterReview, FormAnswer, FormReply, FormRequest, Query, QueryAnswer,
    };
}

pub(crate) mod state {
    pub use crate::app::state::{
        BrokerActivity as Beside, FinishedJob as Ended, OneTimeEvents as Once, PROMPT_GUARD_MS as PROMPT_DEAF_MS,
        StartupProblem as BootTold, TemporaryChange as KeptChange, WhatIfExtent as WhatIfReach,
    };
    pub use crate::compat::event::VolumeUpdate;
    pub use crate::present::admin::freeing::Freeing;
    pub use crate::present::cleanup::offer::{
        CleanupCandidates as FreeCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover, free_lines,
    };
    pub use crate::present::mirror::{MirrorFlow, MirrorRead, MirrorState as MirrorWorld};
    pub use crate::present::replicas::facts::{ClusterFacts, ClusterTotals as ClusterSums, ReplicaForecast};
    pub use crate::present::volumes::VolumesFacts;
}

pub mod volume_words {
    pub use crate::app::volume_pane::*;
    pub use crate::present::volumes::known;
}

pub mod words {
    pub use crate::app::recovery_pane::*;
    pub use crate::present::recovery::{
        ask_reason, code, finding, hand_over, kept, loss, mend, owner, severity, step, stop,
    };
}

pub mod crash_loop {
    pub use crate::check::crash_loop::*;
    pub use crate::check::crash_loop::{
        Forecast as Foresight, ForecastInput as Prospect, forecast as foresee, forecast_report as foresee_report,
    };
}

pub mod killers {
    pub use crate::present::startup::kill_risks::kill_risks as killers;
    pub use crate::present::startup::kill_risks::*;
}

pub mod boot_remedy {
    pub use crate::present::startup::remedy::*;
}

pub mod boot_words {
    pub use crate::present::startup::status::TroubleText as Told;
    pub use crate::present::startup::status::*;
}

pub mod live_words {
    pub use crate::present::admin::*;
    pub use crate::present::admin::{
        OutcomeKind as Told, class_text as class_words, next_check_countdown as next_pass_in,
        next_check_text as next_pass, restore_arguments as restore_words, what_if_arguments as what_if_words,
    };
}

pub mod free_words {
    pub use crate::present::cleanup::*;
    pub use crate::present::cleanup::{
        command_arguments as command_words, startup_effect as at_boot, startup_needs as boot_needs,
    };
}

pub mod confirm {
    pub use crate::present::confirm::*;
}

pub mod facts {
    pub use crate::present::facts::BackupFacts as KeptFacts;
    pub use crate::present::facts::*;
}

pub mod metadata_words {
    pub use crate::present::metadata::*;
}

pub mod replica_words {
    pub use crate::present::replicas::*;
    pub use crate::present::replicas::{
        remedy as next, state_text as state_words, truncation_note as will_cut, truncation_summary as cut_sentence,
    };
}

pub mod retention_words {
    pub use crate::present::retention::*;
}

pub mod text {
    pub use crate::present::text::*;
}

pub mod act {
    pub use crate::app::operation::*;
    pub use crate::app::operation::{MenuItem as ActItem, Operation as Act};
}

mod methods {
    use crate::app::state::BootRow;
    use crate::app::state::MirrorColumn;
    use crate::log::Severity;
    use crate::present::startup::status::TroubleText;

    #[doc(hidden)]
    impl BootRow {
        pub fn tell(&mut self, severity: Severity, told: &TroubleText) {
            Self::record_event(self, severity, told);
        }
    }

    #[doc(hidden)]
    impl MirrorColumn {
        pub fn word(self) -> String {
            Self::command_name(self)
        }
    }
}
