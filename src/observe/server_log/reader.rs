//! Turns chunks of a server log into events.
//!
//! A truncation of the KRaft metadata log during startup is not always a loss: a node fetches the truncated records
//! again if another node is a voter. Kafka logs the voters shortly after the truncation, so the events of a truncation
//! are held back until then.

use super::event::{StartupEvent, inline_cause};
use super::exception::{COMMIT_FAILED, Excerpt, cause, detail, jvm_failure};
use super::failure::RegistrationObstacles;
use super::layout::{FIRST_MESSAGE, RedactedLine, Splitter, pattern};
use super::line::{LineTime, LogLine};
use super::symptoms::Symptoms;

/// The number of lines without a time and a level after which the input is refused. A container's start script prints
/// a few hundred before the broker logs.
const MAX_FOREIGN_LINES: u64 = 2000;
/// Parts of messages that are always an event. Without the event, the line was split wrongly.
const LANDMARKS: [&str; 3] = [FIRST_MESSAGE, "Loading logs from log dirs", "Kafka Server started"];
/// The characters of a line that an error quotes.
const QUOTED_CHARS: usize = 160;

/// The name of the metadata log's directory.
pub(crate) const METADATA_LOG: &str = "__cluster_metadata-0";
const FETCHED_AGAIN: &str =
    "this node is not the only voter, so it fetches the truncated records again from the quorum leader";
/// The most events of a metadata log truncation that are held back. It logs about five.
const MAX_HELD: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimedEvent {
    /// The time of the line. An exception gets the time of the line before it.
    pub time: LineTime,
    pub event: StartupEvent,
}

/// Which exception lines belong to the last event.
#[derive(Debug, Clone, Copy, Default)]
enum Expected {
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

/// Reads a log of any layout as it grows; holds at most one entry.
#[derive(Debug, Default)]
pub struct ServerLogReader {
    splitter: Splitter,
    events: Events,
}

/// Turns entries into events.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
struct Events {
    last: Option<LineTime>,
    expected: Expected,
    truncation: TruncationFilter,
    obstacles: RegistrationObstacles,
    layout: LayoutProof,
    /// Whether the layout has `[thread]: ` before each message. Some of Kafka's own messages start like that.
    has_thread_label: bool,
    /// The errors that a start script or the JVM has printed outside Kafka's logging.
    excerpt: Excerpt,
    symptoms: Symptoms,
    /// Whether a log line has given an event. The errors in `excerpt` are then dropped, because Kafka ran after them.
    has_reported: bool,
}

impl ServerLogReader {
    pub fn new() -> Self {
        Self::default()
    }

    /// See [`Splitter::written_around`].
    pub(super) fn written_around(ms: Option<i64>) -> Self {
        Self { splitter: Splitter::written_around(ms), events: Events::default() }
    }

    /// Consumes the next bytes and passes each event in them to the callback.
    pub fn feed(&mut self, bytes: &[u8], emit: impl FnMut(TimedEvent)) {
        self.feed_entries(bytes, |_| {}, emit);
    }

    /// Works like [`Self::feed`], and also passes each line to `see`.
    pub(super) fn feed_entries(
        &mut self,
        bytes: &[u8],
        mut see: impl FnMut(RedactedLine<'_>),
        mut emit: impl FnMut(TimedEvent),
    ) {
        self.splitter.feed(bytes, &mut |entry| {
            see(entry);
            self.events.entry(entry, &mut emit);
        });
    }

    /// Ends the log. A last line without a newline is parsed too.
    pub fn finish(&mut self, mut emit: impl FnMut(TimedEvent)) {
        self.splitter.finish(&mut |entry| self.events.entry(entry, &mut emit));
        self.events.flush_excerpt(&mut emit);
        self.events.truncation.flush(&mut emit);
    }

    /// Returns what the lines so far show about a running broker.
    pub(in crate::observe) fn symptoms(&mut self) -> &Symptoms {
        self.events.symptoms.close_line();
        &self.events.symptoms
    }

    pub fn lines(&self) -> u64 {
        self.splitter.lines()
    }

    /// Returns the number of lines that were too long or malformed, and only partly parsed.
    pub fn cut_lines(&self) -> u64 {
        self.splitter.cut_lines()
    }

    /// Returns the time of the last line that has one.
    pub fn last_time(&self) -> Option<LineTime> {
        self.events.last
    }

    /// Returns whether the last line had only a time of day.
    pub(super) fn is_date_inferred(&self) -> bool {
        self.splitter.is_date_inferred()
    }

    /// Returns whether there were lines but none had a time and a level. The input is then another program's log or has
    /// an unknown layout.
    pub fn is_foreign(&self) -> bool {
        self.lines() > 0 && self.events.last.is_none()
    }

    /// Returns why reading on is useless, however the input continues.
    pub(crate) fn problem(&self) -> Option<String> {
        self.splitter.problem().or_else(|| match &self.events.layout {
            LayoutProof::Unknown(line) => Some(format!(
                "the layout of the log is unknown; krescue needs a time, a level and the message, but found {line:?}"
            )),
            _ => (self.is_foreign() && self.lines() >= MAX_FOREIGN_LINES)
                .then(|| format!("none of the first {MAX_FOREIGN_LINES} lines has a timestamp and a log level")),
        })
    }

    /// Forgets the problems of the files that were read so far.
    pub(super) fn clear_problem(&mut self) {
        self.splitter.clear_problem();
        self.events.layout = LayoutProof::Unproven;
    }
}

impl Events {
    /// Handles one line. A line with a time and a level may be an event. Other text may be the exception of the
    /// previous event, or the output of a script.
    fn entry(&mut self, entry: RedactedLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        self.symptoms.take(entry);
        match entry {
            RedactedLine::Line(time, line) => self.line(time, line, emit),
            RedactedLine::Text(text) => {
                let is_undated = self.last.is_none_or(|time| time == LineTime::UNKNOWN);
                if let Some(line) = is_undated.then(|| pattern::without_time(text)).flatten() {
                    return self.undated_line(line, emit);
                }
                self.check_landmark(text);
                let Some(time) = self.last else {
                    return self.excerpt.text(text);
                };
                if let Some(event) = self.continuation(text) {
                    self.has_reported = true;
                    self.truncation.event(TimedEvent { time, event }, emit);
                } else if !self.has_reported {
                    self.excerpt.script_output(text);
                }
            }
        }
    }

