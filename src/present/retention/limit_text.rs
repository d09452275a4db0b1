//! Formats retention limits so that parsing them gives the same values.

use crate::present::text;

/// Formats a retention time exactly, so that parsing it gives the same value.
pub(crate) fn time_limit_text(ms: i64) -> String {
    let units = [
        (86_400_000, "day", "days"),
        (3_600_000, "hour", "hours"),
        (60_000, "minute", "minutes"),
        (1000, "second", "seconds"),
    ];
    let Ok(ms) = u64::try_from(ms) else {
        return "unlimited".to_owned();
    };
    match units.into_iter().find(|unit| ms > 0 && ms % unit.0 == 0) {
        Some((unit, one, many)) => text::plural(ms / unit, one, many).replace(',', ""),
        None => format!("{ms} ms"),
    }
}

/// Formats a retention size exactly, so that parsing it gives the same value.
pub(crate) fn size_limit_text(bytes: i64) -> String {
    let units = [
        (1 << 40, "TiB"),
        (1 << 30, "GiB"),
        (1_000_000_000, "GB"),
        (1 << 20, "MiB"),
        (1_000_000, "MB"),
        (1 << 10, "KiB"),
    ];
    match units.into_iter().find(|unit| bytes > 0 && bytes % unit.0 == 0) {
        Some((unit, name)) => format!("{} {name}", bytes / unit),
        None if bytes < 0 => "unlimited".to_owned(),
        None => format!("{bytes} B"),
    }
}
