//! `verify` checks every batch and index entry, also below the recovery point, and can be stopped and resumed.

use std::fs;
use std::process::Stdio;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::fixture::{BATCH, SEGMENT, Tree};
use test_support::lock::hold_lock;
use test_support::program::{RunOutput, program, run, run_output};

fn verify(tree: &Tree, more: &[&str]) -> RunOutput {
    let before = tree.fingerprint("d1");
    let mut arguments = vec!["--log-dirs", "d1", "--now", "1700000400000", "verify", "--json"];
    arguments.extend(more);
    let ran = run(&tree.path("."), &arguments);
    assert_eq!(tree.fingerprint("d1"), before, "verifying changes nothing");
    ran
}

/// Returns a tree that startup does not scan: it was shut down cleanly, and all of it is below the recovery point.
fn clean() -> Tree {
    let tree = Tree::t4();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 4000\n");
    tree.write("d1/.kafka_cleanshutdown", "");
    tree
}

#[track_caller]
fn only(ran: &RunOutput) -> Value {
    let mut findings = ran.kind("finding");
    findings.retain(|line| line["severity"] != "routine");
    assert_eq!(findings.len(), 1, "{findings:#?}");
    findings.remove(0)
}

#[test]
fn an_undamaged_partition_is_good() {
    let ran = verify(&clean(), &[]).exits(0);
    let logs = ran.kind("verified");
    assert_eq!(logs.len(), 1);
    assert_eq!((&logs[0]["good"], &logs[0]["segments"]), (&true.into(), &4.into()));
    assert_eq!(logs[0]["bytes"], SEGMENT * 4);
    ran.summary();
}

#[test]
fn a_flipped_bit_below_the_recovery_point_is_found() {
    let tree = clean();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 3 + 100] ^= 1);
    let ran = verify(&tree, &[]).exits(3);
    let finding = only(&ran);
    assert_eq!(finding["code"], "crc_mismatch");
    assert_eq!(finding["position"], BATCH * 3);
    assert_eq!(ran.kind("verified")[0]["good"], false);
}

#[test]
fn an_index_entry_that_names_no_batch_is_found() {
    let tree = clean();
    tree.edit(&tree.t0(1000, "index"), |bytes| bytes[15] ^= 1);
    let finding = only(&verify(&tree, &[]).exits(3));
    assert_eq!((&finding["code"], &finding["position"]), (&"index_corrupt".into(), &8.into()));
    let text = finding["text"].as_str().unwrap();
    assert!(text.contains("no batch begins"), "{text}");
}

/// Startup checks neither, so Kafka would keep using these indexes.
#[test]
fn an_index_below_its_base_and_one_of_an_odd_size_are_found() {
    let tree = clean();
    tree.edit(&tree.t0(1000, "index"), |bytes| {
        *bytes = [(-5_i32).to_be_bytes(), 4604_i32.to_be_bytes()].concat();
    });
    let finding = only(&verify(&tree, &[]).exits(3));
    assert_eq!(finding["code"], "index_corrupt");
    let text = finding["text"].as_str().unwrap();
    assert!(text.contains("995"), "{text}");

    let tree = clean();
    tree.edit(&tree.t0(1000, "index"), |bytes| {
        assert_eq!(bytes.len(), 192);
        bytes.extend([0; 3]);
    });
    let finding = only(&verify(&tree, &[]).exits(3));
    assert_eq!(finding["code"], "index_corrupt");
    assert!(finding["file"].as_str().unwrap().ends_with("1000.index"));
}

#[test]
fn a_time_of_the_index_that_no_record_has_is_found() {
    let tree = clean();
    tree.edit(&tree.t0(1000, "timeindex"), |bytes| {
        let last = bytes.len() - 12;
        bytes[last + 2] ^= 1;
    });
    assert_eq!(only(&verify(&tree, &[]).exits(3))["code"], "index_corrupt");
}

#[test]
fn a_segment_that_is_gone_and_a_time_of_the_future_are_found() {
    let tree = clean();
    for suffix in ["log", "index", "timeindex"] {
        fs::remove_file(tree.t0(1000, suffix)).unwrap();
    }
    let finding = only(&verify(&tree, &[]).exits(3));
    assert_eq!((&finding["code"], &finding["offset"]), (&"segment_dropped".into(), &1000.into()));
    let tree = clean();
    let arguments = ["--log-dirs", "d1", "--now", "1600000000000", "verify", "--json"];
    let ran = run(&tree.path("."), &arguments).exits(3);
    assert_eq!(ran.codes(), ["future_timestamp"]);
}

