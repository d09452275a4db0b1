//! `krescue evacuate`, from the plan to the log dirs that it leaves.

use std::fs;

use serde_json::json;
use test_support::apply::{contents, copy_tree};
use test_support::fixture::{BATCH, Tree, file_name, segment};
use test_support::namespace::{inside, mount_tmpfs};
use test_support::volumes::remount_tmpfs;

use super::{APPLY, FailingDisk, broker, krescue, segment_path};

fn text(tree: &Tree, path: &str) -> String {
    fs::read_to_string(tree.path(path)).unwrap()
}

fn copied(tree: &Tree, base: i64) -> Vec<u8> {
    fs::read(tree.path("d2/t-0").join(file_name(base, "log"))).unwrap()
}

#[test]
fn a_healthy_log_dir_is_copied_with_its_checkpoints_and_stays_untouched() {
    let tree = broker();
    let before = (tree.fingerprint("d1"), tree.fingerprint("d2"));
    let shown = krescue(&tree, "d1,d2", "evacuate d1 --to d2").exits(3).summary();
    assert_eq!(tree.fingerprint("d2"), before.1);
    let words = format!("evacuate d1 --to d2 --apply --yes {}", shown["plan"].as_str().unwrap());
    let done = krescue(&tree, "d1,d2", &words).exits(0).summary();
    assert_eq!(tree.fingerprint("d1"), before.0);
    for name in ["t-0", "u-0"] {
        assert!(contents(&tree.path("d1").join(name)) == contents(&tree.path("d2").join(name)));
    }
    assert_eq!(text(&tree, "d2/replication-offset-checkpoint"), "0\n2\nv 0 1000\nt 0 4000\n");
    assert_eq!(text(&tree, "d2/log-start-offset-checkpoint"), "0\n1\nt 0 10\n");
    assert!(!tree.path("d2/.kafka_cleanshutdown").exists());

    let setting = format!("log.dirs={} ", tree.path("d2").display());
    let checked = krescue(&tree, "d1,d2", "preflight").exits(3).summary();
    assert_eq!(checked["verdict"], "do_not_start");
    let again = krescue(&tree, "d1,d2", &format!("evacuate d1 --to d2 {APPLY}")).exits(0).summary();
    for summary in [done, checked, again] {
        assert!(summary["next_text"].as_str().unwrap().contains(&setting), "{summary}");
    }
    assert_ne!(krescue(&tree, "d2", "preflight").summary()["verdict"], "do_not_start");
}

#[test]
fn only_the_first_new_log_dir_takes_over_the_directory_id() {
    let tree = broker();
    krescue(&tree, "d1,d2", &format!("evacuate d1 --to n1 n2 {APPLY}")).exits(0);
    let id = |dir: &str| {
        let meta = text(&tree, &format!("{dir}/meta.properties"));
        meta.lines().find(|line| line.starts_with("directory.id=")).unwrap().to_owned()
    };
    assert_eq!(id("n1"), id("d1"));
    assert!(id("n2") != id("d1") && id("n2") != id("d2"));
    assert!(tree.path("n1/t-0").is_dir() && tree.path("n2/u-0").is_dir());
    assert!(tree.path("d2/.kafka_cleanshutdown").exists());
}

#[test]
fn a_wrong_source_or_target_is_refused() {
    let tree = broker();
    tree.add_log_dir("other", 3);
    tree.write("other/meta.properties", "version=1\nnode.id=2\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n");
    fs::create_dir_all(tree.path("full/lost+found")).unwrap();
    let before = (tree.fingerprint("d1"), tree.fingerprint("d2"));
    for dirs in [
        "d1 --to d1",
        "d1 --to d1/inside",
        "d1 --to d2/inside",
        "d1 --to other",
        "d1 --to full",
        "d1 --to no/parent",
        "other --to d2",
        "missing --to d2",
        "d1 --to d2 --from full",
    ] {
        krescue(&tree, "d1,d2", &format!("evacuate {dirs} {APPLY}")).exits(2);
    }
    // Without --to, a log dir on the same disk is no target.
    krescue(&tree, "d1,d2", &format!("evacuate d1 {APPLY}")).exits(4);
    assert_eq!((tree.fingerprint("d1"), tree.fingerprint("d2")), before);
}

#[test]
fn an_empty_copy_is_replaced_and_one_with_records_is_kept() {
    let tree = broker();
    tree.add_partition("d2", "t-0", 0);
    tree.write(&format!("d2/t-0/{}", file_name(0, "log")), "");
    tree.add_partition("d2", "u-0", 2);
    let kept = tree.fingerprint("d2/u-0");
    krescue(&tree, "d1,d2", &format!("evacuate d1 --to d2 {APPLY}")).exits(3);
    assert!(contents(&tree.path("d1/t-0")) == contents(&tree.path("d2/t-0")));
    assert_eq!(tree.fingerprint("d2/u-0"), kept);
}

