//! Reads from this host's audit log where applied plans have cut logs, and which commits were beyond those cuts.
//!
//! Once a log has grown again, nothing in the cluster proves that a commit is from before its cut.

use std::collections::BTreeMap;

use crate::engine::{AuditAction, ClusterStore, CommitReset, read_standing_records};
use crate::format::file_name::DirName;
use crate::ops::{Context, OpError};
use crate::plan::loss::{Cause, Copies, GroupEffect, LossEntry};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// Kafka's default `offsets.retention.minutes`.
const COMMIT_RETENTION_MS: i64 = 7 * 24 * 3_600_000;

/// The losses of applied plans, by partition and oldest first, each with its time.
#[derive(Debug, Default)]
pub(super) struct SavedCuts {
    losses: BTreeMap<TopicPartition, Vec<(String, LossEntry)>>,
    resets: Vec<CommitReset>,
    /// The time before which the commit of an idle group has expired.
    expired_before: String,
}

/// What the audit log says about one commit. Of several answers, the lowest one holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SavedCut {
    /// The commit is from before the log was cut at this offset.
    Before(Offset),
    /// The commit is among the lost offsets, but the plan could not read it.
    Unknown,
}

impl SavedCuts {
    pub(super) fn read(context: &Context, cluster: Option<&str>) -> Result<Self, OpError> {
        let Some(dir) = &context.settings.state_dir else {
            return Ok(Self::default());
        };
        let records = read_standing_records(&dir.value, cluster)?;
        let mut losses: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for record in records {
            let is_election = matches!(record.entry.act, AuditAction::Live { .. });
            // What a startup would delete is a forecast, and deleting the oldest records moves no log end.
            let entries = record.loss_account.into_iter().flat_map(|account| account.entries);
            for mut entry in entries.filter(|entry| {
                matches!(entry.cause, Cause::Plan | Cause::AlreadyLost)
                    && entry.is_data_loss()
                    && !entry.on_all_replicas
            }) {
                // An election is recorded before it happens, and may have failed.
                if is_election {
                    entry.other_copies = Copies::Unknown;
                }
                if let Some(partition) = DirName::parse(&entry.partition).partition() {
                    let at = record.entry.at.clone();
                    losses.entry(partition.clone()).or_default().push((at, entry));
                }
            }
        }
        let resets = ClusterStore::new(&dir.value).resets(cluster)?;
        let expired_before = Timestamp(context.now.0.saturating_sub(COMMIT_RETENTION_MS)).rfc3339();
        Ok(Self { losses, resets, expired_before })
    }

    /// Checks whether a commit from before one of the losses can still exist.
    pub(super) fn has_recent(&self) -> bool {
        self.losses.values().flatten().any(|(at, _)| *at >= self.expired_before)
    }

    pub(super) fn has(&self, partition: &TopicPartition) -> bool {
        self.losses.contains_key(partition)
    }

    /// Returns the last reset of a commit from this host.
    pub(super) fn reset_of(&self, group: &str, partition: &TopicPartition) -> Option<&CommitReset> {
        let mut resets = self.resets.iter();
        resets.find(|reset| reset.group == group && reset.partition == *partition)
    }

    /// Judges the commit of `group` in a log that now ends at `end`.
    ///
    /// One replica's loss cuts nothing if another replica had the records, so it counts only if the cluster's log
    /// `was_cut_at` that offset.
    pub(super) fn judge(
        &self,
        (group, partition): (&str, &TopicPartition),
        (committed, end): (Offset, Offset),
        was_cut_at: impl Fn(Offset) -> bool,
    ) -> Option<SavedCut> {
        let reset = self.reset_of(group, partition);
        // A group may have read a replica that diverged before the leader's end, but not past that replica's own.
        let answers = self.losses.get(partition)?.iter().filter_map(|(at, entry)| {
            let cut = entry.first_offset.filter(|cut| *cut < committed && *cut <= end)?;
            let is_settled = reset.is_some_and(|reset| reset.at >= *at);
            if is_settled || entry.other_copies != Copies::None && !was_cut_at(cut) {
                return None;
            }
            let is_inside = entry.last_offset.map(|last| committed <= last.plus(1));
            let answer = match entry.groups.iter().find(|known| known.group == group) {
                Some(seen) => (seen.effect == GroupEffect::BeyondEnd && seen.committed == committed)
                    .then_some(SavedCut::Before(cut)),
                None if entry.groups_complete || is_inside == Some(false) => None,
                None if committed > end => Some(SavedCut::Before(cut)),
                // Without a known end of the loss, any commit after the cut may be from before it.
                None if entry.cause == Cause::Plan && *at >= self.expired_before => Some(SavedCut::Unknown),
                None => is_inside.map(|_| SavedCut::Unknown),
            };
            answer.map(|answer| (is_inside == Some(false), answer))
        });
        answers.min().map(|(_, answer)| answer)
    }
}
