//! A compaction works on a full volume, and survives a kill or a power cut at any step.

use std::fs;
use std::path::Path;

use krescue::engine::{JobOutcome, PlanStore, StoredPlan};
use test_support::apply::{apply, contents};
use test_support::host::Host;
use test_support::namespace::inside;
use test_support::power_cut::{Files, RecordingStorage};
use test_support::storage::StoppingStorage;

use super::log::{self, Batch, TestLog, data_offsets, table};
use super::{
    APPLY, SELECT, assert_intact, compact, full_host_with, host_with, partition_dir, read_batches, read_offsets,
    set_high_watermark,
};

/// The offsets of [`sample`] that stay. 10 and 14 are overwritten, but the newest of their segments.
const SURVIVORS: [i64; 6] = [1, 10, 12, 14, 17, 18];

/// Returns a log whose first segment has survivors, and whose second has only overwritten records.
fn sample() -> TestLog {
    let mut log = TestLog::new();
    log.idempotent(4, "az").plain("ab").transactional(5, "bz").end_transaction(5, false).roll();
    log.plain("ab").plain("ab").roll();
    log.plain("ac").plain("ab").roll().plain("ab").plain("ab");
    log
}

fn stored_plan(host: &Host) -> StoredPlan {
    let summary = host.run(&format!("{SELECT} --json")).summary();
    PlanStore::new(&host.path("kept")).find(summary["plan"].as_str().unwrap()).unwrap()
}

fn apply_on(host: &Host, storage: &dyn krescue::testing::disk::Storage, plan: &StoredPlan) -> JobOutcome {
    apply(storage, &host.path("kept"), plan)
}

#[track_caller]
fn assert_finished(host: &Host) {
    assert_eq!(read_offsets(host), SURVIVORS);
    assert!(!has_guard(&contents(&partition_dir(host))));
    assert_intact(host);
    log::assert_searches_work(&partition_dir(host));
}

/// Kafka exits on a `.cleaned` file whose name has no offset.
fn has_guard(files: &Files) -> bool {
    let mut names = files.keys().map(|path| path.file_name().unwrap().to_str().unwrap());
    names.any(|name| name.ends_with(".cleaned") && !name.starts_with('0'))
}

/// Checks that `batches` are the sample with its oldest records compacted, as Kafka's cleaner could leave it.
#[track_caller]
fn assert_partly_compacted(batches: &[Batch], when: &str) {
    let original = sample().batches();
    assert!(table(batches) == table(&original), "{when}");
    let offsets = data_offsets(batches);
    let all = data_offsets(&original);
    let cleaned_until = offsets.iter().find(|offset| !SURVIVORS.contains(offset)).unwrap_or(&i64::MAX);
    let expected: Vec<_> =
        all.into_iter().filter(|offset| offset >= cleaned_until || SURVIVORS.contains(offset)).collect();
    assert_eq!(offsets, expected, "{when}");
}

/// Kills the job after each change, and calls `finish`. Returns how many kills have left a guard.
fn kill_at_each_step(host: fn(&TestLog) -> Host, finish: impl Fn(&Host, &StoredPlan, bool)) -> usize {
    let mut guarded = 0;
    for changes in 0.. {
        let host = host(&sample());
        let plan = stored_plan(&host);
        let outcome = apply_on(&host, &StoppingStorage::in_the_middle_after(changes), &plan);
        let files = contents(&partition_dir(&host));
        if has_guard(&files) {
            guarded += 1;
        } else {
            assert_partly_compacted(&log::decode(&files), &format!("after {changes} changes"));
            assert_intact(&host);
            log::assert_searches_work(&partition_dir(&host));
        }
        if outcome == JobOutcome::Done {
            assert!(changes > 20);
            assert_finished(&host);
            break;
        }
        finish(&host, &plan, has_guard(&files));
    }
    guarded
}

