//! Finds the replicas whose oldest segments were removed.
//!
//! A follower never fetches below its own end, so such a replica rejoins the ISR as it is. Once it leads, the others
//! adopt its log start offset. When Kafka deletes segments, it also moves the first leader epoch, which `rm` does not.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use tokio::time::timeout;

use super::{Host, MissingRecords, Replica};
use crate::client::OffsetSpec;
use crate::format::file_name::{FileKind, LOG_START_CHECKPOINT, segment_file_name};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::{FindingCode, Severity};
use crate::ops::offline::repeated_options;
use crate::ops::retention::EffectiveConfig;
use crate::plan::loss::{Cause, Copies, LossEntry, RecordState};
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::leaders::{self, REMOVED_HEAD};
use crate::terms::{Offset, TopicPartition};

/// The time for all requests about retention.
const TIMEOUT: Duration = Duration::from_secs(4);

/// The offsets `first..end`, which a replica lacks before its first segment.
struct Head<'a> {
    replica: &'a Replica<'a>,
    first: Offset,
    end: Offset,
    /// The running leader, which has them.
    leader: Option<i32>,
    /// Whether the replica's leader epochs still cover them.
    is_removed: bool,
    /// The oldest timestamp that retention keeps, in ms.
    kept_since: Option<i64>,
    /// When the segment after them was last written, in ms.
    written_before: i64,
}

pub(super) fn report(host: &Host<'_>, replicas: &[Replica<'_>], found: &mut MissingRecords) {
    let inspection = host.inspection;
    let config = EffectiveConfig::new(
        &inspection.candidate,
        &inspection.topics,
        Some(host.id),
        host.facts.version,
    );
    let starts = host.facts.dirs.iter().filter_map(|dir| {
        let checkpoint = (dir.checkpoints.iter()).find(|it| it.name == LOG_START_CHECKPOINT)?;
        Some((
            &dir.path,
            OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()?,
        ))
    });
    let starts: HashMap<_, _> = starts.collect();
    let heads = replicas
        .iter()
        .filter(|it| it.assigned.len() > 1)
        .filter_map(|it| {
            let start = starts
                .get(&it.dir.path)
                .and_then(|all| all.get(it.partition));
            Head::of(host, it, start.unwrap_or_default(), &config)
        });
    let heads: Vec<_> = heads.collect();
    let first_kept = first_kept(host, &heads).unwrap_or_default();
    for head in &heads {
        let is_kept = match (head.kept_since, first_kept.get(head.replica.partition)) {
            (None, _) => true,
            (_, Some(answer)) => answer.is_some_and(|it| it < head.end),
            (Some(since), None) => head.is_removed && head.written_before >= since,
        };
        if is_kept {
            found.problems.push(head.problem(host));
            found.losses.extend(head.losses());
        }
    }
}

