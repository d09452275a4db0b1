//! Selects the segments that a cleanup, which frees disk space, may delete, and decides which count as data loss.
//!
//! A segment is harmless only if Kafka would delete it under settings that are known and by a clock that can be
//! trusted. The selection also checks how far MirrorMaker 2 has copied each partition. If a partition's other replicas
//! are unknown, the planner later keeps only its harmless segments on offer, or its `presumed_past` oldest ones if
//! those are more.
//!
//! Kafka 4 can empty its metadata log on a full volume, and the repair of that log needs free space. The segments of a
//! topic that this host's metadata does not know can then be deleted if the controllers or a backup know the topic, or
//! if the operator names it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;

use crate::disk::Storage as _;
use crate::engine::{FactsRequest, LogEndNeed, UNREAD_END, read_copied_facts};
use crate::host::Host;
use crate::log::FindingCode;
use crate::mirror::{
    HiddenMirror, MirrorClusterFacts, MirrorProgress, SyncThinning, hidden_mirrors, indicates_mirror, may_be_mirrored,
    mirror_progress, unread_syncs_topics,
};
use crate::ops::metadata::with_substitute_settings;
use crate::ops::retention::host_logs::{Extent, ask_brokers_and_read_logs};
use crate::ops::retention::{HostLogs, RetentionDoubt};
use crate::ops::{Context, OpError};
use crate::plan::cleanup::{
    CleanupGoal, CleanupRequest, FreeableLog, MirrorCopy, RowName, expired_segments, freeable_closed_segments,
    uploaded_segments, with_active_segment,
};
use crate::plan::retention::{LogRole, PolicyEvidence, RetainedLog, RetentionLimits, WhatIf, plan_retention};
use crate::present::text::{bytes, duration, plural, topic_list};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition};

/// The clock is trusted if it is at most this far from the broker's last write.
const CLOCK_TRUSTED_MS: u64 = 3_600_000;

/// A topic's unexpired active segments are offered without being asked for if together they have this many bytes.
const MIN_LISTED_ACTIVE_BYTES: u64 = 1 << 20;

/// MirrorMaker 2 records how far it has copied in topics with this prefix.
const OFFSET_SYNCS_PREFIX: &str = "mm2-offset-syncs.";

pub(super) struct SegmentQuery<'a> {
    pub(super) request: &'a CleanupRequest,
    /// The log dirs on the volume to be freed.
    pub(super) log_dirs: &'a [PathBuf],
    /// Whether batches may be read, and not only names and sizes.
    pub(super) may_read_batches: bool,
    /// Whether the log end offsets are read now or by the caller.
    pub(super) ends: LogEndNeed,
}

