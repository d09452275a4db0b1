//! The common layout of Kafka's checkpoint files (`CheckpointFile`).
//!
//! ```text
//! 0\n          version
//! N\n          how many entries follow
//! entry\n      N times; fields separated by white space
//! ```
//!
//! UTF-8. An empty file, or only the version line, means no entries. No checksum.

use crate::format::java;
use crate::terms::printable::excerpt;

/// How many characters of a line a message shows. A valid line has fewer than 300.
pub(super) const MAX_QUOTED: usize = 300;

/// The reason why Kafka cannot read a checkpoint file. A `number` is that of a line, counted from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckpointError {
    #[error("checkpoint is not UTF-8")]
    NotUtf8,
    #[error("checkpoint has version {version}, not 0")]
    Version { version: i32 },
    /// The version or the count is not a number, or an entry has the wrong number of fields.
    #[error("line {number} of checkpoint is malformed: {:?}", excerpt(line, MAX_QUOTED))]
    MalformedLine { number: usize, line: String },
    #[error("checkpoint declares {expected} entries but has {found}")]
    Count { expected: i32, found: usize },
    #[error("checkpoint declares {count} entries")]
    NegativeCount { count: i32 },
    #[error("{:?} in line {number} of checkpoint is not a number", excerpt(text, MAX_QUOTED))]
    NotANumber { number: usize, text: String },
    #[error("line {number} of checkpoint has the negative leader epoch {epoch} or start offset {start_offset}")]
    NegativeEpoch { number: usize, epoch: i32, start_offset: i64 },
}

/// The exception that Kafka throws, which decides what happens to the log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum CheckpointFailure {
    /// `IOException`: the log dir goes offline.
    Io,
    /// `NumberFormatException` or another `IllegalArgumentException`: the log dir does not go offline. For a leader
    /// epoch checkpoint, startup fails.
    IllegalArgument,
}

impl CheckpointError {
    /// Returns how Kafka fails.
    pub fn failure(&self) -> CheckpointFailure {
        match self {
            Self::NotUtf8 | Self::Version { .. } | Self::MalformedLine { .. } | Self::Count { .. } => {
                CheckpointFailure::Io
            }
            Self::NegativeCount { .. } | Self::NotANumber { .. } | Self::NegativeEpoch { .. } => {
                CheckpointFailure::IllegalArgument
            }
        }
    }

    /// Returns the message of Kafka's exception for the file at `location`, an absolute path.
    pub(crate) fn kafka_text(&self, location: &str) -> String {
        match self {
            Self::NotUtf8 => "Input length = 1".to_owned(),
            Self::Version { version } => {
                format!("Unrecognised version:{version}, expected version: 0 in checkpoint file at: {location}")
            }
            Self::MalformedLine { line, .. } => {
                let line = excerpt(line, MAX_QUOTED);
                format!("Malformed line in checkpoint file [{location}]: {line}")
            }
            Self::Count { expected, found } => {
                format!("Expected [{expected}] entries in checkpoint file [{location}], but found only [{found}]")
            }
            Self::NegativeCount { count } => format!("Illegal Capacity: {count}"),
            Self::NotANumber { text, .. } => format!("For input string: \"{}\"", excerpt(text, MAX_QUOTED)),
            Self::NegativeEpoch { epoch, start_offset, .. } => format!(
                "Received invalid partition leader epoch entry EpochEntry(epoch={epoch}, startOffset={start_offset})"
            ),
        }
    }
}

/// A line with its number, from 1, and its fields.
pub(super) struct CheckpointLine<'a> {
    pub(super) number: usize,
    text: &'a str,
    pub(super) fields: Vec<&'a str>,
}

impl CheckpointLine<'_> {
    pub(super) fn malformed(&self) -> CheckpointError {
        CheckpointError::MalformedLine { number: self.number, line: self.text.to_owned() }
    }

    pub(super) fn i32(&self, field: &str) -> Result<i32, CheckpointError> {
        java::parse_i32(field).ok_or_else(|| self.not_a_number(field))
    }

    pub(super) fn i64(&self, field: &str) -> Result<i64, CheckpointError> {
        java::parse_i64(field).ok_or_else(|| self.not_a_number(field))
    }

    fn not_a_number(&self, field: &str) -> CheckpointError {
        CheckpointError::NotANumber { number: self.number, text: field.to_owned() }
    }
}

/// Parses a checkpoint, calling `parse_entry` for each entry line.
pub(super) fn parse<T>(
    bytes: &[u8],
    parse_entry: impl Fn(&CheckpointLine<'_>) -> Result<T, CheckpointError>,
) -> Result<Vec<T>, CheckpointError> {
    let text = std::str::from_utf8(bytes).map_err(|_| CheckpointError::NotUtf8)?;
    let mut lines = java::lines(text).zip(1..);
    let mut header = || {
        lines.next().map(|(text, number)| {
            java::parse_i32(text).ok_or_else(|| CheckpointError::MalformedLine { number, line: text.to_owned() })
        })
    };
    match header().transpose()? {
        None => return Ok(vec![]),
        Some(0) => {}
        Some(version) => return Err(CheckpointError::Version { version }),
    }
    let Some(expected) = header().transpose()? else {
        return Ok(vec![]);
    };
    if expected < 0 {
        return Err(CheckpointError::NegativeCount { count: expected });
    }
    let entries: Vec<T> = lines
        .map(|(text, number)| parse_entry(&CheckpointLine { number, text, fields: java::split_whitespace(text) }))
        .collect::<Result<_, _>>()?;
    if usize::try_from(expected) != Ok(entries.len()) {
        return Err(CheckpointError::Count { expected, found: entries.len() });
    }
    Ok(entries)
}

/// Encodes a checkpoint with one entry per line.
pub(super) fn encode(entries: impl ExactSizeIterator<Item = String>) -> Vec<u8> {
    let mut text = format!("0\n{}\n", entries.len());
    for entry in entries {
        text.push_str(&entry);
        text.push('\n');
    }
    text.into_bytes()
}
