//! `prescan`: scans a running broker's segments ahead of time, so that a recovery after a crash has less to read.
//!
//! It runs as a service that follows one broker through its restarts. In each interval it makes a *pass*, which scans
//! the new bytes and saves the results in the state dir. Between passes it checks the transaction indexes, and the
//! batches that an earlier recovery has skipped.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use super::offline::location_options;
use super::startup::probe::starting_process;
use super::verify::{check_segments, unchecked_segments};
use super::{Context, ErrorCode, OpError, clock};
use crate::disk::{ReadRateLimiter, RealStorage, VolumeSync, release_free_memory, sleep_unless_stopped};
use crate::engine::{PassDir, PassFailure, PlanSpec, Prescanner, Reading, TopicConfigs, TxnIndexCheck, start_plan};
use crate::format::argument::parse_partition;
use crate::host::disk_errors::has_disk_errors;
use crate::host::{BrokerCandidate, Host, HostAccess, broker_state_of, cluster_topic_settings, find_candidates};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::Problem;
use crate::present::prescan::{PassProblem, PassReport};
use crate::terms::{CommandLine, KafkaVersion, shell};

/// The settings are read again after this many passes. That can cost more than a pass.
const PASSES_PER_REFRESH: u64 = 10;
/// The checks of the transaction indexes and of skipped batches each take about one interval divided by this.
const CHECK_TIME_DIVISOR: u64 = 4;

/// What the service remembers of its broker, also while that is stopped.
struct FollowedBroker {
    candidate: BrokerCandidate,
    configs: TopicConfigs,
    /// The topics that were on disk when `configs` was read.
    topics: BTreeSet<String>,
}

impl FollowedBroker {
    fn new(context: &Context, candidate: BrokerCandidate) -> Result<Self, OpError> {
        let host = Host::open(context, candidate, HostAccess::FILES)?;
        Ok(Self { configs: host.topics().config_lookup(), candidate: host.candidate, topics: BTreeSet::new() })
    }

    fn log_dirs(&self) -> &[PathBuf] {
        &self.candidate.broker.log_dirs.value
    }

    /// Takes the configuration with which the broker runs now. A stopped broker keeps the old one, because only the
    /// command line of its process shows the `--override` settings.
    fn reload_configuration(&mut self, context: &Context) -> Option<()> {
        let previous = &self.candidate.broker;
        let candidate = find_candidates(context).ok()?.candidates.into_iter().find(|candidate| {
            let dirs = &candidate.broker.log_dirs.value;
            let is_same = dirs.iter().any(|dir| previous.log_dirs.value.contains(dir))
                || (previous.path.is_some() && candidate.broker.path == previous.path);
            is_same && broker_state_of(candidate, dirs).is_running()
        })?;
        let has_same_dirs = candidate.broker.log_dirs.value == self.log_dirs();
        self.candidate = if has_same_dirs { candidate } else { Self::new(context, candidate).ok()?.candidate };
        Some(())
    }

    /// Lists the log dirs. Reads the topic settings if `refresh` is set or a topic is new.
    fn list_dirs(&mut self, context: &Context, refresh: bool) -> Vec<PassDir> {
        if refresh {
            self.reload_configuration(context);
        }
        let dirs: Vec<_> = self.log_dirs().iter().map(|dir| PassDir::list(dir)).collect();
        let topics = || dirs.iter().flat_map(PassDir::topics);
        if refresh || topics().any(|topic| !self.topics.contains(topic)) {
            // Keep the known settings if no source of topic settings was read. A saved scan is valid only for the index
            // settings that it was made with, so falling back to the defaults could restart it.
            if let Ok(settings) = cluster_topic_settings(&context.settings, &self.candidate, self.log_dirs())
                && (settings.image.is_some() || settings.file.is_some())
            {
                self.configs = settings.config_lookup();
            }
            self.topics = topics().map(str::to_owned).collect();
        }
        dirs
    }

    /// Checks about `bytes` of the flushed segments whose transaction indexes no earlier check has reached.
    fn check_txn_indexes(&self, state_dir: &Path, bytes: u64, rate_limit: &ReadRateLimiter) -> Option<TxnIndexCheck> {
        // While the broker is stopped, a recovery may be using the disk and changing the indexes.
        if !broker_state_of(&self.candidate, self.log_dirs()).is_running() {
            return None;
        }
        let listing = list_segments(self.log_dirs())?;
        Some(TxnIndexCheck::check_next_segments(&RealStorage, &listing, state_dir, bytes, rate_limit))
    }

