//! The summary of a cleanup plan, which frees disk space: its answer in one line, its deletions grouped by kind, and
//! its compactions. A class is a risk: A loses no data, B only what Kafka would delete too, and C valid records.

use std::collections::BTreeSet;

use super::short_dir;
use crate::format::quantity::short_list;
use crate::log::UsageKind;
use crate::plan::cleanup::{
    CleanupGoal, CleanupPlan, Compaction, CompactionNeed, DeletionCost, FreeableLog, Remedy, RemedyAction,
    SelectionObstacle, StaleFiles,
};
use crate::plan::loss::LossClaim;
use crate::plan::{Class, RecoveryPlan};
use crate::present::account::{DELETED_BACKUP, UNRECOGNIZED_FILE};
use crate::present::text::{bytes, plural, with_period};
use crate::terms::{Order, TopicPartition, shell};

pub(crate) const COMPACTION_EXPLANATION: &str = "Each key keeps its newest record, as after Kafka's log cleaner.";

pub(crate) const COMPACTION_RESULT: &str = "This plan removed only overwritten and aborted records.";

const MAX_TOPICS: usize = 2;

/// Deletions of one kind, added up over partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeletionGroup<'a> {
    pub(crate) cost: DeletionCost,
    /// The number of stale files or of segments.
    count: u64,
    pub(crate) freed: u64,
    pub(crate) dirs: Vec<&'a str>,
}

impl DeletionGroup<'_> {
    /// Returns what the group contains: "42 stale .deleted files in 4 partitions".
    pub(crate) fn text(&self) -> String {
        let segments = |one, many| format!("{} in {}", plural(self.count, one, many), dirs_text(&self.dirs));
        match self.cost {
            DeletionCost::Leftover(kind) => usage_text(kind, self.count, &self.dirs),
            DeletionCost::Stray => usage_text(UsageKind::StrayDirs, self.count, &self.dirs),
            DeletionCost::Uploaded => segments("uploaded segment", "uploaded segments"),
            DeletionCost::PastRetention => segments("expired segment", "expired segments"),
            DeletionCost::Records => segments("segment of valid records", "segments of valid records"),
        }
    }
}

/// Returns what `plan` deletes in groups, safest first.
pub(crate) fn deletion_groups<'a>(
    plan: &CleanupPlan,
    stale: &'a [StaleFiles],
    logs: &'a [FreeableLog],
) -> Vec<DeletionGroup<'a>> {
    let mut groups: Vec<DeletionGroup<'a>> = Vec::new();
    let mut add = |cost: DeletionCost, dir: &'a str, count: u64, freed: u64| {
        let Some(group) = groups.iter_mut().find(|group| group.cost == cost) else {
            return groups.push(DeletionGroup { cost, count, freed, dirs: vec![dir] });
        };
        group.count += count;
        group.freed = group.freed.saturating_add(freed);
        if group.dirs.last() != Some(&dir) {
            group.dirs.push(dir);
        }
    };
    let in_list_order: BTreeSet<usize> = plan.stale.iter().copied().collect();
    for files in in_list_order.into_iter().filter_map(|index| stale.get(index)) {
        add(files.cost(), &files.dir_name, files.files.len() as u64, files.allocated);
    }
    for (index, log) in logs.iter().enumerate() {
        // From the first segment that has not expired, the deletion costs valid records.
        let mut cost = plan.lossless_cost(index);
        for segment in log.segments.iter().take(plan.segment_count(index)) {
            if !segment.past_retention {
                cost = DeletionCost::Records;
            }
            add(cost, &log.dir_name, 1, segment.freed);
        }
    }
    groups.order_by_key(|group| (group.cost.class(), std::cmp::Reverse(group.freed)));
    groups
}

fn dirs_text(dirs: &[&str]) -> String {
    match dirs {
        [only] => short_dir(only),
        _ => plural(dirs.len() as u64, "partition", "partitions"),
    }
}

