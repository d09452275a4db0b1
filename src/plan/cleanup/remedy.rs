//! A [`Remedy`] is anything that frees space on a volume, whether its broker is stopped or running.
//!
//! Examples are deleting old segments, moving a partition and lowering a topic's retention. Each remedy is a *row* in
//! the list that `krescue cleanup` and the dashboard show, and a *marked* row is a selected one. The command line names
//! a row by a `RowName`, such as `move:orders-1`. A volume is *served* while the broker runs on it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;

use super::inputs::is_protected;
use super::{Compaction, DeleteDelay, DeletionCost, DirDeletion, expired_segments};
use crate::format::other_file::OtherFileKind;
use crate::plan::balance::{DEFAULT_TOLERANCE, PlannedMove};
use crate::plan::budget::VolumeBudget;
use crate::plan::retention::{RetainedLog, WhatIf, is_internal, plan_retention};
use crate::plan::volumes::{CleanerChange, SizeLimit, TimeLimitFit, VolumeChange};
use crate::plan::{AdminRequest, Class};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

/// The `segment.ms` that makes Kafka roll the active segments of a topic.
pub(super) const ROLL_MS: i64 = 300_000;

/// The digits of a plan's hash in the name of its backup.
const HASH_DIGITS: usize = 8;

/// The maximum number of suggestions of each kind.
pub(crate) const MAX_SUGGESTIONS: usize = 3;
const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;

/// The values of `cleanup --also`: the kinds of remedies that the automatic selection takes only if it is allowed to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Also {
    Backups,
    Compaction,
    Moves,
    Replicas,
}

impl Also {
    pub(crate) const ALL: [Self; 4] = [Self::Backups, Self::Compaction, Self::Moves, Self::Replicas];

    /// Returns its word on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Backups => "backups",
            Self::Compaction => "compaction",
            Self::Moves => "moves",
            Self::Replicas => "replicas",
        }
    }
}

/// Something that frees space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Remedy {
    pub(crate) action: RemedyAction,
    /// The bytes that the volume gains beyond what Kafka is already freeing. A roll frees at most this much.
    pub(crate) freed: u64,
    pub(crate) is_marked: bool,
    /// The longest delay by Kafka's timers. A move adds the time of its copy. `None` if it depends on the producers.
    pub(crate) within_ms: Option<u64>,
    /// The running brokers that gain space. It is empty if they are unknown.
    pub(crate) brokers: Vec<i32>,
}

/// What a remedy does. The variants from `Balance` on need a running broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RemedyAction {
    /// Deletes stale files or the oldest segments of a partition dir.
    Delete(Box<DirDeletion>),
    /// Deletes what these shorter retention limits would delete from a topic. It cannot be selected with other rows,
    /// because it is a separate command, `cleanup --past-retention`.
    Shorten { topic: String, limits: WhatIf },
    /// Deletes the backup of an applied plan.
    Backup { plan: String, dir: PathBuf, at: Timestamp },
    /// Deletes files that are not Kafka's, or moves them to the quarantine.
    Files {
        dir: PathBuf,
        /// One file, or all rotated logs of the directory.
        names: Vec<String>,
        kind: OtherFileKind,
        /// The last write to any of them.
        modified: Timestamp,
        /// The user who owns the largest of them.
        owner: String,
        /// Whether they are the broker's own dumps or rotated logs.
        is_recognized: bool,
    },
    /// Moves a partition to a log dir on another volume.
    Move {
        partition: TopicPartition,
        from: PathBuf,
        to: PathBuf,
        /// The bytes that the replica will fetch from its leader. They are written to the new volume.
        catch_up: u64,
    },
    /// Removes the overwritten records of a compacted partition.
    Compact {
        partition: TopicPartition,
        log_dir: PathBuf,
        compaction: Arc<Compaction>,
        /// The bytes that its volume must gain before the records that stay have room.
        missing_room: u64,
    },
    /// Empties a follower replica, which Kafka then fetches again.
    Replica {
        partition: TopicPartition,
        log_dir: PathBuf,
        leader: i32,
        /// The bytes that it will fetch in addition to those that it lacks now.
        refetch: u64,
    },
    /// Moves several partitions, where no single one frees enough.
    Balance(Vec<PlannedMove>),
    /// Sets `local.retention.bytes` of a tiered topic.
    LocalRetention { topic: String, bytes: u64 },
    /// Rolls (closes) the active segments, so that compaction and retention reach them.
    Roll {
        topic: String,
        /// A lower `segment.bytes`, if the segments are too large for the volume.
        segment_bytes: Option<u64>,
        effect: RollEffect,
    },
    /// Sets `max.compaction.lag.ms`, so that the cleaner does not wait for `min.cleanable.dirty.ratio`.
    CompactionLag {
        topic: String,
        lag_ms: i64,
        /// It also sets `file.delete.delay.ms=0`, if the cleaner's copies fit only then.
        delay: DeleteDelay,
    },
    /// Gives a compacted topic the settings with which it and the cleaner's copies fit the volume.
    KeepCompacted { topic: String, change: CleanerChange },
    /// Shortens `retention.ms` of the large topics by the same share.
    Fit(TimeLimitFit),
    /// Sets `retention.bytes`.
    Retention(SizeLimit),
    /// Deletes the records of each partition before its offset.
    DeleteRecords(Vec<(TopicPartition, Offset)>),
}

