//! Diagnoses a running broker from its recent server log, its metadata log and the cluster, for the health check.
//!
//! Each function in `RULES` looks for one kind of fault, and reports it only if it still exists. A `Diagnosis` has the
//! reason, the harm and the operator's next step. A logged error gets its step from its *signature*, the entry in
//! `assets/signatures.toml` that matches it.

mod cleaner;
mod environment;
pub(crate) mod followers;
pub(crate) mod outage;
mod past_actions;
mod served;
mod writes;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::check::health::diagnosis::{Diagnosis, DiagnosisRun, Harm};
use crate::disk::unless_hung;
use crate::format::file_name::PartitionFile;
use crate::host::Host;
use crate::host::last_run::modified_at;
use crate::metadata::{MetadataImage, PartitionImage};
use crate::observe::container_engine::refresh_output_copy;
use crate::observe::server_log::{ErrorCauseKind, LogLevel, LoggedError, Symptoms};
use crate::observe::server_log_of;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::deleted::diagnose_deleted;
use crate::ops::startup::probe::process_start;
use crate::ops::verify::diagnose_unchecked;
use crate::ops::{Context, DataOrigin, clock};
use crate::plan::preflight::{CheckSource, CheckSources, SourceState};
use crate::present::startup::remedy::remedy;
use crate::present::text::{sentence, with_period};
use crate::terms::{CommandLine, Order, Timestamp, rights};

pub(crate) use self::environment::{container_failures, left_behind_warning};
pub(crate) use self::followers::{cause_in_sample, flapping_before_stop};
pub(crate) use self::outage::FROZEN;
pub(crate) use self::past_actions::unattended_losses;
pub(crate) use self::writes::refusals_while_stopped;

/// How long one rule may wait for the cluster.
const ASK_TIMEOUT: Duration = Duration::from_secs(10);

type Rule = fn(&RunningFacts<'_>) -> Vec<Diagnosis>;

/// The order matters: of two diagnoses with the same harm, the earlier one decides the health check's verdict.
const RULES: &[Rule] = &[
    |facts| Vec::from_iter(environment::records_left_behind(facts)),
    |facts| Vec::from_iter(outage::diagnose_leaderless(facts)),
    |facts| Vec::from_iter(environment::diagnose_open_files(facts)),
    |facts| Vec::from_iter(container_failures(facts.host)),
    |facts| Vec::from_iter(writes::diagnose_old_indexes(facts)),
    diagnose_replication,
    |facts| Vec::from_iter(cleaner::diagnose(facts)),
    |facts| Vec::from_iter(environment::diagnose_edited_config(facts)),
    diagnose_coordinator_state,
    diagnose_tls_on_plaintext,
    past_actions::diagnose_temporary_changes,
];

/// A client that has sent no TLS to a plaintext listener for this many ms has given up or was corrected.
const MAX_TLS_SILENCE_MS: i64 = 300_000;
/// The number of different errors that are reported from one log.
const MAX_ERRORS: usize = 3;

/// What the rules know about a running broker.
pub(crate) struct RunningFacts<'a> {
    context: &'a Context,
    host: &'a Host,
    pid: Option<u32>,
    started_at: Option<Timestamp>,
    now: Timestamp,
    log: Symptoms,
    log_state: SourceState,
    log_file: Option<PathBuf>,
    dirs: served::PartitionDirs,
    /// In ZooKeeper mode this is `None`, unless the command has read ZooKeeper.
    image: Option<Arc<MetadataImage>>,
}

impl<'a> RunningFacts<'a> {
    fn read(context: &'a Context, host: &'a Host) -> Self {
        let pid = host.broker_state.pid();
        let log_file = pid.and_then(|pid| server_log_of(Path::new("/proc"), pid).ok()?);
        let log_file = log_file.or_else(|| host.launch.server_logs.iter().find(|path| path.is_file()).cloned());
        let log_file = log_file.inspect(|file| refresh_output_copy(file));
        let (log, log_state) = read_log(host, log_file.as_deref());
        Self {
            context,
            host,
            pid,
            started_at: process_start(host),
            now: clock::now(),
            log,
            log_state,
            log_file,
            dirs: served::PartitionDirs::list(host),
            image: host.topics_with_log().image.clone(),
        }
    }

    /// Asks the cluster. Returns `None` if it does not answer in time.
    fn ask_cluster<T>(&self, question: impl AsyncFnOnce(&BlockingClient) -> Option<T>) -> Option<T> {
        let live = BlockingClient::of_host(self.host).ok()?;
        live.block_on(async { tokio::time::timeout(ASK_TIMEOUT, question(&live)).await.ok()? })
    }

    /// Returns the topic, the number and the state of each partition with a replica on this broker.
    fn own_partitions(&self) -> impl Iterator<Item = (&str, i32, &PartitionImage)> {
        let node = self.host.node_id();
        let all = self.image.iter().flat_map(|image| image.partitions());
        all.filter(move |(_, _, state)| node.is_some_and(|id| state.replicas.contains(&id)))
    }

    /// Checks whether the metadata shows that the cluster does not use `broker`.
    fn is_down(&self, broker: i32) -> bool {
        self.image.as_ref().is_some_and(|image| image.broker(broker).is_none_or(|broker| broker.fenced))
    }
}

