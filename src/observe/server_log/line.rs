//! One line of a broker's log, whatever layout its operator chose.
//!
//! ```text
//! [2026-11-30 07:51:11,146] INFO message (logger)            Kafka's own
//! 2026-11-30 07:51:11,146 INFO message (logger) [thread]     operators for containers
//! 2026-11-30 07:51:11 INFO  [thread] Logger:12 - message     Strimzi
//! PREFIX the same fields in any order                        the journal, a container's runtime
//! ```
//!
//! A line without a time and a level belongs to the event before it.

use std::fmt;

use jiff::civil::DateTime;
use serde::{Deserialize, Serialize};

const QUARTER_MS: i64 = 15 * 60 * 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LogLevel {
    Trace,
    Debug,
    Info,
    Warn,
    Error,
    /// Only releases before 4.0 log this level.
    Fatal,
}

impl LogLevel {
    const NAMES: [(&str, Self); 6] = [
        ("INFO", Self::Info),
        ("WARN", Self::Warn),
        ("ERROR", Self::Error),
        ("DEBUG", Self::Debug),
        ("TRACE", Self::Trace),
        ("FATAL", Self::Fatal),
    ];

    pub(crate) fn name(self) -> &'static str {
        Self::NAMES.iter().find(|(_, level)| *level == self).map_or("", |(name, _)| name)
    }

    pub(super) fn parse(word: &str) -> Option<Self> {
        let found = Self::NAMES.iter().find(|(name, _)| *name == word);
        found.map(|(_, level)| *level)
    }

    pub(super) fn parse_any_case(word: &str) -> Option<Self> {
        let found = Self::NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(word));
        found.map(|(_, level)| *level)
    }
}

/// A line's time in ms, in the broker's time zone. Most lines do not name the zone, so only differences are meaningful.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LineTime(pub i64);

impl LineTime {
    /// The time of the lines in a log without timestamps.
    pub(crate) const UNKNOWN: Self = Self(0);

    /// Parses the time at the start of `text`, such as `2026-11-30 07:51:11,146`. A time without a date is on the first
    /// day of 1970.
    #[cfg(test)]
    pub fn parse(text: &str) -> Option<Self> {
        super::layout::time::parse_at_start(text).map(|(time, _)| time)
    }

    /// Returns the offset of a log's clock from UTC, in ms. It compares the `last` line with the file's mtime
    /// `written_at`, and rounds to a quarter of an hour.
    pub(crate) fn utc_offset_from_mtime(last: Self, written_at: i64) -> i64 {
        (last.0 - written_at + QUARTER_MS / 2).div_euclid(QUARTER_MS) * QUARTER_MS
    }
}

impl fmt::Display for LineTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = jiff::Timestamp::from_millisecond(self.0).unwrap_or_default();
        let time: DateTime = time.to_zoned_datetime(jiff::tz::TimeZone::UTC).datetime();
        write!(f, "{}", time.strftime("%Y-%m-%d %H:%M:%S,%3f"))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogLine<'a> {
    pub time_text: &'a str,
    pub level: LogLevel,
    /// The message, without the logger's name.
    pub message: &'a str,
    /// The logger's name; empty if the layout has none.
    pub logger: &'a str,
}

impl<'a> LogLine<'a> {
    /// Splits a line; `None` if it has no time and level, and so belongs to the event before it.
    #[cfg(feature = "testing")]
    pub fn parse(line: &'a str) -> Option<Self> {
        super::layout::pattern::split_line(line).map(|(_, parts)| parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAID: &str = "Loaded 22 logs in 812ms (unclean log dirs = ArrayBuffer(/a b, /c))";

    #[test]
    fn every_layout_gives_the_same_message() {
        for line in [
            format!("[2026-11-30 07:51:11,146] INFO {SAID} (kafka.log.LogManager)"),
            format!("2026-11-30 07:51:11,146 INFO {SAID} (kafka.log.LogManager) [main]"),
            format!("2026-11-30T07:51:11.146 INFO  [main] kafka.log.LogManager - {SAID}"),
            format!("2026-11-30 07:51:11,146 [INFO] kafka.log.LogManager : {SAID}"),
            format!(
                "Nov 30 07:51:11 kafka-07 kafka[811]: [2026-11-30 07:51:11,146] INFO {SAID} (kafka.log.LogManager)"
            ),
            format!("2026-11-30T07:51:11.146229301Z [2026-11-30 07:51:11,146] INFO {SAID} (kafka.log.LogManager)\r"),
            format!("kafka-1  | 2026-11-30 07:51:11,146 INFO {SAID} (kafka.log.LogManager) [log-recovery-1]"),
        ] {
            let parsed = LogLine::parse(&line).unwrap_or_else(|| panic!("{line}"));
            assert_eq!(parsed.message, SAID, "{line}");
            assert_eq!(parsed.logger, "kafka.log.LogManager", "{line}");
            assert_eq!(parsed.level, LogLevel::Info);
            assert_eq!(LineTime::parse(parsed.time_text).unwrap().0, 1_796_025_071_146);
        }
    }

    #[test]
    fn what_has_no_time_belongs_to_the_line_before() {
        for line in [
            "\tat kafka.log.LogManager.loadLogs(LogManager.scala:300)",
            "java.io.IOException: Map failed",
            "Caused by: java.nio.file.AccessDeniedException: /d/x",
            "",
            "Nov 30 07:51:11 kafka-07 kafka[811]: java.io.IOException: No space left",
            "2026-11-30T07:51:11.146229301Z \tat java.base/x.y(Z.java:1)",
            "[2026-11-30 07:51:11,146] no level",
            "[2026-13-30",
        ] {
            assert_eq!(LogLine::parse(line), None, "{line}");
        }
    }

    #[test]
    fn a_log_s_zone_shows_in_its_file() {
        let last = LineTime::parse("2026-11-30 07:51:11,146").unwrap();
        let utc = 1_796_025_071_146;
        for (hours, quarters) in [(0, 0), (2, 8), (-5, -20)] {
            let written = utc - hours * 3_600_000 + 2_500;
            assert_eq!(LineTime::utc_offset_from_mtime(last, written), quarters * QUARTER_MS);
        }
        // Kathmandu.
        assert_eq!(LineTime::utc_offset_from_mtime(last, utc - 23 * QUARTER_MS - 10), 23 * QUARTER_MS);
    }

    #[test]
    fn a_time_is_shown_as_it_was_written() {
        let text = "2026-02-28 23:59:59,999";
        assert_eq!(LineTime::parse(text).unwrap().to_string(), text);
        assert_eq!(LineTime::parse("2026-02-30 23:59:59,999"), None);
        assert_eq!(LineTime::parse("2026-02-28 24:00:00,000"), None);
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_split_or_not(text in "\\PC{0,300}", front in "(\\[2026-11-30 07:51:11,146\\] INFO )?") {
            let _ = LogLine::parse(&format!("{front}{text}"));
            let _ = LineTime::parse(&text);
        }
    }
}
