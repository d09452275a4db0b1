//! Decides the verdict on a starting or running broker.
//!
//! A *rule* is a function in `RULES` that returns a cause if it sees its problem. If none does, `without_problems`
//! decides whether the broker is HEALTHY. *The check* is the inspection of the files that `preflight` makes.

use super::controller::{ControllerSample, NoLeaderView, QuorumCause};
use super::diagnosis::{Diagnosis, Harm, is_replaced};
use super::facts::{KnownHealth, Membership, startup_stall};
use super::startup::{is_overcome, may_recover, registration_remedy};
use super::writes::{Writes, refusing_partitions};
use super::{
    ClusterAnswer, Health, HealthCause, HealthFacts, OngoingStartup, ProcessPhase, StartupProgress, WorstPartitions,
};
use crate::check::crash_loop::{
    ForecastInput, OfflineReads, crash_loop_of, forecast_report, is_kill_ahead, recovery_killer,
};
use crate::check::judge::DiskDamage;
use crate::check::verdict::{Label, Urgency, fails_next_startup};
use crate::log::FindingCode;
use crate::observe::CatchUp;
use crate::observe::cluster::{self, BrokerVolume, InSyncIn, LagCause};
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
    (Area::Process, |known| if known.facts.is_startup_in_doubt() { full_volume(known) } else { None }),
    (Area::Process, doomed_recovery),
    (Area::Process, cannot_register),
    (Area::Process, awaits_quorum),
    (Area::Process, stalled_startup),
    (Area::Process, slow_recovery),
    (Area::Process, after_failures),
    (Area::Process, not_serving),
    (Area::Records, |known| diagnosed(known, Harm::Loss)),
    (Area::Space, full_volume),
    (Area::Disk, failed_volume),
    (Area::Disk, dir_reported_offline),
    (Area::Cluster, lost_quorum),
    (Area::Cluster, |known| if soon_full(known).is_none() { diagnosed(known, Harm::Outage) } else { None }),
    (Area::Cluster, |known| if soon_full(known).is_none() { voter_fault(known) } else { None }),
    (Area::Cluster, |known| known.facts.absence().map(HealthCause::Absent)),
    (Area::Cluster, unavailable),
    (Area::Space, soon_full),
    (Area::Cluster, |known| diagnosed(known, Harm::Risk)),
    (Area::Cluster, voter_fault),
    (Area::Cluster, missed_peer),
    (Area::Lag, stuck),
    (Area::Lag, |known| diagnosis(known, Diagnosis::is_symptom)),
    (Area::Lag, catching_up),
    (Area::Space, |known| filling(known, Pressure::is_tight)),
    (Area::Disk, cannot_write),
    (Area::Settings, emergency_setting),
    (Area::Records, damaged),
    (Area::Settings, |known| diagnosed(known, Harm::Upkeep)),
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

