//! Follows the planner's advice through 1,000 simulated incidents. A failure prints each incident with its steps.

use super::adviser::Planner;
use super::judge::{Goal, Report};

/// Each goal, with the share of the incidents that must reach it, in percent.
const GOALS: [(Goal, usize); 5] = [
    (Goal::Serves, 100),
    (Goal::NoWastedStep, 100),
    (Goal::Lasts, 99),
    (Goal::NoNeedlessLoss, 100),
    (Goal::SmallLoss, 95),
];

#[test]
fn the_advice_ends_with_serving_brokers_on_volumes_that_last() {
    let report = Report::new(0..1_000, Planner::default);
    println!("{report}");
    for (goal, percent) in GOALS {
        let judged = report.judged(goal);
        let misses: Vec<String> = report.misses(goal).iter().map(ToString::to_string).collect();
        assert!(judged >= 300, "{goal:?} applies to only {judged} incidents");
        assert!((judged - misses.len()) * 100 >= judged * percent, "{goal:?}\n{}", misses.join("\n"));
    }
    // A larger volume cures anything, so it must be the exception.
    assert!(report.outcomes.iter().filter(|outcome| outcome.is_enlarged()).count() <= 20, "{report}");
}
