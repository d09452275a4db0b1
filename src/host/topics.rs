//! Collects the topic settings that recovery depends on, and reports the lines of a `--topic-config` file that have no
//! effect. Each problem becomes a *finding*, a note in the command's report.
//!
//! The sources are, in this order: the `--topic-config` file, the broker's copy of the metadata log or else ZooKeeper,
//! and the broker's defaults. Replaying ("folding") the metadata log gives the *image*, the cluster metadata.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::identity::read_meta;
use super::zookeeper::ZooKeeperReading;
use super::{BrokerCandidate, BrokerIdentity, find_candidates, only_candidate};
use crate::context::{Context, OpError};
use crate::disk::{CachedStorage, LogDirListing, RealStorage};
use crate::engine::{InspectedMetadataDir, TieredTopics, TopicConfigs, inspect_metadata_dir, read_node_files};
use crate::format::file_name::PartitionFile;
use crate::format::meta_properties::MetaPropertiesVersion;
use crate::format::metadata_record::Voter;
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::{
    ConfigKey, ConfigLevels, FoldAnomaly, FoldedMetadata, LogConfig, MetadataImage, NodeMetadata, ReportedConfig,
    VotersSource, feature_levels,
};
use crate::plan::RecoveryConfig;
use crate::present::text::{date_time, plural, topic_list};
use crate::settings::topic_config::{TopicConfigFile, TopicEntry};
use crate::settings::{Overrides, Settings, apply_topic_overrides};
use crate::terms::CommandLine;

/// How many unusable metadata records are reported one by one.
const MAX_FINDINGS: usize = 5;
const OTHER_SOURCES_ADVICE: &str = "Name a running broker with --bootstrap HOST:PORT. Or save the output of kafka-configs.sh --describe \
     or kafka-topics.sh --describe, and pass it with --topic-config FILE.";
const PASS_FILE_ADVICE: &str = "Pass the topic settings with --topic-config FILE.";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MetadataDamage {
    /// Single records could not be used.
    RecordsSkipped,
    /// A part of the log is missing or unreadable.
    PartLost,
}

impl MetadataDamage {
    fn find_in(folded: &FoldedMetadata) -> Option<Self> {
        let is_gap = |finding: &FoldAnomaly| matches!(finding, FoldAnomaly::Gap { .. });
        // An older snapshot and the log replace a damaged snapshot. If they cannot, there is a gap.
        let breaks_off = folded.damaged_files.iter().any(|(file, _)| PartitionFile::parse(file).is_log());
        if breaks_off || folded.anomalies.iter().any(is_gap) {
            return Some(Self::PartLost);
        }
        (!folded.anomalies.is_empty()).then_some(Self::RecordsSkipped)
    }
}

/// The settings of the topics, and the cluster metadata that they came from.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct TopicSettings {
    /// The settings by topic. Other topics use `default`.
    by_topic: BTreeMap<String, RecoveryConfig>,
    default: RecoveryConfig,
    /// The overrides in the `--topic-config` file, by topic.
    pub file_overrides: BTreeMap<String, Overrides>,
    /// The same file with its line numbers.
    pub(crate) file: Option<Arc<TopicConfigFile>>,
    /// The cluster metadata from this host's metadata log or from ZooKeeper, if it was read.
    pub image: Option<Arc<MetadataImage>>,
    /// The check of the metadata log for damage, from the same pass that read `image`.
    pub(crate) log_inspection: Option<InspectedMetadataDir>,
    /// Why the image may lack settings.
    pub(crate) damage: Option<MetadataDamage>,
    /// Whether `image` is from the controllers or a backup, because the metadata log is incomplete.
    pub(super) is_substitute: bool,
    /// The node's quorum state and format-time features. `None` without a metadata log.
    pub node: Option<NodeMetadata>,
    /// The voters of a dynamic quorum. It is empty for a static one, and if the metadata log was not read.
    pub(crate) voters: Vec<Voter>,
    /// Whether the broker is in ZooKeeper mode, and so keeps no metadata on disk.
    pub is_zookeeper: bool,
    /// What ZooKeeper answered, if it was asked.
    pub(crate) zookeeper: Option<ZooKeeperReading>,
    /// The level of the feature `metadata.version`.
    pub metadata_version: Option<i16>,
    /// The problems that were found while reading the settings.
    pub findings: Vec<Finding>,
    /// Those of `findings` about topics in the `--topic-config` file that this host does not have.
    pub(crate) absent_topic_findings: Vec<Finding>,
    /// Where the settings came from, as text for people. Empty if they were not read.
    pub source: String,
}

