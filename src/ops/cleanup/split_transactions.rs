//! Finds the open transactions that a cleanup of a stopped broker would split.

use std::collections::HashMap;

use crate::engine::read_split_transaction;
use crate::host::Host;
use crate::plan::loss::{Cause, LossAccount, RecordState, Unchecked};
use crate::plan::{RecoveryPlan, Verdict};

/// The most bytes of batches that are read for one plan. Beyond that, the account says that it did not check.
const MAX_READ_BYTES: u64 = 16 << 20;

/// Names in each entry of valid records that `plan` deletes the oldest open transaction that begins before its end.
pub(crate) fn name_split_transactions(host: &Host, plan: &RecoveryPlan, account: &mut LossAccount) {
    let mut log_dirs = HashMap::new();
    for dir in &plan.log_dirs {
        let shortened = dir.partitions.iter().filter(|log| matches!(log.verdict, Verdict::Delete(_)));
        log_dirs.extend(shortened.map(|log| (&log.dir_name, &dir.path)));
    }
    let may_read_batches = host.presence.is_down() && !host.skips_batches();
    let mut budget = if may_read_batches { MAX_READ_BYTES } else { 0 };
    for entry in &mut account.entries {
        if entry.cause != Cause::Plan || entry.state != RecordState::Valid {
            continue;
        }
        let (Some(log_dir), Some(last)) = (log_dirs.get(&entry.partition), entry.last_offset) else { continue };
        let read = read_split_transaction(host.disk(), &log_dir.join(&entry.partition), last.plus(1), &mut budget);
        entry.split_transaction = read.as_ref().and_then(|read| read.oldest);
        if !read.is_some_and(|read| read.is_complete) {
            account.unchecked.insert(Unchecked::SplitTransactions);
        }
    }
}
