//! Reads the segments and the retention settings of all partitions on this host, as far as the caller's `Extent` needs
//! them. In this file, a *log* is one partition on disk, and `live` holds the answers of running brokers.
//!
//! The leaders report which local segments are in tiered storage. Without them, `__remote_log_metadata` is read from
//! disk.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use super::compaction::partition_dir;
use super::evidence::assess_retention;
use super::hanging::report_hanging;
use super::{EffectiveConfig, RetentionDoubt};
use crate::client::{Client, ClusterMetadata, EpochRequest, OffsetSpec};
use crate::engine::{
    AgeCheck, LogEndNeed, Reading, RemoteLogsRequest, RetentionBounds, RetentionSpec, read_lineage, read_remote_logs,
    read_retention_with_times,
};
use crate::host::Host;
use crate::host::launch::server_log_of_process;
use crate::host::topics::overruled_value_findings;
use crate::host::zookeeper::ZooKeeperReading;
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::{ConfigKey, LogConfig, MetadataImage, SettingsTable};
use crate::observe::server_log::CleanerLog;
use crate::ops::cluster::ReportedLogs;
use crate::ops::startup::probe::process_start;
use crate::ops::{Context, OpError};
use crate::plan::retention::surprise::LateWrite;
use crate::plan::retention::uploads::Lineage;
use crate::plan::retention::{
    BrokerRules, CheckpointTimes, CleanerGaveUp, FactSources, HostRetention, LogFacts, LogRole, RetainedLog,
    RetentionLimits, TopicPlacement, WhatIf,
};
use crate::plan::{PlanKind, RecoveryPlan, Verdict};
use crate::present::text::topic_list;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The partitions of a host, with everything that retention depends on.
#[derive(Debug, Clone)]
pub(crate) struct HostLogs {
    /// The partitions, the broker's rules and the time of the evaluation.
    pub host: HostRetention,
    /// Findings about a log dir, or about the host if the path is `None`.
    pub findings: Vec<(Option<PathBuf>, Finding)>,
    /// When a broker last wrote in these dirs.
    pub newest_write: Option<Timestamp>,
    pub settings_source: String,
    /// The topics whose retention settings are not fully known.
    pub uncertain_topics: BTreeMap<String, RetentionDoubt>,
    /// Every setting of every topic.
    pub settings: Arc<SettingsTable>,
    /// The source and the age of each kind of fact.
    pub sources: FactSources,
}

