//! Reads topic overrides from a file, for when the metadata log is not available (`--topic-config`).
//!
//! Each line has one topic, and `#` starts a comment:
//!
//! ```text
//! orders           segment.bytes=104857600,index.interval.bytes=1024
//! clicks           preallocate=true
//! ```
//!
//! The output of `kafka-configs.sh --describe --entity-type topics` and of `kafka-topics.sh --describe` is accepted as
//! it is, so it can be saved on another host and passed here. It may have a prefix before each line, and other output
//! between its lines.
//!
//! Every line is used, recorded as unused, or rejected.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::plan::RecoveryConfig;
use crate::settings::SettingsError;
use crate::settings::input::read_input_text;
use crate::terms::limits;

/// Parts of the lines with which a tool, `kubectl` or the JVM reports that the command failed.
const FAILURE_MESSAGES: [&str; 5] = [
    "Error while executing",
    "command terminated with exit code",
    "Error from server",
    "Exception in thread \"main\"",
    "non-zero return code",
];
/// Words, in lower case, that show a failure if no setting follows them. If one does, the tool went on working.
const FAILURE_WORDS: [&str; 9] =
    ["error", "exception", "killed", "terminated", "timed out", "disconnect", "broken pipe", "closed by", "reset by"];
const TOOL_FAILED_TEXT: &str = "the command that wrote this file failed, so settings may be missing; run it again";
const CUT_OFF_TEXT: &str = "this line is cut off or wrapped; save the whole output to the file";
/// The longest topic name that Kafka accepts.
const MAX_TOPIC_LEN: usize = 249;

/// A topic's overrides, by Kafka's key.
pub type Overrides = BTreeMap<String, String>;

/// Applies the topic overrides that recovery depends on to `base`. The keys are topic-level names, such as
/// `segment.bytes`.
///
/// If Kafka would reject a value, the error is its key and the reason.
pub(crate) fn apply_topic_overrides<'a>(
    base: RecoveryConfig,
    overrides: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Result<RecoveryConfig, (String, String)> {
    let mut config = base;
    let mut segment_bytes = None;
    let mut internal_segment_bytes = None;
    for (key, value) in overrides {
        let value = value.trim();
        let number = |at_least: i32| match value.parse::<i32>() {
            Ok(number) if number >= at_least => Ok(number),
            _ => Err((key.to_owned(), format!("\"{value}\" is not an integer of at least {at_least}"))),
        };
        // The minimums are Kafka's own.
        match key {
            "index.interval.bytes" => config.index_interval_bytes = number(0)?,
            "segment.index.bytes" => config.segment_index_bytes = number(4)?,
            "segment.bytes" => segment_bytes = Some(number(14)?),
            "internal.segment.bytes" => internal_segment_bytes = Some(number(1)?),
            "cleanup.policy" => config.compact = RecoveryConfig::is_compact(value),
            "preallocate" => {
                let invalid = |_| (key.to_owned(), format!("\"{value}\" is neither true nor false"));
                config.preallocate = value.to_ascii_lowercase().parse().map_err(invalid)?;
            }
            _ => {}
        }
    }
    if let Some(bytes) = internal_segment_bytes.or(segment_bytes) {
        config.segment_bytes = bytes;
    }
    Ok(config)
}

/// Parses the bytes of a file of topic overrides. An error is the line number, counted from 1, and the cause.
#[cfg(feature = "testing")]
pub fn parse_topic_config(bytes: &[u8]) -> Result<BTreeMap<String, Overrides>, (usize, String)> {
    let text =
        crate::format::text::decode(bytes, limits::TOPIC_CONFIG.len()).map_err(|error| (1, error.to_string()))?;
    Ok(TopicConfigFile::parse(&text)?.overrides())
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TopicConfigFile {
    pub(crate) path: PathBuf,
    pub(crate) topics: BTreeMap<String, TopicEntry>,
    /// Values that a later line replaces with a different one.
    pub(crate) replaced_values: Vec<ReplacedValue>,
    /// Lines of `kafka-configs.sh --describe --all` that show a default of the broker that answered. They are not used,
    /// because this broker may have other defaults.
    pub(crate) broker_default_lines: Vec<usize>,
    /// Lines among the output of a Kafka tool that are no settings, such as warnings of the JVM.
    pub(crate) noise_lines: Vec<usize>,
}

/// The settings that the file gives for one topic.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TopicEntry {
    /// The first line that names the topic, counted from 1.
    pub(crate) first_line: usize,
    pub(crate) values: BTreeMap<String, ValueOnLine>,
    /// Whether a Kafka tool printed the entry. The tools print all overrides of a topic and spell its name correctly.
    pub(crate) is_from_kafka_tool: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ValueOnLine {
    pub(crate) line: usize,
    pub(crate) value: String,
}

/// A key that the file sets twice for one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplacedValue {
    pub(crate) key: String,
    pub(crate) line: usize,
    pub(crate) replacing_line: usize,
}