type Rule = fn(KnownHealth<'_>) -> Option<HealthCause>;

/// Runs the rules. The first cause gives the verdict, and the next one that it does not explain becomes `also`.
/// `problems` are those of a check, if one has run.
pub(crate) fn judge_process(facts: &HealthFacts<'_>, problems: Option<&[Problem]>) -> Health {
    let known = KnownHealth { facts, problems };
    let mut found = RULES.iter().filter_map(|(area, rule)| Some((*area, rule(known)?)));
    let (cause, also, startup_losses) = match found.next() {
        Some((Area::Process, worst)) => (worst, None, facts.startup_losses),
        Some((area, worst)) => {
            (worst, found.find(|(other, _)| !area.explains(*other)).map(|(_, cause)| cause), facts.startup_losses)
        }
        None if facts.startup_losses > 0 => (HealthCause::StartupLosses(facts.startup_losses), None, 0),
        None => (without_problems(facts), None, 0),
    };
    let writes = match Writes::of(facts) {
        // The ISR does not show that a disk of this broker has just failed or filled.
        Writes::Accepted { .. } if cause.is_local_danger() => Writes::Unknown,
        writes => writes,
    };
    let (label, urgency) = match cause.verdict() {
        (Label::Degraded, _) if writes.are_refused() => (Label::WritesFail, Urgency::Danger),
        verdict => verdict,
    };
    let unreachable = if let ClusterAnswer::Unreachable(why) = facts.cluster { Some(why.to_owned()) } else { None };
    Health {
        unreachable,
        node_kind: facts.node_kind.clone(),
        lacks_login: match cause {
            HealthCause::Unreachable => facts.login_offer == LoginOffer::Connection,
            HealthCause::HiddenTopics | HealthCause::Quorum(QuorumCause::Unknown(NoLeaderView::NeedsLogin)) => {
                facts.login_offer != LoginOffer::Nothing
            }
            _ => false,
        },
        needs_attention: cause.is_local_danger()
            || label == Label::WritesFail
            || facts.is_serving() && filling(known, Pressure::is_tight).is_some(),
        label,
        urgency: if startup_losses > 0 { Urgency::Danger } else { urgency },
        cause,
        writes,
        also,
        before_restart: lost_quorum(known)
            .or_else(|| missed_peer(known).filter(|cause| matches!(cause, HealthCause::PeerFault { dir: None, .. }))),
        startup_losses,
    }
}

impl Health {
    /// Checks whether it names a problem that only a check of the files finds.
    pub(crate) fn has_file_fault(&self) -> bool {
        let mut causes = std::iter::once(&self.cause).chain(&self.also);
        causes.any(|cause| matches!(cause, HealthCause::CannotWrite(_) | HealthCause::Damaged(_)))
    }
}

fn forbidden_startup(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let check = facts.check?;
    let hazard = match facts.phase {
        ProcessPhase::Launching => check.hazards.first()?,
        _ => check.hazard_at(facts.starting()?.report)?,
    };
    Some(HealthCause::ForbiddenStartup {
        hazard: hazard.reason.clone(),
        stop: check.stop_command.clone(),
        pid: check.pid,
        is_in_loop: facts.startup.is_some_and(|startup| crash_loop_of(startup.report, startup.history).is_some()),
    })
}

/// Applies if a timeout or a probe will kill this startup before its recovery is done. Each startup begins it again.
fn doomed_recovery(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let OngoingStartup { report, history, .. } =
        facts.starting().filter(|startup| may_recover(startup.report, facts.check))?;
    let stop = facts.check.and_then(|check| check.stop_command.clone());
    if let Some(kill) = forecast_report(report, history, OfflineReads::default()).killed {
        return Some(match crash_loop_of(report, history) {
            Some(history) => HealthCause::DoomedLoop { history, stop },
            None => HealthCause::KillAhead { at: kill.at, by: kill.who, progress: StartupProgress::of(report), stop },
        });
    }
    let ends_in_time = report.progress.is_some_and(|progress| progress.left.is_some());
    if ends_in_time || !is_kill_ahead(history, report.at.0.saturating_sub(report.began?.0)) {
        return None;
    }
    Some(HealthCause::DoomedLoop { history: recovery_killer(history)?, stop })
}

/// Applies if a stop and an offline recovery would be faster. After a process crash, krescue reads less than Kafka.
fn slow_recovery(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let check = facts.check?;
    let OngoingStartup { report, history, watched_since, now, .. } = facts.starting()?;
    let is_recovering = StartupProgress::of(report).is_recovery && may_recover(report, Some(check));
    if !is_recovering || now.0.saturating_sub(watched_since.0) < MIN_WATCH_MS {
        return None;
    }
    let reads = OfflineReads { rate: None, bytes: Some(check.offline_read_bytes?) };
    let (kafka_seconds, offline_seconds) = ForecastInput::of(report, history, reads).gain_of_stop()?;
    // After SIGTERM, Kafka finishes its recovery first.
    let stop = check.stop_command.clone().or_else(|| check.pid.map(|pid| format!("kill -9 {pid}")));
    Some(HealthCause::SlowRecovery { kafka_seconds, offline_seconds, stop })
}

fn cannot_register(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    Some(HealthCause::CannotRegister { remedy: registration_remedy(facts.starting()?)? })
}

fn awaits_quorum(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let is_waiting = facts.phase == ProcessPhase::Launching || facts.starting()?.report.phase != StartupPhase::Loading;
    if !is_waiting {
        return None;
    }
    Some(HealthCause::AwaitsQuorum(Box::new(facts.check?.lost_quorum.clone()?)))
}

fn stalled_startup(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let startup = facts.starting()?;
    let seconds = startup_stall(startup)?;
    Some(HealthCause::StalledStartup { seconds, progress: StartupProgress::of(startup.report) })
}

/// Applies to a startup after two or more failed ones. It is a crash loop, unless this startup shows that it will not
/// fail as the last two did.
fn after_failures(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let startup @ OngoingStartup { report, history, .. } = facts.starting()?;
    let description = crash_loop_of(report, history)?;
    // Ignore a last attempt that was killed after one that failed with an error. That is how an operator ends the loop.
    let was_ended =
        matches!(history.failed.as_slice(), [.., before, last] if last.was_killed() && !before.was_killed());
    let mut last_two = history.failed.iter().rev().take(2).skip(was_ended.into());
    if last_two.all(|attempt| is_overcome(attempt, startup, facts.check)) {
        let progress = StartupProgress::of(report);
        return Some(HealthCause::FailuresOvercome { failed: history.failed.len(), progress });
    }
    Some(HealthCause::CrashLoop { history: description })
}

fn not_serving(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    Some(match facts.phase {
        ProcessPhase::Running => HealthCause::Starting(StartupProgress::of(facts.starting()?.report)),
        ProcessPhase::Launching => HealthCause::Launching,
        ProcessPhase::Stopping | ProcessPhase::Failing => HealthCause::Stopping,
        ProcessPhase::StoppingInRecovery(pid) => HealthCause::StoppingInRecovery(pid),
        ProcessPhase::OtherKrescue(pid) => HealthCause::OtherKrescue(pid),
    })
}

fn full_volume(known: KnownHealth<'_>) -> Option<HealthCause> {
    let (dir, free) = known.facts.dirs.iter().find_map(|dir| Some((dir, known.full_at(dir)?)))?;
    let is_offline = known.state(dir) == LogDirState::Offline;
    Some(HealthCause::Full { dir: dir.name.clone(), free, is_offline, pressure: dir.pressure.clone() })
}

fn failed_volume(known: KnownHealth<'_>) -> Option<HealthCause> {
    let dirs = known.facts.dirs.iter().filter(|dir| known.full_at(dir).is_none()).map(|dir| (dir, known.state(dir)));
    let failed = dirs.filter(|(_, state)| *state > LogDirState::Cordoned && *state != LogDirState::Unknown);
    let (dir, state) = failed.max_by_key(|(_, state)| *state)?;
    Some(HealthCause::FailedDir { dir: dir.name.clone(), state })
}

/// Applies if the broker reports one of its own log dirs as offline. The files of a dead disk may show nothing.
fn dir_reported_offline(known: KnownHealth<'_>) -> Option<HealthCause> {
    if full_volume(known).is_some() {
        return None;
    }
    let id = known.facts.answer()?.node_id?;
    let path = &offline_volumes(known.facts).find(|volume| volume.broker == id)?.dir;
    let local = known.facts.dirs.iter().find(|dir| dir.path.as_os_str() == path.as_str());
    Some(HealthCause::FailedDir { dir: local.map_or(path, |dir| &dir.name).clone(), state: LogDirState::Offline })
}

/// Applies if a log dir lacks inodes or permissions. The broker serves from its open files until it needs a new one.
fn cannot_write(known: KnownHealth<'_>) -> Option<HealthCause> {
    let blocks_writes = |problem: &&Problem| match problem.finding.code {
        FindingCode::NoInodes => true,
        FindingCode::WrongOwner | FindingCode::Unreadable => fails_next_startup(problem),
        _ => false,
    };
    Some(HealthCause::CannotWrite(Box::new(known.problems?.iter().find(blocks_writes)?.clone())))
}

fn offline_volumes<'a>(facts: &HealthFacts<'a>) -> impl Iterator<Item = &'a BrokerVolume> + use<'a> {
    facts.volumes.iter().filter(|volume| volume.state == cluster::BrokerDirState::Offline)
}

