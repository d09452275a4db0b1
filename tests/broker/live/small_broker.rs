//! A running broker whose volume is a tmpfs in the test's own mount namespace.

use std::path::PathBuf;
use std::sync::Arc;

use serde_json::Value;
use test_support::namespace::{inside, mount, mount_tmpfs};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use crate::broker_operations::{krescue, lines};
use crate::reference_loader::work_folder;

pub(super) struct SmallBroker {
    pub(super) kafka: Arc<Kafka>,
    pub(super) broker: Broker,
    pub(super) admin: Admin,
    pub(super) dir: PathBuf,
}

pub(super) fn with_host(name: &str, version: &str, scenario: fn(&mut SmallBroker)) {
    let kafka = Kafka::resolve(version);
    if !inside() {
        return;
    }
    let folder = work_folder(&format!("live-small-{name}-{version}"));
    let dir = folder.join("data1");
    mount_tmpfs(&dir, "size=400m");
    let log_dirs = format!("log.dirs={}", dir.display());
    let settings = [
        log_dirs.as_str(),
        "log.segment.delete.delay.ms=500",
        "log.cleaner.backoff.ms=500",
        "log.retention.check.interval.ms=30000",
    ];
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &settings);
    broker.start();
    let admin = Admin::start(&kafka, &broker.bootstrap());
    scenario(&mut SmallBroker { kafka, broker, admin, dir });
}

impl SmallBroker {
    pub(super) fn krescue(&self, line: &str) -> RunOutput {
        krescue(&self.kafka, &self.broker, line)
    }

    pub(super) fn status(&self) -> Value {
        lines(&self.krescue("status --json"), "status")[0].clone()
    }

    pub(super) fn apply(&self, command: &Value) {
        let words: Vec<String> = serde_json::from_value(command.clone()).unwrap();
        // The first four words are the options that `krescue` adds.
        self.krescue(&format!("{} --apply --yes-to-all", words[4..].join(" "))).exits(0);
    }

    /// Resizes the volume, so that it has this much free space.
    pub(super) fn leave_free(&self, bytes: u64) {
        let stat = nix::sys::statvfs::statvfs(&self.dir).unwrap();
        let size = (stat.blocks() - stat.blocks_free()) * stat.fragment_size() + bytes;
        mount(&["-t", "tmpfs", "-o", &format!("remount,size={size}"), "tmpfs"], &self.dir);
    }
}
