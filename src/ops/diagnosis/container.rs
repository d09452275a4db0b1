//! Finds what only the engine of a broker's container knows.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::cluster::MetadataImage;
use crate::disk::refuse_links_below;
use crate::format::file_name::{DirName, META_PROPERTIES, PartitionFile};
use crate::format::metadata_record::EndPoint;
use crate::host::identity::read_meta;
use crate::host::last_run::modified_at;
use crate::host::launch::LeftVolume;
use crate::host::{Candidate, Host, Identity, topic_settings};
use crate::log::{FindingCode, Severity};
use crate::ops::clock;
use crate::ops::startup::container_exit::{out_of_memory, unexplained_restarts};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, StartupFacts};
use crate::present::text::{bytes, plural};
use crate::settings::{BrokerConfig, Source, Sourced};
use crate::terms::{Order, Timestamp, TopicPartition, shell};

const HOUR_MS: i64 = 3_600_000;
/// A kill for lack of memory is reported for this many ms.
const RECENT_KILL_MS: i64 = HOUR_MS;
/// Log dirs that are older than this many ms, which is Kafka's default retention, are the ones that the operator wants.
const NEW_LOG_DIR_MS: i64 = 7 * 24 * HOUR_MS;
/// With the cluster id of an image, only a volume that was in use this many ms before is taken for the same broker's.
const SUCCESSION_MS: i64 = HOUR_MS;
/// The length of the host name that an engine makes up for each container.
const MADE_UP_HOST_LEN: usize = 12;

/// Reports a broker that runs between two failures of its container, which Kafka's log need not show.
pub(crate) fn container_failures(host: &Host) -> Option<Diagnosis> {
    let run = host.launch.container_run().filter(|run| run.restarts > 0)?;
    let since_exit = clock::now().0 - run.exit.at.0;
    if run.is_out_of_memory && since_exit <= RECENT_KILL_MS {
        let (reason, step) = out_of_memory(&run);
        return Some(Diagnosis::new("oom_killed", Harm::Risk, reason, step));
    }
    // This run is in doubt until it has clearly outlived the last one.
    let lasted = run.exit.at.0 - run.exit.started_at?.0;
    if !run.is_repeated() || !run.was_short() || since_exit > 2 * lasted {
        return None;
    }
    let (reason, step) = unexplained_restarts(&run);
    Some(Diagnosis::new("container_restarts", Harm::Risk, reason, step))
}

/// Reports a recreated container that has begun with empty log dirs, while records that no other broker has are in the
/// volume of an earlier one.
pub(super) fn records_left_behind(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let (reason, step) = describe_left_volumes(facts.host, facts.image.as_deref()?)?;
    Some(Diagnosis::new("volume_left_behind", Harm::Loss, reason, step))
}

/// Works like [`records_left_behind`] for a stopped container. Its start loses nothing, so this is only a warning.
pub(crate) fn left_behind_warning(host: &Host, startup: &StartupFacts) -> Option<Problem> {
    let (text, step) = describe_left_volumes(host, startup.image.as_ref()?)?;
    let problem = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text);
    Some(Problem { kind: ProblemKind::Other("volume_left_behind"), ..problem.severity(Severity::Warning).next(step) })
}

/// Returns the description of all volumes that earlier containers have left, and the way back to the largest.
fn describe_left_volumes(host: &Host, image: &MetadataImage) -> Option<(String, String)> {
    let (engine, name) = host.launch.engine_container()?;
    let formatted_at = host.log_dirs.iter().filter_map(|dir| modified_at(&dir.join(META_PROPERTIES))).max()?;
    if clock::now().0 - formatted_at.0 > NEW_LOG_DIR_MS {
        return None;
    }
    let volumes = host.launch.left_volumes(&host.log_dirs).into_iter();
    let mut earlier: Vec<_> = volumes.filter_map(|volume| Predecessor::of(host, image, formatted_at, volume)).collect();
    earlier.order_by_key(|predecessor| Reverse((predecessor.size, predecessor.used_at)));
    let (largest, others) = earlier.split_first()?;
    let mut sentences = vec![
        format!("The container {} was recreated without its records.", shell::quote(name)),
        format!("An unused volume still has {}.", largest.content_text()),
    ];
    sentences.extend(others.iter().map(|other| format!("Another one has {}.", other.content_text())));
    let volume = &largest.volume;
    let mount = shell::quote(format!("{}:{}", volume.name, volume.mount_point.display()));
    let which = if others.is_empty() { "the records" } else { "the records of the largest one" };
    let step = format!(
        "Do not prune volumes. To get {which} back, recreate the container with -v {mount}. Records that were written \
         since then stay in the new volume. If the old records are not needed, run `{} volume rm {}`.",
        engine.program(),
        volume.name,
    );
    Some((sentences.join(" "), step))
}

