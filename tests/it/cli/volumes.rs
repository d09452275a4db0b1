//! `volumes` reports the state of a volume and what fills it.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde_json::Value;
use test_support::fixture::{Tree, set_modified};
use test_support::namespace::{inside, mount, mount_tmpfs};
use test_support::program::{RunOutput, run};
use test_support::volumes::remount_tmpfs;

const ID: &str = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";

/// Adds up the disk space of everything inside a dir.
fn blocks(dir: &Path) -> u64 {
    let mut sum = 0;
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let metadata = std::fs::symlink_metadata(&path).unwrap();
        sum += metadata.blocks() * 512;
        if metadata.is_dir() {
            sum += blocks(&path);
        }
    }
    sum
}

/// Returns the line of the log dir whose path ends with `end`.
fn volume(ran: &RunOutput, end: &str) -> Value {
    let mut lines = ran.kind("volume").into_iter();
    lines.find(|line| line["dir"].as_str().unwrap().ends_with(end)).unwrap()
}

/// Returns `T4` with each kind of stale file and with files that are not Kafka's, in `place`.
fn with_stale_files(place: &str) -> Tree {
    let tree = Tree::t4();
    if place != "d1" {
        test_support::apply::copy_tree(&tree.path("d1"), &tree.path(place));
    }
    for (file, len) in [
        (format!("t-9.{ID}-delete/00000000000000000000.log"), 50_000),
        (format!("t-8.{ID}-stray/00000000000000000000.log"), 20_000),
        (format!("t-7.{ID}-future/00000000000000000000.log"), 9_000),
        ("t-0/00000000000000000500.log.deleted".to_owned(), 30_000),
        ("t-0/00000000000000000600.log.cleaned".to_owned(), 5_000),
        ("t-0/00000000000000000700.index".to_owned(), 80),
        ("t-0/java_pid7.hprof".to_owned(), 70_000),
        ("__consumer_offsets-3/00000000000000000000.log".to_owned(), 1_151),
        ("backup/old.log".to_owned(), 40_000),
        ("server.log.1".to_owned(), 10_000),
    ] {
        let path = tree.path(place).join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, vec![7; len]).unwrap();
    }
    tree
}

#[test]
fn kinds_add_up_to_what_the_dir_takes() {
    let tree = with_stale_files("d1");
    // A preallocated index: long, and without blocks.
    let index = tree.t0(3000, "index");
    std::fs::File::options().write(true).open(index).unwrap().set_len(10 << 20).unwrap();
    let dir = tree.path("d1");
    let ran = run(&tree.path("."), &["volumes", "--json", "--log-dirs", dir.to_str().unwrap()]).exits(3);
    let line = volume(&ran, "d1");
    let number = |name: &str| line[name].as_u64().unwrap();
    assert_eq!(number("kafka") + number("foreign_in_dir"), blocks(&dir));
    assert!(number("kafka_logical") > 10 << 20);
    assert!((9 << 20..=10 << 20).contains(&number("sparse_indexes")));
    let kinds = line["kinds"].as_object().unwrap();
    let names: Vec<&String> = kinds.keys().collect();
    assert_eq!(
        names,
        [
            "cleaned_files",
            "delete_dirs",
            "deleted_files",
            "foreign",
            "future_dirs",
            "internal",
            "orphan_indexes",
            "own",
            "stray_dirs",
            "topics",
        ]
    );
    let of = |name: &str| kinds[name].as_u64().unwrap();
    let delete_dir = dir.join(format!("t-9.{ID}-delete"));
    let own = std::fs::metadata(&delete_dir).unwrap().blocks() * 512;
    assert_eq!(of("delete_dirs"), blocks(&delete_dir) + own);
    let deleted = dir.join("t-0/00000000000000000500.log.deleted");
    let deleted = std::fs::metadata(deleted).unwrap().blocks() * 512;
    assert_eq!(of("deleted_files"), deleted);
    assert_eq!(line["state"], "online");
    assert_eq!(number("segments"), 8);
    let name = ran.finding("foreign_name");
    assert_eq!((name["file"].as_str(), name["severity"].as_str()), (Some("backup"), Some("fatal")));
}

