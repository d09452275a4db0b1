//! Segments that are deleted but still exist: `export` reads them, and `quarantine save` keeps them.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use krescue::demo::write_crashed;
use krescue::testing::demo::write_broker;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use test_support::lock::hold_lock;
use test_support::namespace::inside;
use test_support::program::{RunOutput, program, run};
use test_support::schema::assert_described;

use super::damage::{abort, commit, data};
use super::{batch, export, offsets, plain, segment, skipped, value};

fn krescue(home: &Path, line: &str) -> RunOutput {
    run(home, &["--log-dirs", "data"].into_iter().chain(line.split(' ')).collect::<Vec<_>>())
}

fn saved_offsets(home: &Path, saved: &Value, topic: &str) -> Vec<i64> {
    offsets(&export(home, &[topic, "--from", saved["dir"].as_str().unwrap()]).exits(0))
}

fn rename_as_deleted(path: &Path) {
    fs::rename(path, path.with_extension("log.deleted")).unwrap();
}

/// Mounts a volume of 1 MiB at `home/small`, to which no segment can be linked.
fn mount_small(home: &Path) {
    fs::create_dir(home.join("small")).unwrap();
    let mut mount = Command::new("mount");
    mount.args(["-t", "tmpfs", "-o", "size=1m", "tmpfs", "small"]).current_dir(home);
    assert!(mount.status().unwrap().success());
}

#[test]
fn what_retention_deleted_is_exported_and_saved_but_not_what_compaction_replaced() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    rename_as_deleted(&segment(home, "t-0", 0, &[plain(0), plain(1)]));
    rename_as_deleted(&segment(home, "t-0", 2, &[plain(2), plain(3)]));
    segment(home, "t-0", 2, &[plain(2)]);
    segment(home, "other-0.a1-delete", 0, &[plain(0)]);
    let by_default = export(home, &["t"]).exits(0);
    assert_eq!(offsets(&by_default), [2]);
    assert!(by_default.err.contains("--below-log-start"));
    assert_eq!(offsets(&export(home, &["t", "--below-log-start"]).exits(0)), [0, 1, 2]);

    krescue(home, "quarantine save typo").exits(4);
    krescue(home, "--read-only quarantine save").exits(4);
    krescue(home, "quarantine save --quarantine none").exits(2);
    assert!(krescue(home, "quarantine save --quarantine data/q").err.contains("inside_log_dir"));
    let saved = krescue(home, "quarantine save t --json").exits(0).lines().remove(0);
    assert_described([&saved]);
    assert_eq!(saved["files"], 1);
    fs::remove_dir_all(home.join("data/t-0")).unwrap();
    assert_eq!(saved_offsets(home, &saved, "t"), [0, 1]);

    let id = saved["plan"].as_str().unwrap();
    assert_eq!(offsets(&export(home, &["t", "--plan", id]).exits(0)), [0, 1]);
    assert_eq!(krescue(home, "quarantine ls --json").kind("kept")[0]["plan"], id);
    krescue(home, &format!("quarantine purge --plan {id} --yes-to-all")).exits(0);
    assert!(!Path::new(saved["dir"].as_str().unwrap()).exists());
    assert_eq!(krescue(home, "quarantine ls --json").out, "");
}

#[test]
fn a_save_keeps_the_outcome_of_the_transactions_that_end_in_later_segments() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    rename_as_deleted(&segment(home, "t-0", 0, &[data(0, 1), data(1, 2)]));
    rename_as_deleted(&segment(home, "t-0", 2, &[data(2, 3), plain(3), data(4, 1)]));
    // The second marker of producer 2 belongs to its next transaction.
    segment(home, "t-0", 5, &[abort(5, 2), data(6, 2), commit(7, 2)]);
    let save_with_end = |last: &[Vec<u8>]| {
        segment(home, "t-0", 8, last);
        let saved = krescue(home, "quarantine save t --json").exits(0).lines().remove(0);
        saved["dir"].as_str().unwrap().to_owned()
    };
    let early = save_with_end(&[data(8, 1), commit(9, 1)]);
    // A snapshot without producers: the version, the checksum and the count.
    let empty = [&[0, 1][..], &crc32c::crc32c(&[0; 4]).to_be_bytes(), &[0; 4]].concat();
    fs::write(home.join("data/t-0/00000000000000000005.snapshot"), empty).unwrap();
    let late = save_with_end(&[data(8, 1), commit(9, 1), commit(10, 3)]);
    fs::remove_dir_all(home.join("data/t-0")).unwrap();

    assert_eq!(offsets(&export(home, &["t", "--from", &late]).exits(0)), [0, 2, 3, 4]);
    // Producer 3 could still commit when this one was made.
    let undecided = export(home, &["t", "--from", &early]).exits(3);
    assert_eq!(offsets(&undecided), [0, 3, 4]);
    assert_eq!(skipped(&undecided), ["unknown_transaction 2..3"]);
}

#[test]
fn a_snapshot_tells_a_save_which_transactions_are_open() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    let deleted = segment(home, "t-0", 0, &[data(0, 7)]);
    rename_as_deleted(&deleted);
    segment(home, "t-0", 1, &[commit(1, 7), commit(2, 9), abort(3, 8)]);
    // Only the snapshot shows the transaction of producer 8. All fields after the id are 0, also the first offset.
    let entry = |producer: i64| [&producer.to_be_bytes()[..], &[0; 38]].concat();
    let entries = [2_i32.to_be_bytes().to_vec(), entry(7), entry(8)].concat();
    let snapshot = [&[0, 1][..], &crc32c::crc32c(&entries).to_be_bytes(), &entries].concat();
    fs::write(home.join("data/t-0/00000000000000000001.snapshot"), snapshot).unwrap();
    let saved = krescue(home, "quarantine save t --json").exits(0).lines().remove(0);
    assert_eq!(saved_offsets(home, &saved, "t"), [0]);
    let markers = fs::read(Path::new(saved["dir"].as_str().unwrap()).join("t-0.0.markers")).unwrap();
    assert_eq!(markers, [commit(1, 7), abort(3, 8)].concat());
}

