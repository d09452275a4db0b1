//! Asks `route::choose` for the first step of a broker in the model, as the driver does, and turns it into an action.

use std::collections::BTreeSet;

use super::actions::{Action, Adviser, LimitChange, OldestSegments, ReplicaMove};
use super::cluster::{self, Cluster, Damage, State};
use super::confirmations::{Confirmations, can_be_counted};
use super::judge::MAX_WAIT;
use super::log::KIB;
use super::view::{Memory, View, dir, replica_of, size_limits, time, topic_name, topic_of, volume_of};
use crate::check::facts::{FailureSeries, LastStop};
use crate::check::health::facts::{ClusterHealth, Membership};
use crate::check::health::{ClusterAnswer, DirHealthSample, EmergencySetting, HEALTH_SOURCES, HealthFacts};
use crate::check::report::{BrokerState, HostReport, ReportStage};
use crate::check::verdict::START_SOURCES;
use crate::check::{CheckFacts, judge};
use crate::log::{FindingCode, Severity};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Candidates, FreeableLog, GroupCommits, MoveDestination, Remedy, RemedyAction, RemedyList, StaleFiles, VolumeGoal,
    VolumePart,
};
use crate::plan::preflight::{CheckSources, Fix, Problem, ProblemKind, StartupEffect, freed_threshold};
use crate::plan::volumes::{
    BrokerSpace, LogDirState, Pressure, Quota, ReportedDir, SpaceFacts, VolumeChange, VolumeSamples,
};
use crate::route::next_step::{CleanupObstacle, NextStep, StepKind};
use crate::route::{
    self, AttemptOutcome, BrokerControl, CleanupOptions, ClusterChange, ClusterState, Route, RouteAttempts,
    RouteChoices, RouteFacts, RouteRepair, RouteStep, ShortVolume, SpaceContext, UnreadFact, VolumeCleanup,
};
use crate::terms::Order;

/// A command watches a served volume for this many seconds.
const WATCH_SECONDS: f64 = 3.0;

/// krescue on one host.
#[derive(Default)]
pub(super) struct Planner {
    memory: Memory,
    takes_advice: bool,
    confirmations: Confirmations,
    /// What the consumer groups have read.
    pub(super) commits: GroupCommits,
}

impl Adviser for Planner {
    fn advise(&mut self, cluster: &Cluster, broker: usize) -> Action {
        self.follow(cluster, broker)
    }

    fn approve(&mut self, cluster: &Cluster, broker: usize, action: &Action) {
        self.confirmations.approve(cluster, broker, action);
        self.remember(cluster, action);
    }

    fn allowed_loss(&self, cluster: &Cluster, topic: usize) -> f64 {
        self.confirmations.allowed_loss(cluster, topic)
    }

    fn turn_to_capacity(&mut self) {
        self.takes_advice = true;
    }
}