/// What Kafka does with the segments that a roll has closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RollEffect {
    Deletes,
    /// The cleaner has room to compact them, but nothing shows how much it will remove.
    MayShrink,
    /// The cleaner is known to remove most of such records.
    Shrinks,
}

impl Remedy {
    pub(crate) fn new(action: RemedyAction, freed: u64) -> Self {
        Self { action, freed, is_marked: false, within_ms: Some(0), brokers: Vec::new() }
    }

    /// Returns `others`, followed by one row for each deletion. That is the list of a volume that no broker serves.
    pub(crate) fn list_with_deletions(mut others: Vec<Self>, deletions: Vec<DirDeletion>) -> Vec<Self> {
        for deletion in deletions {
            let marked = deletion.marked;
            others.push_mut(Self::new(RemedyAction::Delete(Box::new(deletion)), 0)).mark_pieces(marked);
        }
        others
    }

    pub(crate) fn deletion(&self) -> Option<&DirDeletion> {
        if let RemedyAction::Delete(deletion) = &self.action { Some(deletion) } else { None }
    }

    /// Marks the first `count` segments or groups of stale files of a deletion. With none marked, `freed` shows what
    /// all of them would free. Any other remedy stays as it is.
    pub(crate) fn mark_pieces(&mut self, count: usize) {
        let RemedyAction::Delete(deletion) = &mut self.action else { return };
        deletion.marked = count.min(deletion.pieces.len());
        self.is_marked = deletion.marked > 0;
        self.freed = if self.is_marked { deletion.freed() } else { deletion.whole() };
    }

    /// Returns `freed`, plus the catch-up that a move sends elsewhere, or minus what an emptied replica fetches again.
    pub(crate) fn gain(&self) -> u64 {
        match self.action {
            RemedyAction::Move { catch_up, .. } => self.freed.saturating_add(catch_up),
            RemedyAction::Replica { refetch, .. } => self.freed.saturating_sub(refetch),
            _ => self.freed,
        }
    }

    /// Returns the value of `--also` that lets an automatic selection take it, if there is one.
    pub(crate) fn also_kind(&self) -> Option<Also> {
        match self.action {
            RemedyAction::Backup { .. } => Some(Also::Backups),
            RemedyAction::Compact { .. } => Some(Also::Compaction),
            RemedyAction::Move { .. } => Some(Also::Moves),
            RemedyAction::Replica { .. } => Some(Also::Replicas),
            _ => None,
        }
    }

    /// Returns the log dir and the partition that a move or an emptied replica removes completely. Nothing else of that
    /// partition can be selected with it.
    pub(crate) fn removed_partition(&self) -> Option<(&Path, &TopicPartition)> {
        match &self.action {
            RemedyAction::Move { partition, from, .. } => Some((from, partition)),
            RemedyAction::Replica { partition, log_dir, .. } => Some((log_dir, partition)),
            _ => None,
        }
    }

    /// Checks whether it removes all records of the directory `dir_name` from `log_dir`.
    pub(crate) fn removes_dir(&self, log_dir: &Path, dir_name: &str) -> bool {
        self.removed_partition().is_some_and(|(dir, partition)| dir == log_dir && partition.to_string() == dir_name)
    }

