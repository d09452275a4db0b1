//! The inputs from which `route::choose` picks a route: the steps back to a broker that serves.
//!
//! The *driver*, `ops::next_step`, fills them in. It reads a costly fact only when a route asks for it (`UnreadFact`),
//! and notes each plan that it tried in vain (`RouteAttempts`). A volume is *served* if a running broker uses it. A
//! *remedy* is one way to free space, and a *limit* is a lower retention setting.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::RouteRepair;
use super::next_step::{CleanupObstacle, NextStep};
use crate::check::report::HostReport;
use crate::plan::PendingLimit;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Candidates, GroupCommits, RemedyList, VolumeGoal, VolumePart};
use crate::plan::volumes::{BrokerSpace, Pressure, SizeLimits, TopicChoices};

/// Everything that is known about a broker.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct RouteFacts<'a> {
    pub(crate) report: &'a HostReport,
    /// Whether the batches were read. Without that, no repair of a partition can be compared with another.
    pub(crate) is_scanned: bool,
    /// Whether the budgets in `space` include the free space that the repairs need.
    pub(crate) has_repair_needs: bool,
    pub(crate) space: SpaceContext<'a>,
}

/// What `route::choose` knows about the broker, its volumes and the ways to free them. A `None` has not been read yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpaceContext<'a> {
    pub(crate) broker: &'a BrokerControl,
    /// The bytes that each volume has and needs. The worst volume comes first.
    pub(crate) budgets: &'a [VolumeBudget],
    pub(crate) cleanups: Option<&'a CleanupOptions<'a>>,
    /// The remedies of the served volumes that are at risk.
    pub(crate) remedy_lists: Option<&'a [RemedyList]>,
    pub(crate) cluster: Option<&'a ClusterState>,
    pub(crate) attempts: &'a RouteAttempts,
    pub(crate) choices: &'a RouteChoices,
}

/// What the operator has decided already.
#[derive(Debug, Clone, Default)]
pub(crate) struct RouteChoices {
    /// The topics whose records must not be deleted to free space.
    pub(crate) spared_topics: BTreeSet<String>,
    /// The limits to send once a broker answers.
    pub(crate) pending_limits: Vec<PendingLimit>,
    /// Whether the operator has confirmed a cleanup that leaves the unrecognized files. The route then skips them.
    pub(crate) keeps_unknown_files: bool,
}

impl RouteChoices {
    /// Returns the spared topics as a map from each name to `false`, which means that it may lose no records.
    pub(super) fn topic_choices(&self) -> TopicChoices {
        self.spared_topics.iter().map(|topic| (topic.clone(), false)).collect()
    }

    pub(super) fn has_pending_limit(&self, topic: &str) -> bool {
        self.pending_limits.iter().any(|limit| limit.topic == topic)
    }
}

impl<'a> SpaceContext<'a> {
    pub(super) fn budget_of(&self, dir: &Path) -> Option<&'a VolumeBudget> {
        self.budgets.iter().find(|budget| budget.has_dir(dir))
    }

    pub(super) fn pressures(&self) -> impl Iterator<Item = &'a Pressure> + use<'a> {
        self.budgets.iter().filter_map(|budget| budget.pressure.as_ref())
    }

    /// Returns the volumes that have a forecast. Their position here is their index in a `VolumeLayout`.
    pub(super) fn measured_volumes(&self) -> impl Iterator<Item = (&'a VolumeBudget, &'a Pressure)> + use<'a> {
        self.budgets.iter().filter_map(|budget| Some((budget, budget.pressure.as_ref()?)))
    }

    pub(super) fn has_tried(&self, attempt: RouteAttempt) -> bool {
        self.attempts.contains_key(&attempt)
    }

    /// Checks whether the cluster has reported a quota for every producer.
    pub(super) fn has_quota(&self) -> bool {
        self.cluster.is_some_and(|cluster| cluster.quota.is_some())
    }

    /// Returns what the operator must do before krescue can read the ways to free space.
    pub(super) fn step_after_failed_listing(&self) -> Option<&'a NextStep> {
        if let AttemptOutcome::Blocked(step) = self.attempts.get(&RouteAttempt::Listing)? { Some(step) } else { None }
    }
}

