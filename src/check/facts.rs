//! What a check has read about a broker. `ops::check` gathers it, and `judge` turns it into a verdict. A *cut* is a
//! truncation of a partition. The *scan* simulates Kafka's log recovery, and a *listing* is a scan that reads no batch.
//!
//! A fact that was not read keeps its default, and raises no alarm. It cannot lead to SAFE TO START either, because
//! `CheckSources` then lists its source as missing.
//!
//! The same holds for files that krescue's user may not read. The broker usually runs as another user, so such an error
//! says nothing about Kafka's startup: the result is unknown, not fatal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;

use super::health::WriteRefusals;
use super::health::diagnosis::Diagnosis;
use super::report::{BrokerState, ReportStage, StartRisk};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::StartupAttempt;
use crate::observe::container_engine::PendingStart;
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::CleanerNeed;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{CheckSources, Problem, ProblemKind};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::volumes::Pressure;
use crate::terms::{FileError, IoFailure, Offset, Timestamp, lead_in, rights};

/// What a check has read so far. Each problem has the severity that it would have without any [`MitigatingEvidence`].
#[derive(Debug, Clone, Default)]
pub(crate) struct CheckFacts {
    pub(crate) stage: ReportStage,
    pub(crate) broker: BrokerState,
    /// What the preflight rules found in names, sizes, small files, the configuration and the server log.
    pub(crate) rule_problems: Vec<Problem>,
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    /// The problems of the topic settings, and of the log dirs that the scan could not read.
    pub(crate) host_problems: Vec<Problem>,
    /// The losses that stored plans have found in partitions whose batches were not read again.
    pub(crate) stored_plan_problems: Vec<Problem>,
    /// What the comparison with the other replicas, the groups' commits and the producers' rates has found.
    pub(crate) comparison_problems: Vec<Problem>,
    /// What a verification has found, also in the segments that startup does not read.
    pub(crate) verification_problems: Vec<Problem>,
    /// The cuts that an earlier scan found and that the running startup has yet to make, by partition.
    pub(crate) cuts_ahead: Vec<CutAhead>,
    /// Which of the sources that an all-clear needs were read.
    pub(crate) sources: CheckSources,
    pub(crate) evidence: MitigatingEvidence,
    /// What is lost if the broker starts now.
    pub(crate) loss: LossAccount,
    pub(crate) last_stop: Option<LastStop>,
    pub(crate) diagnoses: Vec<Diagnosis>,
    /// The partitions of a stopped broker that refuse writes.
    pub(crate) write_refusals: WriteRefusals,
    /// The free space of each volume, and how fast it fills.
    pub(crate) pressure: Vec<Pressure>,
    /// What each volume must gain, so that the log cleaner has room for its copies right after the start.
    pub(crate) cleaner_needs: Vec<CleanerNeed>,
    /// What starting the broker would risk while the scan is still running.
    pub(crate) start_risk: Option<StartRisk>,
    /// The log dirs whose clean shutdown marker was written by krescue, and not by Kafka.
    pub(crate) recovered_dirs: Vec<PathBuf>,
    pub(crate) saved_scan: SavedScanUse,
}

/// Damage at which a running startup will truncate a partition, from `first_offset` on. It is known from an earlier
/// scan, because a listing of the starting broker's files cannot count the loss.
#[derive(Debug, Clone)]
pub(crate) struct CutAhead {
    pub(crate) partition: String,
    pub(crate) first_offset: Option<Offset>,
    pub(crate) finding: Finding,
}

impl CutAhead {
    /// Checks whether the damage of `finding` is in the part of `partition` that this cut deletes.
    pub(crate) fn removes(&self, partition: Option<&str>, finding: &Finding) -> bool {
        partition == Some(&self.partition)
            && finding.damage.is_some_and(|at| Some(at.first_offset) >= self.first_offset)
    }
}

