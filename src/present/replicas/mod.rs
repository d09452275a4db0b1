//! The text about replicas that the dashboard and the commands share: lag, rates, causes and remedies.

pub(crate) mod cluster;
pub(crate) mod report;

pub(crate) use cluster::{
    HIDDEN_TOPICS_REMEDY, hidden_text, quorum, state_text, state_with_hidden, truncation_summary,
};

pub use crate::check::cluster_facts as facts;
use crate::observe::cluster::{Cause, InSyncIn, ReplicaRow};
use crate::plan::TruncationCause;
use crate::present::replicas::facts::ReplicaForecast;
use crate::present::text::{self, bytes, count, duration, offset, plural, rate};
use crate::terms::CommandLine;

pub(crate) const UNKNOWN: &str = "unknown";

/// The kind of a line of advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Advice {
    /// The line states a fact.
    Says,
    /// The line says what to do.
    Next,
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
        InSyncIn::Now => "in ISR".to_owned(),
        InSyncIn::Seconds(seconds) => format!("~{}", duration(seconds)),
        InSyncIn::Never => "never".to_owned(),
        InSyncIn::Unknown => UNKNOWN.to_owned(),
    }
}

/// Returns a smoothed estimate in one unit, such as `~45 s` or `~3 min`, so that it does not flicker.
pub(crate) fn eta_text(eta: InSyncIn) -> String {
    match eta {
        InSyncIn::Now => "-".to_owned(),
        InSyncIn::Seconds(seconds @ ..100) => format!("~{} s", seconds.max(1)),
        InSyncIn::Seconds(seconds @ ..6_000) => format!("~{} min", (seconds + 30) / 60),
        InSyncIn::Seconds(seconds @ ..172_800) => format!("~{} h", (seconds + 1_800) / 3_600),
        InSyncIn::Seconds(seconds) => format!("~{} d", count(seconds / 86_400)),
        InSyncIn::Never => "never".to_owned(),
        InSyncIn::Unknown => UNKNOWN.to_owned(),
    }
}

/// Returns broker ids as Kafka's tools write them, or `none`.
pub(crate) fn ids(list: &[i32]) -> String {
    let ids: Vec<_> = list.iter().map(ToString::to_string).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(",") }
}

/// Returns why no cause is known for a replica outside the ISR, or `None` if it has a cause or is catching up.
pub(crate) fn missing_fact(row: &ReplicaRow) -> Option<&'static str> {
    // An unclean election is a possible consequence, not a cause.
    let has_cause = row.causes.iter().any(|cause| *cause != Cause::UncleanElection);
    if has_cause || row.is_in_sync() {
        return None;
    }
    Some(match (row.lag_records, row.in_sync_in) {
        (None, _) => "no cause yet: the replica or its leader reported no log end offset",
        (Some(0), _) => "no cause yet: the replica has all records and should join the ISR in 20 s",
        (_, InSyncIn::Unknown) => "no cause yet: measuring the rate takes a second sample",
        (_, InSyncIn::Never) => "no cause yet: detecting a stalled replica takes 20 s",
        (_, InSyncIn::Now | InSyncIn::Seconds(_)) => return None,
    })
}

/// Returns the facts about a replica and its partition that are not causes of lag.
fn partition_notes(row: &ReplicaRow) -> Vec<String> {
    let mut notes = Vec::new();
    if let ([only], true) = (row.isr.as_slice(), row.replicas.len() > 1) {
        notes.push(format!("broker {only} has the only in-sync replica"));
    }
    if let (Some(true), Some(min)) = (row.is_under_min_isr(), row.min_isr) {
        notes.push(format!("below min ISR ({} of {min})", row.isr.len()));
    }
    if row.is_eligible() {
        notes.push("eligible to become leader (ELR)".to_owned());
    }
    if let Some((dir, left)) = &row.moving {
        let left = move_left(*left, row.moved_in_s);
        notes.push(format!("moving to {}, {left}", dir.display()));
    }
    notes
}