/// What a reading of the partitions must answer.
#[derive(Clone, Copy)]
pub(crate) enum Extent<'a> {
    /// Every segment gets its verdict and the reason.
    Everything,
    /// Like `Everything`, but the closed segments of these partitions were read already.
    Reusing(&'a [&'a LogFacts]),
    /// Only what the next retention pass deletes is needed. Segments that the plan has scanned are not read again.
    NextPass(Option<&'a RecoveryPlan>),
    /// For a cleanup: the topics and partitions that it names (none means all), the retention limits that it proposes
    /// for them, and when the log end offsets must be read.
    Cleanup(&'a [String], WhatIf, LogEndNeed),
}

impl<'a> Extent<'a> {
    fn already_read(self) -> &'a [&'a LogFacts] {
        if let Self::Reusing(logs) = self { logs } else { &[] }
    }

    /// Returns what to do about a segment whose records are newer than Kafka thinks. A cleanup corrects its age. Others
    /// report it if it counts as expired, and a recovery also reports suspect segments that have not expired yet.
    fn age_check(self) -> AgeCheck {
        match self {
            Self::Cleanup(..) => AgeCheck::Correct,
            Self::NextPass(Some(plan)) if plan.act == PlanKind::Recover => AgeCheck::ReportSuspects,
            Self::NextPass(_) | Self::Everything | Self::Reusing(_) => AgeCheck::ReportExpired,
        }
    }

    /// Returns the function that gives the engine a partition's *frontier*: the age and size limits that decide how far
    /// it must be read. `None` means that every segment is read. Of the topic's own limit and the one that a cleanup
    /// proposes, the stricter counts.
    fn frontiers(
        self,
        config: &'a EffectiveConfig,
        live: Option<&'a ReportedLogs>,
        now: Timestamp,
        skips_batches: bool,
    ) -> impl Fn(&TopicPartition, &str) -> Option<RetentionBounds<'a>> + Sync {
        let mut scanned_by_dir = HashMap::new();
        if let Self::NextPass(Some(plan)) = self {
            let logs = plan
                .partitions()
                .filter(|log| matches!(log.verdict, Verdict::Nothing | Verdict::Recover | Verdict::Ask(_)));
            scanned_by_dir.extend(logs.map(|log| match (&log.verdict, log.segments.split_last()) {
                // `Ask` means that the operator must decide about damage, and may keep the records after it. So the
                // plan's scan of the last segment is not reused.
                (Verdict::Ask(_), Some((active, closed))) if active.valid_bytes < Some(active.bytes) => {
                    (&*log.dir_name, closed)
                }
                _ => (&*log.dir_name, log.segments.as_slice()),
            }));
        }
        // A broker with a tiered topic has tiered storage enabled, whether or not its configuration was read.
        let rules = BrokerRules { remote_storage: true, ..config.broker_rules() };
        let limits_by_topic = Mutex::new(HashMap::new());
        move |partition, dir_name| {
            let topic = partition.topic.as_str();
            let what_if = match self {
                Self::Everything | Self::Reusing(_) => return None,
                Self::Cleanup(names, limits, _)
                    // A name is `TOPIC`, `TOPIC-N` or `TOPIC:N`. A false match only makes the reading go further.
                    if names.is_empty() || names.iter().any(|name| name.starts_with(topic)) =>
                {
                    limits
                }
                _ => WhatIf::default(),
            };
            let mut limits_by_topic = limits_by_topic.lock().unwrap_or_else(PoisonError::into_inner);
            let topic_limits: RetentionLimits = *limits_by_topic
                .entry(topic.to_owned())
                .or_insert_with(|| RetentionLimits::of(topic, &config.for_topic(topic).0, rules));
            let stricter = |limit: i64, proposed: Option<i64>| {
                let limits = proposed.into_iter().chain([limit]);
                limits.filter(|limit| *limit >= 0 && topic_limits.deletes()).min()
            };
            let max_bytes = stricter(topic_limits.retention_bytes, what_if.retention_bytes);
            // The size limit waits for a compaction that is due, and that depends on every segment.
            let needs_all = topic_limits.policy.compacts() && max_bytes.is_some() && !skips_batches;
            let max_age = stricter(topic_limits.retention_ms, what_if.retention_ms);
            let log_start = live.and_then(|live| live.log_starts.get(partition));
            Some(RetentionBounds {
                expired_before: max_age.map(|ms| Timestamp(now.0.saturating_sub(ms))),
                max_bytes: max_bytes.map(i64::unsigned_abs),
                log_start: log_start.copied().unwrap_or_default(),
                end_need: if let Self::Cleanup(.., end) = self { end } else { LogEndNeed::Never },
                age_check: self.age_check(),
                needs_all,
                reading: if skips_batches { Reading::Structure } else { Reading::AsBoot },
                scanned: scanned_by_dir.get(dir_name).copied().unwrap_or_default(),
            })
        }
    }
}

/// Reads the logs of a broker for retention, with the settings of the cluster that `--bootstrap` names, if any. A
/// cluster that does not answer is reported as a finding.
pub(crate) fn read_logs_with_cluster(
    context: &Context,
    host: &Host,
    selection: Option<BTreeSet<TopicPartition>>,
) -> Result<HostLogs, OpError> {
    ask_brokers_and_read_logs(context, host, selection, Extent::Everything)
}

/// Works like [`read_logs_with_cluster`], but reads only what `extent` needs.
pub(crate) fn ask_brokers_and_read_logs(
    context: &Context,
    host: &Host,
    selection: Option<BTreeSet<TopicPartition>>,
    extent: Extent<'_>,
) -> Result<HostLogs, OpError> {
    let answer = ReportedLogs::query_if_bootstrap(context, host);
    let live = answer.as_ref().and_then(|answer| answer.as_ref().ok());
    let mut read = read_logs(context, host, selection, live, extent, &|| true)?;
    if let Some(Err(error)) = answer {
        let why = error.in_one_line();
        read.findings.push((None, cluster_unreachable_warning(&why)));
        read.sources.silence = Some(why);
    }
    Ok(read)
}

