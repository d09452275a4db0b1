//! Builds a `Diagnosis` for each cause that keeps replicas out of sync or makes a partition refuse writes. It has a
//! reason, and the step that the operator takes. `with_dashboard_step` adds a key, if any, and a shorter step.

use crate::check::health::controller::QuorumFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::check::health::facts::OutOfSyncReplica;
use crate::format::quantity::short_list;
use crate::observe::server_log::{ConnectFailure, FailedFetches};
use crate::present::text::{capitalized, duration, plural, rate, sentence, with_period};
use crate::terms::{CommandLine, Recurrence, TopicPartition, shell};

const MAX_NAMES: usize = 3;

pub(crate) fn quorum_lost(facts: &QuorumFacts) -> Diagnosis {
    let (why, short_step) = match facts.unreachable.as_slice() {
        // A frozen controller still accepts connections.
        _ if !facts.lacks_majority() => {
            (String::new(), format!("run {} on each controller's host.", CommandLine::status()))
        }
        down => (
            format!(
                " {} of {} cannot be reached.",
                down.len(),
                plural(facts.controllers as u64, "controller", "controllers")
            ),
            format!("bring back the controllers at {}.", short_list(down, MAX_NAMES)),
        ),
    };
    let reason = format!(
        "This node has no controller quorum.{why} Its leaders and ISRs are {} old, and cannot change.",
        duration(facts.silent_seconds)
    );
    let step = format!(
        "{} Run {} on a stopped one before you start it. Keep this node running.",
        capitalized(&short_step),
        CommandLine::preflight()
    );
    Diagnosis::new(Diagnosis::QUORUM_LOST, Harm::Outage, reason, step).with_dashboard_step(None, short_step)
}

/// Describes replicas here that fetch nothing. `replicas_command` samples the cluster.
pub(crate) fn follower_stalled(stalled: &[OutOfSyncReplica], replicas_command: &str) -> Option<Diagnosis> {
    let names = short_list(stalled.iter().map(|replica| &replica.partition).collect::<Vec<_>>(), MAX_NAMES);
    let Some(error) = &stalled.first()?.failure else {
        let idle = duration(stalled.iter().map(|replica| replica.idle_seconds).min()?);
        let reason = format!("This broker does not catch up: it has fetched nothing of {names} for {idle}.");
        let step =
            format!("Search server.log for errors of the ReplicaFetcher, and check the leader: {replicas_command}");
        let diagnosis = Diagnosis::new(Diagnosis::FOLLOWER_STALLED, Harm::Risk, reason, step);
        return Some(diagnosis.with_dashboard_step(None, "search server.log for errors of the ReplicaFetcher."));
    };
    let reason = format!("Kafka has marked {names} as failed here, and fetches no more. Cause: {}", with_period(error));
    let step = format!(
        "Remove the cause, then restart this broker when preflight --stop allows it. Run {} before the start.",
        CommandLine::preflight()
    );
    Some(
        Diagnosis::new(Diagnosis::FOLLOWER_FAILED, Harm::Risk, reason, step)
            .with_dashboard_step(None, "remove the cause, then restart this broker if preflight --stop allows it."),
    )
}

pub(crate) fn flapping(follower: i32, stalls: &Recurrence) -> Diagnosis {
    let span = match stalls.seconds() {
        0 => String::new(),
        seconds => format!(" in {}", duration(seconds)),
    };
    let reason = format!("Broker {follower} keeps leaving the ISR: {} times{span}.", stalls.count());
    let step = format!(
        "Find what stalls broker {follower}: pauses in its GC log, a busy disk (iostat -x 1), or its network. Stop no \
         other broker until then. If the stalls cannot be avoided, raise replica.lag.time.max.ms and \
         broker.session.timeout.ms above their length."
    );
    Diagnosis::new("isr_flapping", Harm::Risk, reason, step)
        .with_dashboard_step(None, format!("check broker {follower} for GC pauses, a busy disk or a bad network."))
}

/// Describes a follower that left the ISR `seconds` ago. That is `None` if the only evidence is the server log, in
/// which Kafka 4.4 does not show a follower's return.
pub(crate) fn follower_behind(follower: i32, seconds: Option<u64>) -> Diagnosis {
    let reason = match seconds.map(duration) {
        Some(ago) => format!("Broker {follower} left the ISR {ago} ago and has not returned."),
        None => format!("Broker {follower} fell behind and left the ISR."),
    };
    let step = format!("run {} on the host of broker {follower}.", CommandLine::status());
    Diagnosis::new(Diagnosis::FOLLOWER_BEHIND, Harm::Risk, reason, capitalized(&step)).with_dashboard_step(None, step)
}