impl TopicConfigFile {
    pub(crate) fn read(path: &Path) -> Result<Self, SettingsError> {
        let text = read_input_text(path, limits::TOPIC_CONFIG.len())
            .map_err(|source| SettingsError::Read { path: path.to_owned(), source })?;
        let parsed = Self::parse(&text);
        let file = parsed.map_err(|(line, cause)| SettingsError::TopicConfig { path: path.to_owned(), line, cause })?;
        Ok(Self { path: path.to_owned(), ..file })
    }

    /// Returns the overrides by topic, without line numbers.
    pub(crate) fn overrides(&self) -> BTreeMap<String, Overrides> {
        let pair = |(key, setting): (&String, &ValueOnLine)| (key.clone(), setting.value.clone());
        self.topics.iter().map(|(topic, entry)| (topic.clone(), entry.values.iter().map(pair).collect())).collect()
    }

    /// Parses the text. An error is the line number, counted from 1, and the cause.
    fn parse(text: &str) -> Result<Self, (usize, String)> {
        let mut file = Self::default();
        let mut section_topic = None;
        // Text that was copied from a web page or a chat has non-breaking spaces.
        let text = text.replace('\u{a0}', " ");
        let has_tool_output = text.lines().any(is_tool_line);
        // The first line that reports a failure and has no setting after it.
        let mut failed_at = None;
        for (number, raw_line) in (1..).zip(text.split_inclusive('\n')) {
            let line = raw_line.split('#').next().unwrap_or_default().trim();
            if FAILURE_MESSAGES.iter().any(|failure| line.contains(failure)) {
                // `kafka-configs.sh` prints the heading first, so the topic would seem to have no overrides.
                return Err((number, TOOL_FAILED_TEXT.to_owned()));
            }
            if is_cut_off(raw_line, line) {
                return Err((number, CUT_OFF_TEXT.to_owned()));
            }
            if has_tool_output && (is_noise(line) || is_logged_setting(raw_line)) {
                file.noise_lines.push(number);
                if reports_failure(line) {
                    failed_at = failed_at.or(Some(number));
                }
            } else if !line.is_empty() {
                failed_at = None;
                file.add_line(number, line, &mut section_topic).map_err(|cause| (number, cause))?;
            }
        }
        failed_at.map_or(Ok(file), |number| Err((number, TOOL_FAILED_TEXT.to_owned())))
    }

