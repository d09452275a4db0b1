//! Reads and writes a job's folder, `STATE/jobs/ID`. A *job* is the separate process that applies a plan. Its *parent*,
//! the krescue that started it, and any other observer communicate with it only through these files.
//!
//! | File | Writer | Content |
//! |---|---|---|
//! | `spec.json` | the parent | the job's parameters |
//! | `pid` | the parent, then the job | process id and start time |
//! | `progress` | the job, in place | the counters |
//! | `events.jsonl` | the job, appended | events, one JSON line each |
//! | `stop` | any process | empty; asks the job to stop after its current step |
//! | `freed` | the job of a cleanup, before its last event | the measured gain in bytes |
//! | `stalled` | the job of a cleanup | empty; the job stopped because deleting files freed no space |
//! | `outcome` | the job, last, by a rename | the job's result |
//! | `stderr` | the job | panic output |
//!
//! `progress` has a fixed size, and any process can read it at any time. A reader that meets a half-written file sees a
//! wrong CRC and reads again.
//!
//! ```text
//!  0 "KRPROG01"
//!  8 length i64  bytes of the text
//! 16 crc    u32  CRC-32C of the text
//! 20 text        JSON, then zeros up to the file's size
//! ```

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::process::JobProcess;
use super::spec::{JobId, JobSpec};
use crate::disk::{BrokerUser, DiskAction, DiskError, files};
use crate::engine::store::plan_store::{create_dirs, replace_synced, write_synced};
use crate::engine::{EngineError, JobOutcome, Progress};
use crate::terms::Timestamp;

const PROGRESS_MAGIC: &[u8; 8] = b"KRPROG01";
const PROGRESS_HEADER_LEN: usize = 20;
/// Bytes reserved for the counters of one log dir, not counting its path.
const BYTES_PER_DIR: usize = 256;
/// How often a reader tries to get `progress` in one piece.
const PROGRESS_READ_ATTEMPTS: usize = 50;

/// The contents of `spec.json`.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::engine) struct SpecFile {
    #[serde(flatten)]
    pub(in crate::engine) spec: JobSpec,
    /// The user that the broker's service runs as. The files that the job creates belong to that user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::engine) broker_user: Option<BrokerUser>,
}

#[derive(Debug, Clone)]
pub(in crate::engine) struct JobDir {
    dir: PathBuf,
    /// The creator's lock on the folder. Until there is a `pid` file, it shows that the job is starting.
    _lock: Option<Arc<File>>,
}

