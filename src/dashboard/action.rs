//! The actions that keys and `:` commands ask for. `screen` turns a key into an `Action`, and `update` handles it.

use std::path::PathBuf;

use tui_input::InputRequest;

use crate::dashboard::kit::Sort;
use crate::dashboard::panes::mirror::state::MirrorColumn;
use crate::dashboard::panes::recovery::state::column::RecoveryColumn;
use crate::dashboard::panes::replicas::state::table::ReplicaColumn;
use crate::dashboard::panes::segments::state::facts::MapScale;
use crate::dashboard::panes::volumes::state::items::VolumeColumn;
use crate::dashboard::query::ReportCommand;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::logs::row::LogId;
use crate::plan::cleanup::{CleanupGoal, CleanupRequest};
use crate::plan::{AdminRequest, HandOver, OnLoss, TruncationTarget};
use crate::present::mirror::FailoverRequest;
use crate::present::offline::request::Request;
use crate::present::service::ServiceAction;
use crate::terms::Offset;

/// A pane of the dashboard. Its number is its key and never changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum PaneId {
    /// The host at a glance.
    #[default]
    Overview,
    /// Log dirs, partitions and findings.
    Recovery,
    /// Segments and what retention does with them.
    Segments,
    /// The volumes of the log dirs and what fills them.
    Volumes,
    /// Replica lag in the running cluster.
    Replicas,
    /// MirrorMaker 2.
    Mirror,
    /// krescue's own events.
    Log,
    /// The broker's server log.
    KafkaLog,
}

impl PaneId {
    pub const ALL: [Self; 8] = [
        Self::Overview,
        Self::Recovery,
        Self::Segments,
        Self::Volumes,
        Self::Replicas,
        Self::Mirror,
        Self::Log,
        Self::KafkaLog,
    ];

    pub(crate) fn digit(self) -> char {
        match self {
            Self::Overview => '1',
            Self::Recovery => '2',
            Self::Segments => '3',
            Self::Volumes => '4',
            Self::Replicas => '5',
            Self::Mirror => '6',
            Self::Log => '7',
            Self::KafkaLog => '8',
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Overview => "Overview",
            Self::Recovery => "Recovery",
            Self::Segments => "Segments",
            Self::Volumes => "Volumes",
            Self::Replicas => "Replicas",
            Self::Mirror => "Mirror",
            Self::Log => "Log",
            Self::KafkaLog => "Kafka log",
        }
    }
}

/// What a key or a command asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Does nothing, but keeps write mode from timing out.
    Nothing,
    ShowPane(PaneId),
    /// Moves by this many panes. On the overview it moves the focus.
    CyclePane(isize),
    /// Moves the cursor down by this many rows, or up if the number is negative.
    MoveBy(isize),
    MoveToFirst,
    MoveToLast,
    /// Opens the selected row, or accepts the open dialog.
    Enter,
    /// Cancels or goes back. It never quits.
    Back,
    /// Shows the partition with this dir name, or else the topic with this name.
    JumpTo(String),
    ToggleMark,
    /// Sorts by the column so many places to the right.
    ShiftSortColumn(isize),
    SortPartitions(Sort<RecoveryColumn>),
    SortReplicas(Sort<ReplicaColumn>),
    /// Sorts the volumes, or what fills one.
    SortVolumes(Sort<VolumeColumn>),
    SortMirror(Sort<MirrorColumn>),
    /// Opens the form that frees space, with the given values filled in.
    OpenFreeSpace {
        /// The bytes to free.
        target: Option<u64>,
        /// A log dir on the volume; the selected one by default.
        dir: Option<PathBuf>,
    },
    /// Switches between the cluster's replicas, this host's followers and this host's leaders.
    NextReplicaScope,
    /// Shows the whole cluster's log dirs, or this host's again.
    ToggleClusterVolumes,
    ReverseOrder,
    SetFilter(String),
    SetMapScale(MapScale),
    /// Opens the retention form, which previews other limits.
    OpenWhatIf,
    /// Opens every setting of the topic, with its source.
    OpenTopicSettings,
    /// Shows what the newest change to the running cluster has freed so far.
    ShowFreedSpace,
    OpenFilter,
    OpenCommandLine,
    OpenHelp,
    OpenMenu,
    OpenShellCommands,
    /// Reads the pane's facts again.
    Refresh,
    /// Shows where the consumer groups of a MirrorMaker 2 flow resume after a failover.
    PreviewFailover,
    ToggleFreeze,
    SaveScreen,
    /// Starts a recording in this file or in the state dir, or ends the running one.
    ToggleRecording(Option<PathBuf>),
    Quit,
    /// Edits the focused text field.
    Edit(InputRequest),
    /// Takes another completion, or moves to another field of a form. The number is 1, or -1 for Shift-Tab.
    Tab(isize),
    /// Passes a letter to the open dialog or pane, which decides what it means.
    Letter(char),
    /// Runs an operation, or opens its plan.
    Do(Operation),
    /// Chooses how much of a recovery Kafka repeats at its next startup.
    SetHandOver(HandOver),
    /// Opens the dialog of an action for the selected row.
    OpenForm(FormKind),
    ShowRecords,
    ShowVerdict,
    OpenService(ServiceAction),
    /// Saves the deleted segments of all topics that still exist.
    SaveDeleted,
    /// Connects as the broker does to its peers.
    UseBrokerLogin,
    /// Leaves the mouse to the terminal, or takes it back.
    ToggleMouse,
}

