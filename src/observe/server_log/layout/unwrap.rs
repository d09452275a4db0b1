//! Removes what container runtimes and log collectors wrap around a log line, and rejoins lines that they have split.
//!
//! A JSON object is an event of a JSON layout, or a line that a collector has wrapped. The layouts are ECS, logstash,
//! GELF, and log4j2's `JsonLayout`. The wrappers are Docker's json-file, the journal, Fluent Bit, and any other object
//! with a message but no level.

use std::borrow::Cow;
use std::fmt::Write as _;

use serde_json::{Map, Value};

use super::time::{self, DAY_MS};
use super::{LineSink, MAX_LINE_BYTES, RedactedLine, pattern};
use crate::format::argument::parse_time;
use crate::format::text::{BYTE_ORDER_MARK, JsonNesting, without_colors};
use crate::observe::server_log::exception::java_trace_text;
use crate::observe::server_log::line::{LineTime, LogLevel, LogLine};

/// The most wrappers around a line, such as a collector's around Docker's.
const MAX_DEPTH: usize = 3;
/// Docker splits a line after this many bytes.
const DOCKER_SPLIT: usize = 16 << 10;
/// A time of day that is further back than this belongs to the next day. Daylight saving time moves it by an hour.
const MAX_STEP_BACK_MS: i64 = 2 * 3_600_000;

/// The JSON keys under which a collector stores a whole log line. A level in the same object is not Kafka's.
const WRAPPED_KEYS: [&str; 4] = ["log", "MESSAGE", "textPayload", "line"];
const MESSAGE_KEYS: [&str; 6] = ["message", "msg", "short_message", "@message", "body", "Message"];
const LEVEL_KEYS: [&str; 8] =
    ["level", "log.level", "severity", "loglevel", "log_level", "levelname", "priority", "Level"];
const LOGGER_KEYS: [&str; 7] = ["logger", "logger_name", "loggerName", "log.logger", "_logger", "category", "class"];
const TIME_KEYS: [&str; 9] =
    ["@timestamp", "timestamp", "time", "timeMillis", "ts", "date", "datetime", "__REALTIME_TIMESTAMP", "Timestamp"];
const TRACE_KEYS: [&str; 9] = [
    "error.stack_trace",
    "stack_trace",
    "stackTrace",
    "stacktrace",
    "exception.stacktrace",
    "exception",
    "throwable",
    "thrown.extendedStackTrace",
    "full_message",
];
/// The keys of an exception's class and message, for layouts without a stack trace as text.
const EXCEPTION_KEYS: [(&str, &str); 3] = [
    ("error.type", "error.message"),
    ("exception.exception_class", "exception.exception_message"),
    ("exception.class", "exception.message"),
];

#[derive(Debug, Default)]
pub(super) struct Unwrapper {
    /// The state of each level of wrapping, outermost first.
    levels: [WrapperState; MAX_DEPTH + 1],
    /// The time of the last entry, from which a time without a date gets its day. It starts half a day before the log
    /// was written, so that the first entry gets the nearest day.
    pub(super) previous_time: Option<LineTime>,
    pub(super) is_date_inferred: bool,
    /// The number of messages that were cut, malformed or left out.
    pub(super) partly_parsed_count: u64,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct WrapperState {
    /// The start of a split line, for standard output and standard error.
    partial: [String; 2],
    /// Whether this wrapper keeps line ends, so that a text without one is only a piece.
    has_line_ends: bool,
    /// Whether a message at this depth was a whole log line. All objects there are then wrappers, even with a level.
    wraps_lines: bool,
    open_object: Option<OpenObject>,
}

/// A pretty-printed object whose end has not been read yet.
#[derive(Debug)]
struct OpenObject {
    json: String,
    nesting: JsonNesting,
    /// The length of the prefix that a collector puts before each line.
    prefix_len: usize,
}

/// How many wrappers were removed from a line, and the innermost time that they gave.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LineWrapper {
    depth: usize,
    /// The wrapper's time, for a layout without one.
    time: Option<LineTime>,
}

impl LineWrapper {
    fn inner(self, time: Option<LineTime>) -> Self {
        Self { depth: self.depth + 1, time: time.or(self.time) }
    }
}