impl SegmentQuery<'_> {
    /// Returns the topics that the operator allows to lose valid records.
    fn losing_topics(&self) -> impl Iterator<Item = &str> {
        let of_volumes = self.request.choices.volumes.iter().filter_map(|volume| volume.topic.as_deref());
        of_volumes.chain(self.request.choices.topic.as_deref())
    }

    /// Reads the partitions with the best settings that can be found, and selects their deletable segments.
    pub(super) fn find_deletable(&self, context: &Context, real_host: &Host) -> Result<(HostLogs, Deletable), OpError> {
        // If the metadata log is incomplete, the substitute has the topic settings of the controllers or a backup.
        let substitute = with_substitute_settings(real_host);
        let host = substitute.as_ref().unwrap_or(real_host);
        // `Shorten` tries lower `limits` on the named topics. Other goals read all topics with their own limits.
        let (shortened, limits) = match &self.request.goal {
            CleanupGoal::Shorten { names, limits } => (names.as_slice(), *limits),
            _ => (&[][..], WhatIf::default()),
        };
        let mut read = ask_brokers_and_read_logs(context, host, None, Extent::Cleanup(shortened, limits, self.ends))?;
        let is_here = |topic: &str| read.host.logs.iter().any(|log| log.facts.topic_partition.topic == topic);
        let other_named_topics = self.request.choices.topics.keys().map(String::as_str);
        if let Some(topic) = self.losing_topics().chain(other_named_topics).find(|topic| !is_here(topic)) {
            return Err(OpError::usage(format!("this broker has no partition of topic {topic}"))
                .hint(format!("{} lists its topics.", CommandLine::segments())));
        }

        // Split the topics that no metadata describes into those that the operator has `named`, and the rest. `Shorten`
        // names a topic only if it sets a limit. `TOPIC:` is another spelling of `TOPIC`.
        let mut unnamed = self.unknown_topics(context, host, &read.host.logs);
        let shortened = if limits.is_empty() { &[] } else { shortened };
        let requested = shortened.iter().map(|name| name.trim_end_matches(':')).chain(self.losing_topics());
        let named: BTreeSet<&str> = requested.filter(|topic| unnamed.remove(*topic).is_some()).collect();
        let mut notes = BTreeSet::new();
        for RetainedLog { facts, limits, .. } in &mut read.host.logs {
            let topic = facts.topic_partition.topic.as_str();
            if named.contains(topic) && limits.evidence.policy != PolicyEvidence::Known {
                // By naming the topic, the operator accepts that it is treated as `cleanup.policy=delete`.
                limits.evidence.policy = PolicyEvidence::NeverCompacted;
                notes.insert(format!(
                    "The cleanup.policy of {topic} is unknown. If it is compact, this plan can delete the only value \
                     of a key."
                ));
            }
        }
        let mut deletable = deletable_logs(context, host, self, &read)?;
        let image = substitute.as_ref().and_then(|host| host.topics().image.as_deref());
        let image = if matches!(self.request.goal, CleanupGoal::PastRetention(_)) { None } else { image };
        for log in &mut deletable.logs {
            let topic = log.topic_partition.topic.as_str();
            if named.contains(topic) || image.is_some_and(|image| image.topic(topic).is_some()) {
                // The operator or the substitute vouches for this topic, so all its segments stay on offer even if its
                // other replicas are unknown. `PastRetention` does not get that from the substitute.
                log.presumed_past = log.segments.len();
            }
        }
        notes.extend(substitute.iter().map(|host| {
            format!("This host's metadata log is incomplete, so the topic settings are from {}.", host.topics().source)
        }));
        if !unnamed.is_empty() && named.is_empty() && matches!(self.request.goal, CleanupGoal::Free(_)) {
            notes.insert(
                "To delete records of a topic that no metadata describes, name it with --from-topic TOPIC.".to_owned(),
            );
        }
        deletable.notes.extend(notes);
        deletable.unknown_topics = unnamed;
        Ok((read, deletable))
    }

    /// Returns the topics whose cleanup policy or replicas are unknown, with the bytes that each would free. Their
    /// records are deleted only if the operator names the topic.
    fn unknown_topics(&self, context: &Context, host: &Host, logs: &[RetainedLog]) -> BTreeMap<String, u64> {
        let topics = host.topics();
        let replicas = host.replica_lookup();
        let mut freeable_bytes = BTreeMap::<String, u64>::new();
        let mut protected = BTreeSet::new();
        for retained @ RetainedLog { facts, limits, .. } in logs {
            let topic = &facts.topic_partition.topic;
            let has_no_policy = limits.evidence.policy == PolicyEvidence::Unknown;
            // A topic without a known policy is `protected` even if the operator names it, unless damaged metadata
            // explains the missing policy: the topic has no settings anywhere, and was never compacted.
            let has_settings = || {
                topics.file_overrides.contains_key(topic)
                    || topics.image.as_ref().is_some_and(|image| image.topic(topic).is_some())
            };
            if has_no_policy && (facts.cleaner_offset.is_some() || topics.damage.is_none() || has_settings()) {
                protected.insert(topic);
            } else if self.log_dirs.contains(&facts.log_dir)
                && (has_no_policy || replicas(&facts.topic_partition).is_none())
                && let closed = freeable_closed_segments(facts, limits, &plan_retention(facts, limits, context.now))
                && let Some(log) = with_active_segment(retained, closed.as_ref(), false).or(closed)
            {
                *freeable_bytes.entry(topic.clone()).or_default() += log.freed_by(usize::MAX);
            }
        }
        freeable_bytes.retain(|topic, _| !protected.contains(topic));
        freeable_bytes
    }
}

