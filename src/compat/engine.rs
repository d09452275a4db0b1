//! The released paths of items that have moved or were renamed.

pub use crate::engine::{
    ActiveChange as InForce, AuditAction as AuditAct, AuditContents as AuditText, BriefEvent as ToldEvent,
    BrokerActivity as Beside, CleanupDraft as MadeCleanup, DraftPlan as MadePlan, GroupsLookup as AskGroups,
    PartitionPredicate as AskPartition, PlanBackup as KeptPlan, ProofLookup as AskProof, ReplicaOnDisk as HeldLog,
    StartupReadProgress as BootDirsRead, list_backups as kept_plans, purge_backup as purge_kept,
    read_startup_facts as read_boot_dirs,
};

mod methods {
    use crate::engine::ActiveChange;
    use crate::engine::EngineError;
    use crate::engine::LiveStore;
    use crate::engine::Who;
    use crate::plan::LivePlan;
    use crate::plan::ReplicaSize;
    use crate::terms::Timestamp;

    #[doc(hidden)]
    impl LiveStore {
        pub fn carried_out(
            &self,
            stored: (&str, &LivePlan),
            before: &[ReplicaSize],
            who: &Who,
            at: Timestamp,
        ) -> Result<(), EngineError> {
            Self::mark_applied(self, stored, before, who, at)
        }

        pub fn in_force(&self) -> Vec<ActiveChange> {
            Self::active_changes(self)
        }
    }
}
