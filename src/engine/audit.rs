//! Writes and reads the audit log, which records every change and every refusal.
//!
//! A job records the steps of each partition, the final state of each log dir, and its outcome.
//!
//! The log has append-only JSON lines in `STATE/audit.jsonl`, and is rotated to `audit.jsonl.1` and so on. Rotation
//! drops the oldest file. A kill between two renames leaves a gap in the numbers but loses nothing. Each line is
//! appended under a file lock, so concurrent jobs neither interleave lines nor rotate twice.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::disk::{DiskAction, DiskError, files, if_exists};
use crate::engine::backup::journal::end_torn_line;
use crate::engine::job::spec::{Confirmed, JobSpec};
use crate::engine::store::plan_store::{create_dirs, read_if_exists, sync_dir};
use crate::engine::{EngineError, JobOutcome, Who, lock};
use crate::plan::loss::LossAccount;
use crate::plan::salvage::Salvage;
use crate::plan::{HandOver, PartitionPlan, Step, StepAction};
use crate::terms::{Timestamp, limits};

pub const AUDIT_FILE: &str = "audit.jsonl";

/// The maximum number of files, including the current one.
const MAX_FILES: u32 = 8;

/// One line of the audit log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AuditEntry {
    /// The time of the action in RFC 3339 format.
    pub at: String,
    #[serde(flatten)]
    pub who: AuditWho,
    /// How the plan was confirmed, if the action has a plan to confirm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed: Option<Confirmed>,
    /// The hash of the plan, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<String>,
    /// The hash of the plan that this one undoes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<String>,
    #[serde(flatten)]
    pub act: AuditAction,
}

impl AuditEntry {
    /// Returns the entry of an action that has no plan and no confirmation.
    pub(super) fn new(who: &Who, at: Timestamp, act: AuditAction) -> Self {
        Self { at: at.rfc3339(), who: who.into(), confirmed: None, plan: None, undoes: None, act }
    }
}

/// An entry of the audit log. `act` is the type of the action.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AuditRecord {
    #[serde(flatten)]
    pub(crate) entry: AuditEntry,
    /// The lost records. Only the entry that ends an apply has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) loss_account: Option<LossAccount>,
    /// The user name or certificate subject, if the change was sent with [the broker's
    /// login](security.md#the-brokers-login).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) broker_login: Option<String>,
}

/// The user and session of an audit entry.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AuditWho {
    /// The user who performed the action.
    #[serde(rename = "who")]
    pub user: String,
    /// The terminal device, such as `/dev/pts/3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terminal: Option<String>,
    /// The value of `SUDO_USER`, if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sudo_user: Option<String>,
    /// The value of `SSH_CONNECTION`, if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ssh_connection: Option<String>,
    /// The host name; empty if the entry has none.
    #[serde(default)]
    pub host: String,
}

impl From<&Who> for AuditWho {
    fn from(who: &Who) -> Self {
        Self {
            user: who.user.clone(),
            terminal: who.terminal.clone(),
            sudo_user: who.sudo_user.clone(),
            ssh_connection: who.ssh_connection.clone(),
            host: who.host.clone(),
        }
    }
}

/// An action that was performed or refused.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "act", rename_all = "snake_case")]
pub(crate) enum AuditAction {
    /// Steps were applied to one partition.
    Log {
        dir: PathBuf,
        partition: String,
        /// The planned log start offset after all steps.
        log_start_offset: Option<i64>,
        /// The planned log end offset after all steps.
        log_end_offset: Option<i64>,
        /// The applied steps, in order.
        steps: Vec<AuditStep>,
        /// The first and the last offset of each run of records that a salvage drops.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        lost_offsets: Vec<[i64; 2]>,
    },
    /// A log dir's checkpoints and clean shutdown marker were finalized.
    HandOver {
        dir: PathBuf,
        /// The state in which the log dir was left for Kafka.
        hand_over: HandOver,
    },
    /// An apply or an undo ended.
    End {
        #[serde(flatten)]
        outcome: JobOutcome,
    },
    /// A plan's backup was deleted from the quarantine.
    Purge {
        /// The deleted folder.
        dir: PathBuf,
        /// The total length of its files, in bytes.
        bytes: u64,
    },
    /// A running cluster was changed through the Kafka protocol, or its broker on this host was started or stopped.
    Live {
        cluster_id: Option<String>,
        /// A description of the change, including the old values.
        what: String,
        /// The equivalent command line for Kafka's own tools.
        line: String,
        /// The result, as text.
        outcome: String,
    },
    /// The host's policy refused a command.
    Refused {
        /// The command, such as `recover`, `undo` or `quarantine purge`.
        what: String,
        /// The reason, with the file and line of the policy.
        cause: String,
    },
}

