//! Turns chunks of a server log into events.
//!
//! A truncation of the KRaft metadata log during startup is not always a loss: a node fetches the truncated records
//! again if another node is a voter. Kafka logs the voters shortly after the truncation, so the events of a truncation
//! are held back until then.

use super::event::{StartupEvent, inline_cause};
use super::exception::{COMMIT_FAILED, OutsideErrors, exception_in_line, jvm_failure, trace_detail};
use super::failure::RegistrationObstacles;
use super::layout::{LineSplitter, PROCESS_START_MARKER, RedactedLine, pattern};
use super::line::{LineTime, LogLine};
use super::symptoms::Symptoms;

/// The number of lines without a time and a level after which the input is refused. A container's start script prints
/// a few hundred before the broker logs.
const MAX_UNPARSED_LINES: u64 = 2000;
/// Parts of messages that are always an event. Without the event, the line was split wrongly.
const STARTUP_MESSAGES: [&str; 3] = [PROCESS_START_MARKER, "Loading logs from log dirs", "Kafka Server started"];
/// The characters of a line that an error quotes.
const QUOTED_CHARS: usize = 160;

pub(crate) const METADATA_LOG: &str = "__cluster_metadata-0";
const FETCHED_AGAIN: &str =
    "this node is not the only voter, so it fetches the truncated records again from the quorum leader";
/// The most events of a metadata log truncation that are held back. It logs about five.
const MAX_DELAYED: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimedEvent {
    /// The time of the line. An exception gets the time of the line before it.
    pub time: LineTime,
    pub event: StartupEvent,
}

/// Which exception lines belong to the last event.
#[derive(Debug, Clone, Copy, Default)]
enum ExpectedTrace {
    #[default]
    Nothing,
    /// Its first exception.
    Exception,
    /// Its first exception and that exception's causes, because the event is an error.
    ExceptionAndCauses,
    /// Only `Caused by:` lines and stack frames, because the first exception was read.
    Causes,
}

/// Whether the layout is known to be read correctly.
#[derive(Debug, Default)]
enum LayoutProof {
    #[default]
    Unproven,
    /// A line of a startup was recognized.
    Proven,
    /// This line of a startup was not recognized.
    Unknown(String),
}

/// Reads a log of any layout as it grows, without keeping its lines.
#[derive(Debug, Default)]
pub struct ServerLogReader {
    splitter: LineSplitter,
    parser: EventParser,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
struct EventParser {
    last_time: Option<LineTime>,
    expected_trace: ExpectedTrace,
    truncation: TruncationFilter,
    /// The logged reasons why the broker cannot register. One becomes the cause of the event at which it gives up.
    obstacles: RegistrationObstacles,
    layout: LayoutProof,
    /// Whether the layout has `[thread]: ` before each message. Some of Kafka's own messages start like that.
    has_thread_label: bool,
    /// The errors that a start script or the JVM has printed outside Kafka's logging.
    outside_errors: OutsideErrors,
    symptoms: Symptoms,
    /// Whether a log line has given an event. `outside_errors` are then dropped, because Kafka ran after them.
    has_emitted: bool,
}

impl ServerLogReader {
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a reader for a log that was last written at Unix time `ms`, which dates lines that have no date.
    pub(super) fn written_around(ms: Option<i64>) -> Self {
        Self { splitter: LineSplitter::written_around(ms), parser: EventParser::default() }
    }

    /// Consumes the next bytes and passes each event in them to the callback.
    pub fn feed(&mut self, bytes: &[u8], emit: impl FnMut(TimedEvent)) {
        self.feed_with_lines(bytes, |_| {}, emit);
    }

