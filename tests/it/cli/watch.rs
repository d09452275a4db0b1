//! `watch` and `replay` on server logs of real brokers.

use std::fs;
use std::io::{BufRead as _, Read as _, Write as _};
use std::process::Stdio;

use test_support::fake_broker::FakeBroker;
use test_support::fixture::Tree;
use test_support::lock::hold_lock;
use test_support::program::{RunOutput, program, run, run_output as finished};
use test_support::sweep;

use crate::input::server_log::logs;

fn watch(name: &str, arguments: &[&str]) -> RunOutput {
    let tmp = tempfile::tempdir().unwrap();
    let file = tmp.path().join("server.log");
    fs::write(&file, &logs()[&format!("{name}.log")]).unwrap();
    let mut words = vec!["watch", "--log", "server.log"];
    words.extend(arguments);
    run(tmp.path(), &words)
}

#[test]
fn the_exit_code_distinguishes_up_failed_and_up_with_a_loss() {
    for (name, exit) in [
        ("4.4.0-crash-boot-1-thread", 0),
        ("3.7.2-clean-boot", 0),
        ("4.4.0-corrupt-boot", 3),
        ("3.9.1-offline-read-only", 3),
        ("4.4.0-fatal-lock-held", 1),
        ("3.9.1-sigterm-during-recovery", 1),
        ("4.4.0-fatal-emfile500", 1),
    ] {
        let ran = watch(name, &[]);
        assert_eq!(ran.exit, exit, "{name}: {}{}", ran.out, ran.err);
    }
}

#[test]
fn a_loss_is_a_finding_with_its_partition() {
    let ran = watch("4.4.0-corrupt-boot", &["--json"]);
    let deleted: Vec<_> = ran.kind("finding").into_iter().filter(|line| line["code"] == "segments_deleted").collect();
    assert_eq!(deleted.len(), 2);
    assert_eq!(deleted[0]["severity"], "loss");
    assert_eq!(deleted[0]["dir"], "/var/lib/kafka/data2");
    assert_eq!(deleted[0]["partition"], "orders-6");
    let last = ran.kind("progress").pop().unwrap();
    assert_eq!((&last["logs_done"], &last["logs_total"]), (&22.into(), &22.into()));
    assert_eq!(last["bytes_total"], serde_json::Value::Null, "no log dir is known");
    assert_eq!(ran.summary()["exit"], 3);
    assert_eq!(ran.summary()["losses"], 3);
}

#[test]
fn startups_in_rotated_log_files_count() {
    let tmp = tempfile::tempdir().unwrap();
    let killed = &logs()["3.9.1-sigterm-during-recovery.log"];
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(killed).unwrap();
    let begin = std::time::SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(1_700_000_000);
    for (hour, name, bytes) in [
        (0, "server.log.2026-11-30-07.gz", packed.finish().unwrap()),
        (1, "server.log.2026-11-30-08", killed.clone()),
        (2, "server.log", logs()["3.9.1-crash-boot-1-thread.log"].clone()),
    ] {
        let path = tmp.path().join(name);
        fs::write(&path, bytes).unwrap();
        let written = begin + std::time::Duration::from_secs(hour * 3600);
        fs::File::options().write(true).open(&path).unwrap().set_modified(written).unwrap();
    }
    let ran = run(tmp.path(), &["watch", "--log", "server.log", "--json"]).exits(0);
    let last = ran.kind("progress").pop().unwrap();
    assert_eq!(last["failed_boots"], 2);
    // Each got the signal at the same age: that is a probe's pattern.
    let could = last["could_end_it"].to_string();
    assert!(could.contains("2 earlier startups got SIGTERM"), "{could}");
    // A single gzipped file can be watched too.
    let name = "server.log.2026-11-30-07.gz";
    run(tmp.path(), &["watch", "--log", name]).exits(1);
}

