//! Kafka version numbers, which select version-dependent behavior.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A release of Apache Kafka, compared by its numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "String"))]
pub struct KafkaVersion {
    /// The major version: 4 in 4.1.2.
    pub major: u16,
    /// The minor version: 1 in 4.1.2.
    pub minor: u16,
    /// The patch version, or 0 if it was not given.
    pub patch: u16,
}

impl KafkaVersion {
    /// The newest release that krescue was tested against.
    pub const NEWEST_KNOWN: Self = Self::new(4, 4, 0);
    /// The oldest release that krescue was tested against.
    pub const OLDEST_KNOWN: Self = Self::new(2, 8, 0);

    /// Returns release `major.minor.patch`.
    pub const fn new(major: u16, minor: u16, patch: u16) -> Self {
        Self { major, minor, patch }
    }

    /// Returns whether this version is in the range whose recovery was compared byte by byte with a real broker's.
    pub fn is_compared(self) -> bool {
        self >= Self::OLDEST_KNOWN && (self.major, self.minor) <= (4, 4)
    }

    /// Returns whether `text` is a version of Confluent Platform, which has numbers of its own.
    pub(crate) fn is_of_confluent(text: &str) -> bool {
        text.starts_with("confluent-") || text.split('-').any(|part| ["ccs", "ce"].contains(&part))
    }

    /// Returns the Apache release for a number that a person has read from the tag of an image. From 6 on, it is Confluent's.
    pub(crate) fn of_tag(self) -> Self {
        if self.major >= 6 { self.apache_of_confluent().unwrap_or(self) } else { self }
    }

    /// Returns the Apache release inside this Confluent Platform: 5.x, 6.x and 7.x are 2.x and 3.x, 8.x is 4.x.
    fn apache_of_confluent(self) -> Option<Self> {
        let (major, minor) = match (self.major, self.minor) {
            (5, minor) => (2, minor),
            // 6.0 to 6.2 are 2.6 to 2.8.
            (6, minor @ 0..=2) => (2, minor + 6),
            (7, minor) => (3, minor),
            (8, minor) => (4, minor),
            _ => return None,
        };
        Some(Self::new(major, minor, self.patch))
    }
}

/// Removes what precedes the version in the name of a download: `kafka_2.13-` (Scala's version) or `confluent-`.
fn without_prefix(text: &str) -> &str {
    let text = text.strip_prefix("kafka_").unwrap_or(text);
    let prefixes = ["2.11-", "2.12-", "2.13-", "confluent-"];
    prefixes.iter().find_map(|prefix| text.strip_prefix(prefix)).unwrap_or(text)
}

impl fmt::Display for KafkaVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// The error for text that is not a version number.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("\"{0}\" is not a Kafka version such as 4.1.2")]
pub struct ParseVersionError(String);

impl FromStr for KafkaVersion {
    type Err = ParseVersionError;

    /// Parses `3.9` or `3.9.1`, with an optional suffix (`3.9.1-IV0`, `3.7.1.redhat-00001`).
    ///
    /// The name of a download (`2.13-3.9.1`) and a version of Confluent Platform (`7.9.1-ccs`) give Apache's release.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let error = || ParseVersionError(text.to_owned());
        let numbers: Vec<u16> =
            without_prefix(text).split(['.', '-']).map_while(|part| part.parse().ok()).take(3).collect();
        let version = match numbers.as_slice() {
            [major, minor] => Self::new(*major, *minor, 0),
            [major, minor, patch, ..] => Self::new(*major, *minor, *patch),
            _ => return Err(error()),
        };
        if Self::is_of_confluent(text) {
            return version.apache_of_confluent().ok_or_else(error);
        }
        Ok(version)
    }
}

impl Serialize for KafkaVersion {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for KafkaVersion {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vendor_suffixes_do_not_hide_the_numbers() {
        for (text, want) in [
            ("4.4.0", KafkaVersion::new(4, 4, 0)),
            ("3.9", KafkaVersion::new(3, 9, 0)),
            ("3.9.1-IV0", KafkaVersion::new(3, 9, 1)),
            ("3.7.1.redhat-00001", KafkaVersion::new(3, 7, 1)),
            ("2.8-IV1", KafkaVersion::new(2, 8, 0)),
            ("2.13-3.9.1", KafkaVersion::new(3, 9, 1)),
            ("kafka_2.12-2.8.2.tgz", KafkaVersion::new(2, 8, 2)),
            ("7.9.1-ccs", KafkaVersion::new(3, 9, 1)),
            ("2.13-6.2.4-ce", KafkaVersion::new(2, 8, 4)),
            ("confluent-8.0.0", KafkaVersion::new(4, 0, 0)),
        ] {
            assert_eq!(text.parse(), Ok(want));
        }
        assert!("kafka".parse::<KafkaVersion>().is_err());
    }
}