    /// Adds one line. `section` is the topic of the `kafka-configs.sh` section that the line may belong to.
    fn add_line<'a>(&mut self, number: usize, line: &'a str, section: &mut Option<&'a str>) -> Result<(), String> {
        if let Some((pair, synonyms)) = line.split_once(" sensitive=") {
            let topic = section.ok_or(
                "this kafka-configs.sh line names no topic; keep the line \"Dynamic configs for topic NAME are:\" above it",
            )?;
            if is_broker_default(synonyms) {
                self.broker_default_lines.push(number);
                return Ok(());
            }
            let (key, value) = pair.split_once('=').ok_or_else(|| not_a_pair_text(pair))?;
            let key = key.split_whitespace().next_back().unwrap_or_default();
            return self.add_from_kafka_tool(number, topic, vec![(key, value.to_owned())]);
        }
        *section = kafka_configs_heading(line);
        if let Some(topic) = *section {
            return self.add_from_kafka_tool(number, topic, Vec::new());
        }
        // `kafka-configs.sh --zookeeper` prints a topic on one line.
        if let Some((_, rest)) = line.split_once("Configs for topic '")
            && let Some((topic, list)) = rest.split_once("' are")
        {
            return self.add_from_kafka_tool(number, topic, split_pairs(list)?);
        }
        if let Some((_, rest)) = line.split_once("Topic:") {
            return self.add_kafka_topics_line(number, rest);
        }
        let (topic, list) =
            line.split_once(char::is_whitespace).ok_or("not of the form TOPIC KEY=VALUE[,KEY=VALUE]")?;
        self.add_pairs(number, topic, split_pairs(list)?).map(drop)
    }

    /// Adds a line of `kafka-topics.sh --describe`, given without its leading `Topic:`.
    fn add_kafka_topics_line(&mut self, number: usize, rest: &str) -> Result<(), String> {
        let topic = rest.split_whitespace().next().ok_or("no topic name after \"Topic:\"")?;
        match rest.split_once("Configs:") {
            Some((_, list)) => {
                let list = list.split("MarkedForDeletion:").next().unwrap_or_default();
                self.add_from_kafka_tool(number, topic, split_pairs(list)?)
            }
            // The line of a partition carries no settings.
            None if rest.contains("Partition:") => Ok(()),
            None => Err("this kafka-topics.sh line has no \"Configs:\" part; save the whole output".to_owned()),
        }
    }

    fn add_from_kafka_tool(&mut self, line: usize, topic: &str, pairs: Vec<(&str, String)>) -> Result<(), String> {
        self.add_pairs(line, topic, pairs)?.is_from_kafka_tool = true;
        Ok(())
    }

    /// Checks the settings that one line gives a topic, and adds them to the topic's entry, which it returns.
    fn add_pairs(&mut self, line: usize, topic: &str, pairs: Vec<(&str, String)>) -> Result<&mut TopicEntry, String> {
        check_topic_name(topic)?;
        let values = pairs.iter().map(|(key, value)| (*key, value.as_str()));
        apply_topic_overrides(RecoveryConfig::default(), values).map_err(|(key, cause)| format!("{key}: {cause}"))?;
        let entry = self
            .topics
            .entry(topic.to_owned())
            .or_insert_with(|| TopicEntry { first_line: line, ..TopicEntry::default() });
        for (key, value) in pairs {
            if let Some(earlier) = entry.values.get(key).filter(|setting| setting.value != value) {
                self.replaced_values.push(ReplacedValue {
                    key: key.to_owned(),
                    line: earlier.line,
                    replacing_line: line,
                });
            }
            entry.values.insert(key.to_owned(), ValueOnLine { line, value });
        }
        Ok(entry)
    }
}

/// Returns the topic of a heading that `kafka-configs.sh --describe` prints.
fn kafka_configs_heading(line: &str) -> Option<&str> {
    let split = line.split_once("Dynamic configs for topic ");
    let (_, rest) = split.or_else(|| line.split_once("All configs for topic "))?;
    rest.strip_suffix(" are:")
}

/// Checks whether `kafka-configs.sh` or `kafka-topics.sh` printed a line.
fn is_tool_line(line: &str) -> bool {
    // The headings have both "Configs for" and "configs for".
    line.contains("onfigs for ") || line.contains(" sensitive=") || line.contains("Topic:") || line.contains("Configs:")
}

/// Checks whether a line among a tool's output is noise, such as a JVM warning, and no setting or wrapped part of one.
fn is_noise(line: &str) -> bool {
    let is_setting = |word: &str| {
        let key = word.split(['=', ':']).next().unwrap_or_default();
        let is_key = key.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'.');
        is_key && (word.contains('=') || [".ms", ".bytes", ".policy"].iter().any(|end| key.ends_with(end)))
    };
    // A single word may be the end of a line that a terminal has wrapped.
    let is_fragment = !line.contains(char::is_whitespace)
        && line.contains(|c: char| c.is_ascii_digit() || c == '=')
        && !line.contains(['@', '$', '/']);
    let is_logfmt = line.starts_with("time=") || line.starts_with("level=");
    let mut words = line.split_whitespace().take(3);
    !line.is_empty()
        && !is_tool_line(line)
        && !is_fragment
        && (is_logfmt || !words.any(|word| is_setting(word) && word != "="))
}