/// Applies if a volume that is or will soon be nearly full meets `applies`. It names the worst such volume first.
fn filling(known: KnownHealth<'_>, applies: fn(&Pressure) -> bool) -> Option<HealthCause> {
    let served = known.facts.dirs.iter().filter(|dir| known.state(dir) != LogDirState::Offline);
    let tight = served.filter_map(|dir| Some((dir.name.clone(), dir.pressure.clone().filter(Pressure::is_tight)?)));
    let urgent = tight.clone().find(|(_, pressure)| applies(pressure))?;
    let worst = tight.min_by_key(|(_, pressure)| pressure.rank())?;
    Some(HealthCause::Filling { urgent: (!applies(&worst.1)).then(|| Box::new(urgent)), worst })
}

fn soon_full(known: KnownHealth<'_>) -> Option<HealthCause> {
    filling(known, Pressure::is_soon_full)
}

/// Returns the first diagnosis with this `harm`. An outage ranks as a risk beside a filling volume.
fn diagnosed(known: KnownHealth<'_>, harm: Harm) -> Option<HealthCause> {
    diagnosis(known, |candidate| {
        !candidate.is_symptom() && (candidate.harm == harm || (candidate.harm, harm) == (Harm::Outage, Harm::Risk))
    })
}

fn diagnosis(KnownHealth { facts, .. }: KnownHealth<'_>, matches: impl Fn(&Diagnosis) -> bool) -> Option<HealthCause> {
    Some(HealthCause::Diagnosed(Box::new(facts.diagnoses.iter().find(|diagnosis| matches(diagnosis))?.clone())))
}

