//! The JSON lines of `watch`. Field names must not change. An unknown value is `null`, and times are RFC 3339.

use serde::Serialize;

use crate::log::Severity;

/// The progress of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootLine<'a> {
    pub(crate) at: Option<String>,
    /// `starting`, `loading`, `catching_up`, `opening` or `ended`.
    pub(crate) phase: &'static str,
    /// `null` where the log dirs are not known.
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: u64,
    pub(crate) segments_done: u64,
    pub(crate) bytes_per_s: Option<u64>,
    /// The entry of `sources` that provides `bytes_done`.
    pub(crate) bytes_source: Option<&'static str>,
    /// When the partitions will be loaded at the current rate.
    pub(crate) end_time: Option<String>,
    /// The earliest and the latest estimate of that time.
    pub(crate) end_time_least: Option<String>,
    pub(crate) end_time_most: Option<String>,
    /// The log dir that finishes last, if there are several.
    pub(crate) slowest_dir: Option<&'a str>,
    /// The number of times the controller rejected the broker's registration.
    pub(crate) refused: u64,
    /// The number of failed startups since the broker was last up; `null` until the server log shows it.
    pub(crate) failed_boots: Option<u64>,
    /// The limits and supervisors that could kill the broker.
    pub(crate) could_end_it: Vec<String>,
    /// The sources of kill risks that could not be read.
    pub(crate) not_seen: &'a [String],
    /// The crash loop as a sentence, if there is one.
    pub(crate) crash_loop: Option<String>,
    /// When this startup will be killed before it finishes.
    pub(crate) killed_at: Option<String>,
    /// Like `killed_at`, but also set if it is unknown whether the startup finishes in time.
    pub(crate) limit_at: Option<String>,
    pub(crate) killed_by: Option<String>,
    pub(crate) raise: Option<String>,
    /// Whether the broker is fenced; `null` until the partitions are loaded, or if it is unknown.
    pub(crate) fenced: Option<bool>,
    /// The number of partitions with a replica on this broker.
    pub(crate) partitions: Option<u64>,
    pub(crate) partitions_not_in_sync: Option<u64>,
    /// What the first retention pass deletes, 30 s after the partitions are loaded; `null` while it is unknown.
    pub(crate) retention_segments: Option<u64>,
    pub(crate) retention_bytes: Option<u64>,
    /// Whether to wait, or to stop and recover offline.
    pub(crate) advice: Option<String>,
    pub(crate) dirs: Vec<BootDirLine<'a>>,
    pub(crate) threads: Vec<BootThreadLine<'a>>,
    pub(crate) sources: Vec<BootSourceLine<'a>>,
}

/// The progress of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootDirLine<'a> {
    pub(crate) dir: &'a str,
    pub(crate) unclean: Option<bool>,
    pub(crate) offline: bool,
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) bytes_per_s: Option<u64>,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: Option<u64>,
    /// The source that provides `logs_done`.
    pub(crate) logs_source: Option<&'static str>,
    pub(crate) left_ms: Option<i64>,
}

/// The partition that one recovery thread is working on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootThreadLine<'a> {
    pub(crate) dir: &'a str,
    pub(crate) thread: usize,
    /// The partition dir's name.
    pub(crate) partition: &'a str,
    pub(crate) base_offset: i64,
    pub(crate) segments_done: u64,
    pub(crate) segments_total: Option<u64>,
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
}

/// A source of the numbers, and the time of its last update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootSourceLine<'a> {
    pub(crate) source: &'static str,
    pub(crate) at: Option<String>,
    pub(crate) trouble: Option<&'a str>,
    /// The number of times the server log was rotated or truncated.
    pub(crate) turned: u64,
}

/// A problem that Kafka logged during the startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootFindingLine<'a> {
    pub(crate) code: &'static str,
    pub(crate) severity: Severity,
    pub(crate) dir: Option<&'a str>,
    /// The partition dir's name.
    pub(crate) partition: Option<&'a str>,
    /// The base offset of the truncated segment. It is absent if nothing was truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) base_offset: Option<i64>,
    /// The bytes truncated from a segment; `null` if that is unknown or nothing was truncated.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) text: &'a str,
    pub(crate) next: &'a str,
}

/// The outcome of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootEndLine<'a> {
    pub(crate) at: Option<String>,
    /// `up`, `up_sync_unknown`, `failed`, `hung`, `stopped`, `killed`, `stopped_after_start`, `died_after_start` or
    /// `exited_after_start`.
    pub(crate) outcome: &'static str,
    /// The time of the outcome, as the server log has it. It is absent for a broker that is up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) logged_at: Option<String>,
    pub(crate) text: &'a str,
    /// The remedy. It is absent if none is needed or known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<&'a str>,
    pub(crate) losses: u64,
    pub(crate) exit: u8,
}
