//! Reads what the operator brings to a repair: the facts of other nodes, a copy of the log, and topic settings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::cluster::{ConfigKey, ConfigLevels, ConfigPhase, LogConfig};
use crate::disk::{LockState, RealStorage, lock_state};
use crate::engine::{inspect_metadata_dir, read_current_files, read_valid_records};
use crate::format::text::host_output;
use crate::host::Host;
use crate::host::candidate::real_path;
use crate::host::identity::read_meta;
use crate::host::metadata::unreadable;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::{ErrorCode, OpError};
use crate::plan::metadata::{FACTS_KIND, FACTS_SCHEMA, GUARD_FILE, LocalNode, LogCopy, NodeFacts, check_facts};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::settings::input::read_input_text;
use crate::terms::limits;
use crate::terms::{CommandLine, Order, Placeholder};

/// The characters of a line that a message repeats.
const QUOTED_CHARS: usize = 120;

/// Reads the facts of the other nodes. This node's own file is left out, because its disk is more current. Lines
/// that are skipped are named in `notes`.
pub(super) fn read_other_facts(
    own: &NodeFacts,
    paths: &[PathBuf],
    notes: &mut Vec<Finding>,
) -> Result<Vec<NodeFacts>, OpError> {
    let mut others = Vec::new();
    for path in paths {
        others.extend(read_facts_file(path, notes)?);
    }
    others.retain(|other| other.node_id != own.node_id || other.cluster_id != own.cluster_id);
    check_facts(own, &others)?;
    others.order_by_key(|other| other.node_id);
    Ok(others)
}

/// Reads the facts of one node, or of several in the output of a tool such as Ansible.
fn read_facts_file(path: &Path, notes: &mut Vec<Finding>) -> Result<Vec<NodeFacts>, OpError> {
    let name = path.display();
    let text = read_input_text(path, limits::METADATA_FACTS.len()).map_err(|error| {
        OpError::failed(format!("cannot read the facts in {name}")).code(ErrorCode::FileUnreadable).because(&error)
    })?;
    let output = host_output(&text, FACTS_KIND);
    if let Some((host, error)) = output.silent.first_key_value() {
        let message = format!("in {name}, host {host} gave no facts: {error}");
        return Err(OpError::usage(message.trim_end_matches([':', ' ']))
            .code(ErrorCode::FileInvalid)
            .hint("Export them again there. If that node is lost, remove its lines from the file."));
    }
    if output.objects.is_empty() {
        return parse_facts(path, text.as_bytes()).map(|facts| vec![facts]);
    }
    let quoted = |number: usize| {
        let line = text.lines().nth(number.saturating_sub(1)).unwrap_or_default();
        line.trim().chars().take(QUOTED_CHARS).collect::<String>()
    };
    if let Some(number) = output.error_lines.first() {
        return Err(OpError::usage(format!(
            "{name} line {number} is an error message or facts that are cut off: {}",
            quoted(*number)
        ))
        .code(ErrorCode::FileInvalid)
        .hint("Export the facts of that node again. If the node is lost, or the line is not from a node, remove the line."));
    }
    if let Some(number) = output.other_lines.first() {
        let text = format!("Text that is not facts is skipped in {name}, from line {number} on: {}", quoted(*number));
        let next = "If it stands for the facts of a node, export them again.";
        notes.push(Finding::new(FindingCode::FactsMissing, Severity::Warning, text).next(next));
    }
    let objects = output.objects.iter();
    objects.map(|json| parse_facts(path, json.as_bytes())).collect()
}

fn parse_facts(path: &Path, bytes: &[u8]) -> Result<NodeFacts, OpError> {
    #[derive(Deserialize)]
    struct Format {
        kind: String,
        schema: u32,
    }
    let invalid = |cause: String| {
        OpError::usage(format!("{} is not the output of {}: {cause}", path.display(), CommandLine::metadata_export()))
            .code(ErrorCode::FileInvalid)
            .hint("Export the facts again with this version of krescue, and copy the whole file.")
    };
    let format: Format = serde_json::from_slice(bytes).map_err(|error| invalid(error.to_string()))?;
    if format.kind != FACTS_KIND || format.schema != FACTS_SCHEMA {
        return Err(invalid(format!("it has kind {} and schema {}", format.kind, format.schema)));
    }
    let facts: NodeFacts = serde_json::from_slice(bytes).map_err(|error| invalid(error.to_string()))?;
    let is_name = |topic: &str| !topic.is_empty() && topic.len() < 256 && !topic.contains(['/', '\0']);
    match facts.replicas.iter().find(|replica| replica.partition < 0 || !is_name(&replica.topic)) {
        Some(replica) => Err(invalid(format!("{}-{} is not a partition", replica.topic, replica.partition))),
        None => Ok(facts),
    }
}