/// The segments that a cleanup can choose from.
#[derive(Debug, Default)]
pub(super) struct Deletable {
    pub(super) logs: Vec<FreeableLog>,
    /// The partitions among them whose segments are in tiered storage.
    pub(super) uploaded: BTreeSet<TopicPartition>,
    /// Notes on what was left out or counts as data loss.
    pub(super) notes: Vec<String>,
    pub(super) has_unknown_retention: bool,
    /// The topics that are offered only if the operator names them, with the bytes that each would free.
    pub(super) unknown_topics: BTreeMap<String, u64>,
}

/// Returns the deletable segments of each partition on the volume, with notes on what was left out. A request by
/// retention gets the expired segments, and any other one also gets those with valid records.
fn deletable_logs(
    context: &Context,
    host: &Host,
    query: &SegmentQuery<'_>,
    read: &HostLogs,
) -> Result<Deletable, OpError> {
    let SegmentQuery { request, log_dirs, may_read_batches, .. } = *query;
    let offered_active = topics_with_offered_active_segments(query, &read.host.logs);
    let by_retention = request.goal.is_by_retention();
    let mut selector = SegmentSelector::new(context.now, read.newest_write);
    let (names, what_if) = match &request.goal {
        CleanupGoal::PastRetention(names) => (names.as_slice(), None),
        CleanupGoal::Shorten { names, limits } => (names.as_slice(), Some(*limits)),
        _ => (&[][..], None),
    };
    let mut logs = Vec::new();
    let mut uploaded = Vec::new();
    let mut has_unknown_retention = false;
    for log in named_logs(host, &read.host.logs, names)? {
        if !log_dirs.contains(&log.facts.log_dir) || log.facts.role != LogRole::Current {
            continue;
        }
        has_unknown_retention |= !log.limits.evidence.are_limits_known();
        if log.limits.evidence.uploaded_until.is_some() {
            let limits = log.limits.what_if(what_if.unwrap_or_default());
            let expired = || plan_retention(&log.facts, &limits, context.now).deleted_count();
            let count = if by_retention { expired() } else { usize::MAX };
            uploaded.extend(uploaded_segments(&log.facts, &limits, count));
            continue;
        }
        let closed = if by_retention { selector.past_retention(log, what_if) } else { selector.oldest(log) };
        // The active segment stays if batches may not be read, under `Shorten`, or if the log ends after its leader's.
        let may_roll = may_read_batches && what_if.is_none() && !is_ahead_of_leader(host, log);
        let is_offered = !by_retention && offered_active.contains(topic(log));
        let with_active = may_roll.then(|| selector.with_active(log, closed.as_ref(), is_offered)).flatten();
        logs.extend(with_active.or(closed));
    }
    let mut findings = read.findings.iter().map(|(_, finding)| finding);
    let retention_unknown = findings.find(|finding| finding.code == FindingCode::RetentionUnknown);
    let advice = retention_unknown.map_or("", |finding| finding.next.as_str());
    let is_unusable = |topic: &&str| read.uncertain_topics.get(*topic) == Some(&RetentionDoubt::PolicyUnknown);
    let all_unusable = !selector.left_out.is_empty() && selector.left_out.iter().all(is_unusable);
    let found_nothing = logs.is_empty() && uploaded.is_empty();
    if by_retention && found_nothing && all_unusable {
        return Err(OpError::refused(selector.left_out_text()).hint(advice));
    }
    let (logs, mirror_warnings) = with_mirrors(context, host, logs, may_read_batches);
    let mut notes = selector.notes(advice, by_retention);
    notes.extend(mirror_warnings);
    Ok(Deletable {
        uploaded: uploaded.iter().map(|log| log.topic_partition.clone()).collect(),
        // Consumers and mirrors can still read uploaded records, so their progress does not matter.
        logs: logs.into_iter().chain(uploaded).collect(),
        notes,
        has_unknown_retention,
        unknown_topics: BTreeMap::new(),
    })
}