#[test]
fn a_plan_is_refused_after_the_broker_has_run() {
    let tree = broker();
    let shown = krescue(&tree, "d1,d2", "evacuate d1 --to new").summary();
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 40000\n");
    let words = format!("evacuate d1 --to new --apply --yes {}", shown["plan"].as_str().unwrap());
    krescue(&tree, "d1,d2", &words).exits(4);
    assert!(!tree.path("new").exists());
}

#[test]
fn the_next_step_for_a_read_only_disk_is_its_evacuation() {
    if !inside() {
        return;
    }
    let tree = broker();
    mount_tmpfs(&tree.path("disk"), "size=4m");
    copy_tree(&tree.path("d1"), &tree.path("disk/d1"));
    remount_tmpfs(&tree.path("disk"), "ro");
    let moved = krescue(&tree, "disk/d1,d2", "preflight").summary();
    let next = moved["next_command"].as_array().unwrap().iter();
    let next: Vec<_> = next.map(|word| word.as_str().unwrap()).skip_while(|word| *word != "evacuate").collect();
    krescue(&tree, "disk/d1,d2", &format!("{} {APPLY}", next.join(" "))).exits(0);
    assert!(contents(&tree.path("d1/t-0")) == contents(&tree.path("d2/t-0")));
    let checked = krescue(&tree, "disk/d1,d2", "preflight").summary();
    assert_eq!(checked["next_code"], "duplicate_partition");
}

#[test]
fn a_bad_sector_costs_only_its_batches_and_is_retried_last() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    disk.break_sector(1000, 8192);
    let ran = disk.run(&format!("evacuate d1 --no-other-copy {APPLY}")).exits(3);
    assert_eq!(ran.kind("summary").len(), 1);
    let entry = &ran.summary()["loss_account"]["entries"][0];
    assert_eq!((&entry["first_offset"], &entry["last_offset"]), (&json!(1070), &json!(1109)));
    let old = segment(1000);
    let new = copied(&disk.tree, 1000);
    assert!(new[..7 * BATCH] == old[..7 * BATCH] && new[7 * BATCH + 61..] == old[11 * BATCH..]);
    assert!(ran.summary()["next_text"].as_str().unwrap().contains("log.dirs="));
    assert_ne!(krescue(&disk.tree, "d2", "preflight").summary()["verdict"], "do_not_start");

    let reads = text(&disk.tree, "reads");
    let after_sector = format!("{} 12288", segment_path(1000).trim_start_matches('/'));
    let last_healthy = reads.rfind(&format!("t-0/{} ", file_name(0, "log")));
    assert!(last_healthy.unwrap() < reads.find(&after_sector).unwrap());
}

#[test]
fn a_bad_sector_is_filled_from_a_donor() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    copy_tree(&disk.tree.path("disk"), &disk.tree.path("donor"));
    disk.break_sector(1000, 8192);
    disk.run(&format!("evacuate d1 --from donor {APPLY}")).exits(0);
    assert!(copied(&disk.tree, 1000) == segment(1000));
}

#[test]
fn a_copy_with_gaps_forbids_the_start_until_the_disk_reads_them() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    disk.break_sector(1000, 8192);
    // The other replicas are unknown, so nothing is dropped.
    disk.run(&format!("evacuate d1 {APPLY}")).exits(4);
    disk.tree.write("d2/.kafka_cleanshutdown", "");
    let checked = krescue(&disk.tree, "d2", "preflight");
    assert_eq!(checked.summary()["verdict"], "do_not_start");
    assert_eq!(checked.finding("unreadable")["file"], file_name(1000, "log"));
    disk.set("");
    disk.run(&format!("evacuate d1 {APPLY}")).exits(0);
    assert!(contents(&disk.tree.path("disk/t-0")) == contents(&disk.tree.path("d2/t-0")));
}

#[test]
fn a_bad_index_is_left_out_and_a_bad_dir_stops_no_other() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    disk.set(&format!("bad /t-0/{} 0 4096\nfail list /u-0", file_name(0, "index")));
    let ran = disk.run(&format!("evacuate d1 {APPLY}")).exits(3);
    let mut expected = contents(&disk.tree.path("disk/t-0"));
    expected.retain(|name, _| ["index", "timeindex"].iter().all(|suffix| *name != file_name(0, suffix)));
    assert!(contents(&disk.tree.path("d2/t-0")) == expected);
    let partitions = ran.kind("partition");
    let left = partitions.iter().find(|partition| partition["dir_name"] == "u-0");
    assert_eq!(left.unwrap()["verdict"], "unreadable");
    assert!(!disk.tree.path("d2/u-0").exists());
}

#[test]
fn preflight_names_the_evacuation_of_a_disk_with_a_bad_sector() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    disk.break_sector(3000, 8192);
    let warning = disk.run("preflight").finding("failed_disk");
    assert!(warning["next"].as_str().unwrap().contains("krescue evacuate"));
}