impl TopicSettings {
    pub(crate) fn config_lookup(&self) -> TopicConfigs {
        let this = self.clone();
        Arc::new(move |topic| this.by_topic.get(topic).copied().unwrap_or(this.default))
    }

    /// Returns a lookup of whether a topic has `remote.storage.enable`, for the engine. It gives `None` if unknown.
    pub(super) fn tiered_lookup(&self) -> TieredTopics {
        const KEY: &str = "remote.storage.enable";
        let file_overrides = self.file_overrides.clone();
        let image = self.image.clone();
        let is_complete = self.damage.is_none();
        Arc::new(move |topic| {
            let image = image.as_ref().filter(|image| image.topic(topic).is_some());
            let mut in_metadata = image.iter().flat_map(|image| image.topic_configs(topic));
            let in_metadata = in_metadata.find(|(key, _)| *key == KEY).map(|(_, value)| value);
            let in_file = file_overrides.get(topic).and_then(|configs| configs.get(KEY));
            let is_known = is_complete && image.is_some();
            match in_file.map(String::as_str).or(in_metadata) {
                Some(value) => Some(value.trim().eq_ignore_ascii_case("true")),
                None => is_known.then_some(false),
            }
        })
    }

    /// Returns these settings with the `image` from another `source`. The `--topic-config` file keeps its precedence.
    pub(crate) fn with_substitute_image(
        &self,
        image: MetadataImage,
        source: String,
        damage: Option<MetadataDamage>,
    ) -> Self {
        let mut replaced = Self { damage, is_substitute: true, source, ..self.clone() };
        // These notes are about the metadata log that is no longer used.
        if self.file.is_none() {
            replaced.findings.retain(|finding| finding.code != FindingCode::TopicConfigUnknown);
        }
        replaced.add_image(Arc::new(image));
        for (topic, overrides) in &self.file_overrides {
            replaced.set_overrides(topic, overrides);
        }
        replaced
    }

    /// Uses `image` as the cluster metadata, and adds the overrides of its topics.
    fn add_image(&mut self, image: Arc<MetadataImage>) {
        for (topic, _) in image.topics() {
            let overrides = image.topic_configs(topic).map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
            self.set_overrides(topic, &overrides);
        }
        self.image = Some(image);
    }

    /// Adds the cluster metadata from ZooKeeper, if it has this broker's cluster.
    fn add_zookeeper(&mut self, reading: ZooKeeperReading) {
        if let Ok(cluster) = reading.cluster() {
            let at = cluster.image.timestamp.rfc3339();
            self.source = format!("ZooKeeper at {}, read at {at}", reading.connect_string);
            self.add_image(Arc::clone(&cluster.image));
            if let Some((path, cause)) = cluster.unusable_znodes.first() {
                self.damage = Some(MetadataDamage::PartLost);
                let count = counted(cluster.unusable_znodes.len(), "znode");
                let text = format!(
                    "krescue cannot use {count} of ZooKeeper, such as {path}: {cause}. Some settings are unknown."
                );
                self.findings.push(unknown_finding(text).next(OTHER_SOURCES_ADVICE));
            }
        }
        self.zookeeper = Some(reading);
    }