impl Unwrapper {
    /// Parses one line, and calls itself again for the text inside each wrapper. Kafka's own layout is tried first.
    pub(super) fn parse_line(&mut self, line: &str, outer: LineWrapper, sink: LineSink<'_>) {
        // A host that has lost power leaves zeros before the next line.
        let line = without_colors(line.trim_start_matches([BYTE_ORDER_MARK, '\0']));
        if let Some((time, parsed)) = pattern::split_standard_line(&line) {
            return self.emit(time, parsed, sink);
        }
        if outer.depth < MAX_DEPTH {
            if let Some((time, stream, split, text)) = split_cri_line(&line) {
                return self.take_piece(text, stream, split, outer.inner(Some(time)), sink);
            }
            // rsyslog writes control characters in octal.
            if line.contains("#011") || line.contains("#012") || line.contains("#033[") {
                let text = line.replace("#011", "\t").replace("#012", "\n").replace("#033[", "\x1b[");
                return self.take_lines(&text, outer.inner(None), sink);
            }
        }
        if self.continues_object(&line, outer, sink) || self.starts_object(&line, outer, sink) {
            return;
        }
        let is_broken_json = line.starts_with("{\"") && serde_json::from_str::<serde::de::IgnoredAny>(&line).is_err();
        self.partly_parsed_count += u64::from(is_broken_json);
        if let Some((time, parsed)) = pattern::split_line(&line) {
            return self.emit(time, parsed, sink);
        }
        // The layout may have no time of its own, so try again with the wrapper's.
        let stamped = outer.time.map(|time| format!("{time} {line}"));
        match stamped.as_deref().and_then(pattern::split_line) {
            Some((time, parsed)) => self.emit(time, parsed, sink),
            None => sink(RedactedLine::Text(&line)),
        }
    }

    /// Passes on the lines whose ends never came.
    pub(super) fn finish(&mut self, sink: LineSink<'_>) {
        for depth in 1..=MAX_DEPTH {
            let level = self.levels.get_mut(depth).map(std::mem::take);
            for text in level.into_iter().flat_map(|level| level.partial) {
                self.take_lines(&text, LineWrapper { depth, time: None }, sink);
            }
        }
        self.levels = Default::default();
    }

    /// Passes on a line. A time of day gets the date that puts it at most `MAX_STEP_BACK_MS` before `previous_time`.
    fn emit(&mut self, time: LineTime, line: LogLine<'_>, sink: LineSink<'_>) {
        // A time without a date was parsed as the milliseconds since midnight.
        self.is_date_inferred = time.0 < DAY_MS;
        let time = if self.is_date_inferred
            && let Some(previous) = self.previous_time
        {
            let earliest = previous.0 - MAX_STEP_BACK_MS;
            LineTime(earliest + (time.0 - earliest).rem_euclid(DAY_MS))
        } else {
            time
        };
        self.previous_time = Some(time);
        sink(RedactedLine::Parsed(time, line));
    }

    fn take_lines(&mut self, text: &str, outer: LineWrapper, sink: LineSink<'_>) {
        for line in text.lines() {
            self.parse_line(line.trim_end_matches('\r'), outer, sink);
        }
    }

    /// Handles wrapped text, which may be a piece of a line.
    fn take_piece(&mut self, text: &str, stream: &str, split: SplitMark, outer: LineWrapper, sink: LineSink<'_>) {
        let Some(level) = self.levels.get_mut(outer.depth) else {
            return;
        };
        let has_end = text.ends_with('\n');
        level.has_line_ends |= has_end;
        let continues = match split {
            SplitMark::ByLineEnd => !has_end && (level.has_line_ends || text.len() >= DOCKER_SPLIT),
            split => split == SplitMark::Partial,
        };
        let [stdout, stderr] = &mut level.partial;
        let pending = if stream == "stderr" { stderr } else { stdout };
        if pending.is_empty() && !continues {
            return self.take_lines(text, outer, sink);
        }
        if pending.len() < MAX_LINE_BYTES {
            pending.push_str(text);
        }
        if !continues {
            let whole = std::mem::take(pending);
            self.partly_parsed_count += u64::from(whole.len() >= MAX_LINE_BYTES);
            self.take_lines(&whole, outer, sink);
        }
    }

    /// Adds `line` to the open pretty-printed object. Returns whether it belongs there.
    fn continues_object(&mut self, line: &str, outer: LineWrapper, sink: LineSink<'_>) -> bool {
        let Some(slot) = self.levels.get_mut(outer.depth).map(|level| &mut level.open_object) else {
            return false;
        };
        let Some(object) = slot else {
            return false;
        };
        let body = line.get(object.prefix_len..);
        let Some(body) = body.filter(|body| !body.starts_with('{') && JsonNesting::can_continue(body)) else {
            return false;
        };
        let end = object.nesting.find_object_end(body);
        object.json.push_str(end.and_then(|end| body.get(..end)).unwrap_or(body));
        let is_too_long = object.json.len() > 16 * MAX_LINE_BYTES;
        if let Some(object) = slot.take_if(|_| end.is_some() || is_too_long) {
            self.partly_parsed_count += u64::from(end.is_none());
            if !self.take_object(&object.json, outer, sink) {
                sink(RedactedLine::Text(&object.json));
            }
        }
        true
    }