/// Reads the segments and settings of the selected partitions, as far as `extent` needs them. The answers of the
/// running brokers replace the values in the files. The reading stops early once `is_wanted` returns `false`.
pub(crate) fn read_logs(
    context: &Context,
    host: &Host,
    selection: Option<BTreeSet<TopicPartition>>,
    live: Option<&ReportedLogs>,
    extent: Extent<'_>,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Result<HostLogs, OpError> {
    let topics = host.topics_with_metadata();
    let broker_id = host.node_id();
    let config = EffectiveConfig::in_effect(host, topics).for_log_dirs_of(host.identity.node_id);
    let config = Arc::new(match live {
        // This host's broker is down and another one answered, so only topic and cluster-wide settings count.
        Some(live) if live.answered_by.is_some() => config.with_other_brokers(&live.settings),
        Some(live) => config.with_reported(live.settings.clone()),
        None => config,
    });
    let spec = retention_spec(context, host, &config, selection);
    let frontiers = extent.frontiers(&config, live, context.now, host.skips_batches());
    let (reading, write_times) =
        read_retention_with_times(host.disk(), &spec, &frontiers, extent.already_read(), is_wanted)?;
    let cleaner = cleaner_log(host);
    let broker = config.broker_rules();
    let mut config_by_topic: BTreeMap<String, Arc<LogConfig>> = BTreeMap::new();
    let mut logs = Vec::with_capacity(reading.logs.len());
    for mut facts in reading.logs {
        if let Some(live) = live {
            live.apply_to(&mut facts);
        }
        let topic = facts.topic_partition.topic.clone();
        let topic_config = config_by_topic.entry(topic).or_insert_with_key(|topic| Arc::new(config.for_topic(topic).0));
        let log = retained_log(facts, topic_config, broker, topics.image.as_deref(), broker_id);
        logs.push(with_cleaner_error(log, &cleaner));
    }
    let assessment = assess_retention(&mut logs, host, topics, &config);
    let upload_warnings = add_uploads(context, host, &mut logs, live, is_wanted);
    let settings = Arc::new(config.settings_table());
    add_late_writes(&mut logs, &write_times, &reading.checkpoints, &settings);

    let overruled = topics.file.iter().flat_map(|file| overruled_value_findings(file, &config.reported));
    let has_overrides_on_disk = topics.image.is_some() || context.settings.topic_config_file.is_some();
    let lacks_overrides = live.is_none() && !has_overrides_on_disk;
    let mut findings: Vec<(Option<PathBuf>, Finding)> = topics
        .findings
        .iter()
        .filter(|finding| !lacks_overrides || finding.code == FindingCode::ConfigInvalid)
        .cloned()
        .chain((lacks_overrides && !logs.is_empty()).then(|| unknown_overrides_warning(topics.zookeeper.as_ref())))
        .chain(live.and_then(|live| refused_settings_warning(live, has_overrides_on_disk)))
        .chain(overruled)
        .chain(assessment.findings)
        .chain(upload_warnings)
        .chain(config.findings(config_by_topic.keys().map(String::as_str)))
        .map(|finding| (None, finding))
        .collect();
    findings.extend(cleaner.thread_error.map(|cause| (None, dead_cleaner_warning(&cause))));
    findings.extend(reading.findings.into_iter().map(|(dir, finding)| (Some(dir), finding)));
    let mut retention = HostRetention { logs, broker, now: context.now, is_served: !host.broker_state.is_down() };
    report_hanging(context, &config, live, &mut retention, reading.newest_write);
    Ok(HostLogs {
        host: retention,
        findings,
        newest_write: reading.newest_write,
        settings_source: live.map_or_else(|| topics.source.clone(), ReportedLogs::source_text),
        uncertain_topics: assessment.uncertain_topics,
        settings,
        sources: FactSources {
            asked: live.map(|live| live.at),
            silence: None,
            log_starts: live.map_or_default(|live| live.log_starts.keys().cloned().collect()),
            settings: live.map_or_default(|live| live.settings.keys().cloned().collect()),
            checkpoints: reading.checkpoints,
            metadata: topics.image.as_ref().map(|image| image.timestamp),
            from_zookeeper: topics.is_zookeeper,
        },
    })
}

