//! The released effects, which [`update`](super::event::update) makes from krescue's own.

use std::path::PathBuf;

use super::forms::{ClusterChange, FormRequest, Query};
use crate::dashboard::effect::AppEffect;
use crate::dashboard::effect::Target;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::PlanRequest;
use crate::plan::{AdminRequest, ChangeRequest, PlanFormat};
use crate::present::mirror::failover::FailoverRequest;
use crate::present::recording::Fact;
use crate::terms::Position;

/// One effect outside of the state.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Opens the broker of this index among those found.
    OpenBroker(usize),
    /// Lists names, sizes and checkpoints. For a stopped broker, the automatic check follows.
    List,
    /// Reads what retention depends on: names, sizes, checkpoints, the ends of indexes.
    ReadRetention,
    /// Measures the volumes and what fills them, with one `stat` for each file.
    ReadVolumes,
    /// Measures the free space of the log dirs.
    SampleVolumes,
    /// Lists the files of a dir.
    ListFiles {
        /// The log dir that contains the partition dir.
        dir: PathBuf,
        /// The name of the partition dir.
        name: String,
    },
    /// Finds what can be deleted to free space.
    OfferFree {
        /// A log dir on the volume.
        dir: PathBuf,
        /// The number of bytes to free.
        target: u64,
    },
    /// Reads batches and makes a plan.
    Plan(PlanRequest),
    /// Lists the plans that can be undone.
    ListKept,
    /// Runs the preflight rules, and lists their problems with the log dirs.
    Preflight,
    /// Cancels the requested scan or plan.
    CancelPlan,
    /// Starts the job that applies a stored plan. The plan must have been shown and confirmed.
    Apply {
        /// The hash of the stored plan to apply.
        plan: String,
    },
    /// Asks a job to stop after its current step.
    StopJob {
        /// The id of the job.
        job: String,
    },
    /// Reads bytes of a file for the detail view.
    ReadBytes {
        /// The partition that the file belongs to.
        log: LogId,
        /// The file, with its path.
        file: PathBuf,
        /// The position in the file.
        position: Position,
    },
    /// Starts or pauses the polling of the running cluster.
    WatchCluster(bool),
    /// Polls the running cluster now.
    AskCluster,
    /// Plans a change of the running cluster.
    PlanLive(AdminRequest),
    /// Plans the failover of consumer groups to a flow's target cluster.
    PlanFailover(FailoverRequest),
    /// Applies a stored plan to the running cluster. The plan must have been shown and confirmed.
    ApplyLive {
        /// The hash of the stored plan to apply.
        hash: String,
    },
    /// Reads the state of MirrorMaker 2.
    ReadMirror,
    /// Reads the facts that a form shows.
    ReadForm(FormRequest),
    /// Writes the screen to a file.
    SaveScreen,
    /// Starts a recording, or ends the running one.
    Record {
        /// The file; `None` for a new one in the state dir.
        file: Option<PathBuf>,
        /// The current facts, which are written at the start of the recording.
        known: Vec<Fact>,
    },
    /// Throws away input that was typed ahead.
    DrainInput,
    /// Writes a line to krescue's log.
    Log {
        /// The source of the line.
        target: Target,
        /// The level of the line.
        level: Level,
        /// The message to log.
        text: String,
    },
    /// Ends the program.
    Quit,
}

/// An effect without a released variant of its own becomes a [`FormRequest`].
pub(crate) fn released(effect: AppEffect) -> Option<Effect> {
    Some(match effect {
        // The event loop of another program runs no check, so it has no route and no page for Kafka's log.
        AppEffect::Route(_) | AppEffect::FollowKafkaLog(_) => return None,
        AppEffect::OpenBroker(index) => Effect::OpenBroker(index),
        AppEffect::List => Effect::List,
        AppEffect::ReadRetention => Effect::ReadRetention,
        AppEffect::ReadVolumes => Effect::ReadVolumes,
        AppEffect::SampleVolumes => Effect::SampleVolumes,
        AppEffect::ListFiles { dir, name } => Effect::ListFiles { dir, name },
        AppEffect::OfferFree { dir, target } => Effect::OfferFree { dir, target },
        AppEffect::Plan(request) => Effect::Plan(request),
        AppEffect::ListKept => Effect::ListKept,
        AppEffect::Preflight => Effect::Preflight,
        AppEffect::CancelPlan => Effect::CancelPlan,
        AppEffect::Apply { plan } => Effect::Apply { plan },
        AppEffect::StopJob { job } => Effect::StopJob { job },
        AppEffect::ReadBytes { log, file, position } => Effect::ReadBytes { log, file, position },
        AppEffect::WatchCluster(is_on) => Effect::WatchCluster(is_on),
        AppEffect::AskCluster => Effect::AskCluster,
        AppEffect::PlanFailover(request) => Effect::PlanFailover(request),
        AppEffect::ReadMirror => Effect::ReadMirror,
        AppEffect::SaveScreen => Effect::SaveScreen,
        AppEffect::Record { file, known } => Effect::Record { file, known },
        AppEffect::DrainInput => Effect::DrainInput,
        AppEffect::Log { target, level, text } => Effect::Log { target, level, text },
        AppEffect::Quit => Effect::Quit,
        AppEffect::PlanChange(ChangeRequest::Live(request)) => Effect::PlanLive(request),
        AppEffect::PlanChange(request) => Effect::ReadForm(FormRequest::Cluster(ClusterChange(request))),
        AppEffect::PlanBalance { broker, throttle } => Effect::ReadForm(FormRequest::Balance { broker, throttle }),
        AppEffect::ApplyChange { hash, format: PlanFormat::Live, .. } => Effect::ApplyLive { hash },
        AppEffect::ApplyChange { hash, format: PlanFormat::Cluster, .. } => {
            Effect::ReadForm(FormRequest::ApplyCluster(hash))
        }
        AppEffect::MakeChecklist(request) => Effect::ReadForm(FormRequest::Checklist(request)),
        AppEffect::UseVersion(version) => Effect::ReadForm(FormRequest::UseVersion(version)),
        AppEffect::Ask(question) => Effect::ReadForm(FormRequest::Query(Query(question))),
        AppEffect::Submit(submission) => Effect::ReadForm(FormRequest::of(submission)),
        AppEffect::CancelSubmission => Effect::ReadForm(FormRequest::Cancel),
    })
}
