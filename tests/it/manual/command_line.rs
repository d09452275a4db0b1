//! The rules that all commands share: plain names, printed values, `--dry-run`, short help and hints for guesses.

use serde_json::Value;
use test_support::apply::contents;
use test_support::fixture::Tree;
use test_support::program::{run, run_line};

use super::host::crashed;

#[test]
fn the_short_help_fits_one_screen() {
    let help = run_line(Tree::t4().home(), "-h").exits(0).out;
    assert!(help.lines().count() <= 22 && help.lines().all(|line| line.len() <= 80), "{help}");
    assert_eq!(help.lines().filter(|line| line.starts_with("  ")).count(), 12);
}

#[test]
fn a_guess_gets_the_command_that_was_meant() {
    let tree = Tree::t4();
    for (line, hint) in [
        ("check", "krescue preflight"),
        ("repair t-0", "krescue recover"),
        ("lag", "krescue groups"),
        ("status -o json", "--json"),
        ("scan -ojson", "--json"),
        ("scan --format=json", "--json"),
        ("d1", "--log-dirs d1"),
        ("preflight d1", "--log-dirs d1"),
        ("scan ./d1", "--log-dirs ./d1"),
        ("d1/t-0", "verify d1/t-0"),
        ("d1/meta.properties", "dump d1/meta.properties"),
        ("etc/server.properties", "--config etc/server.properties"),
        ("recovr", "'recover'"),
    ] {
        let error = run_line(tree.home(), line).exits(2).err;
        assert!(error.contains(hint), "{line}: {error}");
    }
}

#[test]
fn a_plain_name_selects_a_topic_or_a_partition() {
    let tree = Tree::t4();
    for name in ["a-0", "a-1", "a-1-0", "b-2-0"] {
        tree.add_partition("d1", name, 1);
    }
    for command in ["scan", "verify", "recover", "segments"] {
        let run = |names: &str| run_line(tree.home(), &format!("--log-dirs d1 {command} {names} --json"));
        for (names, expected) in [("a", "a-0 a-1"), ("a-1", "a-1"), ("a-1:", "a-1-0"), ("b-2 a:0", "a-0 b-2-0")] {
            let lines = run(names).lines();
            let of_logs = lines.iter().filter(|line| line["kind"] != "finding" && line["verdict"] != "skipped");
            let mut shown: Vec<_> = of_logs.filter_map(|line| line["dir_name"].as_str()).collect();
            shown.sort_unstable();
            shown.dedup();
            assert_eq!(shown.join(" "), expected, "{command} {names}");
        }
        assert_eq!(run("nobody").exits(2).summary()["error_code"], "partition_not_found");
    }
}

#[test]
fn a_next_command_repeats_the_topic_and_not_its_partitions() {
    let host = crashed();
    let plan = host.run("recover clicks").out;
    let (_, command) = plan
        .lines()
        .filter_map(|line| line.split_once("krescue "))
        .find(|(_, command)| command.contains("--yes"))
        .unwrap();
    assert!(command.contains("recover clicks --"), "{plan}");
    run(host.home(), &command.split(' ').collect::<Vec<_>>()).exits(0);
}

#[test]
fn a_topic_shows_its_segments_only_with_verbose() {
    let host = crashed();
    let has_details = |line| host.run(line).out.contains("clicks-1 in ");
    assert_eq!(["segments clicks", "segments clicks -v"].map(has_details), [false, true]);
}

#[test]
#[ignore = "slow"]
fn each_spelling_makes_the_same_plan() {
    let host = crashed();
    let [first, second] = [0, 1].map(|index| host.log_dirs[index].display().to_string());
    // In this directory, no short name is a path.
    let elsewhere = tempfile::tempdir().unwrap();
    let plan = |line: &str| -> Value {
        let line =
            format!("--log-dirs {first},{second} --kafka-version 4.4.0 --now 2100-01-01T00:00:00Z {line} --json");
        let ran = run(elsewhere.path(), &line.split(' ').collect::<Vec<_>>()).exits(3);
        ["plan", "freed_bytes", "lost_records"].map(|field| ran.summary()[field].clone()).to_vec().into()
    };
    let (to, path) =
        if host.partition("orders-1").starts_with(&first) { ("data2", &second) } else { ("data1", &first) };
    for (typed, plain) in [
        ("truncate orders-1 --delete-from 2,106 --dry-run", "truncate orders-1 --to-offset 2106"),
        ("cleanup clicks --past-retention --quarantine none", "cleanup --past-retention clicks --quarantine none"),
        (
            "cleanup --free 1.5 KiB --on data1 --quarantine none",
            &format!("cleanup --free 1536 --on {first} --quarantine none"),
        ),
        (&format!("move orders-1 --to {to}"), &format!("move orders-1 --to {path}")),
    ] {
        assert_eq!(plan(typed), plan(plain), "{typed}");
    }
}

#[test]
fn the_only_log_dir_needs_no_on() {
    let tree = Tree::t4();
    for amount in ["1KiB", "1%"] {
        let line = format!("--log-dirs d1 cleanup --free {amount} --quarantine none --json");
        let implied = run_line(tree.home(), &line);
        let named = run_line(tree.home(), &format!("{line} --on d1"));
        assert!(!named.kind("freeable").is_empty(), "{}", named.err);
        assert_eq!(implied.kind("freeable"), named.kind("freeable"), "{}", implied.err);
    }
    tree.add_log_dir("d2", 2);
    let error = run_line(tree.home(), "--log-dirs d1,d2 cleanup --free 1KiB").exits(2).err;
    assert!(error.contains("--on"), "{error}");
}

#[test]
fn an_unclear_or_contradictory_line_is_refused() {
    let tree = Tree::t4();
    for (line, cause) in [
        ("truncate t-0 --delete-from 21,06", "21,06"),
        ("truncate t-0 --delete-before 5", "delete-records"),
        ("recover --dry-run --apply", "--dry-run"),
        ("balance --remove-throttle --dry-run", "--dry-run"),
        ("cleanup t --stale-files", "--past-retention"),
        ("--log-dirs a/kafka,b/kafka cleanup --stale-files --on kafka", "several log dirs"),
    ] {
        let error = run_line(tree.home(), line).exits(2).err;
        assert!(error.contains(cause), "{line}: {error}");
    }
}

#[test]
fn a_purge_takes_dry_run_and_apply() {
    let host = crashed();
    host.run("truncate orders-1 --delete-from 2106 --apply --yes-to-all").exits(0);
    let purge = |options| {
        host.run(&format!("quarantine purge --older-than 1d --now 2100-01-01T00:00:00Z --json {options}"))
            .exits(0)
            .lines()
            .len()
    };
    let before = contents(host.home());
    assert_eq!(purge("--dry-run"), 1);
    assert!(contents(host.home()) == before);
    assert_eq!([purge("--apply --yes-to-all"), purge("--dry-run")], [1, 0]);
}

#[test]
fn a_bare_cleanup_lists_for_a_given_time() {
    let listed = crashed().run("cleanup --now 2100-01-01T00:00:00Z").exits(2).err;
    assert!(listed.contains("cleanup --past-retention") && !listed.contains("--apply"), "{listed}");
}