fn resume(host: &Host, plan: &StoredPlan, _has_guard: bool) {
    assert_eq!(apply_on(host, &StoppingStorage::never(), plan), JobOutcome::Done);
    assert_finished(host);
}

#[test]
#[ignore = "slow"]
fn a_killed_job_leaves_a_whole_log_and_can_be_resumed() {
    assert_eq!(kill_at_each_step(host_with, resume), 0);
}

#[test]
#[ignore = "slow"]
fn on_a_full_volume_a_killed_job_leaves_a_whole_log_or_a_guard() {
    if inside() {
        assert!(kill_at_each_step(full_host_with, resume) > 2);
    }
}

#[test]
#[ignore = "slow"]
fn the_next_step_removes_a_guard_even_after_kafka_has_tried_to_start() {
    if !inside() {
        return;
    }
    let guarded = kill_at_each_step(full_host_with, |host, _, has_guard| {
        if !has_guard {
            return;
        }
        // This keeps the old plan from being resumed.
        set_high_watermark(host, sample().end());
        let verdict = host.run("preflight --json").summary();
        assert_eq!(verdict["verdict"], "do_not_start");
        let command = verdict["next_command"].as_array().unwrap_or_else(|| panic!("{verdict}"));
        assert!(command.contains(&"compact:t-0".into()), "{verdict}");
        for command in ["recover", "verify t-0"] {
            let findings = host.run(&format!("{command} --json")).kind("finding");
            let of_log = findings.iter().filter(|finding| finding["partition"] == "t-0");
            assert_eq!(of_log.map(|finding| &finding["code"]).collect::<Vec<_>>(), ["foreign_name"], "{command}");
        }
        let copy = contents(&partition_dir(host));
        let salvage = host.run("salvage t-0 --drop-ambiguous --apply --yes-to-all");
        assert!(
            contents(&partition_dir(host)) == copy && format!("{}{}", salvage.out, salvage.err).contains("compaction")
        );
        // A copy to a larger volume has other inodes.
        fs::remove_dir_all(partition_dir(host)).unwrap();
        fs::create_dir(partition_dir(host)).unwrap();
        for (name, bytes) in &copy {
            fs::write(partition_dir(host).join(name), bytes).unwrap();
        }
        compact(host);
        assert_partly_compacted(&read_batches(host), "after the next step");
        assert_eq!(fs::read_dir(host.path("kept/compaction")).unwrap().count(), 0);
        compact(host);
        assert_finished(host);
    });
    assert!(guarded > 2);
}

/// Cuts the power after each change of a job. Returns how many cuts have left a guard.
fn cut_power_at_each_step(host: &Host) -> usize {
    let plan = stored_plan(host);
    let storage = RecordingStorage::with_volume(&host.path(""), "d1");
    assert_eq!(apply_on(host, &storage, &plan), JobOutcome::Done);
    let below = |files: &Files, dir: &str| -> Files {
        files
            .iter()
            .filter(|(path, _)| path.starts_with(dir))
            .map(|(path, bytes)| (path.clone(), bytes.clone()))
            .collect()
    };
    let mut cuts = 0;
    let mut guarded = 0;
    storage.into_recording().cuts(1, |when, files| {
        cuts += 1;
        let mut partition = below(&files, "d1/t-0");
        if has_guard(&partition) {
            guarded += 1;
            let staged =
                below(&files, "kept/compaction").into_iter().find(|(path, _)| path.extension().unwrap() == "log");
            let first = Path::new("d1/t-0/00000000000000000000.log");
            partition.insert(first.to_owned(), staged.unwrap_or_else(|| panic!("{when}")).1);
            partition.insert(first.with_extension("index"), Vec::new());
        }
        assert_partly_compacted(&log::decode(&partition), when);
    });
    assert!(cuts > 20);
    guarded
}

#[test]
fn no_power_cut_loses_a_record() {
    assert_eq!(cut_power_at_each_step(&host_with(&sample())), 0);
    if inside() {
        assert!(cut_power_at_each_step(&full_host_with(&sample())) > 0);
    }
}

