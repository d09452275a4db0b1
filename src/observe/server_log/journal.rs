//! Reads entries of systemd's journal with their fields.

use std::process::{Command, Stdio};

use serde_json::Value;

use crate::observe::protected_program;
use crate::terms::Timestamp;

/// The id of systemd's message that a unit is starting.
pub(crate) const STARTING_ID: &str = "7d4958e842da4a758f6c1cdc7b36dcc5";
/// The id of systemd's message that a unit has started.
pub(crate) const STARTED_ID: &str = "39f53479d3a045ac8e11786248231fbf";

/// Returns the last entries that `filters` select, oldest first. There are none if the journal cannot be read.
pub(crate) fn entries(filters: &[&str]) -> Vec<Value> {
    let Some(program) = protected_program("journalctl") else {
        return Vec::new();
    };
    let output = Command::new(program)
        .args(["--no-pager", "--quiet", "--output=json", "--lines=300"])
        .args(filters)
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .output();
    let text = output.map_or_default(|output| output.stdout);
    let lines = text.split(|byte| *byte == b'\n');
    lines.filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

pub(crate) fn field<'a>(entry: &'a Value, name: &str) -> &'a str {
    entry.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// Returns when the entry was sent, or else when the journal received it.
pub(crate) fn time(entry: &Value) -> Option<Timestamp> {
    let names = ["_SOURCE_REALTIME_TIMESTAMP", "__REALTIME_TIMESTAMP"];
    let microseconds: i64 = names.iter().find_map(|name| field(entry, name).parse().ok())?;
    Some(Timestamp(microseconds / 1000))
}
