//! Which plans need a known Kafka version. The answer is the same on every route to an apply.

use std::fs;

use krescue::app::state::Overlay;
use krescue::demo::write_crashed;
use krescue::engine::PlanStore;
use test_support::fixture::{SEGMENT, Tree};
use test_support::program::{RunOutput, run_line};
use test_support::release::hide_release;

use super::fixtures::{listed, planned};

/// Prepares a tree, and returns the command line that plans a change of it without naming a version.
type Setup = fn(&Tree) -> String;

/// The kinds of plans, and whether each needs the version.
const PLANS: [(&str, Setup, bool); 8] = [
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

/// Checks whether the dashboard declines to ask for the confirmation of a stored plan.
fn is_refused_in_dashboard(tree: &Tree, hash: &str) -> bool {
    let stored = PlanStore::new(&tree.path("state/krescue")).find(hash).unwrap();
    let mut session = listed();
    let broker = session.state.world.broker.as_mut().unwrap();
    broker.act_refused = Some("the version is unknown".to_owned());
    session.event(planned(stored.plan));
    session.type_keys(":arm\n:plan\na");
    let Some(Overlay::Plan(dialog)) = session.state.view.top() else {
        panic!("no plan dialog:\n{}", session.screen(120, 32));
    };
    assert_eq!(dialog.refused.is_some(), dialog.prompt.is_none());
    dialog.refused.is_some()
}

#[test]
fn only_a_plan_whose_result_depends_on_the_version_needs_it_on_every_route() {
    let mut wrong = Vec::new();
    for (kind, setup, needs_version) in PLANS {
        let tree = Tree::t4();
        let line = setup(&tree);
        let direct = is_refused(&run_line(tree.home(), &format!("{line} --json --apply --yes-to-all")));

        let tree = Tree::t4();
        let line = setup(&tree);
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
