//! Chooses the settings of each topic when a KRaft metadata log that has lost records is rebuilt, so that Kafka deletes
//! and compacts nothing that it would have kept.
//!
//! A lost record may have set any override of an older topic, and any dynamic default of the brokers. Only an override
//! that was written after the last loss is known. A recorded cleanup policy is never changed: the topic's retention and
//! compaction are turned off instead. A topic without a recorded policy may get `delete`.
//!
//! The cluster's own metadata records which topics a repair has protected, so that krescue can remind the operator:
//!
//! ```text
//! krescue.retention.off      TOPIC_ID:mb,TOPIC_ID:c     a dynamic default of all brokers, which Kafka ignores
//! krescue.retention.off.2    ...                        one more key for every 1,000 topics
//! ```
//!
//! Each letter stands for an override that the repair set. Every node sees the list, and a topic leaves the reminder as
//! soon as those overrides are changed.

use std::collections::{BTreeMap, BTreeSet};

use super::partitions::{EPOCH_MARGIN, MergedTopic};
use super::refusal::{MetadataRefusal, RefusalKind, listed};
use super::rewrite::MergeInputs;
use crate::format::file_name::PartitionFile;
use crate::format::metadata_record::encode;
use crate::format::quantity::counted;
use crate::format::remote_log_metadata::REMOTE_METADATA_TOPIC;
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::ReadableRecords;
use crate::metadata::{ConfigKey, ConfigLevels, LogConfig, MetadataImage};
use crate::plan::preflight::{PartitionFacts, Problem, ProblemKind};
use crate::terms::{Uuid, shell};

const POLICY: &str = ConfigKey::CLEANUP_POLICY.topic_key;
const RETENTION_MS: &str = ConfigKey::RETENTION_MS.topic_key;
const RETENTION_BYTES: &str = ConfigKey::RETENTION_BYTES.topic_key;
const MIN_LAG: &str = ConfigKey::MIN_COMPACTION_LAG_MS.topic_key;
const MAX_LAG: &str = ConfigKey::MAX_COMPACTION_LAG_MS.topic_key;
const TIERED: &str = ConfigKey::REMOTE_STORAGE_ENABLE.topic_key;
const CONFLUENT_TIERED: &str = "confluent.tier.enable";
/// The settings that decide what the cleaner removes.
const COMPACTION_KEYS: [&str; 4] =
    [POLICY, MIN_LAG, ConfigKey::DELETE_RETENTION_MS.topic_key, ConfigKey::MIN_CLEANABLE_DIRTY_RATIO.topic_key];
/// Kafka's own topics, each with the policy that Kafka gives it. It gives the last two an unlimited retention.
const KAFKA_TOPICS: [(&str, &str); 4] = [
    ("__consumer_offsets", "compact"),
    ("__transaction_state", "compact"),
    ("__share_group_state", "delete"),
    (REMOTE_METADATA_TOPIC, "delete"),
];

/// The key of the dynamic default that lists the protected topics.
const LIST_KEY: &str = "krescue.retention.off";
/// Kafka limits a value to 32,767 bytes.
const TOPICS_PER_KEY: usize = 1000;
const UNLIMITED: &str = "-1";
const FOREVER: &str = "9223372036854775807";
/// The letter, the key and the protective value of each override.
const OVERRIDES: [(char, &str, &str); 3] =
    [('m', RETENTION_MS, UNLIMITED), ('b', RETENTION_BYTES, UNLIMITED), ('c', MIN_LAG, FOREVER)];

/// Which of the recorded settings are still right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KnownSettings {
    /// The operator says that nothing changed after the records end.
    All,
    /// The log is complete from its last lost record to its end.
    AfterLastLoss,
    /// Records may be missing at the end, or anywhere.
    Nothing,
}

/// The overrides of one topic.
pub(super) type Configs<'a> = BTreeMap<&'a str, &'a str>;
/// The keys that the protection has set, each with its override before.
type Changes<'a> = Vec<(&'static str, Option<&'a str>)>;

pub(super) fn is_kafka_topic(name: &str) -> bool {
    KAFKA_TOPICS.iter().any(|(topic, _)| *topic == name)
}

/// Returns whether a topic with these overrides keeps segments in tiered storage.
pub(super) fn is_tiered<'a>(mut configs: impl Iterator<Item = (&'a str, &'a str)>) -> bool {
    configs.any(|(key, value)| [TIERED, CONFLUENT_TIERED].contains(&key) && is_true(value))
}

fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// What the cleanup policy of a topic may make Kafka do.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct PossiblePolicy {
    deletes: bool,
    compacts: bool,
}

/// Protects the topics of one new snapshot, and collects what the plan says about them.
pub(super) struct TopicProtector<'a> {
    records: &'a ReadableRecords,
    inputs: &'a MergeInputs<'a>,
    known_settings: KnownSettings,
    /// The defaults that each broker will have, or `None` if those of one are unknown.
    defaults: Option<Vec<LogConfig>>,
    /// The topic key that turns tiering on, and the sign that the cluster uses it.
    tiering: Option<(&'static str, String)>,
    may_be_tiered: Vec<&'a str>,
    /// The topics whose retention or compaction is off.
    protected: Vec<&'a str>,
    changed: Vec<(&'a str, Changes<'a>)>,
    /// The topics of which no record is left, so that no earlier setting is known.
    unrecorded: BTreeSet<&'a str>,
    pub(super) suspensions: Suspensions,
}

impl<'a> TopicProtector<'a> {
    pub(super) fn new(
        records: &'a ReadableRecords,
        inputs: &'a MergeInputs<'a>,
        known_settings: KnownSettings,
    ) -> Self {
        let defaults = inputs.brokers().map(|broker| {
            let levels = ConfigLevels {
                image: Some(&records.image),
                broker_id: Some(broker.node_id),
                server_properties: &broker.setup.as_ref()?.properties,
                ..ConfigLevels::default()
            };
            // No topic has the empty name, so this gives the broker's defaults.
            LogConfig::resolve("", &levels).ok()
        });
        Self {
            records,
            inputs,
            known_settings,
            defaults: defaults.collect(),
            tiering: tiering_sign(records, inputs),
            may_be_tiered: Vec::new(),
            protected: Vec::new(),
            changed: Vec::new(),
            unrecorded: BTreeSet::new(),
            suspensions: Suspensions::read_from(&records.image),
        }
    }

    /// Returns whether `test` may hold for the defaults of some broker.
    fn any_default(&self, test: impl Fn(&LogConfig) -> bool) -> bool {
        self.defaults.as_ref().is_none_or(|all| all.iter().any(test))
    }

    /// Returns the overrides that the new snapshot gives a topic: the recorded ones and the operator's, with retention
    /// and compaction turned off wherever a lost record may have changed them.
    pub(super) fn protect_topic(&mut self, name: &'a str, topic: &MergedTopic<'_>) -> Configs<'a> {
        let records = self.records;
        // The configs of a topic can outlive its own record. Those of an older topic with the same name do not apply.
        let is_replaced = topic.recorded.is_none() && records.image.topic(name).is_some();
        let mut configs: Configs<'a> =
            if is_replaced { Configs::new() } else { records.image.topic_configs(name).collect() };
        let given = self.inputs.topic_configs.get(name);
        configs.extend(given.into_iter().flatten().map(|(key, value)| (key.as_str(), value.as_str())));
        let known = if topic.recorded.is_some() {
            self.known_settings
        } else {
            self.unrecorded.insert(name);
            KnownSettings::Nothing
        };
        if known == KnownSettings::All {
            return configs;
        }
        if let Some((_, policy)) = KAFKA_TOPICS.iter().find(|(internal, _)| *internal == name) {
            if *configs.entry(POLICY).or_insert(policy) != "compact" {
                for key in [RETENTION_MS, RETENTION_BYTES] {
                    configs.entry(key).or_insert(UNLIMITED);
                }
            }
            return configs;
        }
        let is_given = |key: &str| given.is_some_and(|configs| configs.contains_key(key));
        let is_after_loss = |key: &str| known == KnownSettings::AfterLastLoss && records.is_set_after_loss(name, key);
        // A topic that was created after the last lost record cannot have lost an override.
        let has_all_overrides =
            known == KnownSettings::AfterLastLoss && records.topics_with_known_settings.contains(&topic.id);
        let known_keys: BTreeSet<&str> =
            configs.keys().copied().filter(|key| is_given(key) || is_after_loss(key)).collect();

