//! Topics and consumer groups that ACLs hide are unknown, not absent.

use serde_json::json;

use crate::live::scripted::Scripted;

/// Returns a cluster in which the client may describe neither topics nor the cluster.
fn without_permissions() -> Scripted {
    let cluster = Scripted::start();
    cluster.script().may_describe_topics = false;
    cluster.script().may_describe_cluster = false;
    cluster
}

#[test]
fn replicas_reports_the_hidden_partitions_on_disk() {
    let out = without_permissions().run("replicas").exits(3).out;
    assert!(out.contains("ACLs hide at least 1 partition (t)"), "{out}");
    assert!(!out.contains("all in sync"), "{out}");
}

#[test]
fn waiting_does_not_succeed_while_partitions_on_disk_are_hidden() {
    let ran = without_permissions().run("replicas --wait-in-sync 1h --json");
    let summary = ran.exits(3).summary();
    assert_eq!(summary["hidden_topics"], json!(["t"]));
    assert_eq!(summary["hidden_partitions"], 1);
}

#[test]
fn hidden_partitions_of_another_broker_are_found_in_its_log_dir_report() {
    let cluster = without_permissions();
    cluster.script().may_describe_cluster = true;
    let ran = cluster.run("replicas --broker 2 --wait-in-sync 1h --json");
    let summary = ran.exits(3).summary();
    assert_eq!(summary["hidden_topics"], json!(["t"]));
    assert_eq!(summary["hidden_partitions"], 1);
}

#[test]
fn a_broker_whose_disk_is_unknown_is_not_in_sync_for_a_restricted_client() {
    let ran = without_permissions().run("replicas --broker 2 --wait-in-sync 1h --json");
    let summary = ran.exits(3).summary();
    assert_eq!(summary["hidden_topics"], json!([]));
    assert_eq!(summary["hidden_partitions"], json!(null));
}

#[test]
fn a_transaction_may_hang_in_a_hidden_topic() {
    let cluster = without_permissions();
    assert_eq!(cluster.run("transactions --json").exits(3).codes(), ["cluster_not_asked"]);
    let out = cluster.run("transactions").exits(3).out;
    assert!(out.contains("UNKNOWN") && out.contains("--command-config"), "{out}");
}

#[test]
fn a_client_that_cannot_list_the_acls_cannot_rule_out_a_hidden_transaction() {
    let cluster = Scripted::start();
    for (may_list_acls, is_warned) in [(true, false), (false, true)] {
        cluster.script().may_describe_cluster = may_list_acls;
        let out = cluster.run("transactions").out;
        assert_eq!(out.contains("ACLs may hide"), is_warned, "{out}");
    }
}

/// One ACL can deny a single topic, whose only replica may be on a broker that is down.
#[test]
fn a_client_that_cannot_list_the_acls_gets_no_all_clear_about_partitions() {
    let cluster = Scripted::start();
    cluster.script().replicas = vec![2, 3];
    for (may_list_acls, exit) in [(true, 0), (false, 3)] {
        cluster.script().may_describe_cluster = may_list_acls;
        for line in ["elect", "replicas", "replicas --broker 2 --wait-in-sync 1h"] {
            cluster.run(line).exits(exit);
        }
    }
}

#[test]
fn the_files_of_a_deleted_topic_are_not_a_hidden_topic() {
    let cluster = Scripted::start();
    cluster.tree.add_partition("d1", "deleted-0", 1);
    let summary = cluster.run("replicas --json").summary();
    assert_eq!(summary["hidden_topics"], json!([]));
    assert_eq!(summary["hidden_partitions"], 0);
}

/// Returns what the plan of `line` could not learn about consumer groups.
fn unknown_groups(may_describe_cluster: bool, line: &str) -> serde_json::Value {
    let cluster = Scripted::start();
    cluster.script().may_describe_cluster = may_describe_cluster;
    cluster.run(line).exits(3).lines()[0]["groups_unasked"].clone()
}

const HIDDEN_GROUPS: &str = "ACLs may hide consumer groups: this client has no Describe permission on the cluster";

#[test]
fn delete_records_reports_that_groups_may_be_hidden() {
    let unknown = unknown_groups(false, "delete-records t-0 --to-offset 100 --json");
    assert_eq!(unknown, json!([HIDDEN_GROUPS]));
}

#[test]
fn a_complete_list_of_groups_raises_no_doubt() {
    let unknown = unknown_groups(true, "delete-records t-0 --to-offset 100 --json");
    assert_eq!(unknown, json!([]));
}

#[test]
fn mirror_reports_that_topics_may_be_hidden() {
    let cluster = without_permissions();
    let ran = cluster.run(&format!("mirror facts --cluster a={}", cluster.address()));
    let findings = &ran.lines()[0]["facts"]["clusters"]["a"]["findings"];
    assert_eq!(findings[0]["place"], "topics", "{findings}");
}

#[test]
fn mirror_does_not_take_hidden_groups_for_none() {
    let cluster = without_permissions();
    let ran = cluster.run(&format!("mirror facts --cluster a={}", cluster.address()));
    let facts = &ran.lines()[0]["facts"]["clusters"]["a"];
    assert_eq!(facts["live_groups"], json!(null));
    let finding = json!({"place": "groups", "text": HIDDEN_GROUPS});
    assert!(facts["findings"].as_array().unwrap().contains(&finding), "{facts}");
}

#[test]
fn a_failover_warns_that_groups_may_be_hidden() {
    let cluster = without_permissions();
    cluster.tree.write("mm2.properties", "clusters=a,b\na->b.enabled=true\n");
    let sources = format!("--mm2 mm2.properties --cluster a=./d1 --cluster b={}", cluster.address());
    let out = cluster.run(&format!("mirror failover a->b {sources}")).exits(3).out;
    assert!(out.contains(&format!("b groups: {HIDDEN_GROUPS}")), "{out}");
}
