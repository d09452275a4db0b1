//! Checks the plans for the log dirs of the demos.

mod cluster;

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use krescue::demo::{DemoTree, write_crashed};
use krescue::engine::{PlanSpec, start_plan};
use krescue::plan::{RecoveryPlan, Verdict};
use krescue::testing::demo::{FullVolume, LargeSpec, fill_disk, write_large};
use test_support::namespace::{alone, inside, is_alone, run_again};
use test_support::program::run;
use test_support::skip::skip;

fn plan(tree: &DemoTree) -> RecoveryPlan {
    let spec = PlanSpec::new(tree.log_dirs.clone(), tree.kafka_version, tree.now);
    start_plan(spec).unwrap().join().unwrap().plan
}

/// Returns the label of each log's verdict.
fn verdicts(plan: &RecoveryPlan) -> BTreeMap<String, &'static str> {
    plan.partitions()
        .map(|log| {
            let word = match &log.verdict {
                Verdict::Nothing => "nothing",
                Verdict::Recover => "recover",
                Verdict::Ask(_) => "ask",
                Verdict::Skipped { .. } => "skipped",
                other => panic!("{}: {other:?}", log.dir_name),
            };
            (log.dir_name.clone(), word)
        })
        .collect()
}

#[test]
fn the_crashed_demo_has_one_decision_and_two_trimmed_tails() {
    let folder = tempfile::tempdir().unwrap();
    let tree = write_crashed(folder.path()).unwrap();
    let plan = plan(&tree);
    let verdicts = verdicts(&plan);
    assert_eq!(verdicts["payments-1"], "ask");
    assert_eq!(verdicts.values().filter(|word| **word == "ask").count(), 1);
    for name in ["notifications-0", "orders-2"] {
        let log = plan.partitions().find(|log| log.dir_name == name).unwrap();
        assert_eq!(log.verdict, Verdict::Recover);
        assert!(krescue::testing::present::offline::effect::shortens(log), "{name}");
    }
}

#[test]
fn the_large_demo_is_valid_except_for_its_deliberate_damage() {
    let folder = tempfile::tempdir().unwrap();
    let cancel = AtomicBool::new(false);
    let spec = LargeSpec { size: 24 << 20, cancel: &cancel };
    let mut last = (0, 0);
    let tree = write_large(folder.path(), spec, &mut |done, total| last = (done, total)).unwrap();
    assert!(last.0 > last.1 * 9 / 10 && last.0 <= last.1, "{last:?}");
    let plan = plan(&tree);
    let added: Vec<_> = plan
        .partitions()
        .filter(|log| {
            let number = log.topic_partition.as_ref().unwrap().partition;
            (10..20).contains(&number)
        })
        .collect();
    assert_eq!(added.len(), 48);
    let count = |is: &dyn Fn(&krescue::plan::PartitionPlan) -> bool| added.iter().filter(|log| is(log)).count();
    assert_eq!(count(&|log| matches!(log.verdict, Verdict::Ask(_))), 4);
    let cut =
        count(&|log| log.verdict == Verdict::Recover && krescue::testing::present::offline::effect::shortens(log));
    assert_eq!(cut, 8);
    // Nothing was flushed, so everything is read.
    let read: u64 = added.iter().map(|log| log.scan_bytes).sum();
    let there: u64 = added.iter().flat_map(|log| &log.segments).map(|s| s.bytes).sum();
    assert!(read > 20 << 20, "{read} of {there}");
    // Closed segments have the indexes that a broker wrote.
    let good = added.iter().find(|log| log.dir_name == "clicks-10").unwrap();
    let rewritten: Vec<_> = good.steps.iter().map(|step| step.file.clone()).collect();
    let closed = &good.segments[..good.segments.len() - 1];
    for segment in closed {
        let name = format!("{:020}.index", segment.base_offset.0);
        assert!(!rewritten.contains(&name), "{rewritten:?}");
    }
}

