//! Topic overrides from a file, for when the metadata log is not available (`--topic-config`).
//!
//! Each line has one topic, and `#` starts a comment:
//!
//! ```text
//! orders           segment.bytes=104857600,index.interval.bytes=1024
//! clicks           preallocate=true
//! ```
//!
//! The output of `kafka-configs.sh --describe --entity-type topics` and of `kafka-topics.sh --describe` is accepted as it is,
//! so it can be saved on another host and passed here.

mod file;

use std::collections::BTreeMap;

pub(crate) use self::file::{TopicConfigFile, TopicEntry};
use crate::plan::LogConfig;

/// A topic's overrides, by Kafka's key.
pub type Overrides = BTreeMap<String, String>;

/// Applies the topic overrides that recovery depends on to `base`. The keys are topic-level names, such as
/// `segment.bytes`.
///
/// # Errors
///
/// Returns the key and the reason if Kafka would reject a value.
pub(crate) fn apply_overrides<'a>(
    base: LogConfig,
    overrides: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Result<LogConfig, (String, String)> {
    let mut config = base;
    let mut segment_bytes = None;
    let mut internal_segment_bytes = None;
    for (key, value) in overrides {
        let value = value.trim();
        let number = |at_least: i32| match value.parse::<i32>() {
            Ok(number) if number >= at_least => Ok(number),
            _ => Err((key.to_owned(), format!("\"{value}\" is not an integer of at least {at_least}"))),
        };
        match key {
            "index.interval.bytes" => config.index_interval_bytes = number(0)?,
            "segment.index.bytes" => config.segment_index_bytes = number(4)?,
            "segment.bytes" => segment_bytes = Some(number(14)?),
            "internal.segment.bytes" => internal_segment_bytes = Some(number(1)?),
            "cleanup.policy" => config.compact = LogConfig::is_compact(value),
            "preallocate" => {
                config.preallocate = match value.to_ascii_lowercase().as_str() {
                    "true" => true,
                    "false" => false,
                    _ => {
                        let cause = format!("\"{value}\" is neither true nor false");
                        return Err((key.to_owned(), cause));
                    }
                };
            }
            _ => {}
        }
    }
    if let Some(bytes) = internal_segment_bytes.or(segment_bytes) {
        config.segment_bytes = bytes;
    }
    Ok(config)
}

/// Parses the bytes of a file of topic overrides.
///
/// # Errors
///
/// Returns the line, counted from 1, and the reason why it cannot be used.
#[cfg(feature = "testing")]
pub fn parse_topic_config(bytes: &[u8]) -> Result<BTreeMap<String, Overrides>, (usize, String)> {
    let text = crate::format::text::decode(bytes, crate::terms::limits::TOPIC_CONFIG.len())
        .map_err(|error| (1, error.to_string()))?;
    Ok(TopicConfigFile::parse(&text)?.overrides())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_internal_segment_size_wins_in_any_order() {
        for pairs in [
            [("segment.bytes", "1048576"), ("internal.segment.bytes", "20000")],
            [("internal.segment.bytes", "20000"), ("segment.bytes", "1048576")],
        ] {
            let config = apply_overrides(LogConfig::default(), pairs).unwrap();
            assert_eq!(config.segment_bytes, 20_000);
        }
    }
}
