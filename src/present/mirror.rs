//! The state of MirrorMaker 2, computed once for each read, and the text about it: what a failover loses, the findings
//! about the configuration, and the requests for a failover. A *flow* copies one source cluster to one target. A
//! *position* is the offset at which a consumer group resumes on the target after a failover.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use serde::Serialize;

use crate::mirror::rate::{FlowRate, LagTrend};
use crate::mirror::{
    FailoverPosition, Flow, FlowName, FlowState, FlowStatus, Lint, LintSeverity, MirrorClusterFacts, MirrorFacts,
    PartitionLag, PositionNote, PositionSource, Translation, TranslationReason, UnreadInternalPartition, VersionSource,
    failover_positions, flow_status, groups_matching, lint_with_version, mirror_maker_version,
};
use crate::present::text::{age, bytes, count, duration, offset, plural, span};
use crate::terms::command_line::CommandWord;
use crate::terms::{CommandLine, KafkaVersion, Offset, Order, Placeholder, Timestamp, shell};

pub(crate) use crate::present::text::UNKNOWN;

/// A flow counts as stalled when its newest heartbeat is this old, in ms. Heartbeats are written every few seconds.
const STALLED_MS: i64 = 300_000;

/// The number of partitions that are kept for the first page of the Mirror pane.
const MAX_WORST: usize = 40;

#[derive(Debug, Clone, Default)]
pub struct MirrorState {
    pub flows: Vec<MirrorFlow>,
    /// The findings of the lint rules, worst first.
    pub lints: Vec<Lint>,
    pub skipped_checks: usize,
    /// The origins of the facts, one line each.
    pub sources: Vec<String>,
    /// The lines of `sources` about clusters that could not be reached.
    pub unreached: Vec<String>,
    /// The options of `krescue mirror` that read the same facts.
    pub command_options: Vec<String>,
    /// The aliases of the running clusters, which were read over the network and not from log dirs.
    pub running_clusters: Vec<String>,
    /// The time at which the oldest facts were read.
    pub read_at: Option<Timestamp>,
    /// The time given with `--now`. It replaces the dashboard's clock for ages.
    pub fixed_now: Option<Timestamp>,
}

impl MirrorState {
    /// Returns the time of the last heartbeat of a flow that had stalled when it was read.
    pub(crate) fn stalled_since(&self, flow: &MirrorFlow) -> Option<Timestamp> {
        let status = &flow.status;
        let heartbeat = status.copied_heartbeat_at.or(status.worker_heartbeat_at)?;
        let last = status.last_sync_at.map_or(heartbeat, |sync| sync.max(heartbeat));
        (self.read_at?.0.saturating_sub(last.0) > STALLED_MS).then_some(last)
    }

    /// Computes everything that the pane shows from `facts`. `given` is the version from `--mm2-version`.
    pub fn new(facts: &MirrorFacts, flows: &[Flow], given: Option<KafkaVersion>) -> Self {
        let report = lint_with_version(facts, flows, given.is_some());
        let labelled = |alias: &str, text: &str| format!("{alias}: {text}");
        let sources = facts.clusters.iter().flat_map(|(alias, cluster)| {
            let places =
                cluster.sources.iter().map(|source| format!("{} on {}", source.places.join(", "), source.host));
            places.map(move |place| labelled(alias, &place))
        });
        let unreached: Vec<_> = facts.unreached.keys().map(|alias| labelled(alias, "no broker answers")).collect();
        let all_sources = facts.clusters.values().flat_map(|cluster| &cluster.sources);
        let flows = flows.iter().map(|flow| MirrorFlow {
            name: flow.name.clone(),
            state: flow.state,
            version: mirror_maker_version(facts.clusters.get(&flow.name.target), given),
            status: flow_status(facts, flow),
            positions: failover_positions(facts, flow),
        });
        Self {
            flows: flows.collect(),
            skipped_checks: report.skipped.len(),
            lints: merge_repeated(report.lints),
            sources: unreached.iter().cloned().chain(sources).collect(),
            unreached,
            read_at: all_sources.map(|source| source.read_at).min(),
            ..Self::default()
        }
    }

    /// Returns the numbers of errors and of warnings.
    pub(crate) fn lint_counts(&self) -> (usize, usize) {
        let count = |severity| self.lints.iter().filter(|lint| lint.severity() == severity).count();
        (count(LintSeverity::Error), count(LintSeverity::Warning))
    }