        let mut changes = Changes::new();
        let policy = self.resolve_policy(&mut configs, has_all_overrides, &mut changes);
        if let Some((key, _)) = self.tiering {
            // Apache Kafka does not tier compacted topics, and Confluent can tier by a default of the brokers.
            let is_ruled_out = key == TIERED && (has_all_overrides || policy.compacts && known_keys.contains(POLICY));
            let is_decided = known_keys.contains(key) || configs.get(key).is_some_and(|value| is_true(value));
            if !is_ruled_out && !is_decided {
                self.may_be_tiered.push(name);
            }
        }
        let overrides = self.protective_overrides(&configs, policy, &known_keys, is_given);
        let is_protected = !overrides.is_empty();
        self.protected.extend(is_protected.then_some(name));
        for (key, value) in overrides {
            let before = configs.insert(key, value);
            if before != Some(value) {
                changes.push((key, before));
                if self.suspends(key, before) {
                    self.suspensions.add(topic.id, key);
                }
            }
        }
        if is_protected || !changes.is_empty() {
            self.changed.push((name, changes));
        }
        configs
    }

    /// Returns the overrides that turn off each limit which a lost record may have changed. The keys in `known_keys`
    /// have a reliable value, and those that the operator gave (`is_given`) are never overridden.
    fn protective_overrides(
        &self,
        configs: &Configs<'a>,
        policy: PossiblePolicy,
        known_keys: &BTreeSet<&str>,
        is_given: impl Fn(&str) -> bool,
    ) -> Vec<(&'static str, &'static str)> {
        let mut overrides = Vec::new();
        for key in [RETENTION_MS, RETENTION_BYTES] {
            // A known limit is safe only under a known policy: if the lost policy was `compact`, Kafka ignored it.
            if policy.deletes && !(known_keys.contains(key) && known_keys.contains(POLICY)) {
                overrides.push((key, UNLIMITED));
            }
        }
        if policy.compacts && !is_given(MIN_LAG) && !COMPACTION_KEYS.iter().all(|key| known_keys.contains(key)) {
            overrides.push((MIN_LAG, FOREVER));
            // Kafka rejects every later change to a topic whose minimum lag exceeds its maximum lag.
            if configs.contains_key(MAX_LAG) || self.any_default(|config| config.max_compaction_lag_ms.value < i64::MAX)
            {
                overrides.push((MAX_LAG, FOREVER));
            }
        }
        // If uploads to tiered storage are off, Kafka accepts a local retention limit only if it equals the topic's
        // limit. The local limits are therefore reset to their defaults, which follow the topic's.
        if policy.deletes
            && configs.get(ConfigKey::REMOTE_LOG_COPY_DISABLE.topic_key).is_some_and(|value| is_true(value))
        {
            let local_limits = [ConfigKey::LOCAL_RETENTION_MS, ConfigKey::LOCAL_RETENTION_BYTES];
            overrides.extend(local_limits.map(|key| (key.topic_key, key.default)));
        }
        overrides.retain(|(key, _)| !is_given(key));
        overrides
    }

    /// Returns whether a topic may delete and whether it may compact. A topic that may have lost its policy, on brokers
    /// that do not compact by default, gets `delete`: with retention off, that keeps every record.
    fn resolve_policy(
        &self,
        configs: &mut Configs<'a>,
        has_all_overrides: bool,
        changes: &mut Changes<'a>,
    ) -> PossiblePolicy {
        if let Some(policy) = configs.get(POLICY) {
            let has = |word: &str| policy.split(',').any(|part| part.trim().eq_ignore_ascii_case(word));
            return PossiblePolicy { deletes: has("delete"), compacts: has("compact") };
        }
        let has_defaults = self.defaults.is_some();
        if has_defaults && self.any_default(|config| config.cleanup_policy.value.compacts()) {
            let deletes = self.any_default(|config| config.cleanup_policy.value.deletes());
            return PossiblePolicy { deletes, compacts: true };
        }
        if !(has_defaults && has_all_overrides) {
            configs.insert(POLICY, "delete");
            changes.push((POLICY, None));
        }
        PossiblePolicy { deletes: true, compacts: false }
    }

    /// Returns whether the protective value of `key` stops something that Kafka would do with the override `before`.
    fn suspends(&self, key: &str, before: Option<&str>) -> bool {
        match key {
            RETENTION_MS => before.is_some() || self.any_default(|config| config.retention_ms.value >= 0),
            RETENTION_BYTES => before.is_some() || self.any_default(|config| config.retention_bytes.value >= 0),
            _ => key == MIN_LAG,
        }
    }

    /// Refuses if a topic may be tiered. Kafka raises the log start offset of a topic that is not tiered to its first
    /// local segment, and later deletes the remote segments below it.
    pub(super) fn check_tiering(&self) -> Result<(), MetadataRefusal> {
        if self.may_be_tiered.is_empty() {
            return Ok(());
        }
        let Some((key, sign)) = &self.tiering else { return Ok(()) };
        let mut refusal = RefusalKind::Incomplete
            .because(format!(
                "the cluster uses tiered storage ({sign}), and {key} is unknown for these topics: {}",
                self.may_be_tiered.join(", ")
            ))
            .hint("A tiered topic that starts without this setting loses its remote records for good.")
            .hint(format!(
                "For each topic, write the line \"TOPIC {key}=true\" or \"TOPIC {key}=false\" into a file, and add --topic-config FILE. If in doubt, write true."
            ));
        if self.known_settings == KnownSettings::Nothing && self.records.is_gapless_metadata() {
            refusal = refusal.hint(
                "If no setting changed after the records end, --trust-settings settles the topics that they have.",
            );
        }
        Err(refusal)
    }

    /// Names the protected topics. Each also gets a note on how to take the protection off again.
    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let code = FindingCode::RetentionSuspended;
        if !self.protected.is_empty() {
            let text = format!(
                "Every limit of retention or compaction that may be lost is turned off for {}: {}.",
                counted(self.protected.len(), "topic"),
                listed(&self.protected)
            );
            let next = "Give the settings with --topic-config FILE, or restore them after the startup. With --verbose, \
                        the plan lists the overrides of every topic.";
            findings.push(Finding::new(code, Severity::Warning, text).next(next));
        }
        for (name, changes) in &self.changed {
            if changes.is_empty() {
                let text =
                    format!("Topic {name} keeps every record by its last known settings, which may be outdated.");
                findings.push(Finding::new(code, Severity::Routine, text));
                continue;
            }
            let keys: Vec<&str> = changes.iter().map(|(key, _)| *key).collect();
            let text = format!("Topic {name} gets the overrides {}.", keys.join(", "));
            let next = if self.unrecorded.contains(name) {
                "Its earlier settings are unknown. Set all these overrides in one command, from your own records. If you \
                 only delete them, Kafka deletes records by the brokers' defaults."
                    .to_owned()
            } else {
                format!(
                    "Its last known settings and the brokers' defaults may be outdated, and Kafka deletes records by them \
                     at once. Check both, and then return to them: {}",
                    restore_command(name, changes)
                )
            };
            findings.push(Finding::new(code, Severity::Routine, text).next(next));
        }
        if self.known_settings == KnownSettings::All {
            let text = "The recorded topics keep their recorded settings. If a retention was raised after the records end, \
                        Kafka deletes by the old value.";
            findings.push(
                Finding::new(FindingCode::MetadataLost, Severity::Loss, text)
                    .next("If in doubt, leave out --trust-settings."),
            );
        }
        findings
    }
}

