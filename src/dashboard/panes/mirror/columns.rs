//! The columns of the Mirror pane, and the order that each one gives.

use std::cmp::Ordering;

use crate::dashboard::kit::{column_named, natural};
use crate::mirror::{FailoverPosition, FlowName, Lint, PartitionLag};
use crate::present::explain;
use crate::present::mirror::{Loss, MirrorFlow};

/// Returns a finding in a few words.
pub(crate) fn title(lint: &Lint) -> String {
    let mut entries = explain::entries().map(|(_, entry)| entry);
    let entry = entries.find(|entry| entry.code == lint.code);
    entry.map_or_else(|| lint.text.clone(), |entry| entry.title.clone())
}

/// A column of one of the tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum MirrorColumn {
    #[default]
    Flow,
    /// Whether the flow runs.
    State,
    /// The number of topics that are copied.
    Topics,
    /// The records that are not copied, and so are lost in a failover.
    Behind,
    /// The age of the newest offset sync.
    LastSync,
    /// The age of the newest checkpoint.
    Checkpoint,
    /// The age of the newest heartbeat that reached the target.
    Heartbeat,
    /// The worst state of a task.
    Tasks,
    /// The partition on the source.
    Partition,
    /// The last offset of the source that is copied.
    CopiedTo,
    /// The log end offset of the source.
    SourceEnd,
    /// The time until retention deletes a record that is not copied.
    Headroom,
    /// The age of the newest copied record.
    NewestCopied,
    Group,
    /// The partition on the target.
    OnTarget,
    /// The group's commit on the source.
    Commit,
    /// The offset at which the group resumes on the target.
    Position,
    /// The number of records that the group reads again.
    Again,
    /// What is unusual about the position.
    Note,
}

impl MirrorColumn {
    /// The columns of flows.
    pub(crate) const FLOWS: [Self; 8] = [
        Self::Flow,
        Self::State,
        Self::Behind,
        Self::LastSync,
        Self::Checkpoint,
        Self::Heartbeat,
        Self::Tasks,
        Self::Topics,
    ];
    /// The columns of partitions.
    pub const PARTITIONS: [Self; 6] =
        [Self::Partition, Self::Behind, Self::CopiedTo, Self::SourceEnd, Self::Headroom, Self::NewestCopied];
    /// The columns that only groups have.
    pub(crate) const GROUPS: [Self; 6] =
        [Self::Group, Self::OnTarget, Self::Commit, Self::Position, Self::Again, Self::Note];
    /// All columns of groups.
    pub(crate) const GROUPS_WITH_LOSS: [Self; 7] =
        [Self::Group, Self::OnTarget, Self::Commit, Self::Position, Self::Again, Self::Behind, Self::Note];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Flow => "FLOW",
            Self::State => "STATE",
            Self::Topics => "TOPICS",
            Self::Behind => "LOST",
            Self::LastSync => "LAST SYNC",
            Self::Checkpoint => "CHECKPOINT",
            Self::Heartbeat => "HEARTBEAT",
            Self::Tasks => "TASKS",
            Self::Partition => "PARTITION",
            Self::CopiedTo => "COPIED TO",
            Self::SourceEnd => "SOURCE END",
            Self::Headroom => "DELETED IN",
            Self::NewestCopied => "NEWEST COPY",
            Self::Group => "GROUP",
            Self::OnTarget => "ON TARGET",
            Self::Commit => "COMMIT",
            Self::Position => "RESUME AT",
            Self::Again => "REPLAYED",
            Self::Note => "NOTE",
        }
    }

    /// Returns whether the column sorts in descending order by default, so that problems come first.
    pub(crate) fn descends(self) -> bool {
        matches!(self, Self::Topics | Self::Behind | Self::Again | Self::Note)
    }

    /// Returns the column of `page` whose name starts with `name`, ignoring case. The first page also lists groups.
    pub fn parse(page: &MirrorPage, name: &str) -> Option<Self> {
        let groups = if *page == MirrorPage::Flows { Self::GROUPS.as_slice() } else { &[] };
        let columns = page.columns().iter().chain(groups).copied();
        column_named(columns, name, Self::command_name)
    }

    /// Returns the name of the column as it is typed.
    pub(crate) fn command_name(self) -> String {
        self.title().to_ascii_lowercase().replace(' ', "-")
    }

    pub(super) fn compare_flows(self, a: &MirrorFlow, b: &MirrorFlow) -> Ordering {
        let task = |flow: &MirrorFlow| flow.status.task_state().map(|task| task.state.clone());
        match self {
            Self::State => a.state.cmp(&b.state),
            Self::Topics => b.status.copied_topics().cmp(&a.status.copied_topics()),
            Self::Behind => b.status.behind().cmp(&a.status.behind()),
            Self::LastSync => a.status.last_sync.cmp(&b.status.last_sync),
            Self::Checkpoint => a.status.last_checkpoint.cmp(&b.status.last_checkpoint),
            Self::Heartbeat => a.status.heartbeat.cmp(&b.status.heartbeat),
            Self::Tasks => task(a).cmp(&task(b)),
            _ => natural(&a.name.to_string(), &b.name.to_string()),
        }
    }

    pub(super) fn compare_partitions(self, a: &PartitionLag, b: &PartitionLag) -> Ordering {
        let end = |lag: &PartitionLag| lag.source.map(|(_, end)| end);
        let safety = |lag: &PartitionLag| {
            let is_intact = lag.headroom.is_none_or(|offsets| offsets >= 0);
            let deadline = lag.retention.first().map_or(i64::MAX, |(at, _)| at.0);
            (is_intact, deadline, lag.behind == Some(0))
        };
        match self {
            Self::Behind => Loss::of_partition(b).rank().cmp(&Loss::of_partition(a).rank()),
            Self::CopiedTo => a.copied.cmp(&b.copied),
            Self::SourceEnd => end(a).cmp(&end(b)),
            Self::Headroom => safety(a).cmp(&safety(b)),
            Self::NewestCopied => a.newest_copied.cmp(&b.newest_copied),
            _ => natural(&a.topic, &b.topic).then(a.partition.cmp(&b.partition)),
        }
    }

    /// Compares two groups by any column but the loss, which a position does not hold.
    pub(super) fn compare_groups(self, a: &FailoverPosition, b: &FailoverPosition) -> Ordering {
        let replayed = |position: &FailoverPosition| position.read_again.unwrap_or(u64::MAX);
        let oddity = |position: &FailoverPosition| (position.position.is_none(), position.notes.len());
        match self {
            Self::OnTarget => natural(&a.remote_topic, &b.remote_topic).then(a.partition.cmp(&b.partition)),
            Self::Commit => a.upstream.cmp(&b.upstream),
            Self::Position => a.position.cmp(&b.position),
            Self::Again => replayed(b).cmp(&replayed(a)),
            Self::Note => oddity(b).cmp(&oddity(a)),
            _ => natural(&a.group, &b.group),
        }
    }
}

/// What the Mirror pane shows.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum MirrorPage {
    /// The flows, the consumer groups of all flows, and the findings.
    #[default]
    Flows,
    /// The partitions of a flow.
    Partitions(FlowName),
    /// The groups of a flow that read this topic of the source, or all its groups.
    Groups(FlowName, Option<String>),
}
