//! Reads the segments and the retention settings of all partitions on this host.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use super::evidence::assess;
use super::extent::Extent;
use super::hanging::report_hanging;
use super::uploads::add_uploads;
use super::{EffectiveConfig, Unsure};
use crate::cluster::{LogConfig, MetadataImage, SettingsTable};
use crate::engine::{BrokerActivity, RetentionSpec, read_retention_with_times};
use crate::host::launch::log_of_process;
use crate::host::topic_file::overruled;
use crate::host::zookeeper::ZooKeeperReading;
use crate::host::{Host, Presence};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::ProcessIdentity;
use crate::observe::server_log::CleanerLog;
use crate::ops::cluster::ReportedLogs;
use crate::ops::{Context, OpError};
use crate::plan::retention::surprise::LateWrite;
use crate::plan::retention::{
    BrokerRules, CheckpointTimes, CleanerGaveUp, FactSources, HostRetention, LogFacts, Placement, RetainedLog,
    RetentionLimits,
};
use crate::present::text::topic_list;
use crate::terms::{Timestamp, TopicPartition};

/// Returns the warning that the topic overrides are unknown.
fn unknown_overrides(zookeeper: Option<&ZooKeeperReading>) -> Finding {
    let why = zookeeper.and_then(|reading| reading.cluster().err());
    let no_log = "this host has no readable KRaft metadata log. A broker in ZooKeeper mode has none";
    let text = format!("Topic overrides are unknown: {}.", why.as_deref().unwrap_or(no_log));
    Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text).next(
        "Save the output of kafka-topics.sh --describe or kafka-configs.sh --describe and pass it \
         with --topic-config FILE. If a broker is running, use --bootstrap HOST:PORT.",
    )
}

/// Returns a warning if the broker refused to describe some topics. `has_files` says whether files have their settings.
fn settings_refused(live: &ReportedLogs, has_files: bool) -> Option<Finding> {
    let (_, code) = live.refused.first_key_value()?;
    let names = topic_list(live.refused.keys().map(String::as_str));
    let instead = if has_files {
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
    let proc = Path::new("/proc");
    let read = |pid| {
        let log = log_of_process(pid).ok().flatten()?;
        let began = ProcessIdentity::of(proc, pid).and_then(|life| life.began_ms(proc));
        Some(CleanerLog::read(&log, began))
    };
    host.presence.pid().and_then(read).unwrap_or_default()
}

fn dead_cleaner(cause: &str) -> Finding {
    let text = format!(
        "A log cleaner thread crashed and is not restarted. Its partitions are not compacted, and \
         compact,delete partitions are not trimmed ({cause})."
    );
    Finding::new(FindingCode::CleanerGaveUp, Severity::Warning, text)
        .next("Fix the cause, then restart the broker when preflight --stop allows it.")
}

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
    pub unsure: BTreeMap<String, Unsure>,
    /// Every setting of every topic.
    pub settings: Arc<SettingsTable>,
    /// The source and the age of each kind of fact.
    pub sources: FactSources,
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
            Some(Placement {
                partitions: image.topic(topic)?.partitions.numbered().len() as u64,
                replicas: partition.replicas.len() as u64,
            })
        }),
        facts,
    }
}

/// Records whether the log cleaner has died, or has marked the partition as uncleanable.
fn with_cleaner_error(mut log: RetainedLog, cleaner: &CleanerLog) -> RetainedLog {
    let mut given_up = cleaner.given_up.iter();
    let found = given_up.find(|of| of.partition == log.facts.topic_partition);
    log.limits.cleaner_gave_up = found.is_some();
    log.limits.evidence.cleaner_died = cleaner.died.is_some();
    log.gave_up = found.map(|of| CleanerGaveUp { at: of.at.clone(), cause: of.cause.clone() });
    log
}

