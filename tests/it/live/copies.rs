//! Every promise of a copy needs the same proof, and a shortened replica loses its broker epoch.
//!
//! The broker's `t-0` has the acknowledged offsets 0 to 3999, all in epoch 0. The leader ends at 5000.

use std::fs;

use serde_json::{Value, json};
use test_support::fixture::BATCH;

use super::scripted::Scripted;

const MARKER: &str = "d1/.kafka_cleanshutdown";
const EPOCH: &str = r#"{"version":0,"brokerEpoch":7}"#;
const HIGH_WATERMARKS: &str = "d1/replication-offset-checkpoint";
const DROP: &str = "cleanup --free 1GiB --on d1 --also replicas --lossless --quarantine none";

/// Each of these takes the proof away, although the leader's log is the longer one.
const DOUBTS: [fn(&Scripted); 7] = [
    |cluster| cluster.script().epoch_end = Some(3500),
    |cluster| cluster.script().epoch_end = Some(-1),
    |cluster| cluster.script().epoch_end = None,
    |cluster| cluster.script().topic_id = "AAAAAAAAAAAAAAAAAAA77A",
    |cluster| cluster.script().isr = vec![1, 2, 3],
    |cluster| fs::remove_file(cluster.tree.path("d1/t-0/leader-epoch-checkpoint")).unwrap(),
    // This replica led in an epoch that the leader never saw.
    |cluster| {
        cluster.tree.write("d1/t-0/leader-epoch-checkpoint", "0\n2\n0 0\n1 3500\n");
    },
];

fn follower() -> Scripted {
    let cluster = Scripted::start();
    super::leaders::assign(&cluster, &[2, 3]);
    cluster.script().epoch_end = Some(4000);
    cluster.script().replica_bytes = 1000;
    cluster.tree.write(HIGH_WATERMARKS, "0\n1\nt 0 4000\n");
    cluster
}

fn damaged() -> Scripted {
    let cluster = follower();
    let tree = &cluster.tree;
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes[5000..9000].fill(0));
    cluster
}

/// Returns the first offset and the other copies of each range that a plan deletes.
fn deleted(cluster: &Scripted, line: &str) -> Vec<Value> {
    let summary = cluster.run(&format!("{line} --json")).summary();
    let entries = summary["loss_account"]["entries"].as_array().into_iter().flatten();
    let own = entries.filter(|loss| loss["cause"] == "plan" && loss["state"] != "expired");
    own.map(|loss| json!([loss["first_offset"], loss["other_copies"]])).collect()
}

fn is_proved(cluster: &Scripted, line: &str) -> bool {
    let deleted = deleted(cluster, line);
    !deleted.is_empty() && deleted.iter().all(|loss| loss[1] == "proved")
}

#[test]
#[ignore = "slow"]
fn every_plan_needs_the_topic_id_the_offsets_and_the_epochs() {
    for (start, line) in [
        (follower as fn() -> Scripted, DROP),
        (follower, "truncate t-0 --to-offset 3000"),
        (damaged, "recover --like-kafka"),
        (damaged, "recover --decide t-0=set-aside"),
    ] {
        assert!(is_proved(&start(), line), "{line}");
        for (number, doubt) in DOUBTS.iter().enumerate() {
            let cluster = start();
            doubt(&cluster);
            assert!(!is_proved(&cluster, line), "{line}: doubt {number}");
        }
    }
}

#[test]
fn a_lossless_cleanup_keeps_diverged_records_above_the_checkpointed_high_watermark() {
    let cluster = follower();
    cluster.script().epoch_end = Some(3990);
    cluster.tree.write(HIGH_WATERMARKS, "0\n1\nt 0 3000\n");
    assert_eq!(deleted(&cluster, DROP), [Value::Null; 0]);
}

#[test]
fn setting_a_diverged_replica_aside_names_the_records_that_only_it_has() {
    let cluster = damaged();
    cluster.script().epoch_end = Some(2500);
    let ranges = deleted(&cluster, "recover --decide t-0=set-aside");
    assert_eq!(ranges, [json!([0, "proved"]), json!([2500, "none"])]);
    let next = cluster.run("preflight --json").summary()["next_text"].to_string();
    assert!(next.contains("export t-0 --from-offset 2500"), "{next}");
}

