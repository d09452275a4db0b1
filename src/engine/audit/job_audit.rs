//! Writes a job's audit entries: the steps of each partition, the final state of each log dir, and the outcome.

use std::path::{Path, PathBuf};
use std::time::Instant;

use super::audit_file::{AuditAction, AuditEntry, AuditFile, AuditRecord, AuditStep, audit_line};
use crate::disk::DiskError;
use crate::engine::job::job_spec::JobSpec;
use crate::engine::{EngineError, JobOutcome, Who};
use crate::plan::loss::LossAccount;
use crate::plan::salvage::Salvage;
use crate::plan::{HandOver, PartitionPlan, Step, StepAction};
use crate::terms::Timestamp;

/// The audit writer of one job.
#[derive(Debug)]
pub(in crate::engine) struct Audit<'a> {
    spec: &'a JobSpec,
    file: AuditFile,
    started: Instant,
}

/// The steps that were applied to one partition.
#[derive(Debug)]
pub(in crate::engine) struct PartitionAudit<'a> {
    dir: &'a Path,
    plan: &'a PartitionPlan,
    steps: Vec<AppliedStep<'a>>,
}

/// A job can have hundreds of thousands of these, so their text is made only when it is written.
#[derive(Debug)]
struct AppliedStep<'a> {
    step: &'a Step,
    removed: Option<Box<RemovedBytes>>,
}

/// The hash and the backup of what a step has removed.
#[derive(Debug)]
struct RemovedBytes {
    sha256: Option<String>,
    backup: Option<PathBuf>,
}

impl AppliedStep<'_> {
    fn entry(&self) -> AuditStep {
        let (action, before, after) = action_lengths(&self.step.action);
        AuditStep {
            file: self.step.file.clone(),
            action: action.to_owned(),
            before,
            after,
            cut_sha256: self.removed.as_ref().and_then(|removed| removed.sha256.clone()),
            kept: self.removed.as_ref().and_then(|removed| removed.backup.clone()),
        }
    }
}

impl<'a> Audit<'a> {
    /// Opens the audit log. A job must not change anything if this fails.
    pub(in crate::engine) fn open(state_dir: &Path, spec: &'a JobSpec) -> Result<Self, DiskError> {
        Ok(Self { spec, file: AuditFile::open(state_dir)?, started: Instant::now() })
    }

    /// Records the steps applied to a partition, which may be only some of its plan.
    pub(in crate::engine) fn log(&self, act: &PartitionAudit<'_>) -> Result<(), DiskError> {
        let lost = act.plan.verdict.salvage().map_or_default(Salvage::lost_offsets);
        self.append(AuditAction::Log {
            dir: act.dir.to_owned(),
            partition: act.plan.dir_name.clone(),
            log_start_offset: act.plan.log_start_offset.map(|offset| offset.0),
            log_end_offset: act.plan.log_end_offset.map(|offset| offset.0),
            steps: act.steps.iter().map(AppliedStep::entry).collect(),
            lost_offsets: lost.into_iter().map(|run| run.map(|offset| offset.0)).collect(),
        })
    }

    /// Records the state in which a log dir was left for Kafka.
    pub(in crate::engine) fn hand_over(&self, dir: &Path, hand_over: HandOver) -> Result<(), DiskError> {
        let dir = dir.to_owned();
        self.append(AuditAction::HandOver { dir, hand_over })
    }

    /// Records the job's outcome with the plan's loss account, and syncs the audit log.
    pub(in crate::engine) fn end(&self, outcome: &JobOutcome, loss: LossAccount) -> Result<(), DiskError> {
        let is_refused = matches!(outcome, JobOutcome::Refused { .. });
        let outcome = outcome.clone();
        self.file.append(&AuditRecord {
            entry: self.entry(AuditAction::End { outcome }),
            loss_account: (!is_refused).then_some(loss),
            broker_login: None,
        })?;
        self.file.sync()
    }

    fn append(&self, act: AuditAction) -> Result<(), DiskError> {
        self.file.append(&self.entry(act))
    }

    fn entry(&self, act: AuditAction) -> AuditEntry {
        let elapsed = i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX);
        let at = Timestamp(self.spec.started_at.0.saturating_add(elapsed));
        AuditEntry {
            at: at.rfc3339(),
            who: (&self.spec.who).into(),
            confirmed: Some(self.spec.confirmed),
            plan: Some(self.spec.plan.clone()),
            undoes: self.spec.undoes.clone(),
            act,
        }
    }
}

impl<'a> PartitionAudit<'a> {
    pub(in crate::engine) fn new(dir: &'a Path, plan: &'a PartitionPlan) -> Self {
        Self { dir, plan, steps: Vec::new() }
    }

    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Adds an applied step, with the hash and the backup of the bytes that it has removed.
    pub(in crate::engine) fn add(&mut self, step: &'a Step, sha256: Option<String>, backup: Option<PathBuf>) {
        let is_known = sha256.is_some() || backup.is_some();
        let removed = is_known.then(|| Box::new(RemovedBytes { sha256, backup }));
        self.steps.push(AppliedStep { step, removed });
    }
}

/// Records in the audit log that the command `what` was refused.
pub(crate) fn audit_refusal(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    what: &str,
    cause: &str,
) -> Result<(), EngineError> {
    let entry = AuditEntry {
        at: at.rfc3339(),
        who: who.into(),
        confirmed: None,
        plan: None,
        undoes: None,
        act: AuditAction::Refused { what: what.to_owned(), cause: cause.to_owned() },
    };
    audit_line(state_dir, &entry)
}

/// Returns an action's name, and the file's length before and after.
pub(in crate::engine) fn action_lengths(action: &StepAction) -> (&'static str, Option<u64>, Option<u64>) {
    match action {
        StepAction::Remove { len } => ("remove", Some(*len), None),
        StepAction::SetLen { from, to } => ("set_len", Some(*from), Some(*to)),
        StepAction::Write { content, replaces } => ("write", *replaces, Some(content.len)),
        StepAction::CopyPart { len, replaces, .. } => ("copy_part", *replaces, Some(*len)),
        StepAction::Allocate { len, replaces } => ("allocate", *replaces, Some(*len)),
        StepAction::Rename { .. } => ("rename", None, None),
        StepAction::RemoveDir => ("remove_dir", None, None),
        StepAction::Restore { kept, replaces } => ("restore", *replaces, Some(kept.len)),
        StepAction::Append { from, to, .. } => ("append", Some(*from), Some(*to)),
        StepAction::CopyOut { len, .. } => ("copy_out", None, Some(*len)),
        StepAction::MoveDir { .. } => ("move_dir", None, None),
        StepAction::SetOwner { .. } => ("set_owner", None, None),
    }
}
