//! A volume's mount point is named instead of the log dir inside it.

use std::fs;

use test_support::apply::contents;
use test_support::host::Host;

use super::{node_with, preflight, text_of};

/// Returns a node whose second log dir is `mount/NAME`, beside an empty `lost+found`.
fn mounted(name: &str, lines: &str) -> Host {
    let node = node_with(lines);
    fs::create_dir_all(node.path("mount/lost+found")).unwrap();
    let log_dir = node.path("mount").join(name);
    fs::create_dir_all(log_dir.parent().unwrap()).unwrap();
    fs::rename(node.path("data2"), log_dir).unwrap();
    node
}

#[track_caller]
fn assert_suggests(node: &Host, words: &str, log_dir: &str) {
    let ran = node.run(words);
    let said = format!("{}{}", ran.out, ran.err);
    assert_ne!(ran.exit, 0, "{said}");
    let advice = format!("--log-dirs {} instead", node.path(log_dir).display());
    assert!(said.contains(&advice), "{words}: {said}");
    for harmful in ["format", "Move it", "move it", "Move the directory", "from log.dirs", "SAFE TO START"] {
        assert!(!said.contains(harmful), "{words}: {said}");
    }
}

#[test]
fn preflight_suggests_the_log_dir_inside() {
    assert_suggests(&mounted("kafka-log1", ""), "--log-dirs mount preflight", "mount/kafka-log1");
}

#[test]
fn a_log_dir_two_levels_down_is_found() {
    let node = mounted("data/kafka-log1", "");
    assert_suggests(&node, "--log-dirs mount preflight", "mount/data/kafka-log1");
}

#[test]
fn the_other_commands_suggest_it_too() {
    let node = mounted("kafka-log1", "");
    for command in ["scan", "verify", "recover", "cleanup --leftovers", "segments", "volumes", "status"] {
        assert_suggests(&node, &format!("--log-dirs mount {command}"), "mount/kafka-log1");
    }
}

#[test]
fn scan_suggests_it_beside_a_log_dir_that_is_right() {
    assert_suggests(&mounted("kafka-log1", ""), "--log-dirs data1,mount scan", "mount/kafka-log1");
}

#[test]
fn a_mount_point_in_the_configuration_is_one_fatal_finding() {
    let node = mounted("kafka-log1", "log.dirs={home}/data1,{home}/mount");
    let ran = preflight(&node, "4.4.0").exits(3);
    let mut findings = ran.kind("finding");
    findings.retain(|line| line["dir"] == node.path("mount").to_str().unwrap());
    assert_eq!(findings.len(), 1, "{findings:#?}");
    assert_eq!(findings[0]["code"], "log_dir_in_subfolder");
    assert_eq!(findings[0]["severity"], "fatal");
    assert!(text_of(&findings[0]).contains("server.properties line 7"));
}

#[test]
fn fix_changes_nothing_in_the_mount_point() {
    // This name could be a partition's, so the mount point looks like a log dir without its meta.properties.
    let node = mounted("kafka-1", "");
    let before = contents(&node.path("mount"));
    node.run("--log-dirs data1,mount --kafka-version 4.4.0 preflight --fix --apply --yes-to-all");
    assert!(contents(&node.path("mount")) == before);
    assert!(node.path("mount/lost+found").exists());
}

#[test]
fn a_formatted_mount_point_does_not_get_the_advice_to_move_the_data_away() {
    let node = mounted("kafka-log1", "");
    fs::copy(node.path("mount/kafka-log1/meta.properties"), node.path("mount/meta.properties")).unwrap();
    let ran = node.run("--log-dirs mount preflight --structure --json");
    let findings = ran.kind("finding");
    let finding = findings.iter().find(|line| line["file"] == "kafka-log1").unwrap();
    assert!(text_of(finding).contains("name it as the log dir"), "{finding}");
}
