//! Reports the lines of a `--topic-config` file that have no effect.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::{find_candidates, only_candidate};
use crate::cluster::{ConfigKey, ConfigLevels, ConfigPhase, LogConfig, ReportedConfig};
use crate::context::Context;
use crate::disk::{LogDirListing, RealStorage};
use crate::format::file_name::DirName;
use crate::log::{Finding, FindingCode, Severity};
use crate::present::text::plural;
use crate::settings::topic_config::{TopicConfigFile, TopicEntry};
use crate::terms::CommandLine;

/// The settings in effect according to a running broker, by topic and then by key.
pub(crate) type ReportedSettings = BTreeMap<String, BTreeMap<String, ReportedConfig>>;

/// Returns the problems of the `--topic-config` file, for a command whose report has no place for them.
pub(crate) fn topic_config_problems(context: &Context) -> Vec<Finding> {
    let Some(path) = &context.settings.topic_config else {
        return Vec::new();
    };
    let file = match TopicConfigFile::read(&path.value) {
        Ok(file) => file,
        Err(error) => {
            let finding = unused(Severity::Warning, error.to_string());
            return vec![finding.next("Correct the file, or leave --topic-config out.")];
        }
    };
    let candidate = find_candidates(context).and_then(only_candidate);
    let log_dirs = candidate.map(|candidate| candidate.broker.log_dirs.value);
    [absent_topics(&file, &log_dirs.unwrap_or_default()), check_lines(&file)].concat()
}

/// Returns a finding for every line of `file` that has no effect on any host.
pub(super) fn check_lines(file: &TopicConfigFile) -> Vec<Finding> {
    let path = file.path.display();
    if file.topics.is_empty() {
        let text = format!("--topic-config {path} contains no topic settings");
        return vec![
            unused(Severity::Warning, text)
                .next("Save them with: kafka-configs.sh --bootstrap-server HOST:PORT --describe --entity-type topics"),
        ];
    }
    let mut findings = Vec::new();
    for (topic, entry) in &file.topics {
        findings.extend(bad_settings(file, topic, entry));
    }
    findings.extend(file.replaced.iter().map(|replaced| {
        let key = replaced.key.escape_debug();
        let by = replaced.by_line;
        let place = place(file, replaced.line);
        let text = format!("{place}: {key} is not used, because line {by} sets it again");
        unused(Severity::Warning, text).next("Remove one of the two values.")
    }));
    if let Some(first) = file.broker_default_lines.first() {
        let count = plural(file.broker_default_lines.len() as u64, "line", "lines");
        let text = format!(
            "--topic-config {path}: skipped {count} with defaults of the broker that answered (the first is line {first}). \
             This broker's defaults come from its own server.properties"
        );
        findings.push(unused(Severity::Routine, text));
    }
    if let Some(first) = file.other_lines.first() {
        let count = plural(file.other_lines.len() as u64, "line", "lines");
        let text = format!("--topic-config {path}: skipped {count} without topic settings (the first is line {first})");
        findings.push(unused(Severity::Routine, text));
    }
    findings
}

/// Returns a finding for every value of `file` that the running cluster contradicts. The cluster's value is used.
pub(crate) fn overruled(file: &TopicConfigFile, live: &ReportedSettings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (topic, entry) in &file.topics {
        for (key, set) in &entry.values {
            let in_effect = live.get(topic).and_then(|values| values.get(key));
            if let Some(in_effect) = in_effect.filter(|live| live.value != set.value) {
                let text = format!(
                    "{}: {key} of {topic} is not used, because the value in effect is {} ({})",
                    place(file, set.line),
                    in_effect.value.escape_debug(),
                    in_effect.source
                );
                findings.push(unused(Severity::Warning, text).next("Update or remove the line."));
            }
        }
    }
    findings
}

/// Checks whether an entry has a key that topics do not have. Such a key may be a misspelled retention setting.
pub(crate) fn has_unknown_key(entry: &TopicEntry) -> bool {
    let mut keys = entry.values.keys();
    keys.any(|key| ConfigKey::why_not_a_topic_key(key).is_some())
}

/// Returns the topics that have a directory in `log_dirs`.
pub(crate) fn topics_on_disk(log_dirs: &[PathBuf]) -> BTreeSet<String> {
    let mut topics = BTreeSet::new();
    for dir in log_dirs {
        // The commands report a log dir that cannot be listed.
        let Ok(listing) = LogDirListing::read(&RealStorage, dir) else {
            continue;
        };
        topics.extend(listing.sub_dirs().filter_map(|dir| match dir.parsed {
            DirName::Normal(partition)
            | DirName::Future(partition)
            | DirName::Delete(partition)
            | DirName::Stray(partition) => Some(partition.topic),
            _ => None,
        }));
    }
    topics
}

/// Returns the findings about the topics of `file` that have no directory in `log_dirs`.
pub(super) fn absent_topics(file: &TopicConfigFile, log_dirs: &[PathBuf]) -> Vec<Finding> {
    let on_disk = topics_on_disk(log_dirs);
    let mut findings = Vec::new();
    let mut on_other_brokers = Vec::new();
    for (topic, entry) in &file.topics {
        if on_disk.contains(topic) {
            continue;
        }
        if entry.from_kafka_tool {
            on_other_brokers.push(topic.as_str());
            continue;
        }
        let place = place(file, entry.line);
        let text = format!("{place} is not used: no log dir holds a topic named {topic}");
        let next = match topic.rsplit_once('-') {
            Some((name, number)) if on_disk.contains(name) && number.parse::<u32>().is_ok() => {
                format!("Settings apply to topics, not partitions: write {name}.")
            }
            _ => format!("Check the spelling. {} lists the topics.", CommandLine::segments()),
        };
        findings.push(unused(Severity::Warning, text).next(next));
    }
    if !on_other_brokers.is_empty() {
        // Kafka's tools list the whole cluster, so this is normal unless no topic matches at all.
        let severity = if on_other_brokers.len() == file.topics.len() { Severity::Warning } else { Severity::Routine };
        let text = format!(
            "--topic-config {}: the settings of {} are not used, because no log dir holds them",
            file.path.display(),
            crate::present::text::topic_list(on_other_brokers)
        );
        findings.push(unused(severity, text));
    }
    findings
}

/// Returns a finding for each unknown key and each invalid value of an entry.
fn bad_settings(file: &TopicConfigFile, topic: &str, entry: &TopicEntry) -> Vec<Finding> {
    let invalid_value = |key: &str, value: &str| {
        let named = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let levels = ConfigLevels {
            told: None,
            image: None,
            broker_id: None,
            named: Some(&named),
            server_properties: &BTreeMap::new(),
            moment: ConfigPhase::Running,
        };
        let error = LogConfig::resolve(topic, &levels).err();
        error.map(|_| format!("Kafka does not accept {value:?} for {key}"))
    };
    let values = entry.values.iter();
    values
        .filter_map(|(key, set)| {
            let cause = ConfigKey::why_not_a_topic_key(key);
            let cause = cause.or_else(|| invalid_value(key, &set.value))?;
            let text = format!("{}: topic {topic}: {cause}", place(file, set.line));
            let finding = Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text);
            Some(finding.next("Correct or remove the setting."))
        })
        .collect()
}

/// Names a line of the file. The flag comes first, so that a relative path is never capitalized as the start of a sentence.
fn place(file: &TopicConfigFile, line: usize) -> String {
    format!("--topic-config {} line {line}", file.path.display())
}

fn unused(severity: Severity, text: String) -> Finding {
    Finding::new(FindingCode::TopicConfigUnused, severity, text)
}
