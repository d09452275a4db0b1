//! A broker in ZooKeeper mode gets no fix and no advice that is meant for KRaft.

use std::fs;

use test_support::fake_zookeeper::FakeZooKeeper;
use test_support::fixture::Tree;
use test_support::program::run_line;

use super::{config_findings, text_of};

const META: &str = "version=0\nbroker.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n";

/// Returns a broker with the log dirs `d1`, which has a partition, and `d2`.
fn broker() -> Tree {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    tree.write("d1/meta.properties", META);
    tree.write("d2/meta.properties", META);
    let config = format!(
        "broker.id=1\nzookeeper.connect={}\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={},{}\n",
        FakeZooKeeper::start("MkU3OEVBNTcwNTJENDM2Qg").address,
        tree.path("d1").display(),
        tree.path("d2").display()
    );
    tree.write("server.properties", config);
    tree
}

#[track_caller]
fn assert_fix_writes_version_0(options: &str) {
    let tree = broker();
    tree.write("d1/meta.properties", "version=x\n");
    run_line(tree.home(), &format!("{options} preflight --fix --apply --yes-to-all")).exits(0);
    let written = fs::read_to_string(tree.path("d1/meta.properties")).unwrap();
    let mut lines: Vec<&str> = written.lines().filter(|line| !line.starts_with('#')).collect();
    lines.sort_unstable();
    assert_eq!(lines, ["broker.id=1", "cluster.id=MkU3OEVBNTcwNTJENDM2Qg", "version=0"]);
}

#[test]
fn fix_writes_version_0() {
    assert_fix_writes_version_0("--config server.properties --kafka-version 3.9.1");
}

#[test]
fn fix_writes_version_0_without_the_configuration() {
    assert_fix_writes_version_0("--log-dirs d1,d2 --kafka-version 3.9.1");
}

#[test]
fn a_healthy_broker_is_assumed_to_be_3_9_and_needs_no_metadata_log() {
    let ran = run_line(broker().home(), "--config server.properties preflight --structure --json").exits(0);
    assert_eq!(ran.kind("run")[0]["kafka_version"], "3.9.0");
    assert!(!ran.out.contains("__cluster_metadata"), "{}", ran.out);
}

#[test]
fn a_file_of_version_1_is_fatal() {
    let tree = broker();
    tree.add_log_dir("d2", 2);
    let ran = run_line(tree.home(), "--config server.properties preflight --structure --json").exits(3);
    let finding = ran.finding("meta_properties");
    assert_eq!(finding["severity"], "fatal");
    assert!(text_of(&finding).contains("version=1"), "{finding}");
}

#[test]
fn files_that_cannot_be_fixed_get_no_advice_to_format() {
    let tree = broker();
    tree.write("d1/meta.properties", "version=x\n");
    tree.write("d2/meta.properties", "version=x\n");
    let ran = run_line(tree.home(), "--config server.properties preflight --structure").exits(3);
    assert!(!ran.out.contains("kafka-storage"), "{}", ran.out);
}

#[test]
fn a_failed_disk_gets_no_advice_about_formatting_or_the_metadata_log() {
    let ran = run_line(broker().home(), "--config server.properties preflight --failed d1").exits(3);
    for kraft_only in ["kafka-storage", "metadata.log.dir"] {
        assert!(!ran.out.contains(kraft_only), "{}", ran.out);
    }
}

#[test]
fn kafka_4_gets_the_advice_to_migrate_first() {
    let words = "--config server.properties --kafka-version 4.4.0 preflight --structure --json";
    let findings = config_findings(&run_line(broker().home(), words).exits(3));
    assert_eq!(findings.len(), 1, "{findings:#?}");
    assert!(text_of(&findings[0]).contains("Kafka 3.9 or older"));
}
