//! Decides the verdict on a starting or running broker.
//!
//! A *rule* is a function in `RULES` that returns a cause if it sees its problem. If none does, `without_problems`
//! decides whether the broker is HEALTHY. *The check* is the inspection of the files that `preflight` makes.

use super::controller::{ControllerSample, NoLeaderView, QuorumCause};
use super::diagnosis::{Diagnosis, Harm, is_setting_replaced};
use super::facts::{HealthRuleInput, Membership, stalled_seconds};
use super::startup::{is_failure_overcome, may_run_recovery, registration_remedy};
use super::writes::{WriteStatus, refusing_partitions};
use super::{
    ClusterAnswer, Health, HealthCause, HealthFacts, OngoingStartup, ProcessPhase, StartupProgress, WorstPartitions,
};
use crate::check::crash_loop::{
    ForecastInput, OfflineReads, describe_loop_while_starting, describe_recovery_kills, forecast_startup,
    may_be_killed_again,
};
use crate::check::judge::DiskDamage;
use crate::check::verdict::{Urgency, VerdictLabel, fails_next_startup};
use crate::log::FindingCode;
use crate::observe::IsrCatchUp;
use crate::observe::cluster::{self, BrokerVolume, InSyncEstimate, LagCause};
use crate::observe::server_log::StartupPhase;
use crate::plan::preflight::{CheckSource, CheckSources, Problem, not_checked};
use crate::plan::volumes::{LogDirState, Pressure};
use crate::terms::broker_login::LoginOffer;
use crate::terms::rights;

/// Kafka reads in bursts, so its rate is a reason for a stop only after this many ms of watching.
const MIN_WATCH_MS: i64 = 10_000;

/// The rules, worst first. The first that applies gives the verdict, so a cause comes before its symptoms.
const RULES: &[(Area, Rule)] = &[
    (Area::Process, forbidden_startup),
    // A full volume explains a startup that has failed, or whose check has not ended yet.
    (Area::Process, |input| if input.facts.is_startup_in_doubt() { full_volume(input) } else { None }),
    (Area::Process, doomed_recovery),
    (Area::Process, cannot_register),
    (Area::Process, awaits_quorum),
    (Area::Process, stalled_startup),
    (Area::Process, slow_recovery),
    (Area::Process, after_failures),
    (Area::Process, process_not_serving),
    (Area::Records, |input| diagnosis_with_harm(input, Harm::Loss)),
    (Area::Space, full_volume),
    (Area::Disk, failed_volume),
    (Area::Disk, dir_reported_offline),
    (Area::Cluster, lost_quorum),
    // If a volume will be full within an hour, these two rules yield. The two after `soon_full` then find their causes.
    (Area::Cluster, |input| if soon_full(input).is_none() { diagnosis_with_harm(input, Harm::Outage) } else { None }),
    (Area::Cluster, |input| if soon_full(input).is_none() { voter_fault(input) } else { None }),
    (Area::Cluster, |input| input.facts.fenced_or_silent().map(HealthCause::FencedOrSilent)),
    (Area::Cluster, refused_writes),
    (Area::Space, soon_full),
    (Area::Cluster, |input| diagnosis_with_harm(input, Harm::Risk)),
    (Area::Cluster, voter_fault),
    (Area::Cluster, under_replicated_by_peer),
    (Area::Lag, stuck_follower),
    (Area::Lag, |input| find_diagnosis(input, Diagnosis::is_lag_symptom)),
    (Area::Lag, catching_up),
    (Area::Space, |input| filling_volume(input, Pressure::is_tight)),
    (Area::Disk, cannot_write),
    (Area::Settings, emergency_setting),
    (Area::Records, damaged_records),
    (Area::Settings, |input| diagnosis_with_harm(input, Harm::Upkeep)),
];

/// What HEALTHY needs besides the state of the replicas. Replicas can be in sync while no consumer gets their records,
/// so the inventory of the disk must have been compared with what consumers get.
pub(crate) const HEALTH_SOURCES: &[CheckSource] = &[
    CheckSource::Metadata,
    CheckSource::Controllers,
    CheckSource::ServerLog,
    CheckSource::KernelLog,
    CheckSource::Consumers,
];

