//! A next step deletes only the broker's own files, and no list offers those of another container.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};
use test_support::fixture::edit;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs, needs_privileges};

use super::broker::{Broker, HIGH_WATERMARKS, LOG_DIRS, losses};
use super::free_list::{APPLY, cleanup};

fn put(broker: &Broker, name: &str, mib: usize) -> PathBuf {
    let path = broker.path("disk").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, vec![1; mib << 20]).unwrap();
    path
}

fn file_rows(broker: &Broker) -> Vec<Value> {
    let mut rows = cleanup(broker, &[], "--free 1 --json").kind("freeable_other");
    rows.retain(|row| row["what"] == "other_files");
    rows
}

fn selects_a_file(summary: &Value) -> bool {
    assert_eq!(summary["next_code"], "other_files", "{summary}");
    format!("{} {}", summary["next_text"], summary["next_command"]).contains("--select")
}

#[test]
fn the_files_of_images_and_other_containers_are_never_offered() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    for dir in ["podman/overlay-layers", "node/plugins"] {
        fs::create_dir_all(broker.path("disk").join(dir)).unwrap();
    }
    mount_tmpfs("/var/lib".as_ref(), "size=1m");
    let record = json!({"MountPoints": {
        "/data": {"Type": "bind", "Source": broker.path("disk/compose/db")},
        "/host": {"Type": "bind", "Source": broker.path("disk")},
    }});
    fs::create_dir_all("/var/lib/docker/containers/db").unwrap();
    fs::write("/var/lib/docker/containers/db/config.v2.json", record.to_string()).unwrap();
    let mut selected = Vec::new();
    for dir in [
        "engine/overlay2/a1/diff",
        "engine/containers/a1",
        "volumes/search/_data",
        "io.containerd.snapshotter.v1.overlayfs/snapshots/4/fs",
        "podman/overlay/a1/diff",
        "node/pods/a1",
        "a1/volumes/kubernetes.io~empty-dir/cache",
        "storage/pvc-0b1c_default_db",
        "compose/db/base",
    ] {
        put(&broker, &format!("{dir}/table"), 1);
        selected.push(format!("file:{}", put(&broker, &format!("{dir}/java_pid1.hprof"), 1).display()));
    }
    let own = put(&broker, "compose/java_pid1.hprof", 1);
    let rows: Vec<_> = file_rows(&broker).iter().map(|row| row["row"].clone()).collect();
    assert_eq!(rows, [format!("file:{}", own.display())]);
    cleanup(&broker, &selected[..1], APPLY).exits(2);
}

#[test]
#[ignore = "slow"]
fn only_a_recognized_file_is_in_a_next_step_or_no_data_loss() {
    if !needs_privileges() || !inside() {
        return;
    }
    for (name, uid, is_recognized) in [
        ("dumps/java_pid7.hprof", 0, true),
        ("logs/server.log.2026-01-01-07", 0, true),
        ("data1/java_pid77.hprof", 54321, true),
        ("db/core.2026", 0, false),
        ("dumps/java_pid7.hprof", 54321, false),
        ("logs/server.log.1", 54321, false),
        ("db/redo.log.1", 0, false),
        ("archive/00000000000000000000.log.gz", 0, false),
        ("data1/export.tar", 0, false),
    ] {
        let broker = Broker::sole_on_one_volume();
        std::os::unix::fs::chown(put(&broker, name, 20), Some(uid), None).unwrap();
        broker.fill_volume(0);
        assert_eq!(selects_a_file(&broker.verdict()), is_recognized, "{name}");
        let row = file_rows(&broker).remove(0);
        assert_eq!(row["owner"], if uid == 0 { "root" } else { "uid 54321" });
        let selected = [row["row"].as_str().unwrap().to_owned()];
        let text = cleanup(&broker, &selected, "").out;
        for all_clear in ["with no data loss", "No data loss", "(class A)"] {
            assert_eq!(text.contains(all_clear), is_recognized, "{text}");
        }
        broker.fill_volume(1 << 20);
        let _locks = LOG_DIRS.map(|dir| hold_lock_as_broker(&broker.path(dir)));
        assert_eq!(selects_a_file(&broker.result("status")), is_recognized, "{name}");
    }
}

