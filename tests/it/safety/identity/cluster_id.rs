//! The cluster id of the local log dirs is compared with the brokers' before every read and change.

use test_support::fake_broker::FakeBroker;
use test_support::program::{RunOutput, run};

use super::{OTHER_ID, OUR_ID, assert_names_both_clusters};
use crate::live::scripted::Scripted;

const DELETE: &str = "delete-records t-0 --to-offset 100";

fn other_cluster() -> Scripted {
    let cluster = Scripted::start();
    cluster.script().cluster_id = OTHER_ID;
    cluster
}

/// Runs `line` with `--bootstrap` on the host.
fn run_named(cluster: &Scripted, line: &str) -> RunOutput {
    cluster.run(&format!("--bootstrap {} {line}", cluster.address()))
}

/// Makes the host's `server.properties` name `address` as its listener.
fn set_listener(cluster: &Scripted, address: &str) {
    let log_dir = cluster.tree.path("d1");
    let text = format!("node.id=1\nlisteners=PLAINTEXT://{address}\nlog.dirs={}\n", log_dir.display());
    cluster.tree.write("server.properties", text);
}

#[track_caller]
fn assert_refused(cluster: &Scripted, ran: RunOutput) {
    assert_names_both_clusters(&ran.exits(4).err);
    assert_eq!(cluster.script().reads, 0);
}

macro_rules! refused_on_another_cluster {
    ($($name:ident: $line:expr,)*) => {$(
        #[test]
        fn $name() {
            let cluster = other_cluster();
            assert_refused(&cluster, run_named(&cluster, $line));
        }
    )*};
}

refused_on_another_cluster! {
    delete_records_refuses_another_cluster: "delete-records t-0 --to-offset 100 --apply --yes-to-all",
    retention_does_not_read_another_cluster: "retention t",
    retention_does_not_change_another_cluster: "retention t --set retention.ms=1h --apply --yes-to-all",
    a_restore_refuses_another_cluster: "retention t --restore --apply --yes-to-all",
    quota_refuses_another_cluster: "quota --producer-rate 1M --apply --yes-to-all",
    move_refuses_another_cluster: "move t-0 --to /d2 --broker 2 --apply --yes-to-all",
    cordon_refuses_another_cluster: "cordon /d2 --broker 2 --apply --yes-to-all",
    replicas_refuses_another_cluster: "replicas",
    waiting_for_replicas_refuses_another_cluster: "replicas --wait-in-sync 1h",
    volumes_refuses_another_cluster: "volumes",
}

#[test]
fn another_cluster_at_the_configured_listener_is_refused() {
    let cluster = other_cluster();
    set_listener(&cluster, &cluster.address());
    assert_refused(&cluster, cluster.run(&format!("{DELETE} --apply --yes-to-all")));
}

#[test]
fn another_cluster_in_the_client_configuration_is_refused() {
    let cluster = other_cluster();
    let servers = format!("bootstrap.servers={}\n", cluster.address());
    cluster.tree.write("client", servers);
    assert_refused(&cluster, cluster.run("--command-config client replicas"));
}

#[test]
fn log_dirs_without_a_configuration_are_compared() {
    let cluster = other_cluster();
    let words = ["--log-dirs", "d1", "--bootstrap", &cluster.address(), "replicas"];
    assert_refused(&cluster, run(&cluster.tree.path("."), &words));
}

#[test]
fn an_overridden_listener_is_used_instead_of_the_one_in_the_file() {
    let ours = Scripted::start();
    let other = other_cluster();
    set_listener(&ours, &other.address());
    let setting = format!("listeners=PLAINTEXT://{}", ours.address());
    let _broker = FakeBroker::with_override(&ours.tree.path("server.properties"), &setting);
    ours.run(&format!("{DELETE} --apply --yes-to-all")).exits(0);
    assert_eq!(ours.script().changes, [3]);
    assert_eq!(other.script().reads, 0);
}