/// What a rule is about. The problems of one area follow from each other, so only the worst is named.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Area {
    /// The broker does not serve, so no other problem is named.
    Process,
    Space,
    Disk,
    Cluster,
    Lag,
    Settings,
    Records,
}

impl Area {
    fn explains(self, other: Self) -> bool {
        self == other || other == Self::Lag && matches!(self, Self::Disk | Self::Cluster)
    }
}

type Rule = fn(HealthRuleInput<'_>) -> Option<HealthCause>;

/// Runs the rules. The first cause gives the verdict, and the next that it does not explain is the `second_cause`.
/// `problems` are those of a check, if one has run.
pub(crate) fn judge_health(facts: &HealthFacts<'_>, problems: Option<&[Problem]>) -> Health {
    let input = HealthRuleInput { facts, problems };
    let mut found = RULES.iter().filter_map(|(area, rule)| Some((*area, rule(input)?)));
    let mut startup_losses = facts.startup_losses;
    let (cause, second_cause) = match found.next() {
        Some((Area::Process, worst)) => (worst, None),
        Some((area, worst)) => (worst, found.find(|(other, _)| !area.explains(*other)).map(|(_, cause)| cause)),
        // The data losses that Kafka reported at startup become the cause, so they are not reported beside it too.
        None if startup_losses > 0 => (HealthCause::StartupLosses(std::mem::take(&mut startup_losses)), None),
        None => (without_problems(facts), None),
    };
    let is_peer_down = |fault: &HealthCause| matches!(fault, HealthCause::PeerFault { dir: None, .. });
    let writes = match WriteStatus::judge(facts) {
        // The ISR does not show that a disk of this broker has just failed or filled.
        WriteStatus::Accepted { .. } if cause.is_local_danger() => WriteStatus::Unknown,
        writes => writes,
    };
    let (label, urgency) = match cause.label_and_urgency() {
        (VerdictLabel::Degraded, _) if writes.are_refused() => (VerdictLabel::WritesFail, Urgency::Danger),
        verdict => verdict,
    };
    let unreachable_reason =
        if let ClusterAnswer::Unreachable(why) = facts.cluster { Some(why.to_owned()) } else { None };
    Health {
        unreachable_reason,
        node_kind: facts.node_kind.clone(),
        // `login_offer` is what the broker's own login would add. `Connection`: no listener works without a login.
        lacks_login: match cause {
            HealthCause::ClusterUnreachable => facts.login_offer == LoginOffer::Connection,
            HealthCause::HiddenTopics | HealthCause::Quorum(QuorumCause::Unknown(NoLeaderView::NeedsLogin)) => {
                facts.login_offer != LoginOffer::Nothing
            }
            _ => false,
        },
        needs_attention: cause.is_local_danger()
            || label == VerdictLabel::WritesFail
            || facts.is_serving() && filling_volume(input, Pressure::is_tight).is_some(),
        label,
        urgency: if startup_losses > 0 { Urgency::Danger } else { urgency },
        cause,
        writes,
        second_cause,
        restart_blocker: lost_quorum(input).or_else(|| under_replicated_by_peer(input).filter(is_peer_down)),
        startup_losses,
    }
}

impl Health {
    /// Checks whether it names a problem that only a check of the files finds.
    pub(crate) fn has_file_fault(&self) -> bool {
        let mut causes = std::iter::once(&self.cause).chain(&self.second_cause);
        causes.any(|cause| matches!(cause, HealthCause::CannotWrite(_) | HealthCause::Damaged(_)))
    }
}

/// Applies if the check has found that this startup will do harm, and a stop can still prevent it.
fn forbidden_startup(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let check = facts.startup_check?;
    let hazard = match facts.phase {
        ProcessPhase::Launching => check.hazards.first()?,
        _ => check.preventable_hazard(facts.active_startup()?.report)?,
    };
    Some(HealthCause::ForbiddenStartup {
        hazard: hazard.reason.clone(),
        stop: check.stop_command.clone(),
        pid: check.pid,
        is_in_loop: facts
            .startup
            .is_some_and(|startup| describe_loop_while_starting(startup.report, startup.history).is_some()),
    })
}

/// Applies if a timeout or a probe will kill this startup before its recovery is done. Each startup begins it again.
fn doomed_recovery(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let OngoingStartup { report, history, .. } =
        facts.active_startup().filter(|startup| may_run_recovery(startup.report, facts.startup_check))?;
    let stop = facts.startup_check.and_then(|check| check.stop_command.clone());
    if let Some(kill) = forecast_startup(report, history, OfflineReads::default()).certain_kill {
        return Some(match describe_loop_while_starting(report, history) {
            Some(history) => HealthCause::RecoveryKillLoop { history, stop },
            None => HealthCause::KillAhead {
                at: kill.at,
                killed_by: kill.cause,
                progress: StartupProgress::of(report),
                stop,
            },
        });
    }
    // With an estimate of the time left, the forecast above has shown that the startup ends in time.
    let ends_in_time = report.progress.is_some_and(|progress| progress.left.is_some());
    if ends_in_time || !may_be_killed_again(history, report.at.0.saturating_sub(report.began?.0)) {
        return None;
    }
    Some(HealthCause::RecoveryKillLoop { history: describe_recovery_kills(history)?, stop })
}

/// Applies if a stop and an offline recovery would be faster. After a process crash, krescue reads less than Kafka.
fn slow_recovery(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let check = facts.startup_check?;
    let OngoingStartup { report, history, watched_since, now, .. } = facts.active_startup()?;
    let is_recovering = StartupProgress::of(report).is_recovery && may_run_recovery(report, Some(check));
    if !is_recovering || now.0.saturating_sub(watched_since.0) < MIN_WATCH_MS {
        return None;
    }
    let reads = OfflineReads { rate: None, bytes: Some(check.offline_read_bytes?) };
    let (kafka_seconds, offline_seconds) = ForecastInput::of(report, history, reads).seconds_if_stop_is_faster()?;
    // After SIGTERM, Kafka finishes its recovery first.
    let stop = check.stop_command.clone().or_else(|| check.pid.map(|pid| format!("kill -9 {pid}")));
    Some(HealthCause::SlowRecovery { kafka_seconds, offline_seconds, stop })
}

fn cannot_register(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    Some(HealthCause::CannotRegister { remedy: registration_remedy(facts.active_startup()?)? })
}

fn awaits_quorum(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let is_waiting =
        facts.phase == ProcessPhase::Launching || facts.active_startup()?.report.phase != StartupPhase::Loading;
    if !is_waiting {
        return None;
    }
    Some(HealthCause::AwaitsQuorum(Box::new(facts.startup_check?.lost_quorum.clone()?)))
}

fn stalled_startup(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let startup = facts.active_startup()?;
    let seconds = stalled_seconds(startup)?;
    Some(HealthCause::StalledStartup { seconds, progress: StartupProgress::of(startup.report) })
}

/// Applies to a startup after two or more failed ones. It is a crash loop, unless this startup shows that it will not
/// fail as the last two did.
fn after_failures(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let startup @ OngoingStartup { report, history, .. } = facts.active_startup()?;
    let description = describe_loop_while_starting(report, history)?;
    // Ignore a last attempt that was killed after one that failed with an error. That is how an operator ends the loop.
    let was_ended =
        matches!(history.failed.as_slice(), [.., before, last] if last.was_killed() && !before.was_killed());
    let mut last_two = history.failed.iter().rev().take(2).skip(was_ended.into());
    if last_two.all(|attempt| is_failure_overcome(attempt, startup, facts.startup_check)) {
        let progress = StartupProgress::of(report);
        return Some(HealthCause::FailuresOvercome { failed: history.failed.len(), progress });
    }
    Some(HealthCause::CrashLoop { history: description })
}

fn process_not_serving(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    Some(match facts.phase {
        ProcessPhase::Running => HealthCause::Starting(StartupProgress::of(facts.active_startup()?.report)),
        ProcessPhase::Launching => HealthCause::Launching,
        ProcessPhase::Stopping | ProcessPhase::Failing => HealthCause::Stopping,
        ProcessPhase::StoppingInRecovery(pid) => HealthCause::StoppingInRecovery(pid),
        ProcessPhase::OtherKrescue(pid) => HealthCause::OtherKrescue(pid),
    })
}

fn full_volume(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    let (dir, free) = input.facts.dirs.iter().find_map(|dir| Some((dir, input.free_bytes_if_full(dir)?)))?;
    let is_offline = input.dir_state(dir) == LogDirState::Offline;
    Some(HealthCause::VolumeFull { dir: dir.name.clone(), free, is_offline, pressure: dir.pressure.clone() })
}

fn failed_volume(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    let dirs = input
        .facts
        .dirs
        .iter()
        .filter(|dir| input.free_bytes_if_full(dir).is_none())
        .map(|dir| (dir, input.dir_state(dir)));
    // The states are ordered from good to bad, and a cordoned log dir still works.
    let failed = dirs.filter(|(_, state)| *state > LogDirState::Cordoned && *state != LogDirState::Unknown);
    let (dir, state) = failed.max_by_key(|(_, state)| *state)?;
    Some(HealthCause::FailedDir { dir: dir.name.clone(), state })
}

/// Applies if the broker reports one of its own log dirs as offline. The files of a dead disk may show nothing.
fn dir_reported_offline(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    if full_volume(input).is_some() {
        return None;
    }
    let id = input.facts.cluster_health()?.node_id?;
    let path = &offline_volumes(input.facts).find(|volume| volume.broker == id)?.dir;
    let local = input.facts.dirs.iter().find(|dir| dir.path.as_os_str() == path.as_str());
    Some(HealthCause::FailedDir { dir: local.map_or(path, |dir| &dir.name).clone(), state: LogDirState::Offline })
}

/// Applies if a log dir lacks inodes or permissions. The broker serves from its open files until it needs a new one.
fn cannot_write(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    let blocks_writes = |problem: &&Problem| match problem.finding.code {
        FindingCode::NoInodes => true,
        FindingCode::WrongOwner | FindingCode::Unreadable => fails_next_startup(problem),
        _ => false,
    };
    Some(HealthCause::CannotWrite(Box::new(input.problems?.iter().find(blocks_writes)?.clone())))
}

fn offline_volumes<'a>(facts: &HealthFacts<'a>) -> impl Iterator<Item = &'a BrokerVolume> + use<'a> {
    facts.volumes.iter().filter(|volume| volume.state == cluster::BrokerDirState::Offline)
}