/// One applied step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct AuditStep {
    /// The file name within the partition directory.
    pub file: String,
    /// The kind of step, such as `remove`, `set_len` or `write`.
    pub action: String,
    /// The length in bytes before the step; `None` if the file did not exist or the step has no length.
    pub before: Option<u64>,
    /// The length in bytes after the step; `None` if the file was removed or the step has no length.
    pub after: Option<u64>,
    /// The SHA-256 of the removed bytes, if they were hashed.
    pub cut_sha256: Option<String>,
    /// The path of the backup in the quarantine, if there is one.
    pub kept: Option<PathBuf>,
}

#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct AuditContents {
    /// The entries, oldest first.
    pub entries: Vec<AuditEntry>,
    /// The number of lines that do not parse, because a power failure tore them or they are damaged.
    pub damaged_lines: u64,
}

#[derive(Debug)]
struct AuditFile {
    state_dir: PathBuf,
    /// The file is rotated before it grows beyond this many bytes.
    max_len: u64,
    lock_file: File,
    current: Mutex<CurrentFile>,
}

/// The current file, which stays open between appends.
#[derive(Debug)]
struct CurrentFile {
    file: File,
    inode: u64,
    /// The file's length after our last line; 0 before our first.
    len: u64,
}

impl AuditFile {
    /// Opens the audit log, and fails if it is not writable.
    fn open(state_dir: &Path) -> Result<Self, DiskError> {
        create_dirs(state_dir)?;
        let path = lock_path(state_dir);
        let lock_file = files::open_append(&path).map_err(DiskError::of(DiskAction::Open, &path))?;
        let current = Mutex::new(with_file_lock(&lock_file, &path, || CurrentFile::open(state_dir))?);
        Ok(Self { state_dir: state_dir.to_owned(), max_len: limits::AUDIT_FILE.bytes(), lock_file, current })
    }

    /// Appends one entry, rotating first if the file is full.
    fn append(&self, entry: &impl Serialize) -> Result<(), DiskError> {
        let path = self.path(0);
        let write_error = |error| DiskError::new(DiskAction::Write, &path, error);
        let mut bytes = serde_json::to_vec(entry).map_err(|error| write_error(error.into()))?;
        bytes.push(b'\n');
        let mut current = lock(&self.current);
        with_file_lock(&self.lock_file, &lock_path(&self.state_dir), || {
            // Another process may have rotated the file.
            let mut len = match std::fs::metadata(&path) {
                Ok(now) if now.ino() == current.inode => now.len(),
                _ => {
                    *current = CurrentFile::open(&self.state_dir)?;
                    current.file.metadata().map_err(write_error)?.len()
                }
            };
            if len > 0 && len + bytes.len() as u64 > self.max_len {
                self.rotate()?;
                tracing::debug!(target: "engine", ?path, "Rotated the audit log");
                *current = CurrentFile::open(&self.state_dir)?;
                len = 0;
            }
            // Another process has written since our last line, and may have been killed in the middle of its own.
            if len != current.len {
                end_torn_line(&mut current.file).map_err(write_error)?;
                len = current.file.metadata().map_err(write_error)?.len();
            }
            current.file.write_all(&bytes).map_err(write_error)?;
            current.len = len + bytes.len() as u64;
            Ok(())
        })
    }

