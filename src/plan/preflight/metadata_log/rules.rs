//! Makes a *prediction* for each defect of a KRaft metadata log: its cause, what the node will do at startup, and the
//! repair. The outcome often depends on the node's role, because the only voter cannot refetch what it loses.
//!
//! Names and small files show a lost log, and problems of `quorum-state` and its neighbors. The contents show damaged
//! segments and snapshots, and intact metadata that this release or this configuration cannot load.
//!
//! `Tolerated` is a startup with all metadata that deserves a warning. `Misbehaves` is an exit or wrong metadata. In a
//! *partial quorum* only some other voters answer, so this node can complete a majority that lacks the lost records.
//! Bad bytes with the *size of a no-op* record held no change.

use super::node::{Distribution, LogContents, MetadataNode, QuorumRole};
use super::prediction::{LostRecordSign, ManualRepair, MetadataLogCause, PredictedStartup, Prediction, QuorumMismatch};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, LEADER_EPOCH_CHECKPOINT, LOCK, PARTITION_METADATA, PartitionFile, QUORUM_STATE,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::java;
use crate::format::leader_epoch_checkpoint;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::quorum_state::{QuorumState, QuorumStateError};
use crate::metadata::inspection::{
    BOOTSTRAP_FILE, BadBytesKind, BootstrapContents, LogInspection, MetadataLogDamage,
    MetadataLogDamageKind as DamageKind, MetadataTruncation, ReplayedMetadata, SnapshotFault, inspect_bootstrap,
};
use crate::metadata::release_support::{
    KRAFT_VERSION, METADATA_VERSION, is_metadata_version, is_newer_than_known, newest_record_version, supported_levels,
};
use crate::plan::EntryKind;
use crate::plan::preflight::{DirListing, LogDirFacts, PartitionFacts, SmallFile};
use crate::terms::{FileError, IoFailure, KafkaVersion, Uuid, lead_in};

const METADATA_TOPIC_ID: Uuid = Uuid(1_u128.to_be_bytes());
/// This release stopped comparing `quorum-state` with the configuration, and stopped discarding a
/// `quorum-state` that is not JSON.
const QUORUM_STATE_REWORK: KafkaVersion = KafkaVersion::new(3, 8, 0);

pub(super) fn predict_from_files<'a>(node: &MetadataNode<'a>) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::from_iter(unchecked_log(node));
    // The rules for log dirs report a metadata log dir that is missing or unreadable.
    let Some(home) = node.log_dir.filter(|home| home.listing == DirListing::Listed) else {
        return predictions;
    };
    predictions.extend(damaged_bootstrap(node));
    if let Some(dir) = node.dir {
        if dir.list_error.is_some() {
            return predictions;
        }
        predictions.extend(unusable_quorum_state(node, home, dir));
        predictions.extend(check_small_file(LEADER_EPOCH_CHECKPOINT, &dir.epochs, epochs_error));
        predictions.extend(check_small_file(PARTITION_METADATA, &dir.metadata, topic_id_error));
        predictions.extend(rejected_file_names(dir));
    }
    predictions.extend(lost_log(node, home));
    predictions
}

/// Explains why the contents of the log were not read. A reason `is_expected` if the rest of the report explains it.
fn unchecked_log<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let (cause, is_expected) = match (&node.log.contents, node.dir.and_then(|dir| dir.list_error.as_ref())) {
        // Kafka would get the same error, whichever user it runs as.
        (LogContents::Unreadable(error), _) if error.failure == Some(IoFailure::BAD_SECTOR) => {
            let prediction = Prediction::new(unreadable(error).cause, PredictedStartup::Misbehaves);
            return Some(prediction.repair(ManualRepair::replace_log(node)));
        }
        (LogContents::Unreadable(error), _) | (_, Some(error)) => return Some(unreadable(error)),
        (LogContents::BrokerRunning, _) => (MetadataLogCause::InUse, true),
        (LogContents::BrokerStateUnknown, _) => (MetadataLogCause::InUse, false),
        (LogContents::Absent, _) if node.log_dir.is_none() && node.facts.dirs.iter().any(LogDirFacts::is_kraft) => {
            (MetadataLogCause::NotFound, true)
        }
        _ => return None,
    };
    Some(Prediction::new(cause, PredictedStartup::NotChecked { is_expected }))
}

fn unreadable(error: &FileError) -> Prediction<'_> {
    let cause = MetadataLogCause::Unreadable(error.after(lead_in::METADATA_UNCHECKED));
    Prediction::new(cause, PredictedStartup::NotChecked { is_expected: false })
}