/// Applies if a nearly full or filling volume passes `is_urgent`. It names the worst volume, and then the urgent one.
fn filling_volume(input: HealthRuleInput<'_>, is_urgent: fn(&Pressure) -> bool) -> Option<HealthCause> {
    let served = input.facts.dirs.iter().filter(|dir| input.dir_state(dir) != LogDirState::Offline);
    let tight = served.filter_map(|dir| Some((dir.name.clone(), dir.pressure.clone().filter(Pressure::is_tight)?)));
    let urgent = tight.clone().find(|(_, pressure)| is_urgent(pressure))?;
    let (dir, pressure) = tight.min_by_key(|(_, pressure)| pressure.severity_key())?;
    let urgent = if is_urgent(&pressure) { None } else { Some(Box::new(urgent)) };
    Some(HealthCause::VolumeFilling { worst: (dir, pressure), urgent })
}

fn soon_full(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    filling_volume(input, Pressure::is_soon_full)
}

/// Returns the first diagnosis with this `harm`. `Risk` also finds an outage, which `soon_full` may have postponed.
fn diagnosis_with_harm(input: HealthRuleInput<'_>, harm: Harm) -> Option<HealthCause> {
    find_diagnosis(input, |candidate| {
        let is_postponed_outage = harm == Harm::Risk && candidate.harm == Harm::Outage;
        !candidate.is_lag_symptom() && (candidate.harm == harm || is_postponed_outage)
    })
}

