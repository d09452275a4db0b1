//! The stored form of an offline plan: its log dirs, their partitions, and the options and facts that it depends on.
//!
//! An *offline* plan changes a broker's files directly. `RecoveryPlan` holds every kind of it, not only recoveries. A
//! *stamp* is a file's inode, length and time, by which an apply notices a change since planning.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::cleanup::DeletionCost;
use super::evacuation::{Evacuation, unsalvaged_segments};
use super::loss::ACCEPTED_LOSSES;
use super::metadata::MetadataMethod;
use super::step::Quarantine;
use super::{Class, DirRepair, DirUndo, ReplicaEvidence, Step, TruncationTarget, Verdict};
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::{Finding, FindingCode, SegmentLimits, SegmentScan, Shortcut};
use crate::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};

/// How a log dir's broker stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StopState {
    /// The log dir has a `.kafka_cleanshutdown` marker.
    Clean,
    /// The log dir has no marker.
    Unclean,
}

/// A fingerprint of a file, used to detect changes between planning and applying.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileStamp {
    pub name: String,
    pub inode: u64,
    pub len: u64,
    /// Its modification time in ns since 1970.
    pub mtime_ns: i64,
}

/// One segment as the plan saw it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SegmentSummary {
    pub base_offset: Offset,
    /// The offset after its last valid batch, if it was scanned.
    pub next_offset: Option<Offset>,
    /// Its `.log`'s length in bytes.
    pub bytes: u64,
    /// The bytes up to the end of its last valid batch, if it was scanned.
    pub valid_bytes: Option<u64>,
    pub batches: u64,
    /// The number of records in those batches.
    pub records: u64,
    /// The largest timestamp that was read.
    pub largest_timestamp: Option<Timestamp>,
    /// Whether Kafka scans the whole segment at startup.
    pub scanned: bool,
    /// Whether krescue has skipped batches after a process crash. `batches` does not count those.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shortcut: Option<Shortcut>,
}

impl SegmentSummary {
    /// Returns the summary of a segment of which only the length is known.
    pub(crate) fn unread(base_offset: Offset, bytes: u64) -> Self {
        Self { base_offset, bytes, ..Self::default() }
    }

    /// Returns the summary of a segment that krescue has read, but Kafka need not.
    pub(crate) fn of_scan(scan: &SegmentScan) -> Self {
        Self {
            next_offset: Some(scan.next_offset),
            valid_bytes: Some(scan.valid_up_to.0),
            batches: scan.batches,
            records: scan.records,
            largest_timestamp: scan.largest_timestamp.map(|(timestamp, _)| timestamp),
            ..Self::unread(scan.base_offset, scan.file_len)
        }
    }

    pub(crate) fn skipped_bytes(&self) -> u64 {
        match self.shortcut {
            Some(Shortcut::Skipped(bytes)) => bytes,
            Some(Shortcut::Refused(_)) | None => 0,
        }
    }
}

/// The plan for one partition directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PartitionPlan {
    /// The dir's name (`orders-7`, `orders-7.HEX-delete`).
    pub dir_name: String,
    /// The partition it names, if it names one.
    pub topic_partition: Option<TopicPartition>,
    /// The decision for this partition.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The problems and notes found while planning.
    pub findings: Vec<Finding>,
    /// The steps in execution order. While a decision is open, they show what Kafka would do.
    pub steps: Vec<Step>,
    /// The segments in offset order.
    pub segments: Vec<SegmentSummary>,
    /// The log start offset after the apply.
    pub log_start_offset: Option<Offset>,
    /// The log end offset (exclusive) after the apply.
    pub log_end_offset: Option<Offset>,
    /// Recovery point of the checkpoint (exclusive).
    pub recovery_point: Option<Offset>,
    /// High watermark of the checkpoint (exclusive).
    pub high_watermark: Option<Offset>,
    /// The settings it was planned with.
    pub config: RecoveryConfig,
    /// The bytes of `.log` files that Kafka scans in full at startup.
    pub scan_bytes: u64,
    /// All files of the dir as they were when the plan was made.
    pub stamps: Vec<FileStamp>,
}