#[test]
fn a_failure_is_followed_by_the_preflight_problems() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    fs::create_dir(tree.path("d2/lost+found")).unwrap();
    let reported = logs()["4.4.0-fatal-lost-and-found.log"].clone();
    let reported = String::from_utf8(reported).unwrap();
    let mut of_here = reported.clone();
    for (theirs, ours) in [("data1", "d1"), ("data2", "d2")] {
        let ours = tree.path(ours).canonicalize().unwrap();
        of_here = of_here.replace(&format!("/var/lib/kafka/{theirs}"), ours.to_str().unwrap());
    }
    fs::write(tree.path("ours.log"), of_here).unwrap();
    fs::write(tree.path("theirs.log"), reported).unwrap();
    let watch = |log: &str| {
        let words = ["--log-dirs", "d1,d2", "watch", "--log", log, "--json"];
        run(&tree.path("."), &words).exits(1)
    };
    let found = watch("ours.log").kind("finding");
    let named: Vec<_> = found.iter().filter(|line| line["rule"] == "dir_names").collect();
    assert_eq!(named.len(), 1, "{found:#?}");
    assert_eq!(named[0]["file"], "lost+found");
    // The log of another broker does not trigger a check of these files.
    let found = watch("theirs.log").kind("finding");
    assert!(found.iter().all(|line| line["rule"].is_null()), "{found:#?}");
}

#[test]
fn a_failure_on_a_held_lock_names_the_process() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    let reported = String::from_utf8(logs()["4.4.0-fatal-lock-held.log"].clone()).unwrap();
    let ours = tree.path("d2").canonicalize().unwrap();
    let of_here = reported.replace("/var/lib/kafka/data2", ours.to_str().unwrap());
    fs::write(tree.path("server.log"), of_here).unwrap();
    let _lock = hold_lock(&tree.path("d2"));
    let words = ["--log-dirs", "d1,d2", "watch", "--log", "server.log", "--json"];
    let found = run(&tree.path("."), &words).exits(1).kind("finding");
    let lock = found.iter().find(|line| line["rule"] == "lock").unwrap();
    let me = format!("process {}", std::process::id());
    assert!(lock["text"].as_str().unwrap().contains(&me), "{lock}");
}

#[test]
fn a_failure_is_reported_with_its_cause() {
    let summary = watch("3.9.1-fatal-port-in-use", &["--json"]).summary();
    assert_eq!(summary["outcome"], "failed");
    assert!(summary["text"].to_string().contains("Address already in use"), "{summary}");
}

/// Replaces the wall-clock time at the start of a line, and drops the repeats that depend on timing.
fn without_times(text: &str) -> String {
    let has_time = |line: &str| line.as_bytes().get(2) == Some(&b':');
    let line = |line: &str| {
        if has_time(line) { format!("HH:MM:SS{}", &line[8..]) } else { line.to_owned() }
    };
    let mut lines: Vec<String> = text.lines().map(line).collect();
    lines.dedup();
    lines.join("\n")
}

#[test]
fn the_text_of_watch_matches_its_snapshots() {
    for (name, log) in [
        ("up", "3.7.2-clean-boot"),
        ("loss", "4.4.0-corrupt-boot"),
        ("failed", "3.9.1-fatal-port-in-use"),
        ("stopped", "3.9.1-sigterm-during-recovery"),
    ] {
        let text = without_times(&watch(log, &[]).out);
        super::assert_snapshot(&format!("cli-watch-{name}"), &text);
    }
}

#[test]
fn the_text_of_replay_matches_its_snapshot() {
    let tmp = tempfile::tempdir().unwrap();
    let mut file = fs::File::create(tmp.path().join("r.jsonl")).unwrap();
    std::io::copy(&mut krescue::testing::demo::startup_recording(), &mut file).unwrap();
    let output = program(tmp.path()).env("TZ", "UTC").args(["replay", "r.jsonl"]).output();
    super::assert_snapshot("cli-replay", &finished(output.unwrap()).exits(0).out);
}

/// Returns the names of the saved logs of failed startups.
fn failures() -> Vec<String> {
    let names = logs().keys().filter_map(|name| name.strip_suffix(".log"));
    let died = |name: &&str| name.contains("-fatal-") || name.ends_with("controller-unreachable");
    names.filter(died).map(str::to_owned).collect()
}

