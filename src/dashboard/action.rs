//! The actions that keys and `:` commands ask for. `screen` turns a key into an `Action`, and `update` handles it.

use std::path::PathBuf;

use tui_input::InputRequest;

use crate::dashboard::kit::Sort;
use crate::dashboard::panes::mirror::state::MirrorColumn;
use crate::dashboard::panes::recovery::state::column::LogColumn;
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
    /// The panes that exist, in their order.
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

    /// Returns the pane's name as titles and tabs show it.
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
    BesidePane(isize),
    MoveBy(isize),
    First,
    Last,
    /// Opens the selected row, or accepts the open dialog.
    Enter,
    /// Cancels or goes back. It never quits.
    Back,
    /// Shows the partition with this dir name.
    JumpTo(String),
    ToggleMark,
    /// Sorts by the column so many places to the right.
    SortBeside(isize),
    SortBy(Sort<LogColumn>),
    SortReplicas(Sort<ReplicaColumn>),
    /// Sorts the volumes, or what fills one.
    SortVolumes(Sort<VolumeColumn>),
    SortMirror(Sort<MirrorColumn>),
    /// Opens the form that frees space, with the given values filled in.
    FreeSpace {
        /// The bytes to free.
        target: Option<u64>,
        /// A log dir on the volume; the selected one by default.
        dir: Option<PathBuf>,
    },
    /// Shows other replicas: the cluster's, this host's as a follower, as a leader.
    NextScope,
    /// Shows the whole cluster's log dirs, or this host's again.
    ClusterVolumes,
    /// Reverses the order.
    TurnOrder,
    SetFilter(String),
    SetScale(MapScale),
    /// Opens the retention form.
    OpenWhatIf,
    /// Opens every setting of the topic, with its source.
    OpenSettings,
    /// Shows what the newest live change has freed so far.
    ShowFreed,
    OpenFilter,
    OpenCommand,
    /// Opens the list of keys.
    OpenHelp,
    /// Opens the list of all actions.
    OpenActs,
    /// Shows the equivalent shell commands.
    OpenLines,
    /// Reads the pane's facts again.
    Refresh,
    /// Shows where the consumer groups of a flow resume after a failover.
    Failover,
    Freeze,
    SaveScreen,
    /// Starts a recording in this file or in the state dir, or ends the running one.
    Record(Option<PathBuf>),
    /// Asks to end the program.
    Quit,
    /// Edits the focused text field.
    Edit(InputRequest),
    /// Takes the next or the previous completion.
    Complete(isize),
    /// Chooses the item with this letter in the open dialog or pane.
    Choose(char),
    /// Runs an operation, or opens its plan.
    Do(Operation),
    /// Chooses how the plan leaves the log dirs after recovery.
    SetHandOver(HandOver),
    /// Opens the dialog of an action for the selected row.
    OpenForm(FormKind),
    /// Opens the record viewer on the selected row.
    ShowRecords,
    ShowVerdict,
    /// Opens the dialog that starts or stops the broker.
    Service(ServiceAction),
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
    /// Opens the verdict's next step. Without one, recovers the broker after a choice for each damaged partition.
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

/// The partitions that an action works on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OperationTarget {
    All,
    /// One log dir, by its index.
    Dir(usize),
    Marked,
    /// One partition.
    Log(LogId),
}

/// An action. One that changes anything only opens a plan.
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
    /// Opens the plan of a recovery.
    Recover(OperationTarget),
    /// Opens the plan that repairs one partition that needs a decision.
    Decide(LogId, OnLoss),
    /// Postpones the decision on a partition.
    Leave(LogId),
    /// Opens the truncation form.
    AskTruncate(LogId),
    /// Opens the plan that truncates a partition.
    Truncate(LogId, TruncationTarget),
    /// Opens the form that frees disk space.
    AskFree,
    CleanUp(Box<CleanupRequest>),
    /// Opens the plan that evens out the log dirs, offline or through the running broker.
    Balance,
    /// Lists the applied plans, to undo one.
    ListKept,
    /// Opens a plan that changes the running cluster.
    Change(AdminRequest),
    /// Opens the plan that sets group offsets on a flow's target cluster.
    Failover(FailoverRequest),
    /// Asks for new retention limits of this topic.
    AskRetention(String),
    /// Asks for the log dir to which the partition with this dir name moves.
    AskMove(String),
    /// Asks for the other copy from which the partition with this dir name is salvaged.
    AskDonor(String),
    /// Opens the command line with the start of a command for the running cluster.
    AskCommand(String),
    /// Opens the record viewer, at an offset or a time if the text is not empty.
    Records(PartitionDir, String),
    /// Asks for the file to which the records from this offset on are written.
    Export(PartitionDir, Offset),
    Report(ReportCommand),
    /// Runs `quarantine save` with these arguments.
    SaveDeleted(Vec<String>),
    ShowPlan,
    /// Stops a job after its current step, or a scan at once.
    Stop,
    /// Enables write mode.
    Arm,
    /// Ends write mode.
    Disarm,
    /// Makes the session read-only until the program ends.
    ReadOnly,
}

impl Operation {
    pub(crate) fn plan(request: Request) -> Self {
        Self::Plan(Box::new(request))
    }

    pub(crate) fn clean_up(goal: CleanupGoal) -> Self {
        Self::CleanUp(Box::new(CleanupRequest::new(goal)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MenuItem {
    /// The key that selects this row.
    pub letter: char,
    pub act: Operation,
    pub text: String,
    /// The risk, as far as it is known before planning.
    pub class: &'static str,
    /// Why the action is not available.
    pub refused: Option<String>,
}

pub(super) const CHANGES_NOTHING: &str = "Changes nothing";
/// The risk of an action that is known only once it is planned.
pub(super) const RISK_IN_PLAN: &str = "Shown in the plan";
