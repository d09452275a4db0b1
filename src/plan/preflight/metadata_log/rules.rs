//! Makes a *prediction* for each defect of a KRaft metadata log: its cause, what the node will do at startup, and the
//! repair. The outcome often depends on the node's role, because the only voter cannot refetch what it loses.
//!
//! Names and small files show a lost log, and problems of `quorum-state` and its neighbors. The contents show damaged
//! segments and snapshots, and intact metadata that this release or this configuration cannot load.

use super::node::{Distribution, LogContents, MetadataNode, QuorumRole};
use super::prediction::{Forgotten, ManualRepair, MetadataLogCause, PredictedStartup, Prediction, QuorumMismatch};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DirName, LEADER_EPOCH_CHECKPOINT, LOCK, PARTITION_METADATA, PartitionFile, QUORUM_STATE,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::java;
use crate::format::leader_epoch_checkpoint::{self};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::quorum_state::{QuorumState, QuorumStateError};
use crate::metadata::inspection::{
    BOOTSTRAP_FILE, BadKind, BootstrapContents, LogInspection, MetadataLogDamage, MetadataLogDamageKind,
    MetadataTruncation, ReplayedMetadata, SnapshotFault, inspect_bootstrap,
};
use crate::metadata::release_support::{
    KRAFT_VERSION, METADATA_VERSION, is_metadata_version, is_newer_than_known, newest_record_version, supported_levels,
};
use crate::plan::EntryKind;
use crate::plan::preflight::{DirListing, LogDirFacts, PartitionFacts, SmallFile};
use crate::terms::{FileError, IoFailure, KafkaVersion, Uuid, lead_in};

/// The fixed topic id of `__cluster_metadata`.
const METADATA_TOPIC_ID: Uuid = Uuid(1_u128.to_be_bytes());
/// This release stopped comparing `quorum-state` with the configuration, and stopped discarding a
/// `quorum-state` that is not JSON.
const NEW_QUORUM_STATE: KafkaVersion = KafkaVersion::new(3, 8, 0);

/// Returns what the names and the small files show.
pub(super) fn predict_from_files<'a>(node: &MetadataNode<'a>) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::from_iter(not_checked(node));
    // The rules for log dirs report a metadata log dir that is missing or unreadable.
    let Some(home) = node.home.filter(|home| home.state == DirListing::Listed) else {
        return predictions;
    };
    predictions.extend(damaged_bootstrap(node));
    if let Some(dir) = node.dir {
        if dir.unreadable.is_some() {
            return predictions;
        }
        predictions.extend(unusable_quorum_state(node, home, dir));
        predictions.extend(small_file(LEADER_EPOCH_CHECKPOINT, &dir.epochs, epochs_error));
        predictions.extend(small_file(PARTITION_METADATA, &dir.metadata, topic_id_error));
        predictions.extend(file_names(dir));
    }
    predictions.extend(no_records(node, home));
    predictions
}

fn not_checked<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let (cause, is_expected) = match (&node.log.contents, node.dir.and_then(|dir| dir.unreadable.as_ref())) {
        // Kafka would get the same error, whichever user it runs as.
        (LogContents::Unreadable(error), _) if error.failure == Some(IoFailure::BAD_SECTOR) => {
            let prediction = Prediction::new(unreadable(error).cause, PredictedStartup::Misbehaves);
            return Some(prediction.repair(ManualRepair::replace_log(node)));
        }
        (LogContents::Unreadable(error), _) | (_, Some(error)) => return Some(unreadable(error)),
        (LogContents::BrokerRunning, _) => (MetadataLogCause::InUse, true),
        (LogContents::BrokerStateUnknown, _) => (MetadataLogCause::InUse, false),
        (LogContents::Absent, _) if node.home.is_none() && node.facts.dirs.iter().any(LogDirFacts::is_kraft) => {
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
                && node.facts.version < NEW_QUORUM_STATE
                && error == QuorumStateError::NotAnObject;
            (error.to_string(), if is_discarded { PredictedStartup::Tolerated } else { PredictedStartup::Exits })
        }
    };
    let cause = MetadataLogCause::QuorumState { error };
    Some(Prediction::new(cause, outcome).repair(ManualRepair::RemoveFile(QUORUM_STATE)))
}

