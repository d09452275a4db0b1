//! Replays batches into an image and remembers where the notable records are.

use super::{BatchLocation, Replayed};
use crate::cluster::release_support::newest_record_version;
use crate::cluster::replay::ReplayEvent;
use crate::cluster::{ImageFold, features};
use crate::format::record_batch::Batch;
use crate::terms::Timestamp;
use crate::terms::{KafkaVersion, Offset};

/// The most feature records and record types that are remembered. Kafka has a few dozen of each.
const MAX_REMEMBERED: usize = 256;

pub(super) struct Loader {
    pub(super) fold: ImageFold,
    replayed: Replayed,
}

impl Loader {
    pub(super) fn new() -> Self {
        Self { fold: ImageFold::traced(), replayed: Replayed::default() }
    }

    pub(super) fn snapshot_batch(&mut self, file: &str, position: u64, batch: &Batch<'_>) {
        self.fold.snapshot_batch(batch);
        self.collect(file, position, None);
    }

    /// Replays a batch of the log that belongs at `offset`.
    pub(super) fn log_batch(&mut self, file: &str, position: u64, offset: Offset, batch: &Batch<'_>) {
        self.replayed.has_log_records |= !batch.header().attributes.is_control();
        self.fold.replay_batch(batch, offset);
        self.collect(file, position, Some(batch.header().max_timestamp));
    }

    /// A snapshot does not tell `at` what time a record was written.
    fn collect(&mut self, file: &str, position: u64, at: Option<Timestamp>) {
        let replayed = &mut self.replayed;
        for (offset, event) in self.fold.take_events() {
            let place = || BatchLocation { file: file.to_owned(), position, offset };
            match event {
                ReplayEvent::Limit(limit) => replayed.new_limits.extend(at.map(|at| (at, limit))),
                ReplayEvent::NextProducerId(id) => replayed.next_producer_id = replayed.next_producer_id.max(id),
                ReplayEvent::Duplicate(name) => {
                    replayed.duplicate_topic.get_or_insert(name);
                }
                ReplayEvent::Fault(fault) => {
                    replayed.fault.get_or_insert_with(|| (place(), fault));
                }
                ReplayEvent::Feature { name, level } if replayed.feature_records.len() < MAX_REMEMBERED => {
                    replayed.feature_records.entry((name, level)).or_insert_with(place);
                }
                ReplayEvent::FirstOfType(kind) if replayed.record_types.len() < MAX_REMEMBERED => {
                    replayed.record_types.insert((kind.key, kind.version), place());
                }
                ReplayEvent::Feature { .. } | ReplayEvent::FirstOfType(_) => {}
            }
        }
    }

    pub(super) fn finish(self) -> (Replayed, ImageFold) {
        let image = self.fold.image();
        let replayed = Replayed {
            features: features(image),
            has_topics: image.topics().next().is_some(),
            voters: self.fold.quorum().0.map(<[_]>::to_vec),
            brokers: image.brokers().map(|(id, _)| id).collect(),
            deleted_topics: self.fold.deleted_topics().clone(),
            ..self.replayed
        };
        (replayed, self.fold)
    }
}

impl Replayed {
    /// Returns whether a record has a type or a version that krescue does not know.
    pub(crate) fn has_unknown_records(&self) -> bool {
        self.record_types.keys().any(|&(key, version)| {
            let newest = newest_record_version(KafkaVersion::NEWEST_KNOWN, key);
            newest.is_none_or(|newest| version > u32::from(newest))
        })
    }
}