/// Reads the metadata log that `path` is or contains.
pub(super) fn read_copy(path: &Path, node: &LocalNode) -> Result<LogCopy, OpError> {
    let inner = path.join(METADATA_LOG_DIR);
    let (home, dir) =
        if inner.is_dir() { (real_path(path), inner) } else { (real_path(&path.join("..")), path.to_owned()) };
    let name = path.display();
    if !dir.is_dir() {
        return Err(OpError::usage(format!("--from {name} is not a directory"))
            .code(ErrorCode::FileUnreadable)
            .hint(format!("Name a folder with {METADATA_LOG_DIR} and meta.properties from another node. For the file of a backup, run {}.", CommandLine::metadata_rebuild().backup(Placeholder::File))));
    }
    if node.home().is_some_and(|own| real_path(&own.path.join(METADATA_LOG_DIR)) == real_path(&dir)) {
        return Err(OpError::usage(format!("--from {name} is this node's own metadata log")));
    }
    let Some(cluster_id) = read_meta(&home).and_then(|meta| meta.cluster_id) else {
        return Err(OpError::refused(format!(
            "the cluster of {name} is unknown: {} has no meta.properties with a cluster id",
            home.display()
        ))
        .code(ErrorCode::ClusterMismatch)
        .hint(format!("Copy the other node's meta.properties too, and keep it beside {METADATA_LOG_DIR}.")));
    };
    if matches!(lock_state(&home), Ok(LockState::Held { .. })) {
        return Err(OpError::refused(format!("a running node is using {name}"))
            .code(ErrorCode::BrokerRunning)
            .hint("Stop that node first."));
    }
    if dir.join(GUARD_FILE).exists() {
        return Err(OpError::refused(format!("{name} was copied during a repair, so it is incomplete"))
            .code(ErrorCode::MetadataIncomplete)
            .hint("Finish the repair on that node, and copy the directory again."));
    }
    let inspected = inspect_metadata_dir(&RealStorage, &dir).0.result;
    let inspection = inspected.map_err(|failure| OpError::failed(failure.message).code(ErrorCode::FileUnreadable))?;
    Ok(LogCopy {
        path: path.to_owned(),
        cluster_id,
        records: read_valid_records(&RealStorage, &dir).map_err(|error| unreadable(&error))?,
        files: read_current_files(&RealStorage, &dir, &inspection).map_err(|error| unreadable(&error))?,
        is_complete: inspection.is_complete(),
        backup_time: None,
    })
}

/// Refuses `--topic-config` if Kafka would not accept it. No controller validates the settings in a snapshot.
pub(super) fn check_topic_configs(host: &Host) -> Result<(), OpError> {
    let Some(file) = &host.topics().file else {
        return Ok(());
    };
    let invalid = |line: usize, cause: String| {
        OpError::usage(format!("{} line {line}: {cause}", file.path.display()))
            .code(ErrorCode::BadSetting)
            .hint("Correct or remove the setting. It would be written into the metadata log.")
    };
    for (topic, entry) in &file.topics {
        for (key, given) in &entry.values {
            if let Some(cause) = ConfigKey::why_not_a_topic_key(key).or_else(|| value_error(key, &given.value)) {
                return Err(invalid(given.line, cause));
            }
        }
        let levels = ConfigLevels {
            told: None,
            image: None,
            broker_id: None,
            named: host.topics().named.get(topic),
            server_properties: &BTreeMap::new(),
            moment: ConfigPhase::Running,
        };
        LogConfig::resolve(topic, &levels).map_err(|error| invalid(entry.line, error.to_string()))?;
    }
    Ok(())
}

/// Checks the type of a value. [`LogConfig::resolve`] checks the ranges of the settings that it knows.
fn value_error(key: &str, value: &str) -> Option<String> {
    let value = value.trim();
    let is_valid = match (key, key.rsplit('.').next().unwrap_or_default()) {
        ("compression.type", _) => ["uncompressed", "producer", "gzip", "snappy", "lz4", "zstd"].contains(&value),
        ("message.timestamp.type", _) => ["CreateTime", "LogAppendTime"].contains(&value),
        (_, "enable" | "disable") => ["true", "false"].contains(&value.to_ascii_lowercase().as_str()),
        (_, "ms" | "bytes" | "messages" | "level") => value.parse::<i64>().is_ok(),
        _ => true,
    };
    (!is_valid).then(|| format!("Kafka rejects the value \"{value}\" for {key}"))
}
