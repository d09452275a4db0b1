//! Decides whether an offline plan keeps a backup, and so whether it can be undone.

use std::path::Path;

use super::RecoveryPlan;

/// What an applied plan leaves for the way back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WayBack<'a> {
    /// Every file that the plan changes is kept in this quarantine, even one that Kafka can rebuild.
    Kept(&'a Path),
    /// The plan is an undo, which is never undone.
    OfUndo,
    /// The plan is an evacuation, which only reads its source.
    SourceStays,
    /// The plan moves partitions and deletes nothing of value, so another move reverses it.
    MoveBack,
    /// The plan cannot be undone.
    None,
}

impl RecoveryPlan {
    pub(crate) fn backup(&self) -> WayBack<'_> {
        match &self.quarantine {
            _ if self.undoes.is_some() => WayBack::OfUndo,
            _ if self.evacuation().is_some() => WayBack::SourceStays,
            _ if self.has_move() && !self.deletes_kept_data() => WayBack::MoveBack,
            Some(dir) => WayBack::Kept(dir),
            None => WayBack::None,
        }
    }

    /// Returns the quarantine from which the plan can be undone.
    pub(crate) fn backup_dir(&self) -> Option<&Path> {
        match self.backup() {
            WayBack::Kept(dir) => Some(dir),
            _ => None,
        }
    }

    pub(crate) fn keeps_backup(&self) -> bool {
        self.backup_dir().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{HandOver, PlanKind};
    use crate::terms::{KafkaVersion, Timestamp};

    fn cleanup(quarantine: Option<&str>, undoes: Option<&str>) -> RecoveryPlan {
        RecoveryPlan {
            schema: 1,
            act: PlanKind::CleanUp,
            kafka_version: KafkaVersion::NEWEST_KNOWN,
            version_source: String::new(),
            now: Timestamp(0),
            hand_over: HandOver::None,
            quarantine: quarantine.map(Into::into),
            undoes: undoes.map(str::to_owned),
            beside_broker: false,
            log_dirs: Vec::new(),
        }
    }

    #[test]
    fn a_plan_with_a_quarantine_keeps_a_backup_even_if_it_deletes_no_record() {
        assert_eq!(cleanup(Some("/kept"), None).backup_dir(), Some(Path::new("/kept")));
        assert_eq!(cleanup(None, None).backup(), WayBack::None);
    }

    #[test]
    fn an_undo_keeps_no_backup() {
        assert!(!cleanup(Some("/kept"), Some("hash")).keeps_backup());
    }
}
