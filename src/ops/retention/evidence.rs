//! Decides which retention settings of a topic are known. Kafka's default is not evidence of the broker's setting.
//!
//! | The value comes from | It is known if |
//! |---|---|
//! | this broker, asked while it runs | always |
//! | a topic override | another broker, an intact metadata log, ZooKeeper or `--topic-config` gives it |
//! | a dynamic broker config | the topic's overrides are known, and the metadata log is intact |
//! | `server.properties` or Kafka's default | the topic's overrides are known, and that file is current |
//!
//! The file is current if it is this broker's, was read, and has not changed since the broker started.
//!
//! A cleanup raises the log start offset, and Kafka then deletes the remote segments below it too. So any sign of
//! tiered storage protects a topic, unless its settings prove that it is not tiered.

use std::collections::{BTreeMap, BTreeSet};

use super::EffectiveConfig;
use crate::engine::read_topic_id;
use crate::format::remote_log_metadata::REMOTE_METADATA_TOPIC;
use crate::host::topics::{MetadataDamage, has_unknown_key, topics_on_disk};
use crate::host::{Host, TopicSettings};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::{ConfigSource, LogConfigValue, TopicImage};
use crate::plan::retention::{LogFacts, PolicyEvidence, RetainedLog, RetentionEvidence, is_internal};
use crate::present::text::topic_list;
use crate::settings::topic_config::TopicEntry;

const INDEX_CACHE: &str = "remote-log-index-cache";
const CONFLUENT_PREFIX: &str = "confluent.tier.";
const CONFLUENT_FEATURE: &str = "confluent.tier.feature";
const CONFLUENT_STATE_TOPIC: &str = "_confluent-tier-state";
/// The topic setting that turns on Confluent's tiered storage.
pub(crate) const CONFLUENT_TIER_ENABLE: &str = "confluent.tier.enable";

/// How little is known of a topic's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RetentionDoubt {
    /// A retention limit is unknown. Deleting by it counts as data loss.
    LimitUnknown,
    /// The topic may be compacted, or its settings are unusable. No segment of it is deleted.
    PolicyUnknown,
}

/// The topics whose retention is unknown, and the findings that explain it.
#[derive(Debug, Default)]
pub(crate) struct RetentionAssessment {
    pub(crate) uncertain_topics: BTreeMap<String, RetentionDoubt>,
    pub(crate) findings: Vec<Finding>,
}

/// Records in each partition which of its retention settings are known, and marks those that may use tiered storage, so
/// that no cleanup deletes their segments. Returns the topics with unknown settings, and the warnings about them.
pub(crate) fn assess_retention(
    logs: &mut [RetainedLog],
    host: &Host,
    topics: &TopicSettings,
    config: &EffectiveConfig,
) -> RetentionAssessment {
    let tiering_signs = TieringSigns::find(host, config);
    let mut by_topic: BTreeMap<String, Vec<&mut RetainedLog>> = BTreeMap::new();
    for log in logs {
        let topic = log.facts.topic_partition.topic.clone();
        by_topic.entry(topic).or_default().push(log);
    }
    let mut assessment = RetentionAssessment::default();
    let mut missing = MissingInputs::default();
    let mut maybe_tiered = Vec::new();
    for (topic, logs) in &mut by_topic {
        let sources = TopicSources::of(topic, topics, config);
        let Some(first) = logs.first() else { continue };
        let mut evidence = sources.evidence(first, logs.iter().any(|log| looks_compacted(&log.facts)));
        let tiering = tiering_signs.tiering_of(first, config, sources.rules_out_tiering());
        evidence.may_have_remote_data = tiering != Tiering::None;
        for log in logs {
            log.limits.evidence = evidence;
            if has_other_topic_id(host, topics, &log.facts) {
                log.limits.evidence.policy = PolicyEvidence::Unknown;
            }
            // For `Tiering::Apache`, the limits have already taken `tiered` from the topic's settings.
            log.limits.tiered |= matches!(tiering, Tiering::Confluent | Tiering::Suspected);
        }
        if tiering == Tiering::Suspected {
            maybe_tiered.push(topic.as_str());
        }
        if !evidence.are_limits_known() {
            let is_policy_unknown = evidence.policy == PolicyEvidence::Unknown;
            let unsure = if is_policy_unknown { RetentionDoubt::PolicyUnknown } else { RetentionDoubt::LimitUnknown };
            assessment.uncertain_topics.insert(topic.clone(), unsure);
            missing.server_properties |= !config.has_server_properties();
            // If `server.properties` was read, asking for it would not help, so the advice asks for the overrides.
            missing.overrides |= !sources.overrides_known() || config.has_server_properties();
            missing.policy |= is_policy_unknown;
        }
    }
    // A deleted topic has no settings, and retention no longer applies to it.
    let metadata_log = topics.log_inspection.iter().flat_map(|inspected| &inspected.result);
    let deleted: BTreeSet<_> = metadata_log.flat_map(|log| log.replayed.deleted_topics.values()).collect();
    let exists =
        |name: &&String| !deleted.contains(name) || topics.image.iter().any(|image| image.topic(name).is_some());
    let unsure: Vec<_> = assessment.uncertain_topics.keys().filter(exists).map(String::as_str).collect();
    if !unsure.is_empty() {
        let names = topic_list(unsure.iter().copied());
        let text =
            format!("The retention of {names} is unknown, so krescue cannot say which segments Kafka would delete.");
        let finding = Finding::new(FindingCode::RetentionUnknown, Severity::Warning, text);
        let next = if config.has_unknown_edits {
            "server.properties changed after the broker started. Let krescue ask the broker: pass --bootstrap \
             HOST:PORT, and --command-config FILE if it needs a login."
                .to_owned()
        } else {
            missing.advice()
        };
        assessment.findings.push(finding.next(next));
    }
    assessment.findings.extend(tiering_signs.finding(&maybe_tiered));
    assessment
}