    /// Sets a topic to the broker's defaults plus `overrides`. An invalid value is reported and changes nothing.
    fn set_overrides(&mut self, topic: &str, overrides: &Overrides) {
        let pairs = overrides.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        match apply_topic_overrides(self.default, pairs) {
            Ok(config) => {
                self.by_topic.insert(topic.to_owned(), config);
            }
            Err((key, cause)) => {
                let text = format!("topic {topic}: {key}: {cause}. The broker's default was used instead.");
                self.findings.push(unknown_finding(text).next("Pass the topic's settings with --topic-config FILE."));
            }
        }
    }
}

/// Collects the topic settings. The metadata log is read only if `may_read` is set.
pub(crate) fn topic_settings(
    settings: &Settings,
    candidate: &BrokerCandidate,
    log_dirs: &[PathBuf],
    may_read: bool,
) -> Result<TopicSettings, OpError> {
    let last_source = if may_read { LastSource::MetadataLog } else { LastSource::Configuration };
    collect(settings, candidate, log_dirs, last_source)
}

/// Collects the topic settings with the cluster metadata: from the metadata log, or from ZooKeeper in that mode.
pub(crate) fn cluster_topic_settings(
    settings: &Settings,
    candidate: &BrokerCandidate,
    log_dirs: &[PathBuf],
) -> Result<TopicSettings, OpError> {
    collect(settings, candidate, log_dirs, LastSource::ZooKeeper)
}

/// The farthest source that is read. Each includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LastSource {
    Configuration,
    MetadataLog,
    ZooKeeper,
}

/// Reads the sources up to `last_source`. The `--topic-config` file is applied last, so its topics replace those of the
/// metadata. Only an invalid file is an error.
fn collect(
    settings: &Settings,
    candidate: &BrokerCandidate,
    log_dirs: &[PathBuf],
    last_source: LastSource,
) -> Result<TopicSettings, OpError> {
    let may_read = last_source >= LastSource::MetadataLog;
    let mut topics = TopicSettings { default: candidate.broker.log_defaults, ..TopicSettings::default() };
    let dir = candidate.metadata_log_among(log_dirs);
    topics.is_zookeeper = dir.is_none() && is_zookeeper(candidate, log_dirs);
    // The cache saves a second read of the first snapshot, which is also the bootstrap metadata.
    let disk = CachedStorage::with_cache();
    let folded = if may_read && let Some(dir) = &dir { read_image(&disk, dir, &mut topics) } else { None };
    topics.node = dir.as_ref().map(|dir| node_metadata(&disk, candidate, dir, log_dirs, folded.as_ref()));
    topics.voters = folded.as_ref().and_then(|folded| folded.voters.clone()).unwrap_or_default();
    if let Some((image, dir)) = folded.map(|folded| folded.image).zip(dir) {
        topics.metadata_version = image.feature_level("metadata.version");
        topics.source = format!(
            "{} as of offset {} ({} UTC); the latest records may be uncommitted",
            dir.display(),
            image.next_offset,
            date_time(image.timestamp, &jiff::tz::TimeZone::UTC)
        );
        topics.add_image(Arc::new(image));
    }
    if topics.is_zookeeper && last_source == LastSource::ZooKeeper {
        let cluster_id = BrokerIdentity::read(log_dirs).cluster_id;
        if let Some(reading) = ZooKeeperReading::query(&candidate.broker, cluster_id.as_deref()) {
            topics.add_zookeeper(reading);
        }
    }
    let config = candidate.broker.path.as_deref();
    topics.findings.extend(config.and_then(super::encoding::encoding_warning));
    if let Some(file) = &settings.topic_config_file {
        topics.source = file.value.display().to_string();
        let file = TopicConfigFile::read(&file.value)?;
        topics.absent_topic_findings = absent_topics(&file, log_dirs);
        topics.findings.extend_from_slice(&topics.absent_topic_findings);
        topics.findings.extend(ineffective_lines(&file));
        topics.file_overrides = file.overrides();
        topics.file = Some(Arc::new(file));
        for (topic, overrides) in &topics.file_overrides.clone() {
            topics.set_overrides(topic, overrides);
        }
    } else if topics.image.is_none() && may_read {
        "the broker's defaults".clone_into(&mut topics.source);
        let finding = if topics.is_zookeeper {
            zookeeper_mode_finding(topics.zookeeper.as_ref())
        } else {
            let text = "No metadata log was found, so krescue assumes no topic overrides. If there are \
                        any, rebuilt indexes may differ in size from Kafka's, which is harmless.";
            unknown_finding(text.to_owned()).next(PASS_FILE_ADVICE)
        };
        topics.findings.push(finding);
    }
    Ok(topics)
}