impl Planner {
    /// Returns what `work` makes of the first broker's facts.
    pub(super) fn ask<T>(
        &self,
        cluster: &Cluster,
        choices: &RouteChoices,
        work: impl FnOnce(RouteFacts<'_>) -> T,
    ) -> T {
        let view = View { cluster, broker: &cluster.brokers[0], memory: &self.memory };
        let mut driver = Driver::new(view, pressures(view, 0), &self.commits);
        while let Some(fact) = driver.with_facts(choices, route::choose).unread_fact {
            driver.read(&fact);
        }
        driver.with_facts(choices, work)
    }

    /// Returns the action of the first step that is possible.
    fn follow(&mut self, cluster: &Cluster, broker: usize) -> Action {
        if cluster.brokers[broker].is_running() || self.memory.limits.is_empty() {
            self.memory.limits = cluster.topics.iter().map(|topic| topic.limits).collect();
        }
        let view = View { cluster, broker: &cluster.brokers[broker], memory: &self.memory };
        let mut driver = Driver::new(view, pressures(view, broker), &self.commits);
        loop {
            let route = driver.choose();
            let knows_settings = !view.broker.has_lost_settings || view.answers();
            assert!(knows_settings || route.steps.iter().all(|step| step.limits().is_empty()), "a limit is guessed");
            let next = if self.takes_advice { route.next_step() } else { route.steps.first() };
            if let Some(fact) = route.unread_fact.as_ref().filter(|_| next.is_some()) {
                // The outline needs the later steps too.
                driver.read(fact);
                continue;
            }
            match (next, &route.unread_fact) {
                (Some(step), _) => match driver.action(step) {
                    Ok(action) => {
                        let actions =
                            route.steps.iter().chain(&route.capacity_advice).filter_map(|step| driver.preview(step));
                        self.confirmations.show(cluster, broker, &actions.collect::<Vec<_>>());
                        // The run asks again once every partition has a leader.
                        return if can_be_counted(cluster, broker, &action) { action } else { Action::Wait };
                    }
                    Err(outcome) => assert!(driver.attempts.insert(step.attempt().unwrap(), outcome).is_none()),
                },
                (None, Some(fact)) => driver.read(fact),
                (None, None) => return Action::Nothing,
            }
        }
    }

    /// Notes what the audit log has of an action that is applied now.
    fn remember(&mut self, cluster: &Cluster, action: &Action) {
        let now = time(cluster.now);
        match action {
            Action::SetQuota(rate) => {
                let first_set = self.memory.quota.map_or(now, |earlier| earlier.first_set);
                self.memory.quota = Some(Quota { bytes_per_s: *rate as u64, since: now, first_set });
            }
            Action::LiftQuota => self.memory.quota = None,
            Action::Cleanup { segments, .. } => {
                self.memory.cleaned_up.extend(segments.iter().map(|oldest| topic_name(oldest.replica.topic)));
            }
            Action::DeleteRecords(cuts) => {
                self.memory.cleaned_up.extend(cuts.iter().map(|(id, _)| topic_name(id.topic)));
            }
            Action::SetLimits(changes) => {
                let topics = changes.iter().map(|change| topic_name(change.topic));
                for topic in topics.clone() {
                    self.memory.limited.entry(topic).or_default().insert(now);
                }
                if deletes_now(cluster, changes) {
                    self.memory.cleaned_up.extend(topics);
                }
            }
            _ => {}
        }
    }
}

/// Projects the volumes of the broker with this `index`, worst first.
fn pressures(view: View<'_>, index: usize) -> Vec<Pressure> {
    let mut later = view.cluster.clone();
    later.run(WATCH_SECONDS);
    let watched = View { cluster: &later, broker: &later.brokers[index], ..view };
    let pressure = |volume| {
        if !view.broker.serves(volume) || !watched.broker.serves(volume) {
            return view.pressure(view.load(volume));
        }
        let mut samples = VolumeSamples::default();
        view.sample(volume, &mut samples);
        watched.pressure(watched.sample(volume, &mut samples))
    };
    let mut all: Vec<_> = (0..view.broker.volumes.len()).map(pressure).collect();
    all.order_by_key(Pressure::severity_key);
    all
}

fn budget(view: View<'_>, pressure: &Pressure) -> VolumeBudget {
    let volume = volume_of(&pressure.dirs[0]);
    if pressure.is_served {
        return VolumeBudget::of_pressure(pressure);
    }
    let catch_up: f64 = view.replicas(volume).map(|replica| view.cluster.backlog(replica)).sum();
    let mut startup_bytes = (view.broker.startup_bytes(volume) + catch_up) as u64;
    if view.broker.volumes[volume].offline_since.is_some() {
        startup_bytes = startup_bytes.max(freed_threshold(pressure.space.total));
    }
    let mut budget = VolumeBudget { startup_bytes, ..VolumeBudget::of_pressure(pressure) };
    for replica in view.replicas(volume) {
        *budget.catch_ups.entry(topic_name(replica.id.topic)).or_default() += view.cluster.backlog(replica) as u64;
    }
    budget
}

fn problems(view: View<'_>, budgets: &[VolumeBudget]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for budget in budgets.iter().filter(|budget| budget.startup_bytes > 0) {
        let warning = |kind: ProblemKind, code| Problem {
            kind,
            ..Problem::new(code, StartupEffect::Nothing, "").severity(Severity::Warning).dir(&budget.dirs[0])
        };
        if budget.free < budget.startup_bytes {
            problems.push(Problem::new(FindingCode::NoSpace, StartupEffect::Exits, "").dir(&budget.dirs[0]));
        } else if !view.broker.is_running() && budget.pressure.as_ref().unwrap().fastest().is_some() {
            problems.push(warning(ProblemKind::Refills, FindingCode::SpaceStillMissing));
        }
        if view.broker.is_running() {
            problems.push(warning(ProblemKind::Offline, FindingCode::LogDir));
        }
    }
    for damage in &view.broker.damage {
        problems.push(match damage {
            Damage::TornTail => Problem::new(FindingCode::TornTail, StartupEffect::TakesLonger, "").partition("t0-0"),
            Damage::BrokenCheckpoint => {
                let (file, text, reason) = Default::default();
                let fix = Fix::Dir(crate::plan::DirRepair::Write { file, text, replaces: None, reason });
                Problem::new(FindingCode::CheckpointMalformed, StartupEffect::Exits, "").fix([fix])
            }
        });
    }
    problems
}