/// Checks whether a dir belongs to another topic than the one whose settings have its name. Kafka renames such a dir to
/// `-stray` at startup, so a running broker has none.
pub(crate) fn has_other_topic_id(host: &Host, topics: &TopicSettings, log: &LogFacts) -> bool {
    if !host.broker_state.is_down() {
        return false;
    }
    let topic = topics.image.as_ref().and_then(|image| image.topic(&log.topic_partition.topic));
    let Some(assigned) = topic.and_then(TopicImage::assigned_id) else {
        return false;
    };
    read_topic_id(host.disk(), &log.log_dir.join(&log.dir_name)).is_some_and(|id| id != assigned)
}

/// The inputs that would make the unknown settings known.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct MissingInputs {
    server_properties: bool,
    overrides: bool,
    policy: bool,
}

impl MissingInputs {
    fn advice(&self) -> String {
        let steps = [
            (self.server_properties, "Pass this broker's server.properties with --config FILE."),
            (
                self.overrides,
                "Fetch the topic overrides with --bootstrap HOST:PORT, or pass the output of kafka-configs.sh --describe \
                 --entity-type topics with --topic-config FILE.",
            ),
            (self.policy, "For a topic that was ever compacted, --topic-config must include cleanup.policy."),
        ];
        let steps = steps.iter().filter(|(applies, _)| *applies);
        steps.map(|(_, text)| *text).collect::<Vec<_>>().join(" ")
    }
}

/// The sources that have settings of one topic: a running broker, the metadata log, and the `--topic-config` file.
struct TopicSources<'a> {
    topic: &'a str,
    config: &'a EffectiveConfig,
    metadata_damage: Option<MetadataDamage>,
    in_metadata: bool,
    file_entry: Option<&'a TopicEntry>,
}

impl<'a> TopicSources<'a> {
    fn of(topic: &'a str, topics: &'a TopicSettings, config: &'a EffectiveConfig) -> Self {
        let image = topics.image.as_ref();
        Self {
            topic,
            config,
            metadata_damage: topics.damage,
            in_metadata: image.is_some_and(|image| image.topic(topic).is_some()),
            file_entry: topics.file.as_ref().and_then(|file| file.topics.get(topic)),
        }
    }

    /// Checks whether a running broker, this one or another, has reported the topic's settings.
    fn is_reported(&self) -> bool {
        self.config.reported.contains_key(self.topic)
    }

    fn is_reported_by_this_broker(&self) -> bool {
        self.is_reported() && !self.config.from_other_brokers
    }

