//! The text about replicas that the dashboard and the commands share: lag, rates, causes and remedies. A
//! [`ReplicaReport`] is one sample of the cluster as the `replicas` command shows it, with its totals and problems.
//! A row *needs attention* if its replica is out of sync or offline, or its partition is leaderless or below min ISR.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use self::facts::{ClusterFacts, ClusterTotals, ReplicaForecast};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::verdict::Urgency;
use crate::observe::cluster::{
    BrokerVolume, ClusterSample, HiddenTopics, InSyncEstimate, LagCause, Quorum, ReplicaRow,
};
use crate::plan::{Reassignment, TruncationCause};
use crate::present::leaders::{brokers_text, reassignment_text};
use crate::present::text::{bytes, count, duration, offset, plural, rate, sentence};
use crate::terms::{CommandLine, Order, TopicPartition};

pub use crate::check::cluster_facts as facts;
pub(crate) use crate::present::text::UNKNOWN;

pub(crate) const COPY_FIRST: &str = "Copy the partition's directory first if you need these records.";

pub(crate) const HIDDEN_TOPICS_REMEDY: &str =
    "Use a login with Describe on the cluster and all topics: --command-config FILE.";

pub(crate) struct ReplicaReport {
    pub(crate) sample: ClusterSample,
    /// The replicas, ordered by partition and then by assignment.
    pub(crate) rows: Vec<ReplicaRow>,
    pub(crate) node_id: Option<i32>,
    /// Whether partitions were left out because they do not concern the broker `node_id`.
    pub(crate) is_partial: bool,
    /// What this host's replicas will truncate. It is empty while the cluster lists this broker.
    pub(crate) forecasts: BTreeMap<TopicPartition, ReplicaForecast>,
    /// The controller quorum, or `None` if the cluster has none or did not report it.
    pub(crate) quorum: Option<Quorum>,
    /// The topics that are missing from `rows` because ACLs hide them.
    pub(crate) hidden: HiddenTopics,
    /// The running reassignments, ordered by partition. Only a single report asks for them.
    pub(crate) reassignments: Vec<Reassignment>,
    /// A lost quorum, or a follower that keeps leaving the ISR, from the logs on this host.
    pub(crate) local_cause: Option<Diagnosis>,
}

impl ReplicaReport {
    pub(crate) fn forecast(&self, row: &ReplicaRow) -> Option<&ReplicaForecast> {
        let is_local = Some(row.broker) == self.node_id;
        if is_local { self.forecasts.get(&row.partition) } else { None }
    }

    pub(crate) fn reassignment(&self, row: &ReplicaRow) -> Option<&Reassignment> {
        let index = self.reassignments.binary_search_by(|reassignment| reassignment.partition.cmp(&row.partition));
        self.reassignments.get(index.ok()?)
    }

    /// Describes a cluster whose only running broker has no replicas, as after a change of its id.
    pub(crate) fn new_id_text(&self) -> Option<String> {
        let [only] = self.sample.metadata.brokers.as_slice() else {
            return None;
        };
        let owners: BTreeSet<i32> = self.rows.iter().map(|row| row.broker).collect();
        (!owners.is_empty() && !owners.contains(&only.id)).then(|| {
            format!(
                "Broker {} is the only running broker, and has no replicas: all belong to {}. If it is the same broker with a \
                 new id, stop it, and give it its old node.id or broker.id and its old log dirs. Otherwise start the others.",
                only.id,
                brokers_text(owners)
            )
        })
    }

    /// Returns the diagnosis that the controller quorum is lost, if any. Every ISR in the sample is then out of date.
    pub(crate) fn lost_quorum(&self) -> Option<&Diagnosis> {
        self.local_cause.as_ref().filter(|diagnosis| diagnosis.code == Diagnosis::QUORUM_LOST)
    }

