//! The `next_command` of checks and refusals, and the verdict and the account in their summaries.

use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use test_support::fixture::edit;
use test_support::program::RunOutput;
use test_support::release::hide_release;
use test_support::sweep;

use super::broker::{Broker, HIGH_WATERMARKS, losses, next_command};
use super::logs::read_logs;
use super::states::{self, PLAIN};

/// Returns the arguments of the last command in a text, as a shell splits them.
fn printed_command(text: &str) -> Vec<String> {
    let (_, line) = text.rsplit_once("krescue --").unwrap_or_else(|| panic!("{text}"));
    let script = format!("printf '%s\\n' --{}", line.lines().next().unwrap());
    let words = Command::new("sh").args(["-c", &script]).output().unwrap();
    let words = String::from_utf8(words.stdout).unwrap();
    words.lines().map(str::to_owned).collect()
}

/// Checks that a command prints the same step in JSON and in its text, and returns its summary.
#[track_caller]
fn same_step_in_text(broker: &Broker, command: &str, text: fn(RunOutput) -> String) -> Value {
    let summary = broker.result(command);
    let printed = printed_command(&text(broker.run(command)));
    assert_eq!(Some(printed), next_command(&summary), "{command}");
    summary
}

#[test]
fn each_check_prints_the_command_that_makes_progress() {
    let checkpoint: fn(&Broker) = |broker| broker.write(&format!("data1/{HIGH_WATERMARKS}"), "0\n9\n");
    let index: fn(&Broker) = |broker| edit(&broker.file(PLAIN, 47, "index"), |bytes| bytes[7] ^= 1);
    let epoch: fn(&Broker) = |broker| states::edit_batch(broker, 47, |batch| batch[15] ^= 64);
    for (command, state, step) in sweep::slice(
        [
            ("preflight", states::flip_bit as fn(&Broker), "recover --decide plain-0=salvage"),
            ("status", checkpoint, "preflight --fix"),
            ("status", states::damage_metadata, "metadata repair"),
            ("verify", states::flip_flushed_bit, "recover --decide plain-0=salvage"),
            ("verify", index, "verify --fix"),
            ("verify", epoch, "salvage plain-0"),
        ],
        6,
    ) {
        let broker = Broker::sole();
        state(&broker);
        let summary = same_step_in_text(&broker, command, |ran| ran.out);
        assert_eq!(broker.step(&summary).as_deref(), Some(step));
        broker.follow(&summary);
        let after = broker.result(command);
        assert_eq!(broker.step(&after), None, "{command}");
        assert_ne!(after["verdict"], "do_not_start");
    }
}

#[test]
#[ignore = "slow"]
fn status_leads_to_the_repair_of_damage_that_an_earlier_check_found() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    broker.run("preflight").exits(3);
    let status = broker.result("status");
    let [entry] = losses(&status) else { panic!("{status}") };
    assert_eq!(entry["cause"], "startup_recovery");
    assert_eq!((&entry["first_offset"], &entry["last_offset"]), (&json!(157), &Value::Null));
    assert_eq!(broker.step(&status), None);
    assert!(status["next_text"].as_str().unwrap().ends_with(" preflight"));
    broker.follow(&broker.verdict());
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
#[ignore = "slow"]
fn the_command_has_the_global_options_that_it_needs() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    let mut options = Broker::options();
    options.extend(["--state-dir", "my state", "--read-only"].map(str::to_owned));
    let summary = broker.run_exactly(&options, "preflight --json").summary();
    let command = next_command(&summary).unwrap();
    assert!(command.windows(2).any(|pair| pair == ["--state-dir", "my state"]), "{command:?}");
    for word in ["--read-only", "--json", "--apply"] {
        assert!(!command.iter().any(|argument| argument == word), "{command:?}");
    }
    let printed = printed_command(&broker.run_exactly(&options, "preflight").out);
    assert_eq!(printed, command);
    broker.follow(&summary);
    assert!(broker.home().join("my state").is_dir());
}

#[test]
fn a_refusal_names_the_command_that_works() {
    let broker = Broker::sole();
    std::fs::remove_dir_all(broker.partition(super::broker::METADATA)).unwrap();
    let refused = same_step_in_text(&broker, "metadata repair", |ran| ran.exits(4).err);
    assert_eq!(broker.step(&refused).as_deref(), Some("metadata rebuild"));
    broker.follow(&refused);

    let broker = Broker::replicated().without_peers();
    edit(&broker.file("orders-1", 246, "log"), |bytes| {
        bytes[5000..9000].fill(0);
    });
    let ran = broker.run("salvage orders-1 --apply --yes-to-all --json");
    let refused = ran.exits(4).summary();
    assert_eq!(broker.step(&refused), None, "another broker may have the records");
    assert!(refused["next_text"].is_string());
}

#[test]
fn without_a_kafka_version_the_step_is_outside_krescue() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    hide_release(&broker.path("data1"));
    let summary = broker.run_exactly(&Broker::options()[..2], "preflight --json").summary();
    assert_eq!(next_command(&summary), None);
    assert!(summary["next_text"].as_str().unwrap().contains("--kafka-version"), "{summary}");
}