/// Describes `files` files of one kind that are in the partition dirs `dirs`.
pub(crate) fn usage_text(kind: UsageKind, files: u64, dirs: &[&str]) -> String {
    let whole_dirs = |one, many| plural(dirs.len() as u64, one, many);
    let in_dirs = |one, many| format!("{} in {}", plural(files, one, many), dirs_text(dirs));
    match kind {
        UsageKind::Topics => whole_dirs("partition", "partitions"),
        UsageKind::Internal => whole_dirs("partition of an internal topic", "partitions of internal topics"),
        UsageKind::Metadata => "the cluster metadata log".to_owned(),
        UsageKind::DeleteDirs => whole_dirs("deleted partition (-delete dir)", "deleted partitions (-delete dirs)"),
        UsageKind::StrayDirs => whole_dirs("stray partition (-stray dir)", "stray partitions (-stray dirs)"),
        UsageKind::FutureDirs => {
            whole_dirs("unfinished replica move (-future dir)", "unfinished replica moves (-future dirs)")
        }
        UsageKind::DeletedFiles => in_dirs("stale .deleted file", "stale .deleted files"),
        UsageKind::CleanedFiles => in_dirs("stale .cleaned file", "stale .cleaned files"),
        UsageKind::SwapFiles => in_dirs(".swap file", ".swap files"),
        UsageKind::OrphanIndexes => in_dirs("index without a segment", "indexes without a segment"),
        UsageKind::IndexCache => "the index cache of tiered storage".to_owned(),
        UsageKind::Own => "checkpoints and marker files".to_owned(),
        UsageKind::Foreign => "other files in the log dir, not Kafka's".to_owned(),
    }
}

/// Returns the risk of what a selection deletes from Kafka's logs. A move, a refetch and other files lose no record.
pub(crate) fn record_class(plan: &CleanupPlan, stale: &[StaleFiles]) -> Class {
    let stale_costs = plan.stale.iter().filter_map(|index| stale.get(*index)).map(StaleFiles::cost);
    stale_costs.chain(plan.costs()).map(DeletionCost::class).max().unwrap_or(Class::A)
}

/// Returns the answer for a plan that frees `freed` bytes.
pub(crate) fn headline(freed: u64, claim: &LossClaim) -> String {
    let freed = bytes(freed);
    match claim {
        LossClaim::NoLoss => format!("This plan frees {freed} with no data loss."),
        LossClaim::NotChecked(_) | LossClaim::OtherLoss => format!("This plan frees {freed} and deletes no record."),
        LossClaim::DeletesBackup => format!("This plan frees {freed}. {DELETED_BACKUP}"),
        LossClaim::DeletesUnrecognized => format!("POSSIBLE DATA LOSS: this plan frees {freed}. {UNRECOGNIZED_FILE}"),
        LossClaim::Risk(Class::C) => format!("DATA LOSS: this plan frees {freed} and deletes valid records."),
        LossClaim::Risk(_) => format!("This plan frees {freed}. It deletes only what Kafka would delete too."),
    }
}

/// Returns the answer for a plan that deletes nothing. `has_exceptions` says that something was left out or is unknown.
pub(crate) fn empty_headline(goal: &CleanupGoal, has_exceptions: bool) -> &'static str {
    match goal {
        _ if has_exceptions => "This plan deletes nothing, because nothing is proved safe to delete. See below.",
        CleanupGoal::Leftovers => "Nothing to delete: there are no stale files.",
        CleanupGoal::Strays => "Nothing to delete: there are no stray partitions.",
        CleanupGoal::PastRetention(_) | CleanupGoal::Shorten { .. } => {
            "Nothing to delete: krescue found no expired segment that it can delete safely."
        }
        CleanupGoal::Free(_) | CleanupGoal::Marked(_) => "This plan deletes nothing.",
    }
}

/// Says why `size` bytes of a topic stay. The text follows a colon.
pub(crate) fn obstacle_text(obstacle: SelectionObstacle, topic: &str, size: u64) -> String {
    let why = match obstacle {
        SelectionObstacle::Active => &format!(
            "is in active segments. To give up their records on a stopped broker, use {}",
            shell::quote_option("--from-topic", topic)
        ),
        SelectionObstacle::Unexpired => "is valid records, which --lossless keeps",
        SelectionObstacle::Protected => "is compacted or internal data, which krescue never deletes",
        SelectionObstacle::Tiered => "is not proved to be in tiered storage",
        SelectionObstacle::UnknownSettings => "has an unknown cleanup.policy",
        SelectionObstacle::Uncommitted => "is not known to be below the high watermark",
        SelectionObstacle::Unproved => "has unknown replicas, is in use or needs a recovery",
    };
    format!("{} of {topic} {why}.", bytes(size))
}