    pub(crate) fn totals(&self) -> ReplicaTotals {
        let mut totals = ReplicaTotals::default();
        let mut previous = None;
        for row in &self.rows {
            totals.replicas += 1;
            totals.out_of_sync += u64::from(!row.is_in_sync());
            totals.offline += u64::from(row.offline);
            let is_first_of_partition = previous.replace(&row.partition) != Some(&row.partition);
            if is_first_of_partition {
                totals.partitions += 1;
                totals.under_min_isr += u64::from(row.is_under_min_isr() == Some(true));
                totals.without_leader += u64::from(row.leader.is_none());
                totals.only_one_in_sync += u64::from(row.isr.len() == 1 && row.replicas.len() > 1);
            }
        }
        totals
    }

    /// Returns whether a replica needs attention, or the state of some replicas is unknown.
    pub(crate) fn has_findings(&self) -> bool {
        self.rows.iter().any(ReplicaRow::needs_attention)
            || self.lost_quorum().is_some()
            || !self.hidden.is_empty()
            || self.sample.brokers.values().any(|broker| broker.failure.is_some())
    }

    pub(crate) fn problems(&self) -> Vec<ReplicaProblem> {
        let totals = self.totals();
        let mut problems = Vec::new();
        let mut add = |urgency, label, text: String| problems.push(ReplicaProblem { urgency, label, text });
        if let Some(lost) = self.lost_quorum() {
            add(Urgency::Danger, "NO QUORUM", lost.reason.clone());
        }
        if totals.without_leader > 0 {
            let subject = plural(totals.without_leader, "partition has", "partitions have");
            add(Urgency::Danger, "OFFLINE", format!("{subject} no leader."));
        }
        if totals.under_min_isr > 0 {
            let subject = plural(totals.under_min_isr, "partition is", "partitions are");
            add(Urgency::Danger, "WRITES FAIL", format!("{subject} below min ISR, so writes with acks=all fail."));
        }
        if totals.out_of_sync > 0 {
            let verb = if totals.out_of_sync == 1 { "is" } else { "are" };
            let all = plural(totals.replicas, "replica", "replicas");
            let text = format!("{} of {all} {verb} not in sync.", count(totals.out_of_sync));
            add(Urgency::NeedsAction, "UNDER-REPLICATED", text);
        }
        if !self.reassignments.is_empty() {
            let subject = plural(self.reassignments.len() as u64, "partition is", "partitions are");
            let down = self.reassignments.iter().flat_map(|reassignment| reassignment.down.iter().copied());
            let down: BTreeSet<i32> = down.collect();
            let stuck = (!down.is_empty()).then(|| format!(" That cannot end without {}.", brokers_text(down)));
            let text = format!("{subject} being reassigned.{}", stuck.unwrap_or_default());
            add(Urgency::NeedsAction, "REASSIGNING", text);
        }
        if totals.offline > 0 {
            let subject = plural(totals.offline, "replica is", "replicas are");
            let has_offline_in_isr = self.rows.iter().any(|row| row.offline && row.is_in_sync());
            let overlap = if has_offline_in_isr { "" } else { " (included in those that are not in sync)" };
            add(Urgency::NeedsAction, "DEGRADED", format!("{subject} offline{overlap}."));
        }
        if totals.only_one_in_sync > 0 {
            let subject = plural(totals.only_one_in_sync, "partition has", "partitions have");
            add(Urgency::NeedsAction, "AT RISK", format!("{subject} only one in-sync replica."));
        }
        if let Some(diagnosis) = &self.local_cause
            && self.lost_quorum().is_none()
        {
            add(Urgency::NeedsAction, "DEGRADED", diagnosis.reason.clone());
        }
        for (id, broker) in &self.sample.brokers {
            if let Some(failure) = &broker.failure {
                add(Urgency::NeedsAction, "UNKNOWN", sentence(&format!("broker {id} does not answer: {failure}")));
            }
        }
        if let Some(hidden) = hidden_cause(&self.hidden) {
            add(Urgency::NeedsAction, "UNKNOWN", sentence(&hidden));
        }
        problems
    }

