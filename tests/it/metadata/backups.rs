//! `metadata backup`, and the rebuild from its file.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;
use test_support::apply::copy_tree;
use test_support::lock::hold_lock;
use test_support::metadata_damage::{damage, names};
use test_support::namespace::{inside, mount};
use test_support::schema::assert_described;

use super::node::{Node, config};

fn save(node: &Node, more: &[&str]) -> Value {
    let ran = node.metadata(&[&["backup", "--to", "backups"], more].concat());
    ran.exits(0).kind("metadata_backup").remove(0)
}

/// Makes a backup, and returns its absolute path.
fn backup_of(node: &Node) -> String {
    let path = node.path(save(node, &[])["file"].as_str().unwrap());
    path.display().to_string()
}

fn change(node: &Node, retention: &str) {
    node.append(&[config(2, "orders", "retention.ms", Some(retention))]);
}

#[test]
fn a_backup_is_private_and_changes_no_log_dir() {
    let node = Node::new();
    let before = node.files();
    let saved = save(&node, &[]);
    let file = saved["file"].as_str().unwrap();
    assert!(node.files() == before);
    assert_eq!(fs::metadata(node.path(file)).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(names(&node.path("backups")).len(), 1);

    let verified = node.metadata(&["backup", "--verify", file]).exits(0).kind("metadata_backup").remove(0);
    let image = node.metadata(&["show"]).kind("metadata_image").remove(0);
    for field in ["end_offset", "epoch", "features", "acls", "scram_credentials", "quotas"] {
        assert_eq!(verified[field], image[field], "{field}");
    }
    assert_eq!(verified["source"], "stopped_node");
    assert_described([&saved, &verified]);
    let inside = node.metadata(&["backup", "--to", "data2/new/backups"]).exits(2);
    assert_eq!(inside.summary()["error_code"], "inside_log_dir");
}

#[test]
fn a_running_node_without_a_controller_gives_its_files() {
    let node = Node::small();
    let _lock = hold_lock(&node.path("data1"));
    let last = node.log.segments().pop().unwrap();
    let end = node.check()["end_offset"].clone();
    change(&node, "5000");
    node.log.edit(&last, |bytes| bytes.truncate(bytes.len() - 9));
    let ran = node.metadata(&["backup", "--to", "backups", "--now", "4000000000000"]).exits(3);
    let saved = ran.kind("metadata_backup").remove(0);
    assert_eq!([&saved["source"], &saved["end_offset"]], [&"running_node".into(), &end]);
    assert!(saved["warnings"][0].as_str().unwrap().contains("may not follow"));
}

#[test]
fn only_the_newest_backups_of_this_cluster_are_kept() {
    let node = Node::small();
    let mut files = Vec::new();
    fs::create_dir(node.path("backups")).unwrap();
    let foreign = ["metadata-other-20200101T000000Z-1-5.backup", "notes.txt"];
    for name in foreign {
        fs::write(node.path("backups").join(name), "").unwrap();
    }
    for retention in ["1", "2", "3"] {
        change(&node, retention);
        files.push(node.path(save(&node, &["--keep", "2"])["file"].as_str().unwrap()));
    }
    assert_eq!(save(&node, &["--keep", "2"])["written"], false);
    assert_eq!(files.iter().map(|file| file.exists()).collect::<Vec<_>>(), [false, true, true]);
    assert_eq!(names(&node.path("backups")).len(), 2 + foreign.len());
    node.text(&["metadata", "backup", "--to", "backups", "--keep", "0"]).exits(2);
}

#[test]
fn a_timer_does_not_replace_good_backups_after_a_loss() {
    let node = Node::small();
    save(&node, &[]);
    let before = names(&node.path("backups"));
    let refused = |code: &str| {
        let ran = node.metadata(&["backup", "--to", "backups", "--keep", "1"]).exits(4);
        assert_eq!(ran.summary()["error_code"], code);
        assert_eq!(names(&node.path("backups")), before);
    };
    damage("flipped bit above")(&node.log);
    refused("metadata_incomplete");
    node.log.end_before("late");
    refused("metadata_conflict");
    node.log.lose();
    refused("metadata_incomplete");
    // A new log is far ahead of the backup, but has none of its topics.
    for dir in ["data1/orders-0", "data2/orders-1", "data1/orders-2"] {
        fs::write(node.path(dir).join("partition.metadata"), "version: 0\ntopic_id: J8aAPcfLQt2bqs1JT_rMgQ").unwrap();
    }
    node.apply(&["rebuild"]);
    refused("metadata_conflict");
}

#[test]
fn a_damaged_backup_is_refused() {
    let node = Node::small();
    let whole = fs::read(backup_of(&node)).unwrap();
    node.log.lose();
    for position in [0, 50, whole.len() / 2, whole.len() - 73, whole.len() - 1] {
        let mut flipped = whole.clone();
        flipped[position] ^= 1;
        for bytes in [&flipped[..], &whole[..position]] {
            fs::write(node.path("bad"), bytes).unwrap();
            let ran = node.metadata(&["backup", "--verify", "bad"]).exits(2);
            assert_eq!(ran.summary()["error_code"], "file_invalid");
        }
    }
    node.refuses(&["rebuild", "--backup", "bad"], "file_invalid");
    node.refuses(&["repair", "--backup", "bad"], "usage");
}

#[test]
fn a_backup_of_another_cluster_is_refused() {
    let node = Node::small();
    let other = Node::small();
    other.replace("data1/meta.properties", "MkU3OEVBNTcwNTJENDM2Qg", "J8aAPcfLQt2bqs1JT_rMgQ");
    node.log.lose();
    node.refuses(&["rebuild", "--backup", &backup_of(&other)], "cluster_mismatch");
}

#[test]
fn a_restore_follows_the_disks_and_lists_the_changes() {
    let node = Node::new();
    let old = Node::new();
    old.log.end_before("late");
    let backup = backup_of(&old);
    node.log.lose();
    let dirs_of = |topic: &str| {
        let dirs = ["data1", "data2"].map(|name| node.path(name));
        let all = dirs.iter().flat_map(|dir| names(dir).into_iter().map(move |name| dir.join(name)));
        all.filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with(topic)).collect::<Vec<_>>()
    };
    for dir in dirs_of("payments-") {
        fs::remove_dir_all(dir).unwrap();
    }
    node.keep_high_watermarks(|line| !line.starts_with("payments "));
    copy_tree(&node.path("data1/orders-0"), &node.path("data1/orders-3"));
    let moved = Node::small().into_second_broker();
    moved.log.lose();
    for (host, dir) in [(&node, "data2/orders-1"), (&moved, "data1/orders-0"), (&moved, "data1/orders-2")] {
        fs::remove_dir_all(host.path(dir)).unwrap();
    }
    // A startup on the empty log has made the moved partition a stray.
    moved.make_stray("data2/orders-1");

    let out = node.apply(&["rebuild", "--backup", &backup, "--facts", &moved.export()]).out;
    for change in [
        "without settings: last, late.",
        "no broker has a directory: payments.",
        "orders (3 to 4 partitions)",
        "Moved to other brokers since the backup: orders-1.",
        "may have changed since",
    ] {
        assert!(out.contains(change), "{change}: {out}");
    }
    let shown = node.metadata(&["show"]);
    let mut partitions = shown.kind("metadata_partition");
    assert!(partitions.iter().all(|partition| partition["topic"] != "payments"));
    partitions.retain(|partition| partition["topic"] == "orders");
    let replicas: Vec<String> = partitions.iter().map(|partition| partition["replicas"].to_string()).collect();
    assert_eq!(replicas, ["[1]", "[2]", "[1]", "[1]"]);
    assert_eq!(node.configs("orders")["retention.ms"], "-1");
}

