//! Reads what a route needs, and makes the real plan of its first step.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::cleanup::ReadCleanups;
use super::outline::Outliner;
use super::repairs::Situation;
use super::{Advisor, OutlineRequest, Proposal, limit_loss};
use crate::check::report::{BrokerState, HostReport};
use crate::check::step::{CleanupObstacle, NextStep, StepKind};
use crate::disk::pool_of;
use crate::engine::Shortage;
use crate::host::{Host, Presence};
use crate::ops::cleanup::{budgets, remedies};
use crate::ops::cluster::of_host;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::repeated_options;
use crate::ops::service;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{RemedyList, VolumeGoal};
use crate::present::service::ServiceAction;
use crate::route::amount::Size;
use crate::route::{
    self, Attempt, Attempts, Broker, ClusterState, Facts, Outcome, Route, RouteChoices, Space, Step, Unread,
};
use crate::terms::broker_login::LoginOffer;

/// This is more than the facts that a route can ask for, and two failures of each kind of plan.
pub(super) const MAX_ROUNDS: usize = 64;

/// Why a step has no plan.
pub(super) enum Failure {
    /// The plan would do nothing, or cannot be made.
    Unavailable,
    /// The operator must do this first.
    Blocked(Box<NextStep>),
    FreesTooLittle(CleanupObstacle),
    /// The plan lacks space. The step is that of its refusal, for a shortage outside the log dirs.
    LacksSpace(Shortage, Box<NextStep>),
}

impl Failure {
    pub(super) fn blocked(step: impl Into<NextStep>) -> Self {
        Self::Blocked(Box::new(step.into()))
    }
}

/// A step with its plan, or the fact that it has none.
pub(super) type Prepared = Result<Proposal, Failure>;

/// Chooses a route from the facts about the space, and from whether the budgets include what the repairs lack.
pub(super) type Chooser<'a> = dyn Fn(Space<'_>, bool) -> Route + 'a;

/// The facts that were read for one route.
pub(super) struct Known {
    broker: Broker,
    pub(super) budgets: Vec<VolumeBudget>,
    pub(super) choices: RouteChoices,
    has_repair_needs: bool,
    cleanups: Option<ReadCleanups>,
    lists: Option<Vec<RemedyList>>,
    cluster: Option<ClusterState>,
    attempts: Attempts,
}

impl Known {
    fn new(host: &Host, budgets: Vec<VolumeBudget>, choices: RouteChoices) -> Self {
        Self {
            broker: broker_of(host),
            budgets,
            choices,
            has_repair_needs: false,
            cleanups: None,
            lists: None,
            cluster: None,
            attempts: Attempts::new(),
        }
    }

    pub(super) fn choose(&self, choose: &Chooser<'_>) -> Route {
        self.with_space(|space| choose(space, self.has_repair_needs))
    }

