//! Words the steps about other brokers and clients.

use crate::check::step::{ClusterStep, Consumers, ReplicaTask, RestoreCondition};
use crate::format::quantity::short_list;
use crate::present::controller;
use crate::present::groups::members_text;
use crate::present::leaders::{self, brokers, unanswered_text};
use crate::present::loss::names_text;
use crate::present::replicas::{self, HIDDEN_TOPICS_REMEDY};
use crate::terms::{CommandLine, GlobalOptions, Placeholder};

pub(crate) const KEEP_LIMIT: &str = "To keep this limit (--restore removes it):";
pub(crate) const RESTORE_LATER: &str = "To restore the previous value later:";

pub(super) fn text(step: &ClusterStep, options: &GlobalOptions) -> String {
    let names = |all: &[String]| names_text(&all.iter().map(String::as_str).collect::<Vec<_>>());
    let wait_in_sync = |broker: &i32, time| CommandLine::replicas().broker(*broker).wait_in_sync(time).with(options);
    match step {
        ClusterStep::StartOthers { brokers, partitions, give_up } => format!(
            "Start {} first, then check again: they may have the records that {} would lose. If they wait for this \
             broker too, compare all hosts with {}. If they are gone for good or have no more, run: {give_up}",
            leaders::brokers(brokers.iter().copied()),
            names(partitions),
            CommandLine::status().merge(Placeholder::Omitted)
        ),
        ClusterStep::StartVoters => format!(
            "Start the other voters first, but only those whose own check allows it. This one has lost metadata records, \
             and could help elect a leader that lacks them. If another voter has lost records too, keep all nodes stopped, \
             and compare all hosts, which names the copy or the rebuild that they need: {}",
            CommandLine::status().merge(Placeholder::Omitted)
        ),
        ClusterStep::Quorum(task) => controller::task_text(task, options),
        ClusterStep::AwaitLeader { brokers, partitions, give_up } => format!(
            "Wait until broker {} leads {} without this broker in the ISR, then check again: it has records that this \
             replica would lose. To give them up, run: {give_up}",
            brokers.iter().map(i32::to_string).collect::<Vec<_>>().join(" or "),
            names(partitions)
        ),
        ClusterStep::BringBack { brokers: away, elect } => format!(
            "Bring {} back, and run {} there first. That may keep records that the running replicas lack. To elect \
             the best running replica instead, run: {elect}",
            brokers(away.iter().copied()),
            CommandLine::preflight()
        ),
        ClusterStep::DelayElection { unanswered } => {
            format!("Do not elect a leader yet: {}.", unanswered_text(unanswered, None))
        }
        ClusterStep::RestoreBrokerId { advice } => advice.clone(),
        ClusterStep::RepairLeader { leader, is_here, verify, salvage } => {
            let host = if *is_here { "this host".to_owned() } else { format!("the host of broker {leader}") };
            format!("On {host}, verify the leader with `{verify}`, then plan its repair with `{salvage}`.")
        }
        ClusterStep::CureReplica { partition, broker, remedy, may_be_gone: true } => format!(
            "{partition} on broker {broker}: {remedy} If that broker is gone for good, or has a new id, move its \
             replicas with kafka-reassign-partitions.sh."
        ),
        ClusterStep::CureReplica { partition, broker, remedy, .. } => {
            format!("{partition} on broker {broker}: {remedy}")
        }
        ClusterStep::CheckStoppedBroker => {
            format!("Check this host's broker before you start it: {}", CommandLine::preflight().with(options))
        }
        ClusterStep::CheckSilentBroker { is_here: true, .. } => {
            format!("Check this host's broker: {}", CommandLine::status().with(options))
        }
        ClusterStep::CheckSilentBroker { id, .. } => {
            format!("Run {} on the host of broker {id}.", CommandLine::status())
        }
        ClusterStep::SampleLonger { broker } => {
            format!("Sample for longer to find the cause: {}", wait_in_sync(broker, "30s"))
        }
        ClusterStep::AwaitSync { broker } => {
            format!("Wait until the replicas are in sync: {}", wait_in_sync(broker, "30m"))
        }
        ClusterStep::AllowHiddenTopics => HIDDEN_TOPICS_REMEDY.to_owned(),
        ClusterStep::LowerMinIsr { topic } => format!(
            "Lower min.insync.replicas of topic {topic}, or raise its replication factor. Every replica is in sync \
             already."
        ),
        ClusterStep::RestoreTopics { count, restore } => format!(
            "A temporary change of {count} topics is in effect. With --keep it stays for good. Restore it once the \
             volumes have room for the old limits: {restore}"
        ),
        ClusterStep::RestoreSetting { setting, when, restore } => {
            let when = match when {
                RestoreCondition::VolumesHaveSpace => "Restore it once every volume is known to have free space",
                RestoreCondition::ProducersAreTamed => "Restore it once the producers cannot fill a volume again",
                RestoreCondition::SegmentsAreDeleted => "Restore it once Kafka has deleted the segments",
                RestoreCondition::PlanWasRead => {
                    "Its restore may delete records or be refused, so read that plan first"
                }
            };
            format!("A temporary change is in effect: {setting}. With --keep it stays for good. {when}: {restore}")
        }
        ClusterStep::SettleLater { keeps: true, command } => format!("{KEEP_LIMIT} {command}"),
        ClusterStep::SettleLater { keeps: false, command } => format!("{RESTORE_LATER} {command}"),
        ClusterStep::CheckClients { reasons, commands } => {
            let commands: Vec<String> = commands.iter().map(ToString::to_string).collect();
            format!("{} Check on this host: {}", reasons.join(" "), commands.join("; "))
        }
        ClusterStep::SaveTransaction { partition, advice } => format!("A transaction hangs in {partition}. {advice}"),
        ClusterStep::ResetGroups { busy, reset } => {
            let first = members_text(&busy.iter().map(String::as_str).collect());
            let first = first.unwrap_or_else(|| "Some groups have committed an offset that was truncated.".to_owned());
            format!("{first} Plan the reset: {reset}")
        }
        ClusterStep::ResetGroupsLater(reset) => {
            format!("Keep these groups' consumers stopped. Once the broker is running, plan their reset: {reset}")
        }
        ClusterStep::StartWithoutConsumers { consumers, start } => start_without(consumers, start.as_deref()),
        ClusterStep::ResetAfterStart(consumers) => {
            format!("Reset the commits beyond the cut. Keep {} stopped until then.", consumers_text(consumers))
        }
    }
}