fn unusable_quorum_state<'a>(
    node: &MetadataNode<'a>,
    home: &'a LogDirFacts,
    dir: &PartitionFacts,
) -> Option<Prediction<'a>> {
    let mut entries = dir.entries.iter();
    let is_not_a_file = entries.any(|entry| entry.name == QUORUM_STATE && entry.kind != EntryKind::File);
    let (error, outcome) = match &home.quorum_state {
        _ if is_not_a_file => (format!("{QUORUM_STATE} is not a regular file"), PredictedStartup::Exits),
        SmallFile::Missing if node.role == QuorumRole::Voter && dir.bytes() > 0 => {
            let prediction = Prediction::new(MetadataLogCause::VoteLost, PredictedStartup::Tolerated);
            return Some(prediction.repair(ManualRepair::RemoveFile(QUORUM_STATE)));
        }
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => {
            let error = QuorumState::parse(bytes).err()?;
            let is_discarded = node.log.is_release_certain
                && node.facts.version < QUORUM_STATE_REWORK
                && error == QuorumStateError::NotAnObject;
            (error.to_string(), if is_discarded { PredictedStartup::Tolerated } else { PredictedStartup::Exits })
        }
    };
    let cause = MetadataLogCause::QuorumState { error };
    Some(Prediction::new(cause, outcome).repair(ManualRepair::RemoveFile(QUORUM_STATE)))
}

/// Checks a file that Kafka writes again if it is missing, and fails on if it is wrong.
fn check_small_file<'a>(
    file: &'static str,
    contents: &'a SmallFile,
    find_error: fn(&[u8]) -> Option<String>,
) -> Option<Prediction<'a>> {
    let error = match contents {
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => find_error(bytes)?,
    };
    let cause = MetadataLogCause::SmallFile { file, error };
    Some(Prediction::new(cause, PredictedStartup::Exits).repair(ManualRepair::RemoveFile(file)))
}

fn epochs_error(bytes: &[u8]) -> Option<String> {
    leader_epoch_checkpoint::parse(bytes).err().map(|error| error.to_string())
}

fn topic_id_error(bytes: &[u8]) -> Option<String> {
    match PartitionMetadataFile::parse(bytes) {
        Ok(metadata) if metadata.topic_id == METADATA_TOPIC_ID => None,
        Ok(metadata) => Some(format!("the topic id is {}, not {METADATA_TOPIC_ID}", metadata.topic_id)),
        Err(error) => Some(error.to_string()),
    }
}

fn damaged_bootstrap<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let contents = match &node.log.bootstrap {
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => inspect_bootstrap(bytes),
    };
    let (error, outcome) = match contents {
        BootstrapContents::HasVendorFeature => return None,
        // Confluent Server's file can be valid with an unknown record, or without `metadata.version`.
        BootstrapContents::Malformed { .. } | BootstrapContents::NoMetadataVersion if node.is_confluent_server => {
            return None;
        }
        BootstrapContents::Readable { corrupt_at, .. } => {
            let position = corrupt_at?;
            let is_unused = node.has_records();
            let outcome = if is_unused { PredictedStartup::Tolerated } else { PredictedStartup::Misbehaves };
            (format!("the batch at byte {position} has a wrong checksum"), outcome)
        }
        BootstrapContents::Malformed { position } => {
            (format!("the batch at byte {position} cannot be parsed"), PredictedStartup::Exits)
        }
        BootstrapContents::NoMetadataVersion => ("no record sets metadata.version".to_owned(), PredictedStartup::Exits),
    };
    let cause = MetadataLogCause::SmallFile { file: BOOTSTRAP_FILE, error };
    Some(Prediction::new(cause, outcome).repair(ManualRepair::RemoveFile(BOOTSTRAP_FILE)))
}

fn rejected_file_names(dir: &PartitionFacts) -> impl Iterator<Item = Prediction<'_>> {
    let is_rejected = |name: &str, kind: EntryKind| {
        let is_segment = kind != EntryKind::Dir && PartitionFile::parse(name) == PartitionFile::BadNumber;
        is_segment || is_malformed_snapshot_name(name)
    };
    let rejected = dir.entries.iter().filter(move |entry| is_rejected(&entry.name, entry.kind));
    rejected.map(|entry| {
        Prediction::new(MetadataLogCause::FileName { file: &entry.name }, PredictedStartup::Exits)
            .repair(ManualRepair::RemoveFile(&entry.name))
    })
}