    fn in_intact_metadata(&self) -> bool {
        self.in_metadata && self.metadata_damage.is_none()
    }

    /// Checks whether krescue read the overrides from Kafka itself.
    fn is_first_hand(&self) -> bool {
        self.is_reported() || self.in_intact_metadata()
    }

    fn listed_by_kafka_tool(&self) -> bool {
        self.file_entry.is_some_and(|entry| entry.is_from_kafka_tool)
    }

    /// Checks whether all overrides are known. A topic that the file does not list may have any.
    fn overrides_known(&self) -> bool {
        self.is_first_hand() || self.file_entry.is_some_and(|entry| !has_unknown_key(entry))
    }

    fn in_file(&self, key: &str) -> bool {
        self.file_entry.is_some_and(|entry| entry.values.contains_key(key))
    }

    /// Checks whether the settings are complete enough to show that a topic is not tiered. A handwritten line is not.
    fn rules_out_tiering(&self) -> bool {
        let is_complete = self.is_first_hand() || self.listed_by_kafka_tool();
        self.is_reported_by_this_broker() || (is_complete && self.config.has_server_properties())
    }

    /// Checks whether the value of `setting` is known, by the table in the module comment.
    fn is_known<T>(&self, setting: &LogConfigValue<T>) -> bool {
        if self.is_reported_by_this_broker() {
            return true;
        }
        match setting.source {
            ConfigSource::WhatIf => true,
            // The metadata log alone is not enough if the file has `kafka-configs.sh` output without this override,
            // because the override may have been removed since.
            ConfigSource::Topic => {
                self.is_reported()
                    || self.in_file(setting.key)
                    || (self.in_intact_metadata() && !self.listed_by_kafka_tool())
            }
            ConfigSource::AllBrokers if self.is_reported() => true,
            ConfigSource::Broker | ConfigSource::AllBrokers => self.overrides_known() && self.metadata_damage.is_none(),
            ConfigSource::Static | ConfigSource::Default => {
                self.overrides_known() && self.config.has_server_properties()
            }
        }
    }

    /// Checks whether the value depends on a `server.properties` that has changed since the broker started.
    fn may_be_edited<T>(&self, setting: &LogConfigValue<T>) -> bool {
        !self.is_reported_by_this_broker() && self.config.may_be_edited(setting.source)
    }

    /// Returns which of the settings that decide the retention of `log` are known.
    fn evidence(&self, log: &RetainedLog, looks_compacted: bool) -> RetentionEvidence {
        let no_limits_apply = !log.limits.deletes();
        let is_unlimited = log.limits.retention_bytes < 0 && !self.may_be_edited(log.size_setting());
        RetentionEvidence {
            time_known: no_limits_apply || self.is_known(log.time_setting()),
            size_known: no_limits_apply || is_unlimited || self.is_known(log.size_setting()),
            policy: self.policy(log, looks_compacted),
            compaction_lag_known: self.is_known(&log.config.min_compaction_lag_ms),
            cleaner_died: log.limits.evidence.cleaner_died,
            from_other_brokers: self.is_reported() && self.config.from_other_brokers,
            ..RetentionEvidence::COMPLETE
        }
    }

    /// Decides how well `cleanup.policy` is known. It is unknown if a setting is invalid, may be misspelled or was lost
    /// with the metadata log, or if the topic looks compacted and no source confirms its policy. If the policy is only
    /// assumed and nothing hints at compaction, the result is `NeverCompacted`.
    fn policy(&self, log: &RetainedLog, looks_compacted: bool) -> PolicyEvidence {
        let has_invalid_value = self.config.for_topic(self.topic).1.is_some();
        let may_have_typo = self.file_entry.is_some() && !self.overrides_known();
        let lost_with_metadata =
            self.metadata_damage == Some(MetadataDamage::PartLost) && !self.in_metadata && !self.overrides_known();
        let contradicted = looks_compacted && !self.is_first_hand() && !self.in_file("cleanup.policy");
        if has_invalid_value || may_have_typo || lost_with_metadata || contradicted {
            PolicyEvidence::Unknown
        } else if self.is_known(&log.config.cleanup_policy) {
            PolicyEvidence::Known
        } else if looks_compacted || self.may_be_edited(&log.config.cleanup_policy) {
            PolicyEvidence::Unknown
        } else {
            PolicyEvidence::NeverCompacted
        }
    }
}

