//! Splits a line of any log4j pattern, after any prefix, into its time, its level and its message.
//!
//! The level is found first. The time is the nearest one with only fields in between, so a layout's own time wins over
//! that of a container runtime or the journal.
//!
//! The message is then separated from the other fields: logger, thread, source line and context. Many of Kafka's
//! messages start with brackets of their own, which stay: `[LogLoader partition=t-0, dir=/d] ...`,
//! `[kafka-log-cleaner-thread-0]: ...`.

use std::ops::Range;

use super::time::{self, DAY_MS};
use crate::observe::server_log::exception::java_trace_text;
use crate::observe::server_log::line::{LineTime, LogLevel, LogLine};

/// The bytes at the start of a line in which its time and level are expected.
const MAX_HEAD_BYTES: usize = 512;

const MAX_FIELDS: usize = 16;
const MAX_FIELD_BYTES: usize = 400;
const SEPARATORS: [&str; 9] = ["-", "--", "---", ":", "::", "|", ";", "->", ">"];

/// Splits a line; `None` if it has no time and level.
pub(in crate::observe::server_log) fn split_line(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    split_standard_line(line).or_else(|| split_any_order(line.trim_end()))
}

/// Splits a line that starts as in Kafka's own layout: `[TIME] LEVEL `.
pub(super) fn split_standard_line(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    let rest = line.strip_prefix('[')?;
    let (at, len) = time::parse_at_start(rest)?;
    let (time, rest) = rest.split_at_checked(len)?;
    let (level, rest) = rest.strip_prefix("] ")?.split_once(' ')?;
    Some((at, log_line(time, LogLevel::parse(level)?, "", rest)))
}

/// Splits a line that has a level in capitals and no time.
pub(in crate::observe::server_log) fn split_without_time(line: &str) -> Option<LogLine<'_>> {
    let (_, word) = find_level(line)?;
    let front = line.get(..word.start)?;
    let rest = after_field(line.get(word.end..)?);
    let level = LogLevel::parse(line.get(word)?)?;
    // A level inside an exception or a stack frame is a part of its text.
    java_trace_text(front).is_none().then(|| log_line("", level, front, rest.trim_end()))
}

/// Builds a line. The message and further fields are in `rest`, and `front` may hold the logger.
fn log_line<'a>(time_text: &'a str, level: LogLevel, front: &'a str, rest: &'a str) -> LogLine<'a> {
    let (message, logger) = message_and_logger(rest, logger_in(front));
    LogLine { time_text, level, message, logger }
}

/// Splits a line with its fields in an unusual order. It tries `LEVEL TIME message`, `LEVEL message TIME`,
/// `TIME message [LEVEL]` and `TIME LEVEL message`, in this order.
fn split_any_order(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    let (level, word) = find_level(line).or_else(|| trailing_level(line))?;
    let front = line.get(..word.start)?;
    let rest = after_field(line.get(word.end..)?);
    let time_in_front = time::find_all(head(front)).last();
    // A level inside an exception or a stack frame is a part of its text.
    if !rest.is_empty() && java_trace_text(front).is_some() {
        return None;
    }
    // The time follows the level. A time of day alone, below `DAY_MS`, does not win over a time in front.
    if let Some((at, range)) = time::find_all(head(rest)).next()
        && (at.0 >= DAY_MS || time_in_front.is_none())
        && are_fields(rest.get(..range.start)?, 0)
    {
        let time = rest.get(range.clone())?;
        let after = after_field(rest.get(range.end..)?);
        if !after.is_empty() {
            // A collector may put its own level before the whole line.
            let (level, after) = match find_level(after).filter(|(_, word)| word.start <= 1) {
                Some((level, word)) => (level, after_field(after.get(word.end..)?)),
                None => (level, after),
            };
            return Some((at, log_line(time, level, line.get(..line.len() - after.len())?, after)));
        }
    }
    // The time ends the line. It wins over a time in front only if it has a date and is in brackets.
    if let Some((at, range)) = time::find_all(rest).last()
        && after_field(rest.get(range.end..)?).is_empty()
        && (time_in_front.is_none() || (at.0 >= DAY_MS && rest.get(..range.start)?.ends_with('[')))
    {
        let message = before_field(rest.get(..range.start)?);
        return Some((at, log_line(rest.get(range)?, level, front, message)));
    }
    let (at, range) = time_in_front?;
    let time = front.get(range.clone())?;
    let between = after_field(front.get(range.end..)?);
    if front.ends_with(['[', '(']) && are_fields(rest, 0) && !are_fields(between, 0) {
        // The level is in brackets after the message.
        return Some((at, log_line(time, level, rest, before_field(between))));
    }
    // The level follows the time, with at most one capitalized word among the fields between them.
    are_fields(between, 1).then(|| (at, log_line(time, level, front, rest)))
}