/// Kafka reads the offset and the epoch from fixed columns of every name with a snapshot's suffix.
fn is_malformed_snapshot_name(name: &str) -> bool {
    let suffixes = [".checkpoint", ".checkpoint.part", ".checkpoint.deleted"];
    let offset = name.get(..20).and_then(java::parse_i64);
    let epoch = name.get(21..31).and_then(java::parse_i32);
    suffixes.iter().any(|suffix| name.ends_with(suffix)) && (offset.is_none() || epoch.is_none())
}

/// Checks for a log that is missing or empty although the node has run before. The only voter then hangs if it
/// `needs_voter_records`, which means that only the log, not the configuration, names the voters.
fn lost_log<'a>(node: &MetadataNode<'a>, home: &LogDirFacts) -> Option<Prediction<'a>> {
    if node.has_records() || home.meta == SmallFile::Missing {
        return None;
    }
    let has_partitions = node.facts.logs().next().is_some();
    let is_controller_only = !node.is_broker();
    let has_run =
        [LOCK, CLEAN_SHUTDOWN_MARKER, RECOVERY_POINT_CHECKPOINT].iter().any(|name| home.entry(name).is_some())
            || node.quorum_state.as_ref().is_some_and(|state| state.leader_id >= 0);
    // Formatting leaves either the log's directory or bootstrap.checkpoint.
    let is_dir_lost = node.dir.is_none() && home.entry(BOOTSTRAP_FILE).is_none();
    let is_lost = has_partitions || is_controller_only && (has_run || is_dir_lost);
    let outcome = match node.role {
        QuorumRole::Voter if is_lost && node.has_partial_quorum() => PredictedStartup::LosesMetadata,
        QuorumRole::Voter | QuorumRole::Observer if is_lost => PredictedStartup::Refetches,
        QuorumRole::OnlyVoter if is_lost && node.needs_voter_records() && node.dynamic_voters().is_none() => {
            PredictedStartup::Hangs
        }
        QuorumRole::OnlyVoter if is_lost => PredictedStartup::LosesMetadata,
        QuorumRole::Unknown if is_lost => PredictedStartup::MayLoseMetadata,
        // A controller that stops cleanly leaves no trace outside its log, so it looks newly formatted.
        QuorumRole::OnlyVoter | QuorumRole::Voter if is_controller_only && node.dir.is_none() => {
            PredictedStartup::MayLoseMetadata
        }
        QuorumRole::OnlyVoter if has_run => PredictedStartup::MayLoseMetadata,
        _ => return None,
    };
    let repair = if node.can_refetch() { ManualRepair::None } else { ManualRepair::RestoreCopy };
    Some(Prediction::new(MetadataLogCause::NoRecords, outcome).repair(repair))
}

/// Returns a prediction for each damage that Kafka meets. `has_strays` says whether the node holds
/// partitions that the metadata it loads does not know.
pub(super) fn predict_damage<'a>(
    node: &MetadataNode<'a>,
    inspection: &'a LogInspection,
    has_strays: bool,
) -> Vec<Prediction<'a>> {
    let log = InspectedLog { node, inspection, has_strays };
    let mut predictions = Vec::from_iter(log.predict_snapshot_damage());
    if let Some(first) = inspection.first_segment_after_gap() {
        let prediction = Prediction::new(MetadataLogCause::NoSnapshot { first }, PredictedStartup::Exits);
        // The damage of an older snapshot is beside the point: it would not reach the log either.
        predictions = vec![prediction.repair(ManualRepair::replace_log(node))];
    }
    let too_high = log.epoch_too_high();
    let too_high_at = match &too_high {
        Some(Prediction { cause: MetadataLogCause::EpochTooHigh { place, .. }, .. }) => Some(*place),
        _ => None,
    };
    // Kafka deletes everything after the truncation, so it never meets later damage.
    let truncation = inspection.truncation.as_ref();
    let count = truncation.map_or(usize::MAX, |truncation| truncation.damage_index + 1);
    for (index, damage) in inspection.damage.iter().enumerate().take(count) {
        let is_same_defect = matches!(damage.kind, DamageKind::LeaderEpoch(_)) && too_high_at == Some(&damage.location);
        if !is_same_defect {
            predictions
                .push(log.predict_range(damage, truncation.filter(|truncation| truncation.damage_index == index)));
        }
    }
    predictions.extend(too_high);
    // Unless damage already explains lost records, look in other files for signs that the log once was longer.
    let explains_loss = |prediction: &Prediction<'_>| {
        prediction.breaks_replay() && prediction.outcome != PredictedStartup::MayLoseMetadata
    };
    if node.has_records() && !predictions.iter().any(explains_loss) {
        predictions.extend(log.end_missing().or_else(|| log.forgotten_records()));
    }
    predictions
}