impl PartitionPlan {
    /// Returns a plan for a directory that was not inspected, without steps, segments or offsets.
    pub fn of(dir_name: String, topic_partition: Option<TopicPartition>, verdict: Verdict) -> Self {
        Self {
            dir_name,
            topic_partition,
            verdict,
            findings: Vec::new(),
            steps: Vec::new(),
            segments: Vec::new(),
            log_start_offset: None,
            log_end_offset: None,
            recovery_point: None,
            high_watermark: None,
            config: RecoveryConfig::default(),
            scan_bytes: 0,
            stamps: Vec::new(),
        }
    }

    /// Checks whether an apply changes files of this partition.
    pub(crate) fn is_changed(&self) -> bool {
        self.verdict.is_applied() && !self.steps.is_empty()
    }

    /// Checks whether the dir is a replica that the broker serves: not the metadata log, and without a suffix such as
    /// `-delete`.
    pub(super) fn is_served_replica(&self) -> bool {
        let name = DirName::parse(&self.dir_name);
        matches!(name, DirName::Normal(_)) && !name.is_cluster_metadata()
    }

    /// Returns how many unflushed bytes the recovery has skipped.
    pub(crate) fn skipped_bytes(&self) -> u64 {
        self.segments.iter().map(SegmentSummary::skipped_bytes).sum()
    }
}

/// One line of an offset checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointEntry {
    #[serde(flatten)]
    pub topic_partition: TopicPartition,
    pub offset: Offset,
}

/// The full new contents of the checkpoints that a truncation lowers. `None` means unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LoweredCheckpoints {
    /// Recovery points, written before the first step.
    pub recovery_points: Option<Vec<CheckpointEntry>>,
    /// High watermarks, written after the last step.
    pub high_watermarks: Option<Vec<CheckpointEntry>>,
    /// The log cleaner's offsets, written after the last step.
    pub cleaner_offsets: Option<Vec<CheckpointEntry>>,
}

/// The full new contents of the checkpoints that a move changes. `None` means unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MovedCheckpoints {
    /// The entries of `recovery-point-offset-checkpoint`.
    pub recovery_points: Option<Vec<CheckpointEntry>>,
    /// The entries of `log-start-offset-checkpoint`.
    pub log_starts: Option<Vec<CheckpointEntry>>,
    /// The entries of `replication-offset-checkpoint`.
    pub high_watermarks: Option<Vec<CheckpointEntry>>,
    /// The entries of `cleaner-offset-checkpoint`.
    pub cleaner_offsets: Option<Vec<CheckpointEntry>>,
}

/// The kind of operation that a plan performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlanKind {
    /// The recovery that Kafka would run at startup.
    #[default]
    Recover,
    /// Truncations of single logs.
    Truncate,
    /// Deletions that free space.
    CleanUp,
    /// Repairs of problems that would disrupt startup. No record changes.
    Mend,
    /// Repairs of the damaged ranges of a partition.
    Salvage,
    /// A repair of the KRaft metadata log.
    Metadata(MetadataMethod),
    /// A move of a partition to another log dir.
    Move,
}

impl PlanKind {
    /// Returns whether every plan of this kind depends on the Kafka version, except an undo.
    pub(crate) fn always_needs_kafka_version(self) -> bool {
        matches!(self, Self::Recover | Self::Truncate)
    }
}

/// The plan for one log dir.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LogDirPlan {
    /// The log dir as the operator named it.
    pub path: PathBuf,
    /// How its broker stopped.
    pub stop: StopState,
    /// How the dir is marked after recovery. This is weaker than requested if a log stays unrecovered.
    pub hand_over: HandOver,
    /// The whole new recovery-point checkpoint, unless nothing is written.
    pub recovery_points: Option<Vec<CheckpointEntry>>,
    /// The checkpoints that truncations lower.
    ///
    /// `Some` also means that the clean shutdown marker is removed before the first step. A recovery that distrusts the
    /// marker therefore sets it too, with nothing lowered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lowered: Option<LoweredCheckpoints>,
    /// The full new log start checkpoint, written after the last step. `None` means unchanged. Without it each log
    /// starts at its first segment, so no prefix of the steps depends on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_starts: Option<Vec<CheckpointEntry>>,
    /// The checkpoints of a move's destination, written before the first step. Kafka ignores an entry for a partition
    /// that is not there yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arrival: Option<MovedCheckpoints>,
    /// The checkpoints of a move's source, written after the last step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub departure: Option<MovedCheckpoints>,
    /// Whether `.kafka_cleanshutdown` is removed. A truncation, a move, or a recovery that distrusts the marker removes
    /// it before the first step, other plans after the last. [`HandOver::Clean`] writes a new one.
    pub removes_marker: bool,
    /// The findings about the log dir itself.
    pub findings: Vec<Finding>,
    /// The partition dirs, sorted by name.
    pub partitions: Vec<PartitionPlan>,
    /// Checkpoints and marker of the dir as they were when the plan was made.
    pub stamps: Vec<FileStamp>,
    /// Further changes to the dir's top-level entries, applied in this order after the partitions' steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mends: Vec<DirRepair>,
    /// What an undo does to the dir's own files; `None` in any other plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<DirUndo>,
}

