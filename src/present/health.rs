//! Words the verdict on a broker whose log dirs are in use.

use jiff::tz::TimeZone;

use super::controller::{self, fenced_text};
use super::pressure::{cause_text, filling_state};
use super::replicas;
use super::start_verdict::disk_damage_text;
use super::text::{age, bytes, clock, count, duration, finding_sentence, plural, progress, sentence};
use crate::check::health::cluster::{ClusterHealth, Membership};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::{Health, HealthCause, PartitionState, StartupProgress, Writes};
use crate::check::label::Label;
use crate::check::verdict::subject;
use crate::observe::server_log::BootPhase;
use crate::plan::preflight::out_of_reach_text;

/// Returns the verdict and its reason, with the times of this host's zone.
pub(crate) fn health_headline(health: &Health) -> String {
    let label = health.label.text();
    let reason = health_sentences(health, &TimeZone::system()).join(" ");
    if health.label == Label::WritesFail {
        // Scripts look for DEGRADED at the start of this line.
        return format!("{}: {label}. {reason}", Label::Degraded.text());
    }
    format!("{label}: {reason}")
}

/// Returns the reason for a verdict.
pub(crate) fn health_sentences(health: &Health, zone: &TimeZone) -> Vec<String> {
    let losses = (health.startup_losses > 0).then(|| losses_text(health.startup_losses));
    // The sentence about the writes names the partitions that refuse them.
    let also = health.also.as_ref().filter(|also| !matches!(also, HealthCause::Unavailable(_)));
    let also = also.map(|cause| format!("Also: {}", statement(cause, zone)));
    let mut sentences = Vec::from_iter(losses);
    sentences.push(statement(&health.cause, zone));
    sentences.extend(writes_text(health));
    sentences.extend(match &health.cause {
        HealthCause::Quorum(_) | HealthCause::Unavailable(_) => {
            Vec::from_iter(health.node_kind.sample().and_then(|sample| fenced_text(sample.log.as_ref()?)))
        }
        HealthCause::NotChecked(_) if health.node_kind.is_controller() => vec!["All voters are in sync.".to_owned()],
        HealthCause::Launching if health.node_kind.is_controller() => Vec::new(),
        cause => details(cause),
    });
    sentences.extend(also);
    sentences.retain(|sentence| !sentence.is_empty());
    sentences
}

/// Says what happens to the writes of producers, if partitions lack replicas and the cause does not say it.
fn writes_text(health: &Health) -> Option<String> {
    let is_diagnosed = health.cause.diagnosis().is_some_and(|found| found.code == Diagnosis::WRITES_REFUSED);
    match (&health.cause, health.writes) {
        (HealthCause::Unavailable(_), _) => None,
        (_, Writes::RefusedInLog) if is_diagnosed => None,
        (_, Writes::Refused(state)) => Some(state_text(state)),
        (_, Writes::RefusedInLog) => Some("Kafka's log shows that it refuses writes.".to_owned()),
        (HealthCause::PeerFault { effect, .. }, Writes::Accepted { is_local, .. }) => {
            Some(format!("{} {}", state_text(*effect), writes_succeed(is_local)))
        }
        (HealthCause::PeerFault { effect, .. }, Writes::Unknown) => {
            Some(format!("{} It is unknown whether writes succeed.", state_text(*effect)))
        }
        (_, Writes::Accepted { under_replicated: 1.., is_local }) => Some(writes_succeed(is_local).to_owned()),
        (_, Writes::Accepted { .. } | Writes::Unknown) => None,
    }
}

/// Says why the cluster gave no answer, whatever the verdict is.
pub(crate) fn unreachable_text(health: &Health) -> Option<String> {
    Some(sentence(&format!("the cluster could not be reached: {}", health.unreachable.as_ref()?)))
}

