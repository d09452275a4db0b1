//! Reads from systemd's journal that a unit's last start failed. A script or the JVM can fail before Kafka logs anything.

use serde_json::Value;

use super::cause::detail;
use super::event::capped;
use super::excerpt::VM_FAILED;
use super::failure::add_detail;
use super::journal::{self, STARTED_ID, STARTING_ID, field, time};
use super::last_run::{LastRun, RunEnd};
use crate::terms::Timestamp;

/// The id of the message that a process of a unit has ended.
const EXIT_ID: &str = "98e322203f7a4ed290d09fe03c09fe15";
/// The statuses of success, and of a JVM after SIGINT and SIGTERM.
const CLEAN_STATUSES: [&str; 3] = ["0", "130", "143"];

/// The number of SIGABRT, with which the JVM ends after a `-javaagent` has failed.
const ABORTED: &str = "6";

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
        Self::in_entries(&journal::entries(&[&format!("--unit={unit}")]))
    }

    fn in_entries(entries: &[Value]) -> Option<Self> {
        let start = entries.iter().rposition(|it| [STARTING_ID, STARTED_ID].contains(&field(it, "MESSAGE_ID")))?;
        let (start, since) = entries.get(start..)?.split_first()?;
        let exit = since.iter().find(|it| {
            field(it, "MESSAGE_ID") == EXIT_ID
                && (field(it, "EXIT_CODE") == "exited" || field(it, "EXIT_STATUS") == ABORTED)
                && matches!(field(it, "COMMAND"), "ExecStart" | "ExecStartPre")
                && !CLEAN_STATUSES.contains(&field(it, "EXIT_STATUS"))
        })?;
        let mut cause = match field(exit, "EXIT_CODE") {
            "exited" => format!("the process exited with status {}", field(exit, "EXIT_STATUS")),
            _ => "the process aborted".to_owned(),
        };
        if let Some(line) = error_line(since) {
            cause = format!("{line} ({cause})");
        }
        let at = time(exit)?;
        Some(Self {
            started_at: Timestamp(time(start)?.0 / 1000 * 1000),
            run: LastRun {
                end: RunEnd::Error(cause),
                began_at: None,
                earlier_error: None,
                out_of_space_at: None,
                at,
                written_at: at,
                failed_startups: 1,
                failed: Vec::new(),
                log_dirs: Vec::new(),
            },
        })
    }
}

/// Returns the first line of the process that names an error, with its root cause, or else its last line.
fn error_line(entries: &[Value]) -> Option<String> {
    let output = entries.iter().filter(|it| field(it, "_PID") != "1").map(|it| field(it, "MESSAGE"));
    let mut lines = output.clone().filter(|it| !it.is_empty() && !it.starts_with(char::is_whitespace));
    let is_error =
        |line: &&str| ["Error", "Exception", "Unrecognized", "insufficient memory"].iter().any(|it| line.contains(it));
    let first = lines.clone().find(is_error).or_else(|| lines.next_back())?;
    let mut error = capped(first).to_owned();
    let later = output.skip_while(|it| *it != first).skip(1);
    if first == VM_FAILED
        && let Some(reason) = later.clone().next()
    {
        error = format!("{error}; {}", capped(reason));
    }
    let trace = later.take_while(|it| it.starts_with(char::is_whitespace) || it.starts_with("Caused by"));
    for more in trace.filter_map(detail) {
        add_detail(&mut error, &more);
    }
    Some(error)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::observe::server_log::CauseKind;

    #[test]
    fn the_reason_of_a_jvm_without_memory_is_kept() {
        let reason = "Could not reserve enough space for 8388608KB object heap";
        let entries = [VM_FAILED, reason].map(|line| json!({"MESSAGE": line}));
        assert!(error_line(&entries).unwrap().ends_with(reason));
    }

    #[test]
    fn a_jvm_that_aborts_in_an_agent_is_a_failed_start() {
        let mut entries = [
            json!({"_PID": "1", "MESSAGE_ID": STARTED_ID}),
            json!({"MESSAGE": "Exception in thread \"main\" java.lang.reflect.InvocationTargetException"}),
            json!({"MESSAGE": "\tat sun.instrument.InstrumentationImpl.loadClassAndStartAgent(Unknown Source)"}),
            json!({"MESSAGE": "Caused by: java.net.BindException: Address already in use"}),
            json!({"_PID": "1", "MESSAGE_ID": EXIT_ID, "COMMAND": "ExecStart", "EXIT_CODE": "dumped", "EXIT_STATUS": "6"}),
        ];
        for entry in &mut entries {
            entry["__REALTIME_TIMESTAMP"] = json!("1796025071146000");
        }
        let end = FailedStart::in_entries(&entries).unwrap().run.end;
        assert!(matches!(&end, RunEnd::Error(it) if CauseKind::of(it) == CauseKind::AgentPort), "{end:?}");
    }
}
