//! Formats numbers, times and sentences for people. Sizes have about three digits.

use jiff::tz::TimeZone;

use crate::format::quantity::{count_text, short_list};
use crate::terms::{Offset, Timestamp};

pub(crate) use crate::format::quantity::{duration_text as duration, percent_of as percent, plural_text as plural};

pub(crate) const UNKNOWN: &str = "unknown";

/// Returns `bytes` with a binary unit and about three digits: `823 B`, `31.2 GiB`.
pub fn bytes(bytes: u64) -> String {
    crate::plan::size_text(bytes)
}

/// Returns `done` and `total` in the unit of `total`: `31.2/48.0 GiB`.
pub(crate) fn bytes_out_of(done: u64, total: u64) -> String {
    let done = bytes(done);
    let total = bytes(total);
    match (done.split_once(' '), total.split_once(' ')) {
        (Some((number, unit)), Some((_, total_unit))) if unit == total_unit => format!("{number}/{total}"),
        _ => format!("{done}/{total}"),
    }
}

/// Returns `number` with a comma between thousands.
pub fn count(number: u64) -> String {
    count_text(number)
}

/// Returns an offset with a comma between thousands and its sign.
pub(crate) fn offset(offset: Offset) -> String {
    let sign = if offset.0 < 0 { "-" } else { "" };
    format!("{sign}{}", count(offset.0.unsigned_abs()))
}

/// Returns a rate in bytes a second: `412 MiB/s`.
pub(crate) fn rate(bytes_per_second: u64) -> String {
    format!("{}/s", bytes(bytes_per_second))
}

/// Returns `part` of `whole` in units of `1 / steps`, rounded down.
pub(crate) fn scaled(part: u64, whole: u64, steps: usize) -> usize {
    let scaled = (u128::from(part.min(whole)) * steps as u128).checked_div(u128::from(whole));
    scaled.and_then(|count| count.try_into().ok()).unwrap_or(0)
}

/// Divides the `width` cells of a bar among `amounts`. Every amount above zero gets at least one if the width allows.
pub(crate) fn share_cells(amounts: &[u64], width: u16) -> Vec<usize> {
    let width = usize::from(width);
    let total = amounts.iter().copied().fold(0, u64::saturating_add);
    let mut lengths: Vec<usize> =
        amounts.iter().map(|&amount| scaled(amount, total, width).max(usize::from(amount > 0))).collect();
    // The longest part absorbs the rounding error.
    loop {
        let sum: usize = lengths.iter().sum();
        match lengths.iter_mut().max() {
            Some(longest) if sum < width && total > 0 => *longest += width - sum,
            Some(longest) if sum > width => *longest -= 1,
            _ => return lengths,
        }
    }
}

/// Formats progress as ` (42%, about 4 min left)`, with the parts that are known.
pub(crate) fn progress(percent: Option<u64>, seconds_left: Option<u64>) -> String {
    match (percent, seconds_left.map(duration)) {
        (Some(percent), Some(left)) => format!(" ({percent}%, about {left} left)"),
        (Some(percent), None) => format!(" ({percent}%)"),
        (None, Some(left)) => format!(" (about {left} left)"),
        (None, None) => String::new(),
    }
}

/// Returns the time of day in `zone`: `14:02:31`.
pub(crate) fn clock(at: Timestamp, zone: &TimeZone) -> String {
    jiff::Timestamp::from_millisecond(at.0)
        .map_or_else(|_| "?".to_owned(), |at| at.to_zoned_datetime(zone.clone()).strftime("%H:%M:%S").to_string())
}

/// A year of the Gregorian calendar in ms, on average.
const YEAR_MS: i64 = 31_556_952_000;

/// Returns the date and time in `zone`, or `-` for Kafka's "no timestamp". A time beyond the calendar gives only its
/// year, which reveals a producer that wrote microseconds in place of milliseconds.
pub(crate) fn date_time(at: Timestamp, zone: &TimeZone) -> String {
    if at.0 < 0 {
        return "-".to_owned();
    }
    jiff::Timestamp::from_millisecond(at.0).map_or_else(
        |_| format!("year {}", 1970 + at.0 / YEAR_MS),
        |at| at.to_zoned_datetime(zone.clone()).strftime("%Y-%m-%d %H:%M:%S").to_string(),
    )
}

/// Returns how long ago `then` was: `3 s ago`; `now` within the second.
pub(crate) fn age(then: Timestamp, now: Timestamp) -> String {
    span(then, now).map_or_else(|| "now".to_owned(), |span| format!("{span} ago"))
}

