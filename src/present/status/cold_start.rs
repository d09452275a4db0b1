//! Describes how to start a cluster whose brokers are all stopped, for `status --merge`: the newest replicas, the
//! quorum and the startup order. To *refill* a replica is to replace its dir with a copy of the newest replica's.

use crate::format::quantity::short_list;
use crate::plan::cold_start::{Refill, StartMethod};
use crate::plan::{ColdStartPlan, MetadataGap, NewestLog, QuorumOutlook, QuorumRepair, StartupSlot};
use crate::present::leaders::brokers_text;
use crate::present::metadata::ids_text;
use crate::present::text::{count, offset, plural};
use crate::terms::{CommandLine, Placeholder, shell};

const MAX_NAMES: usize = 3;

/// Returns the partitions whose replicas do not all end at the same point.
pub(crate) fn differing_partitions(cluster: &ColdStartPlan) -> impl Iterator<Item = &NewestLog> {
    cluster.partitions.iter().filter(|log| !log.behind.is_empty())
}

/// Names the partitions that the quorum has lost, or else counts those in which the replicas differ.
pub(crate) fn headline(cluster: &ColdStartPlan) -> String {
    if let Some(gap) = &cluster.metadata_gap {
        return format!(
            "DO NOT START: the controllers can elect a leader whose metadata log lacks {}: {}. The brokers would rename \
             those directories to -stray.",
            plural(gap.partitions.len() as u64, "partition", "partitions"),
            short_list(&gap.partitions, MAX_NAMES)
        );
    }
    let brokers = count(cluster.order.len() as u64);
    let all = plural(cluster.partitions.len() as u64, "partition", "partitions");
    match differing_partitions(cluster).count() as u64 {
        0 => format!("All {brokers} brokers are stopped. Their replicas are equal in {all}."),
        differing_count => format!(
            "All {brokers} brokers are stopped. Their replicas differ in {} of {all}: some lack records \
             that others have, so it matters which broker becomes leader.",
            count(differing_count)
        ),
    }
}

/// Says that the replicas of a cluster cannot be compared.
pub(crate) fn duplicate_id_text(cluster_id: Option<&str>, broker: i32) -> String {
    let cluster = cluster_id.map_or_default(|id| format!(" of cluster {id}"));
    format!(
        "Two hosts{cluster} report that they are broker {broker}, so the replicas were not \
         compared. Remove the duplicate line, or correct node.id."
    )
}

/// Compares the replicas of one partition, a sentence to a line.
pub(crate) fn replica_lines(newest: &NewestLog) -> Vec<String> {
    let mut lines = vec![format!(
        "The newest replica is on {} (log end offset {}, leader epoch {}).",
        brokers_text(newest.newest_on.iter().copied()),
        offset(newest.log_end_offset),
        newest.leader_epoch.0,
    )];
    lines.extend(newest.behind.iter().map(|replica| {
        let lag = match replica.records {
            0 => format!("ends in the older epoch {}", replica.leader_epoch.0),
            records => format!("is {} behind", plural(records, "offset", "offsets")),
        };
        let risk = if replica.may_lead { ", and could be elected leader" } else { "" };
        format!("Broker {} {lag}{risk}.", replica.broker)
    }));
    if !newest.not_told.is_empty() {
        let missing = brokers_text(newest.not_told.iter().copied());
        lines.push(format!("The ISR also includes {missing}, whose status is missing."));
    }
    lines
}

/// Describes whether the controllers can form a quorum, a sentence to a line.
pub(crate) fn quorum_lines(quorum: &QuorumOutlook) -> Vec<String> {
    let outcome = match quorum.can_form {
        Some(true) => "These hosts can elect a controller.",
        Some(false) => {
            "NO QUORUM: these hosts cannot elect a controller. No broker serves clients until more \
             voters are running."
        }
        None => "No voter is among these hosts, so the controller quorum was not checked.",
    };
    let mut lines = vec![
        outcome.to_owned(),
        format!(
            "Voters: {} (from {}). Among these hosts: {}. A majority is {}.",
            ids_text(&quorum.voters),
            quorum.voters_source,
            ids_text(&quorum.present),
            quorum.needed
        ),
    ];
    lines.extend(quorum.present.first().map(|node| {
        format!(
            "Node {node} has the newest metadata log (end offset {}, epoch {}).",
            offset(quorum.newest_end),
            quorum.newest_epoch.0
        )
    }));
    lines
}

