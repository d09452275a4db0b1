//! The released paths of items that have moved or were renamed.

pub use crate::plan::{
    AdminRequest as LiveWish, ColdStartPlan as WholeCluster, FALLBACK_TIMEOUT_MS as UNTOLD_LIMIT_MS,
    FreeingProgress as FreedSoFar, LaggingReplica as Behind, LiveAction as LiveAct, LossDecision as Ask,
    LossReason as AskReason, PlanKind as PlanAct, PolicyRequest as Wish, QuotaLimit as Cap, Repair as Mend,
    ReplicaEnd as HeldEnd, SavedCommit as KeptCommit, SavedFile as KeptFile, StartupSlot as BootPlace,
    TruncationCause as CutCause,
};

pub(crate) mod cleanup {
    pub use crate::plan::cleanup::{
        Alternative as OtherWay, AlternativeAction as WayAct, CleanupGoal as CleanupWish, MoveDestination as Room,
        StaleFiles as Leftover, StaleProof as LeftoverProof, groups_text as groups_in_words,
        move_alternatives as move_ways, retention_alternatives as shorten_ways,
    };
}

pub(crate) mod preflight {
    pub use crate::plan::preflight::{
        ASSUMED_RATES as ASSUMED, MetadataStore as MetadataKept, StartupEffect as AtBoot, StartupFacts as BootFacts,
        StartupRates as BootRates, StartupTime as BootTime, StartupUser as BootUser, VolumeBacking as VolumeKept,
        check_startup as check_boot, estimate_startup_time as boot_time,
    };
}

pub(crate) mod relocation {
    pub use crate::plan::relocation::FreeCapacity as Room;
}

pub(crate) mod retention {
    pub use crate::plan::retention::{StaleSegment as LeftoverSegment, StaleSegmentKind as LeftoverKind};
}

pub(crate) mod volumes {
    pub use crate::plan::volumes::OpenDeletedFiles as HeldBytes;
}

mod methods {
    use crate::plan::volumes::VolumeRow;

    #[doc(hidden)]
    impl VolumeRow {
        pub fn is_full(&self) -> bool {
            self.is_exhausted()
        }
    }

    use crate::plan::AdminRequest;
    use crate::plan::GroupPositions;
    use crate::plan::LivePlan;
    use crate::plan::Policy;
    use crate::plan::Repair;
    use crate::plan::ReplicaEvidence;
    use crate::plan::TruncationTarget;
    use crate::plan::Verdict;
    use crate::plan::cleanup::DeletionCost;
    use crate::plan::cleanup::GroupCommits;
    use crate::plan::preflight::StartupFacts;
    use crate::plan::retention::RetentionLimits;
    use crate::plan::volumes::DirState;
    use std::path::Path;

    #[doc(hidden)]
    impl AdminRequest {
        pub fn words(&self) -> String {
            Self::command_text(self)
        }
    }

    #[doc(hidden)]
    impl DeletionCost {
        pub fn words(self) -> String {
            Self::label(self)
        }
    }

    #[doc(hidden)]
    impl DirState {
        pub fn word(self) -> &'static str {
            Self::label(self)
        }
    }

    #[doc(hidden)]
    impl GroupCommits {
        pub fn unasked() -> Self {
            Self::skipped()
        }
    }

    #[doc(hidden)]
    impl GroupPositions {
        pub fn sentence(&self) -> String {
            Self::description(self)
        }
    }

    #[doc(hidden)]
    impl LivePlan {
        pub fn sentence(&self) -> String {
            Self::description(self)
        }

        pub fn kafka_line(&self, options: &str) -> String {
            Self::kafka_command(self, options)
        }
    }

    #[doc(hidden)]
    impl Policy {
        pub fn forbids_acting(&self) -> Option<String> {
            Self::forbids_changes(self)
        }
    }

    #[doc(hidden)]
    impl Repair {
        pub fn backwards(&self) -> Option<Self> {
            Self::inverse(self)
        }
    }

    #[doc(hidden)]
    impl ReplicaEvidence {
        pub fn others_in_words(&self) -> Option<String> {
            Self::others_text(self)
        }
    }

    #[doc(hidden)]
    impl RetentionLimits {
        pub fn most_jitter_ms(&self) -> i64 {
            Self::max_jitter_ms(self)
        }
    }

    #[doc(hidden)]
    impl StartupFacts {
        pub fn ends_with(&self, dir: &Path) -> bool {
            Self::exits_on_failure_of(self, dir)
        }
    }

    #[doc(hidden)]
    impl TruncationTarget {
        pub fn words(self) -> String {
            Self::label(self)
        }

        pub fn is_mark(self) -> bool {
            Self::uses_checkpoint(self)
        }
    }

    #[doc(hidden)]
    impl Verdict {
        pub fn is_left(&self) -> bool {
            Self::is_unresolved(self)
        }
    }
}
