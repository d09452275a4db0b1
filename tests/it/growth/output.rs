//! The text of a verdict or a plan does not grow with the number of partitions.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;
use test_support::BINARY;
use test_support::fixture::Tree;
use test_support::growth::cases::{self, PLANS};
use test_support::growth::clusters::Shape;
use test_support::namespace::inside;
use test_support::program::run;
use test_support::test_host::isolated;
use test_support::volumes::fast_tempdir;

const TOPICS: i32 = 50;

fn text(folder: &Path, words: &str) -> String {
    let mut command = isolated(cases::command(Path::new(BINARY), folder, words));
    cases::check_exit(folder, words, command.status().unwrap().code());
    fs::read_to_string(folder.join("out")).unwrap()
}

fn summary(folder: &Path, words: &str) -> Value {
    serde_json::from_str(text(folder, &format!("{words} --json")).lines().last().unwrap()).unwrap()
}

fn broker() -> TempDir {
    let folder = fast_tempdir();
    Shape::of("topics", TOPICS).write(folder.path());
    folder
}

/// Flips one bit in the first batch of every topic.
fn damage(folder: &Path) {
    for topic in 0..TOPICS {
        let path = folder.join(format!("primary/data1/t{topic}-0/{:020}.log", 0));
        let mut bytes = fs::read(&path).unwrap();
        bytes[70] ^= 1;
        fs::write(path, bytes).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn verdicts_and_plans_take_at_most_40_lines() {
    let folder = broker();
    let check = |words: &str| {
        let text = text(folder.path(), words);
        assert!((1..=40).contains(&text.lines().count()), "{words}\n{text}");
        assert!(text.lines().all(|line| line.len() < 600), "{words}\n{text}");
    };
    PLANS.into_iter().for_each(check);
    damage(folder.path());
    let verdicts = ["status", "preflight", "preflight --fix", "preflight --stop", "scan", "verify"];
    let plans = ["recover", "recover --like-kafka", "recover --decide rest=best"];
    verdicts.into_iter().chain(plans).for_each(check);
    let all = text(folder.path(), "recover --verbose");
    assert!((0..TOPICS).all(|number| all.contains(&format!("t{number}-0: needs a decision"))), "{all}");
}

#[test]
#[ignore = "slow"]
fn the_best_option_for_the_rest_is_the_plan_that_names_every_partition() {
    let folder = broker();
    damage(folder.path());
    let next = summary(folder.path(), "preflight")["next_command"].to_string();
    assert!(next.contains("rest=best") && !next.contains("t1-0"), "{next}");
    let plan = |rest: &str| summary(folder.path(), &format!("recover --decide t0-0=like-kafka {rest}"))["plan"].clone();
    let named: Vec<_> = (1..TOPICS).map(|number| format!("--decide t{number}-0=salvage")).collect();
    assert_eq!(plan("--decide rest=best").as_str().unwrap(), plan(&named.join(" ")));
}

#[test]
#[ignore = "slow"]
fn the_best_option_for_the_rest_applies_no_stored_plan_with_another() {
    let broker = broker();
    let folder = broker.path();
    damage(folder);
    let worse = "recover --decide t0-0=like-kafka --decide rest=best";
    for other in ["recover", "recover --like-kafka", worse] {
        summary(folder, other);
        let words = "recover --decide rest=best --apply --yes PLAN";
        let status = isolated(cases::command(Path::new(BINARY), folder, words)).status();
        let err = fs::read_to_string(folder.join("err")).unwrap();
        assert_eq!(status.unwrap().code(), Some(2), "{other}\n{err}");
        assert!(err.contains("rest=best contradicts plan"), "{err}");
    }
    summary(folder, worse);
    assert!(summary(folder, &format!("{worse} --apply --yes PLAN"))["job"].is_string());
}

#[test]
fn a_check_that_reads_no_batch_gives_no_all_clear() {
    let folder = broker();
    damage(folder.path());
    for words in ["status", "preflight --structure", "scan --structure", "volumes"] {
        let text = text(folder.path(), words).to_lowercase();
        assert!(!text.contains("no problems found"), "{words}\n{text}");
    }
}

#[test]
fn root_is_not_told_to_run_as_root() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    let ran = run(&tree.path("."), &["--log-dirs", "d1", "quarantine", "save"]);
    assert!(ran.err.contains("run krescue on its host"), "{}", ran.err);
}
