//! Prints what the `mirror` commands share: the findings, the places that each cluster was read from, and JSON lines.
//!
//! A *flow* is the replication from one cluster to another. The field names of the JSON lines must not change, and
//! their doc comments become `docs/json.md`. An unknown value is `null`.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde::Serialize;

use crate::cli::output::{self, Style, abridged_list, dim, group_by};
use crate::cli::report::{JsonReport, rfc3339_or_none};
use crate::mirror::rate::{FlowRate, LagTrend};
use crate::mirror::{
    FailoverPosition, Flow, FlowConfigOrigin, FlowState, FlowStatus, MirrorClusterFacts, PartitionLag, PositionNote,
    PositionSource, SyncTranslation, Translation, TranslationReason, VersionSource,
};
use crate::ops::mirror::MirrorSources;
use crate::ops::mirror::sources::MirrorInspection;
use crate::ops::{Context, Exit, OpError};
use crate::present::mirror::{FindingLevel, MirrorFinding, read_problems};
use crate::present::text::{age, capitalized, count, finding_sentence};
use crate::terms::{Offset, Order};

/// Facts older than this, in ms, are shown with their age even without `--verbose`.
const STALE_MS: i64 = 60_000;
/// The number of similar findings, and of places in one finding, that are listed without `--verbose`.
const MAX_LISTED: usize = 3;

/// The inputs and the output of one `mirror` command.
pub(super) struct MirrorReport<'a> {
    pub(super) context: &'a Context,
    pub(super) sources: &'a MirrorSources,
    /// What was read from the clusters, and the flows that were found in it.
    pub(super) inspection: &'a MirrorInspection,
    pub(super) json: bool,
    pub(super) out: &'a mut dyn Write,
    /// The number of errors and warnings.
    problem_count: u64,
    json_line_count: u64,
}

impl<'a> MirrorReport<'a> {
    pub(super) fn new(
        context: &'a Context,
        sources: &'a MirrorSources,
        inspection: &'a MirrorInspection,
        json: bool,
        out: &'a mut dyn Write,
    ) -> Self {
        Self { context, sources, inspection, json, out, problem_count: 0, json_line_count: 0 }
    }

    /// Prints the first JSON line. Text output has none.
    pub(super) fn begin(&mut self, command: &'static str) -> io::Result<()> {
        if !self.json {
            return Ok(());
        }
        let facts = &self.inspection.facts;
        let run = MirrorRunLine {
            schema: 1,
            krescue_version: env!("CARGO_PKG_VERSION"),
            command,
            now: self.context.now.rfc3339(),
            host: self.context.host_name.clone(),
            mm2: facts.properties.as_ref().map(|properties| properties.file.clone()),
            clusters: facts.clusters.iter().map(|(alias, cluster)| cluster_line(alias, cluster)).collect(),
        };
        self.line("run", &run)
    }

    pub(super) fn line(&mut self, kind: &str, fields: &impl Serialize) -> io::Result<()> {
        self.json_line_count += 1;
        JsonReport::new(self.out).write_line_of_kind(kind, fields)
    }

    pub(super) fn section(&mut self, title: impl std::fmt::Display) -> io::Result<()> {
        writeln!(self.out, "\n{}", output::heading(title))
    }

    /// Prints the findings as JSON lines, or as text grouped by severity and flow. They count for the exit code.
    pub(super) fn findings(&mut self, mut findings: Vec<MirrorFinding>) -> io::Result<()> {
        let is_problem = |finding: &&MirrorFinding| finding.severity != FindingLevel::Routine;
        self.problem_count += findings.iter().filter(is_problem).count() as u64;
        if self.json {
            return findings.iter().try_for_each(|finding| self.line("finding", finding));
        }
        findings.order_by_key(|finding| finding.severity);
        for ((level, flow), section) in group_by(findings, |finding| (finding.severity, finding.flow.clone())) {
            let (title, style) = match level {
                FindingLevel::Error => ("Errors", Style::Danger),
                FindingLevel::Warning => ("Warnings", Style::Warning),
                FindingLevel::Routine => ("Notes", Style::Plain),
            };
            let flow = flow.map_or_default(|flow| format!(" for {flow}"));
            let title = format!("{title}{flow} ({})", section.len());
            writeln!(self.out, "\n{}", style.paint(title))?;
            for ((code, next), similar) in group_by(section, |finding| (finding.code, finding.next.clone())) {
                self.write_similar_findings(code, similar)?;
                if let Some(next) = next {
                    output::hanging_paragraph(self.out, "    Next: ", capitalized(&next))?;
                }
            }
        }
        Ok(())
    }