    pub(crate) fn flow(&self, name: &FlowName) -> Option<&MirrorFlow> {
        self.flows.iter().find(|flow| flow.name == *name)
    }
}

#[derive(Debug, Clone)]
pub struct MirrorFlow {
    pub name: FlowName,
    pub state: FlowState,
    pub version: (KafkaVersion, VersionSource),
    /// What the flow copies, and how far it has got.
    pub status: FlowStatus,
    /// The offsets at which the consumer groups would resume.
    pub positions: Vec<FailoverPosition>,
}

/// Merges findings with the same text about the same flow, so that fifty groups do not hide another finding.
fn merge_repeated(lints: Vec<Lint>) -> Vec<Lint> {
    let mut merged: Vec<(Lint, usize)> = vec![];
    let mut index_by_key = BTreeMap::new();
    for lint in lints {
        let key = (lint.code, lint.flow.clone(), lint.text.clone());
        let index = *index_by_key.entry(key).or_insert(merged.len());
        match merged.get_mut(index) {
            Some((_, repeats)) => *repeats += 1,
            None => merged.push((lint, 0)),
        }
    }
    for (lint, repeats) in &mut merged {
        if let (Some(place), 1..) = (&mut lint.place, *repeats) {
            *place = format!("{place} and {repeats} more");
        }
    }
    merged.into_iter().map(|(lint, _)| lint).collect()
}

/// The state of MirrorMaker 2, or why it could not be read.
pub(crate) type MirrorRead = Result<Arc<MirrorState>, String>;

/// A number of records that exist only on the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailoverLoss {
    Exactly(u64),
    /// Some partitions or records could not be counted.
    AtLeast(u64),
    Unknown,
}

impl FailoverLoss {
    fn of(counted: u64, is_complete: bool) -> Self {
        if is_complete {
            return Self::Exactly(counted);
        }
        if counted == 0 { Self::Unknown } else { Self::AtLeast(counted) }
    }

    /// Returns a key that grows with urgency: no loss, then an unknown one, then the number of records.
    pub(crate) fn rank(self) -> (u64, bool) {
        match self {
            Self::Exactly(records) => (records, false),
            Self::AtLeast(records) => (records, true),
            Self::Unknown => (0, true),
        }
    }

    pub(crate) fn records_text(self) -> String {
        match self {
            Self::Exactly(0) => "no records".to_owned(),
            Self::Exactly(number) => records(number),
            Self::AtLeast(number) => format!("at least {}", records(number)),
            Self::Unknown => "an unknown number of records".to_owned(),
        }
    }

    pub(crate) fn of_flow(status: &FlowStatus) -> Self {
        let (behind, unknown_partitions) = status.total_lag_and_unknown_count();
        let has_unknown_topic = status.topic_verdicts.iter().any(|(_, topic)| topic.is_copied().is_none());
        let is_complete = unknown_partitions == 0 && !has_unknown_topic && !status.partitions.is_empty();
        Self::of(behind, is_complete)
    }

    pub(crate) fn of_partition(lag: &PartitionLag) -> Self {
        lag.lag_records.map_or(Self::Unknown, Self::Exactly)
    }

    /// Counts the records that were not copied and that the group has not read on the source either. The count is only
    /// a lower bound if retention deleted records that the group may not have read, or if the target has lost records.
    fn of_group(position: &FailoverPosition, lag: Option<&PartitionLag>) -> Self {
        let Some(lag) = lag else { return Self::Unknown };
        let Some(behind) = lag.lag_records else { return Self::Unknown };
        let commit_and_range = position.source_commit.zip(lag.source_range);
        let unread = commit_and_range.and_then(|(commit, (_, end))| u64::try_from(end.0.saturating_sub(commit.0)).ok());
        let has_gap = |note: &PositionNote| matches!(note, PositionNote::BeforeStart | PositionNote::TargetReset);
        let was_purged_unread = purged_offsets(lag) > 0 && unread.is_none_or(|unread| unread > behind);
        let is_complete = !was_purged_unread && !position.notes.iter().any(has_gap);
        Self::of(behind.min(unread.unwrap_or(behind)), is_complete)
    }
}

/// Returns the number of offsets that retention deleted on the source before they were copied.
pub(crate) fn purged_offsets(lag: &PartitionLag) -> u64 {
    // The headroom is the copied offsets that retention has yet to reach. It is negative once retention has passed
    // them.
    lag.headroom_offsets.map_or(0, |headroom| headroom.min(0).unsigned_abs())
}

