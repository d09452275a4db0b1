//! Which plans need a known Kafka version. The answer is the same on every route to an apply.

use std::fs;
use std::sync::Arc;

use crossterm::event::KeyCode;
use krescue::demo::write_crashed;
use krescue::engine::PlanStore;
use krescue::plan::HandOver;
use krescue::terms::{KafkaVersion, Timestamp};
use krescue::testing::dashboard::{
    Appearance, Charset, Event, Request, ScreenRoot, ScreenSource, SessionSetup, State, Theme, handle,
};
use krescue::testing::present::facts::{BrokerFacts, BrokerRunState};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use test_support::fixture::{SEGMENT, Tree};
use test_support::program::{RunOutput, run_line};
use test_support::release::hide_release;

/// Prepares a tree, and returns the command line that plans a change of it without naming a version.
type Prepare = fn(&Tree) -> String;

/// The kinds of plans, and whether each needs the version.
const PLANS: [(&str, Prepare, bool); 8] = [
    ("recovery", recovery, true),
    ("truncation", truncation, true),
    ("segments past retention", past_retention, true),
    ("oldest segments", oldest_segments, true),
    ("stale files", stale_files, false),
    ("preflight fixes", preflight_fixes, false),
    ("move", relocation, false),
    ("undo", undo, false),
];

fn recovery(tree: &Tree) -> String {
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(SEGMENT - 10));
    // The torn batch was not acknowledged, so the recovery needs no decision.
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3000\n");
    "--log-dirs d1 recover".to_owned()
}

fn truncation(tree: &Tree) -> String {
    format!("{} truncate invoices-0 --delete-from 100", demo(tree))
}

fn past_retention(tree: &Tree) -> String {
    tree.write("topics", "t retention.ms=86400000\n");
    tree.write("d1/.kafka_cleanshutdown", "");
    "--log-dirs d1 --topic-config topics cleanup --past-retention --quarantine none".to_owned()
}

fn oldest_segments(tree: &Tree) -> String {
    format!("{} cleanup --free 1MiB --on demo/data1 --quarantine none", demo(tree))
}

fn stale_files(tree: &Tree) -> String {
    tree.write("d1/t-0/00000000000000000500.log.deleted", "stale");
    "--log-dirs d1 cleanup --leftovers".to_owned()
}

fn preflight_fixes(tree: &Tree) -> String {
    tree.write("d1/recovery-point-offset-checkpoint", "0\n2\nt 0 3000\n");
    "--log-dirs d1 preflight --fix".to_owned()
}

fn relocation(tree: &Tree) -> String {
    let options = demo(tree);
    let is_in_first = tree.path("demo/data1/invoices-0").exists();
    let to = if is_in_first { "data2" } else { "data1" };
    format!("{options} move invoices-0 --to demo/{to}")
}

fn undo(tree: &Tree) -> String {
    let recover = recovery(tree);
    let line = format!("--kafka-version 4.4.0 {recover} --apply --yes-to-all --json");
    let summary = run_line(tree.home(), &line).exits(0).summary();
    format!("--log-dirs d1 undo {}", summary["plan"].as_str().unwrap())
}

/// Writes log dirs that have a metadata log, and returns the option that names them.
fn demo(tree: &Tree) -> &'static str {
    fs::create_dir(tree.path("demo")).unwrap();
    write_crashed(&tree.path("demo")).unwrap();
    hide_release(&tree.path("demo/data1"));
    "--log-dirs demo/data1,demo/data2"
}

/// Checks whether an apply was refused for the version. Fails unless it was either that or ran a job.
#[track_caller]
fn is_refused(ran: &RunOutput) -> bool {
    let is_refused = ran.exit == 4 && ran.err.contains("[version_unknown]");
    assert!(is_refused || matches!(ran.exit, 0 | 3) && ran.summary()["job"].is_string(), "{ran:?}");
    is_refused
}

const NOW: Timestamp = Timestamp(1_796_047_351_000);
const UNKNOWN_VERSION: &str = "the version is unknown";

/// Returns a session in write mode, over a stopped broker whose version is a guess.
fn without_version() -> State {
    let mut state = State::new(SessionSetup {
        host_name: "kafka-07".to_owned(),
        zone: jiff::tz::TimeZone::UTC,
        read_only_reason: None,
        starts_in_write_mode: true,
        now: NOW,
        source: ScreenSource::Host,
    });
    let broker = BrokerFacts {
        node_id: Some(3),
        cluster_id: None,
        version: KafkaVersion::NEWEST_KNOWN,
        version_source: String::new(),
        is_version_guessed: false,
        config: None,
        broker_state: BrokerRunState::Down,
        supervisor: None,
        flags: Vec::new(),
        metadata: Vec::new(),
        act_refused: Some(UNKNOWN_VERSION.to_owned()),
        at: NOW,
    };
    handle(&mut state, Event::BrokerOpened(Box::new(broker)));
    state
}

/// Checks whether the dashboard declines to ask for the confirmation of a stored plan.
fn is_refused_in_dashboard(tree: &Tree, hash: &str) -> bool {
    let stored = PlanStore::new(&tree.path("state/krescue")).find(hash).unwrap();
    let mut state = without_version();
    let planned = Event::Planned {
        plan: Arc::new(stored.plan),
        hash: stored.hash,
        request: Request::recovery(HandOver::Verify),
        why_not_stored: None,
        at: NOW,
    };
    handle(&mut state, planned);

    let mut root = ScreenRoot::new(Appearance {
        theme: Theme::built_in(false),
        charset: Charset::Unicode,
        shows_event_times: false,
    });
    for key in ":plan\na".chars() {
        let code = if key == '\n' { KeyCode::Enter } else { KeyCode::Char(key) };
        let action = root.on_key(&state, code.into());
        handle(&mut state, Event::Action { action, at: NOW });
    }
    let area = Rect::new(0, 0, 120, 32);
    let mut buffer = Buffer::empty(area);
    state.refresh_tables();
    root.render(&state, area, &mut buffer);
    let screen: String = buffer.content.iter().map(Cell::symbol).collect();

    let is_refused = screen.contains(&format!("This plan cannot be applied: {UNKNOWN_VERSION}"));
    let asks = screen.contains("Apply this plan? y/N") || screen.contains("To confirm, type:");
    assert_ne!(is_refused, asks, "{screen}");
    is_refused
}

#[test]
fn only_a_plan_whose_result_depends_on_the_version_needs_it_on_every_route() {
    let mut wrong = Vec::new();
    for (kind, prepare, needs_version) in PLANS {
        let tree = Tree::t4();
        let line = prepare(&tree);
        let direct = is_refused(&run_line(tree.home(), &format!("{line} --json --apply --yes-to-all")));

        let tree = Tree::t4();
        let line = prepare(&tree);
        let shown = run_line(tree.home(), &format!("{line} --json")).exits(3);
        let summary = shown.summary();
        let hash = summary["plan"].as_str().unwrap();
        let suggestion = !shown.err.contains("--apply --yes");
        let dashboard = is_refused_in_dashboard(&tree, hash);
        let by_hash = is_refused(&run_line(tree.home(), &format!("{line} --json --apply --yes {hash}")));

        let routes =
            [("direct", direct), ("suggested command", suggestion), ("dashboard", dashboard), ("by hash", by_hash)];
        let disagreeing = routes.into_iter().filter(|(_, is_refused)| *is_refused != needs_version);
        wrong.extend(disagreeing.map(|(route, _)| format!("{kind}: {route}")));
    }
    assert_eq!(wrong, Vec::<String>::new());
}
