//! Reads why the last start of a unit or a container failed. A script or the JVM can fail before Kafka logs anything.

use std::path::Path;

use serde_json::Value;

use super::cause_kind::ErrorCauseKind;
use super::event::capped_text;
use super::exception::{VM_FAILED, trace_detail};
use super::failure::add_detail;
use super::files::read_log_end;
use super::journal::{self, STARTED_ID, STARTING_ID, entry_field, entry_time};
use super::last_run::{LastRun, ProcessEnd};
use crate::format::harmless::without_secrets;
use crate::format::text::without_colors;
use crate::terms::Timestamp;

/// The id of the message that a process of a unit has ended.
const EXIT_ID: &str = "98e322203f7a4ed290d09fe03c09fe15";
/// The statuses of success, and of a JVM after SIGINT and SIGTERM.
const CLEAN_STATUSES: [&str; 3] = ["0", "130", "143"];

/// The signal with which the JVM ends after a `-javaagent` has failed.
const SIGABRT: &str = "6";

/// The status of a container after SIGKILL.
const KILLED_STATUS: i64 = 137;
/// The cause of an exit is searched in this many bytes and ms of a container's output.
const OUTPUT_BYTES: u64 = 256 << 10;
const OUTPUT_MS: i64 = 5_000;
/// Kafka can take this many ms from an error to its exit.
const MAX_ERROR_TO_EXIT_MS: i64 = 60_000;

/// How a container ended, as far as its engine still knows.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ContainerExit {
    pub(crate) started_at: Option<Timestamp>,
    pub(crate) ended_at: Timestamp,
    pub(crate) status: Option<i64>,
}

impl ContainerExit {
    pub(crate) fn was_killed(self) -> bool {
        self.status == Some(KILLED_STATUS)
    }

    /// Checks whether the container is known to have ended without an error.
    pub(crate) fn is_clean(self) -> bool {
        self.status.is_some_and(|status| CLEAN_STATUSES.contains(&status.to_string().as_str()))
    }
}

/// What Podman's log file has between the time and the text of a line.
const STREAM_TAGS: [&str; 4] = ["stdout F ", "stderr F ", "stdout P ", "stderr P "];

/// Returns the last lines of Docker's or Podman's log file or `logs --timestamps`, each with the engine's time.
fn output_lines(file: &Path) -> Vec<(Timestamp, String)> {
    let (texts, _) = read_log_end(file, OUTPUT_BYTES).unwrap_or_default();
    let split = |line: &str| {
        let record = serde_json::from_str::<Value>(line).ok();
        let (time, text) = match &record {
            Some(record) => (entry_field(record, "time"), entry_field(record, "log")),
            None => line.split_once(' ')?,
        };
        let time = Timestamp(time.parse::<jiff::Timestamp>().ok()?.as_millisecond());
        let text = STREAM_TAGS.iter().find_map(|tag| text.strip_prefix(tag)).unwrap_or(text);
        Some((time, without_colors(text.trim_end()).into_owned()))
    };
    String::from_utf8_lossy(&texts.concat()).lines().filter_map(split).collect()
}

pub(crate) fn last_output_time(file: &Path) -> Option<Timestamp> {
    output_lines(file).pop().map(|(time, _)| time)
}

/// The last start of a unit or a container, whose process exited with an error.
#[derive(Debug)]
pub(crate) struct FailedStart {
    /// The start, rounded down to a second as the times of a journal's lines are.
    pub(crate) started_at: Timestamp,
    pub(crate) run: LastRun,
}

impl FailedStart {
    /// Returns `None` if the last start did not fail, is too many lines back, or the journal cannot be read.
    pub(crate) fn of_unit(unit: &str) -> Option<Self> {
        Self::in_entries(&journal::read_entries(&[&format!("--unit={unit}")]))
    }

    /// Returns `None` unless the container has exited with an error. A SIGKILL is none. `output` is its log.
    pub(crate) fn of_container(exit: ContainerExit, output: &Path) -> Option<Self> {
        if exit.was_killed() || exit.is_clean() {
            return None;
        }
        let started_at = exit.started_at.unwrap_or(Timestamp(exit.ended_at.0 - MAX_ERROR_TO_EXIT_MS));
        // Kubernetes rounds its times down to a second.
        let span = started_at.0.max(exit.ended_at.0 - OUTPUT_MS)..exit.ended_at.0 + 1000;
        let lines = output_lines(output);
        let line = error_line(lines.iter().filter(|(at, _)| span.contains(&at.0)).map(|(_, text)| text.as_str()));
        let cause = match exit.status {
            Some(status) => cause_text(line, format!("the container exited with status {status}")),
            // Without a status, only a line with an error word shows that the container failed.
            None => line.filter(|line| has_error_word(line))?,
        };
        Some(Self::new(started_at, exit.ended_at, cause))
    }

