//! Finds batches whose leader epoch is wrong. No checksum covers that field.
//!
//! `leader-epoch-checkpoint` alone cannot decide: a startup that reads a wrong epoch adds it to that file and drops
//! true ones. The neighbors must agree, because epochs never fall within a log.

use super::SegmentContext;
use super::search::Floor;
use super::source::{SegmentSource, valid_at};
use crate::format::record_batch::BatchHeader;
use crate::terms::LeaderEpoch;

/// Returns the epoch that the batch which ends at `end` should have; `None` if nothing contradicts its own.
///
/// The error has two epochs that fit equally well.
pub(super) fn right_epoch(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    floor: Floor,
    header: &BatchHeader,
    end: u64,
) -> Option<Result<LeaderEpoch, [LeaderEpoch; 2]>> {
    let stored = header.partition_leader_epoch;
    let before = floor.epoch;
    let entry = segment.epoch_at(header.base_offset);
    let starts_here = entry.is_some_and(|entry| entry.start_offset >= floor.offset);
    let listed = entry.map(|entry| entry.epoch);
    if before == Some(stored) && (!starts_here || listed == before) {
        return None;
    }
    let [after, third] = later_epochs(source, segment, end);
    let fits = |epoch: LeaderEpoch| before.is_none_or(|b| b <= epoch) && after.is_none_or(|a| epoch <= a);
    let is_one_bit = |epoch: &LeaderEpoch| (epoch.0 ^ stored.0).count_ones() == 1;
    if let Some(listed) = listed.filter(|epoch| *epoch != stored && fits(*epoch)) {
        let is_confirmed = starts_here || before == Some(listed) || after == Some(listed);
        let is_next_epoch = i64::from(stored.0) == i64::from(listed.0) + 1;
        // The checkpoint may lack a true epoch. Upgraded batches have none at all.
        let is_unlisted = !segment.lists_epoch(stored)
            && after.map_or(fits(stored) && (is_next_epoch || !is_one_bit(&listed)), |after| after == stored);
        if is_confirmed && !is_unlisted {
            return Some(Ok(listed));
        }
    }
    let is_doubted = listed != Some(stored);
    let is_dip = before.is_some_and(|b| stored < b && after.map_or(is_doubted, |a| a >= b));
    let is_spike = after.is_some_and(|a| {
        a < stored && before.is_none_or(|b| b <= a) && third.map_or(is_doubted, |third| third < stored)
    });
    let nearest = match (before, after) {
        (Some(b), Some(a)) if a != b && is_one_bit(&a) == is_one_bit(&b) => Err([b, a]),
        _ => Ok(after.filter(is_one_bit).or(before).or(after)?),
    };
    (is_dip || is_spike).then_some(nearest)
}

/// Returns the epochs of the two valid batches from `position`.
fn later_epochs(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    mut position: u64,
) -> [Option<LeaderEpoch>; 2] {
    let mut epochs = [None; 2];
    for epoch in &mut epochs {
        if position == segment.len {
            *epoch = segment.next_epoch;
        }
        let Some(header) = valid_at(source, position, segment.len) else {
            break;
        };
        *epoch = Some(header.partition_leader_epoch);
        position += header.size();
    }
    epochs
}