    /// Checks whether it deletes files that may be another program's data. No next step selects such a remedy.
    pub(crate) fn is_unrecognized(&self) -> bool {
        matches!(self.action, RemedyAction::Files { is_recognized: false, .. })
    }

    pub(crate) fn is_files(&self) -> bool {
        matches!(self.action, RemedyAction::Files { .. })
    }

    pub(crate) fn is_heap_dump(&self) -> bool {
        matches!(self.action, RemedyAction::Files { kind: OtherFileKind::HeapDump, is_recognized: true, .. })
    }

    pub(crate) fn is_compaction(&self) -> bool {
        matches!(self.action, RemedyAction::Compact { .. })
    }

    /// Checks whether a plan with it cannot be undone, and so keeps no backup of anything.
    pub(crate) fn has_no_undo(&self) -> bool {
        self.is_move() || self.is_compaction()
    }

    /// Returns the bytes that its volume must gain before it can run.
    pub(crate) fn missing_room(&self) -> u64 {
        if let RemedyAction::Compact { missing_room, .. } = self.action { missing_room } else { 0 }
    }

    pub(crate) fn is_move(&self) -> bool {
        matches!(self.action, RemedyAction::Move { .. } | RemedyAction::Balance(_))
    }

    /// Checks whether it deletes only files that are not Kafka's, or a backup of krescue.
    pub(crate) fn is_outside_kafka(&self) -> bool {
        matches!(self.action, RemedyAction::Files { .. } | RemedyAction::Backup { .. })
    }

    /// Ranks it by what it loses, from 1 (nothing) to 6 (valid records), for a volume that is not served. The JSON of
    /// `krescue cleanup` shows the number, so it must not change.
    pub(crate) fn loss_rank(&self) -> u8 {
        match &self.action {
            RemedyAction::Delete(deletion) => match deletion.cost {
                DeletionCost::Leftover(_) => 1,
                DeletionCost::Uploaded | DeletionCost::PastRetention => 3,
                DeletionCost::Stray | DeletionCost::Records => 6,
            },
            RemedyAction::Backup { .. } => 1,
            RemedyAction::Files { .. } => 2,
            RemedyAction::Compact { .. } => 3,
            RemedyAction::Move { .. } => 4,
            RemedyAction::Replica { .. } => 5,
            _ => 6,
        }
    }

    /// Returns the key that sorts the list of a volume that is not served, and splits it into sections. Compactions
    /// share rank 3 with the expired segments, so the flag gives them a section of their own after those.
    pub(crate) fn section_key(&self) -> (u8, bool) {
        (self.loss_rank(), self.is_compaction())
    }

    /// Ranks it by what it loses, for a served volume. The number only sorts that list, least loss first.
    pub(super) fn served_loss_rank(&self) -> u8 {
        match self.action {
            RemedyAction::Files { .. } | RemedyAction::Backup { .. } => 0,
            RemedyAction::Balance(_)
            | RemedyAction::Move { .. }
            | RemedyAction::Compact { .. }
            | RemedyAction::Replica { .. } => 1,
            RemedyAction::LocalRetention { .. } => 2,
            RemedyAction::Roll { .. } | RemedyAction::CompactionLag { .. } | RemedyAction::KeepCompacted { .. } => 3,
            RemedyAction::Fit(_) => 4,
            RemedyAction::Retention(_) | RemedyAction::Shorten { .. } => 5,
            RemedyAction::DeleteRecords(_) | RemedyAction::Delete(_) => 6,
        }
    }

    pub(crate) fn is_roll(&self) -> bool {
        matches!(self.action, RemedyAction::Roll { .. })
    }

    /// Checks whether it only makes Kafka delete sooner what it would delete anyway.
    pub(crate) fn hastens_kafka(&self) -> bool {
        matches!(
            self.action,
            RemedyAction::Roll { .. } | RemedyAction::CompactionLag { .. } | RemedyAction::KeepCompacted { .. }
        )
    }

    /// Checks whether it changes how its topic grows, so that what it frees now says little about its effect.
    pub(crate) fn bounds_growth(&self) -> bool {
        matches!(self.action, RemedyAction::KeepCompacted { .. })
    }