/// Checks a file that Kafka writes again if it is missing, and fails on if it is wrong.
fn small_file<'a>(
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
        BootstrapContents::OfVendor => return None,
        // Kafka's own file is damaged without that record, or with an unknown one. Another distribution's may not be.
        BootstrapContents::Malformed { .. } | BootstrapContents::NoMetadataVersion if node.is_of_vendor => return None,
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

fn file_names(dir: &PartitionFacts) -> impl Iterator<Item = Prediction<'_>> {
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

/// Checks for a log that is missing or empty although the node has run before.
fn no_records<'a>(node: &MetadataNode<'a>, home: &LogDirFacts) -> Option<Prediction<'a>> {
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
    let mut predictions = Vec::from_iter(log.snapshot());
    if let Some(first) = inspection.start_without_snapshot() {
        let prediction = Prediction::new(MetadataLogCause::NoSnapshot { first }, PredictedStartup::Exits);
        // The damage of an older snapshot is beside the point: it would not reach the log either.
        predictions = vec![prediction.repair(ManualRepair::replace_log(node))];
    }
    let too_high = log.epoch_too_high();
    // Kafka deletes everything after the truncation, so it never meets later damage.
    let truncation = inspection.truncation.as_ref();
    let count = truncation.map_or(usize::MAX, |truncation| truncation.cause + 1);
    for (index, damage) in inspection.damage.iter().enumerate().take(count) {
        let is_reported = matches!(
            (&too_high, damage.kind),
            (Some(Prediction { cause: MetadataLogCause::EpochTooHigh { place, .. }, .. }), MetadataLogDamageKind::LeaderEpoch(_))
                if **place == damage.place
        );
        if !is_reported {
            predictions.push(log.damage(damage, truncation.filter(|of| of.cause == index)));
        }
    }
    predictions.extend(too_high);
    // Unless damage already explains lost records, look in other files for signs that the log once was longer.
    let is_settled = |prediction: &Prediction<'_>| {
        prediction.breaks_replay() && prediction.outcome != PredictedStartup::MayLoseMetadata
    };
    if node.has_records() && !predictions.iter().any(is_settled) {
        predictions.extend(log.end_missing().or_else(|| log.forgotten()));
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
    fn snapshot(&self) -> Option<Prediction<'a>> {
        let snapshots = &self.inspection.snapshots;
        let file = snapshots.last()?;
        let damage = self.inspection.snapshot_damage?;
        let replayed = &self.inspection.replayed;
        let has_version = replayed.features.keys().any(|name| is_metadata_version(name));
        let outcome = match damage.fault {
            SnapshotFault::RaggedEnd => PredictedStartup::Tolerated,
            // This snapshot holds only what formatting wrote, and the log repeats all of it.
            SnapshotFault::Incomplete if file.end_offset.0 == 0 && has_version && replayed.has_log_records => {
                PredictedStartup::Tolerated
            }
            SnapshotFault::Incomplete if !has_version && !self.node.is_controller() => PredictedStartup::Hangs,
            SnapshotFault::Incomplete if replayed.has_log_records && !has_version => PredictedStartup::Exits,
            SnapshotFault::Incomplete => self.after_skipped_records(),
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
    fn after_skipped_records(&self) -> PredictedStartup {
        if self.inspection.replayed.fault.is_some() && self.node.is_controller() {
            PredictedStartup::Exits
        } else {
            PredictedStartup::LosesMetadata
        }
    }

    /// Predicts the effect of one damaged range. `truncation` is set if Kafka truncates the log there. A range is
    /// *covered* if the newest snapshot holds its records.
    fn damage(&self, damage: &'a MetadataLogDamage, truncation: Option<&'a MetadataTruncation>) -> Prediction<'a> {
        let is_covered = self.inspection.is_covered(damage);
        let outcome = match (damage.kind, truncation) {
            (MetadataLogDamageKind::BaseOffset { fits_segment: false, .. }, _) => PredictedStartup::Misbehaves,
            (_, Some(truncation)) => self.truncation(damage, truncation),
            (MetadataLogDamageKind::Gap | MetadataLogDamageKind::GapAtEnd, None) if is_covered => {
                PredictedStartup::Normal
            }
            (MetadataLogDamageKind::Bytes(_) | MetadataLogDamageKind::NewerMagic(_), None) if is_covered => {
                PredictedStartup::Tolerated
            }
            (
                MetadataLogDamageKind::BaseOffset { is_replayed: false, .. } | MetadataLogDamageKind::LeaderEpoch(_),
                None,
            ) => PredictedStartup::Tolerated,
            (MetadataLogDamageKind::Gap | MetadataLogDamageKind::Bytes(_), None) => self.after_skipped_records(),
            (MetadataLogDamageKind::GapAtEnd, None) => PredictedStartup::Hangs,
            (MetadataLogDamageKind::NewerMagic(_), None) => PredictedStartup::Exits,
            (MetadataLogDamageKind::BaseOffset { .. }, None) => PredictedStartup::Misbehaves,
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
    fn truncation(&self, cause: &MetadataLogDamage, truncation: &MetadataTruncation) -> PredictedStartup {
        let (tail, is_no_op) = match cause.kind {
            MetadataLogDamageKind::Bytes(bad) if truncation.is_at_end && truncation.later_segments == 0 => {
                (Some(bad.kind), bad.is_no_op())
            }
            _ => (None, false),
        };
        // A crash leaves a partial write at the end. Kafka syncs a batch before it commits the batch,
        // so only partitions without a topic show that such a tail held committed records.
        let is_partial_write = matches!(tail, Some(BadKind::Incomplete | BadKind::Zeros | BadKind::Garbage));
        if is_partial_write && !self.has_strays {
            let is_torn = tail == Some(BadKind::Incomplete);
            return match self.node.role {
                QuorumRole::Voter | QuorumRole::Observer => PredictedStartup::Normal,
                _ if is_no_op || is_torn && !self.node.serves_other_brokers() => PredictedStartup::Normal,
                _ => PredictedStartup::MayLoseMetadata,
            };
        }
        let mut removed = self.inspection.damage.iter().skip(truncation.cause);
        let loses_changes = truncation.lost_changes > 0
            || truncation.may_lose_more
            || self.inspection.has_more_damage
            || is_partial_write
            || removed.any(|damage| self.may_hide_changes(damage));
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
            MetadataLogDamageKind::Bytes(bad) => {
                !bad.is_no_op() || damage.next_offset.is_some_and(|next| next > damage.place.offset.plus(1))
            }
            MetadataLogDamageKind::Gap | MetadataLogDamageKind::GapAtEnd => true,
            MetadataLogDamageKind::BaseOffset { .. }
            | MetadataLogDamageKind::NewerMagic(_)
            | MetadataLogDamageKind::LeaderEpoch(_) => false,
        };
        hides_records && !self.inspection.is_covered(damage)
    }

    /// Returns the repair that drops the damaged part, if an intact snapshot covers all of it.
    fn drop_covered_damage(&self) -> Option<ManualRepair<'a>> {
        let inspection = self.inspection;
        let is_torn_tail = |damage: &&MetadataLogDamage| matches!(damage.kind, MetadataLogDamageKind::Bytes(bad) if bad.is_no_op() && damage.next_offset.is_none());
        let mut damage = inspection.damage.iter().filter(|damage| !is_torn_tail(damage));
        let is_repairable = inspection.snapshot_damage.is_none()
            && !inspection.has_more_damage
            && damage.clone().all(|damage| inspection.is_covered(damage));
        if !is_repairable {
            return None;
        }
        let mut segments = inspection.segments.iter();
        let first_kept = segments.rfind(|segment| segment.base_offset <= inspection.snapshot_end())?;
        if damage.any(|damage| damage.place.file == first_kept.name && damage.kind != MetadataLogDamageKind::Gap) {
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
            damage.any(|of| of.place == *place && of.kind == MetadataLogDamageKind::LeaderEpoch(*epoch));
        let known = voted.max(checkpointed).filter(|known| epoch > known && (voted.is_some() || is_out_of_order))?;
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
        let last = self.inspection.damage.last().filter(|damage| damage.next_offset.is_none());
        let in_last_batch = match last.map(|damage| damage.kind) {
            Some(MetadataLogDamageKind::Bytes(bad)) => bad.records.unwrap_or(1),
            _ => 0,
        };
        let by_file = self.inspection.file_beyond_end.as_ref().map(|(file, offset)| (file.as_str(), *offset));
        let by_epoch =
            self.node.dir.and_then(PartitionFacts::last_epoch).filter(|entry| entry.start_offset > end_offset);
        let (file, offset) = by_file.or(by_epoch.map(|entry| (LEADER_EPOCH_CHECKPOINT, entry.start_offset)))?;
        if last.is_some() && offset <= end_offset.plus(in_last_batch.into()) {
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
    fn forgotten(&self) -> Option<Prediction<'a>> {
        let node = self.node;
        let replayed = &self.inspection.replayed;
        let traces = node.log.traces.as_ref()?;
        // Unknown topics have problems of their own, whose repair covers the rest.
        if node.role != QuorumRole::OnlyVoter || self.has_strays || node.is_of_vendor || replayed.has_unknown_records()
        {
            return None;
        }
        let by_producer = traces.unallocated_producer.as_ref().map(|(id, dir_name)| Forgotten::ProducerId {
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
            (is_registered && epoch >= end_offset.0).then_some(Forgotten::BrokerEpoch { epoch, end_offset })
        };
        let cause = MetadataLogCause::Forgotten(by_producer.or_else(by_leader).or_else(by_broker)?);
        Some(Prediction::new(cause, PredictedStartup::LosesMetadata).repair(ManualRepair::RestoreCopy))
    }

    fn newer_leader_epoch(&self, log: &'a PartitionFacts) -> Option<Forgotten<'a>> {
        let DirName::Normal(partition) = &log.parsed else {
            return None;
        };
        let image = self.node.image()?;
        if image.topic_name(log.topic_id()?)? != partition.topic {
            return None;
        }
        let recorded = image.partition(partition)?.leader_epoch;
        let epoch = log.last_epoch()?.epoch;
        (epoch > recorded).then_some(Forgotten::LeaderEpoch { dir_name: &log.dir_name, epoch, recorded })
    }
}

/// Returns what the release or the configuration rejects. `is_damaged` says that damage was
/// reported which also explains any missing or contradictory records.
pub(super) fn predict_incompatibility<'a>(node: &MetadataNode<'a>, is_damaged: bool) -> Vec<Prediction<'a>> {
    if node.is_of_vendor {
        return of_vendor(node);
    }
    let mut predictions = Vec::from_iter(bootstrap_version(node));
    predictions.extend(mismatched_quorum_state(node));
    let Some(replayed) = node.inspection.map(|inspection| &inspection.replayed) else {
        return predictions;
    };
    let features = features(node, replayed);
    // Records of a newer release follow from its feature levels, and need no findings of their own.
    if features.is_empty() {
        predictions.extend(record_types(node, replayed));
    }
    if features.is_empty() && !is_damaged {
        predictions.extend(replay_fault(node, replayed));
        predictions.extend(voters(node));
    }
    predictions.extend(features);
    predictions
}

/// Reports that Confluent Server's metadata was not checked. Its feature levels are checked only if Apache Kafka is
/// installed, because what Confluent Server accepts is unknown.
fn of_vendor<'a>(node: &MetadataNode<'a>) -> Vec<Prediction<'a>> {
    let replayed = if node.log.installed == Distribution::Apache { node.inspection } else { None };
    let mut predictions = replayed.map_or_default(|log| features(node, &log.replayed));
    predictions.push(Prediction::new(MetadataLogCause::OfVendor, PredictedStartup::NotChecked { is_expected: false }));
    predictions
}