fn trailing_level(line: &str) -> Option<(LogLevel, Range<usize>)> {
    let (front, word) = line.strip_suffix(']')?.rsplit_once('[')?;
    Some((LogLevel::parse(word.trim_end())?, front.len() + 1..line.len() - 1))
}

/// Returns the first word in the head of a line that is a level.
pub(super) fn find_level(line: &str) -> Option<(LogLevel, Range<usize>)> {
    let head = head(line);
    let mut start = 0;
    let mut lower_case = None;
    for word in head.split(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && c != '_') {
        let range = start..start + word.len();
        start = range.end + 1;
        let Some(level) = LogLevel::parse_any_case(word) else {
            continue;
        };
        let before = head.get(..range.start)?;
        let after = line.get(range.end..)?;
        let starts_word = before.is_empty()
            || before.ends_with([' ', '\t', '[', '(', '<', '|', ';', ',', '/', ':', '=', ']'])
            || before.ends_with("=\"");
        let ends_word = after.is_empty() || after.starts_with([' ', '\t', ']', ')', '>', '|', ';', ',', ':', '"', '[']);
        if starts_word && ends_word && LogLevel::parse(word).is_some() {
            return Some((level, range));
        }
        // In lower case it may be an ordinary word, so it must stand where only a level would.
        let is_marked = before.ends_with(['[', '|'])
            || before.ends_with("level=")
            || before.trim_end_matches([' ', ']']).ends_with(|c: char| c.is_ascii_digit());
        if starts_word && ends_word && is_marked && word.starts_with(char::is_lowercase) {
            lower_case = lower_case.or(Some((level, range)));
        }
    }
    lower_case
}

fn head(text: &str) -> &str {
    text.get(..text.floor_char_boundary(MAX_HEAD_BYTES)).unwrap_or(text)
}

/// Skips the padding, the closing bracket and the punctuation after a time or a level.
fn after_field(text: &str) -> &str {
    let text = text.trim_start();
    let text = text.strip_prefix([']', ')', '>', '"']).unwrap_or(text);
    text.strip_prefix([':', ',']).unwrap_or(text).trim_start()
}

/// Drops the separator and the opening bracket before a time or a level that follows the message.
fn before_field(text: &str) -> &str {
    text.trim_end_matches([' ', '\t', '[', '(', '-', '|'])
}

/// What a piece of text is, judged by itself and by the next piece.
enum FieldKind<'a> {
    Logger(&'a str),
    /// Another field, such as a thread.
    Field,
    Separator,
    /// A field if a separator or the logger follows soon, otherwise a part of the message.
    Unsure,
    Message,
}

/// Splits the text after time and level into message and logger. `earlier_logger` is one before them, or empty.
fn message_and_logger<'a>(text: &'a str, earlier_logger: &'a str) -> (&'a str, &'a str) {
    let text = text.trim_ascii();
    if let Some(split) = split_standard_message(text) {
        return split;
    }
    let text = without_thread(text);
    let (front, trailing) = split_trailing_logger(text).unwrap_or((text, ""));
    // A name at the end is certainly the logger if it has a package. Otherwise, a logger before the message wins.
    if trailing.contains('.') {
        return (skip_fields(without_thread(front), trailing).0, trailing);
    }
    let (message, leading) = skip_fields(text, earlier_logger);
    match split_trailing_logger(message) {
        Some((message, trailing)) if leading == earlier_logger => (without_thread(message), trailing),
        _ => (message, leading),
    }
}

/// Splits `message (a.Logger)` quickly, if the message certainly has no other field. Kafka's own layout is like that.
fn split_standard_message(text: &str) -> Option<(&str, &str)> {
    let inner = text.strip_suffix(')')?;
    let (front, logger) = inner.split_at_checked(memchr::memrchr3(b' ', b':', b')', inner.as_bytes())?)?;
    let logger = logger.strip_prefix(" (")?;
    // The message starts with Kafka's context, as in `[Broker id=1]`, or with a capitalized word.
    let starts_message = match front.as_bytes() {
        [b'[', b'A'..=b'Z', b'a'..=b'z', rest @ ..] => {
            let context = rest.get(..memchr::memchr(b']', rest)?)?;
            memchr::memchr(b' ', context).is_some()
                && memchr::memchr(b'=', context).or(context.iter().rposition(u8::is_ascii_digit)).is_some()
        }
        [b'A'..=b'Z', b'a'..=b'z', rest @ ..] => rest.iter().find(|byte| !byte.is_ascii_lowercase()) == Some(&b' '),
        _ => false,
    };
    let is_logger = logger.starts_with("org.") || logger.starts_with("kafka.");
    (starts_message && is_logger && !front.ends_with([']', ' '])).then_some((front, logger))
}