#[test]
fn two_dirs_on_one_full_volume_are_counted_once() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("mount"), "size=4m");
    for dir in ["mount/d1", "mount/d2"] {
        test_support::apply::copy_tree(&tree.path("d1"), &tree.path(dir));
    }
    let dirs = format!("{},{}", tree.path("mount/d1").display(), tree.path("mount/d2").display());
    let volumes = |exit| run(&tree.path("."), &["volumes", "--json", "--log-dirs", &dirs]).exits(exit);
    let ran = volumes(3);
    let first = volume(&ran, "d1");
    let second = volume(&ran, "d2");
    assert_eq!(first["shares_with"], Value::Null);
    assert_eq!(second["shares_with"], first["dir"]);
    assert_eq!((&first["total"], &first["imbalance_percent"]), (&4_194_304.into(), &0.into()));
    let used = 4_194_304 - first["free"].as_u64().unwrap();
    let kafka = first["kafka"].as_u64().unwrap() + second["kafka"].as_u64().unwrap();
    assert_eq!(first["foreign"].as_u64().unwrap(), used - kafka);
    let filler = std::fs::File::create(tree.path("mount/filler")).unwrap();
    let mut bytes = 0;
    while std::io::Write::write_all(&mut &filler, &[1; 4096]).is_ok() {
        bytes += 4096;
    }
    let ran = volumes(3);
    let first = volume(&ran, "d1");
    assert_eq!(first["free"], 0);
    assert_eq!(first["used_percent"], 100);
    assert_eq!(first["full_in_10m_s"], 0);
    assert_eq!(first["foreign"].as_u64().unwrap(), used - kafka + bytes);
    let full = ran.kind("finding").into_iter().any(|line| line["code"] == "volume" && line["severity"] == "fatal");
    assert!(full, "{}", ran.out);
}

#[test]
fn a_volume_that_can_only_be_read_says_so() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("mount"), "size=4m");
    test_support::apply::copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
    remount_tmpfs(&tree.path("mount"), "ro");
    let dir = tree.path("mount/d1");
    let ran = run(&tree.path("."), &["volumes", "--json", "--log-dirs", dir.to_str().unwrap()]).exits(3);
    assert_eq!(volume(&ran, "d1")["state"], "read_only");
}

#[test]
fn a_second_run_measures_the_growth() {
    let tree = Tree::t4();
    let dir = tree.path("d1");
    let now = jiff::Timestamp::now().as_millisecond();
    let volumes = || {
        let ran = run(&tree.path("."), &["volumes", "--json", "--log-dirs", dir.to_str().unwrap()]);
        volume(&ran, "d1")
    };
    // The fixture's files were just made, but its records are years old.
    let first = volumes();
    assert_eq!(first["rate_10m_source"], "segments");
    assert_eq!(first["rate_10m"].as_i64(), Some(0));
    let samples = tree.path("state/krescue/volumes.jsonl");
    let text = std::fs::read_to_string(&samples).unwrap();
    let mut sample: Value = serde_json::from_str(text.lines().next().unwrap()).unwrap();
    sample["at"] = (now - 600_000).into();
    sample["used"] = 0.into();
    std::fs::write(&samples, format!("{sample}\n")).unwrap();
    let second = volumes();
    assert_eq!(second["rate_10m_source"], "samples");
    assert!(second["rate_10m"].as_i64().unwrap() > 0);
}

