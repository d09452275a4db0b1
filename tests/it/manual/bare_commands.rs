//! A bare `undo`, `cleanup` or `truncate PARTITION` is a usage error that lists what is possible.

use test_support::apply::contents;
use test_support::host::Host;
use test_support::lock::hold_lock;
use test_support::program::run;

use super::host::crashed;

/// Returns the list of a bare command, which must change nothing and keep standard output empty.
#[track_caller]
fn list(host: &Host, line: &str) -> String {
    let before = contents(host.home());
    let ran = host.run(line).exits(2);
    assert_eq!(ran.out, "");
    assert!(contents(host.home()) == before, "{line} changed a file");
    ran.err
}

/// Runs the listed command that has `part` with `--json`, and returns its summary. It must show a plan.
#[track_caller]
fn follow(host: &Host, list: &str, part: &str) -> serde_json::Value {
    let mut commands = list.lines().filter_map(|line| line.split_once("krescue --"));
    let Some((_, command)) = commands.find(|(_, command)| command.contains(part)) else {
        panic!("no {part} in {list}");
    };
    let command = format!("--{command} --json");
    let words: Vec<&str> = command.split(' ').collect();
    let summary = run(host.home(), &words).exits(3).summary();
    assert!(summary["plan"].is_string(), "{summary}");
    summary
}

#[test]
#[ignore = "slow"]
fn undo_lists_the_plans_that_can_be_undone() {
    let host = crashed();
    assert!(!list(&host, "undo").contains("To undo"));
    let line = "truncate orders-1 --to-offset 2106 --apply --yes-to-all --json";
    let applied = host.run(line).exits(0).summary();
    let hash = &applied["plan"].as_str().unwrap()[..8];
    follow(&host, &list(&host, "undo"), &format!("undo {hash}"));
}

#[test]
#[ignore = "slow"]
fn cleanup_lists_only_what_frees_space() {
    let host = crashed();
    let listed = list(&host, "cleanup --apply --yes-to-all");
    for option in ["--stale-files", "--past-retention", "--free"] {
        let summary = follow(&host, &listed, option);
        assert!(summary["freed_bytes"].as_u64().unwrap() > 0, "{option}");
    }
    assert!(!listed.contains("cleanup --strays"), "{listed}");
}

#[test]
fn truncate_lists_the_offsets_and_their_losses() {
    let host = crashed();
    let listed = list(&host, "truncate orders-1");
    let summary = follow(&host, &listed, "--to-high-watermark");
    let loss = format!("2,106, which deletes {} records", summary["lost_records"]);
    assert!(listed.contains(&loss) && listed.contains("2,157"), "{listed}");
}

#[test]
fn truncate_offers_no_point_after_the_damage() {
    let listed = list(&crashed(), "truncate payments-1");
    assert!(listed.contains("--delete-from N"), "{listed}");
    assert!(!listed.contains("payments-1 --to-high-watermark"), "{listed}");
}

#[test]
fn a_running_broker_gets_the_commands_for_a_running_cluster() {
    let host = crashed();
    let _lock = hold_lock(&host.log_dirs[0]);
    for (line, command) in
        [("cleanup", "delete-records orders-0 --delete-before"), ("truncate orders-1", "krescue delete-records")]
    {
        let ran = host.run(line).exits(2);
        assert!(ran.err.contains(command), "{}", ran.err);
    }
}

#[test]
fn an_obstacle_is_named_and_keeps_the_exit_code() {
    let host = crashed();
    assert!(list(&host, "truncate nobody-0").contains("no log dir contains nobody-0"));
    let ran = run(host.home(), &["--log-dirs", "nowhere", "cleanup"]).exits(2);
    assert!(ran.err.contains("[log_dir_missing]"), "{}", ran.err);
}