/// Returns the outcome of metadata that krescue's tables list as unsupported by the release.
fn unsupported(node: &MetadataNode<'_>) -> PredictedStartup {
    if node.log.is_release_certain { PredictedStartup::Exits } else { PredictedStartup::DependsOnRelease }
}

/// Returns a prediction for each feature with an unsupported level.
fn features<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::new();
    let mut last_name = None;
    // The highest level of a feature comes first, since it determines the release that is needed.
    for ((name, level), place) in replayed.feature_records.iter().rev() {
        let supported = supported_levels(node.facts.version, name);
        // A controller checks every record that it replays. A broker does so only for these two
        // features, and compares the others' current levels when it registers.
        let is_checked = node.is_controller()
            || [METADATA_VERSION, KRAFT_VERSION].contains(&name.as_str())
            || replayed.features.get(name) == Some(level);
        if is_checked && !supported.contains(level) && last_name.replace(name) != Some(name) {
            let cause = MetadataLogCause::Feature { place: Some(place), name, level: *level, supported };
            predictions.push(Prediction::new(cause, unsupported(node)));
        }
    }
    // An unsupported metadata.version makes the other features irrelevant.
    let is_version =
        |of: &Prediction<'_>| matches!(of.cause, MetadataLogCause::Feature { name, .. } if name == METADATA_VERSION);
    if predictions.iter().any(is_version) {
        predictions.retain(is_version);
    }
    predictions
}