fn total_purged(status: &FlowStatus) -> u64 {
    status.partitions.iter().map(purged_offsets).fold(0, u64::saturating_add)
}

/// The sums of one flow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FlowFigures {
    pub(crate) loss: FailoverLoss,
    /// The offsets that retention deleted before they were copied. `loss` leaves them out.
    pub(crate) purged: u64,
    pub(crate) max_behind: u64,
    /// The indexes of the partitions that lose the most, worst first.
    pub(crate) worst_partitions: Vec<usize>,
    pub(crate) topics: u64,
    /// The loss of each of the flow's positions, in their order.
    pub(crate) position_losses: Vec<FailoverLoss>,
}

impl FlowFigures {
    pub(crate) fn new(flow: &MirrorFlow) -> Self {
        let status = &flow.status;
        let lags = flow.status.partitions.iter();
        let by_name: HashMap<_, _> = lags.clone().map(|lag| ((lag.topic.as_str(), lag.partition), lag)).collect();
        let of_group = |position: &FailoverPosition| {
            FailoverLoss::of_group(position, by_name.get(&(position.topic.as_str(), position.partition)).copied())
        };
        let mut worst: Vec<_> = lags.clone().map(FailoverLoss::of_partition).enumerate().collect();
        worst.order_by_key(|(_, loss)| std::cmp::Reverse(loss.rank()));
        Self {
            worst_partitions: worst.iter().take(MAX_WORST).map(|(index, _)| *index).collect(),
            loss: FailoverLoss::of_flow(status),
            purged: total_purged(status),
            max_behind: lags.filter_map(|lag| lag.lag_records).max().unwrap_or(0),
            topics: status.copied_topic_count() as u64,
            position_losses: flow.positions.iter().map(of_group).collect(),
        }
    }
}

/// The severity of a finding, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum FindingLevel {
    Error,
    Warning,
    /// The finding is informational and does not affect the exit code.
    Routine,
}

/// A problem of a flow or of the configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MirrorFinding {
    pub(crate) code: &'static str,
    pub(crate) severity: FindingLevel,
    pub(crate) flow: Option<String>,
    /// The file and line, directory, topic or group that the finding is about.
    pub(crate) place: Option<String>,
    pub(crate) text: String,
    pub(crate) next: Option<String>,
}

impl MirrorFinding {
    pub(crate) fn warning(code: &'static str, text: impl Into<String>) -> Self {
        Self { code, severity: FindingLevel::Warning, flow: None, place: None, text: text.into(), next: None }
    }

    pub(crate) fn of_lint(lint: &Lint) -> Self {
        Self {
            code: lint.code,
            severity: match lint.severity() {
                LintSeverity::Error => FindingLevel::Error,
                LintSeverity::Warning => FindingLevel::Warning,
                LintSeverity::Info => FindingLevel::Routine,
            },
            flow: lint.flow.as_ref().map(ToString::to_string),
            place: lint.place.clone(),
            text: lint.text.clone(),
            next: Some(lint.next_step.clone()),
        }
    }

    pub(crate) fn in_flow(mut self, flow: &Flow) -> Self {
        self.flow = Some(flow.name.to_string());
        self
    }

    pub(crate) fn at(mut self, place: impl Into<String>) -> Self {
        self.place = Some(place.into());
        self
    }

    pub(crate) fn with_next(mut self, next: impl Into<String>) -> Self {
        self.next = Some(next.into());
        self
    }
}

/// Returns a warning for each cluster, file and partition that could not be read.
pub(crate) fn read_problems(facts: &MirrorFacts) -> Vec<MirrorFinding> {
    let mut findings = vec![];
    for (alias, cause) in &facts.unreached {
        let text = format!("the cluster could not be read, so the result leaves it out: {cause}");
        let next =
            format!("if the cluster is down, read its log dirs instead: --cluster {}=DIR[,DIR]", shell::quote(alias));
        findings.push(MirrorFinding::warning("cluster_unreachable", text).at(alias).with_next(next));
    }
    for (alias, cluster) in &facts.clusters {
        for finding in &cluster.findings {
            let next = format!(
                "the result may be incomplete. Read another replica too, or the running cluster: --cluster {}=HOST:PORT",
                shell::quote(alias)
            );
            let place = format!("{alias} {}", finding.place);
            findings.push(MirrorFinding::warning("unreadable", &finding.text).at(place).with_next(next));
        }
        for missing in cluster.unread_internal_partitions() {
            findings.push(missing_partition(alias, cluster, &missing));
        }
    }
    findings
}

