//! The verdict on a running broker. HEALTHY needs a current answer from the cluster.

use super::next::{advised, open, see_full_volume};
use super::wording::{dir_label, first_sentence, progress, sentence};
use super::{HostVerdict, Label, Next, press, starting};
use crate::app::action::PaneId;
use crate::app::state::replicas::local_broker;
use crate::app::state::{Boot, State, Subject, World};
use crate::app::volume_pane::Projection;
use crate::observe::CatchUp;
use crate::observe::cluster::InSyncIn;
use crate::plan::balance::exceeds_share;
use crate::plan::volumes::{DirState, VolumeRow};
use crate::present::replicas::facts::{ClusterFacts, ClusterTotals};
use crate::present::text::{age, bytes, count, duration, plural};
use crate::present::urgency::Urgency;
use crate::terms::Timestamp;

/// A volume that fills within this many seconds decides the verdict.
const FILLING_SECONDS: u64 = 86_400;
/// A volume that fills within this many seconds is worse than replicas that are missing.
const URGENT_SECONDS: u64 = 3_600;

/// The ms after a startup in which the cluster need not have answered yet.
const ANSWER_MS: i64 = 15_000;

/// The step in a pane that gives the cause.
const FIX_CAUSE: &str = "fix the cause. The verdict then changes by itself.";
const WAIT_FOR_SYNC: &str = "wait until the replicas are in sync.";

fn see_replicas(then: &str) -> Next {
    open(PaneId::Replicas, "to see the replicas.", then)
}

fn see_partitions(purpose: &str) -> Next {
    open(PaneId::Recovery, purpose, "select a partition for details.")
}

/// How the cluster sees this host's broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Membership {
    /// The broker's id is unknown, or the cluster has no such broker and no replica on it.
    #[default]
    Unknown,
    Active,
    /// The cluster lists the broker, but the broker does not answer.
    Silent,
    /// The broker holds replicas, and the cluster does not list it as alive.
    Fenced,
}

/// The sums of one sample of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClusterHealth {
    sums: ClusterTotals,
    membership: Membership,
    brokers_up: u64,
    under_replicated: u64,
    /// The replicas of this host's broker that are not in the ISR.
    behind_here: u64,
    /// The lowest id of another broker that holds replicas and is not alive.
    dead_peer: Option<i32>,
}

impl ClusterHealth {
    pub(crate) fn of(facts: &ClusterFacts) -> Self {
        let here = || {
            facts
                .rows
                .iter()
                .filter(|row| Some(row.broker) == facts.node_id)
        };
        let listed = facts
            .brokers
            .iter()
            .find(|(id, _)| Some(*id) == facts.node_id);
        let partitions = facts.rows.chunk_by(|a, b| a.partition == b.partition);
        let incomplete = partitions.filter(|rows| rows.iter().any(|row| !row.is_in_sync()));
        let is_alive = |id: &i32| facts.brokers.iter().any(|(alive, _)| alive == id);
        let holders = facts.rows.iter().map(|row| row.broker);
        Self {
            dead_peer: holders
                .filter(|id| Some(*id) != facts.node_id && !is_alive(id))
                .min(),
            sums: facts.sums(),
            membership: match listed {
                Some((_, None)) => Membership::Active,
                Some((_, Some(_))) => Membership::Silent,
                None if here().next().is_some() => Membership::Fenced,
                None => Membership::Unknown,
            },
            brokers_up: facts
                .brokers
                .iter()
                .filter(|(_, failure)| failure.is_none())
                .count() as u64,
            under_replicated: incomplete.count() as u64,
            behind_here: here().filter(|row| !row.is_in_sync()).count() as u64,
        }
    }

    /// Checks whether a broker came or went, or under-replication began or ended.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        self.brokers_up != other.brokers_up
            || (self.under_replicated == 0) != (other.under_replicated == 0)
    }

    /// Checks whether partitions have gained or lost their leader.
    pub(crate) fn has_other_leaders(&self, other: &Self) -> bool {
        self.sums.without_leader != other.sums.without_leader
    }

    pub(crate) fn summary(&self) -> String {
        let brokers = plural(self.brokers_up, "broker is", "brokers are");
        match self.under_replicated {
            0 => format!("{brokers} up, no partition is under-replicated"),
            count => format!("{brokers} up, {} under-replicated", partitions_are(count)),
        }
    }
}