/// Returns the last word of `text` that looks like a logger, or an empty text.
fn logger_in(text: &str) -> &str {
    let mut words = text.rsplit(|c: char| !is_name_char(c) && c != '-');
    words.find(|word| is_logger(word)).unwrap_or_default()
}

/// Checks whether `text` is a row of fields rather than prose. `max_capitalized` allows for a word such as a month.
fn are_fields(mut text: &str, mut max_capitalized: usize) -> bool {
    for _ in 0..MAX_FIELDS {
        let (field, rest) = next_field(text);
        if field.is_empty() {
            return true;
        }
        if field == "=" || is_context(field) {
            return false;
        }
        if is_capitalized(field) {
            if max_capitalized == 0 || rest.starts_with(char::is_lowercase) {
                return false;
            }
            max_capitalized -= 1;
        }
        text = rest;
    }
    false
}

/// Returns the message after the leading fields, and the logger: one among them, or else `known_logger`.
fn skip_fields<'a>(text: &'a str, known_logger: &'a str) -> (&'a str, &'a str) {
    let mut message = text;
    let mut rest = text;
    let mut logger = known_logger;
    // This counts the `Unsure` words between `message` and `rest`. They are skipped if a separator follows, or if the
    // logger is still unknown and it or another field follows. Before such a field, they must not start like a
    // sentence.
    let mut unsure_words = 0;
    // Without a better candidate, the word before the last separator is the logger.
    let mut guessed_logger = "";
    for _ in 0..MAX_FIELDS {
        if let Some(value) = rest.strip_prefix("msg=").or(rest.strip_prefix("message=")) {
            let quoted = value.strip_prefix('"').and_then(|rest| rest.rsplit_once('"'));
            return (quoted.map_or(value, |(value, _)| value), logger);
        }
        let (field, after) = next_field(rest);
        match field_kind(field, after, logger) {
            FieldKind::Logger(name) if unsure_words == 0 || logger.is_empty() => logger = name,
            FieldKind::Field if unsure_words == 0 || (logger.is_empty() && !is_capitalized(next_field(message).0)) => {}
            FieldKind::Separator if unsure_words > 0 => guessed_logger = next_field(message).0,
            FieldKind::Separator => {}
            FieldKind::Unsure if unsure_words == 0 || (unsure_words == 1 && logger.is_empty()) => {
                unsure_words += 1;
                rest = after;
                continue;
            }
            _ => break,
        }
        message = after;
        rest = after;
        unsure_words = 0;
    }
    (message, if logger.is_empty() { guessed_logger } else { logger })
}

/// Classifies `field`, given the text `after` it and the `logger` found so far (empty if there is none).
fn field_kind<'a>(field: &'a str, after: &str, logger: &str) -> FieldKind<'a> {
    if field.is_empty() || is_context(field) || (is_capitalized(field) && !logger.is_empty()) {
        return FieldKind::Message;
    }
    if SEPARATORS.contains(&field) {
        return FieldKind::Separator;
    }
    let bare = field.strip_suffix(':').unwrap_or(field);
    let inner = bare.strip_prefix(['[', '(', '<', '{']);
    if let Some(inner) = inner.and_then(|rest| rest.strip_suffix([']', ')', '>', '}'])) {
        let inner = inner.trim();
        let has_colon = bare.len() < field.len();
        let name = without_line_number(inner);
        // In brackets, `[a.Logger]` is a logger and `[main]` is a field. Kafka starts messages with `[thread-0]:`, and
        // `[Some text]` can be either a field or the start of the message.
        return if is_logger(name) && (name.contains('.') || !(has_colon || is_thread(name))) {
            FieldKind::Logger(name)
        } else if has_colon {
            FieldKind::Message
        } else if is_thread(inner) || !inner.contains(' ') || !inner.starts_with(char::is_uppercase) {
            FieldKind::Field
        } else {
            FieldKind::Unsure
        };
    }
    // A bare name without a package, such as `LogManager`, is the logger only if none is known yet. It must also stand
    // right before the message, or have a decoration such as a colon or a line number.
    let name = without_line_number(bare.trim_start_matches("logger=").trim_end_matches(']'));
    let starts_message = after.starts_with(|c: char| c.is_ascii_uppercase() || c == '[');
    let is_class = logger.is_empty() && (starts_message || name.len() < field.len());
    if is_logger(name) && (name.contains('.') || is_class) {
        FieldKind::Logger(name)
    } else if field.starts_with("thread=")
        || (starts_message && (is_thread(field) || (logger.is_empty() && !is_capitalized(field))))
    {
        FieldKind::Field
    } else {
        FieldKind::Unsure
    }
}

