//! The crashed demo broker as a host to run commands on. No topic of it overrides a retention limit.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Deref;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use test_support::host::Host;
use test_support::program::RunOutput;

pub(super) const DAY_MS: i64 = 86_400_000;
pub(super) const CONFIG: &str = "--config server.properties";
pub(super) const DIRS_ONLY: &str = "--log-dirs data1,data2";
pub(super) const PAST_RETENTION: &str = "cleanup --past-retention --quarantine none --json";
pub(super) const FREE_ALL: &str = "cleanup --free 1GiB --on data1 --quarantine none --json";

pub(super) struct AgedBroker {
    host: Host,
    /// The time of the crash, in ms. All records are a little older.
    pub(super) crashed_at: i64,
    pub(super) now: i64,
}

impl Deref for AgedBroker {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl AgedBroker {
    /// Returns a broker that was running until now, with records that are 30 days old.
    pub(super) fn new() -> Self {
        let host = Host::empty();
        let crashed_at = krescue::demo::write_crashed(host.home()).unwrap().now.0;
        let now = crashed_at + 30 * DAY_MS;
        host.set_ports(0, 0);
        set_times(host.home(), now);
        Self { host, crashed_at, now }
    }

    /// Returns the same broker without a metadata log, as in ZooKeeper mode.
    pub(super) fn without_metadata() -> Self {
        let host = Self::new();
        fs::remove_dir_all(host.path("data1/__cluster_metadata-0")).unwrap();
        host
    }

    /// Appends a line to `server.properties`.
    pub(super) fn configure(&self, line: &str) {
        self.write("server.properties", format!("{}\n{line}\n", self.config()));
    }

    pub(super) fn set_last_write(&self, ms: i64) {
        set_times(self.home(), ms);
    }

    pub(super) fn run(&self, options: &str, command: &str) -> RunOutput {
        self.host.run(&format!("--kafka-version 4.4.0 --now {} {options} {command}", self.now))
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