/// A metadata log whose contents were read. Each method predicts the startup for one kind of damage.
struct InspectedLog<'a, 'n> {
    node: &'n MetadataNode<'a>,
    inspection: &'a LogInspection,
    has_strays: bool,
}

impl<'a> InspectedLog<'a, '_> {
    fn predict_snapshot_damage(&self) -> Option<Prediction<'a>> {
        let snapshots = &self.inspection.snapshots;
        let file = snapshots.last()?;
        let damage = self.inspection.snapshot_damage?;
        let replayed = &self.inspection.replayed;
        let has_version = replayed.features.keys().any(|name| is_metadata_version(name));
        let outcome = match damage.fault {
            SnapshotFault::OnlyEndDamaged => PredictedStartup::Tolerated,
            // This snapshot holds only what formatting wrote, and the log repeats all of it.
            SnapshotFault::Incomplete if file.end_offset.0 == 0 && has_version && replayed.has_log_records => {
                PredictedStartup::Tolerated
            }
            SnapshotFault::Incomplete if !has_version && !self.node.is_controller() => PredictedStartup::Hangs,
            SnapshotFault::Incomplete if replayed.has_log_records && !has_version => PredictedStartup::Exits,
            SnapshotFault::Incomplete => self.skipped_records_outcome(),
            SnapshotFault::Empty | SnapshotFault::NoHeader if !self.node.is_controller() => PredictedStartup::Hangs,
            SnapshotFault::Empty | SnapshotFault::NoHeader | SnapshotFault::Corrupt(_) => PredictedStartup::Exits,
        };
        let removed = self.inspection.snapshots_to_remove;
        let repair = match removed.and_then(|count| snapshots.get(snapshots.len() - count..)) {
            _ if outcome == PredictedStartup::Tolerated => ManualRepair::None,
            Some(removed) => ManualRepair::RemoveSnapshots(removed),
            None => ManualRepair::replace_log(self.node),
        };
        Some(Prediction::new(MetadataLogCause::Snapshot { file, damage }, outcome).repair(repair))
    }

    /// Returns the outcome of records that Kafka skips without noticing. No node fetches them again.
    fn skipped_records_outcome(&self) -> PredictedStartup {
        if self.inspection.replayed.fault.is_some() && self.node.is_controller() {
            PredictedStartup::Exits
        } else {
            PredictedStartup::LosesMetadata
        }
    }

    /// Predicts the effect of one damaged range. `truncation` is set if Kafka truncates the log there. A range is
    /// *covered* if the newest snapshot holds its records.
    fn predict_range(
        &self,
        damage: &'a MetadataLogDamage,
        truncation: Option<&'a MetadataTruncation>,
    ) -> Prediction<'a> {
        let is_covered = self.inspection.is_covered_by_snapshot(damage);
        let outcome = match (damage.kind, truncation) {
            (DamageKind::BaseOffset { fits_segment: false, .. }, _) => PredictedStartup::Misbehaves,
            (_, Some(truncation)) => self.truncation_outcome(damage, truncation),
            (DamageKind::Gap | DamageKind::GapAtEnd, None) if is_covered => PredictedStartup::Normal,
            (DamageKind::Bytes(_) | DamageKind::NewerMagic(_), None) if is_covered => PredictedStartup::Tolerated,
            (DamageKind::BaseOffset { is_replayed: false, .. } | DamageKind::LeaderEpoch(_), None) => {
                PredictedStartup::Tolerated
            }
            (DamageKind::Gap | DamageKind::Bytes(_), None) => self.skipped_records_outcome(),
            (DamageKind::GapAtEnd, None) => PredictedStartup::Hangs,
            (DamageKind::NewerMagic(_), None) => PredictedStartup::Exits,
            (DamageKind::BaseOffset { .. }, None) => PredictedStartup::Misbehaves,
        };
        let repair = match outcome {
            PredictedStartup::Normal | PredictedStartup::Tolerated | PredictedStartup::Refetches => ManualRepair::None,
            PredictedStartup::LosesMetadata if truncation.is_some() && self.node.can_refetch() => ManualRepair::None,
            _ => self.drop_covered_damage().unwrap_or_else(|| ManualRepair::replace_log(self.node)),
        };
        Prediction::new(MetadataLogCause::Damage { damage, truncation }, outcome).repair(repair)
    }

    /// Returns the outcome when Kafka truncates the log at `cause`. A partial write at the end is usually harmless.
    /// Other records are refetched if a quorum has them, and are otherwise lost.
    fn truncation_outcome(&self, cause: &MetadataLogDamage, truncation: &MetadataTruncation) -> PredictedStartup {
        let (bad_tail, holds_no_change) = match cause.kind {
            DamageKind::Bytes(bad) if truncation.is_at_end && truncation.later_segment_count == 0 => {
                (Some(bad.kind), bad.has_no_op_size())
            }
            _ => (None, false),
        };
        // A crash leaves a partial write at the end. Kafka syncs a batch before it commits the batch, so such a tail
        // is proved to have held committed records only by `has_strays`: partitions that the metadata does not know.
        let is_partial_write =
            matches!(bad_tail, Some(BadBytesKind::Incomplete | BadBytesKind::Zeros | BadBytesKind::Garbage));
        if is_partial_write && !self.has_strays {
            let is_torn = bad_tail == Some(BadBytesKind::Incomplete);
            let is_harmless =
                self.node.can_refetch() || holds_no_change || is_torn && !self.node.serves_other_brokers();
            return if is_harmless { PredictedStartup::Normal } else { PredictedStartup::MayLoseMetadata };
        }
        let mut truncated_damage = self.inspection.damage.iter().skip(truncation.damage_index);
        let loses_changes = truncation.lost_changes > 0
            || truncation.may_lose_more
            || self.inspection.has_more_damage
            || is_partial_write
            || truncated_damage.any(|damage| self.may_hide_changes(damage));
        match self.node.role {
            QuorumRole::Voter if loses_changes && self.node.has_partial_quorum() => PredictedStartup::LosesMetadata,
            QuorumRole::Voter | QuorumRole::Observer => PredictedStartup::Refetches,
            QuorumRole::OnlyVoter | QuorumRole::Unknown if loses_changes => PredictedStartup::LosesMetadata,
            QuorumRole::OnlyVoter | QuorumRole::Unknown => PredictedStartup::Tolerated,
        }
    }

    /// Returns whether `damage` may have destroyed changes that the newest snapshot does not hold.
    fn may_hide_changes(&self, damage: &MetadataLogDamage) -> bool {
        let hides_records = match damage.kind {
            DamageKind::Bytes(bad) => {
                !bad.has_no_op_size() || damage.next_offset.is_some_and(|next| next > damage.location.offset.plus(1))
            }
            DamageKind::Gap | DamageKind::GapAtEnd => true,
            DamageKind::BaseOffset { .. } | DamageKind::NewerMagic(_) | DamageKind::LeaderEpoch(_) => false,
        };
        hides_records && !self.inspection.is_covered_by_snapshot(damage)
    }

    /// Returns the repair that drops the damaged part, if an intact snapshot covers all of it. That removes the older
    /// segments, and also the batches before the snapshot's end if the segment that holds that end is damaged.
    fn drop_covered_damage(&self) -> Option<ManualRepair<'a>> {
        let inspection = self.inspection;
        let is_torn_tail = |damage: &MetadataLogDamage| {
            damage.next_offset.is_none() && matches!(damage.kind, DamageKind::Bytes(bad) if bad.has_no_op_size())
        };
        let mut damage = inspection.damage.iter().filter(|damage| !is_torn_tail(damage));
        let is_repairable = inspection.snapshot_damage.is_none()
            && !inspection.has_more_damage
            && damage.clone().all(|damage| inspection.is_covered_by_snapshot(damage));
        if !is_repairable {
            return None;
        }
        let mut segments = inspection.segments.iter();
        let first_kept = segments.rfind(|segment| segment.base_offset <= inspection.snapshot_end())?;
        if damage.any(|damage| damage.location.file == first_kept.name && damage.kind != DamageKind::Gap) {
            return inspection.first_after_snapshot.as_ref().map(ManualRepair::KeepFrom);
        }
        Some(ManualRepair::RemoveCoveredSegments { first_kept })
    }

    /// Checks for a batch whose epoch no election produced. The node adopts that epoch at startup.
    fn epoch_too_high(&self) -> Option<Prediction<'a>> {
        let (epoch, place) = self.inspection.highest_epoch.as_ref()?;
        let voted = self.node.quorum_state.as_ref().map(|state| state.leader_epoch);
        let checkpointed = self.node.dir.and_then(PartitionFacts::last_epoch).map(|entry| entry.epoch);
        // Without quorum-state the checkpoint may lag, so only a later batch proves the epoch wrong.
        let mut damage = self.inspection.damage.iter();
        let is_out_of_order =
            damage.any(|range| range.location == *place && range.kind == DamageKind::LeaderEpoch(*epoch));
        let known = voted.max(checkpointed)?;
        let is_proved_wrong = *epoch > known && (voted.is_some() || is_out_of_order);
        if !is_proved_wrong {
            return None;
        }
        let cause = MetadataLogCause::EpochTooHigh { place, epoch: *epoch, known };
        if self.node.role == QuorumRole::OnlyVoter {
            return Some(Prediction::new(cause, PredictedStartup::Tolerated));
        }
        Some(Prediction::new(cause, PredictedStartup::Misbehaves).repair(ManualRepair::replace_log(self.node)))
    }

    /// Checks for signs that the end of the log was removed at a batch boundary.
    fn end_missing(&self) -> Option<Prediction<'a>> {
        let end_offset = self.inspection.end_offset;
        // The records of a damaged last batch are already accounted for.
        let damaged_tail = self.inspection.damage.last().filter(|damage| damage.next_offset.is_none());
        let records_in_tail = match damaged_tail.map(|damage| damage.kind) {
            Some(DamageKind::Bytes(bad)) => bad.declared_record_count.unwrap_or(1),
            _ => 0,
        };
        let by_file = self.inspection.file_beyond_end.as_ref().map(|(file, offset)| (file.as_str(), *offset));
        let by_epoch =
            self.node.dir.and_then(PartitionFacts::last_epoch).filter(|entry| entry.start_offset > end_offset);
        let (file, offset) = by_file.or(by_epoch.map(|entry| (LEADER_EPOCH_CHECKPOINT, entry.start_offset)))?;
        if damaged_tail.is_some() && offset <= end_offset.plus(records_in_tail.into()) {
            return None;
        }
        let (outcome, repair) = match self.node.role {
            QuorumRole::Voter if self.node.has_partial_quorum() => {
                (PredictedStartup::LosesMetadata, ManualRepair::None)
            }
            QuorumRole::Voter | QuorumRole::Observer => (PredictedStartup::Refetches, ManualRepair::None),
            QuorumRole::OnlyVoter | QuorumRole::Unknown => (PredictedStartup::LosesMetadata, ManualRepair::RestoreCopy),
        };
        Some(Prediction::new(MetadataLogCause::EndMissing { file, offset, end_offset }, outcome).repair(repair))
    }

    /// Checks whether the broker has acted on records that the only voter no longer has. A broker acts only on
    /// committed records, and the voter syncs them first.
    fn forgotten_records(&self) -> Option<Prediction<'a>> {
        let node = self.node;
        let replayed = &self.inspection.replayed;
        let traces = node.log.evidence.as_ref()?;
        // Unknown topics have problems of their own, whose repair covers the rest.
        if node.role != QuorumRole::OnlyVoter
            || self.has_strays
            || node.is_confluent_server
            || replayed.has_unknown_records()
        {
            return None;
        }
        let by_producer = traces.unallocated_producer.as_ref().map(|(id, dir_name)| LostRecordSign::ProducerId {
            dir_name,
            id: *id,
            next: replayed.next_producer_id,
        });
        let by_leader = || node.facts.logs().find_map(|(_, log)| self.newer_leader_epoch(log));
        let by_broker = || {
            let epoch = traces.broker_epoch?;
            let end_offset = self.inspection.end_offset;
            // A rebuilt log has no registration, and its offsets do not continue those of the lost one.
            let is_registered = replayed.brokers.contains(&node.facts.config.node_id?);
            (is_registered && epoch >= end_offset.0).then_some(LostRecordSign::BrokerEpoch { epoch, end_offset })
        };
        let cause = MetadataLogCause::RecordLost(by_producer.or_else(by_leader).or_else(by_broker)?);
        Some(Prediction::new(cause, PredictedStartup::LosesMetadata).repair(ManualRepair::RestoreCopy))
    }

    fn newer_leader_epoch(&self, log: &'a PartitionFacts) -> Option<LostRecordSign<'a>> {
        let partition = log.current_partition()?;
        let image = self.node.image()?;
        if image.topic_name(log.topic_id()?)? != partition.topic {
            return None;
        }
        let recorded = image.partition(partition)?.leader_epoch;
        let epoch = log.last_epoch()?.epoch;
        (epoch > recorded).then_some(LostRecordSign::LeaderEpoch { dir_name: &log.dir_name, epoch, recorded })
    }
}

