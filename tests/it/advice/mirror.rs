//! `mirror` never names a partition that the target lacks, and compares the connectors of a flow.

use std::fs;

use serde_json::{Value, json};
use test_support::program::{RunOutput, run};

const IDENTITY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
const POLICY: &str = "replication.policy.class";

/// The facts of two real clusters whose checkpoint connector lacks the source connector's identity policy.
struct Clusters {
    home: tempfile::TempDir,
    facts: Value,
}

impl Clusters {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let packed = include_bytes!("../../golden/mirror/policy-split-3.9.1.tar.zst");
        krescue::testing::disk::unpack(packed, home.path()).unwrap();
        let words = ["mirror", "facts", "--cluster", "east=east", "--cluster", "west=west"];
        let facts = serde_json::from_str(&run(home.path(), &words).exits(0).out).unwrap();
        Self { home, facts }
    }

    /// Returns the clusters after the policy was corrected. The old checkpoint for `east.orders` remains.
    fn corrected() -> Self {
        let mut clusters = Self::new();
        clusters.connector("Checkpoint")[POLICY] = json!(IDENTITY);
        clusters
    }

    fn cluster(&mut self, alias: &str) -> &mut Value {
        &mut self.facts["facts"]["clusters"][alias]
    }

    fn connectors(&mut self) -> &mut Value {
        let log = &mut self.cluster("west")["logs"]["mirrormaker2-cluster-configs"]["0"];
        &mut log["content"]["folded"]["configs"]
    }

    fn connector(&mut self, kind: &str) -> &mut Value {
        &mut self.connectors()[format!("east->west.Mirror{kind}Connector")]
    }

    fn remove_topic(&mut self, alias: &str, topic: &str) {
        remove(&mut self.cluster(alias)["logs"], topic);
        remove(&mut self.cluster(alias)["metadata"]["topics"], topic);
    }

    fn run(&self, arguments: &[&str]) -> RunOutput {
        fs::write(self.home.path().join("facts.json"), self.facts.to_string()).unwrap();
        let words = [&["mirror"], arguments, &["--json", "--facts", "facts.json"]];
        run(self.home.path(), &words.concat())
    }

    /// Runs `failover --csv` and returns the file of group `billing` too.
    fn failover(&self) -> (RunOutput, Option<String>) {
        let ran = self.run(&["failover", "east->west", "--csv", "csv"]);
        (ran, fs::read_to_string(self.home.path().join("csv/billing.csv")).ok())
    }

    fn lint_codes(&self) -> Vec<String> {
        self.run(&["lint"]).codes()
    }
}

fn remove(object: &mut Value, key: &str) {
    object.as_object_mut().unwrap().remove(key).unwrap();
}

fn has(codes: &[String], code: &str) -> bool {
    codes.iter().any(|reported| reported == code)
}

#[test]
fn the_csv_uses_the_name_of_the_copied_topic() {
    let (ran, csv) = Clusters::new().failover();
    assert_eq!(csv.as_deref(), Some("orders,0,203\n"));
    assert_eq!(ran.exits(3).codes(), ["policy_mismatch"]);
}

#[test]
fn a_misnamed_checkpoint_is_used_when_the_source_is_lost() {
    let mut clusters = Clusters::new();
    remove(&mut clusters.facts["facts"]["clusters"], "east");
    assert_eq!(clusters.failover().1.as_deref(), Some("orders,0,203\n"));
}

#[test]
fn a_topic_that_the_target_lacks_is_left_out_and_reported() {
    let (ran, csv) = Clusters::corrected().failover();
    assert_eq!(csv.as_deref(), Some("orders,0,203\n"));
    let ran = ran.exits(3);
    assert_eq!(ran.codes(), ["not_on_target"]);
    assert_eq!(ran.finding("not_on_target")["place"], "billing east.orders");
    let position = &ran.kind("position")[0];
    assert_eq!(position["position"], Value::Null);
    assert_eq!(position["notes"], json!(["not_on_target"]));
}

#[test]
fn a_partition_that_the_target_lacks_is_left_out() {
    let mut clusters = Clusters::new();
    let log = &mut clusters.cluster("west")["logs"]["east.checkpoints.internal"]["0"];
    let partitions = &mut log["content"]["folded"]["checkpoints"]["billing"]["east.orders"];
    partitions["1"] = partitions["0"].clone();
    let (ran, csv) = clusters.failover();
    assert_eq!(csv.as_deref(), Some("orders,0,203\n"));
    let text = ran.finding("not_on_target")["text"].to_string();
    assert!(text.contains("partition 1 of"), "{text}");
}

#[test]
fn a_partition_on_another_broker_of_the_target_is_kept() {
    let mut clusters = Clusters::new();
    remove(&mut clusters.cluster("west")["logs"], "orders");
    assert_eq!(clusters.failover().1.as_deref(), Some("orders,0,203\n"));
}

#[test]
fn a_csv_that_could_not_be_checked_gets_a_warning() {
    let mut clusters = Clusters::corrected();
    clusters.cluster("west")["metadata"] = Value::Null;
    assert!(has(&clusters.failover().0.exits(3).codes(), "target_topics_unknown"));
}

