//! Finds the time and the level in a line of any log4j pattern, after any prefix.
//!
//! The level is found first. The time is the nearest one with only fields in between, so a layout's own time wins over
//! that of a container runtime or the journal.

use std::ops::Range;

use super::fields::{are_fields, logger_in, message_and_logger};
use super::time::{self, DAY_MS};
use crate::observe::server_log::cause::java_line;
use crate::observe::server_log::line::{Level, LineTime, LogLine};

/// The bytes at the start of a line in which its time and level are expected.
const HEAD_CAP: usize = 512;

/// Splits a line; `None` if it has no time and level.
pub(in crate::observe::server_log) fn split(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    standard(line).or_else(|| any_order(line.trim_end()))
}

/// Splits a line that starts as in Kafka's own layout: `[TIME] LEVEL `.
pub(super) fn standard(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    let rest = line.strip_prefix('[')?;
    let (at, len) = time::at_start(rest)?;
    let (time, rest) = rest.split_at_checked(len)?;
    let (level, rest) = rest.strip_prefix("] ")?.split_once(' ')?;
    Some((at, parts(time, Level::parse(level)?, "", rest)))
}

/// Splits a line that has a level in capitals and no time.
pub(in crate::observe::server_log) fn without_time(line: &str) -> Option<LogLine<'_>> {
    let (_, word) = find_level(line)?;
    let front = line.get(..word.start)?;
    let rest = after_field(line.get(word.end..)?);
    let level = Level::parse(line.get(word)?)?;
    java_line(front).is_none().then(|| parts("", level, front, rest.trim_end()))
}

fn parts<'a>(time: &'a str, level: Level, front: &'a str, rest: &'a str) -> LogLine<'a> {
    let (message, logger) = message_and_logger(rest, logger_in(front));
    LogLine { time, level, message, logger }
}

fn any_order(line: &str) -> Option<(LineTime, LogLine<'_>)> {
    let (level, word) = find_level(line).or_else(|| last_level(line))?;
    let front = line.get(..word.start)?;
    let rest = after_field(line.get(word.end..)?);
    let before = time::all(head(front)).last();
    if !rest.is_empty() && java_line(front).is_some() {
        return None;
    }
    if let Some((at, range)) = time::all(head(rest)).next()
        && (at.0 >= DAY_MS || before.is_none())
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
            return Some((at, parts(time, level, line.get(..line.len() - after.len())?, after)));
        }
    }
    if let Some((at, range)) = time::all(rest).last()
        && after_field(rest.get(range.end..)?).is_empty()
        && (before.is_none() || (at.0 >= DAY_MS && rest.get(..range.start)?.ends_with('[')))
    {
        // The time is after the message.
        let message = before_field(rest.get(..range.start)?);
        return Some((at, parts(rest.get(range)?, level, front, message)));
    }
    let (at, range) = before?;
    let time = front.get(range.clone())?;
    let between = after_field(front.get(range.end..)?);
    if front.ends_with(['[', '(']) && are_fields(rest, 0) && !are_fields(between, 0) {
        // The level is in brackets after the message.
        return Some((at, parts(time, level, rest, before_field(between))));
    }
    are_fields(between, 1).then(|| (at, parts(time, level, front, rest)))
}

/// Returns the level of a line that ends in `[LEVEL]`.
fn last_level(line: &str) -> Option<(Level, Range<usize>)> {
    let (front, word) = line.strip_suffix(']')?.rsplit_once('[')?;
    Some((Level::parse(word.trim_end())?, front.len() + 1..line.len() - 1))
}

/// Returns the first word in the head of a line that is a level.
pub(super) fn find_level(line: &str) -> Option<(Level, Range<usize>)> {
    let head = head(line);
    let mut start = 0;
    let mut lower_case = None;
    for word in head.split(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && c != '_') {
        let range = start..start + word.len();
        start = range.end + 1;
        let Some(level) = Level::parse_any_case(word) else {
            continue;
        };
        let before = head.get(..range.start)?;
        let after = line.get(range.end..)?;
        let starts = before.is_empty()
            || before.ends_with([' ', '\t', '[', '(', '<', '|', ';', ',', '/', ':', '=', ']'])
            || before.ends_with("=\"");
        let ends = after.is_empty() || after.starts_with([' ', '\t', ']', ')', '>', '|', ';', ',', ':', '"', '[']);
        if starts && ends && Level::parse(word).is_some() {
            return Some((level, range));
        }
        // In lower case it may be an ordinary word, so it must stand where only a level would.
        let is_marked = before.ends_with(['[', '|'])
            || before.ends_with("level=")
            || before.trim_end_matches([' ', ']']).ends_with(|c: char| c.is_ascii_digit());
        if starts && ends && is_marked && word.starts_with(char::is_lowercase) {
            lower_case = lower_case.or(Some((level, range)));
        }
    }
    lower_case
}

fn head(text: &str) -> &str {
    text.get(..text.floor_char_boundary(HEAD_CAP)).unwrap_or(text)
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
