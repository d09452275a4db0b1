//! Power cuts with each log dir on its own volume. A sync on one volume guarantees nothing for the other.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use krescue::engine::{JobOutcome, PlanSpec, PlanStore, plan_undo};
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Timestamp};
use test_support::apply::{apply, copy_tree, stored};
use test_support::fixture::{SEGMENT, Tree};
use test_support::memory_t4::inputs;
use test_support::power_cut::{CUTS_ONE_IN, Files, RecordingStorage};
use test_support::sweep;
use test_support::volumes::on_another_volume;

use super::{boot_in, same};

/// Creates `d1` on one file system and `d2` as a symlink to another. `t-0` and `u-0` need truncation.
fn two_volumes(root: &Path, other: &Path) {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[57_650] ^= 1);
    copy_tree(&tree.path("d1"), &root.join("d1"));
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(SEGMENT - 9));
    std::fs::remove_file(tree.t0(2000, "index")).unwrap();
    std::fs::rename(tree.path("d1/t-0"), tree.path("d1/u-0")).unwrap();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nu 0 0\n");
    copy_tree(&tree.path("d1"), &other.join("d2"));
    std::os::unix::fs::symlink(other.join("d2"), root.join("d2")).unwrap();
}

fn fingerprint(files: &Files, dir: &str) -> u32 {
    let of_it = files.iter().filter(|(path, _)| path.starts_with(dir));
    of_it.fold(0, |sum, (path, bytes)| {
        let sum = crc32c::crc32c_append(sum, path.to_str().unwrap().as_bytes());
        crc32c::crc32c_append(sum, bytes)
    })
}

#[test]
fn a_power_cut_on_two_volumes_leaves_each_as_planned_or_as_before() {
    let root = tempfile::tempdir().unwrap();
    let Some(other) = on_another_volume() else {
        return;
    };
    let device = |path: &Path| std::fs::metadata(path).unwrap().dev();
    assert_ne!(device(root.path()), device(other.path()));
    two_volumes(root.path(), other.path());
    let state = tempfile::tempdir().unwrap();
    let now = Timestamp(1_700_000_100_000);
    let dirs = ["d1", "d2"].map(|dir| root.path().join(dir));
    let mut spec = PlanSpec::new(dirs.to_vec(), KafkaVersion::NEWEST_KNOWN, now);
    spec.hand_over = HandOver::Clean;
    spec.decisions.others = OnLoss::LikeKafka;
    spec.quarantine = Some(root.path().join("quarantine"));
    let plan = stored(state.path(), spec);
    let storage = RecordingStorage::with_volume(root.path(), "d2");
    assert_eq!(apply(&storage, state.path(), &plan), JobOutcome::Done);
    let recording = storage.into_recording();
    let made = plan_undo(state.path(), &plan.hash, now).unwrap();
    let undo = PlanStore::new(state.path()).save(made).unwrap();
    let undoing = RecordingStorage::with_volume(root.path(), "d2");
    assert_eq!(apply(&undoing, state.path(), &undo), JobOutcome::Done);

    let logs = [("d1", "t-0", "t"), ("d2", "u-0", "u")];
    let before = recording.before();
    let end = recording.end();
    let booted = |files: &Files, at: usize| {
        let (dir, name, topic) = logs[at];
        let mut inputs = inputs(0);
        topic.clone_into(&mut inputs.topic_partition.topic);
        inputs.high_watermark = None;
        boot_in(dir, files, name, &inputs)
    };
    let boots = |files: &Files| [booted(files, 0), booted(files, 1)];
    // The final state without the marker, and with the old recovery points.
    let mut unmarked = end.clone();
    let mut unpointed = end.clone();
    for dir in ["d1", "d2"].map(Path::new) {
        let points = dir.join("recovery-point-offset-checkpoint");
        for files in [&mut unmarked, &mut unpointed] {
            files.remove(&dir.join(".kafka_cleanshutdown"));
        }
        unpointed.insert(points.clone(), before[&points].clone());
    }
    let right = [&before, &end, &unmarked, &unpointed].map(boots);
    let mut cuts = 0;
    let mut failures = Vec::new();
    let mut known = BTreeSet::new();
    for recording in [recording, undoing.into_recording()] {
        recording.cuts(7, |cut, files| {
            cuts += 1;
            for (at, (dir, name, _)) in logs.iter().enumerate() {
                // Most power cuts leave one of the two log dirs in a state that was already checked.
                if !known.insert((at, fingerprint(&files, dir))) {
                    continue;
                }
                let found = &booted(&files, at);
                if !right.iter().any(|right| same(found, &right[at])) {
                    failures.push(format!("{dir}/{name}, {cut}: {:?}", found.as_ref().err()));
                }
                let marker = Path::new(dir).join(".kafka_cleanshutdown");
                let log = |files: &Files| -> Files {
                    let prefix = Path::new(dir).join(name);
                    let of_it = files.iter().filter(|(path, _)| path.starts_with(&prefix));
                    // Kafka ignores krescue's temporary files.
                    of_it
                        .filter(|(path, _)| !path.to_str().unwrap().ends_with(".krescue.tmp"))
                        .map(|(path, bytes)| (path.clone(), bytes.clone()))
                        .collect()
                };
                if files.contains_key(&marker) && log(&files) != log(&end) {
                    failures.push(format!("{dir}, {cut}: a marker beside a log not at its end"));
                }
            }
        });
    }
    assert!(failures.is_empty(), "{cuts}\n{}", failures.join("\n"));
    sweep::assert_enough(cuts > sweep::share(200, CUTS_ONE_IN), format_args!("{cuts}"));
}
