//! Turns the bytes of a server log into parsed lines, whatever its encoding, wrappers and layout.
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

use self::unwrap::{LineWrapper, Unwrapper};
use super::line::{LineTime, LogLine};
use crate::format::harmless::without_secrets;
use crate::format::text::{TextDecoder, TextError, without_colors};

/// The bytes of a line that are parsed. The rest is skipped.
const MAX_LINE_BYTES: usize = crate::terms::limits::SERVER_LOG_LINE.len();
const KEPT_END_BYTES: usize = 2000;
/// A part of the first message of every Kafka process.
pub(super) const PROCESS_START_MARKER: &str = "kafka.Log4jController";

/// A line of the log as the broker wrote it, but without its secrets, and shortened if it is huge.
#[derive(Debug, Clone, Copy)]
pub(super) enum RedactedLine<'a> {
    /// The first line of an event. Its `time_text` is empty for a JSON layout.
    Parsed(LineTime, LogLine<'a>),
    /// Any other line, such as one of a stack trace. It may still have a collector's prefix.
    Text(&'a str),
}

type LineSink<'a> = &'a mut dyn FnMut(RedactedLine<'_>);

/// Splits a log as it grows.
#[derive(Debug, Default)]
pub(super) struct LineSplitter {
    decoder: TextDecoder,
    /// The first reason why the input cannot be read as text.
    error: Option<TextError>,
    /// Splits the decoded text into lines, and counts them.
    buffer: LineBuffer,
}

#[derive(Debug, Default)]
struct LineBuffer {
    /// The incomplete last line, at most [`MAX_LINE_BYTES`] bytes of it.
    incomplete: Vec<u8>,
    /// Whether the last line ended in a carriage return, so that a line feed now ends no line.
    is_after_return: bool,
    line_count: u64,
    overlong_count: u64,
    /// The first two pods or services that have logged the start of a process.
    brokers: Vec<String>,
    unwrapper: Unwrapper,
}

impl LineSplitter {
    /// Returns a splitter for a log that was last written at the Unix time `ms`, or else now. A time of day gets its
    /// date from the previous entry. That is preset to half a day earlier, so the first entry gets the nearest date.
    pub(super) fn written_around(ms: Option<i64>) -> Self {
        let ms = ms.unwrap_or_else(|| jiff::Timestamp::now().as_millisecond());
        let mut splitter = Self::default();
        splitter.buffer.unwrapper.previous_time = Some(LineTime(ms - time::DAY_MS / 2));
        splitter
    }

    /// Consumes the next bytes and passes each entry in them to `sink`.
    pub(super) fn feed(&mut self, bytes: &[u8], sink: LineSink<'_>) {
        let sink: LineSink<'_> = &mut |entry| pass_redacted(entry, sink);
        let fed = self.decoder.feed(bytes, &mut |text| self.buffer.feed(text.as_bytes(), sink));
        self.error = self.error.or(fed.err());
    }

    /// Ends a file. A last line without a line end counts too.
    pub(super) fn finish(&mut self, sink: LineSink<'_>) {
        let sink: LineSink<'_> = &mut |entry| pass_redacted(entry, sink);
        let fed = self.decoder.finish(&mut |text| self.buffer.feed(text.as_bytes(), sink));
        self.error = self.error.or(fed.err());
        let last = std::mem::take(&mut self.buffer.incomplete);
        if !last.is_empty() {
            self.buffer.pass_line(&last, sink);
        }
        self.buffer.unwrapper.finish(sink);
    }

    pub(super) fn lines(&self) -> u64 {
        self.buffer.line_count
    }

    /// Returns the number of lines that were too long or malformed, and only partly parsed.
    pub(super) fn partly_parsed_count(&self) -> u64 {
        self.buffer.overlong_count + self.buffer.unwrapper.partly_parsed_count
    }

    /// Returns whether the last line had only a time of day.
    pub(super) fn is_date_inferred(&self) -> bool {
        self.buffer.unwrapper.is_date_inferred
    }

    /// Returns why the input is not the readable log of one broker.
    pub(super) fn input_problem(&self) -> Option<String> {
        if let [first, second] = self.buffer.brokers.as_slice() {
            return Some(format!(
                "the input mixes the logs of several brokers ({first} and {second}); pass the log of one"
            ));
        }
        self.error.map(|error| error.to_string())
    }

    pub(super) fn clear_input_problem(&mut self) {
        self.error = None;
        self.buffer.brokers.clear();
    }
}

impl LineBuffer {
    fn feed(&mut self, mut bytes: &[u8], sink: LineSink<'_>) {
        while let Some(end) = memchr::memchr2(b'\n', b'\r', bytes) {
            let (line, rest) = bytes.split_at(end);
            let follows_return = std::mem::replace(&mut self.is_after_return, rest.starts_with(b"\r"));
            bytes = rest.get(1..).unwrap_or_default();
            if !self.incomplete.is_empty() {
                self.append_incomplete(line);
                let whole = std::mem::take(&mut self.incomplete);
                self.pass_line(&whole, sink);
            } else if !(follows_return && line.is_empty()) {
                self.pass_line(line.get(..MAX_LINE_BYTES).unwrap_or(line), sink);
                self.overlong_count += u64::from(line.len() > MAX_LINE_BYTES);
            }
        }
        self.append_incomplete(bytes);
    }

    fn append_incomplete(&mut self, bytes: &[u8]) {
        let capacity = MAX_LINE_BYTES.saturating_sub(self.incomplete.len());
        self.overlong_count += u64::from(bytes.len() > capacity && capacity > 0);
        self.incomplete.extend_from_slice(bytes.get(..capacity).unwrap_or(bytes));
    }

    /// Passes a whole line to the unwrapper, unless it is from another service than the broker.
    fn pass_line(&mut self, line: &[u8], sink: LineSink<'_>) {
        self.line_count += 1;
        // The lossy conversion alone is several times slower for valid text.
        let text = str::from_utf8(line).map_or_else(|_| String::from_utf8_lossy(line), Cow::Borrowed);
        // A line that starts with Kafka's own timestamp has no prefix that names a pod or a service.
        let may_have_prefix = !text.starts_with("[2");
        if may_have_prefix && self.brokers.len() < 2 && text.contains(PROCESS_START_MARKER) {
            let name = source_name(&without_colors(&text)).map(str::to_owned);
            self.brokers.extend(name);
            self.brokers.dedup();
        } else if self.is_of_other_service(&text) {
            return;
        }
        self.unwrapper.parse_line(&text, LineWrapper::default(), sink);
    }

    /// Checks whether a line is from another pod or service than the one that has started a broker.
    fn is_of_other_service(&self, line: &str) -> bool {
        let [broker] = self.brokers.as_slice() else {
            return false;
        };
        // These two are no services, but the thread or the level at the start of a layout such as `main | ...`.
        !["main", "info"].contains(&broker.as_str())
            && source_name(&without_colors(line)).is_some_and(|name| name != broker)
    }
}

/// Every entry passes this function, so no reader of a log can show, store or record a secret or a huge line.
fn pass_redacted(entry: RedactedLine<'_>, sink: LineSink<'_>) {
    match entry {
        RedactedLine::Parsed(time, line) => {
            sink(RedactedLine::Parsed(time, LogLine { message: &redacted(line.message), ..line }));
        }
        RedactedLine::Text(text) => sink(RedactedLine::Text(&redacted(text))),
    }
}

/// Hides the secrets of a text, and leaves out the middle of a huge one. A list of deleted segments is needed whole.
fn redacted(text: &str) -> Cow<'_, str> {
    let text = without_secrets(text);
    if text.len() <= 2 * KEPT_END_BYTES || text.contains("LogSegment(baseOffset=") {
        return text;
    }
    let start = text.get(..text.floor_char_boundary(KEPT_END_BYTES)).unwrap_or_default();
    let end = text.get(text.ceil_char_boundary(text.len() - KEPT_END_BYTES)..).unwrap_or_default();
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
