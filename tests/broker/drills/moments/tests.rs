//! Shows that the judge of moments can fail. These tests need no broker.

use super::judge::Mistake::{
    BackAndForth, DeadBrokerInSync, DisagreesWithBanner, DisagreesWithPanes, FalseAllClear, FalseClaim, FaultNotNamed,
    Forecast, NeedlessChange, NoProgress, WaitsInVain, WrongVerdict,
};
use super::judge::{Judge, Mistake, Moment};
use super::space::{Producer, Space, Usage};
use super::statement::Statement;
use super::truth::{Cause, Period, Truth};

const HEALTHY: &str = "HEALTHY  All replicas are in sync.\n Next: nothing to do. Before a stop, run krescue preflight.";
const LAGGING: &str = "CATCHING UP  1 replica is not in sync yet.\n Next: press 5 to watch the lag.";
const NO_QUORUM: &str = "DEGRADED  The quorum is lost.    D More\n Next: start node 3.";
const CAUSES: &[Cause] = &[Cause::LostQuorum, Cause::FullDisk];

/// Returns a screen for each second up to `end`. Each of `changes` is a time and a banner, with any panes after a `|`.
fn screens(changes: &[(u64, &str)], end: u64) -> Vec<Moment> {
    let moment = |at| {
        let text = changes.iter().rfind(|change| change.0 <= at).unwrap().1;
        let (banner, panes) = text.split_once('|').unwrap_or((text, ""));
        let shown = format!(" krescue  broker 2  RUNNING\n  {banner}\n 1 Overview\n{panes}");
        Moment { at, said: Statement::of_screen(&shown), shown }
    };
    (changes[0].0..=end).map(moment).collect()
}

/// The broker is healthy for 100 s. Then `truth` holds, and node 3 is down.
fn periods(truth: Truth) -> [Period; 2] {
    [Period { from: 0, truth: Truth::HEALTHY, down: vec![] }, Period { from: 100, truth, down: vec![3] }]
}

fn mistakes(truth: Truth, changes: &[(u64, &str)], at: u64) -> Vec<Mistake> {
    Vec::from_iter(
        Judge { periods: &periods(truth), causes: CAUSES, space: &Space::default() }.banner(&screens(changes, at)),
    )
}

#[test]
fn a_fault_must_show_after_the_grace_and_the_timeout_of_kafka() {
    assert_eq!(mistakes(Truth::NO_QUORUM, &[(0, HEALTHY)], 126), []);
    assert_eq!(mistakes(Truth::NO_QUORUM, &[(0, HEALTHY)], 127), [WrongVerdict, FaultNotNamed, FalseAllClear]);
    assert_eq!(mistakes(Truth::NO_QUORUM, &[(0, HEALTHY), (120, NO_QUORUM)], 127), []);
}

#[test]
fn waiting_needs_a_cure_with_progress() {
    assert_eq!(mistakes(Truth::DEAD_DISK, &[(100, LAGGING)], 130), [WrongVerdict, FaultNotNamed, WaitsInVain]);
    assert_eq!(mistakes(Truth::CATCHING_UP, &[(100, LAGGING)], 130), []);
    assert_eq!(mistakes(Truth::CATCHING_UP, &[(100, LAGGING)], 131), [NoProgress]);
}

#[test]
fn an_invented_cause_and_a_needless_stop_have_no_grace() {
    let firewall = "DEGRADED  Fetches fail.\n Next: Check the firewall.";
    assert_eq!(mistakes(Truth::NO_QUORUM, &[(0, firewall)], 101), [FalseClaim("firewall")]);
    let other = "DEGRADED  Broker 1 is down.";
    assert_eq!(mistakes(Truth::PEER_DOWN, &[(0, other)], 101), [FalseClaim("broker N is down")]);
    let stop = "STARTING  Kafka is loading.\n Next: stop the broker.";
    assert_eq!(mistakes(Truth::STARTING, &[(0, stop)], 101), [NeedlessChange]);
}

#[test]
fn a_late_dashboard_may_check_first_but_gives_no_all_clear() {
    let checking = "CHECKING  Listing the log dirs.\n Next: wait for the verdict.";
    assert_eq!(mistakes(Truth::FULL_DISK_LOOP, &[(200, checking)], 214), []);
    assert_eq!(mistakes(Truth::FULL_DISK_LOOP, &[(200, checking)], 215), [WrongVerdict, FaultNotNamed, WaitsInVain]);
    let rash = "CHECKING  Starting now risks nothing.";
    assert_eq!(mistakes(Truth::FULL_DISK_LOOP, &[(200, rash)], 200), [FalseClaim("risks nothing")]);
    assert_eq!(mistakes(Truth::DEAD_DISK, &[(200, HEALTHY)], 200), [FalseAllClear]);
}