    /// Returns the replicas that need attention, worst first. An in-sync leader is left out if a follower's row is
    /// listed.
    pub(crate) fn rows_needing_attention(&self) -> Vec<&ReplicaRow> {
        let mut rows = Vec::new();
        for replicas in self.rows.chunk_by(|a, b| a.partition == b.partition) {
            let troubled = replicas.iter().filter(|row| row.needs_attention());
            let has_follower = troubled.clone().any(|row| !row.is_leader());
            rows.extend(troubled.filter(|row| !(has_follower && row.is_leader() && row.is_in_sync())));
        }
        rows.order_by_key(|row| {
            (row.leader.is_some(), row.is_under_min_isr() != Some(true), std::cmp::Reverse(row.lag_records))
        });
        rows
    }

    /// Returns why a replica lags, what it will truncate, and the state of its partition.
    pub(crate) fn notes(&self, row: &ReplicaRow) -> Vec<ReplicaNote> {
        let causes = row
            .causes
            .iter()
            .map(|row_cause| (lag_cause_text(row_cause), Some(replica_remedy(row, row_cause, self.node_id))));
        let unexplained = unexplained_text(row).map(|text| (text.to_owned(), None));
        let truncation = self.forecast(row).and_then(truncation_note);
        let truncation = truncation.map(|text| (format!("at startup Kafka {text}"), Some(COPY_FIRST)));
        let facts = partition_notes(row).into_iter().map(|text| (text, None));
        let moved = self.reassignment(row).map(|reassignment| (reassignment_text(reassignment), None));
        let all = causes.chain(moved).chain(unexplained).chain(truncation).chain(facts);
        all.map(|(text, remedy)| ReplicaNote { text, remedy }).collect()
    }

    /// Converts the report into the sample that the dashboard shows and records, and the hidden topics.
    pub(crate) fn into_facts(self, found_by: String, features: BTreeMap<String, i16>) -> (ClusterFacts, HiddenTopics) {
        let brokers = self.sample.brokers.iter();
        let log_dirs = brokers.clone().filter_map(|(id, broker)| Some((*id, broker.log_dirs.as_deref()?)));
        let mut facts = ClusterFacts {
            at: self.sample.at,
            took_ms: self.sample.took_ms,
            requests: self.sample.request_count,
            found_by,
            is_from_demo: false,
            is_partial: false,
            node_id: self.node_id,
            brokers: brokers.map(|(id, broker)| (*id, broker.failure.clone())).collect(),
            rows: self.rows,
            forecasts: self.forecasts,
            quorum: self.quorum,
            features,
            volumes: BrokerVolume::worst_first(log_dirs),
        };
        if self.is_partial {
            facts.mark_partial();
        }
        (facts, self.hidden)
    }
}

/// The totals of a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReplicaTotals {
    pub(crate) partitions: u64,
    pub(crate) replicas: u64,
    /// Replicas that are not in the ISR.
    pub(crate) out_of_sync: u64,
    /// Replicas that the controller lists as offline.
    pub(crate) offline: u64,
    /// Partitions below `min.insync.replicas`.
    pub(crate) under_min_isr: u64,
    /// Partitions without a leader.
    pub(crate) without_leader: u64,
    /// Partitions with several replicas, of which one is in sync.
    pub(crate) only_one_in_sync: u64,
}