/// The broker's process and its service.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct BrokerControl {
    pub(crate) is_running: bool,
    pub(crate) is_in_container: bool,
    /// Whether it is one of several voters of the KRaft quorum, and another one does not answer.
    pub(crate) lacks_voters: bool,
    /// Whether it is stopped, and the other brokers were not asked because they need its login.
    pub(crate) lacks_login: bool,
    /// Whether its supervisor keeps starting it, and the facts were read as if it had been stopped.
    pub(crate) must_stop: bool,
    /// The step that must come first, because it is not certain that no broker uses the log dirs.
    pub(crate) step_if_maybe_running: Option<NextStep>,
    /// The shell commands of its service, if that is known.
    pub(crate) start_command: Option<String>,
    pub(crate) stop_command: Option<String>,
    /// The command that stops it so that no supervisor starts it again.
    pub(crate) keep_stopped: Option<String>,
    pub(crate) served_dirs: Vec<PathBuf>,
}

/// What can be deleted or moved on the volumes that Kafka does not serve, and that lack space.
#[derive(Debug)]
pub(crate) struct CleanupOptions<'a> {
    pub(crate) candidates: Candidates<'a>,
    pub(crate) volumes: &'a [ShortVolume],
    /// A sentence about space that a link, a snapshot or a process keeps in use.
    pub(crate) held_space_text: Option<String>,
}

/// A volume that Kafka does not serve and that lacks space.
#[derive(Debug)]
pub(crate) struct ShortVolume {
    pub(crate) part: VolumePart,
    /// The size of the active segments that could be deleted, if a check had read where they end.
    pub(crate) unread_active_bytes: u64,
    /// The topics whose settings are unknown, with the bytes that each would free.
    pub(crate) unknown_topics: BTreeMap<String, u64>,
}

/// What the running brokers say.
#[derive(Debug, Clone, Default)]
pub(crate) struct ClusterState {
    pub(crate) is_reachable: bool,
    /// The highest rate that the quotas allow any producer, if every producer has one.
    pub(crate) quota: Option<u64>,
    /// The settings of the topics that are filling a volume, which may be newer than this host's.
    pub(crate) limits: BTreeMap<String, SizeLimits>,
    /// The brokers that report their volumes. It is empty if no other broker than this one does.
    pub(crate) brokers: Vec<BrokerSpace>,
    /// What the groups have read of the records that can be deleted. It is read only before a deletion.
    pub(crate) commits: Option<GroupCommits>,
    /// The most bytes per second that any broker gets for the topics that fill no volume. Only a quota needs it.
    pub(crate) other_topics_rate: Option<u64>,
}

/// A fact that is read only when a route needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UnreadFact {
    /// The space that these repairs lack.
    RepairNeeds(Vec<RouteRepair>),
    Cleanups(Vec<VolumeGoal>),
    /// The remedies of the served volumes with these log dirs.
    RemedyLists(Vec<PathBuf>),
    Cluster,
    Commits,
    /// The rate of the writes to all topics other than this one.
    OtherTopicsRate(String),
}

/// Something that the driver has tried to plan or to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RouteAttempt {
    Repair(RouteRepair),
    /// Reading what can be freed.
    Listing,
    /// One cleanup for several volumes.
    JointCleanup,
    Cleanup,
    // Asking the operator whether a topic with unknown settings may lose records.
    AskAboutTopic,
    Quota,
    LiftQuota,
    SizeLimit,
    /// Shortening the retention of all large topics by the same percentage.
    ShortenRetention,
    DeleteRecords,
    SendLimits,
    /// Any other remedy for a served volume. Only a deletion of files fails this way. A refused move becomes a step.
    OtherRemedy,
}

/// Why an attempt gave no plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AttemptOutcome {
    /// The plan would do nothing, or cannot be made. The route continues without it.
    Unavailable,
    /// The plan needs more free space. The budget of its volume says how much.
    LacksSpace,
    /// The operator must do this first.
    Blocked(NextStep),
    FreesTooLittle(CleanupObstacle),
}

pub(crate) type RouteAttempts = BTreeMap<RouteAttempt, AttemptOutcome>;