#[test]
fn trusted_settings_stay_and_no_counter_goes_back() {
    let node = Node::new();
    change(&node, "5000");
    let backup = backup_of(&node);
    let before = node.metadata(&["show"]);
    node.log.lose();
    let segment = fs::File::open(node.path("data1/orders-0/00000000000000000000.log")).unwrap();
    segment.set_modified(UNIX_EPOCH + Duration::from_secs(2_000_000_000)).unwrap();
    node.refuses(&["rebuild", "--backup", "none", "--trust-settings"], "precondition");
    node.apply(&["rebuild", "--backup", &backup, "--trust-settings"]);

    let after = node.metadata(&["show"]);
    assert_eq!(after.kind("metadata_topic"), before.kind("metadata_topic"));
    let [old, new] = [&before, &after].map(|ran| ran.kind("metadata_image").remove(0));
    for field in ["features", "acls", "scram_credentials", "quotas", "broker_configs"] {
        assert_eq!(new[field], old[field], "{field}");
    }
    for field in ["epoch", "next_producer_id"] {
        assert!(new[field].as_i64() > old[field].as_i64(), "{field}");
    }
    // An idle controller writes two records a second, and the partitions were written for six more years.
    assert!(new["end_offset"].as_i64() > Some(2 * 6 * 365 * 86_400));
    for (old, new) in before.kind("metadata_partition").iter().zip(after.kind("metadata_partition")) {
        assert!(new["leader_epoch"].as_i64() > old["leader_epoch"].as_i64());
    }
    assert!(!node.run(&["preflight"]).out.contains("retention_suspended"));
}

