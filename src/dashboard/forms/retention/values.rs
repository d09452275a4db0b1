//! Retention limits as people write them: `1d`, `36 hours`, `500MiB`, `unlimited`.

use crate::plan::parse_duration_ms;
use crate::plan::retention::parse_retention_bytes;

/// Kafka's value for "no limit".
const UNLIMITED: i64 = -1;
/// A smaller number without a unit is refused: `7` is far more likely an unfinished `7d` than 7 milliseconds.
const MIN_BARE_NUMBER: i64 = 1000;

/// Parses a retention time into milliseconds. Several parts add up, as in `1d 12h`.
pub(super) fn parse_time_limit(text: &str) -> Result<i64, String> {
    let add_unit = |n| format!("Add a unit, as in {n}d or {n}h.");
    without_unit(&text.to_ascii_lowercase(), add_unit).unwrap_or_else(|| {
        parse_duration_ms(text).map_err(|_| "Not a time. Try 1d, 36h, 90 min or unlimited.".to_owned())
    })
}

/// Parses a retention size into bytes.
pub(super) fn parse_size_limit(text: &str) -> Result<i64, String> {
    let text = text.to_ascii_lowercase();
    let add_unit = |n| format!("Add a unit, as in {n}MiB or {n}GiB.");
    without_unit(&text, add_unit).unwrap_or_else(|| {
        parse_retention_bytes(&text).map_err(|_| "Not a size. Try 500MiB, 20 GiB or unlimited.".to_owned())
    })
}

/// Parses "unlimited" and plain numbers. Returns `None` for any other text.
fn without_unit(text: &str, add_unit: impl Fn(i64) -> String) -> Option<Result<i64, String>> {
    if ["-1", "unlimited", "no limit", "none", "forever", "infinite"].contains(&text) {
        return Some(Ok(UNLIMITED));
    }
    match text.parse::<i64>().ok()? {
        number @ 1..MIN_BARE_NUMBER => Some(Err(add_unit(number))),
        number => (number >= 0).then_some(Ok(number)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::retention::limit_text::{size_limit_text, time_limit_text};

    #[test]
    fn ordinary_spellings_of_a_time_are_understood() {
        for text in ["1d", "24h", "1 day", "1 Day", "1440 min", "86400000", "0.5d 12 hrs"] {
            assert_eq!(parse_time_limit(text), Ok(86_400_000), "{text}");
        }
        assert_eq!(parse_time_limit("5m"), Ok(300_000));
        assert_eq!(parse_time_limit("5ms"), Ok(5));
        assert_eq!(parse_time_limit("2w"), Ok(1_209_600_000));
        assert_eq!(parse_time_limit("unlimited"), Ok(-1));
        for text in ["7", "d", "-2", "-1d", "1 month", "1d 5", "1.2.3h", "日", "99999999999999w"] {
            assert!(parse_time_limit(text).is_err(), "{text}");
        }
    }

    #[test]
    fn ordinary_spellings_of_a_size_are_understood() {
        for text in ["500MiB", "500 mib", "500M", "500Mi", "524288000"] {
            assert_eq!(parse_size_limit(text), Ok(524_288_000), "{text}");
        }
        for text in ["500", "MiB", "-5", "5 days"] {
            assert!(parse_size_limit(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_proposed_limit_parses_to_the_same_value() {
        for value in [-1, 0, 7, 1500, 3_600_000, 734_003_200, 86_400_000_000, i64::MAX] {
            assert_eq!(parse_time_limit(&time_limit_text(value)), Ok(value));
            assert_eq!(parse_size_limit(&size_limit_text(value)), Ok(value));
        }
    }
}