/// Explains how to get the topic settings of a broker in ZooKeeper mode.
fn zookeeper_mode_finding(reading: Option<&ZooKeeperReading>) -> Finding {
    let why = reading.and_then(|reading| reading.cluster().err());
    let text = format!(
        "This broker is in ZooKeeper mode, so its topic settings are not on disk. {}. The broker's defaults are used instead.",
        why.as_deref().unwrap_or("ZooKeeper was not read")
    );
    unknown_finding(text).next(OTHER_SOURCES_ADVICE)
}

/// Checks whether log dirs without a metadata log belong to a broker in ZooKeeper mode.
fn is_zookeeper(candidate: &BrokerCandidate, log_dirs: &[PathBuf]) -> bool {
    let connect = candidate.broker.properties.get("zookeeper.connect");
    let has_role = candidate.broker.process_roles.as_deref().is_some_and(|roles| !roles.is_empty());
    let has_zookeeper_meta =
        |dir: &PathBuf| read_meta(dir).is_some_and(|meta| meta.version == MetaPropertiesVersion::V0);
    !has_role && (connect.is_some() || log_dirs.iter().any(has_zookeeper_meta))
}

/// Combines the metadata log in `dir`, the files next to it and the configuration.
fn node_metadata(
    disk: &CachedStorage,
    candidate: &BrokerCandidate,
    dir: &Path,
    log_dirs: &[PathBuf],
    folded: Option<&FoldedMetadata>,
) -> NodeMetadata {
    let files = read_node_files(disk, dir, log_dirs);
    let recorded = folded.and_then(|folded| folded.voters.as_ref());
    let by_records = recorded.map(|voters| (voters.iter().map(|voter| voter.id).collect(), VotersSource::Records));
    let state = files.quorum.as_ref().and_then(|state| state.as_ref().ok());
    let by_state = state
        .filter(|state| !state.current_voters.is_empty())
        .map(|state| (state.current_voters.clone(), VotersSource::QuorumState));
    let by_config = || {
        let text = candidate.broker.properties.get("controller.quorum.voters")?;
        let ids = text.split(',').map(|voter| voter.trim().split_once('@')?.0.parse().ok());
        Some((ids.collect::<Option<Vec<i32>>>()?, VotersSource::Config))
    };
    NodeMetadata {
        as_of: folded.map(|folded| (folded.image.next_offset, folded.image.timestamp)),
        features: folded.map_or_else(BTreeMap::new, |folded| feature_levels(&folded.image)),
        voters: by_records.or(by_state).or_else(by_config),
        quorum_state: files.quorum,
        bootstrap: files.bootstrap,
    }
}

/// Replays the metadata log, and adds its problems to `topics`.
fn read_image(disk: &CachedStorage, dir: &Path, topics: &mut TopicSettings) -> Option<FoldedMetadata> {
    let (inspected, folded) = inspect_metadata_dir(disk, dir);
    topics.log_inspection = Some(inspected);
    let findings = &mut topics.findings;
    let finding = |text: String| unknown_finding(text).next(PASS_FILE_ADVICE);
    let folded = match folded {
        Ok(folded) => folded?,
        Err(error) => {
            findings.push(finding(error.message()));
            topics.damage = Some(MetadataDamage::PartLost);
            return None;
        }
    };
    for (file, error) in &folded.damaged_files {
        let file = dir.join(file);
        let text = format!("{}: {error}. Topic settings changed after this point are unknown.", file.display());
        findings.push(finding(text));
    }
    for unusable in folded.anomalies.iter().take(MAX_FINDINGS) {
        findings.push(finding(format!("{}: {unusable}", dir.display())));
    }
    let more = folded.anomalies.len().saturating_sub(MAX_FINDINGS) as u64 + folded.anomalies_left_out;
    if more > 0 {
        findings.push(finding(format!("{}: {more} more records could not be used", dir.display())));
    }
    topics.damage = MetadataDamage::find_in(&folded);
    Some(folded)
}