#[test]
#[ignore = "slow"]
fn every_failure_has_a_remedy() {
    let words = [
        ("disk-full", "a volume is full"),
        ("oom", "raise the heap"),
        ("mmap", "vm.max_map_count"),
        ("emfile500", "LimitNOFILE="),
        ("lock-held", "another process"),
        ("partition-metadata-empty", "partition.metadata"),
        ("leader-epoch-number", "checkpoint"),
        ("lost-and-found", "lost+found"),
        ("duplicate-partition", "two log dirs"),
        ("controller-unreachable", "no controller"),
    ];
    let deaths = failures();
    assert!(deaths.len() > 30, "{deaths:?}");
    for name in deaths {
        let ran = watch(&name, &["--json"]).exits(1);
        let end = ran.summary();
        let next = end["next"].as_str().unwrap_or_default();
        assert!(!next.is_empty(), "{name}: {end}");
        for (_, word) in words.iter().filter(|(what, _)| name.ends_with(what)) {
            assert!(next.contains(word), "{name}: {next}");
        }
    }
}

#[test]
fn the_line_prefixes_of_log_collectors_are_ignored() {
    let prefixes = [
        "Nov 30 07:51:11 kafka-07 kafka-server-start.sh[811]: ",
        "kafka-1  | ",
        "2026-11-30T07:51:11.146229301Z ",
        "2026-11-30T07:51:11.146229301Z stdout F ",
    ];
    let tmp = tempfile::tempdir().unwrap();
    let mut names = failures();
    names.retain(|name| name.starts_with("4.4.0"));
    names.push("4.4.0-crc-cut".to_owned());
    for name in sweep::slice(names, 6) {
        let plain = watch(&name, &["--json"]);
        let text = String::from_utf8(logs()[&format!("{name}.log")].clone()).unwrap();
        for prefix in prefixes {
            let lines: Vec<String> = text.lines().map(|line| format!("{prefix}{line}\n")).collect();
            fs::write(tmp.path().join("server.log"), lines.concat()).unwrap();
            let ran = run(tmp.path(), &["watch", "--log", "server.log", "--json"]).exits(plain.exit);
            let reported = |ran: &RunOutput| {
                let end = ran.summary();
                let of = |key: &str| end[key].to_string();
                [of("text"), of("next"), of("losses")]
            };
            assert_eq!(reported(&ran), reported(&plain), "{name} with {prefix}");
        }
    }
}

#[test]
fn a_segment_is_lost_only_where_it_was_emptied() {
    // Kafka logged that it would empty 7 and 3 segments, but it truncated only one of them at its base offset.
    for (name, losses) in [("4.4.0-fatal-mmap", 0), ("4.4.0-fatal-emfile500", 1)] {
        let ran = watch(name, &["--json"]).exits(1);
        assert_eq!(ran.summary()["losses"], losses, "{name}");
    }
}

