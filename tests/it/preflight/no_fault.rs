//! States from the drill without a fault. No checking command may claim damage or loss in them.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tempfile::TempDir;
use test_support::alarms::Moment;
use test_support::fixture::{TOPIC_ID, Tree, file_name, modified, set_modified};
use test_support::lock::hold_lock_as_broker;
use test_support::ports::stop_listening;
use test_support::program::{RunOutput, program, run};
use test_support::sweep;

/// One node of an unpacked state.
struct Node {
    folder: PathBuf,
    version: &'static str,
    _home: Rc<TempDir>,
}

impl Node {
    fn of(version: &'static str, name: &str) -> Self {
        nodes(version).into_iter().find(|node| node.folder.ends_with(name)).unwrap()
    }

    fn now_ms(&self) -> String {
        fs::read_to_string(self.folder.with_file_name("now")).unwrap()
    }

    fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.now_ms().parse().unwrap())
    }

    fn alarms(&self) -> BTreeSet<String> {
        let now = self.now_ms();
        let moment = Moment { node: &self.folder, version: self.version, is_running: false, down_at: Some(&now) };
        let home = &self.folder;
        moment.false_alarms(&|| program(home), &self.folder.with_extension("answers"))
    }

    fn check_metadata(&self) -> RunOutput {
        self.run("metadata check")
    }

    /// Checks whether a cleanup of the strays would delete the dir at the path `stray`.
    fn deletes(&self, stray: &str) -> bool {
        let (dir, name) = stray.rsplit_once('/').unwrap();
        let plan = self.run(&format!("cleanup --strays --quarantine none --on {dir}"));
        plan.kind("step").iter().any(|step| step.to_string().contains(name))
    }

    fn run(&self, command: &str) -> RunOutput {
        let words = format!("--config config/server.properties --kafka-version {} {command} --json", self.version);
        let words: Vec<_> = words.split(' ').collect();
        run(&self.folder, &words)
    }
}

/// Unpacks the states of `version`, and returns their nodes.
fn nodes(version: &'static str) -> Vec<Node> {
    let temporary = Rc::new(tempfile::tempdir().unwrap());
    let home = temporary.path();
    let archive = format!("{}/tests/golden/no-fault/{version}.tar.zst", env!("CARGO_MANIFEST_DIR"));
    krescue::testing::disk::unpack(&fs::read(archive).unwrap(), home).unwrap();
    let states = fs::read_dir(home).unwrap().map(|entry| entry.unwrap().path());
    let nodes = states.flat_map(|state| [state.join("node1"), state.join("node2")]);
    let mut nodes: Vec<_> = nodes.filter(|dir| dir.exists()).collect();
    nodes.sort();
    for node in &nodes {
        let file = node.join("config/server.properties");
        let mut config = fs::read_to_string(&file).unwrap();
        for port in [9091, 9092, 9100] {
            let free = stop_listening(TcpListener::bind("127.0.0.1:0").unwrap());
            config = config.replace(&format!("127.0.0.1:{port}"), &free.to_string());
        }
        fs::write(file, config.replace("NODE", node.to_str().unwrap())).unwrap();
    }
    let node = |folder| Node { folder, version, _home: Rc::clone(&temporary) };
    nodes.into_iter().map(node).collect()
}

