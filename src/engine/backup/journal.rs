//! Writes and reads the journal of an apply, `STATE/journals/HASH.jsonl`. For an undo or a resumed run, it lists the
//! backups, and the *stamp* (name, inode, length and modification time) of each file after the apply.
//!
//! The file has append-only JSON lines. An unterminated last line is the result of a power failure and is ignored. The
//! backups are synced first, then the journal, and only then do their steps run.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use serde::{Deserialize, Serialize};

use crate::disk::{DiskAction, DiskError, files};
use crate::engine::diagnostics::short_hash;
use crate::engine::job::spec::{JobSpec, Who};
use crate::engine::store::plan_store::{create_dirs, file_names, read_if_exists, replace_synced, sync_dir};
use crate::engine::{EngineError, JobOutcome, StoredPlan, lock};
use crate::plan::{FileStamp, SavedFile};
use crate::terms::Timestamp;

const SCHEMA: u32 = 1;

/// One line of the journal. Its names are stored: `dir` is a log dir, `Log` a partition, `kept` means backed up, and
/// `Left` is the state that the apply left.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "line", rename_all = "snake_case")]
pub(in crate::engine) enum JournalLine {
    Begin(RunStart),
    /// The backups of one partition, by step index.
    Log {
        dir: PathBuf,
        partition: String,
        kept: Vec<(usize, SavedFile)>,
    },
    /// The backups of a log dir's top-level files.
    Dir {
        dir: PathBuf,
        kept: DirBackups,
    },
    /// A partition's file stamps after its last step.
    LogLeft {
        dir: PathBuf,
        partition: String,
        stamps: Vec<FileStamp>,
    },
    /// The stamps of a log dir's top-level files at the end of the apply.
    DirLeft {
        dir: PathBuf,
        stamps: Vec<FileStamp>,
    },
    End {
        outcome: JobOutcome,
    },
    /// The plan `by` started to undo this one.
    Undoing {
        by: String,
        at: Timestamp,
    },
    /// The plan `by` finished undoing this one.
    Undone {
        by: String,
        at: Timestamp,
    },
    /// The backups were deleted.
    Purged {
        at: Timestamp,
        who: Who,
    },
}

/// The first line of each run of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct RunStart {
    pub(in crate::engine) schema: u32,
    pub(in crate::engine) at: Timestamp,
    pub(in crate::engine) who: Who,
    /// The folder for the backups; `None` if there is no quarantine.
    pub(in crate::engine) quarantine: Option<PathBuf>,
    pub(in crate::engine) log_dirs: Vec<PathBuf>,
    /// The partitions that have steps.
    pub(in crate::engine) partitions: Vec<String>,
    pub(in crate::engine) undoes: Option<String>,
}

/// The backups of a log dir's top-level files.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(in crate::engine) struct DirBackups {
    /// The clean shutdown marker that the apply removes.
    pub(in crate::engine) marker: Option<SavedFile>,
    /// The checkpoints that the apply writes.
    pub(in crate::engine) checkpoints: Vec<CheckpointBackup>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct CheckpointBackup {
    pub(in crate::engine) name: String,
    /// The backup of the old file; `None` if there was none.
    pub(in crate::engine) kept: Option<SavedFile>,
    /// The SHA-256 of the new content.
    pub(in crate::engine) sha256: String,
    pub(in crate::engine) len: u64,
}

#[derive(Debug)]
pub(in crate::engine) struct Journal {
    path: PathBuf,
    file: Mutex<File>,
}

impl Journal {
    /// Opens a plan's journal and records the start of a run.
    pub(in crate::engine) fn begin(
        state_dir: &Path,
        stored: &StoredPlan,
        spec: &JobSpec,
        quarantine: Option<&Path>,
    ) -> Result<Self, DiskError> {
        let journal = Self::append_to(state_dir, &stored.hash)?;
        let plan = &stored.plan;
        let changed = plan.partitions().filter(|log| log.is_changed());
        journal.write(&JournalLine::Begin(RunStart {
            schema: SCHEMA,
            at: spec.started_at,
            who: spec.who.clone(),
            quarantine: quarantine.map(Path::to_owned),
            log_dirs: plan.log_dirs.iter().map(|dir| dir.path.clone()).collect(),
            partitions: changed.map(|log| log.dir_name.clone()).collect(),
            undoes: plan.undoes.clone(),
        }))?;
        Ok(journal)
    }

