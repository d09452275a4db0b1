//! Decides the verdict on a starting or running broker.

use super::cluster::{ClusterHealth, Membership, partitions_are};
use super::diagnosis::Harm;
use super::startup::{is_overcome, may_recover, registration_remedy, stop_now};
use super::{Activity, ClusterAnswer, Health, HealthFacts, HealthStep, Label, Startup};
use crate::check::crash_loop::{forecast_report, is_kill_ahead, recovery_killer, without_label};
use crate::observe::BootReport;
use crate::observe::cluster::{Cause, InSyncIn};
use crate::observe::server_log::BootPhase;
use crate::plan::volumes::{DirState, Pressure};
use crate::present::pressure::{filling_text, with_cause};
use crate::present::replicas;
use crate::present::text::{bytes, clock, count, first_sentence, percent, plural, progress, sentence};
use crate::present::urgency::Urgency;

/// What a rule is about. The problems of one area follow from each other, so only the worst is named.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Area {
    /// The broker does not serve, so no other problem is named.
    Process,
    Space,
    Disk,
    Cluster,
    Settings,
    Records,
}

type Rule = fn(&HealthFacts<'_>) -> Option<Health>;

/// The rules, worst first. The first that applies gives the verdict.
const RULES: &[(Area, Rule)] = &[
    (Area::Process, forbidden_startup),
    (Area::Process, doomed_recovery),
    (Area::Process, cannot_register),
    (Area::Process, after_failures),
    (Area::Process, not_serving),
    (Area::Records, |facts| diagnosed(facts, Harm::Loss)),
    (Area::Space, full_volume),
    (Area::Disk, failed_volume),
    (Area::Cluster, |facts| diagnosed(facts, Harm::Outage).filter(|_| soon_full(facts).is_none())),
    (Area::Cluster, absent),
    (Area::Cluster, unavailable),
    (Area::Space, soon_full),
    (Area::Cluster, |facts| diagnosed(facts, Harm::Risk)),
    (Area::Cluster, stuck),
    (Area::Cluster, catching_up),
    (Area::Cluster, under_replicated),
    (Area::Space, |facts| filling(facts, Pressure::is_tight)),
    (Area::Settings, emergency_setting),
    (Area::Records, damaged),
    (Area::Settings, |facts| diagnosed(facts, Harm::Upkeep)),
];

const WAIT_FOR_SYNC: &str = "wait until the replicas are in sync.";

impl Health {
    pub(crate) fn of(facts: &HealthFacts<'_>) -> Self {
        let mut found = RULES.iter().filter_map(|(area, rule)| Some((*area, rule(facts)?)));
        let worst = found.next().map(|(area, mut worst)| {
            if let Some((_, second)) = found.find(|it| area != Area::Process && it.0 != area) {
                worst.reason = format!("{} Also: {}", worst.reason, first_sentence(&second.reason));
            }
            worst
        });
        if facts.startup_losses == 0 {
            return worst.unwrap_or_else(|| without_problems(facts));
        }
        let losses = plural(facts.startup_losses, "data loss", "data losses");
        let losses = format!("Kafka reported {losses} in this startup.");
        match worst {
            Some(it) => danger(it.label, format!("{losses} {}", it.reason), it.step),
            None => danger(Label::Degraded, losses, HealthStep::SeeLosses),
        }
    }
}

fn verdict(label: Label, reason: impl Into<String>, step: HealthStep) -> Health {
    Health { label, urgency: label.urgency(), reason: reason.into(), step }
}

fn danger(label: Label, reason: String, step: HealthStep) -> Health {
    Health { urgency: Urgency::Danger, ..verdict(label, reason, step) }
}

fn answer<'a>(facts: &HealthFacts<'a>) -> Option<&'a ClusterHealth> {
    match facts.cluster {
        ClusterAnswer::Current(health) => Some(health),
        _ => None,
    }
}

fn see_replicas(then: &str) -> HealthStep {
    HealthStep::Replicas("to see the replicas.".to_owned(), then.to_owned())
}

fn forbidden_startup(facts: &HealthFacts<'_>) -> Option<Health> {
    let check = facts.check?;
    let reason = format!("This startup is not safe. {}", check.hazard(&facts.activity)?.reason);
    let step = HealthStep::StopNow(stop_now(check.stop_command.as_deref(), check.pid));
    Some(danger(Label::Starting, reason, step))
}

