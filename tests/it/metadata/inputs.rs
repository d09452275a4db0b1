//! A repair does not take silence, partial input, the wrong node's settings or an unknown release for a fact.

use std::fs;
use std::net::TcpStream;
use std::time::Duration;

use serde_json::Value;
use test_support::program::plan_of;

use super::node::{Node, ONLY_VOTER};
use super::refusals::{down_voters, lost};

pub(super) const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Returns a listener whose queue is full, so that a further connection times out, and the connections in that queue.
fn silent_controller() -> (std::net::TcpListener, Vec<TcpStream>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
    let _entered = runtime.enter();
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let listener = socket.listen(1).unwrap().into_std().unwrap();
    let address = listener.local_addr().unwrap();
    let connect = || TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok();
    (listener, std::iter::from_fn(connect).collect())
}

#[test]
#[ignore = "slow"]
fn a_controller_that_does_not_answer_is_not_stopped() {
    let node = lost();
    let (_sockets, down) = down_voters();
    node.configure(&format!("{ONLY_VOTER},{down}"));
    let while_down = plan_of(&node.metadata(&["rebuild", "--allow-missing"]).exits(3));

    let (listener, _queue) = silent_controller();
    let silent = listener.local_addr().unwrap().to_string();
    let stopped = down.split(',').next().unwrap();
    node.configure(&format!("{ONLY_VOTER},{stopped},3@{silent}"));
    let refusal = node.refuses(&["rebuild", "--allow-missing"], "quorum_unsafe");
    assert!(refusal.contains(&format!("running: {silent} (the connection timed out)")), "{refusal}");
    let stale = node.metadata(&["rebuild", "--apply", "--yes", &while_down]);
    assert_eq!(stale.summary()["error_code"], "quorum_unsafe");

    let shown = node.metadata(&["rebuild", "--allow-missing", "--assume-stopped"]).exits(3);
    assert!(shown.finding("controller_away")["text"].as_str().unwrap().contains(&silent));
    node.metadata(&["rebuild", "--apply", "--yes", &plan_of(&shown)]).exits(0);
}

#[test]
fn facts_that_are_cut_off_or_an_error_are_refused() {
    let node = lost();
    let other = lost().into_second_broker();
    let whole = fs::read_to_string(other.export()).unwrap();
    let third = whole.replace("\"node_id\":2", "\"node_id\":3");
    let cuts = [1, 30, third.len() / 2, third.len() - 2].map(|end| third[..end].to_owned());
    for partial in cuts.into_iter().chain(["error: the node is running".to_owned()]) {
        for text in [format!("{whole}{partial}"), format!("{partial}\n{whole}"), format!("{partial}{whole}")] {
            fs::write(node.path("all.json"), text).unwrap();
            node.refuses(&["rebuild", "--facts", "all.json"], "file_invalid");
        }
    }
    fs::write(node.path("all.json"), format!("{whole}Keine Berechtigung\n")).unwrap();
    let shown = node.metadata(&["rebuild", "--facts", "all.json"]).exits(3);
    assert!(shown.out.contains("from line 2 on: Keine Berechtigung"), "{}", shown.out);
}

#[test]
fn each_brokers_own_authorizer_is_described() {
    let controller = lost().into_controller();
    let broker = lost().into_second_broker();
    controller.add_setting(AUTHORIZER);
    broker.add_setting(&format!("{AUTHORIZER}\nallow.everyone.if.no.acl.found=true"));
    let path = broker.export();
    let plan = || controller.metadata(&["rebuild", "--facts", &path]).exits(3).out;
    assert!(plan().contains("keeps every resource closed"), "{}", plan());
    assert!(!plan().contains("only super.users have"));

    let mut facts: Value = serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
    facts.as_object_mut().unwrap().remove("setup").unwrap();
    fs::write(&path, facts.to_string()).unwrap();
    assert!(plan().contains("settings of node 2 are unknown"), "{}", plan());
}

fn features(node: &Node) -> Value {
    node.metadata(&["show"]).kind("metadata_image").remove(0)["features"].take()
}

#[test]
fn lost_feature_levels_are_those_of_the_oldest_installed_release() {
    let node = lost();
    let other = lost().into_second_broker();
    let path = other.export();
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("\"4.4.0\"", "\"3.9.1\"")).unwrap();
    node.apply(&["rebuild", "--facts", &path]);
    assert_eq!(features(&node), serde_json::json!({"metadata.version": 21}));
}

#[test]
fn the_levels_of_the_formatting_are_not_used() {
    let node = lost();
    let old = tempfile::tempdir().unwrap();
    let archive = include_bytes!("../../golden/damaged-metadata/broker-3.9.1.tar.zst");
    krescue::testing::disk::unpack(archive, old.path()).unwrap();
    let formatted = "data1/bootstrap.checkpoint";
    fs::copy(old.path().join(formatted), node.path(formatted)).unwrap();
    node.apply(&["rebuild"]);
    assert_eq!(features(&node)["metadata.version"], 33);
}

#[test]
fn a_feature_level_must_fit_the_disks_and_the_release() {
    let node = lost();
    for (feature, cause) in [
        ("metadata.version=3.6", "several log dirs"),
        ("metadata.version=99", "supports levels 7 to 33"),
        ("grup.version=1", "no such feature"),
    ] {
        let refusal = node.refuses(&["rebuild", "--feature", feature], "metadata_conflict");
        assert!(refusal.contains(cause), "{refusal}");
    }
    node.text(&["metadata", "rebuild", "--feature", "metadata.version"]).exits(2);
    node.apply(&["rebuild", "--feature", "metadata.version=3.9-IV0"]);
    assert_eq!(features(&node), serde_json::json!({"metadata.version": 21}));
}

#[test]
fn a_voter_whose_quorum_state_is_gone_gets_a_new_one() {
    let node = Node::small();
    let (_sockets, voters) = down_voters();
    node.configure(&format!("{ONLY_VOTER},{voters}"));
    node.log.remove("quorum-state");
    assert_eq!(node.check()["repair"], "remove_files");
    node.apply(&["repair"]);
    let state: Value = serde_json::from_slice(&fs::read(node.log.0.join("quorum-state")).unwrap()).unwrap();
    assert!(state["leaderEpoch"].as_i64() > Some(1_000_000));
    assert_eq!(node.check()["repair"], "none");
}

#[test]
fn an_unknown_release_gets_only_the_repairs_that_write_no_record() {
    let node = Node::small().on_release("4.5.0");
    node.append(&[vec![1, 30, 0, 1, 2, 0], [&[1, 12, 0, 17][..], b"metadata.version", &[0, 34, 0]].concat()]);
    node.log.write("quorum-state", b"{");
    let found = node.run(&["preflight"]).finding("metadata_incompatible");
    assert!(!found.to_string().contains("4.5.0"), "{found}");
    node.apply(&["repair"]);
    node.metadata(&["backup", "--to", "backups"]).exits(0);

    let copy = Node::small();
    node.log.lose();
    assert_eq!(node.check()["command"], Value::Null);
    for words in
        [&["rebuild"][..], &["repair"], &["quorum"], &["repair", "--from", copy.path("data1").to_str().unwrap()]]
    {
        node.refuses(words, "version_unsupported");
    }
    let broker = lost().into_second_broker().on_release("4.5.0");
    lost().refuses(&["rebuild", "--facts", &broker.export()], "version_unsupported");
    broker.apply(&["repair", "--from", copy.path("data1").to_str().unwrap()]);
}
