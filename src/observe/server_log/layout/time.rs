//! Finds and parses the times that log4j, the journal and container runtimes write.
//!
//! | Form | Examples |
//! |---|---|
//! | Year first | `2026-11-30 07:51:11,146`, `2026/11/30 07:51:11`, `2026-11-30T07:51:11.146229+01:00` |
//! | Month by name | `30 Nov 2026 07:51:11,146` |
//! | Without separators | `20261130T075111,146`, `20261130075111146` |
//! | Unix milliseconds | `1796025071146` |
//! | Time of day | `07:51:11.146`. Any other date before it is ignored, because `01/02/26` is ambiguous. |
//!
//! A zone is skipped, not applied: a time is shown as it was written.

use std::ops::Range;

use jiff::civil::Date;

use crate::observe::server_log::line::LineTime;

/// A time below this has no date.
pub(super) const DAY_MS: i64 = 86_400_000;
const MONTHS: [&[u8]; 12] =
    [b"Jan", b"Feb", b"Mar", b"Apr", b"May", b"Jun", b"Jul", b"Aug", b"Sep", b"Oct", b"Nov", b"Dec"];

/// Parses the time at the start of `text`, and returns its length too.
pub(in crate::observe::server_log) fn parse_at_start(text: &str) -> Option<(LineTime, usize)> {
    let bytes = text.as_bytes();
    let separated = || {
        let (day, rest) = parse_date(bytes).unwrap_or((0, bytes));
        let [h, hh, b':', m, mm, b':', s, ss, rest @ ..] = rest else {
            return None;
        };
        let (ms, rest) = fraction_ms(rest);
        let (hours, rest) = apply_am_pm(number(&[*h, *hh])?, rest);
        Some((day + time_of_day_ms(hours, &[*m, *mm, *s, *ss])? + ms, rest))
    };
    let (ms, rest) = separated().or_else(|| parse_digits_only(bytes))?;
    Some((LineTime(ms), bytes.len() - after_zone(rest).len()))
}

pub(super) fn find_all(text: &str) -> impl Iterator<Item = (LineTime, Range<usize>)> {
    let bytes = text.as_bytes();
    let mut from = 0;
    std::iter::from_fn(move || {
        let starts_number = |at: &usize| {
            let before = at.checked_sub(1).and_then(|at| bytes.get(at));
            bytes.get(*at).is_some_and(u8::is_ascii_digit)
                && before.is_none_or(|byte| *byte == b'T' || !byte.is_ascii_alphanumeric())
        };
        let found = (from..bytes.len()).filter(starts_number).find_map(|at| {
            let (time, len) = parse_at_start(text.get(at..)?)?;
            // Messages have Unix times too, as in `lastModifiedTime=1796025071146`.
            let is_value = len == 13 && text.get(..at)?.ends_with(['=', '(']);
            (!is_value).then_some((time, at..at + len))
        })?;
        from = found.1.end;
        Some(found)
    })
}

/// Parses a date and the separator after it. Like the other parsers here, it also returns the remaining bytes.
fn parse_date(bytes: &[u8]) -> Option<(i64, &[u8])> {
    if let Some(([year @ .., b'-' | b'/' | b'.', m, mm, b'-' | b'/' | b'.', d, dd, b' ' | b'T' | b'_' | b'-'], rest)) =
        bytes.split_first_chunk::<11>()
    {
        return Some((day_start_ms(number(year)?, number(&[*m, *mm])?, number(&[*d, *dd])?)?, rest));
    }
    let (text, rest) = bytes.split_first_chunk::<12>()?;
    let (month, _) = (1..).zip(MONTHS).find(|(_, name)| text.get(3..6) == Some(*name))?;
    Some((day_start_ms(number(text.get(7..11)?)?, month, number(text.get(..2)?)?)?, rest))
}

/// Parses Unix ms (13 digits, up to the year 2065), or `yyyyMMdd` and `HHmmss` with optional ms.
fn parse_digits_only(bytes: &[u8]) -> Option<(i64, &[u8])> {
    let (digits, rest) = split_digits(bytes);
    let (time, rest) = match (digits.len(), rest) {
        (13, _) => return Some((number(digits).filter(|ms| *ms < 3_000_000_000_000)?, rest)),
        (8, [b'T' | b' ' | b'-' | b'_', rest @ ..]) => split_digits(rest),
        (14 | 17, _) => (digits.get(8..)?, rest),
        _ => return None,
    };
    let part = |range| number(digits.get(range)?);
    let day = day_start_ms(part(0..4)?, part(4..6)?, part(6..8)?)?;
    let (ms, rest) = match time.len() {
        6 => fraction_ms(rest),
        9 => (number(time.get(6..)?)?, rest),
        _ => return None,
    };
    Some((day + time_of_day_ms(number(time.get(..2)?)?, time.get(2..6)?)? + ms, rest))
}

/// Returns the start of a day in ms since 1970.
fn day_start_ms(year: i64, month: i64, day: i64) -> Option<i64> {
    let date = Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?);
    let since = date.ok()?.duration_since(Date::constant(1970, 1, 1));
    Some(since.as_secs() * 1000).filter(|ms| *ms >= 0)
}

/// Returns the ms since midnight. `digits` are two of the minutes and two of the seconds.
fn time_of_day_ms(hours: i64, digits: &[u8]) -> Option<i64> {
    let digits = number(digits)?;
    let minutes = digits / 100;
    let seconds = digits % 100;
    (hours < 24 && minutes < 60 && seconds <= 60).then_some(((hours * 60 + minutes) * 60 + seconds) * 1000)
}

fn fraction_ms(bytes: &[u8]) -> (i64, &[u8]) {
    let [b',' | b'.' | b':', after @ ..] = bytes else {
        return (0, bytes);
    };
    let (digits, rest) = split_digits(after);
    if digits.is_empty() {
        return (0, bytes);
    }
    let ms = digits.iter().zip([100, 10, 1]);
    (ms.map(|(digit, ms)| i64::from(digit - b'0') * ms).sum(), rest)
}

fn apply_am_pm(hours: i64, bytes: &[u8]) -> (i64, &[u8]) {
    match bytes {
        [b' ', b'A', b'M', rest @ ..] => (hours % 12, rest),
        [b' ', b'P', b'M', rest @ ..] => (hours % 12 + 12, rest),
        _ => (hours, bytes),
    }
}

/// Skips an optional `Z`, `+01`, `+0100` or `+01:00`.
fn after_zone(bytes: &[u8]) -> &[u8] {
    let offset = match bytes {
        [b'Z', rest @ ..] => return rest,
        [b'+' | b'-', rest @ ..] | [b' ', b'+' | b'-', rest @ ..] => rest,
        _ => return bytes,
    };
    match split_digits(offset) {
        ([_, _], [b':', b'0'..=b'5', b'0'..=b'9', rest @ ..]) => rest,
        (digits, rest) if matches!(digits.len(), 2 | 4) => rest,
        _ => bytes,
    }
}

fn split_digits(bytes: &[u8]) -> (&[u8], &[u8]) {
    bytes.split_at(bytes.iter().take_while(|byte| byte.is_ascii_digit()).count())
}

/// Parses up to 18 digits.
fn number(digits: &[u8]) -> Option<i64> {
    digits.iter().try_fold(0, |sum, byte| byte.is_ascii_digit().then(|| sum * 10 + i64::from(byte - b'0')))
}