    /// Handles a line that consists of JSON after any prefix. Returns whether it was such a line.
    fn starts_object(&mut self, line: &str, outer: LineWrapper, sink: LineSink<'_>) -> bool {
        let Some((prefix, mut rest)) = JsonNesting::find_object_start(line).map(|at| line.split_at(at)) else {
            return false;
        };
        // After a level or an exception, the JSON is a part of the message.
        if pattern::find_level(prefix).is_some() || java_trace_text(prefix).is_some() {
            return false;
        }
        let time = time::find_all(prefix).last().map(|(time, _)| time);
        let outer = LineWrapper { time: time.or(outer.time), ..outer };
        let mut has_entry = false;
        loop {
            let mut nesting = JsonNesting::default();
            let Some(end) = nesting.find_object_end(rest) else {
                if rest.trim_end() != "{" {
                    // The line was cut, most likely in its stack trace.
                    let mut repaired = ["\"}", "\"}}"].iter().map(|end| format!("{rest}{end}"));
                    return repaired.any(|json| self.take_object(&json, outer, sink)) || has_entry;
                }
                if let Some(level) = self.levels.get_mut(outer.depth) {
                    level.open_object = Some(OpenObject {
                        json: rest.to_owned(),
                        nesting,
                        // log4j2 writes a comma before each further object of an array.
                        prefix_len: prefix.strip_suffix(", ").unwrap_or(prefix).len(),
                    });
                }
                return true;
            };
            let (json, after) = rest.split_at(end);
            has_entry |= self.take_object(json, outer, sink);
            match JsonNesting::find_object_start(after) {
                Some(at) => rest = after.split_at(at).1,
                None => return has_entry,
            }
        }
    }

    /// Handles a whole object. Returns whether it is an event or a wrapped line.
    fn take_object(&mut self, json: &str, outer: LineWrapper, sink: LineSink<'_>) -> bool {
        let Some(record) = JsonRecord::parse(json) else {
            return false;
        };
        self.partly_parsed_count += u64::from(record.is_omitted());
        let time = record.time();
        let level = record.level();
        let wraps_lines = self.levels.get_mut(outer.depth).is_some_and(|wrapping| {
            wrapping.wraps_lines |= record.message().and_then(pattern::split_standard_line).is_some();
            wrapping.wraps_lines
        });
        let mut wrapped = record.wrapped();
        if wrapped.is_none() && (level.is_none() || wraps_lines) {
            wrapped = record.message().map(Cow::Borrowed);
        }
        if let Some(text) = wrapped {
            if outer.depth < MAX_DEPTH {
                self.take_piece(&text, record.stream(), record.split_mark(), outer.inner(time), sink);
            }
            return outer.depth < MAX_DEPTH;
        }
        let (Some(time), Some(level), Some(message)) = (time.or(outer.time), level, record.message()) else {
            return false;
        };
        let mut lines = message.lines();
        let line =
            LogLine { time_text: "", level, message: lines.next().unwrap_or_default().trim(), logger: record.logger() };
        self.emit(time, line, sink);
        let trace = record.trace();
        for line in lines.chain(trace.lines()) {
            sink(RedactedLine::Text(line));
        }
        true
    }
}

/// Splits a line of containerd or CRI-O: `TIME stdout F text`, with `P` for a piece that continues.
fn split_cri_line(line: &str) -> Option<(LineTime, &str, SplitMark, &str)> {
    let (time, len) = time::parse_at_start(line)?;
    let (stream, rest) = line.get(len..)?.strip_prefix(' ')?.split_once(' ')?;
    let (tag, text) = rest.split_once(' ').unwrap_or((rest, ""));
    let split = match (stream, tag) {
        ("stdout" | "stderr", "F") => SplitMark::Complete,
        ("stdout" | "stderr", "P") => SplitMark::Partial,
        _ => return None,
    };
    Some((time, stream, split, text))
}

/// How a wrapper marks a line that it has split.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SplitMark {
    /// The record ends its line.
    Complete,
    /// The next record of the same stream continues the line.
    Partial,
    /// A line continues if it has no line end, provided that the wrapper keeps line ends, as Docker does.
    ByLineEnd,
}

struct JsonRecord(Map<String, Value>);

impl JsonRecord {
    fn parse(json: &str) -> Option<Self> {
        let mut fields: Map<String, Value> = serde_json::from_str(json).ok()?;
        // Google Cloud Logging nests the event under this key.
        if let Some(Value::Object(payload)) = fields.remove("jsonPayload") {
            fields.extend(payload);
        }
        Some(Self(fields))
    }

