//! The released paths of items that have moved or were renamed.

pub use crate::observe::{
    EventSource as ToldBy, InferenceSources as SignSources, InferredBoot as BootSigns, PollInterval as LookDistance,
    ProcessIdentity as ProcessLife, TimeEstimate as Span,
};

pub(crate) mod cluster {
    pub use crate::observe::cluster::{SAMPLE_TIMEOUT as LOOK_LIMIT, sample_cluster as look_at_cluster};
}

pub(crate) mod mirror {
    pub use crate::observe::mirror::read_details as look_again;
}

pub(crate) mod server_log {
    pub use crate::observe::server_log::{BootProblem as BootTrouble, UncleanablePartition as GivenUp};
}

mod methods {
    use crate::observe::BootReport;
    use crate::observe::BootWatch;
    use crate::observe::ProcessIdentity;
    use crate::observe::RecoveryThreads;
    use crate::terms::Timestamp;
    use std::io;
    use std::path::Path;
    use std::time::Duration;

    #[doc(hidden)]
    impl BootWatch {
        pub fn look(&mut self, now: Timestamp, timeout: Duration) -> io::Result<Option<BootReport>> {
            Self::poll(self, now, timeout)
        }

        pub fn lives(&self) -> bool {
            Self::is_running(self)
        }

        pub fn may_tell_more(&self) -> bool {
            Self::may_grow(self)
        }
    }

    #[doc(hidden)]
    impl ProcessIdentity {
        pub fn goes_on(&self, proc: &Path) -> bool {
            Self::is_running(self, proc)
        }
    }

    #[doc(hidden)]
    impl RecoveryThreads {
        pub fn look(&mut self, proc: &Path, pid: u32) -> io::Result<()> {
            Self::poll(self, proc, pid)
        }
    }
}