/// What makes a problem less serious than its files suggest, or explains it better. Partitions are named by their dirs.
#[derive(Debug, Clone, Default)]
pub(crate) struct MitigatingEvidence {
    pub(crate) denials: DeniedReads,
    /// The log dirs on whose devices the kernel has reported I/O errors.
    pub(crate) failing_dirs: Vec<PathBuf>,
    /// The empty log dirs that the entry script of a container will format before Kafka starts.
    pub(crate) about_to_be_formatted: Vec<PathBuf>,
    /// The emptied segments whose loss an operator has accepted, each with its base offset.
    pub(crate) accepted_segments: BTreeSet<(String, Offset)>,
    /// Whether an operator has accepted the loss of every partition that is gone.
    pub(crate) has_accepted_partitions: bool,
    /// The partitions whose log end an operator has accepted, although a group has committed beyond it.
    pub(crate) accepted_ends: BTreeSet<String>,
    /// The sole replicas that a job has cut on the operator's decision. Startup loses nothing more.
    pub(crate) confirmed_cuts: BTreeSet<String>,
    /// The partitions that this broker cannot lead, and that have no leader to compare them with.
    pub(crate) uncompared_followers: BTreeSet<String>,
    /// The scanned partitions of which Kafka fetches again whatever it deletes.
    pub(crate) refetched: BTreeSet<String>,
    /// The partitions whose leader has all their unflushed records. Only a listing fills this set.
    pub(crate) unflushed_on_leader: BTreeSet<String>,
    /// The partitions that an evacuation has copied, so that they are in two log dirs.
    pub(crate) evacuated: BTreeSet<String>,
    /// The partitions whose missing segments are in the quarantine.
    pub(crate) quarantined: BTreeSet<String>,
    /// The gaps that were compared with the leader, each as its partition and the segment before it.
    pub(crate) compared_gaps: BTreeSet<(String, String)>,
}

/// How the broker last stopped, or why its last startup failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(Default, schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub(crate) struct LastStop {
    pub(crate) at: Option<String>,
    /// `stopped`, `killed`, `crashed`, `startup_failed`, `startup_stopped`, `startup_killed` or `unknown`.
    pub(crate) outcome: &'static str,
    /// The file or the journal that was read.
    pub(crate) source: Option<String>,
    /// What happened and when, and what krescue sees of the cause now, in full sentences.
    pub(crate) text: String,
    /// What to do before the next start.
    pub(crate) next: Option<String>,
    /// The finding that reports this, unless it is only information.
    #[serde(skip)]
    pub(crate) problem: Option<Problem>,
    /// A short form of `text` for the dashboard's banner.
    #[serde(skip)]
    pub(crate) brief: Option<String>,
    /// Only the innermost Java exception of an error, for a banner that has no room for `brief`.
    #[serde(skip)]
    pub(crate) exception: Option<String>,
    #[serde(skip)]
    pub(crate) is_cause_gone: bool,
    /// Whether Kafka logged a fatal error.
    #[serde(skip)]
    pub(crate) is_error: bool,
    /// A time at which the broker was still up, unless its last run failed. A log that names no log dir gives none,
    /// because brokers that share an installation also share that file.
    #[serde(skip)]
    pub(crate) served_until: Option<Timestamp>,
    /// The startups that have failed in a row, and whether another one is about to begin.
    #[serde(skip)]
    pub(crate) series: FailureSeries,
}

impl LastStop {
    pub(crate) fn was_requested(&self) -> bool {
        matches!(self.outcome, "stopped" | "startup_stopped")
    }

    pub(crate) fn text_unless_reported(&self) -> Option<&str> {
        self.problem.is_none().then_some(&self.text)
    }
}

