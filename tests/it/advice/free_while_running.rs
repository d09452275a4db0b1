//! Freeing a volume that a running broker serves.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::inside;
use test_support::program::RunOutput;

use super::broker::{Broker, HIGH_WATERMARKS, LOG_DIRS, losses, next_command};

const DUMP: &str = "data1/java_pid7.hprof";
const APPLY: &str = "--apply --yes-to-all --json";
const MIB: usize = 1 << 20;

/// Leaves a little free space, and locks the log dirs until the result is dropped.
fn serve(broker: &Broker) -> impl Sized {
    broker.fill_volume(1 << 20);
    LOG_DIRS.map(|dir| hold_lock_as_broker(&broker.path(dir)))
}

fn cleanup(broker: &Broker, more: &str) -> RunOutput {
    let mut words = Broker::options();
    words.extend(["cleanup", "--on", broker.path("data1").to_str().unwrap()].map(str::to_owned));
    broker.run_exactly(&words, more)
}

fn ways(broker: &Broker, more: &str) -> Vec<Value> {
    let mut lines = cleanup(broker, &format!("{more} --json")).lines();
    lines.retain(|line| line["kind"] == "live_way");
    lines
}

fn best(broker: &Broker, more: &str) -> Option<Value> {
    ways(broker, more).into_iter().find(|way| way["best"] == true)
}

fn segments(broker: &Broker, partition: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(broker.partition(partition)).unwrap().map(|entry| entry.unwrap().path());
    let mut logs: Vec<_> = files.filter(|path| path.extension().is_some_and(|extension| extension == "log")).collect();
    logs.sort();
    logs
}

/// Enlarges segments by 8 MiB, without making them look recently written.
fn pad(segments: &[PathBuf]) {
    for path in segments {
        let mut file = File::options().append(true).open(path).unwrap();
        file.write_all(&vec![0; 8 * MIB]).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_hours(1)).unwrap();
    }
}

#[test]
fn a_heap_dump_is_deleted_while_kafka_writes_and_undo_brings_it_back() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![7; 20 * MIB]);
    let locks = serve(&broker);
    let command = next_command(&broker.result("status")).unwrap();
    assert_eq!(next_command(&broker.result("volumes")).unwrap(), command);
    assert_eq!(next_command(&cleanup(&broker, "--free 5MiB --json").summary()).unwrap(), command);
    let refused = cleanup(&broker, &format!("--free 5MiB {APPLY}")).exits(4).summary();
    assert_eq!(next_command(&refused).unwrap(), command);
    let text = cleanup(&broker, "--free 5MiB").out;
    assert!(text.rsplit_once("Next: ").unwrap().1.contains("--while-running"), "{text}");

    assert!(broker.run("cleanup").exits(2).err.contains("java_pid7.hprof"));

    let plan = broker.run_exactly(&command, "--json").summary();
    assert!(losses(&plan).is_empty());
    let hash = plan["plan"].as_str().unwrap();
    let apply = format!("--apply --yes {hash} --json");
    let reader = File::open(broker.path(DUMP)).unwrap();
    broker.run_exactly(&command, &apply).exits(4);
    assert!(ways(&broker, "--free 5MiB").iter().all(|way| way["what"] != "other_files"));
    drop(reader);

    let mut active = File::options().append(true).open(segments(&broker, "plain-0").pop().unwrap()).unwrap();
    active.write_all(&[0; 64]).unwrap();
    broker.write(&format!("data1/{HIGH_WATERMARKS}"), "0\n0\n");
    fs::create_dir(broker.path("data1/new-0")).unwrap();
    broker.run_exactly(&command, &apply).exits(0);
    assert!(!broker.path(DUMP).exists());

    drop((active, locks));
    broker.fill_volume(40 << 20);
    broker.run(&format!("undo {hash} {APPLY}")).exits(0);
    assert!(fs::read(broker.path(DUMP)).unwrap() == vec![7; 20 * MIB]);
}

#[test]
#[ignore = "slow"]
fn no_file_of_kafka_goes_with_a_heap_dump() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![7; 20 * MIB]);
    let _locks = serve(&broker);
    let command = next_command(&broker.result("status")).unwrap();
    for more in ["--select segments:plain-0:1", "--free 21MiB"] {
        broker.run_exactly(&command, &format!("{more} {APPLY}")).exits(4);
        assert!(broker.path(DUMP).exists());
    }
    broker.run_exactly(&command, &format!("--free 5MiB {APPLY}")).exits(0);
    assert!(!broker.path(DUMP).exists());
}

#[test]
fn a_file_of_an_unknown_kind_is_only_a_question() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.write("disk/orders.db", vec![7; 20 * MIB]);
    let _locks = serve(&broker);
    let status = broker.result("status");
    assert_eq!(status["next_code"], "other_files");
    assert_eq!(next_command(&status), None);
}

