//! Compares the reported lag under load with the replicas' files just before and after each sample.

use std::thread;
use std::time::Instant;

use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::trio::{RunOutput, SECURITY_MODES, Trio, end_of_files};

use super::security::all_let_in;

/// The number of samples to compare: two for each listener, each taken while the log grew.
const SAMPLES: usize = 6;
/// Records that one append may have put in a file before its broker counts them: a fetch of 64 KiB.
const IN_FLIGHT: i64 = 65;

on_each_release!(lag_is_the_difference_of_the_files_ends);

fn lag_is_the_difference_of_the_files_ends(trio: &mut Trio) {
    super::create_orders(trio);
    all_let_in(trio);
    let folders = [1, 2, 3].map(|id| trio.broker(id).folder().to_owned());
    let mut commands = SECURITY_MODES.map(|way| trio.command_by(way, &["replicas", "orders", "--json"]));
    let sampler = thread::spawn(move || {
        let ends = || folders.each_ref().map(|folder| end_of_files(folder));
        let begin = Instant::now();
        let mut compared = 0;
        while compared < SAMPLES {
            let command = &mut commands[compared % 3];
            let before = ends();
            let ran = RunOutput::of(command.output().unwrap());
            let after = ends();
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{ran:?}");
            compared += usize::from(before != after && compare(&ran, before, after).is_some());
        }
    });
    while !sampler.is_finished() {
        trio.admin.run("produce orders 0 20 1000");
    }
    sampler.join().unwrap();
}

/// Checks each replica's log end offset and lag against the files. Returns `None` if a value was not reported.
fn compare(ran: &RunOutput, before: [i64; 3], after: [i64; 3]) -> Option<()> {
    let passed = |broker: i64, end: i64| {
        let at = usize::try_from(broker - 1).unwrap();
        (before[at] - IN_FLIGHT..=after[at]).contains(&end)
    };
    for broker in 1..=3 {
        let line = ran.replica(0, broker);
        let end = line["log_end_offset"].as_i64()?;
        assert!(passed(broker, end), "{before:?} to {after:?}: {line}");
        let leader = line["leader_id"].as_i64()?;
        for lag in ["lag_records", "lag_records_most"] {
            let its_end = end + line[lag].as_i64()?;
            assert!(passed(leader, its_end), "{before:?} to {after:?}: {line}");
        }
    }
    Some(())
}