    /// Handles a line with a level and no time. Scripts print such lines too, so only a known message shows that it is Kafka's.
    fn undated_line(&mut self, line: LogLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        match StartupEvent::parse(&line) {
            _ if self.last.is_some() => self.line(LineTime::UNKNOWN, line, emit),
            Some(event @ StartupEvent::Error(_)) => self.excerpt.line(event),
            Some(event) => {
                if event != StartupEvent::ProcessStarted {
                    self.flush_excerpt(emit);
                }
                self.line(LineTime::UNKNOWN, line, emit);
            }
            None if line.message.contains(COMMIT_FAILED) => self.excerpt.script_output(line.message),
            None => self.check_landmark(line.message),
        }
    }

    /// Reports the errors that a script or the JVM has printed, unless a log line has given an event.
    fn flush_excerpt(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        let events = std::mem::take(&mut self.excerpt).into_events();
        if self.has_reported {
            return;
        }
        for event in events {
            let time = *self.last.get_or_insert(LineTime::UNKNOWN);
            emit(TimedEvent { time, event });
        }
    }

    fn line(&mut self, time: LineTime, mut line: LogLine<'_>, emit: &mut impl FnMut(TimedEvent)) {
        self.has_thread_label |= line.message.starts_with("[main]: ");
        if self.has_thread_label
            && line.message.starts_with('[')
            && let Some((_, message)) = line.message.split_once("]: ")
        {
            line.message = message;
        }
        let event = StartupEvent::parse(&line);
        let obstacle = self.obstacles.line(time, &line, event.as_ref());
        self.expected = match event {
            None => Expected::Nothing,
            Some(StartupEvent::Error(_) | StartupEvent::Fatal(_)) => Expected::ExceptionAndCauses,
            Some(_) => Expected::Exception,
        };
        match event {
            None => self.check_landmark(line.message),
            Some(StartupEvent::Error(_)) => {}
            Some(_) => self.layout = LayoutProof::Proven,
        }
        self.last = Some(time);
        self.has_reported |= event.is_some();
        self.excerpt.survive();
        self.truncation.message(line.message, emit);
        if let Some(event) = event {
            for event in std::iter::once(event).chain(inline_cause(line.message).or(obstacle)) {
                self.truncation.event(TimedEvent { time, event }, emit);
            }
        }
    }

    /// Marks the layout as unknown if `text` has one of the `LANDMARKS` but gave no event, and no line has so far.
    fn check_landmark(&mut self, text: &str) {
        if matches!(self.layout, LayoutProof::Unproven) && LANDMARKS.iter().any(|landmark| text.contains(landmark)) {
            self.layout = LayoutProof::Unknown(text.chars().take(QUOTED_CHARS).collect());
        }
    }

    /// Returns the event in a line without time and level.
    fn continuation(&mut self, text: &str) -> Option<StartupEvent> {
        self.obstacles.continuation(text);
        if let Some(failure) = jvm_failure(text) {
            self.expected = Expected::Causes;
            return Some(StartupEvent::Fatal(failure.to_owned()));
        }
        let (exception, expected) = match self.expected {
            Expected::Nothing => return None,
            Expected::Exception => (cause(text)?, Expected::Nothing),
            Expected::ExceptionAndCauses => (cause(text)?, Expected::Causes),
            Expected::Causes => return detail(text).map(StartupEvent::Cause),
        };
        self.expected = expected;
        Some(StartupEvent::Cause(exception.to_owned()))
    }
}

/// Delays the events of a metadata log truncation until a line shows whether the quorum has another voter.
#[derive(Debug, Default)]
struct TruncationFilter {
    held: Vec<TimedEvent>,
}

impl TruncationFilter {
    /// Passes an event on, or holds it back.
    fn event(&mut self, timed: TimedEvent, emit: &mut impl FnMut(TimedEvent)) {
        let continues = matches!(timed.event, StartupEvent::Cause(_)) && !self.held.is_empty();
        if (continues || timed.event.truncates_metadata_log()) && self.held.len() < MAX_HELD {
            return self.held.push(timed);
        }
        let is_progress =
            matches!(timed.event, StartupEvent::SegmentBegun { .. } | StartupEvent::SnapshotWritten { .. });
        if !is_progress {
            self.flush(emit);
        }
        emit(timed);
    }

    /// Releases the held events if `message` names the voters.
    fn message(&mut self, message: &str, emit: &mut impl FnMut(TimedEvent)) {
        if self.held.is_empty() {
            return;
        }
        match has_other_voter(message) {
            Some(true) => self.flush_as_harmless(emit),
            Some(false) => self.flush(emit),
            None => {}
        }
    }

    /// Releases the held events unchanged: without evidence of another voter, the truncation is a loss.
    fn flush(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        self.held.drain(..).for_each(emit);
    }

    /// Reports only the truncation point, with the reason why nothing is lost.
    fn flush_as_harmless(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        for timed in self.held.drain(..) {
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
