//! After a kill, `recover` skips most batches and still leaves what Kafka would. `KRESCUE_ROUNDS` sets the number of kills.

#![expect(clippy::disallowed_methods, reason = "the kernel stamps files with the real clock")]

mod node;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::{Duration, SystemTime};

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::random::Random;
use test_support::real_kafka::tree;

use self::node::{Node, wait_until};
use crate::recovery_equivalence::number;

const BURST: u64 = 20_000_000;
const FIRST_SEGMENT: &str = "00000000000000000000.log";

macro_rules! scenarios {
    ($($name:ident: $scenario:ident($version:literal, $file_system:literal);)+) => {$(
        #[test]
        fn $name() {
            if isolation::is_inside() {
                $scenario($version, $file_system);
            } else {
                // The namespaces have no network for a download.
                Kafka::resolve($version);
                isolation::run_current_test_with_host_pids();
            }
        }
    )+};
}

scenarios! {
    random_kills_on_xfs_4_4_0: random_kills("4.4.0", "xfs");
    random_kills_on_ext4_3_9_1: random_kills("3.9.1", "ext4");
    random_kills_on_ext4_4_1_2: random_kills("4.1.2", "ext4");
    kills_of_a_replica_on_ext4_4_4_0: kills_of_a_replica("4.4.0", "ext4");
    kills_of_a_replica_on_xfs_3_9_1: kills_of_a_replica("3.9.1", "xfs");
    damage_in_skipped_batches_is_found_on_ext4_4_4_0: damage_is_found("4.4.0", "ext4");
    damage_in_skipped_batches_is_found_on_xfs_3_9_1: damage_is_found("3.9.1", "xfs");
}

fn count_files(dir: &Path, suffix: &str) -> usize {
    let names = fs::read_dir(dir).unwrap().filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    names.filter(|name| name.ends_with(suffix)).count()
}

fn unchecked_bytes(summary: &Value) -> u64 {
    summary["process_crash"]["unchecked_bytes"].as_u64().unwrap_or(0)
}

/// Counts the recoveries that have skipped batches of each topic, by the records of the state dir.
fn count_skips(node: &Node, skips: &mut BTreeMap<String, u64>) {
    for entry in fs::read_dir(node.folder.join("state/skipped")).into_iter().flatten() {
        let path = entry.unwrap().path();
        let record: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        *skips.entry(record["dir_name"].as_str().unwrap().to_owned()).or_default() += 1;
        fs::remove_file(path).unwrap();
    }
}