pub(crate) fn compacted_partitions_text(plan: &RecoveryPlan) -> String {
    match plan.compactions()[..] {
        [(_, only)] => only.dir_name.clone(),
        ref all => plural(all.len() as u64, "partition", "partitions"),
    }
}

/// Says what the compactions of a plan do, as a label and a sentence.
pub(crate) fn compaction_effect(plan: &RecoveryPlan) -> (&'static str, String) {
    let logs = plan.compactions();
    let object = compacted_partitions_text(plan);
    // A compaction without an end offset only finishes an interrupted job.
    if logs.iter().all(|(_, log)| log.compaction_end().is_none()) {
        return ("Finishes", format!("The interrupted compaction of {object}, with the records in the state dir."));
    }
    let partitions = logs.iter().filter_map(|(_, log)| log.topic_partition.as_ref());
    let topics: BTreeSet<&str> = partitions.map(|partition| partition.topic.as_str()).collect();
    let text = if logs.len() == 1 { object } else { format!("{object} of {}", short_list(topics, MAX_TOPICS)) };
    ("Compacts", with_period(&text))
}

pub(super) fn compaction_details(partition: &TopicPartition, compaction: &Compaction) -> (String, String) {
    if compaction.rewrites.is_empty() {
        return ("nothing".to_owned(), format!("the records of {partition} are back from the state dir"));
    }
    let records = plural(compaction.removed_records, "overwritten or aborted record", "overwritten or aborted records");
    let loses = format!("{records} of {partition}, which Kafka's cleaner would remove too");
    (loses, "each key has its newest value, and the log end offset stays".to_owned())
}

/// Says why the `unselected` compactions do not make up for a shortfall: `--also compaction` was not given, or even the
/// easiest one lacks the space for its copy. The text follows a colon.
pub(crate) fn unselected_compactions_text(unselected: &[&Remedy], is_allowed: bool) -> Option<String> {
    let easiest = unselected.iter().min_by_key(|remedy| remedy.missing_room())?;
    let RemedyAction::Compact { partition, compaction, missing_room, .. } = &easiest.action else {
        return None;
    };
    if !is_allowed {
        let freed = bytes(unselected.iter().map(|remedy| remedy.freed).sum());
        return Some(format!("compacting would free {freed} or more, but that needs --also compaction."));
    }
    if *missing_room == 0 {
        return None;
    }
    Some(format!(
        "compacting {partition} would free {}, but the records that stay need {} more on this volume, or {} in a state \
         dir on another disk (--state-dir DIR).",
        bytes(easiest.freed),
        bytes(*missing_room),
        bytes(CompactionNeed::for_rewrites(&compaction.rewrites).on_other_volume)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::cleanup::{StaleProof, plan_cleanup};

    fn stale(dir: &str, kind: UsageKind, files: usize, allocated: u64) -> StaleFiles {
        StaleFiles {
            log_dir: "/data".into(),
            dir_name: dir.to_owned(),
            files: vec![String::new(); files],
            kind,
            removes_dir: false,
            allocated,
            log_bytes: 0,
            proof: StaleProof::Proved,
        }
    }

    #[test]
    fn groups_add_up_to_the_plan_and_leave_out_what_cannot_be_deleted() {
        let mut unproved = stale("e-0", UsageKind::FutureDirs, 1, 900);
        unproved.proof = StaleProof::Missing(String::new());
        let all = [
            stale("a-0", UsageKind::DeletedFiles, 40, 300),
            stale("b-0", UsageKind::DeletedFiles, 2, 200),
            stale("c-0", UsageKind::DeletedFiles, 1, 100),
            stale("d-0", UsageKind::StrayDirs, 1, 900),
            unproved,
        ];
        let plan = plan_cleanup(&CleanupGoal::Free(400), &all, &[]);
        let groups = deletion_groups(&plan, &all, &[]);
        let rows = |groups: &[DeletionGroup<'_>]| -> Vec<(u64, String)> {
            groups.iter().map(|group| (group.freed, group.text())).collect()
        };
        let selected = "42 stale .deleted files in 2 partitions".to_owned();
        assert_eq!(rows(&groups), [(plan.freed, selected)]);
    }
}
