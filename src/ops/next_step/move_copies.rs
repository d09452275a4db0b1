//! Takes lost records from the `-delete` or `-future` dir of a move. Kafka would delete that dir after the start.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::repairs::Situation;
use super::{Advisor, Proposal};
use crate::check::step::{HostStep, NextStep};
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::FindingCode;
use crate::ops::offline::request::Request;
use crate::plan::loss::RecordState;
use crate::plan::preflight::{LogDirFacts, StartupFacts};
use crate::plan::salvage::choices::SalvageChoices;
use crate::terms::TopicPartition;

impl Advisor<'_> {
    pub(super) fn restore_from_move(&mut self, found: Situation<'_>) -> Option<Proposal> {
        let lost = found.report.loss.entries.iter().filter(|entry| {
            entry.is_data_loss()
                && !entry.accepted
                && matches!(entry.state, RecordState::Missing | RecordState::Damaged)
        });
        let partitions: BTreeSet<_> =
            lost.filter_map(|entry| DirName::parse(&entry.partition).partition().cloned()).collect();
        if partitions.is_empty() {
            return None;
        }
        for (partition, copy) in copies_of(found.facts, &partitions) {
            let current = DirName::Normal(partition.clone());
            let has_current = found.facts.dirs.iter().flat_map(LogDirFacts::logs).any(|log| log.parsed == current);
            let proposal =
                if has_current { self.salvage_from(partition, copy) } else { put_back(found.facts, partition, &copy) };
            if proposal.is_some() {
                return proposal;
            }
        }
        None
    }

    /// Returns the salvage of `partition` from `copy`, if that loses no record.
    fn salvage_from(&mut self, partition: &TopicPartition, copy: PathBuf) -> Option<Proposal> {
        self.scan.as_ref()?;
        let choices = SalvageChoices { from: Some(copy), ..SalvageChoices::default() };
        let step = self.step(Request::Salvage(partition.clone(), choices));
        let plan = self.trial(&step).ok()??;
        let salvage = plan.partitions().find_map(|log| log.verdict.salvage())?;
        if salvage.lost_records() > 0 {
            return None;
        }
        Some(step.propose(&format!("salvage {partition} from the copy that a move has left"), None))
    }
}

/// Returns the dirs of a move that have records of `partitions`, the largest first.
fn copies_of<'a>(facts: &StartupFacts, partitions: &'a BTreeSet<TopicPartition>) -> Vec<(&'a TopicPartition, PathBuf)> {
    let mut copies = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            let (DirName::Delete(name) | DirName::Future(name)) = &log.parsed else { continue };
            let Some(partition) = partitions.get(name) else { continue };
            let topic = facts.image.as_ref().and_then(|image| image.topic(&partition.topic));
            if topic.is_some_and(|topic| Some(topic.topic_id) == log.topic_id()) && log.bytes() > 0 {
                copies.push((log.bytes(), partition, dir.path.join(&log.dir_name)));
            }
        }
    }
    copies.sort();
    copies.into_iter().rev().map(|(_, partition, path)| (partition, path)).collect()
}

/// Returns the step that makes `copy` the current replica, unless Kafka can fetch the partition.
fn put_back(facts: &StartupFacts, partition: &TopicPartition, copy: &Path) -> Option<Proposal> {
    if facts.image.as_ref()?.partition(partition)?.has_other_in_sync(facts.config.node_id?) {
        return None;
    }
    // In the log dir with the highest checkpointed high watermark, the next check can count the records that it lacks.
    let last_place = facts.dirs.iter().max_by_key(|dir| {
        let checkpoint = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == HIGH_WATERMARK_CHECKPOINT);
        let watermark =
            checkpoint.and_then(|checkpoint| OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()?.get(partition));
        (watermark, copy.starts_with(&dir.path))
    })?;
    let place = last_place.path.join(partition.to_string());
    let step = HostStep::PutCopyInPlace { partition: partition.clone(), copy: copy.to_owned(), place };
    Some(NextStep::from(step).about(FindingCode::ManualStep).into())
}