#[test]
fn a_backup_of_format_1_is_restored() {
    let node = Node::new();
    let topics = node.metadata(&["show"]).kind("metadata_topic");
    node.log.lose();
    let backup = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/metadata-backup/format-1.backup");
    node.apply(&["rebuild", "--backup", backup, "--trust-settings"]);
    assert_eq!(node.metadata(&["show"]).kind("metadata_topic"), topics);
}

fn next_command(node: &Node, words: &[&str]) -> String {
    node.run(words).summary()["next_command"].to_string()
}

#[test]
fn the_next_step_restores_the_newest_intact_backup() {
    let node = Node::new();
    let [_, intact, damaged] = ["1", "2", "3"].map(|retention| {
        change(&node, retention);
        backup_of(&node)
    });
    fs::write(damaged, "").unwrap();
    assert_eq!(node.check()["command"], Value::Null);
    node.log.lose();
    for words in [&["preflight"][..], &["metadata", "repair"]] {
        let next = next_command(&node, words);
        assert!(next.contains("rebuild") && next.contains(&intact), "{next}");
    }
    assert_eq!(node.check()["command"], format!("krescue metadata rebuild --backup {intact}"));
    assert!(node.metadata(&["rebuild"]).out.contains(&intact));
}

#[test]
fn the_backup_of_the_timer_is_found_without_its_state_dir() {
    if !inside() {
        return;
    }
    let unit = include_str!("../../../packaging/krescue-metadata-backup.service");
    let dir = unit.split(' ').skip_while(|word| *word != "--to").nth(1).unwrap();
    assert!(dir.starts_with("/var/"));
    mount(&["-t", "tmpfs", "tmpfs"], "/var".as_ref());
    let node = Node::new();
    node.metadata(&["backup", "--to", dir]).exits(0);
    fs::remove_dir_all(node.state()).unwrap();
    node.log.lose();
    assert!(next_command(&node, &["preflight"]).contains(dir));
}

#[test]
fn a_backup_replaces_a_merge_only_if_it_drops_no_change() {
    for (is_outdated, repair) in [(false, "rebuild"), (true, "merge")] {
        let node = Node::new();
        let backup = backup_of(&node);
        if is_outdated {
            change(&node, "5000");
        }
        damage("flipped bit above")(&node.log);
        assert_eq!(node.check()["repair"], repair);
        assert_eq!(next_command(&node, &["preflight"]).contains(&backup), !is_outdated);
    }
}

#[test]
fn the_last_backup_before_each_rebuild_outlives_the_rotation() {
    let node = Node::small();
    let rotate = |changes: u32| {
        (0..changes).for_each(|number| change(&node, &number.to_string()));
        node.path(save(&node, &["--keep", "2"])["file"].as_str().unwrap())
    };
    let mut files = vec![rotate(0), rotate(1)];
    node.log.lose();
    node.apply(&["rebuild", "--backup", "none"]);
    files.extend([rotate(0), rotate(1)]);
    // The broker has led the partition in its new epoch. The second rebuild gives the log the same epoch as the first.
    fs::write(node.path("data1/orders-0/leader-epoch-checkpoint"), "0\n1\n1005 0\n").unwrap();
    node.log.lose();
    node.apply(&["rebuild", "--backup", "none"]);
    files.extend([rotate(2), rotate(1), rotate(1)]);
    let kept: Vec<bool> = files.iter().map(|file| file.exists()).collect();
    assert_eq!(kept, [false, true, false, true, false, true, true]);
}

#[test]
fn the_backup_is_proposed_after_kafka_has_started_without_its_metadata() {
    let node = Node::small();
    let backup = backup_of(&node);
    node.log.end_before("orders");
    let strays = ["data1/orders-0", "data2/orders-1", "data1/orders-2"].map(|dir| node.make_stray(dir));
    let summary = node.run(&["preflight"]).summary();
    assert_eq!(summary["verdict"], "do_not_start");
    assert!(summary["next_command"].to_string().contains(&backup), "{summary}");
    fs::remove_file(backup).unwrap();
    // The log begins at offset 0 and never deleted the topic, which proves the loss too.
    assert_eq!(node.run(&["preflight"]).finding("metadata_log")["severity"], "loss");
    for stray in strays {
        fs::write(node.path(&stray).join("00000000000000000000.log"), "").unwrap();
    }
    assert_eq!(node.run(&["preflight"]).finding("metadata_log")["severity"], "warning");
}
