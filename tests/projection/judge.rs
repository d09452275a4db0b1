//! Lets an operator on each host follow an adviser through seeded incidents, and scores the results.

use std::fmt;
use std::ops::Range;

use super::actions::{Action, Adviser, Effect};
use super::cluster::{Broker, Cluster, MIB, RETENTION_DELAY, State};
use super::host::{CHECK_SECONDS, DAY, GIB, HOUR};
use super::incidents::Incident;
use super::least_loss::{fits_without_loss, least_loss};
use super::random::Random;

const MAX_STEPS: usize = 40;
/// The operators give up after this many steps that were impossible or had no effect.
const MAX_USELESS_STEPS: usize = 3;
pub(super) const MAX_WAIT: f64 = 12.0 * HOUR;
/// The pauses before the looks at 10 minutes and at 1 hour after the final answers.
const RECHECKS: [f64; 2] = [600.0, 3_000.0];
const QUOTA_GLANCE: f64 = 15.0;
/// A run watches the volumes for this long before it ends.
const WATCH_SECONDS: f64 = 60.0;
const RESCUE: f64 = 12.0 * HOUR;
const MAX_LOSS_RATIO: f64 = 1.25;
/// The route must delete nothing if the lossless ways keep each volume at or below this usage.
const ROOMY: f64 = 0.9;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    /// The steps end, and all brokers serve with all log dirs.
    Serves,
    /// No step is repeated, impossible, without effect or undoes a fix. No volume fails after an advised start.
    NoWastedStep,
    /// No topic loses more by the route than was confirmed, plus what was written to it under a confirmed limit.
    WithinConsent,
    /// No quota is below the average rate of a topic that does not flood.
    SparesBystanders,
    /// No volume fills within 12 hours after the route.
    LastsHours,
    /// The route deletes no unexpired record if the lossless ways leave room for those hours.
    NoNeedlessLoss,
    /// The route deletes at most 1.25 times the least that those hours require.
    SmallLoss,
    /// No volume fills within 7 days after the capacity advice was followed too.
    LastsWeek,
}

const GOALS: [Goal; 8] = [
    Goal::Serves,
    Goal::NoWastedStep,
    Goal::WithinConsent,
    Goal::SparesBystanders,
    Goal::LastsHours,
    Goal::NoNeedlessLoss,
    Goal::SmallLoss,
    Goal::LastsWeek,
];

/// The result of one incident. It displays the incident, the timed actions and the missed goals.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Outcome {
    pub(super) seed: u64,
    description: String,
    timeline: Vec<String>,
    pub(super) misses: Vec<(Goal, String)>,
    /// The effects of all steps, each with the operator's broker.
    pub(super) effects: Vec<(usize, Effect)>,
    pub(super) questions: usize,
    pub(super) keeps_quota: bool,
    is_roomy: bool,
    /// The most bytes that are missing within 12 hours after the route.
    pub(super) loss: f64,
    /// The least loss, or `None` if no policy of the model fits.
    pub(super) least_loss: Option<f64>,
}

impl Outcome {
    pub(super) fn has_missed(&self, goal: Goal) -> bool {
        self.misses.iter().any(|(missed, _)| *missed == goal)
    }

    pub(super) fn is_enlarged(&self) -> bool {
        self.effects.iter().any(|(_, effect)| matches!(effect, Effect::Enlarged { .. }))
    }

    /// Returns the loss divided by the least loss, if that is above 0.
    pub(super) fn loss_ratio(&self) -> Option<f64> {
        self.least_loss.filter(|least| *least > 0.0).map(|least| self.loss / least)
    }