    /// Returns its request to a running broker, or `None` if krescue applies it by changing files itself.
    pub(crate) fn request(&self) -> Option<AdminRequest> {
        let setting = |key: &str, value: &dyn ToString| (key.to_owned(), value.to_string());
        let (topic, set) = match &self.action {
            RemedyAction::LocalRetention { topic, bytes } => (topic, vec![setting("local.retention.bytes", bytes)]),
            RemedyAction::CompactionLag { topic, lag_ms, delay } => {
                let mut set = vec![setting("max.compaction.lag.ms", lag_ms)];
                if *delay == DeleteDelay::Zero {
                    set.push(setting("file.delete.delay.ms", &0));
                }
                (topic, set)
            }
            RemedyAction::Roll { topic, segment_bytes, .. } => {
                let mut set = vec![setting("segment.ms", &ROLL_MS)];
                set.extend(segment_bytes.map(|bytes| setting("segment.bytes", &bytes)));
                (topic, set)
            }
            RemedyAction::KeepCompacted { topic, change } => (topic, change.settings()),
            RemedyAction::Retention(limit) => (&limit.topic, limit.settings()),
            RemedyAction::Fit(fit) => return fit.request(),
            RemedyAction::DeleteRecords(cuts) => return Some(AdminRequest::delete_records(cuts.clone())),
            RemedyAction::Balance(_) => {
                return Some(AdminRequest::Balance { broker: *self.brokers.first()?, tolerance: DEFAULT_TOLERANCE });
            }
            RemedyAction::Move { partition, to, .. } => {
                let to = Some(to.display().to_string());
                return Some(AdminRequest::Move { partition: partition.clone(), broker: *self.brokers.first()?, to });
            }
            RemedyAction::Delete(_)
            | RemedyAction::Shorten { .. }
            | RemedyAction::Backup { .. }
            | RemedyAction::Files { .. }
            | RemedyAction::Compact { .. }
            | RemedyAction::Replica { .. } => return None,
        };
        Some(AdminRequest::Configs { topic: topic.clone(), set, reset: Vec::new() })
    }

    /// Adds what it frees or limits to `change`, from which the forecast shows the volume after the selected remedies.
    pub(crate) fn add_to_forecast(&self, mut change: VolumeChange) -> VolumeChange {
        match &self.action {
            RemedyAction::Fit(fit) => change = fit.change(),
            RemedyAction::Retention(SizeLimit { topic, bytes, .. }) | RemedyAction::LocalRetention { topic, bytes } => {
                change.limits.entry(topic.clone()).or_default().retention_bytes = i64::try_from(*bytes).ok();
            }
            RemedyAction::DeleteRecords(_) => change.deleted_record_bytes += self.freed,
            _ if self.hastens_kafka() => change.deleted_record_bytes += self.freed,
            RemedyAction::Move { partition, .. } => {
                change.freed_file_bytes += self.freed;
                change.moved = Some(partition.to_string());
            }
            _ => change.freed_file_bytes += self.gain(),
        }
        change
    }

    /// Checks whether it sets a retention limit that deletes nothing now, but will as the topic grows or ages.
    pub(crate) fn deletes_only_later(&self) -> bool {
        self.loses_records() && self.is_limit() && self.freed == 0
    }

    /// Checks whether it sets a retention limit, which also stops the topic from growing.
    pub(crate) fn is_limit(&self) -> bool {
        matches!(self.action, RemedyAction::Fit(_) | RemedyAction::Retention(_) | RemedyAction::LocalRetention { .. })
    }

    /// Checks whether it is a limit with which the volume fits for good, so that it must not be restored.
    pub(crate) fn is_lasting(&self) -> bool {
        match &self.action {
            RemedyAction::Fit(_) | RemedyAction::KeepCompacted { .. } => true,
            RemedyAction::Retention(limit) => limit.is_lasting,
            _ => false,
        }
    }

    pub(crate) fn fit(&self) -> Option<&TimeLimitFit> {
        if let RemedyAction::Fit(fit) = &self.action { Some(fit) } else { None }
    }

    pub(crate) fn loses_records(&self) -> bool {
        match &self.action {
            RemedyAction::Delete(deletion) => deletion.cost.class() == Class::C,
            RemedyAction::Shorten { .. }
            | RemedyAction::Fit(_)
            | RemedyAction::Retention(_)
            | RemedyAction::DeleteRecords(_) => true,
            _ => false,
        }
    }