/// Returns what the release or the configuration rejects. `is_damaged` says that damage was
/// reported which also explains any missing or contradictory records.
pub(super) fn predict_incompatibility<'a>(node: &MetadataNode<'a>, is_damaged: bool) -> Vec<Prediction<'a>> {
    if node.is_confluent_server {
        return predict_for_vendor(node);
    }
    let mut predictions = Vec::from_iter(unsupported_bootstrap_version(node));
    predictions.extend(mismatched_quorum_state(node));
    let Some(replayed) = node.inspection.map(|inspection| &inspection.replayed) else {
        return predictions;
    };
    let features = unsupported_features(node, replayed);
    // Records of a newer release follow from its feature levels, and need no findings of their own.
    if features.is_empty() {
        predictions.extend(unknown_record_type(node, replayed));
    }
    if features.is_empty() && !is_damaged {
        predictions.extend(replay_fault(node, replayed));
        predictions.extend(missing_from_voters(node));
    }
    predictions.extend(features);
    predictions
}

/// Reports that Confluent Server's metadata was not checked. Its feature levels are checked only if Apache Kafka is
/// installed, because what Confluent Server accepts is unknown.
fn predict_for_vendor<'a>(node: &MetadataNode<'a>) -> Vec<Prediction<'a>> {
    let replayed = if node.log.installed == Distribution::Apache { node.inspection } else { None };
    let mut predictions = replayed.map_or_default(|log| unsupported_features(node, &log.replayed));
    predictions
        .push(Prediction::new(MetadataLogCause::ConfluentServer, PredictedStartup::NotChecked { is_expected: false }));
    predictions
}

