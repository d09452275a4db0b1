//! Reads entries of systemd's journal with their fields, or as lines.

use serde_json::Value;

use crate::observe::protected::quiet_command;
use crate::terms::Timestamp;

/// The id of systemd's message that a unit is starting.
pub(crate) const STARTING_ID: &str = "7d4958e842da4a758f6c1cdc7b36dcc5";
/// The id of systemd's message that a unit has started.
pub(crate) const STARTED_ID: &str = "39f53479d3a045ac8e11786248231fbf";

/// Returns the last entries that `filters` select, oldest first. There are none if the journal cannot be read.
pub(crate) fn read_entries(filters: &[&str]) -> Vec<Value> {
    let Some(mut journalctl) = quiet_command("journalctl") else {
        return Vec::new();
    };
    journalctl.args(["--no-pager", "--quiet", "--output=json", "--lines=300"]).args(filters);
    let text = journalctl.output().map_or_default(|output| output.stdout);
    let lines = text.split(|byte| *byte == b'\n');
    lines.filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

/// Returns the last lines of `unit`, or `None` if `journalctl` cannot be run.
pub(super) fn read_journal_end(unit: &str) -> Option<Vec<u8>> {
    read_journal_lines(unit, &[])
}

/// Works like [`read_journal_end`], with further `options` for `journalctl`.
pub(super) fn read_journal_lines(unit: &str, options: &[&str]) -> Option<Vec<u8>> {
    let mut journalctl = quiet_command("journalctl")?;
    journalctl.args(["--no-pager", "--quiet", "--all", "--output=short-iso", "--lines=5000"]);
    Some(journalctl.arg(format!("--unit={unit}")).args(options).output().ok()?.stdout)
}

pub(crate) fn entry_field<'a>(entry: &'a Value, name: &str) -> &'a str {
    entry.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// Returns when the entry was sent, or else when the journal received it.
pub(crate) fn entry_time(entry: &Value) -> Option<Timestamp> {
    let names = ["_SOURCE_REALTIME_TIMESTAMP", "__REALTIME_TIMESTAMP"];
    let microseconds: i64 = names.iter().find_map(|name| entry_field(entry, name).parse().ok())?;
    Some(Timestamp(microseconds / 1000))
}
