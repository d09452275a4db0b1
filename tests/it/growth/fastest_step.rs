//! The next step is the fastest safe one, and a long scan says what a start would risk meanwhile.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::process::Command;

use krescue::terms::Offset;
use krescue::testing::format::record_batch::UncheckedBatch;
use serde_json::Value;
use test_support::program::{run, run_output};
use test_support::tools::can_trace;
use test_support::{BINARY, test_host};

use crate::live::leaders::assign;
use crate::live::scripted::Scripted;

const MIB: u64 = 1 << 20;
const OPTIONS: &str = "--config server.properties --kafka-version 4.4.0";

/// Returns a crashed follower with about `bytes` in its active segment, and its log end offset.
fn follower(bytes: u64) -> (Scripted, i64) {
    let cluster = Scripted::start();
    assign(&cluster, &[2, 3]);
    let path = cluster.tree.t0(3000, "log");
    let old = fs::read(&path).unwrap();
    let (mut last, mut rest) = UncheckedBatch::split_first(&old).unwrap();
    while let Ok(next) = UncheckedBatch::split_first(rest) {
        (last, rest) = next;
    }
    let header = last.header();
    // krescue's checksum kernels are slow without optimization. They take four short batches in a row, or multiples of
    // 16,128 bytes. These sizes leave four fifths of the bytes to the optimized `crc32c` crate.
    let mut batches = [16_000, 16_000, 16_000, 32_000].map(|len| {
        test_support::growth::clusters::batch(
            Offset(0),
            header.partition_leader_epoch,
            header.max_timestamp,
            &[(b"k".to_vec(), vec![0; len])],
        )
    });
    let file = File::options().write(true).open(path).unwrap();
    let mut position = old.len() as u64;
    let mut end = header.next_offset().0;
    while position < bytes {
        batches.rotate_left(1);
        let batch = &mut batches[0];
        batch[..8].copy_from_slice(&end.to_be_bytes());
        file.write_all_at(batch, position).unwrap();
        (position, end) = (position + batch.len() as u64, end + 1);
    }

    let mut script = cluster.script();
    (script.ends, script.epoch_end) = ([end; 2], Some(end));
    drop(script);
    (cluster, end)
}

#[track_caller]
fn assert_starts(cluster: &Scripted, options: &str) {
    let summary = cluster.run(&format!("{options}preflight --json")).summary();
    assert_eq!(summary["next_text"], "Start the broker.", "{summary}");
    assert_eq!(summary["next_command"], Value::Null);
}

#[test]
#[ignore = "slow"]
fn a_large_undamaged_broker_is_recovered_first_if_its_scan_is_stored() {
    let (cluster, _) = follower(960 * MIB);
    assert_starts(&cluster, "--read-only ");
    let summary = cluster.run("preflight --json").summary();
    assert_eq!(summary["next_code"], "unclean_stop", "{summary}");
    assert!(summary["next_text"].as_str().unwrap().contains("saves about"), "{summary}");
    let again = cluster.run("preflight --json").summary();
    assert_eq!(again["next_text"], summary["next_text"]);

    let words = summary["next_command"].as_array().unwrap().iter();
    let words = words.map(|word| word.as_str().unwrap()).chain(["--apply", "--yes-to-all"]);
    run(&cluster.tree.path("."), &words.collect::<Vec<_>>()).exits(0);
    assert!(cluster.tree.path("d1/.kafka_cleanshutdown").exists());
    assert_starts(&cluster, "");
}

#[test]
fn a_small_one_is_started() {
    assert_starts(&follower(65 * MIB).0, "");
}

/// Returns a command for krescue in which a thread's first read of the active segment takes over a second, as on a slow disk.
fn on_slow_disk(cluster: &Scripted) -> Command {
    let mut command = test_host::command("strace", &cluster.tree.path("."));
    command
        .args("-f --seccomp-bpf -o calls -e trace=pread64 -e inject=pread64:delay_enter=1200ms:when=1 -P".split(' '));
    command.arg(cluster.tree.t0(3000, "log"));
    command.arg(BINARY);
    command.args(OPTIONS.split(' ')).args(["--state-dir", "state", "--read-only"]);

    command
}

/// Checks the risk that both front ends show if the leader has this `isr`, and lacks the last `missing` records.
fn assert_risk(isr: &[i32], missing: i64, risk: &str) {
    if !can_trace() {
        return;
    }
    let (cluster, end) = follower(65 * MIB);
    cluster.script().isr = isr.to_vec();
    cluster.script().epoch_end = Some(end - missing);
    let ran = run_output(on_slow_disk(&cluster).arg("preflight").output().unwrap());
    assert!(ran.err.contains(risk), "{}{}", ran.err, ran.out);
    {
        let command = test_host::for_terminal(&on_slow_disk(&cluster));
        let mut terminal = test_support::terminal::Terminal::open(command, (80, 24));
        assert!(terminal.see_wrapped(risk).contains("CHECKING"));
        terminal.wait_for("verdict", |screen| {
            test_support::growth::reads::shows_verdict(screen) && !screen.contains("Next: wait")
        });
        terminal.type_keys("q");
        assert!(terminal.end());
    }
}

#[test]
#[ignore = "slow"]
fn a_follower_whose_leader_has_everything_risks_nothing() {
    assert_risk(&[2, 3], 0, "Starting now risks nothing");
}

#[test]
#[ignore = "slow"]
fn a_record_that_the_leader_lacks_is_at_risk() {
    assert_risk(&[2, 3], 1, "Starting now risks records of 1 partition");
}

#[test]
#[ignore = "slow"]
fn a_replica_that_could_lead_is_at_risk() {
    assert_risk(&[1, 2, 3], 0, "Starting now risks records of 1 partition");
}
