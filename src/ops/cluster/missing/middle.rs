//! Asks the leaders for the offsets that a replica lacks between two of its segments.

use tokio::time::{Instant, timeout_at};

use super::{MissingRecords, Replica, TIMEOUT};
use crate::check::gaps::{ComparedGap, OnLeader};
use crate::format::file_name::CLEANER_CHECKPOINT;
use crate::format::record_batch::BatchHeader;
use crate::log::OffsetGap;
use crate::ops::cluster::missing::Holder;

pub(super) fn report(broker: &Holder<'_>, replicas: &[Replica<'_>], found: &mut MissingRecords) {
    let config = broker.config();
    let cleaned = broker.checkpoints(CLEANER_CHECKPOINT);
    let mut gaps = Vec::new();
    for replica in
        replicas.iter().filter(|replica| !replica.log.gaps.gaps.is_empty() && !broker.is_last_in_sync(replica))
    {
        let cleaned = cleaned.get(replica.dir.path.as_path()).and_then(|checkpoint| checkpoint.get(replica.partition));
        let emptied = replica.log.emptied_segments();
        let inner = replica.log.gaps.gaps.iter().filter(|gap| {
            gap.after < gap.from && cleaned < Some(gap.to) && emptied.iter().all(|segment| segment.0 != gap.from)
        });
        gaps.extend(inner.map(|gap| (replica, *gap)));
    }
    let mut answers = ask_leaders(broker, &gaps).unwrap_or_default().into_iter();
    for (replica, gap) in gaps {
        let compared = ComparedGap {
            log_dir: &replica.dir.path,
            dir_name: &replica.log.dir_name,
            gap,
            on_leader: match answers.next().flatten() {
                Some(true) => OnLeader::Records,
                Some(false) => OnLeader::Nothing,
                None => OnLeader::Unknown,
            },
            is_compacted: config.of(&replica.partition.topic).0.cleanup_policy.value.compacts(),
        };
        if let Some(problem) = compared.problem() {
            found.problems.push(problem.next(broker.refetch_advice(replica)));
            found.losses.extend(compared.loss());
            found.add_compared_gap(replica, gap.after);
        }
    }
}

/// Returns for each gap whether the leader has records in it, or `None` without an answer. It fetches one batch for each.
fn ask_leaders(broker: &Holder<'_>, gaps: &[(&Replica<'_>, OffsetGap)]) -> Option<Vec<Option<bool>>> {
    let cluster = broker.host.cluster()?;
    if gaps.is_empty() {
        return None;
    }
    cluster.ask_again(|client| async move {
        let deadline = Instant::now() + TIMEOUT;
        let mut answers = Vec::new();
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