/// Returns the sums, unless the cluster has stopped answering or the broker was still starting when it answered.
fn health(world: &World) -> Option<&ClusterHealth> {
    let facts = world.cluster.facts.as_ref()?;
    (world.cluster.lost.is_none() && !world.logs.is_before_startup(facts.at))
        .then_some(&world.health)
}

/// Returns what the local metadata log shows about a broker that has just started.
fn catch_up(world: &World) -> Option<&CatchUp> {
    let boot = world.boot.as_ref().filter(|boot| boot.is_up())?;
    boot.report.catch_up.as_ref()
}

/// Returns the header's state of a broker whose process is alive.
pub(super) fn broker_state(world: &World) -> (&'static str, Urgency) {
    let is_fenced_on_disk = catch_up(world).is_some_and(|seen| seen.fenced == Some(true));
    match health(world).map(|health| health.membership) {
        Some(Membership::Fenced) => ("PROCESS UP, FENCED", Urgency::Danger),
        Some(Membership::Silent) => ("PROCESS UP, NOT ANSWERING", Urgency::Danger),
        None if is_fenced_on_disk => ("PROCESS UP, FENCED", Urgency::Danger),
        _ => ("RUNNING", Urgency::Fine),
    }
}

pub(super) fn verdict(state: &State) -> HostVerdict {
    let world = state.shown();
    // The problems of the cluster are consequences of each other, so only the worst of them counts.
    let outage = absent(world).or_else(|| unavailable(world));
    let lag = catching_up(state).or_else(|| under_replicated(world));
    let filling = filling_volume(state, FILLING_SECONDS);
    let urgent = filling_volume(state, URGENT_SECONDS);
    let full = full_volume(state);
    let (is_full, is_urgent, is_outage) = (full.is_some(), urgent.is_some(), outage.is_some());
    let problems = [
        full.or_else(|| failed_volume(state)),
        outage,
        urgent.filter(|_| !is_full),
        lag.filter(|_| !is_outage),
        filling.filter(|_| !is_full && !is_urgent),
        emergency_setting(state),
        damaged(world),
    ];
    let mut problems = problems.into_iter().flatten();
    let verdict = problems.next().map(|worst| match problems.next() {
        Some(second) => worst.before(&format!("Also: {}", first_sentence(&second.reason))),
        None => worst,
    });
    let losses = world
        .boot
        .as_ref()
        .filter(|boot| boot.is_up())
        .and_then(starting::losses);
    match (verdict, losses) {
        (Some(verdict), Some(losses)) => verdict.after(&losses).with_urgency(Urgency::Danger),
        (None, Some(losses)) => HostVerdict::new(
            Label::Degraded,
            losses,
            see_partitions("to see what was lost."),
        )
        .with_urgency(Urgency::Danger),
        (Some(verdict), None) => verdict,
        (None, None) => without_problems(state),
    }
}

/// The preflight rules decide whether a volume is full. Until they have run, the measured space does.
fn full_volume(state: &State) -> Option<HostVerdict> {
    let world = state.shown();
    let advice = world.logs.advice();
    let full = advice.and_then(|it| it.full_dir.as_ref());
    let mut rows = world.volumes.as_ref()?.report.rows.iter();
    let row = rows.find(|row| match advice {
        Some(_) => full.is_some_and(|it| it.path == row.facts.dir),
        None => row.is_full(),
    })?;
    let is_offline = full.map_or(row.state == DirState::Offline, |it| !it.is_served);
    let reason = format!(
        "{} has {} free. {}",
        dir_label(world, &row.facts.dir),
        bytes(row.facts.space?.free),
        if is_offline {
            "Kafka has taken it offline, and runs no retention there."
        } else {
            "Kafka takes a full log dir offline."
        }
    );
    let next = match full {
        Some(_) if !is_offline => balance(world, row)
            .or_else(|| Some(press('W', "to lower retention, or enlarge the volume."))),
        _ => advised(state),
    };
    let next = next.unwrap_or_else(see_full_volume);
    Some(HostVerdict::new(Label::DiskFull, reason, next))
}