    /// Opens the journal of the plan `hash` for appending, and creates it if needed.
    pub(in crate::engine) fn append_to(state_dir: &Path, hash: &str) -> Result<Self, DiskError> {
        let dir = journals_dir(state_dir);
        create_dirs(&dir)?;
        sync_dir(state_dir)?;
        let path = journal_path(state_dir, hash);
        let mut file = files::open_append(&path).map_err(DiskError::of(DiskAction::Open, &path))?;
        end_torn_line(&mut file).map_err(DiskError::of(DiskAction::Write, &path))?;
        sync_dir(&dir)?;
        Ok(Self { path, file: Mutex::new(file) })
    }

    pub(in crate::engine) fn write(&self, line: &JournalLine) -> Result<(), DiskError> {
        let write_error = |error| DiskError::new(DiskAction::Write, &self.path, error);
        let mut bytes = serde_json::to_vec(line).map_err(|error| write_error(error.into()))?;
        bytes.push(b'\n');
        lock(&self.file).write_all(&bytes).map_err(write_error)
    }

    /// Makes all lines durable.
    pub(in crate::engine) fn sync(&self) -> Result<(), DiskError> {
        lock(&self.file).sync_data().map_err(DiskError::of(DiskAction::Sync, &self.path))
    }
}

/// The journal's records for one partition.
#[derive(Debug, Clone, Default, PartialEq)]
pub(in crate::engine) struct JournalPartition {
    /// The backups, by step index.
    pub(in crate::engine) backups: BTreeMap<usize, SavedFile>,
    /// The file stamps after the last step; `None` if the apply did not get that far.
    pub(in crate::engine) final_stamps: Option<Vec<FileStamp>>,
}

/// The journal's records for a log dir's top-level files.
#[derive(Debug, Clone, Default, PartialEq)]
pub(in crate::engine) struct JournalDir {
    pub(in crate::engine) backups: DirBackups,
    /// The file stamps at the end of the apply; `None` if it did not get that far.
    pub(in crate::engine) final_stamps: Option<Vec<FileStamp>>,
}

#[derive(Debug, Clone, PartialEq)]
pub(in crate::engine) struct JournalContents {
    pub(in crate::engine) latest_run: RunStart,
    /// The records by log dir and partition directory name.
    pub(in crate::engine) partitions: HashMap<(PathBuf, String), JournalPartition>,
    pub(in crate::engine) dirs: HashMap<PathBuf, JournalDir>,
    /// The outcome of the latest run; `None` if that is still running or was killed.
    pub(in crate::engine) outcome: Option<JobOutcome>,
    /// This stays set after the undo has finished.
    pub(in crate::engine) has_undo_begun: bool,
    /// The hash and time of the plan that completed the undo.
    pub(in crate::engine) undone_by: Option<(String, Timestamp)>,
    pub(in crate::engine) purged_at: Option<Timestamp>,
}

impl JournalContents {
    /// Reads a plan's journal; `None` if the plan was never applied.
    pub(in crate::engine) fn read(state_dir: &Path, hash: &str) -> Result<Option<Self>, EngineError> {
        let path = journal_path(state_dir, hash);
        let Some(bytes) = read_if_exists(&path)? else { return Ok(None) };
        let mut contents: Option<Self> = None;
        for (number, line) in bytes.split_inclusive(|byte| *byte == b'\n').enumerate() {
            let Some(line) = line.strip_suffix(b"\n") else { break };
            match (serde_json::from_slice::<JournalLine>(line), &mut contents) {
                (Ok(JournalLine::Begin(begin)), None) => contents = Some(Self::new(begin)),
                (Ok(line), Some(contents)) => contents.add(line),
                (Ok(_), None) => {}
                // A later run terminated this torn line with a space; see `end_torn_line`.
                (Err(_), _) if line.is_empty() || line.ends_with(b" ") => {}
                (Err(error), _) => return Err(EngineError::damaged(&path, &format!("line {}: {error}", number + 1))),
            }
        }
        Ok(contents)
    }

    fn new(latest_run: RunStart) -> Self {
        Self {
            latest_run,
            partitions: HashMap::new(),
            dirs: HashMap::new(),
            outcome: None,
            has_undo_begun: false,
            undone_by: None,
            purged_at: None,
        }
    }

    /// Starts a further run of the plan. It keeps the backups of an interrupted run, but not after an undo or a purge.
    fn begin_again(&mut self, begin: RunStart) {
        if self.undone_by.is_some() || self.purged_at.is_some() {
            *self = Self::new(begin);
        } else {
            self.latest_run = begin;
            self.outcome = None;
        }
    }