    /// Works like [`Self::feed`], and also passes each line to `on_line`.
    pub(super) fn feed_with_lines(
        &mut self,
        bytes: &[u8],
        mut on_line: impl FnMut(RedactedLine<'_>),
        mut emit: impl FnMut(TimedEvent),
    ) {
        self.splitter.feed(bytes, &mut |entry| {
            on_line(entry);
            self.parser.take_entry(entry, &mut emit);
        });
    }

    /// Ends the log. A last line without a newline is parsed too.
    pub fn finish(&mut self, mut emit: impl FnMut(TimedEvent)) {
        self.splitter.finish(&mut |entry| self.parser.take_entry(entry, &mut emit));
        self.parser.flush_outside_errors(&mut emit);
        self.parser.truncation.flush(&mut emit);
    }

    /// Returns what the lines so far show about a running broker.
    pub(in crate::observe) fn symptoms(&mut self) -> &Symptoms {
        self.parser.symptoms.count_pending();
        &self.parser.symptoms
    }

    pub fn line_count(&self) -> u64 {
        self.splitter.lines()
    }

    pub fn partly_parsed_count(&self) -> u64 {
        self.splitter.partly_parsed_count()
    }

    /// Returns the time of the last line that has one.
    pub fn last_time(&self) -> Option<LineTime> {
        self.parser.last_time
    }

    /// Returns whether the last line had only a time of day.
    pub(super) fn is_date_inferred(&self) -> bool {
        self.splitter.is_date_inferred()
    }

    /// Returns whether there were lines but none had a time and a level. The input is then another program's log or has
    /// an unknown layout.
    pub fn has_only_unparsed_lines(&self) -> bool {
        self.line_count() > 0 && self.parser.last_time.is_none()
    }

    /// Returns why reading on is useless, however the input continues.
    pub(crate) fn input_problem(&self) -> Option<String> {
        self.splitter.input_problem().or_else(|| match &self.parser.layout {
            LayoutProof::Unknown(line) => Some(format!(
                "the layout of the log is unknown; krescue needs a time, a level and the message, but found {line:?}"
            )),
            _ => (self.has_only_unparsed_lines() && self.line_count() >= MAX_UNPARSED_LINES)
                .then(|| format!("none of the first {MAX_UNPARSED_LINES} lines has a timestamp and a log level")),
        })
    }

    pub(super) fn clear_input_problem(&mut self) {
        self.splitter.clear_input_problem();
        self.parser.layout = LayoutProof::Unproven;
    }
}

impl EventParser {
    /// Handles one line. A line with a time and a level may be an event. Other text may be the exception of the
    /// previous event, or the output of a script.
    fn take_entry(&mut self, entry: RedactedLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        self.symptoms.add_line(entry);
        match entry {
            RedactedLine::Parsed(time, line) => self.take_line(time, line, emit),
            RedactedLine::Text(text) => {
                let is_undated = self.last_time.is_none_or(|time| time == LineTime::UNKNOWN);
                if is_undated && let Some(line) = pattern::split_without_time(text) {
                    return self.take_undated_line(line, emit);
                }
                self.check_layout(text);
                let Some(time) = self.last_time else {
                    return self.outside_errors.add_text(text);
                };
                if let Some(event) = self.event_in_trace(text) {
                    self.has_emitted = true;
                    self.truncation.emit_or_delay(TimedEvent { time, event }, emit);
                } else if !self.has_emitted {
                    self.outside_errors.add_script_output(text);
                }
            }
        }
    }

    /// Handles a line with a level and no time. Scripts print those too, so only a known message counts as Kafka's.
    fn take_undated_line(&mut self, line: LogLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        match StartupEvent::parse(&line) {
            // An earlier line without a time was Kafka's, so this one counts as Kafka's too.
            _ if self.last_time.is_some() => self.take_line(LineTime::UNKNOWN, line, emit),
            Some(event @ StartupEvent::Error(_)) => self.outside_errors.add_logged_event(event),
            Some(event) => {
                // Errors before a new process were harmless. Otherwise they belong to this startup, and come first.
                if event != StartupEvent::ProcessStarted {
                    self.flush_outside_errors(emit);
                }
                self.take_line(LineTime::UNKNOWN, line, emit);
            }
            // A JVM that gets no memory prints this with the word INFO, so it looks like a log line.
            None if line.message.contains(COMMIT_FAILED) => self.outside_errors.add_script_output(line.message),
            None => self.check_layout(line.message),
        }
    }

    /// Reports the errors that a script or the JVM has printed, unless a log line has given an event.
    fn flush_outside_errors(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        let events = std::mem::take(&mut self.outside_errors).into_events();
        if self.has_emitted {
            return;
        }
        for event in events {
            let time = *self.last_time.get_or_insert(LineTime::UNKNOWN);
            emit(TimedEvent { time, event });
        }
    }

    /// Handles a line of Kafka's logging: emits its event, if it has one, and notes which trace may follow.
    fn take_line(&mut self, time: LineTime, mut line: LogLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        self.has_thread_label |= line.message.starts_with("[main]: ");
        if self.has_thread_label
            && line.message.starts_with('[')
            && let Some((_, message)) = line.message.split_once("]: ")
        {
            line.message = message;
        }
        let event = StartupEvent::parse(&line);
        let obstacle = self.obstacles.note_line(time, &line, event.as_ref());
        self.expected_trace = match event {
            None => ExpectedTrace::Nothing,
            Some(StartupEvent::Error(_) | StartupEvent::Fatal(_)) => ExpectedTrace::ExceptionAndCauses,
            Some(_) => ExpectedTrace::Exception,
        };
        match event {
            None => self.check_layout(line.message),
            // An error needs no known message, so it does not prove that the line was split correctly.
            Some(StartupEvent::Error(_)) => {}
            Some(_) => self.layout = LayoutProof::Proven,
        }
        self.last_time = Some(time);
        self.has_emitted |= event.is_some();
        self.outside_errors.forget_script_errors();
        self.truncation.release_if_voters_named(line.message, emit);
        if let Some(event) = event {
            for event in std::iter::once(event).chain(inline_cause(line.message).or(obstacle)) {
                self.truncation.emit_or_delay(TimedEvent { time, event }, emit);
            }
        }
    }