/// Reads the logs of a broker for retention, with the settings of the cluster that `--bootstrap` names, if any. A cluster that
/// does not answer is reported as a finding.
pub(crate) fn read_logs_with_cluster(
    context: &Context,
    host: &Host,
    selection: Option<BTreeSet<TopicPartition>>,
) -> Result<HostLogs, OpError> {
    ask_and_read(context, host, selection, Extent::Everything)
}

/// Works like [`read_logs_with_cluster`], but reads only what `extent` needs.
pub(crate) fn ask_and_read(
    context: &Context,
    host: &Host,
    selection: Option<BTreeSet<TopicPartition>>,
    extent: Extent<'_>,
) -> Result<HostLogs, OpError> {
    let answer = ReportedLogs::ask(context, host);
    let live = answer.as_ref().and_then(|answer| answer.as_ref().ok());
    let mut read = read_logs(context, host, (selection, live), extent, &|| true)?;
    if let Some(Err(error)) = answer {
        let why = error.in_one_line();
        read.findings.push((None, cluster_unreachable(&why)));
        read.sources.silence = Some(why);
    }
    Ok(read)
}

/// Returns the warning that the brokers could not be queried.
fn cluster_unreachable(why: &str) -> Finding {
    let text = format!("The brokers could not be queried, so krescue uses the files on disk: {why}");
    Finding::new(FindingCode::ClusterNotAsked, Severity::Warning, text).next(
        "High watermarks, log start offsets and settings may be out of date. Pass a running \
         broker with --bootstrap.",
    )
}

/// Reads the segments and settings of the selected partitions, as far as `extent` needs them. The answers of the
/// running brokers replace the values in the files.
pub(crate) fn read_logs(
    context: &Context,
    host: &Host,
    (selection, live): (Option<BTreeSet<TopicPartition>>, Option<&ReportedLogs>),
    extent: Extent<'_>,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Result<HostLogs, OpError> {
    let topics = host.all_topics();
    let broker_id = host.node_id();
    let version = host.version.version;
    let config = EffectiveConfig::new(&host.candidate, topics, broker_id, version)
        .for_log_dirs_of(host.identity.node_id)
        .without(host.config_edits());
    let config = Arc::new(match live {
        Some(live) if live.answered_by.is_some() => config.with_other_brokers(&live.settings),
        Some(live) => config.with_reported(live.settings.clone()),
        None => config,
    });
    let spec = retention_spec(context, host, &config, selection);
    let frontiers = extent.frontiers(&config, live, context.now, host.skips_batches());
    let (reading, write_times) =
        read_retention_with_times(host.disk(), &spec, &frontiers, extent.earlier(), is_wanted)?;
    let cleaner = cleaner_log(host);
    let broker = config.broker_rules();
    let mut by_topic: BTreeMap<String, Arc<LogConfig>> = BTreeMap::new();
    let mut logs: Vec<RetainedLog> = reading
        .logs
        .into_iter()
        .map(|mut facts| {
            if let Some(live) = live {
                live.apply_to(&mut facts);
            }
            let topic = facts.topic_partition.topic.clone();
            let of_topic = by_topic.entry(topic).or_insert_with_key(|topic| Arc::new(config.of(topic).0));
            let log = retained_log(facts, of_topic, broker, topics.image.as_deref(), broker_id);
            with_cleaner_error(log, &cleaner)
        })
        .collect();
    let is_named = context.settings.topic_config.is_some();
    let assessment = assess(&mut logs, host, topics, &config);
    let of_uploads = add_uploads(context, host, &mut logs, live, is_wanted);
    let settings = Arc::new(config.table());
    add_late_writes(&mut logs, &write_times, &reading.checkpoints, &settings);
    let file = topics.file.iter();
    let overruled = file.flat_map(|file| overruled(file, config.live_settings()));
    let has_files = topics.image.is_some() || is_named;
    let has_no_overrides = live.is_none() && !has_files;
    let settings_refused = live.and_then(|live| settings_refused(live, has_files));
    let metadata = topics.image.as_ref().map(|image| image.timestamp);
    let mut findings: Vec<(Option<PathBuf>, Finding)> = topics
        .findings
        .iter()
        .filter(|finding| !has_no_overrides || finding.code == FindingCode::ConfigInvalid)
        .cloned()
        .chain((has_no_overrides && !logs.is_empty()).then(|| unknown_overrides(topics.zookeeper.as_ref())))
        .chain(settings_refused)
        .chain(overruled)
        .chain(assessment.findings)
        .chain(of_uploads)
        .chain(config.findings(by_topic.keys().map(String::as_str)))
        .map(|finding| (None, finding))
        .collect();
    findings.extend(cleaner.died.map(|cause| (None, dead_cleaner(&cause))));
    findings.extend(reading.findings.into_iter().map(|(dir, finding)| (Some(dir), finding)));
    let mut retention = HostRetention { logs, broker, now: context.now, is_served: host.presence != Presence::Down };
    report_hanging(context, &config, live, &mut retention, reading.newest_write);
    Ok(HostLogs {
        host: retention,
        findings,
        newest_write: reading.newest_write,
        settings_source: live.map_or_else(|| topics.source.clone(), ReportedLogs::source),
        unsure: assessment.unsure,
        settings,
        sources: FactSources { from_zookeeper: topics.is_zookeeper, ..sources(live, reading.checkpoints, metadata) },
    })
}