/// The startups that have failed in a row.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct FailureSeries {
    pub(crate) failed: Vec<StartupAttempt>,
    pub(crate) log_written_at: Option<Timestamp>,
    /// Whether a supervisor is about to start the broker again.
    pub(crate) is_restarting: bool,
    /// The progress of that start, if Docker or Podman makes it.
    pub(crate) pending_start: Option<PendingStart>,
    /// Whether a timeout or a lack of memory keeps killing the log recovery.
    pub(crate) is_recovery_killed: bool,
    /// Whether the broker exited on a full volume before these startups. Unlike a host crash, that loses no write.
    pub(crate) follows_full_volume: bool,
}

/// The files that krescue's user may not read, although the broker's user probably can.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeniedReads {
    /// Whether krescue runs as the broker's user, so that Kafka would meet the same errors.
    pub(crate) is_broker_user: bool,
    /// The error of each partition dir that may not be listed. The rules see such a dir as empty.
    pub(crate) partition_errors: BTreeMap<PathBuf, String>,
    /// The error of a metadata log that may not be read. Without that log, every partition looks stray.
    pub(crate) metadata_log_error: Option<String>,
}

impl DeniedReads {
    /// Checks whether `finding` reports a "permission denied" that Kafka's user need not meet.
    pub(crate) fn explains(&self, finding: &Finding) -> bool {
        !self.is_broker_user && finding.io_failure() == Some(IoFailure::DENIED)
    }

    /// Returns `finding`, or a warning that the state is unknown if only krescue's own permissions have caused it.
    pub(crate) fn soften_if_denied(&self, finding: Finding) -> Finding {
        let is_explained = finding.severity > Severity::Warning && self.explains(&finding);
        match finding.file_error() {
            Some(error) if is_explained => denied_finding(&error.message, 0),
            _ => finding,
        }
    }

    /// Returns the "permission denied" error that `problem` reports, or the one that it follows from.
    fn denied_error<'a>(&'a self, problem: &'a Problem) -> Option<&'a str> {
        // A `Permissions` problem already is the warning. `WrongOwner` is about the broker's user, not krescue's.
        if problem.kind == ProblemKind::Permissions || problem.finding.code == FindingCode::WrongOwner {
            return None;
        }
        if self.explains(&problem.finding) {
            return Some(&problem.finding.file_error()?.message);
        }
        let path = problem.dir.as_ref().zip(problem.partition.as_ref()).map(|(dir, name)| dir.join(name));
        let is_stray = problem.finding.code == FindingCode::StrayPartition;
        let metadata_log = if is_stray { self.metadata_log_error.as_ref() } else { None };
        path.and_then(|path| self.partition_errors.get(&path)).or(metadata_log).map(String::as_str)
    }

    /// Replaces the problems that only krescue's own permissions have caused with one warning for each log dir.
    pub(crate) fn replace_with_warnings(&self, problems: &mut Vec<Problem>) {
        let mut errors: BTreeMap<Option<PathBuf>, BTreeSet<String>> = BTreeMap::new();
        problems.retain(|problem| {
            let Some(error) = self.denied_error(problem) else { return true };
            errors.entry(problem.dir.clone()).or_default().insert(error.to_owned());
            false
        });
        for (dir, errors) in errors {
            if problems.iter().any(|problem| problem.kind == ProblemKind::Permissions && problem.dir == dir) {
                continue;
            }
            let Some(first) = errors.first() else { continue };
            let problem = Problem::from_finding(&denied_finding(first, errors.len() - 1), dir.as_deref());
            let worse_problems = problems.iter().take_while(|other| other.finding.severity > Severity::Warning).count();
            problems.insert(worse_problems, problem.kind(ProblemKind::Permissions));
        }
    }
}

fn denied_finding(error: &str, others: usize) -> Finding {
    let others = if others == 0 { String::new() } else { format!(", and {others} more") };
    let error = FileError { message: format!("{}{error}", lead_in::DENIED_READ), failure: Some(IoFailure::DENIED) };
    let finding = Finding::new(FindingCode::Unreadable, Severity::Warning, format!("{error}{others}"));
    finding.caused_by(Some(&error)).next(rights::access_advice())
}
