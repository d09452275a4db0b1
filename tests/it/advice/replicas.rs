//! Advice and accounts depend on whether a partition has other replicas.

use std::fs;

use test_support::fixture::edit;

use super::broker::{Broker, delete_segment, losses, resize};
use super::states;

/// The commands that give advice about partitions.
const COMMANDS: [&str; 4] = ["preflight", "status", "verify", "recover"];

/// Checks whether a sentence sends the operator to another replica.
fn names_another_replica(advice: &str) -> bool {
    let advice = advice.to_lowercase();
    ["other replica", "refetch", "the leader", "stopped replica"].iter().any(|phrase| advice.contains(phrase))
}

/// Returns every piece of advice that a command gives: that of each finding, and its next step.
fn advice(broker: &Broker, command: &str) -> Vec<String> {
    let lines = broker.run(&format!("{command} --json")).lines();
    let texts = lines.iter().flat_map(|line| [&line["next"], &line["next_text"]]);
    texts.filter_map(|text| text.as_str()).map(str::to_owned).collect()
}

/// Damages the segments with these base offsets in one way each, which no plan of krescue repairs.
fn damage_beyond_repair(broker: &Broker, places: [(&str, i64); 5]) {
    let [gap, large, irregular, misnamed, twice] = places.map(|(name, base)| broker.file(name, base, "log"));
    delete_segment(&gap);
    resize(&large, 1 << 31);
    fs::remove_file(&irregular).unwrap();
    fs::create_dir(&irregular).unwrap();
    fs::rename(&misnamed, misnamed.with_file_name(format!("{}.log", places[3].1))).unwrap();
    let name = places[4].0;
    let other = ["data1", "data2"].map(|dir| broker.path(dir).join(name));
    let other = other.iter().find(|dir| !dir.exists()).unwrap();
    fs::create_dir(other).unwrap();
    fs::copy(&twice, other.join(twice.file_name().unwrap())).unwrap();
}

#[test]
#[ignore = "slow"]
fn a_sole_replica_is_never_sent_to_another_replica() {
    let broker = Broker::sole();
    let places = [("lz4-0", 48), ("consumed-0", 36), ("idempotent-2", 45), ("append-time-0", 69), ("mixed-2", 0)];
    damage_beyond_repair(&broker, places);
    states::flip_flushed_bit(&broker);
    states::append_batch_at(&broker, 3_000_000_000);
    broker.write("data1/zstd-0/partition.metadata", "");
    fs::remove_file(broker.path("data1/small-index-1/partition.metadata")).unwrap();
    edit(&broker.file("many-producers-0", 23, "log"), |bytes| {
        bytes.extend_from_within(..);
    });
    edit(&broker.file("many-producers-1", 38, "log"), |bytes| {
        bytes[15] ^= 0x40;
    });
    resize(&broker.file("transactions-0", 32, "log"), 100);
    for command in COMMANDS.into_iter().chain(["salvage many-producers-0", "salvage transactions-0"]) {
        let mut advice = advice(&broker, command);
        assert!(advice.iter().any(|text| !text.is_empty()), "{command}");
        advice.retain(|text| names_another_replica(text));
        assert_eq!(advice, [""; 0], "{command}");
    }
}

#[test]
fn a_replicated_partition_is_sent_to_its_other_replicas() {
    let broker = Broker::replicated();
    let places = [("clicks-1", 1089), ("orders-1", 246), ("metrics-0", 1115), ("orders-0", 249), ("audit-0", 0)];
    damage_beyond_repair(&broker, places);
    let findings = broker.run("preflight --json").kind("finding");
    for (partition, _) in places {
        let mut of_it = findings.iter().filter(|finding| finding["partition"] == partition);
        assert!(of_it.any(|finding| names_another_replica(finding["next"].as_str().unwrap())), "{partition}");
    }
}

#[test]
#[ignore = "slow"]
fn a_finding_that_the_next_step_covers_names_no_command_of_its_own() {
    let broker = Broker::sole();
    states::flip_bit(&broker);
    states::flip_flushed_bit(&broker);
    for command in ["verify", "preflight", "status"] {
        let text = broker.run(command).exits(3).out;
        assert_eq!(text.matches("Next:").count(), 1, "{text}");
    }
}

#[test]
fn the_leader_replaces_what_a_salvage_would_lose() {
    let broker = Broker::replicated();
    edit(&broker.file("payments-1", 1783, "log"), |bytes| {
        bytes[5000..9000].fill(0);
    });
    let applied = broker.follow(&broker.verdict());
    let mut own = losses(&applied).iter().filter(|loss| loss["cause"] == "plan");
    assert!(own.clone().any(|loss| loss["partition"] == "payments-1"), "{applied}");
    assert!(own.all(|loss| loss["other_copies"] == "proved"), "{applied}");
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn no_record_is_given_up_while_the_other_replicas_are_unreachable() {
    let broker = Broker::replicated().without_peers();
    edit(&broker.file("payments-1", 1783, "log"), |bytes| {
        bytes[5000..9000].fill(0);
    });
    let verdict = broker.verdict();
    assert_eq!(broker.step(&verdict), None);
    assert_eq!(verdict["next_code"], "other_replicas", "{verdict}");
}

#[test]
fn a_lost_tail_is_not_accepted_while_the_other_replicas_are_unreachable() {
    let broker = Broker::replicated().without_peers();
    broker.run("recover --decide payments-1=salvage --apply --yes-to-all");
    delete_segment(&broker.file("payments-0", 1792, "log"));
    delete_segment(&broker.file("payments-0", 1475, "log"));
    let mut verdict = broker.verdict();
    if broker.step(&verdict).as_deref() == Some("recover") {
        broker.follow(&verdict);
        verdict = broker.verdict();
    }
    assert_eq!(verdict["verdict"], "do_not_start");
    assert_eq!(broker.step(&verdict), None);
    assert_eq!(verdict["next_code"], "other_replicas", "{verdict}");
}

#[test]
fn a_cleanup_lists_what_the_other_brokers_delete_as_a_result() {
    let cleanup = "cleanup --free 900KiB --quarantine none --on kafka's files/data2";
    let (command, dir) = cleanup.split_once(" --on ").unwrap();
    for (broker, is_replicated) in [(Broker::replicated(), true), (Broker::sole(), false)] {
        let mut arguments = Broker::options();
        arguments.extend(command.split(' ').chain(["--on", dir]).map(str::to_owned));
        let shown = broker.run_exactly(&arguments, "--json").summary();
        let ranges = |cause: &str| -> Vec<_> {
            let entries = losses(&shown).iter().filter(|loss| loss["cause"] == cause && loss["state"] == "valid");
            entries
                .map(|loss| ["partition", "first_offset", "last_offset", "other_copies"].map(|key| &loss[key]))
                .collect()
        };
        let own = ranges("plan");
        let others = ranges("other_brokers");
        assert!(!own.is_empty() && own.iter().all(|range| range[3] == "none"), "{shown}");
        assert_eq!(others, if is_replicated { own } else { Vec::new() });
    }
}