pub(crate) fn cannot_connect(leader: i32, fetches: &FailedFetches) -> Diagnosis {
    let address = fetches.address.as_deref().unwrap_or("its address");
    let or_listener = format!(", or correct advertised.listeners of broker {leader}");
    let (why, short_step, ending) = match fetches.failure {
        ConnectFailure::HostName => {
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
            (format!("The name {host} does not resolve"), format!("make {host} resolve on this host"), or_listener)
        }
        ConnectFailure::Network => (
            format!("The connection to {address} fails"),
            format!("check the firewall and the route to {address}"),
            or_listener,
        ),
        ConnectFailure::Authentication => (
            format!("The TLS handshake or the login at {address} fails"),
            "correct the certificates or credentials of the inter-broker listener".to_owned(),
            " on both brokers".to_owned(),
        ),
    };
    let reason = format!("This broker cannot fetch from broker {leader}. {why}.");
    let step = sentence(&format!("{short_step}{ending}"));
    Diagnosis::new("leader_unreachable", Harm::Risk, reason, step).with_dashboard_step(None, format!("{short_step}."))
}

/// What keeps the ISR of a partition too small.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Shortfall {
    Down(i32),
    Behind(i32),
    TooFewReplicas(usize),
    Unknown,
}

/// Describes the writes that fail because an index of these `partitions` has entries beyond the log end.
pub(crate) fn appends_fail(partitions: &[&TopicPartition], preflight: &CommandLine) -> Diagnosis {
    let reason = format!(
        "Kafka cannot append to {}. An index still has entries for records that the log has lost.",
        short_list(partitions, MAX_NAMES)
    );
    let step = format!(
        "See what a stop costs with preflight --stop, and stop the broker. Then follow the steps of `{preflight}`."
    );
    Diagnosis::new(Diagnosis::WRITES_REFUSED, Harm::Outage, reason, step)
        .with_dashboard_step(None, "stop the broker, then follow the steps that appear here.")
}

/// Describes an ISR that is too small. `lower_command` lowers `min.insync.replicas` of the first topic.
pub(crate) fn writes_refused(
    partitions: &[&TopicPartition],
    min_isr: usize,
    shortfall: Shortfall,
    lower_command: &str,
) -> Diagnosis {
    let (why, short_step) = match shortfall {
        Shortfall::Down(id) => (
            format!(", and broker {id} is down"),
            format!("run {} on broker {id}, then start that broker.", CommandLine::preflight()),
        ),
        Shortfall::Behind(id) => (
            format!(", and broker {id} is behind"),
            format!("run {} on the host of broker {id}.", CommandLine::status()),
        ),
        Shortfall::TooFewReplicas(count) => (
            format!(", but the replication factor is {count}"),
            "add replicas, or lower min.insync.replicas.".to_owned(),
        ),
        Shortfall::Unknown => {
            (String::new(), format!("bring back the replicas that `{}` lists.", CommandLine::replicas()))
        }
    };
    let reason = format!(
        "Writes are refused: min.insync.replicas is {min_isr}{why}. This affects {}.",
        short_list(partitions, MAX_NAMES)
    );
    let step = format!("{} To accept writes now, with fewer copies: {lower_command}", capitalized(&short_step));
    Diagnosis::new(Diagnosis::WRITES_REFUSED, Harm::Outage, reason, step).with_dashboard_step(None, short_step)
}

/// Describes a throttle of `limit` bytes a second. The follower needs `seconds` even if producers write nothing more.
pub(crate) fn throttled(follower: i32, limit: u64, seconds: u64, remove_command: &str) -> Diagnosis {
    let reason = format!(
        "A replication throttle of {} holds broker {follower} back. It needs at least {} to catch up.",
        rate(limit),
        duration(seconds)
    );
    let step = format!("Remove the throttle, unless a reassignment needs it: {remove_command}");
    // Pane 7 is the dashboard's log, which has the whole step.
    Diagnosis::new("throttled", Harm::Risk, reason, step)
        .with_dashboard_step(Some('7'), "remove the throttle. Press 7 for details.")
}

pub(crate) fn perhaps_throttled(replicas: u64, connect_command: &str) -> Diagnosis {
    let replicas = plural(replicas, "replica that is", "replicas that are");
    let reason = format!(
        "A replication throttle applies to {replicas} not in sync. krescue cannot reach the cluster to measure its effect."
    );
    Diagnosis::new("throttled", Harm::Note, reason, format!("See how to connect: {connect_command}"))
}

/// Returns the command that makes one `change` to the settings of each topic. `connection` has the tool's options.
pub(crate) fn alter_topics_command(connection: &str, topics: &[&str], change: &str) -> String {
    let command = |topic: &str| format!("kafka-configs.sh {connection} --alter --topic={topic} {change}");
    match topics {
        [topic] => command(&shell::quote(topic)),
        _ => format!("`for topic in {}; do {}; done`", shell::join(topics), command("\"$topic\"")),
    }
}
