//! The feature levels and metadata record types that each Kafka release can load.
//!
//! The values are those of `QuorumFeatures` and `MetadataRecordType` in the releases' jars.
//! `tests/golden/metadata-support/` holds the jars' output and the program that printed it.

use std::ops::RangeInclusive;

use crate::terms::KafkaVersion;

/// The feature that versions the metadata records.
pub(crate) const METADATA_VERSION: &str = "metadata.version";
/// The feature that versions the quorum protocol. Level 1 is a dynamic quorum.
pub(crate) const KRAFT_VERSION: &str = "kraft.version";

/// Checks whether a feature is one that only Confluent Server has. That distribution also has records of its own.
pub(crate) fn is_vendor_feature(name: &str) -> bool {
    name.starts_with("confluent.")
}

/// Checks whether a feature versions the metadata records. Confluent Server sets its own in place of Kafka's.
pub(crate) fn is_metadata_version(name: &str) -> bool {
    name.strip_prefix("confluent.").unwrap_or(name) == METADATA_VERSION
}

/// The major and minor number of a release. Patch releases add no feature level.
type Series = (u16, u16);

/// For each feature, the first release that supports a new highest level, and that level.
const HIGHEST_LEVELS: &[(&str, &[(Series, i16)])] = &[
    (
        METADATA_VERSION,
        &[
            ((3, 0), 1),
            ((3, 1), 2),
            ((3, 2), 3),
            ((3, 3), 7),
            ((3, 4), 8),
            ((3, 5), 11),
            ((3, 6), 14),
            ((3, 7), 19),
            ((3, 8), 20),
            ((3, 9), 21),
            ((4, 0), 25),
            ((4, 1), 27),
            ((4, 2), 29),
            ((4, 3), 30),
            ((4, 4), 33),
        ],
    ),
    (KRAFT_VERSION, &[((3, 9), 1)]),
    ("eligible.leader.replicas.version", &[((4, 0), 1)]),
    ("group.version", &[((4, 0), 1)]),
    ("transaction.version", &[((4, 0), 2)]),
    ("share.version", &[((4, 1), 1), ((4, 4), 2)]),
    ("streams.version", &[((4, 2), 1)]),
];

fn series(version: KafkaVersion) -> Series {
    (version.major, version.minor)
}

fn highest_levels(feature: &str) -> &'static [(Series, i16)] {
    let found = HIGHEST_LEVELS.iter().find(|(name, _)| *name == feature);
    found.map_or(&[], |(_, levels)| levels)
}

/// Returns the first release of the series whose highest `metadata.version` is `level`.
pub(crate) fn release_with_highest_level(level: i16) -> Option<KafkaVersion> {
    let ((major, minor), _) = highest_levels(METADATA_VERSION).iter().find(|(_, highest)| *highest == level)?;
    Some(KafkaVersion::new(*major, *minor, 0))
}

/// Returns whether `version` is newer than every release in these tables.
pub(crate) fn is_newer_than_known(version: KafkaVersion) -> bool {
    series(version) > series(KafkaVersion::NEWEST_KNOWN)
}

/// Returns the levels of `feature` that `version` supports. Level 0 means that a feature is off.
pub(crate) fn supported_levels(version: KafkaVersion, feature: &str) -> RangeInclusive<i16> {
    let mut levels = highest_levels(feature).iter();
    let highest = levels.rfind(|(since, _)| *since <= series(version));
    let lowest = match feature {
        // Kafka 4.0 dropped the levels before 3.3-IV3.
        METADATA_VERSION if version.major >= 4 => 7,
        METADATA_VERSION => 1,
        _ => 0,
    };
    lowest..=highest.map_or(0, |(_, level)| *level)
}

/// Returns the feature levels that `kafka-storage.sh format` of `version` chooses, without eligible leader replicas.
/// Enabling those also writes a cluster-wide `min.insync.replicas`, which only a running controller can do.
pub(crate) fn default_features(version: KafkaVersion) -> impl Iterator<Item = (&'static str, i16)> {
    let is_off = move |name: &str| match name {
        KRAFT_VERSION | "eligible.leader.replicas.version" => true,
        "share.version" => series(version) < (4, 2),
        _ => false,
    };
    let levels = HIGHEST_LEVELS.iter().map(move |(name, _)| (*name, *supported_levels(version, name).end()));
    levels.filter(move |(name, level)| *level > 0 && !is_off(name))
}

/// Returns the first release that supports `level` of `feature`, if krescue knows one.
pub(crate) fn first_release_with(feature: &str, level: i16) -> Option<Series> {
    let mut levels = highest_levels(feature).iter();
    let first = levels.find(|(_, highest)| (1..=*highest).contains(&level));
    first.map(|(since, _)| *since)
}