fn restore_command(topic: &str, changes: &Changes<'_>) -> String {
    let set = changes.iter().filter_map(|(key, before)| Some(format!("{key}={}", (*before)?)));
    let unset = changes.iter().filter(|(_, before)| before.is_none()).map(|(key, _)| (*key).to_owned());
    let mut words = ["kafka-configs.sh", "--bootstrap-server", "HOST:PORT", "--alter"].map(str::to_owned).to_vec();
    words.extend(shell::option("--topic", topic));
    for (option, list) in [("--add-config", set.collect::<Vec<_>>()), ("--delete-config", unset.collect())] {
        if !list.is_empty() {
            words.extend(shell::option(option, list.join(",")));
        }
    }
    shell::join(words)
}

/// Returns the topic key that turns tiering on, and a sign that the cluster uses it.
fn tiering_sign(records: &ReadableRecords, inputs: &MergeInputs<'_>) -> Option<(&'static str, String)> {
    let sign_on_node = inputs.nodes().find_map(|node| {
        let id = node.node_id;
        let is_on = |key: &str| node.property(key).is_some_and(|value| !value.eq_ignore_ascii_case("false"));
        let holds = |topic: &str| node.replicas.iter().any(|replica| replica.topic == topic);
        let has_cache = node.setup.as_ref().is_some_and(|setup| setup.has_remote_index_cache);
        let signs = [
            (CONFLUENT_TIERED, is_on("confluent.tier.feature"), "sets confluent.tier.feature"),
            (CONFLUENT_TIERED, holds("_confluent-tier-state"), "holds _confluent-tier-state"),
            (TIERED, is_on("remote.log.storage.system.enable"), "sets remote.log.storage.system.enable"),
            (TIERED, holds(REMOTE_METADATA_TOPIC), "holds __remote_log_metadata"),
            (TIERED, has_cache, "has a remote-log-index-cache"),
        ];
        let (key, _, sign) = signs.into_iter().find(|(_, is_seen, _)| *is_seen)?;
        Some((key, format!("node {id} {sign}")))
    });
    sign_on_node.or_else(|| {
        let image = &records.image;
        let mut topics = image.topics().map(|(name, _)| name);
        let name = topics.find(|name| image.topic_config(name, TIERED).is_some_and(is_true))?;
        Some((TIERED, format!("topic {name} is tiered")))
    })
}