impl JobDir {
    /// Creates the folder of a new job and writes its spec.
    pub(in crate::engine) fn create(
        state_dir: &Path,
        spec: &JobSpec,
        broker_user: Option<BrokerUser>,
    ) -> Result<(JobId, Self), EngineError> {
        let spec_file = SpecFile { spec: spec.clone(), broker_user };
        let jobs = jobs_dir(state_dir);
        create_dirs(&jobs)?;
        for number in 0.. {
            let id = job_id(spec.started_at, &spec.plan, number);
            let dir = jobs.join(&id.0);
            match files::create_dir(&dir, 0o700) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(DiskError::new(DiskAction::Create, &dir, error).into()),
                Ok(()) => {
                    let lock = File::open(&dir).ok().filter(|file| file.try_lock().is_ok());
                    let this = Self { dir, _lock: lock.map(Arc::new) };
                    let path = this.path_of("spec.json");
                    let text = serde_json::to_vec(&spec_file).map_err(|error| EngineError::damaged(&path, &error))?;
                    write_synced(&path, &text)?;
                    return Ok((id, this));
                }
            }
        }
        Err(EngineError::damaged(jobs, &"no free job id"))
    }

    pub(in crate::engine) fn open(state_dir: &Path, id: &JobId) -> Result<Self, EngineError> {
        let jobs = jobs_dir(state_dir);
        let dir = jobs.join(&id.0);
        if !dir.is_dir() {
            return Err(EngineError::NoSuchJob { id: id.to_string(), jobs });
        }
        Ok(Self { dir, _lock: None })
    }

    pub(in crate::engine) fn state_dir(&self) -> Option<&Path> {
        self.dir.parent()?.parent()
    }

    pub(in crate::engine) fn path_of(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    pub(in crate::engine) fn read_spec(&self) -> Result<JobSpec, EngineError> {
        Ok(self.read_spec_file()?.spec)
    }

    pub(in crate::engine) fn read_spec_file(&self) -> Result<SpecFile, EngineError> {
        let path = self.path_of("spec.json");
        let text = std::fs::read(&path).map_err(DiskError::of(DiskAction::Read, &path))?;
        serde_json::from_slice(&text).map_err(|error| EngineError::damaged(&path, &error))
    }

    pub(in crate::engine) fn write_pid(&self, pid: u32) -> Result<(), DiskError> {
        let text = JobProcess::find(pid).map(JobProcess::to_text);
        // Both the parent and the job write this file, and a reader must never see it half-written.
        let temp = self.path_of(&format!("pid.{}", std::process::id()));
        replace_synced(&self.path_of("pid"), &temp, text.unwrap_or_default().as_bytes())
    }

    /// Checks whether the folder's creator is still about to record the job's process.
    pub(in crate::engine) fn is_starting(&self) -> bool {
        let is_locked = |file: File| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock));
        !self.path_of("pid").exists() && File::open(&self.dir).is_ok_and(is_locked)
    }

    /// Releases the creator's lock, once the `pid` file shows that the job is running.
    pub(in crate::engine) fn release_start_lock(self) -> Self {
        Self { dir: self.dir, _lock: None }
    }

    pub(in crate::engine) fn running_process(&self) -> Option<JobProcess> {
        let text = std::fs::read_to_string(self.path_of("pid")).ok()?;
        JobProcess::parse(&text).filter(|process| process.is_running())
    }

    /// Reads the job's outcome; `None` if it has not recorded one.
    pub(in crate::engine) fn read_outcome(&self) -> Option<JobOutcome> {
        let text = std::fs::read(self.path_of("outcome")).ok()?;
        serde_json::from_slice(&text).ok()
    }

    /// Writes the job's outcome atomically.
    pub(in crate::engine) fn write_outcome(&self, outcome: &JobOutcome) -> Result<(), EngineError> {
        let path = self.path_of("outcome");
        let text = serde_json::to_vec(outcome).map_err(|error| EngineError::damaged(&path, &error))?;
        Ok(replace_synced(&path, &self.path_of("outcome.tmp"), &text)?)
    }

    /// Asks the job to stop after its current step.
    pub(in crate::engine) fn request_stop(&self) -> Result<(), DiskError> {
        write_synced(&self.path_of("stop"), b"")
    }

    pub(in crate::engine) fn stop_requested(&self) -> bool {
        self.path_of("stop").exists()
    }
}

pub(crate) fn jobs_dir(state_dir: &Path) -> PathBuf {
    state_dir.join("jobs")
}

/// Builds an id that sorts by time, such as `20261130T101500-7f3a91c2`. Duplicates get a suffix: `-2`, `-3` and so on.
fn job_id(started_at: Timestamp, plan: &str, duplicates: u32) -> JobId {
    let time: String =
        started_at.rfc3339().chars().take_while(|c| *c != '.').filter(char::is_ascii_alphanumeric).collect();
    let plan: String = plan.chars().take(8).collect();
    JobId(if duplicates == 0 { format!("{time}-{plan}") } else { format!("{time}-{plan}-{}", duplicates + 1) })
}

#[derive(Debug)]
pub(in crate::engine) struct ProgressFile {
    file: File,
    size: usize,
}

impl ProgressFile {
    /// Creates the file with `initial` in it, and with space for the counters to grow.
    pub(in crate::engine) fn create(path: &Path, initial: &Progress) -> Result<Self, DiskError> {
        // JSON escaping can turn one byte of a path into six characters.
        let paths: usize = initial.dirs.iter().map(|dir| BYTES_PER_DIR + 6 * dir.log_dir.as_os_str().len()).sum();
        let size = (PROGRESS_HEADER_LEN + BYTES_PER_DIR + paths).next_multiple_of(4096);
        let file = files::create(path, files::PRIVATE_MODE).map_err(DiskError::of(DiskAction::Create, path))?;
        let this = Self { file, size };
        this.write(initial).map_err(DiskError::of(DiskAction::Write, path))?;
        Ok(this)
    }