#[test]
fn the_ways_are_in_the_order_of_loss_and_sized_for_the_amount() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![7; 4 * MIB]);
    pad(&segments(&broker, "plain-0")[..3]);
    let _locks = serve(&broker);
    let mut ways = ways(&broker, "--free 5MiB");
    ways.dedup_by_key(|way| way["what"].clone());
    let mib = |way: &Value| way["allocated"].as_u64().unwrap() >> 20;
    let rows: Vec<_> = ways.iter().map(|way| (way["what"].as_str().unwrap(), mib(way))).collect();
    assert_eq!(rows, [("other_files", 4), ("move", 24), ("retention", 8), ("delete_records", 8)]);
    assert!(ways.iter().all(|way| way["brokers"].as_array().unwrap().len() == 1));
    // Two padded segments remain.
    assert_eq!(ways[2]["command"].as_array().unwrap().last().unwrap(), "retention.bytes=16777216");
}

#[test]
#[ignore = "slow"]
fn records_go_last_and_not_while_kafka_is_freeing_space() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    let logs = segments(&broker, "plain-0");
    pad(&logs[..3]);
    let _locks = serve(&broker);
    assert_eq!(best(&broker, "--free 5MiB --from-topic plain").unwrap()["what"], "retention");
    // No topic floods the volume, so only the operator chooses one.
    assert_eq!(best(&broker, "--free 5MiB"), None);
    assert!(ways(&broker, "--free 5MiB --lossless").iter().all(|way| way["class"] != "C"));
    fs::rename(&logs[0], logs[0].with_extension("log.deleted")).unwrap();
    assert_eq!(best(&broker, "--free 12MiB --from-topic plain"), None);
    assert_eq!(broker.result("status")["next_code"], "freeing_space");
}

#[test]
#[ignore = "slow"]
fn a_large_active_segment_of_the_offsets_topic_is_rolled() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    pad(&[segments(&broker, "__consumer_offsets-0").pop().unwrap()]);
    let _locks = serve(&broker);
    let way = best(&broker, "--free 5MiB").unwrap();
    assert_eq!([&way["what"], &way["topic"]], ["roll", "__consumer_offsets"]);
    let config = broker.read("server.properties") + "\nlog.roll.ms=300000\n";
    broker.write("server.properties", config);
    assert_eq!(best(&broker, "--free 5MiB"), None);
    assert_eq!(broker.result("status")["next_code"], "freeing_space");
}

#[test]
fn a_segment_that_another_program_has_open_frees_nothing() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let logs = segments(&broker, "plain-0");
    pad(&logs[..2]);
    let _as_kafka = (serve(&broker), File::open(&logs[1]).unwrap());
    let most = || {
        ways(&broker, "--free 16MiB")
            .iter()
            .filter(|way| way["topic"] == "plain")
            .map(|way| way["allocated"].as_u64().unwrap() >> 20)
            .max()
    };
    assert_eq!(most(), Some(16));
    let mut reader = Command::new("cat").stdin(Stdio::piped()).stdout(File::open(&logs[0]).unwrap()).spawn().unwrap();
    assert_eq!(most(), Some(8));
    reader.wait().unwrap();
}

#[test]
fn the_dashboard_selects_a_loss_only_for_the_operator_and_one_at_a_time() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    pad(&segments(&broker, "plain-0")[..3]);
    let _locks = serve(&broker);
    let mut terminal = broker.dashboard((80, 24));
    terminal.see("Next: press F to free space.");
    terminal.type_keys("F");
    let screen = terminal.see("Nothing is selected.");
    assert!(!screen.contains("[x]"), "{screen}");
    for (keys, is_first) in [("g ", true), ("j ", false), ("k ", true)] {
        terminal.type_keys(keys);
        terminal.wait_for("one selected row", |screen| {
            let selected: Vec<_> = screen.lines().filter(|line| line.contains("[x]")).collect();
            matches!(selected.as_slice(), [only] if only.contains("limit plain to") == is_first)
        });
    }
    terminal.type_keys("W");
    terminal.see("Scope           plain ");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
fn the_backup_of_a_plan_that_is_not_shown_does_not_hide_the_next_step() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.write(DUMP, vec![7; 20 * MIB]);
    let _locks = serve(&broker);
    let path = |name| broker.path(name).to_str().unwrap().to_owned();
    let mut words = Broker::options();
    words.extend(["cleanup", "--on", &path("data1"), "--quarantine", &path("disk/backups")].map(str::to_owned));
    let shown = broker.run_exactly(&words, "--free 5MiB").exits(4);
    let refusal = shown.out.split_once("The plan for a stopped broker is refused").unwrap().1;
    assert!(refusal.contains("--quarantine none") && refusal.contains("Next: "), "{}", shown.out);
    assert!(!shown.out.contains("No single way"), "{}", shown.out);
    assert!(broker.run_exactly(&words, "--free 1GiB").out.contains("No single way frees 1.00 GiB."));
    assert!(!shown.err.contains("frees nothing"), "{}", shown.err);
    assert!(broker.run_exactly(&words, "--free 5MiB --verbose").exits(4).err.contains("on the same volume"));
}
