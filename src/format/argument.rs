//! Parses the durations, times, percentages and partitions that people type. Sizes are in [`quantity`](super::quantity).
//!
//! An error is a message fragment that does not repeat the text.
//!
//! `jiff` parses times and ISO 8601 durations. Its other format for durations refuses `1.5 days`, `1.5H` and `30m 1h`, and
//! reads `1,5h` as 90 minutes.

use jiff::{Span, SpanRelativeTo};

use crate::terms::{Timestamp, TopicPartition};

const DAY_MS: i64 = 86_400_000;

/// The units of time and their milliseconds. The first name that starts with the typed unit counts.
const TIME_UNITS: [(&str, i64); 12] = [
    ("weeks", 7 * DAY_MS),
    ("wks", 7 * DAY_MS),
    ("days", DAY_MS),
    ("hours", 3_600_000),
    ("hrs", 3_600_000),
    ("minutes", 60_000),
    ("mins", 60_000),
    ("seconds", 1000),
    ("secs", 1000),
    ("ms", 1),
    ("millis", 1),
    ("milliseconds", 1),
];

/// Parses a duration with units into milliseconds: `90m`, `1h30m`, `1.5 days`, `1w`, `PT1H`. A day has 24 hours.
pub fn parse_duration_ms(text: &str) -> Result<i64, String> {
    let invalid = || "not a duration such as 45s, 90m, 1h30m, 3d, 1w or PT1H".to_owned();
    let months = || "months and years have no fixed length; use days, such as 30d".to_owned();
    let mut rest = text.trim().trim_start_matches('+');
    if rest.starts_with(['P', 'p']) {
        let span: Span = rest.parse().map_err(|_| invalid())?;
        let duration = span.to_duration(SpanRelativeTo::days_are_24_hours());
        return i64::try_from(duration.map_err(|_| months())?.as_millis()).map_err(|_| invalid());
    }
    let mut sum = 0_i64;
    loop {
        let (number, after) = split_while(rest, |c| c.is_ascii_digit() || c == '.');
        let (unit, after) = split_while(after, |c| c.is_ascii_alphabetic());
        if unit == "M" {
            return Err("M can mean minutes or months; use m for minutes, or days".to_owned());
        }
        let unit = unit.to_ascii_lowercase();
        if unit.starts_with("mo") || unit.starts_with('y') {
            return Err(months());
        }
        if unit.is_empty() {
            return Err(invalid());
        }
        let known = TIME_UNITS.iter().find(|(name, _)| name.starts_with(&unit));
        let part = known.and_then(|(_, factor)| scaled(number, *factor));
        sum = part.and_then(|part| sum.checked_add(part)).ok_or_else(invalid)?;
        if after.is_empty() {
            return Ok(sum);
        }
        rest = after;
    }
}

/// Parses a time with its zone, or a Unix time in seconds, milliseconds, microseconds or nanoseconds.
pub fn parse_time(text: &str) -> Result<Timestamp, String> {
    let text = text.trim();
    let number = text.strip_prefix(['@', '+']).unwrap_or(text);
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if !number.is_empty() && is_number(number) {
        if let Some(civil) = compact_date(text) {
            return Err(format!(
                "this can be a date or a Unix time; write {civil}Z for the date in UTC, or @{text} for the Unix time"
            ));
        }
        return parse_unix_time(number);
    }
    let utc = text.strip_suffix("UTC").or(text.strip_suffix("GMT"));
    let rfc_3339 = match utc {
        Some(civil) => format!("{}Z", civil.trim_end()),
        None => text.replace(" +", "+").replace(" -", "-"),
    };
    let time = rfc_3339.parse::<jiff::Timestamp>();
    match time.or_else(|_| jiff::fmt::rfc2822::parse(text).map(|zoned| zoned.timestamp())) {
        Ok(time) => Ok(Timestamp(time.as_millisecond())),
        Err(_) => Err(match text.parse::<jiff::civil::DateTime>() {
            Ok(civil) => format!("the time has no zone; write {civil}Z for UTC, or add an offset such as +01:00"),
            Err(_) => {
                "expected a time with its zone, such as 2026-11-30T14:02:31Z, or seconds or milliseconds since 1970"
                    .to_owned()
            }
        }),
    }
}

