//! Parses the server logs of real broker startups.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use krescue::testing::observe::server_log::{
    LoggedStartup, LoggedStartups, ServerLogReader, StartupEnd, StartupEvent, TimedEvent,
};
use regex::Regex;
use test_support::golden_archive::unpack;

const PACKED: &[u8] = include_bytes!("../../golden/server-logs/logs.tar.zst");

pub(crate) fn logs() -> &'static BTreeMap<String, Vec<u8>> {
    static LOGS: LazyLock<BTreeMap<String, Vec<u8>>> = LazyLock::new(|| {
        let files = unpack(PACKED).into_iter();
        let logs: BTreeMap<_, _> = files.filter(|(path, _)| path != "./").collect();
        assert_eq!(logs.len(), 87);
        logs
    });
    &LOGS
}

/// Reads `bytes` in pieces of `piece` bytes.
fn events(bytes: &[u8], piece: usize) -> Vec<TimedEvent> {
    let mut reader = ServerLogReader::new();
    let mut events = Vec::new();
    for piece in bytes.chunks(piece) {
        reader.feed(piece, |event| events.push(event));
    }
    reader.finish(|event| events.push(event));
    assert!(!reader.has_only_unparsed_lines());
    events
}

fn boot(bytes: &[u8]) -> LoggedStartup {
    let mut boots = LoggedStartups::default();
    for event in events(bytes, 4096) {
        boots.add_event(event);
    }
    assert_eq!(boots.all().len(), 1);
    boots.last().unwrap().clone()
}

/// Patterns of the broker's lines that report progress or data loss. Each match must become an event of its kind.
const SPELLED: [(&str, &str); 13] = [
    ("loading", r"\] INFO Loading logs from log dirs "),
    ("unclean", r"\] INFO Recovering \d+ logs from .+ since no clean shutdown file was found"),
    ("clean", r"\] INFO Skipping recovery of \d+ logs from .+ since clean shutdown file was found"),
    ("empty", r"\] INFO No logs found to be loaded in "),
    ("segment", r"\] INFO \[LogLoader partition=\S+, dir=.+?\] Recovering unflushed segment \d+\. "),
    ("snapshot", r"\] INFO \[ProducerStateManager partition=\S+\] Wrote producer snapshot at offset \d+ with"),
    ("loaded", r"\] INFO Completed load of Log\(dir="),
    ("failed", r"\] INFO Error while loading logs in .+ in \d+ms \("),
    ("all", r"\] INFO Loaded \d+ logs in \d+ms"),
    ("cut", r"\] WARN \[LogLoader .+\] Corruption found in segment \d+"),
    ("invalid", r"\] WARN Found invalid messages in log segment "),
    ("emptied", r"\] WARN \[LogLoader .+\] Found invalid offset during recovery\."),
    ("started", r"\] INFO \[KafkaRaftServer nodeId=\d+\] Kafka Server started"),
];

fn kind(event: &StartupEvent) -> &'static str {
    match event {
        StartupEvent::LoadingLogs => "loading",
        StartupEvent::DirUnclean { .. } => "unclean",
        StartupEvent::DirClean { .. } => "clean",
        StartupEvent::DirEmpty { .. } => "empty",
        StartupEvent::SegmentBegun { .. } => "segment",
        StartupEvent::SnapshotWritten { .. } => "snapshot",
        StartupEvent::LogLoaded { .. } => "loaded",
        StartupEvent::LogFailed { .. } => "failed",
        StartupEvent::LogsLoaded { .. } => "all",
        StartupEvent::Cut { .. } => "cut",
        StartupEvent::InvalidMessages { .. } => "invalid",
        StartupEvent::EmptyTried { .. } => "emptied",
        StartupEvent::Started => "started",
        _ => "",
    }
}

