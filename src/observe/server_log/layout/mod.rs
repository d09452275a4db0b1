//! Turns the bytes of a log into entries, whatever its encoding, wrappers and layout.
//!
//! | Stage | Handles |
//! |---|---|
//! | [`TextDecoder`] | gzip and UTF-16 |
//! | this module | line ends, the length of a line, and secrets |
//! | `unwrap` | colors, container runtimes, the journal, JSON layouts |
//! | `pattern`, `time` | log4j patterns and line prefixes |

pub(super) mod pattern;
pub(super) mod time;
mod unwrap;

use std::borrow::Cow;

use self::unwrap::{Outer, Unwrapper};
use super::line::{LineTime, LogLine};
use crate::format::harmless::without_secrets;
use crate::format::text::{TextDecoder, TextError, without_colors};

/// The bytes of a line that are parsed. The rest is skipped.
const LINE_CAP: usize = crate::terms::limits::SERVER_LOG_LINE.len();
/// The bytes that are kept at each end of a huge message.
const KEPT_END: usize = 2000;
/// A part of the first message of every Kafka process.
pub(super) const FIRST_MESSAGE: &str = "kafka.Log4jController";

/// A line of the log as the broker wrote it, but without its secrets, and shortened if it is huge.
#[derive(Debug, Clone, Copy)]
pub(super) enum RedactedLine<'a> {
    /// The first line of an event. Its `time` text is empty for a JSON layout.
    Line(LineTime, LogLine<'a>),
    /// Any other line, such as one of a stack trace. It may still have a collector's prefix.
    Text(&'a str),
}

type Sink<'a> = &'a mut dyn FnMut(RedactedLine<'_>);

/// Splits a log as it grows.
#[derive(Debug, Default)]
pub(super) struct Splitter {
    decoder: TextDecoder,
    /// The first reason why the input cannot be read as text.
    error: Option<TextError>,
    lines: Lines,
}

#[derive(Debug, Default)]
struct Lines {
    /// The incomplete last line, at most [`LINE_CAP`] bytes of it.
    open: Vec<u8>,
    /// Whether the last line ended in a carriage return, so that a line feed now ends no line.
    is_after_return: bool,
    count: u64,
    cut: u64,
    /// The first two pods or services that have logged the start of a process.
    brokers: Vec<String>,
    unwrapper: Unwrapper,
}

impl Splitter {
    /// Returns a splitter for a log that was last written at the Unix time `ms`, or else now. That dates a layout which
    /// has only the time of day.
    pub(super) fn written_around(ms: Option<i64>) -> Self {
        let ms = ms.unwrap_or_else(|| jiff::Timestamp::now().as_millisecond());
        let mut splitter = Self::default();
        splitter.lines.unwrapper.previous = Some(LineTime(ms - time::DAY_MS / 2));
        splitter
    }

    /// Consumes the next bytes and passes each entry in them to `sink`.
    pub(super) fn feed(&mut self, bytes: &[u8], sink: Sink<'_>) {
        let sink: Sink<'_> = &mut |entry| pass_showable(entry, sink);
        let fed = self.decoder.feed(bytes, &mut |text| self.lines.feed(text.as_bytes(), sink));
        self.error = self.error.or(fed.err());
    }

    /// Ends a file. A last line without a line end counts too.
    pub(super) fn finish(&mut self, sink: Sink<'_>) {
        let sink: Sink<'_> = &mut |entry| pass_showable(entry, sink);
        let fed = self.decoder.finish(&mut |text| self.lines.feed(text.as_bytes(), sink));
        self.error = self.error.or(fed.err());
        let last = std::mem::take(&mut self.lines.open);
        if !last.is_empty() {
            self.lines.line(&last, sink);
        }
        self.lines.unwrapper.finish(sink);
    }

    pub(super) fn lines(&self) -> u64 {
        self.lines.count
    }

    /// Returns the number of lines that were too long or malformed, and only partly parsed.
    pub(super) fn cut_lines(&self) -> u64 {
        self.lines.cut + self.lines.unwrapper.cut
    }

    /// Returns whether the last line had only a time of day.
    pub(super) fn is_date_inferred(&self) -> bool {
        self.lines.unwrapper.is_date_inferred
    }

    /// Returns why the input is not the readable log of one broker.
    pub(super) fn problem(&self) -> Option<String> {
        if let [first, second] = self.lines.brokers.as_slice() {
            return Some(format!(
                "the input mixes the logs of several brokers ({first} and {second}); pass the log of one"
            ));
        }
        self.error.map(|error| error.to_string())
    }

    /// Forgets the problems of the files that were read so far.
    pub(super) fn clear_problem(&mut self) {
        self.error = None;
        self.lines.brokers.clear();
    }
}

impl Lines {
    fn feed(&mut self, mut bytes: &[u8], sink: Sink<'_>) {
        while let Some(end) = memchr::memchr2(b'\n', b'\r', bytes) {
            let (line, rest) = bytes.split_at(end);
            let was_return = std::mem::replace(&mut self.is_after_return, rest.starts_with(b"\r"));
            bytes = rest.get(1..).unwrap_or_default();
            if !self.open.is_empty() {
                self.keep(line);
                let whole = std::mem::take(&mut self.open);
                self.line(&whole, sink);
            } else if !(was_return && line.is_empty()) {
                self.line(line.get(..LINE_CAP).unwrap_or(line), sink);
                self.cut += u64::from(line.len() > LINE_CAP);
            }
        }
        self.keep(bytes);
    }

    fn keep(&mut self, bytes: &[u8]) {
        let capacity = LINE_CAP.saturating_sub(self.open.len());
        self.cut += u64::from(bytes.len() > capacity && capacity > 0);
        self.open.extend_from_slice(bytes.get(..capacity).unwrap_or(bytes));
    }

    fn line(&mut self, line: &[u8], sink: Sink<'_>) {
        self.count += 1;
        // The lossy conversion alone is several times slower for valid text.
        let text = str::from_utf8(line).map_or_else(|_| String::from_utf8_lossy(line), Cow::Borrowed);
        if !text.starts_with("[2") && self.brokers.len() < 2 && text.contains(FIRST_MESSAGE) {
            let name = source_name(&without_colors(&text)).map(str::to_owned);
            self.brokers.extend(name);
            self.brokers.dedup();
        } else if self.is_of_other_service(&text) {
            return;
        }
        self.unwrapper.line(&text, Outer::default(), sink);
    }

    /// Checks whether a line is from another pod or service than the one that has started a broker.
    fn is_of_other_service(&self, line: &str) -> bool {
        // A layout can start with the thread or the level, which look like the name of a service.
        let [broker] = self.brokers.as_slice() else {
            return false;
        };
        !["main", "info"].contains(&broker.as_str())
            && source_name(&without_colors(line)).is_some_and(|name| name != broker)
    }
}

/// Every entry passes this function, so no reader of a log can show, store or record a secret or a huge line.
fn pass_showable(entry: RedactedLine<'_>, sink: Sink<'_>) {
    match entry {
        RedactedLine::Line(time, line) => {
            sink(RedactedLine::Line(time, LogLine { message: &showable(line.message), ..line }));
        }
        RedactedLine::Text(text) => sink(RedactedLine::Text(&showable(text))),
    }
}

/// Hides the secrets of a text, and leaves out the middle of a huge one. A list of deleted segments is needed whole.
fn showable(text: &str) -> Cow<'_, str> {
    let text = without_secrets(text);
    if text.len() <= 2 * KEPT_END || text.contains("LogSegment(baseOffset=") {
        return text;
    }
    let start = text.get(..text.floor_char_boundary(KEPT_END)).unwrap_or_default();
    let end = text.get(text.ceil_char_boundary(text.len() - KEPT_END)..).unwrap_or_default();
    Cow::Owned(format!("{start}...{end}"))
}

/// Returns the pod that `kubectl logs --prefix` names, or the service that Docker Compose names.
fn source_name(line: &str) -> Option<&str> {
    if let Some(rest) = line.strip_prefix("[pod/") {
        return rest.split('/').next();
    }
    let name = line.split_once(" | ")?.0.trim_end();
    let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (name.starts_with(char::is_lowercase) && name.bytes().all(is_name)).then_some(name)
}