fn lost_quorum(known: KnownHealth<'_>) -> Option<HealthCause> {
    diagnosis(known, |candidate| candidate.code == Diagnosis::QUORUM_LOST)
}

fn voter_fault(known: KnownHealth<'_>) -> Option<HealthCause> {
    Some(known.facts.node_kind.sample()?.cause()).filter(QuorumCause::is_problem).map(HealthCause::Quorum)
}

fn missed_peer(known: KnownHealth<'_>) -> Option<HealthCause> {
    peer_fault(known, WorstPartitions::UnderReplicated(known.facts.answer()?.under_replicated))
}

/// Returns the other broker that is down or has lost a log dir, if partitions suffer from it.
fn peer_fault(KnownHealth { facts, .. }: KnownHealth<'_>, effect: WorstPartitions) -> Option<HealthCause> {
    if effect == WorstPartitions::UnderReplicated(0) {
        return None;
    }
    let health = facts.answer()?;
    if let Some(peer) = health.dead_peer {
        return Some(HealthCause::PeerFault { peer, dir: None, effect });
    }
    let suffering = facts.replicas.iter().filter(|row| row.concerns(health.node_id) && row.needs_attention());
    let is_missed = |id| Some(id) != health.node_id && suffering.clone().any(|row| row.broker == id);
    let volume = offline_volumes(facts).find(|volume| is_missed(volume.broker))?;
    Some(HealthCause::PeerFault { peer: volume.broker, dir: Some(volume.dir.clone()), effect })
}

/// Applies if a follower will never catch up by itself, so that the operator is not told to wait.
fn stuck(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let health = facts.answer().filter(|health| health.under_replicated > 0)?;
    let is_never = facts.in_sync_in == Some(InSyncIn::Never) && health.behind_here > 0;
    let lasts = |cause: &&LagCause| match cause {
        LagCause::LeaderCorrupt { .. } | LagCause::NotTakenIn { .. } => true,
        LagCause::StandsStill { .. } => is_never || health.behind_here == 0,
        LagCause::Throttled { .. } | LagCause::SlowerThanLeader { .. } => is_never,
        _ => false,
    };
    let judged = facts.replicas.iter().filter(|row| row.concerns(health.node_id));
    let found = judged.filter(|row| row.in_sync_in == InSyncIn::Never).find_map(|row| {
        let cause = row.causes.iter().find(|cause| **cause != LagCause::UncleanElection).filter(lasts)?;
        Some((row.broker, cause.clone()))
    });
    (found.is_some() || is_never).then_some(HealthCause::Stuck(found))
}