#[test]
fn every_progress_line_is_parsed() {
    let patterns = SPELLED.map(|(kind, pattern)| (kind, Regex::new(pattern).unwrap()));
    let mut seen = 0;
    for (name, bytes) in logs() {
        let text = String::from_utf8(bytes.clone()).unwrap();
        let mut told: BTreeMap<&str, usize> = BTreeMap::new();
        for event in events(bytes, 4096) {
            *told.entry(kind(&event.event)).or_default() += 1;
        }
        for (kind, pattern) in &patterns {
            let lines = text.lines().filter(|line| pattern.is_match(line)).count();
            let told = told.get(kind).copied().unwrap_or(0);
            assert_eq!(told, lines, "{kind} in {name}");
            seen += lines;
        }
    }
    assert!(seen > 2800, "{seen}");
}

#[test]
fn events_do_not_depend_on_the_chunk_size() {
    let bytes = &logs()["4.4.0-corrupt-boot.log"];
    let whole = events(bytes, usize::MAX);
    assert!(whole.len() > 100);
    for piece in [1, 7, 100, 4095, 65_537] {
        assert_eq!(events(bytes, piece), whole, "pieces of {piece} bytes");
    }
}

#[test]
fn successful_startups_report_their_data_loss() {
    // The damaged set has three losses: two segments deleted after truncations and one checksum mismatch. The other
    // files' names describe theirs.
    let losses = BTreeMap::from([
        ("corrupt-boot", 3),
        ("crc-cut", 2),
        ("dead-cleaner", 1),
        ("all-stray", 6),
        ("stray-topic-id", 1),
    ]);
    let some = [
        "no-inodes",
        "offline-read-only",
        "offline-recovery-point",
        "partition-dir-of-another-user",
        "half-dead-high-watermark-checkpoint",
    ];
    for (name, bytes) in logs() {
        let (version, what) = name.trim_end_matches(".log").split_once('-').unwrap();
        // This file ends before the startup does.
        let goes_on = name == "3.9.1-stray-topic-id.log";
        if what.starts_with("fatal") || what.starts_with("sigterm") || what == "controller-unreachable" {
            continue;
        }
        let boot = boot(bytes);
        if goes_on {
            assert_eq!(boot.end, None);
        } else {
            assert_eq!(boot.end, Some(StartupEnd::Up), "{name}");
            assert_eq!(boot.version.as_deref(), Some(version));
        }
        let lost = boot.losses().count();
        if some.contains(&what) {
            assert!(lost > 0, "{name}");
        } else {
            let expected = losses.get(what).copied().unwrap_or(0);
            assert_eq!(lost, expected, "{name}: {:?}", boot.losses().collect::<Vec<_>>());
        }
        let (done, all) = boot.partitions_done_and_total();
        assert_eq!(done, all, "{name}");
        assert!(boot.recovering.is_empty(), "{name}");
    }
}

#[test]
fn failed_startups_report_their_cause() {
    for (what, cause) in [
        ("cluster-id", "Invalid cluster.id in: /var/lib/kafka/data2/meta.properties"),
        ("disk-full", "InternalError: a fault occurred in a recent unsafe memory access"),
        ("duplicate-directory-id", "Duplicate directory ID"),
        ("duplicate-partition", "Duplicate log directories for t1-0"),
        ("leader-epoch-number", "NumberFormatException: For input string: \"x\""),
        ("lock-held", "Failed to acquire lock on file .lock in /var/lib/kafka/data2"),
        ("lost-and-found", "'lost+found' is not in the form of topic-partition"),
        ("meta-missing", "No `meta.properties` found in /var/lib/kafka/data2"),
        ("meta-version", "Unknown meta.properties version number 2"),
        ("node-id", "Stored node id 7 doesn't match previous node id 1"),
        ("offset-overflow", "Split operation is only permitted for segments with overflow"),
        ("oom", "OutOfMemoryError"),
        ("partition-metadata-empty", "because \"this.text\" is null"),
        ("port-in-use", "Address already in use"),
        ("quorum-state", "Error while reading the Quorum status from the file"),
    ] {
        for version in ["3.9.1", "4.4.0"] {
            let name = format!("{version}-fatal-{what}.log");
            let Some(StartupEnd::Died { cause: told }) = boot(&logs()[&name]).end else {
                panic!("{name} did not die");
            };
            assert!(told.contains(cause), "{name}: {told}");
        }
    }
    for version in ["3.9.1", "4.4.0"] {
        let boot = boot(&logs()[&format!("{version}-controller-unreachable.log")]);
        let cause = "Shutting down because we were unable to register with the controller quorum.";
        assert_eq!(boot.end, Some(StartupEnd::Died { cause: cause.to_owned() }));
    }
}