fn failed_volume(state: &State) -> Option<HostVerdict> {
    let world = state.shown();
    let rows = world.volumes.as_ref()?.report.rows.iter();
    let failed =
        rows.filter(|row| row.state > DirState::Cordoned && row.state != DirState::Unknown);
    let worst = failed.max_by_key(|row| row.state)?;
    let reason = format!(
        "The log dir {} is {}.",
        dir_label(world, &worst.facts.dir),
        worst.state.label().to_lowercase()
    );
    let next = advised(state).filter(|_| worst.state == DirState::Offline);
    let next = next.unwrap_or_else(|| {
        open(
            PaneId::Volumes,
            "to see the cause.",
            "repair or replace the disk, then restart the broker.",
        )
    });
    let verdict = HostVerdict::new(Label::Degraded, reason, next);
    Some(verdict.with_urgency(Urgency::Danger))
}

fn filling_volume(state: &State, within_seconds: u64) -> Option<HostVerdict> {
    let (Projection { seconds, .. }, row) = Projection::soonest(state)?;
    let world = state.shown();
    (seconds <= within_seconds).then(|| {
        let reason = format!(
            "{} will be full in {} at the current rate.",
            dir_label(world, &row.facts.dir),
            duration(seconds)
        );
        let next = balance(world, row).unwrap_or_else(|| {
            if row.foreign.is_some_and(|other| other > row.kafka()) {
                return open(
                    PaneId::Volumes,
                    "to see what fills it. Most of the used space is not Kafka's.",
                    "press F to free space. Most of the used space is not Kafka's.",
                );
            }
            press('W', "to lower retention, or press 4 to see what fills it.")
                .in_pane(PaneId::Volumes, "press W to lower retention.")
        });
        HostVerdict::new(Label::DiskFilling, reason, next)
    })
}

/// Returns the step to a balance if that takes partitions off the log dir `row`. It comes first, because it loses nothing.
fn balance(world: &World, row: &VolumeRow) -> Option<Next> {
    exceeds_share(&world.volumes.as_ref()?.report, &row.facts.dir).then(|| {
        let step = "b to move partitions to a log dir with more space.";
        open(
            PaneId::Volumes,
            &format!("and then {step}"),
            &format!("press {step}"),
        )
    })
}

/// Returns the verdict on a broker that the cluster does not use.
fn absent(world: &World) -> Option<HostVerdict> {
    let reason = match (health(world)?.membership, world.broker.is_some()) {
        (Membership::Fenced, true) => {
            "The process is up, but the cluster sees this broker as down."
        }
        (Membership::Silent, true) => {
            "The process is up, but this broker does not answer requests."
        }
        _ => return None,
    };
    let next = see_replicas("read Kafka's server.log, and check the broker's network.");
    Some(HostVerdict::new(Label::Degraded, reason, next).with_urgency(Urgency::Danger))
}

/// Returns the verdict on a cluster in which some partitions reject writes.
fn unavailable(world: &World) -> Option<HostVerdict> {
    let sums = health(world)?.sums;
    let reason = match (sums.without_leader, sums.under_min_isr) {
        (0, 0) => return None,
        (0, below) => format!("{} below min.insync.replicas.", partitions_are(below)),
        (offline, _) => format!("{} offline, without a leader.", partitions_are(offline)),
    };
    let next = see_replicas("bring back the replicas that are down or behind.");
    Some(HostVerdict::new(Label::Degraded, reason, next).with_urgency(Urgency::Danger))
}

fn catching_up(state: &State) -> Option<HostVerdict> {
    let world = state.shown();
    let reason = if let Some(health) = health(world) {
        let is_catching_up = health.membership == Membership::Active && health.behind_here > 0;
        let behind = plural(health.behind_here, "replica here is", "replicas here are");
        let seconds = match local_broker(state).map(|broker| broker.eta) {
            Some(InSyncIn::Seconds(seconds)) => Some(seconds),
            _ => None,
        };
        let left = progress(None, seconds);
        let peer = health
            .dead_peer
            .map_or_else(String::new, |id| format!(", and broker {id} is down"));
        is_catching_up.then(|| format!("{behind} not in sync yet{left}{peer}."))?
    } else {
        let seen = catch_up(world).filter(|seen| seen.is_behind())?;
        match seen.fenced {
            None => "The broker is up, but has not registered with the controller.".to_owned(),
            Some(true) => "The broker is up, but the controller still fences it.".to_owned(),
            Some(false) => format!(
                "{} of {} not in sync yet.",
                count(seen.not_in_sync),
                partitions_are(seen.partitions)
            ),
        }
    };
    let warning = "Do not stop another broker yet.";
    let next = open(
        PaneId::Replicas,
        &format!("to watch the lag. {warning}"),
        &format!("{WAIT_FOR_SYNC} {warning}"),
    );
    Some(HostVerdict::new(Label::CatchingUp, reason, next))
}

