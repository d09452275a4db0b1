//! Parsers for the values of options. clap prints their errors after "invalid value ... for ...:".
//!
//! Sizes and rates are parsed in [`settings`](crate::settings). The parsers that the dashboard shares are in
//! [`argument`](crate::format::argument).

use crate::engine::{JobId, ParseJobIdError};
use crate::format::argument::{parse_duration_ms, parse_percent};
use crate::host::names;
use crate::ops::OpError;
use crate::plan::OnLoss;
use crate::present::offline::repair_options::{OPTIONS, option_name};
use crate::present::offline::request::REST_BEST;
use crate::terms::{CommandLine, TopicPartition};

pub(in crate::cli) use crate::format::argument::{parse_partition, parse_time};

/// The leading digits of a plan's hash, lower case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HashPrefix(pub String);

pub(in crate::cli) fn parse_hash(text: &str) -> Result<HashPrefix, String> {
    let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    match text.len() {
        8..=64 if is_hex => Ok(HashPrefix(text.to_ascii_lowercase())),
        0..8 if is_hex => Err("give at least 8 hex digits of the plan's hash".to_owned()),
        _ => Err("expected a plan's hash: 8 to 64 hex digits, such as 7f3a91c2".to_owned()),
    }
}

/// Parses a topic name, which may end with a colon.
pub(in crate::cli) fn parse_topic(text: &str) -> Result<String, String> {
    match text.strip_suffix(':').unwrap_or(text) {
        "" => Err("expected the name of a topic".to_owned()),
        topic => Ok(topic.to_owned()),
    }
}

/// Works like `parse_topic`, but rejects `KEY=VALUE`, so that a forgotten `--set` does not make a setting a topic.
pub(in crate::cli) fn parse_extra_topic(text: &str) -> Result<String, String> {
    if text.contains('=') {
        Err("expected the name of a topic; a setting needs --set".to_owned())
    } else {
        parse_topic(text)
    }
}

/// Parses `KEY=VALUE` or `TOPIC:KEY=VALUE`. The topic stays in front of the key.
pub(in crate::cli) fn parse_setting(text: &str) -> Result<(String, String), String> {
    match text.split_once(':').filter(|(topic, _)| !topic.contains('=')) {
        Some((topic, rest)) => {
            crate::plan::parse_topic_setting(rest).map(|(key, value)| ([topic, &key].join(":"), value))
        }
        None => crate::plan::parse_topic_setting(text),
    }
}

/// Parses a topic name, or a partition in any form. A path becomes `TOPIC:N`, which no topic can be mistaken for.
pub(in crate::cli) fn parse_topic_or_partition(text: &str) -> Result<String, String> {
    let text = text.trim();
    if text.contains('/') {
        return parse_partition(text).map(|partition| format!("{}:{}", partition.topic, partition.partition));
    }
    if text.contains(':') && !text.ends_with(':') {
        parse_partition(text)?;
    }
    Ok(text.to_owned())
}

/// Parses a value of `--decide`, the repair for one damaged partition, such as `orders-7=cut-here`. `rest=best` lets
/// krescue choose for all others, and is returned as the partition `rest-0` with `OnLoss::Ask`.
pub(in crate::cli) fn parse_decision(text: &str) -> Result<(TopicPartition, OnLoss), String> {
    if [REST_BEST, "best"].contains(&text) {
        return Ok((TopicPartition::new("rest", 0), OnLoss::Ask));
    }
    if text.starts_with("rest=") {
        return Err(format!("the rest can only get its best option: use {REST_BEST}"));
    }
    let (partition, name) = text
        .rsplit_once('=')
        .ok_or_else(|| "expected PARTITION=HOW, such as orders-7=cut-here, or rest=best".to_owned())?;
    let repair = OPTIONS
        .into_iter()
        .find(|option| option_name(*option) == name)
        .ok_or_else(|| format!("unknown repair \"{name}\"; use salvage, set-aside, cut-here, like-kafka or leave"))?;
    // The name may stand for a list of partitions in the state dir. The command expands it later.
    if names::parse_list_name(partition).is_some() {
        return Ok((TopicPartition::new(partition, 0), repair));
    }
    Ok((parse_partition(partition)?, repair))
}

/// Parses a duration with units into seconds, rounded up.
pub(in crate::cli) fn parse_duration_s(text: &str) -> Result<u64, String> {
    Ok(parse_duration_ms(text)?.unsigned_abs().div_ceil(1000))
}

pub(in crate::cli) fn parse_seconds_or_duration(text: &str) -> Result<u64, String> {
    text.trim().parse().or_else(|_| parse_duration_s(text))
}

/// Parses a whole percentage from 1 to 100, with or without the percent sign.
pub(in crate::cli) fn parse_whole_percent(text: &str) -> Result<u8, String> {
    let hundredths = parse_percent(text)?;
    match u8::try_from(hundredths / 100) {
        Ok(whole) if hundredths.is_multiple_of(100) => Ok(whole),
        _ => Err("expected a whole percentage, such as 90%".to_owned()),
    }
}

pub(in crate::cli) fn parse_job_id(text: &str) -> Result<JobId, OpError> {
    text.parse().map_err(|error: ParseJobIdError| {
        OpError::usage(error.to_string()).hint(format!("List the jobs and their ids: {}", CommandLine::jobs()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_has_a_unit() {
        assert_eq!(parse_duration_s("30d"), Ok(2_592_000));
        assert_eq!(parse_duration_s("0s"), Ok(0));
        assert_eq!(parse_duration_s("1500ms"), Ok(2));
        for text in ["", "30", "d", "-1h", "99999999999999999999d"] {
            assert!(parse_duration_s(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_partition_is_split_at_its_last_dash() {
        assert_eq!(parse_partition("a-b-7"), Ok(TopicPartition::new("a-b", 7)));
        for text in ["", "orders", "orders-", "-7", "orders-x"] {
            assert!(parse_partition(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_hash_needs_eight_digits() {
        assert_eq!(parse_hash("7F3A91C2"), Ok(HashPrefix("7f3a91c2".to_owned())));
        assert!(parse_hash("7f3a91c").is_err());
        assert!(parse_hash("7f3a91cx").is_err());
    }
}