fn unknown_overrides_warning(zookeeper: Option<&ZooKeeperReading>) -> Finding {
    let why = zookeeper.and_then(|reading| reading.cluster().err());
    let no_log = "this host has no readable KRaft metadata log. A broker in ZooKeeper mode has none";
    let text = format!("Topic overrides are unknown: {}.", why.as_deref().unwrap_or(no_log));
    Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text).next(
        "Save the output of kafka-topics.sh --describe or kafka-configs.sh --describe and pass it \
         with --topic-config FILE. If a broker is running, use --bootstrap HOST:PORT.",
    )
}

/// Returns a warning if the broker refused to describe some topics.
fn refused_settings_warning(live: &ReportedLogs, has_overrides_on_disk: bool) -> Option<Finding> {
    let (_, code) = live.refused.first_key_value()?;
    let names = topic_list(live.refused.keys().map(String::as_str));
    let instead = if has_overrides_on_disk {
        "krescue uses the values on disk, which may be out of date"
    } else {
        "Their overrides are not on disk either, so they are unknown"
    };
    let text = format!("The broker did not return the settings of {names} ({code}). {instead}.");
    let finding = Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text);
    Some(finding.next("Connect as a user with DESCRIBE_CONFIGS on topics: --command-config FILE."))
}

/// Reads the log cleaner's errors since the running broker started. A restart makes the cleaner try again.
pub(crate) fn cleaner_log(host: &Host) -> CleanerLog {
    let log = host.broker_state.pid().and_then(|pid| server_log_of_process(pid).ok()?);
    log.map_or_default(|log| CleanerLog::read(&log, process_start(host).map(|at| at.0)))
}

fn dead_cleaner_warning(cause: &str) -> Finding {
    let text = format!(
        "A log cleaner thread crashed and is not restarted. Its partitions are not compacted, and \
         compact,delete partitions are not trimmed ({cause})."
    );
    Finding::new(FindingCode::CleanerGaveUp, Severity::Warning, text)
        .next("Fix the cause, then restart the broker when preflight --stop allows it.")
}

/// Combines the files of a partition with its settings and its metadata.
fn retained_log(
    facts: LogFacts,
    config: &Arc<LogConfig>,
    broker: BrokerRules,
    image: Option<&MetadataImage>,
    broker_id: Option<i32>,
) -> RetainedLog {
    let topic = &facts.topic_partition.topic;
    let in_image = image.and_then(|image| image.partition(&facts.topic_partition));
    RetainedLog {
        config: Arc::clone(config),
        // A broker that holds a tiered topic has tiered storage enabled, whether or not its configuration was read.
        limits: RetentionLimits::of(topic, config, BrokerRules { remote_storage: true, ..broker }),
        gave_up: None,
        leads: in_image.zip(broker_id).map(|(partition, id)| partition.leader == Some(id)),
        placement: image.zip(in_image).and_then(|(image, partition)| {
            Some(TopicPlacement {
                partitions: image.topic(topic)?.partitions.numbered().len() as u64,
                replicas: partition.replicas.len() as u64,
            })
        }),
        facts,
    }
}

/// Records whether the log cleaner has died, or has marked the partition as uncleanable.
fn with_cleaner_error(mut log: RetainedLog, cleaner: &CleanerLog) -> RetainedLog {
    let uncleanable = cleaner.uncleanable.iter().find(|entry| entry.partition == log.facts.topic_partition);
    log.limits.cleaner_gave_up = uncleanable.is_some();
    log.limits.evidence.cleaner_died = cleaner.thread_error.is_some();
    log.gave_up = uncleanable.map(|entry| CleanerGaveUp { at: entry.marked_at.clone(), cause: entry.cause.clone() });
    log
}