    pub(crate) fn topic(&self) -> Option<&str> {
        match &self.action {
            RemedyAction::Move { partition, .. }
            | RemedyAction::Compact { partition, .. }
            | RemedyAction::Replica { partition, .. } => Some(&partition.topic),
            RemedyAction::DeleteRecords(cuts) => {
                let (first, _) = cuts.first()?;
                cuts.iter().all(|(other, _)| other.topic == first.topic).then_some(&first.topic)
            }
            RemedyAction::Shorten { topic, .. }
            | RemedyAction::LocalRetention { topic, .. }
            | RemedyAction::Roll { topic, .. }
            | RemedyAction::CompactionLag { topic, .. }
            | RemedyAction::KeepCompacted { topic, .. }
            | RemedyAction::Retention(SizeLimit { topic, .. }) => Some(topic),
            _ => None,
        }
    }

    /// Checks whether it deletes a file that another program may need, or a backup that may be the only copy.
    pub(crate) fn may_be_needed(&self) -> bool {
        self.is_unrecognized() || matches!(self.action, RemedyAction::Backup { .. })
    }

    /// Checks whether it is known to free space and to lose nothing that is needed.
    pub(crate) fn is_harmless(&self) -> bool {
        match &self.action {
            // A roll must be known to free space. Internal topics have few keys, so compaction always shrinks them.
            RemedyAction::Roll { topic, effect, .. } => *effect == RollEffect::Shrinks || is_internal(topic),
            _ => !self.loses_records() && !self.may_be_needed(),
        }
    }

    /// Returns the name that selects it in a cleanup. A change to the running cluster has a command of its own.
    pub(crate) fn row_name(&self) -> Option<RowName> {
        Some(match &self.action {
            RemedyAction::Backup { plan, .. } => RowName::Backup(plan.chars().take(HASH_DIGITS).collect()),
            RemedyAction::Files { dir, names, kind, .. } => match (kind, names.first()) {
                (OtherFileKind::OldLogs, _) | (_, None) => RowName::Logs(dir.display().to_string()),
                (_, Some(name)) => RowName::File(dir.join(name).display().to_string()),
            },
            RemedyAction::Compact { partition, .. } => RowName::Compact(partition.to_string()),
            RemedyAction::Move { partition, .. } => RowName::Move(partition.to_string()),
            RemedyAction::Replica { partition, .. } => RowName::Replica(partition.to_string()),
            _ => return None,
        })
    }
}

impl TimeLimitFit {
    /// Returns the request that gives each topic of this fit its shorter `retention.ms`, or `None` if none gets one.
    pub(crate) fn request(&self) -> Option<AdminRequest> {
        let topics = self.shortened().map(|(topic, seconds)| {
            let mut set = vec![("retention.ms".to_owned(), seconds.saturating_mul(1000).to_string())];
            let valid_size = self.segment_bytes.map(|bytes| bytes.max(topic.min_segment_bytes));
            let smaller_size = valid_size.filter(|bytes| *bytes < topic.segment_bytes);
            set.extend(smaller_size.map(|bytes| ("segment.bytes".to_owned(), bytes.to_string())));
            (topic.name.clone(), set)
        });
        let topics: Vec<_> = topics.collect();
        (!topics.is_empty()).then(|| AdminRequest::topic_configs(topics))
    }
}

/// A file that krescue does not delete, because a program has it open or may write to it as its log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FileInUse {
    pub(crate) path: PathBuf,
    pub(crate) bytes: u64,
}

/// The remedies of a volume, and the facts that rank its segments.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct VolumeRemedies {
    /// The remedies, the largest of each kind first.
    pub(crate) remedies: Vec<Remedy>,
    pub(crate) file_in_use: Option<FileInUse>,
    /// What the log dirs on other volumes can take, one log dir for each volume.
    pub(crate) destinations: Vec<MoveDestination>,
    pub(crate) budget: VolumeBudget,
    /// The partitions of which no other broker is known to have an in-sync copy.
    pub(crate) sole_copies: BTreeSet<TopicPartition>,
    /// The base offsets of the active segments that can be deleted.
    pub(crate) active_bases: BTreeMap<TopicPartition, Offset>,
    /// The partitions whose leader has already deleted some of their segments.
    pub(crate) deleted_by_leader: BTreeSet<TopicPartition>,
    /// The size of the compacted partitions that have no `Compact` remedy only because their keys were not read.
    pub(crate) unread_compacted_bytes: u64,
}

