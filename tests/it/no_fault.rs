//! States from the drill without a fault. No checking command may claim damage or loss in them.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use crate::support::alarms::Moment;
use crate::support::fixture::Tree;
use crate::support::lock::hold_lock_as_broker;
use crate::support::ports::stop_listening;
use crate::support::program::run;

/// Unpacks the states of `version` into `home`, and returns the node of each.
fn nodes(home: &Path, version: &str) -> Vec<PathBuf> {
    let archive = format!(
        "{}/tests/golden/no-fault/{version}.tar.zst",
        env!("CARGO_MANIFEST_DIR")
    );
    krescue::disk::unpack(&fs::read(archive).unwrap(), home).unwrap();
    let states = fs::read_dir(home).unwrap().map(|it| it.unwrap().path());
    let nodes = states.flat_map(|it| [it.join("node1"), it.join("node2")]);
    let nodes: Vec<_> = nodes.filter(|it| it.exists()).collect();
    for node in &nodes {
        let file = node.join("config/server.properties");
        let mut config = fs::read_to_string(&file).unwrap();
        for port in [9091, 9092, 9100] {
            let free = stop_listening(TcpListener::bind("127.0.0.1:0").unwrap());
            config = config.replace(&format!("127.0.0.1:{port}"), &free.to_string());
        }
        fs::write(file, config.replace("NODE", node.to_str().unwrap())).unwrap();
    }
    nodes
}

fn assert_quiet(version: &str) {
    let home = tempfile::tempdir().unwrap();
    let nodes = nodes(home.path(), version);
    assert!(nodes.len() >= 3, "{nodes:?}");
    let mut alarms = Vec::new();
    for node in &nodes {
        let now = fs::read_to_string(node.with_file_name("now")).unwrap();
        let moment = Moment {
            node,
            version,
            is_running: false,
            down_at: Some(&now),
        };
        let found = moment.false_alarms(
            env!("CARGO_BIN_EXE_krescue").as_ref(),
            &node.with_extension("answers"),
        );
        alarms.extend(found.iter().map(|it| format!("{}: {it}", node.display())));
    }
    assert!(alarms.is_empty(), "{alarms:#?}");
}

#[test]
fn undamaged_nodes_of_4_4_0_raise_no_alarm() {
    assert_quiet("4.4.0");
}

#[test]
fn undamaged_nodes_of_3_9_1_raise_no_alarm() {
    assert_quiet("3.9.1");
}

#[test]
fn a_flipped_bit_in_the_same_state_raises_one() {
    let (home, version) = (tempfile::tempdir().unwrap(), "4.4.0");
    nodes(home.path(), version);
    let node = &home.path().join("stopped/node2");
    let copies = ["a", "b"].map(|it| node.join(format!("disks/{it}/data/table-0/{:020}.log", 0)));
    let segment = copies.iter().find(|it| it.exists()).unwrap();
    let mut bytes = fs::read(segment).unwrap();
    bytes[30] ^= 1;
    fs::write(segment, bytes).unwrap();
    let now = fs::read_to_string(node.with_file_name("now")).unwrap();
    let moment = Moment {
        node,
        version,
        is_running: false,
        down_at: Some(&now),
    };
    let alarms = moment.false_alarms(
        env!("CARGO_BIN_EXE_krescue").as_ref(),
        &home.path().join("answers"),
    );
    assert!(
        alarms.iter().any(|it| it.starts_with("verify: loss")),
        "{alarms:?}"
    );
}

#[test]
fn two_copies_are_the_end_of_a_move_only_while_kafka_has_both_log_dirs() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "t-0", 4);
    let is_reported = |command: &str| {
        let answer = run(&tree.path(""), &["--log-dirs", "d1,d2", command, "--json"]);
        answer.codes().iter().any(|it| it == "duplicate_partition")
    };
    assert!(is_reported("preflight") && is_reported("scan"));
    let _first = hold_lock_as_broker(&tree.path("d1"));
    assert!(is_reported("preflight"));
    let _second = hold_lock_as_broker(&tree.path("d2"));
    assert!(!is_reported("preflight") && !is_reported("scan"));
}

#[test]
fn an_unknown_stray_is_reported_unless_its_deletion_can_have_expired() {
    let home = tempfile::tempdir().unwrap();
    nodes(home.path(), "4.4.0");
    let node = home.path().join("rolling-after-a-long-stop/node2");
    let check = |exit| {
        let config = "config/server.properties";
        let answer = run(
            &node,
            &[
                "--config",
                config,
                "--kafka-version",
                "4.4.0",
                "metadata",
                "check",
                "--json",
            ],
        );
        assert_eq!(answer.exits(exit).kind("metadata_log")[0]["strays"], 1);
    };
    check(0);
    let stray = node.join("disks/b/data/scratch-1.4b019489f8914505ab7c06a19a550d95-stray");
    let file = fs::File::open(stray.join("partition.metadata")).unwrap();
    let now = fs::read_to_string(node.with_file_name("now")).unwrap();
    // The log covers the topic's whole life, and has no record of it.
    file.set_modified(UNIX_EPOCH + Duration::from_millis(now.parse().unwrap()))
        .unwrap();
    check(3);
    // The metadata knows nothing from the topic's time.
    file.set_modified(UNIX_EPOCH).unwrap();
    check(3);
}

#[test]
fn an_assigned_stray_is_restored_unless_it_was_reassigned_after_its_last_write() {
    let home = tempfile::tempdir().unwrap();
    nodes(home.path(), "3.9.1");
    let node = home.path().join("reassigned-back/node2");
    let repair = || {
        let words = "--config config/server.properties --kafka-version 3.9.1 metadata check --json";
        run(&node, &words.split(' ').collect::<Vec<_>>()).kind("metadata_log")[0]["repair"].clone()
    };
    assert_eq!(repair(), "none");
    let stray = node.join("disks/a/data/reassigned-0.2837a5834fca463f9822173385628955-stray");
    let file = fs::File::open(stray.join("00000000000000000148.log")).unwrap();
    let now = fs::read_to_string(node.with_file_name("now")).unwrap();
    file.set_modified(UNIX_EPOCH + Duration::from_millis(now.parse().unwrap()))
        .unwrap();
    assert_eq!(repair(), "restore_strays");
}