/// Returns the date of this century that `YYYYMMDD[hh[mm[ss]]]` stands for.
fn compact_date(digits: &str) -> Option<jiff::civil::DateTime> {
    if !digits.starts_with("20") || ![8, 10, 12, 14].contains(&digits.len()) || digits.contains('.') {
        return None;
    }
    let whole = format!("{digits:0<14}");
    let (date, time) = whole.split_at_checked(8)?;
    format!("{date}T{time}").parse().ok()
}

/// The number of digits gives the unit, because in any other unit the time would be before 1974 or after 5000.
/// Fewer than ten digits are milliseconds, as in the timestamps that tests give their records.
fn parse_unix_time(number: &str) -> Result<Timestamp, String> {
    let whole = number.split('.').next().unwrap_or_default();
    let ms = match whole.trim_start_matches('0').len() {
        0..=9 | 12..=15 => scaled(number, 1),
        10 | 11 => scaled(number, 1000),
        16..=18 => scaled(number, 1).map(|micros| micros / 1000),
        19 => scaled(number, 1).map(|nanos| nanos / 1_000_000),
        _ => None,
    };
    ms.map(Timestamp).ok_or_else(|| {
        "not a Unix time of 10 digits (seconds) or 13 (milliseconds); write a date as 2026-11-30T14:02:31Z".to_owned()
    })
}

/// Parses `90`, `90%` or `2.5 %` into hundredths of a percent, above 0% and up to 100%.
pub fn parse_percent(text: &str) -> Result<u16, String> {
    let number = text.trim();
    let number = number.strip_suffix('%').unwrap_or(number).trim_end();
    let hundredths = scaled(number, 100).and_then(|value| u16::try_from(value).ok());
    hundredths
        .filter(|value| (1..=10_000).contains(value))
        .ok_or_else(|| "not a percentage above 0 and up to 100, such as 90%".to_owned())
}

/// Returns `hundredths` of a percent (basis points) of `total`, rounded up.
pub(crate) fn basis_points_of(total: u64, hundredths: u16) -> u64 {
    let share = (u128::from(total) * u128::from(hundredths)).div_ceil(10_000);
    u64::try_from(share).unwrap_or(u64::MAX)
}

/// Parses `orders-1`, `orders:1` or the path of a partition dir. A dash splits at its last occurrence, as in Kafka.
pub fn parse_partition(text: &str) -> Result<TopicPartition, String> {
    let path = text.trim().trim_end_matches('/');
    let name = path.rsplit('/').next().unwrap_or(path);
    let split = name.rsplit_once(':').or_else(|| name.rsplit_once('-'));
    let parsed = split.and_then(|(topic, number)| {
        let number = number.parse().ok().filter(|number| *number >= 0)?;
        (!topic.is_empty()).then(|| TopicPartition::new(topic, number))
    });
    parsed.ok_or_else(|| {
        let suffixes = ["-delete", "-future", "-stray"];
        match suffixes.iter().find(|suffix| name.ends_with(**suffix)) {
            Some(suffix) => format!("a {suffix} dir is not the partition that the broker serves"),
            None => "expected TOPIC-PARTITION, such as orders-7".to_owned(),
        }
    })
}

/// Checks whether `name` is that of a partition or of its topic.
pub(crate) fn is_selected_by(partition: &TopicPartition, name: &str) -> bool {
    partition.topic == name.trim_end_matches(':') || parse_partition(name).as_ref() == Ok(partition)
}

/// Splits off the leading characters that `belongs` accepts, and the spaces after them.
fn split_while(text: &str, belongs: impl Fn(char) -> bool) -> (&str, &str) {
    let (head, tail) = text.split_at(text.find(|c| !belongs(c)).unwrap_or(text.len()));
    (head, tail.trim_start())
}

