//! A repair never opens the cluster. `tests/broker/metadata_repair/` checks the ACLs with real clients.

use test_support::metadata_damage::damage;
use test_support::metadata_log::compact;

use super::inputs::AUTHORIZER;
use super::node::Node;
use super::refusals::lost;

const PLACEHOLDER: &str = "User:krescue-acls-lost";
const TOPIC: u8 = 2;
const CLUSTER: u8 = 4;
const DENY_ALL: [u8; 2] = [2, 2];
const ALLOW_CLUSTER_ACTION: [u8; 2] = [9, 3];

fn allow_everyone(node: &Node, more: &str) {
    node.add_setting(&format!("{AUTHORIZER}\nallow.everyone.if.no.acl.found=true\n{more}"));
}

/// Counts the ACLs with these fields in the newest snapshot, by the layout of Kafka's `AccessControlEntryRecord`.
fn count(node: &Node, kind: u8, name: &str, principal: &str, rule: [u8; 2]) -> usize {
    let fields = [&[kind][..], &compact(name), &[3], &compact(principal), &compact("*"), &rule].concat();
    let snapshot = std::fs::read(node.log.0.join(node.log.newest_snapshot())).unwrap();
    snapshot.windows(fields.len()).filter(|window| *window == fields).count()
}

fn closers(node: &Node) -> [usize; 6] {
    let resources = [(TOPIC, "*"), (3, "*"), (CLUSTER, "kafka-cluster"), (5, "*"), (6, "*"), (7, "*")];
    resources.map(|(kind, name)| count(node, kind, name, PLACEHOLDER, DENY_ALL))
}

fn is_admitted(node: &Node, principal: &str) -> bool {
    count(node, CLUSTER, "kafka-cluster", principal, ALLOW_CLUSTER_ACTION) == 1
}

#[test]
fn every_resource_is_closed_once_after_any_loss() {
    for (name, command) in [("directory lost", "rebuild"), ("flipped bit above", "repair")] {
        let node = Node::new();
        allow_everyone(&node, "super.users=User:admin");
        damage(name)(&node.log);
        node.apply(&[command]);
        assert_eq!(closers(&node), [1; 6], "{name}");
        assert!(is_admitted(&node, "User:ANONYMOUS"), "{name}");

        // A second loss meets the ACLs of the first repair.
        std::fs::write(node.path("data1/orders-0/partition.metadata"), "version: 0\ntopic_id: J8aAPcfLQt2bqs1JT_rMgQ")
            .unwrap();
        std::fs::rename(node.path("data1/orders-0"), node.path("data1/other-0")).unwrap();
        node.apply(&["rebuild"]);
        assert_eq!(closers(&node), [1; 6], "{name}");
        assert!(is_admitted(&node, "User:ANONYMOUS"), "{name}");
    }
}

#[test]
fn a_cluster_that_denies_by_default_gets_only_the_acls_of_its_nodes() {
    for (super_users, needs_acl) in [("User:admin", true), ("User:admin; User:ANONYMOUS", false)] {
        let node = lost();
        node.add_setting(&format!("{AUTHORIZER}\nsuper.users={super_users}"));
        node.apply(&["rebuild"]);
        assert_eq!((closers(&node), is_admitted(&node, "User:ANONYMOUS")), ([0; 6], needs_acl));
    }
    let node = lost();
    node.apply(&["rebuild"]);
    assert_eq!(node.metadata(&["show"]).kind("metadata_image")[0]["acls"], 0);
}

#[test]
fn a_node_with_a_login_is_admitted_by_its_name() {
    let node = lost();
    allow_everyone(
        &node,
        "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
         sasl.mechanism.controller.protocol=PLAIN\n\
         listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required username=\"kafka\" password=\"hunter2\";",
    );
    assert!(!std::fs::read_to_string(node.export()).unwrap().contains("hunter2"));
    node.apply(&["rebuild"]);
    assert!(is_admitted(&node, "User:kafka"));
}

#[test]
fn a_node_of_unknown_principal_needs_super_users() {
    let node = lost();
    allow_everyone(&node, "principal.builder.class=com.example.Builder");
    node.refuses(&["rebuild"], "metadata_incomplete");
    node.add_setting("super.users=User:kafka");
    node.apply(&["rebuild"]);
    assert_eq!((closers(&node), is_admitted(&node, "User:ANONYMOUS")), ([1; 6], false));
}

#[test]
fn a_known_backup_is_used_and_only_newer_topics_are_closed() {
    let node = Node::new();
    let earlier = Node::new();
    earlier.log.end_before("last");
    let dir = node.path("backups");
    let state = node.state();
    let options = ["--config", "server.properties", "--state-dir", state.to_str().unwrap(), "metadata", "backup"];
    let earlier = earlier.into_controller();
    test_support::program::run(earlier.root(), &[&options[..], &["--to", dir.to_str().unwrap()]].concat()).exits(0);
    allow_everyone(&node, "super.users=User:admin");
    node.log.lose();
    let applied = node.apply(&["rebuild"]);
    assert_eq!(closers(&node), [0; 6]);
    assert_eq!(["last", "late"].map(|name| count(&node, TOPIC, name, PLACEHOLDER, DENY_ALL)), [1, 0]);

    node.run(&["undo", &test_support::program::plan_of(&applied), "--apply", "--yes-to-all"]).exits(0);
    node.apply(&["rebuild", "--backup", "none"]);
    assert_eq!(closers(&node), [1; 6]);
}