/// Reports a partition that was not read, with the brokers that have a replica of it.
fn missing_partition(alias: &str, cluster: &MirrorClusterFacts, missing: &UnreadInternalPartition) -> MirrorFinding {
    let replica = |id: &i32| {
        let source = cluster.sources.iter().find(|source| source.node_id == Some(*id));
        let topic = cluster.topic_metadata(&missing.topic);
        let dir = topic.and_then(|topic| topic.directories.get(&missing.partition)?.get(id));
        let dir = dir.map_or_default(|dir| format!(", in the log dir whose meta.properties has directory.id={dir}"));
        let host = cluster.metadata.as_ref().and_then(|metadata| metadata.hosts.get(id));
        let host = host.map_or("unknown host", String::as_str);
        match source {
            Some(source) => format!("broker {id} ({}, not found in {}){dir}", source.host, source.places.join(", ")),
            None => format!("broker {id} ({host}, log dirs not read){dir}"),
        }
    };
    let replicas: Vec<String> = missing.brokers.iter().map(replica).collect();
    let text = format!("this partition was not read. The cluster metadata places it on {}", replicas.join(" and on "));
    MirrorFinding::warning("partition_missing", text)
        .at(format!("{alias} {}-{}", missing.topic, missing.partition))
        .with_next(format!(
            "on that broker, run `{} > HOST.json` with all its log dirs. Then add --facts HOST.json here",
            CommandLine::mirror_facts().cluster(CommandWord::pair(alias, Placeholder::Dirs))
        ))
}

/// A request to change the offsets of the groups on a flow's target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailoverRequest {
    pub flow: FlowName,
    pub action: FailoverAction,
}

