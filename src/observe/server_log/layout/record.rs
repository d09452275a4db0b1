//! Reads one JSON object of a log: an event of a JSON layout, or a line that a collector has wrapped.
//!
//! The layouts are ECS, logstash, GELF, and log4j2's `JsonLayout`. The wrappers are Docker's json-file, the journal,
//! Fluent Bit, and any other object with a message but no level.

use std::borrow::Cow;
use std::fmt::Write as _;

use serde_json::{Map, Value};

use super::time;
use crate::format::argument::parse_time;
use crate::observe::server_log::line::{Level, LineTime};

/// The keys of a wrapped line. A level beside them is the collector's.
const WRAPPED: [&str; 4] = ["log", "MESSAGE", "textPayload", "line"];
const MESSAGE: [&str; 6] = ["message", "msg", "short_message", "@message", "body", "Message"];
const LEVEL: [&str; 8] = ["level", "log.level", "severity", "loglevel", "log_level", "levelname", "priority", "Level"];
const LOGGER: [&str; 7] = ["logger", "logger_name", "loggerName", "log.logger", "_logger", "category", "class"];
const TIME: [&str; 9] =
    ["@timestamp", "timestamp", "time", "timeMillis", "ts", "date", "datetime", "__REALTIME_TIMESTAMP", "Timestamp"];
const TRACE: [&str; 9] = [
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
const EXCEPTION: [(&str, &str); 3] = [
    ("error.type", "error.message"),
    ("exception.exception_class", "exception.exception_message"),
    ("exception.class", "exception.message"),
];

/// A JSON object of a log.
pub(super) struct Record(Map<String, Value>);

/// How a wrapper marks a line that it has split.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Split {
    /// The record ends its line.
    No,
    /// The next record of the same stream continues the line.
    Yes,
    /// A line continues if it has no line end, provided that the wrapper keeps line ends, as Docker does.
    ByLineEnd,
}

impl Record {
    pub(super) fn parse(json: &str) -> Option<Self> {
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

    pub(super) fn message(&self) -> Option<&str> {
        self.text(&MESSAGE)
    }

    pub(super) fn logger(&self) -> &str {
        self.text(&LOGGER).unwrap_or_default()
    }

    pub(super) fn level(&self) -> Option<Level> {
        LEVEL.iter().find_map(|key| match self.get(key)? {
            Value::String(name) => match name.trim().to_ascii_uppercase().as_str() {
                "WARNING" => Some(Level::Warn),
                "SEVERE" => Some(Level::Error),
                name => Level::parse(name),
            },
            // GELF uses the severities of syslog.
            number => Some(match number.as_u64()? {
                0..=2 => Level::Fatal,
                3 => Level::Error,
                4 => Level::Warn,
                5 | 6 => Level::Info,
                7 => Level::Debug,
                _ => return None,
            }),
        })
    }

    pub(super) fn time(&self) -> Option<LineTime> {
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
        instant().map(|time| LineTime(time.0)).or_else(|| TIME.iter().find_map(of_key))
    }

    /// Returns the exception and its causes as the lines of a Java stack trace.
    pub(super) fn trace(&self) -> Cow<'_, str> {
        if let Some(trace) = self.text(&TRACE) {
            return Cow::Borrowed(trace);
        }
        let of_keys = EXCEPTION.iter().filter_map(|(class, message)| Some((self.get(class)?, self.get(message))));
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
    pub(super) fn wrapped(&self) -> Option<Cow<'_, str>> {
        WRAPPED.iter().find_map(|key| match self.0.get(*key)? {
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
    pub(super) fn is_omitted(&self) -> bool {
        self.0.get("MESSAGE").is_some_and(Value::is_null)
    }

    pub(super) fn stream(&self) -> &str {
        self.text(&["stream"]).unwrap_or_default()
    }

    pub(super) fn split(&self) -> Split {
        match self.text(&["_p", "logtag", "CONTAINER_PARTIAL_MESSAGE", "_LINE_BREAK"]) {
            Some("P" | "true" | "line-max") if self.text(&["CONTAINER_PARTIAL_LAST"]) != Some("true") => Split::Yes,
            None if self.0.contains_key("log") => Split::ByLineEnd,
            _ => Split::No,
        }
    }
}
