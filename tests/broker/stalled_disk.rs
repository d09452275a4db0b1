//! A broker whose data disk takes no writes, while its metadata log on another disk keeps growing.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::krescue::{Answer, binary};

/// No signal ends a process that waits for a frozen file system, so a failed test must thaw it too.
struct Frozen(PathBuf);

impl Frozen {
    fn new(mount_point: &Path) -> Self {
        run(Command::new("fsfreeze").arg("--freeze").arg(mount_point), "freezing the volume");
        Self(mount_point.to_owned())
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        run(Command::new("fsfreeze").arg("--unfreeze").arg(&self.0), "thawing the volume");
    }
}

fn status_until(home: &Path, is_expected: impl Fn(&Answer) -> bool) {
    let deadline = Instant::now() + Duration::from_mins(3);
    loop {
        let mut status = Command::new(binary());
        status.args(["--config", "server.properties", "--state-dir", "state", "status"]).current_dir(home);
        let answer = Answer::new(&status.output().unwrap());
        if is_expected(&answer) {
            return;
        }
        assert!(Instant::now() < deadline, "{answer:?}");
    }
}

#[test]
fn status_names_a_broker_that_waits_for_its_disk_4_4_0() {
    // The namespaces have no network, so the jars are resolved first.
    let kafka = Kafka::resolve("4.4.0");
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let home = tempfile::tempdir().unwrap();
    let image = home.path().join("disk.img");
    let volume = home.path().join("disk");
    fs::create_dir(&volume).unwrap();
    run(Command::new("mkfs.ext4").arg("-q").arg(&image).arg("1g"), "making a file system");
    run(Command::new("mount").args([&image, &volume]), "mounting it");
    let dirs = format!("log.dirs={0}/disk/data\nmetadata.log.dir={0}/metadata", home.path().display());
    let mut broker = Broker::create(kafka.clone(), home.path(), &[&dirs]);
    broker.start();
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    admin.run("create orders 1");
    admin.run("produce orders 0 10 100");
    status_until(home.path(), |answer| answer.exit == 0 && volume.join("data/replication-offset-checkpoint").exists());

    let frozen = Frozen::new(&volume);
    status_until(home.path(), |answer| answer.text.contains("The broker hangs on a disk") && answer.exit == 3);
    drop(frozen);
    status_until(home.path(), |answer| answer.text.starts_with("HEALTHY"));
}
