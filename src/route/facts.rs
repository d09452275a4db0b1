//! The inputs from which `route::choose` picks a route: the steps back to a broker that serves.
//!
//! The *driver*, `ops::next_step`, fills them in. It reads a costly fact only when a route asks for it (`Unread`), and
//! notes each plan that it tried in vain (`RouteAttempts`). A volume is *served* if a running broker uses it. A
//! *remedy* is one way to free space, a *limit* is a lower retention setting, a *budget* says how many bytes a volume
//! has and needs, and a *flood* is a topic whose writes are filling a volume.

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
    /// Whether the budgets include what the repairs lack.
    pub(crate) has_repair_needs: bool,
    pub(crate) space: SpaceOptions<'a>,
}

/// What is known about the volumes, and about the ways to free them. A `None` has not been read yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpaceOptions<'a> {
    pub(crate) broker: &'a BrokerControl,
    /// The worst volume comes first.
    pub(crate) budgets: &'a [VolumeBudget],
    pub(crate) cleanups: Option<&'a Cleanups<'a>>,
    /// The remedies of the served volumes that are at risk.
    pub(crate) lists: Option<&'a [RemedyList]>,
    pub(crate) cluster: Option<&'a ClusterState>,
    pub(crate) attempts: &'a RouteAttempts,
    pub(crate) choices: &'a RouteChoices,
}

/// What the operator has decided already.
#[derive(Debug, Clone, Default)]
pub(crate) struct RouteChoices {
    /// The topics that lose no record for space.
    pub(crate) spared: BTreeSet<String>,
    /// The limits that are queued until a broker answers.
    pub(crate) pending: Vec<PendingLimit>,
    /// Whether the operator has confirmed a cleanup that leaves the unrecognized files. The route then skips them.
    pub(crate) keeps_unknown_files: bool,
}

impl RouteChoices {
    /// Returns the spared topics as a map from each name to `false`, which means that it may lose no records.
    pub(super) fn topics(&self) -> TopicChoices {
        self.spared.iter().map(|topic| (topic.clone(), false)).collect()
    }

    pub(super) fn is_pending(&self, topic: &str) -> bool {
        self.pending.iter().any(|limit| limit.topic == topic)
    }
}

impl<'a> SpaceOptions<'a> {
    pub(super) fn budget_of(&self, dir: &Path) -> Option<&'a VolumeBudget> {
        self.budgets.iter().find(|budget| budget.holds(dir))
    }

    pub(super) fn pressures(&self) -> impl Iterator<Item = &'a Pressure> + use<'a> {
        self.budgets.iter().filter_map(|budget| budget.pressure.as_ref())
    }

    pub(super) fn has_tried(&self, attempt: RouteAttempt) -> bool {
        self.attempts.contains_key(&attempt)
    }

    /// Checks whether the cluster has reported a quota for every producer.
    pub(super) fn has_quota(&self) -> bool {
        self.cluster.is_some_and(|cluster| cluster.quota.is_some())
    }

    /// Returns what the operator must do before krescue can read the ways to free space.
    pub(super) fn failed_listing(&self) -> Option<&'a NextStep> {
        if let AttemptOutcome::Blocked(step) = self.attempts.get(&RouteAttempt::Listing)? { Some(step) } else { None }
    }
}

/// The broker's process and its service.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct BrokerControl {
    pub(crate) is_running: bool,
    pub(crate) is_in_container: bool,
    /// Whether it is one of several voters, and another one does not answer.
    pub(crate) lacks_voters: bool,
    /// Whether it is stopped, and the other brokers were not asked because they need its login.
    pub(crate) lacks_login: bool,
    /// Whether its supervisor keeps starting it, and the facts were read as if it had been stopped.
    pub(crate) must_stop: bool,
    /// The step that must come first, because it is not certain that no broker uses the log dirs.
    pub(crate) doubt: Option<NextStep>,
    /// The shell commands of its service, if that is known. `hold` stops it so that no supervisor starts it again.
    pub(crate) start: Option<String>,
    pub(crate) stop: Option<String>,
    pub(crate) hold: Option<String>,
    /// The log dirs that a running broker serves.
    pub(crate) served: Vec<PathBuf>,
}

/// What can be deleted or moved on the volumes that Kafka does not serve, and that lack space.
#[derive(Debug)]
pub(crate) struct Cleanups<'a> {
    pub(crate) candidates: Candidates<'a>,
    pub(crate) volumes: &'a [ShortVolume],
    /// A sentence about space that a link, a snapshot or a process keeps in use.
    pub(crate) held: Option<String>,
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
    pub(crate) answers: bool,
    /// The highest rate that the quotas allow any producer, if every producer has one.
    pub(crate) quota: Option<u64>,
    /// The settings of the flooding topics, which may be newer than this host's.
    pub(crate) limits: BTreeMap<String, SizeLimits>,
    /// The brokers that report their volumes. It is empty unless another one than this does.
    pub(crate) brokers: Vec<BrokerSpace>,
    /// What the groups have read of the records that can be deleted. It is read only before a deletion.
    pub(crate) commits: Option<GroupCommits>,
    /// The most bytes per second that any broker gets for other topics than the flood. It is read only before a quota.
    pub(crate) other_writes: Option<u64>,
}

/// A fact that is read only when a route needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unread {
    /// The space that these repairs lack.
    RepairNeeds(Vec<RouteRepair>),
    Cleanups(Vec<VolumeGoal>),
    /// The remedies of the served volumes with these log dirs.
    Lists(Vec<PathBuf>),
    Cluster,
    Commits,
    /// The rate of the writes to all topics other than this one.
    OtherWrites(String),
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
    NameTopic,
    Quota,
    LiftQuota,
    SizeLimit,
    Fit,
    DeleteRecords,
    SendLimits,
    /// Any other remedy for a served volume. Only a deletion of files fails this way: the refusal of a move is a step.
    Remedy,
}

/// Why an attempt gave no plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AttemptOutcome {
    /// The plan would do nothing, or cannot be made. The route continues without it.
    Unavailable,
    /// The plan lacks space. The budget of its volume has the amount.
    LacksSpace,
    /// The operator must do this first.
    Blocked(NextStep),
    /// The cleanup does not free enough.
    FreesTooLittle(CleanupObstacle),
}

pub(crate) type RouteAttempts = BTreeMap<RouteAttempt, AttemptOutcome>;
