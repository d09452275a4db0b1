//! Reads from systemd's journal that a unit's last start failed. A script or the JVM can fail before Kafka logs anything.

use std::process::{Command, Stdio};

use serde_json::Value;

use super::event::capped;
use super::last_run::{LastRun, RunEnd};
use crate::terms::Timestamp;

/// The ids of systemd's messages that a unit is starting and has started.
const START_IDS: [&str; 2] = [
    "7d4958e842da4a758f6c1cdc7b36dcc5",
    "39f53479d3a045ac8e11786248231fbf",
];
/// The id of the message that a process of a unit has ended.
const EXIT_ID: &str = "98e322203f7a4ed290d09fe03c09fe15";
/// The statuses of success, and of a JVM after SIGINT and SIGTERM.
const CLEAN_STATUSES: [&str; 3] = ["0", "130", "143"];

/// The last start of a unit, whose process exited with an error.
#[derive(Debug)]
pub(crate) struct FailedStart {
    /// The start, rounded down to a second as the times of a journal's lines are.
    pub(crate) started_at: Timestamp,
    pub(crate) run: LastRun,
}

impl FailedStart {
    /// Returns `None` if the last start did not fail, is too many lines back, or the journal cannot be read.
    pub(crate) fn of(unit: &str) -> Option<Self> {
        let output = Command::new("journalctl")
            .args(["--no-pager", "--quiet", "--output=json", "--lines=300"])
            .arg(format!("--unit={unit}"))
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .output()
            .ok()?;
        let lines = output.stdout.split(|byte| *byte == b'\n');
        let entries: Vec<Value> = lines
            .filter_map(|it| serde_json::from_slice(it).ok())
            .collect();
        let start = entries
            .iter()
            .rposition(|it| START_IDS.contains(&field(it, "MESSAGE_ID")))?;
        let (start, since) = entries.get(start..)?.split_first()?;
        let exit = since.iter().find(|it| {
            field(it, "MESSAGE_ID") == EXIT_ID
                && field(it, "EXIT_CODE") == "exited"
                && matches!(field(it, "COMMAND"), "ExecStart" | "ExecStartPre")
                && !CLEAN_STATUSES.contains(&field(it, "EXIT_STATUS"))
        })?;
        let mut cause = format!(
            "the process exited with status {}",
            field(exit, "EXIT_STATUS")
        );
        if let Some(line) = error_line(since) {
            cause = format!("{} ({cause})", capped(line));
        }
        let at = time(exit)?;
        Some(Self {
            started_at: Timestamp(time(start)?.0 / 1000 * 1000),
            run: LastRun {
                end: RunEnd::Error(cause),
                at,
                written_at: at,
                failed_startups: 1,
                log_dirs: Vec::new(),
            },
        })
    }
}

/// Returns the first line of the process that names an error, or else its last line.
fn error_line(entries: &[Value]) -> Option<&str> {
    let output = entries.iter().filter(|it| field(it, "_PID") != "1");
    let mut lines = output
        .map(|it| field(it, "MESSAGE"))
        .filter(|it| !it.is_empty() && !it.starts_with(char::is_whitespace));
    let is_error = |line: &&str| {
        ["Error", "Exception", "Unrecognized"]
            .iter()
            .any(|it| line.contains(it))
    };
    lines.clone().find(is_error).or_else(|| lines.next_back())
}

fn field<'a>(entry: &'a Value, name: &str) -> &'a str {
    entry.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn time(entry: &Value) -> Option<Timestamp> {
    let microseconds: i64 = field(entry, "__REALTIME_TIMESTAMP").parse().ok()?;
    Some(Timestamp(microseconds / 1000))
}