    /// Prints findings that have the same code and next step. Those with the same text share a line.
    fn write_similar_findings(&mut self, code: &str, similar: Vec<MirrorFinding>) -> io::Result<()> {
        let mut hidden = 0;
        for (index, (text, same)) in group_by(similar, |finding| finding.text.clone()).iter().enumerate() {
            if index >= MAX_LISTED && !output::verbose() {
                hidden += same.len() as u64;
                continue;
            }
            let places = abridged_list(same.iter().filter_map(|finding| finding.place.as_ref()), MAX_LISTED);
            let text = if places.is_empty() {
                finding_sentence(text)
            } else {
                format!("{places}: {}", finding_sentence(text))
            };
            output::hanging_paragraph(self.out, "  - ", format!("{text} {}", dim(format!("[{code}]"))))?;
        }
        if hidden > 0 {
            let text = format!("{} more like this. Show them with --verbose.", count(hidden));
            output::hanging_paragraph(self.out, "  - ", dim(text))?;
        }
        Ok(())
    }

    /// Prints `findings`, the problems with reading the clusters, and the sources.
    pub(super) fn findings_and_sources(&mut self, mut findings: Vec<MirrorFinding>) -> io::Result<()> {
        findings.extend(read_problems(&self.inspection.facts));
        self.findings(findings)?;
        self.print_sources()
    }

    /// Prints where the facts come from, with `--verbose` or if some of them are old.
    pub(super) fn print_sources(&mut self) -> io::Result<()> {
        let facts = &self.inspection.facts;
        let now = self.context.now;
        let mut sources = facts.clusters.values().flat_map(|cluster| &cluster.sources);
        let is_stale = sources.any(|source| now.0.saturating_sub(source.read_at.0) > STALE_MS);
        if self.json || !(is_stale || output::verbose()) {
            return Ok(());
        }
        let mut fields = vec![];
        fields.extend(facts.properties.iter().map(|properties| ("configuration", properties.file.clone())));
        for (alias, cluster) in &facts.clusters {
            for source in &cluster.sources {
                let broker = source.node_id.map_or_default(|id| format!(" (broker {id})"));
                let places = source.places.join(", ");
                fields.push((alias, format!("{places} on {}{broker}, read {}", source.host, age(source.read_at, now))));
            }
        }
        self.section("Read from")?;
        output::write_field_table(self.out, fields)
    }

    /// Suggests another `mirror` subcommand on the same sources.
    pub(super) fn suggest(&mut self, text: &str, subcommand: &[&str]) -> io::Result<()> {
        if self.json {
            return Ok(());
        }
        writeln!(self.out)?;
        let command = self.sources.command(self.context, subcommand);
        output::next_command(self.out, text, command)
    }

    /// Prints the last JSON line and returns the exit code.
    pub(super) fn end(mut self) -> Result<Exit, OpError> {
        let exit = if self.problem_count > 0 { Exit::Findings } else { Exit::Ok };
        if self.json {
            let Self { problem_count: findings, json_line_count: lines, .. } = self;
            self.line("summary", &MirrorSummaryLine { exit: exit.code(), findings, lines, cause: None })?;
        }
        Ok(exit)
    }
}

/// The first line, with the clusters that krescue read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MirrorRunLine {
    pub(crate) schema: u32,
    pub(crate) krescue_version: &'static str,
    pub(crate) command: &'static str,
    pub(crate) now: String,
    pub(crate) host: String,
    /// The properties file.
    pub(crate) mm2: Option<String>,
    pub(crate) clusters: Vec<ClusterLine>,
}

/// A cluster that was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ClusterLine {
    pub(crate) alias: String,
    pub(crate) cluster_id: Option<String>,
    pub(crate) sources: Vec<SourceLine>,
}

/// The log dirs or the address (`places`) that a cluster was read from. `live` is `true` for a running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SourceLine {
    pub(crate) host: String,
    pub(crate) places: Vec<String>,
    pub(crate) node_id: Option<i32>,
    pub(crate) read_at: Option<String>,
    pub(crate) live: bool,
}

fn cluster_line(alias: &str, cluster: &MirrorClusterFacts) -> ClusterLine {
    let sources = cluster.sources.iter().map(|source| SourceLine {
        host: source.host.clone(),
        places: source.places.clone(),
        node_id: source.node_id,
        read_at: rfc3339_or_none(source.read_at),
        live: source.live,
    });
    ClusterLine { alias: alias.to_owned(), cluster_id: cluster.cluster_id.clone(), sources: sources.collect() }
}

