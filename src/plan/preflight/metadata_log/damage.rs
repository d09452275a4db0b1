//! Predictions for damaged segments and snapshots.

use super::node::{Node, Role};
use super::prediction::{Cause, Forgotten, ManualRepair, Outcome, Prediction};
use crate::cluster::inspection::{BadKind, Damage, DamageKind, LogInspection, SnapshotFault, Truncation};
use crate::cluster::release_support::is_metadata_version;
use crate::format::file_name::{DirName, LEADER_EPOCH_CHECKPOINT};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::plan::preflight::{LogDirFacts, PartitionFacts};

/// Returns a prediction for each damage that Kafka meets. `has_strays` says whether the node holds
/// partitions that the metadata it loads does not know.
pub(super) fn predict<'a>(node: &Node<'a>, inspection: &'a LogInspection, has_strays: bool) -> Vec<Prediction<'a>> {
    let log = Log { node, inspection, has_strays };
    let mut predictions = Vec::from_iter(log.snapshot());
    if let Some(first) = inspection.start_without_snapshot() {
        let prediction = Prediction::new(Cause::NoSnapshot { first }, Outcome::Exits);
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
            (Some(Prediction { cause: Cause::EpochTooHigh { place, .. }, .. }), DamageKind::LeaderEpoch(_))
                if **place == damage.place
        );
        if !is_reported {
            predictions.push(log.damage(damage, truncation.filter(|of| of.cause == index)));
        }
    }
    predictions.extend(too_high);
    // A damaged tail may or may not have held committed records. These checks can tell.
    let is_settled =
        |prediction: &Prediction<'_>| prediction.breaks_replay() && prediction.outcome != Outcome::MayLoseMetadata;
    if node.has_records() && !predictions.iter().any(is_settled) {
        predictions.extend(log.end_missing().or_else(|| log.forgotten()));
    }
    predictions
}

struct Log<'a, 'n> {
    node: &'n Node<'a>,
    inspection: &'a LogInspection,
    has_strays: bool,
}

