//! Finds the log ends that are lost without a trace in the files, by the commits of consumer groups.
//!
//! A client can commit any offset, so a commit beyond the end forbids the start only in a log dir that is known to be old.

use std::collections::HashMap;

use super::old_disk::{Age, OldDirs};
use super::{MissingRecords, Replica};
use crate::engine::{CommitReach, read_accepted_losses};
use crate::format::file_name::HIGH_WATERMARK_CHECKPOINT;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cluster::missing::Holder;
use crate::ops::offline::account::commits_within;
use crate::ops::offline::cluster_losses;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{ACCEPTED_LOSSES, Cause, Count, LossEntry, RecordState, is_dense};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::terms::{CommandLine, Offset};

pub(super) fn report(
    broker: &Holder<'_>,
    replicas: &[Replica<'_>],
    plan: &RecoveryPlan,
    old: &OldDirs<'_>,
    found: &mut MissingRecords,
) {
    // The scan reports the ends that the files show to be lost.
    let whole = plan.partitions().filter(|log| {
        log.verdict.reaches_end()
            && log.log_end_offset >= log.high_watermark
            && !log.findings.iter().any(Finding::is_cut)
    });
    let whole: HashMap<_, _> = whole.map(|log| (&log.dir_name, log)).collect();
    let exposed = replicas
        .iter()
        .filter(|replica| {
            // A replica outside the ISR may only lag.
            broker.is_last_in_sync(replica) || replica.isr.is_empty() && old.contains_key(replica.dir.path.as_path())
        })
        .filter_map(|replica| {
            let log = *whole.get(&replica.log.dir_name)?;
            Some((replica, log, log.log_end_offset?))
        });
    let exposed: Vec<_> = exposed.collect();
    let partitions: Vec<_> = exposed.iter().map(|(replica, ..)| replica.partition.clone()).collect();
    if partitions.is_empty() {
        return;
    }
    // Without a suspicion, the disk is worth only a short read.
    let commits = if old.is_empty() {
        cluster_losses::commits(broker.host, &partitions)
            .unwrap_or_else(|| broker.host.commit_reader(broker.context, Some(CommitReach::Newest))())
    } else {
        commits_within(broker.context, broker.host, &partitions, CommitReach::Recent).0
    };
    let acceptances = broker.facts.dirs.iter().filter_map(|dir| {
        let stamp = dir.entry(ACCEPTED_LOSSES).and(dir.entry(HIGH_WATERMARK_CHECKPOINT))?.mtime_ns;
        Some((&dir.path, (read_accepted_losses(broker.host.disk(), &dir.path), stamp)))
    });
    let acceptances: HashMap<_, _> = acceptances.collect();
    let holders = broker.host.holders();
    for (replica, log, end) in exposed {
        let age = old.get(replica.dir.path.as_path());
        let groups = commits.committed.get(replica.partition).into_iter().flatten();
        let beyond = groups.filter(|(_, offset)| **offset > end).max_by_key(|(_, offset)| *offset);
        let accepted = acceptances.get(&replica.dir.path);
        let mut entry = LossEntry {
            other_copies: holders(replica.partition).copies_of_range(),
            accepted: accepted.and_then(|(all, stamp)| all.end_of(&log.dir_name, *stamp)) == Some(end),
            ..LossEntry::new(&log.dir_name, (Some(end), None), Cause::AlreadyLost, RecordState::Missing)
        };
        if let Some((group, committed)) = beyond {
            let is_certain = age.is_some() && broker.is_last_in_sync(replica);
            let problem = problem(replica, end, group, *committed).severity(if is_certain {
                Severity::Loss
            } else {
                Severity::Warning
            });
            found.accepted_ends.extend(entry.accepted.then(|| log.dir_name.clone()));
            if is_dense(log) {
                entry.count = Count::AtLeast(committed.0.abs_diff(end.0));
            }
            found.problems.push(problem);
        }
        if beyond.is_some() || matches!(age, Some(Age::EarlierRun { .. })) {
            found.losses.push(entry);
        }
    }
}

fn problem(replica: &Replica<'_>, end: Offset, group: &str, committed: Offset) -> Problem {
    let text = format!(
        "The log ends at offset {end}, but group {group} has committed offset {committed}. The records between are not on \
         this disk. Kafka will give their offsets to new records, which the group can skip."
    );
    let mut problem = Problem::new(FindingCode::EndBelowHighWatermark, StartupEffect::Nothing, text)
        .dir(&replica.dir.path)
        .partition(&replica.log.dir_name)
        .next(format!(
            "Restore a newer copy if there is one. Otherwise run {} after the start.",
            CommandLine::groups()
        ));
    problem.finding = problem.finding.offset(end).loses(0, None);
    problem.kind = ProblemKind::Other("commit_beyond_end");
    problem
}