fn report(view: View<'_>, pressures: Vec<Pressure>, budgets: &[VolumeBudget]) -> HostReport {
    let View { cluster, broker, memory } = view;
    let series = FailureSeries { is_restarting: broker.state == State::CrashLoop, ..FailureSeries::default() };
    let facts = CheckFacts {
        stage: ReportStage::Scanned,
        broker: if broker.is_running() { BrokerState::Running } else { BrokerState::Stopped },
        rule_problems: problems(view, budgets),
        sources: CheckSources::read(START_SOURCES),
        last_stop: Some(LastStop { series, ..LastStop::default() }),
        pressure: pressures,
        ..CheckFacts::default()
    };
    if !broker.is_running() {
        return judge(&facts, None);
    }
    let out_of_sync_here = broker.replicas.iter().filter(|replica| view.is_catching_up(replica)).count() as u64;
    let dead_peer = cluster.brokers.iter().position(|peer| !peer.is_running()).map(|id| i32::try_from(id).unwrap());
    let answer = ClusterHealth {
        node_id: Some(-1),
        membership: Membership::Active,
        under_replicated: out_of_sync_here + u64::from(dead_peer.is_some()),
        out_of_sync_here,
        dead_peer,
        ..ClusterHealth::default()
    };
    let sample = |pressure: &Pressure| DirHealthSample {
        path: pressure.dirs[0].clone(),
        name: String::new(),
        state: if pressure.is_served { LogDirState::Online } else { LogDirState::Offline },
        free: Some(pressure.space.free),
        pressure: Some(pressure.clone()),
    };
    let setting = |Quota { since, .. }| EmergencySetting {
        plan_hash: String::new(),
        since,
        seen_at: since,
        description: String::new(),
    };
    let process = HealthFacts {
        dirs: facts.pressure.iter().map(sample).collect(),
        cluster: ClusterAnswer::Current(&answer),
        sources: Some(CheckSources::read(HEALTH_SOURCES)),
        emergency_settings: memory.quota.filter(|_| cluster.quota.is_some()).map(setting).into_iter().collect(),
        ..HealthFacts::default()
    };
    judge(&facts, Some(&process))
}

/// What a cleanup can delete or move.
struct Inspection {
    stale: Vec<StaleFiles>,
    logs: Vec<FreeableLog>,
    volumes: Vec<ShortVolume>,
}

/// The facts of one route.
struct Driver<'a> {
    view: View<'a>,
    report: HostReport,
    budgets: Vec<VolumeBudget>,
    inspection: Option<Inspection>,
    lists: Option<Vec<RemedyList>>,
    attempts: RouteAttempts,
    commits: &'a GroupCommits,
    other_writes: Option<u64>,
}

#[expect(clippy::result_large_err, reason = "a failure is returned as the route takes it")]
impl<'a> Driver<'a> {
    fn new(view: View<'a>, pressures: Vec<Pressure>, commits: &'a GroupCommits) -> Self {
        let budgets: Vec<_> = pressures.iter().map(|pressure| budget(view, pressure)).collect();
        let report = report(view, pressures, &budgets);
        Self {
            view,
            report,
            budgets,
            inspection: None,
            lists: None,
            attempts: RouteAttempts::new(),
            commits,
            other_writes: None,
        }
    }

