//! What an operator risks by starting the broker before the scan has ended.

use std::collections::HashMap;

use crate::check::report::{HostReport, StartRisk};
use crate::check::verdict::Impact;
use crate::check::verdict::is_unreadable;
use crate::engine::read_follower_logs;
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::host::Host;
use crate::ops::cluster::missing::MissingRecords;
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupFacts, dir_reads};
use crate::terms::{Offset, TopicPartition};

/// Even a slow disk reads less than this before anyone has read the risk.
const LONG_SCAN_BYTES: u64 = 64 << 20;

/// Returns the risk, unless the scan is short or the rules have already found a reason to wait.
pub(super) fn start_risk(host: &Host, report: &HostReport) -> Option<StartRisk> {
    let startup = host.startup();
    let reads = dir_reads(&startup, |dir| !dir.is_clean());
    let unflushed = reads.iter().flat_map(|dir| &dir.logs).map(|(_, bytes)| *bytes);
    if unflushed.fold(0, u64::saturating_add) < LONG_SCAN_BYTES || report.verdict().is_some() {
        return None;
    }

    let proof = |partition: &TopicPartition| host.cluster()?.proof(partition);
    let mut ends = checkpointed_ends(&startup);
    // The log ends cost a read in each partition, which only an all-clear is worth.
    if ends.keys().all(|partition| proof(partition).is_some()) {
        let logs = read_follower_logs(host.disk(), &host.log_dirs);
        for (partition, end) in &mut ends {
            *end = logs.get(*partition).map_or(Offset(i64::MAX), |replica| replica.log.log_end.max(*end));
        }
    }
    ends.retain(|partition, end| !proof(partition).is_some_and(|proof| proof.covers(*end)));
    if !ends.is_empty() {
        return Some(StartRisk::Unproved(ends.len() as u64));
    }
    // A follower fetches only after its log end offset, so its leader makes up for no other loss.
    let last_stop = report.last_stop.as_ref();
    let missing = MissingRecords::for_verdict(host.context(), host, &host.startup(), None, last_stop);
    let is_doubt = |problem: &Problem| {
        Impact::of(problem) <= Impact::Damage
            || is_unreadable(problem)
            || matches!(problem.kind, ProblemKind::UnfinishedJob | ProblemKind::LastStop | ProblemKind::Blocks)
    };
    (missing.problems.is_empty() && !report.problems.iter().any(is_doubt)).then_some(StartRisk::Nothing)
}

/// Returns the offset that each partition has reached according to its checkpoints.
fn checkpointed_ends(facts: &StartupFacts) -> HashMap<&TopicPartition, Offset> {
    let mut ends = HashMap::new();
    for dir in &facts.dirs {
        let marks = high_watermarks(dir);
        for log in dir.logs() {
            if let DirName::Normal(partition) = &log.parsed {
                let mark = marks.as_ref().and_then(|marks| marks.get(partition));
                ends.insert(partition, log.recovery_point.max(mark.unwrap_or_default()));
            }
        }
    }
    ends
}

fn high_watermarks(dir: &LogDirFacts) -> Option<OffsetCheckpoint> {
    let checkpoint = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == HIGH_WATERMARK_CHECKPOINT)?;
    OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()
}