    pub(super) fn with_space<T>(&self, work: impl FnOnce(Space<'_>) -> T) -> T {
        let cleanups = self.cleanups.as_ref().map(ReadCleanups::facts);
        work(Space {
            broker: &self.broker,
            budgets: &self.budgets,
            cleanups: cleanups.as_ref(),
            lists: self.lists.as_deref(),
            cluster: self.cluster.as_ref(),
            attempts: &self.attempts,
            choices: &self.choices,
        })
    }

    fn budget_at(&mut self, path: &Path) -> Option<&mut VolumeBudget> {
        let pool = pool_of(path.ancestors().find(|path| path.exists())?)?;
        self.budgets.iter_mut().find(|budget| budget.dirs.iter().any(|dir| pool_of(dir) == Some(pool)))
    }
}

/// Returns what a route needs to know about the process and the service of a broker.
pub(crate) fn broker_of(host: &Host) -> Broker {
    let served = match &host.presence {
        Presence::Running { locked, .. } => locked.clone(),
        Presence::Down | Presence::Unknown { .. } => Vec::new(),
    };
    let doubt = if host.presence.is_running() { None } else { check_stopped(host).err() };
    Broker {
        is_running: host.presence.is_running(),
        is_in_container: host.launch.is_in_container(),
        lacks_voters: false,
        lacks_login: host.presence.is_down()
            && host.login_offer() == LoginOffer::Connection
            && !host.has_cluster_answer(),
        must_stop: host.assumes_stop,
        doubt: doubt.map(|error| Proposal::outside(&error).shown),
        start: service::command_line(host, ServiceAction::Start),
        stop: service::stop_line(host),
        hold: service::hold_line(host),
        served,
    }
}

impl Advisor<'_> {
    /// Returns the first step of the route for `report`, and on request the outline of all its steps.
    pub(crate) fn first_step(&mut self, report: &HostReport, request: Option<OutlineRequest>) -> Proposal {
        self.is_outlining = request.is_some();
        let OutlineRequest { spared, keeps_unknown_files, startup_bytes } = request.unwrap_or_default();
        let startup = self.host.startup();
        let is_scanned = self.scan.is_some();
        // A startup may have to be stopped at once, so its step waits for no sample of the volumes.
        let mut budgets =
            if report.broker == BrokerState::Starting { Vec::new() } else { budgets(self.host, &startup) };
        for budget in &mut budgets {
            budget.cleaner =
                report.cleaner_needs.iter().find(|need| budget.holds(&need.dir)).map_or(0, |need| need.wanted);
        }
        let choose =
            |space: Space<'_>, has_repair_needs| route::choose(Facts { report, is_scanned, has_repair_needs, space });
        let found = Situation { facts: &startup, report };
        let choices = RouteChoices { spared, keeps_unknown_files, pending: self.unmet_limits(report) };
        let mut known = Known::new(self.host, budgets, choices);
        let voters = &startup.config.controllers;
        known.broker.lacks_voters = voters.iter().any(|voter| voter.is_self)
            && voters.iter().any(|voter| !voter.is_self && voter.refused.is_some());
        let (first, mut proposal) = self.follow(&mut known, Some(found), &choose);
        if self.is_outlining {
            let outliner = Outliner { advisor: self, known, found, startup_bytes };
            let outline = match first {
                Some(first) => outliner.outline(&first, &mut proposal, &choose),
                None => outliner.without_steps(),
            };
            proposal.outline = Some(Arc::new(outline));
        }
        proposal
    }

    /// Returns the first step that frees `bytes` on the volume of `path`, or `None` if no log dir is on it.
    pub(super) fn make_room(&mut self, path: &Path, bytes: u64, size: Size) -> Option<Proposal> {
        let pool = pool_of(path)?;
        let dir = self.host.log_dirs.iter().find(|dir| pool_of(dir) == Some(pool))?;
        let goal = VolumeGoal { dir: dir.clone(), bytes, topic: None };
        let mut known = Known::new(self.host, budgets(self.host, &self.host.startup()), RouteChoices::default());
        Some(self.follow(&mut known, None, &|space, _| route::choose_room(space, goal.clone(), size)).1)
    }

    /// Chooses a route until its next step has a plan, or needs none. Each round adds a fact that it did not have.
    ///
    /// It also returns that step if it belongs to the route, as capacity advice does not.
    fn follow(
        &mut self,
        known: &mut Known,
        found: Option<Situation<'_>>,
        choose: &Chooser<'_>,
    ) -> (Option<Step>, Proposal) {
        for _ in 0..MAX_ROUNDS {
            let route = known.choose(choose);
            let Some(step) = route.next_step() else {
                match route.unread {
                    Some(fact) => self.read(fact, found, known),
                    None => return (None, NextStep::NOTHING.into()),
                }
                continue;
            };
            match self.prepare(step, found, known) {
                Ok(proposal) => {
                    let proposal = Proposal { planned: route.planned, ..self.naming_this_broker(proposal) };
                    return (route.steps.first().cloned(), proposal);
                }
                Err(failure) => note_failure(known, step, failure),
            }
        }
        tracing::warn!(target: "plan", attempts = ?known.attempts.keys(), "found no step that can be planned");
        (None, NextStep::from(StepKind::CheckAgain { has_cause: false }).into())
    }

    /// Gives the commands that a step mentions the options of this run, unless it has its own.
    pub(super) fn naming_this_broker(&self, mut proposal: Proposal) -> Proposal {
        if proposal.shown.options == NextStep::NOTHING.options {
            proposal.shown.options = repeated_options(&self.context);
        }
        proposal
    }