#[test]
#[ignore = "slow"]
fn a_fix_ends_with_the_verdict_and_its_exit_code() {
    let broker = Broker::sole();
    broker.write(&format!("data2/{HIGH_WATERMARKS}"), "0\n9\n");
    let shown = broker.run("preflight --fix --json").exits(3).summary();
    assert_eq!(shown["verdict"], "do_not_start");
    let apply = "preflight --fix --apply --yes-to-all --json";
    assert_eq!(broker.run(apply).exits(0).summary()["verdict"], "start_with_care");

    states::damage_metadata(&broker);
    for breaks_checkpoint in [false, true] {
        if breaks_checkpoint {
            broker.write(&format!("data2/{HIGH_WATERMARKS}"), "0\n9\n");
        }
        let applied = broker.run(apply).exits(3).summary();
        assert_eq!(applied["job"].is_null(), !breaks_checkpoint);
        assert_eq!(applied["verdict"], "do_not_start");
        assert_eq!(broker.step(&applied).as_deref(), Some("metadata repair"));
    }
}

#[test]
fn the_verdict_says_what_retention_deletes_at_startup() {
    let broker = Broker::sole();
    assert_eq!(broker.verdict()["loss_account"], json!({"entries": [], "unchecked": ["flushed_batches"]}));
    broker.pass_time(Duration::from_hours(8 * 24));
    let verdict = broker.run("preflight --json").exits(0).summary();
    assert_eq!(verdict["verdict"], "safe_to_start");
    assert!(losses(&verdict).iter().all(|loss| loss["cause"] == "startup_retention"));
    let entry = |name: &str| losses(&verdict).iter().find(|loss| loss["partition"] == name);
    let log = &read_logs(&broker)[PLAIN];
    let bytes: usize = log.segments.iter().map(|segment| segment.len).sum();
    let plain = entry(PLAIN).unwrap();
    assert_eq!(plain["first_offset"], 0);
    assert_eq!(plain["last_offset"], log.on_disk().last().unwrap().last);
    assert_eq!(plain["bytes"], bytes);
    assert_eq!(entry("compacted-0"), None);
}

#[test]
#[ignore = "slow"]
fn the_audit_log_has_the_account_of_each_apply() {
    let broker = Broker::sole();
    states::edit_batch(&broker, 155, |batch| batch[70..90].fill(0xff));
    let applied = broker.follow(&broker.verdict());
    assert_eq!(losses(&applied)[0]["cause"], "plan");
    let entries = broker.run("audit --json").exits(0).lines();
    let accounts = entries.iter().filter_map(|entry| entry.get("loss_account"));
    let accounts: Vec<_> = accounts.filter(|account| !account.is_null()).collect();
    assert_eq!(accounts, [&applied["loss_account"]], "{entries:?}");
}

#[test]
fn a_stored_scan_gives_a_metadata_repair_the_same_replica_ends() {
    let broker = Broker::sole();
    states::tear_tail(&broker);
    // The producer ids must come from the batches.
    for dir in super::broker::LOG_DIRS {
        broker.write(&format!("{dir}/{}", super::broker::RECOVERY_POINTS), "0\n0\n");
    }
    let mut delete = Command::new("find");
    delete.arg(broker.path("")).args(["-name", "*.snapshot", "-delete"]);
    assert!(delete.status().unwrap().success());
    let fields = regex::Regex::new(r#""(highest_\w+|last_epoch|end_offset)": ?-?\d+"#).unwrap();
    let ends = || -> Vec<String> {
        let facts = broker.run("metadata export").exits(0).out;
        fields.find_iter(&facts).map(|field| field.as_str().to_owned()).collect()
    };
    let read = ends();
    let is_producer = |field: &String| field.contains("producer_id") && !field.ends_with("-1");
    assert!(read.iter().any(is_producer), "{read:?}");
    broker.verdict();
    assert_eq!(ends(), read);
}

#[test]
fn a_release_that_cannot_load_the_metadata_is_replaced_before_a_salvage() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    let ran = broker.run_exactly(&Broker::options()[..2], "--kafka-version 4.3.1 preflight --json");
    assert_eq!(ran.summary()["next_code"], "metadata_incompatible");
    assert_eq!(next_command(&ran.summary()), None);
}

#[test]
fn status_tells_a_recovery_from_a_clean_shutdown() {
    let broker = Broker::sole();
    states::stop_cleanly(&broker);
    let text = broker.run("status").out;
    assert!(text.contains("was recovered by krescue") && text.contains("  recovered  "), "{text}");
    assert_eq!(broker.result("status")["dirs"][0]["state"], "clean");
    for dir in super::broker::LOG_DIRS {
        broker.write(&format!("{dir}/.kafka_cleanshutdown"), r#"{"version":0,"brokerEpoch":7}"#);
    }
    let text = broker.run("status").out;
    assert!(text.contains("after a clean shutdown") && !text.contains("recovered"), "{text}");
}
