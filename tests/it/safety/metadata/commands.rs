//! Each command reports the metadata log, or says that it did not check it.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, lchown};
use std::path::Path;

use test_support::lock::hold_lock;
use test_support::metadata_log::{Log, PAYLOAD, segment};
use test_support::program::{RunOutput, run_output};
use test_support::test_host::{NOBODY, unprivileged_program};

use super::node::{Found, Node};

const DAMAGED: &str = "metadata_damaged";

fn with_separate_metadata_dir() -> Node {
    let mut node = Node::only_voter();
    let moved = Log(node.path("metadata/__cluster_metadata-0"));
    fs::create_dir(node.path("metadata")).unwrap();
    fs::rename(&node.log.0, &moved.0).unwrap();
    node.log = moved;
    let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=J8aAPcfLQt2bqs1JT_rMgQ\n";
    fs::write(node.path("metadata/meta.properties"), meta).unwrap();
    let more = format!("controller.quorum.voters=1@127.0.0.1:0\nmetadata.log.dir={}", node.path("metadata").display());
    node.configure("broker,controller", &more, &["data1", "data2"]);
    node
}

#[track_caller]
fn assert_not_checked(ran: &RunOutput) {
    assert_ne!(ran.summary()["verdict"], "safe_to_start");
    let mut findings = ran.kind("finding");
    findings.retain(|line| line["rule"] == "metadata_log");
    assert_eq!(findings.len(), 1, "{}", ran.out);
    assert_eq!(findings[0]["code"], "not_looked_at");
}

#[test]
fn preflight_names_the_file_and_the_byte_in_text() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), 256 + PAYLOAD, 1);
    let out = node.run(&["preflight"]).exits(3).out;
    assert!(out.starts_with("DO NOT START"), "{out}");
    for expected in [&segment(35), "256", "offset 39"] {
        assert!(out.contains(expected), "{out}");
    }
}

#[test]
fn preflight_with_structure_still_checks_the_metadata_log() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    Found::only(&node.run(&["preflight", "--structure", "--json"]).exits(3)).is(DAMAGED, "loss");
}

#[test]
fn verify_without_a_selection_includes_the_metadata_log() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    let ran = node.run(&["verify", "--json"]).exits(3);
    Found::only(&ran).is(DAMAGED, "loss");
    let logs = ran.kind("verified");
    let bad: Vec<_> = logs.iter().filter(|log| log["good"] == false).map(|log| &log["dir_name"]).collect();
    assert_eq!(bad, ["__cluster_metadata-0"]);
    assert_eq!(logs.len(), 34);
}

#[test]
fn verify_counts_the_segments_of_an_undamaged_metadata_log() {
    let node = Node::only_voter();
    let ran = node.run(&["verify", "--json", "--partition", "__cluster_metadata-0"]).exits(0);
    let logs = ran.kind("verified");
    assert_eq!(logs.len(), 1);
    assert_eq!(logs[0]["segments"], 16);
}

#[test]
fn verify_of_another_partition_leaves_the_metadata_log_out() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.run(&["verify", "--partition", "orders-0"]).exits(0);
}

#[test]
fn verify_with_resume_checks_the_metadata_log_again() {
    let node = Node::only_voter();
    node.run(&["verify"]).exits(0);
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.run(&["verify", "--resume"]).exits(3);
}

#[test]
fn status_counts_the_damage() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    let ran = node.run(&["status", "--json"]).exits(3);
    assert_eq!(ran.kind("status")[0]["preflight"]["loss"], 1);
}

#[test]
fn an_undamaged_log_in_metadata_log_dir_is_safe() {
    with_separate_metadata_dir().assert_safe();
}

#[test]
fn a_damaged_log_in_metadata_log_dir_is_found() {
    let node = with_separate_metadata_dir();
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(35), 0, 35)
        .says("3 partition dirs to -stray: last-0, late-0, late-1.");
}

#[test]
fn a_running_broker_leaves_the_log_not_checked() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    let _lock = hold_lock(&node.path("data1"));
    assert_not_checked(&node.preflight());
}

#[test]
fn verify_checks_the_log_of_a_running_broker() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    let _lock = hold_lock(&node.path("data1"));
    let ran = node.run(&["verify", "--json", "--partition", "__cluster_metadata-0"]);
    Found::only(&ran.exits(3)).is(DAMAGED, "loss");
}

#[test]
fn log_dirs_without_the_metadata_log_leave_it_not_checked() {
    let node = Node::only_voter();
    assert_not_checked(&node.run_on(&["--log-dirs", "data2"], &["preflight", "--json"]));
}

#[test]
fn verify_says_that_the_log_dirs_do_not_hold_the_metadata_log() {
    let node = Node::only_voter();
    let out = node.run_on(&["--log-dirs", "data2"], &["verify"]).exits(0).out;
    assert!(out.contains("The metadata log was not checked"), "{out}");
}

#[test]
fn a_copy_named_with_log_dirs_is_checked_in_place_of_the_configured_log() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.configure("broker,controller", "controller.quorum.voters=1@127.0.0.1:0", &["elsewhere"]);
    let ran = node.run(&["--log-dirs", "data1,data2", "preflight", "--json"]);
    Found::only(&ran.exits(3)).is(DAMAGED, "loss");
}

fn give_to_nobody(path: &Path) {
    lchown(path, Some(NOBODY), Some(NOBODY)).unwrap();
    for entry in fs::read_dir(path).into_iter().flatten() {
        give_to_nobody(&entry.unwrap().path());
    }
}

#[test]
fn an_unreadable_segment_leaves_the_log_not_checked() {
    let node = Node::only_voter();
    fs::set_permissions(node.log.0.join(segment(35)), fs::Permissions::from_mode(0o000)).unwrap();
    if nix::unistd::geteuid().is_root() {
        give_to_nobody(&node.path("."));
    }
    let mut command = unprivileged_program(&node.path("."));
    command.args(["--config", "server.properties", "--kafka-version", "4.4.0", "preflight", "--json"]);
    assert_not_checked(&run_output(command.output().unwrap()).exits(3));
}