/// The name by which the command line selects a row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RowName {
    /// The stale files of a partition dir.
    Stale(String),
    /// The backup of the plan whose hash starts with these digits.
    Backup(String),
    File(String),
    /// The rotated logs in this directory.
    Logs(String),
    /// This many of the oldest segments of a partition.
    Segments(String, usize),
    Compact(String),
    Move(String),
    Replica(String),
}

impl fmt::Display for RowName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stale(name) => write!(f, "stale:{name}"),
            Self::Backup(plan) => write!(f, "backup:{plan}"),
            Self::File(path) => write!(f, "file:{path}"),
            Self::Logs(dir) => write!(f, "logs:{dir}"),
            Self::Segments(name, count) => write!(f, "segments:{name}:{count}"),
            Self::Compact(name) => write!(f, "compact:{name}"),
            Self::Move(name) => write!(f, "move:{name}"),
            Self::Replica(name) => write!(f, "replica:{name}"),
        }
    }
}

impl RowName {
    fn parse(text: &str) -> Option<Self> {
        let (kind, name) = text.split_once(':').filter(|(_, name)| !name.is_empty())?;
        Some(match kind {
            "stale" => Self::Stale(name.to_owned()),
            "backup" => Self::Backup(name.chars().take(HASH_DIGITS).collect()),
            "file" => Self::File(name.to_owned()),
            "logs" => Self::Logs(name.to_owned()),
            "compact" => Self::Compact(name.to_owned()),
            "move" => Self::Move(name.to_owned()),
            "replica" => Self::Replica(name.to_owned()),
            "segments" => {
                let (name, count) = name.rsplit_once(':')?;
                Self::Segments(name.to_owned(), count.parse().ok().filter(|count| *count > 0)?)
            }
            _ => return None,
        })
    }
}

impl FromStr for RowName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| {
            "expected a name from the ROW column of cleanup --free, such as move:orders-1, segments:orders-1:3 or \
             file:/data1/java_pid7.hprof"
                .to_owned()
        })
    }
}

/// Checks whether a shorter retention of `log` may be suggested to free `log_dirs`.
pub(crate) fn can_shorten(log: &RetainedLog, log_dirs: &[PathBuf]) -> bool {
    log_dirs.contains(&log.facts.log_dir) && log.limits.policy.deletes() && !is_protected(&log.facts, &log.limits)
}

/// Halves `retention.ms` of one topic, rounded to hours or minutes, until that frees `target` more bytes than now. If no
/// value does, the one that frees the most is suggested.
pub(crate) fn shorter_retention(logs: &[RetainedLog], now: Timestamp, target: u64) -> Option<Remedy> {
    let freed_with = |overrides: WhatIf| -> u64 {
        let freed_of_log = |log: &RetainedLog| {
            let limits = log.limits.what_if(overrides);
            let verdicts = plan_retention(&log.facts, &limits, now);
            // `true` takes the verdicts as certain, and `usize::MAX` counts all expired segments.
            expired_segments(&log.facts, &verdicts, true).map_or(0, |expired| expired.freed_by(usize::MAX))
        };
        logs.iter().map(freed_of_log).sum()
    };
    let segments = logs.iter().flat_map(|log| &log.facts.segments);
    let oldest_age_ms = segments.map(|segment| now.0.saturating_sub(segment.largest_timestamp.0)).max()?;
    let current_ms = logs.iter().map(|log| log.config.retention_ms.value);
    let current_ms = current_ms.filter(|ms| *ms > 0).min().unwrap_or(i64::MAX);
    let freed_now = freed_with(WhatIf::default());
    let mut ms = current_ms.min(oldest_age_ms);
    let mut best = None;
    while ms > MINUTE_MS {
        ms /= 2;
        let unit = if ms >= 2 * HOUR_MS { HOUR_MS } else { MINUTE_MS };
        let limits = WhatIf { retention_ms: Some((ms / unit).max(1) * unit), retention_bytes: None };
        let gain = freed_with(limits).saturating_sub(freed_now);
        if best.is_none_or(|(best_gain, _)| gain > best_gain) {
            best = Some((gain, limits));
        }
        if gain >= target {
            break;
        }
    }
    let (freed, limits) = best.filter(|(freed, _)| *freed > 0)?;
    let topic = logs.first()?.facts.topic_partition.topic.clone();
    Some(Remedy::new(RemedyAction::Shorten { topic, limits }, freed))
}