/// Returns the topics whose active segments are offered before they expire: the named and the large ones.
fn topics_with_offered_active_segments<'a>(query: &SegmentQuery<'_>, logs: &'a [RetainedLog]) -> BTreeSet<&'a str> {
    let mut offered = BTreeSet::new();
    let mut active_bytes = BTreeMap::<&str, u64>::new();
    for log in logs.iter().filter(|log| query.log_dirs.contains(&log.facts.log_dir)) {
        let size = active_bytes.entry(topic(log)).or_default();
        *size += log.facts.segments.last().map_or(0, |segment| segment.freed);
        let is_row = |row: &RowName| matches!(row, RowName::Segments(name, _) if *name == log.facts.dir_name);
        let is_named =
            query.losing_topics().any(|name| name == topic(log)) || query.request.choices.rows.iter().any(is_row);
        if is_named || *size >= MIN_LISTED_ACTIVE_BYTES {
            offered.insert(topic(log));
        }
    }
    offered
}

/// Checks whether `log` ends after its leader's. If such a follower lost its active segment, its log would start at its
/// end, and it would skip the records that the leader writes next.
pub(super) fn is_ahead_of_leader(host: &Host, log: &RetainedLog) -> bool {
    let leader = host.cluster().and_then(|cluster| cluster.leader_copies.get(&log.facts.topic_partition));
    leader.is_some_and(|leader| Some(leader.log_end) < log.facts.log_end_offset.filter(|end| *end != UNREAD_END))
}

/// Returns the logs of the named topics and partitions, or all logs if `names` is empty.
fn named_logs<'a>(host: &Host, logs: &'a [RetainedLog], names: &[String]) -> Result<Vec<&'a RetainedLog>, OpError> {
    let partitions = || logs.iter().map(|log| &log.facts.topic_partition);
    let topics: BTreeSet<&str> = partitions().map(|partition| partition.topic.as_str()).collect();
    // A topic's name may look like a partition's, and counts first. `TOPIC:` and `TOPIC:N` are unambiguous.
    let matches = |name: &String, partition: &TopicPartition| {
        if let Some((topic, number)) = name.split_once(':') {
            partition.topic == topic && (number.is_empty() || number.parse() == Ok(partition.partition))
        } else if topics.contains(name.as_str()) {
            partition.topic == *name
        } else {
            partition.to_string() == *name
        }
    };
    let is_missing = |name: &&String| !partitions().any(|partition| matches(name, partition));
    if let Some(missing) = names.iter().find(is_missing) {
        return Err(host.not_found_error(&format!("the topic or partition {missing}")));
    }
    let is_named = |log: &&RetainedLog| {
        let partition = &log.facts.topic_partition;
        names.is_empty() || names.iter().any(|name| matches(name, partition))
    };
    Ok(logs.iter().filter(is_named).collect())
}

/// Selects segments log by log, and remembers why others were left out or count as data loss.
#[derive(Debug)]
struct SegmentSelector<'a> {
    now: Timestamp,
    /// The latest time that has been reached even if this host's clock is wrong.
    certain_time: Timestamp,
    last_write: Option<Timestamp>,
    /// Topics with segments that were left out because their settings are unknown.
    left_out: BTreeSet<&'a str>,
    /// Topics whose segments count as data loss because their settings are unknown.
    counted_as_loss: BTreeSet<&'a str>,
    /// Topics that were left out because they may be tiered.
    tiered: BTreeSet<&'a str>,
    /// Topics with harmless segments whose cleanup policy is inferred from the cleaner checkpoint.
    inferred_policy: BTreeSet<&'a str>,
    /// Bytes of the segments that expired after the last write.
    expired_since_last_write: u64,
}

impl<'a> SegmentSelector<'a> {
    fn new(now: Timestamp, last_write: Option<Timestamp>) -> Self {
        // After a long gap krescue cannot distinguish an outage from a wrong clock. The time of the last write has
        // passed in either case.
        let certain_time = match last_write {
            Some(at) if now.0.abs_diff(at.0) <= CLOCK_TRUSTED_MS => now,
            Some(at) => at.min(now),
            None => Timestamp(0),
        };
        Self {
            now,
            certain_time,
            last_write,
            left_out: BTreeSet::new(),
            counted_as_loss: BTreeSet::new(),
            tiered: BTreeSet::new(),
            inferred_policy: BTreeSet::new(),
            expired_since_last_write: 0,
        }
    }

