//! The next step on a full volume.

use std::fs;

use test_support::fixture::{edit, modified, set_modified};
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::inside;
use test_support::volumes::remount_tmpfs;

use super::broker::{Broker, losses};
use super::states;

const RECOVERY: &str = "recover --decide plain-0=salvage";

/// Returns a broker that needs a salvage, on a volume without room for the repaired segment.
fn full() -> Broker {
    let broker = Broker::sole_on_a_volume();
    states::flip_bit(&broker);
    broker.fill_volume(0);
    broker
}

#[test]
#[ignore = "slow"]
fn the_step_after_a_refusal_for_space_makes_room_for_the_plan() {
    if !inside() {
        return;
    }
    let broker = full();
    let apply = format!("{RECOVERY} --apply --yes-to-all --json");
    let shown = broker.run(&format!("{RECOVERY} --json")).summary();
    let refused = broker.run(&apply).exits(4).summary();
    assert!(refused["job"].is_null());
    assert!(broker.step(&refused).unwrap().starts_with("cleanup --free"));
    assert_eq!(broker.step(&shown), broker.step(&refused));
    broker.make_room(RECOVERY);
    broker.run(&apply).exits(0);
}

#[test]
#[ignore = "slow"]
fn a_partition_is_moved_before_a_record_is_deleted() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.fill_volume(0);
    let steps = broker.make_room("preflight");
    assert_eq!(steps.len(), 1, "{steps:?}");
    assert!(steps[0].contains("--also moves --lossless"), "{steps:?}");
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
#[ignore = "slow"]
fn many_moves_for_inodes_have_one_name() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    for entry in fs::read_dir(broker.path("data2")).unwrap().flatten().filter(|entry| entry.path().is_dir()) {
        let mut command = std::process::Command::new("mv");
        assert!(command.arg(entry.path()).arg(broker.path("data1")).status().unwrap().success());
    }
    let dir = broker.path("data1");
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    remount_tmpfs(&dir, &format!("nr_inodes={}", stat.files() - stat.files_free()));
    let before = broker.verdict();
    let step = broker.step(&before).unwrap();
    assert!(step.contains("move:@") && step.matches("--select").count() == 1, "{step}");
    let partitions = || {
        fs::read_dir(&dir).unwrap().flatten().filter(|entry| entry.path().join("partition.metadata").exists()).count()
    };
    let count = partitions();
    broker.follow(&before);
    let moved = format!("by moving {} partitions", count - partitions());
    assert!(before["next_text"].as_str().unwrap().contains(&moved), "{moved}: {before}");
    assert_ne!(broker.verdict()["next_code"], "no_inodes");
}

#[test]
fn a_volume_without_a_free_inode_gets_a_move() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let dir = broker.path("data1");
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    let used = stat.files() - stat.files_free();
    remount_tmpfs(&dir, &format!("nr_inodes={used}"));
    let before = broker.verdict();
    assert_eq!(before["verdict"], "do_not_start");
    assert!(broker.step(&before).unwrap().contains("--select move:"));
    assert!(losses(&broker.follow(&before)).is_empty());
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
fn no_confirmation_is_asked_for_a_plan_that_lacks_space() {
    use test_support::terminal::Terminal;

    if !inside() {
        return;
    }
    let broker = full();
    let mut command = test_support::test_host::for_terminal(&test_support::program::program(broker.home()));
    command.args(Broker::options());
    command.args(RECOVERY.split(' ').chain(["--apply"]));
    let mut terminal = Terminal::open(command, (200, 200));
    // A question would wait for its answer, and the next step would never appear.
    let screen = terminal.see("cleanup --free");
    assert!(!screen.contains("to apply this plan:") && !screen.contains("y/N"), "{screen}");
    assert!(!terminal.end());
}

