//! Estimates what a change of a topic's config deletes, from the leaders' offsets and sizes.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::sizes;
use crate::client::{Client, ClientError, ClusterMetadata, ConfigEntry, OffsetResult, OffsetSpec};
use crate::plan::loss::DeletedHead;
use crate::plan::{KeyChange, LiveLoss};
use crate::terms::{Offset, Timestamp, TopicPartition};

const POLICY: &str = "cleanup.policy";
const TIERED: &str = "remote.storage.enable";
/// Configs that cause no data loss. The `local.*` limits have no effect without tiered storage, and with it Kafka
/// deletes a local segment only after it is uploaded.
const HARMLESS: [&str; 3] = [
    "file.delete.delay.ms",
    "local.retention.ms",
    "local.retention.bytes",
];

/// The current and the new log start offset of each partition.
pub(crate) type DeletedRanges = BTreeMap<TopicPartition, (Offset, Offset)>;

/// What a change deletes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Loss {
    /// The most that each replica loses.
    pub(crate) amount: LiveLoss,
    /// The deleted offset ranges, or `None` if they are unknown.
    pub(crate) ranges: Option<DeletedRanges>,
    /// What each partition loses. Some can be known even if `ranges` is not.
    pub(crate) heads: Vec<DeletedHead>,
    /// Whether offsets were derived from a size.
    pub(crate) is_estimated: bool,
    /// Warnings about configs that have no effect or an unexpected one.
    pub(crate) notes: Vec<String>,
}

/// The effect of a change on the retention limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Limits {
    /// Kafka deletes nothing that it would have kept before.
    Same,
    /// The effect cannot be predicted.
    Unknown,
    /// Kafka retains less than before.
    Tighter {
        /// The new `retention.ms`, if it is tighter.
        time: Option<i64>,
        /// The new `retention.bytes`, if it is tighter.
        size: Option<i64>,
    },
}

/// A topic's settings before a change and after it.
struct Settings<'a> {
    values: &'a BTreeMap<String, ConfigEntry>,
    changes: &'a [KeyChange],
}

impl Settings<'_> {
    fn before(&self, key: &str) -> Option<&str> {
        self.values.get(key)?.value.as_deref()
    }

    /// Returns the value in effect after the change, or `None` if it is unknown.
    fn after(&self, key: &str) -> Option<&str> {
        let Some(change) = self.changes.iter().find(|change| change.key == key) else {
            return self.before(key);
        };
        match (&change.value, &change.before) {
            (Some(value), _) => Some(value),
            (None, Some(_)) => self.values.get(key)?.weaker.as_deref(),
            (None, None) => self.before(key),
        }
    }

    fn is_tiered(&self) -> bool {
        self.before(TIERED) == Some("true")
    }

    fn limits(&self) -> Limits {
        let known = ["retention.ms", "retention.bytes", POLICY];
        let is_known = |key: &str| known.contains(&key) || HARMLESS.contains(&key);
        if self.changes.iter().any(|change| !is_known(&change.key)) {
            return Limits::Unknown;
        }
        let policy = |text: &str| -> BTreeSet<String> {
            let words = text.split(',').map(str::trim);
            words.map(str::to_owned).collect()
        };
        // If the broker reports no policy, Kafka's default applies.
        let before = policy(self.before(POLICY).unwrap_or("delete"));
        let after = match self.after(POLICY) {
            Some(text) => policy(text),
            None if self.before(POLICY).is_none() => before.clone(),
            None => return Limits::Unknown,
        };
        if after.contains("compact") && !before.contains("compact") {
            return Limits::Unknown;
        }
        if !after.contains("delete") {
            return Limits::Same;
        }
        let number = |text: &str| text.trim().parse::<i64>().ok();
        // Returns the limit if it is new or tighter. -1 means unlimited.
        let tighter = |key: &str| -> Result<Option<i64>, ()> {
            let is_changed = self.changes.iter().any(|change| change.key == key);
            let deleted = before.contains("delete");
            if !is_changed && deleted {
                return Ok(None);
            }
            let new = self.after(key).and_then(number).ok_or(())?;
            let old = self.before(key).and_then(number);
            let old = old.filter(|old| *old >= 0 && deleted);
            Ok(Some(new).filter(|new| *new >= 0 && old.is_none_or(|old| *new < old)))
        };
        match (tighter("retention.ms"), tighter("retention.bytes")) {
            (Ok(None), Ok(None)) => Limits::Same,
            (Ok(time), Ok(size)) => Limits::Tighter { time, size },
            _ => Limits::Unknown,
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let is_changed = |prefix: &str| {
            let mut changes = self.changes.iter();
            changes.any(|change| change.key.starts_with(prefix))
        };
        if let Some(policy) = self.after(POLICY)
            && !policy.split(',').any(|word| word.trim() == "delete")
            && is_changed("retention.")
        {
            notes.push(format!(
                "cleanup.policy is \"{policy}\": retention.* deletes nothing unless the policy \
                 includes delete"
            ));
        }
        if self.is_tiered() && is_changed("retention.") {
            notes.push(
                "tiered topic: retention.* also counts remote storage, whose size brokers do not \
                 report; local.retention.* frees this disk without data loss"
                    .to_owned(),
            );
        }
        if !self.is_tiered() && is_changed("local.retention.") {
            notes.push(
                "remote.storage.enable is not set, so local.retention.* has no effect".to_owned(),
            );
        }
        notes
    }
}

