//! Judges the compaction of a stopped broker. The tests run only krescue's binary, and Kafka writes and reads every log.
//!
//! | Module | Job |
//! |---|---|
//! | `oracle` | Kafka serves the same from a compacted copy of a node as from an untouched one. |
//! | `full_volume` | A job on a volume without a free byte is killed before each of its changes. |
//! | `follower` | A compacted replica truncates to its leader, rejoins the ISR and leads. |
//! | `rules` | Which records and batches must stay, and which should be gone |
//! | `seeded`, `client`, `segments` | The logs, and what Kafka's clients and its decoder read from them |
//! | `tool` | Runs krescue, and kills its job |

mod client;
mod follower;
mod full_volume;
mod oracle;
mod rules;
mod seeded;
mod segments;
mod tool;

use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::Kafka;

use crate::recovery_equivalence::number;
use crate::reference_loader::work_folder;

/// Runs `test` in its own namespaces, with Kafka, an empty folder and the seed. A failed test keeps the folder.
fn isolated(name: &str, version: &str, test: impl FnOnce(&Arc<Kafka>, &Path, u64)) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    // The jars come from the network, which the namespace does not have.
    let kafka = Kafka::resolve(version);
    let name = format!("compaction-{name}-{version}");
    if isolation::is_inside() {
        let folder = work_folder(&name);
        let seed = number("KRESCUE_SEED", 1);
        eprintln!("KRESCUE_SEED={seed}, files in {}", folder.display());
        return test(&kafka, &folder, seed);
    }
    // Brokers that wait for the CPU miss their heartbeats.
    let _alone = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = work_folder(&name);
    isolation::run_current_test();
    if std::env::var_os("KRESCUE_KEEP").is_none() {
        fs::remove_dir_all(folder).unwrap();
    }
}

#[track_caller]
fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    while !holds() {
        assert!(Instant::now() < deadline, "timeout: {what}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Fails with the first few of `faults`, if there are any.
#[track_caller]
fn assert_none(faults: &[String], what: &str) {
    assert!(faults.is_empty(), "{} faults {what}:\n{}", faults.len(), faults[..faults.len().min(30)].join("\n"));
}
