//! A cleanup deletes active segments that have expired or whose topic is named, and keeps the log end offset.

use std::fs;

use test_support::apply::contents;
use test_support::fixture::edit;
use test_support::namespace::inside;
use test_support::volumes::remount_tmpfs;

use super::broker::{Broker, losses, resize};
use super::free_list::{APPLY, cleanup, free_bytes};
use super::freed_space::{on_file_system, shell};
use super::logs::Log;

const ONLY_ACTIVE: &str = "one-segment-0";

/// Returns the offset after the last valid batch.
fn end_of(broker: &Broker, partition: &str) -> i64 {
    Log::read(&broker.partition(partition)).on_disk().last().unwrap().last + 1
}

#[track_caller]
fn assert_empty_at(broker: &Broker, partition: &str, end: i64) {
    let log = Log::read(&broker.partition(partition));
    let segments: Vec<_> = log.segments.iter().map(|segment| (segment.base, segment.len)).collect();
    assert_eq!((segments, log.start), (vec![(end, 0)], end));
}

fn whole(broker: &Broker, partition: &str) -> [String; 1] {
    [format!("segments:{partition}:{}", Log::read(&broker.partition(partition)).segments.len())]
}

/// Returns a broker whose volume is full, with 40 MiB in the active segment of `partition`.
fn full_of(partition: &str) -> Broker {
    let broker = Broker::sole_on_one_volume();
    let enlarge = "touch -r $f time; fallocate -n -l 40M $f; touch -r time $f";
    shell(&broker, &format!("f=$(ls data?/{partition}/*.log | tail -1); {enlarge}"));
    broker.fill_volume(0);
    broker
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_next_step_empties_the_topic_whose_active_segments_fill_the_volume() {
    if !inside() {
        return;
    }
    let broker = full_of(ONLY_ACTIVE);
    let end = end_of(&broker, ONLY_ACTIVE);
    let before = contents(&broker.partition(ONLY_ACTIVE));
    let verdict = broker.verdict();
    assert!(broker.step(&verdict).unwrap().contains("--from-topic one-segment"), "{verdict}");
    assert_eq!(broker.step(&broker.result("status")), None);
    let applied = broker.follow(&verdict);
    let lost = losses(&applied).iter().filter(|loss| loss["cause"] == "plan" && loss["state"] != "expired");
    assert_eq!(lost.map(|loss| loss["partition"].as_str().unwrap()).collect::<Vec<_>>(), [ONLY_ACTIVE]);
    assert_empty_at(&broker, ONLY_ACTIVE, end);
    assert!(free_bytes(&broker.path("data1")) > 39 << 20);
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
    broker.run(&format!("undo {} {APPLY}", applied["plan"].as_str().unwrap())).exits(0);
    assert!(contents(&broker.partition(ONLY_ACTIVE)) == before);
}

#[test]
fn it_needs_no_inode_and_names_the_segment_size_afterwards() {
    if !inside() {
        return;
    }
    let broker = full_of(ONLY_ACTIVE);
    let stat = nix::sys::statvfs::statvfs(&broker.path("disk")).unwrap();
    remount_tmpfs(&broker.path("disk"), &format!("nr_inodes={}", stat.files() - stat.files_free()));
    let end = end_of(&broker, ONLY_ACTIVE);
    let ran = cleanup(&broker, &[], "--free 20MiB --from-topic one-segment --quarantine none --apply --yes-to-all");
    let out = ran.exits(0).out;
    assert_empty_at(&broker, ONLY_ACTIVE, end);
    // A tenth of a volume of about 50 MiB.
    assert!(out.split_once("Freed").unwrap().1.contains("segment.bytes=4194304"), "{out}");
}

#[test]
fn it_works_on_a_full_xfs_whose_partition_dir_has_a_block() {
    on_xfs_that_can_create_no_file(":");
}

#[test]
fn it_works_on_a_full_xfs_whose_partition_dir_fills_its_inode() {
    on_xfs_that_can_create_no_file("rm data2/one-segment-0/*.snapshot");
}

fn on_xfs_that_can_create_no_file(preparation: &str) {
    let Some(broker) = on_file_system("mkfs.xfs", "mkdir") else {
        return;
    };
    let end = end_of(&broker, ONLY_ACTIVE);
    shell(&broker, preparation);
    shell(
        &broker,
        "fallocate -n -l 40M data2/one-segment-0/*.log; : > disk/filler
         for n in 16777216 262144 4096; do while fallocate -o $(stat -c %s disk/filler) -l $n disk/filler; do :; done; done
         ! touch data2/one-segment-0/new",
    );
    cleanup(&broker, &whole(&broker, ONLY_ACTIVE), &format!("--quarantine none {APPLY}")).exits(0);
    assert_empty_at(&broker, ONLY_ACTIVE, end);
    shell(&broker, "umount disk");
}

#[test]
fn segments_names_the_size_for_the_consumer_offsets() {
    if !inside() {
        return;
    }
    let broker = full_of("__consumer_offsets-1");
    // The recorded broker has tiny segments. This is the default of the topic.
    broker.write("../topics", "__consumer_offsets cleanup.policy=compact,internal.segment.bytes=104857600\n");
    let finding = broker.run("--topic-config topics segments --json").finding("volume");
    // A tenth of the volume is shared by three partitions, but 1 MiB is below the default of max.message.bytes.
    let command = finding["next"].as_str().unwrap();
    assert!(command.ends_with("__consumer_offsets --add-config segment.bytes=2097152"), "{finding}");
    let settings = "cleanup.policy=compact,internal.segment.bytes=104857600,max.message.bytes=10485760";
    broker.write("../topics", format!("__consumer_offsets {settings}\n"));
    let finding = broker.run("--topic-config topics segments --json").finding("volume");
    assert!(finding["next"].as_str().unwrap().ends_with("segment.bytes=10485760"), "{finding}");
}

#[test]
fn a_plan_that_frees_nothing_begins_with_the_reason_and_does_not_propose_itself() {
    if !inside() {
        return;
    }
    let broker = full_of(ONLY_ACTIVE);
    cleanup(&broker, &[], &format!("--free 1g --lossless --quarantine none {APPLY}"));
    broker.fill_volume(0);
    for (options, reason) in [
        ("--lossless", "40.0 MiB of one-segment is in active segments"),
        ("--from-topic compacted", "of compacted is compacted"),
    ] {
        let out = cleanup(&broker, &[], &format!("--free 20MiB {options}")).out;
        let first = words(out.split("\n\n").next().unwrap());
        assert!(first.starts_with("Nothing can be freed") && first.contains(reason), "{out}");
        assert!(!words(&out).contains("cleanup --free"), "{out}");
    }
    cleanup(&broker, &[], &format!("--free 20MiB --quarantine none {APPLY}")).exits(4);
}

#[test]
fn a_torn_or_half_written_last_batch_does_not_count_for_the_end() {
    for is_short in [true, false] {
        let broker = Broker::sole();
        let checkpoint = "data2/replication-offset-checkpoint";
        broker.write(checkpoint, broker.read(checkpoint).replace("one-segment 0 391", "one-segment 0 251"));
        let path = broker.file(ONLY_ACTIVE, 0, "log");
        edit(&path, |bytes| if is_short { bytes.truncate(bytes.len() - 9) } else { *bytes.last_mut().unwrap() ^= 1 });
        let end = end_of(&broker, ONLY_ACTIVE);
        assert!((252..391).contains(&end));
        cleanup(&broker, &whole(&broker, ONLY_ACTIVE), &format!("--quarantine none {APPLY}")).exits(0);
        assert_empty_at(&broker, ONLY_ACTIVE, end);
    }
}

#[test]
fn a_segment_that_ends_before_the_high_watermark_stays() {
    let broker = Broker::sole();
    let path = broker.file(ONLY_ACTIVE, 0, "log");
    resize(&path, fs::read(&path).unwrap().len() - 9);
    cleanup(&broker, &whole(&broker, ONLY_ACTIVE), &format!("--quarantine none {APPLY}")).exits(2);
}

#[test]
fn another_link_to_the_index_keeps_its_bytes() {
    let broker = Broker::sole();
    let link = broker.path("link");
    let end = end_of(&broker, "plain-0");
    fs::hard_link(broker.file("plain-0", 179, "index"), &link).unwrap();
    cleanup(&broker, &whole(&broker, "plain-0"), &format!("--quarantine none {APPLY}")).exits(0);
    assert_empty_at(&broker, "plain-0", end);
    assert_eq!(link.metadata().unwrap().len(), 10 << 20);
}
