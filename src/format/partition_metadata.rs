//! `partition.metadata` of a partition dir: the id of its topic.
//!
//! ```text
//! version: 0\n
//! topic_id: 22 characters of URL-safe base64      no trailing newline
//! ```
//!
//! Kafka ignores the text before `:` and everything after the two lines. No checksum.

use crate::format::checkpoint::MAX_QUOTED;
use crate::format::java;
use crate::terms::Uuid;
use crate::terms::printable::excerpt;

/// The id of a partition's topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct PartitionMetadataFile {
    /// The file's version. Kafka accepts any value from 0.
    pub version: i32,
    pub topic_id: Uuid,
}

/// The reason why Kafka cannot read the file, with the exception that it throws. Lines count from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PartitionMetadataError {
    /// `NullPointerException`: a line is missing. Startup fails.
    #[error("partition.metadata has no line {number}")]
    MissingLine { number: usize },
    /// `IllegalArgumentException`: the topic id is malformed. Startup fails.
    #[error("topic id {0:?} is not 16 bytes of base64")]
    TopicId(String),
    /// `IOException`: the bytes are not valid UTF-8. The log dir goes offline.
    #[error("partition.metadata is not UTF-8")]
    NotUtf8,
    /// `IOException`: a line is not a name, `: ` and a value. The log dir goes offline.
    #[error("line {number} of partition.metadata is malformed: {:?}", excerpt(line, MAX_QUOTED))]
    MalformedLine { number: usize, line: String },
    /// `IOException`: the version is negative. The log dir goes offline.
    #[error("partition.metadata has version {0}")]
    Version(i32),
    /// `IOException`: the topic id is all zeros. The log dir goes offline.
    #[error("partition.metadata has the all-zero topic id")]
    ZeroTopicId,
}

impl PartitionMetadataError {
    /// Returns whether startup fails, rather than the log dir going offline.
    pub(crate) fn is_fatal(&self) -> bool {
        matches!(self, Self::MissingLine { .. } | Self::TopicId(_))
    }
}

impl PartitionMetadataFile {
    pub fn parse(bytes: &[u8]) -> Result<Self, PartitionMetadataError> {
        let text = std::str::from_utf8(bytes).map_err(|_| PartitionMetadataError::NotUtf8)?;
        let mut lines = java::lines(text);
        let malformed = |number, line: &str| PartitionMetadataError::MalformedLine { number, line: line.to_owned() };
        let mut value = |number| {
            let line = lines.next().ok_or(PartitionMetadataError::MissingLine { number })?;
            let value = value_of(line).ok_or_else(|| malformed(number, line))?;
            Ok((line, value))
        };
        let (line, version) = value(1)?;
        let version = java::parse_i32(version).ok_or_else(|| malformed(1, line))?;
        if version < 0 {
            return Err(PartitionMetadataError::Version(version));
        }
        let (_, topic_id) = value(2)?;
        let topic_id =
            java::parse_uuid(topic_id).ok_or_else(|| PartitionMetadataError::TopicId(topic_id.to_owned()))?;
        if topic_id == Uuid::ZERO {
            return Err(PartitionMetadataError::ZeroTopicId);
        }
        Ok(Self { version, topic_id })
    }

    /// Encodes the file as Kafka does.
    pub fn encode(&self) -> Vec<u8> {
        format!("version: {}\ntopic_id: {}", self.version, self.topic_id).into_bytes()
    }
}

/// Returns the second of the two parts that the regular expression `:\s+` makes of `line`.
fn value_of(line: &str) -> Option<&str> {
    let (_, after_name) = split_at_colon(line)?;
    let (value, mut rest) = split_at_colon(after_name).unwrap_or((after_name, ""));
    // Java drops the empty parts at the end.
    while let Some(("", later)) = split_at_colon(rest) {
        rest = later;
    }
    (!value.is_empty() && rest.is_empty()).then_some(value)
}

/// Splits `text` at the first match of `:\s+`.
fn split_at_colon(text: &str) -> Option<(&str, &str)> {
    text.match_indices(':').find_map(|(at, _)| {
        let after = text.get(at + 1..)?.strip_prefix(java::is_whitespace)?;
        Some((text.get(..at)?, after.trim_start_matches(java::is_whitespace)))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parse(text: &str) -> Result<PartitionMetadataFile, PartitionMetadataError> {
        PartitionMetadataFile::parse(text.as_bytes())
    }

    #[test]
    fn names_white_space_and_what_follows_do_not_matter() {
        let want = parse("version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA").unwrap();
        for text in [
            "version: 0\r\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA\r\nmore",
            "x: \t 0\n: WJP-YmuvQ7ieid7KZyv-lA",
            "version: 0: \na:b: WJP-YmuvQ7ieid7KZyv-lA==",
        ] {
            assert_eq!(parse(text), Ok(want), "{text:?}");
        }
        assert_eq!(want.encode(), b"version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA");
    }

    #[test]
    fn a_missing_line_is_worse_than_a_malformed_one() {
        for (text, fatal) in [
            ("", true),
            ("version: 0\n", true),
            ("version: 0\ntopic_id: xyz", true),
            ("\n", false),
            ("version:0\n", false),
            ("version: x\n", false),
            ("version: -1\n", false),
            ("version: 0\ntopic_id\n", false),
            ("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA", false),
        ] {
            assert_eq!(parse(text).unwrap_err().is_fatal(), fatal, "{text:?}");
        }
        let zeros = PartitionMetadataFile::parse(&[0; 44]).unwrap_err();
        assert!(!zeros.is_fatal());
    }

    proptest! {
        #[test]
        fn ids_round_trip(version in 0..=i32::MAX, id in proptest::array::uniform16(1_u8..)) {
            let metadata = PartitionMetadataFile { version, topic_id: Uuid(id) };
            prop_assert_eq!(PartitionMetadataFile::parse(&metadata.encode()), Ok(metadata));
        }

        #[test]
        fn any_bytes_are_parsed_without_a_panic(bytes: Vec<u8>, text in "[a:\\s0]*") {
            let _ = PartitionMetadataFile::parse(&bytes);
            let _ = parse(&text);
        }
    }
}
