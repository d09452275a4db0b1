//! Reports the records that an earlier startup has deleted, according to the server log.
//!
//! | The log of the partition | A leader has the offsets | Otherwise |
//! |---|---|---|
//! | Still ends at the truncation | Kafka refetches the records | The start is forbidden: a copy can still be restored |
//! | Has grown since | Kafka has refetched them | A warning: the offsets have new records |
//!
//! The rows say what has become of the partition since. The losses are also stored in the state dir, because server
//! logs rotate. The operator can *accept* a loss, after which it no longer forbids the start.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::MissingRecords;
use crate::engine::{EngineError, LossStore, read_accepted_losses};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::candidate::real_path;
use crate::host::last_run::{log_dirs_as_logged, server_logs};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::server_log::{LoggedCreation, LoggedLoss, LoggedLossCause};
use crate::ops::startup::last_stop::may_have_log;
use crate::ops::{Context, OpError};
use crate::plan::loss::{AcceptedKind, AcceptedLoss, LossCause, LossEntry, OtherCopies, RecordState, ReplicaHolders};
use crate::plan::preflight::{Problem, ProblemKind, not_checked};
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::terms::{CommandLine, Order, Uuid};

/// A loss in the state dir. The topic id tells it from a later topic with the same name.
#[derive(PartialEq, Serialize, Deserialize)]
struct StoredLoss {
    topic_id: Option<Uuid>,
    #[serde(flatten)]
    loss: LoggedLoss,
}

/// Whether a log still ends where an earlier startup truncated it, or has new records after that offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Since {
    Unchanged,
    Grown,
}

/// Returns what `read` finds in this broker's server logs, or else what `of_journal` finds in its unit's journal.
///
/// The check of the last stop reports a log that cannot be read.
fn search_logs<T>(host: &Host, read: fn(&Path) -> std::io::Result<Vec<T>>, of_journal: fn(&str) -> Vec<T>) -> Vec<T> {
    if !may_have_log(host) {
        return Vec::new();
    }
    let by_file: Vec<_> = server_logs(host).iter().filter_map(|file| read(file).ok()).collect();
    match &host.candidate.unit {
        Some(unit) if by_file.is_empty() => of_journal(unit),
        _ => by_file.into_iter().flatten().collect(),
    }
}

/// Returns the names of the partitions whose dirs this broker has created, according to its server log.
pub(super) fn created_partitions(host: &Host) -> BTreeSet<String> {
    let own_dirs = log_dirs_as_logged(host);
    let mut created = search_logs(host, LoggedCreation::read, LoggedCreation::of_journal);
    created.retain(|creation| Path::new(&creation.dir).parent().is_some_and(|dir| own_dirs.contains(&real_path(dir))));
    created.into_iter().map(|creation| creation.partition).collect()
}

/// Returns what the startups of this broker have deleted: the losses in its server log, and the `stored` ones.
fn all_losses(host: &Host, stored: &[StoredLoss]) -> Vec<LoggedLoss> {
    let mut losses = search_logs(host, LoggedLoss::read, LoggedLoss::of_journal);
    if !losses.is_empty() {
        let own_dirs = log_dirs_as_logged(host);
        losses.retain(|loss| own_dirs.contains(&real_path(Path::new(&loss.dir))));
    }
    for StoredLoss { topic_id, loss } in stored {
        if topic_id.zip(topic_id_of(host, loss)).is_none_or(|(then, now)| then == now) {
            losses.push(loss.clone());
        }
    }
    // The JVM's output repeats the server log. Of several losses at one offset, the newest needs the acceptance.
    losses.order_by_cached_key(|loss| {
        (loss.partition.clone(), loss.first_offset, Reverse((loss.time, loss.has_served_since)))
    });
    losses.dedup_by(|a, b| a.partition == b.partition && a.first_offset == b.first_offset);
    losses
}

fn topic_id_of(host: &Host, loss: &LoggedLoss) -> Option<Uuid> {
    let name = DirName::parse(&loss.partition);
    host.topics().image.as_ref()?.topic(&name.partition()?.topic)?.assigned_id()
}

fn stored_losses(context: &Context, host: &Host) -> Result<Vec<StoredLoss>, EngineError> {
    context.state_path().map_or(Ok(Vec::new()), |dir| LossStore::new(dir, &host.log_dirs).read())
}

/// Stores the losses that the server log shows, so that its rotated files can be deleted.
pub(crate) fn store_losses(context: &Context, host: &Host) -> Result<(), OpError> {
    let stored = stored_losses(context, host)?;
    let losses = all_losses(host, &stored).into_iter();
    let losses: Vec<_> = losses.map(|loss| StoredLoss { topic_id: topic_id_of(host, &loss), loss }).collect();
    if losses != stored {
        LossStore::new(&context.state_dir()?.value, &host.log_dirs).replace(&losses)?;
    }
    Ok(())
}

