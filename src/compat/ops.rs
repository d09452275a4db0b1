//! The released paths of items that have moved or were renamed.
#![expect(missing_docs, reason = "the items are documented at their new paths")]

pub mod broker {
    pub use crate::compat::inspection::{Inspection, ReadWhileRunning};
    pub use crate::host::{
        Candidate, Identity, Presence, SearchResult, TopicSettings, VersionBasis, VersionChoice, choose_version,
        find_candidates, only_candidate, presence_of, topic_settings,
    };
    pub use crate::plan::version_source::NOT_DETECTED;
}

mod methods {
    use crate::compat::inspection::{Inspection, ReadWhileRunning};
    use crate::host::{Candidate, Presence};
    use crate::ops::cluster::{LiveClient, ReportedLogs};
    use crate::ops::retention::{EffectiveConfig, ReportedSettings};
    use crate::ops::{Context, OpError};

    #[doc(hidden)]
    impl Candidate {
        pub fn own_log_dirs(&self) -> bool {
            Self::has_configured_log_dirs(self)
        }
    }

    #[doc(hidden)]
    impl EffectiveConfig {
        #[must_use]
        pub fn told(self, told: ReportedSettings) -> Self {
            Self::with_reported(self, told)
        }
    }

    #[doc(hidden)]
    impl Inspection {
        pub fn whatever_is_there(
            context: &Context,
            candidate: Candidate,
            beside: ReadWhileRunning,
        ) -> Result<Self, OpError> {
            Self::of_any_state(context, candidate, beside)
        }
    }

    #[doc(hidden)]
    impl Presence {
        pub fn word(&self) -> &'static str {
            Self::label(self)
        }
    }

    #[doc(hidden)]
    impl ReportedLogs {
        pub async fn ask_by(live: &LiveClient, look: &Inspection) -> Result<Self, OpError> {
            Self::query_with(live, look).await
        }
    }
}
