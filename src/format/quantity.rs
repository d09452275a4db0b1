//! Parses and formats sizes, rates and durations for people.
//!
//! `jiff` has no sizes, and none of its styles writes a duration as `1 h 12 min`.

/// Parses a size in bytes: `512`, `64KiB`, `8 GiB`, `8G`, `8Gi` (binary), `500MB` (decimal).
pub fn parse_size(text: &str) -> Result<u64, String> {
    let error = || "not a size such as 512MiB or 8GiB".to_owned();
    let text = text.trim();
    if text.ends_with('%') {
        return Err("a percentage works only in cleanup --free with --on; give a size such as 8GiB".to_owned());
    }
    let digits = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at_checked(digits).ok_or_else(error)?;
    let unit = unit_bytes(unit.trim()).ok_or_else(error)?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let whole = if whole.is_empty() && !fraction.is_empty() { "0" } else { whole };
    let whole: u64 = whole.parse().map_err(|_| error())?;
    let part = fraction_of(unit, fraction).ok_or_else(error)?;
    whole.checked_mul(unit).and_then(|bytes| bytes.checked_add(part)).ok_or_else(error)
}

/// Returns `bytes` with a binary unit and about three digits: `823 B`, `31.2 GiB`.
pub fn size_text(bytes: u64) -> String {
    const UNITS: [&str; 6] = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    let unit = bytes.ilog(1024) - 1;
    let name = UNITS.get(unit as usize).copied().unwrap_or_default();
    let in_smaller_unit = bytes >> (10 * unit);
    let rest = in_smaller_unit % 1024;
    match in_smaller_unit / 1024 {
        whole @ 0..10 => format!("{whole}.{:02} {name}", rest * 100 / 1024),
        whole @ 10..100 => format!("{whole}.{} {name}", rest * 10 / 1024),
        whole => format!("{whole} {name}"),
    }
}

/// Formats a count with a noun that takes a plain `s` in the plural: `1 record`, `70 records`.
pub(crate) fn counted(count: impl std::fmt::Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Returns `number` with a comma between thousands.
pub(crate) fn count_text(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Returns `one` or `many` after the count: `1 log`, `12 logs`.
pub(crate) fn plural_text(number: u64, one: &str, many: &str) -> String {
    let noun = if number == 1 { one } else { many };
    format!("{} {noun}", count_text(number))
}

/// Returns `part` of `whole` in percent, rounded down so that 100 means all; `None` of nothing.
pub(crate) fn percent_of(part: u64, whole: u64) -> Option<u64> {
    let percent = u128::from(part) * 100 / u128::from(whole.max(1));
    (whole > 0).then(|| u64::try_from(percent).unwrap_or(u64::MAX).min(100))
}

/// Lists the first `max` items, and counts the rest.
pub(crate) fn short_list(items: impl IntoIterator<Item = impl ToString>, max: usize) -> String {
    let mut items = items.into_iter().fuse();
    let shown: Vec<_> = items.by_ref().take(max).map(|item| item.to_string()).collect();
    match items.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// Formats `seconds` in its two largest units: `45 s`, `18 min`, `1 h 12 min`, `3 d 4 h`.
pub(crate) fn duration_text(seconds: u64) -> String {
    let minutes = seconds / 60;
    let hours = seconds / 3600;
    let days = seconds / 86_400;
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, 1..10) if !seconds.is_multiple_of(60) => format!("{minutes} min {} s", seconds % 60),
        (0, 0, _) => format!("{minutes} min"),
        (0, _, _) => format!("{hours} h {} min", minutes % 60),
        _ => format!("{days} d {} h", hours % 24),
    }
}

/// Parses a rate in bytes per second: a size, with or without `/s`.
pub fn parse_rate(text: &str) -> Result<u64, String> {
    match parse_size(text.trim().trim_end_matches("/s")) {
        Ok(0) => Err("the rate must be greater than 0".to_owned()),
        Ok(rate) => Ok(rate),
        Err(_) => Err("not a rate such as 50MiB/s".to_owned()),
    }
}

/// Returns `0.digits` of `unit`, rounded down.
fn fraction_of(unit: u64, digits: &str) -> Option<u64> {
    if digits.is_empty() {
        return Some(0);
    }
    let scale = 10_u128.checked_pow(u32::try_from(digits.len()).ok()?)?;
    let value = digits.parse::<u64>().ok()?;
    u64::try_from(u128::from(unit) * u128::from(value) / scale).ok()
}

fn unit_bytes(unit: &str) -> Option<u64> {
    Some(match unit.to_ascii_lowercase().as_str() {
        "" | "b" | "byte" | "bytes" => 1,
        "k" | "ki" | "kib" => 1 << 10,
        "m" | "mi" | "mib" => 1 << 20,
        "g" | "gi" | "gib" => 1 << 30,
        "t" | "ti" | "tib" => 1 << 40,
        "p" | "pi" | "pib" => 1 << 50,
        "kb" => 1_000,
        "mb" => 1_000_000,
        "gb" => 1_000_000_000,
        "tb" => 1_000_000_000_000,
        "pb" => 1_000_000_000_000_000,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_count_of_one_is_singular() {
        assert_eq!(counted(0, "record"), "0 records");
        assert_eq!(counted(1, "record"), "1 record");
        assert_eq!(counted(11, "valid record"), "11 valid records");
    }

    #[test]
    fn durations_use_their_two_largest_units() {
        assert_eq!(duration_text(59), "59 s");
        assert_eq!(duration_text(61), "1 min 1 s");
        assert_eq!(duration_text(4320), "1 h 12 min");
        assert_eq!(duration_text(2_220_220), "25 d 16 h");
    }

    #[test]
    fn sizes_are_binary_unless_their_unit_is_decimal() {
        for (text, want) in [
            ("512", 512),
            ("64KiB", 64 << 10),
            ("8 GiB", 8 << 30),
            ("8G", 8 << 30),
            ("50Gi", 50 << 30),
            (".5Ti", 1 << 39),
            ("1.5MiB", 1_572_864),
            ("500MB", 500_000_000),
        ] {
            assert_eq!(parse_size(text), Ok(want), "{text}");
        }
        for text in ["", "GiB", "8 parsecs", "-1", "1e3", "99999999999T", "1.x", "1.2.3"] {
            assert!(parse_size(text).is_err(), "{text}");
        }
        assert_eq!(parse_rate("50MiB/s"), Ok(50 << 20));
        assert!(parse_rate("0").is_err());
    }
}
