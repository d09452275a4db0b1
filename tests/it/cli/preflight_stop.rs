//! `preflight --stop` and `preflight --failed` over the log dirs of a real broker.

use std::fs;
use std::path::Path;

use krescue::demo::write_crashed;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, run};

/// The demo's log dirs with the configuration of their broker.
pub(crate) fn broker(folder: &Path, more: &str) {
    write_crashed(folder).unwrap();
    let dirs: Vec<String> = ["data1", "data2"].iter().map(|dir| folder.join(dir).display().to_string()).collect();
    fs::write(
        folder.join("server.properties"),
        format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n\
             controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
             log.dirs={}\n{more}",
            dirs.join(",")
        ),
    )
    .unwrap();
}

fn preflight(folder: &Path, version: &str, more: &[&str]) -> RunOutput {
    let mut arguments = vec!["--config", "server.properties", "--kafka-version", version, "preflight", "--json"];
    arguments.extend(more);
    run(folder, &arguments)
}

#[test]
fn a_stop_that_takes_partitions_offline_is_told_by_topic() {
    let tmp = tempfile::tempdir().unwrap();
    broker(tmp.path(), "controlled.shutdown.enable=false\ncontrolled.shutdown.max.retries=3\n");
    let ran = preflight(tmp.path(), "4.4.0", &["--stop"]).exits(3);
    let findings = ran.kind("finding");
    let offline = findings
        .iter()
        .find(|line| line["code"] == "below_min_isr" && line["text"].as_str().unwrap().starts_with("Topic orders:"))
        .unwrap_or_else(|| panic!("{findings:#?}"));
    assert_eq!(offline["severity"], "loss");
    let controlled: Vec<&str> = findings
        .iter()
        .filter(|line| line["code"] == "controlled_shutdown")
        .map(|line| line["text"].as_str().unwrap())
        .collect();
    assert_eq!(controlled.len(), 2, "{controlled:?}");
    assert!(controlled.iter().any(|text| text.contains("max.retries is ignored")), "{controlled:?}");
    let times = ran.finding("boot_time");
    assert!(times["text"].as_str().unwrap().contains("1: "), "{times}");
    let ran = run(tmp.path(), &["--config", "server.properties", "--kafka-version", "4.4.0", "preflight", "--stop"]);
    assert!(ran.out.contains("DO NOT STOP"), "{}", ran.out);
}

#[test]
fn a_failed_disk_is_walked_through_with_the_sole_copies_first() {
    let tmp = tempfile::tempdir().unwrap();
    broker(tmp.path(), "");
    let dir = tmp.path().join("data2").display().to_string();
    let ran = preflight(tmp.path(), "3.9.1", &["--failed", &dir]).exits(3);
    let findings = ran.kind("finding");
    let on_disk =
        fs::read_dir(tmp.path().join("data2")).unwrap().filter(|entry| entry.as_ref().unwrap().path().is_dir()).count();
    let alone: Vec<_> = findings.iter().filter(|line| line["severity"] == "loss").collect();
    assert_eq!(alone.len(), on_disk, "every partition of a single broker is a sole copy");
    assert_eq!(findings[0]["severity"], "loss", "they come first");
    let line = format!("line 6: log.dirs={}", tmp.path().join("data1").display());
    let says = |word: &str| {
        findings.iter().any(|finding| {
            finding["next"].as_str().unwrap().contains(word) || finding["text"].as_str().unwrap().contains(word)
        })
    };
    assert!(says(&line), "{findings:#?}");
    assert!(says("kafka-storage.sh format --ignore-formatted -t "), "{findings:#?}");
    assert!(says("Duplicate log directories"), "3.9.1 creates leaders anew");
    let ran = preflight(tmp.path(), "4.4.0", &["--failed", &dir]).exits(3);
    let again = ran.kind("finding").iter().any(|line| {
        line["text"].as_str().unwrap().contains("may create empty copies of a failed dir's leader partitions")
    });
    assert!(again, "a real 4.4.0 does where the dir fails while it loads");
    // The disk is gone as a whole: its id is the one that no other dir has.
    fs::remove_dir_all(tmp.path().join("data2")).unwrap();
    let ran = preflight(tmp.path(), "4.4.0", &["--failed", &dir]).exits(3);
    let gone = ran.kind("finding");
    let alone = gone.iter().filter(|line| line["severity"] == "loss").count();
    assert_eq!(alone, on_disk);
    preflight(tmp.path(), "4.4.0", &["--failed", "/elsewhere"]).exits(2);
}

/// Returns the last line of a preflight in words, which ends with `exit`.
#[track_caller]
fn verdict(folder: &Path, more: &[&str], exit: i32) -> String {
    let words = ["--config", "server.properties", "preflight"];
    let ran = run(folder, &[&words, more].concat()).exits(exit);
    ran.out.lines().next().unwrap().to_owned()
}

#[test]
fn a_failed_disk_that_took_the_metadata_log_with_it_gets_no_all_clear() {
    let tmp = tempfile::tempdir().unwrap();
    broker(tmp.path(), "");
    fs::remove_dir_all(tmp.path().join("data1")).unwrap();
    let told = verdict(tmp.path(), &["--failed", "data1"], 3);
    assert!(told.contains("UNKNOWN what was on the disk"), "{told}");
}

/// Makes `kafka.service` a unit of this namespace; it starts the broker of `folder`.
pub(crate) fn install_unit(folder: &Path, more: &str) {
    mount_tmpfs(Path::new("/run"), "");
    fs::create_dir_all("/run/systemd/system").unwrap();
    let home = folder.display();
    let start = format!("{home}/bin/kafka-server-start.sh {home}/server.properties");
    let unit = format!("[Service]\nExecStart={start}\n{more}");
    fs::write("/run/systemd/system/kafka.service", unit).unwrap();
}

#[test]
fn the_grace_and_the_signal_of_a_unit_decide_whether_a_stop_is_safe() {
    if !inside() {
        return;
    }
    let tmp = tempfile::tempdir().unwrap();
    let home = tmp.path();
    // No partition hangs on this node.
    broker(home, "node.id=2\n");
    for (setting, named) in [
        ("TimeoutStopSec=2", "killed after 2 s (TimeoutStopSec= in /run"),
        ("KillSignal=SIGKILL", "SIGKILL (KillSignal= in /run"),
    ] {
        install_unit(home, setting);
        let found = preflight(home, "4.4.0", &["--stop"]).finding("stop_too_slow");
        assert!(found["text"].as_str().unwrap().contains(named), "{found}");
        assert!(verdict(home, &["--stop"], 3).contains("DO NOT STOP"));
    }
    install_unit(home, "TimeoutStopSec=1h");
    assert!(verdict(home, &["--stop"], 0).contains("SAFE TO STOP"));
}

#[test]
fn a_grace_that_is_named_decides_whether_a_stop_is_safe() {
    let tmp = tempfile::tempdir().unwrap();
    broker(tmp.path(), "node.id=2\n");
    let told = |grace, exit| verdict(tmp.path(), &["--stop", "--grace", grace], exit);
    assert!(told("2", 3).contains("DO NOT STOP"));
    assert!(told("3600", 0).contains("SAFE TO STOP"));
}