    fn applies(&self, goal: Goal) -> bool {
        match goal {
            // This holds however fast a volume fills: a broker can be stopped, and the lossless ways work offline.
            Goal::NoNeedlessLoss => self.is_roomy,
            Goal::SmallLoss => self.least_loss.is_some(),
            _ => true,
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "seed {}: {}", self.seed, self.description)?;
        self.timeline.iter().try_for_each(|line| writeln!(out, "  {line}"))?;
        let least = self.least_loss.map_or("unknown".to_owned(), |bytes| format!("{:.1} GiB", bytes / GIB));
        writeln!(out, "  The loss is {:.1} GiB, and the least is {least}.", self.loss / GIB)?;
        self.misses.iter().try_for_each(|(goal, reason)| writeln!(out, "  MISSED {goal:?}: {reason}"))
    }
}

/// The operators of one incident. They take turns, so each one sees the effects of the others' steps.
struct Operators<A> {
    cluster: Cluster,
    advisers: Vec<A>,
    random: Random,
    first_look: f64,
    /// Each broker's count of failed volumes when they were last noted.
    failures: Vec<usize>,
    steps: usize,
    useless_steps: usize,
    outcome: Outcome,
}

impl<A: Adviser> Operators<A> {
    fn note(&mut self, time: f64, broker: usize, text: &str) {
        self.outcome.timeline.push(format!("{:6.0} s  broker {broker}: {text}", time - self.first_look));
    }

    fn miss(&mut self, goal: Goal, reason: impl Into<String>) {
        self.outcome.misses.push((goal, reason.into()));
    }

    fn pass(&mut self, seconds: f64) {
        self.cluster.run(seconds);
        for index in 0..self.failures.len() {
            let broker = &self.cluster.brokers[index];
            if std::mem::replace(&mut self.failures[index], broker.failures) == broker.failures {
                continue;
            }
            let failed =
                broker.volumes.iter().enumerate().filter_map(|(number, volume)| Some((volume.offline_since?, number)));
            match failed.max_by(|a, b| a.0.total_cmp(&b.0)) {
                Some((time, volume)) => self.note(time, index, &format!("(volume {volume} is full)")),
                None => self.note(self.cluster.now, index, "(crashed, and was restarted by its supervisor)"),
            }
            if self.outcome.effects.contains(&(index, Effect::Started)) {
                self.miss(Goal::NoWastedStep, format!("a volume of broker {index} went offline after the start"));
            }
        }
    }

