//! Reads what a cleanup request can delete from the log dirs of a broker.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

use super::deletable::{Deletable, deletable_logs};
use super::stale_files::StaleDirCheck;
use crate::disk::RealStorage;
use crate::engine::{CleanupSpec, FactsRequest, GroupsLookup, read_group_commits};
use crate::log::Finding;
use crate::mirror::{GROUPS_TOPIC, Thinning};
use crate::ops::broker::{Inspection, Presence};
use crate::ops::retention::Unsure;
use crate::ops::retention::host_logs::read_logs_with_cluster;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::cleanup::{CleanupGoal, GroupCommits};
use crate::plan::retention::RetainedLog;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat};
use crate::terms::TopicPartition;

/// Returns the log dirs that are on the same volume as the log dir `on`, or all log dirs if `on` is `None`.
pub(crate) fn dirs_of_volume(
    inspection: &Inspection,
    on: Option<&Path>,
) -> Result<Vec<PathBuf>, OpError> {
    let Some(on) = on else {
        return Ok(inspection.log_dirs.clone());
    };
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let named = inspection.log_dirs.iter().find(|dir| real(dir) == real(on));
    let Some(named) = named else {
        let dirs = inspection
            .log_dirs
            .iter()
            .map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let message = format!("{} is not a log dir of this broker", on.display());
        return Err(OpError::usage(message)
            .code(ErrorCode::LogDirInvalid)
            .hint(format!("Pass one of these to --on: {dirs}")));
    };
    let device = device_of(named);
    let same = |dir: &&PathBuf| device.is_some() && device_of(dir) == device;
    Ok(inspection.log_dirs.iter().filter(same).cloned().collect())
}

pub(super) fn device_of(path: &Path) -> Option<u64> {
    std::fs::metadata(path).ok().map(|metadata| metadata.dev())
}

/// Everything that was read for one cleanup request.
pub(crate) struct CleanupInspection {
    /// The input of the planner.
    pub(super) spec: CleanupSpec,
    /// The partitions whose deletable segments are in tiered storage.
    pub(super) uploaded: BTreeSet<TopicPartition>,
    /// Sentences about what was left out or counts as data loss.
    pub(crate) warnings: Vec<String>,
    /// Whether the retention of a requested topic is unknown.
    pub(crate) has_unknown_retention: bool,
    /// Findings about a log dir, or about the host if the path is `None`.
    pub(crate) findings: Vec<(Option<PathBuf>, Finding)>,
    /// The partitions whose retention could be shortened. It is empty if the request deletes no segments.
    pub(super) logs: Vec<RetainedLog>,
}

impl CleanupInspection {
    /// Inspects the log dirs for `request`, and changes nothing.
    ///
    /// With `beside_broker`, the plan covers only the requested volume, which a running broker must have taken offline.
    pub(crate) fn read(
        context: &Context,
        inspection: &Inspection,
        request: &CleanupRequest,
        beside_broker: bool,
    ) -> Result<Self, OpError> {
        let on = dirs_of_volume(inspection, request.on.as_deref())?;
        let goal = request.ask.goal();
        let may_read = inspection.presence == Presence::Down || beside_broker;
        let (mut deletable, mut findings, mut logs) =
            (Deletable::default(), Vec::new(), Vec::new());
        if let CleanupGoal::Free(_) | CleanupGoal::PastRetention = goal {
            let read = read_logs_with_cluster(context, inspection, None)?;
            deletable = deletable_logs(context, inspection, &request.ask, &on, &read, may_read)?;
            findings = read.findings;
            logs = read.host.logs;
            logs.retain(|RetainedLog { facts, .. }| {
                read.unsure.get(&facts.topic_partition.topic) != Some(&Unsure::Unknown)
                    && device_of(&facts.log_dir.join(&facts.dir_name)) == device_of(&facts.log_dir)
            });
        }
        let judge = StaleDirCheck::of(inspection);
        let quarantine = context.quarantine(&inspection.log_dirs)?;
        let mut spec = CleanupSpec {
            log_dirs: if beside_broker {
                on.clone()
            } else {
                inspection.log_dirs.clone()
            },
            on,
            wish: goal,
            only: None,
            logs: deletable.logs,
            kafka_version: inspection.version.version,
            version_source: inspection.version.source.clone(),
            now: context.now,
            quarantine: quarantine.filter(|_| request.copies == Copies::Kept),
            beside_broker,
            replicas: inspection.replicas(),
            proof: Arc::new(move |dir, name, topic_id| judge.proof(dir, name, topic_id)),
            groups: group_reader(context, inspection, may_read),
        };
        if let CleanupAsk::Marked(choices) = &request.ask {
            narrow(&mut spec, choices);
        }
        Ok(Self {
            spec,
            warnings: deletable.notes,
            uploaded: deletable.uploaded,
            has_unknown_retention: deletable.has_unknown_retention,
            findings,
            logs,
        })
    }

    /// Returns the log dirs in which files may be deleted.
    pub(crate) fn dirs(&self) -> &[PathBuf] {
        &self.spec.on
    }
}

/// Restricts a cleanup to what was marked.
fn narrow(spec: &mut CleanupSpec, choices: &[FreeChoice]) {
    let mut only = BTreeSet::new();
    let mut counts: BTreeMap<(PathBuf, String), usize> = BTreeMap::new();
    for choice in choices {
        let (dir, name) = (choice.log_dir.clone(), choice.dir_name.clone());
        match choice.what {
            FreeWhat::Leftover(kind) => {
                only.insert((dir, name, kind));
            }
            FreeWhat::Segments(count) => {
                counts.insert((dir, name), count);
            }
        }
    }
    spec.only = Some(only);
    spec.logs.retain_mut(|log| {
        let count = counts.get(&(log.log_dir.clone(), log.dir_name.clone()));
        log.segments.truncate(count.copied().unwrap_or(0));
        !log.segments.is_empty()
    });
}

/// Returns a function that reads the offsets of the consumer groups on its first call, if batches may be read.
pub(crate) fn group_reader(
    context: &Context,
    inspection: &Inspection,
    may_read: bool,
) -> GroupsLookup {
    let image = inspection.topics.image.as_ref();
    let topic = image.and_then(|image| image.topic(GROUPS_TOPIC));
    let partitions = topic.and_then(|topic| i32::try_from(topic.partitions.numbered().len()).ok());
    let log_dirs = inspection.log_dirs.clone();
    let (host, now) = (context.host.clone(), context.now);
    let answer = OnceLock::new();
    Arc::new(move || {
        let read = || {
            if !may_read {
                return GroupCommits {
                    partitions,
                    unread: vec!["batches are not read while the broker is running".to_owned()],
                    ..GroupCommits::default()
                };
            }
            let request = FactsRequest {
                log_dirs: &log_dirs,
                host: &host,
                now,
                thinning: Thinning::default(),
                counter: &AtomicU64::new(0),
            };
            read_group_commits(&RealStorage, request, partitions)
        };
        answer.get_or_init(read).clone()
    })
}