/// The settings in effect according to a running broker, by topic and then by key.
pub(crate) type ReportedSettings = BTreeMap<String, BTreeMap<String, ReportedConfig>>;

/// Returns the problems of the `--topic-config` file, for a command whose report has no place for them.
pub(crate) fn topic_config_problems(context: &Context) -> Vec<Finding> {
    let Some(path) = &context.settings.topic_config_file else {
        return Vec::new();
    };
    let file = match TopicConfigFile::read(&path.value) {
        Ok(file) => file,
        Err(error) => {
            let finding = unused_finding(Severity::Warning, error.to_string());
            return vec![finding.next("Correct the file, or leave --topic-config out.")];
        }
    };
    let candidate = find_candidates(context).and_then(only_candidate);
    let log_dirs = candidate.map(|candidate| candidate.broker.log_dirs.value);
    [absent_topics(&file, &log_dirs.unwrap_or_default()), ineffective_lines(&file)].concat()
}

/// Returns a finding for every line of `file` that has no effect on any host.
fn ineffective_lines(file: &TopicConfigFile) -> Vec<Finding> {
    let path = file.path.display();
    if file.topics.is_empty() {
        let text = format!("--topic-config {path} contains no topic settings");
        return vec![
            unused_finding(Severity::Warning, text)
                .next("Save them with: kafka-configs.sh --bootstrap-server HOST:PORT --describe --entity-type topics"),
        ];
    }
    let mut findings = Vec::new();
    for (topic, entry) in &file.topics {
        findings.extend(bad_settings(file, topic, entry));
    }
    findings.extend(file.replaced_values.iter().map(|replaced| {
        let key = replaced.key.escape_debug();
        let place = line_place(file, replaced.line);
        let text = format!("{place}: {key} is not used, because line {} sets it again", replaced.replacing_line);
        unused_finding(Severity::Warning, text).next("Remove one of the two values.")
    }));
    if let Some(first) = file.broker_default_lines.first() {
        let count = plural(file.broker_default_lines.len() as u64, "line", "lines");
        let text = format!(
            "--topic-config {path}: skipped {count} with defaults of the broker that answered (the first is line {first}). \
             This broker's defaults come from its own server.properties"
        );
        findings.push(unused_finding(Severity::Routine, text));
    }
    if let Some(first) = file.noise_lines.first() {
        let count = plural(file.noise_lines.len() as u64, "line", "lines");
        let text = format!("--topic-config {path}: skipped {count} without topic settings (the first is line {first})");
        findings.push(unused_finding(Severity::Routine, text));
    }
    findings
}

/// Returns a finding for every value of `file` that the running cluster contradicts. The cluster's value is used.
pub(crate) fn overruled_value_findings(file: &TopicConfigFile, reported: &ReportedSettings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (topic, entry) in &file.topics {
        for (key, in_file) in &entry.values {
            let in_effect = reported.get(topic).and_then(|values| values.get(key));
            if let Some(in_effect) = in_effect.filter(|reported| reported.value != in_file.value) {
                let text = format!(
                    "{}: {key} of {topic} is not used, because the value in effect is {} ({})",
                    line_place(file, in_file.line),
                    in_effect.value.escape_debug(),
                    in_effect.source
                );
                findings.push(unused_finding(Severity::Warning, text).next("Update or remove the line."));
            }
        }
    }
    findings
}

