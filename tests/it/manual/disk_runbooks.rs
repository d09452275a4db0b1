//! The steps for a running broker that fills its disk, for tiered storage, for uneven log dirs and for a failing disk.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use test_support::fixture::set_modified;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};

use super::runbook::Runbook;
use crate::retention::tiered_storage::write_tiered_broker;
use crate::volumes::balance::write_uneven_broker;

#[test]
fn tiered_storage() {
    let home = tempfile::tempdir().unwrap();
    let config = write_tiered_broker(home.path());
    let mut book = Runbook::open("disk-full", home.path());
    book.skip_to("segments");
    book.export("KRESCUE_CONFIG", config.to_str().unwrap());
    book.replace("/data1", "data");
    book.replace("50GiB", "1KiB");

    let before = book.json("segments").exits(0);
    assert_eq!(before.kind("retention")[0]["uploaded_until"], 700);
    book.text("--past-retention clicks --apply").exits(0);
    let freed = book.json("--lossless --apply").exits(0);
    assert_eq!(freed.summary()["lost_bytes"], 0);
    assert!(!home.path().join("data/clicks-0/00000000000000000600.log").exists());
    book.finish_before("--free 10MiB");
}

#[test]
fn uneven_log_dirs() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_uneven_broker(home.path(), false);
    let mut book = Runbook::open("uneven-log-dirs", home.path()).on_host_of(&broker);

    assert_eq!(book.json("volumes").kind("volume").len(), 3);
    book.json("balance").exits(3);
    book.text("balance --apply").exits(0);
    book.json("balance").exits(0);
    book.finish();
}

#[test]
#[ignore = "slow"]
fn a_disk_is_failing() {
    let home = tempfile::tempdir().unwrap();
    let broker = krescue::testing::demo::write_broker(home.path()).unwrap();
    let mut book = Runbook::open("failing-disk", home.path()).on_host_of(&broker);
    let [kept, failing] = [0, 1].map(|index| broker.log_dirs[index].to_str().unwrap());
    book.replace("/data2 --to /data1", &format!("{failing} --to {kept}"));

    book.json("preflight").exits(3);
    book.json("evacuate").exits(3);
    book.text("--apply").exits(0);
    let next = book.json("preflight").exits(3).summary()["next_text"].to_string();
    assert!(next.contains(&format!("log.dirs={kept} ")), "{next}");
    book.finish();
}

#[test]
#[ignore = "slow"]
fn a_running_broker_fills_its_disk() {
    if !inside() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let broker = krescue::demo::write_crashed(home.path()).unwrap();
    let volume = home.path().join("volume");
    mount_tmpfs(&volume, "size=64m");
    let dirs = ["data1", "data2"].map(|name| volume.join(name));
    let mut copy = std::process::Command::new("cp");
    assert!(copy.arg("-a").args(&broker.log_dirs).arg(&volume).status().unwrap().success());
    let config = fs::read_to_string(&broker.config).unwrap();
    let [old, new] = [home.path(), &volume].map(|path| path.to_str().unwrap());
    fs::write(&broker.config, config.replace(old, new)).unwrap();
    let dump = dirs[0].join("java_pid4711.hprof");
    fs::write(&dump, vec![7; 58 << 20]).unwrap();
    let _locks = dirs.each_ref().map(|dir| hold_lock_as_broker(dir));
    let mut book = Runbook::open("disk-full", home.path()).on_host_of(&broker);
    book.replace("/data1", dirs[0].to_str().unwrap());

    book.text("status");
    book.text("--while-running").exits(0);
    assert!(!dump.exists());
    book.finish_before("volumes");
}

#[test]
fn all_topics_have_grown() {
    if !inside() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let now = 1_800_000_000;
    let dir = home.path().join("data1");
    mount_tmpfs(&dir, "size=100m");
    fs::write(dir.join("meta.properties"), "version=0\nbroker.id=1\n").unwrap();
    for (topic, days, count) in [("clicks", 7, 224), ("orders", 3, 120), ("audit", 900, 24)] {
        fs::create_dir(dir.join(format!("{topic}-0"))).unwrap();
        for number in 1..=count {
            let log = dir.join(format!("{topic}-0/{number:020}.log"));
            fs::write(&log, vec![1; 256 << 10]).unwrap();
            set_modified(&log, UNIX_EPOCH + Duration::from_secs(now - (count - number) * days * 86_400 / count));
        }
    }
    let config = format!("broker.id=1\nlog.dirs={}\nlog.segment.bytes=262144\n", dir.display());
    fs::write(home.path().join("server.properties"), config).unwrap();
    let topics = "clicks retention.ms=604800000\norders retention.ms=259200000\naudit retention.ms=-1\n";
    fs::write(home.path().join("topics"), topics).unwrap();
    let _lock = hold_lock_as_broker(&dir);
    let mut book = Runbook::open("disk-full", home.path());
    book.skip_to("--free 10MiB");
    book.replace("/data1", dir.to_str().unwrap());
    book.replace(" cleanup", &format!(" --config server.properties --topic-config topics --now {now} cleanup"));

    book.text("--free 10MiB");
    book.finish();
}