/// Returns the instructions for a quorum whose metadata log lacks partitions that the brokers have on disk.
pub(crate) fn repair_text(gap: &MetadataGap) -> String {
    let rebuild = CommandLine::metadata_rebuild().facts(Placeholder::Files);
    let export = format!("Run {} > FILE on every node", CommandLine::metadata_export());
    let newest_voter = gap.lacking_voters.first().copied().unwrap_or_default();
    let copy = |node: i32| {
        format!("Copy __cluster_metadata-0 and the meta.properties beside it from node {node} into a folder DIR")
    };
    let step = match (gap.repair, gap.complete_on) {
        (QuorumRepair::CompareVoters, _) => format!(
            "Merge again with the status of the missing voters ({}), which may have the whole log. If they are lost for good: \
             {export}, and then on node {newest_voter}: {}",
            ids_text(&gap.missing_voters),
            rebuild.allow_missing()
        ),
        (QuorumRepair::Copy, Some(source)) => format!(
            "{} on each voter that lacks partitions ({}). {export}, and then on each of those voters: {}",
            copy(source),
            ids_text(&gap.lacking_voters),
            CommandLine::metadata_repair().from(Placeholder::Dir).facts(Placeholder::Files)
        ),
        (_, Some(source)) => format!(
            "{} on node {newest_voter}. {export}, and then on node {newest_voter}: {}",
            copy(source),
            rebuild.from(Placeholder::Dir)
        ),
        (_, None) => format!("No node has the whole log. {export}, and then on node {newest_voter}: {rebuild}"),
    };
    format!(
        "Keep all nodes stopped. If those topics were deleted on purpose, move their directories out of the log dirs, and \
         merge again. Otherwise, repair the metadata log. {step}"
    )
}

/// Returns the instruction that precedes the list of refill commands.
pub(crate) fn refill_intro() -> String {
    format!(
        "No start order protects all records, so refill the short replicas before you start any \
         broker. Run {} on the hosts that you copy from, and merge again if it truncates anything. Then run each \
         command on the named host, as root or as the broker's user. It replaces that host's replica:",
        CommandLine::recover()
    )
}

/// Returns the command that refills a replica, for its own host.
pub(crate) fn refill_command(refill: &Refill) -> String {
    let source = format!("{}:{}/", refill.from_host, refill.from_dir);
    shell::join(["rsync", "-as", "--delete", "--", &source, &format!("{}/", refill.dir)])
}

/// Returns the instruction that comes before the list of brokers.
pub(crate) fn start_text(method: StartMethod) -> String {
    match method {
        StartMethod::Order => "Start the brokers in this order, and wait until each is up:".to_owned(),
        StartMethod::RepairMetadata => "Repair the metadata log before you start the brokers:".to_owned(),
        StartMethod::Refill => format!("Run {} on each host, and start the brokers:", CommandLine::preflight()),
        StartMethod::HoldBack => format!(
            "Kafka 4 elects the broker that its controller fences last, whatever the start order. Start the controllers \
             alone, and wait for broker.session.timeout.ms. Then run {} on each host before you start its \
             broker. It holds back the broker that would lead, and offers an election where another replica is better. \
             The brokers:",
            CommandLine::preflight()
        ),
    }
}

pub(crate) fn broker_text(slot: &StartupSlot) -> String {
    let voter = if slot.is_voter { ", voter" } else { "" };
    format!("{} (broker {}{voter})", slot.host, slot.broker)
}

/// Warns that a broker may become the leader of partitions in which it lags. Returns `None` if it cannot.
pub(crate) fn risk_text(slot: &StartupSlot) -> Option<String> {
    let total = slot.endangers.len();
    let named = slot.endangers.iter().take(MAX_NAMES).map(String::as_str).collect::<Vec<_>>().join(", ");
    let more = match total.saturating_sub(MAX_NAMES) as u64 {
        0 => String::new(),
        more => format!(" and {} more", count(more)),
    };
    (total > 0).then(|| {
        format!(
            "Without a refill, this broker could become the leader of {named}{more}. Other replicas may have more \
             records there, and would truncate them."
        )
    })
}
