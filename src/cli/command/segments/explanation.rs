//! Builds the two kinds of explanation that `krescue segments` prints, as text and as JSON.
//!
//! One says why Kafka unexpectedly deletes or keeps segments. The other says why a compacted partition is large.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use serde::Serialize;

use crate::cli::output::{self, Align, Table, status_line};
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::admin::commands::kafka_options;
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::{KeyReader, partition_dir};
use crate::ops::{Context, OpError};
use crate::plan::retention::compacted_size::{CompactedSize, KeyBytes, is_compacted};
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog};
use crate::present::retention::advice::{
    BAR_GLYPHS, BarSection, CompactedLog, RetentionAdvice, key_sections, keys_summary, part_sections,
};
use crate::present::text;
use crate::terms::Order;

/// The width of a bar in columns. With its label and its legend, it fits into 80.
const BAR_CELLS: u16 = 12;

/// The overview of all topics explains a compacted topic that has at least a tenth of the host's bytes.
const LARGE_DIVISOR: u64 = 10;

/// A smaller topic is not large, even on an empty host.
const MIN_LARGE_BYTES: u64 = 1 << 20;

/// The cause of an unexpected verdict or of a compacted partition's size, and the steps that help.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Explanation {
    /// The cause, as [a code](scripting.md#causes-of-segments).
    cause: &'static str,
    /// The bytes that the cause accounts for, if it is about the size.
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<u64>,
    text: String,
    steps: Vec<ExplainedStep>,
}

/// A step that helps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ExplainedStep {
    text: String,
    /// A shell command, if the step has one.
    command: Option<String>,
}

impl Explanation {
    pub(super) fn new(context: &Context, advice: RetentionAdvice) -> Self {
        let options = planning_options(context);
        let kafka_tool_options = kafka_options(context, context.bootstrap.as_deref().unwrap_or("HOST:PORT"));
        let steps = advice
            .steps
            .into_iter()
            .map(|step| ExplainedStep { command: step.command(&options, &kafka_tool_options), text: step.text });
        Self { cause: advice.name, bytes: advice.bytes, text: advice.cause, steps: steps.collect() }
    }

    pub(super) fn write_body(&self, out: &mut dyn Write) -> io::Result<()> {
        output::paragraph(out, 2, &self.text)?;
        for step in &self.steps {
            output::hanging_paragraph(out, "  - ", &step.text)?;
            if let Some(command) = &step.command {
                writeln!(out, "      {}", output::command(command))?;
            }
        }
        Ok(())
    }
}

/// What `--keys` has counted, by partition dir.
#[derive(Debug, Default)]
pub(crate) struct KeyCounts(BTreeMap<PathBuf, KeyBytes>);

impl KeyCounts {
    /// Reads the keys of all compacted partitions in `host_logs`. One that cannot be counted gets a finding there.
    pub(crate) fn read(context: &Context, host: &Host, host_logs: &mut HostLogs) -> Result<Self, OpError> {
        let logs: Vec<_> = host_logs.host.logs.iter().filter(|log| is_compacted(log)).collect();
        if logs.is_empty() {
            let problem = "--keys reads compacted partitions, and none of these is known to be compacted";
            let hint =
                "If krescue cannot find the topic's cleanup.policy, pass --bootstrap HOST:PORT or --topic-config FILE.";
            return Err(OpError::usage(problem).hint(hint));
        }
        let reader = KeyReader::new(context, host.broker_state.is_down(), Arc::default());
        let mut counts = Self::default();
        let next_update_at = Mutex::new(Instant::now() + status_line::first_update_delay());
        for (number, log) in (1..).zip(&logs) {
            let show_progress = |percent| {
                let mut next_update_at = next_update_at.lock().unwrap_or_else(PoisonError::into_inner);
                if Instant::now() >= *next_update_at {
                    *next_update_at = Instant::now() + status_line::update_interval();
                    let name = &log.facts.dir_name;
                    status_line::show(&format!("Reading the keys of {name} ({number} of {}): {percent}%", logs.len()));
                }
            };
            match reader.read(&log.facts, &show_progress) {
                Ok(keys) => {
                    counts.0.insert(partition_dir(&log.facts), keys);
                }
                Err(error) => {
                    let text = format!("The keys were not counted: {}", text::with_period(&error.to_string()));
                    let finding = Finding::new(FindingCode::NotLookedAt, Severity::Warning, text);
                    host_logs.findings.push((Some(partition_dir(&log.facts)), finding));
                }
            }
        }
        Ok(counts)
    }

    fn get(&self, log: &RetainedLog) -> Option<KeyBytes> {
        self.0.get(&partition_dir(&log.facts)).copied()
    }

