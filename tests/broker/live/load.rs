//! Lag while a producer writes, against the replicas' files just before and just after each look.

use std::fs;
use std::path::Path;
use std::thread;
use std::time::Instant;

use crate::support::broker::PATIENCE;
use crate::support::trio::{Told, Trio, WAYS};

/// Looks that are compared, two by each way into the cluster, each of them while the log grew.
const LOOKS: usize = 6;
/// Records that one append may have put in a file before its broker counts them: a fetch of 64 KiB.
const IN_FLIGHT: i64 = 65;

pub(super) fn lag_is_the_difference_of_the_files_ends(trio: &mut Trio) {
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

/// Returns where a broker's `orders-0` ends, by the batches' headers: a JVM would start for longer than a look takes.
pub(super) fn end_of_files(folder: &Path) -> i64 {
    let dirs = ["data1", "data2"].map(|dir| fs::read_dir(folder.join(dir).join("orders-0")));
    let paths = dirs
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.unwrap().path());
    let last = paths
        .filter(|path| path.extension().is_some_and(|suffix| suffix == "log"))
        .max()
        .unwrap();
    let mut end = last.file_stem().unwrap().to_str().unwrap().parse().unwrap();
    let (bytes, mut position) = (fs::read(last).unwrap(), 0);
    while let Some(header) = bytes.get(position..position + 27) {
        let int = |at: usize| u32::from_be_bytes(*header[at..].first_chunk().unwrap());
        end = i64::from_be_bytes(*header.first_chunk().unwrap()) + i64::from(int(23)) + 1;
        position += 12 + int(8) as usize;
    }
    end
}
