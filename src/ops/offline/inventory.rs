//! What the loss account needs from the listings of the log dirs. It is small, so that the listings can be freed.

use std::sync::Arc;

use super::accept::Acceptances;
use crate::disk::release_free_memory;
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::ops::cluster::missing::replicas::missing_replicas;
use crate::plan::loss::{AcceptedKind, Cause, Holders, LossEntry, RecordState};
use crate::plan::preflight::{LogDirFacts, StartupFacts};
use crate::terms::{Offset, TopicPartition};

pub(crate) struct Inventory {
    /// The segments and the partitions that are not on disk.
    pub(super) missing: Vec<LossEntry>,
    /// The partitions on disk that may have other replicas.
    pub(super) replicated: Vec<TopicPartition>,
}

impl Inventory {
    pub(crate) fn of(host: &Host, facts: &StartupFacts) -> Self {
        let holders = host.holders();
        let logs = facts.dirs.iter().flat_map(LogDirFacts::logs);
        let partitions = logs.filter_map(|log| match &log.parsed {
            DirName::Normal(partition) if !log.parsed.is_cluster_metadata() => Some(partition),
            _ => None,
        });
        let replicated = partitions.filter(|partition| !holders(partition).is_sole_replica());
        Self { missing: missing_files(host, facts, &holders), replicated: replicated.cloned().collect() }
    }

    /// Makes the inventory, and frees `facts`.
    pub(crate) fn replacing(host: &Host, facts: Arc<StartupFacts>) -> Self {
        let inventory = Self::of(host, &facts);
        drop(facts);
        release_free_memory();
        inventory
    }
}

fn missing_files(host: &Host, facts: &StartupFacts, holders: &dyn Fn(&TopicPartition) -> Holders) -> Vec<LossEntry> {
    let accepted = Acceptances::read(host, facts);
    let missing = |name: &str, partition, range| LossEntry {
        other_copies: holders(partition).copies_of_range(),
        ..LossEntry::new(name, range, Cause::AlreadyLost, RecordState::Missing)
    };
    let mut entries = Vec::new();
    for log in facts.dirs.iter().flat_map(LogDirFacts::logs) {
        let DirName::Normal(partition) = &log.parsed else {
            continue;
        };
        let name = &log.dir_name;
        entries.extend(log.emptied_segments().into_iter().map(|(base, end)| LossEntry {
            accepted: accepted.covers(AcceptedKind::Segment, name, base),
            ..missing(name, partition, (Some(base), Some(end)))
        }));
        let gaps = log.gaps.gaps.iter();
        entries.extend(gaps.map(|gap| missing(name, partition, (Some(gap.from), Some(gap.to)))));
    }
    // An emptied segment is also a gap.
    entries.dedup_by(|a, b| (&a.partition, a.first_offset) == (&b.partition, b.first_offset));
    for replica in missing_replicas(host, facts).iter().filter(|replica| replica.is_accountable(host)) {
        let name = replica.partition.to_string();
        entries.push(LossEntry {
            accepted: accepted.covers(AcceptedKind::Partition, &name, Offset::ZERO),
            ..missing(&name, &replica.partition, (Some(Offset::ZERO), None))
        });
    }
    entries
}