    /// Overwrites the counters in place.
    pub(in crate::engine) fn write(&self, progress: &Progress) -> io::Result<()> {
        let text = serde_json::to_vec(progress)?;
        let mut bytes = Vec::with_capacity(self.size);
        bytes.extend_from_slice(PROGRESS_MAGIC);
        bytes.extend_from_slice(&(text.len() as u64).to_be_bytes());
        bytes.extend_from_slice(&crate::format::checksum::crc32c(&text).to_be_bytes());
        bytes.extend_from_slice(&text);
        bytes.resize(self.size.max(bytes.len()), 0);
        self.file.write_all_at(&bytes, 0)
    }
}

/// Reads the counters; `None` if the file is missing or was half-written on every attempt.
pub(in crate::engine) fn read_progress(path: &Path) -> Option<Progress> {
    (0..PROGRESS_READ_ATTEMPTS).find_map(|_| decode_progress(&std::fs::read(path).ok()?))
}

fn decode_progress(bytes: &[u8]) -> Option<Progress> {
    let (len, body) = bytes.strip_prefix(PROGRESS_MAGIC)?.split_first_chunk()?;
    let (crc, body) = body.split_first_chunk()?;
    let text = body.get(..usize::try_from(u64::from_be_bytes(*len)).ok()?)?;
    if crate::format::checksum::crc32c(text) != u32::from_be_bytes(*crc) {
        return None;
    }
    serde_json::from_slice(text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{Confirmed, DirProgress, Phase};

    fn spec() -> JobSpec {
        JobSpec {
            plan: "7f3a91c2".repeat(8),
            also_locked: vec![PathBuf::from("/d")],
            started_at: Timestamp(1_796_033_700_000),
            who: crate::engine::Who::named("tester"),
            confirmed: Confirmed::Typed,
            threads: None,
            undoes: None,
        }
    }

    #[test]
    fn two_jobs_of_one_second_have_two_ids() {
        let state = tempfile::tempdir().unwrap();
        let (first, dir) = JobDir::create(state.path(), &spec(), None).unwrap();
        let (second, _) = JobDir::create(state.path(), &spec(), None).unwrap();
        assert_eq!(first.to_string(), "20261130T101500-7f3a91c2");
        assert_eq!(second.to_string(), "20261130T101500-7f3a91c2-2");
        assert!(first.to_string().parse::<JobId>().is_ok());
        assert_eq!(dir.read_spec().unwrap(), spec());
    }

    #[test]
    fn an_outcome_and_a_stop_are_seen() {
        let state = tempfile::tempdir().unwrap();
        let (id, dir) = JobDir::create(state.path(), &spec(), None).unwrap();
        assert_eq!(dir.read_outcome(), None);
        assert!(!dir.stop_requested());
        dir.request_stop().unwrap();
        dir.write_outcome(&JobOutcome::Stopped).unwrap();
        let dir = JobDir::open(state.path(), &id).unwrap();
        assert!(dir.stop_requested());
        assert_eq!(dir.read_outcome(), Some(JobOutcome::Stopped));
        dir.write_pid(std::process::id()).unwrap();
        assert!(dir.running_process().is_some());
    }

    #[test]
    fn the_file_keeps_its_size_and_the_last_counters() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("progress");
        let mut progress = Progress {
            dirs: vec![DirProgress { log_dir: PathBuf::from("/var/lib/kafka/d1"), ..DirProgress::default() }],
            ..Progress::default()
        };
        let file = ProgressFile::create(&path, &progress).unwrap();
        let size = std::fs::metadata(&path).unwrap().len();
        progress.phase = Phase::Ended;
        progress.steps_done = u64::MAX;
        progress.dirs[0].bytes_done = u64::MAX;
        file.write(&progress).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().len(), size);
        assert_eq!(read_progress(&path), Some(progress));
    }

    #[test]
    fn a_torn_file_yields_no_progress() {
        assert!(decode_progress(b"").is_none());
        assert!(decode_progress(b"KRPROG01\0\0\0\0\0\0\0\x05\0\0\0\0{}").is_none());
    }
}
