//! HEALTHY, and what monitoring sees of a broker that is not.

use std::fs;
use std::time::{Duration, Instant, SystemTime};

use serde_json::json;
use test_support::fixture::set_modified;
use test_support::namespace::{inside, list_in_fstab, mount_tmpfs};

use super::host::{Blindness, METADATA_LOG, SERVER_LOG, TestHost, WATERMARKS, file};
use super::{AllClear, Fault};

/// Makes the host that of the mock broker 2, with all replicas in sync.
pub(super) fn serve_as_broker_2(host: &mut TestHost) {
    host.cluster.script().replicas = vec![2, 3];
    host.configure("node.id=2");
    let identity = fs::read_to_string(host.path("d1/meta.properties")).unwrap();
    host.cluster.tree.write("d1/meta.properties", identity.replace("node.id=1", "node.id=2"));
    host.options = format!("--bootstrap {}", host.cluster.address());
    host.start();
}

fn healthy_host() -> TestHost {
    let mut host = TestHost::stopped();
    serve_as_broker_2(&mut host);
    host
}

const FAULTS: &[Fault] = &[
    Fault {
        name: "an offline log dir",
        cause: |host| host.cluster.script().dir_offline = Some(2),
        shown_by: &[Blindness::FrozenBroker(2), Blindness::HiddenTopics, Blindness::OtherCluster],
    },
    Fault {
        name: "a follower that keeps leaving the ISR",
        cause: |host| {
            let shrink = include_str!("../../../golden/server-logs/running/shrink.txt");
            let shrink = shrink.split_once("] ").unwrap().1.trim_end();
            (0..3).for_each(|_| host.log(shrink));
        },
        shown_by: &[file(SERVER_LOG), file(METADATA_LOG)],
    },
    Fault {
        name: "a lost quorum",
        cause: |host| {
            let state = r#"{"leaderId":-1,"leaderEpoch":4,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#;
            host.cluster.tree.write("d1/__cluster_metadata-0/quorum-state", state);
            set_modified(
                &host.path(METADATA_LOG),
                SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_mins(5),
            );
        },
        shown_by: &[file("d1/__cluster_metadata-0"), file("d1/__cluster_metadata-0/quorum-state")],
    },
];

#[test]
fn a_broker_with_a_fault_is_never_healthy() {
    AllClear { command: "status", label: "HEALTHY", healthy_host }.check(FAULTS);
}

#[test]
#[ignore = "slow"]
fn the_peers_of_a_silent_broker_report_it_as_fenced() {
    let mut host = TestHost::stopped();
    host.start();
    let status = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(status["health"], "degraded", "{status}");
    assert!(status["health_text"].as_str().unwrap().contains("sees this broker as down"), "{status}");
}

#[test]
#[ignore = "slow"]
fn without_a_login_only_a_broker_that_has_stopped_both_of_its_writers_fails_the_status() {
    let mut host = TestHost::stopped();
    host.configure("replica.high.watermark.checkpoint.interval.ms=100\nlistener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT\ninter.broker.listener.name=PLAINTEXT");
    host.start();
    assert!(host.run("status").exits(0).out.starts_with("UNKNOWN"));
    let touch = |name| {
        set_modified(&host.path(name), SystemTime::try_from(jiff::Timestamp::now()).unwrap() + Duration::from_secs(2));
    };
    let is_hung = || host.run("status --json").out.contains("broker_hung");
    touch(METADATA_LOG);
    touch(WATERMARKS);
    let begin = Instant::now();
    while !is_hung() {
        assert!(begin.elapsed() < Duration::from_mins(3));
        std::thread::sleep(Duration::from_secs(1));
    }
    assert!(begin.elapsed() >= Duration::from_secs(20));
    host.run("status").exits(3);
    for name in [METADATA_LOG, WATERMARKS] {
        let old = test_support::fixture::modified(&host.path(name));
        touch(name);
        assert!(!is_hung(), "{name}");
        set_modified(&host.path(name), old);
    }
}

#[test]
fn a_broker_that_writes_below_its_missing_mount_fails_the_status() {
    if !inside() {
        return;
    }
    let host = healthy_host();
    host.run("status").exits(0);
    list_in_fstab(&host.path("d1"));
    let status = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(status["health"], "degraded", "{status}");
    assert!(status["health_text"].as_str().unwrap().contains("is not mounted"), "{status}");
}

#[test]
fn a_filling_disk_fails_the_status_and_leads_the_fleet_table() {
    if !inside() {
        return;
    }
    let mut host = TestHost::stopped();
    fs::rename(host.path("d1"), host.path("source")).unwrap();
    mount_tmpfs(&host.path("d1"), "size=256m");
    test_support::apply::copy_tree(&host.path("source/."), &host.path("d1"));
    serve_as_broker_2(&mut host);
    let healthy = host.run("status --json").exits(0).kind("status").remove(0);
    host.cluster.tree.write("d1/archive.tar", vec![1; 244 << 20]);
    let filling = host.run("status --json").exits(3).kind("status").remove(0);
    assert_eq!(filling["health"], "disk_filling");

    let mut of_older_release = filling.clone();
    of_older_release["exit"] = json!(0);
    let mut unknown = healthy.clone();
    unknown["healthy"] = json!(false);
    for (other, verdict, exit) in
        [(filling, "DISK FILLING", 3), (of_older_release, "DISK FILLING", 3), (unknown, "UNKNOWN", 0)]
    {
        host.cluster.tree.write("all.jsonl", format!("{healthy}\n{other}\n"));
        let table = host.run("status --merge all.jsonl").exits(exit).out;
        assert!(table.starts_with("1 of 2 hosts"), "{table}");
        assert!(table.find(verdict).unwrap() < table.find("HEALTHY").unwrap(), "{table}");
    }
}