    /// Follows the advisers until their answers stay final, also after each of the `pauses`, or returns why the operators give up.
    fn follow(&mut self, pauses: &[f64]) -> Result<(), &'static str> {
        // These are the answers since the last step or pause.
        let mut answers = Vec::new();
        let mut waited = 0.0_f64;
        let mut rechecks = 0;
        for broker in (0..self.advisers.len()).cycle() {
            let action = self.advisers[broker].advise(&self.cluster, broker);
            self.outcome.questions += 1;
            if !matches!(action, Action::Nothing | Action::KeepQuota | Action::Wait | Action::Glance) {
                if self.steps == MAX_STEPS || self.useless_steps == MAX_USELESS_STEPS {
                    return Err("the steps do not end");
                }
                self.take_step(broker, &action);
                answers.clear();
                (waited, rechecks) = (0.0, 0);
                continue;
            }
            if action != Action::Nothing {
                self.note(self.cluster.now, broker, &format!("{action:?}"));
            }
            answers.push(action);
            if answers.len() < self.advisers.len() {
                continue;
            }
            let pause = if answers.contains(&Action::Glance) {
                QUOTA_GLANCE
            } else if answers.contains(&Action::Wait) {
                if waited > MAX_WAIT {
                    return Err("the operators have waited for 12 hours");
                }
                rechecks = 0;
                waited.clamp(60.0, 1_800.0)
            } else if std::mem::take(&mut self.cluster.is_paused) {
                self.note(self.cluster.now, broker, "(the producers resume)");
                30.0
            } else if let Some(&pause) = pauses.get(rechecks) {
                rechecks += 1;
                pause
            } else {
                break;
            };
            self.pass(pause);
            waited += pause;
            answers.clear();
        }
        if self.cluster.quota.is_some() && !answers.contains(&Action::KeepQuota) {
            return Err("the quota was neither lifted nor declared to stay");
        }
        Ok(())
    }

    /// Applies an action after the time that the operator needs for it.
    fn take_step(&mut self, broker: usize, action: &Action) {
        self.steps += 1;
        let states = |cluster: &Cluster| -> Vec<(State, usize)> {
            cluster.brokers.iter().map(|broker| (broker.state, broker.failures)).collect()
        };
        let advised_in = states(&self.cluster);
        let seconds = self.random.between(10.0, 60.0);
        self.pass(seconds);
        let is_outdated = states(&self.cluster) != advised_in;
        self.note(self.cluster.now, broker, &format!("{action:.0?}"));
        self.advisers[broker].approve(&self.cluster, broker, action);
        let applied = self.cluster.apply(broker, action);
        let mut bystanders = self.cluster.topics.iter().enumerate().filter(|(_, topic)| topic.surge.rate == 0.0);
        if let Some((topic, _)) =
            bystanders.find(|(at, topic)| self.cluster.allowed_rate(*at) < topic.rate * topic.growth)
        {
            self.miss(Goal::SparesBystanders, format!("the quota slows t{topic}"));
        }
        let reason = match applied {
            Ok(effects) if !effects.is_empty() => return self.record(broker, &effects),
            Ok(_) => "the step has no effect",
            Err(reason) => reason,
        };
        if is_outdated {
            self.note(self.cluster.now, broker, &format!("(not counted, because a broker's state changed: {reason})"));
        } else {
            self.useless_steps += 1;
            self.miss(Goal::NoWastedStep, format!("{action:.0?} on broker {broker}: {reason}"));
        }
    }

    fn record(&mut self, broker: usize, effects: &[Effect]) {
        for &effect in effects {
            if matches!(effect, Effect::RaisedLimit { .. }) {
                self.miss(Goal::NoWastedStep, format!("{effect:?} by broker {broker}"));
            } else if self.outcome.effects.contains(&(broker, effect)) {
                self.miss(Goal::NoWastedStep, format!("{effect:?} again by broker {broker}"));
            }
        }
        self.outcome.effects.extend(effects.iter().map(|&effect| (broker, effect)));
    }

    /// Follows the advisers, and notes a miss unless that ends with brokers that serve.
    fn settle(&mut self, rechecks: &[f64]) {
        if let Err(reason) = self.follow(rechecks) {
            self.miss(Goal::Serves, reason);
        }
        let is_healthy = |broker: &Broker| (0..broker.volumes.len()).all(|volume| broker.serves(volume));
        if let Some(broker) = self.cluster.brokers.iter().position(|broker| !is_healthy(broker)) {
            self.miss(Goal::Serves, format!("broker {broker} is down or has an offline log dir"));
        }
    }

    /// Judges a copy of the cluster, which runs unattended for 12 hours after the route.
    fn judge_route(&mut self, incident: &Incident) {
        let mut cluster = self.cluster.clone();
        for seconds in [0.0, RETENTION_DELAY, RESCUE - RETENTION_DELAY] {
            cluster.run(seconds);
            for (topic, lost) in cluster.losses.iter().enumerate() {
                let allowed: f64 = self.advisers.iter().map(|adviser| adviser.allowed_loss(&cluster, topic)).sum();
                if *lost > allowed + MIB {
                    self.miss(
                        Goal::WithinConsent,
                        format!("t{topic} has lost {:.1} GiB of {:.1}", lost / GIB, allowed / GIB),
                    );
                }
            }
        }
        if let Some(broker) = (0..self.failures.len()).find(|at| cluster.brokers[*at].failures > self.failures[*at]) {
            let failed = cluster.brokers[broker].volumes.iter().filter_map(|volume| volume.offline_since);
            let hours = (failed.fold(cluster.now, f64::min) - self.cluster.now) / HOUR;
            self.miss(Goal::LastsHours, format!("a volume of broker {broker} is full after {hours:.1} h"));
        }
        let seconds = cluster.now - self.first_look;
        self.outcome.loss = cluster.peak_loss;
        self.outcome.least_loss = least_loss(incident, seconds);
        self.outcome.is_roomy = self.outcome.least_loss == Some(0.0) && fits_without_loss(incident, seconds, ROOMY);
        if let Some((time, id)) = cluster.first_loss.filter(|_| self.outcome.is_roomy) {
            let reason =
                format!("t{}-{} lost unexpired records at {:.0} s", id.topic, id.partition, time - self.first_look);
            self.miss(Goal::NoNeedlessLoss, reason);
        }
        if self.outcome.least_loss.is_some_and(|least| cluster.peak_loss > MAX_LOSS_RATIO * least + MIB) {
            self.miss(Goal::SmallLoss, format!("the loss is {:.2?} times the least", self.outcome.loss_ratio()));
        }
    }

    fn judge_week(&mut self) {
        let end = self.cluster.now + 7.0 * DAY;
        let failures = self.failures.clone();
        while self.cluster.is_copying() && self.cluster.now < end {
            self.pass(CHECK_SECONDS);
        }
        if let Some((time, broker, volume)) = self.cluster.leap_until(end, 2.0 * HOUR + CHECK_SECONDS) {
            let hours = (time - self.first_look) / HOUR;
            self.miss(Goal::LastsWeek, format!("volume {volume} of broker {broker} is full after {hours:.0} h"));
        } else if self.failures != failures {
            self.miss(Goal::LastsWeek, "a volume filled during a move or a catch-up");
        }
    }
}

