//! Diagnoses what the broker's process runs in: its container, its limit of open files, and its `server.properties`.
//!
//! For a container, it reports restarts and kills that only the engine (Docker or Podman) knows of, and records that a
//! recreated container has left in its old volume. It also reports a broker that is at or near its limit of open files,
//! and a `server.properties` that was edited after the start. `host.launch` describes how the broker is started.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::context::clock;
use crate::disk::refuse_links_below;
use crate::format::config_table::SettingType;
use crate::format::file_name::{DirName, META_PROPERTIES, PartitionFile};
use crate::format::metadata_record::EndPoint;
use crate::host::config_edits::{ConfigEdit, ConfigEdits, dropped_log_dirs};
use crate::host::identity::read_meta;
use crate::host::last_run::modified_at;
use crate::host::launch::OrphanedVolume;
use crate::host::{BrokerCandidate, BrokerIdentity, Host, topic_settings};
use crate::log::FindingCode;
use crate::metadata::MetadataImage;
use crate::observe::process::{OpenFileUsage, open_socket_count};
use crate::observe::server_log::ErrorCauseKind;
use crate::ops::startup::last_stop::{describe_out_of_memory, describe_restarts};
use crate::plan::preflight::{Problem, ProblemKind, StartupFacts};
use crate::present::text::{bytes, count, plural, topic_list};
use crate::settings::{BrokerConfig, SettingSource, Sourced};
use crate::terms::{Order, Timestamp, TopicPartition, shell};

const HOUR_MS: i64 = 3_600_000;
/// A kill for lack of memory is reported for this many ms.
const RECENT_KILL_MS: i64 = HOUR_MS;
/// Old volumes are ignored once the current log dirs are this many ms old, which is Kafka's default retention.
const MAX_NEW_LOG_DIR_AGE_MS: i64 = 7 * 24 * HOUR_MS;
/// All containers of an image can share its default cluster id. An old volume then counts as this broker's only if it
/// was in use at most this many ms before the current log dirs were formatted.
const MAX_SUCCESSION_GAP_MS: i64 = HOUR_MS;
/// The length of the host name that an engine makes up for each container.
const RANDOM_HOST_LEN: usize = 12;

/// The lowest limit of open files that Kafka's documentation recommends.
const RECOMMENDED_OPEN_FILES: u64 = 100_000;
const RECENT_OPEN_FILES_ERROR_MS: i64 = 60_000;

const EDITED_TEXT: &str = "The configuration was edited after the broker started";

/// Reports a broker that runs between two failures of its container, which Kafka's log need not show.
pub(crate) fn container_failures(host: &Host) -> Option<Diagnosis> {
    let run = host.launch.last_container_run().filter(|run| run.restarts > 0)?;
    let this_run_ms = clock::now().0 - run.exit.ended_at.0;
    if run.is_out_of_memory && this_run_ms <= RECENT_KILL_MS {
        let (reason, step) = describe_out_of_memory(&run);
        return Some(Diagnosis::new("oom_killed", Harm::Risk, reason, step));
    }
    // This run is in doubt until it has clearly outlived the last one.
    let last_run_ms = run.exit.ended_at.0 - run.exit.started_at?.0;
    if !run.has_restarted_repeatedly() || !run.was_short() || this_run_ms > 2 * last_run_ms {
        return None;
    }
    let (reason, step) = describe_restarts(&run);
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
    Some(Problem::warning(FindingCode::LogDir, text).kind(ProblemKind::Other("volume_left_behind")).next(step))
}

/// Returns the description of all volumes that earlier containers have left, and the way back to the largest.
fn describe_left_volumes(host: &Host, image: &MetadataImage) -> Option<(String, String)> {
    let (engine, name) = host.launch.engine_container()?;
    let formatted_at = host.log_dirs.iter().filter_map(|dir| modified_at(&dir.join(META_PROPERTIES))).max()?;
    if clock::now().0 - formatted_at.0 > MAX_NEW_LOG_DIR_AGE_MS {
        return None;
    }
    let volumes = host.launch.orphaned_volumes(&host.log_dirs).into_iter();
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
    volume: OrphanedVolume,
    used_at: Timestamp,
    /// The partitions that have records, and their bytes.
    partitions: u64,
    size: u64,
}

