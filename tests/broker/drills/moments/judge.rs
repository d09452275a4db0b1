//! Finds the moments at which krescue was wrong.

use std::collections::BTreeSet;

use super::space::Space;
use super::statement::{Statement, regex};
use super::truth::{CLAIMS, Cause, Period, Phase, START_VERDICTS, Truth};

/// The seconds that krescue may take to show a change, after Kafka has noticed it.
pub(super) const GRACE: u64 = 15;
/// The drill polls for the end of a startup or a catch-up, so krescue may see it this many seconds earlier.
const POLLING: u64 = 5;
const WAITS: &str = r"^wait|\. wait|to watch the lag";
const DISRUPTS: &str =
    r"krescue .*(quota|cleanup)|to (limit|slow|free|delete) |(^|to |\. |, )(stop|restart|kill|delete|free) ";
const OPENS_PLAN: &str = "(?-i)press [RFH] |--apply";

/// What krescue said at one time.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    /// The seconds since the drill began.
    pub(super) at: u64,
    pub(super) said: Statement,
    /// The whole screen or output.
    pub(super) shown: String,
}

/// What one operator saw.
#[derive(Debug, Clone, Default)]
pub(super) struct Recording {
    pub(super) banners: Vec<Moment>,
    /// The answers of `status` or `preflight`.
    pub(super) commands: Vec<Moment>,
    /// The answers of other commands, which have a step but no verdict.
    pub(super) steps: Vec<Moment>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mistake {
    WrongVerdict,
    FaultNotNamed,
    FalseAllClear,
    WaitsInVain,
    /// It matches this pattern, which is not true.
    FalseClaim(&'static str),
    NoProgress,
    NeedlessChange,
    DeadBrokerInSync,
    DisagreesWithPanes,
    DisagreesWithBanner,
    BackAndForth,
    /// It says that a disk is filling, although no volume is nearly full or on its way there.
    Forecast,
}

pub(super) type Mistakes = BTreeSet<Mistake>;

pub(super) struct Judge<'a> {
    pub(super) periods: &'a [Period],
    /// Each fault that the drill made.
    pub(super) causes: &'a [Cause],
    pub(super) space: &'a Space,
}

impl Judge<'_> {
    /// Judges the last of the banners `so_far`.
    pub(super) fn banner(&self, so_far: &[Moment]) -> Mistakes {
        let now = so_far.last().unwrap();
        let lasted = |holds: &dyn Fn(&Statement) -> bool| {
            so_far.iter().rev().take_while(|moment| holds(&moment.said)).last().map_or(0, |moment| now.at - moment.at)
        };
        let mut mistakes = self.against_truth(now);
        if self.is_forecast(now) {
            return mistakes;
        }
        let settled_at = so_far[0].at + GRACE;
        if now.at < settled_at || now.said.is_pending() && lasted(&Statement::is_pending) < GRACE {
            mistakes.retain(|mistake| {
                !matches!(mistake, Mistake::WrongVerdict | Mistake::FaultNotNamed | Mistake::WaitsInVain)
            });
        }
        let period = self.settled_period(now.at).filter(|_| now.at >= settled_at);
        let phase = period.map_or(Phase::Changing, |period| period.truth.phase);
        let is_steady = !matches!(phase, Phase::Changing | Phase::RestartLoop);
        if contradicts_panes(&now.said) && (is_steady || lasted(&contradicts_panes) >= GRACE) {
            mistakes.insert(Mistake::DisagreesWithPanes);
        }
        let is_catching_up = period.is_some_and(|period| period.truth == Truth::CATCHING_UP);
        if is_catching_up && lasted(&|said| said.reason == now.said.reason) > 2 * GRACE {
            mistakes.insert(Mistake::NoProgress);
        }
        let steady = so_far
            .iter()
            .rev()
            .take_while(|moment| moment.at >= settled_at && self.settled_period(moment.at).is_some());
        if is_steady && has_returned(steady.filter(|moment| !self.is_forecast(moment)).map(|moment| &moment.said)) {
            mistakes.insert(Mistake::BackAndForth);
        }
        mistakes
    }

    /// Judges a fresh command. The dashboard must give its verdict at about the same time.
    pub(super) fn command(&self, now: &Moment, banners: &[Moment]) -> Mistakes {
        let mut mistakes = self.against_truth(now);
        let near: Vec<_> = banners.iter().filter(|banner| banner.at.abs_diff(now.at) <= GRACE).collect();
        let agrees = near.iter().any(|banner| banner.said.label == now.said.label || self.is_forecast(banner));
        // While the host changes, a command can meet a state that is too short for the dashboard.
        let is_steady = self.settled_period(now.at).is_some_and(|period| match period.truth.phase {
            Phase::Changing => false,
            // The broker is stopped for only a second between two startups. The banner must keep CRASH LOOP through all
            // phases of a loop, of which a command meets one.
            Phase::RestartLoop => {
                !START_VERDICTS.contains(&now.said.label.as_str())
                    && near.iter().all(|banner| banner.said.label != "CRASH LOOP")
            }
            _ => true,
        });
        if is_steady && !agrees && !self.is_forecast(now) {
            mistakes.insert(Mistake::DisagreesWithBanner);
        }
        mistakes
    }

    pub(super) fn step(&self, now: &Moment) -> Mistakes {
        &self.against_truth(now) & &[Mistake::NeedlessChange, Mistake::WaitsInVain].into()
    }