/// The state and the totals of a flow. `source` and `target` are the aliases of its clusters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FlowLine {
    pub(crate) flow: String,
    pub(crate) source: String,
    pub(crate) target: String,
    pub(crate) state: FlowState,
    /// Where its configuration comes from: a `file`, the `connectors` in Connect's config topic, or the `defaults`.
    pub(crate) settings: &'static str,
    /// The release of MirrorMaker 2. If `mm2_version_known` is `false`, krescue only assumes it for its calculations.
    pub(crate) mm2_version: String,
    pub(crate) mm2_version_source: String,
    pub(crate) mm2_version_known: bool,
    /// How many topics the flow copies. `partitions` counts their partitions.
    pub(crate) topics: u64,
    pub(crate) partitions: u64,
    /// The total lag in records of the partitions whose lag is known.
    pub(crate) behind: Option<u64>,
    /// The number of partitions whose lag is unknown.
    pub(crate) behind_unknown: u64,
    /// The time of the newest offset sync. `last_checkpoint` and `heartbeat` are such times too.
    pub(crate) last_sync: Option<String>,
    pub(crate) last_checkpoint: Option<String>,
    pub(crate) heartbeat: Option<String>,
    /// The state of its Connect tasks. `workers` is the number of workers.
    pub(crate) task_state: Option<String>,
    pub(crate) workers: Option<u64>,
    /// For each cluster whose heartbeats reach the target: the number of flows that they pass through.
    pub(crate) hops: BTreeMap<String, u32>,
    /// Only for a flow that lags between two running clusters, like the rates on the source and the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lag_trend: Option<LagTrend>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) written_per_s: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) copied_per_s: Option<u64>,
}

impl FlowLine {
    pub(crate) fn new(flow: &Flow, status: &FlowStatus, rate: Option<FlowRate>, source: VersionSource) -> Self {
        let (behind, unknown_count) = status.total_lag_and_unknown_count();
        let has_known_lag = status.partitions.len() > unknown_count;
        Self {
            flow: flow.name.to_string(),
            source: flow.name.source.clone(),
            target: flow.name.target.clone(),
            state: flow.state,
            settings: match flow.config_origin {
                FlowConfigOrigin::File(_) => "file",
                FlowConfigOrigin::Connectors { .. } => "connectors",
                FlowConfigOrigin::Defaults => "defaults",
            },
            mm2_version: flow.version.to_string(),
            mm2_version_source: source.to_string(),
            mm2_version_known: source.is_known(),
            topics: status.copied_topic_count() as u64,
            partitions: status.partitions.len() as u64,
            behind: has_known_lag.then_some(behind),
            behind_unknown: unknown_count as u64,
            last_sync: status.last_sync_at.and_then(rfc3339_or_none),
            last_checkpoint: status.last_checkpoint_at.and_then(rfc3339_or_none),
            heartbeat: status.copied_heartbeat_at.and_then(rfc3339_or_none),
            task_state: status.worst_task_status().map(|task| task.state.to_ascii_lowercase()),
            workers: status.worker_count.map(|count| count as u64),
            hops: status.hops_by_cluster.clone(),
            lag_trend: rate.map(|rate| rate.trend()),
            written_per_s: rate.map(|rate| rate.written_per_min.div_ceil(60)),
            copied_per_s: rate.map(|rate| rate.copied_per_min.div_ceil(60)),
        }
    }
}

/// A topic of a flow's source, whether it is `copied`, and `why`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MirroredTopicLine {
    pub(crate) flow: String,
    pub(crate) topic: String,
    pub(crate) remote_topic: Option<String>,
    pub(crate) copied: Option<bool>,
    pub(crate) why: String,
}

