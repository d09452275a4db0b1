//! A broker in Docker's containerd image store. `tests/golden/containerd` describes the database.

use std::fs;
use std::io::Read as _;

use serde_json::json;

use super::host::{Chroot, ROOT};

const ID: &str = "b5eac2f706286b859dc5021d7f40786fd7d962dae3e9fcd7421483869089ae56";
const DATA: &str = "/var/lib/docker/volumes/v/_data";
const CONFIG: &str = "/opt/kafka/config/server.properties";
const HOME: &str = "/var/lib/containerd";

/// Installs a stopped container, with containerd's files in `home`. Returns the snapshotter's directory.
fn install(host: &Chroot, home: &str) -> String {
    let store = format!("{home}/io.containerd.snapshotter.v1.overlayfs");
    host.tarball(&format!("{store}/snapshots/2/fs/opt/kafka"))
        .config(&format!("{store}/snapshots/132/fs{CONFIG}"), "/data")
        .config(&format!("{store}/snapshots/134/fs{CONFIG}"), "/other")
        .log_dirs(DATA);
    let packed = include_bytes!("../../golden/containerd/metadata.db.gz");
    let mut database = Vec::new();
    flate2::read::GzDecoder::new(&packed[..]).read_to_end(&mut database).unwrap();
    fs::write(format!("{store}/metadata.db"), database).unwrap();
    describe(host, 0, &[]);
    store
}

fn describe(host: &Chroot, pid: u32, variables: &[&str]) {
    let container = json!({
        "Name": "/broker", "Driver": "overlayfs", "State": {"Running": pid > 0, "Pid": pid},
        "Config": {"Image": "apache/kafka", "Env": variables}, "MountPoints": {"/data": {"Name": "v"}},
    });
    host.write(&format!("/var/lib/docker/containers/{ID}/config.v2.json"), &container.to_string());
}

#[track_caller]
fn assert_says(host: &Chroot, arguments: &[&str], text: &str) {
    let ran = host.krescue(ROOT, &[arguments, &["--json"]].concat());
    assert!(ran.out.contains(text) || ran.err.contains(text), "{ran:#?}");
}

#[test]
fn a_stopped_container_is_found_in_each_home_of_containerd() {
    let Some(host) = Chroot::enter() else { return };
    for home in [HOME, "/var/lib/docker/containerd/daemon", "/moved"] {
        let store = install(&host, home);
        let ran = host.krescue(ROOT, &["preflight", "--json"]).exits(0);
        assert_eq!(ran.kind("run")[0]["config"], format!("{store}/snapshots/132/fs{CONFIG}"));
        assert_eq!(ran.summary()["verdict"], "safe_to_start");
        assert_eq!(ran.summary()["next_text"], "Start the broker: docker start broker");
        fs::remove_dir_all(home).unwrap();
        host.write("/etc/containerd/config.toml", "version = 2\nroot = '/moved'\n");
    }
}

#[test]
fn a_damaged_database_leaves_the_search_for_log_dirs() {
    let Some(host) = Chroot::enter() else { return };
    let file = install(&host, HOME) + "/metadata.db";
    let whole = fs::read(&file).unwrap();
    let filled = |byte: u8| [&whole[..8192], &vec![byte; whole.len()][..]].concat();
    for bytes in [Vec::new(), whole[..9000].to_vec(), filled(0), filled(0xff)] {
        fs::write(&file, bytes).unwrap();
        let ran = host.krescue(ROOT, &["preflight", "--json"]);
        assert_eq!(ran.summary()["verdict"], "start_with_care");
    }
}

#[test]
fn a_running_container_has_its_name_and_the_configuration_that_outlasts_it() {
    let Some(host) = Chroot::enter() else { return };
    let store = install(&host, HOME);
    let merged = format!("/var/lib/docker/rootfs/overlayfs/{ID}");
    host.mount(None, &merged)
        .tarball(&format!("{merged}/opt/kafka"))
        .config(&format!("{merged}{CONFIG}"), "/data")
        .mount(Some(DATA), &format!("{merged}/data"));
    let broker = host.start(["/opt/kafka/libs", CONFIG, DATA], Some(&merged));
    describe(&host, broker.id(), &[]);
    assert_says(&host, &["status"], &format!("{store}/snapshots/132/fs{CONFIG}"));
    let ran = host.krescue(ROOT, &["preflight", "--stop"]);
    assert!(ran.out.lines().any(|line| line.contains("docker stop") && line.ends_with(" broker")), "{ran:#?}");
}

#[test]
fn settings_and_tools_get_the_paths_of_the_container() {
    let Some(host) = Chroot::enter() else { return };
    install(&host, HOME);
    let third = format!("{DATA}/data3");
    for dir in ["/data/data3", third.as_str()] {
        assert_says(&host, &["preflight", "--failed", dir], " log.dirs=/data/data1,/data/data2 ");
    }
    describe(&host, 0, &["KAFKA_LOG_DIRS=/data/data1,/data/data2,/data/data3"]);
    host.mount(None, "/new");
    let evacuate = ["evacuate", third.as_str(), "--to", "/new"];
    assert_says(&host, &evacuate, " KAFKA_LOG_DIRS=/data/data1,/data/data2,/new ");
    assert_says(&host, &evacuate, "Mount /new in the container");
    fs::remove_dir_all(&third).unwrap();
    assert_says(&host, &["preflight"], " is /data/data3.");
    assert_says(&host, &["preflight"], &format!(" -c {CONFIG}"));
}

#[test]
fn log_dirs_outside_a_volume_are_copied_before_the_container_is_recreated() {
    let Some(host) = Chroot::enter() else { return };
    let layer = install(&host, HOME) + "/snapshots/132/fs";
    host.log_dirs(&format!("{layer}/own")).config(&format!("{layer}{CONFIG}"), "/own");
    describe(&host, 0, &["KAFKA_PROCESS_ROLES=broker,controller"]);
    assert_says(&host, &["preflight", "--failed", "/own/data3"], "First copy the log dirs");
}