/// Returns what is left of a move to another log dir: `1,200 records left, ~3 s`.
pub(crate) fn move_left(records: i64, seconds: Option<u64>) -> String {
    let left = count(u64::try_from(records).unwrap_or(0));
    let until = seconds.map(|seconds| format!(", ~{}", duration(seconds)));
    format!("{left} records left{}", until.unwrap_or_default())
}

/// Returns what a replica will truncate when it starts to follow its leader, or `None` if it truncates nothing.
pub(crate) fn truncation_note(forecast: &ReplicaForecast) -> Option<String> {
    let cut = &forecast.forecast;
    let records = plural(cut.records, "record", "records");
    let at = offset(cut.cut_to);
    let reason = match (cut.cause?, cut.epoch) {
        (TruncationCause::Diverged, Some(epoch)) => {
            format!("the log diverges from the leader's after epoch {epoch}")
        }
        (TruncationCause::Diverged, None) => {
            format!("the log diverges from the leader's at offset {at}")
        }
        (TruncationCause::LeaderEndsBefore, _) => format!("the leader's log ends at offset {at}"),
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

fn truncation_advice(forecast: &ReplicaForecast) -> Vec<(String, Advice)> {
    let mut lines = match truncation_note(forecast) {
        Some(text) if forecast.forecast.is_expired() => vec![(format!("At startup Kafka {text}."), Advice::Says)],
        Some(text) => vec![(format!("At startup Kafka {text}."), Advice::Says), (COPY_FIRST.to_owned(), Advice::Next)],
        None => vec![("The log does not diverge from the leader's.".to_owned(), Advice::Says)],
    };
    if forecast.is_recovered {
        let text = "Log recovery at startup may truncate a damaged tail.";
        lines.push((text.to_owned(), Advice::Says));
    }
    lines
}

const COPY_FIRST: &str = "Copy the partition's directory first if you need these records.";

/// Returns why a replica is behind, as a phrase.
pub(crate) fn cause(cause: &Cause) -> String {
    match cause {
        Cause::BrokerGone => "the broker is down, or fenced by the controller".to_owned(),
        Cause::NoAnswer { failure } => format!("the broker does not answer: {failure}"),
        Cause::DirOffline { dir: Some(dir) } => format!("log dir {} is offline", dir.display()),
        Cause::DirOffline { dir: None } => "the log dir is offline".to_owned(),
        Cause::LeaderSilent => "the leader does not answer".to_owned(),
        Cause::NoLeader => "no leader".to_owned(),
        Cause::UncleanElection => {
            "unclean election is allowed: if the last in-sync replica fails, records are lost".to_owned()
        }
        Cause::Throttled { rate: per_second } => {
            format!("a replication throttle of {} is set", rate(*per_second))
        }
        Cause::SlowerThanLeader { takes, appends } => format!(
            "the follower fetches {} records/s and the leader appends {}",
            count(rounded(*takes)),
            count(rounded(*appends))
        ),
        Cause::StandsStill { seconds } => {
            format!("the follower has fetched nothing for {}", duration(*seconds))
        }
        Cause::LeaderCorrupt { leader, offset: at } => format!(
            "the follower is stuck, because its leader, broker {leader}, has a corrupt batch at offset {}",
            offset(*at)
        ),
        Cause::AheadOfLeader { records } => {
            format!("the follower is {} ahead of its leader and will truncate", plural(*records, "record", "records"))
        }
        Cause::NotTakenIn { seconds } => {
            format!("the follower has had all records for {} but is not in the ISR", duration(*seconds))
        }
        Cause::Refused { error } => format!("the broker answers with {error}"),
    }
}

/// Returns the remedy for a cause.
pub(crate) fn remedy(cause: &Cause) -> &'static str {
    match cause {
        Cause::BrokerGone => "Run krescue status on the broker's host.",
        Cause::NoAnswer { .. } => {
            "Check whether the broker is stopped, in a long garbage collection or waiting for its disk."
        }
        Cause::DirOffline { .. } => {
            "Run krescue status on the broker's host. The dir stays offline until the broker restarts."
        }
        Cause::LeaderSilent => "Check the leader. Followers wait until it answers or is replaced.",
        Cause::NoLeader => {
            "Start a broker of the last ISR or of the ELR, after krescue preflight. If none can return, krescue elect elects the best running replica."
        }
        Cause::UncleanElection => {
            "To prevent it, run krescue retention TOPIC --set unclean.leader.election.enable=false"
        }
        Cause::Throttled { .. } => {
            "If no reassignment is running, remove the throttle with kafka-reassign-partitions.sh --verify or kafka-configs.sh --alter --delete-config."
        }
        Cause::SlowerThanLeader { .. } => "Limit the producers with client quotas, or raise num.replica.fetchers.",
        Cause::StandsStill { .. } => {
            "Search server.log for \"marked as failed\" or RecordTooLargeException. A restart or a new leader restarts the fetcher."
        }
        Cause::LeaderCorrupt { .. } => {
            "Verify the partition on the leader's host, then salvage it there. Do not restart or wipe the follower: it would stop at the same batch."
        }
        Cause::AheadOfLeader { .. } => COPY_FIRST,
        Cause::NotTakenIn { .. } => {
            "Check whether the broker is fenced. After a log dir change, run kafka-leader-election.sh --election-type preferred."
        }
        Cause::Refused { .. } => "Such errors are often temporary. If it stays, read server.log.",
    }
}

/// Returns the remedy on the host of the affected broker, if it differs.
pub(crate) fn remedy_here(cause: &Cause) -> Option<&'static str> {
    match cause {
        Cause::BrokerGone => Some("This is this host's broker. Run krescue preflight before you start it."),
        Cause::DirOffline { .. } => {
            Some("Run krescue status on this host. The dir stays offline until the broker restarts.")
        }
        _ => None,
    }
}

