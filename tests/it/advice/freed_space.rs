//! A cleanup promises only space that comes back, and reports what it measured.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use test_support::apply::contents;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, needs_root};
use test_support::program::RunOutput;
use test_support::tools::can_mount_image;

use super::broker::Broker;
use super::free_list::{APPLY, cleanup, free_bytes};

const EVERYTHING: &str = "--free 1g --quarantine none";

pub(super) fn shell(broker: &Broker, script: &str) {
    let ran = Command::new("sh").args(["-ec", script]).current_dir(broker.path("")).output().unwrap();
    assert!(ran.status.success(), "{script}: {ran:?}");
}

fn oldest(broker: &Broker) -> [PathBuf; 3] {
    [0, 47, 77].map(|base| broker.file("plain-0", base, "log"))
}

fn delete_oldest(broker: &Broker, more: &str) -> RunOutput {
    cleanup(broker, &["segments:plain-0:3".to_owned()], more)
}

/// Makes each segment of `plain-0` take 2 MiB, with the same content.
fn enlarge(broker: &Broker) {
    shell(broker, "for f in data1/plain-0/*.log; do fallocate -n -l 2M $f; done");
}

/// Returns a broker whose log dirs are made by `mkdir` on one new file system, which is mounted on `disk`.
pub(super) fn on_file_system(mkfs: &str, mkdir: &str) -> Option<Broker> {
    if !needs_root() || !inside() || !can_mount_image(mkfs) {
        return None;
    }
    let broker = Broker::sole();
    let script = format!(
        "truncate -s 320M image; {mkfs} -q image; mkdir disk; mount image disk; rm image
         for d in data1 data2; do {mkdir} disk/$d; cp -a $d/. disk/$d; rm -r $d; ln -s disk/$d $d; done; sync -f disk"
    );
    shell(&broker, &script);
    Some(broker)
}

/// Deletes all that a cleanup offers, if it offers anything.
fn free_all(broker: &Broker) {
    let planned = cleanup(broker, &[], &format!("{EVERYTHING} --json")).summary();
    if let bytes @ 1.. = planned["freed_bytes"].as_u64().unwrap() {
        cleanup(broker, &[], &format!("--free {bytes} --quarantine none {APPLY}")).exits(0);
    }
}

#[track_caller]
fn assert_spared(broker: &Broker, cause: &str) {
    let text = cleanup(broker, &[], EVERYTHING).out;
    assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(cause), "{text}");
    free_all(broker);
    assert!(oldest(broker).iter().all(|path| path.exists()), "{cause}");
}

#[test]
#[ignore = "slow"]
fn linked_and_open_segments_keep_their_records_until_they_are_released() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let [first, ..] = oldest(&broker);
    let link = broker.path("data1/link");
    let away = broker.path("away");
    fs::hard_link(&first, &link).unwrap();
    assert_spared(&broker, "hard links");
    fs::copy(&first, &away).unwrap();
    fs::remove_file(&first).unwrap();
    std::os::unix::fs::symlink(&away, &first).unwrap();
    assert_spared(&broker, "symbolic links");
    fs::rename(&link, &first).unwrap();
    let file = File::open(&first).unwrap();
    let mut reader = Command::new("cat").stdin(Stdio::piped()).stdout(file).spawn().unwrap();
    assert_spared(&broker, &format!("process {}", reader.id()));
    reader.wait().unwrap();
    free_all(&broker);
    assert!(!first.exists());
}

#[test]
fn a_reflink_copy_on_xfs_keeps_the_records() {
    let Some(broker) = on_file_system("mkfs.xfs", "mkdir") else {
        return;
    };
    shell(&broker, "cp -r --reflink=always data1/plain-0 disk/copy");
    assert_spared(&broker, "reflink copy");
    shell(&broker, "rm -r disk/copy");
    enlarge(&broker);
    // Freezing waits until XFS has released the blocks of the copy.
    shell(&broker, "fsfreeze -f disk; fsfreeze -u disk");
    let summary = delete_oldest(&broker, APPLY).exits(0).summary();
    assert!(summary["measured_freed_bytes"].as_u64() > Some(5 << 20), "{summary}");
    shell(&broker, "umount disk");
}

#[test]
fn subvolumes_of_btrfs_are_one_volume_and_a_snapshot_keeps_the_records() {
    let Some(broker) = on_file_system("mkfs.btrfs", "btrfs subvolume create") else {
        return;
    };
    let listed = cleanup(&broker, &[], &format!("{EVERYTHING} --json")).exits(3).out;
    assert!(!listed.contains("\"move:"), "{listed}");
    shell(&broker, "btrfs subvolume create disk/backups; ln -s \"$PWD/disk/backups\" ../backups");
    let refused = delete_oldest(&broker, "--quarantine backups").exits(4);
    assert!(refused.err.contains("frees nothing"), "{}", refused.err);
    shell(&broker, "btrfs subvolume snapshot -r disk/data1 disk/snapshot");
    assert_spared(&broker, "a snapshot");
    shell(&broker, "umount disk");
}

