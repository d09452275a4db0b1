//! The verdict follows the loss account, and is the same in every command.

use std::fs;

use test_support::fixture::edit;

use super::broker::{Broker, HIGH_WATERMARKS, delete_segment, losses};
use super::states;

#[test]
fn records_that_kafka_refetches_do_not_forbid_the_start() {
    let broker = Broker::replicated();
    let summary = broker.run("preflight --fail-on loss --json").exits(0).summary();
    assert_eq!(summary["verdict"], "start_with_care");
    let cuts = losses(&summary).iter().filter(|loss| loss["cause"] == "startup_recovery");
    assert_eq!(cuts.map(|cut| &cut["other_copies"]).collect::<Vec<_>>(), ["proved"; 2]);
    assert!(broker.step(&summary).unwrap().contains("payments-1=salvage"));
    assert!(!broker.run("recover").out.contains("DO NOT START"));
}

#[test]
fn the_step_never_refetches_more_than_a_plain_start() {
    let broker = Broker::replicated();
    edit(&broker.file("payments-1", 1783, "log"), |bytes| {
        bytes[5000..9000].fill(0);
    });
    let step = broker.step(&broker.verdict()).unwrap();
    assert!(!step.contains("set-aside"), "{step}");
}

#[test]
#[ignore = "slow"]
fn a_cut_of_a_sole_replica_is_confirmed_only_once() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    let applied = broker.result("recover --like-kafka --apply --yes-to-all");
    let summary = broker.verdict();
    assert_eq!(summary["next_text"], "Start the broker.");
    assert_eq!(losses(&summary)[0]["accepted"], true);
    let plan = applied["plan"].as_str().unwrap();
    broker.run(&format!("undo {plan} --apply --yes-to-all")).exits(0);
    assert_eq!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn the_same_damage_forbids_the_start_without_the_leaders_answer() {
    let broker = Broker::replicated().without_peers();
    let summary = broker.run("preflight --fail-on loss --json").exits(3).summary();
    assert_eq!(summary["verdict"], "do_not_start");
    assert!(broker.run("recover").out.contains("DO NOT START"));
}

#[test]
fn a_gap_that_startup_would_leave_forbids_the_start_although_the_leader_has_the_records() {
    let broker = Broker::replicated();
    // Kafka recovers a flushed segment that has no index, and keeps the segments after it.
    edit(&broker.file("orders-0", 0, "log"), |bytes| bytes[5000] ^= 1);
    fs::remove_file(broker.file("orders-0", 0, "index")).unwrap();
    assert_eq!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
#[ignore = "slow"]
fn status_gives_the_report_of_a_structure_check_and_prints_why_it_fails() {
    let faults: [fn(&Broker); 5] = [
        states::flip_bit,
        states::damage_metadata,
        |broker| broker.write(&format!("data1/{HIGH_WATERMARKS}"), "0\n9\n"),
        |broker| fs::remove_dir_all(broker.path("data2")).unwrap(),
        |broker| {
            states::flip_bit(broker);
            delete_segment(&broker.file("consumed-0", 70, "log"));
        },
    ];
    for fault in faults {
        let broker = Broker::sole();
        fault(&broker);
        broker.run("recover");
        let status = broker.result("status");
        let structure = broker.result("preflight --structure");
        for field in ["verdict", "next_command", "next_code", "exit"] {
            assert_eq!(status[field], structure[field], "{field}: {status}");
        }
        let text = broker.run("status").exits(3).out;
        assert!(text.contains(&format!("[{}]", status["next_code"].as_str().unwrap())), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn many_replicas_without_their_oldest_segment_have_one_name() {
    let broker = Broker::replicated();
    let names = ["audit-0", "notifications-0", "payments-0", "sessions-0", "users-0"];
    for name in names {
        for suffix in ["index", "timeindex", "log"] {
            fs::remove_file(broker.file(name, 0, suffix)).unwrap();
        }
    }
    let step = broker.step(&broker.verdict()).unwrap();
    assert!(step.contains("--decide @") && step.len() < 80, "{step}");
    // A read-only check saves no list.
    let long = broker.step(&broker.result("--read-only preflight")).unwrap();
    for name in names {
        assert!(long.contains(&format!("--decide {name}=set-aside")), "{name}: {long}");
    }
    assert_eq!(broker.result(&step)["plan"].as_str().unwrap(), broker.result(&long)["plan"]);
    broker.follow(&broker.verdict());
}

#[test]
fn a_compacted_head_that_kafka_was_replacing_or_deleting_is_not_missing() {
    for suffix in ["log.swap", "log.deleted"] {
        let broker = Broker::replicated();
        let file = |base, suffix| broker.file("users-0", base, suffix);
        fs::rename(file(0, "log"), file(0, suffix)).unwrap();
        if suffix == "log.deleted" {
            // Retention under an earlier policy does not replace the next segment.
            fs::remove_file(file(363, suffix)).unwrap();
        }
        let text = broker.run("preflight --verbose").out;
        assert!(text.contains("payments-1"), "{text}");
        assert!(!text.contains("oldest segments are missing"), "{text}");
    }
}
