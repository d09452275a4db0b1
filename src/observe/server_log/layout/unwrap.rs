//! Removes what container runtimes and log collectors wrap around a log line, and rejoins lines that they have split.
//!
//! A JSON object is an event of a JSON layout, or a line that a collector has wrapped. The layouts are ECS, logstash,
//! GELF, and log4j2's `JsonLayout`. The wrappers are Docker's json-file, the journal, Fluent Bit, and any other object
//! with a message but no level.

use std::borrow::Cow;
use std::fmt::Write as _;

use serde_json::{Map, Value};

use super::time::{self, DAY_MS};
use super::{LINE_CAP, RedactedLine, Sink, pattern};
use crate::format::argument::parse_time;
use crate::format::text::{BYTE_ORDER_MARK, Nesting, without_colors};
use crate::observe::server_log::exception::java_line;
use crate::observe::server_log::line::{LineTime, LogLevel, LogLine};

/// The most wrappers around a line, such as a collector's around Docker's.
const MAX_DEPTH: usize = 3;
/// Docker splits a line after this many bytes.
const DOCKER_SPLIT: usize = 16 << 10;
/// A time of day that is further back than this belongs to the next day. Daylight saving time moves it by an hour.
const MAX_STEP_BACK_MS: i64 = 2 * 3_600_000;

/// The JSON keys of a wrapped line. A level beside them is the collector's.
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

/// Turns lines into entries.
#[derive(Debug, Default)]
pub(super) struct Unwrapper {
    /// The state of each level of wrapping, outermost first.
    levels: [Wrapping; MAX_DEPTH + 1],
    /// The time of the last entry. Before the first, it is half a day before the time at which the log was written.
    pub(super) previous: Option<LineTime>,
    /// Whether the date of the last entry was inferred.
    pub(super) is_date_inferred: bool,
    /// The number of messages that were cut, malformed or left out.
    pub(super) cut: u64,
}

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Wrapping {
    /// The start of a split line, for standard output and standard error.
    partial: [String; 2],
    has_line_ends: bool,
    /// Whether a message was a whole log line. The level beside each message is then the collector's.
    wraps_lines: bool,
    pretty: Option<Pretty>,
}

/// A pretty-printed object whose end has not been read yet.
#[derive(Debug)]
struct Pretty {
    json: String,
    nesting: Nesting,
    /// The length of the prefix that a collector puts before each line.
    prefix_len: usize,
}

/// The wrapper of a line.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Outer {
    depth: usize,
    /// The wrapper's time, for a layout without one.
    time: Option<LineTime>,
}

impl Outer {
    fn inner(self, time: Option<LineTime>) -> Self {
        Self { depth: self.depth + 1, time: time.or(self.time) }
    }
}

impl Unwrapper {
    /// Parses one line, and calls itself again for the text inside each wrapper. Kafka's own layout is tried first.
    pub(super) fn line(&mut self, line: &str, outer: Outer, sink: Sink<'_>) {
        // A host that has lost power leaves zeros before the next line.
        let line = without_colors(line.trim_start_matches([BYTE_ORDER_MARK, '\0']));
        if let Some((time, parsed)) = pattern::standard(&line) {
            return self.emit(time, parsed, sink);
        }
        if outer.depth < MAX_DEPTH {
            if let Some((time, stream, split, text)) = cri(&line) {
                return self.piece(text, stream, split, outer.inner(Some(time)), sink);
            }
            // rsyslog writes control characters in octal.
            if line.contains("#011") || line.contains("#012") || line.contains("#033[") {
                let text = line.replace("#011", "\t").replace("#012", "\n").replace("#033[", "\x1b[");
                return self.text(&text, outer.inner(None), sink);
            }
        }
        if self.continues_object(&line, outer, sink) || self.starts_object(&line, outer, sink) {
            return;
        }
        let is_broken_json = line.starts_with("{\"") && serde_json::from_str::<serde::de::IgnoredAny>(&line).is_err();
        self.cut += u64::from(is_broken_json);
        if let Some((time, parsed)) = pattern::split(&line) {
            return self.emit(time, parsed, sink);
        }
        let stamped = outer.time.map(|time| format!("{time} {line}"));
        match stamped.as_deref().and_then(pattern::split) {
            Some((time, parsed)) => self.emit(time, parsed, sink),
            None => sink(RedactedLine::Text(&line)),
        }
    }

