//! Where the recovery of Kafka 2.8 (`Log.scala`) differs from that of 3.0 and later (`LogLoader`).
//!
//! | Step | 2.8 | Later |
//! |---|---|---|
//! | A segment is scanned because of its index | Adds no leader epochs | Adds them |
//! | Leader epochs are trimmed from the start | To the first segment, if that is later | To the checkpointed log start offset |
//! | A segment after a truncation is deleted | Its snapshot stays until `file.delete.delay.ms` has passed | Its snapshot is deleted |
//! | A `.swap` file exists | Scans it and rebuilds its indexes. krescue leaves this to the broker | Renames it |

use super::Recovery;
use super::facts::Interrupt;
use super::state::State;
use crate::format::file_name::SWAP_SUFFIX;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::Verdict;

impl Recovery {
    pub(super) fn is_kafka_2(&self) -> bool {
        self.inputs.version.major < 3
    }

    /// Returns a `.swap` file because of which the partition is left to the broker.
    pub(super) fn swap_left_to_broker(&self) -> Option<&str> {
        let mut names = self.listing.iter().map(|entry| entry.stamp.name.as_str());
        names.find(|name| self.is_kafka_2() && name.ends_with(SWAP_SUFFIX))
    }

    /// Stops the recovery of a partition that is left to the broker.
    pub(super) fn leave_swaps(&self, state: &mut State) -> Result<(), Interrupt> {
        let Some(name) = self.swap_left_to_broker() else {
            return Ok(());
        };
        let version = self.inputs.version;
        let why = format!("Kafka {version} must complete an interrupted compaction or split itself");
        if self.inputs.truncation.is_some() {
            let cause = format!("{why} first ({name})");
            return Err(Interrupt::Stop(Verdict::Refused { cause }));
        }
        let text =
            format!("{why}. krescue leaves the partition unchanged, and did not check what startup will truncate.");
        let finding = Finding::new(FindingCode::NotLookedAt, Severity::Warning, text);
        let next = "To keep a backup, copy the partition directory before you start the broker.";
        state.findings.push(finding.file(name).next(next));
        Err(Interrupt::Stop(Verdict::Skipped { why }))
    }
}
