//! Topic partitions and Kafka's 128-bit ids.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};

/// A partition of a topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicPartition {
    /// The topic's name.
    pub topic: String,
    /// The partition number, counted from 0.
    pub partition: i32,
}

impl TopicPartition {
    /// Returns the partition `partition` of `topic`.
    pub fn new(topic: impl Into<String>, partition: i32) -> Self {
        Self { topic: topic.into(), partition }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// Kafka's `Uuid`: 16 bytes, shown as 22 characters of URL-safe base64.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(with = "String"))]
pub struct Uuid(pub [u8; 16]);

impl Uuid {
    /// Returns whether this is one of the first 100 ids, which Kafka reserves for unassigned, lost and migrating
    /// directories (`DirectoryId.reserved`).
    pub(crate) fn is_reserved(self) -> bool {
        u128::from_be_bytes(self.0) < 100
    }

    /// The id that means "none".
    pub(crate) const ZERO: Self = Self([0; 16]);

    /// Parses 22 characters of URL-safe base64. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        bytes.try_into().ok().map(Self)
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(self.0))
    }
}

impl Serialize for Uuid {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Uuid {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).ok_or_else(|| serde::de::Error::custom("not 22 characters of URL-safe base64"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uuid_is_shown_as_kafka_writes_it() {
        let id = Uuid::parse("WJP-YmuvQ7ieid7KZyv-lA").unwrap();
        assert_eq!(id.to_string(), "WJP-YmuvQ7ieid7KZyv-lA");
        assert_eq!(Uuid::parse("short"), None);
    }
}