#[test]
fn removed_segments_forbid_a_stop_until_their_newest_records_are_saved() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    let open =
        |name, base| File::options().read(true).append(true).open(segment(home, name, base, &[plain(base)])).unwrap();
    let _closed = open("t-0", 0);
    let mut active = open("t-0", 1);
    let _oldest = open("t-1", 0);
    segment(home, "t-1", 1, &[plain(1)]);
    let _lock = hold_lock(&home.join("data"));
    let forbids = || krescue(home, "preflight --stop --json").codes().contains(&"segment_missing".to_owned());
    assert!(!forbids());
    fs::remove_dir_all(home.join("data/t-0")).unwrap();
    fs::remove_file(home.join("data/t-1/00000000000000000000.log")).unwrap();
    assert!(forbids());
    assert_eq!(offsets(&export(home, &["t"]).exits(0)), [0, 1, 0, 1]);

    krescue(home, "quarantine save").exits(0);
    assert!(!forbids());
    active.write_all(&plain(2)).unwrap();
    assert!(forbids());
    let saved = krescue(home, "quarantine save --json").exits(0).lines().remove(0);
    assert!(!forbids());
    assert_eq!(saved_offsets(home, &saved, "t"), [0, 1, 2, 0]);
}

#[test]
fn a_save_outlasts_the_files_and_its_terminal_and_never_fills_its_volume() {
    if !inside() {
        return;
    }
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    mount_small(home);
    let large = batch(0, super::Attributes(0), -1, &[value(&vec![1; 1 << 20])]);
    segment(home, "large-0.a1-delete", 0, &[large]);
    let refused = krescue(home, "quarantine save --quarantine small").exits(4);
    assert!(refused.err.contains("not_enough_space"));
    assert_eq!(fs::read_dir(home.join("small")).unwrap().count(), 0);

    for base in 0..20 {
        segment(home, "t-0.a2-delete", base, &[plain(base)]);
    }
    let mut command = program(home);
    command.args("--log-dirs data quarantine save t --quarantine small --rate 1KiB/s".split(' '));
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    fs::remove_dir_all(home.join("data/t-0.a2-delete")).unwrap();
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGHUP).unwrap();
    assert!(child.wait().unwrap().success());
    assert_eq!(offsets(&export(home, &["t", "--from", "small"]).exits(0)), (0..20).collect::<Vec<_>>());
}

#[test]
#[ignore = "slow"]
fn a_deleted_topic_is_named_until_it_is_saved_and_a_moved_replica_is_not() {
    let temp = tempfile::tempdir().unwrap();
    let broker = write_crashed(temp.path()).unwrap();
    let krescue = |line: &str| {
        let words = ["--config", broker.config.to_str().unwrap()].into_iter().chain(line.split(' '));
        run(temp.path(), &words.collect::<Vec<_>>())
    };
    let verdict = || krescue("preflight --json").summary()["verdict_text"].clone();
    let names = || {
        ["status", "preflight", "cleanup --stale-files"]
            .map(|command| krescue(command).out.contains("quarantine save orders"))
    };
    let before = verdict();
    let current = broker.log_dirs.iter().map(|dir| dir.join("orders-1")).find(|dir| dir.exists()).unwrap();
    let old = current.with_extension("a1-delete");
    fs::create_dir(&old).unwrap();
    fs::write(old.join("00000000000000000000.log"), plain(0)).unwrap();
    fs::copy(current.join("partition.metadata"), old.join("partition.metadata")).unwrap();
    assert_eq!(names(), [false; 3]);

    // With another id, the dir is that of a topic which was deleted and created again.
    fs::write(old.join("partition.metadata"), "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg").unwrap();
    assert_eq!((names(), verdict()), ([true; 3], before));
    let plan = || krescue("cleanup --stale-files").out.to_lowercase();
    assert!(!plan().contains("no data loss"), "{}", plan());
    let saved = krescue("quarantine save orders --json").exits(0).lines().remove(0);
    assert_eq!(saved_offsets(temp.path(), &saved, "orders"), [0]);
    assert_eq!(names(), [false; 3]);
    assert!(plan().contains("no data loss"), "{}", plan());
}

#[test]
fn writes_after_a_save_do_not_forbid_a_stop_if_another_replica_is_in_sync() {
    let temp = tempfile::tempdir().unwrap();
    let broker = write_broker(temp.path()).unwrap();
    let krescue = |words: &[&str]| run(temp.path(), &[&["--config", broker.config.to_str().unwrap()], words].concat());
    let forbids = || krescue(&["preflight", "--stop", "--json"]).codes().contains(&"segment_missing".to_owned());
    let log_dir = broker.log_dirs.iter().find(|dir| dir.join("orders-1").exists()).unwrap();
    let _lock = hold_lock(log_dir);
    let path = log_dir.join("orders-1/00000000000000008999.log");
    fs::write(&path, plain(8999)).unwrap();
    let mut active = File::options().read(true).append(true).open(&path).unwrap();
    fs::remove_file(path).unwrap();
    assert!(forbids());
    krescue(&["quarantine", "save"]).exits(0);
    active.write_all(&plain(9000)).unwrap();
    assert!(!forbids());
}
