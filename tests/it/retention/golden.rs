//! Compares retention verdicts for 53 logs with the segments that Kafka 3.9.1 and 4.4.0 deleted, and the rule for each.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use krescue::terms::Timestamp;
use krescue::testing::disk::RealStorage;
use krescue::testing::engine::{LogDirUse, RetentionSpec, read_retention};
use krescue::testing::metadata::{ConfigLevels, LogConfig};
use krescue::testing::plan::retention::{
    BrokerRules, LogFacts, RetentionLimits, RetentionReason, RetentionVerdict, TimeSource, plan_retention,
};
use serde_json::Value;
use test_support::golden_archive::{Files, below, unpack};

const PACKED: &[u8] = include_bytes!("../../golden/retention/cases.tar.zst");

/// The cases of one release: the log dir, and what its broker reported.
pub(super) struct Release {
    pub(super) dir: tempfile::TempDir,
    pub(super) told: BTreeMap<String, Value>,
}

pub(super) fn release(files: &Files, version: &str) -> Release {
    let told: BTreeMap<String, Value> = serde_json::from_slice(&files[&format!("{version}/told.json")]).unwrap();
    let dir = tempfile::tempdir().unwrap();
    for (path, bytes) in below(files, &format!("{version}/before/")) {
        let path = dir.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        if !path.to_string_lossy().ends_with('/') {
            std::fs::write(path, bytes).unwrap();
        }
    }
    for (name, case) in &told {
        for (file, time) in case["log_mtime_ms"].as_object().unwrap() {
            let path = dir.path().join(format!("{name}-0/{file}"));
            set_mtime(&path, time.as_u64().unwrap());
        }
    }
    Release { dir, told }
}

fn set_mtime(path: &Path, ms: u64) {
    let file = std::fs::File::options().write(true).open(path).unwrap();
    file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_millis(ms)).unwrap();
}

pub(super) fn cases() -> Files {
    unpack(PACKED)
}

/// Reads the logs of a dir whose partitions have no other replica.
pub(super) fn read_alone(dir: &Path) -> Vec<LogFacts> {
    let spec = RetentionSpec {
        log_dirs: vec![dir.to_owned()],
        selection: None,
        beside: LogDirUse::NoBroker,
        is_sole_in_sync: Arc::new(|_| true),
        is_compacted: Arc::new(|_| true),
        threads: None,
    };
    let reading = read_retention(&RealStorage, &spec, &|| true).unwrap();
    assert_eq!(reading.findings, []);
    reading.logs
}

fn limits(topic: &str, case: &Value) -> RetentionLimits {
    let text = |value: &Value| match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let mut named = BTreeMap::new();
    for level in ["config_before", "config_set"] {
        for (key, value) in case[level].as_object().unwrap() {
            named.insert(key.clone(), text(value));
        }
    }
    let config =
        LogConfig::resolve(topic, &ConfigLevels { operator_overrides: Some(&named), ..ConfigLevels::default() });
    RetentionLimits::of(topic, &config.unwrap(), BrokerRules::default())
}

#[test]
fn verdicts_match_the_segments_that_brokers_deleted_and_their_rules() {
    let files = cases();
    let mut compared = 0;
    for version in ["3.9.1", "4.4.0"] {
        let release = release(&files, version);
        let logs = read_alone(release.dir.path());
        assert_eq!(logs.len(), release.told.len());
        for log in logs {
            let name = log.topic_partition.topic.as_str();
            let case = &release.told[name];
            let at = Timestamp(case["config_set_at_ms"].as_i64().unwrap());
            let judged = plan_retention(&log, &limits(name, case), at);
            let found: Vec<Value> = judged
                .segments
                .iter()
                .zip(&log.segments)
                .filter(|(judged, _)| judged.verdict == RetentionVerdict::Delete)
                .map(|(judged, segment)| {
                    let reason = match judged.reason {
                        RetentionReason::LogStart => serde_json::json!("start"),
                        other => serde_json::json!(other),
                    };
                    let source = match (judged.reason, segment.time_source) {
                        (RetentionReason::Time, TimeSource::FileTime) => Some("mtime"),
                        (RetentionReason::Time, _) => Some("record"),
                        _ => None,
                    };
                    serde_json::json!([segment.base_offset.0, segment.bytes, reason, source])
                })
                .collect();
            let told: Vec<Value> = case["deleted"]
                .as_array()
                .unwrap()
                .iter()
                .map(|segment| {
                    serde_json::json!([segment["base"], segment["size"], segment["reason"], segment["source"]])
                })
                .collect();
            assert_eq!(found, told, "{version} {name}: {}", case["what"]);
            let end = log.log_end_offset.map(|end| end.0);
            assert_eq!(end, case["log_end"].as_i64(), "{version} {name}");
            let start = judged.log_start_offset.0;
            assert_eq!(Some(start), case["log_start_after"].as_i64(), "{version} {name}");
            let rolled = judged.rolls_at.map(|offset| offset.0);
            assert_eq!(rolled, case["rolled_at"].as_i64(), "{version} {name}");
            compared += 1;
        }
    }
    assert_eq!(compared, 53);
}
