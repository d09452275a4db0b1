//! The released paths below `krescue::app`.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub use crate::compat::effect::Effect;
pub use crate::compat::event::{Event, update};
pub use crate::dashboard::action::{Action, PaneId};
pub use crate::dashboard::state::State;
pub use crate::dashboard::state::notice::Level;
pub use crate::dashboard::state::plan_request::{PlanRequest, Scope};
pub use crate::present::recording::Verified;

pub mod action {
    pub use crate::dashboard::action::{Action, FormKind, PaneId};
}

pub mod cluster_volumes {
    pub use crate::dashboard::panes::cluster_volumes::rows::{is_in_front, rows};
    pub use crate::dashboard::panes::cluster_volumes::state::ClusterVolumesView;
    pub use crate::present::volumes::{CAVEAT, TITLES, cells};
}

pub mod command {
    pub use crate::dashboard::forms::command::help::{COMMANDS, CommandHelp};
    pub use crate::dashboard::forms::command::parse::{complete, parse};
    pub use crate::dashboard::selection::find_log;
}

pub mod effect {
    pub use crate::compat::effect::Effect;
    pub use crate::dashboard::effect::Target;
    pub use crate::dashboard::state::plan_request::{PlanRequest, Scope};
    pub use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten};
}

pub mod event {
    pub use crate::compat::event::{CheckEvent, Event};
    pub use crate::dashboard::panes::recovery::state::detail::{BytesView, Field};
    pub use crate::dashboard::state::logs::RuleResults;
    pub use crate::dashboard::state::notice::Level;
    pub use crate::present::recording::Verified;
}

pub mod lines {
    pub use crate::dashboard::forms::shell_commands::text::lines;
    pub use crate::present::command_line::{hand_over_word, quote, short_hash, truncation_option};
}

pub mod operation {
    pub use crate::dashboard::action::{MenuItem, Operation, Target};
    pub use crate::dashboard::forms::menu::items::menu;
    pub use crate::dashboard::operation::rules::{cleanup_refusal, refusal, scope, tried};
    pub use crate::dashboard::selection::selected_volume;
}

pub mod plan_text {
    pub use crate::compat::plan_text::plan_lines;
    pub use crate::present::plan_line::{PlanLine, Tone};
}

pub mod recording {
    pub use crate::dashboard::recording::known;
    pub use crate::present::recording::{Fact, Header, Recorded};
}

pub mod recovery_pane {
    pub use crate::dashboard::panes::recovery::text::{row_finding, row_offsets};
}

pub mod session {
    pub use crate::dashboard::state::session::{ARMED_IDLE_MS, Mode, Session};
}