fn assert_quiet(version: &'static str) {
    let nodes = nodes(version);
    assert!(nodes.len() >= 3);
    let mut alarms: Vec<_> = sweep::slice(&nodes, 8).map(|node| (&node.folder, node.alarms())).collect();
    alarms.retain(|of_node| !of_node.1.is_empty());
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
#[ignore = "slow"]
fn a_flipped_bit_in_the_same_state_raises_one() {
    let node = Node::of("4.4.0", "stopped/node2");
    let copies = ["a", "b"].map(|disk| node.folder.join(format!("disks/{disk}/data/table-0/{:020}.log", 0)));
    let segment = copies.iter().find(|path| path.exists()).unwrap();
    let mut bytes = fs::read(segment).unwrap();
    bytes[30] ^= 1;
    fs::write(segment, bytes).unwrap();
    let alarms = node.alarms();
    assert!(alarms.iter().any(|alarm| alarm.starts_with("verify: loss")), "{alarms:?}");
}

#[test]
fn two_copies_are_the_end_of_a_move_only_while_kafka_has_both_log_dirs() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "t-0", 4);
    let is_reported = |command: &str| {
        let answer = run(&tree.path(""), &["--log-dirs", "d1,d2", command, "--json"]);
        answer.codes().iter().any(|code| code == "duplicate_partition")
    };
    assert!(is_reported("preflight") && is_reported("scan"));
    let _first = hold_lock_as_broker(&tree.path("d1"));
    assert!(is_reported("preflight"));
    let _second = hold_lock_as_broker(&tree.path("d2"));
    assert!(!is_reported("preflight") && !is_reported("scan"));
}

#[test]
fn an_unknown_stray_is_reported_unless_its_deletion_can_have_expired() {
    let node = Node::of("4.4.0", "rolling-after-a-long-stop/node2");
    let check = |exit| {
        let answer = node.check_metadata().exits(exit);
        assert_eq!(answer.kind("metadata_log")[0]["strays"], 1);
    };
    check(0);
    let stray = "disks/b/data/scratch-1.4b019489f8914505ab7c06a19a550d95-stray";
    let file = node.folder.join(stray).join("partition.metadata");
    // The log covers the topic's whole life, and has no record of it.
    set_modified(&file, node.now());
    check(3);
    // The metadata knows nothing from the topic's time.
    set_modified(&file, UNIX_EPOCH);
    check(3);
}

#[test]
#[ignore = "slow"]
fn segments_before_the_oldest_snapshot_show_that_a_topic_was_not_deleted() {
    let node = Node::of("4.4.0", "moving/node2");
    let log = node.folder.join("metadata/__cluster_metadata-0");
    let segment = |base| log.join(file_name(base, "log"));
    let stray = "disks/b/data/scratch-1.a79bb3515bce4f67a2f848420a97456e-stray";
    let file = node.folder.join(stray).join("partition.metadata");
    // The log has the deletion of this topic, but none of the next.
    assert!(node.deletes(stray));
    fs::write(&file, format!("version: 0\ntopic_id: {TOPIC_ID}")).unwrap();
    // The oldest snapshot ends at offset 444.
    set_modified(&file, modified(&segment(279)));
    fs::remove_file(segment(0)).unwrap();
    node.check_metadata().exits(3);
    assert!(!node.deletes(stray));
    for base in [39, 73, 126, 279, 347] {
        fs::remove_file(segment(base)).unwrap();
    }
    node.check_metadata().exits(0);
    assert!(node.deletes(stray));
}

#[test]
fn an_assigned_stray_is_restored_unless_it_was_reassigned_after_its_last_write() {
    let node = Node::of("3.9.1", "reassigned-back/node2");
    let repair = || node.check_metadata().kind("metadata_log")[0]["repair"].clone();
    let stray = "disks/a/data/reassigned-0.2837a5834fca463f9822173385628955-stray";
    let file = |name: &str| node.folder.join(stray).join(name);
    let epochs = |text: &str| fs::write(file("leader-epoch-checkpoint"), text).unwrap();
    let original = fs::read_to_string(file("leader-epoch-checkpoint")).unwrap();
    assert_eq!(repair(), "none");
    // A later epoch counts although the files look old.
    epochs("0\n1\n99 192\n");
    assert_eq!(repair(), "restore_strays");
    // Without epochs, the time of the segments decides.
    epochs("");
    assert_eq!(repair(), "none");
    set_modified(&file(&file_name(148, "log")), node.now());
    assert_eq!(repair(), "restore_strays");
    // The startup has only trimmed the segment.
    epochs(&original);
    assert_eq!(repair(), "none");
    // The directory belongs to the new assignment.
    set_modified(&file("partition.metadata"), node.now());
    assert_eq!(repair(), "restore_strays");
}