impl<'a> Log<'a, '_> {
    fn snapshot(&self) -> Option<Prediction<'a>> {
        let snapshots = &self.inspection.snapshots;
        let file = snapshots.last()?;
        let damage = self.inspection.snapshot_damage?;
        let replayed = &self.inspection.replayed;
        let has_version = replayed.features.keys().any(|name| is_metadata_version(name));
        let outcome = match damage.fault {
            SnapshotFault::RaggedEnd => Outcome::Tolerated,
            // This snapshot holds only what formatting wrote, and the log repeats all of it.
            SnapshotFault::Incomplete if file.end_offset.0 == 0 && has_version && replayed.has_log_records => {
                Outcome::Tolerated
            }
            SnapshotFault::Incomplete if !has_version && !self.node.is_controller() => Outcome::Hangs,
            SnapshotFault::Incomplete if replayed.has_log_records && !has_version => Outcome::Exits,
            SnapshotFault::Incomplete => self.after_skipped_records(),
            SnapshotFault::Empty | SnapshotFault::NoHeader if !self.node.is_controller() => Outcome::Hangs,
            SnapshotFault::Empty | SnapshotFault::NoHeader | SnapshotFault::Corrupt(_) => Outcome::Exits,
        };
        let removed = self.inspection.snapshots_to_remove;
        let repair = match removed.and_then(|count| snapshots.get(snapshots.len() - count..)) {
            _ if outcome == Outcome::Tolerated => ManualRepair::None,
            Some(removed) => ManualRepair::RemoveSnapshots(removed),
            None => ManualRepair::replace_log(self.node),
        };
        Some(Prediction::new(Cause::Snapshot { file, damage }, outcome).repair(repair))
    }

    /// Returns the outcome of records that Kafka skips without noticing. No node fetches them again.
    fn after_skipped_records(&self) -> Outcome {
        if self.inspection.replayed.fault.is_some() && self.node.is_controller() {
            Outcome::Exits
        } else {
            Outcome::LosesMetadata
        }
    }

    fn damage(&self, damage: &'a Damage, truncation: Option<&'a Truncation>) -> Prediction<'a> {
        let is_covered = self.inspection.is_covered(damage);
        let outcome = match (damage.kind, truncation) {
            (DamageKind::BaseOffset { fits_segment: false, .. }, _) => Outcome::Misbehaves,
            (_, Some(truncation)) => self.truncation(damage, truncation),
            (DamageKind::Gap | DamageKind::GapAtEnd, None) if is_covered => Outcome::Normal,
            (DamageKind::Bytes(_) | DamageKind::NewerMagic(_), None) if is_covered => Outcome::Tolerated,
            (DamageKind::BaseOffset { is_replayed: false, .. } | DamageKind::LeaderEpoch(_), None) => {
                Outcome::Tolerated
            }
            (DamageKind::Gap | DamageKind::Bytes(_), None) => self.after_skipped_records(),
            (DamageKind::GapAtEnd, None) => Outcome::Hangs,
            (DamageKind::NewerMagic(_), None) => Outcome::Exits,
            (DamageKind::BaseOffset { .. }, None) => Outcome::Misbehaves,
        };
        let repair = match outcome {
            Outcome::Normal | Outcome::Tolerated | Outcome::Refetches => ManualRepair::None,
            Outcome::LosesMetadata if truncation.is_some() && self.node.can_refetch() => ManualRepair::None,
            _ => self.drop_covered_damage().unwrap_or_else(|| ManualRepair::replace_log(self.node)),
        };
        Prediction::new(Cause::Damage { damage, truncation }, outcome).repair(repair)
    }

    fn truncation(&self, cause: &Damage, truncation: &Truncation) -> Outcome {
        let (tail, is_no_op) = match cause.kind {
            DamageKind::Bytes(bad) if truncation.is_at_end && truncation.later_segments == 0 => {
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
                Role::Voter | Role::Observer => Outcome::Normal,
                _ if is_no_op || is_torn && !self.node.serves_other_brokers() => Outcome::Normal,
                _ => Outcome::MayLoseMetadata,
            };
        }
        let mut removed = self.inspection.damage.iter().skip(truncation.cause);
        let loses_changes = truncation.lost_changes > 0
            || truncation.may_lose_more
            || self.inspection.has_more_damage
            || is_partial_write
            || removed.any(|damage| self.may_hide_changes(damage));
        match self.node.role {
            Role::Voter if loses_changes && self.node.has_partial_quorum() => Outcome::LosesMetadata,
            Role::Voter | Role::Observer => Outcome::Refetches,
            Role::OnlyVoter | Role::Unknown if loses_changes => Outcome::LosesMetadata,
            Role::OnlyVoter | Role::Unknown => Outcome::Tolerated,
        }
    }

    /// Returns whether `damage` may have destroyed changes that the newest snapshot does not hold.
    fn may_hide_changes(&self, damage: &Damage) -> bool {
        let hides_records = match damage.kind {
            DamageKind::Bytes(bad) => {
                !bad.is_no_op() || damage.next_offset.is_some_and(|next| next > damage.place.offset.plus(1))
            }
            DamageKind::Gap | DamageKind::GapAtEnd => true,
            DamageKind::BaseOffset { .. } | DamageKind::NewerMagic(_) | DamageKind::LeaderEpoch(_) => false,
        };
        hides_records && !self.inspection.is_covered(damage)
    }

    /// Returns the repair that drops the damaged part, if an intact snapshot covers all of it.
    fn drop_covered_damage(&self) -> Option<ManualRepair<'a>> {
        let inspection = self.inspection;
        let is_torn_tail = |damage: &&Damage| matches!(damage.kind, DamageKind::Bytes(bad) if bad.is_no_op() && damage.next_offset.is_none());
        let mut damage = inspection.damage.iter().filter(|damage| !is_torn_tail(damage));
        let is_repairable = inspection.snapshot_damage.is_none()
            && !inspection.has_more_damage
            && damage.clone().all(|damage| inspection.is_covered(damage));
        if !is_repairable {
            return None;
        }
        let mut segments = inspection.segments.iter();
        let first_kept = segments.rfind(|segment| segment.base_offset <= inspection.snapshot_end())?;
        if damage.any(|damage| damage.place.file == first_kept.name && damage.kind != DamageKind::Gap) {
            return inspection.first_after_snapshot.as_ref().map(ManualRepair::KeepFrom);
        }
        Some(ManualRepair::RemoveCoveredSegments { first_kept })
    }

    /// Returns the last entry of `leader-epoch-checkpoint`.
    fn last_epoch_entry(&self) -> Option<EpochEntry> {
        leader_epoch_checkpoint::parse(self.node.dir?.epochs.bytes()?).ok()?.pop()
    }

    /// Checks for a batch whose epoch no election produced. The node adopts that epoch at startup.
    fn epoch_too_high(&self) -> Option<Prediction<'a>> {
        let (epoch, place) = self.inspection.highest_epoch.as_ref()?;
        let voted = self.node.quorum_state.as_ref().map(|state| state.leader_epoch);
        let checkpointed = self.last_epoch_entry().map(|entry| entry.epoch);
        // Without quorum-state the checkpoint may lag, so only a later batch proves the epoch wrong.
        let mut damage = self.inspection.damage.iter();
        let is_out_of_order = damage.any(|of| of.place == *place && of.kind == DamageKind::LeaderEpoch(*epoch));
        let known = voted.max(checkpointed).filter(|known| epoch > known && (voted.is_some() || is_out_of_order))?;
        let cause = Cause::EpochTooHigh { place, epoch: *epoch, known };
        if self.node.role == Role::OnlyVoter {
            return Some(Prediction::new(cause, Outcome::Tolerated));
        }
        Some(Prediction::new(cause, Outcome::Misbehaves).repair(ManualRepair::replace_log(self.node)))
    }

    /// Checks for signs that the end of the log was removed at a batch boundary.
    fn end_missing(&self) -> Option<Prediction<'a>> {
        let end_offset = self.inspection.end_offset;
        // The records of a damaged last batch are already accounted for.
        let last = self.inspection.damage.last().filter(|damage| damage.next_offset.is_none());
        let in_last_batch = match last.map(|damage| damage.kind) {
            Some(DamageKind::Bytes(bad)) => bad.records.unwrap_or(1),
            _ => 0,
        };
        let by_file = self.inspection.file_beyond_end.as_ref().map(|(file, offset)| (file.as_str(), *offset));
        let by_epoch = self.last_epoch_entry().filter(|entry| entry.start_offset > end_offset);
        let (file, offset) = by_file.or(by_epoch.map(|entry| (LEADER_EPOCH_CHECKPOINT, entry.start_offset)))?;
        if last.is_some() && offset <= end_offset.plus(in_last_batch.into()) {
            return None;
        }
        let (outcome, repair) = match self.node.role {
            Role::Voter if self.node.has_partial_quorum() => (Outcome::LosesMetadata, ManualRepair::None),
            Role::Voter | Role::Observer => (Outcome::Refetches, ManualRepair::None),
            Role::OnlyVoter | Role::Unknown => (Outcome::LosesMetadata, ManualRepair::RestoreCopy),
        };
        Some(Prediction::new(Cause::EndMissing { file, offset, end_offset }, outcome).repair(repair))
    }

    /// Checks whether the broker has acted on records that the only voter no longer has. A broker acts only on
    /// committed records, and the voter syncs them first.
    fn forgotten(&self) -> Option<Prediction<'a>> {
        let node = self.node;
        let replayed = &self.inspection.replayed;
        let traces = node.log.traces.as_ref()?;
        // Unknown topics have problems of their own, whose repair covers the rest.
        if node.role != Role::OnlyVoter || self.has_strays || node.is_of_vendor || replayed.has_unknown_records() {
            return None;
        }
        let by_producer = traces.unallocated_producer.as_ref().map(|(id, dir_name)| Forgotten::ProducerId {
            dir_name,
            id: *id,
            next: replayed.next_producer_id,
        });
        let by_leader =
            || node.facts.dirs.iter().flat_map(LogDirFacts::logs).find_map(|log| self.newer_leader_epoch(log));
        let by_broker = || {
            let epoch = traces.broker_epoch?;
            let end_offset = self.inspection.end_offset;
            // A rebuilt log has no registration, and its offsets do not continue those of the lost one.
            let is_registered = replayed.brokers.contains(&node.facts.config.node_id?);
            (is_registered && epoch >= end_offset.0).then_some(Forgotten::BrokerEpoch { epoch, end_offset })
        };
        let cause = Cause::Forgotten(by_producer.or_else(by_leader).or_else(by_broker)?);
        Some(Prediction::new(cause, Outcome::LosesMetadata).repair(ManualRepair::RestoreCopy))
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
        let epoch = leader_epoch_checkpoint::parse(log.epochs.bytes()?).ok()?.pop()?.epoch;
        (epoch > recorded).then_some(Forgotten::LeaderEpoch { dir_name: &log.dir_name, epoch, recorded })
    }
}