/// The keys that keep Kafka from deleting or compacting, by topic id.
#[derive(Debug, Default)]
pub(super) struct Suspensions(BTreeMap<Uuid, BTreeSet<&'static str>>);

impl Suspensions {
    /// Returns the overrides of earlier repairs that are still in effect.
    pub(super) fn read_from(image: &MetadataImage) -> Self {
        let mut this = Self::default();
        let lists = image.broker_configs(None).filter(|(key, _)| is_protection_list_key(key));
        for entry in lists.flat_map(|(_, list)| list.split(',')) {
            let (id, letters) = entry.split_once(':').unwrap_or_default();
            let Some((id, name)) = Uuid::parse(id).and_then(|id| Some((id, image.topic_name(id)?))) else {
                continue;
            };
            for (letter, key, value) in OVERRIDES {
                if letters.contains(letter) && image.topic_config(name, key) == Some(value) {
                    this.add(id, key);
                }
            }
        }
        this
    }

    pub(super) fn add(&mut self, topic: Uuid, key: &'static str) {
        self.0.entry(topic).or_default().insert(key);
    }

    pub(super) fn encoded_records(&self) -> Vec<Vec<u8>> {
        let entries = self.0.iter().map(|(id, keys)| {
            let set = OVERRIDES.iter().filter(|(_, key, _)| keys.contains(key));
            format!("{id}:{}", set.map(|(letter, ..)| letter).collect::<String>())
        });
        let entries: Vec<String> = entries.collect();
        let key = |number: i32| if number == 1 { LIST_KEY.to_owned() } else { format!("{LIST_KEY}.{number}") };
        let chunks = entries.chunks(TOPICS_PER_KEY).zip(1..);
        chunks.map(|(chunk, number)| encode::broker_default(&key(number), &chunk.join(","))).collect()
    }
}

pub(super) fn is_protection_list_key(key: &str) -> bool {
    key.starts_with(LIST_KEY)
}

/// Returns whether the metadata log `dir` may come from a repair, which raises the snapshot's epoch by `EPOCH_MARGIN`.
/// Otherwise the log need not be read for a reminder.
pub(crate) fn may_be_repaired(dir: &PartitionFacts) -> bool {
    dir.entries.iter().any(|entry| {
        matches!(PartitionFile::parse(&entry.name), PartitionFile::MetadataSnapshot { epoch, .. } if epoch.0 >= EPOCH_MARGIN)
    })
}

/// Returns the reminder that topics still have the overrides of a repair.
pub(crate) fn retention_reminder(image: &MetadataImage) -> Option<Problem> {
    let Suspensions(topics) = Suspensions::read_from(image);
    let names: BTreeSet<&str> = topics.keys().filter_map(|id| image.topic_name(*id)).collect();
    if names.is_empty() {
        return None;
    }
    let keys: BTreeSet<&str> = topics.values().flatten().copied().collect();
    let list_keys = image.broker_configs(None).map(|(key, _)| key);
    let list_keys: Vec<&str> = list_keys.filter(|key| is_protection_list_key(key)).collect();
    let text = format!(
        "Retention or compaction has been off for {} since a repair of the metadata log: {}. The disks fill until it is on again.",
        counted(names.len(), "topic"),
        listed(&names)
    );
    let next = format!(
        "Find out each topic's real settings first, because Kafka deletes records by the new values at once, and the \
         brokers' defaults may be lost too. A topic whose policy was unknown has cleanup.policy=delete: if it was \
         compacted, set that first. Then set these overrides with kafka-configs.sh: {}. To keep them for good, delete \
         the brokers' dynamic default {} instead.",
        listed(keys),
        list_keys.join(",")
    );
    Some(Problem::warning(FindingCode::RetentionSuspended, text).kind(ProblemKind::Other("retention_off")).next(next))
}