/// Checks whether an entry has a key that topics do not have. Such a key may be a misspelled retention setting.
pub(crate) fn has_unknown_key(entry: &TopicEntry) -> bool {
    entry.values.keys().any(|key| ConfigKey::why_not_a_topic_key(key).is_some())
}

pub(crate) fn topics_on_disk(log_dirs: &[PathBuf]) -> BTreeSet<String> {
    let mut topics = BTreeSet::new();
    // The commands report a log dir that cannot be listed.
    for listing in log_dirs.iter().filter_map(|dir| LogDirListing::read(&RealStorage, dir).ok()) {
        topics.extend(listing.sub_dirs().filter_map(|dir| Some(dir.parsed.partition()?.topic.clone())));
    }
    topics
}

/// Returns the findings about the topics of `file` that have no directory in `log_dirs`.
fn absent_topics(file: &TopicConfigFile, log_dirs: &[PathBuf]) -> Vec<Finding> {
    let on_disk = topics_on_disk(log_dirs);
    let mut findings = Vec::new();
    let mut on_other_brokers = Vec::new();
    for (topic, entry) in &file.topics {
        if on_disk.contains(topic) {
            continue;
        }
        // Output of `kafka-configs.sh` or `kafka-topics.sh` has no typos, so the topic is on other brokers.
        if entry.is_from_kafka_tool {
            on_other_brokers.push(topic.as_str());
            continue;
        }
        let place = line_place(file, entry.first_line);
        let text = format!("{place} is not used: no log dir holds a topic named {topic}");
        let next = match topic.rsplit_once('-') {
            Some((name, number)) if on_disk.contains(name) && number.parse::<u32>().is_ok() => {
                format!("Settings apply to topics, not partitions: write {name}.")
            }
            _ => format!("Check the spelling. {} lists the topics.", CommandLine::segments()),
        };
        findings.push(unused_finding(Severity::Warning, text).next(next));
    }
    if !on_other_brokers.is_empty() {
        // Kafka's tools list the whole cluster, so this is normal unless no topic matches at all.
        let severity = if on_other_brokers.len() == file.topics.len() { Severity::Warning } else { Severity::Routine };
        let text = format!(
            "--topic-config {}: the settings of {} are not used, because no log dir holds them",
            file.path.display(),
            topic_list(on_other_brokers)
        );
        findings.push(unused_finding(severity, text));
    }
    findings
}

/// Returns a finding for each unknown key and each invalid value of an entry.
fn bad_settings(file: &TopicConfigFile, topic: &str, entry: &TopicEntry) -> Vec<Finding> {
    let invalid_value = |key: &str, value: &str| {
        let named = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let levels = ConfigLevels { operator_overrides: Some(&named), ..ConfigLevels::default() };
        let error = LogConfig::resolve(topic, &levels).err();
        error.map(|_| format!("Kafka does not accept {value:?} for {key}"))
    };
    let findings = entry.values.iter().filter_map(|(key, setting)| {
        let cause = ConfigKey::why_not_a_topic_key(key).or_else(|| invalid_value(key, &setting.value))?;
        let text = format!("{}: topic {topic}: {cause}", line_place(file, setting.line));
        let finding = Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text);
        Some(finding.next("Correct or remove the setting."))
    });
    findings.collect()
}

/// Names a line of the file. The flag comes first, so that a path is never capitalized as the start of a sentence.
fn line_place(file: &TopicConfigFile, line: usize) -> String {
    format!("--topic-config {} line {line}", file.path.display())
}

/// Returns a finding about a part of the `--topic-config` file that has no effect.
fn unused_finding(severity: Severity, text: String) -> Finding {
    Finding::new(FindingCode::TopicConfigUnused, severity, text)
}

/// Returns a finding about topic settings that krescue could not determine.
fn unknown_finding(text: String) -> Finding {
    Finding::new(FindingCode::TopicConfigUnknown, Severity::Routine, text)
}
