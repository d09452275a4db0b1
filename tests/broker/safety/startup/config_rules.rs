//! The tables of broker settings are those of the real releases, and krescue accepts the same configurations as Kafka.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use krescue::testing::settings::{ConfigCheck, ConfigIssueKind};
use test_support::real_kafka::kafka::rows_of;

use crate::reference_loader::work_folder;

const COMBINED: &str = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@host:9093\n\
    listeners=PLAINTEXT://host:9092,CONTROLLER://host:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs=/a,/b\n";
const BROKER: &str = "process.roles=broker\nnode.id=1\ncontroller.quorum.voters=2@host:9093\n\
    listeners=PLAINTEXT://host:9092\ncontroller.listener.names=CONTROLLER\nlog.dirs=/a\n";
const CONTROLLER: &str = "process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@host:9093\n\
    listeners=CONTROLLER://host:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs=/a\n";
const ZOOKEEPER: &str = "broker.id=1\nzookeeper.connect=host:2181\nlisteners=PLAINTEXT://host:9092\nlog.dirs=/a\n";

/// Changes that are tried on a node of each role, one a line. `|` separates the lines of a change.
const CHANGES: &str = include_str!("config_changes.txt");

/// The keys with limits that Kafka applies only when a component starts, which `ConfigOracle.java` does not do.
const CHECKED_LATER: [&str; 13] = [
    "log.dirs",
    "metrics.recording.level",
    "offsets.topic.compression.codec",
    "share.coordinator.state.topic.compression.codec",
    "socket.receive.buffer.bytes",
    "socket.send.buffer.bytes",
    "metadata.log.segment.bytes",
    "metadata.log.segment.min.bytes",
    "initial.broker.registration.timeout.ms",
    "server.max.startup.time.ms",
    "remote.log.storage.manager.class.name",
    "authorizer.class.name",
    "replica.selector.class",
];

/// Appends the lines of `change` to `config`. A line `-KEY` removes that key instead.
pub(super) fn changed(config: &str, change: &str) -> String {
    let mut lines: Vec<&str> = config.lines().collect();
    for line in change.split('\n') {
        match line.strip_prefix('-') {
            Some(key) => lines.retain(|line| line.split('=').next() != Some(key)),
            None => lines.push(line),
        }
    }
    lines.join("\n") + "\n"
}

fn table_path(version: &str) -> PathBuf {
    let (release, _) = version.rsplit_once('.').unwrap();
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("assets/broker-config/{release}.tsv"))
}

fn check_table(version: &str) {
    let generated = rows_of(version, "ConfigKeys.java", &[]).join("\n") + "\n";
    let path = table_path(version);
    if std::env::var_os("KRESCUE_WRITE_TABLES").is_some() {
        fs::write(&path, &generated).unwrap();
    }
    let committed = fs::read_to_string(&path).unwrap();
    assert!(committed == generated, "{} is out of date: see the README beside it", path.display());
}

/// Returns values at and around the limits of each key of the table.
fn probes(table: &str) -> Vec<String> {
    let mut changes = Vec::new();
    for line in table.lines() {
        let [key, kind, default, rules] = line.split('\t').collect::<Vec<_>>()[..] else {
            continue;
        };
        let fixed: &[&str] = match kind {
            "short" | "int" | "long" => &["-2", "-1", "0", "1", "7d", "2147483647", "2147483648"],
            "double" => &["-1", "0", "1.5", "1e-1f", "0,5", "NaN", "inf"],
            "boolean" => &["True", "FALSE", "1"],
            _ => &["", "x"],
        };
        let mut values: Vec<String> = fixed.iter().map(|value| (*value).to_owned()).collect();
        let bounds = rules.strip_prefix("range=").unwrap_or_default();
        let limits = bounds.split(',').flat_map(|range| range.split("..")).chain([default]);
        for limit in limits.filter_map(|limit| limit.parse::<i128>().ok()) {
            values.extend([limit - 1, limit, limit + 1].map(|value| value.to_string()));
        }
        values.sort();
        values.dedup();
        changes.extend(values.iter().map(|value| format!("{key}={value}")));
    }
    changes
}

fn compare_with_kafka(version: &str) {
    let table = fs::read_to_string(table_path(version)).unwrap();
    let mut cases: Vec<(&str, String)> = probes(&table).into_iter().map(|probe| (COMBINED, probe)).collect();
    for base in [COMBINED, BROKER, CONTROLLER, ZOOKEEPER] {
        cases.extend(CHANGES.lines().map(|change| (base, change.replace('|', "\n"))));
    }
    let configs: Vec<String> = cases.iter().map(|(base, change)| changed(base, change)).collect();
    let file = work_folder(&format!("config-rules-{version}")).join("configs");
    fs::write(&file, configs.join("\n----\n")).unwrap();
    let answers = rows_of(version, "ConfigOracle.java", &[&file]);
    assert_eq!(answers.len(), configs.len());
    let mut misses = String::new();
    for (((base, change), config), answer) in cases.iter().zip(&configs).zip(&answers) {
        let issues = ConfigCheck::new(config.as_bytes(), Vec::new()).issues(version.parse().unwrap());
        let mut rejected = issues.iter().filter(|issue| issue.kind == ConfigIssueKind::Rejected);
        let agrees = if answer == "accepted" {
            // Kafka 4.0 and 4.1 parse an empty list of roles, but then run neither a broker nor a controller.
            change == "process.roles=" || rejected.all(|issue| CHECKED_LATER.contains(&issue.key.as_str()))
        } else if answer.contains(" be found") || answer.contains("ClassNotFound") {
            // Only the broker knows its class path.
            !issues.is_empty()
        } else {
            rejected.next().is_some()
        };
        if !agrees {
            let role = base.lines().next().unwrap();
            let texts: Vec<&str> = issues.iter().map(|issue| issue.text.as_str()).collect();
            writeln!(misses, "{role} with {change:?}: Kafka {answer:.200}; krescue {texts:?}").unwrap();
        }
    }
    assert!(misses.is_empty(), "Kafka {version}, {} configurations\n{misses}", configs.len());
}

macro_rules! releases {
    ($($name:ident: $version:literal;)*) => {$(
        mod $name {
            #[test]
            fn table_is_current() {
                super::check_table($version);
            }

            #[test]
            fn krescue_rejects_what_kafka_rejects() {
                super::compare_with_kafka($version);
            }
        }
    )*};
}

releases! {
    kafka_3_7_2: "3.7.2";
    kafka_3_8_1: "3.8.1";
    kafka_3_9_1: "3.9.1";
    kafka_4_0_2: "4.0.2";
    kafka_4_1_2: "4.1.2";
    kafka_4_2_1: "4.2.1";
    kafka_4_3_1: "4.3.1";
    kafka_4_4_0: "4.4.0";
}