#[test]
fn a_segment_counts_as_new_only_by_the_age_of_its_records() {
    const DAY_MS: i64 = 86_400_000;
    let tree = Tree::t4();
    let now = jiff::Timestamp::now().as_millisecond();
    let rate = || {
        let ran = run(&tree.path("."), &["volumes", "--json", "--log-dirs", "d1", "--now", &now.to_string()]);
        volume(&ran, "d1")["rate_24h"].as_i64().unwrap()
    };
    let before = rate();
    // The one segment was restored a minute ago, and has 30 days of records at 10 bytes a second.
    std::fs::create_dir(tree.path("d1/audit-0")).unwrap();
    let created = tree.path("d1/audit-0/partition.metadata");
    std::fs::copy(tree.path("d1/t-0/partition.metadata"), &created).unwrap();
    set_modified(&created, SystemTime::UNIX_EPOCH + Duration::from_millis((now - 60_000).unsigned_abs()));
    tree.write("d1/audit-0/00000000000000000000.log", vec![1; 30 * 864_000]);
    let first_entry = [&(now - 30 * DAY_MS).to_be_bytes()[..], &1_u32.to_be_bytes()].concat();
    tree.write("d1/audit-0/00000000000000000000.timeindex", [first_entry, vec![0; 1_200]].concat());
    assert_eq!(rate() - before, 10);
}

#[test]
fn blocks_after_the_end_of_a_segment_are_listed_apart() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("v"), "size=16m");
    test_support::apply::copy_tree(&tree.path("d1"), &tree.path("v/d1"));
    let volumes = |more: &[&str]| run(&tree.path("."), &[&["--log-dirs", "v/d1", "volumes"], more].concat());
    assert_eq!(volume(&volumes(&["--json"]), "d1")["preallocated"], 0);
    std::fs::create_dir(tree.path("v/d1/audit-0")).unwrap();
    let path = tree.path("v/d1/audit-0/00000000000000000000.log");
    std::fs::write(&path, vec![1; 1 << 20]).unwrap();
    let segment = std::fs::File::options().write(true).open(path).unwrap();
    rustix::fs::fallocate(&segment, rustix::fs::FallocateFlags::KEEP_SIZE, 0, 5 << 20).unwrap();
    let line = volume(&volumes(&["--json"]), "d1");
    assert_eq!(line["preallocated"], 4 << 20);
    assert_eq!(line["kafka"], blocks(&tree.path("v/d1")));
    let text = volumes(&[]).out;
    assert!(text.contains("4.00 MiB  preallocated"), "{text}");
}

#[test]
fn a_volume_counts_as_full_at_the_share_that_is_named() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("v"), "size=4m");
    let dir = tree.path("v/d1");
    test_support::apply::copy_tree(&tree.path("d1"), &dir);
    std::fs::write(tree.path("v/filler"), vec![1; 2 << 20]).unwrap();
    let volumes = |more: &[&str]| {
        let words = [&["--log-dirs", "v/d1", "volumes", "--json"], more].concat();
        run(&tree.path("."), &words)
    };
    let used = volume(&volumes(&[]), "d1")["used_percent"].as_u64().unwrap();
    assert!((30..90).contains(&used), "{used}");
    let in_use = |ran: &RunOutput| {
        let findings = ran.kind("finding");
        findings.iter().filter(|line| line["text"] == format!("The volume is {used}% full.")).count()
    };
    for (share, warnings) in [(used, 1), (used + 1, 0), (1, 1), (100, 0)] {
        let ran = volumes(&["--full-at", &share.to_string()]);
        assert_eq!(in_use(&ran), warnings, "{share}: {}", ran.out);
        // `used_percent` is rounded up.
        if share != used {
            let full = volume(&ran, "d1")["full_in_10m_s"] == 0;
            assert_eq!(full, share < used, "{share}: {}", ran.out);
        }
    }
    volumes(&["--full-at", "0"]).exits(2);
    volumes(&["--full-at", "101"]).exits(2);
}