/// Returns the outcome of metadata that krescue's tables list as unsupported by the release.
fn unsupported_outcome(node: &MetadataNode<'_>) -> PredictedStartup {
    if node.log.is_release_certain { PredictedStartup::Exits } else { PredictedStartup::DependsOnRelease }
}

fn unsupported_features<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::new();
    let mut last_reported = None;
    // The highest level of a feature comes first, since it determines the release that is needed.
    for ((name, level), place) in replayed.feature_records.iter().rev() {
        let supported = supported_levels(node.facts.version, name);
        // A controller checks every record that it replays. A broker does so only for these two
        // features, and compares the others' current levels when it registers.
        let is_checked = node.is_controller()
            || [METADATA_VERSION, KRAFT_VERSION].contains(&name.as_str())
            || replayed.features.get(name) == Some(level);
        if is_checked && !supported.contains(level) && last_reported.replace(name) != Some(name) {
            let cause = MetadataLogCause::Feature { place: Some(place), name, level: *level, supported };
            predictions.push(Prediction::new(cause, unsupported_outcome(node)));
        }
    }
    // An unsupported metadata.version makes the other features irrelevant.
    let is_version =
        |found: &Prediction<'_>| matches!(found.cause, MetadataLogCause::Feature { name: METADATA_VERSION, .. });
    if predictions.iter().any(is_version) {
        predictions.retain(is_version);
    }
    predictions
}

