//! Checks whether a broker can be started: the preflight rules, then what startup would do to each partition.

use std::sync::Arc;

use super::checks::{log_problems, skipped_checks};
use super::facts::startup_facts_of_dirs;
use super::{Ports, startup_facts};
use crate::engine::{PlanSpec, Reading, start_plan};
use crate::log::Severity;
use crate::ops::broker::inspection::has_problems;
use crate::ops::broker::{Inspection, ReadWhileRunning};
use crate::ops::leaders::startup::{Leadership, last_copies};
use crate::ops::next_step::{Advisor, Proposal, Situation, drop_covered_advice};
use crate::ops::offline::account::{Books, Effort};
use crate::ops::offline::inventory::Inventory;
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::startup::last_stop::problems_and_last_stop;
use crate::ops::{Context, Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::loss::{LossAccount, Outlook};
use crate::plan::preflight::{LogDirFacts, Problem, StartupFacts};
use crate::present::next_step::NextStep;
use crate::present::start_verdict::{Assessment, LOG_RULE, StartVerdict, is_unreadable};
use crate::present::startup::last_stop::LastStop;

/// How much of the partitions the caller wants read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Depth {
    /// Names, sizes and small files.
    Structure,
    /// Also the batches that startup would read. They are read only while the broker is stopped.
    Batches,
}

/// The results that make a check exit with [`Exit::Findings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailPolicy {
    /// Any finding that is not harmless.
    Findings,
    /// The verdict DO NOT START, or an unknown outcome.
    Loss,
    /// Either of the above.
    Warning,
}

/// A check whose rules have run.
#[derive(Debug)]
pub(crate) struct StartCheck<'a> {
    inspection: &'a Inspection,
    depth: Depth,
    pub(crate) reading: Reading,
    pub(crate) facts: StartupFacts,
    /// The problems that the rules found.
    pub(crate) by_rules: Vec<Problem>,
    pub(crate) last_stop: Option<LastStop>,
}

/// The result of a [`StartCheck`].
#[derive(Debug)]
pub(crate) struct StartResult {
    /// Every problem, followed by the checks that were skipped.
    pub(crate) problems: Vec<Problem>,
    /// The problems that reading the partitions added to those of the rules.
    pub(crate) by_partitions: Vec<Problem>,
    pub(crate) assessment: Assessment,
    /// What is lost if the broker starts now.
    pub(crate) loss: LossAccount,
    has_findings: bool,
    /// Whether krescue could not read something that it was asked to check.
    outcome: Outcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Known,
    Unknown,
}

impl<'a> StartCheck<'a> {
    /// Runs the rules. If batches will be read, it first asks the other brokers which replicas they hold, because records
    /// that are missing here are not lost if the leader has them.
    pub(crate) fn run_rules(
        context: &Context,
        inspection: &'a mut Inspection,
        depth: Depth,
    ) -> Self {
        if depth == Depth::Batches && inspection.presence.is_down() {
            inspection.ask_cluster(context);
        }
        Self::with_ports(context, inspection, depth, Ports::Try, None)
    }

    /// Runs the rules on what `inspection` knows already about the other brokers. Without `dirs`, it reads the log dirs.
    pub(crate) fn with_ports(
        context: &Context,
        inspection: &'a Inspection,
        depth: Depth,
        ports: Ports,
        dirs: Option<Vec<LogDirFacts>>,
    ) -> Self {
        let reading = if depth == Depth::Batches && inspection.presence.is_down() {
            Reading::AsBoot
        } else {
            Reading::Structure
        };
        let ports = ports.if_stopped(&inspection.presence);
        let facts = match dirs {
            Some(dirs) => startup_facts_of_dirs(context, inspection, ports, dirs),
            None => startup_facts(context, inspection, ports),
        };
        let (by_rules, last_stop) = problems_and_last_stop(context, inspection, &facts);
        Self {
            inspection,
            depth,
            reading,
            facts,
            by_rules,
            last_stop,
        }
    }