/// Returns what a cause is.
pub(crate) fn statement(cause: &HealthCause, zone: &TimeZone) -> String {
    let fixed = match cause {
        HealthCause::ForbiddenStartup { .. } => "This startup is not safe.",
        HealthCause::CannotRegister { .. } => "The broker cannot register with a controller.",
        HealthCause::Launching => "The JVM is running.",
        HealthCause::Stopping => "The broker is shutting down.",
        HealthCause::StoppingInRecovery(_) => "Kafka finishes its whole recovery before it shuts down.",
        HealthCause::Absent(Membership::Fenced) => "The process is up, but the cluster sees this broker as down.",
        HealthCause::Absent(_) => "The process is up, but this broker does not answer requests.",
        HealthCause::Stuck(None) => "The replicas here do not catch up.",
        HealthCause::Awaited | HealthCause::Projecting => "The broker is running.",
        HealthCause::Unreachable => "krescue cannot reach the cluster, so the replicas' state is unknown.",
        HealthCause::HiddenTopics => "ACLs hide some topics, so the state of their replicas is unknown.",
        HealthCause::NotListed => "All replicas are in sync, but the cluster does not list this node as a broker.",
        HealthCause::InSync { partitions: 0, only_here: Some(_), .. } => {
            "The cluster answers, and this broker has no replicas."
        }
        HealthCause::InSync { partitions: 0, .. } => "The cluster answers and has no partitions.",
        HealthCause::InSync { partitions, .. } => {
            return format!("All replicas of {} are in sync.", plural(*partitions, "partition", "partitions"));
        }
        HealthCause::CannotWrite(problem) => {
            return format!("Kafka may be unable to create or open files in {}.", subject(problem).unwrap_or_default());
        }
        HealthCause::NotChecked(skipped) => return skipped.finding.text.clone(),
        HealthCause::KillAhead { at, by, .. } => {
            return format!("The broker will be killed at {} by {by}.", clock(*at, zone));
        }
        HealthCause::SlowRecovery { kafka_seconds, offline_seconds, .. } => {
            let kafka = duration(*kafka_seconds);
            let offline = duration(*offline_seconds);
            return format!("Kafka's recovery needs {kafka} more, and krescue's about {offline}.");
        }
        HealthCause::DoomedLoop { history, .. } | HealthCause::CrashLoop { history } => return sentence(history),
        HealthCause::FailuresOvercome { progress, .. } | HealthCause::Starting(progress) => {
            return startup_text(*progress);
        }
        HealthCause::OtherKrescue(pid) => return format!("Another krescue (process {pid}) is changing the log dirs."),
        HealthCause::StartupLosses(losses) => return losses_text(*losses),
        HealthCause::Diagnosed(found) | HealthCause::AwaitsQuorum(found) => return found.reason.clone(),
        HealthCause::StalledStartup { seconds, .. } => {
            return format!("The startup has made no progress for {}.", duration(*seconds));
        }
        HealthCause::UnconfirmedIsr(id) => {
            return format!("Broker {id} does not answer, although the cluster lists it. The ISR may be old.");
        }
        HealthCause::Full { dir, free, .. } => return format!("{dir} has {} free.", bytes(*free)),
        HealthCause::FailedDir { dir, state } => {
            return format!("The log dir {dir} is {}.", state.label().to_lowercase());
        }
        HealthCause::Filling { worst: (dir, pressure), .. } => return filling_state(dir, pressure),
        HealthCause::PeerFault { peer, dir: None, .. } => return format!("Broker {peer} is down."),
        HealthCause::PeerFault { peer, dir: Some(dir), .. } => {
            return format!("The log dir {dir} of broker {peer} is offline.");
        }
        HealthCause::Unavailable(state) => return state_text(*state),
        HealthCause::Stuck(Some((id, cause))) => {
            return format!("Broker {id} does not catch up: {}.", replicas::cause(cause));
        }
        HealthCause::CatchingUp { peer, replicas, seconds_left } => {
            let behind = match peer {
                None => plural(*replicas, "replica here is", "replicas here are"),
                Some(id) => format!("Broker {id} is up, and {}", plural(*replicas, "replica is", "replicas are")),
            };
            return format!("{behind} not in sync yet{}.", progress(None, *seconds_left));
        }
        HealthCause::CatchingUpOnDisk(seen) => match seen.fenced {
            None => "The broker is up, but has not registered with the controller.",
            Some(true) => "The broker is up, but the controller still fences it.",
            Some(false) => {
                return format!("{} of {} not in sync yet.", count(seen.not_in_sync), partitions_are(seen.partitions));
            }
        },
        HealthCause::EmergencySetting { first, more } => {
            let others = if *more == 0 { String::new() } else { format!(" (and {more} more)") };
            return format!(
                "An emergency setting from {} is still in effect{others}.",
                age(first.since, first.seen_at)
            );
        }
        HealthCause::Quorum(cause) => return controller::cause_text(cause),
        HealthCause::Damaged(known) => return format!("{}.", disk_damage_text(known)),
    };
    fixed.to_owned()
}

