//! `--topic-config` with the output of Kafka's tools.

use std::collections::BTreeMap;
use std::fs;

use krescue::testing::settings::{Overrides, parse_topic_config};
use proptest::prelude::*;

use super::layouts::{ENCODINGS, with_encoding, with_prefix};
use super::{crashed_broker, piped};

const FILES: [&str; 10] = [
    "2.8.2-topics",
    "2.8.2-configs",
    "2.8.2-configs-all",
    "3.7.2-topics",
    "3.7.2-configs",
    "4.0.2-topics",
    "4.0.2-configs",
    "4.4.0-topics",
    "4.4.0-configs",
    "4.4.0-configs-all",
];

const NOISE: [&str; 10] = [
    "Defaulted container \"kafka\" out of: kafka, kafka-init (init)",
    "Picked up JAVA_TOOL_OPTIONS: -Dfile.encoding=UTF-8",
    "SLF4J: Class path contains multiple SLF4J bindings.",
    "OpenJDK 64-Bit Server VM warning: If the number of processors is expected to increase, use -XX:ParallelGCThreads=N",
    "[0.002s][warning][perf,memops] Cannot use file /tmp/hsperfdata_kafka/7 because it is locked (errno = 11)",
    "[2026-11-30 07:51:11,146] WARN [AdminClient clientId=adminclient-1] Connection to node -1 could not be established.",
    "2026-11-30T07:51:11.146229Z main ERROR Reconfiguration failed: No configuration found for '5a07e868' at 'null'",
    "\tat org.apache.kafka.clients.NetworkClient.initiateConnect(NetworkClient.java:990)",
    "$ bin/kafka-configs.sh --bootstrap-server localhost:9092 --describe --entity-type topics",
    "Connection to kafka-1 closed.",
];

fn file(name: &str) -> String {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/topic-config");
    fs::read_to_string(format!("{dir}/{name}.txt")).unwrap()
}

/// Returns the overrides that the topics of a file were created with.
fn created(name: &str) -> BTreeMap<String, Overrides> {
    let orders = [
        ("retention.ms", "2592000000"),
        ("cleanup.policy", "compact,delete"),
        ("leader.replication.throttled.replicas", "0:1,1:1"),
    ];
    let orders = orders.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let mut topics = BTreeMap::from([("orders".to_owned(), orders.into())]);
    if !name.ends_with("all") {
        topics.insert("plain.v-1".to_owned(), Overrides::new());
    }
    topics
}

#[test]
fn the_output_of_every_release_is_read() {
    for name in FILES {
        assert_eq!(parse_topic_config(file(name).as_bytes()), Ok(created(name)), "{name}");
    }
}

#[test]
fn the_output_of_a_failed_command_is_refused() {
    for error in [
        "Error while executing config command with args '--describe --entity-type topics'",
        "command terminated with exit code 137",
    ] {
        let text = format!("Dynamic configs for topic orders are:\n{error}\n");
        let (line, cause) = parse_topic_config(text.as_bytes()).unwrap_err();
        assert_eq!(line, 2, "{cause}");
    }
}

#[test]
fn skipped_lines_are_noted_and_raise_no_alarm() {
    let broker = crashed_broker();
    broker.write("topics", format!("{}\n{}", NOISE[0], file("4.4.0-configs")));
    let ran = broker.run(&["--topic-config", "topics", "segments", "orders-0", "--json"]).exits(0);
    assert_eq!(ran.kind("retention")[0]["retention_ms"], 2_592_000_000_i64);
    assert!(ran.out.contains("skipped 1 line without topic settings (the first is line 1)"), "{}", ran.out);
}

#[test]
fn a_pipe_is_read_although_the_command_needs_it_twice() {
    let broker = crashed_broker();
    for path in ["-", "/dev/stdin"] {
        let words = ["--topic-config", path, "status"];
        let words = broker.arguments(&words);
        let ran = piped(broker.home(), &words, b"ordres retention.ms=1\n");
        assert!(ran.err.contains("line 1 is not used"), "{}", ran.err);
        assert!(!(ran.out + &ran.err).contains("contains no topic settings"));
    }
}

#[test]
fn a_file_past_the_limit_is_refused() {
    let broker = crashed_broker();
    let file = fs::File::create(broker.home().join("topics")).unwrap();
    file.set_len((256 << 20) + 1).unwrap();
    let ran = broker.run(&["--topic-config", "topics", "segments"]).exits(2);
    assert!(ran.err.contains("limit of 256 MiB"), "{}", ran.err);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn noise_prefixes_and_encodings_change_nothing(
        name in prop::sample::select(&FILES[..]),
        noise in prop::collection::vec((any::<prop::sample::Index>(), prop::sample::select(&NOISE[..])), 0..4),
        prefix in prop::sample::select(&["", "kafka-1: ", "[pod/kafka-0/kafka] ", "2026-11-30T07:51:11.146229301Z "][..]),
        encoding in prop::sample::select(&ENCODINGS[..]),
    ) {
        let text = file(name);
        let mut lines: Vec<&str> = text.lines().collect();
        for (at, line) in noise {
            lines.insert(at.index(lines.len() + 1), line);
        }
        let bytes = with_encoding(&with_prefix(&lines.join("\n"), prefix), encoding);
        prop_assert_eq!(parse_topic_config(&bytes), Ok(created(name)));
    }
}