/// Checks the level that the node was formatted with.
fn bootstrap_version<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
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
    Some(Prediction::new(cause, unsupported(node)))
}

/// Returns a prediction for the first record of an unknown type, else of an unknown version.
fn record_types<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Option<Prediction<'a>> {
    let all = replayed.record_types.iter();
    let all = all.map(|(&(key, version), place)| (key, version, place, newest_record_version(node.facts.version, key)));
    let (key, version, place, newest) = all
        .filter(|(_, version, _, newest)| newest.is_none_or(|newest| *version > u32::from(newest)))
        .min_by_key(|(.., newest)| newest.is_some())?;
    // Kafka reads an unknown version with the newest layout it has. A record that does not fit that
    // layout is a replay fault.
    let outcome = if newest.is_some() && !is_newer_than_known(node.facts.version) {
        PredictedStartup::MayLoseMetadata
    } else {
        unsupported(node)
    };
    Some(Prediction::new(MetadataLogCause::RecordType { place, key, version, newest }, outcome))
}

fn replay_fault<'a>(node: &MetadataNode<'a>, replayed: &'a ReplayedMetadata) -> Option<Prediction<'a>> {
    let Some((place, fault)) = &replayed.fault else {
        let needs_version = node.facts.version.major >= 4 && replayed.has_topics;
        let is_missing = needs_version && !replayed.features.contains_key(METADATA_VERSION);
        let outcome =
            if node.log.is_release_certain { PredictedStartup::Misbehaves } else { PredictedStartup::DependsOnRelease };
        return is_missing.then(|| Prediction::new(MetadataLogCause::NoMetadataVersion, outcome));
    };
    // A release that krescue does not know may have records that explain the contradiction.
    let outcome = if replayed.has_unknown_records() && unsupported(node) != PredictedStartup::Exits {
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
    let is_strict = node.facts.version < NEW_QUORUM_STATE;
    let sorted = |ids: &[i32]| {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids
    };
    let stored = sorted(&state.current_voters);
    let configured = sorted(node.log.quorum.as_ref().map_or(&[], |config| &config.static_voters));
    let voters_differ =
        !stored.is_empty() && !configured.is_empty() && stored != configured && node.dynamic_voters().is_none();
    let mismatch = if is_strict && state.data_version > 0 {
        QuorumMismatch::DataVersion(state.data_version)
    } else if voters_differ {
        QuorumMismatch::Voters { stored, configured }
    } else if is_strict && state.voted_id >= 0 && node.role == QuorumRole::Observer {
        QuorumMismatch::VoteOfObserver
    } else {
        return None;
    };
    let outcome = if is_strict {
        unsupported(node)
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
fn voters<'a>(node: &MetadataNode<'a>) -> Option<Prediction<'a>> {
    let outcome =
        if node.role == QuorumRole::OnlyVoter { PredictedStartup::Hangs } else { PredictedStartup::Tolerated };
    let Some(voters) = node.dynamic_voters() else {
        let has_none = node.is_controller() && node.needs_voter_records() && node.has_records();
        return has_none.then(|| Prediction::new(MetadataLogCause::NoVoters, outcome));
    };
    let own = voters.iter().find(|voter| Some(voter.id) == node.facts.config.node_id)?;
    // Kafka generates a new id if meta.properties has none.
    let actual = node.home?.meta_properties()?.directory_id.unwrap_or(Uuid::ZERO);
    let recorded = own.directory_id;
    (recorded != Uuid::ZERO && recorded != actual && node.is_controller())
        .then(|| Prediction::new(MetadataLogCause::DirectoryId { recorded, actual }, outcome))
}
