//! Finds the replicas that lack segments which their leader has: the oldest ones, or some between two others.
//!
//! A follower never fetches below its own end, so such a replica rejoins the ISR as it is. Once a replica without its
//! oldest segments (its *head*) leads, the others adopt its log start offset. When Kafka deletes segments, it also
//! moves the start of the first leader epoch. `rm` does not, so an earlier epoch start suggests a removal by hand.

use std::collections::BTreeMap;
use std::path::Path;

use tokio::time::{Instant, timeout, timeout_at};

use super::{AssignedReplica, LocalBroker, MissingRecords, TIMEOUT};
use crate::check::gaps::{ComparedGap, GapOnLeader};
use crate::client::TimeSearchResult;
use crate::disk::{RealStorage, Storage};
use crate::engine::{last_timed_offset, read_epochs};
use crate::format::file_name::{
    CLEANER_CHECKPOINT, FileKind, LEADER_EPOCH_CHECKPOINT, LOG_START_CHECKPOINT, leading_offset, segment_file_name,
};
use crate::format::record_batch::BatchHeader;
use crate::log::{FindingCode, OffsetGap, Severity};
use crate::ops::retention::EffectiveConfig;
use crate::plan::loss::{LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::preflight::{PartitionFacts, Problem, ProblemKind, StartupEffect};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The offsets `first..end`, which a replica lacks before its first segment.
struct MissingHead<'a> {
    replica: &'a AssignedReplica<'a>,
    first: Offset,
    end: Offset,
    /// The running leader, which has them.
    leader: Option<i32>,
    /// Whether the replica's leader epochs still cover them, which suggests that they were removed by hand.
    is_removed: bool,
    /// The oldest timestamp that retention keeps, in ms.
    kept_since: Option<i64>,
    /// When the segment after them was last written, in ms.
    written_before: i64,
}

impl<'a> MissingHead<'a> {
    /// Returns the offsets that `replica` lacks before its first segment, or `None` if size retention, compaction or
    /// tiered storage can explain that. The offsets below the `checkpointed` log start were deleted on purpose.
    fn find(
        broker: &LocalBroker<'_>,
        replica: &'a AssignedReplica<'a>,
        checkpointed: Offset,
        config: &EffectiveConfig,
    ) -> Option<Self> {
        let segment = *replica.log.segments().first()?;
        let end = segment.base_offset;
        let leader = broker.host.cluster().and_then(|cluster| cluster.leader_copies.get(replica.partition));
        let epochs_start = first_epoch_start(replica.log);
        let first = leader.map(|leader| leader.local_start).or(epochs_start)?.max(checkpointed);
        if first >= end {
            return None;
        }
        let is_removed = epochs_start.is_some_and(|start| start < end);
        let (settings, invalid) = config.for_topic(&replica.partition.topic);
        let are_settings_known = invalid.is_none() && config.has_server_properties() && broker.image().is_some();
        let policy = settings.cleanup_policy.value;
        // `only_compacts` means that only the cleaner can have deleted segments. The leader must be known, because a
        // follower also deletes segments to restart at its leader's log start. The broker must be down, so that its
        // files do not change.
        let only_compacts = are_settings_known
            && policy.compacts()
            && !policy.deletes()
            && (leader.is_some() || replica.assigned.len() == 1)
            && broker.host.broker_state.is_down();
        if is_kafka_at_work(broker, replica, first, end, only_compacts) {
            return None;
        }
        let active_limit = |value: i64| (are_settings_known && policy.deletes() && value >= 0).then_some(value);
        // A size limit explains the gap, unless the epochs suggest a removal and the log is below that limit.
        let is_over_size = active_limit(settings.retention_bytes.value)
            .is_some_and(|bytes| !is_removed || replica.log.bytes() >= bytes.unsigned_abs());
        let is_tiered =
            settings.remote_storage_enable.value || leader.is_some_and(|leader| leader.log_start < leader.local_start);
        // Each replica deletes and compacts on its own, so a later start than the leader's proves nothing by itself.
        let may_be_kafka = !is_removed && (!are_settings_known || policy.compacts());
        (!is_over_size && !is_tiered && !may_be_kafka).then(|| Self {
            replica,
            first,
            end,
            leader: leader.map(|leader| leader.leader),
            is_removed,
            kept_since: active_limit(settings.retention_ms.value)
                .map(|millis| broker.facts.now.0.saturating_sub(millis).max(0)),
            written_before: segment.mtime_ns / 1_000_000,
        })
    }