#[test]
fn a_server_log_shows_why_a_dir_went_offline() {
    let tree = Tree::t4();
    let dir = tree.path("d1");
    let log = format!(
        "[2026-11-30 14:00:00,000] INFO Starting log manager (kafka.log.LogManager)\n\
         [2026-11-30 14:00:02,000] ERROR Error while writing to checkpoint file {0}/recovery-point-offset-checkpoint (a.LogDirFailureChannel)\n\
         java.io.IOException: No space left on device\n\
         [2026-11-30 14:00:03,000] WARN [ReplicaManager broker=1] Stopped serving replicas in dir {0} (kafka.server.ReplicaManager)\n",
        dir.display()
    );
    tree.write("server.log", log);
    let all = dir.display().to_string();
    let volumes = |more: &[&str]| {
        let words = [&["--log-dirs", &all, "volumes", "--json"], more].concat();
        run(&tree.path("."), &words)
    };
    assert_eq!(volume(&volumes(&[]), "d1")["state"], "online");
    let ran = volumes(&["--log", "server.log"]).exits(3);
    let line = volume(&ran, "d1");
    assert_eq!(line["state"], "offline");
    let cause = line["cause"].as_str().unwrap();
    assert!(cause.ends_with("java.io.IOException: No space left on device"), "{cause}");
    assert!(line["since"].is_string(), "{line}");
    let text = run(&tree.path("."), &["--log-dirs", &all, "volumes", "--log", "server.log"]).out;
    assert!(text.contains("offline"), "{text}");
}

#[test]
fn a_missing_dir_is_reported_with_the_others() {
    let tree = Tree::t4();
    let ran = run(&tree.path("."), &["--log-dirs", "d1,gone", "volumes", "--json"]).exits(3);
    assert_eq!(volume(&ran, "d1")["state"], "online");
    let line = volume(&ran, "gone");
    assert_eq!(line["state"], "missing");
    assert!(line["kafka"].is_null() || line["kafka"] == 0, "{line}");
}

#[test]
fn a_missing_segment_is_reported_only_if_the_broker_is_stopped() {
    let tree = Tree::t4();
    let volumes = || run(&tree.path("."), &["--log-dirs", "d1", "volumes", "--json"]);
    assert!(!volumes().codes().contains(&"segment_missing".to_owned()));
    for kind in ["log", "index", "timeindex"] {
        std::fs::remove_file(tree.t0(1000, kind)).unwrap();
    }
    let finding = volumes().exits(3).finding("segment_missing");
    assert_eq!((&finding["file"], &finding["offset"]), (&"t-0".into(), &1000.into()));
    let _lock = test_support::lock::hold_lock(&tree.path("d1"));
    assert!(!volumes().codes().contains(&"segment_missing".to_owned()));
}

#[test]
fn a_sparse_log_file_is_reported() {
    let tree = Tree::t4();
    let holes = || {
        let ran = run(&tree.path("."), &["--log-dirs", "d1", "volumes", "--json"]);
        let mut findings = ran.kind("finding").into_iter();
        findings.find(|line| line["text"].as_str().unwrap().contains("of unallocated space"))
    };
    assert_eq!(holes(), None);
    let log = std::fs::File::options().write(true).open(tree.t0(3000, "log"));
    log.unwrap().set_len(4 << 20).unwrap();
    assert_eq!(holes().unwrap()["file"], "t-0");
}

#[test]
fn a_dir_is_cordoned_by_the_configuration() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    let [d1, d2] = ["d1", "d2"].map(|dir| tree.path(dir).display().to_string());
    for (value, first) in [(d2.as_str(), "online"), ("*", "cordoned")] {
        tree.write("server.properties", format!("log.dirs={d1},{d2}\ncordoned.log.dirs={value}\n"));
        let ran = run(&tree.path("."), &["--config", "server.properties", "volumes", "--json"]);
        assert_eq!(volume(&ran, "d1")["state"], first);
        assert_eq!(volume(&ran, "d2")["state"], "cordoned");
    }
}

#[test]
fn two_bind_mounts_of_one_volume_share_its_space() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("v"), "size=4m");
    for (name, number) in [("b1", 1), ("b2", 2)] {
        let source = format!("v/{name}");
        tree.add_log_dir(&source, number);
        std::fs::create_dir(tree.path(name)).unwrap();
        mount(&["--bind", tree.path(&source).to_str().unwrap()], &tree.path(name));
    }
    let ran = run(&tree.path("."), &["--log-dirs", "d1,b1,b2", "volumes", "--json"]);
    let first = volume(&ran, "b1");
    let second = volume(&ran, "b2");
    assert_eq!(first["shares_with"], Value::Null);
    assert_eq!(second["shares_with"], first["dir"]);
    assert_eq!(second["total"], 4 << 20);
}