fn under_replicated(world: &World) -> Option<HostVerdict> {
    let count = Some(health(world)?.under_replicated).filter(|count| *count > 0)?;
    let reason = format!("{} under-replicated.", partitions_are(count));
    let (purpose, then) = match health(world)?.dead_peer {
        Some(id) => (
            format!("to see broker {id}, which is down."),
            format!("start broker {id}."),
        ),
        None => ("to see who is behind.".to_owned(), WAIT_FOR_SYNC.to_owned()),
    };
    let warning = "Do not stop this broker yet.";
    let next = open(
        PaneId::Replicas,
        &format!("{purpose} {warning}"),
        &format!("{then} {warning}"),
    );
    Some(HostVerdict::new(Label::Degraded, reason, next))
}

fn emergency_setting(state: &State) -> Option<HostVerdict> {
    let mut settings = state.shown().emergency_settings();
    let first = settings.next()?;
    let others = match settings.count() {
        0 => String::new(),
        more => format!(" (and {more} more)"),
    };
    let reason = format!(
        "An emergency setting from {} is still in effect{others}. {}",
        age(first.since, state.now),
        sentence(&first.plan.description())
    );
    Some(HostVerdict::new(
        Label::Degraded,
        reason,
        press('U', "to restore the old value."),
    ))
}

fn damaged(world: &World) -> Option<HostVerdict> {
    let reason = format!("{}.", world.logs.damage()?);
    Some(HostVerdict::new(
        Label::Degraded,
        reason,
        see_partitions("for details."),
    ))
}

/// Returns the verdict when no problem is known.
fn without_problems(state: &State) -> HostVerdict {
    let world = state.shown();
    let unknown = |reason: &str| {
        HostVerdict::new(
            Label::Unknown,
            reason,
            open(PaneId::Replicas, "to see why.", FIX_CAUSE),
        )
    };
    let Some(health) = health(world) else {
        // No broker answers while the only one is starting.
        let lost = world.cluster.lost.as_ref().filter(|_| {
            !world
                .logs
                .is_before_startup(Timestamp(state.now.0 - ANSWER_MS))
        });
        return match (lost, state.setup.subject) {
            (Some(_), _) => {
                unknown("krescue cannot reach the cluster, so the replicas' state is unknown.")
            }
            (None, Subject::Recording) if world.boot.as_ref().is_some_and(Boot::is_up) => {
                HostVerdict::new(
                    Label::Started,
                    "Kafka has started. The recording holds no answer from the cluster.",
                    "",
                )
            }
            (None, Subject::Recording) => HostVerdict::new(
                Label::Unknown,
                "The broker is running. The recording has no answer from the cluster up to this point.",
                "",
            ),
            (None, Subject::Host) => HostVerdict::new(
                Label::Checking,
                "The broker is running. Asking the cluster about its replicas.",
                "",
            ),
        };
    };
    if !world.cluster.hidden.is_empty() {
        return unknown("ACLs hide some topics, so the state of their replicas is unknown.");
    }
    if world.broker.is_some() && health.membership != Membership::Active {
        return unknown(
            "All replicas are in sync, but the cluster does not list this node as a broker.",
        );
    }
    let reason = match health.sums.partitions {
        0 => "The cluster answers and has no partitions.".to_owned(),
        partitions => format!(
            "All replicas of {} are in sync.",
            plural(partitions, "partition", "partitions")
        ),
    };
    let next = match health.sums.only_here {
        _ if world.broker.is_none() => String::new(),
        _ if let Some(command) = state.view.dialogs.due_reports.first() => {
            format!("type :{command} to check what the lost records have affected.")
        }
        0 => "nothing to do. Before a stop, run krescue preflight --stop.".to_owned(),
        only => format!(
            "nothing to do. Stopping this broker takes {} offline.",
            plural(only, "partition", "partitions")
        ),
    };
    HostVerdict::new(Label::Healthy, reason, next)
}

fn partitions_are(count: u64) -> String {
    plural(count, "partition is", "partitions are")
}