#[test]
fn a_stored_plan_is_refused_once_another_cluster_answers() {
    let cluster = Scripted::start();
    let summary = run_named(&cluster, &format!("{DELETE} --json")).summary();
    let hash = summary["plan"].as_str().unwrap();
    cluster.script().cluster_id = OTHER_ID;
    let ran = run_named(&cluster, &format!("{DELETE} --apply --yes {hash}"));
    assert_names_both_clusters(&ran.exits(4).err);
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn a_plan_of_another_cluster_is_refused_and_names_both() {
    let cluster = Scripted::start();
    let summary = run_named(&cluster, &format!("{DELETE} --json")).summary();
    let hash = summary["plan"].as_str().unwrap();
    cluster.script().cluster_id = OTHER_ID;
    let meta = format!("version=1\nnode.id=1\ncluster.id={OTHER_ID}\n");
    cluster.tree.write("d1/meta.properties", meta);
    let ran = run_named(&cluster, &format!("{DELETE} --apply --yes {hash}"));
    assert_names_both_clusters(&ran.exits(4).err);
    assert!(cluster.script().changes.is_empty());
}

#[track_caller]
fn assert_change_is_refused(cluster: &Scripted, ran: RunOutput, reason: &str) {
    let err = ran.exits(4).err;
    assert!(err.contains(reason), "{err}");
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn log_dirs_without_a_cluster_id_allow_a_plan_but_no_change() {
    let cluster = Scripted::start();
    std::fs::remove_file(cluster.tree.path("d1/meta.properties")).unwrap();
    run_named(&cluster, DELETE).exits(3);
    let ran = run_named(&cluster, &format!("{DELETE} --apply --yes-to-all"));
    assert_change_is_refused(&cluster, ran, "no meta.properties with a cluster.id");
}

#[test]
fn log_dirs_of_two_clusters_allow_no_change() {
    let cluster = Scripted::start();
    cluster.tree.add_log_dir("d2", 2);
    let meta = format!("version=1\nnode.id=1\ncluster.id={OTHER_ID}\n");
    cluster.tree.write("d2/meta.properties", meta);
    let line = format!("--log-dirs d1,d2 {DELETE} --apply --yes-to-all");
    assert_change_is_refused(&cluster, run_named(&cluster, &line), "different clusters");
}

#[test]
fn a_configuration_that_cannot_be_read_allows_no_change() {
    let cluster = Scripted::start();
    std::fs::remove_file(cluster.tree.path("server.properties")).unwrap();
    let ran = run_named(&cluster, &format!("{DELETE} --apply --yes-to-all"));
    assert_change_is_refused(&cluster, ran, "server.properties");
}

#[test]
fn brokers_without_a_cluster_id_are_not_changed() {
    let cluster = Scripted::start();
    cluster.script().cluster_id = "";
    let ran = run_named(&cluster, &format!("{DELETE} --apply --yes-to-all"));
    assert_change_is_refused(&cluster, ran, "(no id)");
}

#[test]
fn recover_does_not_ask_another_cluster_about_replicas() {
    let cluster = other_cluster();
    let finding = run_named(&cluster, "recover --json").finding("cluster_not_asked");
    assert_eq!(finding["severity"], "warning");
    assert_names_both_clusters(finding["text"].as_str().unwrap());
    assert_eq!(cluster.script().reads, 0);
}

#[test]
fn replicas_in_an_unconfirmed_cluster_are_no_evidence_for_a_truncation() {
    let cluster = Scripted::start();
    cluster.tree.write("d1/meta.properties", "version=0\nbroker.id=1\n");
    let ran = run_named(&cluster, "truncate t-0 --to-offset 100");
    let err = ran.exits(4).err;
    assert!(err.contains("this may be the last copy"), "{err}");
}

#[test]
fn a_plan_names_its_cluster_in_text() {
    let out = Scripted::start().run(DELETE).exits(3).out;
    assert!(out.contains(OUR_ID), "{out}");
}

#[test]
fn a_plan_names_its_cluster_in_json() {
    let lines = Scripted::start().run(&format!("{DELETE} --json")).lines();
    assert_eq!(lines[0]["cluster_id"], OUR_ID);
}