impl LogDirPlan {
    pub(crate) fn empty(path: PathBuf) -> Self {
        Self {
            path,
            stop: StopState::Unclean,
            hand_over: HandOver::None,
            recovery_points: None,
            lowered: None,
            log_starts: None,
            arrival: None,
            departure: None,
            removes_marker: false,
            findings: Vec::new(),
            partitions: Vec::new(),
            stamps: Vec::new(),
            mends: Vec::new(),
            undo: None,
        }
    }

    pub(crate) fn stamp(&self, name: &str) -> Option<&FileStamp> {
        self.stamps.iter().find(|stamp| stamp.name == name)
    }
}

/// A plan for log dirs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct RecoveryPlan {
    /// The version of the stored format, currently 1.
    pub schema: u32,
    /// The kind of operation.
    #[serde(default)]
    pub act: PlanKind,
    /// The Kafka release whose behavior the plan reproduces.
    pub kafka_version: KafkaVersion,
    /// Where that version is from (`flag`, `class path of pid 812`, `newest known`).
    pub version_source: String,
    /// Whether `kafka_version` is a guess. A stored plan says that only in `version_source`.
    #[serde(skip)]
    pub(crate) is_version_guessed: bool,
    /// The clock that the plan was made with.
    pub now: Timestamp,
    /// The requested marking after recovery.
    pub hand_over: HandOver,
    /// The directory in which removed bytes are saved. With `None`, nothing is kept.
    pub quarantine: Option<PathBuf>,
    /// The hash of the plan that this one undoes, if it is an undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<String>,
    /// Whether the broker keeps running on its other log dirs. Only dirs that it has taken offline are then changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub beside_broker: bool,
    /// The plan for each log dir.
    pub log_dirs: Vec<LogDirPlan>,
}

impl RecoveryPlan {
    /// Returns a plan that keeps no backup and marks nothing, for a Kafka version of unstated source.
    pub(crate) fn new(act: PlanKind, kafka_version: KafkaVersion, now: Timestamp, log_dirs: Vec<LogDirPlan>) -> Self {
        Self {
            schema: 1,
            act,
            kafka_version,
            version_source: String::new(),
            is_version_guessed: false,
            now,
            hand_over: HandOver::None,
            quarantine: None,
            undoes: None,
            beside_broker: false,
            log_dirs,
        }
    }

    /// Returns the partition plans of all log dirs.
    pub fn partitions(&self) -> impl Iterator<Item = &PartitionPlan> {
        self.log_dirs.iter().flat_map(|dir| &dir.partitions)
    }

    pub(crate) fn is_recovery(&self) -> bool {
        self.act == PlanKind::Recover && self.undoes.is_none()
    }

    /// Checks whether the plan moves several partitions, as only `balance` does.
    pub(crate) fn is_balance(&self) -> bool {
        let mut moves = self.partitions().filter(|log| matches!(log.verdict, Verdict::Move(_)));
        self.act == PlanKind::Move && moves.nth(1).is_some() && self.evacuation().is_none()
    }

    /// Returns whether the result depends on the Kafka version, so that applying the plan requires a known one.
    ///
    /// That holds for a recovery, a truncation and the deletion of a log's oldest segments. It does not hold for an
    /// undo, a move, preflight fixes, a compaction, or the deletion of stale files and stray replicas.
    pub(crate) fn needs_kafka_version(&self) -> bool {
        let deletes_segments = |log: &PartitionPlan| {
            matches!(&log.verdict, Verdict::Delete(deletion)
                if matches!(deletion.cost, DeletionCost::PastRetention | DeletionCost::Records))
                && !log.is_compaction()
        };
        self.undoes.is_none() && (self.act.always_needs_kafka_version() || self.partitions().any(deletes_segments))
    }