/// Returns the most that `changes` delete. `values` is the topic's current config.
///
/// # Errors
///
/// A leader does not answer.
pub(crate) async fn loss_of(
    client: &Client,
    metadata: &ClusterMetadata,
    values: &BTreeMap<String, ConfigEntry>,
    changes: &[KeyChange],
    now: Timestamp,
) -> Result<Loss, ClientError> {
    let settings = Settings { values, changes };
    // A partition without a leader loses an unknown amount once it has a leader again.
    let mut deletions: BTreeMap<_, Option<Deletion>> =
        metadata.partitions.keys().map(|it| (it, None)).collect();
    let mut found = Loss {
        notes: settings.notes(),
        ..Loss::default()
    };
    let is_predicted = match settings.limits() {
        // Brokers do not report the size of the data in remote storage.
        Limits::Tighter { size: Some(_), .. } if settings.is_tiered() => false,
        Limits::Unknown => false,
        Limits::Same => {
            deletions.clear();
            true
        }
        Limits::Tighter { time, size } => {
            let since = time.map(|ms| now.0 - ms);
            for (leader, partitions) in by_leader(metadata) {
                let answers =
                    LeaderOffsets::ask(client, leader, &partitions, since, settings.is_tiered());
                let answers = answers.await?;
                for partition in &partitions {
                    if let Some(deletion) = deletions.get_mut(partition) {
                        *deletion = answers.deletion(partition, since, size);
                    }
                }
            }
            found.is_estimated = size.is_some();
            true
        }
    };
    let heads = deletions.iter().map(|(partition, deletion)| DeletedHead {
        partition: (*partition).clone(),
        range: deletion.map(Deletion::range_with_part),
        bytes: deletion.and_then(|it| it.bytes),
    });
    found.heads = heads.collect();
    let all = deletions.into_iter();
    let all: Option<Vec<_>> = all.map(|(of, it)| Some((of, it?))).collect();
    if let Some(all) = all.filter(|_| is_predicted) {
        let add = |sum: u64, more: Option<u64>| Some(sum.saturating_add(more?));
        let each = || all.iter().map(|(_, it)| it);
        found.amount = LiveLoss {
            bytes: each().map(|it| it.bytes).try_fold(0, add),
            records: each().map(|it| Some(it.records)).try_fold(0, add),
        };
        let ranges = all
            .iter()
            .map(|(of, it)| ((*of).clone(), it.range(it.records)));
        found.ranges = Some(ranges.collect());
    }
    Ok(found)
}