/// A timeout or a probe ends the recovery before it is done. Each startup begins it again.
fn doomed_recovery(facts: &HealthFacts<'_>) -> Option<Health> {
    let Activity::Starting(Startup { report, history, zone }) = &facts.activity else {
        return None;
    };
    let forecast = may_recover(report, facts.check).then(|| forecast_report(report, history, None))?;
    let (label, reason) = match (forecast.killed, forecast.crash_loop) {
        (Some(_), Some(text)) => (Label::CrashLoop, sentence(without_label(&text))),
        (Some(kill), None) => {
            let (at, now) = (clock(kill.at, zone), activity(report));
            (Label::Starting, format!("The broker will be killed at {at} by {}. {now}", kill.who))
        }
        // By its estimate, this startup ends in time.
        (None, _) if report.progress.is_some_and(|it| it.left.is_some()) => return None,
        (None, _) => {
            let is_ahead = is_kill_ahead(history, report.at.0.saturating_sub(report.began?.0));
            (Label::CrashLoop, recovery_killer(history).filter(|_| is_ahead)?)
        }
    };
    let stop = facts.check.and_then(|it| it.stop_command.clone());
    Some(danger(label, reason, HealthStep::RecoverOffline(stop)))
}

fn cannot_register(facts: &HealthFacts<'_>) -> Option<Health> {
    let step = HealthStep::Plain(format!("{}.", registration_remedy(facts)?));
    let reason = "The broker cannot register with a controller.".to_owned();
    Some(danger(Label::Starting, reason, step))
}

/// Earlier failures are no reason to stop a startup. Only this one can show whether an unknown cause remains.
fn after_failures(facts: &HealthFacts<'_>) -> Option<Health> {
    let Activity::Starting(Startup { report, history, .. }) = &facts.activity else {
        return None;
    };
    let text = forecast_report(report, history, None).crash_loop?;
    let mut latest = history.failed.iter().rev().take(2);
    let (label, reason) = if latest.all(|it| is_overcome(it, report, facts.check)) {
        let (now, failed) = (activity(report), history.failed.len());
        (Label::Starting, format!("{now} The cause of the {failed} failed startups before it is gone."))
    } else {
        let text = sentence(without_label(&text));
        (Label::CrashLoop, format!("{text} This one may succeed."))
    };
    Some(verdict(label, reason, HealthStep::FollowStartup))
}

fn not_serving(facts: &HealthFacts<'_>) -> Option<Health> {
    let (label, reason, step) = match &facts.activity {
        Activity::Serving => return None,
        Activity::Starting(it) => (Label::Starting, activity(it.report), HealthStep::FollowStartup),
        Activity::Launching => {
            let reason = "The JVM is running. Kafka has not begun to load its partitions.";
            (Label::Starting, reason.into(), HealthStep::FollowStartup)
        }
        Activity::Stopping => {
            let step = "wait until the process has exited. After a kill, the next startup needs a recovery.";
            let step = HealthStep::Plain(step.to_owned());
            (Label::Stopping, "The broker is shutting down.".into(), step)
        }
        Activity::OtherKrescue(pid) => (
            Label::DO_NOT_START,
            format!("Another krescue (process {pid}) is changing the log dirs."),
            HealthStep::Plain("wait for its job.".to_owned()),
        ),
    };
    Some(Health { urgency: Urgency::Busy, ..verdict(label, reason, step) })
}

fn activity(report: &BootReport) -> String {
    match report.phase {
        BootPhase::Starting => "Kafka has not begun to load its partitions.".to_owned(),
        BootPhase::Loading => {
            let is_unclean = report.dirs.iter().any(|dir| dir.unclean == Some(true));
            let verb = if is_unclean { "recovering" } else { "loading" };
            let (done, total) = report.logs();
            let subject = match total {
                0 => "its partitions".to_owned(),
                total => plural(total, "partition", "partitions"),
            };
            let bytes = report.progress.filter(|it| it.bytes_total > 0);
            let (done, total) = bytes.map_or((done, total), |it| (it.bytes_done, it.bytes_total));
            let left = bytes.and_then(|it| u64::try_from(it.left?.likely_ms).ok());
            let progress = progress(percent(done, total), left.map(|ms| ms.div_ceil(1000)));
            format!("Kafka is {verb} {subject}{progress}.")
        }
        BootPhase::CatchingUp => "The partitions are loaded. Kafka is joining the cluster.".to_owned(),
        BootPhase::Opening | BootPhase::Ended => {
            "The partitions are loaded. Kafka is opening its listeners.".to_owned()
        }
    }
}

fn full_volume(facts: &HealthFacts<'_>) -> Option<Health> {
    let (dir, free) = facts.dirs.iter().find_map(|it| Some((it, it.full_at?)))?;
    let (effect, step) = if dir.state == DirState::Offline {
        let effect = "Kafka has taken it offline, and runs no retention there.";
        (effect, HealthStep::FreeSpace)
    } else {
        ("Kafka takes a full log dir offline.", HealthStep::FreeWhileServed)
    };
    let reason = format!("{} has {} free. {effect}", dir.name, bytes(free));
    let explained = dir.pressure.as_ref().map(|it| with_cause(&reason, it));
    Some(verdict(Label::DiskFull, explained.unwrap_or(reason), step))
}