/// A partition that a flow copies, with its offsets on both clusters and its newest offset sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MirroredPartitionLine {
    pub(crate) flow: String,
    pub(crate) topic: String,
    pub(crate) remote_topic: Option<String>,
    pub(crate) partition: i32,
    pub(crate) source_start_offset: Option<i64>,
    pub(crate) source_end_offset: Option<i64>,
    pub(crate) target_start_offset: Option<i64>,
    pub(crate) target_end_offset: Option<i64>,
    /// The offset of the last copied record, according to the offsets that Connect has stored.
    pub(crate) position: Option<i64>,
    pub(crate) last_sync_upstream: Option<i64>,
    pub(crate) last_sync_downstream: Option<i64>,
    /// The last copied offset, estimated from the log end offsets and the offset syncs.
    pub(crate) copied_offset: Option<i64>,
    /// The lag in records. `behind_at_most` is an upper limit for it.
    pub(crate) behind: Option<u64>,
    pub(crate) behind_at_most: Option<u64>,
    /// How many copied offsets retention can delete before it reaches an uncopied record. It is negative once it has.
    pub(crate) headroom: Option<i64>,
    /// How much can be written until `retention.bytes` deletes the first uncopied record.
    pub(crate) headroom_bytes: Option<i64>,
    /// When retention may delete the first record that is not copied, at the earliest.
    pub(crate) overtaken_at: Option<String>,
    /// The retention limit that applies first: `time` or `size`.
    pub(crate) overtaken_by: Option<&'static str>,
    /// Whether `overtaken_at` assumes Kafka's default for `retention.ms`.
    pub(crate) overtaken_assumed: bool,
    /// The timestamp of the last batch on the target. `newest_written` is that on the source.
    pub(crate) newest_copied: Option<String>,
    pub(crate) newest_written: Option<String>,
}

impl MirroredPartitionLine {
    pub(crate) fn new(flow: String, lag: &PartitionLag) -> Self {
        let number = |offset: Option<Offset>| offset.map(|offset| offset.0);
        let start = |ends: Option<(Offset, Offset)>| ends.map(|(start, _)| start.0);
        let end = |ends: Option<(Offset, Offset)>| ends.map(|(_, end)| end.0);
        Self {
            flow,
            topic: lag.topic.clone(),
            remote_topic: lag.remote_topic.clone(),
            partition: lag.partition,
            source_start_offset: start(lag.source_range),
            source_end_offset: end(lag.source_range),
            target_start_offset: start(lag.target_range),
            target_end_offset: end(lag.target_range),
            position: number(lag.connect_position),
            last_sync_upstream: lag.last_sync.map(|pair| pair.upstream.0),
            last_sync_downstream: lag.last_sync.map(|pair| pair.downstream.0),
            copied_offset: number(lag.last_copied),
            behind: lag.lag_records,
            behind_at_most: lag.max_lag_records,
            headroom: lag.headroom_offsets,
            headroom_bytes: lag.retention_headroom.bytes_left,
            overtaken_at: lag.retention_headroom.first_deletion().and_then(|(at, _)| rfc3339_or_none(at)),
            overtaken_by: lag.retention_headroom.first_deletion().map(|(_, by)| by.label()),
            overtaken_assumed: lag.retention_headroom.is_assumed(),
            newest_copied: lag.newest_target_timestamp.and_then(rfc3339_or_none),
            newest_written: lag.newest_source_timestamp.and_then(rfc3339_or_none),
        }
    }
}

/// How MirrorMaker 2 translates one committed offset to the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct TranslationLine {
    pub(crate) flow: String,
    pub(crate) group: String,
    /// The topic's name on the source.
    pub(crate) topic: String,
    pub(crate) partition: i32,
    /// The group's commit on the source, which it made at `committed_at`.
    pub(crate) upstream: i64,
    /// The offset that Kafka's `RemoteClusterUtils` will return once MirrorMaker 2 has written its next checkpoints.
    pub(crate) downstream: Option<i64>,
    pub(crate) remote_topic: Option<String>,
    pub(crate) committed_at: Option<String>,
    /// How the result came about, as [a code](scripting.md#codes-of-mirror).
    pub(crate) why: &'static str,
    /// The nearest retained offset sync, whether or not the translation uses it.
    pub(crate) sync_upstream: Option<i64>,
    pub(crate) sync_downstream: Option<i64>,
    /// The existing checkpoint, with `checkpoint_downstream`.
    pub(crate) checkpoint_upstream: Option<i64>,
    pub(crate) checkpoint_downstream: Option<i64>,
    /// The most offsets that the group would read twice after a failover.
    pub(crate) read_again: Option<u64>,
}