impl Predecessor {
    /// Returns `volume` as a predecessor if this broker ran in it, and it has records that no other replica restores.
    ///
    /// Every container of an image can have the same cluster id and node id. So the listeners must match too, and the
    /// volume's last use must be before the current log dirs were formatted.
    fn of(host: &Host, image: &MetadataImage, formatted_at: Timestamp, volume: OrphanedVolume) -> Option<Self> {
        let dir = &volume.log_dir;
        // The container controls this volume, so root must follow no link in it.
        refuse_links_below(&volume.dir);
        let dirs = vec![dir.clone()];
        if host.identity.cluster_id.is_none() || BrokerIdentity::read(&dirs) != host.identity {
            return None;
        }
        let used_at = entries_without_links(dir).filter_map(|path| modified_at(&path)).max()?;
        let has_own_cluster_id = !host.launch.cluster_id_variables().is_empty();
        let may_be_unrelated = !has_own_cluster_id && formatted_at.0 - used_at.0 > MAX_SUCCESSION_GAP_MS;
        if used_at > formatted_at || may_be_unrelated {
            return None;
        }
        let source = SettingSource::Detected { how: volume.name.clone() };
        let candidate =
            BrokerCandidate::new("", BrokerConfig::default_with_log_dirs(Sourced::new(dirs.clone(), source)));
        let old_image = topic_settings(&host.context().settings, &candidate, &dirs, true).ok()?.image?;
        let node = host.node_id()?;
        let is_same_broker = addresses(&old_image.broker(node)?.endpoints) == addresses(&image.broker(node)?.endpoints);
        if !is_same_broker || is_copy_in(dir, &host.log_dirs) {
            return None;
        }
        // A cluster that has outlived the container restores the partitions that have another replica, and no longer
        // needs those of a deleted topic.
        let is_same_history = old_image.topics().any(|(_, topic)| image.topic_name(topic.topic_id).is_some());
        let is_only_replica = |partition: &TopicPartition| {
            let topic_id = |metadata: &MetadataImage| Some(metadata.topic(&partition.topic)?.topic_id);
            topic_id(&old_image) == topic_id(image)
                && image.partition(partition).is_some_and(|state| *state.replicas == [node])
        };
        let mut sizes = Vec::new();
        for path in entries_without_links(dir) {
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

fn entries_without_links(dir: &Path) -> impl Iterator<Item = PathBuf> {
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
    let segments = entries_without_links(dir).filter(|path| PartitionFile::parse(&file_name(path)).is_log());
    segments.filter_map(|path| Some(path.metadata().ok()?.len())).sum()
}

/// Returns the advertised listeners, without a host name that changes with each container.
fn addresses(endpoints: &[EndPoint]) -> Vec<(&str, &str, u16)> {
    let is_random = |host: &str| host.len() == RANDOM_HOST_LEN && host.bytes().all(|byte| byte.is_ascii_hexdigit());
    let addresses = endpoints.iter().map(|endpoint| {
        let host = if is_random(&endpoint.host) { "" } else { endpoint.host.as_str() };
        (endpoint.name.as_str(), host, endpoint.port)
    });
    addresses.collect()
}

/// Reports a broker that has reached its limit of open files, or uses 90% of it.
pub(super) fn diagnose_open_files(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let pid = facts.pid?;
    let OpenFileUsage { open_count, soft_limit, hard_limit } = OpenFileUsage::of_process(pid)?;
    let logged = facts.log.newest_error(ErrorCauseKind::OpenFiles);
    let has_failed =
        logged.is_some_and(|error| facts.now.0.saturating_sub(error.times.last().0) < RECENT_OPEN_FILES_ERROR_MS);
    // The step at least triples the limit, so an error from before it no longer counts.
    let still_fails = has_failed && open_count.is_none_or(|open_count| open_count > soft_limit / 2);
    let (harm, state) = if open_count >= Some(soft_limit) || still_fails {
        (Harm::Outage, "has too many open files")
    } else if open_count? >= soft_limit - soft_limit / 10 {
        (Harm::Risk, "is close to its limit of open files")
    } else {
        return None;
    };
    let usage = open_count.map(|open_count| {
        format!(": {} of {}, including {} sockets", count(open_count), count(soft_limit), count(open_socket_count(pid)))
    });
    let reason =
        format!("The broker {state}{}. At the limit, connections fail and Kafka can exit.", usage.unwrap_or_default());
    let tripled = soft_limit.saturating_mul(3);
    let new_limit = tripled.max(RECOMMENDED_OPEN_FILES);
    // Raising the hard limit takes a capability that containers lack.
    let limits = if hard_limit >= tripled { format!("{}:", new_limit.min(hard_limit)) } else { new_limit.to_string() };
    let step = format!(
        "Run `prlimit --pid {pid} --nofile={limits}` as root. For the next startup, set LimitNOFILE or ulimit -n to {new_limit}."
    );
    Some(Diagnosis::new("open_files_limit", harm, reason, step))
}

/// Reports a `server.properties` that differs from what the broker runs with.
pub(super) fn diagnose_edited_config(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let path = facts.host.candidate.broker.path.as_ref()?.display();
    if let Some(dir) = dropped_log_dirs(&facts.host.candidate, &facts.host.broker_state).first() {
        let reason = format!("{EDITED_TEXT}: log.dirs no longer names {}.", dir.display());
        let step = format!("Unless you are moving that data, revert the edit in {path}");
        return Some(Diagnosis::new("config_edited", Harm::Upkeep, reason, step));
    }
    let edits = match facts.host.config_edits() {
        ConfigEdits::Unchanged => return None,
        ConfigEdits::Compared { edits, .. } => edits,
        ConfigEdits::Unknown => {
            let reason = "The configuration file changed after the broker started, and the broker did not report what it runs with.";
            let step = "Pass --bootstrap HOST:PORT, and --command-config FILE if the broker needs a login.";
            return Some(Diagnosis::new("config_edited", Harm::Note, reason, step));
        }
    };
    let (first, others) = edits.split_first()?;
    let mut reason = format!("{EDITED_TEXT}: {}.", describe_edit(first));
    if !others.is_empty() {
        reason = format!("{reason} Also edited: {}.", topic_list(others.iter().map(|edit| edit.key)));
    }
    let step = format!("Restart the broker when preflight --stop allows it, or revert the edit in {path}");
    Some(Diagnosis::new("config_edited", Harm::Upkeep, reason, step))
}

/// Describes one edited setting. A value that is text may hold a secret, and is not shown.
fn describe_edit(edit: &ConfigEdit) -> String {
    if matches!(edit.kind, SettingType::String | SettingType::List | SettingType::Class) {
        return format!("{} differs", edit.key);
    }
    let [running, in_file] = [&edit.running_value, &edit.file_value].map(|value| value.as_deref().unwrap_or("not set"));
    format!("{} is {running} in the broker and {in_file} in the file", edit.key)
}
