//! Describes the quorum and the metadata log of a dedicated controller, a KRaft node without the broker role.

use serde::Serialize;

use super::text::{bytes, duration, offset, plural, recent_age, sentence, with_period};
use crate::check::health::controller::{
    ControllerSample, FileTotal, MemberRole, MemberState, MetadataLogSample, NoLeaderView, QuorumCause, QuorumMember,
};
use crate::format::quantity::short_list;
use crate::observe::cluster::Quorum;
use crate::route::next_step::QuorumTask;
use crate::terms::{CommandLine, GlobalOptions, Offset, Placeholder, Timestamp};

const MAX_IDS: usize = 4;

pub(crate) const MEMBER_COLUMNS: [&str; 6] = ["NODE", "ROLE", "STATE", "LAG", "LAST FETCH", "ADDRESS"];

pub(crate) fn cause_text(cause: &QuorumCause) -> String {
    match cause {
        QuorumCause::AwaitsFirstSample => "The controller is running. Checking its quorum and its volume.".to_owned(),
        QuorumCause::Unknown(why) => no_leader_answer_text(why),
        QuorumCause::NotFollowing { leader } => {
            format!("This controller does not fetch the metadata log from the leader, controller {leader}.")
        }
        QuorumCause::VotersDown { ids, may_fail } => {
            let verb = if ids.len() == 1 { "does" } else { "do" };
            sentence(&format!("{} {verb} not fetch the metadata log. {}", controllers(ids), may_fail_text(*may_fail)))
        }
        QuorumCause::VotersUnreachable(ids) => {
            let verb = if ids.len() == 1 { "accepts" } else { "accept" };
            sentence(&format!("{} {verb} no connection from this host", controllers(ids)))
        }
        QuorumCause::DiskReplaced(id) => {
            format!("Controller {id} has no vote: it fetches with another log dir than the one that the quorum knows.")
        }
        QuorumCause::CatchingUp { id, lag_records: Some(lag) } => {
            format!("Controller {id} is {} behind the leader.", plural(*lag, "metadata record", "metadata records"))
        }
        QuorumCause::CatchingUp { id, lag_records: None } => format!("Controller {id} is behind the leader."),
        QuorumCause::InSync { voters: 1, role: MemberRole::Leader, .. } => {
            "This controller is the leader, and the only voter.".to_owned()
        }
        QuorumCause::InSync { leader, voters, role } => {
            let own = match role {
                MemberRole::Leader => "This controller is the leader.".to_owned(),
                MemberRole::Voter => format!("Controller {leader} is the leader."),
                MemberRole::Observer => format!("This controller follows controller {leader}, but has no vote."),
            };
            let all = if *voters == 1 { "The voter is".to_owned() } else { format!("All {voters} voters are") };
            format!("{all} in sync. {own}")
        }
    }
}

pub(crate) fn no_leader_answer_text(why: &NoLeaderView) -> String {
    match why {
        NoLeaderView::NeedsLogin => "The controller listener needs a login, so the voters' lag is unknown.".to_owned(),
        NoLeaderView::NoLeader => "No controller answers as the leader. An election may be under way.".to_owned(),
        NoLeaderView::Failed(cause) => with_period(&format!("krescue cannot ask the controllers: {cause}")),
    }
}

fn may_fail_text(may_fail: Option<usize>) -> String {
    match may_fail {
        None => "Too few voters are left to change the metadata.".to_owned(),
        Some(0) => "If one more voter fails, the quorum is lost.".to_owned(),
        Some(more) => format!("The quorum can lose {}.", plural(more as u64, "more voter", "more voters")),
    }
}

fn controllers(ids: &[i32]) -> String {
    format!("{} {}", if ids.len() == 1 { "controller" } else { "controllers" }, short_list(ids, MAX_IDS))
}