#[test]
fn other_files_on_the_volume_go_before_any_record() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.write("data1/heap.hprof", vec![1; 4 << 20]);
    broker.fill_volume(0);
    let verdict = broker.verdict();
    assert_eq!(verdict["next_code"], "other_files");
    assert_eq!(broker.step(&verdict), None, "{verdict}");
    assert!(verdict["next_text"].as_str().unwrap().contains("heap.hprof"));
    fs::remove_file(broker.path("data1/heap.hprof")).unwrap();
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
#[ignore = "slow"]
fn a_full_log_dir_that_is_offline_never_gets_retention_as_advice() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.fill_volume(0);
    // A broker releases the lock of a log dir that it takes offline.
    let online = hold_lock_as_broker(&broker.path("data2"));
    for command in ["status", "preflight"] {
        let text = broker.run(command).out;
        let advice = text.replace("runs no retention there", "");
        assert!(!advice.to_lowercase().contains("retention"), "{text}");
        assert!(text.contains("offline"), "{text}");
        // A move would spare every record, and it needs a stopped broker.
        let result = broker.result(command);
        assert_eq!(broker.step(&result), None);
        assert_eq!(result["next_code"], "dir_offline");
    }
    drop(online);
    assert_eq!(broker.make_room("preflight").len(), 1);
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
fn an_offline_log_dir_with_enough_stale_files_is_cleaned_before_the_restart() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write("data1/plain-0/00000000000000000007.log.deleted", vec![1; 8 << 20]);
    broker.fill_volume(0);
    let _online = hold_lock_as_broker(&broker.path("data2"));
    let status = broker.result("status");
    assert!(broker.step(&status).unwrap().contains("--while-running"));
    assert!(losses(&broker.follow(&status)).iter().all(|loss| loss["cause"] != "plan"));
    assert_eq!(broker.result("status")["next_code"], "dir_offline");
}

#[test]
fn a_full_log_dir_that_is_online_is_not_changed() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let _online = hold_lock_as_broker(&broker.path("data1"));
    broker.fill_volume(0);
    let status = broker.result("status");
    assert_eq!(broker.step(&status), None);
    assert_eq!(status["next_code"], "no_space");
}

/// Returns a full broker on which topic `plain` has grown by 19 MiB in its last minute.
fn flooded() -> Broker {
    let broker = Broker::sole_on_one_volume();
    let end = modified(&broker.file("plain-0", 130, "log"));
    // These segments are flushed, so no startup reads them.
    for (base, age) in [(0, 40), (47, 30), (77, 20), (95, 10)] {
        let path = broker.file("plain-0", base, "log");
        fs::write(&path, fs::read(&path).unwrap().repeat(330)).unwrap();
        set_modified(&path, end - std::time::Duration::from_secs(age));
    }
    broker.fill_volume(0);
    broker
}

#[test]
#[ignore = "slow"]
fn a_flood_loses_only_its_own_records_and_its_producers_are_stopped_before_the_start() {
    if !inside() {
        return;
    }
    let broker = flooded();
    let verdict = broker.verdict();
    assert!(broker.step(&verdict).unwrap().contains("--from-topic plain"), "{verdict}");
    assert!(verdict["next_text"].as_str().unwrap().contains("(full again "));
    let words = super::broker::next_command(&verdict).unwrap();
    let misspelled: Vec<_> = words.iter().map(|word| word.replace("plain", "plian")).collect();
    broker.run_exactly(&misspelled, "").exits(2);
    let applied = broker.follow(&verdict);
    let lost = losses(&applied).iter().filter(|loss| loss["cause"] == "plan" && loss["state"] != "expired");
    let lost: Vec<_> = lost.map(|loss| loss["partition"].as_str().unwrap()).collect();
    assert!(!lost.is_empty() && lost.iter().all(|partition| partition.starts_with("plain-")), "{lost:?}");
    let stat = nix::sys::statvfs::statvfs(&broker.path("data1")).unwrap();
    assert!(stat.blocks_free() * 4 >= stat.blocks());
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "start_with_care", "{verdict}");
    assert_eq!(verdict["next_code"], "stop_producers", "{verdict}");
}

