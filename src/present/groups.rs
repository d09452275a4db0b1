//! Compares the commits of consumer groups with the logs, for `krescue groups`. A *cut* is the offset to which a log
//! was truncated. A group whose commit is *beyond the cut* skips the new records that are written at those offsets.

use std::collections::BTreeSet;

use serde::Serialize;

use super::text::{offset, plural};
use crate::format::argument::is_selected_by;
use crate::plan::SavedCommit;
use crate::terms::{CommandLine, LeaderEpoch, Offset, TopicPartition};

pub(crate) const LOG_END_NOTE: &str = "Where no plan and no leader epoch shows the cut, the reset goes to the log end. \
    The group then skips any records that were written since the loss.";

pub(crate) const EPOCH_NOTE: &str = "Where no plan shows the cut, the reset goes to the end of the commit's leader epoch. \
    A client that commits an old epoch, such as Sarama, then reads records again.";

/// How krescue knows where a log was truncated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum CutSource {
    /// A plan in this host's audit log shows it.
    Plan,
    /// The end of the commit's epoch in the leader's log, for a commit after the log end.
    LeaderEpoch,
    /// The log end offset. The cut may be lower, if the log has grown since.
    LogEnd,
}

/// The first offset whose record a group has read, but which the log has lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cut {
    pub(crate) offset: Offset,
    /// The epoch of the last record before it.
    pub(crate) leader_epoch: Option<LeaderEpoch>,
    pub(crate) source: CutSource,
}

/// One commit of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GroupRow {
    pub(crate) group: String,
    pub(crate) partition: TopicPartition,
    pub(crate) commit: SavedCommit,
    pub(crate) has_members: Option<bool>,
    /// The log start offset and the log end offset, if they are known.
    pub(crate) log_range: Option<(Offset, Offset)>,
    pub(crate) cut: Option<Cut>,
    /// Whether the partition may have been truncated below the commit, although nothing proves it.
    pub(crate) may_be_cut: bool,
    /// A cut that only the commit's leader epoch suggests. It is no proof, because some clients commit an old epoch.
    pub(crate) suspected_cut: Option<Offset>,
}

/// The state of a commit, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum CommitState {
    /// The commit is after the offset to which the log was truncated.
    BeyondCut,
    Unknown,
    /// The commit is below the log start offset.
    BeforeStart,
    Ok,
}

impl CommitState {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::BeyondCut => "BEYOND CUT",
            Self::Unknown => "unknown",
            Self::BeforeStart => "before the log start",
            Self::Ok => "ok",
        }
    }
}