    /// Checks about `bytes` of the batches that krescue's last recovery left unread, once the broker has finished its
    /// startup. Returns the damaged partitions.
    fn check_skipped(&self, context: &Context, bytes: u64, stop: &AtomicBool) -> Option<Vec<PathBuf>> {
        let mut planned_bytes = 0;
        let mut segments = Vec::new();
        for segment in unchecked_segments(context, self.log_dirs()) {
            if planned_bytes <= bytes {
                planned_bytes += segment.bytes;
                segments.push(segment);
            }
        }
        if segments.is_empty() {
            return None;
        }
        let mut candidate = self.candidate.clone();
        candidate.pid = broker_state_of(&candidate, self.log_dirs()).pid();
        let host = Host::open(context, candidate, HostAccess::ALL_FILES).ok()?.uncached();
        if !host.broker_state.is_running() || starting_process(&host).is_ok() {
            return None;
        }
        let mut damaged = Vec::new();
        for dir in check_segments(&host, &segments, stop)?.log_dirs {
            let logs = dir.partitions.iter().filter(|log| log.findings.iter().any(|finding| finding.damage.is_some()));
            damaged.extend(logs.map(|log| dir.path.join(&log.dir_name)));
        }
        Some(damaged)
    }
}

/// Lists the files of all partitions, for a check of their transaction indexes. It reads no batch.
pub(super) fn list_segments(log_dirs: &[PathBuf]) -> Option<RecoveryPlan> {
    let mut spec = PlanSpec::new(log_dirs.to_vec(), KafkaVersion::NEWEST_KNOWN, clock::now());
    spec.reading = Reading::Structure;
    Some(start_plan(spec).ok()?.join().ok()?.plan)
}

/// Makes a pass at once and then in each `interval`, until `stop` is set. No failure of a pass ends it.
pub(crate) fn run_prescan(
    context: &Context,
    candidate: BrokerCandidate,
    interval: Duration,
    stop: &Arc<AtomicBool>,
    on_pass: &mut dyn FnMut(PassReport),
) -> Result<(), OpError> {
    check_can_prescan(context)?;
    let mut broker = FollowedBroker::new(context, candidate)?;
    let state_dir = &context.state_dir()?.value;
    let rate = context.settings.live_read_rate.value;
    let rate_limit = || ReadRateLimiter::with_rate(Some(rate)).with_stop_flag(Arc::clone(stop));
    let mut scanner = Prescanner::new(state_dir, broker.log_dirs(), rate_limit(), has_disk_errors)
        .map_err(|error| state_dir_error(state_dir, &error))?;
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let check_bytes = rate.saturating_mul(interval.as_secs()) / CHECK_TIME_DIVISOR;
    let mut index_check: Option<TxnIndexCheck> = None;
    let mut damaged: Vec<PathBuf> = Vec::new();
    for pass_number in 1_u64.. {
        let started = Instant::now();
        let is_refresh_due = pass_number.is_multiple_of(PASSES_PER_REFRESH);
        let dirs = broker.list_dirs(context, is_refresh_due);
        let Some(mut outcome) = scanner.run_pass(dirs, &broker.configs) else {
            break;
        };
        for partition in damaged {
            let failure =
                (partition.parent().unwrap_or(&partition).to_owned(), PassFailure::CorruptPartition(partition));
            if !outcome.failures.contains(&failure) {
                outcome.failures.push(failure);
            }
        }
        let failures = outcome.failures.iter().map(|(dir, failure)| failure_problem(context, dir, failure, state_dir));
        let wrong_indexes =
            index_check.iter().flat_map(|check| &check.problems).filter_map(|problem| index_problem(context, problem));
        on_pass(PassReport {
            time: clock::now().rfc3339(),
            partitions: outcome.partitions,
            scanned_bytes: outcome.scanned_bytes,
            unscanned_bytes: outcome.unscanned_bytes,
            duration_ms: millis(started.elapsed()),
            sync_ms: millis(outcome.sync_time),
            problems: failures.chain(wrong_indexes).collect(),
        });
        if is_refresh_due || index_check.as_ref().is_none_or(|check| check.unread_segments > 0) {
            index_check = broker.check_txn_indexes(state_dir, check_bytes, &rate_limit());
        }
        damaged = broker.check_skipped(context, check_bytes, stop).unwrap_or_default();
        release_free_memory();
        // A pass that outlasts the interval means a busy disk, which must not be synced without a pause.
        let pause = interval.saturating_sub(started.elapsed()).max(interval / 2);
        if sleep_unless_stopped(pause, stop) {
            break;
        }
    }
    Ok(())
}