/// Checks whether a line of `kafka-topics.sh` ends inside its list of settings, or may do so because it has no newline.
fn is_cut_off(raw_line: &str, line: &str) -> bool {
    let lacks_newline = !raw_line.ends_with('\n') && line.contains("PartitionCount:");
    line.contains("Configs:") && (line.ends_with(',') || lacks_newline)
}

fn reports_failure(line: &str) -> bool {
    let line = line.to_lowercase();
    // log4j reports its own configuration as an error, and the tool works all the same.
    let is_log4j = line.contains("log4j") || line.contains(" main error ");
    !is_log4j && FAILURE_WORDS.iter().any(|word| line.contains(word))
}

/// Checks whether a line is one of the indented `KEY = VALUE` lines with which a Java client logs its settings.
fn is_logged_setting(line: &str) -> bool {
    line.starts_with(['\t', ' ']) && line.split_whitespace().nth(1) == Some("=")
}

/// Checks whether a value comes from the answering broker's own settings. The first synonym is the one in effect.
fn is_broker_default(synonyms: &str) -> bool {
    synonyms.split_once("synonyms={").is_some_and(|(_, list)| {
        !list.starts_with("DYNAMIC_TOPIC_CONFIG:") && !list.starts_with("DYNAMIC_DEFAULT_BROKER_CONFIG:")
    })
}

fn check_topic_name(topic: &str) -> Result<(), String> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if (1..=MAX_TOPIC_LEN).contains(&topic.len()) && topic.chars().all(is_legal) {
        return Ok(());
    }
    Err(format!(
        "{topic:?} is not a topic name; write TOPIC KEY=VALUE[,KEY=VALUE] with only letters, digits, '.', '_' and '-' in TOPIC"
    ))
}

/// Splits `KEY=VALUE,KEY=VALUE`. A part without `=` continues a list value, as in `cleanup.policy=compact,delete`.
fn split_pairs(list: &str) -> Result<Vec<(&str, String)>, String> {
    let mut pairs: Vec<(&str, String)> = Vec::new();
    for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        match (part.split_once('='), pairs.last_mut()) {
            (Some((_, value)), _) if value.contains('=') => {
                return Err(format!("{part:?} holds more than one setting; separate settings with commas"));
            }
            (Some(("", _)), _) => return Err(not_a_pair_text(part)),
            (Some((key, value)), _) => pairs.push((key.trim(), value.trim().to_owned())),
            (None, Some((key, value))) if takes_list(key) => {
                value.push(',');
                value.push_str(part);
            }
            (None, _) => return Err(not_a_pair_text(part)),
        }
    }
    Ok(pairs)
}

/// Checks whether a key's value can contain commas. Some of Confluent's keys hold JSON.
fn takes_list(key: &str) -> bool {
    key.ends_with("cleanup.policy") || key.ends_with(".throttled.replicas") || key.starts_with("confluent.")
}

