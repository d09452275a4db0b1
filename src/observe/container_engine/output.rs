//! Copies the output of a container whose log driver keeps no text file, such as `local` or `journald`.
//!
//! The copy is a file in memory, so that every reader of a server log can read it, also on a full disk.

use std::fs::File;
use std::io::{Seek as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jiff::SignedDuration;

use super::{ContainerEngine, file_in_memory};
use crate::terms::{Timestamp, shell};

/// The most lines that one request gets. They are about as much as krescue reads of a log file for its last run.
const TAIL: &str = "--tail=30000";
/// A copy that is older than this is brought up to date before it is read.
const MAX_AGE: SignedDuration = SignedDuration::from_secs(1);
/// A copy that has grown beyond this many bytes begins again, like a rotated log.
const MAX_LEN: u64 = 64 << 20;

static COPIES: Mutex<Vec<OutputCopy>> = Mutex::new(Vec::new());

struct OutputCopy {
    engine: ContainerEngine,
    id: String,
    name: String,
    file: File,
    /// When the engine was last asked.
    asked_at: jiff::Timestamp,
    /// The engine's time of the last line.
    last_line: Option<jiff::Timestamp>,
}

fn copies() -> MutexGuard<'static, Vec<OutputCopy>> {
    COPIES.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ContainerEngine {
    /// Returns a file with the last output of a container, if the engine has that. It reaches at least until `exit`.
    pub(crate) fn output_file(self, id: &str, name: &str, exit: Option<Timestamp>) -> Option<PathBuf> {
        let mut copies = copies();
        if let Some(copy) = copies.iter_mut().find(|copy| copy.id == id) {
            if copy.is_old() || exit.is_some_and(|at| at.0 >= copy.asked_at.as_millisecond()) {
                copy.extend();
            }
            return Some(copy.path());
        }
        let id = id.to_owned();
        let name = name.to_owned();
        let file = file_in_memory()?;
        let mut copy = OutputCopy { engine: self, id, name, file, asked_at: jiff::Timestamp::MIN, last_line: None };
        copy.extend()?;
        let path = copy.path();
        copies.push(copy);
        Some(path)
    }
}

/// Adds the new lines to `log`, if that is the copy of a container's output.
pub(crate) fn refresh_output(log: &Path) {
    if let Some(copy) = copies().iter_mut().find(|copy| copy.path() == log && copy.is_old()) {
        copy.extend();
    }
}

/// Returns what the operator knows `log` as. Only this process can open a copy.
pub(crate) fn log_name(log: &Path) -> String {
    match copies().iter().find(|copy| copy.path() == log) {
        Some(copy) => format!("the output of `{} logs {}`", copy.engine.program(), shell::quote(&copy.name)),
        None => log.display().to_string(),
    }
}

impl OutputCopy {
    fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.file.as_raw_fd()).into()
    }

    fn is_old(&self) -> bool {
        jiff::Timestamp::now().duration_since(self.asked_at).abs() > MAX_AGE
    }

    fn extend(&mut self) -> Option<()> {
        self.asked_at = jiff::Timestamp::now();
        let known = self.last_line;
        let since = known.map(|at| format!("--since={at}"));
        let options = ["logs", "--timestamps", TAIL].into_iter().chain(since.as_deref());
        let arguments: Vec<&str> = options.chain([self.id.as_str()]).collect();
        // The client passes on what the container wrote to its standard error.
        let answer = self.engine.run(&arguments, |output| output.try_clone().ok().map(Stdio::from))?;
        let mut new = String::new();
        for line in answer.lines() {
            let time = line.split(' ').next().and_then(|word| word.parse::<jiff::Timestamp>().ok());
            if time > known {
                new.extend([line, "\n"]);
                self.last_line = self.last_line.max(time);
            }
        }
        if new.is_empty() {
            return Some(());
        }
        if self.file.metadata().ok()?.len() > MAX_LEN {
            self.file.set_len(0).and_then(|()| self.file.rewind()).ok()?;
        }
        self.file.write_all(new.as_bytes()).ok()?;
        // Readers take the mtime for the time of the last line.
        self.file.set_modified(self.last_line?.try_into().ok()?).ok()
    }
}