#[test]
fn without_room_on_any_disk_the_missing_bytes_are_named_and_nothing_changes() {
    if !inside() {
        return;
    }
    let host = full_host_with(&sample());
    fs::create_dir(host.path("kept")).unwrap();
    test_support::namespace::mount_tmpfs(&host.path("kept"), "size=64m");
    let before = host.fingerprint("d1/t-0");
    for flags in ["--select compact:t-0", "--free 10KiB --also compaction"] {
        let refused = host.run(&format!("cleanup --on d1 {flags} --apply --yes-to-all")).exits(4);
        let text = refused.err.split_whitespace().collect::<Vec<_>>().join(" ");
        // One value of 5,000 bytes stays in the first segment.
        assert!(text.contains("8.00 KiB more") && text.contains("--state-dir"), "{text}");
    }
    assert_eq!(host.fingerprint("d1/t-0"), before);
}

#[test]
fn the_only_copy_is_never_in_the_ephemeral_storage_of_a_pod() {
    if !inside() {
        return;
    }
    let host = full_host_with(&sample());
    let empty_dir = host.path("pods/1/volumes/kubernetes.io~empty-dir/scratch");
    for dir in [&empty_dir, &host.path("kept")] {
        fs::create_dir_all(dir).unwrap();
    }
    test_support::namespace::mount(&["--bind", empty_dir.to_str().unwrap()], &host.path("kept"));
    let before = host.fingerprint("d1/t-0");
    for flags in ["--select compact:t-0", "--free 10KiB --also compaction"] {
        let mut in_pod = host.command(&format!("cleanup --on d1 {flags} --apply --yes-to-all"));
        let output = in_pod.env("KUBERNETES_SERVICE_HOST", "localhost").output().unwrap();
        assert_eq!(output.status.code(), Some(4), "{output:?}");
    }
    assert_eq!(host.fingerprint("d1/t-0"), before);
    compact(&host);
    assert_finished(&host);
}

#[test]
#[ignore = "slow"]
fn a_segment_that_is_emptied_first_never_looks_like_a_loss() {
    if !inside() {
        return;
    }
    for changes in 0.. {
        let host = full_host_with(&TestLog::overwritten("ab", 2, 4));
        fs::create_dir(host.path("kept")).unwrap();
        test_support::namespace::mount_tmpfs(&host.path("kept"), "size=64m");
        let outcome = apply_on(&host, &StoppingStorage::in_the_middle_after(changes), &stored_plan(&host));
        assert_intact(&host);
        // A new plan leaves out the segments that have nothing more to remove.
        host.run(&format!("{SELECT} {APPLY}"));
        assert!(matches!(read_offsets(&host)[..], [14, 15] | [7, 14, 15]), "after {changes} changes");
        assert_intact(&host);
        if outcome == JobOutcome::Done {
            break;
        }
    }
}

#[test]
fn a_first_segment_without_survivors_makes_the_room_for_the_others() {
    if !inside() {
        return;
    }
    let host = full_host_with(&TestLog::overwritten("ab", 3, 4));
    fs::create_dir(host.path("kept")).unwrap();
    test_support::namespace::mount_tmpfs(&host.path("kept"), "size=64m");
    let summary = host.run(&format!("{SELECT} {APPLY}")).exits(0).summary();
    assert_eq!(read_offsets(&host), [7, 15, 22, 23], "{summary}");
    log::assert_searches_work(&partition_dir(&host));
}

#[test]
#[ignore = "slow"]
fn an_unattended_recovery_removes_a_guard() {
    if !inside() {
        return;
    }
    let guarded = kill_at_each_step(full_host_with, |host, _, is_guarded| {
        if is_guarded {
            host.run(&format!("recover --before-start --hand-over clean {APPLY}"));
            assert!(!has_guard(&contents(&partition_dir(host))));
            assert_partly_compacted(&read_batches(host), "after the recovery");
        }
    });
    assert!(guarded > 2);
}
