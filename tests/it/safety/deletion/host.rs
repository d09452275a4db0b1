//! The crashed demo broker as a host to run commands on. No topic of it overrides a retention limit.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use tempfile::TempDir;
use test_support::program::{RunOutput, run};

pub(super) const DAY_MS: i64 = 86_400_000;
pub(super) const CONFIG: &str = "--config server.properties";
pub(super) const DIRS_ONLY: &str = "--log-dirs data1,data2";
pub(super) const PAST_RETENTION: &str = "cleanup --past-retention --quarantine none --json";
pub(super) const FREE_ALL: &str = "cleanup --free 1GiB --on data1 --quarantine none --json";

pub(super) struct Host {
    home: TempDir,
    /// The time of the crash, in ms. All records are a little older.
    pub(super) crashed_at: i64,
    pub(super) now: i64,
}

impl Host {
    /// Returns a broker that was running until now, with records that are 30 days old.
    pub(super) fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let crashed_at = krescue::demo::write_crashed(home.path()).unwrap().now.0;
        let now = crashed_at + 30 * DAY_MS;
        let host = Self { home, crashed_at, now };
        // No command is to reach a broker that runs on this machine.
        let config = fs::read_to_string(host.path("server.properties")).unwrap();
        host.write("server.properties", &config.replace(":9092", ":0").replace(":9093", ":0"));
        host.set_last_write(now);
        host
    }

    /// Returns the same broker without a metadata log, as in ZooKeeper mode.
    pub(super) fn without_metadata() -> Self {
        let host = Self::new();
        fs::remove_dir_all(host.path("data1/__cluster_metadata-0")).unwrap();
        host
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// Appends a line to `server.properties`.
    pub(super) fn configure(&self, line: &str) {
        let text = fs::read_to_string(self.path("server.properties")).unwrap();
        self.write("server.properties", &format!("{text}\n{line}\n"));
    }

    pub(super) fn set_last_write(&self, ms: i64) {
        set_times(self.home.path(), ms);
    }

    pub(super) fn run(&self, options: &str, command: &str) -> RunOutput {
        let line = format!("--kafka-version 4.4.0 --now {} {options} {command}", self.now);
        run(self.home.path(), &line.split_whitespace().collect::<Vec<_>>())
    }
}

fn set_times(dir: &Path, ms: i64) {
    let time = UNIX_EPOCH + Duration::from_millis(ms.unsigned_abs());
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            set_times(&path, ms);
        }
        fs::File::open(path).unwrap().set_modified(time).unwrap();
    }
}

/// Returns the topics that lose segments in a cleanup plan.
pub(super) fn topics_deleted_from(ran: &RunOutput) -> BTreeSet<String> {
    let findings = ran.kind("finding").into_iter();
    findings
        .filter(|line| line["code"] == "log_start_moves")
        .map(|line| {
            let partition = line["partition"].as_str().unwrap();
            partition.rsplit_once('-').unwrap().0.to_owned()
        })
        .collect()
}

/// Returns the verdict and reason of each segment that `segments --json` printed.
pub(super) fn verdicts(ran: &RunOutput) -> Vec<String> {
    let segments = ran.kind("segment").into_iter();
    segments
        .map(|line| {
            let text = |key: &str| line[key].as_str().unwrap();
            format!("{} {}", text("verdict"), text("reason"))
        })
        .collect()
}