/// Asks the leaders for their first offsets that are within `retention.ms`.
fn first_kept(
    host: &Host<'_>,
    heads: &[Head<'_>],
) -> Option<BTreeMap<TopicPartition, Option<Offset>>> {
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for head in heads {
        if let Some(key) = head.leader.zip(head.kept_since) {
            requests
                .entry(key)
                .or_default()
                .push(head.replica.partition.clone());
        }
    }
    let cluster = host.inspection.cluster().filter(|_| !requests.is_empty())?;
    cluster.ask_again(host.context, |client| async move {
        let ask = async {
            let mut kept = BTreeMap::new();
            for ((leader, since), partitions) in requests {
                let answers = client
                    .offsets(leader, OffsetSpec::Since(since), &partitions)
                    .await;
                let answers = answers.into_iter().flatten();
                kept.extend(answers.filter_map(|(partition, it)| Some((partition, it.ok()?))));
            }
            kept
        };
        timeout(TIMEOUT, ask).await.ok()
    })?
}

impl<'a> Head<'a> {
    /// The offsets below the `checkpointed` log start were deleted on purpose.
    fn of(
        host: &Host<'_>,
        replica: &'a Replica<'a>,
        checkpointed: Offset,
        config: &EffectiveConfig,
    ) -> Option<Self> {
        let segment = *replica.log.segments().first()?;
        let end = segment.base_offset;
        let leader = host
            .inspection
            .cluster()
            .and_then(|it| it.leaders.get(replica.partition));
        let recorded = replica.epochs().first().map(|it| it.start_offset);
        let first = leader
            .map(|it| it.local_start)
            .or(recorded)?
            .max(checkpointed);
        if first >= end || is_being_replaced(replica, end) {
            return None;
        }
        let is_removed = recorded.is_some_and(|it| it < end);
        let (settings, invalid) = config.of(&replica.partition.topic);
        let is_known =
            invalid.is_none() && config.has_server_properties() && host.facts.image.is_some();
        let policy = settings.cleanup_policy.value;
        let limit = |value: i64| (is_known && policy.deletes() && value >= 0).then_some(value);
        let is_over_size = limit(settings.retention_bytes.value)
            .is_some_and(|it| !is_removed || replica.log.bytes() >= it.unsigned_abs());
        let is_tiered = settings.remote_storage_enable.value
            || leader.is_some_and(|it| it.log_start < it.local_start);
        // Each replica applies its own retention, so a later start alone proves nothing.
        let may_be_kafka = !is_removed && (!is_known || policy.compacts());
        (!is_over_size && !is_tiered && !may_be_kafka).then(|| Self {
            replica,
            first,
            end,
            leader: leader.map(|it| it.leader),
            is_removed,
            kept_since: limit(settings.retention_ms.value)
                .map(|it| host.facts.now.0.saturating_sub(it).max(0)),
            written_before: segment.mtime_ns / 1_000_000,
        })
    }

    fn problem(&self, host: &Host<'_>) -> Problem {
        let Replica {
            dir,
            partition,
            assigned,
            ..
        } = self.replica;
        let (first, last) = (self.first, self.end.plus(-1));
        let holder = self.leader.map_or_else(String::new, |id| {
            format!(", which the leader, broker {id}, has")
        });
        let text = format!(
            "The oldest segments are missing: offsets {first} to {last}{holder}. Kafka does not fetch them again. Once \
             this broker leads, the other replicas delete them too."
        );
        let options = repeated_options(host.context);
        let next = match host.inspection.cluster().map(|it| it.proof(partition)) {
            Some(Some(_)) => format!(
                "Refetch the replica: krescue{options} recover --decide {partition}=set-aside"
            ),
            Some(None) if self.leader.is_some() => {
                "Check again once this broker is out of the ISR, or copy the missing \
                 segments from another replica."
                    .to_owned()
            }
            _ => format!(
                "Start {} first, then check with krescue{options} preflight whether the leader has the oldest records.",
                leaders::brokers(assigned.iter().copied().filter(|id| *id != host.id))
            ),
        };
        let is_certain = self.is_removed && self.leader.is_some();
        let mut problem = Problem::new(FindingCode::SegmentMissing, StartupEffect::Nothing, text)
            .severity(if is_certain {
                Severity::Loss
            } else {
                Severity::Warning
            })
            .dir(&dir.path)
            .partition(&self.replica.log.dir_name)
            .next(next);
        (problem.rule, problem.finding.offset) = (REMOVED_HEAD, Some(first));
        problem
    }

    fn losses(&self) -> [LossEntry; 2] {
        let range = (Some(self.first), Some(self.end));
        [Cause::AlreadyLost, Cause::OtherBrokers].map(|cause| LossEntry {
            other_copies: self.leader.map_or(Copies::Unknown, |_| Copies::None),
            ..LossEntry::new(
                &self.replica.log.dir_name,
                range,
                cause,
                RecordState::Missing,
            )
        })
    }
}

/// Checks whether the broker stopped while the cleaner was replacing a segment before `base`.
fn is_being_replaced(replica: &Replica<'_>, base: Offset) -> bool {
    let first = segment_file_name(base, FileKind::Log);
    let mut earlier = replica.log.entries.iter().take_while(|it| it.name < first);
    earlier.any(|it| it.name.ends_with(".log.swap"))
}