/// Splits off the first field: a group in brackets with its colon, a separator, or a word.
fn next_field(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    let word = || match text.find([' ', '\t', '|', ';']) {
        Some(0) => 1,
        end => end.unwrap_or(text.len()),
    };
    let (field, rest) = text.split_at(group_len(text).unwrap_or_else(word));
    (field, rest.trim_start())
}

/// Returns the length of the group in brackets that starts `text`, with a colon after it. A group that runs on into a
/// word or a comma is prose, and gives `None`.
fn group_len(text: &str) -> Option<usize> {
    let (open, close) = match text.as_bytes().first()? {
        b'[' => (b'[', b']'),
        b'(' => (b'(', b')'),
        b'<' => (b'<', b'>'),
        b'{' => (b'{', b'}'),
        _ => return None,
    };
    let mut depth = 0_usize;
    let last = text.bytes().take(MAX_FIELD_BYTES).position(|byte| {
        depth = depth + usize::from(byte == open) - usize::from(byte == close);
        depth == 0
    })?;
    match text.as_bytes().get(last + 1) {
        Some(b':') => Some(last + 2),
        Some(next) if next.is_ascii_lowercase() || *next == b',' => None,
        _ => Some(last + 1),
    }
}

/// Splits `message (logger)`, `message [a.Logger]` or `message - a.Logger`.
fn split_trailing_logger(text: &str) -> Option<(&str, &str)> {
    let (front, word) = text.rsplit_once([' ', '\t', '|'])?;
    let inner = |open, close| word.strip_prefix(open)?.strip_suffix(close);
    let is_name = |name: &&str| !name.is_empty() && name.chars().all(|c| is_name_char(c) || c == '-');
    if let Some(name) = inner('(', ')').map(without_line_number).filter(is_name) {
        return Some((front.trim_end(), name));
    }
    let is_set_off = front.ends_with(" -") || text.get(..text.len() - word.len())?.trim_end().ends_with('|');
    let name = without_line_number(inner('[', ']').or(is_set_off.then_some(word))?);
    (is_logger(name) && name.contains('.')).then(|| (front.trim_end_matches([' ', '-', '|']), name))
}

/// Drops a thread in brackets from the end of `text`.
fn without_thread(text: &str) -> &str {
    let split = text.strip_suffix(']').and_then(|rest| rest.rsplit_once(" ["));
    match split {
        Some((front, name)) if is_thread(name) || split_trailing_logger(front).is_some() => front,
        _ => text,
    }
}

/// Drops the line number from `LogManager:12`.
fn without_line_number(name: &str) -> &str {
    let rest = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '?');
    rest.strip_suffix(':').unwrap_or(name)
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '$' | '_')
}

/// Returns whether `name` is a class name with a package or with several capitals, or one of Kafka's named loggers.
fn is_logger(name: &str) -> bool {
    let class = name.rsplit('.').next().unwrap_or(name);
    let is_class = class.starts_with(char::is_uppercase)
        && class.contains(char::is_lowercase)
        && (class.len() < name.len() || !is_capitalized(class))
        && !class.ends_with("Exception")
        && !class.ends_with("Error");
    (is_class || class == "logger") && name.chars().all(is_name_char)
}

/// Returns whether `name` is certainly the name of a thread.
fn is_thread(name: &str) -> bool {
    const STARTS: [&str; 5] = ["log-recovery-", "pool-", "kafka-scheduler-", "kafka-shutdown-hook", "executor-"];
    let is_known = name == "main"
        || STARTS.iter().any(|start| name.starts_with(start))
        || (name.contains("hread") && name.contains('-'))
        || name.contains("-handler")
        || name.ends_with(" handler")
        || name == "LogDirFailureHandler";
    is_known && !name.contains(['=', ','])
}

/// Returns whether a field is the context that Kafka puts at the start of a message: `[Broker id=1]`, `[KafkaApi-1]`.
fn is_context(field: &str) -> bool {
    field.strip_prefix('[').is_some_and(|inner| {
        inner.starts_with(char::is_uppercase) && (inner.contains('=') || inner.starts_with("KafkaApi-"))
    })
}

/// Returns whether `word` can start a sentence.
fn is_capitalized(word: &str) -> bool {
    word.strip_prefix(|c: char| c.is_ascii_uppercase())
        .is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_lowercase()))
}
