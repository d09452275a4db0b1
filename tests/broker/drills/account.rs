//! The loss accounts that krescue gave the operator, as its JSON has them.

use std::ops::RangeInclusive;

use serde::Deserialize;
use serde_json::Value;

use super::intact::Intact;

#[derive(Debug, Clone, Deserialize)]
pub(super) struct Entry {
    pub(super) partition: String,
    pub(super) first_offset: Option<i64>,
    pub(super) last_offset: Option<i64>,
    pub(super) records: Option<usize>,
    pub(super) count: Count,
    pub(super) cause: String,
    pub(super) other_copies: Copies,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Count {
    Exact,
    AtLeast,
    AtMost,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Copies {
    Proved,
    None,
    Unknown,
}

impl Entry {
    pub(super) fn offsets(&self) -> RangeInclusive<i64> {
        self.first_offset.unwrap_or(0)..=self.last_offset.unwrap_or(i64::MAX)
    }
}

/// The occasion of an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Occasion {
    /// The operator went on to apply this plan.
    Plan,
    /// The operator went on to start the broker.
    Verdict { is_safe: bool },
}

/// An account that the operator acted on. The others do not count: a loss that a verdict predicts and the advised
/// repair then avoids is no announcement.
#[derive(Debug, Clone)]
pub(super) struct Account {
    pub(super) occasion: Occasion,
    pub(super) entries: Vec<Entry>,
    /// Whether it says that any partition may lack its newest records.
    pub(super) warns_of_lost_writes: bool,
    /// The disks at the time of the account.
    pub(super) intact: Intact,
}

impl Account {
    /// Reads the `loss_account` of a JSON line. A line without one announces nothing.
    pub(super) fn parse(line: &Value, occasion: Occasion, intact: Intact) -> Self {
        let list = |name: &str| line["loss_account"][name].as_array().into_iter().flatten();
        let entries = list("entries").map(|entry| Entry::deserialize(entry).unwrap());
        // What a startup would delete after a plan is only a forecast, because another plan may follow.
        let is_binding = |entry: &Entry| occasion != Occasion::Plan || !entry.cause.starts_with("startup");
        Self {
            occasion,
            entries: entries.filter(is_binding).collect(),
            warns_of_lost_writes: list("unchecked").any(|name| name == "lost_writes"),
            intact,
        }
    }

    /// Extends the account of a retention limit on `topic`: each of `records` newer ones pushes an old one out.
    pub(super) fn roll_on(&mut self, topic: &str, records: i64) {
        for (partition, offsets) in self.intact.offsets.iter().filter(|partition| partition.0.starts_with(topic)) {
            let own = self.entries.iter().filter(|entry| entry.partition == *partition);
            let announced = own.filter_map(|entry| entry.last_offset).max();
            let Some(first) = announced.or(offsets.first().copied()) else {
                continue;
            };
            self.entries.push(Entry {
                partition: partition.clone(),
                first_offset: Some(first),
                last_offset: Some(first + records),
                records: None,
                count: Count::Unknown,
                cause: "plan".to_owned(),
                other_copies: Copies::None,
            });
        }
    }

    /// Checks whether the account says that the cluster loses, or may lose, this record.
    pub(super) fn names(&self, partition: &str, offset: i64) -> bool {
        self.entries.iter().any(|entry| {
            entry.partition == partition && entry.other_copies != Copies::Proved && entry.offsets().contains(&offset)
        })
    }
}