/// A volume in which this broker ran before its log dirs were formatted.
struct Predecessor {
    volume: LeftVolume,
    used_at: Timestamp,
    /// The partitions that have records, and their bytes.
    partitions: u64,
    size: u64,
}

impl Predecessor {
    /// The ids alone are too little evidence, because every container of an image can have the same ones.
    fn of(host: &Host, image: &MetadataImage, formatted_at: Timestamp, volume: LeftVolume) -> Option<Self> {
        let dir = &volume.log_dir;
        refuse_links_below(&volume.dir);
        let dirs = vec![dir.clone()];
        if host.identity.cluster_id.is_none() || Identity::read(&dirs) != host.identity {
            return None;
        }
        let used_at = entries(dir).filter_map(|path| modified_at(&path)).max()?;
        let has_own_id = !host.launch.cluster_id_variables().is_empty();
        if used_at > formatted_at || !has_own_id && formatted_at.0 - used_at.0 > SUCCESSION_MS {
            return None;
        }
        let source = Source::Detected { how: volume.name.clone() };
        let candidate = Candidate::new("", BrokerConfig::of_log_dirs(Sourced::new(dirs.clone(), source)));
        let old = topic_settings(&host.context().settings, &candidate, &dirs, true).ok()?.image?;
        let node = host.node_id()?;
        let is_same_broker = addresses(&old.broker(node)?.endpoints) == addresses(&image.broker(node)?.endpoints);
        if !is_same_broker || is_copy_in(dir, &host.log_dirs) {
            return None;
        }
        // A cluster that has outlived the container restores the partitions that have another replica, and no longer needs
        // those of a deleted topic.
        let is_same_history = old.topics().any(|(_, topic)| image.topic_name(topic.topic_id).is_some());
        let is_only_replica = |partition: &TopicPartition| {
            let topic_id = |of: &MetadataImage| Some(of.topic(&partition.topic)?.topic_id);
            topic_id(&old) == topic_id(image)
                && image.partition(partition).is_some_and(|state| *state.replicas == [node])
        };
        let mut sizes = Vec::new();
        for path in entries(dir) {
            if let Some(partition) = user_partition(&path)
                && (!is_same_history || is_only_replica(&partition))
            {
                sizes.push(segment_bytes(&path));
            }
        }
        sizes.retain(|size| *size > 0);
        (!sizes.is_empty()).then(|| Self { partitions: sizes.len() as u64, size: sizes.iter().sum(), used_at, volume })
    }

    fn content_text(&self) -> String {
        format!("{} in {}: {}", bytes(self.size), plural(self.partitions, "partition", "partitions"), self.volume.name)
    }
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = dir.read_dir().into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink())).map(|entry| entry.path())
}

/// Checks whether one of `log_dirs` was copied from `dir`. Each format gives a log dir a new id.
fn is_copy_in(dir: &Path, log_dirs: &[PathBuf]) -> bool {
    let id = |dir: &Path| read_meta(dir)?.directory_id;
    id(dir).is_some_and(|old| log_dirs.iter().any(|log_dir| id(log_dir) == Some(old)))
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns the partition whose dir is at `path`, unless its topic is Kafka's own.
fn user_partition(path: &Path) -> Option<TopicPartition> {
    match DirName::parse(&file_name(path)) {
        DirName::Normal(partition) if !partition.topic.starts_with("__") => Some(partition),
        _ => None,
    }
}

fn segment_bytes(dir: &Path) -> u64 {
    let segments = entries(dir).filter(|path| PartitionFile::parse(&file_name(path)).is_log());
    segments.filter_map(|path| Some(path.metadata().ok()?.len())).sum()
}

/// Returns the advertised listeners, without a host name that changes with each container.
fn addresses(endpoints: &[EndPoint]) -> Vec<(&str, &str, u16)> {
    let is_made_up = |host: &str| host.len() == MADE_UP_HOST_LEN && host.bytes().all(|byte| byte.is_ascii_hexdigit());
    let all = endpoints.iter();
    all.map(|endpoint| {
        (endpoint.name.as_str(), if is_made_up(&endpoint.host) { "" } else { endpoint.host.as_str() }, endpoint.port)
    })
    .collect()
}