    /// Returns the broker that is checked.
    pub(crate) fn broker(&self) -> &'a Inspection {
        self.inspection
    }

    /// Returns the spec of the plan that predicts startup, or `None` if no log dir can be read.
    pub(crate) fn spec(&self, context: &Context) -> Option<PlanSpec> {
        (!self.inspection.log_dirs.is_empty()).then(|| {
            let mut spec = self.inspection.spec(context);
            spec.reading = self.reading;
            spec
        })
    }

    /// Gives the verdict. `plan` was made from [`Self::spec`].
    pub(crate) fn result(&self, context: &Context, plan: Option<&RecoveryPlan>) -> StartResult {
        let mut problems = self.by_rules.clone();
        if let Some(plan) = plan {
            problems.extend(log_problems(plan, &self.by_rules));
            self.inspection.mark_unknown(&mut problems);
            super::failing_disk::summarize(&self.facts, &mut problems);
        }
        let findings = problems.iter_mut().filter(|it| it.rule == LOG_RULE);
        drop_covered_advice(
            &self.inspection.presence,
            findings.map(|it| &mut it.finding),
        );
        let leadership = match self.reading {
            Reading::Structure => Leadership::default(),
            _ => Leadership::assess(context, (self.inspection, &self.facts), plan),
        };
        let books = Books {
            context,
            inspection: self.inspection,
            inventory: Inventory::of(self.inspection, &self.facts),
        };
        let effort = match self.reading {
            Reading::Structure => Effort::Given,
            Reading::AsBoot | Reading::Everything => Effort::Full,
        };
        let mut loss = books.account(plan, Outlook::StartNow, effort);
        problems.extend(last_copies(context, plan, &loss));
        leadership.settle(&mut problems);
        problems.extend(leadership.problems);
        let is_added = |it: &&Problem| it.rule == LOG_RULE || !self.by_rules.contains(it);
        let by_partitions = problems.iter().filter(is_added).cloned().collect();
        let has_findings = exit_of(&problems) == Exit::Findings;
        let batches_unread = self.depth == Depth::Batches && self.reading == Reading::Structure;
        let outcome = if batches_unread || problems.iter().any(is_unreadable) {
            Outcome::Unknown
        } else {
            Outcome::Known
        };
        problems.extend(skipped_checks(
            self.inspection,
            self.reading,
            &self.by_rules,
        ));
        loss.merge(leadership.losses);
        StartResult {
            assessment: Assessment::of(&problems).with_account(&loss),
            loss,
            problems,
            by_partitions,
            has_findings,
            outcome,
        }
    }

    /// Chooses the next step for `result`, which was made from `plan`.
    pub(crate) fn next_step(
        &self,
        context: &Context,
        (result, plan): (&StartResult, Option<Arc<RecoveryPlan>>),
        observer: &mut dyn Observer,
    ) -> Proposal {
        let scan = plan.filter(|_| self.reading != Reading::Structure);
        Advisor::new(context, self.inspection, scan, observer).for_broker(self.situation(result))
    }

    /// Returns what an [`Advisor`] needs to know about `result`.
    pub(crate) fn situation<'r>(&'r self, result: &'r StartResult) -> Situation<'r> {
        Situation {
            facts: &self.facts,
            problems: &result.problems,
            loss: &result.loss,
        }
    }

    /// Reads the partitions, and returns the verdict with its next step.
    pub(crate) fn finish(
        &self,
        context: &Context,
        observer: &mut dyn Observer,
    ) -> Result<(StartResult, Proposal), OpError> {
        let scan = self
            .spec(context)
            .map(|spec| observer.follow(start_plan(spec)?));
        let plan = scan.transpose()?.map(|it| Arc::new(it.plan));
        let result = self.result(context, plan.as_deref());
        let next = self.next_step(context, (&result, plan), observer);
        Ok((result, next))
    }

    /// Counts the problems of the rules that `preflight --fix` cannot repair.
    pub(crate) fn unrepairable(&self) -> usize {
        let remains =
            |it: &&Problem| it.finding.severity > Severity::Routine && it.fixes.is_empty();
        self.by_rules.iter().filter(remains).count()
    }
}

impl StartResult {
    /// Returns the exit code under `policy`.
    pub(crate) fn exit(&self, policy: FailPolicy) -> Exit {
        let may_lose =
            self.assessment.verdict == StartVerdict::DoNotStart || self.outcome == Outcome::Unknown;
        let fails = match policy {
            FailPolicy::Findings => self.has_findings,
            FailPolicy::Loss => may_lose,
            FailPolicy::Warning => may_lose || self.has_findings,
        };
        if fails { Exit::Findings } else { Exit::Ok }
    }
}

/// Inspects the broker of `earlier` again, and returns the verdict and the next step that its names and sizes give.
pub(crate) fn check_structure(
    context: &Context,
    earlier: &Inspection,
) -> Result<(StartResult, NextStep), OpError> {
    let candidate = earlier.candidate.clone();
    let mut inspection =
        Inspection::of_any_state(context, candidate, ReadWhileRunning::StructureOnly)?;
    inspection.read_zookeeper(context);
    let (result, next) = StartCheck::run_rules(context, &mut inspection, Depth::Structure)
        .finish(context, &mut Unobserved)?;
    Ok((result, next.shown))
}

/// Returns [`Exit::Findings`] if any problem is more than a harmless note.
pub(crate) fn exit_of(problems: &[Problem]) -> Exit {
    if has_problems(problems.iter().map(|problem| &problem.finding)) {
        Exit::Findings
    } else {
        Exit::Ok
    }
}
