//! A host with several nodes, and a node that krescue cannot connect to.

use std::fs;

use serde_json::Value;

use super::host::{Chroot, ROOT, SETTINGS, log_dirs_in};
use crate::live::scripted::Scripted;

/// Adds a stopped node with a unit, and returns its configuration. Its clients connect to `address`.
fn add_node(host: &Chroot, id: i32, address: &str) -> String {
    let config = format!("/c/{id}.properties");
    let data = format!("/d{id}");
    host.log_dirs(&data);
    for dir in log_dirs_in(&data) {
        edit_identity(&dir, "node.id=1", &format!("node.id={id}"));
    }
    let settings =
        SETTINGS.replace("node.id=1", &format!("node.id={id}")).replace("voters=1@", &format!("voters={id}@"));
    let settings = settings.replace("localhost:9092", address).replace("//:9092", &format!("//{address}"));
    host.write(&config, &format!("{settings}log.dirs={}\n", log_dirs_in(&data).join(",")));
    let start = format!("ExecStart=/app/k/bin/kafka-server-start.sh {config}");
    host.unit(&format!("/etc/systemd/system/kafka-{id}.service"), &start);
    config
}

fn edit_identity(log_dir: &str, old: &str, new: &str) {
    let path = format!("{log_dir}/meta.properties");
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(old), "{text}");
    fs::write(path, text.replace(old, new)).unwrap();
}

fn status(host: &Chroot, arguments: &[&str]) -> Value {
    host.krescue(ROOT, &[arguments, &["--json"]].concat()).lines().remove(0)
}

#[test]
fn a_node_is_chosen_by_its_id_and_the_printed_commands_keep_the_choice() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k");
    let configs = [1, 12].map(|id| add_node(&host, id, "localhost:9092"));
    let error = host.krescue(ROOT, &["status"]).exits(2).err;
    assert!(error.contains("--node 1 ") && error.contains("--node 12 "), "{error}");
    assert_eq!(status(&host, &["--node", "1", "status"])["config"], configs[0]);
    assert_eq!(status(&host, &["status", "--node=12"])["config"], configs[1]);

    fs::remove_file("/d1/data1/.kafka_cleanshutdown").unwrap();
    let plan = host.krescue(ROOT, &["--node", "1", "recover", "--hand-over", "clean", "--json"]).summary();
    let next = plan["next_command"].as_array().unwrap_or_else(|| panic!("{plan}"));
    let next: Vec<&str> = next.iter().map(|word| word.as_str().unwrap()).collect();
    host.krescue(ROOT, &[&next[..], &["--apply", "--yes-to-all"]].concat()).exits(0);
    assert!(fs::exists("/d1/data1/.kafka_cleanshutdown").unwrap());
}

#[test]
fn a_name_that_fits_no_node_is_refused_by_every_command() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k");
    let config = add_node(&host, 1, "localhost:9092");
    for command in [&["status"][..], &["replicas", "--bootstrap", "127.0.0.1:1"], &["status", "--config", &config]] {
        let error = host.krescue(ROOT, &[&["--node", "2"], command].concat()).exits(2).err;
        assert!(error.contains("broker_not_found") && error.contains("--node 1 "), "{error}");
    }
}

#[test]
fn a_stopped_node_without_a_service_is_found_by_its_id_beside_a_stronger_one() {
    let Some(host) = Chroot::enter() else { return };
    host.tarball("/app/k");
    add_node(&host, 1, "localhost:9092");
    let config = add_node(&host, 2, "localhost:9092");
    fs::remove_file("/etc/systemd/system/kafka-2.service").unwrap();
    host.write("/etc/kafka/server.properties", &fs::read_to_string(config).unwrap());
    assert_eq!(status(&host, &["status"])["node_id"], 1);
    assert_eq!(status(&host, &["status", "--node", "2"])["node_id"], 2);
}

#[test]
fn a_command_for_the_cluster_needs_a_choice_only_between_clusters() {
    let Some(host) = Chroot::enter() else { return };
    fs::create_dir_all(std::env::temp_dir()).unwrap();
    let cluster = Scripted::start();
    host.tarball("/app/k");
    for id in [2, 3] {
        add_node(&host, id, &cluster.address());
    }
    let run = host.krescue(ROOT, &["replicas", "--json"]).kind("run").remove(0);
    assert_eq!((&run["brokers"], &run["node_id"]), (&serde_json::json!([2, 3]), &Value::Null));
    // A command about one broker must not take the one that krescue happens to connect to.
    let error = host.krescue(ROOT, &["replicas", "--wait-in-sync", "1s"]).exits(2).err;
    assert!(error.contains("--broker ID"), "{error}");

    for dir in log_dirs_in("/d3") {
        edit_identity(&dir, cluster.script().cluster_id, "QW5vdGhlckNsdXN0ZXIwMQ");
    }
    let error = host.krescue(ROOT, &["replicas"]).exits(2).err;
    assert!(error.contains("broker_ambiguous"), "{error}");
}

#[test]
fn without_a_login_the_leaders_and_isrs_come_from_the_metadata_log() {
    let Some(host) = Chroot::enter() else { return };
    let settings = format!("{}log.dirs={}\n", SETTINGS.replace("PLAINTEXT", "SASL_SSL"), log_dirs_in("/d").join(","));
    host.log_dirs("/d").write("/etc/kafka/server.properties", &settings);
    let partition_dirs = log_dirs_in("/d").into_iter().flat_map(|dir| fs::read_dir(dir).unwrap()).map(Result::unwrap);
    let names =
        partition_dirs.filter(|entry| entry.path().is_dir()).map(|entry| entry.file_name().into_string().unwrap());
    let mut on_disk: Vec<String> = names.filter(|name| !name.starts_with("__cluster_metadata")).collect();
    on_disk.sort();

    let lines = host.krescue(ROOT, &["replicas", "--json"]).exits(2).kind("stored_partition");
    let name = |line: &Value| format!("{}-{}", line["topic"].as_str().unwrap(), line["partition"]);
    let mut listed: Vec<String> = lines.iter().map(name).collect();
    listed.sort();
    assert_eq!(listed, on_disk);
    assert!(lines.iter().all(|line| line["replicas"] == serde_json::json!([1]) && line["age_ms"].is_u64()));
    let text = host.krescue(ROOT, &["replicas", &on_disk[0]]).exits(2).out;
    assert!(text.contains("last written") && text.contains(&on_disk[0]) && !text.contains(&on_disk[1]), "{text}");
}

#[test]
fn the_volume_of_a_controllers_separate_metadata_dir_is_measured() {
    let Some(host) = Chroot::enter() else { return };
    host.mount(None, "/meta").log_dirs("/meta");
    let has_log = |dir: &String| fs::exists(format!("{dir}/__cluster_metadata-0")).unwrap();
    let metadata_dir = log_dirs_in("/meta").into_iter().find(has_log).unwrap();
    host.write("/d/meta.properties", &fs::read_to_string("/meta/data3/meta.properties").unwrap());
    let settings = format!(
        "process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\nlisteners=CONTROLLER://:9093\n\
         controller.listener.names=CONTROLLER\nlog.dirs=/d\nmetadata.log.dir={metadata_dir}\n"
    );
    host.write("/etc/kafka/server.properties", &settings);
    let volumes = host.krescue(ROOT, &["volumes", "--json"]).kind("volume");
    let dirs: Vec<_> = volumes.iter().map(|volume| volume["dir"].as_str().unwrap()).collect();
    assert_eq!(dirs, [metadata_dir.as_str(), "/d"]);
}