#[test]
fn what_is_lost_right_after_the_start_counts() {
    let log = &logs()["4.4.0-half-dead-high-watermark-checkpoint.log"];
    let text = String::from_utf8(log.clone()).unwrap();
    let started = text.find("Kafka Server started").unwrap();
    let cut = started + text[started..].find('\n').unwrap() + 1;
    let home = tempfile::tempdir().unwrap();
    let mut child = program(home.path())
        .args(["watch", "--log", "-", "--json"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(&text.as_bytes()[..cut]).unwrap();
    input.flush().unwrap();
    let mut lines = std::io::BufReader::new(child.stdout.take().unwrap()).lines();
    // The broker is up by now, and its log continues.
    let ended = lines.any(|line| line.unwrap().contains("\"phase\":\"ended\""));
    assert!(ended);
    input.write_all(&text.as_bytes()[cut..]).unwrap();
    input.flush().unwrap();
    let rest: Vec<String> = lines.map(Result::unwrap).collect();
    let lost = rest.iter().any(|line| line.contains("metadata_not_applied"));
    assert!(lost, "{rest:#?}");
    assert_eq!(child.wait().unwrap().code(), Some(3));
}

#[test]
fn the_standard_input_is_watched_to_its_end() {
    let home = tempfile::tempdir().unwrap();
    let mut child = program(home.path())
        .args(["watch", "--log", "-", "--json"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let log = &logs()["3.9.1-crash-boot-1-thread.log"];
    let mut input = child.stdin.take().unwrap();
    // The watch ends once the broker is up, although the log continues.
    let _ = input.write_all(log);
    let output = child.wait_with_output().unwrap();
    drop(input);
    assert_eq!(finished(output).exits(0).summary()["outcome"], "up");
}

/// Writes a line of a broker's log with the present time.
pub(crate) fn say(log: &fs::File, text: &str) {
    say_as(log, "INFO", text);
}

pub(crate) fn say_as(mut log: &fs::File, level: &str, text: &str) {
    let now = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let now = now.strftime("%Y-%m-%d %H:%M:%S,%3f");
    writeln!(log, "[{now}] {level} {text}").unwrap();
}

pub(crate) const BEGUN: [&str; 3] = [
    "Registered kafka:type=kafka.Log4jController MBean (kafka.utils.Log4jControllerRegistration$)",
    "Loading logs from log dirs ArrayBuffer(/data) (kafka.log.LogManager)",
    "Recovering 9 logs from /data since no clean shutdown file was found (kafka.log.LogManager)",
];
pub(crate) const STARTED: &str = "[KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)";

const NONE_LOADED: &str = r#""logs_done":0,"logs_total":9"#;

#[test]
#[ignore = "slow"]
fn a_growing_log_is_watched_without_a_process() {
    let tmp = tempfile::tempdir().unwrap();
    let path = tmp.path().join("server.log");
    let log = fs::File::create(&path).unwrap();
    for line in BEGUN {
        say(&log, line);
    }
    // This looks like the log of another user's process that has been quiet for a while.
    let quiet = log.metadata().unwrap().modified().unwrap() - std::time::Duration::from_secs(20);
    log.set_modified(quiet).unwrap();
    let mut child =
        program(tmp.path()).args(["watch", "--log", "server.log", "--json"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = std::io::BufReader::new(child.stdout.take().unwrap()).lines();
    let mut wait_for = |what: &str| {
        let mut reported = lines.by_ref().map(Result::unwrap);
        assert!(reported.any(|line| line.contains(what)), "it ended without: {what}");
    };
    wait_for("the log is quiet and no process is seen writing it");
    wait_for(NONE_LOADED);
    wait_for(NONE_LOADED);
    fs::rename(&path, tmp.path().join("server.log.2026-12-01-07")).unwrap();
    let log = fs::File::create(&path).unwrap();
    say(
        &log,
        "Completed load of Log(dir=/data/t-0, topicId=yfNGtVMURdq3XsgDPNkbNA, topic=t, partition=0, highWatermark=0, \
         lastStableOffset=0, logStartOffset=0, logEndOffset=7) with 1 segments, local-log-start-offset 0 and log-end-offset 7 \
         in 12ms (1/9 completed in /data) (kafka.log.LogManager)",
    );
    wait_for(r#""turned":1"#);
    wait_for(r#""logs_done":1,"logs_total":9"#);
    say(&log, STARTED);
    wait_for(r#""outcome":"up""#);
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn watching_a_local_log_ends_when_the_locks_are_released() {
    let tree = Tree::t4();
    let dir = tree.path("d1").canonicalize().unwrap();
    let log = fs::File::create(tree.path("broker.log")).unwrap();
    for line in BEGUN {
        say(&log, &line.replace("/data", dir.to_str().unwrap()));
    }
    let lock = hold_lock(&tree.path("d1"));
    let mut child = program(&tree.path("."))
        .arg("--log-dirs")
        .arg(&dir)
        .args(["watch", "--json", "--log"])
        .arg(tree.path("broker.log"))
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = std::io::BufReader::new(child.stdout.take().unwrap()).lines();
    for _ in 0..2 {
        let mut reported = lines.by_ref().map(Result::unwrap);
        assert!(reported.any(|line| line.contains(NONE_LOADED)));
    }
    drop(lock);
    let last = lines.map(Result::unwrap).last().unwrap();
    assert!(last.contains(r#""outcome":"killed""#) && last.contains("locks"), "{last}");
    assert_eq!(child.wait().unwrap().code(), Some(1));
}

#[test]
fn an_old_incomplete_log_means_that_the_broker_was_killed() {
    let tmp = tempfile::tempdir().unwrap();
    let path = tmp.path().join("server.log");
    let log = fs::File::create(&path).unwrap();
    for line in BEGUN {
        say(&log, line);
    }
    let old = log.metadata().unwrap().modified().unwrap() - std::time::Duration::from_hours(1);
    log.set_modified(old).unwrap();
    let ran = run(tmp.path(), &["watch", "--log", "server.log", "--json"]);
    let summary = ran.exits(1).summary();
    assert_eq!(summary["outcome"], "killed");
    assert!(summary["text"].to_string().contains("log file alone"), "{summary}");
}

#[test]
fn a_file_that_is_not_a_server_log_is_a_usage_error() {
    let tmp = tempfile::tempdir().unwrap();
    fs::write(tmp.path().join("x"), "Dear diary,\n\nno.\n").unwrap();
    let ran = run(tmp.path(), &["watch", "--log", "x"]);
    assert_eq!(ran.exit, 2, "1 would say that the broker died");
    assert!(ran.err.contains("--log FILE"), "{}", ran.err);
    let ran = run(tmp.path(), &["watch", "--log", "missing"]);
    assert_eq!(ran.exit, 2);
    assert!(ran.err.contains("missing") && ran.err.contains("--log FILE"), "{}", ran.err);
}

#[test]
fn only_the_losses_of_the_last_startup_are_reported() {
    let tmp = tempfile::tempdir().unwrap();
    let log = [logs()["4.4.0-fatal-duplicate-partition.log"].as_slice(), logs()["4.4.0-corrupt-boot.log"].as_slice()];
    fs::write(tmp.path().join("server.log"), log.concat()).unwrap();
    let ran = run(tmp.path(), &["watch", "--log", "server.log", "--json"]).exits(3);
    let mut losses = ran.kind("finding");
    losses.retain(|line| line["severity"] == "loss");
    assert_eq!(losses.len(), 3, "{}", ran.out);
    assert_eq!(ran.summary()["losses"], 3);
}

#[test]
fn a_recorded_watch_can_be_replayed() {
    let tmp = tempfile::tempdir().unwrap();
    let log = &logs()["4.4.0-corrupt-boot.log"];
    fs::write(tmp.path().join("server.log"), log).unwrap();
    let record = ["watch", "--log", "server.log", "--record", "r.jsonl"];
    run(tmp.path(), &record).exits(3);
    let again = run(tmp.path(), &["replay", "r.jsonl"]).exits(0);
    let losses = again.out.lines().filter(|line| line.starts_with("DATA LOSS"));
    assert_eq!(losses.count(), 3, "{}", again.out);
    assert!(again.out.contains("Result: The broker is up."), "{}", again.out);
    // A recording is never overwritten, and a server log is not a recording.
    let ran = run(tmp.path(), &record).exits(2);
    assert!(ran.err.contains("r.jsonl"), "{}", ran.err);
    let ran = run(tmp.path(), &["replay", "server.log"]).exits(2);
    assert!(ran.err.contains("server.log, line 1"), "{}", ran.err);
    // The last line may be incomplete if the recorder was killed.
    let bytes = fs::read(tmp.path().join("r.jsonl")).unwrap();
    fs::write(tmp.path().join("torn.jsonl"), &bytes[..bytes.len() - 9]).unwrap();
    let torn = run(tmp.path(), &["replay", "torn.jsonl"]).exits(0);
    assert!(torn.out.lines().last().unwrap().contains("incomplete"), "{}", torn.out);
    let ran = run(tmp.path(), &["status", "--record", "x"]).exits(2);
    assert!(ran.err.contains("--record"), "{}", ran.err);
}

#[test]
fn a_recorded_cluster_is_replayed_as_text() {
    let tmp = tempfile::tempdir().unwrap();
    let mut recording = String::new();
    krescue::testing::demo::cluster_recording().read_to_string(&mut recording).unwrap();
    // Kinds of facts from a newer krescue are skipped and counted.
    let later = "{\"at\":1796101499000,\"weather\":{\"rain\":true}}\n";
    let (head, rest) = recording.split_once('\n').unwrap();
    let text = format!("{head}\n{later}{rest}");
    fs::write(tmp.path().join("r.jsonl"), text).unwrap();
    let reported = run(tmp.path(), &["replay", "r.jsonl"]).exits(0).out;
    let mut from = 0;
    for next in [
        "Broker 3, Kafka 4.4.0",
        "3 brokers",
        "all in sync",
        "does not answer",
        "At startup this broker will truncate",
        "not in sync (~",
        "all in sync",
        "Skipped 1 entry",
    ] {
        let at = reported[from..].find(next);
        from += at.unwrap_or_else(|| panic!("no {next:?} after {from} in {reported}"));
    }
}

#[test]
fn consecutive_failed_startups_are_a_crash_loop() {
    let tmp = tempfile::tempdir().unwrap();
    let once = &logs()["4.4.0-crash-boot-1-thread.log"];
    let half = &once[..once.len() / 2];
    let log = [half, b"\n", half, b"\n", once.as_slice()].concat();
    fs::write(tmp.path().join("server.log"), log).unwrap();
    let ran = run(tmp.path(), &["watch", "--log", "server.log", "--json"]).exits(0);
    let last = ran.kind("progress").pop().unwrap();
    assert_eq!(last["failed_boots"], 2);
    let reported = last["crash_loop"].as_str().unwrap();
    assert!(
        reported.starts_with("CRASH LOOP: 2 failed startups") && reported.contains("each killed at about"),
        "{reported}"
    );
}

/// Reads up to 60 lines until one contains `what`.
#[track_caller]
fn line_with(lines: &mut impl Iterator<Item = std::io::Result<String>>, what: &str) -> String {
    let mut before = Vec::new();
    for line in lines.take(60).map(Result::unwrap) {
        if line.contains(what) {
            return line;
        }
        before.push(line);
    }
    panic!("no {what} in {before:#?}");
}

#[test]
fn a_piped_log_predicts_the_kill_and_the_limit_to_raise() {
    let tmp = tempfile::tempdir().unwrap();
    let mut child = program(tmp.path())
        .env("TZ", "UTC")
        .args(["--log-dirs", "none", "watch", "--log", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let now = jiff::Timestamp::now();
    let at = |minutes| now + jiff::SignedDuration::from_mins(minutes);
    let mut input = child.stdin.take().unwrap();
    let mut write = |lines: &[(i64, &str)]| {
        // The pod's clock is two hours ahead.
        let time = |minutes: i64| at(minutes + 120).strftime("%Y-%m-%d %H:%M:%S,%3f");
        let lines: Vec<String> =
            lines.iter().map(|(minutes, text)| format!("[{}] INFO {text}\n", time(*minutes))).collect();
        input.write_all(lines.concat().as_bytes()).unwrap();
    };
    let mut lines = std::io::BufReader::new(child.stdout.take().unwrap()).lines();
    write(&[(-12, BEGUN[0]), (-2, "Terminating process due to signal SIGTERM (x)")]);
    line_with(&mut lines, "ended");
    write(&BEGUN.map(|text| (-1, text)));
    let reported = line_with(&mut lines, "may be killed");
    let when = format!("at {}", at(9).strftime("%H:%M:%S"));
    for what in [when.as_str(), "after about 10 min", "startupProbe", "20 min"] {
        assert!(reported.contains(what), "{what}: {reported}");
    }
    drop(input);
    assert_eq!(child.wait().unwrap().code(), Some(1));
}

#[test]
fn the_first_retention_pass_is_forecast_while_loading() {
    let tmp = tempfile::tempdir().unwrap();
    super::preflight_stop::broker(tmp.path(), "");
    let log = fs::File::create(tmp.path().join("server.log")).unwrap();
    let broker = FakeBroker::writing(&tmp.path().join("server.properties"), log.try_clone().unwrap());
    say(&log, BEGUN[0]);
    let mut child = program(tmp.path())
        .args(["--config", "server.properties", "--now", "4000000000000", "watch"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = std::io::BufReader::new(child.stdout.take().unwrap()).lines();
    let reported = line_with(&mut lines, "30 s after the partitions are loaded, retention deletes");
    assert!(reported.contains("orders"), "{reported}");
    drop(broker);
    assert_eq!(child.wait().unwrap().code(), Some(1));
}
