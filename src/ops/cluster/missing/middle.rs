//! Asks the leaders for the offsets that a replica lacks between two of its segments.

use tokio::time::{Instant, timeout_at};

use super::{MissingRecords, REMOVED_MIDDLE, Replica, TIMEOUT};
use crate::format::file_name::CLEANER_CHECKPOINT;
use crate::format::record_batch::BatchHeader;
use crate::log::{FindingCode, OffsetGap, Severity};
use crate::ops::cluster::missing::Holder;
use crate::plan::loss::{Cause, LossEntry, RecordState};
use crate::plan::preflight::{Problem, StartupEffect};

pub(super) fn report(broker: &Holder<'_>, replicas: &[Replica<'_>], found: &mut MissingRecords) {
    let (config, cleaned) = (broker.config(), broker.checkpoints(CLEANER_CHECKPOINT));
    let mut gaps = Vec::new();
    for replica in replicas.iter().filter(|it| !it.log.gaps.gaps.is_empty() && !broker.is_last_in_sync(it)) {
        // Each replica compacts by itself, so the leader can still have what this one has rightly removed.
        let cleaned = cleaned.get(replica.dir.path.as_path()).and_then(|it| it.get(replica.partition));
        let emptied = replica.log.emptied_segments();
        let inner =
            replica.log.gaps.gaps.iter().filter(|gap| {
                gap.after < gap.from && cleaned < Some(gap.to) && emptied.iter().all(|it| it.0 != gap.from)
            });
        gaps.extend(inner.map(|gap| (replica, *gap)));
    }
    let mut answers = ask_leaders(broker, &gaps).unwrap_or_default().into_iter();
    for (replica, gap) in gaps {
        let answer = answers.next().flatten();
        if answer == Some(false) {
            continue;
        }
        let name = &replica.log.dir_name;
        let mut finding = gap.finding();
        if answer.is_some() {
            finding.text = format!(
                "Offsets {} to {} are in no segment, but the leader has records there. Kafka does not fetch them \
                 again. Once this broker leads, consumers skip them.",
                gap.from,
                gap.to.plus(-1)
            );
            if !config.of(&replica.partition.topic).0.cleanup_policy.value.compacts() {
                finding.severity = Severity::Loss;
            }
            let range = (Some(gap.from), Some(gap.to));
            found.losses.push(LossEntry {
                on_leader: true,
                ..LossEntry::new(name, range, Cause::AlreadyLost, RecordState::Missing)
            });
        }
        let mut problem = Problem::new(FindingCode::SegmentMissing, StartupEffect::Nothing, "");
        (problem.rule, problem.finding) = (REMOVED_MIDDLE, finding);
        found.problems.push(problem.dir(&replica.dir.path).partition(name).next(broker.refetch_advice(replica)));
        found.replace_gap(replica, gap.after);
    }
}

/// Returns for each gap whether the leader has records in it, or `None` without an answer. It fetches one batch for each.
fn ask_leaders(broker: &Holder<'_>, gaps: &[(&Replica<'_>, OffsetGap)]) -> Option<Vec<Option<bool>>> {
    let cluster = broker.host.cluster().filter(|_| !gaps.is_empty())?;
    cluster.ask_again(broker.context, |client| async move {
        let (deadline, mut answers) = (Instant::now() + TIMEOUT, Vec::new());
        for (replica, gap) in gaps {
            let ask = async {
                let copy = cluster.leaders.get(replica.partition)?;
                let from = gap.from.max(copy.log_start);
                if from >= gap.to {
                    return Some(false);
                }
                let fetch = client.fetch_uncommitted(copy.leader, replica.partition, from, 1);
                let batch = BatchHeader::decode(&timeout_at(deadline, fetch).await.ok()?.ok()?.records)?;
                let is_inside = batch.base_offset < gap.to;
                // An empty batch says nothing about the rest of the gap.
                (!is_inside || batch.records_count > 0).then_some(is_inside)
            };
            answers.push(ask.await);
        }
        answers
    })
}