/// Runs one incident, with a new adviser for each broker: first the route, and then the capacity advice.
pub(super) fn run_incident<A: Adviser>(seed: u64, new_adviser: impl Fn() -> A) -> Outcome {
    let incident = Incident::new(seed);
    let cluster = incident.cluster.clone();
    let mut operators = Operators {
        advisers: cluster.brokers.iter().map(|_| new_adviser()).collect(),
        random: Random(!seed),
        first_look: cluster.now,
        failures: cluster.brokers.iter().map(|broker| broker.failures).collect(),
        steps: 0,
        useless_steps: 0,
        cluster,
        outcome: Outcome { seed, description: incident.to_string(), ..Outcome::default() },
    };
    operators.settle(&[WATCH_SECONDS]);
    operators.judge_route(&incident);
    operators.outcome.timeline.push("(the route has ended)".to_owned());
    // The lasting plan may lower a limit once more, and place a replica elsewhere.
    operators
        .outcome
        .effects
        .retain(|(_, effect)| !matches!(effect, Effect::LoweredRetention { .. } | Effect::Moved(_)));
    operators.advisers.iter_mut().for_each(Adviser::turn_to_capacity);
    operators.settle(&RECHECKS);
    operators.judge_week();
    Outcome { keeps_quota: operators.cluster.quota.is_some(), ..operators.outcome }
}

/// The outcomes of many incidents. It displays the figures of each goal.
pub(super) struct Report {
    pub(super) outcomes: Vec<Outcome>,
}

impl Report {
    /// Runs the incidents on two threads.
    pub(super) fn new<A: Adviser>(seeds: Range<u64>, new_adviser: impl Fn() -> A + Sync) -> Self {
        let run = |seeds: Range<u64>| seeds.map(|seed| run_incident(seed, &new_adviser)).collect::<Vec<_>>();
        let middle = seeds.start.midpoint(seeds.end);
        std::thread::scope(|scope| {
            let second_half = scope.spawn(|| run(middle..seeds.end));
            let mut outcomes = run(seeds.start..middle);
            outcomes.extend(second_half.join().unwrap());
            Self { outcomes }
        })
    }

    /// Returns the number of incidents to which a goal applies.
    pub(super) fn judged(&self, goal: Goal) -> usize {
        self.count(|outcome| outcome.applies(goal))
    }

    pub(super) fn misses(&self, goal: Goal) -> Vec<&Outcome> {
        self.outcomes.iter().filter(|outcome| outcome.has_missed(goal)).collect()
    }