#[test]
fn the_full_disk_demo_is_full_and_has_reclaimable_stale_files() {
    if !inside() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let demo = fill_disk(folder.path(), write_crashed, Ok).unwrap();
    assert!(matches!(demo.volume, FullVolume::Own(_)));
    let config = demo.tree.config.display().to_string();
    let now = demo.tree.now.0.to_string();
    let see = |words: &[&str]| {
        let mut arguments = vec!["--config", &config, "--now", &now];
        arguments.extend(words);
        run(folder.path(), &arguments)
    };
    let volumes = see(&["volumes", "--json"]);
    let row = &volumes.kind("volume")[0];
    assert!(row["free"].as_u64().unwrap() < 16 << 10, "{row}");
    assert_eq!(row["fs"], "tmpfs");
    for kind in ["topics", "delete_dirs", "stray_dirs", "deleted_files"] {
        assert!(row["kinds"][kind].as_u64() > Some(0), "{kind}: {row}");
    }
    let texts = |kind: &str, ran: &test_support::program::RunOutput| -> String {
        let lines = ran.kind(kind);
        let lines: Vec<String> = lines.iter().map(ToString::to_string).collect();
        lines.join("\n")
    };
    assert!(texts("finding", &volumes).contains("The volume is full"));
    let leftovers = see(&["cleanup", "--leftovers", "--json"]);
    let steps = texts("step", &leftovers);
    assert!(steps.contains("old-clicks-2"), "{steps}");
    assert!(steps.contains(".log.deleted"), "{steps}");
    // The metadata identifies the stray partition, which needs a separate plan.
    let place = demo.tree.log_dirs[0].display().to_string();
    let strays = see(&["cleanup", "--strays", "--on", &place, "--json"]);
    let account = strays.summary()["loss_account"].to_string();
    assert!(account.contains("returns-0"), "{account}");
    let strays = texts("step", &strays);
    assert!(strays.contains("returns-0"), "{strays}");
    assert!(!strays.contains("old-clicks"), "{strays}");
    let free = see(&["cleanup", "--free", "512KiB", "--on", &place, "--json"]);
    assert!(texts("finding", &free).contains("java_pid812.hprof"));
    drop(demo.volume);
    assert!(!folder.path().join("data1/meta.properties").exists());
}

#[test]
fn the_recorded_startup_is_complete() {
    use krescue::testing::observe::server_log::StartupEnd;
    use krescue::testing::present::recording::Fact;

    let recording =
        krescue::testing::ops::recording::Recording::read(krescue::testing::demo::startup_recording(), "demo").unwrap();
    assert!(!recording.is_torn);
    let looks: Vec<_> = recording
        .facts
        .iter()
        .filter_map(|recorded| match &recorded.fact {
            Fact::Boot(look) => Some(look),
            _ => None,
        })
        .collect();
    let done: Vec<u64> = looks.iter().filter_map(|look| Some(look.progress?.bytes_done)).collect();
    assert!(done.is_sorted() && looks.len() > 5, "{done:?}");
    let last = looks.last().unwrap();
    assert_eq!(last.end, Some(StartupEnd::Up));
    let progress = last.progress.unwrap();
    assert!(progress.bytes_total > 3_000_000_000);
    assert_eq!(progress.bytes_done, progress.bytes_total);
    let loaded: usize = looks.iter().map(|look| look.finished.len()).sum();
    assert_eq!(loaded as u64, last.partitions_done_and_total().1);
}

/// Reruns the calling test without the privilege to mount, even for root, and waits for it. Returns true in that rerun.
///
/// A process has no privileges in a user namespace that does not map its user. Without user namespaces, a non-root user
/// cannot mount anyway.
fn inside_without_mounts() -> bool {
    if is_alone() {
        return true;
    }
    let can_unshare =
        |kind| Command::new("unshare").args([kind, "true"]).output().is_ok_and(|output| output.status.success());
    if can_unshare("--user") {
        run_again(Command::new("unshare").arg("--user").arg(std::env::current_exe().unwrap()));
    } else if can_unshare("--mount") {
        skip("user namespaces, or a user who cannot mount");
    } else {
        return alone();
    }
    false
}

#[test]
fn the_full_disk_demo_has_its_stale_files_even_if_it_cannot_mount() {
    if !inside_without_mounts() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let demo = fill_disk(folder.path(), write_crashed, Ok).unwrap();
    assert!(matches!(demo.volume, FullVolume::Limited));
    let config = demo.tree.config.display().to_string();
    let now = demo.tree.now.0.to_string();
    let words = ["--config", &config, "--now", &now, "cleanup", "--leftovers", "--json"];
    let leftovers = run(folder.path(), &words);
    let steps = leftovers.kind("step");
    assert!(steps.iter().any(|step| step.to_string().contains("old-clicks-2")));
    // Dropping the volume leaves the folder's contents to its owner.
    drop(demo.volume);
    assert!(folder.path().join("data1/meta.properties").exists());
}