    /// Lists the dir again, and checks that the running broker was not just deleting these segments itself.
    fn is_confirmed(&self) -> bool {
        let log = self.replica.log;
        let was_listed = |name: &str| log.entries.iter().any(|file| file.name == name);
        is_still_removed(&self.replica.dir.path.join(&log.dir_name), self.end, was_listed)
    }

    fn problem(&self, broker: &LocalBroker<'_>) -> Problem {
        let first = self.first;
        let last = self.end.plus(-1);
        let holder = self.leader.map_or_else(String::new, |id| format!(", which the leader, broker {id}, has"));
        let (kind, effect, next) = if self.replica.assigned.len() > 1 {
            let effect = "Kafka does not fetch them again. Once this broker leads, the other replicas delete them too";
            (ProblemKind::RemovedHead, effect, broker.refetch_advice(self.replica))
        } else {
            let effect = "Kafka did not delete them, and there is no other replica";
            let next = "Restore the segments from a backup if there is one.";
            (ProblemKind::Other("removed_only_head"), effect, next.to_owned())
        };
        let text = format!("The oldest segments are missing: offsets {first} to {last}{holder}. {effect}.");
        let is_certain = self.is_removed && self.leader.is_some() && broker.host.broker_state.is_down();
        let mut problem = Problem::new(FindingCode::SegmentMissing, StartupEffect::Nothing, text)
            .severity(if is_certain { Severity::Loss } else { Severity::Warning })
            .dir(&self.replica.dir.path)
            .partition(&self.replica.log.dir_name)
            .next(next);
        problem.kind = kind;
        problem.finding.offset = Some(first);
        problem
    }

    fn losses(&self) -> impl Iterator<Item = LossEntry> {
        let range = (Some(self.first), Some(self.end));
        let has_others = self.replica.assigned.len() > 1;
        let causes = std::iter::once(LossCause::AlreadyLost).chain(has_others.then_some(LossCause::OtherBrokers));
        causes.map(move |cause| LossEntry {
            other_copies: if has_others && self.leader.is_none() { OtherCopies::Unknown } else { OtherCopies::None },
            ..LossEntry::new(&self.replica.log.dir_name, range, cause, RecordState::Missing)
        })
    }
}

