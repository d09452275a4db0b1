//! When no log dir has its `meta.properties`, the file gets the ids that Kafka had written, or is not written.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;

use test_support::program::RunOutput;

use super::host::{Chroot, KAFKA, ROOT, SETTINGS, log_dirs_in};

const CONFIG: &str = "/opt/kafka/config/server.properties";
const LOGS: &str = "/opt/kafka/logs";
const META: &str = "/data/data1/meta.properties";
const CLUSTER: &str = "MkU3OEVBNTcwNTJENDM2Qg";
/// The incarnation id in the registration of the fixture's broker.
const REGISTERED: &str = "uujM7ckIQoy665amsd4lZQ";
const OTHER: &str = "q1Sh-9_ISia_zwGINzRvyQ";

fn broker_line(incarnation: &str, cluster: &str) -> String {
    format!(
        "[2026-11-30 08:30:50,000] INFO [BrokerLifecycleManager id=1] Incarnation {incarnation} of broker 1 in cluster \
         {cluster} is now STARTING. (kafka.server.BrokerLifecycleManager)\n"
    )
}

fn controller_line(node: i32, cluster: &str) -> String {
    format!(
        "[2026-11-30 08:30:49,000] INFO [QuorumController id={node}] Creating new QuorumController with clusterId \
         {cluster}. (org.apache.kafka.controller.QuorumController)\n"
    )
}

fn with_one_log_dir() -> Option<Chroot> {
    let host = Chroot::enter()?;
    host.tarball("/opt/kafka").log_dirs("/data").sample(CONFIG, "/data/data1");
    Some(host)
}

fn ids(file: &str) -> BTreeSet<String> {
    fs::read_to_string(file).unwrap().lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
}

/// Applies the fixes while the log `file` has `text`.
fn fix(host: &Chroot, file: &str, text: &str) -> RunOutput {
    host.write(&format!("{LOGS}/server.log"), "").write(&format!("{LOGS}/{file}"), text);
    let ran = host.krescue(ROOT, &["--config", CONFIG, "preflight", "--fix", "--apply", "--yes-to-all", "--json"]);
    fs::remove_dir_all(LOGS).unwrap();
    ran
}

#[test]
fn the_file_of_the_only_log_dir_gets_its_old_ids() {
    let Some(host) = with_one_log_dir() else { return };
    let original = ids(META);
    for (file, text) in [
        ("server.log", broker_line(REGISTERED, CLUSTER) + &broker_line(OTHER, OTHER)),
        ("server.log.2026-11-30-08", broker_line(REGISTERED, CLUSTER)),
        ("controller.log", controller_line(1, CLUSTER) + &controller_line(2, OTHER)),
    ] {
        for remains in [None, Some(""), Some("\0\0\0\0")] {
            remains.map_or_else(|| fs::remove_file(META), |text| fs::write(META, text)).unwrap();
            let ran = fix(&host, file, &text);
            assert!(fs::metadata(META).is_ok_and(|stat| stat.uid() == KAFKA), "{file}, {remains:?}: {ran:?}");
            assert_eq!(ids(META), original, "{file}, {remains:?}");
        }
    }
}

#[test]
fn each_of_several_log_dirs_gets_its_own_directory_id() {
    let Some(host) = with_one_log_dir() else { return };
    host.config(CONFIG, "/data");
    let files = log_dirs_in("/data").map(|dir| format!("{dir}/meta.properties"));
    let original = files.each_ref().map(|file| ids(file));
    for file in &files {
        fs::remove_file(file).unwrap();
    }
    fix(&host, "server.log", &broker_line(REGISTERED, CLUSTER));
    assert_eq!(files.map(|file| ids(&file)), original);
}

#[test]
fn no_id_is_guessed() {
    let Some(host) = with_one_log_dir() else { return };
    let directory_id = ids(META).into_iter().find(|line| line.starts_with("directory.id")).unwrap();
    fs::remove_file(META).unwrap();
    let torn = controller_line(1, CLUSTER).split_once("NDM2Qg").unwrap().0.to_owned();
    let contradictory = controller_line(1, CLUSTER) + &controller_line(1, OTHER);
    for text in [String::new(), torn, contradictory, controller_line(2, OTHER), broker_line(OTHER, OTHER)] {
        let ran = fix(&host, "server.log", &text).exits(3);
        assert!(!fs::exists(META).unwrap() && ran.out.contains(&directory_id), "{text}: {ran:?}");
    }

    let remains = format!("cluster.id={CLUSTER}\nversion=x\n");
    host.write(META, &remains);
    fix(&host, "server.log", &controller_line(1, OTHER));
    assert_eq!(fs::read_to_string(META).unwrap(), remains);

    fs::remove_file(META).unwrap();
    host.write(CONFIG, &format!("{}log.dirs=/data/data1\n", SETTINGS.replace("=1", "=2")));
    fix(&host, "server.log", &controller_line(2, CLUSTER)).exits(3);
    assert!(!fs::exists(META).unwrap(), "the disk belongs to another node");
}