impl FailoverRequest {
    pub(crate) fn label(&self) -> String {
        let target = &self.flow.target;
        match &self.action {
            FailoverAction::Set(groups) if groups.is_empty() => {
                format!("Set the offsets of all idle groups on {target}")
            }
            FailoverAction::Set(groups) => format!("Set the offsets of {} on {target}", groups.join(", ")),
            FailoverAction::Restore => format!("Restore the previous offsets on {target}"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FailoverAction {
    /// Sets the offsets of these groups, or of all idle groups if the list is empty.
    Set(Vec<String>),
    /// Restores the offsets that the last change replaced.
    Restore,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChecklistRequest {
    pub(crate) flow: FlowName,
    pub(crate) files: OffsetFiles,
}

/// Whether the resume offsets are written to files first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OffsetFiles {
    Write,
    Skip,
}

/// Returns what a flow does, to follow its name in a sentence.
pub(crate) fn flow_state_text(state: FlowState) -> &'static str {
    match state {
        FlowState::Active => "copies records",
        FlowState::HeartbeatOnly => "writes heartbeats but copies no records",
        FlowState::Off => "is disabled",
        FlowState::Invalid => "does not start, because enabled is neither true nor false",
    }
}

/// Returns the version and how it is known. The `Display` text of [`VersionSource`] is meant for JSON, not for people.
pub(crate) fn version_text(version: KafkaVersion, source: VersionSource) -> String {
    match source {
        VersionSource::Given => format!("{version} (as given)"),
        VersionSource::ConnectorStatus => format!("{version} (reported by the connectors)"),
        VersionSource::StatusWithoutVersion => {
            "unknown: releases up to 4.0 report none. Pass --mm2-version.".to_owned()
        }
        VersionSource::Assumed => "unknown. Pass --mm2-version.".to_owned(),
    }
}

pub(crate) fn flow_headline(flow: &Flow, status: &FlowStatus) -> String {
    let name = &flow.name;
    if flow.state != FlowState::Active {
        return format!("{name} {}.", flow_state_text(flow.state));
    }
    let lag = match FailoverLoss::of_flow(status) {
        FailoverLoss::Exactly(0) => "has no lag".to_owned(),
        FailoverLoss::Unknown => "its lag is unknown".to_owned(),
        lag => format!("is {} behind", lag.records_text()),
    };
    if status.has_failed() {
        return format!("{name} has a FAILED task, and {lag}.");
    }
    format!("{name} is enabled, and {lag}.")
}

/// Describes the trend and the rates of a lagging flow.
pub(crate) fn rate_text(rate: &FlowRate) -> String {
    let rate_gap = rate.written_per_min.abs_diff(rate.copied_per_min);
    let trend = match rate.trend() {
        LagTrend::Stalled => "Copying has stalled".to_owned(),
        LagTrend::Growing => format!("The lag grows by {}/s", records(rate_gap.div_ceil(60))),
        LagTrend::Steady => "The lag does not shrink".to_owned(),
        LagTrend::Shrinking => {
            format!("The lag will be gone in about {}", duration(rate.lag.saturating_mul(60).div_ceil(rate_gap.max(1))))
        }
    };
    format!(
        "{trend}. In {}, producers write {}/s and the mirror copies {}/s.",
        plural(rate.partition_count, "lagging partition", "lagging partitions"),
        records(rate.written_per_min.div_ceil(60)),
        count(rate.copied_per_min.div_ceil(60))
    )
}

pub(crate) fn failover_headline(flow: &Flow, status: &FlowStatus) -> String {
    let FlowName { source, target } = &flow.name;
    match FailoverLoss::of_flow(status) {
        FailoverLoss::Exactly(0) => format!("Every record that is still on {source} has been copied to {target}."),
        loss => format!("A failover to {target} loses {} not copied from {source}.", loss.records_text()),
    }
}

/// Returns a sentence about the offsets that retention deleted before they were copied, if there are any.
pub(crate) fn purged_text(flow: &Flow, status: &FlowStatus) -> Option<String> {
    let total = total_purged(status);
    let offsets = plural(total, "offset", "offsets");
    (total > 0)
        .then(|| format!("Retention on {} already deleted {offsets} that had not been copied.", flow.name.source))
}

/// Returns a sentence with the number of groups that have a resume offset in each of their partitions.
pub(crate) fn groups_headline(positions: &[FailoverPosition]) -> String {
    let all = groups_matching(positions, |_| true).len() as u64;
    let incomplete = groups_matching(positions, |position| position.resume_offset.is_none()).len() as u64;
    match (all, incomplete) {
        (0, _) => "No committed offsets or checkpoints were found for this flow.".to_owned(),
        (_, 0) => format!("All resume offsets are known for {}.", plural(all, "group", "groups")),
        _ => {
            format!("Some resume offsets are missing for {} of {}.", count(incomplete), plural(all, "group", "groups"))
        }
    }
}

/// Returns when retention deletes the first record of a partition that is not copied. It is empty if that is unknown.
pub(crate) fn retention_deadline(lag: &PartitionLag, now: Timestamp) -> String {
    if purged_offsets(lag) > 0 {
        return format!("{} already deleted", plural(purged_offsets(lag), "offset", "offsets"));
    }
    let no_deadline = || match lag.lag_records {
        Some(0) => "all copied".to_owned(),
        _ => "no limit applies, or it was not read".to_owned(),
    };
    lag.retention_headroom.first_deletion().map_or_else(no_deadline, |(at, by)| {
        let when = span(now, at).map_or_else(|| "now".to_owned(), |left| format!("in {left}"));
        let assumed = if lag.retention_headroom.is_assumed() { ", 7 days assumed" } else { "" };
        format!("{when} (by {}{assumed})", by.label())
    })
}

/// Explains how a translated offset was found, or why there is none.
pub(crate) fn translation_reason(translation: &Translation) -> String {
    match (translation.reason, &translation.checkpoint) {
        (TranslationReason::Exact, _) => "An offset sync matches the commit exactly.".to_owned(),
        (TranslationReason::AfterSync(pair), _) => format!(
            "Resumes right after the nearest earlier offset sync ({} → {}).",
            offset(pair.upstream),
            offset(pair.downstream)
        ),
        (TranslationReason::CheckpointStays, Some(checkpoint)) => format!(
            "The checkpoint for offset {} is kept, because no offset sync gives a later one.",
            offset(checkpoint.upstream)
        ),
        (TranslationReason::CheckpointStays, None) => "The existing checkpoint is kept.".to_owned(),
        (TranslationReason::TooOld, _) => "The commit is older than every remaining offset sync.".to_owned(),
        (TranslationReason::NoSync, _) => "The partition has no offset sync.".to_owned(),
        (TranslationReason::SyncsUnknown, _) => "The offset syncs topic was not read.".to_owned(),
        (TranslationReason::CheckpointsDisabled, _) => "The flow writes no checkpoints.".to_owned(),
        (TranslationReason::WrittenUntranslated, _) => {
            "The partition has no offset sync, so releases up to 3.2 copy the offset untranslated.".to_owned()
        }
    }
}

/// Returns the maximum number of records that a group reads twice.
pub(crate) fn replayed_text(records: Option<u64>) -> String {
    match records {
        Some(0) => "0".to_owned(),
        Some(records) => format!("≤ {}", count(records)),
        None => UNKNOWN.to_owned(),
    }
}

pub(crate) fn count_or_unknown(number: Option<u64>) -> String {
    number.map_or_else(|| UNKNOWN.to_owned(), count)
}

pub(crate) fn offset_or_unknown(at: Option<Offset>) -> String {
    at.map_or_else(|| UNKNOWN.to_owned(), offset)
}

pub(crate) fn age_or_unknown(at: Option<Timestamp>, now: Timestamp) -> String {
    at.filter(|at| at.0 >= 0).map_or_else(|| UNKNOWN.to_owned(), |at| age(at, now))
}

/// Returns the labels and ages of the newest offset sync, checkpoint and heartbeat.
pub(crate) fn last_activity(status: &FlowStatus, now: Timestamp) -> [(&'static str, String); 3] {
    let last = |at: Option<Timestamp>| match at {
        Some(_) => age_or_unknown(at, now),
        None => format!("{UNKNOWN} (none found in the topics that were read)"),
    };
    [
        ("Last offset sync", last(status.last_sync_at)),
        ("Last checkpoint", last(status.last_checkpoint_at)),
        ("Last heartbeat", last(status.copied_heartbeat_at)),
    ]
}

fn records(number: u64) -> String {
    plural(number, "record", "records")
}

/// Describes how far a partition is copied, and when retention deletes the rest.
pub(crate) fn partition_text(lag: &PartitionLag, now: Timestamp) -> String {
    let remote = lag.remote_topic.as_ref().map(|topic| format!("The copy is {topic}-{}.", lag.partition));
    let progress = match (lag.lag_records, lag.max_lag_records) {
        (Some(0), Some(max @ 1..)) => {
            format!(
                "The log ends show that everything is copied. The offset syncs do not confirm the last {}.",
                records(max)
            )
        }
        (Some(0), _) => "Everything on the source is copied.".to_owned(),
        (Some(behind), _) => {
            let written = lag.newest_source_timestamp.filter(|at| at.0 >= 0);
            let newest = written.map_or_default(|at| format!(" (the newest was written {})", age(at, now)));
            format!("{} not copied{newest}.", plural(behind, "record is", "records are"))
        }
        (None, _) => "The number of records that are not copied is unknown.".to_owned(),
    };
    let deleted = purged_offsets(lag);
    let deleted = (deleted > 0)
        .then(|| format!("Retention deleted {} before they were copied.", plural(deleted, "offset", "offsets")));
    let deadline = lag.retention_headroom.first_deletion().map(|(at, by)| {
        let when = span(now, at).map_or_else(|| "now".to_owned(), |left| format!("in {left} at the earliest"));
        let assumed = if lag.retention_headroom.is_assumed() { " (assuming Kafka's default of 7 days)" } else { "" };
        format!("Retention by {} may delete uncopied records {when}{assumed}.", by.label())
    });
    let space = lag.retention_headroom.bytes_left.map(|left| {
        let left = bytes(u64::try_from(left).unwrap_or(0));
        format!("{left} more fit within retention.bytes.")
    });
    [Some(progress), deleted, deadline, space, remote].into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Describes where a group resumes, and what that offset is based on.
pub(crate) fn position_text(failover: &FailoverPosition) -> String {
    let remote = format!("{}-{}", failover.remote_topic, failover.partition);
    let Some(resume) = failover.resume_offset else {
        return format!("No offset in {remote} is known for this group. Reset it by time instead.");
    };
    let basis = match failover.resume_offset_source {
        Some(PositionSource::TargetCommit) => " (its commit on the target)",
        Some(PositionSource::Checkpoint) => " (from a checkpoint)",
        Some(PositionSource::Translation) => " (translated with MirrorMaker 2's offset syncs)",
        Some(PositionSource::AllSyncs) => " (translated with all offset syncs)",
        None => "",
    };
    format!("Resumes {remote} at offset {}{basis}.", offset(resume))
}
