//! Checks how far MirrorMaker 2 has copied the partitions whose segments a cleanup could delete.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;

use crate::disk::Storage as _;
use crate::engine::{FactsRequest, read_copied_facts};
use crate::host::Host;
use crate::mirror::{
    ClusterFacts, CopiedTo, HiddenMirror, Thinning, copied_to, hidden_mirrors, may_be_mirrored, shows_a_mirror,
    unread_syncs,
};
use crate::ops::Context;
use crate::plan::cleanup::{FreeableLog, MirrorCopy};
use crate::present::text::plural;
use crate::terms::CommandLine;

/// The prefix of the offset-syncs topics.
const SYNCS_PREFIX: &str = "mm2-offset-syncs.";

/// Adds the mirrors to each partition, from the offset syncs in the log dirs. Also returns warnings about them.
///
/// Without `may_read`, no batch is read, and a topic that indicates a mirror makes its progress unknown. If neither the
/// log dirs nor the metadata have such a topic, there is no warning.
pub(super) fn with_mirrors(
    context: &Context,
    host: &Host,
    logs: Vec<FreeableLog>,
    may_read: bool,
) -> (Vec<FreeableLog>, Vec<String>) {
    if logs.is_empty() {
        return (logs, Vec::new());
    }
    if !may_read {
        let first = first_mirror_dir(host);
        let why = first.map(|first| {
            format!(
                "the topic {first} is on this broker, but batches are not read while the broker is running \
                 ({} queries the cluster)",
                CommandLine::mirror_flows()
            )
        });
        return assign_mirrors(logs, &[], &[], why.as_slice());
    }
    let counter = AtomicU64::new(0);
    let request = FactsRequest {
        log_dirs: &host.log_dirs,
        host: &context.host,
        now: context.now,
        thinning: Thinning::default(),
        counter: &counter,
    };
    match read_copied_facts(host.disk(), request, host.topics().image.as_deref()) {
        Ok(facts) => {
            let (logs, mut warnings) =
                assign_mirrors(logs, &copied_to(&facts), &hidden_mirrors(&facts), &unread(&facts));
            let findings = facts.findings.iter();
            let findings = findings.filter(|finding| finding.place.contains("mm2-offset-syncs"));
            warnings.extend(findings.map(|finding| format!("{}: {}", finding.place, finding.text)));
            (logs, warnings)
        }
        Err(error) => {
            let why = format!("cannot read what mirrors have copied: {}", error.message());
            assign_mirrors(logs, &[], &[], &[why])
        }
    }
}

/// Adds to each partition the `mirrors` whose progress is known and the `hidden` ones whose progress is not. `unread`
/// has the reasons why further mirrors may exist.
fn assign_mirrors(
    logs: Vec<FreeableLog>,
    mirrors: &[CopiedTo],
    hidden: &[HiddenMirror],
    unread: &[String],
) -> (Vec<FreeableLog>, Vec<String>) {
    let of = |log: FreeableLog| {
        let topic = log.topic_partition.topic.clone();
        let copies = copies(mirrors, &log);
        let hidden = hidden.iter().filter(|mirror| mirror.may_copy(&topic));
        let mut unknown: Vec<String> = hidden.map(ToString::to_string).collect();
        if may_be_mirrored(&topic) {
            unknown.extend(unread.iter().cloned());
        }
        log.mirrored_by(copies, unknown)
    };
    let logs: Vec<FreeableLog> = logs.into_iter().map(of).collect();
    let mut warnings = incomplete_mirrors(&logs);
    let unknown: BTreeSet<&String> = logs.iter().flat_map(|log| &log.unknown_mirrors).collect();
    let unknown = unknown.into_iter().map(|why| {
        format!(
            "It is unknown whether a mirror has the records to be deleted, so deleting them \
             counts as data loss: {why}"
        )
    });
    warnings.extend(unknown);
    (logs, warnings)
}

/// Returns a message for each offset-syncs partition that is on other brokers.
fn unread(facts: &ClusterFacts) -> Vec<String> {
    let unread = unread_syncs(facts).into_iter();
    let unread = unread.map(|unread| {
        let brokers: Vec<String> = unread.brokers.iter().map(ToString::to_string).collect();
        format!(
            "{}-{} is on broker {} (run {} there or against the cluster)",
            unread.topic,
            unread.partition,
            brokers.join(", "),
            CommandLine::mirror_flows()
        )
    });
    unread.collect()
}

/// Returns a partition dir that indicates a mirror, preferably one with offset syncs.
pub(super) fn first_mirror_dir(host: &Host) -> Option<String> {
    let dirs = host.log_dirs.iter();
    let listed = dirs.filter_map(|dir| host.disk().list(dir).ok()).flatten();
    let here = listed.map(|entry| entry.name).filter(|name| {
        let topic = name.rsplit_once('-').map(|(topic, _)| topic);
        topic.is_some_and(shows_a_mirror)
    });
    here.min_by(|a, b| {
        let [a, b] = [a, b].map(|name| (!name.starts_with(SYNCS_PREFIX), name));
        a.cmp(&b)
    })
}

fn copies(mirrors: &[CopiedTo], log: &FreeableLog) -> Vec<MirrorCopy> {
    let copies = mirrors.iter().filter_map(|mirror| {
        Some(MirrorCopy {
            mirror: mirror.mirror.clone(),
            // A sync after the log end offset belongs to an earlier topic of the same name.
            copied: mirror
                .copied(&log.topic_partition)?
                .filter(|copied| log.log_end_offset.is_none_or(|end| *copied < end)),
            last_sync: mirror.last_sync,
        })
    });
    copies.collect()
}

/// Returns a warning for each mirror that may not have copied all deletable records.
fn incomplete_mirrors(logs: &[FreeableLog]) -> Vec<String> {
    let mut by_mirror: BTreeMap<&str, u64> = BTreeMap::new();
    for log in logs {
        let Some(end) = log.segments.last().map(|last| last.next_offset) else {
            continue;
        };
        for mirror in &log.mirrors {
            if mirror.uncopied(log.log_start_offset, end) > 0 {
                *by_mirror.entry(&mirror.mirror).or_default() += 1;
            }
        }
    }
    let incomplete_mirrors = by_mirror.into_iter().map(|(mirror, count)| {
        format!(
            "The mirror {mirror} may not have copied all deletable records of {}. Deleting them counts as \
             data loss, and they are kept if the ISR is unknown.",
            plural(count, "partition", "partitions")
        )
    });
    incomplete_mirrors.collect()
}