fn cluster_unreachable_warning(why: &str) -> Finding {
    let text = format!("The brokers could not be queried, so krescue uses the files on disk: {why}");
    Finding::new(FindingCode::ClusterNotAsked, Severity::Warning, text).next(
        "High watermarks, log start offsets and settings may be out of date. Pass a running \
         broker with --bootstrap.",
    )
}

/// Notes in each partition a write whose records had such old timestamps that almost no retention was left for them.
/// Topics with broker timestamps are skipped, because their producers cannot cause that.
fn add_late_writes(
    logs: &mut [RetainedLog],
    write_times: &[Vec<Timestamp>],
    checkpoints: &BTreeMap<PathBuf, CheckpointTimes>,
    settings: &SettingsTable,
) {
    let mut uses_broker_time = BTreeMap::new();
    for (log, written) in logs.iter_mut().zip(write_times) {
        let last_alive = checkpoints.get(&log.facts.log_dir).and_then(|times| times.high_watermarks);
        let late_write = last_alive.and_then(|at| LateWrite::find(log, written, at));
        let topic = &log.facts.topic_partition.topic;
        let is_late = late_write.is_some()
            && !*uses_broker_time.entry(topic.clone()).or_insert_with(|| settings.uses_broker_time(topic));
        log.limits.evidence.late_write = if is_late { late_write } else { None };
    }
}

fn retention_spec(
    context: &Context,
    host: &Host,
    config: &Arc<EffectiveConfig>,
    selection: Option<BTreeSet<TopicPartition>>,
) -> RetentionSpec {
    let config_for_isr = Arc::clone(config);
    let config_for_policy = Arc::clone(config);
    let compacts_by_topic = Mutex::new(BTreeMap::new());
    RetentionSpec {
        log_dirs: host.log_dirs.clone(),
        selection,
        beside: host.broker_state.log_dir_use(context),
        is_sole_in_sync: Arc::new(move |partition| config_for_isr.is_sole_in_sync(partition)),
        is_compacted: Arc::new(move |partition| {
            let topic = &partition.topic;
            let mut compacts_by_topic = compacts_by_topic.lock().unwrap_or_else(PoisonError::into_inner);
            let compacts = || config_for_policy.for_topic(topic).0.cleanup_policy.value.compacts();
            *compacts_by_topic.entry(topic.clone()).or_insert_with(compacts)
        }),
        threads: context.settings.threads.as_ref().map(|threads| threads.value),
    }
}