pub(crate) struct ReplicaProblem {
    pub(crate) urgency: Urgency,
    /// The verdict, if this is the worst problem.
    pub(crate) label: &'static str,
    pub(crate) text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct ReplicaNote {
    pub(crate) text: String,
    pub(crate) remedy: Option<&'static str>,
}

/// Returns the lag in records: `0`, `1,204,331` or `unknown`.
pub(crate) fn lag_records(row: &ReplicaRow) -> String {
    row.lag_records.map_or_else(|| UNKNOWN.to_owned(), count)
}

/// Returns the lag in bytes. `~` marks an estimate from the average record size.
pub(crate) fn lag_bytes(row: &ReplicaRow) -> String {
    match row.lag_bytes {
        None => UNKNOWN.to_owned(),
        Some(lag) if row.has_exact_lag_bytes() => bytes(lag),
        Some(lag) => format!("~{}", bytes(lag)),
    }
}

/// Returns the lag in time. `~` marks an estimate from the leader's current rate.
pub(crate) fn lag_time(row: &ReplicaRow) -> String {
    match row.lag_ms {
        None => UNKNOWN.to_owned(),
        Some(ms) if row.lag_ms_exact => duration(ms.div_ceil(1000)),
        Some(ms) => format!("~{}", duration(ms.div_ceil(1000))),
    }
}

/// Returns the bytes that a replica writes per second, or `-` before the second sample and while it gives no answer.
pub(crate) fn bytes_rate(row: &ReplicaRow) -> String {
    match row.log_end.and(row.bytes_per_s) {
        None => "-".to_owned(),
        Some(per_second) => format!("+{}", rate(rounded(per_second))),
    }
}

/// Returns the time until a replica is in sync: `in ISR`, `~11 s`, `never` or `unknown`.
pub(crate) fn in_sync_in(row: &ReplicaRow) -> String {
    match row.in_sync_in {
        InSyncEstimate::Now => "in ISR".to_owned(),
        InSyncEstimate::Seconds(seconds) => format!("~{}", duration(seconds)),
        InSyncEstimate::Never => "never".to_owned(),
        InSyncEstimate::Unknown => UNKNOWN.to_owned(),
    }
}

/// Returns a smoothed estimate in one unit, such as `~45 s` or `~3 min`, so that it does not flicker.
pub(crate) fn eta_text(eta: InSyncEstimate) -> String {
    match eta {
        InSyncEstimate::Now => "-".to_owned(),
        InSyncEstimate::Seconds(seconds @ ..100) => format!("~{} s", seconds.max(1)),
        InSyncEstimate::Seconds(seconds @ ..6_000) => format!("~{} min", (seconds + 30) / 60),
        InSyncEstimate::Seconds(seconds @ ..172_800) => format!("~{} h", (seconds + 1_800) / 3_600),
        InSyncEstimate::Seconds(seconds) => format!("~{} d", count(seconds / 86_400)),
        InSyncEstimate::Never => "never".to_owned(),
        InSyncEstimate::Unknown => UNKNOWN.to_owned(),
    }
}

/// Returns broker ids as Kafka's tools write them, or `none`.
pub(crate) fn id_list(list: &[i32]) -> String {
    let ids: Vec<_> = list.iter().map(ToString::to_string).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(",") }
}

/// Says what is still needed to explain a replica outside the ISR. Returns `None` if it has a cause or is catching up.
pub(crate) fn unexplained_text(row: &ReplicaRow) -> Option<&'static str> {
    // An unclean election is a possible consequence, not a cause.
    let has_cause = row.causes.iter().any(|cause| *cause != LagCause::UncleanElection);
    if has_cause || row.is_in_sync() {
        return None;
    }
    Some(match (row.lag_records, row.in_sync_in) {
        (None, _) => "no cause yet: the replica or its leader reported no log end offset",
        (Some(0), _) => "no cause yet: the replica has all records and should join the ISR in 20 s",
        (_, InSyncEstimate::Unknown) => "no cause yet: measuring the rate takes a second sample",
        (_, InSyncEstimate::Never) => "no cause yet: detecting a stalled replica takes 20 s",
        (_, InSyncEstimate::Now | InSyncEstimate::Seconds(_)) => return None,
    })
}

/// Returns the facts about a replica and its partition that are not causes of lag.
pub(crate) fn partition_notes(row: &ReplicaRow) -> Vec<String> {
    let mut notes = Vec::new();
    if let [only] = row.isr.as_slice()
        && row.replicas.len() > 1
    {
        notes.push(format!("broker {only} has the only in-sync replica"));
    }
    if let (Some(true), Some(min)) = (row.is_under_min_isr(), row.min_isr) {
        notes.push(format!("below min ISR ({} of {min})", row.isr.len()));
    }
    if row.is_eligible_leader() {
        notes.push("eligible to become leader (ELR)".to_owned());
    }
    if let Some((dir, left)) = &row.moving {
        notes.push(format!("moving to {}, {}", dir.display(), move_left_text(*left, row.moved_in_s)));
    }
    notes
}

/// Returns what is left of a move to another log dir: `1,200 records left, ~3 s`.
pub(crate) fn move_left_text(records: i64, seconds: Option<u64>) -> String {
    let left = count(u64::try_from(records).unwrap_or(0));
    let until = seconds.map_or_default(|seconds| format!(", ~{}", duration(seconds)));
    format!("{left} records left{until}")
}

