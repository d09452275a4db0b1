//! `watch` with logs in other layouts, and with input that fits none.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};

use test_support::fake_broker::FakeBroker;
use test_support::program::{RunOutput, run, run_output};

use super::layouts::{
    KAFKA, PREFIXES, STRIMZI, events_of, with_encoding, with_json, with_pattern, with_prefix, with_wrapper,
};
use super::server_log::logs;
use super::{piped, with_open_pipe};

const FROM_PIPE: [&str; 4] = ["watch", "--log", "-", "--json"];

fn rewritten(name: &str, pattern: &str) -> String {
    with_pattern(&events_of(str::from_utf8(&logs()[name]).unwrap()), pattern)
}

/// Returns the output of a watch that must end by itself, although its pipe stays open.
fn refused_on_open_pipe(input: &str) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    let mut child = with_open_pipe(home.path(), &FROM_PIPE, input.as_bytes());
    let _open = child.stdin.take();
    let ran = run_output(child.wait_with_output().unwrap()).exits(2);
    assert_eq!(ran.summary()["error_code"], "file_invalid");
    ran
}

#[test]
fn the_outcome_is_that_of_the_plain_log() {
    let home = tempfile::tempdir().unwrap();
    for (name, exit) in [("4.4.0-clean-boot.log", 0), ("3.9.1-fatal-lost-and-found.log", 1), ("4.4.0-crc-cut.log", 3)] {
        let outcome = |bytes: &[u8]| {
            fs::write(home.path().join("saved"), bytes).unwrap();
            let written = std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_700_000_000);
            fs::File::open(home.path().join("saved")).unwrap().set_modified(written).unwrap();
            let summary = run(home.path(), &["watch", "--log", "saved", "--json"]).exits(exit).summary();
            ["text", "next", "losses"].map(|key| summary[key].clone())
        };
        let plain = outcome(&logs()[name]);
        let events = events_of(str::from_utf8(&logs()[name]).unwrap());
        for bytes in [
            with_encoding(&with_prefix(&with_pattern(&events, STRIMZI), PREFIXES[0]), "utf-16le"),
            with_encoding(&with_wrapper(&with_json(&events, "ecs"), "docker"), "gzip"),
            with_encoding(&with_pattern(&events, "%T %p %m"), "crlf"),
        ] {
            assert_eq!(outcome(&bytes), plain, "{name}");
        }
    }
}

#[test]
fn a_startup_in_an_unknown_layout_is_refused_at_its_first_line() {
    let log = rewritten("4.4.0-clean-boot.log", "%t %m");
    let first: String = log.split_inclusive('\n').take(2).collect();
    let ran = refused_on_open_pipe(&first);
    assert!(ran.err.contains("layout of the log is unknown") && ran.err.contains("Registered"), "{}", ran.err);
}

#[test]
fn endless_other_output_is_refused() {
    assert!(refused_on_open_pipe(&"GET /\n".repeat(2000)).err.contains("first 2000 lines"));
}

#[test]
fn the_mixed_logs_of_two_brokers_are_refused() {
    let log = rewritten("4.4.0-clean-boot.log", KAFKA);
    let first: String = log.split_inclusive('\n').take(2).collect();
    let mixed = with_prefix(&first, "[pod/kafka-0/kafka] ") + &with_prefix(&first, "[pod/kafka-1/kafka] ");
    assert!(refused_on_open_pipe(&mixed).err.contains("kafka-0 and kafka-1"));
}

#[test]
fn the_output_of_a_start_script_gives_a_warning_at_once_and_the_watch_goes_on() {
    let home = tempfile::tempdir().unwrap();
    let mut child = with_open_pipe(home.path(), &FROM_PIPE, b"STRIMZI_BROKER_ID=0\nPreparing truststore\n");
    let mut errors = BufReader::new(child.stderr.take().unwrap());
    let mut warning = String::new();
    errors.read_line(&mut warning).unwrap();
    assert!(warning.contains("fits no layout"), "{warning}");
    let log = rewritten("4.4.0-clean-boot.log", STRIMZI);
    child.stdin.take().unwrap().write_all(log.as_bytes()).unwrap();
    run_output(child.wait_with_output().unwrap()).exits(0);
}

#[test]
fn gzip_data_that_is_cut_off_is_not_a_killed_broker() {
    let home = tempfile::tempdir().unwrap();
    let packed = with_encoding(&rewritten("4.4.0-clean-boot.log", KAFKA), "gzip");
    let ran = piped(home.path(), &FROM_PIPE, &packed[..packed.len() / 3]).exits(2);
    assert!(ran.err.contains("gzip data is incomplete"), "{}", ran.err);
}

#[test]
fn a_log_in_another_compression_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let packed = include_bytes!("../../golden/server-logs/logs.tar.zst");
    fs::write(home.path().join("saved.zst"), packed).unwrap();
    let ran = run(home.path(), &["watch", "--log", "saved.zst"]).exits(2);
    assert!(ran.err.contains("saved.zst") && ran.err.contains("is not text"), "{}", ran.err);
}

#[test]
fn volumes_says_that_it_cannot_use_a_log() {
    let broker = super::crashed_broker();
    broker.write("diary", "Dear diary,\n");
    for (name, cause) in [("diary", "no line has a timestamp"), ("missing", "No such file")] {
        let ran = broker.run(&["volumes", "--log", name]);
        assert!(ran.err.contains(&format!("server log {name}: {cause}")), "{}", ran.err);
    }
}

#[test]
fn a_log_without_a_startup_is_not_a_killed_broker() {
    let home = tempfile::tempdir().unwrap();
    for input in ["", "[2026-11-30 07:51:11,146] INFO Rolled a segment (kafka.log.LocalLog)\n"] {
        let ran = piped(home.path(), &FROM_PIPE, input.as_bytes()).exits(1);
        assert!(ran.err.contains("no line of a startup") && !ran.out.contains("out of memory"), "{ran:?}");
    }
}

#[test]
fn the_end_of_a_pipe_does_not_prove_a_kill() {
    let log = rewritten("3.9.1-clean-boot.log", KAFKA);
    let start: String = log.split_inclusive('\n').take(300).collect();
    let home = tempfile::tempdir().unwrap();
    let ran = piped(home.path(), &FROM_PIPE, start.as_bytes()).exits(1);
    assert!(ran.out.contains("may still be starting"), "{}", ran.out);
}

#[test]
fn the_end_of_a_pipe_does_not_prove_that_the_local_broker_was_killed() {
    let home = tempfile::tempdir().unwrap();
    let [config, dir] = ["server.properties", "data"].map(|name| home.path().join(name));
    fs::create_dir(&dir).unwrap();
    fs::write(&config, format!("node.id=1\nlog.dirs={}\n", dir.display())).unwrap();
    let _broker = FakeBroker::with_override(&config, "node.id=1");
    let watch = |input: &str| {
        let words = ["--config=server.properties", "watch", "--log", "-", "--json"];
        piped(home.path(), &words, input.as_bytes()).exits(1)
    };
    assert_eq!(watch("").summary()["error_code"], "file_invalid");
    let log = rewritten("3.9.1-clean-boot.log", KAFKA);
    let ran = watch(&log.split_inclusive('\n').take(5).collect::<String>());
    assert!(ran.out.contains("may still be starting"), "{}", ran.out);
}
