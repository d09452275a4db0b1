//! The text output of the `mirror` commands, on two real clusters whose source was killed.

use std::path::Path;

use test_support::program::{RunOutput, run, run_output};
use test_support::{BINARY, test_host};

const FLOW: &str = "primary->secondary";
/// The time at which the source cluster was killed.
const NOW: &str = "1796079275020";
const PRIMARY: [&str; 2] = ["--cluster", "primary=primary/data1,primary/data2"];
const SECONDARY: [&str; 2] = ["--cluster", "secondary=secondary/data1,secondary/data2"];

fn clusters() -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/mirror");
    let packed = std::fs::read(golden.join("source-killed-4.3.1.tar.zst")).unwrap();
    krescue::testing::disk::unpack(&packed, home.path()).unwrap();
    home
}

fn mirror(home: &Path, words: &[&str]) -> RunOutput {
    let options = ["--now", NOW, "--mm2", "mm2.properties"];
    run(home, &[&["mirror"], words, &options, &PRIMARY, &SECONDARY].concat())
}

fn assert_snapshot(name: &str, text: &str) {
    insta::with_settings!({ snapshot_path => "../../snapshots", prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!(format!("cli-mirror-{name}"), text);
    });
}

#[test]
fn each_command_matches_its_snapshot() {
    let home = clusters();
    let groups = ["--group", "everything", "--group", "back-compacted-0"];
    let failover = [&["failover", FLOW, "--csv", "offsets"][..], &groups].concat();
    for (name, words, exit) in [
        ("flows", &["flows"][..], 0),
        ("flows-partitions", &["flows", "--partitions"], 0),
        ("translate", &["translate", "everything"], 0),
        ("translate-too-old", &["translate", "g-compacted-0-0"], 0),
        ("translate-excluded", &["translate", "console-consumer-1"], 3),
        ("failover", &failover[..], 3),
        ("lint", &["lint"], 3),
        ("promote", &["promote", FLOW], 0),
    ] {
        assert_snapshot(name, &mirror(home.path(), words).exits(exit).out);
    }
}

#[test]
fn a_failover_without_the_source_does_not_claim_that_nothing_is_lost() {
    let home = clusters();
    let words = ["mirror", "failover", FLOW, "--group", "everything", "--now", NOW];
    let ran = run(home.path(), &[&words[..], &SECONDARY].concat()).exits(0);
    assert_snapshot("failover-target-only", &ran.out);
}

#[test]
fn usage_errors_match_their_snapshot() {
    let home = clusters();
    let home = home.path();
    let errors = [
        run(home, &["mirror", "flows"]),
        mirror(home, &["flows", "--cluster", "Primary=primary/data1"]),
        mirror(home, &["failover", "a->b"]),
        mirror(home, &["failover", FLOW, "--group", "typo"]),
        mirror(home, &["failover", FLOW, "--restore"]),
    ];
    assert_snapshot("errors", &errors.map(|ran| ran.exits(2).err).join("\n"));
}

#[test]
fn sources_are_shown_with_verbose_or_when_they_are_old() {
    let home = clusters();
    let home = home.path();
    let has_sources = |ran: RunOutput| ran.out.contains("(broker 1)");
    assert!(!has_sources(mirror(home, &["flows"])));
    assert!(has_sources(mirror(home, &["flows", "--verbose"])));
    std::fs::write(home.join("facts.json"), mirror(home, &["facts"]).exits(0).out).unwrap();
    let at = |now: &str| run(home, &["mirror", "flows", "--now", now, "--facts", "facts.json"]);
    assert!(!has_sources(at(NOW)));
    assert!(has_sources(at("1796089275020")));
}

#[test]
fn the_suggested_command_can_be_pasted_into_a_shell() {
    let home = clusters();
    let home = home.path();
    std::fs::rename(home.join("mm2.properties"), home.join("it's mm2")).unwrap();
    let words = ["mirror", "failover", FLOW, "--group", "everything", "--mm2", "it's mm2"];
    let out = run(home, &[&words[..], &PRIMARY, &SECONDARY].concat()).exits(0).out;
    let bin = Path::new(BINARY).parent().unwrap();
    let output =
        test_host::command("/bin/sh", home).args(["-c", out.lines().last().unwrap()]).env("PATH", bin).output();
    run_output(output.unwrap()).exits(0);
    let csv = std::fs::read_to_string(home.join("offsets/everything.csv")).unwrap();
    assert_eq!(csv.lines().count(), 4);
}