/// Returns what a replica will truncate when it starts to follow its leader, or `None` if it truncates nothing.
pub(crate) fn truncation_note(forecast: &ReplicaForecast) -> Option<String> {
    let cut = &forecast.forecast;
    let records = plural(cut.records, "record", "records");
    let at = offset(cut.cut_to);
    let reason = match (cut.cause?, cut.epoch) {
        (TruncationCause::Diverged, Some(epoch)) => format!("the log diverges from the leader's after epoch {epoch}"),
        (TruncationCause::Diverged, None) => format!("the log diverges from the leader's at offset {at}"),
        (TruncationCause::LeaderEndsBefore, _) => format!("the leader's log ends at offset {at}"),
        // The follower restarts at the leader's log start. `is_expired`: it loses only what retention has deleted.
        (TruncationCause::LeaderStartsBehind, _) if !cut.is_expired() => {
            format!("the log diverges from the leader's, which starts at offset {at}")
        }
        (TruncationCause::LeaderStartsBehind, _) => {
            let records = plural(cut.records, "expired record", "expired records");
            return Some(format!("will delete {records}: the leader's log starts at offset {at}"));
        }
        (TruncationCause::HighWatermark, _) => {
            format!("the log has no leader epoch and falls back to its high watermark {at}")
        }
    };
    let acknowledged = match cut.acknowledged {
        0 => String::new(),
        number => format!(" ({} ACKNOWLEDGED)", count(number)),
    };
    Some(format!("will truncate {records}{acknowledged}: {reason}"))
}

pub(crate) fn lag_cause_text(cause: &LagCause) -> String {
    match cause {
        LagCause::BrokerGone => "the broker is down, or fenced by the controller".to_owned(),
        LagCause::NoAnswer { failure } => format!("the broker does not answer: {failure}"),
        LagCause::DirOffline { dir: Some(dir) } => format!("log dir {} is offline", dir.display()),
        LagCause::DirOffline { dir: None } => "the log dir is offline".to_owned(),
        LagCause::LeaderSilent => "the leader does not answer".to_owned(),
        LagCause::NoLeader => "no leader".to_owned(),
        LagCause::UncleanElection => {
            "unclean election is allowed: if the last in-sync replica fails, records are lost".to_owned()
        }
        LagCause::Throttled { rate: per_second } => format!("a replication throttle of {} is set", rate(*per_second)),
        LagCause::SlowerThanLeader { takes, appends } => format!(
            "the follower fetches {} records/s and the leader appends {}",
            count(rounded(*takes)),
            count(rounded(*appends))
        ),
        LagCause::StandsStill { seconds } => format!("the follower has fetched nothing for {}", duration(*seconds)),
        LagCause::LeaderCorrupt { leader, offset: at } => format!(
            "the follower is stuck, because its leader, broker {leader}, has a corrupt batch at offset {}",
            offset(*at)
        ),
        LagCause::AheadOfLeader { records } => {
            format!("the follower is {} ahead of its leader and will truncate", plural(*records, "record", "records"))
        }
        LagCause::NotTakenIn { seconds } => {
            format!("the follower has had all records for {} but is not in the ISR", duration(*seconds))
        }
        LagCause::Refused { error } => format!("the broker answers with {error}"),
    }
}

