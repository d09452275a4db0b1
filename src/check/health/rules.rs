//! Decides the verdict on a starting or running broker.

use super::cluster::Membership;
use super::diagnosis::Harm;
use super::facts::Known;
use super::startup::{is_overcome, may_recover, registration_remedy};
use super::{ClusterAnswer, Health, HealthCause, HealthFacts, ProcessPhase, Startup, StartupProgress};
use crate::check::crash_loop::{crash_loop_of, forecast_report, is_kill_ahead, recovery_killer};
use crate::check::problems::DiskDamage;
use crate::observe::CatchUp;
use crate::observe::cluster::{Cause, InSyncIn};
use crate::plan::preflight::Problem;
use crate::plan::volumes::{DirState, Pressure};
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

type Rule = fn(Known<'_>) -> Option<HealthCause>;

/// The rules, worst first. The first that applies gives the verdict.
const RULES: &[(Area, Rule)] = &[
    (Area::Process, forbidden_startup),
    (Area::Process, doomed_recovery),
    (Area::Process, cannot_register),
    (Area::Process, after_failures),
    (Area::Process, not_serving),
    (Area::Records, |known| diagnosed(known, Harm::Loss)),
    (Area::Space, full_volume),
    (Area::Disk, failed_volume),
    (Area::Cluster, |known| diagnosed(known, Harm::Outage).filter(|_| soon_full(known).is_none())),
    (Area::Cluster, absent),
    (Area::Cluster, unavailable),
    (Area::Space, soon_full),
    (Area::Cluster, |known| diagnosed(known, Harm::Risk)),
    (Area::Cluster, stuck),
    (Area::Cluster, catching_up),
    (Area::Cluster, under_replicated),
    (Area::Space, |known| filling(known, Pressure::is_tight)),
    (Area::Settings, emergency_setting),
    (Area::Records, damaged),
    (Area::Settings, |known| diagnosed(known, Harm::Upkeep)),
];

impl Health {
    pub(in crate::check) fn of(facts: &HealthFacts<'_>, problems: Option<&[Problem]>) -> Self {
        let known = Known { facts, problems };
        let mut found = RULES.iter().filter_map(|(area, rule)| Some((*area, rule(known)?)));
        let (cause, also, startup_losses) = match found.next() {
            Some((Area::Process, worst)) => (worst, None, facts.startup_losses),
            Some((area, worst)) => (worst, found.find(|it| it.0 != area).map(|it| it.1), facts.startup_losses),
            None if facts.startup_losses > 0 => (HealthCause::StartupLosses(facts.startup_losses), None, 0),
            None => (without_problems(facts), None, 0),
        };
        let (label, urgency) = cause.verdict();
        Self { label, urgency: if startup_losses > 0 { Urgency::Danger } else { urgency }, cause, also, startup_losses }
    }
}

fn forbidden_startup(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let check = facts.check?;
    let hazard = match facts.phase {
        ProcessPhase::Launching => check.hazards.first()?,
        _ => check.hazard_at(facts.starting()?.report)?,
    };
    Some(HealthCause::ForbiddenStartup {
        hazard: hazard.reason.clone(),
        stop: check.stop_command.clone(),
        pid: check.pid,
    })
}

/// A timeout or a probe ends the recovery before it is done. Each startup begins it again.
fn doomed_recovery(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let Startup { report, history, .. } = facts.starting().filter(|it| may_recover(it.report, facts.check))?;
    let stop = facts.check.and_then(|it| it.stop_command.clone());
    let history = match (forecast_report(report, history, None).killed, crash_loop_of(report, history)) {
        (Some(_), Some(history)) => history,
        (Some(kill), None) => {
            return Some(HealthCause::KillAhead {
                at: kill.at,
                by: kill.who,
                progress: StartupProgress::of(report),
                stop,
            });
        }
        // By its estimate, this startup ends in time.
        (None, _) if report.progress.is_some_and(|it| it.left.is_some()) => return None,
        (None, _) => {
            let is_ahead = is_kill_ahead(history, report.at.0.saturating_sub(report.began?.0));
            recovery_killer(history).filter(|_| is_ahead)?
        }
    };
    Some(HealthCause::DoomedLoop { history, stop })
}

fn cannot_register(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    Some(HealthCause::CannotRegister { remedy: registration_remedy(facts.starting()?)? })
}

/// Earlier failures are no reason to stop a startup. Only this one can show whether an unknown cause remains.
fn after_failures(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let Startup { report, history, .. } = facts.starting()?;
    let description = crash_loop_of(report, history)?;
    Some(if history.failed.iter().rev().take(2).all(|it| is_overcome(it, report, facts.check)) {
        HealthCause::FailuresOvercome { failed: history.failed.len(), progress: StartupProgress::of(report) }
    } else {
        HealthCause::CrashLoop { history: description }
    })
}

fn not_serving(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    Some(match facts.phase {
        ProcessPhase::Running => HealthCause::Starting(StartupProgress::of(facts.starting()?.report)),
        ProcessPhase::Launching => HealthCause::Launching,
        ProcessPhase::Stopping => HealthCause::Stopping,
        ProcessPhase::OtherKrescue(pid) => HealthCause::OtherKrescue(pid),
    })
}

fn full_volume(known: Known<'_>) -> Option<HealthCause> {
    let (dir, free) = known.facts.dirs.iter().find_map(|it| Some((it, known.full_at(it)?)))?;
    let is_offline = known.state(dir) == DirState::Offline;
    Some(HealthCause::Full { dir: dir.name.clone(), free, is_offline, pressure: dir.pressure.clone() })
}

fn failed_volume(known: Known<'_>) -> Option<HealthCause> {
    let dirs = known.facts.dirs.iter().filter(|it| known.full_at(it).is_none()).map(|it| (it, known.state(it)));
    let failed = dirs.filter(|(_, state)| *state > DirState::Cordoned && *state != DirState::Unknown);
    let (dir, state) = failed.max_by_key(|(_, state)| *state)?;
    Some(HealthCause::FailedDir { dir: dir.name.clone(), state })
}

fn filling(known: Known<'_>, applies: fn(&Pressure) -> bool) -> Option<HealthCause> {
    let served = known.facts.dirs.iter().filter(|it| known.state(it) != DirState::Offline);
    let tight = served.filter_map(|it| Some((it.name.clone(), it.pressure.clone().filter(Pressure::is_tight)?)));
    let urgent = tight.clone().find(|it| applies(&it.1))?;
    let worst = tight.min_by_key(|it| it.1.rank())?;
    Some(HealthCause::Filling { urgent: (!applies(&worst.1)).then(|| Box::new(urgent)), worst })
}

fn soon_full(known: Known<'_>) -> Option<HealthCause> {
    filling(known, |it| it.full_in.is_some_and(|left| left <= 3_600))
}

/// Returns the first diagnosis with this `harm`. An outage ranks as a risk beside a filling volume.
fn diagnosed(Known { facts, .. }: Known<'_>, harm: Harm) -> Option<HealthCause> {
    let is_due = |it: Harm| it == harm || (it, harm) == (Harm::Outage, Harm::Risk);
    let found = facts.diagnoses.iter().find(|it| is_due(it.harm))?;
    Some(HealthCause::Diagnosed(Box::new(found.clone())))
}

/// A follower does not catch up, so waiting is no step.
fn stuck(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let health = facts.answer().filter(|it| it.under_replicated > 0)?;
    let is_never = facts.in_sync_in == Some(InSyncIn::Never) && health.behind_here > 0;
    let lasts = |cause: &&Cause| match cause {
        Cause::LeaderCorrupt { .. } | Cause::NotTakenIn { .. } => true,
        Cause::StandsStill { .. } => is_never || health.behind_here == 0,
        Cause::Throttled { .. } | Cause::SlowerThanLeader { .. } => is_never,
        _ => false,
    };
    let judged = facts.replicas.iter().filter(|it| it.concerns(health.node_id));
    let found = judged.filter(|it| it.in_sync_in == InSyncIn::Never).find_map(|row| {
        let cause = row.causes.iter().find(|it| **it != Cause::UncleanElection).filter(lasts)?;
        Some((row.broker, cause.clone()))
    });
    (found.is_some() || is_never).then_some(HealthCause::Stuck(found))
}

fn absent(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let membership = facts.answer().filter(|_| !facts.is_remote)?.membership;
    matches!(membership, Membership::Fenced | Membership::Silent).then_some(HealthCause::Absent(membership))
}

/// Some partitions reject writes.
fn unavailable(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let sums = facts.answer()?.sums;
    match (sums.without_leader, sums.under_min_isr) {
        (0, 0) => None,
        (0, below) => Some(HealthCause::BelowMinIsr(below)),
        (offline, _) => Some(HealthCause::Leaderless(offline)),
    }
}

fn catching_up(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let Some(health) = facts.answer() else {
        return facts.catch_up.clone().filter(CatchUp::is_behind).map(HealthCause::CatchingUpOnDisk);
    };
    let seconds_left = match facts.in_sync_in {
        Some(InSyncIn::Seconds(seconds)) => Some(seconds),
        _ => None,
    };
    let cause = HealthCause::CatchingUp { replicas: health.behind_here, seconds_left, dead_peer: health.dead_peer };
    (health.membership == Membership::Active && health.behind_here > 0).then_some(cause)
}

fn under_replicated(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    // A live broker's replica is also out of sync while a reassignment adds it.
    let health = facts.answer().filter(|it| it.under_replicated > 0);
    let health = health.filter(|it| it.dead_peer.is_some() || !facts.is_single_answer)?;
    Some(HealthCause::UnderReplicated { partitions: health.under_replicated, dead_peer: health.dead_peer })
}

fn emergency_setting(Known { facts, .. }: Known<'_>) -> Option<HealthCause> {
    let (first, others) = facts.emergency_settings.split_first()?;
    Some(HealthCause::EmergencySetting { first: first.clone(), more: others.len() })
}

fn damaged(known: Known<'_>) -> Option<HealthCause> {
    known.facts.damage.cloned().or_else(|| DiskDamage::of(known.problems?)).map(HealthCause::Damaged)
}

/// HEALTHY needs a current and complete answer from the cluster.
fn without_problems(facts: &HealthFacts<'_>) -> HealthCause {
    match facts.cluster {
        ClusterAnswer::NotAsked => HealthCause::NotAsked,
        ClusterAnswer::Awaited => HealthCause::Awaited,
        ClusterAnswer::Unreachable => HealthCause::Unreachable,
        ClusterAnswer::Current(it) if it.under_replicated > 0 => HealthCause::OutOfSync,
        ClusterAnswer::Current(_) if facts.has_hidden_topics => HealthCause::HiddenTopics,
        ClusterAnswer::Current(it) if !facts.is_remote && it.membership != Membership::Active => HealthCause::NotListed,
        ClusterAnswer::Current(it) => HealthCause::InSync {
            partitions: it.sums.partitions,
            only_here: (!facts.is_remote).then_some(it.sums.only_here),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::health::DirSample;
    use crate::check::health::cluster::ClusterHealth;
    use crate::check::judge_process;
    use crate::check::label::Label;

    fn with_answer(answer: &ClusterHealth) -> Health {
        judge_process(&HealthFacts { cluster: ClusterAnswer::Current(answer), ..HealthFacts::default() }, None)
    }

    #[test]
    fn under_replication_names_the_broker_that_is_down() {
        let health =
            with_answer(&ClusterHealth { under_replicated: 4, dead_peer: Some(2), ..ClusterHealth::default() });
        assert_eq!(health.label, Label::Degraded);
        assert_eq!(health.cause, HealthCause::UnderReplicated { partitions: 4, dead_peer: Some(2) });
    }

    #[test]
    fn a_single_answer_shows_under_replication_only_if_a_broker_is_down() {
        for (dead_peer, label) in [(None, Label::Running), (Some(2), Label::Degraded)] {
            let answer = ClusterHealth { under_replicated: 1, dead_peer, ..ClusterHealth::default() };
            let cluster = ClusterAnswer::Current(&answer);
            let facts = HealthFacts { cluster, is_single_answer: true, ..HealthFacts::default() };
            assert_eq!(judge_process(&facts, None).label, label);
        }
    }

    #[test]
    fn a_fenced_broker_outranks_the_under_replication_that_follows_from_it() {
        let health = with_answer(&ClusterHealth {
            membership: Membership::Fenced,
            under_replicated: 4,
            ..ClusterHealth::default()
        });
        assert_eq!((health.cause, health.also), (HealthCause::Absent(Membership::Fenced), None));
    }

    #[test]
    fn the_preflight_rules_overrule_the_measured_space() {
        let dir =
            DirSample { path: "/d".into(), name: "d".into(), state: DirState::Online, free: Some(0), pressure: None };
        let facts = HealthFacts { dirs: vec![dir], ..HealthFacts::default() };
        assert_eq!(judge_process(&facts, None).label, Label::DiskFull);
        assert_eq!(judge_process(&facts, Some(&[])).label, Label::Running);
    }
}