fn find_diagnosis(input: HealthRuleInput<'_>, matches: impl Fn(&Diagnosis) -> bool) -> Option<HealthCause> {
    let diagnosis = input.facts.diagnoses.iter().find(|diagnosis| matches(diagnosis))?;
    Some(HealthCause::Diagnosed(Box::new(diagnosis.clone())))
}

fn lost_quorum(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    find_diagnosis(input, |candidate| candidate.code == Diagnosis::QUORUM_LOST)
}

fn voter_fault(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    Some(input.facts.node_kind.controller_sample()?.quorum_cause())
        .filter(QuorumCause::is_problem)
        .map(HealthCause::Quorum)
}

fn under_replicated_by_peer(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    peer_fault(input, WorstPartitions::UnderReplicated(input.facts.cluster_health()?.under_replicated))
}

/// Returns the other broker that is down or has lost a log dir, if partitions suffer from it.
fn peer_fault(HealthRuleInput { facts, .. }: HealthRuleInput<'_>, effect: WorstPartitions) -> Option<HealthCause> {
    if effect == WorstPartitions::UnderReplicated(0) {
        return None;
    }
    let health = facts.cluster_health()?;
    if let Some(peer) = health.dead_peer {
        return Some(HealthCause::PeerFault { peer, dir: None, effect });
    }
    let affected = facts.replicas.iter().filter(|row| row.concerns_broker(health.node_id) && row.needs_attention());
    let is_affected_peer = |id| Some(id) != health.node_id && affected.clone().any(|row| row.broker == id);
    let volume = offline_volumes(facts).find(|volume| is_affected_peer(volume.broker))?;
    Some(HealthCause::PeerFault { peer: volume.broker, dir: Some(volume.dir.clone()), effect })
}