/// The offsets and sizes that one leader reported.
struct LeaderOffsets {
    ends: BTreeMap<TopicPartition, OffsetResult>,
    starts: BTreeMap<TopicPartition, OffsetResult>,
    /// The first offset of each partition that is within the time limit.
    firsts: BTreeMap<TopicPartition, OffsetResult>,
    sizes: BTreeMap<TopicPartition, u64>,
    is_tiered: bool,
}

/// What is deleted from one partition.
#[derive(Debug, Clone, Copy)]
struct Deletion {
    start: Offset,
    records: u64,
    /// `None` for a tiered topic, whose data is partly in remote storage.
    bytes: Option<u64>,
}

impl Deletion {
    fn range(self, records: u64) -> (Offset, Offset) {
        let end = self.start.0.saturating_add_unsigned(records);
        (self.start, Offset(end))
    }

    /// Returns the deleted offsets. Fewer bytes than one average record count as a record.
    fn range_with_part(self) -> (Offset, Offset) {
        self.range(self.records.max(u64::from(self.bytes > Some(0))))
    }
}

impl LeaderOffsets {
    async fn ask(
        client: &Client,
        leader: i32,
        partitions: &[TopicPartition],
        since: Option<i64>,
        is_tiered: bool,
    ) -> Result<Self, ClientError> {
        let start = if is_tiered {
            OffsetSpec::LogStart
        } else {
            OffsetSpec::LocalLogStart
        };
        let firsts = match since {
            Some(since) => {
                client
                    .offsets(leader, OffsetSpec::Since(since), partitions)
                    .await?
            }
            None => BTreeMap::new(),
        };
        Ok(Self {
            ends: client
                .offsets(leader, OffsetSpec::LogEnd, partitions)
                .await?,
            starts: client.offsets(leader, start, partitions).await?,
            firsts,
            sizes: sizes(client, leader).await?,
            is_tiered,
        })
    }

    /// Returns what is deleted if only records from the timestamp `since` and at most `max_bytes` are kept, or `None`
    /// if the leader did not report enough.
    fn deletion(
        &self,
        partition: &TopicPartition,
        since: Option<i64>,
        max_bytes: Option<i64>,
    ) -> Option<Deletion> {
        let offset = |answers: &BTreeMap<TopicPartition, OffsetResult>| {
            let answer = answers.get(partition)?;
            answer.ok().flatten()
        };
        let (end, start) = (offset(&self.ends)?, offset(&self.starts)?);
        let records = u64::try_from(end.0 - start.0).unwrap_or(0);
        let bytes = *self.sizes.get(partition)?;
        let by_time = match since {
            Some(_) => {
                // Without a record that is new enough, all are deleted.
                let first = self.firsts.get(partition)?.ok()?.unwrap_or(end);
                u64::try_from(first.0 - start.0).unwrap_or(0)
            }
            None => 0,
        };
        let over = max_bytes.map_or(0, |max| {
            bytes.saturating_sub(u64::try_from(max).unwrap_or(0))
        });
        let part = |of: u64, share: u64, whole: u64| {
            let scaled = u128::from(of) * u128::from(share) / u128::from(whole.max(1));
            u64::try_from(scaled).unwrap_or(u64::MAX)
        };
        let on_disk = part(bytes, by_time, records).max(over);
        Some(Deletion {
            start,
            records: by_time.max(part(records, over, bytes)),
            bytes: (!self.is_tiered).then_some(on_disk),
        })
    }
}

