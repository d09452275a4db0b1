//! Accepts losses that have already happened, so that the verdict allows the start.
//!
//! An acceptance is an entry in a file in the log dir, which Kafka ignores. It names an emptied segment, a missing
//! partition or a lost *tail* (the end of a log). Its `stamp`, a file's modification time, ties it to this loss.

use std::collections::BTreeSet;

use super::account::AccountBuilder;
use super::spec::plan_preflight_fixes;
use crate::check::MitigatingEvidence;
use crate::disk::RealStorage;
use crate::engine::{DraftPlan, read_accepted_losses};
use crate::format::file_name::{FileKind, HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES, segment_file_name};
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::check::rule_facts;
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::cluster::missing::replicas::missing_replicas;
use crate::ops::{Context, OpError};
use crate::plan::loss::{ACCEPTED_LOSSES, AcceptedKind, AcceptedLoss, AcceptedLosses, LossAccount, has_lost_tail};
use crate::plan::preflight::{Fix, LogDirFacts, Problem, StartupEffect, StartupFacts};
use crate::plan::{DirRepair, RecoveryPlan};
use crate::terms::Offset;

/// The acceptances of lost segments and partitions that still hold, each with its partition's name and its offset.
/// The engine applies those of lost tails.
pub(crate) struct Acceptances(BTreeSet<(AcceptedKind, String, Offset)>);

impl Acceptances {
    pub(crate) fn read(host: &Host, facts: &StartupFacts) -> Self {
        let dirs = facts.dirs.iter().filter(|dir| dir.entry(ACCEPTED_LOSSES).is_some());
        let valid = dirs.flat_map(|dir| {
            let stored = read_accepted_losses(&RealStorage, &dir.path);
            let current = lost_files(host, facts, dir).into_iter();
            current.filter(move |loss| stored.covers(loss))
        });
        Self(valid.map(|loss| (loss.kind, loss.partition, loss.offset)).collect())
    }

    pub(crate) fn covers(&self, kind: AcceptedKind, partition: &str, offset: Offset) -> bool {
        self.0.contains(&(kind, partition.to_owned(), offset))
    }

    pub(crate) fn evidence(&self, host: &Host, facts: &StartupFacts) -> MitigatingEvidence {
        let segments = self.0.iter().filter(|(kind, ..)| *kind == AcceptedKind::Segment);
        let missing = missing_replicas(host, facts);
        let mut lost = missing.iter().filter(|replica| replica.is_lost()).map(|replica| replica.partition.to_string());
        MitigatingEvidence {
            accepted_segments: segments.map(|(_, name, offset)| (name.clone(), *offset)).collect(),
            has_accepted_partitions: lost.all(|name| self.covers(AcceptedKind::Partition, &name, Offset::ZERO)),
            ..MitigatingEvidence::default()
        }
    }
}

/// Returns the lost segments of `dir`. The first log dir also records the lost partitions of the whole broker.
fn lost_files(host: &Host, facts: &StartupFacts, dir: &LogDirFacts) -> Vec<AcceptedLoss> {
    let mut lost = Vec::new();
    for log in dir.logs() {
        lost.extend(log.emptied_segments().into_iter().filter_map(|(offset, _)| {
            let name = segment_file_name(offset, FileKind::Log);
            Some(AcceptedLoss {
                kind: AcceptedKind::Segment,
                partition: log.dir_name.clone(),
                offset,
                stamp: log.entries.iter().find(|file| file.name == name)?.mtime_ns,
            })
        }));
    }
    let is_first_dir = facts.dirs.iter().find(|dir| dir.has_logs).is_some_and(|first| first.path == dir.path);
    if is_first_dir {
        let files =
            facts.dirs.iter().flat_map(|dir| [HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES].map(|name| dir.entry(name)));
        let stamp = files.flatten().map(|file| file.mtime_ns).max().unwrap_or(0);
        let missing = missing_replicas(host, facts);
        lost.extend(missing.iter().filter(|replica| replica.counts_as_loss(host)).map(|replica| AcceptedLoss {
            kind: AcceptedKind::Partition,
            partition: replica.partition.to_string(),
            offset: Offset::ZERO,
            stamp,
        }));
    }
    lost
}

/// Returns the lost log ends of `dir`. Records that are on disk, but that startup would truncate, are left out: such a
/// log fails `reaches_end`, because its repair is undecided.
fn lost_tails(scan: &RecoveryPlan, dir: &LogDirFacts, missing: &MissingRecords) -> Vec<AcceptedLoss> {
    let shortened = missing.problems.iter().filter(|problem| has_lost_tail(&problem.finding));
    let shortened: BTreeSet<_> = shortened.filter_map(|problem| problem.partition.as_ref()).collect();
    let scanned = scan.log_dirs.iter().filter(|planned| planned.path == dir.path);
    let logs = scanned.flat_map(|planned| &planned.partitions);
    let logs = logs.filter(|log| {
        log.verdict.reaches_end() && (shortened.contains(&log.dir_name) || log.findings.iter().any(has_lost_tail))
    });
    logs.filter_map(|log| {
        Some(AcceptedLoss {
            kind: AcceptedKind::Tail,
            partition: log.dir_name.clone(),
            offset: log.log_end_offset?,
            stamp: dir.entry(HIGH_WATERMARK_CHECKPOINT)?.mtime_ns,
        })
    })
    .collect()
}

/// Plans the acceptance of every loss that has happened, and returns the plan with its account.
pub(super) fn plan_acceptance(
    context: &Context,
    host: &Host,
    scan: &RecoveryPlan,
) -> Result<(DraftPlan, LossAccount), OpError> {
    let facts = host.startup_facts();
    let last_stop = rule_facts(host, &facts).last_stop;
    let missing = MissingRecords::find(context, host, &facts, Some(scan), last_stop.as_ref());
    // The plan is made like that of `preflight --fix`, from one problem for each file of acceptances to rewrite.
    let writes = facts.dirs.iter().filter_map(|dir| {
        let current = lost_tails(scan, dir, &missing).into_iter().chain(lost_files(host, &facts, dir));
        let logged =
            missing.logged_acceptances.iter().filter(|(path, _)| *path == dir.path).map(|(_, loss)| loss.clone());
        let current = AcceptedLosses(current.chain(logged).collect());
        let stored = read_accepted_losses(&RealStorage, &dir.path);
        let write = DirRepair::Write {
            file: ACCEPTED_LOSSES.to_owned(),
            text: current.encode(),
            replaces: dir.entry(ACCEPTED_LOSSES).map(|file| file.len),
            reason: "lists the accepted losses; Kafka ignores it".to_owned(),
        };
        let problem = Problem::new(FindingCode::DecisionTaken, StartupEffect::Nothing, "").dir(&dir.path);
        (!current.0.iter().all(|loss| stored.covers(loss))).then(|| problem.fix([Fix::Dir(write)]))
    });
    let writes: Vec<Problem> = writes.collect();
    let mut draft = plan_preflight_fixes(context, host, &facts, &writes)?;
    if writes.is_empty()
        && let Some(dir) = draft.plan.log_dirs.first_mut()
    {
        let text = "There is no loss to accept.";
        dir.findings.push(Finding::new(FindingCode::NoEffect, Severity::Routine, text));
    }
    let mut builder = AccountBuilder::new(context, host, &facts);
    builder.inventory.missing.extend(missing.losses);
    Ok((draft, builder.account_with_groups(scan)))
}