/// Sets the log start offset of each tiered log, and the offset up to which it is in remote storage. Returns a warning
/// for each partition of `__remote_log_metadata` that cannot be read.
fn add_uploads(
    context: &Context,
    host: &Host,
    logs: &mut [RetainedLog],
    live: Option<&ReportedLogs>,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Vec<Finding> {
    let is_tiered = |log: &&mut RetainedLog| {
        log.limits.tiered && log.config.remote_storage_enable.value && log.facts.role == LogRole::Current
    };
    let mut tiered = Vec::new();
    // These partitions have no answer from their leader. Their *lineage* is their topic id and their leader epochs.
    let mut partitions = BTreeMap::new();
    for log in logs.iter_mut().filter(is_tiered) {
        let facts = &log.facts;
        let reported = live.and_then(|live| live.uploads.get(&facts.topic_partition));
        log.limits.evidence.uploaded_until = reported.copied();
        let lineage = if reported.is_none() { read_lineage(host.disk(), &partition_dir(facts)) } else { None };
        let first = facts.segments.first().map(|segment| segment.base_offset);
        let local_start = first.unwrap_or(Offset::ZERO).max(facts.log_start_offset);
        if let Some(lineage) = &lineage {
            let id = (lineage.topic_id, facts.topic_partition.partition);
            partitions.insert(id, local_start);
        }
        tiered.push((log, lineage, local_start));
    }
    if tiered.is_empty() {
        return Vec::new();
    }
    let rate = context.settings.live_read_rate.value;
    let request = RemoteLogsRequest {
        log_dirs: &host.log_dirs,
        local_starts: &partitions,
        bytes_per_second: (!host.broker_state.is_down()).then_some(rate),
        is_wanted,
    };
    let remote = read_remote_logs(host.disk(), &request);
    for (log, lineage, local_start) in tiered {
        let partition = &log.facts.topic_partition;
        if let Some(lineage) = lineage {
            let state = remote.logs.get(&(lineage.topic_id, partition.partition));
            log.limits.evidence.uploaded_until = state.map(|state| state.uploaded_until(&lineage, local_start));
        }
        // Kafka does not raise the log start offset of a tiered log to its first local segment.
        if !live.is_some_and(|live| live.log_starts.contains_key(partition)) {
            let checkpointed = remote.log_starts.get(partition);
            log.facts.log_start_offset = checkpointed.copied().unwrap_or(Offset::ZERO);
        }
    }
    let findings = remote.ignored_dirs.iter().map(|(dir, why)| {
        let text = format!(
            "The upload state in {} cannot be read ({why}). Segments that only it knows count as not uploaded.",
            dir.display()
        );
        Finding::new(FindingCode::TieredStorage, Severity::Warning, text)
            .next("Ask the leaders instead with --bootstrap HOST:PORT (Kafka 3.9 and later).")
    });
    findings.collect()
}

/// Asks the leaders how much of this host's tiered partitions is uploaded. A partition without an answer is left out.
pub(crate) async fn ask_uploads(client: &Client, host: &Host, logs: &mut ReportedLogs) {
    let tiered = logs.settings.iter().filter(|(_, settings)| {
        let enable = settings.get(ConfigKey::REMOTE_STORAGE_ENABLE.topic_key);
        enable.is_some_and(|setting| setting.value.eq_ignore_ascii_case("true"))
    });
    let topics: Vec<String> = tiered.map(|(topic, _)| topic.clone()).collect();
    if topics.is_empty() {
        return;
    }
    let Ok(metadata) = client.metadata(Some(&topics)).await else {
        return;
    };
    for (leader, replicas) in local_replicas(&metadata, host) {
        let partitions: Vec<TopicPartition> = replicas.keys().cloned().collect();
        for (partition, start) in
            client.known_offsets(leader, OffsetSpec::LogStart, &partitions).await.unwrap_or_default()
        {
            // The replica itself reported only where its local segments start.
            if let Some(local) = logs.log_starts.get_mut(&partition) {
                *local = start.min(*local);
            }
        }
        logs.uploads.extend(uploaded_by(client, leader, &replicas).await);
    }
}

/// Returns the partitions of `metadata` that this host has under the same topic id, by leader.
fn local_replicas(metadata: &ClusterMetadata, host: &Host) -> BTreeMap<i32, BTreeMap<TopicPartition, Lineage>> {
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    for (partition, state) in &metadata.partitions {
        let mut dirs = host.log_dirs.iter();
        let local = dirs.find_map(|dir| read_lineage(host.disk(), &dir.join(partition.to_string())));
        let local = local.filter(|lineage| metadata.topic_ids.get(&partition.topic) == Some(&lineage.topic_id));
        if let Some((leader, local)) = state.leader.zip(local) {
            by_leader.entry(leader).or_default().insert(partition.clone(), local);
        }
    }
    by_leader
}

/// Returns for each replica the offset below which its records both match those of `leader` and are in tiered storage.
async fn uploaded_by(
    client: &Client,
    leader: i32,
    replicas: &BTreeMap<TopicPartition, Lineage>,
) -> Vec<(TopicPartition, Offset)> {
    let partitions: Vec<TopicPartition> = replicas.keys().cloned().collect();
    let latest_epochs = replicas.iter().filter_map(|(partition, local)| {
        Some(EpochRequest { partition: partition.clone(), epoch: local.epochs.last()?.epoch })
    });
    let latest_epochs: Vec<_> = latest_epochs.collect();
    let uploaded = client.last_tiered_offsets(leader, &partitions).await.unwrap_or_default();
    let ends = client.epoch_ends(leader, &latest_epochs).await.unwrap_or_default();
    uploaded
        .into_iter()
        .filter_map(|(partition, last)| {
            let end = ends.get(&partition)?.ok()?;
            let local = replicas.get(&partition)?;
            let common_end = local.shared_with_leader(end.epoch?, end.end_offset?)?;
            Some((partition, common_end.min(last.plus(1))))
        })
        .collect()
}
