//! Counts what a command lists, opens and reads, with `strace`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::cases::GLOBAL;

/// Each thread has a file of its own, so that no line is split.
const STRACE: &str = "-ff --seccomp-bpf -y -s0 -e trace=open,openat,openat2,read,pread64,getdents64 -o calls/thread";

/// The counts for each path in the log dirs.
#[derive(Debug, Default)]
pub struct Reads {
    pub listings: BTreeMap<String, u64>,
    pub opens: BTreeMap<String, u64>,
    pub bytes: BTreeMap<String, u64>,
}

/// Adds up the counts of the paths that contain `part` and end with `suffix`.
pub fn sum(counts: &BTreeMap<String, u64>, part: &str, suffix: &str) -> u64 {
    let matching = counts.iter().filter(|(path, _)| path.contains(part) && path.ends_with(suffix));
    matching.map(|(_, count)| count).sum()
}

/// Checks whether the dashboard shows its final verdict.
pub fn shows_verdict(screen: &str) -> bool {
    let verdicts = ["SAFE TO START", "START WITH CARE", "DO NOT START"];
    verdicts.iter().any(|verdict| screen.contains(verdict))
        && screen.contains("Next:")
        && !screen.contains("Still checking")
}

impl Reads {
    /// Returns the command that traces `binary` in `folder`. [`Self::collect`] reads the result.
    pub fn tracer(binary: &Path, folder: &Path) -> Command {
        fs::create_dir(folder.join("calls")).unwrap();
        let mut command = Command::new("strace");
        command.args(STRACE.split(' ')).arg(binary).args(GLOBAL.split(' '));
        command.current_dir(folder).stdin(Stdio::null());
        command
    }

    /// Runs a command under a [`Self::tracer`], and returns its counts and its output.
    pub fn of(mut tracer: Command, words: &str) -> (Self, String) {
        let output = tracer.args(words.split(' ')).output().unwrap();
        assert!(matches!(output.status.code(), Some(0 | 3)), "{words}: {output:?}");
        (Self::collect(tracer.get_current_dir().unwrap()), String::from_utf8(output.stdout).unwrap())
    }

    pub fn collect(folder: &Path) -> Self {
        let mut reads = Self::default();
        for file in fs::read_dir(folder.join("calls")).unwrap() {
            for line in fs::read_to_string(file.unwrap().path()).unwrap().lines() {
                reads.add(line);
            }
        }
        fs::remove_dir_all(folder.join("calls")).unwrap();
        assert!(!reads.listings.is_empty(), "nothing was counted");
        reads
    }

    fn add(&mut self, line: &str) -> Option<()> {
        let (call, result) = line.rsplit_once(" = ")?;
        let (counts, with_path, count) = match call.split_once('(')?.0 {
            // A listing ends with a call that returns no entry.
            "getdents64" => (&mut self.listings, call, u64::from(result == "0")),
            _ if call.contains("O_PATH") => return None,
            "open" | "openat" | "openat2" => (&mut self.opens, result, 1),
            _ => (&mut self.bytes, call, result.parse().ok()?),
        };
        let path = with_path.split_once("/primary/data")?.1.split_once('>')?.0;
        *counts.entry(path.to_owned()).or_default() += count;
        Some(())
    }
}