    /// Finds the unit's last start in its journal entries, and the first failed exit of its command after that.
    fn in_entries(entries: &[Value]) -> Option<Self> {
        let start =
            entries.iter().rposition(|entry| [STARTING_ID, STARTED_ID].contains(&entry_field(entry, "MESSAGE_ID")))?;
        let (start, since) = entries.get(start..)?.split_first()?;
        let exit = since.iter().find(|entry| {
            entry_field(entry, "MESSAGE_ID") == EXIT_ID
                && (entry_field(entry, "EXIT_CODE") == "exited" || entry_field(entry, "EXIT_STATUS") == SIGABRT)
                && matches!(entry_field(entry, "COMMAND"), "ExecStart" | "ExecStartPre")
                && !CLEAN_STATUSES.contains(&entry_field(entry, "EXIT_STATUS"))
        })?;
        let cause = match entry_field(exit, "EXIT_CODE") {
            "exited" => format!("the process exited with status {}", entry_field(exit, "EXIT_STATUS")),
            _ => "the process aborted".to_owned(),
        };
        // Process 1 is systemd itself.
        let output =
            since.iter().filter(|entry| entry_field(entry, "_PID") != "1").map(|entry| entry_field(entry, "MESSAGE"));
        Some(Self::new(
            Timestamp(entry_time(start)?.0 / 1000 * 1000),
            entry_time(exit)?,
            cause_text(error_line(output), cause),
        ))
    }

    fn new(started_at: Timestamp, ended_at: Timestamp, cause: String) -> Self {
        let run = LastRun {
            has_served_until_full: false,
            out_of_space_at: (ErrorCauseKind::classify(&cause) == ErrorCauseKind::Volume).then_some(ended_at),
            end: ProcessEnd::Error(cause),
            began_at: None,
            earlier_error: None,
            ended_at,
            log_written_at: ended_at,
            failed_startup_count: 1,
            failed_attempts: Vec::new(),
            log_dirs: Vec::new(),
            version: None,
        };
        Self { started_at, run }
    }
}

fn cause_text(line: Option<String>, exit: String) -> String {
    line.map(|line| format!("{line} ({exit})")).unwrap_or(exit)
}

pub(super) fn has_error_word(line: &str) -> bool {
    ["Error", "ERROR", "Exception", "Unrecognized", "insufficient memory"].iter().any(|marker| line.contains(marker))
}

/// Returns the first line of the process that names an error, with its root cause, or else its last line.
fn error_line<'a>(output: impl Iterator<Item = &'a str>) -> Option<String> {
    let output: Vec<_> = output.map(without_secrets).collect();
    let output = output.iter().map(|line| &**line);
    let mut lines = output.clone().filter(|line| !line.is_empty() && !line.starts_with(char::is_whitespace));
    let first = lines.clone().find(|line| has_error_word(line)).or_else(|| lines.next_back())?;
    let mut error = capped_text(first).to_owned();
    let later = output.skip_while(|line| *line != first).skip(1);
    if first == VM_FAILED
        && let Some(reason) = later.clone().next()
    {
        error = format!("{error}; {}", capped_text(reason));
    }
    let trace = later.take_while(|line| line.starts_with(char::is_whitespace) || line.starts_with("Caused by"));
    for more in trace.filter_map(trace_detail) {
        add_detail(&mut error, &more);
    }
    Some(error)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::observe::server_log::ErrorCauseKind;

    #[test]
    fn the_reason_of_a_jvm_without_memory_is_kept() {
        let reason = "Could not reserve enough space for 8388608KB object heap";
        let entries = [VM_FAILED, reason].map(|line| json!({"MESSAGE": line}));
        assert!(error_line(entries.iter().map(|entry| entry_field(entry, "MESSAGE"))).unwrap().ends_with(reason));
    }

    #[test]
    fn the_last_line_of_a_script_is_quoted_without_its_secret() {
        let line = error_line(["+ export KAFKA_SSL_KEY_PASSWORD=XYZZY"].into_iter());
        assert_eq!(line.unwrap(), "+ export KAFKA_SSL_KEY_PASSWORD=[hidden]");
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
        assert!(
            matches!(&end, ProcessEnd::Error(cause) if ErrorCauseKind::classify(cause) == ErrorCauseKind::AgentPort),
            "{end:?}"
        );
    }
}