/// Returns what the metadata shows to be wrong with the brokers and the partitions. It is no fault of the controller.
pub(crate) fn cluster_problems_text(log: &MetadataLogSample) -> Option<String> {
    let refused = log.refusals.worst().map(super::broker_verdict::worst_partitions_text);
    let sentences: Vec<String> = fenced_text(log).into_iter().chain(refused).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

pub(super) fn fenced_text(log: &MetadataLogSample) -> Option<String> {
    match log.fenced_brokers.as_slice() {
        [] => None,
        [id] => Some(format!("Broker {id} is fenced.")),
        ids => Some(format!("Brokers {} are fenced.", short_list(ids, MAX_IDS))),
    }
}

pub(crate) fn task_text(task: &QuorumTask, options: &GlobalOptions) -> String {
    let status = CommandLine::status();
    match task {
        QuorumTask::StartVoters(ids) => {
            let hosts = if ids.len() == 1 { "its host" } else { "their hosts" };
            format!(
                "Bring {} back, and stop no other controller until then. Run {status} on {hosts}.",
                controllers(ids)
            )
        }
        QuorumTask::BringBackBrokers => {
            format!("Bring back the brokers that are fenced or out of sync. Run {status} on their hosts.")
        }
        QuorumTask::CheckNetwork { leader } => {
            format!("Check this controller's server log, and its network path to controller {leader}.")
        }
        QuorumTask::AddVoterAgain(id) => format!(
            "Remove the old voter {id} with kafka-metadata-quorum.sh remove-controller, then run its add-controller on \
             that host."
        ),
        QuorumTask::AwaitCatchUp(id) => format!("Wait until controller {id} is in sync before you stop another one."),
        QuorumTask::AwaitElection => format!("Check again in 10 seconds: {}", status.with(options)),
        QuorumTask::LogIn => format!(
            "Pass client properties for the controller listener: {}",
            status.with(&options.clone().command_config(Placeholder::File))
        ),
    }
}

pub(crate) fn member_cells(member: &QuorumMember, this_node: Option<i32>) -> [String; 6] {
    let is_leader = member.role == MemberRole::Leader;
    let role = match member.role {
        MemberRole::Leader => "leader",
        MemberRole::Voter => "voter",
        MemberRole::Observer => "observer",
    };
    let state = match member.state {
        MemberState::InSync => "in sync",
        MemberState::CatchingUp => "catching up",
        MemberState::NotFetching => "not fetching",
        MemberState::Unreachable => "unreachable",
        MemberState::Unknown => "unknown",
    };
    let lag = match member.lag_records {
        _ if is_leader => "-".to_owned(),
        Some(records) => plural(records, "record", "records"),
        None => "unknown".to_owned(),
    };
    let last_fetch = match member.last_fetch_age_ms {
        _ if is_leader => "-".to_owned(),
        Some(..1000) => "now".to_owned(),
        Some(ms) => format!("{} ago", duration(ms / 1000)),
        None => "unknown".to_owned(),
    };
    let node = if Some(member.id) == this_node { format!("{} this", member.id) } else { member.id.to_string() };
    [node, role.to_owned(), state.to_owned(), lag, last_fetch, member.address.clone().unwrap_or_default()]
}

/// Names the leader, and says how many voters may fail.
pub(crate) fn leader_text(sample: &ControllerSample) -> String {
    match (&sample.leader_view, sample.stored_leader) {
        (Ok(quorum), _) => {
            let margin = match quorum.tolerated_failures() {
                Some(0) | None => "No voter may fail.".to_owned(),
                Some(voters) => format!("{} may fail.", plural(voters as u64, "voter", "voters")),
            };
            format!("Controller {} leads in epoch {}. {margin}", quorum.leader, quorum.epoch)
        }
        (Err(_), Some((leader, epoch))) => {
            format!("The last leader that this node knew is controller {leader}, in epoch {epoch}.")
        }
        (Err(_), None) => "This node knows no leader.".to_owned(),
    }
}

/// Returns the facts of the metadata log, each with its label, most important first.
pub(crate) fn log_rows(log: &MetadataLogSample, now: Timestamp) -> Vec<(&'static str, String)> {
    let written = log.last_record_at.map_or_default(|at| format!(", written {}", recent_age(at, now)));
    let files = |total: FileTotal, one, many| format!("{} in {}", bytes(total.bytes), plural(total.files, one, many));
    let snapshot = match log.snapshot_offset {
        // The storage tool writes the first one.
        None | Some(Offset::ZERO) => "none yet".to_owned(),
        Some(end) => format!("up to offset {}", offset(end)),
    };
    let size = [files(log.segments, "segment", "segments"), files(log.snapshots, "snapshot", "snapshots")];
    let contents = [
        plural(log.brokers, "broker", "brokers"),
        plural(log.topics, "topic", "topics"),
        plural(log.partitions, "partition", "partitions"),
    ];
    vec![
        ("End", format!("offset {}{written}", offset(log.log_end_offset))),
        ("Size", size.join(", ")),
        ("Snapshot", snapshot),
        ("Contents", contents.join(", ")),
        ("Path", log.dir.display().to_string()),
    ]
}

/// The quorum and the metadata log of a running [dedicated controller](controllers.md).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ControllerStatus {
    /// The active controller. Unless it has answered, this and the next three fields are `None`.
    leader_id: Option<i32>,
    /// The epoch of the quorum.
    leader_epoch: Option<i32>,
    /// The high watermark of the metadata log.
    high_watermark: Option<i64>,
    /// How many more voters can fail before the quorum is lost.
    may_fail: Option<usize>,
    members: Vec<QuorumMember>,
    metadata_log: Option<MetadataLogStatus>,
}

/// A controller's own copy of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct MetadataLogStatus {
    dir: String,
    log_end_offset: i64,
    last_record_at: Option<String>,
    segments: FileTotal,
    snapshots: FileTotal,
    snapshot_offset: Option<i64>,
    fenced_brokers: Vec<i32>,
    offline_partitions: u64,
}

impl ControllerStatus {
    pub(crate) fn of(sample: &ControllerSample) -> Self {
        let quorum = sample.leader_view.as_ref().ok();
        Self {
            leader_id: quorum.map(|quorum| quorum.leader),
            leader_epoch: quorum.map(|quorum| quorum.epoch),
            high_watermark: quorum.map(|quorum| quorum.high_watermark.0),
            may_fail: quorum.and_then(Quorum::tolerated_failures),
            members: sample.members(),
            metadata_log: sample.log.as_ref().map(|log| MetadataLogStatus {
                dir: log.dir.display().to_string(),
                log_end_offset: log.log_end_offset.0,
                last_record_at: log.last_record_at.map(Timestamp::rfc3339),
                segments: log.segments,
                snapshots: log.snapshots,
                snapshot_offset: log.snapshot_offset.map(|offset| offset.0),
                fenced_brokers: log.fenced_brokers.clone(),
                offline_partitions: log.refusals.leaderless,
            }),
        }
    }
}
