//! Kafka's timestamps.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Milliseconds since 1970-01-01 UTC; −1 where a batch has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct Timestamp(pub i64);

impl Timestamp {
    /// The value for a missing timestamp (`RecordBatch.NO_TIMESTAMP`).
    pub const NONE: Self = Self(-1);

    /// Converts a file time in ns since 1970, rounding down.
    pub(crate) fn from_ns(ns: i64) -> Self {
        Self(ns.div_euclid(1_000_000))
    }

    /// Returns the whole seconds since `earlier`, or 0 if that is later.
    pub(crate) fn seconds_since(self, earlier: Self) -> u64 {
        u64::try_from(self.0.saturating_sub(earlier.0) / 1000).unwrap_or(0)
    }

    /// Formats the time as RFC 3339 in UTC with milliseconds, or as the plain number if it is out of the calendar's
    /// range.
    pub fn rfc3339(self) -> String {
        jiff::Timestamp::from_millisecond(self.0).map_or_else(|_| self.0.to_string(), |t| format!("{t:.3}"))
    }

    /// Formats the time for a message, such as `2026-11-30 12:17:56 UTC`, or as the plain number if it is out of the
    /// calendar's range.
    pub(crate) fn utc_text(self) -> String {
        jiff::Timestamp::from_millisecond(self.0)
            .map_or_else(|_| self.0.to_string(), |at| at.strftime("%Y-%m-%d %H:%M:%S UTC").to_string())
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