    /// Returns the highest risk class of the steps that an apply runs, or `None` if it runs none. Class A loses no
    /// data, B deletes what Kafka would delete too, and C deletes valid records.
    pub fn class(&self) -> Option<Class> {
        // A plan that accepts losses deletes nothing, but it allows the broker to start without those records.
        if self.accepts_losses() {
            return Some(Class::C);
        }
        // An evacuation removes nothing from the source.
        if let Some(evacuation) = self.evacuation() {
            return evacuation.copies().next().map(|_| Class::A);
        }
        let has_dir_repairs = self.log_dirs.iter().any(|dir| !dir.mends.is_empty());
        if let (PlanKind::Metadata(method), None) = (self.act, &self.undoes) {
            let has_steps = has_dir_repairs || self.partitions().any(|log| !log.steps.is_empty());
            return has_steps.then(|| method.class());
        }
        self.partitions().filter_map(partition_class).max().max(has_dir_repairs.then_some(Class::A))
    }

    pub(crate) fn accepts_losses(&self) -> bool {
        let mut repairs = self.log_dirs.iter().flat_map(|dir| &dir.mends);
        self.undoes.is_none()
            && repairs.any(|repair| matches!(repair, DirRepair::Write { file, .. } if file == ACCEPTED_LOSSES))
    }

    pub(crate) fn has_move(&self) -> bool {
        self.partitions().any(|log| matches!(log.verdict, Verdict::Move(_)))
    }

    /// Returns the parts of this plan if it is an evacuation: a move whose first log dir is on a failed disk.
    pub(crate) fn evacuation(&self) -> Option<Evacuation<'_>> {
        let (source, others) = self.log_dirs.split_first()?;
        let config_change = self.config_change()?;
        (self.act == PlanKind::Move).then_some(Evacuation { source, others, config_change })
    }

    /// Returns the instruction that takes an evacuated log dir out of the broker's configuration.
    pub(crate) fn config_change(&self) -> Option<&str> {
        let mut findings = self.log_dirs.first()?.findings.iter();
        Some(&findings.find(|finding| finding.code == FindingCode::FailedDisk)?.next)
    }

    /// Checks whether this plan salvages a copy that an evacuation made.
    pub(crate) fn salvages_copy(&self) -> bool {
        self.act == PlanKind::Salvage
            && (self.partitions()).any(|log| unsalvaged_segments(&log.stamps).next().is_some())
    }
}

/// Returns the class of one partition's steps, or `None` if an apply does not run them. `purged_plan` is set if they
/// delete an earlier plan's backup, and `deletes_unrecognized` if a file may be another program's data.
fn partition_class(plan: &PartitionPlan) -> Option<Class> {
    match &plan.verdict {
        // `Ask` means that Kafka's recovery would delete valid records. `Leave` deletes none, but keeps the damage.
        Verdict::Ask(ask) if ask.decided == OnLoss::Leave => Some(Class::B),
        Verdict::Ask(ask) if ask.accepted => Some(Class::C),
        // A target from the checkpointed high watermark can be 5 s old, so acknowledged records may be after it.
        Verdict::Truncate(cut) if cut.lost_bytes > 0 || cut.asked.uses_checkpoint() => Some(Class::C),
        Verdict::Delete(_) if plan.purged_plan().is_some() => Some(Class::B),
        Verdict::Delete(_) if plan.deletes_unrecognized() => Some(Class::C),
        Verdict::Delete(deletion) => Some(deletion.cost.class()),
        Verdict::Salvage(salvage) if salvage.lost_records() > 0 => Some(Class::C),
        Verdict::Salvage(salvage) => {
            // The rewritten segments lose no record, so only the recovery's steps on other files can raise the class.
            let recovery_steps = plan.steps.iter().filter(|step| salvage.rewrite_of(&step.file).is_none());
            recovery_steps.map(step_class).max().or(Some(Class::A))
        }
        Verdict::Move(relocation) => Some(relocation.class()),
        verdict if verdict.is_applied() => plan.steps.iter().map(step_class).max(),
        _ => None,
    }
}

/// Returns the class of one step: B if it removes `.log` bytes that Kafka would remove too, otherwise A.
fn step_class(step: &Step) -> Class {
    match step.quarantine {
        Quarantine::Keep if PartitionFile::parse(&step.file).is_log() => Class::B,
        _ => Class::A,
    }
}

