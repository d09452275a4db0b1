//! Power cuts during a salvage.

use krescue::engine::JobOutcome;
use krescue::testing::format::offset_index;
use test_support::apply::{apply, copy_tree, stored};
use test_support::memory_t4::inputs;
use test_support::power_cut::{CUTS_ONE_IN, RecordingStorage};
use test_support::sweep;
use test_support::volumes::fast_tempdir;

use super::{boot, log};
use crate::salvage::{damaged, spec};

/// Each segment is as it was or repaired, its index fits it, and a startup keeps what it would have kept before.
#[test]
fn a_power_cut_during_a_salvage_leaves_whole_segments_with_fitting_indexes() {
    for is_standalone in [true, false] {
        let root = fast_tempdir();
        let state = fast_tempdir();
        copy_tree(&damaged().path("d1"), &root.path().join("d1"));
        let spec = spec(&root.path().join("d1"), &root.path().join("quarantine"), is_standalone);
        let plan = stored(state.path(), spec);
        let storage = RecordingStorage::new(root.path());
        assert_eq!(apply(&storage, state.path(), &plan), JobOutcome::Done);
        let recording = storage.into_recording();
        let [before, end] = [recording.before(), recording.end()].map(|files| log(&files, "t-0").files);
        let kept = |files: &_| -> usize {
            let booted = boot(files, "t-0", &inputs(0)).unwrap().into_iter();
            booted.filter(|(name, _)| name.strip_suffix(".log").is_some()).map(|(_, bytes)| bytes.unwrap().len()).sum()
        };
        let least = kept(&recording.before());
        assert!(kept(&recording.end()) > 3 * least);
        let mut trees = 0;
        recording.cuts(5, |cut, files| {
            trees += 1;
            let left = log(&files, "t-0").files;
            for (name, bytes) in &left {
                let Some(stem) = name.strip_suffix(".log") else {
                    continue;
                };
                assert!([&before[name], &end[name]].contains(&bytes), "{cut}: {name}");
                let is_backed_up = files
                    .iter()
                    .any(|(path, bytes)| path.starts_with("quarantine") && Some(bytes) == before[name].as_ref());
                assert!(*bytes == before[name] || is_backed_up, "{cut}: {name} has no backup");
                let index = format!("{stem}.index");
                let entries = offset_index::decode(left[&index].as_deref().unwrap()).count();
                let fitting = if *bytes == before[name] { &before[&index] } else { &end[&index] };
                let is_moved = before[name].as_ref().map(Vec::len) != end[name].as_ref().map(Vec::len);
                assert!(entries == 0 || !is_moved || left[&index] == *fitting, "{cut}: {index}");
            }
            assert!(kept(&files) >= least, "{cut}");
        });
        sweep::assert_enough(trees > sweep::share(30, CUTS_ONE_IN), format_args!("{trees}"));
    }
}