    /// Selects what the next retention pass deletes. Under `what_if` limits all of it is data loss.
    fn past_retention(&mut self, log: &'a RetainedLog, what_if: Option<WhatIf>) -> Option<FreeableLog> {
        if self.skips_as_tiered(log) {
            return None;
        }
        let limits = log.limits.what_if(what_if.unwrap_or_default());
        let next_pass = plan_retention(&log.facts, &limits, self.now);
        let is_policy_unknown = limits.evidence.policy == PolicyEvidence::Unknown;
        let found = if is_policy_unknown { None } else { expired_segments(&log.facts, &next_pass, what_if.is_none()) };
        let count = found.as_ref().map_or(0, |found| found.segments.len());
        if self.count_assumed_expired(log, &limits) > count {
            self.left_out.insert(topic(log));
        }
        let mut found = found?;
        // `presumed_past` stays 0, so a segment that may not have expired is deleted only if its other replicas are
        // known. Unlike `--free`, this goal has no size that would limit what a wrong clock deletes.
        self.discount_uncertain_expiry(log, &mut found);
        Some(found)
    }

    /// Selects every segment that `--free` may delete. `presumed_past` counts those that have expired if the assumed
    /// settings and this host's clock are right.
    fn oldest(&mut self, log: &'a RetainedLog) -> Option<FreeableLog> {
        if self.skips_as_tiered(log) {
            return None;
        }
        let next_pass = plan_retention(&log.facts, &log.limits, self.now);
        let mut found = freeable_closed_segments(&log.facts, &log.limits, &next_pass)?;
        if log.limits.evidence.policy == PolicyEvidence::Unknown {
            self.left_out.insert(topic(log));
            return None;
        }
        if !log.limits.evidence.are_limits_known() {
            self.counted_as_loss.insert(topic(log));
        }
        let expired = self.count_assumed_expired(log, &log.limits);
        if expired > next_pass.deleted_count() || self.certain_time < self.now {
            found.presumed_past = expired.min(found.segments.len());
        }
        self.discount_uncertain_expiry(log, &mut found);
        Some(found)
    }

    /// Adds the active segment to the `closed` ones if it has certainly expired, or if it `is_offered` anyway.
    fn with_active(
        &mut self,
        log: &'a RetainedLog,
        closed: Option<&FreeableLog>,
        is_offered: bool,
    ) -> Option<FreeableLog> {
        let is_expired = plan_retention(&log.facts, &log.limits, self.certain_time).rolls_at.is_some();
        let policy = log.limits.evidence.policy;
        if policy == PolicyEvidence::Unknown || !(is_expired || is_offered) {
            return None;
        }
        let found = with_active_segment(log, closed, is_expired)?;
        if is_expired && policy == PolicyEvidence::NeverCompacted {
            self.inferred_policy.insert(topic(log));
        }
        Some(found)
    }

    /// Checks whether `log` may be tiered, and remembers its topic if that keeps closed segments from being selected.
    fn skips_as_tiered(&mut self, log: &'a RetainedLog) -> bool {
        let is_tiered = log.limits.may_be_tiered();
        if is_tiered && log.facts.segments.len() > 1 {
            self.tiered.insert(topic(log));
        }
        is_tiered
    }

    /// Counts the closed segments that Kafka would delete if the assumed limits were right.
    fn count_assumed_expired(&self, log: &RetainedLog, limits: &RetentionLimits) -> usize {
        let next_pass = plan_retention(&log.facts, &limits.as_assumed(), self.now);
        let closed = log.facts.segments.len().saturating_sub(1);
        next_pass.deleted_count().min(closed)
    }

    /// Turns the segments that had not expired at the certain time into data loss.
    fn discount_uncertain_expiry(&mut self, log: &'a RetainedLog, found: &mut FreeableLog) {
        let certainly_expired = plan_retention(&log.facts, &log.limits, self.certain_time).deleted_count();
        let later = found.segments.iter_mut().skip(certainly_expired);
        for segment in later.filter(|segment| segment.past_retention) {
            segment.past_retention = false;
            self.expired_since_last_write += segment.freed;
        }
        let is_inferred = log.limits.evidence.policy == PolicyEvidence::NeverCompacted;
        if is_inferred && found.segments.iter().any(|segment| segment.past_retention) {
            self.inferred_policy.insert(topic(log));
        }
    }