fn not_a_pair_text(part: &str) -> String {
    format!("{part:?} is not of the form KEY=VALUE")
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
            let config = apply_topic_overrides(RecoveryConfig::default(), pairs).unwrap();
            assert_eq!(config.segment_bytes, 20_000);
        }
    }

    fn overrides(text: &str) -> BTreeMap<String, Overrides> {
        parse_topic_config(text.as_bytes()).unwrap()
    }

    #[test]
    fn plain_lines_and_kafka_topics_output_are_read() {
        let topics = overrides(
            "# overrides\n\
             orders   segment.bytes=1048576, index.interval.bytes = 0\n\
             Topic: a.b-c\tTopicId: xyz\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,delete,preallocate=true\n\
             \tTopic: a.b-c\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\n\
             Topic: bare\tTopicId: x\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: \n",
        );
        assert_eq!(topics["orders"]["index.interval.bytes"], "0");
        assert_eq!(topics["a.b-c"]["cleanup.policy"], "compact,delete");
        assert_eq!(topics["a.b-c"]["preallocate"], "true");
        assert!(topics["bare"].is_empty());
    }

    #[test]
    fn byte_order_marks_and_carriage_returns_are_ignored() {
        let topics = overrides("\u{feff}a retention.ms=1\r\n\u{feff}b retention.ms=2\r\n");
        assert_eq!(topics["a"]["retention.ms"], "1");
        assert_eq!(topics["b"]["retention.ms"], "2");
    }

    #[test]
    fn kafka_configs_output_is_read() {
        let topics = overrides(
            "Dynamic configs for topic a are:\n  \
             cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, DEFAULT_CONFIG:log.cleanup.policy=delete}\n\
             Dynamic configs for topic b are:\n\
             Configs for topic 'c' are retention.ms=5,segment.ms=7\n",
        );
        assert_eq!(topics["a"]["cleanup.policy"], "compact,delete");
        assert!(topics["b"].is_empty());
        assert_eq!(topics["c"]["segment.ms"], "7");
    }

    #[test]
    fn defaults_of_the_answering_broker_are_not_overrides() {
        let file = TopicConfigFile::parse(
            "All configs for topic a are:\n  \
             retention.ms=604800000 sensitive=false synonyms={}\n  \
             segment.ms=5 sensitive=false synonyms={STATIC_BROKER_CONFIG:log.roll.ms=5}\n  \
             retention.bytes=9 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.bytes=9}\n",
        )
        .unwrap();
        assert_eq!(file.broker_default_lines, [2, 3]);
        let keys: Vec<_> = file.topics["a"].values.keys().collect();
        assert_eq!(keys, ["retention.bytes"]);
    }

    #[test]
    fn prompts_and_log_lines_around_the_output_are_skipped() {
        let output = "Dynamic configs for topic a are:\n  retention.ms=5 sensitive=false\n";
        let noisy = format!(
            "root@kafka-1:/# kafka-configs.sh --describe\ntime=\"2026-11-30T07:00:00Z\" level=warning msg=\"old\"\n\
             \tconnections.max.idle.ms = 300000\nlog4j:ERROR no appender\n{output}bash-5.1$\n"
        );
        assert_eq!(overrides(&noisy), overrides(output));
    }

    #[test]
    fn a_replaced_value_is_recorded() {
        let text = "a retention.ms=1\na retention.ms=1\na retention.ms=2\n";
        let file = TopicConfigFile::parse(text).unwrap();
        let lines: Vec<_> = file.replaced_values.iter().map(|r| (r.line, r.replacing_line)).collect();
        assert_eq!(lines, [(2, 3)]);
    }

    #[test]
    fn a_malformed_line_is_rejected_with_its_number() {
        for (text, line) in [
            ("\norders\n", 2),
            ("orders segment.bytes\n", 1),
            ("orders segment.bytes=1\n", 1),
            ("a preallocate=true\nb preallocate=maybe\n", 2),
            ("orders: retention.ms=1\n", 1),
            ("ord\u{200b}ers retention.ms=1\n", 1),
            ("orders compression.type=lz4 retention.ms=1\n", 1),
            ("orders compression.type=lz4,retention.ms:1\n", 1),
            ("Topic: orders\tPartitionCount: 3\n", 1),
            ("a flush.ms=1\n  retention.ms=1 sensitive=false\n", 2),
            ("Dynamic configs for broker 1 are:\n", 1),
            ("Dynamic configs for topic a are:\nError while executing config command\n", 2),
            ("Dynamic configs for topic a are:\n  retention.ms=2592\n", 2),
            ("Topic: a\tConfigs: retention.ms=2592\n000000\n", 2),
            ("Topic: a\tConfigs:\nb: retention.ms = 1\n", 2),
            ("Topic: a\tPartitionCount: 1\tConfigs: retention.ms=2592", 1),
            ("Topic: a\tConfigs: cleanup.policy=delete,\ncompact\n", 1),
            ("Dynamic configs for topic a are:\nerror: unexpected EOF\n", 2),
            ("Dynamic configs for topic a are:\nKilled\nbash-5.1$\n", 2),
            ("Dynamic configs for topic a are:\nclient_loop: send disconnect: Broken pipe\n", 2),
            ("retention.ms = 1\n", 1),
        ] {
            assert_eq!(TopicConfigFile::parse(text).unwrap_err().0, line, "{text}");
        }
    }
}