/// Kills the only broker at a random moment, at a roll, during a cleaner's swap, or during its own recovery.
fn random_kills(version: &str, file_system: &str) {
    const TOPICS: [&str; 6] = ["steady", "changing", "rolling", "transactions", "plain", "compacted"];
    let seed = number("KRESCUE_SEED", 1);
    let rounds = number("KRESCUE_ROUNDS", 5);
    let mut random = Random::new(seed);
    let mut node = Node::start("random", version, file_system, 1);
    for topic in &TOPICS[..5] {
        let size = if *topic == "rolling" { " segment.bytes=17000000" } else { "" };
        node.ledger.run(&format!("create {topic} 1{size}"));
    }
    node.ledger.run("create compacted 1 cleanup.policy=compact segment.bytes=2000000 min.cleanable.dirty.ratio=0.01");
    for (topic, kind, rate) in [
        ("steady", "idempotent", 100_000),
        ("steady", "idempotent", 200_000),
        ("steady", "idempotent", 20_000),
        ("changing", "idempotent", 200_000),
        ("rolling", "idempotent", 1_500_000),
        ("transactions", "transactional", 100_000),
        ("transactions", "idempotent", 100_000),
        ("plain", "plain", 100_000),
        ("compacted", "idempotent", 500_000),
    ] {
        node.ledger.run(&format!("start {topic} {kind} {} {rate}", if kind == "transactional" { 0 } else { BURST }));
    }
    let rolling = node.partition_dir("rolling");
    let compacted = node.partition_dir("compacted");
    let mut skips = BTreeMap::new();
    for round in 0..rounds {
        let kind = random.pick(&["idempotent", "idempotent", "plain"]);
        let guest = node.ledger.run(&format!("start changing {kind} 0 100000"));
        node.await_load();
        node.ledger.run(&format!("stop {guest}"));
        let moment = ["any", "roll", "swap", "recovery", "any"][usize::try_from((seed + round) % 5).unwrap()];
        let segments = count_files(&rolling, ".log");
        let until = SystemTime::now() + Duration::from_millis(random.next() % 3000);
        wait_until(|| match moment {
            "roll" => count_files(&rolling, ".log") > segments,
            "swap" => count_files(&compacted, ".swap") + count_files(&compacted, ".log.cleaned") > 0,
            _ => SystemTime::now() >= until,
        });
        node.brokers[0].kill();
        if moment == "recovery" {
            node.brokers[0].launch();
            node.brokers[0].wait_for("Recovering unflushed segment", STARTUP_TIMEOUT);
            node.brokers[0].kill();
        }
        let summary = node.recover_and_compare(&TOPICS);
        eprintln!("seed {seed}, kill {round} ({moment}): {}", summary["process_crash"]);
        count_skips(&node, &mut skips);
        node.brokers[0].start();
        assert!(!node.brokers[0].output().contains("Recovering unflushed segment. 0/1 recovered for steady"));
    }
    let records = node.ledger.run(&format!("judge {}", TOPICS[..5].join(" ")));
    eprintln!("{records} records; skipped segments: {skips:?}");
    assert!(skips.get("steady-0") > Some(&(rounds / 2)) && skips.contains_key("changing-0"), "{skips:?}");
    assert!(!skips.contains_key("transactions-0"), "{skips:?}");
    node.remove();
}

/// Kills one of three brokers: as a leader with batches that no follower has, and then right after its truncation.
fn kills_of_a_replica(version: &str, file_system: &str) {
    const TOPICS: [&str; 3] = ["led", "followed", "plain"];
    let rounds = number("KRESCUE_ROUNDS", 3);
    let mut node = Node::start("replica", version, file_system, 3);
    for (topic, replicas, kind) in
        [("led", "1,2,3", "idempotent"), ("followed", "2,1,3", "idempotent"), ("plain", "2,1,3", "plain")]
    {
        node.ledger.run(&format!("create {topic} {replicas} min.insync.replicas=2"));
        for _ in 0..2 {
            node.ledger.run(&format!("start {topic} {kind} {} 200000", BURST / 2));
        }
    }
    let led = node.partition_dir("led").join(FIRST_SEGMENT);
    let mut skips = BTreeMap::new();
    for round in 0..rounds {
        match round % 3 {
            0 => node.await_load(),
            1 => {
                node.await_load();
                node.brokers[1..].iter().for_each(|broker| broker.signal(Signal::SIGSTOP));
                // The followers' pending fetches take the first batches.
                let len = led.metadata().unwrap().len();
                let until = SystemTime::now() + Duration::from_secs(2);
                wait_until(|| led.metadata().unwrap().len() > len + 80_000 || SystemTime::now() > until);
            }
            _ => node.brokers[0].wait_for("runcating partition led-0", STARTUP_TIMEOUT),
        }
        node.brokers[0].kill();
        node.brokers[1..].iter().for_each(|broker| broker.signal(Signal::SIGCONT));
        // The leaders vouch for a replica only once it has left the ISR.
        node.ledger.run("acknowledged");
        let mut since = SystemTime::now();
        wait_until(|| {
            since.elapsed().unwrap() > Duration::from_secs(1) && {
                since = SystemTime::now();
                node.ledger.run("acknowledged").parse::<u64>().unwrap() > 20
            }
        });
        let summary = node.recover_and_compare(&TOPICS);
        eprintln!("kill {round}: {}", summary["process_crash"]);
        count_skips(&node, &mut skips);
        node.brokers[0].start();
    }
    node.await_load();
    let records = node.ledger.run(&format!("judge {}", TOPICS.join(" ")));
    eprintln!("{records} records; skipped segments: {skips:?}");
    assert!(TOPICS.iter().all(|topic| skips.contains_key(&format!("{topic}-0"))), "{skips:?}");
    node.remove();
}