/// Applies if a follower will never catch up by itself, so that the operator is not told to wait.
fn stuck_follower(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let health = facts.cluster_health().filter(|health| health.under_replicated > 0)?;
    let is_stuck_here = facts.in_sync_in == Some(InSyncEstimate::Never) && health.out_of_sync_here > 0;
    // `NotTakenIn` has all records but is not added to the ISR. `StandsStill` lags and fetches nothing.
    let is_permanent = |cause: &&LagCause| match cause {
        LagCause::LeaderCorrupt { .. } | LagCause::NotTakenIn { .. } => true,
        LagCause::StandsStill { .. } => is_stuck_here || health.out_of_sync_here == 0,
        LagCause::Throttled { .. } | LagCause::SlowerThanLeader { .. } => is_stuck_here,
        _ => false,
    };
    let replicas = facts.replicas.iter().filter(|row| row.concerns_broker(health.node_id));
    // Only the first cause counts. `UncleanElection` is skipped, because it is a risk and no reason for lag.
    let follower = replicas.filter(|row| row.in_sync_in == InSyncEstimate::Never).find_map(|row| {
        let cause = row.causes.iter().find(|cause| **cause != LagCause::UncleanElection).filter(is_permanent)?;
        Some((row.broker, cause.clone()))
    });
    (follower.is_some() || is_stuck_here).then_some(HealthCause::StuckFollower(follower))
}

fn refused_writes(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    let effect = refusing_partitions(input.facts)?;
    peer_fault(input, effect).or(Some(HealthCause::PartitionsUnavailable(effect)))
}