    /// Makes all lines durable.
    fn sync(&self) -> Result<(), DiskError> {
        let current = lock(&self.current);
        current.file.sync_all().map_err(DiskError::of(DiskAction::Sync, &self.path(0)))?;
        sync_dir(&self.state_dir)
    }

    fn rotate(&self) -> Result<(), DiskError> {
        for number in (0..MAX_FILES - 1).rev() {
            let from = self.path(number);
            if_exists(files::rename(&from, &self.path(number + 1)).map_err(DiskError::of(DiskAction::Rename, &from)))?;
        }
        sync_dir(&self.state_dir)
    }

    fn path(&self, number: u32) -> PathBuf {
        numbered_path(&self.state_dir, number)
    }
}

impl CurrentFile {
    fn open(state_dir: &Path) -> Result<Self, DiskError> {
        let path = numbered_path(state_dir, 0);
        let file = files::open_append(&path).map_err(DiskError::of(DiskAction::Open, &path))?;
        let inode = file.metadata().map_err(DiskError::of(DiskAction::Open, &path))?.ino();
        Ok(Self { file, inode, len: 0 })
    }
}

fn with_file_lock<T>(lock: &File, path: &Path, work: impl FnOnce() -> Result<T, DiskError>) -> Result<T, DiskError> {
    use rustix::fs::{FlockOperation, flock};

    let failed = |error: rustix::io::Errno| DiskError::new(DiskAction::Lock, path, error.into());
    flock(lock.as_fd(), FlockOperation::LockExclusive).map_err(failed)?;
    let done = work();
    flock(lock.as_fd(), FlockOperation::Unlock).map_err(failed)?;
    done
}

fn lock_path(state_dir: &Path) -> PathBuf {
    state_dir.join("audit.lock")
}

fn numbered_path(state_dir: &Path, number: u32) -> PathBuf {
    match number {
        0 => state_dir.join(AUDIT_FILE),
        older => state_dir.join(format!("{AUDIT_FILE}.{older}")),
    }
}

/// Reads all audit files of a state dir. Missing files count as empty.
pub(crate) fn read_audit(state_dir: &Path) -> Result<AuditContents, EngineError> {
    let (records, damaged_lines) = read_audit_records(state_dir)?;
    let entries = records.into_iter().map(|record| record.entry).collect();
    Ok(AuditContents { entries, damaged_lines })
}

/// Returns the entries of this host and of `cluster`, without the undos and the plans that they undid.
pub(crate) fn read_records_in_effect(state_dir: &Path, cluster: Option<&str>) -> Result<Vec<AuditRecord>, EngineError> {
    let mut records = read_audit_records(state_dir)?.0;
    let undone: BTreeSet<String> = records.iter().filter_map(|record| record.entry.undoes.clone()).collect();
    records.retain(|record| {
        let entry = &record.entry;
        let is_other_cluster =
            matches!(&entry.act, AuditAction::Live { cluster_id, .. } if cluster_id.as_deref() != cluster);
        let is_undone = entry.plan.as_ref().is_some_and(|plan| undone.contains(plan));
        !is_other_cluster && !is_undone && entry.undoes.is_none()
    });
    Ok(records)
}

/// Returns the entries with their loss accounts, oldest first, and the number of lines that do not parse.
pub(crate) fn read_audit_records(state_dir: &Path) -> Result<(Vec<AuditRecord>, u64), EngineError> {
    let mut records = Vec::new();
    let mut damaged = 0;
    for number in (0..MAX_FILES).rev() {
        let bytes = read_if_exists(&numbered_path(state_dir, number))?.unwrap_or_default();
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            match serde_json::from_slice(line) {
                Ok(record) => records.push(record),
                Err(_) => damaged += 1,
            }
        }
    }
    Ok((records, damaged))
}

/// Durably appends one entry that is not part of a job.
pub(super) fn append_audit_line(state_dir: &Path, entry: &impl Serialize) -> Result<(), EngineError> {
    let file = AuditFile::open(state_dir)?;
    file.append(entry)?;
    Ok(file.sync()?)
}