/// Checks the level that the node was formatted with.
fn unsupported_bootstrap_version<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let BootstrapContents::Readable { metadata_version: level, .. } = inspect_bootstrap(node.log.bootstrap.bytes()?)
    else {
        return None;
    };
    let version = node.facts.version;
    // A controller writes this level into an empty log. Kafka 3.x also parses it at every startup.
    let is_used = version.major < 4 || node.is_controller() && !node.has_records();
    let supported = supported_levels(version, METADATA_VERSION);
    let in_log = node.inspection.and_then(|log| log.replayed.features.get(METADATA_VERSION));
    if !is_used || supported.contains(&level) || in_log.is_some_and(|level| !supported.contains(level)) {
        return None;
    }
    let cause = MetadataLogCause::Feature { place: None, name: METADATA_VERSION, level, supported };
    Some(Prediction::new(cause, unsupported_outcome(node)))
}

/// Returns a prediction for the first record of an unknown type, else of an unknown version.
fn unknown_record_type<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Option<Prediction<'a>> {
    let unknown = replayed.record_types.iter().filter_map(|(&(key, version), place)| {
        let newest = newest_record_version(node.facts.version, key);
        newest.is_none_or(|newest| version > u32::from(newest)).then_some((key, version, place, newest))
    });
    let (key, version, place, newest) = unknown.min_by_key(|(.., newest)| newest.is_some())?;
    // Kafka reads an unknown version with the newest layout it has. A record that does not fit that
    // layout is a replay fault.
    let outcome = if newest.is_some() && !is_newer_than_known(node.facts.version) {
        PredictedStartup::MayLoseMetadata
    } else {
        unsupported_outcome(node)
    };
    Some(Prediction::new(MetadataLogCause::RecordType { place, key, version, newest }, outcome))
}

