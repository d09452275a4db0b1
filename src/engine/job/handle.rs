//! Starts, watches and stops jobs. A job applies a plan. It runs in its own process, so it outlives the terminal, and
//! communicates through its folder.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant, SystemTime};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use serde::Deserialize;

use super::folder::{JobDir, jobs_dir, read_progress};
use super::spec::{JobId, JobSpec};
use crate::disk::{BrokerUser, DiskAction, DiskError, files, if_exists, read_only_reason};
use crate::engine::backup::journal::JournalContents;
use crate::engine::store::plan_store::{StoredPlan, file_names};
use crate::engine::{EngineError, JobEvent, JobOutcome, LogState, Progress};
use crate::terms::{CommandLine, Order, Timestamp};

/// The hidden subcommand that runs a job: `krescue __job ID --state-dir S`.
pub(crate) const JOB_SUBCOMMAND: &str = "__job";

/// The state of a job as other processes see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobState {
    Running,
    /// It ended and recorded this outcome.
    Ended(JobOutcome),
    /// Its process is gone and recorded no outcome. Applying the plan again resumes it.
    Killed,
}

/// One job in a state dir.
#[derive(Debug, Clone, PartialEq)]
pub struct JobSummary {
    pub id: JobId,
    /// The parameters that the job was started with.
    pub spec: JobSpec,
    pub state: JobState,
    /// The latest counters; `None` if the job has not written any or they cannot be read.
    pub progress: Option<Progress>,
}

/// The fields of a [`JobEvent`] that a progress display needs. This is cheaper to parse than the full event.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct BriefEvent {
    /// The event's JSON tag, such as `log`, `step` or `note`.
    pub event: String,
    /// The log dir, if the event has one.
    pub log_dir: Option<PathBuf>,
    /// The name of the partition directory, if the event has one.
    pub dir_name: Option<String>,
    /// The partition's new state, for a `log` event.
    pub state: Option<LogState>,
    /// The message, for a `note` event.
    pub text: Option<String>,
}

/// A job's updates since the previous poll.
#[derive(Debug, Clone, PartialEq)]
pub struct JobUpdates<E = JobEvent> {
    /// New events, oldest first.
    pub events: Vec<E>,
    /// The current counters, if they can be read.
    pub progress: Option<Progress>,
    pub state: JobState,
}

/// Parses one line of the events file.
type Decode<E> = fn(&[u8]) -> serde_json::Result<E>;

/// A handle for watching and stopping a job from any process.
#[derive(Debug)]
pub struct JobHandle {
    id: JobId,
    dir: JobDir,
    /// The bytes of the events file that were already returned. This is always at the start of a line.
    events_read: u64,
    /// The job's process, if this process started it. It is reaped when it ends.
    child: Option<Child>,
}

impl JobHandle {
    /// Opens an existing job. The first poll returns all its events from the start.
    pub fn open(state_dir: &Path, id: &JobId) -> Result<Self, EngineError> {
        Ok(Self { id: id.clone(), dir: JobDir::open(state_dir, id)?, events_read: 0, child: None })
    }

    /// Returns the job's id.
    pub fn id(&self) -> &JobId {
        &self.id
    }

    /// Returns the path of the job's `stderr` file, which receives panic output.
    pub fn stderr_path(&self) -> PathBuf {
        self.dir.path_of("stderr")
    }

    /// Returns the bytes that a cleanup was measured to free, once the job has ended.
    pub(crate) fn freed_bytes(&self) -> Option<u64> {
        let text = std::fs::read_to_string(self.dir.path_of("freed")).ok()?;
        text.strip_suffix('\n')?.parse().ok()
    }

    /// Returns the updates since the last call, without blocking.
    pub fn tail(&mut self) -> Result<JobUpdates, EngineError> {
        self.tail_with(|line| serde_json::from_slice(line))
    }