impl TranslationLine {
    pub(crate) fn new(flow: String, translation: &Translation) -> Self {
        let sync = match translation.by_syncs {
            Some(SyncTranslation::FromSync { pair, .. } | SyncTranslation::TooOld { oldest: pair }) => Some(pair),
            _ => None,
        };
        Self {
            flow,
            group: translation.group.clone(),
            topic: translation.topic.clone(),
            partition: translation.partition,
            upstream: translation.source_commit.0,
            downstream: translation.target_offset.map(|offset| offset.0),
            remote_topic: translation.remote_topic.clone(),
            committed_at: translation.committed_at.and_then(rfc3339_or_none),
            why: reason_code(translation.reason),
            sync_upstream: sync.map(|sync| sync.upstream.0),
            sync_downstream: sync.map(|sync| sync.downstream.0),
            checkpoint_upstream: translation.checkpoint.as_ref().map(|checkpoint| checkpoint.upstream.0),
            checkpoint_downstream: translation.checkpoint.as_ref().map(|checkpoint| checkpoint.downstream.0),
            read_again: translation.max_replayed,
        }
    }
}

fn reason_code(why: TranslationReason) -> &'static str {
    match why {
        TranslationReason::Exact => "exact",
        TranslationReason::AfterSync(_) => "behind_sync",
        TranslationReason::CheckpointStays => "checkpoint_stays",
        TranslationReason::TooOld => "too_old",
        TranslationReason::NoSync => "no_sync",
        TranslationReason::SyncsUnknown => "syncs_unknown",
        TranslationReason::CheckpointsDisabled => "not_emitted",
        TranslationReason::WrittenUntranslated => "taken_over",
    }
}

/// Where a group resumes in one partition after a failover. It shares some fields with a `translation`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PositionLine {
    pub(crate) flow: String,
    pub(crate) group: String,
    pub(crate) topic: String,
    pub(crate) remote_topic: String,
    pub(crate) partition: i32,
    pub(crate) upstream: Option<i64>,
    pub(crate) committed_at: Option<String>,
    /// The group's own commit on the target. `checkpoint` is MirrorMaker 2's checkpoint there.
    pub(crate) target_commit: Option<i64>,
    pub(crate) checkpoint: Option<i64>,
    /// The offset on the target at which the group resumes.
    pub(crate) position: Option<i64>,
    /// Where that offset comes from, as [a code](scripting.md#codes-of-mirror).
    #[serde(rename = "told_by")]
    pub(crate) reported_by: Option<&'static str>,
    pub(crate) read_again: Option<u64>,
    /// What is unusual about the position, as [codes](scripting.md#codes-of-mirror).
    pub(crate) notes: Vec<&'static str>,
}

impl PositionLine {
    pub(crate) fn new(flow: String, position: &FailoverPosition) -> Self {
        let number = |offset: Option<Offset>| offset.map(|offset| offset.0);
        Self {
            flow,
            group: position.group.clone(),
            topic: position.topic.clone(),
            remote_topic: position.remote_topic.clone(),
            partition: position.partition,
            upstream: number(position.source_commit),
            committed_at: position.committed_at.and_then(rfc3339_or_none),
            target_commit: number(position.target_commit),
            checkpoint: number(position.checkpoint_offset),
            position: number(position.resume_offset),
            reported_by: position.resume_offset_source.map(|source| match source {
                PositionSource::TargetCommit => "target_commit",
                PositionSource::Checkpoint => "checkpoint",
                PositionSource::Translation => "translation",
                PositionSource::AllSyncs => "all_syncs",
            }),
            read_again: position.max_replayed,
            notes: position.notes.iter().copied().map(note_code).collect(),
        }
    }
}

fn note_code(note: PositionNote) -> &'static str {
    match note {
        PositionNote::ActiveOnTarget => "active",
        PositionNote::Rewound => "rewound",
        PositionNote::TargetAhead => "target_ahead",
        PositionNote::BeyondEnd => "beyond_end",
        PositionNote::BeforeStart => "before_start",
        PositionNote::TargetReset => "target_reset",
        PositionNote::FilterUnknown => "filter_unknown",
        PositionNote::NotOnTarget => "not_on_target",
    }
}

/// A check that was skipped, and the data that is `missing` for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SkippedCheckLine {
    pub(crate) code: &'static str,
    pub(crate) missing: String,
}

/// One step to promote the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PromoteStepLine {
    pub(crate) flow: String,
    /// The step's number, starting at 1.
    pub(crate) number: u32,
    pub(crate) title: &'static str,
    pub(crate) why: String,
    pub(crate) facts: Vec<String>,
    /// The commands or settings to enter.
    pub(crate) lines: Vec<String>,
}

/// The last line, with the numbers of `findings` and `lines`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MirrorSummaryLine {
    pub(crate) exit: u8,
    pub(crate) findings: u64,
    pub(crate) lines: u64,
    pub(crate) cause: Option<String>,
}
