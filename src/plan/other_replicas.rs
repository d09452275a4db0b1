//! Advice that needs another replica. The findings' own sentences hold for a sole replica, and this adds to them.

use crate::format::file_name::PartitionFile;
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::CommandLine;

/// Returns how another replica helps with a finding, as a clause.
fn help(finding: &Finding) -> Option<String> {
    use FindingCode as Code;
    // The repair options of a recovery say whether the leader can replace damaged records.
    if finding.severity == Severity::Routine || finding.damage.is_some() || finding.is_cut() {
        return None;
    }
    let file = finding.file.as_deref().map(PartitionFile::parse);
    let is_segment = file.is_some_and(|file| file.is_log());
    Some(match finding.code {
        Code::Refused if finding.severity == Severity::Fatal => {
            format!("{} shows whether Kafka can refetch it from the leader", CommandLine::recover())
        }
        Code::SegmentMissing | Code::SegmentEmptied | Code::SegmentDropped => {
            "compare this replica with the other replicas before this broker becomes leader".to_owned()
        }
        Code::SegmentTooLarge | Code::NotAFile if is_segment => {
            "you can copy the partition directory from another replica while that broker is stopped".to_owned()
        }
        Code::DuplicatePartition => "compare both copies with the other replicas".to_owned(),
        Code::OffsetsGoBack | Code::OffsetOverflow | Code::LeaderEpochsChanged | Code::IndexCorrupt
            if is_segment && !finding.next.is_empty() =>
        {
            "compare this replica with the other replicas, and refetch it if it differs".to_owned()
        }
        _ => return None,
    })
}

impl Finding {
    /// Adds the advice that needs another replica, unless the partition has none.
    ///
    /// `others` returns the other brokers that hold the partition, or `None` if they are unknown.
    pub(crate) fn advise_other_replicas(&mut self, others: impl FnOnce() -> Option<Vec<i32>>) {
        let Some(help) = help(self) else { return };
        let condition = match others().as_deref() {
            Some([]) => return,
            Some(_) => "The partition is replicated, so",
            None => "If the partition is replicated,",
        };
        let next = format!("{} {condition} {help}.", self.next);
        next.trim_start().clone_into(&mut self.next);
    }
}