/// Reports the replicas that lack their oldest segments, although retention would have kept some of those records.
pub(super) fn report_removed_head(
    broker: &LocalBroker<'_>,
    replicas: &[AssignedReplica<'_>],
    found: &mut MissingRecords,
) {
    let config = EffectiveConfig::in_effect(broker.host, broker.host.topics());
    let starts = broker.checkpoints(LOG_START_CHECKPOINT);
    let is_down = broker.host.broker_state.is_down();
    let heads = replicas
        .iter()
        // While the broker runs, only followers are checked. If it leads, the others have adopted its log start offset.
        .filter(|replica| is_down || replica.assigned.len() > 1 && replica.leader != Some(broker.id))
        .filter_map(|replica| {
            let start = starts.get(replica.dir.path.as_path()).and_then(|all| all.get(replica.partition));
            MissingHead::find(broker, replica, start.unwrap_or_default(), &config)
        });
    let heads: Vec<_> = heads.collect();
    let first_kept = ask_first_kept(broker, &heads).unwrap_or_default();
    for head in &heads {
        // The leader's first unexpired offset decides. Without a clear answer, the missing records may be unexpired
        // only if the segment after them is.
        let retention_keeps_some = match (head.kept_since, first_kept.get(head.replica.partition)) {
            (None, _) => true,
            (_, Some(TimeSearchResult::At(first) | TimeSearchResult::NoLaterThan(first))) if *first < head.end => true,
            (_, Some(TimeSearchResult::At(_) | TimeSearchResult::AllOlder)) => false,
            (Some(since), _) => head.is_removed && head.written_before >= since,
        };
        let is_confirmed_while_running = || head.is_removed && broker.image().is_some() && head.is_confirmed();
        if retention_keeps_some && (is_down || is_confirmed_while_running()) {
            found.add_compared_gap(head.replica, head.first);
            found.problems.push(head.problem(broker));
            if is_down {
                found.losses.extend(head.losses());
            }
        }
    }
}

/// Asks the leaders for their first offsets that are within `retention.ms`.
fn ask_first_kept(
    broker: &LocalBroker<'_>,
    heads: &[MissingHead<'_>],
) -> Option<BTreeMap<TopicPartition, TimeSearchResult>> {
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for head in heads {
        if let Some(key) = head.leader.zip(head.kept_since) {
            requests.entry(key).or_default().push(head.replica.partition.clone());
        }
    }
    let cluster = broker.host.cluster()?;
    if requests.is_empty() {
        return None;
    }
    cluster.query_again(|client| async move {
        let ask = async {
            let mut kept = BTreeMap::new();
            for ((leader, since), partitions) in requests {
                kept.extend(client.search_by_time(leader, Timestamp(since), &partitions).await.unwrap_or_default());
            }
            kept
        };
        timeout(TIMEOUT, ask).await.ok()
    })?
}

/// Reads a running broker's partition `dir` again, and checks that Kafka has not just deleted the segments before `end`.
///
/// A listing can miss a file under both names while it is renamed, and Kafka writes the leader epochs in the background.
fn is_still_removed(dir: &Path, end: Offset, was_listed: impl Fn(&str) -> bool) -> bool {
    let is_changing = |name: &str| {
        name.strip_suffix(".tmp") == Some(LEADER_EPOCH_CHECKPOINT)
            || leading_offset(name).is_some_and(|base| base < end) && !was_listed(name)
    };
    RealStorage.list(dir).is_ok_and(|all| !all.iter().any(|file| is_changing(&file.name)))
        && read_epochs(&RealStorage, dir).first().is_some_and(|epoch| epoch.start_offset < end)
}

/// Checks whether Kafka was replacing a segment before `end` (`.log.swap`), or deleting one that has offsets of
/// `first..end` (`.log.deleted`).
///
/// If the log `only_compacts` and the cleaner has also replaced the segment at `end`, earlier `.deleted` files do not
/// count. The cleaner works from the oldest segment on and keeps its base offset, so they cannot explain a gap.
fn is_kafka_at_work(
    broker: &LocalBroker<'_>,
    replica: &AssignedReplica<'_>,
    first: Offset,
    end: Offset,
    only_compacts: bool,
) -> bool {
    let end = segment_file_name(end, FileKind::Log);
    let dir = replica.dir.path.join(&replica.log.dir_name);
    // The log start offset can be in the middle of a segment.
    let reaches_first = |base| base >= first || last_indexed_of_deleted(broker.host.disk(), &dir, base) >= Some(first);
    let entries = &replica.log.entries;
    let replaced = format!("{end}.deleted");
    let is_cleaned =
        only_compacts && replica.log.segments().len() > 1 && entries.iter().any(|file| file.name == replaced);
    entries.iter().take_while(|file| file.name < end).any(|file| {
        file.name.ends_with(".log.swap")
            || !is_cleaned
                && file.name.ends_with(".log.deleted")
                && leading_offset(&file.name).is_some_and(reaches_first)
    })
}

/// Returns the last offset in the time index of a segment that Kafka is deleting. Kafka renames the files one by one.
fn last_indexed_of_deleted(disk: &dyn Storage, dir: &Path, base: Offset) -> Option<Offset> {
    let name = segment_file_name(base, FileKind::TimeIndex);
    let names = [format!("{name}.deleted"), name];
    let file = names.iter().find_map(|name| disk.open(&dir.join(name)).ok())?;
    Some(base.plus(last_timed_offset(file.as_ref())?.into()))
}

/// Checks whether the leader epochs of a topic's log begin before its first segment.
pub(super) fn has_epochs_before_first_segment(log: &PartitionFacts) -> bool {
    let base = log.segments().first().map(|segment| segment.base_offset);
    first_epoch_start(log).is_some_and(|start| Some(start) < base)
}

fn first_epoch_start(log: &PartitionFacts) -> Option<Offset> {
    Some(log.leader_epochs()?.first()?.start_offset)
}

/// Reports the offsets that replicas lack between two of their segments, compared with their leaders.
pub(super) fn report_removed_middle(
    broker: &LocalBroker<'_>,
    replicas: &[AssignedReplica<'_>],
    found: &mut MissingRecords,
) {
    let config = EffectiveConfig::in_effect(broker.host, broker.host.topics());
    let cleaned = broker.checkpoints(CLEANER_CHECKPOINT);
    let mut gaps = Vec::new();
    let with_gaps = replicas.iter().filter(|replica| !replica.log.gaps.gaps.is_empty());
    for replica in with_gaps.filter(|replica| !broker.is_last_in_sync(replica)) {
        let cleaned = cleaned.get(replica.dir.path.as_path()).and_then(|checkpoint| checkpoint.get(replica.partition));
        let emptied = replica.log.emptied_segments();
        // Skip a gap at the log's start, one that compaction may have made, and one of a segment that has lost all its
        // records, which has a finding of its own.
        let inner = replica.log.gaps.gaps.iter().filter(|gap| {
            gap.after < gap.from && cleaned < Some(gap.to) && emptied.iter().all(|(base, _)| *base != gap.from)
        });
        gaps.extend(inner.map(|gap| (replica, *gap)));
    }
    let mut answers = ask_leaders(broker, &gaps).unwrap_or_default().into_iter();
    for (replica, gap) in gaps {
        let compared = ComparedGap {
            log_dir: &replica.dir.path,
            dir_name: &replica.log.dir_name,
            gap,
            on_leader: answers.next().unwrap_or(GapOnLeader::Unknown),
            is_compacted: config.for_topic(&replica.partition.topic).0.cleanup_policy.value.compacts(),
        };
        if let Some(problem) = compared.problem() {
            found.problems.push(problem.next(broker.refetch_advice(replica)));
            found.losses.extend(compared.loss());
            found.add_compared_gap(replica, gap.after);
        }
    }
}

/// Returns for each gap whether the leader has records in it. It fetches one batch for each.
fn ask_leaders(broker: &LocalBroker<'_>, gaps: &[(&AssignedReplica<'_>, OffsetGap)]) -> Option<Vec<GapOnLeader>> {
    let cluster = broker.host.cluster()?;
    if gaps.is_empty() {
        return None;
    }
    cluster.query_again(|client| async move {
        let deadline = Instant::now() + TIMEOUT;
        let mut answers = Vec::new();
        for (replica, gap) in gaps {
            let ask = async {
                let copy = cluster.leader_copies.get(replica.partition)?;
                let from = gap.from.max(copy.log_start);
                if from >= gap.to {
                    return Some(GapOnLeader::Nothing);
                }
                let fetch = client.fetch_uncommitted(copy.leader, replica.partition, from, 1);
                let batch = BatchHeader::decode(&timeout_at(deadline, fetch).await.ok()?.ok()?.records)?;
                if batch.base_offset >= gap.to {
                    return Some(GapOnLeader::Nothing);
                }
                // An empty batch says nothing about the rest of the gap.
                (batch.records_count > 0).then_some(GapOnLeader::Records)
            };
            answers.push(ask.await.unwrap_or(GapOnLeader::Unknown));
        }
        answers
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deletion_that_kafka_began_during_the_listing_is_no_removal() {
        for (name, text, was_listed, is_removed) in [
            ("00000000000000002292.log.deleted", "", false, false),
            ("leader-epoch-checkpoint.tmp", "", true, false),
            ("leader-epoch-checkpoint", "0\n1\n7 2357\n", true, false),
            ("00000000000000002292.index", "", true, true),
            ("00000000000000002400.log", "", false, true),
        ] {
            let home = tempfile::tempdir().unwrap();
            let dir = home.path();
            std::fs::write(dir.join(LEADER_EPOCH_CHECKPOINT), "0\n1\n7 2292\n").unwrap();
            std::fs::write(dir.join(name), text).unwrap();
            assert_eq!(is_still_removed(dir, Offset(2357), |_| was_listed), is_removed, "{name}");
        }
    }
}