fn start_without(consumers: &Consumers, command: Option<&str>) -> String {
    let end = command.map_or_else(|| ".".to_owned(), |command| format!(": {command}"));
    let consumers = consumers_text(consumers);
    format!("Keep {consumers} stopped until their commits are reset, or they skip records. Start the broker{end}")
}

pub(crate) fn consumers_text(consumers: &Consumers) -> String {
    const MAX_NAMED: usize = 3;
    match consumers {
        Consumers::OfGroups(groups) => {
            let noun = if groups.len() == 1 { "group" } else { "groups" };
            format!("the consumers of {noun} {}", short_list(groups, MAX_NAMED))
        }
        Consumers::OfPartitions(partitions) => format!("the consumers of {}", short_list(partitions, MAX_NAMED)),
    }
}

/// Returns what to do about the replicas, as it follows `Next:`.
pub(crate) fn replica_task(task: &ReplicaTask) -> String {
    let what = match task {
        ReplicaTask::CheckNetwork => "read Kafka's server.log, and check the broker's network.".to_owned(),
        ReplicaTask::BringBack => "bring back the replicas that are down or behind.".to_owned(),
        ReplicaTask::Unstick(Some(cause)) => replicas::remedy(cause).to_owned(),
        ReplicaTask::Unstick(None) => "select a replica to see its cause.".to_owned(),
        // Waiting is a step only once the lag is measured to shrink.
        ReplicaTask::WatchLag { is_shrinking: true, .. } => "wait until the replicas are in sync.".to_owned(),
        ReplicaTask::WatchLag { is_shrinking: false, .. } => "check that the lag shrinks.".to_owned(),
        ReplicaTask::HelpPeer { peer, is_down: true } => {
            format!("run {} on broker {peer}, then start it.", CommandLine::preflight())
        }
        ReplicaTask::HelpPeer { peer, is_down: false } => {
            format!("run {} on the host of broker {peer}.", CommandLine::status())
        }
    };
    what + warning(task)
}

/// Returns why to open the pane of the replicas, as it follows the key.
pub(crate) fn replica_purpose(task: &ReplicaTask) -> String {
    let purpose = match task {
        ReplicaTask::WatchLag { .. } => "to watch the lag.".to_owned(),
        ReplicaTask::HelpPeer { peer, .. } => format!("to see broker {peer}."),
        _ => "to see the replicas.".to_owned(),
    };
    purpose + warning(task)
}

fn warning(task: &ReplicaTask) -> &'static str {
    match task {
        ReplicaTask::WatchLag { is_peer: false, .. } => " Do not stop another broker yet.",
        ReplicaTask::WatchLag { .. } | ReplicaTask::HelpPeer { .. } => " Do not stop this broker yet.",
        _ => "",
    }
}