/// A partition and its disk usage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartitionBytes {
    pub log_dir: PathBuf,
    pub partition: TopicPartition,
    /// The disk space that all of its files occupy, in bytes.
    pub allocated: u64,
}

/// A log dir on another volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MoveDestination {
    pub dir: PathBuf,
    /// The number of bytes that may be moved to it.
    pub bytes: u64,
}

/// Returns partitions that could move to the destination with the most free space.
///
/// Those that free `target` bytes alone come first, smallest first. The others that fit follow, largest first. A
/// partition is skipped if `has_known_replicas` rejects it.
pub(crate) fn single_moves(
    partitions: &[PartitionBytes],
    destinations: &[MoveDestination],
    target: u64,
    has_known_replicas: impl Fn(&TopicPartition) -> bool,
) -> Vec<Remedy> {
    let Some(destination) = destinations.iter().max_by_key(|destination| destination.bytes) else { return Vec::new() };
    let fits = |source: &&PartitionBytes| source.allocated > 0 && source.allocated <= destination.bytes;
    let mut fitting: Vec<&PartitionBytes> = partitions.iter().filter(fits).collect();
    fitting.order_by_key(|source| {
        let is_enough = source.allocated >= target;
        let rank = if is_enough { source.allocated } else { u64::MAX - source.allocated };
        (!is_enough, rank, source.partition.clone())
    });
    let sources = fitting.into_iter().filter(|source| has_known_replicas(&source.partition));
    let moves = sources.take(MAX_SUGGESTIONS).map(|source| {
        let PartitionBytes { log_dir: from, partition, allocated } = source.clone();
        Remedy::new(RemedyAction::Move { partition, from, to: destination.dir.clone(), catch_up: 0 }, allocated)
    });
    moves.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_name_can_be_typed() {
        for text in [
            "stale:a-0",
            "backup:0123abcd",
            "file:/a b/c:d,e.hprof",
            "logs:/var/log/kafka",
            "segments:a.b-0:12",
            "compact:a-0",
            "move:a-0",
            "replica:a-0",
        ] {
            assert_eq!(text.parse::<RowName>().unwrap().to_string(), text);
        }
        for text in ["a-0", "move:", "segments:a-0", "segments:a-0:0", "x:a-0"] {
            assert!(text.parse::<RowName>().is_err(), "{text}");
        }
    }

    #[test]
    fn the_smallest_sufficient_partition_that_fits_comes_first() {
        let of = |name: &str, allocated| PartitionBytes {
            log_dir: "/d1".into(),
            partition: TopicPartition::new(name, 0),
            allocated,
        };
        let partitions = [of("a", 10), of("b", 90), of("c", 60), of("d", 30), of("e", 500)];
        let destination = |dir: &str, bytes| MoveDestination { dir: dir.into(), bytes };
        let destinations = [destination("/d2", 20), destination("/d3", 100)];
        let names = |remedies: Vec<Remedy>| -> Vec<String> {
            let name = |remedy: Remedy| match remedy.action {
                RemedyAction::Move { partition, to, .. } => {
                    format!("{partition} {}", to.display())
                }
                other => panic!("{other:?}"),
            };
            remedies.into_iter().map(name).collect()
        };
        let remedies = |target| names(single_moves(&partitions, &destinations, target, |_| true));
        assert_eq!(remedies(50), ["c-0 /d3", "b-0 /d3", "d-0 /d3"]);
        assert_eq!(remedies(95), ["b-0 /d3", "c-0 /d3", "d-0 /d3"]);
        assert!(single_moves(&partitions, &[], 1, |_| true).is_empty());
        assert!(single_moves(&partitions, &destinations, 1, |_| false).is_empty());
    }
}
