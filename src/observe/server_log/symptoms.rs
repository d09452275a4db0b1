//! Collects what the server log of a running broker shows about its health: ISR changes, failed fetches, refused writes
//! and other errors. Repeats of a symptom are counted, with their times.
//!
//! That includes the log dirs that went offline in the current run, each with the time and the first error.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::cause_kind::ErrorCauseKind;
use super::event::{RAFT_PREFIX, StartupEvent, capped_text};
use super::exception::{caused_by_in_line, exception_in_line};
use super::files::read_log_end;
use super::journal::read_journal_end;
use super::last_run::utc_offset_ms;
use super::layout::{LineSplitter, PROCESS_START_MARKER, RedactedLine, pattern};
use super::line::{LineTime, LogLevel, LogLine};
use super::startup::LoggedStartups;
use crate::terms::{IsrExits, Recurrence, Timestamp, TopicPartition, limits};

/// The number of different errors and partitions that are kept.
const MAX_KEPT: usize = 1000;
/// Part of the warning about a connection that failed without a timeout.
const REFUSED: &str = "could not be established";
/// Parts of messages and stack frames that only a broker with clients or replication logs.
const SERVING_MARKERS: &[&str] = &[
    "[ReplicaFetcher ",
    "[ReplicaFetcherThread",
    "[Partition ",
    "Shrinking ISR",
    "Error processing ",
    "[KafkaApi",
    "kafka.server.KafkaApis.",
    "kafka.network.Processor.",
    "Error while accepting connection",
    "Unexpected error from /",
    "Failed authentication with /",
    "Error while appending records",
    "Error while rolling log segment",
    "Rolled new log segment",
    "in scheduled task",
    "Unable to send a heartbeat",
    "to rebalance group",
    "-log-cleaner-thread-",
];

/// Why a follower has no connection to a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum ConnectFailure {
    /// The connection was refused, timed out or was closed.
    #[default]
    Network,
    HostName,
    /// The TLS handshake or the SASL login failed.
    Authentication,
}

#[derive(Debug, Default)]
pub(crate) struct FailedFetches {
    pub(crate) address: Option<String>,
    pub(crate) failure: ConnectFailure,
    pub(crate) times: Recurrence,
}

impl FailedFetches {
    /// A fetcher that cannot connect logs that at least this often, in ms: `replica.socket.timeout.ms` is 30 s.
    pub(crate) const MAX_SILENCE_MS: i64 = 45_000;
}

/// The writes that one partition refused because its ISR was too small.
#[derive(Debug, Default)]
pub(crate) struct RefusedWrites {
    pub(crate) min_isr: usize,
    pub(crate) times: Recurrence,
}

/// A partition that a fetcher has given up on.
#[derive(Debug, Default)]
pub(crate) struct FailedPartition {
    pub(crate) error: String,
    pub(crate) times: Recurrence,
}

/// The warnings or errors with the same cause.
#[derive(Debug)]
pub(crate) struct LoggedError {
    pub(crate) kind: ErrorCauseKind,
    pub(crate) level: LogLevel,
    /// The newest message, with its exception.
    pub(crate) text: String,
    pub(crate) times: Recurrence,
    exception_class: String,
}

/// The line to which the following exceptions belong.
#[derive(Debug)]
struct PendingLine {
    level: LogLevel,
    message: String,
    exception: String,
}

/// The symptoms of the newest process in a log.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Symptoms {
    pub(crate) isr_exits: IsrExits,
    /// The failed fetches, by the id of the leader.
    pub(crate) failed_fetches: BTreeMap<i32, FailedFetches>,
    pub(crate) refused_writes: BTreeMap<TopicPartition, RefusedWrites>,
    /// The writes that failed because an index has entries beyond the log end.
    pub(crate) failed_appends: BTreeMap<TopicPartition, Recurrence>,
    pub(crate) failed_partitions: BTreeMap<TopicPartition, FailedPartition>,
    /// The other errors, with the newest last.
    pub(crate) errors: Vec<LoggedError>,
    /// Whether a line shows that the broker was up or lost its quorum. A startup watch reports symptoms in that case.
    pub(crate) is_serving: bool,
    /// Whether a startup is in progress. Its lines are no symptoms.
    is_starting: bool,
    /// Whether the last change of the Raft state left this node without a leader.
    lacks_raft_leader: bool,
    /// Whether the caller knows that the broker is up. A process start then does not set `is_starting`.
    is_known_up: bool,
    pending: Option<PendingLine>,
    last_time: Option<LineTime>,
}