    fn add(&mut self, line: JournalLine) {
        match line {
            JournalLine::Begin(begin) => self.begin_again(begin),
            JournalLine::Log { dir, partition, kept } => {
                self.partitions.entry((dir, partition)).or_default().backups.extend(kept);
            }
            JournalLine::Dir { dir, kept } => {
                // Keep the first record, which has the original files.
                self.dirs.entry(dir).or_insert(JournalDir { backups: kept, final_stamps: None });
            }
            JournalLine::LogLeft { dir, partition, stamps } => {
                self.partitions.entry((dir, partition)).or_default().final_stamps = Some(stamps);
            }
            JournalLine::DirLeft { dir, stamps } => {
                self.dirs.entry(dir).or_default().final_stamps = Some(stamps);
            }
            JournalLine::End { outcome } => self.outcome = Some(outcome),
            JournalLine::Undoing { .. } => self.has_undo_begun = true,
            JournalLine::Undone { by, at } => self.undone_by = Some((by, at)),
            JournalLine::Purged { at, .. } => self.purged_at = Some(at),
        }
    }

    /// Checks whether the latest run was interrupted, so that applying the plan again resumes it.
    pub(in crate::engine) fn is_interrupted(&self) -> bool {
        self.undone_by.is_none() && matches!(self.outcome, None | Some(JobOutcome::Stopped | JobOutcome::Failed { .. }))
    }

    /// Returns the reason why the plan cannot be undone, if the journal alone shows one.
    pub(in crate::engine) fn undo_blocker(&self) -> Option<String> {
        if let Some((by, at)) = &self.undone_by {
            return Some(format!("it was already undone at {} by plan {}", at.utc_text(), short_hash(by)));
        }
        if let Some(at) = self.purged_at {
            return Some(format!("its backup was purged at {}", at.utc_text()));
        }
        let no_backup = "it was applied without a quarantine, so there is no backup";
        self.latest_run.quarantine.is_none().then(|| no_backup.to_owned())
    }

    pub(in crate::engine) fn partition(&self, dir: &Path, partition: &str) -> Option<&JournalPartition> {
        self.partitions.get(&(dir.to_owned(), partition.to_owned()))
    }
}

/// Returns the hashes of the plans that have a journal, sorted.
pub(in crate::engine) fn journal_hashes(state_dir: &Path) -> Result<Vec<String>, EngineError> {
    let names = file_names(&journals_dir(state_dir))?;
    Ok(names.iter().filter_map(|name| name.strip_suffix(".jsonl")).map(str::to_owned).collect())
}

/// Atomically rewrites a journal without its backup records, and appends `purged`.
pub(in crate::engine) fn drop_backup_records(
    state_dir: &Path,
    hash: &str,
    journal: &JournalContents,
    purged: JournalLine,
) -> Result<(), EngineError> {
    let path = journal_path(state_dir, hash);
    let mut lines = vec![JournalLine::Begin(journal.latest_run.clone())];
    lines.extend(journal.outcome.clone().map(|outcome| JournalLine::End { outcome }));
    lines.extend(journal.undone_by.clone().map(|(by, at)| JournalLine::Undone { by, at }));
    lines.push(purged);
    let mut bytes = Vec::new();
    for line in lines {
        serde_json::to_writer(&mut bytes, &line).map_err(|error| EngineError::damaged(&path, &error))?;
        bytes.push(b'\n');
    }
    replace_synced(&path, &path.with_extension("tmp"), &bytes)?;
    Ok(sync_dir(&journals_dir(state_dir))?)
}

fn journals_dir(state_dir: &Path) -> PathBuf {
    state_dir.join("journals")
}

pub(in crate::engine) fn journal_path(state_dir: &Path, hash: &str) -> PathBuf {
    journals_dir(state_dir).join(format!("{hash}.jsonl"))
}

/// Terminates a torn last line with a space and a newline. The space lets readers distinguish it from damage.
pub(in crate::engine) fn end_torn_line(file: &mut File) -> std::io::Result<()> {
    use std::os::unix::fs::FileExt as _;
    let len = file.metadata()?.len();
    let mut last = *b"\n";
    if len > 0 {
        file.read_exact_at(&mut last, len - 1)?;
    }
    if last != *b"\n" {
        file.write_all(b" \n")?;
    }
    Ok(())
}