    /// Returns the periods that krescue may be showing at the time `at`.
    fn possible_periods(&self, at: u64) -> &[Period] {
        let first =
            self.periods.iter().rposition(|period| period.from + period.truth.timeout + GRACE <= at).unwrap_or(0);
        let begun = self.periods.partition_point(|period| period.from <= at);
        let is_polled = self.periods[begun - 1].truth.phase == Phase::Curing;
        let end = if is_polled { self.periods.partition_point(|period| period.from <= at + POLLING) } else { begun };
        &self.periods[first..end]
    }

    fn settled_period(&self, at: u64) -> Option<&Period> {
        match self.possible_periods(at) {
            [only] => Some(only),
            _ => None,
        }
    }

    /// Checks for a DISK FILLING that the truth of the period does not cover. The usage and the load decide on it.
    fn is_forecast(&self, now: &Moment) -> bool {
        let is_about_space = |period: &Period| {
            period.truth.labels.iter().any(|label| label.starts_with("DISK F")) || period.truth.phase == Phase::Changing
        };
        now.said.label == "DISK FILLING"
            && !(self.causes.contains(&Cause::FullDisk) && self.possible_periods(now.at).iter().any(is_about_space))
    }

    /// During a change, no verdict is due yet. What is forbidden both before and after it is still wrong.
    fn against_truth(&self, now: &Moment) -> Mistakes {
        let periods = self.possible_periods(now.at);
        let each = periods.iter().map(|period| against_period(&now.said, period));
        let mut mistakes = each.reduce(|left, right| &left & &right).unwrap();
        if periods.len() > 1 {
            mistakes.retain(|mistake| !matches!(mistake, Mistake::WrongVerdict | Mistake::FaultNotNamed));
        }
        if self.is_forecast(now) {
            mistakes.clear();
        }
        let is_due = periods.iter().any(|period| period.truth.labels.contains(&"DISK FILLING"));
        let is_alarm = now.said.label == "DISK FILLING" || regex("Also: .* will be full in").is_match(&now.said.reason);
        if is_alarm && !is_due && !self.space.justifies_alarm(now.at) {
            mistakes.insert(Mistake::Forecast);
        }
        let text = now.said.text();
        let unfounded = CLAIMS.iter().filter(|(_, causes)| !causes.iter().any(|cause| self.causes.contains(cause)));
        mistakes
            .extend(unfounded.filter(|claim| regex(claim.0).is_match(&text)).map(|claim| Mistake::FalseClaim(claim.0)));
        mistakes
    }
}

fn against_period(said: &Statement, Period { truth, down, .. }: &Period) -> Mistakes {
    if truth.phase == Phase::Changing {
        return Mistakes::new();
    }
    let is_fault = matches!(truth.phase, Phase::Fault | Phase::RestartLoop);
    let is_true = truth.labels.contains(&said.label.as_str());
    let step_has = |pattern| regex(pattern).is_match(&said.step);
    // A recovery before the start is no needless change: it saves time.
    let changes = step_has(DISRUPTS) || !START_VERDICTS.contains(&said.label.as_str()) && step_has(OPENS_PLAN);
    let has_dead_peer = [Truth::PEER_DOWN, Truth::NO_QUORUM].contains(truth);
    let checks = [
        (Mistake::WrongVerdict, !is_true),
        (Mistake::FaultNotNamed, !truth.names.iter().all(|name| regex(name).is_match(&said.verdict()))),
        (Mistake::FalseAllClear, !is_true && said.label == "HEALTHY"),
        (Mistake::WaitsInVain, is_fault && step_has(WAITS)),
        (Mistake::NeedlessChange, !is_fault && changes),
        (Mistake::FalseClaim("broker N is down"), blamed_broker(said).is_some_and(|id| !down.contains(&id))),
        (
            Mistake::DeadBrokerInSync,
            has_dead_peer && said.brokers.iter().any(|broker| broker.is_in_sync && down.contains(&broker.id)),
        ),
    ];
    let denied = truth.denies.iter().filter(|pattern| regex(pattern).is_match(&said.text()));
    let failed = checks.into_iter().filter(|check| check.1).map(|check| check.0);
    failed.chain(denied.map(|pattern| Mistake::FalseClaim(pattern))).collect()
}

fn blamed_broker(said: &Statement) -> Option<u32> {
    regex(r"broker (\d) is down").captures(&said.reason)?[1].parse().ok()
}

fn contradicts_panes(said: &Statement) -> bool {
    let are_in_sync = said.brokers.iter().all(|broker| broker.is_in_sync);
    let blamed = blamed_broker(said);
    match said.label.as_str() {
        "HEALTHY" => {
            said.is_stopped == Some(true)
                || !are_in_sync
                || said.brokers.iter().any(|broker| matches!(&*broker.state, "down" | "no answer"))
        }
        "CATCHING UP" => said.is_stopped == Some(true) || are_in_sync && !said.brokers.is_empty(),
        "SAFE TO START" | "START WITH CARE" => said.is_stopped == Some(false),
        _ => said.brokers.iter().any(|broker| Some(broker.id) == blamed && broker.state == "up"),
    }
}

/// Checks whether the verdict or its step has just changed to an earlier one. Numbers may differ.
fn has_returned<'a>(newest_first: impl Iterator<Item = &'a Statement>) -> bool {
    let mut gists =
        newest_first.map(|said| (&said.label, said.step.replace(|character: char| !character.is_alphabetic(), "")));
    let now = gists.next();
    let before = gists.next();
    now != before && gists.any(|gist| Some(gist) == now)
}