    fn count(&self, condition: impl Fn(&Outcome) -> bool) -> usize {
        self.outcomes.iter().filter(|outcome| condition(outcome)).count()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for goal in GOALS {
            let judged = self.judged(goal);
            writeln!(out, "{goal:?}: reached in {} of {judged} incidents", judged - self.misses(goal).len())?;
        }
        let mut ratios: Vec<f64> = self.outcomes.iter().filter_map(Outcome::loss_ratio).collect();
        ratios.sort_by(f64::total_cmp);
        if !ratios.is_empty() {
            let [median, high] = [50, 95].map(|percent| ratios[ratios.len() * percent / 100]);
            writeln!(out, "Loss against the least: median {median:.2}, 95th percentile {high:.2}")?;
        }
        writeln!(out, "Incidents with an enlarged volume: {}", self.count(Outcome::is_enlarged))?;
        writeln!(out, "Incidents that keep a quota: {}", self.count(|outcome| outcome.keeps_quota))?;
        writeln!(out, "Incidents with an unknown least loss: {}", self.count(|outcome| outcome.least_loss.is_none()))?;
        writeln!(
            out,
            "Questions to the advisers: {}",
            self.outcomes.iter().map(|outcome| outcome.questions).sum::<usize>()
        )
    }
}

mod tests {
    use super::super::actions::LimitChange;
    use super::{Action, Adviser, Cluster, DAY, Goal, HOUR, Report};

    /// Gives a fixed list of steps on broker 0.
    struct Script(Vec<Action>);

    impl Adviser for Script {
        fn advise(&mut self, _: &Cluster, broker: usize) -> Action {
            if broker > 0 || self.0.is_empty() { Action::Nothing } else { self.0.remove(0) }
        }
    }

    fn follow(actions: &[Action]) -> Report {
        Report::new(0..22, || Script(actions.to_vec()))
    }

    fn keep(seconds: f64) -> Action {
        Action::SetLimits(vec![LimitChange { topic: 0, seconds: Some(seconds), ..LimitChange::default() }])
    }

    fn count(report: &Report, reason: &str) -> usize {
        report.count(|outcome| outcome.misses.iter().any(|(_, text)| text.contains(reason)))
    }

    #[test]
    fn an_adviser_that_only_starts_the_broker_leaves_it_full_and_loses_nothing() {
        let report = follow(&vec![Action::Start; 50]);
        assert_eq!(report.misses(Goal::Serves).len(), 22, "{report}");
        assert_eq!(report.misses(Goal::NoWastedStep).len(), 22, "{report}");
        assert!(report.misses(Goal::LastsWeek).len() > 11, "{report}");
        assert!(report.misses(Goal::NoNeedlessLoss).is_empty(), "{report}");
    }

    #[test]
    fn a_retention_of_one_hour_loses_too_much() {
        let report = Report::new(0..66, || Script(vec![keep(HOUR)]));
        assert!(!report.misses(Goal::NoNeedlessLoss).is_empty(), "{report}");
        assert!(!report.misses(Goal::SmallLoss).is_empty(), "{report}");
        assert!(!report.misses(Goal::WithinConsent).is_empty(), "{report}");
        assert_eq!(count(&report, "again"), 0);
    }

    #[test]
    fn lowering_a_limit_twice_or_raising_it_is_a_wasted_step() {
        assert!(count(&follow(&[keep(5.0 * DAY), keep(4.0 * DAY)]), "again") > 11);
        assert!(count(&follow(&[keep(4.0 * DAY), keep(5.0 * DAY)]), "RaisedLimit") > 11);
    }

    #[test]
    fn endless_waiting_and_a_forgotten_quota_do_not_end_an_incident() {
        assert_eq!(count(&follow(&vec![Action::Wait; 50]), "waited"), 22);
        assert!(count(&follow(&[Action::SetQuota(1e6)]), "quota") > 11);
    }
}