/// Applies if a replica of a live broker is out of sync, as after a restart or while a reassignment adds it.
fn catching_up(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let Some(health) = facts.cluster_health() else {
        return facts.local_catch_up.clone().filter(IsrCatchUp::is_behind).map(HealthCause::CatchingUpByLocalMetadata);
    };
    let cluster_seconds = health.totals.seconds_until_in_sync;
    Some(if health.out_of_sync_here > 0 {
        let seconds_left = facts.in_sync_in.map_or(cluster_seconds, InSyncEstimate::seconds);
        HealthCause::CatchingUp { peer: None, replicas: health.out_of_sync_here, seconds_left }
    } else {
        let peer = Some(health.lagging_broker?);
        HealthCause::CatchingUp { peer, replicas: health.totals.out_of_sync, seconds_left: cluster_seconds }
    })
}

fn emergency_setting(HealthRuleInput { facts, .. }: HealthRuleInput<'_>) -> Option<HealthCause> {
    let mut active =
        facts.emergency_settings.iter().filter(|setting| !is_setting_replaced(facts.diagnoses, &setting.plan_hash));
    Some(HealthCause::EmergencySetting { first: active.next()?.clone(), more: active.count() })
}

fn damaged_records(input: HealthRuleInput<'_>) -> Option<HealthCause> {
    input.facts.damage.cloned().or_else(|| DiskDamage::find(input.problems?)).map(HealthCause::Damaged)
}

/// Only this function says HEALTHY. That needs a current and complete answer from the cluster, or on a dedicated
/// controller from the quorum's leader. A node on this host also needs all that [`unchecked_on_host`] asks for.
fn without_problems(facts: &HealthFacts<'_>) -> HealthCause {
    if facts.node_kind.is_controller() {
        let cause =
            facts.node_kind.controller_sample().map_or(QuorumCause::AwaitsFirstSample, ControllerSample::quorum_cause);
        return match (&cause, unchecked_on_host(facts)) {
            (QuorumCause::InSync { .. }, Some(unchecked @ HealthCause::NotChecked(_))) => unchecked,
            (QuorumCause::InSync { .. }, Some(_)) => HealthCause::Quorum(QuorumCause::AwaitsFirstSample),
            _ => HealthCause::Quorum(cause),
        };
    }
    let answer = match facts.cluster {
        ClusterAnswer::Awaited => return HealthCause::AwaitsFirstSample,
        ClusterAnswer::Unreachable(_) => return HealthCause::ClusterUnreachable,
        ClusterAnswer::Current(answer) => answer,
    };
    if let Some(peer) = answer.silent_peer {
        return HealthCause::UnconfirmedIsr(peer);
    }
    if facts.has_hidden_topics {
        return HealthCause::HiddenTopics;
    }
    let partitions = answer.totals.partitions;
    if facts.is_remote {
        return HealthCause::InSync { partitions, only_in_sync_here: None, inaccessible_sources: Vec::new() };
    }
    if answer.membership != Membership::Active {
        return HealthCause::NotListed;
    }
    if let Some(unchecked) = unchecked_on_host(facts) {
        return unchecked;
    }
    let out_of_reach = facts.sources.as_ref().map_or_default(CheckSources::out_of_reach);
    HealthCause::InSync {
        partitions,
        only_in_sync_here: Some(answer.totals.only_in_sync_here),
        inaccessible_sources: out_of_reach,
    }
}

/// Returns the first of these that is missing: a log dir's state, the volumes' forecast, or the [`HEALTH_SOURCES`].
fn unchecked_on_host(facts: &HealthFacts<'_>) -> Option<HealthCause> {
    if let Some(dir) = facts.dirs.iter().find(|dir| dir.state == LogDirState::Unknown || dir.free.is_none()) {
        let unread = not_checked(format!("The state of the log dir {} could not be read.", dir.name));
        return Some(HealthCause::NotChecked(Box::new(unread.next(rights::access_advice()))));
    }
    if facts.awaits_volume_forecast {
        return Some(HealthCause::AwaitsVolumeForecast);
    }
    let Some(sources) = &facts.sources else { return Some(HealthCause::AwaitsFirstSample) };
    let missing = sources.missing_problems(HEALTH_SOURCES).into_iter().next()?;
    Some(HealthCause::NotChecked(Box::new(missing)))
}