    /// Like [`Self::tail`], but parses only the fields that a progress display needs, and only the tag of a step event.
    pub fn brief_tail(&mut self) -> Result<JobUpdates<BriefEvent>, EngineError> {
        self.tail_with(|line| {
            // Step events are the most frequent and the longest lines.
            let is_step = line.starts_with(br#"{"event":"step","#);
            serde_json::from_slice(if is_step { br#"{"event":"step"}"# } else { line })
        })
    }

    /// Waits until the job's process ends, for at most `timeout`. If another process started the job, this waits the
    /// full time.
    pub fn wait(&self, timeout: Duration) {
        let process = self.child.as_ref().and_then(|child| {
            let pid = Pid::from_raw(i32::try_from(child.id()).ok()?)?;
            pidfd_open(pid, PidfdFlags::empty()).ok()
        });
        let Some(process) = process else {
            return std::thread::sleep(timeout);
        };
        let mut ended = [PollFd::new(&process, PollFlags::IN)];
        // A signal ends the wait early, so that the caller can handle it.
        let _ = poll(&mut ended, Timespec::try_from(timeout).ok().as_ref());
    }

    /// Asks the job to stop after its current step.
    pub fn request_stop(&self) -> Result<(), EngineError> {
        Ok(self.dir.request_stop()?)
    }

    /// Returns the job's current state.
    pub fn state(&mut self) -> JobState {
        if let Some(child) = &mut self.child
            && !matches!(child.try_wait(), Ok(None))
        {
            self.child = None;
        }
        match read_state(&self.dir) {
            // Our child is alive, even if its `pid` file could not be written.
            JobState::Killed if self.child.is_some() => JobState::Running,
            state => state,
        }
    }

    fn tail_with<E>(&mut self, decode: Decode<E>) -> Result<JobUpdates<E>, EngineError> {
        // Read the state first: if the job has ended, its last events are then in the file.
        let state = self.state();
        let events = match self.read_new_events(decode) {
            // Keep watching a job that is changing files. The next poll reads these events again.
            Err(error) if state == JobState::Running => {
                tracing::trace!(target: "engine", error = %error.sentence(), "Cannot read the job events. Retrying");
                Vec::new()
            }
            events => events?,
        };
        Ok(JobUpdates { events, progress: read_progress(&self.dir.path_of("progress")), state })
    }

    fn read_new_events<E>(&mut self, decode: Decode<E>) -> Result<Vec<E>, EngineError> {
        let path = self.dir.path_of("events.jsonl");
        let Some(mut file) = if_exists(File::open(&path).map_err(DiskError::of(DiskAction::Open, &path)))? else {
            return Ok(Vec::new());
        };
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(self.events_read))
            .and_then(|_| file.read_to_end(&mut bytes))
            .map_err(DiskError::of(DiskAction::Read, &path))?;
        let mut events = Vec::new();
        // The job may still be writing the last line, so a line without its newline is left for the next call.
        let mut line_start = 0;
        for end in memchr::memchr_iter(b'\n', &bytes) {
            if let Some(line) = bytes.get(line_start..end).filter(|line| !line.is_empty()) {
                events.push(decode(line).map_err(|error| EngineError::damaged(&path, &error))?);
            }
            line_start = end + 1;
        }
        self.events_read += line_start as u64;
        Ok(events)
    }
}

static JOB_LOG_FILE: OnceLock<PathBuf> = OnceLock::new();

/// Makes the jobs that this process starts log to `path`, which must be absolute. Only the first call has an effect.
pub(crate) fn set_job_log_file(path: PathBuf) {
    let _ = JOB_LOG_FILE.set(path);
}

/// Starts a job by running this program again as a separate process, in its own session and detached from the terminal.
pub fn start_job(state_dir: &Path, spec: &JobSpec) -> Result<JobHandle, EngineError> {
    start_job_for_user(state_dir, spec, None)
}

/// Works like [`start_job`]. The files that the job creates belong to `broker_user`.
pub(crate) fn start_job_for_user(
    state_dir: &Path,
    spec: &JobSpec,
    broker_user: Option<BrokerUser>,
) -> Result<JobHandle, EngineError> {
    if let Some(why) = read_only_reason() {
        return Err(EngineError::ReadOnly { why });
    }
    let (id, dir) = JobDir::create(state_dir, spec, broker_user)?;
    let mut child = spawn_job_process(state_dir, &id, &dir)?;
    // The job is already running, so this must not report a failed start. The job also writes its pid itself.
    let _ = dir.write_pid(child.id());
    let dir = dir.release_start_lock();
    wait_until_detached(&mut child);
    tracing::info!(target: "engine", "Started job {id}");
    Ok(JobHandle { id, dir, events_read: 0, child: Some(child) })
}

/// Waits a few seconds at most for the job to have its own session. Until then, it would end with the terminal.
fn wait_until_detached(child: &mut Child) {
    let pid = nix::unistd::Pid::from_raw(child.id().cast_signed());
    let deadline = Instant::now() + Duration::from_secs(5);
    while nix::unistd::getsid(Some(pid)).is_ok_and(|session| session != pid)
        && matches!(child.try_wait(), Ok(None))
        && Instant::now() < deadline
    {
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn spawn_job_process(state_dir: &Path, id: &JobId, dir: &JobDir) -> Result<Child, EngineError> {
    // `/proc/self/exe` still works if the binary was replaced in the meantime.
    let program =
        std::env::current_exe().ok().filter(|path| path.exists()).unwrap_or_else(|| PathBuf::from("/proc/self/exe"));
    let output_file = |name: &str| {
        let path = dir.path_of(name);
        files::open_append(&path).map_err(DiskError::of(DiskAction::Create, &path))
    };
    Command::new(&program)
        .arg0("krescue")
        .arg(JOB_SUBCOMMAND)
        .arg(&id.0)
        .arg("--state-dir")
        .arg(state_dir)
        .args(JOB_LOG_FILE.get().into_iter().flat_map(|path| [Path::new("--log-file"), path.as_path()]))
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(output_file("stdout")?)
        .stderr(output_file("stderr")?)
        .spawn()
        .map_err(|error| DiskError::new(DiskAction::Open, &program, error).into())
}

/// Asks a job to stop after its current step.
pub(crate) fn request_stop(state_dir: &Path, id: &JobId) -> Result<(), EngineError> {
    Ok(JobDir::open(state_dir, id)?.request_stop()?)
}

/// Returns all jobs of a state dir, oldest first; a folder without a readable spec is left out.
pub fn list_jobs(state_dir: &Path) -> Result<Vec<JobSummary>, EngineError> {
    let ids = file_names(&jobs_dir(state_dir))?.into_iter().filter_map(|name| name.parse().ok());
    let mut summaries: Vec<(SystemTime, JobSummary)> = ids.filter_map(|id| read_summary(state_dir, id).ok()).collect();
    // An id has a resolution of one second. The spec's modification time is more exact and never changes.
    summaries.order_by(|(at_a, a), (at_b, b)| (at_a, &a.id).cmp(&(at_b, &b.id)));
    Ok(summaries.into_iter().map(|(_, job)| job).collect())
}

/// Returns the planning time of the plan that an interrupted job left unfinished in these log dirs; `None` if the last
/// job on them was not interrupted.
///
/// A new plan with that time has the same result as the interrupted one, including producer expiry.
pub(crate) fn interrupted_plan_time(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Timestamp> {
    Some(StoredPlan::find_interrupted(state_dir, log_dirs)?.plan.now)
}

impl JobSummary {
    /// Returns a message for each job that [`list_jobs`] leaves out because its record cannot be read.
    pub(crate) fn unreadable_job_warnings(state_dir: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(jobs_dir(state_dir)).into_iter().flatten().flatten();
        let message = |entry: std::fs::DirEntry| {
            let id: JobId = entry.file_name().to_str()?.parse().ok()?;
            // A job whose spec was never written has not started.
            match std::fs::metadata(entry.path().join("spec.json")) {
                Ok(spec) if spec.len() == 0 => return None,
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => return None,
                _ => {}
            }
            let cause = read_summary(state_dir, id.clone()).err()?.sentence();
            let audit = CommandLine::audit();
            Some(format!("the state of job {id} is unknown: {cause}. Run {audit} to see what the job changed"))
        };
        let mut messages: Vec<String> = entries.filter_map(message).collect();
        messages.sort();
        messages
    }
}

fn read_summary(state_dir: &Path, id: JobId) -> Result<(SystemTime, JobSummary), EngineError> {
    let dir = JobDir::open(state_dir, &id)?;
    let created_at = std::fs::metadata(dir.path_of("spec.json")).and_then(|spec| spec.modified());
    let job = JobSummary {
        spec: dir.read_spec()?,
        state: read_state(&dir),
        progress: read_progress(&dir.path_of("progress")),
        id,
    };
    Ok((created_at.unwrap_or(SystemTime::UNIX_EPOCH), job))
}

fn read_state(dir: &JobDir) -> JobState {
    // Check the process before the outcome: a job writes its outcome while it is still running.
    let is_running = dir.is_starting() || dir.running_process().is_some();
    match dir.read_outcome() {
        Some(outcome) => JobState::Ended(outcome),
        None if is_running => JobState::Running,
        None => dir.read_outcome().or_else(|| journal_outcome(dir)).map_or(JobState::Killed, JobState::Ended),
    }
}

/// Returns the outcome from the journal, for a job that was killed just before it wrote its `outcome` file.
fn journal_outcome(dir: &JobDir) -> Option<JobOutcome> {
    let spec = dir.read_spec().ok()?;
    let journal = JournalContents::read(dir.state_dir()?, &spec.plan).ok()??;
    if journal.latest_run.at == spec.started_at { journal.outcome } else { None }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;
    use crate::engine::{Confirmed, Phase};
    use crate::plan::Verdict;

    fn spec(plan: &str) -> JobSpec {
        JobSpec {
            plan: plan.to_owned(),
            also_locked: Vec::new(),
            started_at: Timestamp(1_796_033_700_000),
            who: crate::engine::Who::named("tester"),
            confirmed: Confirmed::ByHash,
            threads: None,
            undoes: None,
        }
    }

    #[test]
    fn killed_running_and_ended_jobs_are_distinguished() {
        let state = tempfile::tempdir().unwrap();
        let (id, dir) = JobDir::create(state.path(), &spec("7f3a91c2"), None).unwrap();
        assert_eq!(list_jobs(state.path()).unwrap()[0].state, JobState::Running);
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        dir.write_pid(child.id()).unwrap();
        let state_now = || JobHandle::open(state.path(), &id).unwrap().tail().unwrap().state;
        assert_eq!(state_now(), JobState::Running);
        // A zombie counts as gone, because its parent may never reap it.
        child.kill().unwrap();
        std::thread::sleep(Duration::from_millis(50));
        assert_eq!(state_now(), JobState::Killed);
        child.wait().unwrap();
        assert_eq!(list_jobs(state.path()).unwrap()[0].state, JobState::Killed);
        dir.write_outcome(&JobOutcome::Done).unwrap();
        assert_eq!(state_now(), JobState::Ended(JobOutcome::Done));
    }

    #[test]
    fn a_tail_returns_each_complete_line_once() {
        let state = tempfile::tempdir().unwrap();
        let (id, dir) = JobDir::create(state.path(), &spec("7f3a91c2"), None).unwrap();
        let mut handle = JobHandle::open(state.path(), &id).unwrap();
        assert_eq!(handle.tail().unwrap().events, []);
        let mut file = File::create(dir.path_of("events.jsonl")).unwrap();
        let event = JobEvent::Phase { phase: Phase::Applying };
        let line = serde_json::to_string(&event).unwrap();
        write!(file, "{line}\n{}", &line[..5]).unwrap();
        assert_eq!(handle.tail().unwrap().events, vec![event.clone()]);
        assert_eq!(handle.tail().unwrap().events, []);
        writeln!(file, "{}", &line[5..]).unwrap();
        assert_eq!(handle.tail().unwrap().events, [event]);
        handle.request_stop().unwrap();
        assert!(dir.stop_requested());
    }

    #[test]
    fn a_brief_tail_returns_states_steps_and_notes() {
        let state = tempfile::tempdir().unwrap();
        let (id, dir) = JobDir::create(state.path(), &spec("7f3a91c2"), None).unwrap();
        let mut handle = JobHandle::open(state.path(), &id).unwrap();
        let log_dir = PathBuf::from("/data1");
        let dir_name = "t-0".to_owned();
        let events = [
            JobEvent::Note { text: "a \"line\"".to_owned() },
            JobEvent::Log {
                log_dir: log_dir.clone(),
                dir_name: dir_name.clone(),
                state: LogState::Done,
                verdict: Some(Verdict::Recover),
            },
            JobEvent::Step {
                log_dir: log_dir.clone(),
                dir_name: dir_name.clone(),
                file: "00000000000000000004.snapshot".to_owned(),
                reason: "stale".to_owned(),
            },
            JobEvent::Ended { outcome: JobOutcome::Done },
        ];
        let lines = events.map(|event| serde_json::to_string(&event).unwrap() + "\n");
        std::fs::write(dir.path_of("events.jsonl"), lines.concat()).unwrap();
        let brief = |event: &str| BriefEvent {
            event: event.to_owned(),
            log_dir: None,
            dir_name: None,
            state: None,
            text: None,
        };
        let expected = [
            BriefEvent { text: Some("a \"line\"".to_owned()), ..brief("note") },
            BriefEvent {
                state: Some(LogState::Done),
                log_dir: Some(log_dir),
                dir_name: Some(dir_name),
                ..brief("log")
            },
            brief("step"),
            brief("ended"),
        ];
        assert_eq!(handle.brief_tail().unwrap().events, expected);
    }
}