#[test]
fn a_signal_during_recovery_ends_the_startup() {
    for version in ["3.9.1", "4.4.0"] {
        let boot = boot(&logs()[&format!("{version}-sigterm-during-recovery.log")]);
        let signal = "SIGTERM".to_owned();
        assert_eq!(boot.end, Some(StartupEnd::Stopped { signal }));
        assert_eq!(boot.partitions_done_and_total(), (0, 4));
        assert_eq!(boot.recovering.len(), 1, "one thread was in the middle of a log");
    }
}

#[test]
fn interrupted_startups_are_counted() {
    let once = &logs()["4.4.0-crash-boot-1-thread.log"];
    let half = &once[..once.len() / 2];
    let mut boots = LoggedStartups::default();
    let mut reader = ServerLogReader::new();
    for bytes in [half, half, once] {
        // A killed process leaves its last line unterminated.
        reader.feed(bytes, |event| boots.add_event(event));
        reader.feed(b"\n", |event| boots.add_event(event));
    }
    let ends: Vec<_> = boots.all().iter().map(|boot| boot.end.clone()).collect();
    assert_eq!(ends, [Some(StartupEnd::Killed), Some(StartupEnd::Killed), Some(StartupEnd::Up)]);
}

#[test]
#[ignore = "slow"]
fn unrelated_output_and_endless_lines_are_not_a_startup() {
    let mut reader = ServerLogReader::new();
    let mut told = 0;
    let noise: Vec<u8> = (0..3_000_000_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    reader.feed(&noise, |_| told += 1);
    reader.feed(&vec![b'x'; 100 << 20], |_| told += 1);
    reader.feed(b"\nApr  1 00:00:00 host sshd[1]: Accepted publickey\n", |_| told += 1);
    reader.finish(|_| told += 1);
    assert_eq!(told, 0);
    assert!(reader.has_only_unparsed_lines());
    assert!(reader.partly_parsed_count() >= 1);
}

#[test]
fn fatal_errors_minutes_apart_belong_to_two_processes() {
    let mut reader = ServerLogReader::new();
    let mut boots = LoggedStartups::default();
    for time in ["11:19:01", "11:19:02", "11:21:03"] {
        let line = format!(
            "2026-12-30T{time}.127201755Z LogDirFailureHandler ERROR Shutdown broker because all log dirs in /k have failed\n"
        );
        reader.feed(line.as_bytes(), |event| boots.add_event(event));
    }
    reader.finish(|event| boots.add_event(event));
    assert_eq!(boots.all().len(), 2);
}

#[test]
fn a_new_replica_is_an_empty_copy_only_after_a_log_dir_has_failed() {
    let created = b"[2026-12-30 11:31:42,080] ERROR [Broker id=2] Expected partition reassigned-0 with topic id \
        ed4QN0SnQkWp1JAun2k7lg to exist, but it was missing. Creating... (state.change.logger)\n";
    for (name, added) in [("4.4.0-stray-topic-id.log", 0), ("3.9.1-offline-recovery-point.log", 1)] {
        let log = logs()[name].as_slice();
        let after = boot(&[log, created.as_slice()].concat());
        assert_eq!(after.problems.len(), boot(log).problems.len() + added, "{name}");
    }
}