/// Returns the remedy for a cause of `row`. A sole replica has no other broker to turn to.
pub(crate) fn remedy_of(row: &ReplicaRow, cause: &Cause) -> &'static str {
    match cause {
        Cause::NoLeader if row.replicas.len() == 1 => {
            "This is the only replica, so keep its files. The partition is offline until its broker serves it again."
        }
        _ => remedy(cause),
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
    let mut text = text::sentence(&parts.join(", "));
    if let Some(per_second) = row.records_per_s {
        let verb = if row.is_leader() { "Appends" } else { "Fetches" };
        text = format!("{text} {verb} {} records/s.", count(rounded(per_second)));
    }
    if row.lag_ms.is_some_and(|ms| ms > 0) {
        text = format!("{text} Behind by {}.", lag_time(row));
    }
    text
}

/// Returns the state of a replica's partition, its truncation, and each cause of its lag with the remedy.
pub(crate) fn advice(row: &ReplicaRow, forecast: Option<&ReplicaForecast>) -> Vec<(String, Advice)> {
    let fact = |phrase: &str| (text::sentence(phrase), Advice::Says);
    let notes = partition_notes(row).into_iter().map(|note| fact(&note));
    let truncation = forecast.map_or_default(truncation_advice);
    let causes = row.causes.iter();
    let causes =
        causes.flat_map(|row_cause| [fact(&cause(row_cause)), (remedy_of(row, row_cause).to_owned(), Advice::Next)]);
    let commands = leader_repair(row).into_iter().flatten();
    let commands = commands.map(|command| (command, Advice::Next));
    let all = notes.chain(truncation).chain(causes).chain(commands);
    all.chain(missing_fact(row).map(fact)).collect()
}

/// Returns the commands that verify and repair the leader, if a replica is stuck on a corrupt batch there.
pub(crate) fn leader_repair(row: &ReplicaRow) -> Option<[String; 2]> {
    let mut causes = row.causes.iter();
    causes.any(|cause| matches!(cause, Cause::LeaderCorrupt { .. })).then(|| {
        let partition = &row.partition;
        [
            CommandLine::verify().partition(partition).to_string(),
            CommandLine::salvage().partition(partition).to_string(),
        ]
    })
}