fn check_can_prescan(context: &Context) -> Result<(), OpError> {
    if let Some(why) = context.read_only_reason() {
        return Err(OpError::refused(format!("prescan writes to the state dir, but {why}")).code(ErrorCode::ReadOnly));
    }
    VolumeSync::outdated_kernel().map_or(Ok(()), |release| {
        Err(OpError::refused(format!(
            "prescan needs Linux 5.8 or later to notice failed writes, and this host runs {release}"
        ))
        .hint("A smaller segment.bytes also shortens Kafka's recovery."))
    })
}

fn state_dir_error(state_dir: &Path, error: &io::Error) -> OpError {
    let dir = state_dir.display();
    let refusal = if error.kind() == io::ErrorKind::WouldBlock {
        OpError::refused(format!("another prescan is using the state dir {dir}"))
            .hint("One is enough for a broker. Give each broker its own --state-dir DIR.")
    } else {
        OpError::refused(format!("cannot save scans in the state dir {dir}"))
            .because(error)
            .hint("Choose another with --state-dir DIR, on a volume that survives a reboot.")
    };
    refusal.code(ErrorCode::StateDirUnusable)
}

fn index_problem(context: &Context, wrong: &Problem) -> Option<PassProblem> {
    let name = wrong.partition.as_ref()?;
    let file = wrong.finding.file.as_ref()?;
    let text = format!(
        "The transaction index {name}/{file} is missing or wrong, so read_committed consumers can get aborted records. \
         Stop the broker, and follow the steps of: {}",
        CommandLine::preflight().with(&location_options(context))
    );
    Some(PassProblem { dir: wrong.dir.as_ref()?.display().to_string(), reason: "transaction_index", text })
}

fn failure_problem(context: &Context, log_dir: &Path, failure: &PassFailure, state_dir: &Path) -> PassProblem {
    let dir = log_dir.display().to_string();
    let state = state_dir.display();
    let (reason, text) = match failure {
        PassFailure::Unreadable(cause) => ("unreadable", format!("The log dir {dir} was not fully scanned: {cause}.")),
        PassFailure::UnsupportedFileSystem => (
            "unsupported",
            format!("The log dir {dir} is skipped: its file system cannot prove that a file is unchanged."),
        ),
        PassFailure::DiskFailed(cause) => (
            "disk_error",
            format!(
                "The disk of {dir} had an error: {cause}. Its saved scan is deleted, and it is skipped until the host \
             restarts. Check the disk, then run: {}",
                CommandLine::verify()
            ),
        ),
        PassFailure::CorruptPartition(path) => {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let only = CommandLine::verify().each(parse_partition(&name), |line, partition| line.partition(&partition));
            let command = only.with(&location_options(context));
            let text = format!("The partition {name} has a corrupt batch, and its scan stops there. Next: {command}");
            ("corrupt_batch", text)
        }
        PassFailure::StateUntrusted(folder) => (
            "state_untrusted",
            format!(
                "A recovery would ignore the saved scan of {dir}, because another user can write to its folder. \
                 Check the folder's owner, and run: chmod 700 {}",
                shell::quote(folder)
            ),
        ),
        PassFailure::StateFull => (
            "state_full",
            format!(
                "A part of the scan of {dir} was not saved: the saved scans in {state} have reached their size limit. \
             Free space or inodes on that volume, or lower segment.bytes."
            ),
        ),
        PassFailure::StateUnwritable(cause) => {
            ("state_unwritable", format!("The scan of {dir} cannot be saved in {state}: {cause}."))
        }
    };
    PassProblem { dir, reason, text }
}