/// Returns the newest release whose every level of `metadata.version` is at most `level`.
pub(crate) fn newest_release_within_level(level: i16) -> KafkaVersion {
    let reached = highest_levels(METADATA_VERSION).iter().rfind(|(_, highest)| *highest <= level);
    let (major, minor) = reached.map_or((3, 0), |(series, _)| *series);
    KafkaVersion::new(major, minor, 0)
}

/// Parses a level of `feature`. For `metadata.version` that may be a release, such as `3.9`, or a name, such as
/// `3.7-IV2`.
pub(crate) fn parse_level(feature: &str, text: &str) -> Option<i16> {
    if let Ok(level) = text.parse() {
        return Some(level);
    }
    if feature != METADATA_VERSION {
        return None;
    }
    // The levels of a release are named IV0, IV1 and so on. They follow the highest level of the release before it.
    let (release, iv) = text.split_once("-IV").map_or((text, None), |(release, iv)| (release, Some(iv)));
    let release = series(release.parse().ok()?);
    let levels = highest_levels(feature);
    let index = levels.iter().position(|(since, _)| *since == release)?;
    let (_, previous_highest) = *levels.get(index.checked_sub(1)?)?;
    let (_, highest) = *levels.get(index)?;
    let level = match iv {
        Some(iv) => previous_highest + 1 + i16::from(iv.parse::<u8>().ok()?),
        None => highest,
    };
    (level <= highest).then_some(level)
}

/// Returns whether the newest known release reads this version of the record type `key`.
pub(super) fn is_known_record(key: u32, version: u32) -> bool {
    newest_record_version(KafkaVersion::NEWEST_KNOWN, key).is_some_and(|newest| version <= u32::from(newest))
}

/// Returns the newest version of the record type `key` that the release `version` knows, if it knows the type.
pub(crate) fn newest_record_version(version: KafkaVersion, key: u32) -> Option<u8> {
    let since = |first: Series| series(version) >= first;
    // 0 is RegisterBroker, 17 BrokerRegistrationChange, 3 Partition, 5 PartitionChange, 28 ClearElr and
    // 29 UnregisterController.
    match key {
        0 => Some(if since((4, 3)) { 4 } else { 3 }),
        17 => Some(if since((4, 3)) { 3 } else { 2 }),
        3 | 5 => Some(2),
        1 | 2 | 4 | 7..=12 | 14 | 15 | 18..=27 => Some(0),
        28 if since((4, 0)) => Some(0),
        29 if since((4, 4)) => Some(0),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Returns the lines of one kind that the jars printed, by release and then by name.
    fn printed(kind: &str) -> BTreeMap<KafkaVersion, BTreeMap<String, (i16, i16)>> {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/metadata-support/releases.txt");
        let mut releases = BTreeMap::<_, BTreeMap<_, _>>::new();
        for line in std::fs::read_to_string(path).unwrap().lines() {
            let [release, of_kind, name, low, high] = line.split(' ').collect::<Vec<_>>()[..] else {
                panic!("malformed line: {line}");
            };
            if of_kind == kind {
                let range = (low.parse().unwrap(), high.parse().unwrap());
                let entries = releases.entry(release.parse().unwrap()).or_default();
                entries.insert(name.to_owned(), range);
            }
        }
        assert_eq!(releases.len(), 8);
        releases
    }

    #[test]
    fn feature_levels_are_those_of_the_real_jars() {
        let releases = printed("feature");
        for (release, features) in &releases {
            for name in releases[&KafkaVersion::NEWEST_KNOWN].keys() {
                let (low, high) = features.get(name).copied().unwrap_or((0, 0));
                assert_eq!(supported_levels(*release, name), low..=high, "{release} {name}");
            }
        }
    }

    /// The numbers are those of Kafka's `MetadataVersion`.
    #[test]
    fn a_level_is_a_number_a_release_or_a_name() {
        for (text, level) in
            [("21", 21), ("3.9", 21), ("3.3-IV3", 7), ("3.5-IV2", 11), ("3.7-IV2", 17), ("4.0-IV0", 22)]
        {
            assert_eq!(parse_level(METADATA_VERSION, text), Some(level), "{text}");
        }
        for text in ["3.9-IV1", "9.9", "new", ""] {
            assert_eq!(parse_level(METADATA_VERSION, text), None, "{text}");
        }
        assert_eq!(parse_level("group.version", "4.0"), None);
    }

    #[test]
    fn record_versions_are_those_of_the_real_jars() {
        for (release, records) in printed("record") {
            for key in 0..100_u32 {
                let expected = records.get(&key.to_string()).map(|(_, high)| *high);
                let actual = newest_record_version(release, key).map(i16::from);
                assert_eq!(actual, expected, "{release} type {key}");
            }
        }
    }
}
