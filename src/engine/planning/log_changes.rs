//! Tells damage from the changes that a running broker makes to a partition while it is read.
//!
//! These listings bypass the snapshot, which would show no change.

use std::collections::{BTreeMap, BTreeSet};

use super::log_damage::ScannedDamage;
use super::log_target::LogTarget;
use crate::disk::{DiskError, RealStorage, Storage as _};
use crate::format::file_name::{META_PROPERTIES, PartitionFile, leading_offset};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{PartitionPlan, Verdict};
use crate::terms::Offset;

/// How often a partition is read before its changing segments are left unchecked.
pub(super) const MAX_READS: usize = 3;

/// Checks whether a listing failed because the partition dir was renamed, and not because its volume is gone.
pub(super) fn has_left(target: &LogTarget, error: &DiskError) -> bool {
    error.is_not_found() && RealStorage.stat(&target.log_dir.join(META_PROPERTIES)).is_ok()
}

/// Lists the partition again. After an error the old listing stays, so that reading its files reports the cause.
pub(super) fn list_again(target: &mut LogTarget) {
    match RealStorage.list(&target.path()) {
        Ok(listed) => target.take_listing(None, listed),
        Err(error) => target.has_left = has_left(target, &error),
    }
}

/// Returns the base offsets of the segments that were deleted, replaced or truncated since the listing.
pub(super) fn changed_segments(target: &LogTarget) -> BTreeSet<Offset> {
    let listed = match RealStorage.list(&target.path()) {
        Ok(listed) => listed,
        Err(error) if has_left(target, &error) => Vec::new(),
        Err(_) => return BTreeSet::new(),
    };
    let base_of = |name: &str| match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, .. } | PartitionFile::Swap { offset, .. } => Some(offset),
        _ => None,
    };
    let mut now: BTreeMap<_, _> = listed.iter().map(|file| (file.name.as_str(), &file.stat)).collect();
    let active = target.segments.last().map(|(base, _)| *base);
    let mut changed = BTreeSet::new();
    for then in target.entries.iter().map(|file| &file.stamp) {
        let base = base_of(&then.name);
        // The active segment grows, and a roll trims its indexes.
        let fits = |len: u64| {
            len == then.len || base == active && (len > then.len || !PartitionFile::parse(&then.name).is_log())
        };
        if !now.remove(then.name.as_str()).is_some_and(|stat| stat.inode == then.inode && fits(stat.len)) {
            changed.extend(base);
        }
    }
    // A listing can miss a file under both names while it is renamed.
    let added = now.into_keys().filter_map(base_of);
    changed.extend(added.filter(|base| active.is_none_or(|active| *base <= active)));
    changed
}

/// Drops the results that rest on segments which have changed. Returns whether one of them was a problem.
///
/// `earlier` carries the findings from one read to the next. What two reads find is not due to a change.
pub(super) fn drop_outdated(
    target: &LogTarget,
    plan: &mut PartitionPlan,
    damage: &mut ScannedDamage,
    earlier: &mut Vec<Finding>,
) -> bool {
    let changed = changed_segments(target);
    if changed.is_empty() {
        return false;
    }
    let count = plan.findings.len();
    let earlier = std::mem::replace(earlier, plan.findings.clone());
    plan.findings.retain(|finding| {
        let needs_others = matches!(
            finding.code,
            FindingCode::SegmentDropped | FindingCode::SegmentMissing | FindingCode::LeaderEpochsChanged
        );
        let base = finding.file.as_deref().and_then(leading_offset);
        match base {
            Some(base) if changed.contains(&base) => false,
            Some(_) if !needs_others => true,
            _ => earlier.contains(finding),
        }
    });
    for segment in &mut plan.segments {
        if changed.contains(&segment.base_offset) {
            (segment.next_offset, segment.valid_bytes) = (None, None);
        }
    }
    let is_unlisted = |base: &Offset| target.segments.binary_search_by_key(base, |segment| segment.0).is_err();
    let is_outdated =
        damage.forget(&changed) || damage.is_outdated || plan.findings.len() < count || changed.iter().any(is_unlisted);
    if is_outdated {
        mark_unchecked(plan);
    }
    is_outdated
}

/// Notes that the broker changed the files before they could be checked.
pub(super) fn mark_unchecked(plan: &mut PartitionPlan) {
    plan.verdict = Verdict::Skipped { why: "changed by the running broker".to_owned() };
    let text =
        "The broker moved, replaced or deleted files of this partition during the check, so not all were checked.";
    plan.findings.push(Finding::new(FindingCode::NotLookedAt, Severity::Routine, text));
}