/// The audit log as one job writes it. The time of an entry is the job's start time plus the time elapsed.
#[derive(Debug)]
pub(super) struct Audit<'a> {
    spec: &'a JobSpec,
    file: AuditFile,
    started: Instant,
}

#[derive(Debug)]
pub(super) struct PartitionAudit<'a> {
    dir: &'a Path,
    plan: &'a PartitionPlan,
    steps: Vec<AuditedStep<'a>>,
}

/// A job can have hundreds of thousands of these, so their text is made only when it is written.
#[derive(Debug)]
struct AuditedStep<'a> {
    step: &'a Step,
    removed: Option<Box<RemovedBytes>>,
}

/// The hash and the backup of what a step has removed.
#[derive(Debug)]
struct RemovedBytes {
    sha256: Option<String>,
    backup: Option<PathBuf>,
}

impl AuditedStep<'_> {
    fn to_audit_step(&self) -> AuditStep {
        let (action, before, after) = action_name_and_lengths(&self.step.action);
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
    pub(super) fn open(state_dir: &Path, spec: &'a JobSpec) -> Result<Self, DiskError> {
        Ok(Self { spec, file: AuditFile::open(state_dir)?, started: Instant::now() })
    }

    /// Records the steps applied to a partition, which may be only some of its plan.
    pub(super) fn record_partition(&self, applied: &PartitionAudit<'_>) -> Result<(), DiskError> {
        let lost = applied.plan.verdict.salvage().map_or_default(Salvage::lost_offsets);
        let action = AuditAction::Log {
            dir: applied.dir.to_owned(),
            partition: applied.plan.dir_name.clone(),
            log_start_offset: applied.plan.log_start_offset.map(|offset| offset.0),
            log_end_offset: applied.plan.log_end_offset.map(|offset| offset.0),
            steps: applied.steps.iter().map(AuditedStep::to_audit_step).collect(),
            lost_offsets: lost.into_iter().map(|run| run.map(|offset| offset.0)).collect(),
        };
        self.file.append(&self.entry(action))
    }

    /// Records the state in which a log dir was left for Kafka.
    pub(super) fn record_hand_over(&self, dir: &Path, hand_over: HandOver) -> Result<(), DiskError> {
        self.file.append(&self.entry(AuditAction::HandOver { dir: dir.to_owned(), hand_over }))
    }

    /// Records the job's outcome with the plan's loss account, and syncs the audit log.
    pub(super) fn record_outcome(&self, outcome: &JobOutcome, loss: LossAccount) -> Result<(), DiskError> {
        let is_refused = matches!(outcome, JobOutcome::Refused { .. });
        self.file.append(&AuditRecord {
            entry: self.entry(AuditAction::End { outcome: outcome.clone() }),
            loss_account: (!is_refused).then_some(loss),
            broker_login: None,
        })?;
        self.file.sync()
    }

    fn entry(&self, act: AuditAction) -> AuditEntry {
        let elapsed = i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX);
        let at = Timestamp(self.spec.started_at.0.saturating_add(elapsed));
        AuditEntry {
            confirmed: Some(self.spec.confirmed),
            plan: Some(self.spec.plan.clone()),
            undoes: self.spec.undoes.clone(),
            ..AuditEntry::new(&self.spec.who, at, act)
        }
    }
}