    fn choose(&self) -> Route {
        self.with_facts(&RouteChoices::default(), route::choose)
    }

    fn with_facts<T>(&self, choices: &RouteChoices, work: impl FnOnce(RouteFacts<'_>) -> T) -> T {
        let View { cluster, broker, .. } = self.view;
        let served_dirs = (0..broker.volumes.len()).filter(|volume| broker.serves(*volume)).map(dir).collect();
        let floods = self.budgets.iter().filter_map(VolumeBudget::flood_topic).filter(|_| self.view.answers());
        let state = ClusterState {
            is_reachable: self.view.answers(),
            quota: cluster.quota.filter(|_| self.view.answers()).map(|rate| rate as u64),
            limits: floods
                .map(|topic| (topic.to_owned(), size_limits(cluster.topics[topic_of(topic)].limits)))
                .collect(),
            brokers: self.broker_spaces(),
            commits: Some(self.commits.clone()),
            other_topics_rate: self.other_writes,
        };
        let uploaded = BTreeSet::new();
        let cleanups = self.inspection.as_ref().map(|Inspection { stale, logs, volumes }| CleanupOptions {
            candidates: Candidates {
                stale,
                logs,
                uploaded: &uploaded,
                groups: self.commits,
                volume: &volumes[0].part.remedies,
            },
            volumes,
            held_space_text: None,
        });
        let space = SpaceContext {
            broker: &BrokerControl { is_running: broker.is_running(), served_dirs, ..BrokerControl::default() },
            budgets: &self.budgets,
            cleanups: cleanups.as_ref(),
            remedy_lists: self.lists.as_deref(),
            cluster: Some(&state),
            attempts: &self.attempts,
            choices,
        };
        work(RouteFacts { report: &self.report, is_scanned: true, has_repair_needs: true, space })
    }

    /// Returns what the running brokers report of their volumes, unless only this one runs.
    fn broker_spaces(&self) -> Vec<BrokerSpace> {
        let View { cluster, broker, .. } = self.view;
        let serves_all = |other: &&cluster::Broker| (0..other.volumes.len()).all(|volume| other.serves(volume));
        let reporting: Vec<_> = cluster.brokers.iter().filter(serves_all).collect();
        if !self.view.answers() || reporting.iter().all(|other| std::ptr::eq(*other, broker)) {
            return Vec::new();
        }
        let space = |broker| {
            let view = View { broker, ..self.view };
            let dir = |volume| {
                let SpaceFacts { total, free, .. } = view.load(volume).space;
                let replicas =
                    view.replicas(volume).map(|replica| (topic_name(replica.id.topic), replica.log.bytes as u64));
                ReportedDir { total, free, replicas: replicas.collect() }
            };
            BrokerSpace::from_reports(&(0..broker.volumes.len()).map(dir).collect::<Vec<_>>())
                .with_own(std::ptr::eq(broker, self.view.broker))
        };
        reporting.into_iter().map(space).collect()
    }

    fn read(&mut self, fact: &UnreadFact) {
        match fact {
            UnreadFact::Cleanups(goals) => self.inspection = Some(self.inspect(goals)),
            UnreadFact::RemedyLists(dirs) => {
                let pressures = self.report.pressure.iter().filter(|pressure| dirs.contains(&pressure.dirs[0]));
                self.lists = Some(pressures.map(|pressure| self.view.remedy_list(pressure)).collect());
            }
            UnreadFact::OtherTopicsRate(flood) => self.other_writes = Some(self.view.other_writes(topic_of(flood))),
            UnreadFact::RepairNeeds(_) | UnreadFact::Cluster | UnreadFact::Commits => panic!("{fact:?} is known"),
        }
    }

    fn inspect(&self, goals: &[VolumeGoal]) -> Inspection {
        let view = self.view;
        let is_short = |budget: &&VolumeBudget| goals.iter().any(|goal| budget.has_dir(&goal.dir));
        let can_move = !view.broker.damage.contains(&Damage::BrokenCheckpoint);
        let remedies = self.budgets.iter().filter(|budget| can_move && !is_short(budget));
        let rooms: Vec<_> =
            remedies.map(|other| MoveDestination { dir: other.dirs[0].clone(), bytes: other.move_room() }).collect();
        let mut inspection = Inspection { stale: Vec::new(), logs: Vec::new(), volumes: Vec::new() };
        for goal in goals {
            let budget = self.budgets.iter().find(|budget| budget.has_dir(&goal.dir)).unwrap();
            inspection.stale.extend(view.stale_files(volume_of(&goal.dir)));
            inspection.logs.extend(view.freeable_logs(volume_of(&goal.dir)));
            let remedies = view.volume_remedies(budget, &rooms);
            let part = VolumePart { goal: goal.clone(), log_dirs: budget.dirs.clone(), remedies };
            inspection.volumes.push(ShortVolume { part, unread_active_bytes: 0, unknown_topics: [].into() });
        }
        inspection
    }

    /// Returns the action of a step, or the outcome of its trial plan if that would fail.
    fn action(&self, step: &RouteStep) -> Result<Action, AttemptOutcome> {
        match step {
            RouteStep::Repair(RouteRepair::Fix) => Ok(Action::Fix),
            RouteStep::Repair(RouteRepair::Recover) => Ok(Action::Recover),
            RouteStep::Repair(_) => Err(AttemptOutcome::Unavailable),
            RouteStep::Cleanup(volumes) => self.cleanup(volumes),
            RouteStep::ChangeCluster(change) if change.remedy.is_limit() && !self.view.answers() => {
                Err(AttemptOutcome::Unavailable)
            }
            RouteStep::ChangeCluster(change) => self.change(change),
            RouteStep::SlowProducers { bytes_per_s, .. } => Ok(Action::SetQuota(*bytes_per_s as f64)),
            RouteStep::LiftQuota => Ok(Action::LiftQuota),
            RouteStep::AskAboutFiles(asked) => Ok(Action::DeleteFile { volume: volume_of(&asked.dir), file: 0 }),
            RouteStep::Manual(step) => Ok(self.manual(step)),
            RouteStep::AskAboutTopic { .. } | RouteStep::AwaitLeaderDeletion { .. } | RouteStep::SendLimits(_) => {
                panic!("the model has no cause for {step:?}")
            }
        }
    }

    /// Returns the action of a step that may delete records, although no broker may be running yet.
    fn preview(&self, step: &RouteStep) -> Option<Action> {
        match step {
            RouteStep::Cleanup(volumes) => self.cleanup(volumes).ok(),
            RouteStep::ChangeCluster(change) => self.change(change).ok(),
            _ => None,
        }
    }

    fn cleanup(&self, volumes: &[VolumeCleanup]) -> Result<Action, AttemptOutcome> {
        let mut moves = Vec::new();
        let mut segments = Vec::new();
        for VolumeCleanup { dir, selection, choices, .. } in volumes {
            if selection.is_empty() || selection.plan.missing > 0 && !choices.is_lossless {
                return Err(AttemptOutcome::FreesTooLittle(CleanupObstacle::NothingToDelete));
            }
            let logs = self.inspection.iter().flat_map(|inspection| &inspection.logs);
            let logs: Vec<_> = logs.filter(|log| log.log_dir == *dir).collect();
            for (&log, selected) in &selection.plan.segments {
                segments
                    .push(OldestSegments { replica: replica_of(&logs[log].topic_partition), count: selected.count });
            }
            moves.extend(selection.marked().filter_map(replica_move));
        }
        Ok(Action::Cleanup { moves, segments })
    }

    fn change(&self, change: &ClusterChange) -> Result<Action, AttemptOutcome> {
        let limits = match &change.remedy.action {
            RemedyAction::Files { dir, .. } => return Ok(Action::DeleteFile { volume: volume_of(dir), file: 0 }),
            RemedyAction::Move { .. } => return Ok(Action::Move(replica_move(&change.remedy).into_iter().collect())),
            RemedyAction::DeleteRecords(cuts) => {
                let cuts = cuts.iter().map(|(partition, before)| (replica_of(partition), before.0 as f64 * KIB));
                return Ok(Action::DeleteRecords(cuts.collect()));
            }
            RemedyAction::Fit(fit) => self.limit_changes(&fit.change()),
            RemedyAction::Retention(limit) => self.limit_changes(&limit.change()),
            // The model's log cleaner needs no room, so these settings change nothing in it.
            RemedyAction::KeepCompacted { .. } => Vec::new(),
            other => panic!("the list has no row like {other:?}"),
        };
        if limits.is_empty() {
            return Err(AttemptOutcome::Unavailable);
        }
        Ok(Action::SetLimits(limits))
    }

    fn limit_changes(&self, change: &VolumeChange) -> Vec<LimitChange> {
        let limits = change.limits.iter().map(|(name, limit)| {
            let topic = topic_of(name);
            let segment_bytes = change.segment_bytes.map(|bytes| bytes as f64);
            LimitChange {
                topic,
                seconds: limit.retention_ms.map(|ms| ms as f64 / 1000.0),
                bytes: limit.retention_bytes.map(|bytes| bytes as f64),
                segment_bytes: segment_bytes
                    .filter(|bytes| *bytes < self.view.cluster.topics[topic].limits.segment_bytes),
                skips_delete_delay: change.skips_delete_delay,
            }
        });
        limits.collect()
    }

    fn manual(&self, step: &NextStep) -> Action {
        let volumes = &self.view.broker.volumes;
        match &step.kind {
            StepKind::Start(_) => Action::Start,
            StepKind::EndCrashLoop(_) | StepKind::Restart { .. } => Action::Stop,
            StepKind::Nothing | StepKind::Healthy { .. } => Action::Nothing,
            StepKind::HandleReplicas(_) | StepKind::FreeSpace { .. } => Action::Wait,

            StepKind::EnlargeVolume { dir, size, .. } => Action::Enlarge { volume: volume_of(dir), size: *size as f64 },
            StepKind::EnlargeForStart { dir, missing, .. } => {
                Action::Enlarge { volume: volume_of(dir), size: volumes[volume_of(dir)].capacity + *missing as f64 }
            }
            StepKind::StopWriter { dir, .. } => Action::StopWriter { volume: volume_of(dir) },
            StepKind::AskAboutFileInUse { dir, .. } if volumes[volume_of(dir)].files[0].rate > 0.0 => {
                Action::StopWriter { volume: volume_of(dir) }
            }
            StepKind::AskAboutFileInUse { dir, .. } => Action::DeleteFile { volume: volume_of(dir), file: 0 },
            StepKind::StopProducers { then, .. } if self.view.cluster.is_paused => self.manual(then),
            StepKind::PauseProducers { .. } if self.view.cluster.is_paused => Action::Wait,
            StepKind::StopProducers { .. } | StepKind::PauseProducers { .. } => Action::PauseProducers,
            StepKind::AwaitQuota { .. } => Action::Glance,
            StepKind::KeepQuota { .. } => Action::KeepQuota,
            // The operator does not stay for what the step says will take most of a day.
            StepKind::AwaitFreeing { within_ms, .. } if *within_ms as f64 > MAX_WAIT * 1000.0 => Action::Nothing,
            kind if kind.awaits_space() => Action::Wait,
            other => panic!("the model has no cause for {other:?}"),
        }
    }
}

fn replica_move(remedy: &Remedy) -> Option<ReplicaMove> {
    let RemedyAction::Move { partition, to, .. } = &remedy.action else { return None };
    Some(ReplicaMove { replica: replica_of(partition), volume: volume_of(to) })
}

/// Checks whether the next retention check of any broker deletes more under the new limits.
fn deletes_now(cluster: &Cluster, changes: &[LimitChange]) -> bool {
    let mut replicas = cluster.brokers.iter().flat_map(|broker| &broker.replicas);
    replicas.any(|replica| {
        let Some(change) = changes.iter().find(|change| change.topic == replica.id.topic) else { return false };
        let mut limits = cluster.topics[change.topic].limits;
        let mut log = replica.log.clone();
        log.clean(&limits, 0.0, cluster.now);
        (limits.seconds, limits.bytes) = (change.seconds.or(limits.seconds), change.bytes.or(limits.bytes));
        log.clean(&limits, 0.0, cluster.now) > 0.0
    })
}