#[test]
fn an_epoch_that_disagrees_with_the_checkpoint_is_found() {
    let tree = clean();
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n2\n0 0\n4 2000\n");
    let ran = verify(&tree, &[]).exits(3);
    assert_eq!(ran.codes(), ["leader_epochs_changed"]);
}

#[test]
fn deleted_records_need_no_epoch_entry_but_must_not_have_a_later_epoch() {
    let tree = clean();
    tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n0 250\n");
    verify(&tree, &[]).exits(0);
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[15] = 64);
    let ran = verify(&tree, &[]).exits(3);
    assert_eq!(ran.codes(), ["leader_epochs_changed"]);
}

#[test]
fn what_was_verified_is_not_read_again_unless_it_changed() {
    let tree = clean();
    tree.add_partition("d1", "t-1", 2);
    verify(&tree, &["--partition", "t-0"]).exits(0);
    assert_eq!(reused_of_two(&verify(&tree, &["--resume"]).exits(0)), 1);
    assert_eq!(reused_of_two(&verify(&tree, &["--resume"]).exits(0)), 2);
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 3 + 100] ^= 1);
    assert_eq!(reused_of_two(&verify(&tree, &["--resume"]).exits(3)), 1);
    assert_eq!(reused_of_two(&verify(&tree, &[]).exits(3)), 0);
}

/// Checks that two partitions have a result, and returns how many of the results came from an earlier run.
#[track_caller]
fn reused_of_two(ran: &RunOutput) -> u32 {
    assert_eq!(ran.kind("verified").len(), 2, "{ran:?}");
    let count = ran.err.split_once("reused for ").map(|(_, rest)| &rest[..1]);
    count.map_or(0, |count| count.parse().unwrap())
}

/// The rate limit applies only while the broker is running, so the test holds the log dir's lock.
#[test]
fn the_rate_limit_applies_while_the_broker_is_running() {
    let tree = Tree::t4();
    let _lock = hold_lock(&tree.path("d1"));
    let begin = Instant::now();
    let ran = verify(&tree, &["--rate", "400KiB/s"]).exits(0);
    let took = begin.elapsed();
    assert_eq!(ran.kind("verified")[0]["bytes"], SEGMENT * 4);
    // The partition has 460,400 bytes, and the limiter allows a burst of a tenth of a second.
    assert!(took >= Duration::from_secs(1), "{took:?}");
    // Nothing is planned while the broker is running, but damage is still reported.
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 3 + 100] ^= 1);
    let ran = verify(&tree, &[]).exits(3);
    assert_eq!(only(&ran)["code"], "crc_mismatch");
    assert_eq!(ran.kind("verified")[0]["good"], false);
}

#[test]
fn a_signal_stops_it_and_finished_partitions_are_saved() {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 1);
    let arguments = ["--log-dirs", "d1", "verify", "--json"];
    let lock = hold_lock(&tree.path("d1"));
    let mut child = program(&tree.path("."))
        .args(arguments)
        .args(["--rate", "100KiB/s"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // A partition's result is saved as soon as it has been read.
    let kept = || {
        let files = fs::read_dir(tree.path("state/krescue/verify"));
        let files = files.into_iter().flatten().flatten();
        let texts = files.map(|file| fs::read_to_string(file.path()).unwrap_or_default());
        texts
            .flat_map(|text| text.lines().map(str::to_owned).collect::<Vec<_>>())
            .filter(|line| line.contains("\"dir_name\""))
            .count()
    };
    while kept() == 0 && child.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(5));
    }
    assert_eq!(kept(), 1);
    let pid = i32::try_from(child.id()).unwrap();
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), Signal::SIGTERM).unwrap();
    let stopped = run_output(child.wait_with_output().unwrap()).exits(5);
    stopped.summary();
    drop(lock);
    assert_eq!(reused_of_two(&verify(&tree, &["--resume"]).exits(0)), 1);
}