/// Multiplies a decimal number without a sign by `factor`, and rounds down.
fn scaled(number: &str, factor: i64) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    let product = digits.checked_mul(factor.unsigned_abs().into())?;
    (product / divisor).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_in_every_usual_spelling() {
        for (text, ms) in [
            ("0s", 0),
            ("1h30m", 5_400_000),
            ("1h 30min", 5_400_000),
            ("1.5H", 5_400_000),
            ("PT1H30M", 5_400_000),
            ("pt0.5s", 500),
            ("1w", 604_800_000),
            ("P1W", 604_800_000),
            ("P6DT24H", 604_800_000),
            (" 7 days ", 604_800_000),
            ("250ms", 250),
        ] {
            assert_eq!(parse_duration_ms(text), Ok(ms), "{text}");
        }
        for text in ["", "30", "d", "-1h", "-PT1H", "1h30", "1,5h", "99999999999999w"] {
            assert!(parse_duration_ms(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_month_is_never_taken_for_a_minute() {
        for text in ["1M", "P1M", "1mo", "3 months", "1y", "P1Y"] {
            let error = parse_duration_ms(text).unwrap_err();
            assert!(error.contains("months"), "{text}: {error}");
        }
    }

    #[test]
    fn times_are_read_in_every_usual_spelling() {
        for text in [
            "1700000000",
            "@1700000000",
            "1700000000.000",
            "1700000000000",
            "1700000000000000",
            "1700000000000000000",
            "2023-11-14T22:13:20Z",
            "2023-11-14 22:13:20 UTC",
            "2023-11-14 22:13:20,000Z",
            "2023-11-14T23:13:20+01:00",
            "2023-11-14 17:13:20 -0500",
            "Tue, 14 Nov 2023 23:13:20 +0100",
        ] {
            assert_eq!(parse_time(text), Ok(Timestamp(1_700_000_000_000)), "{text}");
        }
        assert_eq!(parse_time("5000"), Ok(Timestamp(5000)));
        for text in ["", ".", "@", "yesterday", "-5", "1.2.3"] {
            assert!(parse_time(text).is_err(), "{text}");
        }
        for text in ["2023-11-14", "2023-11-14 22:13:20,146"] {
            assert!(parse_time(text).unwrap_err().contains("no zone"), "{text}");
        }
    }

    #[test]
    fn a_percent_sign_is_optional() {
        for (text, hundredths) in [("90", 9000), ("90%", 9000), ("2.5 %", 250), ("100%", 10_000)] {
            assert_eq!(parse_percent(text), Ok(hundredths), "{text}");
        }
        for text in ["", "%", "0%", "101%", "-5%", "90%%"] {
            assert!(parse_percent(text).is_err(), "{text}");
        }
    }

    #[test]
    fn what_is_not_a_partition_is_refused() {
        for text in ["", "/", "orders", "orders-", "-7", ":7", "a:-1", "a-1/0.log", "a-1.ff-delete"] {
            assert!(parse_partition(text).is_err(), "{text}");
        }
    }

    #[test]
    fn digits_that_spell_a_date_are_not_taken_for_a_unix_time() {
        for digits in ["20261130", "2026113014", "202611301400", "20261130140000"] {
            assert!(parse_time(digits).unwrap_err().contains("2026-11-30T"), "{digits}");
        }
        assert_eq!(parse_time("@2026113014"), Ok(Timestamp(2_026_113_014_000)));
        assert_eq!(parse_time("2000000000"), Ok(Timestamp(2_000_000_000_000)));
    }

    proptest::proptest! {
        #[test]
        fn every_form_of_a_partition_gives_the_same(topic in "[a-zA-Z0-9._-]{1,30}", number in 0..i32::MAX) {
            let want = Ok(TopicPartition::new(topic.as_str(), number));
            for text in [
                format!("{topic}-{number}"),
                format!(" {topic}:{number}"),
                format!("{topic}-{number}/"),
                format!("/var/lib/kafka-1:2/{topic}-{number}"),
            ] {
                proptest::prop_assert_eq!(&parse_partition(&text), &want);
            }
        }

        #[test]
        fn the_parts_of_a_duration_add_up(days in 0..9999_i64, hours in 0..99_i64, minutes in 0..99_i64) {
            let want = Ok(((days * 24 + hours) * 60 + minutes) * 60_000);
            for text in [format!("{days}d{hours}h{minutes}m"), format!("P{days}DT{hours}H{minutes}M")] {
                proptest::prop_assert_eq!(&parse_duration_ms(&text), &want);
            }
        }

        #[test]
        fn seconds_and_milliseconds_give_the_same_time(seconds in 1_000_000_000..9_999_999_999_i64) {
            // Digits that start like a year can be a date, and then need an `@`.
            let at = if (2000..2100).contains(&(seconds / 1_000_000)) { "@" } else { "" };
            for text in [format!("{at}{seconds}"), format!("{at}{seconds}000")] {
                proptest::prop_assert_eq!(parse_time(&text), Ok(Timestamp(seconds * 1000)));
            }
        }
    }
}