fn failed_volume(facts: &HealthFacts<'_>) -> Option<Health> {
    let dirs = facts.dirs.iter().filter(|it| it.full_at.is_none());
    let failed = dirs.filter(|it| it.state > DirState::Cordoned && it.state != DirState::Unknown);
    let dir = failed.max_by_key(|it| it.state)?;
    let (state, step) = (dir.state.label(), HealthStep::RepairDisk(dir.state));
    let reason = format!("The log dir {} is {}.", dir.name, state.to_lowercase());
    Some(danger(Label::Degraded, reason, step))
}

fn filling(facts: &HealthFacts<'_>, applies: fn(&Pressure) -> bool) -> Option<Health> {
    let dirs = facts.dirs.iter().filter_map(|it| Some((it, it.pressure.as_ref()?)));
    let dirs = dirs.filter(|(dir, it)| dir.state != DirState::Offline && it.is_tight());
    let urgent = dirs.clone().find(|it| applies(it.1))?;
    let (dir, pressure) = dirs.min_by_key(|it| it.1.rank())?;
    let mut reason = filling_text(&dir.name, pressure);
    if !applies(pressure) {
        let second = filling_text(&urgent.0.name, urgent.1);
        reason = format!("{reason} {}", first_sentence(&second));
    }

    Some(verdict(Label::DiskFilling, reason, HealthStep::FreeWhileServed))
}

fn soon_full(facts: &HealthFacts<'_>) -> Option<Health> {
    filling(facts, |it| it.full_in.is_some_and(|left| left <= 3_600))
}

/// Returns the verdict of the first diagnosis with this `harm`. An outage ranks as a risk beside a filling volume.
fn diagnosed(facts: &HealthFacts<'_>, harm: Harm) -> Option<Health> {
    let is_due = |it: Harm| it == harm || (it, harm) == (Harm::Outage, Harm::Risk);
    let found = facts.diagnoses.iter().find(|it| is_due(it.harm))?;
    let (reason, step) = (found.reason.clone(), HealthStep::Diagnosed(Box::new(found.clone())));
    Some(match found.harm {
        Harm::Loss | Harm::Outage => danger(Label::Degraded, reason, step),
        Harm::Risk | Harm::Upkeep | Harm::Note => verdict(Label::Degraded, reason, step),
    })
}

/// A follower does not catch up, so waiting is no step.
fn stuck(facts: &HealthFacts<'_>) -> Option<Health> {
    let health = answer(facts).filter(|it| it.under_replicated > 0)?;
    let is_never = facts.in_sync_in == Some(InSyncIn::Never) && health.behind_here > 0;
    let lasts = |cause: &&Cause| match cause {
        Cause::LeaderCorrupt { .. } | Cause::NotTakenIn { .. } => true,
        Cause::StandsStill { .. } => is_never || health.behind_here == 0,
        Cause::Throttled { .. } | Cause::SlowerThanLeader { .. } => is_never,
        _ => false,
    };
    let mut rows = facts.replicas.iter().filter(|it| it.in_sync_in == InSyncIn::Never);
    let found = rows
        .find_map(|row| Some((row.broker, row.causes.iter().find(|it| **it != Cause::UncleanElection).filter(lasts)?)));
    let (reason, then) = match found {
        Some((id, cause)) => {
            (format!("Broker {id} does not catch up: {}.", replicas::cause(cause)), replicas::remedy(cause))
        }
        None if is_never => ("The replicas here do not catch up.".to_owned(), "select a replica to see its cause."),
        None => return None,
    };
    Some(verdict(Label::Degraded, reason, see_replicas(then)))
}

/// The cluster does not use this broker.
fn absent(facts: &HealthFacts<'_>) -> Option<Health> {
    let but = match answer(facts).filter(|_| !facts.is_remote)?.membership {
        Membership::Fenced => "the cluster sees this broker as down",
        Membership::Silent => "this broker does not answer requests",
        Membership::Active | Membership::Unknown => return None,
    };
    let reason = format!("The process is up, but {but}.");
    let step = see_replicas("read Kafka's server.log, and check the broker's network.");
    Some(danger(Label::Degraded, reason, step))
}

/// Some partitions reject writes.
fn unavailable(facts: &HealthFacts<'_>) -> Option<Health> {
    let sums = answer(facts)?.sums;
    let reason = match (sums.without_leader, sums.under_min_isr) {
        (0, 0) => return None,
        (0, below) => format!("{} below min.insync.replicas.", partitions_are(below)),
        (offline, _) => format!("{} offline, without a leader.", partitions_are(offline)),
    };
    let next = see_replicas("bring back the replicas that are down or behind.");
    Some(danger(Label::Degraded, reason, next))
}