/// Flips a bit while the broker is running, as a disk would, so that the file's times do not show it.
fn damage_is_found(version: &str, file_system: &str) {
    let mut node = Node::start("damage", version, file_system, 1);
    node.ledger.run("create orders 1");
    let writer = node.ledger.run(&format!("start orders idempotent {BURST} 200000"));
    let segment = node.partition_dir("orders").join(FIRST_SEGMENT);
    node.await_load();
    let write_byte = |position| {
        let file = File::options().write(true).open(&segment).unwrap();
        file.write_all_at(&[0xff], position).unwrap();
        file.sync_all().unwrap();
    };
    write_byte(7_000_000);
    node.await_load();
    node.brokers[0].kill();

    let preflight =
        |node: &Node, home: &Path, state: &str| node.krescue_on(home, state, "preflight").lines.pop().unwrap();
    let is_found = |summary: Value, reason: &str| {
        assert_eq!(summary["verdict"], "do_not_start", "{summary}");
        assert_eq!(summary["process_crash"]["full_reads"][0]["reason"], reason, "{summary}");
    };
    let copy = node.volume.join("copy");
    node.copy_to(&copy);
    is_found(preflight(&node, &copy, "state-of-copy"), "files_changed");
    for words in ["recover --like-kafka", "recover --distrust-marker", "scan"] {
        let answer = node.krescue_on(&node.volume, &words.replace(' ', ""), words);
        assert!(answer.findings().values().flatten().any(|(code, _)| code == "crc_mismatch"), "{}", answer.tail());
    }

    let summary = preflight(&node, &node.volume, "state");
    assert!(unchecked_bytes(&summary) > BURST, "{summary}");
    assert_eq!(summary["next_command"].as_array().unwrap().iter().filter(|word| *word == "recover").count(), 1);
    let mut recovered = node.krescue("recover --apply --yes-to-all");
    let skipped = unchecked_bytes(&recovered.lines.pop().unwrap());
    node.brokers[0].start();
    node.await_load();
    let status = |node: &Node| node.krescue("status").lines.into_iter().find(|line| line["kind"] == "status").unwrap();
    assert_eq!(status(&node)["unchecked_bytes"], skipped);
    tree::copy(&node.folder.join("state"), &node.folder.join("state-of-prescan"));
    let passes = node.prescan_passes("state-of-prescan", 2);
    assert_eq!(passes[1]["problems"][0]["reason"], "corrupt_batch", "{passes:?}");
    assert_eq!(fs::read_dir(node.folder.join("state-of-prescan/skipped")).unwrap().count(), 0);
    let verified = node.krescue("verify --skipped");
    assert_eq!(verified.exit, 3, "{}", verified.tail());
    let after = status(&node);
    assert!(after["unchecked_bytes"].is_null() && after["damaged"].as_array().unwrap().len() == 1, "{after}");

    node.ledger.run(&format!("stop {writer}"));
    node.await_checkpoint(SystemTime::now() + Duration::from_secs(1));
    node.brokers[0].kill();
    assert!(unchecked_bytes(&preflight(&node, &node.volume, "state-without-damage")) > BURST);
    is_found(preflight(&node, &node.volume, "state"), "damage");
    write_byte(7_000_000);
    is_found(preflight(&node, &node.volume, "state-after-edit"), "files_changed");
    for power_cut in [true, false] {
        node.remount(power_cut);
        is_found(preflight(&node, &node.volume, &format!("state-after-mount-{power_cut}")), "remounted");
    }
    node.remove();
}