/// An action that has a dialog and a key of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FormKind {
    /// Opens the step that krescue recommends next. Without one, it offers the repairs of each damaged partition.
    Recover,
    Truncate,
    /// Tries and changes retention limits.
    Retention,
    FreeSpace,
    Undo,
    /// Accepts the losses that have already happened.
    AcceptLoss,
    /// Copies the selected log dir to the other disks.
    Evacuate,
    /// Elects the best replica of every partition that has no leader.
    ElectAll,
    /// Works like [`Self::Recover`], but does not first show the route, which lists all steps to a serving broker.
    FirstStep,
}

/// The partitions that an operation works on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OperationTarget {
    All,
    /// One log dir, by its index.
    Dir(usize),
    Marked,
    Partition(LogId),
}

/// A piece of work that a menu row or a command starts. One that changes anything only opens a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// Reads the batches that Kafka checks at startup.
    Scan,
    /// Checks every segment, including those below the recovery point.
    Verify(OperationTarget),
    /// Verifies the segments that a recovery has skipped.
    VerifySkipped,
    /// Checks for problems that would stop startup.
    Preflight,
    /// Opens the plan of a request that depends on no row.
    Plan(Box<Request>),
    /// Opens the plan of a salvage (a repair of single batches) or of an evacuation (a copy off a failing disk).
    PlanWithOptions {
        request: Box<Request>,
        /// A running broker through which the other replicas are asked for damaged batches.
        bootstrap: Option<String>,
    },
    Recover(OperationTarget),
    /// Opens the plan that repairs one partition that needs a decision.
    Repair(LogId, OnLoss),
    /// Leaves a damaged partition as it is, to decide on it later.
    Postpone(LogId),
    AskTruncateOffset(LogId),
    Truncate(LogId, TruncationTarget),
    AskFreeSpace,
    CleanUp(Box<CleanupRequest>),
    /// Opens the plan that evens out the log dirs, offline or through the running broker.
    Balance,
    ListAppliedPlans,
    /// Opens a plan that changes the running cluster.
    ChangeCluster(AdminRequest),
    /// Opens the plan that sets group offsets on the target cluster of a MirrorMaker 2 flow.
    Failover(FailoverRequest),
    /// Asks for new retention limits of this topic.
    AskRetention(String),
    /// Asks for the log dir to which the partition with this dir name moves.
    AskMoveTarget(String),
    /// Asks for the other copy from which the partition with this dir name is salvaged.
    AskDonor(String),
    /// Opens the command line with the start of a command for the running cluster.
    PrefillCommand(String),
    /// Opens the record viewer, at an offset or a time if the text is not empty.
    ShowRecords(PartitionDir, String),
    /// Asks for the file to which the records from this offset on are written.
    Export(PartitionDir, Offset),
    Report(ReportCommand),
    /// Runs `quarantine save` with these arguments.
    SaveDeleted(Vec<String>),
    ShowPlan,
    /// Stops a job after its current step, or a scan at once.
    StopWork,
    EnableWrites,
    DisableWrites,
    /// Keeps the session read-only until krescue ends.
    LockReadOnly,
}

impl Operation {
    pub(crate) fn plan(request: Request) -> Self {
        Self::Plan(Box::new(request))
    }

    pub(crate) fn clean_up(goal: CleanupGoal) -> Self {
        Self::CleanUp(Box::new(CleanupRequest::new(goal)))
    }
}

/// A row of the menu that `x` opens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MenuItem {
    /// The key that selects this row.
    pub letter: char,
    pub operation: Operation,
    pub text: String,
    /// The risk, as far as it is known before planning.
    pub risk: &'static str,
    /// Why the operation is not available now.
    pub refusal: Option<String>,
}

pub(super) const CHANGES_NOTHING: &str = "Changes nothing";
/// The risk of an action that is known only once it is planned.
pub(super) const RISK_IN_PLAN: &str = "Shown in the plan";