/// Checks whether a log is internal, or one that the cleaner has worked on.
fn looks_compacted(log: &LogFacts) -> bool {
    log.topic_partition.topic.starts_with("__") || log.cleaner_offset.is_some()
}

/// Whether a topic uses tiered storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Tiering {
    None,
    /// The topic has `remote.storage.enable=true`.
    Apache,
    /// The topic has a `confluent.tier.*` setting.
    Confluent,
    /// The broker uses tiered storage, and the topic's settings do not rule it out.
    Suspected,
}

/// The signs of tiered storage on a broker, each as a phrase for a message.
#[derive(Debug)]
struct TieringSigns {
    apache: Option<String>,
    confluent: Option<String>,
}

impl TieringSigns {
    fn find(host: &Host, config: &EffectiveConfig) -> Self {
        let on_disk = topics_on_disk(&host.log_dirs);
        let topic_sign = |name: &str| on_disk.contains(name).then(|| format!("a log dir holds {name}"));
        let mut caches = host.log_dirs.iter().map(|dir| dir.join(INDEX_CACHE));
        let cache = caches.find(|path| path.symlink_metadata().is_ok());
        let enabled = config.broker_rules().remote_storage;
        let apache = enabled
            .then(|| "remote.log.storage.system.enable is true".to_owned())
            .or_else(|| cache.map(|path| format!("{} exists", path.display())))
            .or_else(|| topic_sign(REMOTE_METADATA_TOPIC));
        let settings = config.broker_settings_with_prefix(CONFLUENT_PREFIX);
        let is_feature_off = settings.get(CONFLUENT_FEATURE).is_some_and(|value| is_false(value));
        let enabling_setting = settings.iter().find(|(_, value)| !is_feature_off && !is_false(value));
        let confluent = enabling_setting
            .map(|(key, _)| format!("the broker sets {}", key.escape_debug()))
            .or_else(|| topic_sign(CONFLUENT_STATE_TOPIC));
        Self { apache, confluent }
    }

    /// Decides whether the topic of `log` is tiered. `settings_complete` is true if all its overrides and the broker's
    /// own settings were read.
    fn tiering_of(&self, log: &RetainedLog, config: &EffectiveConfig, settings_complete: bool) -> Tiering {
        let topic = &log.facts.topic_partition.topic;
        let confluent = config.topic_settings_with_prefix(topic, CONFLUENT_PREFIX);
        let enable = log.config.remote_storage_enable;
        // Apache Kafka does not tier compacted topics. Confluent does, and it can enable tiering as a broker default.
        let may_be_apache = self.apache.is_some()
            && !settings_complete
            && enable.source != ConfigSource::Topic
            && !log.limits.policy.compacts();
        let may_be_confluent = self.confluent.is_some() && !confluent.contains_key(CONFLUENT_TIER_ENABLE);
        if is_internal(topic) {
            Tiering::None
        } else if enable.value {
            Tiering::Apache
        } else if confluent.values().any(|value| !is_false(value)) {
            Tiering::Confluent
        } else if may_be_apache || may_be_confluent {
            Tiering::Suspected
        } else {
            Tiering::None
        }
    }

    /// Returns the finding that explains why `suspected` topics are protected.
    fn finding(&self, suspected: &[&str]) -> Option<Finding> {
        if suspected.is_empty() {
            return None;
        }
        let (sign, next) = match (&self.confluent, &self.apache) {
            (Some(sign), _) => (
                sign,
                "If a topic is not tiered, add the line TOPIC confluent.tier.enable=false to --topic-config FILE.",
            ),
            (None, sign) => (
                sign.as_ref()?,
                "Pass --config FILE, and --bootstrap HOST:PORT if this broker has no metadata log. Or add the line \
                 TOPIC remote.storage.enable=false to --topic-config FILE.",
            ),
        };
        let text = format!(
            "topic {} may use tiered storage, because {sign}. krescue deletes no segments of such topics.",
            topic_list(suspected.iter().copied())
        );
        Some(Finding::new(FindingCode::TieredStorage, Severity::Warning, text).next(next))
    }
}

fn is_false(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("false")
}