#[test]
fn a_crash_dump_is_recognized_by_its_first_bytes() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    let cases: [(&str, &[u8], bool); 5] = [
        ("data1/core.77", b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x04\0", true),
        ("hs_err_pid7.log", b"#\n# A fatal error has been detected", true),
        ("hs_err_pid8.log", b"#\n# There is insufficient memory", true),
        ("lib/core", b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x03\0", false),
        ("db/core.2026", b"SQLite format 3\0", false),
    ];
    for (name, header, _) in cases {
        edit(&put(&broker, name, 1), |bytes| bytes[..header.len()].copy_from_slice(header));
    }
    let rows = file_rows(&broker);
    for (name, _, is_recognized) in cases {
        let row = rows.iter().find(|row| row["row"].as_str().unwrap().ends_with(name)).unwrap();
        assert_eq!(row["recognized"], is_recognized, "{name}");
    }
}

#[test]
fn the_logs_of_the_broker_take_no_other_log_along_and_that_one_can_be_selected() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    let own = put(&broker, "logs/server.log.1", 2);
    let other = put(&broker, "logs/audit.log.1", 3);
    let logs = [format!("logs:{}", broker.path("disk/logs").display())];
    cleanup(&broker, &logs, APPLY).exits(0);
    assert!(!own.exists() && other.exists());
    let applied = cleanup(&broker, &logs, APPLY).exits(0).summary();
    assert_eq!(applied["class"], "C");
    assert!(!other.exists());
    let undone = broker.run(&format!("undo {} {APPLY}", applied["plan"].as_str().unwrap())).exits(0).summary();
    assert_ne!(undone["class"], "C");
    assert!(other.exists());
}

#[test]
#[ignore = "slow"]
fn the_dashboard_leaves_an_unrecognized_file_to_the_operator() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    put(&broker, "orders.db", 20);
    broker.fill_volume(1 << 20);
    let _locks = LOG_DIRS.map(|dir| hold_lock_as_broker(&broker.path(dir)));
    let mut terminal = broker.dashboard((120, 40));
    terminal.see("press F");
    terminal.type_keys("F");
    terminal.see("Nothing is selected");
    terminal.type_keys(" ");
    assert!(!terminal.see("POSSIBLE DATA LOSS").contains("No record is lost"));
}

/// Returns a broker whose rotated server log is the only evidence that a startup has emptied a segment.
fn with_logged_loss() -> Broker {
    let broker = Broker::sole_on_one_volume();
    let name = "consumed-0";
    let base = 137;
    for suffix in ["log", "index", "timeindex"] {
        fs::write(broker.file(name, base, suffix), []).unwrap();
    }
    let dir = broker.partition(name).parent().unwrap().to_owned();
    let checkpoint = dir.join(HIGH_WATERMARKS);
    let lowered = fs::read_to_string(&checkpoint).unwrap().replace("consumed 0 166", "consumed 0 137");
    fs::write(checkpoint, lowered).unwrap();
    let line = |text: &str| {
        format!(
            "[2026-01-01 07:00:00,000] WARN [LogLoader partition={name}, dir={}] {text} (kafka.log.LogLoader)\n",
            dir.display()
        )
    };
    let emptying = "Found invalid offset during recovery. Deleting the corrupt segment and creating an empty one with \
                    starting offset 137";
    broker.write("server.log.1", line(emptying) + &line("Corruption found in segment 137, truncating to offset 137"));
    broker.write("server.log", "");
    put(&broker, "logs/server.log.2026-01-01-07", 20);
    broker
}

#[test]
fn a_loss_that_only_a_rotated_log_shows_is_stored_before_logs_are_deleted() {
    if !inside() {
        return;
    }
    let is_lost = |broker: &Broker| losses(&broker.verdict()).iter().any(|entry| entry["first_offset"] == 137);
    let broker = with_logged_loss();
    assert!(is_lost(&broker));
    let row = file_rows(&broker).remove(0)["row"].as_str().unwrap().to_owned();
    cleanup(&broker, &[row], APPLY).exits(0);
    fs::remove_file(broker.path("server.log.1")).unwrap();
    assert!(is_lost(&broker));
}

#[test]
fn rotated_logs_are_not_offered_if_their_losses_cannot_be_stored() {
    if !inside() {
        return;
    }
    let broker = with_logged_loss();
    fs::create_dir(broker.path("state")).unwrap();
    broker.write("state/losses", "a file in the place of the folder");
    let mut words = Broker::options();
    words.extend(["--state-dir".to_owned(), broker.path("state").display().to_string()]);
    words.extend(["cleanup".to_owned(), "--on".to_owned(), broker.path("data1").display().to_string()]);
    let rows = broker.run_exactly(&words, "--free 1 --json").kind("freeable_other");
    assert!(rows.iter().all(|row| row["what"] != "other_files"), "{rows:?}");
    assert_eq!(file_rows(&broker).len(), 1);
}