pub(crate) fn lag_remedy(cause: &LagCause) -> &'static str {
    match cause {
        LagCause::BrokerGone => "Run krescue status on the broker's host.",
        LagCause::NoAnswer { .. } => {
            "Check whether the broker is stopped, in a long garbage collection or waiting for its disk."
        }
        LagCause::DirOffline { .. } => {
            "Run krescue status on the broker's host. The dir stays offline until the broker restarts."
        }
        LagCause::LeaderSilent => "Check the leader. Followers wait until it answers or is replaced.",
        LagCause::NoLeader => {
            "Start a broker of the last ISR or of the ELR, after krescue preflight. If none can return, krescue elect elects the best running replica."
        }
        LagCause::UncleanElection => {
            "To prevent it, run krescue retention TOPIC --set unclean.leader.election.enable=false"
        }
        LagCause::Throttled { .. } => {
            "If no reassignment is running, remove the throttle with kafka-reassign-partitions.sh --verify or kafka-configs.sh --alter --delete-config."
        }
        LagCause::SlowerThanLeader { .. } => "Limit the producers with client quotas, or raise num.replica.fetchers.",
        LagCause::StandsStill { .. } => {
            "Search server.log for \"marked as failed\" or RecordTooLargeException. A restart or a new leader restarts the fetcher."
        }
        LagCause::LeaderCorrupt { .. } => {
            "Verify the partition on the leader's host, then salvage it there. Do not restart or wipe the follower: it would stop at the same batch."
        }
        LagCause::AheadOfLeader { .. } => COPY_FIRST,
        LagCause::NotTakenIn { .. } => {
            "Check whether the broker is fenced. After a log dir change, run kafka-leader-election.sh --election-type preferred."
        }
        LagCause::Refused { .. } => "Such errors are often temporary. If it stays, read server.log.",
    }
}

/// Returns the remedy for a cause of `row`. It differs on the host of the replica's broker, and for a sole replica.
pub(crate) fn replica_remedy(row: &ReplicaRow, cause: &LagCause, node_id: Option<i32>) -> &'static str {
    let is_here = node_id == Some(row.broker);
    match cause {
        LagCause::BrokerGone if is_here => "This is this host's broker. Run krescue preflight before you start it.",
        LagCause::DirOffline { .. } if is_here => {
            "Run krescue status on this host. The dir stays offline until the broker restarts."
        }
        LagCause::NoLeader if row.replicas.len() == 1 => {
            "This is the only replica, so keep its files. The partition is offline until its broker serves it again."
        }
        _ => lag_remedy(cause),
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates, and the rate is only displayed"
)]
pub(crate) fn rounded(per_second: f64) -> u64 {
    per_second.round() as u64
}

/// Returns the offsets, the size and the directory of a replica's log, and its lag in time.
pub(crate) fn log_text(row: &ReplicaRow) -> String {
    let Some(end) = row.log_end else {
        return "The replica reported no log end offset.".to_owned();
    };
    let mut parts = vec![format!("Log end offset {}", offset(end))];
    parts.extend(row.log_start.map(|start| format!("start {}", offset(start))));
    parts.extend(row.bytes.map(|size| match &row.dir {
        Some(dir) => format!("{} in {}", bytes(size), dir.display()),
        None => bytes(size),
    }));
    let mut text = sentence(&parts.join(", "));
    if let Some(per_second) = row.records_per_s {
        let verb = if row.is_leader() { "Appends" } else { "Fetches" };
        text = format!("{text} {verb} {} records/s.", count(rounded(per_second)));
    }
    if row.lag_ms.is_some_and(|ms| ms > 0) {
        text = format!("{text} Behind by {}.", lag_time(row));
    }
    text
}

/// Returns the commands that verify and repair the leader, if a replica is stuck on a corrupt batch there.
pub(crate) fn leader_repair_commands(row: &ReplicaRow) -> Option<[String; 2]> {
    let partition = &row.partition;
    let is_stuck = row.causes.iter().any(|cause| matches!(cause, LagCause::LeaderCorrupt { .. }));
    is_stuck.then(|| {
        [
            CommandLine::verify().partition(partition).to_string(),
            CommandLine::salvage().partition(partition).to_string(),
        ]
    })
}