    /// Passes on the lines whose ends never came.
    pub(super) fn finish(&mut self, sink: Sink<'_>) {
        for depth in 1..=MAX_DEPTH {
            let level = self.levels.get_mut(depth).map(std::mem::take);
            for text in level.into_iter().flat_map(|level| level.partial) {
                self.text(&text, Outer { depth, time: None }, sink);
            }
        }
        self.levels = Default::default();
    }

    fn emit(&mut self, time: LineTime, line: LogLine<'_>, sink: Sink<'_>) {
        self.is_date_inferred = time.0 < DAY_MS;
        let time = if self.is_date_inferred
            && let Some(previous) = self.previous
        {
            let earliest = previous.0 - MAX_STEP_BACK_MS;
            LineTime(earliest + (time.0 - earliest).rem_euclid(DAY_MS))
        } else {
            time
        };
        self.previous = Some(time);
        sink(RedactedLine::Line(time, line));
    }

    fn text(&mut self, text: &str, outer: Outer, sink: Sink<'_>) {
        for line in text.lines() {
            self.line(line.trim_end_matches('\r'), outer, sink);
        }
    }

    /// Handles wrapped text, which may be a piece of a line.
    fn piece(&mut self, text: &str, stream: &str, split: SplitMark, outer: Outer, sink: Sink<'_>) {
        let Some(level) = self.levels.get_mut(outer.depth) else {
            return;
        };
        let has_end = text.ends_with('\n');
        level.has_line_ends |= has_end;
        let continues = match split {
            SplitMark::ByLineEnd => !has_end && (level.has_line_ends || text.len() >= DOCKER_SPLIT),
            split => split == SplitMark::Yes,
        };
        let [stdout, stderr] = &mut level.partial;
        let start = if stream == "stderr" { stderr } else { stdout };
        if start.is_empty() && !continues {
            return self.text(text, outer, sink);
        }
        if start.len() < LINE_CAP {
            start.push_str(text);
        }
        if !continues {
            let whole = std::mem::take(start);
            self.cut += u64::from(whole.len() >= LINE_CAP);
            self.text(&whole, outer, sink);
        }
    }

    /// Adds `line` to the open pretty-printed object, if it belongs there.
    fn continues_object(&mut self, line: &str, outer: Outer, sink: Sink<'_>) -> bool {
        let Some(slot) = self.levels.get_mut(outer.depth).map(|level| &mut level.pretty) else {
            return false;
        };
        let Some(pretty) = slot else {
            return false;
        };
        let body = line.get(pretty.prefix_len..);
        let Some(body) = body.filter(|body| !body.starts_with('{') && Nesting::can_continue(body)) else {
            return false;
        };
        let end = pretty.nesting.end_in(body);
        pretty.json.push_str(end.and_then(|end| body.get(..end)).unwrap_or(body));
        let is_too_long = pretty.json.len() > 16 * LINE_CAP;
        if let Some(pretty) = slot.take_if(|_| end.is_some() || is_too_long) {
            self.cut += u64::from(end.is_none());
            if !self.object(&pretty.json, outer, sink) {
                sink(RedactedLine::Text(&pretty.json));
            }
        }
        true
    }

    /// Handles a line that consists of JSON after any prefix.
    fn starts_object(&mut self, line: &str, outer: Outer, sink: Sink<'_>) -> bool {
        let Some((prefix, mut rest)) = Nesting::start_in(line).map(|at| line.split_at(at)) else {
            return false;
        };
        if pattern::find_level(prefix).is_some() || java_line(prefix).is_some() {
            return false;
        }
        let time = time::all(prefix).last().map(|(time, _)| time);
        let outer = Outer { time: time.or(outer.time), ..outer };
        let mut is_known = false;
        loop {
            let mut nesting = Nesting::default();
            let Some(end) = nesting.end_in(rest) else {
                if rest.trim_end() != "{" {
                    // The line was cut, most likely in its stack trace.
                    let mut repaired = ["\"}", "\"}}"].iter().map(|end| format!("{rest}{end}"));
                    return repaired.any(|json| self.object(&json, outer, sink)) || is_known;
                }
                if let Some(level) = self.levels.get_mut(outer.depth) {
                    level.pretty = Some(Pretty {
                        json: rest.to_owned(),
                        nesting,
                        // log4j2 writes a comma before each further object of an array.
                        prefix_len: prefix.strip_suffix(", ").unwrap_or(prefix).len(),
                    });
                }
                return true;
            };
            let (json, after) = rest.split_at(end);
            is_known |= self.object(json, outer, sink);
            match Nesting::start_in(after) {
                Some(at) => rest = after.split_at(at).1,
                None => return is_known,
            }
        }
    }