/// How a log dir is marked after recovery, which decides how much Kafka scans at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum HandOver {
    /// No checkpoint and no marker is written.
    None,
    /// The recovery points are set to the log end offsets. Kafka rescans only the last segment of each log.
    #[default]
    Verify,
    /// The recovery points are updated and an empty clean shutdown marker is written. Kafka rescans nothing.
    Clean,
}

/// What a plan does if Kafka's own recovery would delete valid records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OnLoss {
    /// Leave the log unchanged and report that it needs a decision.
    #[default]
    Ask,
    /// Do what Kafka would do.
    LikeKafka,
    /// Truncate each damaged segment after its last valid batch and keep the later segments. This leaves a gap in the
    /// offsets. Kafka then finds every segment valid, however the log dir is marked.
    CutHere,
    /// Leave the damage in place, and mark the log so that the next startup does not scan it.
    Leave,
    /// Move the whole replica to the quarantine, so that the broker refetches it from an in-sync replica.
    SetAside,
    /// Repair each damaged range, or drop only its bytes, and then recover. The engine plans this, because it reads the
    /// whole log.
    Salvage,
}

/// The settings of a log that recovery and truncation depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "settings of Kafka's that are true or false")]
pub struct RecoveryConfig {
    /// The log's `index.interval.bytes`.
    pub index_interval_bytes: i32,
    /// The log's `segment.index.bytes`.
    pub segment_index_bytes: i32,
    /// The log's `segment.bytes`.
    pub segment_bytes: i32,
    /// The log's `preallocate` setting.
    pub preallocate: bool,
    /// Whether `cleanup.policy` has `compact`.
    #[serde(default)]
    pub compact: bool,
}

impl Default for RecoveryConfig {
    fn default() -> Self {
        Self {
            index_interval_bytes: 4096,
            segment_index_bytes: 10 << 20,
            segment_bytes: 1 << 30,
            preallocate: false,
            compact: false,
        }
    }
}

impl RecoveryConfig {
    pub(crate) fn is_compact(cleanup_policy: &str) -> bool {
        cleanup_policy.split(',').any(|policy| policy.trim().eq_ignore_ascii_case("compact"))
    }

    pub(crate) fn limits(&self) -> SegmentLimits {
        SegmentLimits { index_interval_bytes: self.index_interval_bytes, segment_index_bytes: self.segment_index_bytes }
    }
}

/// Everything that determines the recovery of one log, other than its own files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryInputs {
    /// The partition. For a `-delete` directory, the topic name may be shortened.
    pub topic_partition: TopicPartition,
    /// The Kafka release whose recovery is reproduced.
    pub version: KafkaVersion,
    /// The clock, for producer expiry.
    pub now: Timestamp,
    /// The broker's `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// How the log dir's broker stopped.
    pub stop: StopState,
    /// The recovery point of the dir's checkpoint, exclusive.
    pub recovery_point: Option<Offset>,
    /// The log start offset of the dir's checkpoint.
    pub log_start_offset: Option<Offset>,
    /// The high watermark of the dir's checkpoint, exclusive.
    pub high_watermark: Option<Offset>,
    pub config: RecoveryConfig,
    /// What to do if Kafka's recovery would delete valid records.
    pub on_loss: OnLoss,
    /// The requested marking after recovery. It decides whether damage can be left in place.
    pub hand_over: HandOver,
    /// Whether the recovery-point or log-start checkpoint is malformed in a way that takes the dir offline.
    pub checkpoint_io_error: bool,
    /// The requested end of the log, for a truncation.
    pub truncation: Option<TruncationTarget>,
    /// What is known about the partition's other replicas, if anything.
    pub replicas: Option<ReplicaEvidence>,
    /// The quarantine directory for removed data. With `None`, nothing is kept.
    pub quarantine: Option<PathBuf>,
}

impl RecoveryInputs {
    /// Returns whether the log dir had a clean shutdown marker.
    pub(crate) fn is_clean(&self) -> bool {
        self.stop == StopState::Clean
    }

    pub(crate) fn recovery_point_or_zero(&self) -> Offset {
        self.recovery_point.unwrap_or(Offset::ZERO)
    }

    pub(crate) fn log_start_or_zero(&self) -> Offset {
        self.log_start_offset.unwrap_or(Offset::ZERO)
    }
}