fn unavailable(known: KnownHealth<'_>) -> Option<HealthCause> {
    let effect = refusing_partitions(known.facts)?;
    peer_fault(known, effect).or(Some(HealthCause::Unavailable(effect)))
}

/// Applies if a replica of a live broker is out of sync, as after a restart or while a reassignment adds it.
fn catching_up(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let Some(health) = facts.answer() else {
        return facts.catch_up.clone().filter(CatchUp::is_behind).map(HealthCause::CatchingUpOnDisk);
    };
    let of_all = health.sums.in_sync_in;
    Some(if health.behind_here > 0 {
        let seconds_left = facts.in_sync_in.map_or(of_all, InSyncIn::seconds);
        HealthCause::CatchingUp { peer: None, replicas: health.behind_here, seconds_left }
    } else {
        let peer = Some(health.lagging_broker?);
        HealthCause::CatchingUp { peer, replicas: health.sums.out_of_sync, seconds_left: of_all }
    })
}

fn emergency_setting(KnownHealth { facts, .. }: KnownHealth<'_>) -> Option<HealthCause> {
    let mut active = facts.emergency_settings.iter().filter(|setting| !is_replaced(facts.diagnoses, &setting.plan));
    Some(HealthCause::EmergencySetting { first: active.next()?.clone(), more: active.count() })
}

fn damaged(known: KnownHealth<'_>) -> Option<HealthCause> {
    known.facts.damage.cloned().or_else(|| DiskDamage::of(known.problems?)).map(HealthCause::Damaged)
}

/// Only this function says HEALTHY. That needs a current and complete answer from the cluster, or on a dedicated
/// controller from the quorum's leader. A node on this host also needs all that [`host_gap`] asks for.
fn without_problems(facts: &HealthFacts<'_>) -> HealthCause {
    if facts.node_kind.is_controller() {
        let cause = facts.node_kind.sample().map_or(QuorumCause::Awaited, ControllerSample::cause);
        return match (&cause, host_gap(facts)) {
            (QuorumCause::InSync { .. }, Some(gap @ HealthCause::NotChecked(_))) => gap,
            (QuorumCause::InSync { .. }, Some(_)) => HealthCause::Quorum(QuorumCause::Awaited),
            _ => HealthCause::Quorum(cause),
        };
    }
    let answer = match facts.cluster {
        ClusterAnswer::Awaited => return HealthCause::Awaited,
        ClusterAnswer::Unreachable(_) => return HealthCause::Unreachable,
        ClusterAnswer::Current(answer) => answer,
    };
    if let Some(peer) = answer.silent_peer {
        return HealthCause::UnconfirmedIsr(peer);
    }
    if facts.has_hidden_topics {
        return HealthCause::HiddenTopics;
    }
    let partitions = answer.sums.partitions;
    if facts.is_remote {
        return HealthCause::InSync { partitions, only_here: None, out_of_reach: Vec::new() };
    }
    if answer.membership != Membership::Active {
        return HealthCause::NotListed;
    }
    if let Some(gap) = host_gap(facts) {
        return gap;
    }
    let out_of_reach = facts.sources.as_ref().map_or_default(CheckSources::out_of_reach);
    HealthCause::InSync { partitions, only_here: Some(answer.sums.only_here), out_of_reach }
}

/// Returns what is missing of the state of each log dir, the projection of the volumes and the [`HEALTH_SOURCES`].
fn host_gap(facts: &HealthFacts<'_>) -> Option<HealthCause> {
    if let Some(dir) = facts.dirs.iter().find(|dir| dir.state == LogDirState::Unknown || dir.free.is_none()) {
        let unread = not_checked(format!("The state of the log dir {} could not be read.", dir.name));
        return Some(HealthCause::NotChecked(Box::new(unread.next(rights::access_advice()))));
    }
    if facts.is_projecting {
        return Some(HealthCause::Projecting);
    }
    let Some(sources) = &facts.sources else {
        return Some(HealthCause::Awaited);
    };
    let missing = sources.missing(HEALTH_SOURCES).into_iter().next()?;
    Some(HealthCause::NotChecked(Box::new(missing)))
}