impl Symptoms {
    /// Reads the end of the log at `path`. The times are in UTC.
    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        let (texts, written_at) = read_log_end(path, limits::RECENT_LOG.bytes())?;
        Ok(Self::parse(&texts, written_at))
    }

    /// Reads the end of the journal of `unit`. The times are in UTC.
    pub(crate) fn of_journal(unit: &str) -> Option<Self> {
        Some(Self::parse(&[read_journal_end(unit)?], None))
    }

    fn parse(texts: &[Vec<u8>], written_at: Option<Timestamp>) -> Self {
        let mut splitter = LineSplitter::written_around(written_at.map(|at| at.0));
        let mut found = Self { is_known_up: true, ..Self::default() };
        for text in texts {
            splitter.feed(text, &mut |entry| found.add_line(entry));
            splitter.finish(&mut |entry| found.add_line(entry));
        }
        found.count_pending();
        let zone = found.last_time.and_then(|last| utc_offset_ms(last, written_at)).unwrap_or(0);
        let fetches = found.failed_fetches.values_mut().map(|fetch| &mut fetch.times);
        let writes =
            found.refused_writes.values_mut().map(|write| &mut write.times).chain(found.failed_appends.values_mut());
        let errors = found.errors.iter_mut().map(|error| &mut error.times);
        let failed = found.failed_partitions.values_mut().map(|partition| &mut partition.times);
        for times in found.isr_exits.times_mut().chain(failed).chain(fetches).chain(writes).chain(errors) {
            // Convert from the broker's local time to UTC.
            times.remove_zone(zone);
        }
        found
    }

    pub(crate) fn newest_error(&self, kind: ErrorCauseKind) -> Option<&LoggedError> {
        self.errors.iter().rfind(|error| error.kind == kind)
    }

    /// Returns the time of the last line, by the log's own clock.
    pub(crate) fn last_line_time(&self) -> Timestamp {
        Timestamp(self.last_time.unwrap_or(LineTime::UNKNOWN).0)
    }

    pub(super) fn add_line(&mut self, entry: RedactedLine<'_>) {
        match entry {
            RedactedLine::Parsed(time, line) => self.take_line(Some(time), &line),
            RedactedLine::Text(_) if self.is_starting => {}
            RedactedLine::Text(text) if self.last_time.is_some() => self.take_trace_line(text),
            RedactedLine::Text(text) => match pattern::split_without_time(text) {
                Some(line) => self.take_line(None, &line),
                None => self.take_trace_line(text),
            },
        }
    }

    /// Handles one log line. A new process or a finished startup resets the symptoms. A warning or an error is pending
    /// until `count_pending`, because its exception follows on later lines.
    fn take_line(&mut self, time: Option<LineTime>, line: &LogLine<'_>) {
        self.count_pending();
        let message = line.message;
        let is_known_up = self.is_known_up;
        let has_started_with_zookeeper = message.ends_with("] started") && message.contains("[KafkaServer ");
        if message.contains(PROCESS_START_MARKER) {
            *self = Self { is_starting: !is_known_up, is_known_up, ..Self::default() };
        } else if message.ends_with("Kafka Server started") || has_started_with_zookeeper {
            // Failed partitions and the coordinators' errors can occur during the startup and outlast it.
            let failed_partitions = std::mem::take(&mut self.failed_partitions);
            let mut errors = std::mem::take(&mut self.errors);
            errors.retain(|error| error.kind == ErrorCauseKind::CoordinatorState);
            *self = Self { is_serving: true, is_known_up, failed_partitions, errors, ..Self::default() };
        }
        self.last_time = time;
        if self.is_starting {
            return;
        }
        self.note_serving(message);
        if message.contains("ISR ") {
            self.note_isr_change(message);
        }
        if message.contains("]: Starting") {
            self.note_fetcher_start(message);
        }
        let level = if self.shows_lost_quorum(message) { LogLevel::Error } else { line.level };
        if message.ends_with(" marked as failed") {
            self.note_failed_partition(message);
        }
        if level >= LogLevel::Warn {
            self.pending =
                Some(PendingLine { level, message: capped_text(message).to_owned(), exception: String::new() });
        }
    }

    /// Returns whether `message` shows that the quorum has no leader. When this node becomes a leader or a follower
    /// again, the earlier errors of that kind are removed.
    fn shows_lost_quorum(&mut self, message: &str) -> bool {
        let is_of_raft = message.starts_with(RAFT_PREFIX);
        if is_of_raft && let Some(state) = text_after(message, "Completed transition to ") {
            self.lacks_raft_leader = !state.starts_with("Leader") && !state.starts_with("Follower");
            self.errors.retain(|error| self.lacks_raft_leader || error.kind != ErrorCauseKind::LostQuorum);
        }
        // With a leader, a heartbeat can also time out under load.
        let may_show = is_of_raft || self.lacks_raft_leader && message.starts_with("[BrokerLifecycleManager");
        let is_lost = may_show && ErrorCauseKind::classify(message) == ErrorCauseKind::LostQuorum;
        self.is_serving |= is_lost;
        is_lost
    }

    fn note_serving(&mut self, text: &str) {
        self.is_serving = self.is_serving || SERVING_MARKERS.iter().any(|marker| text.contains(marker));
    }

    /// Gives the pending line the last exception of its stack trace. A trace after a line below WARN is ignored.
    fn take_trace_line(&mut self, text: &str) {
        self.note_serving(text);
        if self.pending.is_none() && self.last_time.is_some() {
            return;
        }
        if let Some(exception) = exception_in_line(text).or_else(|| caused_by_in_line(text)) {
            // A pasted stack trace has no line before it.
            let bare = || PendingLine { level: LogLevel::Error, message: String::new(), exception: String::new() };
            exception.clone_into(&mut self.pending.get_or_insert_with(bare).exception);
        }
    }

    fn note_isr_change(&mut self, message: &str) -> Option<()> {
        let partition = partition_after(message, "[Partition ")?;
        let (old_isr, new_isr) = match text_after(message, "ing ISR from ") {
            Some(rest) => (leading_ids(rest), leading_ids(text_after(rest, " to ")?)),
            None => (Vec::new(), leading_ids(text_after(message, "ISR updated to ")?)),
        };
        let at = self.last_line_time();
        self.isr_exits.change(&partition.topic, partition.partition, &old_isr, &new_isr, at);
        Some(())
    }

    /// Counts the pending warning or error, now that its root cause is known. Each `count_` function that it tries
    /// returns `Some` if the text is of its kind.
    pub(super) fn count_pending(&mut self) {
        let Some(PendingLine { level, message, exception }) = self.pending.take() else {
            return;
        };
        let separator = if message.is_empty() || exception.is_empty() { "" } else { ": " };
        let text = format!("{message}{separator}{exception}");
        let was_counted = self.count_refused_write(&text).is_some()
            || self.count_failed_append(&text).is_some()
            || self.count_failed_fetch(&text).is_some();
        if was_counted || (level == LogLevel::Warn && exception.is_empty()) {
            return;
        }
        let kind = ErrorCauseKind::classify(&text);
        let exception_class = exception.split(':').next().unwrap_or_default().to_owned();
        let same_cause = self
            .errors
            .iter()
            .position(|error| (error.kind, error.level) == (kind, level) && error.exception_class == exception_class);
        let mut times = same_cause.map_or_default(|at| self.errors.remove(at).times);
        times.add(self.last_line_time());
        if self.errors.len() < MAX_KEPT {
            self.errors.push(LoggedError { kind, level, text, times, exception_class });
        }
    }

    fn count_refused_write(&mut self, text: &str) -> Option<()> {
        let rest = text_after(text, "satisfy the min.isr requirement of ")?;
        let min_isr = usize::try_from(*leading_ids(rest).first()?).ok()?;
        let partition = partition_after(rest, "for partition ")?;
        let at = self.last_line_time();
        self.is_serving = true;
        if self.refused_writes.len() < MAX_KEPT || self.refused_writes.contains_key(&partition) {
            let refused = self.refused_writes.entry(partition).or_default();
            refused.min_isr = min_isr;
            refused.times.add(at);
        }
        Some(())
    }

    /// Counts an append that failed on an index entry beyond the log end. Other failed appends are ignored, because a
    /// producer can cause those.
    fn count_failed_append(&mut self, text: &str) -> Option<()> {
        let rest = text_after(text, "Error processing append operation on partition ")?;
        let (name, exception) = rest.split_once(": ")?;
        if !exception.contains("InvalidOffsetException: Attempt to append an offset") {
            return None;
        }
        // Newer releases put the topic's id before the name.
        let (topic, number) = name.rsplit(':').next()?.rsplit_once('-')?;
        let partition = TopicPartition::new(topic, number.parse().ok()?);
        let at = self.last_line_time();
        if self.failed_appends.len() < MAX_KEPT || self.failed_appends.contains_key(&partition) {
            self.failed_appends.entry(partition).or_default().add(at);
        }
        Some(())
    }

    /// Records a partition that a fetcher has marked as failed, if an error in the same second names it. A change of
    /// leader also marks a partition as failed for a moment, but without an error.
    fn note_failed_partition(&mut self, message: &str) -> Option<()> {
        let partition = partition_after(text_after(message, "[ReplicaFetcher ")?, "] Partition ")?;
        let at = self.last_line_time();
        let name = partition.to_string();
        let mut errors = self
            .errors
            .iter()
            .filter(|error| error.level > LogLevel::Warn && at.seconds_since(error.times.last()) == 0);
        let error = errors.rfind(|error| error.text.split([' ', ':']).any(|word| word == name))?;
        let exception = error.text.find(&error.exception_class).and_then(|at| error.text.get(at..))?;
        if self.failed_partitions.len() < MAX_KEPT {
            let failed = self.failed_partitions.entry(partition).or_default();
            exception.clone_into(&mut failed.error);
            failed.times.add(at);
        }
        Some(())
    }

    /// Forgets the failed fetches from a leader when a new fetcher starts for it. They belong to an earlier outage.
    fn note_fetcher_start(&mut self, message: &str) -> Option<()> {
        let leader = *leading_ids(text_after(text_after(message, "[ReplicaFetcherThread-")?, "-")?).first()?;
        self.failed_fetches.remove(&leader).map(drop)
    }

    /// Counts a fetcher's failed connection to its leader. After a long pause the count restarts, as for a new outage.
    fn count_failed_fetch(&mut self, text: &str) -> Option<()> {
        let leader = *leading_ids(text_after(text_after(text, "[ReplicaFetcher ")?, "leaderId=")?).first()?;
        let has = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
        let failure = if has(&["UnknownHostException"]) {
            Some(ConnectFailure::HostName)
        } else if has(&[
            "failed authentication",
            "during authentication",
            "AuthenticationException",
            "SSLHandshakeException",
        ]) {
            Some(ConnectFailure::Authentication)
        } else if has(&[REFUSED, "Failed to connect within", "was disconnected before"]) {
            Some(ConnectFailure::Network)
        } else if has(&["IOException: Connection to "]) {
            // This follows each failure, whatever its cause.
            None
        } else {
            return None;
        };
        let at = self.last_line_time();
        let fetches = self.failed_fetches.entry(leader).or_default();
        // Detect a new outage by the pause before it, because a log at level WARN does not show a fetcher's start. A
        // timeout can explain a long pause, but a refused connection fails at once.
        let is_same_outage = if has(&[REFUSED]) {
            fetches.times.is_ongoing(at, FailedFetches::MAX_SILENCE_MS)
        } else {
            at.0.saturating_sub(fetches.times.last().0) <= FailedFetches::MAX_SILENCE_MS
        };
        if !is_same_outage {
            fetches.times = Recurrence::default();
        }
        fetches.failure = failure.unwrap_or(fetches.failure);
        fetches.address = leader_address(text).or(fetches.address.take());
        fetches.times.add(at);
        Some(())
    }
}