/// Reads the end of the server log `file`, or else of the unit's journal.
fn read_log(host: &Host, file: Option<&Path>) -> (Symptoms, SourceState) {
    let of_journal = || Symptoms::of_journal(host.candidate.unit.as_ref()?);
    let Some(file) = file else {
        return match of_journal() {
            Some(log) => (log, SourceState::Read),
            None if host.context().data_origin == DataOrigin::Demo => (Symptoms::default(), SourceState::Read),
            None => (Symptoms::default(), SourceState::OutOfReach),
        };
    };
    match Symptoms::read(file) {
        Ok(log) => (log, SourceState::Read),
        Err(error) => {
            let text =
                format!("Kafka's errors were not checked, because krescue cannot read {}: {error}.", file.display());
            // The journal can show a fault, but it need not have all of Kafka's lines.
            (of_journal().unwrap_or_default(), SourceState::missing(text, rights::access_advice()))
        }
    }
}

/// Returns when the active segment of a partition dir was last written.
fn last_write(dir: &Path) -> Option<Timestamp> {
    unless_hung(dir, |dir: &Path| {
        let names = std::fs::read_dir(dir).ok()?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        modified_at(&dir.join(names.filter(|name| PartitionFile::parse(name).is_log()).max()?))
    })?
}

/// Returns what is wrong with a broker that serves clients.
pub(crate) fn diagnose(context: &Context, host: &Host) -> DiagnosisRun {
    let facts = RunningFacts::read(context, host);
    let mut found = diagnose_deleted(context, host, facts.image.as_deref());
    let mut sources = CheckSources::default();
    if let Some(frozen) = outage::diagnose_frozen(&facts).or_else(|| outage::diagnose_hung(&facts)) {
        // No other rule runs, because a frozen or hung broker has outdated logs and answers no request.
        found.push(frozen);
    } else if let Some(lost_quorum) = outage::diagnose_quorum(host) {
        // Without a controller, a dead broker stays leader and in sync, which would mislead the rules about replicas.
        found.extend(environment::diagnose_open_files(&facts));
        found.push(lost_quorum);
    } else {
        let served = served::check_consumers(&facts);
        found.extend(RULES.iter().flat_map(|rule| rule(&facts)).chain(served.diagnoses));
        sources = sources.with(CheckSource::Consumers, served.state);
    }
    found.extend(unattended_losses(host));
    found.extend(diagnose_unchecked(host));
    found.order_by_key(|diagnosis| diagnosis.harm);
    let sources = sources
        .with(CheckSource::Metadata, host.metadata_log_state())
        .with(CheckSource::Controllers, outage::quorum_state_file(host))
        .with(CheckSource::ServerLog, facts.log_state)
        .with(CheckSource::KernelLog, host.kernel_log_state());
    DiagnosisRun { diagnoses: found, sources }
}

/// Returns what a log shows by itself, worst first. It is unknown whether these causes still exist.
pub(crate) fn diagnose_log(context: &Context, log: &Symptoms) -> Vec<Diagnosis> {
    let mut found = errors_in_log(log);
    found.extend(writes::in_log(context, log));
    found.extend(followers::in_log(log));
    found.order_by_key(|diagnosis| diagnosis.harm);
    found
}

/// Returns the refused writes and the reasons why replicas are out of sync. A symptom, such as a follower that is
/// behind, is reported only if no cause was found, such as a failing connection or a throttle.
fn diagnose_replication(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    let mut causes = followers::cannot_connect(facts);
    if causes.is_empty() {
        causes.extend(followers::throttle_holding_back(facts));
    }
    if causes.is_empty() {
        causes.extend(followers::diagnose_stalled(facts));
    }
    causes.extend(followers::diagnose_flapping(facts));
    if causes.is_empty() {
        causes = followers::diagnose_behind(facts);
    }
    let refused = writes::diagnose_refused(facts, &causes);
    refused.into_iter().chain(causes.into_iter().map(|cause| cause.diagnosis)).collect()
}

/// Why one follower is not in sync.
struct FollowerCause {
    follower: Option<i32>,
    diagnosis: Diagnosis,
}

fn diagnose_tls_on_plaintext(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    let error = facts.log.newest_error(ErrorCauseKind::TlsOnPlaintext);
    let ongoing = error.filter(|error| error.times.is_ongoing(facts.now, MAX_TLS_SILENCE_MS));
    ongoing.and_then(known_error).into_iter().collect()
}

/// Reports a coordinator that serves with a part of its state. Kafka logs that once, and does not load it again.
fn diagnose_coordinator_state(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    Vec::from_iter(facts.log.newest_error(ErrorCauseKind::CoordinatorState).and_then(known_error))
}

/// Returns the known errors, newest first. Without any, it quotes the newest unknown one.
fn errors_in_log(log: &Symptoms) -> Vec<Diagnosis> {
    let mut found: Vec<_> = log.errors.iter().rev().filter_map(known_error).collect();
    found.dedup_by(|a, b| a.step() == b.step());
    found.truncate(MAX_ERRORS);
    if found.is_empty() {
        let unknown = log.errors.iter().rfind(|error| error.level > LogLevel::Warn);
        let step = format!("krescue does not know this error. On the broker's host, run: {}", CommandLine::status());
        found.extend(unknown.map(|error| quoted_error(error, Harm::Note, &step)));
    }
    found
}

fn known_error(error: &LoggedError) -> Option<Diagnosis> {
    let harm = if error.level > LogLevel::Warn { Harm::Outage } else { Harm::Note };
    Some(quoted_error(error, harm, &sentence(remedy(&error.text)?)))
}

fn quoted_error(error: &LoggedError, harm: Harm, step: &str) -> Diagnosis {
    let count = error.times.count();
    let times = if count == 1 { String::new() } else { format!(" {count} times") };
    Diagnosis::new("logged_error", harm, with_period(&format!("Kafka logged{times}: {}", error.text)), step)
}