impl<'a> PartitionAudit<'a> {
    pub(super) fn new(dir: &'a Path, plan: &'a PartitionPlan) -> Self {
        Self { dir, plan, steps: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Adds an applied step, with the hash and the backup of the bytes that it has removed.
    pub(super) fn add_step(&mut self, step: &'a Step, sha256: Option<String>, backup: Option<PathBuf>) {
        let has_details = sha256.is_some() || backup.is_some();
        let removed = has_details.then(|| Box::new(RemovedBytes { sha256, backup }));
        self.steps.push(AuditedStep { step, removed });
    }
}

/// Records in the audit log that the command `what` was refused.
pub(crate) fn audit_refusal(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    what: &str,
    cause: &str,
) -> Result<(), EngineError> {
    let act = AuditAction::Refused { what: what.to_owned(), cause: cause.to_owned() };
    append_audit_line(state_dir, &AuditEntry::new(who, at, act))
}

/// Records `act`, a change to a running cluster by the plan `hash`. `undoes` is the hash of the plan that it undoes.
pub(crate) fn audit_cluster_change(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    (hash, undoes, loss): (&str, Option<String>, Option<&LossAccount>),
    (confirmed, broker_login): (Confirmed, Option<&str>),
    act: AuditAction,
) -> Result<(), EngineError> {
    let plan = Some(hash.to_owned());
    let entry = AuditEntry { confirmed: Some(confirmed), plan, undoes, ..AuditEntry::new(who, at, act) };
    let record = AuditRecord { entry, loss_account: loss.cloned(), broker_login: broker_login.map(str::to_owned) };
    append_audit_line(state_dir, &record)
}

/// Records `act`, which has no plan and was confirmed at a prompt.
pub(crate) fn audit_unplanned_action(
    state_dir: &Path,
    (who, at): (&Who, Timestamp),
    act: AuditAction,
) -> Result<(), EngineError> {
    append_audit_line(state_dir, &AuditEntry { confirmed: Some(Confirmed::Typed), ..AuditEntry::new(who, at, act) })
}

/// Returns an action's name, and the file's length before and after.
pub(crate) fn action_name_and_lengths(action: &StepAction) -> (&'static str, Option<u64>, Option<u64>) {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(number: u32) -> AuditEntry {
        AuditEntry {
            at: "2026-11-30T10:15:00Z".to_owned(),
            who: AuditWho { user: "root".to_owned(), sudo_user: Some("anna".to_owned()), ..AuditWho::default() },
            confirmed: Some(Confirmed::Typed),
            plan: Some(format!("{number:064}")),
            undoes: None,
            act: AuditAction::End { outcome: JobOutcome::DoneButLeft { left: 3 } },
        }
    }

    #[test]
    fn growth_is_bounded_and_the_newest_lines_stay_in_order() {
        let state = tempfile::tempdir().unwrap();
        let mut file = AuditFile::open(state.path()).unwrap();
        file.max_len = 2000;
        for number in 0..500 {
            file.append(&entry(number)).unwrap();
        }
        let names = std::fs::read_dir(state.path()).unwrap().count();
        assert_eq!(names, 9, "eight files and the lock");
        for number in 0..MAX_FILES {
            let len = std::fs::metadata(file.path(number)).unwrap().len();
            assert!(len <= 2000);
        }
        let text = read_audit(state.path()).unwrap();
        assert_eq!(text.damaged_lines, 0);
        let first = 500 - u32::try_from(text.entries.len()).unwrap();
        assert!(first > 0);
        let want: Vec<AuditEntry> = (first..500).map(entry).collect();
        assert_eq!(text.entries, want);
    }

    #[test]
    fn a_torn_line_and_a_rotation_that_was_cut_short_lose_nothing_else() {
        let state = tempfile::tempdir().unwrap();
        let mut file = AuditFile::open(state.path()).unwrap();
        file.append(&entry(1)).unwrap();
        let path = file.path(0);
        let mut bytes = std::fs::read(&path).unwrap();
        bytes.extend_from_slice(b"{\"at\":\"20");
        std::fs::write(&path, &bytes).unwrap();
        file.append(&entry(2)).unwrap();
        let text = read_audit(state.path()).unwrap();
        assert_eq!((text.entries, text.damaged_lines), (vec![entry(1), entry(2)], 1));
        // Simulate a kill after the first rename: `.1` is missing.
        std::fs::rename(file.path(0), file.path(2)).unwrap();
        file.max_len = 10;
        file.append(&entry(3)).unwrap();
        file.append(&entry(4)).unwrap();
        let text = read_audit(state.path()).unwrap();
        assert_eq!(text.entries, [1, 2, 3, 4].map(entry));
    }
}