    /// Takes a `text` that gave no event. If it has one of the `STARTUP_MESSAGES`, an unproven layout becomes unknown.
    fn check_layout(&mut self, text: &str) {
        if matches!(self.layout, LayoutProof::Unproven) && STARTUP_MESSAGES.iter().any(|part| text.contains(part)) {
            self.layout = LayoutProof::Unknown(text.chars().take(QUOTED_CHARS).collect());
        }
    }

    /// Returns the event in a line without time and level.
    fn event_in_trace(&mut self, text: &str) -> Option<StartupEvent> {
        self.obstacles.note_trace_line(text);
        if let Some(failure) = jvm_failure(text) {
            self.expected_trace = ExpectedTrace::Causes;
            return Some(StartupEvent::Fatal(failure.to_owned()));
        }
        let (exception, expected) = match self.expected_trace {
            ExpectedTrace::Nothing => return None,
            ExpectedTrace::Exception => (exception_in_line(text)?, ExpectedTrace::Nothing),
            ExpectedTrace::ExceptionAndCauses => (exception_in_line(text)?, ExpectedTrace::Causes),
            ExpectedTrace::Causes => return trace_detail(text).map(StartupEvent::Cause),
        };
        self.expected_trace = expected;
        Some(StartupEvent::Cause(exception.to_owned()))
    }
}

/// Delays the events of a metadata log truncation until a line shows whether the quorum has another voter.
#[derive(Debug, Default)]
struct TruncationFilter {
    delayed: Vec<TimedEvent>,
}

impl TruncationFilter {
    fn emit_or_delay(&mut self, timed: TimedEvent, emit: &mut impl FnMut(TimedEvent)) {
        let is_cause_of_delayed = matches!(timed.event, StartupEvent::Cause(_)) && !self.delayed.is_empty();
        if (is_cause_of_delayed || timed.event.truncates_metadata_log()) && self.delayed.len() < MAX_DELAYED {
            return self.delayed.push(timed);
        }
        // Recovery logs these between the truncation and the voters, so they do not end the delay.
        let is_progress =
            matches!(timed.event, StartupEvent::SegmentBegun { .. } | StartupEvent::SnapshotWritten { .. });
        if !is_progress {
            self.flush(emit);
        }
        emit(timed);
    }

    fn release_if_voters_named(&mut self, message: &str, emit: &mut impl FnMut(TimedEvent)) {
        if self.delayed.is_empty() {
            return;
        }
        match has_other_voter(message) {
            Some(true) => self.flush_as_harmless(emit),
            Some(false) => self.flush(emit),
            None => {}
        }
    }

    /// Releases the delayed events unchanged: without evidence of another voter, the truncation is a loss.
    fn flush(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        self.delayed.drain(..).for_each(emit);
    }

    /// Reports only the truncation point, with the reason why nothing is lost.
    fn flush_as_harmless(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        for timed in self.delayed.drain(..) {
            if matches!(timed.event, StartupEvent::Cut { .. }) {
                let time = timed.time;
                emit(timed);
                let event = StartupEvent::Cause(FETCHED_AGAIN.to_owned());
                emit(TimedEvent { time, event });
            }
        }
    }
}

/// Returns whether the quorum has a voter other than this node; `None` if `message` does not name the voters.
fn has_other_voter(message: &str) -> Option<bool> {
    let (node, text) = message.strip_prefix("[RaftManager id=")?.split_once("] ")?;
    let voters: Vec<&str> = if text.starts_with("Starting voters are ") {
        let keys = text.split("ReplicaKey(id=").skip(1);
        keys.filter_map(|key| key.split(',').next()).collect()
    } else {
        // Releases before 3.8 name the voters only in state transitions.
        let (list, _) = text.split_once(" voters=[")?.1.split_once(']')?;
        list.split(", ").filter(|id| !id.is_empty()).collect()
    };
    (!voters.is_empty()).then(|| voters.iter().any(|id| *id != node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_are_read_from_a_state_transition() {
        let transition = |voters: &str| {
            has_other_voter(&format!(
                "[RaftManager id=1] Completed transition to Unattached(epoch=3, voters=[{voters}], electionTimeoutMs=1849) from null"
            ))
        };
        assert_eq!(transition("1"), Some(false));
        assert_eq!(transition("1, 2, 3"), Some(true));
        assert_eq!(transition("11"), Some(true));
        assert_eq!(transition(""), None);
    }
}