/// Returns the state of a cluster in which ACLs may hide topics, in one line.
pub(crate) fn cluster_state_text(facts: &ClusterFacts, hidden: &HiddenTopics) -> String {
    let mut brokers = plural(facts.brokers.len() as u64, "broker", "brokers");
    let failed = facts.brokers.iter().filter(|(_, error)| error.is_some());
    if let silent @ 1.. = failed.count() as u64 {
        let silent = plural(silent, "does not answer", "do not answer");
        brokers = format!("{brokers} ({silent})");
    }
    let sums = facts.totals();
    let hidden = hidden_text(hidden);
    let has_problems = sums.out_of_sync + sums.under_min_isr + sums.without_leader + sums.only_in_sync_here > 0;
    let state = (has_problems || hidden.is_none()).then(|| totals_text(&sums));
    let truncation = truncation_summary(facts.forecasts.values());
    [Some(brokers), hidden, state, truncation].into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// Describes the topics that ACLs hide, or returns `None` if there are none.
pub(crate) fn hidden_text(hidden: &HiddenTopics) -> Option<String> {
    hidden_cause(hidden).map(|cause| format!("UNKNOWN: {cause}"))
}

fn hidden_cause(hidden: &HiddenTopics) -> Option<String> {
    let Some(first) = hidden.topics.first() else {
        return hidden.may_be_more.then(|| "ACLs may hide topics from this client".to_owned());
    };
    let at_least = if hidden.may_be_more { "at least " } else { "" };
    let others = match hidden.topics.len() - 1 {
        0 => String::new(),
        count => format!(" and {}", plural(count as u64, "other topic", "other topics")),
    };
    Some(format!(
        "ACLs hide {at_least}{} ({}{others})",
        plural(hidden.partitions, "partition", "partitions"),
        first.escape_debug()
    ))
}

/// Returns the active controller, the voters that stopped fetching, and how many more may fail.
pub(crate) fn quorum_text(quorum: &Quorum) -> String {
    let voters: Vec<i32> = quorum.voters.iter().map(|voter| voter.id).collect();
    let mut text =
        format!("Quorum: controller {} (epoch {}), voters {}.", quorum.leader, quorum.epoch, id_list(&voters));
    let (Some(current), Some(may_fail)) = (quorum.live_voters(), quorum.tolerated_failures()) else {
        return text;
    };
    let missing = voters.into_iter().filter(|id| !current.contains(id));
    match missing.collect::<Vec<_>>().as_slice() {
        [] => {}
        [id] => text = format!("{text} Voter {id} is not fetching."),
        several => text = format!("{text} Voters {} are not fetching.", id_list(several)),
    }
    match may_fail {
        0 => format!("{text} If one more fails, no controller can be elected."),
        more => format!("{text} {} may fail.", plural(more as u64, "voter", "voters")),
    }
}

/// Returns what this host's replicas will truncate in total, or `None` if they truncate nothing.
pub(crate) fn truncation_summary<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    let mut records = 0_u64;
    let mut committed = 0_u64;
    for replica in forecasts {
        records = records.saturating_add(replica.forecast.unexpired_records());
        committed = committed.saturating_add(replica.forecast.acknowledged);
    }
    let loss = match committed {
        0 => "None is known to be committed, but writes with acks=1 among them are lost.".to_owned(),
        some => format!("This is data loss: {} committed.", plural(some, "record was", "records were")),
    };
    (records > 0).then(|| format!("{} {loss}", truncation_text(records)))
}

pub(crate) fn truncation_text(records: u64) -> String {
    let records = plural(records, "record", "records");
    format!("At startup this broker will truncate {records} that its leaders lack.")
}

/// Returns the problems of the cluster's replicas as a phrase.
pub(crate) fn totals_text(sums: &ClusterTotals) -> String {
    let partitions = |number| plural(number, "partition", "partitions");
    let mut parts = Vec::new();
    if sums.without_leader > 0 {
        parts.push(format!("{} without a leader", partitions(sums.without_leader)));
    }
    if sums.out_of_sync > 0 {
        let left = sums.seconds_until_in_sync.map_or_default(|seconds| format!(" (~{} left)", duration(seconds)));
        parts.push(format!("{} not in sync{left}", plural(sums.out_of_sync, "replica", "replicas")));
    }
    if sums.under_min_isr > 0 {
        parts.push(format!("{} below min ISR", count(sums.under_min_isr)));
    }
    if sums.only_in_sync_here > 0 {
        parts.push(format!("{} in sync only on this broker", partitions(sums.only_in_sync_here)));
    }
    if parts.is_empty() {
        return format!("{}, all in sync", partitions(sums.partitions));
    }
    parts.join(", ")
}