#[test]
fn a_lost_tail_is_refetched_only_from_a_leader_that_continues_the_log() {
    for (epoch_end, severity) in [(4000, "routine"), (3990, "loss")] {
        let cluster = follower();
        cluster.tree.write(HIGH_WATERMARKS, "0\n1\nt 0 4500\n");
        cluster.script().epoch_end = Some(epoch_end);
        let ran = cluster.run("preflight --json");
        assert_eq!(ran.finding("end_below_high_watermark")["severity"], severity);
    }
}

#[test]
fn a_stored_cleanup_repeats_its_proof_and_empties_the_marker() {
    let cluster = follower();
    cluster.tree.write(MARKER, EPOCH);
    let shown = cluster.run(&format!("{DROP} --json")).summary();
    let apply = format!("{DROP} --apply --yes {}", shown["plan"].as_str().unwrap());
    let state = || {
        let marker = fs::read_to_string(cluster.tree.path(MARKER)).unwrap();
        (cluster.tree.t0(3000, "log").exists(), marker)
    };
    cluster.script().epoch_end = Some(100);
    let refused = cluster.run(&apply).err;
    assert!(refused.contains("no running leader is proved"), "{refused}");
    assert_eq!(state(), (true, EPOCH.to_owned()));
    cluster.script().epoch_end = Some(4000);
    cluster.run(&apply).exits(0);
    assert_eq!(state(), (false, String::new()));
}

#[test]
fn accepting_a_lost_tail_empties_the_marker() {
    let cluster = follower();
    cluster.tree.write(MARKER, EPOCH);
    cluster.tree.write(HIGH_WATERMARKS, "0\n1\nt 0 6000\n");
    cluster.run("accept-loss --apply --yes-to-all").exits(0);
    assert_eq!(fs::read(cluster.tree.path(MARKER)).unwrap(), b"");
}

#[test]
fn a_replica_that_ends_in_a_gap_is_truncated_so_that_it_fetches_the_gap() {
    for (batches, end) in [(0, "3000"), (20, "3200")] {
        let cluster = follower();
        let tree = &cluster.tree;
        tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(batches * BATCH));
        fs::write(tree.t0(4000, "log"), "").unwrap();
        let summary = cluster.run("preflight --json").summary();
        assert_eq!(summary["verdict"], "do_not_start");
        let step = ["truncate", "t-0", "--delete-from", end];
        let command = summary["next_command"].as_array().unwrap();
        assert!(command.ends_with(&step.map(Value::from)), "{summary}");
        cluster.run(&format!("{} --apply --yes-to-all", step.join(" "))).exits(0);
        assert!(!tree.t0(4000, "log").exists());
        assert_ne!(cluster.run("preflight --json").summary()["verdict"], "do_not_start");
    }
}

#[test]
fn no_target_of_an_evacuation_keeps_a_broker_epoch() {
    for is_new in [true, false] {
        let cluster = follower();
        let tree = &cluster.tree;
        let marker = "d2/.kafka_cleanshutdown";
        tree.write(MARKER, EPOCH);
        if !is_new {
            tree.add_log_dir("d2", 2);
            tree.write(marker, EPOCH);
        }
        let ran = cluster.run("evacuate d1 --to d2 --apply --yes-to-all");
        assert!(tree.path("d2/t-0").exists(), "{}", ran.err);
        assert_eq!(fs::read(tree.path(marker)).unwrap(), b"");
    }
}

#[test]
fn a_truncation_leaves_no_sign_of_lost_writes() {
    for was_clean in [false, true] {
        let cluster = follower();
        if was_clean {
            cluster.tree.add_partition("d1", "u-0", 1);
            cluster.tree.write("d1/u-0/00000000000000001000.log", "");
            cluster.tree.write(MARKER, "");
        }
        let line = "truncate t-0 --to-offset 3000 --hand-over none --apply --yes-to-all";
        cluster.run(line).exits(0);
        assert!(!cluster.tree.path(MARKER).exists());
        let after = cluster.run("preflight --json").summary();
        let unchecked = after["loss_account"]["unchecked"].as_array().unwrap();
        assert!(!unchecked.contains(&"lost_writes".into()), "{after}");
    }
}

#[test]
#[ignore = "slow"]
fn the_banner_follows_the_isr_of_a_stopped_broker_in_any_pane() {
    let cluster = damaged();
    cluster.script().isr = vec![1, 2, 3];
    let config = cluster.tree.path("server.properties");
    let words = ["--config", config.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let mut terminal = test_support::program::open_terminal(&words, &cluster.tree.path("."), (80, 24));
    terminal.see(" DO NOT START ");
    terminal.type_keys("3");
    cluster.script().isr = vec![2, 3];
    terminal.see(" START WITH CARE ");
}
