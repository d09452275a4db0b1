//! Signs that a topic keeps segments in tiered storage.
//!
//! A cleanup raises the log start offset, and Kafka then deletes the remote segments below it too. So any sign protects a
//! topic, unless its settings prove that it is not tiered.

use super::EffectiveConfig;
use crate::cluster::ConfigSource;
use crate::format::remote_log_metadata::REMOTE_METADATA_TOPIC;
use crate::host::Host;
use crate::host::topic_file::topics_on_disk;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::retention::{RetainedLog, is_internal};
use crate::present::text::topic_list;

const INDEX_CACHE: &str = "remote-log-index-cache";
const CONFLUENT_PREFIX: &str = "confluent.tier.";
const CONFLUENT_FEATURE: &str = "confluent.tier.feature";
const CONFLUENT_STATE_TOPIC: &str = "_confluent-tier-state";
/// The topic setting that turns on Confluent's tiered storage.
pub(crate) const CONFLUENT_TIER_ENABLE: &str = "confluent.tier.enable";

/// Whether a topic uses tiered storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tiering {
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
pub(crate) struct TieringSigns {
    apache: Option<String>,
    confluent: Option<String>,
}

impl TieringSigns {
    pub(crate) fn find(host: &Host, config: &EffectiveConfig) -> Self {
        let on_disk = topics_on_disk(&host.log_dirs);
        let topic = |name: &str| {
            let is_here = on_disk.contains(name);
            is_here.then(|| format!("a log dir holds {name}"))
        };
        let mut caches = host.log_dirs.iter().map(|dir| dir.join(INDEX_CACHE));
        let cache = caches.find(|path| path.symlink_metadata().is_ok());
        let enabled = config.broker_rules().remote_storage;
        let apache = enabled
            .then(|| "remote.log.storage.system.enable is true".to_owned())
            .or_else(|| cache.map(|path| format!("{} exists", path.display())))
            .or_else(|| topic(REMOTE_METADATA_TOPIC));
        let settings = config.broker_settings_with_prefix(CONFLUENT_PREFIX);
        let is_off = settings.get(CONFLUENT_FEATURE).is_some_and(|value| is_false(value));
        let set = settings.iter().find(|(_, value)| !is_off && !is_false(value));
        let confluent = set
            .map(|(key, _)| format!("the broker sets {}", key.escape_debug()))
            .or_else(|| topic(CONFLUENT_STATE_TOPIC));
        Self { apache, confluent }
    }

    /// Decides whether the topic of `log` is tiered. `settings_complete` is true if all its overrides and the broker's own
    /// settings were read.
    pub(crate) fn of_topic(&self, log: &RetainedLog, config: &EffectiveConfig, settings_complete: bool) -> Tiering {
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
    pub(crate) fn finding(&self, suspected: &[&str]) -> Option<Finding> {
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