/// Returns what follows the statement of the main cause.
fn details(cause: &HealthCause) -> Vec<String> {
    match cause {
        HealthCause::ForbiddenStartup { hazard, .. } => vec![hazard.clone()],
        HealthCause::KillAhead { progress, .. } => vec![startup_text(*progress)],
        HealthCause::StalledStartup { progress, .. } => {
            vec![startup_text(StartupProgress { seconds_left: None, ..*progress })]
        }
        HealthCause::SlowRecovery { .. } => {
            vec!["Only the process has crashed, so krescue can skip most of the batches.".to_owned()]
        }
        HealthCause::CrashLoop { .. } => vec!["This one may succeed.".to_owned()],
        HealthCause::FailuresOvercome { failed, .. } => {
            vec![format!("The cause of the {failed} failed startups before it is gone.")]
        }
        HealthCause::Launching => vec![NOT_LOADING.to_owned()],
        HealthCause::Full { is_offline, pressure, .. } => {
            let effect = if *is_offline {
                "Kafka has taken it offline, and runs no retention there."
            } else {
                "Kafka takes a full log dir offline."
            };
            [effect.to_owned()].into_iter().chain(pressure.as_ref().map(cause_text)).collect()
        }
        HealthCause::Filling { worst, urgent } => [cause_text(&worst.1)]
            .into_iter()
            .chain(urgent.as_ref().map(|volume| filling_state(&volume.0, &volume.1)))
            .collect(),
        HealthCause::EmergencySetting { first, .. } => vec![sentence(&first.description)],
        HealthCause::CannotWrite(problem) => vec![finding_sentence(problem.finding.statement())],
        HealthCause::NotChecked(_) => vec!["All replicas are in sync.".to_owned()],
        HealthCause::InSync { out_of_reach, .. } => {
            Vec::from_iter(out_of_reach_text(out_of_reach).map(|text| text + "."))
        }
        HealthCause::Projecting => vec!["Measuring how its volumes grow.".to_owned()],
        HealthCause::Awaited => vec!["Checking its replicas and its files.".to_owned()],
        _ => Vec::new(),
    }
}

pub(crate) fn state_text(state: PartitionState) -> String {
    match state {
        PartitionState::Leaderless(count) => {
            format!(
                "{} no leader, so all writes to {} fail.",
                plural(count, "partition has", "partitions have"),
                if count == 1 { "it" } else { "them" }
            )
        }
        PartitionState::BelowMinIsr(count) => {
            format!("{} below min.insync.replicas, so writes with acks=all fail.", partitions_are(count))
        }
        PartitionState::UnderReplicated(count) => format!("{} under-replicated.", partitions_are(count)),
    }
}

/// Partitions without a replica on this broker may refuse writes, so the sentence names its scope.
fn writes_succeed(is_local: bool) -> &'static str {
    if is_local { "Writes still succeed on this broker." } else { "Writes still succeed." }
}

const NOT_LOADING: &str = "Kafka has not begun to load its partitions.";

fn startup_text(startup: StartupProgress) -> String {
    match startup.phase {
        BootPhase::Starting => NOT_LOADING.to_owned(),
        BootPhase::Loading => {
            let verb = if startup.is_recovery { "recovering" } else { "loading" };
            let subject = match startup.partitions {
                0 => "its partitions".to_owned(),
                total => plural(total, "partition", "partitions"),
            };
            format!("Kafka is {verb} {subject}{}.", progress(startup.percent, startup.seconds_left))
        }
        BootPhase::CatchingUp => "The partitions are loaded. Kafka is joining the cluster.".to_owned(),
        BootPhase::Opening | BootPhase::Ended => {
            "The partitions are loaded. Kafka is opening its listeners.".to_owned()
        }
    }
}

fn losses_text(losses: u64) -> String {
    format!("Kafka reported {} in this startup.", plural(losses, "data loss", "data losses"))
}

impl ClusterHealth {
    pub(crate) fn summary(&self) -> String {
        let brokers = plural(self.brokers_up, "broker is", "brokers are");
        match self.under_replicated {
            0 => format!("{brokers} up, no partition is under-replicated"),
            count => format!("{brokers} up, {} under-replicated", partitions_are(count)),
        }
    }
}

fn partitions_are(count: u64) -> String {
    plural(count, "partition is", "partitions are")
}