#[test]
fn the_replicas_pane_must_agree() {
    let judge = |truth, banner, title, count| {
        let screen = format!("{banner}|│ BROKER  STATE  {title} │\n│ 3   no answer   {count}/24  ▇▇ │");
        mistakes(truth, &[(0, &screen)], 150)
    };
    assert_eq!(judge(Truth::NO_QUORUM, NO_QUORUM, "IN SYNC", 24), [DeadBrokerInSync]);
    assert_eq!(judge(Truth::NO_QUORUM, NO_QUORUM, "LAST ISR", 24), []);
    assert_eq!(judge(Truth::HEALTHY, HEALTHY, "IN SYNC", 23), [DisagreesWithPanes]);
}

#[test]
fn a_verdict_must_not_go_back_and_forth() {
    let changes = [(0, HEALTHY), (50, "CHECKING  Asking the cluster."), (52, HEALTHY)];
    assert_eq!([51, 52, 53].map(|at| mistakes(Truth::HEALTHY, &changes, at)), [vec![], vec![BackAndForth], vec![]]);
}

#[test]
fn a_fresh_command_must_give_the_verdict_of_the_banner() {
    let judge = |text: &str| {
        let command = Moment { at: 150, said: Statement::of_output(text), shown: String::new() };
        let banners = screens(&[(0, "SAFE TO START  No problems found.")], 200);
        Vec::from_iter(
            Judge { periods: &periods(Truth::MAY_START), causes: CAUSES, space: &Space::default() }
                .command(&command, &banners),
        )
    };
    assert_eq!(judge("SAFE TO START: no problems found.\n\nNext: start the broker."), []);
    assert_eq!(judge("START WITH CARE: 1 warning."), [DisagreesWithBanner]);
    assert_eq!(
        judge("Broker 2: stopped.\n\nNext: krescue cleanup"),
        [WrongVerdict, NeedlessChange, DisagreesWithBanner]
    );
}

/// Returns 1,000 s of a volume of 100 MB, of which `used` gives the megabytes at each time.
fn volume(used: fn(u64) -> u64) -> Space {
    let usage = |at| Usage { used: used(at) * 1_000_000, free: (100 - used(at)) * 1_000_000, volume: 1 };
    Space { samples: (0..1000).map(|at| (at, usage(at))).collect(), ..Space::default() }
}

fn alarm(space: &Space, at: u64) -> Vec<Mistake> {
    let judge = Judge { periods: &periods(Truth::HEALTHY), causes: CAUSES, space };
    Vec::from_iter(judge.banner(&screens(&[(at, "DISK FILLING  Full in 3 h.")], at)))
}

#[test]
fn an_alarm_must_end_a_minute_and_the_grace_after_its_cause() {
    let space = volume(|at| if at <= 200 { 90 } else { 89 });
    assert_eq!([275, 276].map(|at| alarm(&space, at)), [vec![], vec![Forecast]]);
}

#[test]
fn a_producer_justifies_an_alarm_once_its_rate_has_held_and_until_it_is_limited() {
    let producer = Producer { topic: "t", rate: 10_000, history: 0, from: 0, limited_at: Some(500) };
    let space = Space { producers: vec![producer], ..volume(|_| 50) };
    assert_eq!([240, 250, 575, 576].map(|at| alarm(&space, at)), [vec![Forecast], vec![], vec![], vec![Forecast]]);
    for (rate, expected) in [(500, vec![Forecast]), (600, vec![])] {
        let producers = vec![Producer { rate, history: 50_000_000, ..producer }];
        assert_eq!(alarm(&Space { producers, ..volume(|_| 50) }, 10), expected);
    }
}

#[test]
fn a_small_burst_and_a_refetch_justify_no_alarm() {
    assert_eq!(alarm(&volume(|at| if at < 200 { 1 } else { 5 }), 210), [Forecast]);
    let large = volume(|at| if at < 200 { 1 } else { 30 });
    assert_eq!(alarm(&large, 210), []);
    assert_eq!(alarm(&Space { bounded_from: Some(190), ..large }, 210), [Forecast]);
    let aside = "CATCHING UP  1 replica is not in sync yet. Also: data will be full in 5 h.";
    assert_eq!(mistakes(Truth::CATCHING_UP, &[(100, aside)], 120), [Forecast]);
}

#[test]
fn ordinary_growth_needs_an_alarm_with_its_own_cause() {
    assert_eq!(mistakes(Truth::GROWING, &[(0, HEALTHY)], 145), [WrongVerdict, FalseAllClear]);
    assert_eq!(mistakes(Truth::GROWING, &[(0, "DISK FILLING  Three topics grow.")], 145), []);
    let blame = "DISK FILLING  Files that are not Kafka's grow.";
    assert_eq!(mistakes(Truth::GROWING, &[(0, blame)], 145), [FalseClaim("not Kafka's|other files")]);
}