fn by_leader(metadata: &ClusterMetadata) -> BTreeMap<i32, Vec<TopicPartition>> {
    let mut leaders: BTreeMap<i32, Vec<_>> = BTreeMap::new();
    for (partition, known) in &metadata.partitions {
        if let Some(leader) = known.leader {
            leaders.entry(leader).or_default().push(partition.clone());
        }
    }
    leaders
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::ConfigOrigin;
    use crate::ops::admin::facts::key_change;

    fn values(pairs: &[(&str, &str)]) -> BTreeMap<String, ConfigEntry> {
        let entry = |(key, value): &(&str, &str)| {
            let entry = ConfigEntry {
                value: Some((*value).to_owned()),
                origin: ConfigOrigin::Topic,
                read_only: false,
                weaker: (*key == "retention.ms").then(|| "604800000".to_owned()),
            };
            ((*key).to_owned(), entry)
        };
        pairs.iter().map(entry).collect()
    }

    fn limits(values: &BTreeMap<String, ConfigEntry>, changes: &[(&str, Option<&str>)]) -> Limits {
        let change =
            |(key, value): &(&str, Option<&str>)| key_change(values, key, value.map(str::to_owned));
        let changes: Vec<_> = changes.iter().map(change).collect();
        let settings = Settings {
            values,
            changes: &changes,
        };
        settings.limits()
    }

    const TIME: Limits = Limits::Tighter {
        time: Some(5),
        size: None,
    };

    #[test]
    fn a_longer_retention_deletes_nothing() {
        let topic = values(&[
            ("cleanup.policy", "delete"),
            ("retention.ms", "9"),
            ("retention.bytes", "-1"),
        ]);
        assert_eq!(limits(&topic, &[("retention.ms", Some("5"))]), TIME);
        for same in ["9", "10", "-1"] {
            assert_eq!(
                limits(&topic, &[("retention.ms", Some(same))]),
                Limits::Same
            );
        }
        // Without the topic's own value, the broker's default of a week applies.
        assert_eq!(limits(&topic, &[("retention.ms", None)]), Limits::Same);
        // The broker reports no default for this key.
        assert_eq!(
            limits(&topic, &[("retention.bytes", None)]),
            Limits::Unknown
        );
        assert_eq!(
            limits(&topic, &[("segment.ms", Some("5"))]),
            Limits::Unknown
        );
    }

    #[test]
    fn a_topic_that_is_compacted_only_loses_nothing_by_retention() {
        let topic = values(&[
            ("cleanup.policy", "compact"),
            ("retention.ms", "5"),
            ("retention.bytes", "-1"),
        ]);
        let both = [("retention.ms", Some("1")), ("retention.bytes", Some("0"))];
        assert_eq!(limits(&topic, &both), Limits::Same);
        // Adding delete to the policy activates the existing time limit.
        for policy in ["compact,delete", "delete"] {
            let found = limits(&topic, &[("cleanup.policy", Some(policy))]);
            assert_eq!(found, TIME, "{policy}");
        }
        let kept = limits(
            &topic,
            &[
                ("cleanup.policy", Some("delete")),
                ("retention.ms", Some("-1")),
            ],
        );
        assert_eq!(kept, Limits::Same);
    }

    #[test]
    fn the_effect_of_enabling_compaction_is_unknown() {
        let topic = values(&[("cleanup.policy", "delete"), ("retention.ms", "9")]);
        for (policy, want) in [
            ("compact", Limits::Unknown),
            ("compact,delete", Limits::Unknown),
            ("delete", Limits::Same),
        ] {
            assert_eq!(limits(&topic, &[("cleanup.policy", Some(policy))]), want);
        }
    }

    #[test]
    fn local_limits_of_tiered_topics_lose_nothing() {
        let topic = values(&[
            ("cleanup.policy", "delete"),
            ("remote.storage.enable", "true"),
        ]);
        let local = [("local.retention.ms", Some("1"))];
        assert_eq!(limits(&topic, &local), Limits::Same);
        let changes = [key_change(&topic, "retention.ms", Some("1".to_owned()))];
        let settings = Settings {
            values: &topic,
            changes: &changes,
        };
        assert!(settings.notes()[0].starts_with("tiered"));
    }
}