    pub(super) fn prepare(&mut self, step: &Step, found: Option<Situation<'_>>, known: &Known) -> Prepared {
        match step {
            Step::Manual(step) => Ok(step.clone().into()),
            Step::Repair(repair) => self.prepare_repair(*repair, found.ok_or(Failure::Unavailable)?),
            Step::Relieve(change) => {
                let list = known.lists.iter().flatten().find(|list| list.dir == change.dir);
                self.prepare_change(change, list, &known.budgets)
            }
            Step::SlowProducers { bytes_per_s, .. } => self.prepare_quota(*bytes_per_s),
            Step::SendLimits(limits) => self.prepare_limits(limits),
            Step::LiftQuota => self.prepare_end_of_quota(),
            Step::Cleanup(volumes) => {
                self.for_cleanups(known.cleanups.as_ref(), |driver| driver.prepare_cleanup(volumes, &known.budgets))
            }
            Step::NameTopic { dir, needed, topic } => {
                self.for_cleanups(known.cleanups.as_ref(), |driver| driver.prepare_named_topic(dir, *needed, topic))
            }
            Step::AskAboutFiles { dir, needed, files, choices } => {
                Ok(self.ask_about_files(dir, *needed, files, choices.clone()).into())
            }
            Step::AwaitLeaders { dir, needed, partition } => Ok(self.await_leaders(dir, *needed, partition).into()),
        }
    }

    pub(super) fn read(&mut self, fact: Unread, found: Option<Situation<'_>>, known: &mut Known) {
        match fact {
            Unread::RepairNeeds(repairs) => {
                known.has_repair_needs = true;
                let untried =
                    repairs.into_iter().filter(|repair| !known.attempts.contains_key(&Attempt::Repair(*repair)));
                for repair in untried.collect::<Vec<_>>() {
                    if let Some(shortage) = found.and_then(|found| self.shortage_of(repair, found))
                        && let Some(budget) = known.budget_at(&shortage.path)
                    {
                        budget.repairs += shortage.bytes;
                        known.attempts.insert(Attempt::Repair(repair), Outcome::LacksSpace);
                    }
                }
            }
            Unread::Cleanups(goals) => match self.read_cleanups(goals, &known.budgets) {
                Ok(cleanups) => known.cleanups = Some(cleanups),
                Err(step) => drop(known.attempts.insert(Attempt::Listing, Outcome::Blocked(*step))),
            },
            Unread::Lists(dirs) => {
                let list = |dir: &PathBuf| remedies(&self.context, self.host, dir);
                match dirs.iter().map(list).collect() {
                    Ok(lists) => known.lists = Some(lists),
                    Err(error) => {
                        known.attempts.insert(Attempt::Listing, Outcome::Blocked(Proposal::outside(&error).shown));
                    }
                }
            }
            Unread::Cluster => known.cluster = Some(self.ask_cluster(&known.budgets)),
            Unread::Commits => {
                let logs = known.lists.iter().flatten().flat_map(|list| &list.deletable);
                let partitions: Vec<_> = logs.map(|log| log.topic_partition.clone()).collect();
                let (commits, _) = limit_loss::commits(&self.context, self.host, &partitions);
                known.cluster.get_or_insert_default().commits = Some(commits);
            }
            Unread::OtherWrites(topic) => {
                let rate =
                    of_host::ask(&self.context, self.host, async |client| of_host::other_writes(client, &topic).await);
                known.cluster.get_or_insert_default().other_writes = Some(rate.unwrap_or(0));
            }
        }
    }
}

/// Makes the failure of `step` a fact.
pub(super) fn note_failure(known: &mut Known, step: &Step, failure: Failure) {
    let Some(attempt) = step.attempt() else { return };
    let is_first_failure = !known.attempts.contains_key(&attempt);
    let outcome = match failure {
        Failure::Unavailable => Outcome::Unavailable,
        Failure::Blocked(step) => Outcome::Blocked(*step),
        Failure::FreesTooLittle(obstacle) => Outcome::FreesTooLittle(obstacle),
        Failure::LacksSpace(shortage, refusal) => match known.budget_at(&shortage.path) {
            Some(budget) if is_first_failure => {
                budget.repairs += shortage.bytes;
                // The volumes that lack space may be others now.
                known.cleanups = None;
                Outcome::LacksSpace
            }
            _ => Outcome::Blocked(*refusal),
        },
    };
    known.attempts.insert(attempt, outcome);
}