    /// Returns the value of `a.b`, which is either one key or two nested ones.
    fn get(&self, key: &str) -> Option<&Value> {
        self.0.get(key).or_else(|| {
            let (outer, inner) = key.split_once('.')?;
            self.0.get(outer)?.get(inner)
        })
    }

    fn text(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.get(key)?.as_str())
    }

    fn message(&self) -> Option<&str> {
        self.text(&MESSAGE_KEYS)
    }

    fn logger(&self) -> &str {
        self.text(&LOGGER_KEYS).unwrap_or_default()
    }

    fn level(&self) -> Option<LogLevel> {
        LEVEL_KEYS.iter().find_map(|key| match self.get(key)? {
            Value::String(name) => match name.trim().to_ascii_uppercase().as_str() {
                "WARNING" => Some(LogLevel::Warn),
                "SEVERE" => Some(LogLevel::Error),
                name => LogLevel::parse(name),
            },
            // GELF uses the severities of syslog.
            number => Some(match number.as_u64()? {
                0..=2 => LogLevel::Fatal,
                3 => LogLevel::Error,
                4 => LogLevel::Warn,
                5 | 6 => LogLevel::Info,
                7 => LogLevel::Debug,
                _ => return None,
            }),
        })
    }

    fn time(&self) -> Option<LineTime> {
        let instant = || {
            let nanos = self.get("instant.nanoOfSecond").and_then(Value::as_i64);
            let seconds = self.get("instant.epochSecond")?.as_i64()?;
            parse_time(&format!("{seconds}.{:09}", nanos.unwrap_or(0))).ok()
        };
        let time_at_key = |key: &&str| {
            let value = self.get(key)?;
            let text = value.as_str().map_or_else(|| Cow::Owned(value.to_string()), Cow::Borrowed);
            let written = time::find_all(&text).next().map(|(time, _)| time);
            written.or_else(|| Some(LineTime(parse_time(&text).ok()?.0)))
        };
        instant().map(|time| LineTime(time.0)).or_else(|| TIME_KEYS.iter().find_map(time_at_key))
    }

    /// Returns the exception and its causes as the lines of a Java stack trace.
    fn trace(&self) -> Cow<'_, str> {
        if let Some(trace) = self.text(&TRACE_KEYS) {
            return Cow::Borrowed(trace);
        }
        let flat = EXCEPTION_KEYS.iter().filter_map(|(class, message)| Some((self.get(class)?, self.get(message))));
        let thrown = std::iter::successors(self.get("thrown"), |thrown| thrown.get("cause"));
        let thrown = thrown.filter_map(|exception| Some((exception.get("name")?, exception.get("message"))));
        let mut trace = String::new();
        for (class, message) in flat.chain(thrown) {
            trace.push_str(if trace.is_empty() { "" } else { "\nCaused by: " });
            trace.push_str(class.as_str().unwrap_or_default());
            if let Some(message) = message.and_then(Value::as_str) {
                let _ = write!(trace, ": {message}");
            }
        }
        Cow::Owned(trace)
    }

    /// Returns the text that a collector has wrapped. The journal writes text with control characters as bytes.
    fn wrapped(&self) -> Option<Cow<'_, str>> {
        WRAPPED_KEYS.iter().find_map(|key| match self.0.get(*key)? {
            // A layout may name the source line of its event.
            Value::String(_) if *key == "line" && self.message().is_some() => None,
            Value::String(text) => Some(Cow::Borrowed(text.as_str())),
            Value::Array(items) if items.iter().all(Value::is_string) => {
                let lines: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
                Some(Cow::Owned(lines.join("\n")))
            }
            Value::Array(items) => {
                let bytes = items.iter().map(|item| u8::try_from(item.as_u64()?).ok());
                let bytes: Vec<u8> = bytes.collect::<Option<_>>()?;
                Some(Cow::Owned(String::from_utf8_lossy(&bytes).into_owned()))
            }
            _ => None,
        })
    }

    /// Returns whether the journal has left out a long message, as it does without `--all`.
    fn is_omitted(&self) -> bool {
        self.0.get("MESSAGE").is_some_and(Value::is_null)
    }

    fn stream(&self) -> &str {
        self.text(&["stream"]).unwrap_or_default()
    }

    fn split_mark(&self) -> SplitMark {
        // The first two keys hold the CRI tag, and the journal uses the others. Docker's `log` has no such mark.
        match self.text(&["_p", "logtag", "CONTAINER_PARTIAL_MESSAGE", "_LINE_BREAK"]) {
            Some("P" | "true" | "line-max") if self.text(&["CONTAINER_PARTIAL_LAST"]) != Some("true") => {
                SplitMark::Partial
            }
            None if self.0.contains_key("log") => SplitMark::ByLineEnd,
            _ => SplitMark::Complete,
        }
    }
}