/// Returns a full broker on which the first segment of each partition, written minutes before the stop, has 5 MiB.
fn filled_by(partitions: &[&str]) -> Broker {
    let broker = Broker::sole_on_one_volume();
    for partition in partitions {
        let path = broker.file(partition, 0, "log");
        let written = modified(&path);
        edit(&path, |bytes| bytes.resize(5 << 20, 0));
        set_modified(&path, written);
    }
    broker.fill_volume(0);
    broker
}

#[test]
fn no_bystander_pays_for_several_floods() {
    if !inside() {
        return;
    }
    let floods = ["plain-0", "lz4-0", "zstd-0", "gzip-0", "snappy-0"];
    let broker = filled_by(&floods);
    let step = broker.step(&broker.verdict()).unwrap();
    let is_source = |partition: &&str| step.contains(&format!("--from-topic {}", partition.trim_end_matches("-0")));
    assert!(floods.iter().any(is_source), "{step}");
}

#[test]
#[ignore = "slow"]
fn no_bystander_pays_for_an_internal_or_a_compacted_topic() {
    if !inside() {
        return;
    }
    for (topic, number) in [("__transaction_state", 1), ("compacted", 0)] {
        let broker = filled_by(&[&format!("{topic}-{number}")]);
        let step = broker.step(&broker.verdict());
        assert!(step.as_ref().is_none_or(|step| step.ends_with("--also compaction --lossless")), "{step:?}");
        broker.disable_cleaner();
        let verdict = broker.verdict();
        assert_eq!(broker.step(&verdict), None);
        let text = verdict["next_text"].as_str().unwrap();
        assert!(text.contains(&format!("topic {topic} fills it")), "{text}");
    }
}

#[test]
fn the_banner_names_a_refilling_volume_and_its_flood_once() {
    if !inside() {
        return;
    }
    let broker = flooded();
    broker.fill_volume(2500 << 10);
    let mut terminal = broker.dashboard((200, 50));
    let screen = terminal.see("may soon be full");
    let banner = screen.split_once("Next:").unwrap().0;
    assert_eq!(["data1", " plain "].map(|name| banner.matches(name).count()), [1, 1], "{banner}");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
fn old_records_are_a_flood_only_in_a_replica_that_was_in_sync() {
    if !inside() {
        return;
    }
    let broker = flooded();
    broker.fill_volume(1 << 20);
    let now: i64 = broker.read("now").parse().unwrap();
    for (days, base) in (1..).zip([155, 130, 95, 77, 47, 0]) {
        let path = broker.file("plain-0", base, "timeindex");
        let index = fs::read(&path).unwrap();
        let at = (now - days * 86_400_000).to_be_bytes();
        fs::write(path, [&at[..], &index[index.len() - 4..]].concat()).unwrap();
    }
    let is_blamed = || {
        let out = broker.run("status").out;
        out.split_whitespace().collect::<Vec<_>>().join(" ").contains("Topic plain grows")
    };
    assert!(is_blamed());
    let text = broker.read("data1/plain-0/partition.metadata");
    let id = krescue::testing::terms::Uuid::parse(text.split_whitespace().last().unwrap()).unwrap();
    // A `PartitionRecord` by which broker 9 leads, and is alone in the ISR.
    let replicas = [3, 0, 0, 0, 1, 0, 0, 0, 9];
    let isr = [2, 0, 0, 0, 9];
    let record =
        [&[1, 3, 0, 0, 0, 0, 0][..], &id.0, &replicas, &isr, &[1, 1, 0, 0, 0, 9], &[0, 0, 0, 99, 0, 0, 0, 99, 0]];
    let log = broker.partition(super::broker::METADATA);
    test_support::growth::clusters::append(&log, &[(Vec::new(), record.concat())]);
    assert!(!is_blamed());
}