/// Notes in each partition the write whose records arrived with almost no retention left.
fn add_late_writes(
    logs: &mut [RetainedLog],
    write_times: &[Vec<Timestamp>],
    checkpoints: &BTreeMap<PathBuf, CheckpointTimes>,
    settings: &SettingsTable,
) {
    let mut uses_broker_time = BTreeMap::new();
    for (log, written) in logs.iter_mut().zip(write_times) {
        let alive = checkpoints.get(&log.facts.log_dir);
        let alive = alive.and_then(|times| times.high_watermarks);
        let late = alive.and_then(|at| LateWrite::find(log, written, at));
        let topic = &log.facts.topic_partition.topic;
        let is_late = late.is_some()
            && !*uses_broker_time.entry(topic.clone()).or_insert_with(|| settings.uses_broker_time(topic));
        log.limits.evidence.late_write = if is_late { late } else { None };
    }
}

fn retention_spec(
    context: &Context,
    host: &Host,
    config: &Arc<EffectiveConfig>,
    selection: Option<BTreeSet<TopicPartition>>,
) -> RetentionSpec {
    let asked = Arc::clone(config);
    let compacted = Arc::clone(config);
    let known = Mutex::new(BTreeMap::new());
    RetentionSpec {
        log_dirs: host.log_dirs.clone(),
        selection,
        beside: beside(context, &host.presence),
        is_sole_in_sync: Arc::new(move |partition| asked.is_sole_in_sync(partition)),
        is_compacted: Arc::new(move |partition| {
            let topic = &partition.topic;
            let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
            let compacts = || compacted.of(topic).0.cleanup_policy.value.compacts();
            *known.entry(topic.clone()).or_insert_with(compacts)
        }),
        threads: context.settings.threads.as_ref().map(|threads| threads.value),
    }
}

/// Returns the source of each kind of fact.
fn sources(
    live: Option<&ReportedLogs>,
    checkpoints: BTreeMap<PathBuf, CheckpointTimes>,
    metadata: Option<Timestamp>,
) -> FactSources {
    FactSources {
        asked: live.map(|live| live.at),
        silence: None,
        log_starts: live.map_or_default(ReportedLogs::partitions_with_log_start),
        settings: live.map_or_default(ReportedLogs::topics_with_configs),
        checkpoints,
        metadata,
        from_zookeeper: false,
    }
}

/// Returns whether a broker may be using the log dirs, which limits the read rate.
fn beside(context: &Context, presence: &Presence) -> BrokerActivity {
    match presence {
        Presence::Down => BrokerActivity::Nobody,
        Presence::Running { .. } | Presence::Unknown { .. } => {
            BrokerActivity::LiveBroker { bytes_per_second: Some(context.settings.live_read_rate.value) }
        }
    }
}
