//! Words the verdict on a broker whose log dirs are in use, and its step.

use jiff::tz::TimeZone;

use super::pressure::{cause_text, filling_state};
use super::replicas;
use super::start_verdict::disk_damage_text;
use super::text::{age, bytes, clock, count, duration, finding_sentence, plural, progress, sentence};
use crate::check::health::cluster::{ClusterHealth, Membership};
use crate::check::health::{Health, HealthCause, PartitionState, StartupProgress};
use crate::check::step::{NextStep, StepKind};
use crate::check::verdict::subject;
use crate::observe::server_log::BootPhase;
use crate::plan::preflight::out_of_reach_text;
use crate::plan::volumes::DirState;
use crate::terms::CommandLine;

/// Returns the verdict and its reason, with the times of this host's zone.
pub(crate) fn health_headline(health: &Health) -> String {
    format!("{}: {}", health.label.text(), health_sentences(health, &TimeZone::system()).join(" "))
}

/// Returns the reason for a verdict.
pub(crate) fn health_sentences(health: &Health, zone: &TimeZone) -> Vec<String> {
    let losses = (health.startup_losses > 0).then(|| losses_text(health.startup_losses));
    let also = health.also.as_ref().map(|it| format!("Also: {}", statement(it, zone)));
    let sentences =
        losses.into_iter().chain([statement(&health.cause, zone)]).chain(details(&health.cause)).chain(also);
    sentences.filter(|it| !it.is_empty()).collect()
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
        HealthCause::PeerFault { effect, .. } => vec![state_text(*effect)],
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
        HealthCause::Filling { worst, urgent } => {
            [cause_text(&worst.1)].into_iter().chain(urgent.as_ref().map(|it| filling_state(&it.0, &it.1))).collect()
        }
        HealthCause::EmergencySetting { first, .. } => vec![sentence(&first.description)],
        HealthCause::CannotWrite(problem) => vec![finding_sentence(problem.finding.statement())],
        HealthCause::NotChecked(_) => vec!["All replicas are in sync.".to_owned()],
        HealthCause::InSync { out_of_reach, .. } => {
            Vec::from_iter(out_of_reach_text(out_of_reach).map(|text| text + "."))
        }
        HealthCause::Projecting => vec!["Measuring how its volumes grow.".to_owned()],
        HealthCause::Awaited => vec!["Asking the cluster about its replicas.".to_owned()],
        _ => Vec::new(),
    }
}

/// Returns the step that the cause of a verdict calls for.
pub(crate) fn health_step(health: &Health) -> NextStep {
    let step = cause_step(&health.cause);
    health.prerequisite(&step).map_or(step, cause_step)
}

pub(crate) fn cause_step(cause: &HealthCause) -> NextStep {
    let see_replicas =
        |purpose: &str, then: &str| StepKind::SeeReplicas { purpose: purpose.to_owned(), then: then.to_owned() };
    let fix_replicas = |then: &str| see_replicas("to see the replicas.", then);
    let kind = match cause {
        HealthCause::Diagnosed(found) | HealthCause::AwaitsQuorum(found) => return found.step.clone(),
        HealthCause::StalledStartup { progress, .. } => StepKind::Plain(match progress.phase {
            BootPhase::Loading => "check the disks (dmesg, iostat -x 1) and the broker's GC log.".to_owned(),
            _ => "read Kafka's server.log, and check the connection to the controllers.".to_owned(),
        }),
        HealthCause::ForbiddenStartup { stop, pid, .. } => {
            return NextStep::stop(StepKind::StopNow { command: stop.clone(), pid: *pid });
        }
        HealthCause::KillAhead { stop, .. } | HealthCause::DoomedLoop { stop, .. } => {
            return NextStep::stop(StepKind::RecoverOffline(stop.clone()));
        }
        HealthCause::CannotRegister { remedy } => StepKind::Plain(format!("{remedy}.")),
        HealthCause::CrashLoop { .. }
        | HealthCause::FailuresOvercome { .. }
        | HealthCause::Starting(_)
        | HealthCause::Launching => StepKind::FollowStartup,
        HealthCause::Stopping => StepKind::Plain(
            "wait until the process has exited. After a kill, the next startup needs a recovery.".to_owned(),
        ),
        HealthCause::OtherKrescue(_) => StepKind::Plain("wait for its job.".to_owned()),
        HealthCause::StartupLosses(_) => StepKind::SeeLosses,
        HealthCause::Full { is_offline, .. } => StepKind::FreeSpace { is_served: !is_offline },
        HealthCause::Filling { .. } => StepKind::FreeSpace { is_served: true },
        HealthCause::FailedDir { state, .. } => StepKind::RepairDisk { is_offline: *state == DirState::Offline },
        HealthCause::Absent(_) => fix_replicas("read Kafka's server.log, and check the broker's network."),
        HealthCause::Unavailable(_) => fix_replicas("bring back the replicas that are down or behind."),
        HealthCause::Stuck(Some((_, cause))) => fix_replicas(replicas::remedy(cause)),
        HealthCause::Stuck(None) => fix_replicas("select a replica to see its cause."),
        HealthCause::CatchingUp { peer, seconds_left, .. } => lag_step(*peer, seconds_left.is_some()),
        HealthCause::CatchingUpOnDisk(_) => lag_step(None, false),
        HealthCause::PeerFault { peer, dir, .. } => {
            let then = match dir {
                None => format!("run {} on broker {peer}, then start it.", CommandLine::preflight()),
                Some(_) => format!("run {} on the host of broker {peer}.", CommandLine::status()),
            };
            let warning = "Do not stop this broker yet.";
            see_replicas(&format!("to see broker {peer}. {warning}"), &format!("{then} {warning}"))
        }
        HealthCause::EmergencySetting { .. } => StepKind::RestoreSetting,
        HealthCause::NotChecked(problem) | HealthCause::CannotWrite(problem) => {
            StepKind::Outside(problem.finding.next.clone())
        }
        HealthCause::Damaged(_) => StepKind::SeeDamage,
        HealthCause::Unreachable
        | HealthCause::UnconfirmedIsr(_)
        | HealthCause::HiddenTopics
        | HealthCause::NotListed => StepKind::SeeWhyUnknown,
        HealthCause::InSync { only_here: Some(0), .. } => {
            StepKind::Plain(format!("nothing to do. Before a stop, run {}.", CommandLine::preflight().stop()))
        }
        HealthCause::InSync { only_here: Some(only), .. } => StepKind::Plain(format!(
            "nothing to do. Stopping this broker takes {} offline.",
            plural(*only, "partition", "partitions")
        )),
        HealthCause::Awaited | HealthCause::Projecting | HealthCause::InSync { only_here: None, .. } => {
            StepKind::Nothing
        }
    };
    kind.into()
}

/// Waiting is a step only once the lag is measured to shrink.
fn lag_step(peer: Option<i32>, is_shrinking: bool) -> StepKind {
    let warning = if peer.is_some() { "Do not stop this broker yet." } else { "Do not stop another broker yet." };
    let then = if is_shrinking { "wait until the replicas are in sync." } else { "check that the lag shrinks." };
    StepKind::SeeReplicas { purpose: format!("to watch the lag. {warning}"), then: format!("{then} {warning}") }
}

fn state_text(state: PartitionState) -> String {
    match state {
        PartitionState::Leaderless(count) => format!("{} offline, without a leader.", partitions_are(count)),
        PartitionState::BelowMinIsr(count) => format!("{} below min.insync.replicas.", partitions_are(count)),
        PartitionState::UnderReplicated(count) => format!("{} under-replicated.", partitions_are(count)),
    }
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