/// Returns [`age`] as it reads after a verb: `3 min ago`, or `just now`.
pub(crate) fn recent_age(then: Timestamp, now: Timestamp) -> String {
    span(then, now).map_or_else(|| "just now".to_owned(), |span| format!("{span} ago"))
}

/// Returns how long it is until `then`: `3 h 20 min`; `now` if it has come.
pub(crate) fn time_until(then: Timestamp, now: Timestamp) -> String {
    span(now, then).unwrap_or_else(|| "now".to_owned())
}

/// Returns the time from `from` to `to`, or `None` unless `to` is at least a second later.
pub(crate) fn span(from: Timestamp, to: Timestamp) -> Option<String> {
    let seconds = u64::try_from(to.0.saturating_sub(from.0)).ok()? / 1000;
    (seconds > 0).then(|| duration(seconds))
}

/// Returns the first few topic names as a comma-separated list, followed by the number of the others.
pub(crate) fn topic_list<'a>(topics: impl IntoIterator<Item = &'a str>) -> String {
    const MAX_NAMES: usize = 4;
    short_list(topics, MAX_NAMES)
}

pub(crate) fn with_period(text: &str) -> String {
    format!("{}.", text.trim_end_matches('.'))
}

/// Turns a fragment into a sentence. A first word that is a name, a path or a setting keeps its spelling.
pub(crate) fn sentence(fragment: &str) -> String {
    let stop = if fragment.is_empty() || fragment.ends_with(['.', '!']) { "" } else { "." };
    format!("{}{stop}", capitalized(fragment))
}

/// Like [`sentence`], for the text of a finding or a note. One that ends with a period is a sentence already, and a
/// small first letter then belongs to a name.
pub(crate) fn finding_sentence(text: &str) -> String {
    if text.ends_with('.') { text.to_owned() } else { sentence(text) }
}

/// Capitalizes the first word, unless it looks like a path, a setting or a program. A topic such as `orders` looks like
/// a word, so no text may start with one: write `topic NAME`. `tests/it/architecture/names.rs` enforces that.
pub(crate) fn capitalized(text: &str) -> String {
    let word = text.split([' ', ':', ',']).next().unwrap_or_default();
    let is_name = matches!(word, "krescue" | "systemd" | "systemctl");
    let mut text = text.to_owned();
    if !is_name
        && word.bytes().all(|byte| byte.is_ascii_lowercase())
        && let Some(first) = text.get_mut(..1)
    {
        first.make_ascii_uppercase();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_have_three_digits_and_small_numbers_are_exact() {
        for (number, want) in [
            (0, "0 B"),
            (823, "823 B"),
            (1023, "1023 B"),
            (1024, "1.00 KiB"),
            (1151, "1.12 KiB"),
            (33_501_470_228, "31.2 GiB"),
            (412 << 20, "412 MiB"),
            (u64::MAX, "15.9 EiB"),
        ] {
            assert_eq!(bytes(number), want);
        }
        assert_eq!(bytes_out_of(33_501_470_228, 48 << 30), "31.2/48.0 GiB");
        assert_eq!(bytes_out_of(0, 48 << 30), "0 B/48.0 GiB");
    }

    #[test]
    fn counts_have_commas() {
        assert_eq!(count(0), "0");
        assert_eq!(count(999), "999");
        assert_eq!(count(13_900_000), "13,900,000");
        assert_eq!(offset(Offset(-1)), "-1");
        assert_eq!(plural(1, "log", "logs"), "1 log");
    }

    #[test]
    fn durations_keep_two_units() {
        for (seconds, want) in [
            (0, "0 s"),
            (59, "59 s"),
            (90, "1 min 30 s"),
            (120, "2 min"),
            (1_125, "18 min"),
            (4_320, "1 h 12 min"),
            (273_600, "3 d 4 h"),
        ] {
            assert_eq!(duration(seconds), want);
        }
    }

    #[test]
    fn a_percentage_reaches_100_only_at_the_end() {
        assert_eq!(percent(999, 1000), Some(99));
        assert_eq!(percent(1000, 1000), Some(100));
        assert_eq!(percent(0, 0), None);
        assert_eq!(percent(u64::MAX, u64::MAX), Some(100));
    }

    #[test]
    fn times_are_shown_in_their_zone() {
        let at = Timestamp(1_700_000_000_000);
        assert_eq!(clock(at, &TimeZone::UTC), "22:13:20");
        assert_eq!(date_time(at, &TimeZone::UTC), "2023-11-14 22:13:20");
        assert_eq!(date_time(Timestamp::NONE, &TimeZone::UTC), "-");
        assert_eq!(clock(Timestamp(i64::MAX), &TimeZone::UTC), "?");
    }
}
