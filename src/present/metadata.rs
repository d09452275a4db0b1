//! Describes the cluster metadata on a node's disk.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;

use super::text;
use crate::cluster::NodeMetadata;

/// Returns three lines: the age and the features of the metadata, the quorum, and the features at format time.
pub(crate) fn lines(metadata: &NodeMetadata) -> Vec<String> {
    let log = match metadata.as_of {
        Some((offset, at)) => format!(
            "The metadata log ends at offset {} ({} UTC). Features: {}.",
            text::offset(offset),
            text::date_time(at, &TimeZone::UTC),
            features(&metadata.features)
        ),
        None => "The metadata log was not read, because the broker is running.".to_owned(),
    };
    let leader = match &metadata.quorum {
        None => "The quorum's leader is unknown: there is no quorum-state file".to_owned(),
        Some(Err(cause)) => format!("The quorum's leader is unknown: {cause}"),
        Some(Ok(state)) => {
            let leader = match state.leader_id {
                -1 => "The quorum has no known leader".to_owned(),
                id => format!("The quorum's leader is node {id}"),
            };
            let voted = match state.voted_id {
                -1 => String::new(),
                id => format!(", and this node voted for node {id}"),
            };
            format!("{leader} in epoch {}{voted}", state.leader_epoch)
        }
    };
    let voters = metadata.voters.as_ref().map_or_else(
        || "unknown".to_owned(),
        |(ids, source)| {
            let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
            format!("{} (from {})", ids.join(", "), source.label())
        },
    );
    let formatted = match &metadata.bootstrap {
        None => "unknown features (no bootstrap.checkpoint)".to_owned(),
        Some(bootstrap) => match &bootstrap.features {
            Ok(levels) => format!("{} (from {})", features(levels), bootstrap.file),
            Err(error) => format!("unknown features ({}: {error})", bootstrap.file),
        },
    };
    vec![log, format!("{leader}. Voters: {voters}."), format!("The node was formatted with {formatted}.")]
}

/// Returns the quorum from a line of [`lines`] in a recording of the first release, which labelled that line.
pub(crate) fn recorded_quorum(line: &str) -> Option<&str> {
    line.strip_prefix("quorum: ")
}

/// Returns features and their levels, `metadata.version` first.
pub(crate) fn features(levels: &BTreeMap<String, i16>) -> String {
    const FIRST: &str = "metadata.version";
    let describe = |(name, level): (&String, &i16)| format!("{name} {level}");
    let first = levels.iter().filter(|(name, _)| *name == FIRST).map(describe);
    let rest = levels.iter().filter(|(name, _)| *name != FIRST).map(describe);
    let parts: Vec<String> = first.chain(rest).collect();
    if parts.is_empty() { "no features".to_owned() } else { parts.join(", ") }
}