fn catching_up(facts: &HealthFacts<'_>) -> Option<Health> {
    let reason = if let Some(health) = answer(facts) {
        let is_catching_up = health.membership == Membership::Active && health.behind_here > 0;
        let behind = plural(health.behind_here, "replica here is", "replicas here are");
        let left = match facts.in_sync_in {
            Some(InSyncIn::Seconds(seconds)) => progress(None, Some(seconds)),
            _ => String::new(),
        };
        let peer = health.dead_peer.map_or_else(String::new, |id| format!(", and broker {id} is down"));
        is_catching_up.then(|| format!("{behind} not in sync yet{left}{peer}."))?
    } else {
        let seen = facts.catch_up.as_ref().filter(|seen| seen.is_behind())?;
        match seen.fenced {
            None => "The broker is up, but has not registered with the controller.".to_owned(),
            Some(true) => "The broker is up, but the controller still fences it.".to_owned(),
            Some(false) => {
                format!("{} of {} not in sync yet.", count(seen.not_in_sync), partitions_are(seen.partitions))
            }
        }
    };
    let warning = "Do not stop another broker yet.";
    let purpose = format!("to watch the lag. {warning}");
    let step = HealthStep::Replicas(purpose, format!("{WAIT_FOR_SYNC} {warning}"));
    Some(verdict(Label::CatchingUp, reason, step))
}

fn under_replicated(facts: &HealthFacts<'_>) -> Option<Health> {
    let count = Some(answer(facts)?.under_replicated).filter(|count| *count > 0)?;
    let reason = format!("{} under-replicated.", partitions_are(count));
    let (purpose, then) = match answer(facts)?.dead_peer {
        Some(id) => (format!("to see broker {id}, which is down."), format!("start broker {id}.")),
        None => ("to see who is behind.".to_owned(), WAIT_FOR_SYNC.to_owned()),
    };
    let warning = "Do not stop this broker yet.";
    let step = HealthStep::Replicas(format!("{purpose} {warning}"), format!("{then} {warning}"));
    Some(verdict(Label::Degraded, reason, step))
}

fn emergency_setting(facts: &HealthFacts<'_>) -> Option<Health> {
    let ((age, what), others) = facts.emergency_settings.split_first()?;
    let others = match others.len() {
        0 => String::new(),
        more => format!(" (and {more} more)"),
    };
    let what = sentence(what);
    let reason = format!("An emergency setting from {age} is still in effect{others}. {what}");
    Some(verdict(Label::Degraded, reason, HealthStep::RestoreSetting))
}

fn damaged(facts: &HealthFacts<'_>) -> Option<Health> {
    let reason = format!("{}.", facts.damage.as_ref()?);
    Some(verdict(Label::Degraded, reason, HealthStep::SeeDamage))
}

/// HEALTHY needs a current and complete answer from the cluster.
fn without_problems(facts: &HealthFacts<'_>) -> Health {
    let unknown = match facts.cluster {
        ClusterAnswer::NotAsked => {
            let reason = "The cluster was not asked about the replicas.";
            return verdict(Label::Running, reason, HealthStep::Nothing);
        }
        ClusterAnswer::Awaited => {
            let reason = "The broker is running. Asking the cluster about its replicas.";
            return verdict(Label::Checking, reason, HealthStep::Nothing);
        }
        ClusterAnswer::Unreachable => "krescue cannot reach the cluster, so the replicas' state is unknown.",
        ClusterAnswer::Current(_) if facts.has_hidden_topics => {
            "ACLs hide some topics, so the state of their replicas is unknown."
        }
        ClusterAnswer::Current(it) if !facts.is_remote && it.membership != Membership::Active => {
            "All replicas are in sync, but the cluster does not list this node as a broker."
        }
        ClusterAnswer::Current(health) => return healthy(facts, health),
    };
    let then = "fix the cause. The verdict then changes by itself.";
    let step = HealthStep::Replicas("to see why.".to_owned(), then.to_owned());
    verdict(Label::Unknown, unknown, step)
}

fn healthy(facts: &HealthFacts<'_>, health: &ClusterHealth) -> Health {
    let partitions = |count| plural(count, "partition", "partitions");
    let reason = match health.sums.partitions {
        0 => "The cluster answers and has no partitions.".to_owned(),
        all => format!("All replicas of {} are in sync.", partitions(all)),
    };
    let caution = match health.sums.only_here {
        _ if facts.is_remote => return verdict(Label::Healthy, reason, HealthStep::Nothing),
        0 => "Before a stop, run krescue preflight --stop.".to_owned(),
        only => format!("Stopping this broker takes {} offline.", partitions(only)),
    };
    let step = HealthStep::Plain(format!("nothing to do. {caution}"));
    verdict(Label::Healthy, reason, step)
}