#[test]
#[ignore = "slow"]
fn a_job_that_frees_nothing_stops_after_one_segment_and_has_copied_no_other() {
    if !inside() {
        return;
    }
    for resumes in [true, false] {
        let broker = Broker::sole_on_a_volume();
        enlarge(&broker);
        let dir = broker.path("data1");
        let before = contents(&broker.partition("plain-0"));
        let planned = delete_oldest(&broker, "--json").summary();
        let hash = planned["plan"].as_str().unwrap();
        let apply = || delete_oldest(&broker, &format!("--apply --yes {hash} --json"));
        shell(&broker, "ln data1/plain-0/*.log data1");
        let stopped = apply().exits(1).summary();
        assert!(stopped["measured_freed_bytes"].as_u64().unwrap() < 64 << 10, "{stopped}");
        assert_eq!(oldest(&broker).map(|path| path.exists()), [false, true, true]);
        let copies = contents(&broker.home().join("state/krescue/quarantine")).into_keys();
        assert_eq!(copies.filter(|path| path.to_str().unwrap().contains(".log~")).count(), 1);
        broker.fill_volume(0);
        let verdict = broker.verdict();
        assert_eq!(broker.step(&verdict), None, "{verdict}");
        assert!(verdict["next_text"].as_str().unwrap().contains(&hash[..8]), "{verdict}");
        broker.fill_volume(8 << 20);
        shell(&broker, "rm data1/*.log");
        if resumes {
            let free = free_bytes(&dir);
            let done = apply().exits(0).summary();
            assert_eq!(done["measured_freed_bytes"], free_bytes(&dir) - free);
            assert_eq!(oldest(&broker).map(|path| path.exists()), [false; 3]);
        }
        broker.run(&format!("undo {hash} {APPLY}")).exits(0);
        assert_eq!(contents(&broker.partition("plain-0")), before);
    }
}

#[test]
fn an_undo_on_a_full_volume_names_the_missing_space() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.run(&format!("cleanup --stale-files --quarantine none {APPLY}")).exits(0);
    broker.run(&format!("cleanup --past-retention --quarantine none {APPLY}")).exits(0);
    // A compaction would make the room.
    broker.disable_cleaner();
    let before = contents(&broker.partition("plain-0"));
    broker.fill_volume(0);
    let applied = delete_oldest(&broker, APPLY).summary();
    let undo = format!("undo {} {APPLY}", applied["plan"].as_str().unwrap());
    let refused = broker.run(&undo).exits(4).summary();
    let text = refused["next_text"].as_str().unwrap();
    let kib = text.strip_prefix("The undo needs ").and_then(|rest| rest.split_once(" KiB more"));
    let kib: u64 = kib.unwrap_or_else(|| panic!("{refused}")).0.split('.').next().unwrap().parse().unwrap();
    broker.fill_volume(free_bytes(&broker.path("disk")) + (kib << 10));
    broker.run(&undo).exits(0);
    assert_eq!(contents(&broker.partition("plain-0")), before);
}

#[test]
fn the_result_is_the_measured_figure() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write("data1/heap.hprof", vec![1; 4 << 20]);
    let dump = broker.path("data1/heap.hprof");
    let rows = [format!("file:{}", dump.display())];
    let planned = cleanup(&broker, &rows, "--json").summary();
    fs::hard_link(&dump, broker.path("data1/link")).unwrap();
    let text = cleanup(&broker, &rows, &format!("--apply --yes {}", planned["plan"].as_str().unwrap())).exits(0).out;
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("Copying 4.00 MiB takes about"), "{text}");
    assert!(text.contains("Freed only 0 B of the planned 4.00 MiB"), "{text}");
}

#[test]
fn a_next_step_promises_no_more_than_it_frees() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.write("data1/heap.hprof", vec![1; 4 << 20]);
    let summary = cleanup(&broker, &[], &format!("{EVERYTHING} --json")).summary();
    let text = summary["next_text"].as_str().unwrap();
    assert!(text.contains("heap.hprof") && !text.contains("1.00 GiB"), "{text}");
}

#[test]
#[ignore = "slow"]
fn no_way_promises_the_space_of_linked_partitions() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    let offers_retention = || {
        let text = || cleanup(&broker, &[], EVERYTHING).out;
        let stopped = cleanup(&broker, &[], &format!("{EVERYTHING} --json")).out.contains("--what-if");
        let _locks = ["data1", "data2"].map(|dir| hold_lock_as_broker(&broker.path(dir)));
        [stopped, text().contains("delete-records")]
    };
    broker.pass_time(std::time::Duration::from_hours(2));
    assert_eq!(offers_retention(), [true; 2]);
    shell(&broker, "mkdir disk/copy; cp -al disk/data1 disk/data2 disk/copy");
    assert_eq!(offers_retention(), [false; 2]);
    broker.fill_volume(0);
    let verdict = broker.verdict();
    assert!(verdict["next_text"].as_str().unwrap().contains("hard links"), "{verdict}");
}

#[test]
fn a_linked_file_that_is_not_kafkas_is_named_but_not_offered() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.write("disk/db.tar", vec![1; 4 << 20]);
    shell(&broker, "ln disk/db.tar disk/db.link");
    for is_running in [false, true] {
        let _lock = is_running.then(|| hold_lock_as_broker(&broker.path("data1")));
        let text = cleanup(&broker, &[], EVERYTHING).out;
        assert!(text.contains("db.tar frees its 4.00 MiB only once all its 2 hard links"), "{text}");
        assert!(!text.contains("file:"), "{text}");
    }
}

#[test]
fn a_move_does_not_promise_the_space_of_a_linked_segment() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    enlarge(&broker);
    let mut words = Broker::options();
    words.extend(["move", "plain-0", "--to", broker.path("data2").to_str().unwrap()].map(str::to_owned));
    let freed = || broker.run_exactly(&words, "--json").summary()["freed_bytes"].as_u64().unwrap();
    let whole = freed();
    fs::hard_link(&oldest(&broker)[0], broker.path("data1/link")).unwrap();
    assert_eq!(whole - freed(), 2 << 20);
}