    /// Writes the sums of each topic that was read, the most to free first.
    pub(crate) fn write_topics(&self, out: &mut dyn Write, host: &HostRetention) -> io::Result<()> {
        let mut topics: BTreeMap<&str, (u64, KeyBytes)> = BTreeMap::new();
        for (log, keys) in host.logs.iter().filter_map(|log| Some((log, self.get(log)?))) {
            let (partitions, sum) = topics.entry(&log.facts.topic_partition.topic).or_default();
            *partitions += 1;
            sum.live += keys.live;
            sum.overwritten += keys.overwritten;
            sum.deleted += keys.deleted;
            sum.other += keys.other;
        }
        let mut topics: Vec<_> = topics.into_iter().collect();
        topics.order_by_key(|(_, (_, keys))| std::cmp::Reverse(keys.removable()));
        let mut columns = vec![("TOPIC", Align::Left)];
        columns
            .extend(["PARTITIONS READ", "LIVE", "OVERWRITTEN", "DELETED", "OTHER"].map(|title| (title, Align::Right)));
        let mut table = Table::new(&columns);
        for (topic, (partitions, keys)) in topics {
            let mut cells = vec![topic.to_owned(), text::count(partitions)];
            cells.extend(key_sections(keys).map(|section| text::bytes(section.bytes)));
            cells.push(text::bytes(keys.other));
            table.row(cells);
        }
        table.write_section(out)
    }
}

/// The parts of a compacted partition, which add up to the size of its `.log` files, and the causes of that size.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CompactionReport {
    /// The compacted segments. `active_bytes` is the active segment.
    cleaned_bytes: u64,
    /// The other closed segments, including those that the cleaner may not compact yet.
    dirty_bytes: u64,
    active_bytes: u64,
    /// The estimated share of the compacted offsets that still have a record. It is near 1 if most keys are unique, and
    /// `None` if nothing is compacted yet or krescue took no sample.
    kept_share: Option<f64>,
    /// The reasons for the size, the most important first.
    causes: Vec<Explanation>,
    /// What `--keys` has counted. If it cannot count the partition, krescue prints a finding and exits with 3.
    keys: Option<KeyBytes>,
    #[serde(skip)]
    parts: [BarSection; 3],
}

impl CompactionReport {
    /// Returns `None` unless the partition is known to be compacted.
    pub(crate) fn of(
        context: &Context,
        host_logs: &HostLogs,
        log: &RetainedLog,
        verdicts: &LogRetention,
        keys: &KeyCounts,
    ) -> Option<Self> {
        let keys = keys.get(log);
        let size = CompactedSize::explain(log, verdicts)?.with_keys(keys);
        let compacted = CompactedLog { host: &host_logs.host, log, verdicts, size: &size };
        Some(Self {
            cleaned_bytes: size.parts.cleaned,
            dirty_bytes: size.parts.dirty,
            active_bytes: size.parts.active,
            kept_share: log.limits.evidence.kept_share.and_then(|kept| kept.offset_share),
            causes: compacted.causes().into_iter().map(|advice| Explanation::new(context, advice)).collect(),
            keys,
            parts: part_sections(size.parts),
        })
    }

    /// Checks whether the partition is large or its keys were asked for.
    pub(crate) fn is_notable(&self) -> bool {
        self.keys.is_some() || self.cleaned_bytes + self.dirty_bytes + self.active_bytes >= MIN_LARGE_BYTES
    }

    pub(crate) fn write(&self, out: &mut dyn Write, log: &RetainedLog) -> io::Result<()> {
        if log.facts.bytes() == 0 {
            return Ok(());
        }
        let title = format!("Why {} takes {}", log.facts.dir_name, text::bytes(log.facts.bytes()));
        writeln!(out, "\n{}", output::heading(title))?;
        write_bar(out, "Parts", self.parts)?;
        if let Some(keys) = self.keys {
            write_bar(out, "Keys", key_sections(keys))?;
            output::paragraph(out, 2, keys_summary(keys))?;
        }
        self.causes.iter().try_for_each(|cause| cause.write_body(out))
    }
}

fn write_bar(out: &mut dyn Write, label: &str, sections: [BarSection; 3]) -> io::Result<()> {
    let lengths = text::share_cells(&sections.map(|section| section.bytes), BAR_CELLS);
    let bar: String = BAR_GLYPHS.iter().zip(lengths).map(|(glyph, length)| glyph.to_string().repeat(length)).collect();
    let legend: Vec<_> =
        BAR_GLYPHS.iter().zip(sections).map(|(glyph, section)| format!("{glyph} {}", section.label())).collect();
    writeln!(out, "  {label:5}  {bar:width$}  {}", legend.join("  "), width = usize::from(BAR_CELLS))
}

/// Returns the index of the largest partition of each compacted topic that takes much of the host.
pub(crate) fn large_partitions(host: &HostRetention) -> Vec<usize> {
    let bytes = |index: &usize| host.logs.get(*index).map_or(0, |log| log.facts.bytes());
    let mut topics: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, log) in host.logs.iter().enumerate().filter(|(_, log)| is_compacted(log)) {
        topics.entry(&log.facts.topic_partition.topic).or_default().push(index);
    }
    let host_bytes: u64 = host.logs.iter().map(|log| log.facts.bytes()).sum();
    let min_bytes = (host_bytes / LARGE_DIVISOR).max(MIN_LARGE_BYTES);
    let large = topics.into_values().filter(|indexes| indexes.iter().map(bytes).sum::<u64>() >= min_bytes);
    large.filter_map(|indexes| indexes.into_iter().max_by_key(bytes)).collect()
}