    fn left_out_text(&self) -> String {
        let names = topic_list(self.left_out.iter().copied());
        format!("The retention settings of {names} are not known, so krescue left their segments out.")
    }

    fn notes(&self, advice: &str, by_retention: bool) -> Vec<String> {
        let names = |topics: &BTreeSet<&str>| (!topics.is_empty()).then(|| topic_list(topics.iter().copied()));
        let left_out = names(&self.left_out).map(|_| format!("{} {advice}", self.left_out_text()));
        let counted_as_loss = names(&self.counted_as_loss).map(|names| {
            format!("The retention settings of {names} are not known, so deleting their segments counts as data loss. {advice}")
        });
        let tiered = names(&self.tiered).map(|names| {
            format!(
                "Left out because of tiered storage: {names}. It is unknown which segments are uploaded. From Kafka 3.9 on, \
                 --bootstrap HOST:PORT asks the leaders."
            )
        });
        let inferred = names(&self.inferred_policy).map(|names| {
            format!(
                "The cleanup.policy of {names} is taken as delete, because the cleaner checkpoint shows no compaction. \
                 Confirm it with --config FILE or --topic-config FILE."
            )
        });
        let notes = [left_out, counted_as_loss, tiered, inferred, self.clock_note(by_retention)];
        notes.into_iter().flatten().collect()
    }

    fn clock_note(&self, by_retention: bool) -> Option<String> {
        if self.expired_since_last_write == 0 {
            return None;
        }
        let cause = match self.last_write {
            Some(at) => {
                let gap = duration(self.now.0.abs_diff(at.0) / 1000);
                format!("The broker last wrote {gap} ago, or this host's clock is wrong.")
            }
            None => "The time of the broker's last write is unknown.".to_owned(),
        };
        let advice = if by_retention {
            " They are kept if the metadata does not show their other replicas. Use --free SIZE to delete the safest segments first."
        } else {
            ""
        };
        Some(format!(
            "{cause} Segments that expired since then ({}) count as data loss.{advice}",
            bytes(self.expired_since_last_write)
        ))
    }
}

fn topic(log: &RetainedLog) -> &str {
    &log.facts.topic_partition.topic
}

/// Adds the mirrors to each partition, from the offset syncs in the log dirs. Also returns warnings about them.
///
/// Without `may_read`, no batch is read, and a topic that indicates a mirror makes its progress unknown. If neither the
/// log dirs nor the metadata have such a topic, there is no warning.
fn with_mirrors(
    context: &Context,
    host: &Host,
    logs: Vec<FreeableLog>,
    may_read: bool,
) -> (Vec<FreeableLog>, Vec<String>) {
    if logs.is_empty() {
        return (logs, Vec::new());
    }
    if !may_read {
        let why = first_mirror_dir(host).map(|first| {
            format!(
                "the topic {first} is on this broker, but batches are not read while the broker is running \
                 ({} queries the cluster)",
                CommandLine::mirror_flows()
            )
        });
        return assign_mirrors(logs, &[], &[], why.as_slice());
    }
    let counter = AtomicU64::new(0);
    let request = FactsRequest {
        log_dirs: &host.log_dirs,
        host: &context.host_name,
        now: context.now,
        thinning: SyncThinning::default(),
        counter: &counter,
    };
    match read_copied_facts(host.disk(), request, host.topics().image.as_deref()) {
        Ok(facts) => {
            let (logs, mut warnings) =
                assign_mirrors(logs, &mirror_progress(&facts), &hidden_mirrors(&facts), &remote_syncs_warnings(&facts));
            let findings = facts.findings.iter().filter(|finding| finding.place.contains("mm2-offset-syncs"));
            warnings.extend(findings.map(|finding| format!("{}: {}", finding.place, finding.text)));
            (logs, warnings)
        }
        Err(error) => {
            let why = format!("cannot read what mirrors have copied: {}", error.message());
            assign_mirrors(logs, &[], &[], &[why])
        }
    }
}