/// Adds a problem and a loss to `found` for each logged truncation, as in the table at the top of this file.
pub(super) fn report_logged_losses(host: &Host, plan: &RecoveryPlan, found: &mut MissingRecords) {
    let stored = stored_losses(host.context(), host).unwrap_or_else(|error| {
        let text = format!("The losses of earlier startups were not all checked: {error}.");
        found.problems.push(not_checked(text).next("Restore that file, or delete it to give up its evidence."));
        Vec::new()
    });
    let losses = all_losses(host, &stored);
    if losses.is_empty() {
        return;
    }
    let holders = host.holders_lookup();
    for dir in &plan.log_dirs {
        let accepted = read_accepted_losses(host.disk(), &dir.path);
        let served = dir.partitions.iter().filter(|log| !DirName::parse(&log.dir_name).is_cluster_metadata());
        let logs: HashMap<_, _> = served.map(|log| (&log.dir_name, log)).collect();
        for loss in &losses {
            let Some(log) = logs.get(&loss.partition) else { continue };
            let (Some(partition), Some(since)) = (&log.topic_partition, log_since_loss(loss, log)) else { continue };
            let acceptance = AcceptedLoss {
                kind: AcceptedKind::Logged,
                partition: loss.partition.clone(),
                offset: loss.first_offset,
                stamp: loss.time.0,
            };
            let entry =
                LossEntry { accepted: accepted.covers(&acceptance), ..loss_entry(loss, since, &holders(partition)) };
            found.logged_acceptances.push((dir.path.clone(), acceptance));
            let is_settled = since == Since::Grown && (entry.accepted || entry.other_copies == OtherCopies::Proved);
            // While the checkpointed high watermark is above the log end offset, the scan reports this loss itself.
            let is_reported = since == Since::Unchanged
                && log.findings.iter().any(|finding| finding.code == FindingCode::EndBelowHighWatermark);
            if is_settled || is_reported {
                continue;
            }
            let problem = Problem::from_finding(&loss_finding(loss, since, &entry), Some(&dir.path));
            found.problems.push(problem.kind(ProblemKind::Other("logged_loss")).partition(&loss.partition));
            found.losses.push(entry);
        }
    }
}

/// Returns what has become of `log` since `loss`. It is `None` if the partition was restored, or if the place of the
/// truncation is no longer part of it.
fn log_since_loss(loss: &LoggedLoss, log: &PartitionPlan) -> Option<Since> {
    let active = log.segments.last()?;
    // If the batches were not read, the log end offset is known only if the active segment is empty.
    let end = log.log_end_offset.or((active.bytes == 0).then_some(active.base_offset));
    if end == Some(loss.first_offset) {
        return Some(Since::Unchanged);
    }
    let has_segment = log.segments.iter().any(|segment| segment.base_offset == loss.segment);
    let may_have_grown = loss.has_served_since && end.is_none_or(|end| end > loss.first_offset);
    (has_segment && may_have_grown).then_some(Since::Grown)
}

fn loss_entry(loss: &LoggedLoss, since: Since, holders: &ReplicaHolders) -> LossEntry {
    // The last lost offset is unknown, so only the first is looked up on the leader (`Proved` if it has it). A grown
    // log gets no first offset either, because an open range would include the new records.
    let first = (since == Since::Unchanged).then_some(loss.first_offset);
    LossEntry {
        other_copies: holders.copies_of_lost_tail(loss.first_offset, loss.first_offset.plus(1)),
        ..LossEntry::new(&loss.partition, (first, None), LossCause::AlreadyLost, RecordState::Missing)
    }
}

fn loss_finding(loss: &LoggedLoss, since: Since, entry: &LossEntry) -> Finding {
    let how = match loss.cause {
        LoggedLossCause::EmptiedSegment => "emptied a segment",
        LoggedLossCause::CorruptBatch => "truncated the log at a corrupt batch",
        LoggedLossCause::LaterSegments => "deleted the segments after a damaged one",
    };
    let accept = CommandLine::accept_loss();
    let (severity, effect, next) = match since {
        _ if entry.other_copies == OtherCopies::Proved => {
            (Severity::Routine, "Kafka will refetch them from the leader", String::new())
        }
        Since::Unchanged => (
            Severity::Loss,
            "As leader, the broker would give their offsets to new records",
            format!("Restore a copy of the partition if there is one. Otherwise run {accept}."),
        ),
        Since::Grown => (
            Severity::Warning,
            "They are lost, unless they were restored or refetched since",
            format!("To end this warning, run {accept}."),
        ),
    };
    let text = format!(
        "An earlier startup deleted the records from offset {} on: the server log shows that Kafka {how}. {effect}.",
        loss.first_offset
    );
    let finding = Finding::new(FindingCode::EndBelowHighWatermark, severity, text).offset(loss.first_offset).next(next);
    if severity == Severity::Routine {
        return finding;
    }
    let finding = finding.loses(0, None);
    if entry.accepted { finding.with_loss_accepted() } else { finding }
}
