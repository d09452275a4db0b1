//! The part of `segments` that draws a compacted partition and says why it is large, as text and as JSON.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde::Serialize;

use super::advice::Explanation;
use crate::cli::output;
use crate::ops::Context;
use crate::ops::retention::HostLogs;
use crate::plan::retention::compacted_size::CompactedSize;
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog};
use crate::present::retention::compaction::{CompactedLog, GLYPHS, Section, part_sections};
use crate::present::text;

/// The width of a bar in columns. With its label and its legend, it fits into 80.
const BAR_CELLS: u16 = 12;
/// The list of a host explains a compacted topic that has at least one part in this many of its bytes.
const LARGE_DIVISOR: u64 = 10;
/// A smaller topic is not large, even on an empty host.
const MIN_LARGE_BYTES: u64 = 1 << 20;

/// The parts of a compacted partition, and the causes of its size.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct CompactionReport {
    cleaned_bytes: u64,
    /// The closed segments that are not cleaned, including those that the cleaner may not compact yet.
    dirty_bytes: u64,
    active_bytes: u64,
    /// The estimated share of the cleaned offsets that still have a record.
    kept_share: Option<f64>,
    causes: Vec<Explanation>,
    #[serde(skip)]
    parts: [Section; 3],
}

impl CompactionReport {
    /// Returns `None` unless the partition is known to be compacted.
    pub(crate) fn of(context: &Context, read: &HostLogs, log: &RetainedLog, judged: &LogRetention) -> Option<Self> {
        let size = CompactedSize::of(log, judged)?;
        let compacted = CompactedLog { host: &read.host, settings: &read.settings, log, judged, size: &size };
        Some(Self {
            cleaned_bytes: size.parts.cleaned,
            dirty_bytes: size.parts.dirty,
            active_bytes: size.parts.active,
            kept_share: log.limits.evidence.kept.map(|kept| kept.of_offsets),
            causes: compacted.causes().into_iter().map(|advice| Explanation::new(context, advice)).collect(),
            parts: part_sections(size.parts),
        })
    }

    /// Checks whether one of its causes repeats `explanation`.
    pub(crate) fn covers(&self, explanation: &Explanation) -> bool {
        self.causes.iter().any(|cause| cause.cause == explanation.cause)
    }

    /// Writes the bars and the causes below the tables.
    pub(crate) fn write(&self, out: &mut dyn Write, log: &RetainedLog) -> io::Result<()> {
        if self.causes.is_empty() {
            return Ok(());
        }
        let title = format!("Why {} takes {}", log.facts.dir_name, text::bytes(log.facts.bytes()));
        writeln!(out, "\n{}", output::heading(title))?;
        write_bar(out, "Parts", self.parts)?;
        self.causes.iter().try_for_each(|cause| cause.write_body(out))
    }
}

fn write_bar(out: &mut dyn Write, label: &str, sections: [Section; 3]) -> io::Result<()> {
    let lengths = text::share_cells(&sections.map(|section| section.bytes), BAR_CELLS);
    let bar: String = GLYPHS.iter().zip(lengths).map(|(glyph, length)| glyph.to_string().repeat(length)).collect();
    let legend: Vec<_> = GLYPHS.iter().zip(sections).map(|(glyph, it)| format!("{glyph} {}", it.label())).collect();
    writeln!(out, "  {label:5}  {bar:width$}  {}", legend.join("  "), width = usize::from(BAR_CELLS))
}

/// Returns the number of the largest partition of each compacted topic that takes much of the host.
pub(crate) fn large_partitions(host: &HostRetention) -> Vec<usize> {
    let bytes = |number: &usize| host.logs.get(*number).map_or(0, |log| log.facts.bytes());
    let mut topics: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (number, log) in host.logs.iter().enumerate().filter(|(_, log)| log.limits.policy.compacts()) {
        topics.entry(&log.facts.topic_partition.topic).or_default().push(number);
    }
    let all: u64 = host.logs.iter().map(|log| log.facts.bytes()).sum();
    let least = (all / LARGE_DIVISOR).max(MIN_LARGE_BYTES);
    let large = topics.into_values().filter(|numbers| numbers.iter().map(bytes).sum::<u64>() >= least);
    large.filter_map(|numbers| numbers.into_iter().max_by_key(bytes)).collect()
}
