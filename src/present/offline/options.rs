//! The repair options of a damaged partition, as both front ends show them.

use std::path::PathBuf;

use crate::plan::OnLoss;
use crate::plan::loss::{Count, LossAccount, RecordState};
use crate::present::account::count_text;
use crate::terms::TopicPartition;

/// A damaged partition and its options.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartitionRepairs {
    pub(crate) log_dir: PathBuf,
    pub(crate) dir_name: String,
    pub(crate) partition: TopicPartition,
    /// The damage, in full sentences.
    pub(crate) problem: String,
    /// The available options come first, and among them the one that loses the least.
    pub(crate) options: Vec<Repair>,
}

impl PartitionRepairs {
    /// Returns the available option that loses the least, unless that is to change nothing.
    pub(crate) fn best(&self) -> Option<&Repair> {
        let first = self.options.first()?;
        (first.outcome.is_ok() && first.decision != OnLoss::Ask).then_some(first)
    }
}

/// One option, with the result of its trial plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Repair {
    /// [`OnLoss::Ask`] makes no decision.
    pub(crate) decision: OnLoss,
    /// What the partition has lost once the option is applied.
    pub(crate) loss: LossAccount,
    /// What happens, or why the option is not available.
    pub(crate) outcome: Result<String, String>,
    /// Whether the option failed its trial for lack of a clean shutdown marker.
    pub(crate) needs_marker: bool,
}

impl Repair {
    pub(crate) fn label(&self) -> &'static str {
        option_label(self.decision)
    }

    /// Returns the records that the cluster has lost once the option is applied.
    pub(crate) fn lost(&self) -> Count {
        let entries = self.loss.entries.iter();
        // A replica is moved away only while another one is in sync.
        Count::total(entries.filter(|entry| entry.is_data_loss() && entry.state != RecordState::Replica))
    }

    /// Returns the loss for a table: `nothing`, `5 records`.
    pub(crate) fn lost_text(&self) -> String {
        match self.lost() {
            _ if self.outcome.is_err() || self.decision == OnLoss::Ask => String::new(),
            Count::Exact(0) => "nothing".to_owned(),
            Count::Unknown => "unknown".to_owned(),
            count => count_text(count),
        }
    }
}

pub(crate) fn option_label(option: OnLoss) -> &'static str {
    match option {
        OnLoss::Salvage => "Salvage the damaged batches",
        OnLoss::SetAside => "Move it away and refetch it",
        OnLoss::CutHere => "Truncate only the damaged segment",
        OnLoss::LikeKafka => "Do what Kafka would do",
        OnLoss::Leave => "Leave the damage in place",
        OnLoss::Ask => "Decide later",
    }
}
