//! Counts the records that a limit deletes at once, when no running broker can be asked about it.

use std::collections::BTreeSet;

use crate::engine::{CommitReach, EndNeed};
use crate::host::Host;
use crate::host::names::partitions_in;
use crate::ops::offline::account::{CommitSource, commits_within};
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::ops::{Context, OpError};
use crate::plan::PendingLimit;
use crate::plan::loss::{Cause, Copies, LossAccount, LossEntry, RecordState};
use crate::plan::retention::{WhatIf, WhatIfScope};
use crate::terms::TopicPartition;

/// Returns the valid records on this host that are beyond the `limits`.
pub(super) fn account(context: &Context, host: &Host, limits: &[PendingLimit]) -> LossAccount {
    let local = partitions_in(&host.log_dirs);
    let mut account = LossAccount::default();
    let mut losing = Vec::new();
    for limit in limits.iter().filter(|limit| limit.deletes_records()) {
        let partitions: BTreeSet<_> = local.iter().filter(|it| it.topic == limit.topic).cloned().collect();
        let unknown =
            |it: &TopicPartition| LossEntry::new(&it.to_string(), (None, None), Cause::Plan, RecordState::Valid);
        let entries = beyond(context, host, limit.what_if(), partitions.clone())
            .unwrap_or_else(|_| partitions.iter().map(unknown).collect());
        if !entries.is_empty() {
            losing.extend(partitions);
        }
        account.merge(entries);
    }
    if !losing.is_empty() {
        let (commits, source) = commits_within(context, host, &losing, CommitReach::Recent);
        account.name_groups(&commits, source != CommitSource::Partial, |_| None);
    }
    account
}

fn beyond(
    context: &Context,
    host: &Host,
    limit: WhatIf,
    partitions: BTreeSet<TopicPartition>,
) -> Result<Vec<LossEntry>, OpError> {
    let extent = Extent::Cleanup(&[], limit, EndNeed::Never);
    let read = read_logs(context, host, (Some(partitions), None), extent, &|| true)?.host;
    let before = read.judge(WhatIf::default(), &WhatIfScope::Host);
    let after = read.judge(limit, &WhatIfScope::Host);
    let mut entries = Vec::new();
    for ((log, before), after) in read.logs.iter().zip(before).zip(after) {
        let offsets = before.log_start_offset..after.log_start_offset;
        if offsets.is_empty() {
            continue;
        }
        let segments = log.facts.segments.iter().take(after.deleted()).skip(before.deleted());
        let range = (Some(offsets.start), Some(offsets.end));
        entries.push(LossEntry {
            bytes: segments.map(|segment| segment.bytes).sum(),
            other_copies: Copies::None,
            on_all_replicas: true,
            ..LossEntry::new(&log.facts.dir_name, range, Cause::Plan, RecordState::Valid)
        });
    }
    Ok(entries)
}