pub mod state {
    pub use crate::compat::app::state::{
        BrokerActivity as Beside, FinishedJob as Ended, OneTimeEvents as Once, PROMPT_GUARD_MS as PROMPT_DEAF_MS,
        StartupProblem as BootTold, TemporaryChange as KeptChange, WhatIfExtent as WhatIfReach,
    };
    pub use crate::compat::event::VolumeUpdate;
    pub use crate::dashboard::forms::command::state::CommandLine;
    pub use crate::dashboard::forms::free_space::state::{FreeDialog, FreeStage};
    pub use crate::dashboard::forms::overlay::Overlay;
    pub use crate::dashboard::forms::plan::admin_state::{LiveDialog, LiveWork, TemporaryChange};
    pub use crate::dashboard::forms::plan::state::PlanDialog;
    pub use crate::dashboard::forms::retention::what_if::{WhatIfEdit, WhatIfExtent, WhatIfField};
    pub use crate::dashboard::kit::{Direction, Filter, PROMPT_GUARD_MS, Prompt};
    pub use crate::dashboard::panes::mirror::columns::{MirrorColumn, MirrorPage};
    pub use crate::dashboard::panes::mirror::state::{MirrorRow, MirrorSort, MirrorView};
    pub use crate::dashboard::panes::overview::state::Focus;
    pub use crate::dashboard::panes::recovery::state::LogTable;
    pub use crate::dashboard::panes::recovery::state::column::LogColumn;
    pub use crate::dashboard::panes::recovery::state::detail::{Detail, DetailItem};
    pub use crate::dashboard::panes::replicas::state::column::ReplicaColumn;
    pub use crate::dashboard::panes::replicas::state::stored::StoredReplicas;
    pub use crate::dashboard::panes::replicas::state::table::{ReplicaScope, ReplicaTable};
    pub use crate::dashboard::panes::replicas::state::{ClusterView, ReplicaKey};
    pub use crate::dashboard::panes::segments::state::SegmentsView;
    pub use crate::dashboard::panes::segments::state::facts::{
        HostKey, HostRow, Judged, LogKey, MapCell, MapScale, RetentionFacts, SegmentKey, key as log_key, segment_keys,
    };
    pub use crate::dashboard::panes::volumes::state::items::{FilesOfLog, UsageItem, UsageKey};
    pub use crate::dashboard::panes::volumes::state::sort::{VolumeColumn, VolumeSort};
    pub use crate::dashboard::panes::volumes::state::{VolumesView, row_of};
    pub use crate::dashboard::state::boot::{Boot, OneTimeEvents, StartupProblem, is_same as is_same_dir};
    pub use crate::dashboard::state::event_clock::EventClock;
    pub use crate::dashboard::state::logs::Logs;
    pub use crate::dashboard::state::logs::row::{BootRow, Choice, DirRow, LogId, LogRow, Place, is_log};
    pub use crate::dashboard::state::notice::{NOTICE_MS, Notice};
    pub use crate::dashboard::state::view::{HandOverChoice, Pending, View};
    pub use crate::dashboard::state::work::{Work, WorkKind, seconds};
    pub use crate::dashboard::state::world::{BrokerActivity, FinishedJob, KilledJob, ShownPlan, World};
    pub use crate::dashboard::state::{Frozen, Setup, State, Subject};
    pub use crate::observe::DirReport as BootDir;
    pub use crate::present::admin::freeing::Freeing;
    pub use crate::present::cleanup::offer::{
        CleanupCandidates as FreeCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover, free_lines,
    };
    pub use crate::present::mirror::{MirrorFlow, MirrorRead, MirrorState as MirrorWorld};
    pub use crate::present::offline::effect::shortens;
    pub use crate::present::replicas::facts::{ClusterFacts, ClusterTotals as ClusterSums, ReplicaForecast};
    pub use crate::present::volumes::VolumesFacts;

    pub mod forms {
        pub use crate::compat::forms::{
            AdminCheck, BrokerResults, ClusterChange, ClusterReview, FormAnswer, FormReply, FormRequest, Query,
            QueryAnswer,
        };
        pub use crate::dashboard::forms::overlay::Form;
        pub use crate::dashboard::forms::state::DialogsView;
        pub use crate::dashboard::forms::submission::CleanupSelection;
        pub use crate::dashboard::query::Rescue;
        pub use crate::dashboard::state::logs::partition_dir::PartitionDir;
    }
}

pub mod volume_pane {
    pub use crate::dashboard::panes::volumes::text::{
        failed, fills, full, full_in, fullest, item_note, label, rates, state_line, summary, trouble,
    };
}

pub mod mirror_act {
    pub use crate::present::mirror::failover::{FailoverAction as FailoverAct, FailoverRequest as FailoverWish};
}

pub mod situation {
    pub use crate::compat::situation::Situation;
    pub use crate::present::start_verdict::do_not_start;
    pub use crate::present::urgency::Urgency;
}

pub mod volume_words {
    pub use crate::compat::app::volume_pane::*;
    pub use crate::present::volumes::known;
}

pub mod words {
    pub use crate::compat::app::recovery_pane::*;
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
    pub use crate::compat::app::operation::*;
    pub use crate::compat::app::operation::{MenuItem as ActItem, Operation as Act};
}

mod methods {
    use crate::compat::app::state::BootRow;
    use crate::compat::app::state::MirrorColumn;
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