/// Adds to each partition the `mirrors` whose progress is known and the `hidden` ones whose progress is not. `unread`
/// has the reasons why further mirrors may exist.
fn assign_mirrors(
    logs: Vec<FreeableLog>,
    mirrors: &[MirrorProgress],
    hidden: &[HiddenMirror],
    unread: &[String],
) -> (Vec<FreeableLog>, Vec<String>) {
    let add_mirrors = |log: FreeableLog| {
        let topic = log.topic_partition.topic.clone();
        let copies = mirror_copies(mirrors, &log);
        let hidden = hidden.iter().filter(|mirror| mirror.may_copy(&topic));
        let mut unknown: Vec<String> = hidden.map(ToString::to_string).collect();
        if may_be_mirrored(&topic) {
            unknown.extend(unread.iter().cloned());
        }
        log.mirrored_by(copies, unknown)
    };
    let logs: Vec<FreeableLog> = logs.into_iter().map(add_mirrors).collect();
    let mut warnings = lagging_mirror_warnings(&logs);
    let unknown: BTreeSet<&String> = logs.iter().flat_map(|log| &log.unknown_mirrors).collect();
    let lead = "It is unknown whether a mirror has the records to be deleted, so deleting them counts as data loss";
    warnings.extend(unknown.into_iter().map(|why| format!("{lead}: {why}")));
    (logs, warnings)
}

/// Returns a message for each offset-syncs partition that is on other brokers.
fn remote_syncs_warnings(facts: &MirrorClusterFacts) -> Vec<String> {
    let command = CommandLine::mirror_flows().to_string();
    let warnings = unread_syncs_topics(facts).into_iter().map(|unread| {
        let brokers: Vec<String> = unread.brokers.iter().map(ToString::to_string).collect();
        let place = format!("{}-{} is on broker {}", unread.topic, unread.partition, brokers.join(", "));
        format!("{place} (run {command} there or against the cluster)")
    });
    warnings.collect()
}

/// Returns a partition dir that indicates a mirror, preferably one with offset syncs.
pub(super) fn first_mirror_dir(host: &Host) -> Option<String> {
    let listed = host.log_dirs.iter().filter_map(|dir| host.disk().list(dir).ok()).flatten();
    let is_of_mirror = |name: &String| name.rsplit_once('-').is_some_and(|(topic, _)| indicates_mirror(topic));
    let names = listed.map(|entry| entry.name).filter(is_of_mirror);
    names.min_by_key(|name| (!name.starts_with(OFFSET_SYNCS_PREFIX), name.clone()))
}

/// Returns how far each of the `mirrors` that copies `log` has come.
fn mirror_copies(mirrors: &[MirrorProgress], log: &FreeableLog) -> Vec<MirrorCopy> {
    let copies = mirrors.iter().filter_map(|mirror| {
        // A sync after the log end offset belongs to an earlier topic of the same name.
        let is_of_this_log = |copied: &Offset| log.log_end_offset.is_none_or(|end| *copied < end);
        let copied = mirror.last_copied_offset(&log.topic_partition)?.filter(is_of_this_log);
        Some(MirrorCopy { mirror: mirror.target_alias.clone(), copied, last_sync: mirror.last_sync_at })
    });
    copies.collect()
}

/// Returns a warning for each mirror that may not have copied all deletable records.
fn lagging_mirror_warnings(logs: &[FreeableLog]) -> Vec<String> {
    let mut partition_counts: BTreeMap<&str, u64> = BTreeMap::new();
    for log in logs {
        let Some(end) = log.segments.last().map(|last| last.next_offset) else {
            continue;
        };
        for mirror in log.mirrors.iter().filter(|mirror| mirror.uncopied(log.log_start_offset, end) > 0) {
            *partition_counts.entry(&mirror.mirror).or_default() += 1;
        }
    }
    let warnings = partition_counts.into_iter().map(|(mirror, count)| {
        format!(
            "The mirror {mirror} may not have copied all deletable records of {}. Deleting them counts as \
             data loss, and they are kept if the ISR is unknown.",
            plural(count, "partition", "partitions")
        )
    });
    warnings.collect()
}