    /// Handles a whole object. Returns whether it is an event or a wrapped line.
    fn object(&mut self, json: &str, outer: Outer, sink: Sink<'_>) -> bool {
        let Some(record) = JsonRecord::parse(json) else {
            return false;
        };
        self.cut += u64::from(record.is_omitted());
        let time = record.time();
        let level = record.level();
        let wraps_lines = self.levels.get_mut(outer.depth).is_some_and(|wrapping| {
            wrapping.wraps_lines |= record.message().and_then(pattern::standard).is_some();
            wrapping.wraps_lines
        });
        let is_wrapped = |_: &&str| level.is_none() || wraps_lines;
        let wrapped = record.wrapped();
        if let Some(text) = wrapped.or_else(|| record.message().filter(is_wrapped).map(Cow::Borrowed)) {
            if outer.depth < MAX_DEPTH {
                self.piece(&text, record.stream(), record.split(), outer.inner(time), sink);
            }
            return outer.depth < MAX_DEPTH;
        }
        let (Some(time), Some(level), Some(message)) = (time.or(outer.time), level, record.message()) else {
            return false;
        };
        let mut lines = message.lines();
        let line =
            LogLine { time: "", level, message: lines.next().unwrap_or_default().trim(), logger: record.logger() };
        self.emit(time, line, sink);
        let trace = record.trace();
        for line in lines.chain(trace.lines()) {
            sink(RedactedLine::Text(line));
        }
        true
    }
}

/// Splits a line of containerd or CRI-O: `TIME stdout F text`, with `P` for a piece that continues.
fn cri(line: &str) -> Option<(LineTime, &str, SplitMark, &str)> {
    let (time, len) = time::at_start(line)?;
    let (stream, rest) = line.get(len..)?.strip_prefix(' ')?.split_once(' ')?;
    let (tag, text) = rest.split_once(' ').unwrap_or((rest, ""));
    let split = match (stream, tag) {
        ("stdout" | "stderr", "F") => SplitMark::No,
        ("stdout" | "stderr", "P") => SplitMark::Yes,
        _ => return None,
    };
    Some((time, stream, split, text))
}

/// How a wrapper marks a line that it has split.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SplitMark {
    /// The record ends its line.
    No,
    /// The next record of the same stream continues the line.
    Yes,
    /// A line continues if it has no line end, provided that the wrapper keeps line ends, as Docker does.
    ByLineEnd,
}

/// A JSON object of a log.
struct JsonRecord(Map<String, Value>);

impl JsonRecord {
    fn parse(json: &str) -> Option<Self> {
        let mut fields: Map<String, Value> = serde_json::from_str(json).ok()?;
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
            let ms = self.get("instant.nanoOfSecond").and_then(Value::as_i64);
            let seconds = self.get("instant.epochSecond")?.as_i64()?;
            parse_time(&format!("{seconds}.{:09}", ms.unwrap_or(0))).ok()
        };
        let of_key = |key: &&str| {
            let value = self.get(key)?;
            let text = value.as_str().map_or_else(|| Cow::Owned(value.to_string()), Cow::Borrowed);
            let written = time::all(&text).next().map(|(time, _)| time);
            written.or_else(|| Some(LineTime(parse_time(&text).ok()?.0)))
        };
        instant().map(|time| LineTime(time.0)).or_else(|| TIME_KEYS.iter().find_map(of_key))
    }

    /// Returns the exception and its causes as the lines of a Java stack trace.
    fn trace(&self) -> Cow<'_, str> {
        if let Some(trace) = self.text(&TRACE_KEYS) {
            return Cow::Borrowed(trace);
        }
        let of_keys = EXCEPTION_KEYS.iter().filter_map(|(class, message)| Some((self.get(class)?, self.get(message))));
        let thrown = std::iter::successors(self.get("thrown"), |thrown| thrown.get("cause"));
        let thrown = thrown.filter_map(|exception| Some((exception.get("name")?, exception.get("message"))));
        let mut trace = String::new();
        for (class, message) in of_keys.chain(thrown) {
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

    fn split(&self) -> SplitMark {
        match self.text(&["_p", "logtag", "CONTAINER_PARTIAL_MESSAGE", "_LINE_BREAK"]) {
            Some("P" | "true" | "line-max") if self.text(&["CONTAINER_PARTIAL_LAST"]) != Some("true") => SplitMark::Yes,
            None if self.0.contains_key("log") => SplitMark::ByLineEnd,
            _ => SplitMark::No,
        }
    }
}
