//! Finds krescue's job processes by their files, and pauses or kills them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::fixture::{BATCH, Tree, file_name, segment};

/// The timeout of every wait. It allows for a busy machine.
const TIMEOUT: Duration = Duration::from_mins(1);

/// A job whose process has started.
#[derive(Debug, Clone)]
pub struct StartedJob {
    /// Its id, which is the name of its folder.
    pub id: String,
    /// Its process.
    pub pid: Pid,
    dir: PathBuf,
}

impl StartedJob {
    /// Returns the newest job that has written an event. By then it has its own session, so SIGHUP cannot reach it.
    pub fn newest(state_dir: &Path) -> Option<Self> {
        let dirs = fs::read_dir(state_dir.join("jobs")).ok()?;
        let dir = dirs.map(|dir| dir.unwrap().path()).max()?;
        let said = fs::metadata(dir.join("events.jsonl")).is_ok_and(|file| file.len() > 0);
        let text = fs::read_to_string(dir.join("pid")).ok()?;
        let pid = text.split_whitespace().next()?.parse().ok()?;
        let id = dir.file_name()?.to_str()?.to_owned();
        let pid = Pid::from_raw(pid);
        said.then_some(Self { id, pid, dir })
    }

    /// Returns the path of one of its files.
    pub fn file(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Sends a signal to the job, unless it has exited.
    pub fn signal(&self, signal: Signal) {
        let _ = kill(self.pid, signal);
    }

    /// Kills the job, and waits until it has released its locks.
    pub fn kill(&self) {
        self.signal(Signal::SIGKILL);
        let end = Instant::now() + TIMEOUT;
        // The first thread becomes a zombie while the others may still hold the files.
        let threads = || fs::read_dir(format!("/proc/{}/task", self.pid)).map_or(0, Iterator::count);
        let status = || fs::read_to_string(format!("/proc/{}/status", self.pid));
        while threads() > 1 || status().is_ok_and(|text| !text.contains("(zombie)")) {
            assert!(Instant::now() < end, "the job outlives SIGKILL");
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

/// Returns the size of the journals and the audit log. They grow with each partition, whereas events are batched.
pub fn progress_bytes(state_dir: &Path) -> u64 {
    let len = |path: PathBuf| fs::metadata(path).map_or(0, |file| file.len());
    let journals = fs::read_dir(state_dir.join("journals"));
    let journals = journals.into_iter().flatten();
    let noted: u64 = journals.map(|file| len(file.unwrap().path())).sum();
    len(state_dir.join("audit.jsonl")) + noted
}

/// Edits the files of a finished job so that it looks killed: neither its events nor its journal record an end.
pub fn simulate_kill(job: &Path) {
    fs::remove_file(job.join("outcome")).unwrap();
    let spec = fs::read_to_string(job.join("spec.json")).unwrap();
    let spec: serde_json::Value = serde_json::from_str(&spec).unwrap();
    let state_dir = job.ancestors().nth(2).unwrap();
    let name = format!("{}.jsonl", spec["plan"].as_str().unwrap());
    let journal = state_dir.join("journals").join(name);
    let text = fs::read_to_string(&journal).unwrap();
    let lines = text.split_inclusive('\n');
    let kept: String = lines.filter(|line| !line.contains("\"line\":\"end\"")).collect();
    assert_ne!(kept, text);
    fs::write(journal, kept).unwrap();
}

/// Waits until the first job of a state dir has started, and pauses it.
pub fn halt_job(state_dir: &Path) -> StartedJob {
    let end = Instant::now() + TIMEOUT;
    loop {
        if let Some(job) = StartedJob::newest(state_dir) {
            job.signal(Signal::SIGSTOP);
            return job;
        }
        assert!(Instant::now() < end, "no job was started");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Kills the job that `child` waits for once it has written `bytes`. Does nothing if `child` exits first.
pub fn kill_after_bytes(child: &mut Child, state_dir: &Path, bytes: u64) {
    let mut job = None;
    while child.try_wait().unwrap().is_none() {
        if job.is_none() {
            job = StartedJob::newest(state_dir);
        }
        if let Some(job) = &job
            && progress_bytes(state_dir) >= bytes
        {
            return job.signal(Signal::SIGKILL);
        }
        // On a busy machine, a thread that yields is scheduled again too late.
        std::thread::sleep(Duration::from_micros(200));
    }
}

/// Returns `count` partitions of 30 batches in `d1`. Each is damaged in one of five ways, and startup reads all.
pub fn damaged_logs(count: usize) -> Tree {
    let tree = Tree::t4_unflushed();
    for number in 0..count {
        let name = format!("p-{number}");
        tree.add_partition("d1", &name, 1);
        let dir = tree.path("d1").join(&name);
        let file = |suffix| dir.join(file_name(0, suffix));
        let mut log = segment(0)[..30 * BATCH].to_vec();
        match number % 5 {
            0 => log.truncate(30 * BATCH - 100),
            1 => log.extend([0; 4096]),
            2 => {
                log.extend([1; 17]);
                fs::remove_file(file("index")).unwrap();
            }
            3 => log[29 * BATCH + 900] ^= 1,
            _ => {
                log.truncate(29 * BATCH + 30);
                fs::remove_file(dir.join("leader-epoch-checkpoint")).unwrap();
            }
        }
        fs::write(file("log"), log).unwrap();
    }
    tree
}