/// Checks for a record that contradicts the earlier ones, or else for a missing `metadata.version`.
fn replay_fault<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Option<Prediction<'a>> {
    let Some((place, fault)) = &replayed.fault else {
        let needs_version = node.facts.version.major >= 4 && replayed.has_topics;
        let is_missing = needs_version && !replayed.features.contains_key(METADATA_VERSION);
        let outcome =
            if node.log.is_release_certain { PredictedStartup::Misbehaves } else { PredictedStartup::DependsOnRelease };
        return is_missing.then(|| Prediction::new(MetadataLogCause::NoMetadataVersion, outcome));
    };
    // A release that krescue does not know may have records that explain the contradiction.
    let outcome = if replayed.has_unknown_records() && unsupported_outcome(node) != PredictedStartup::Exits {
        PredictedStartup::DependsOnRelease
    } else if node.is_controller() {
        PredictedStartup::Exits
    } else {
        PredictedStartup::Misbehaves
    };
    let cause = MetadataLogCause::Record { place, fault: *fault };
    Some(Prediction::new(cause, outcome).repair(ManualRepair::replace_log(node)))
}

/// Compares `quorum-state` with the configuration and the release.
fn mismatched_quorum_state<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let state = node.quorum_state.as_ref()?;
    let compares_with_config = node.facts.version < QUORUM_STATE_REWORK;
    let sorted = |ids: &[i32]| {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids
    };
    let stored = sorted(&state.current_voters);
    let configured = sorted(node.log.quorum.as_ref().map_or(&[], |config| &config.static_voters));
    let voters_differ =
        !stored.is_empty() && !configured.is_empty() && stored != configured && node.dynamic_voters().is_none();
    let mismatch = if compares_with_config && state.data_version > 0 {
        QuorumMismatch::DataVersion(state.data_version)
    } else if voters_differ {
        QuorumMismatch::Voters { stored, configured }
    } else if compares_with_config && state.voted_id >= 0 && node.role == QuorumRole::Observer {
        QuorumMismatch::VoteOfObserver
    } else {
        return None;
    };
    let outcome = if compares_with_config {
        unsupported_outcome(node)
    } else if node.is_controller() {
        // Newer releases use the configured voters, which may not hold every committed record.
        PredictedStartup::MayLoseMetadata
    } else if node.log.is_release_certain {
        return None;
    } else {
        PredictedStartup::DependsOnRelease
    };
    let repair = if outcome == PredictedStartup::MayLoseMetadata {
        ManualRepair::None
    } else {
        ManualRepair::RemoveFile(QUORUM_STATE)
    };
    Some(Prediction::new(MetadataLogCause::QuorumMismatch(mismatch), outcome).repair(repair))
}

/// Checks that a controller which must elect itself finds itself among the voters.
fn missing_from_voters<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let outcome =
        if node.role == QuorumRole::OnlyVoter { PredictedStartup::Hangs } else { PredictedStartup::Tolerated };
    let Some(voters) = node.dynamic_voters() else {
        let knows_no_voters = node.is_controller() && node.needs_voter_records() && node.has_records();
        return knows_no_voters.then(|| Prediction::new(MetadataLogCause::NoVoters, outcome));
    };
    let own = voters.iter().find(|voter| Some(voter.id) == node.facts.config.node_id)?;
    // Kafka generates a new id if meta.properties has none.
    let actual = node.log_dir?.meta_properties()?.directory_id.unwrap_or(Uuid::ZERO);
    let recorded = own.directory_id;
    (recorded != Uuid::ZERO && recorded != actual && node.is_controller())
        .then(|| Prediction::new(MetadataLogCause::DirectoryId { recorded, actual }, outcome))
}