#[test]
fn translate_leaves_out_a_topic_that_the_target_lacks() {
    let mut clusters = Clusters::corrected();
    assert_eq!(clusters.run(&["translate", "billing"]).exits(0).kind("translation").len(), 1);
    clusters.remove_topic("west", "orders");
    let ran = clusters.run(&["translate", "billing"]).exits(3);
    assert_eq!(ran.kind("translation"), Vec::<Value>::new());
    assert_eq!(ran.codes(), ["not_on_target"]);
}

#[test]
fn the_policy_of_the_checkpoint_connector_does_not_rename_the_copies() {
    let mut clusters = Clusters::corrected();
    remove(clusters.connector("Source"), POLICY);
    let (ran, _) = clusters.failover();
    assert_eq!(ran.kind("mirrored_partition")[0]["remote_topic"], "east.orders");
}

#[test]
fn lint_reports_different_policy_classes() {
    let finding = Clusters::new().run(&["lint"]).exits(3).finding("E-POLICY-SPLIT");
    assert!(finding["text"].as_str().unwrap().contains(POLICY), "{finding}");
    assert!(!has(&Clusters::corrected().lint_codes(), "E-POLICY-SPLIT"));
}

#[test]
fn lint_reports_different_separators() {
    let mut clusters = Clusters::corrected();
    clusters.connector("Checkpoint")["replication.policy.separator"] = json!("_");
    let finding = clusters.run(&["lint"]).finding("E-POLICY-SPLIT");
    assert!(finding["text"].as_str().unwrap().contains("separator"), "{finding}");
}

#[test]
fn lint_accepts_a_default_that_only_one_connector_spells_out() {
    let mut clusters = Clusters::corrected();
    clusters.connector("Checkpoint")["replication.policy.separator"] = json!(".");
    assert!(!has(&clusters.lint_codes(), "E-POLICY-SPLIT"));
}

#[test]
fn lint_reports_different_offset_sync_locations() {
    let mut clusters = Clusters::corrected();
    clusters.connector("Checkpoint")["offset-syncs.topic.location"] = json!("target");
    assert!(has(&clusters.lint_codes(), "E-SYNCS-SPLIT"));
}

#[test]
fn lint_has_no_heartbeat_error_without_a_heartbeat_connector() {
    assert!(!has(&Clusters::new().lint_codes(), "E-RF"));
}

#[test]
fn lint_takes_the_heartbeat_replication_factor_from_the_heartbeat_connector() {
    let mut clusters = Clusters::new();
    *clusters.connector("Heartbeat") = json!({
        "connector.class": "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
        "source.cluster.alias": "east",
        "target.cluster.alias": "west",
    });
    assert!(has(&clusters.lint_codes(), "E-RF"));
    clusters.connector("Heartbeat")["heartbeats.topic.replication.factor"] = json!("1");
    let codes = clusters.lint_codes();
    assert!(!has(&codes, "E-RF") && has(&codes, "I-POLICY-SPLIT"), "{codes:?}");
}

#[test]
fn lint_has_no_checkpoint_error_without_a_checkpoint_connector() {
    let mut clusters = Clusters::new();
    remove(clusters.connectors(), "east->west.MirrorCheckpointConnector");
    clusters.remove_topic("west", "east.checkpoints.internal");
    let codes = clusters.lint_codes();
    assert!(has(&codes, "I-CP-OFF"), "{codes:?}");
    assert!(!has(&codes, "E-RF") && !has(&codes, "W-CP-GONE"), "{codes:?}");
}

#[test]
fn lint_does_not_assume_replication_factors_without_a_configuration() {
    let mut clusters = Clusters::new();
    clusters.remove_topic("west", "mirrormaker2-cluster-configs");
    let ran = clusters.run(&["lint"]);
    assert!(!has(&ran.codes(), "E-RF"));
    assert!(ran.kind("silent").iter().any(|check| check["code"] == "E-RF"));
}

#[test]
fn a_custom_policy_is_no_all_clear() {
    let mut clusters = Clusters::new();
    for connector in ["Source", "Checkpoint"] {
        clusters.connector(connector)[POLICY] = json!("com.example.Policy");
    }
    for command in [&["flows"][..], &["failover", "east->west"], &["promote", "east->west"]] {
        assert_eq!(clusters.run(command).exits(3).codes(), ["lag_incomplete"]);
    }
}

#[test]
fn topics_behind_a_custom_filter_are_reported_as_not_counted() {
    let mut clusters = Clusters::corrected();
    clusters.run(&["flows"]).exits(0);
    clusters.connector("Source")["topic.filter.class"] = json!("com.example.Filter");
    let finding = clusters.run(&["flows"]).exits(3).finding("lag_incomplete");
    assert!(finding["text"].as_str().unwrap().contains("orders"), "{finding}");
}

#[test]
fn a_failover_without_groups_and_checkpoints_is_no_all_clear() {
    let mut clusters = Clusters::corrected();
    remove(&mut clusters.facts["facts"]["clusters"], "east");
    clusters.remove_topic("west", "east.checkpoints.internal");
    assert_eq!(clusters.failover().0.exits(3).codes(), ["groups_unknown"]);
}