fn text_after<'a>(text: &'a str, part: &str) -> Option<&'a str> {
    Some(text.split_once(part)?.1)
}

/// Parses the broker ids at the start of `text`: `2,1` or `[2, 1]`.
fn leading_ids(text: &str) -> Vec<i32> {
    let list = text.split(|character: char| !character.is_ascii_digit() && !"[, ".contains(character)).next();
    list.unwrap_or_default().split(['[', ',', ' ']).filter_map(|id| id.parse().ok()).collect()
}

fn partition_after(text: &str, part: &str) -> Option<TopicPartition> {
    let (topic, number) = text_after(text, part)?.split([' ', ',']).next()?.rsplit_once('-')?;
    Some(TopicPartition::new(topic, number.trim_end_matches('.').parse().ok()?))
}

/// Returns the leader's address from `HOST:PORT (id: 1 ...)` or `node 1 (HOST/IP:PORT)`.
fn leader_address(text: &str) -> Option<String> {
    let word = match text.split_once(" (id: ") {
        Some((before, _)) => before.rsplit(' ').next()?,
        None => text_after(text_after(text, "Connection to node ")?, "(")?.split(')').next()?,
    };
    Some(word.trim_start_matches('/').to_owned())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DirFailure {
    /// The log dir, as the broker names it.
    pub dir: String,
    /// The time of the failure, in the log's time zone.
    pub at: LineTime,
    /// The first error that names it, with its exception.
    pub cause: Option<String>,
}

/// Returns the log dirs that went offline since the broker last started.
pub(crate) fn dir_failures(startups: &LoggedStartups) -> Vec<DirFailure> {
    let Some(startup) = startups.last() else {
        return Vec::new();
    };
    let mut failures: Vec<DirFailure> = Vec::new();
    for (index, problem) in startup.problems.iter().enumerate() {
        let dir = match &problem.event {
            StartupEvent::DirOffline { dir } => dir.as_str(),
            StartupEvent::Fatal(text) if let Some(dir) = metadata_dir_of(text) => dir,
            _ => continue,
        };
        if failures.iter().any(|failure| failure.dir == dir) {
            continue;
        }
        let cause = startup.problems.iter().take(index).find_map(|earlier| {
            let text = match &earlier.event {
                StartupEvent::Error(text) => text.clone(),
                StartupEvent::LogFailed { path, .. } => format!("could not load {path}"),
                _ => return None,
            };
            text.contains(dir).then(|| match &earlier.cause {
                Some(cause) => format!("{text}: {cause}"),
                None => text,
            })
        });
        failures.push(DirFailure { dir: dir.to_owned(), at: problem.time, cause });
    }
    failures
}

/// Reads the dir of "Shutdown broker because the metadata log dir D has failed".
fn metadata_dir_of(text: &str) -> Option<&str> {
    text.split_once("because the metadata log dir ")?.1.strip_suffix(" has failed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::server_log::reader::ServerLogReader;

    const REFUSAL: &str = "WARN [ReplicaFetcher replicaId=1, leaderId=2, fetcherId=0] Connection to node 2 \
        (/127.0.0.1:9092) could not be established. Node may not be available. (org.apache.kafka.clients.NetworkClient)";
    const TIMEOUT: &str = "WARN [ReplicaFetcher replicaId=1, leaderId=2, fetcherId=0] Error in response for fetch \
        request (kafka.server.ReplicaFetcherThread)\njava.net.SocketTimeoutException: Failed to connect within 30000 ms";
    const START: &str = "INFO [ReplicaFetcherThread-0-2]: Starting (kafka.server.ReplicaFetcherThread)";

    /// Returns for how many seconds broker 2 has been unreachable. Each line has its second.
    fn outage(lines: &[(u32, &str)]) -> u64 {
        let line = |(second, text): &(u32, &str)| format!("[2026-12-31 11:33:{second:02},000] {text}\n");
        let log: String = lines.iter().map(line).collect();
        Symptoms::parse(&[log.into_bytes()], None).failed_fetches[&2].times.seconds()
    }

    #[test]
    fn failures_at_the_stop_and_at_the_return_of_a_leader_are_two_outages() {
        assert_eq!(outage(&[(4, REFUSAL), (44, START), (44, REFUSAL)]), 0);
        assert_eq!(outage(&[4, 5, 6, 44, 45].map(|second| (second, REFUSAL))), 1);
    }

    #[test]
    fn slow_attempts_and_the_fetchers_of_other_leaders_do_not_end_an_outage() {
        assert_eq!(outage(&[(4, REFUSAL), (5, REFUSAL), (36, TIMEOUT)]), 32);
        assert_eq!(outage(&[0, 15, 30].map(|second| (second, REFUSAL))), 30);
        let other = START.replace("-0-2", "-2-3");
        assert_eq!(outage(&[(4, TIMEOUT), (20, &other), (35, TIMEOUT)]), 31);
    }

    fn failures(log: &str) -> Vec<(String, Option<String>)> {
        let mut reader = ServerLogReader::new();
        let mut startups = LoggedStartups::default();
        reader.feed(log.as_bytes(), |event| startups.add_event(event));
        reader.finish(|event| startups.add_event(event));
        dir_failures(&startups).into_iter().map(|failure| (failure.dir, failure.cause)).collect()
    }

    #[test]
    fn the_first_error_that_names_the_dir_is_the_cause() {
        let log = "\
[2026-11-30 14:00:00,000] INFO Starting log manager (kafka.log.LogManager)\n\
[2026-11-30 14:00:01,000] ERROR Error while writing to checkpoint file /d2/x (a.LogDirFailureChannel)\n\
java.io.IOException: Read-only file system\n\
[2026-11-30 14:00:02,000] ERROR Error while writing to checkpoint file /d1/recovery-point-offset-checkpoint (a.LogDirFailureChannel)\n\
java.io.IOException: No space left on device\n\
\tat java.base/x.y(z.java:1)\n\
[2026-11-30 14:00:03,000] WARN [ReplicaManager broker=1] Stopped serving replicas in dir /d1 (kafka.server.ReplicaManager)\n";
        assert_eq!(
            failures(log),
            [(
                "/d1".to_owned(),
                Some(
                    "Error while writing to checkpoint file /d1/recovery-point-offset-checkpoint: \
                     java.io.IOException: No space left on device"
                        .to_owned()
                )
            )]
        );
    }
}