impl GroupRow {
    /// Checks whether `name` is the commit's group, topic or partition.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.group == name || is_selected_by(&self.partition, name)
    }

    pub(crate) fn new(group: &str, partition: TopicPartition, commit: SavedCommit) -> Self {
        Self {
            group: group.to_owned(),
            partition,
            commit,
            has_members: None,
            log_range: None,
            cut: None,
            may_be_cut: false,
            suspected_cut: None,
        }
    }

    pub(crate) fn state(&self) -> CommitState {
        match self.log_range {
            _ if self.cut.is_some() => CommitState::BeyondCut,
            None => CommitState::Unknown,
            Some(_) if self.may_be_cut || self.suspected_cut.is_some() => CommitState::Unknown,
            Some((start, _)) if self.commit.offset < start => CommitState::BeforeStart,
            Some(_) => CommitState::Ok,
        }
    }

    /// Returns the number of offsets that the group has yet to read.
    pub(crate) fn lag(&self) -> Option<u64> {
        if self.cut.is_some() {
            return None;
        }
        let (start, end) = self.log_range?;
        u64::try_from(end.0.saturating_sub(self.commit.offset.max(start).0)).ok()
    }

    /// Explains a state that needs attention.
    pub(crate) fn reason(&self) -> Option<String> {
        Some(match (self.cut, self.state()) {
            (Some(cut), _) if cut.source == CutSource::LogEnd => {
                "The commit is after the log end. Once the log has grown, the group skips new records.".to_owned()
            }
            (Some(cut), _) => format!(
                "The partition was truncated at offset {} after this commit, so the group can skip the new records from there.",
                offset(cut.offset)
            ),
            (None, CommitState::Unknown) if self.log_range.is_none() => {
                "The partition's log is not available.".to_owned()
            }
            (None, _) if let Some(at) = self.suspected_cut => format!(
                "The commit's leader epoch points to a truncation at offset {}, but some clients commit an old epoch. If the \
                 partition was truncated there, reset the group with kafka-consumer-groups.sh --reset-offsets --to-offset {at}.",
                offset(at)
            ),
            (None, CommitState::Unknown) => {
                "The partition may have been truncated below this commit, but nothing proves it.".to_owned()
            }
            _ => return None,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GroupReport {
    /// The commits, ordered by group and partition.
    pub(crate) rows: Vec<GroupRow>,
    /// Phrases that say why some groups or commits may be missing from `rows`.
    pub(crate) missing_reasons: Vec<String>,
    /// Notes that the positions of share groups are unknown. They commit no offsets, so the notes are no findings.
    pub(crate) share_groups: Vec<String>,
    pub(crate) is_from_disk: bool,
}

impl GroupReport {
    /// Checks whether a commit is beyond a cut, or may be.
    pub(crate) fn has_findings(&self) -> bool {
        !self.missing_reasons.is_empty() || self.rows.iter().any(|row| row.state() <= CommitState::Unknown)
    }

    /// Fails for a named group without a commit, unless its commits may be missing or it may be a share group.
    pub(crate) fn check_named(&self, named: &[String]) -> Result<(), String> {
        let is_missing = |name: &&String| self.rows.iter().all(|row| row.group != **name);
        match named.iter().find(is_missing) {
            Some(name) if self.missing_reasons.is_empty() && self.share_groups.is_empty() => {
                Err(format!("group {name} has no commits. List the groups with {}", CommandLine::groups()))
            }
            _ => Ok(()),
        }
    }

    /// Keeps the commits of these groups, topics and partitions. Fails if one is known to have none.
    pub(crate) fn retain_named(&mut self, names: &[String]) -> Result<(), String> {
        self.rows.retain(|row| names.iter().any(|name| row.has_name(name)));
        match names.iter().find(|name| !self.rows.iter().any(|row| row.has_name(name))) {
            Some(name) if self.missing_reasons.is_empty() => {
                Err(format!("no group, topic or partition named {name} has commits"))
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn headline(&self) -> String {
        let count_groups = |matches: fn(&&GroupRow) -> bool| {
            let groups = self.rows.iter().filter(matches).map(|row| &row.group);
            groups.collect::<BTreeSet<_>>().len() as u64
        };
        let groups = count_groups(|_| true);
        let all = plural(groups, "group", "groups");
        let disk_note = if self.is_from_disk { " The broker is stopped, so this comes from its disk." } else { "" };
        match count_groups(|row| row.cut.is_some()) {
            0 if self.has_findings() => format!(
                "UNKNOWN: not everything could be checked, so a group may have committed an offset that was \
                 truncated.{disk_note}"
            ),
            0 if groups == 0 => format!("No consumer group has committed an offset.{disk_note}"),
            0 => format!("Checked {all}, and found no commit of an offset that was truncated.{disk_note}"),
            some => format!(
                "BEYOND CUT: {} committed an offset that was truncated, and can skip new records.{disk_note}",
                plural(some, "group has", "groups have")
            ),
        }
    }
}

/// Says that groups must be empty for a reset. Returns `None` if there is no such group.
pub(crate) fn stop_consumers_text(groups: &BTreeSet<&str>) -> Option<String> {
    let names = groups.iter().copied().collect::<Vec<_>>().join(", ");
    let noun = if groups.len() == 1 { "group" } else { "groups" };
    (!groups.is_empty()).then(|| format!("Stop the consumers of {noun} {names}, which cannot be reset while they run."))
}
