//! Lag while a producer writes, against the replicas' files just before and just after each look.

use std::thread;
use std::time::Instant;

use super::security::all_let_in;
use crate::support::broker::PATIENCE;
use crate::support::trio::{Told, Trio, WAYS, end_of_files};

/// Looks that are compared, two by each way into the cluster, each of them while the log grew.
const LOOKS: usize = 6;
/// Records that one append may have put in a file before its broker counts them: a fetch of 64 KiB.
const IN_FLIGHT: i64 = 65;

on_each_release!(lag_is_the_difference_of_the_files_ends);

fn lag_is_the_difference_of_the_files_ends(trio: &mut Trio) {
    super::create_orders(trio);
    all_let_in(trio);
    let folders = [1, 2, 3].map(|id| trio.broker(id).folder().to_owned());
    let mut looks = WAYS.map(|way| trio.command_by(way, &["replicas", "orders", "--json"]));
    let looker = thread::spawn(move || {
        let ends = || folders.each_ref().map(|folder| end_of_files(folder));
        let (begin, mut compared) = (Instant::now(), 0);
        while compared < LOOKS {
            let look = &mut looks[compared % 3];
            let (before, told, after) = (ends(), Told::of(look.output().unwrap()), ends());
            assert!(begin.elapsed() < PATIENCE, "{told:?}");
            compared += usize::from(before != after && compare(&told, before, after).is_some());
        }
    });
    while !looker.is_finished() {
        trio.admin.run("produce orders 0 20 1000");
    }
    looker.join().unwrap();
}

/// Fails unless each replica's end, and its end with its lag, are where the files were; `None` if one was not told.
fn compare(told: &Told, before: [i64; 3], after: [i64; 3]) -> Option<()> {
    let passed = |broker: i64, end: i64| {
        let at = usize::try_from(broker - 1).unwrap();
        (before[at] - IN_FLIGHT..=after[at]).contains(&end)
    };
    for broker in 1..=3 {
        let line = told.replica(0, broker);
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
