//! Reads from systemd's journal that a unit's last start failed. A script or the JVM can fail before Kafka logs anything.

use serde_json::Value;

use super::event::capped;
use super::journal::{self, STARTED_ID, STARTING_ID, field, time};
use super::last_run::{LastRun, RunEnd};
use crate::terms::Timestamp;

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
        let entries = journal::entries(&[&format!("--unit={unit}")]);
        let start = entries
            .iter()
            .rposition(|it| [STARTING_ID, STARTED_ID].contains(&field(it, "MESSAGE_ID")))?;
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
                failed: Vec::new(),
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
