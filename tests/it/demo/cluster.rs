//! Commands on the folder of the main demo: its recorded cluster and its clock. `demo-data/README.md` has the numbers.

use std::fs::File;
use std::time::{Duration, SystemTime};

use krescue::testing::demo::write_broker;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::program::{RunOutput, run};

struct Folder {
    temp: TempDir,
    config: String,
}

impl Folder {
    fn unpack() -> Self {
        let temp = tempfile::tempdir().unwrap();
        let config = write_broker(temp.path()).unwrap().config;
        let config = config.display().to_string();
        Self { temp, config }
    }

    /// Pretends that the demo was started at `time`.
    fn started_at(&self, time: SystemTime) {
        let marker = File::open(self.temp.path().join(".krescue-demo")).unwrap();
        marker.set_modified(time).unwrap();
    }

    fn run(&self, command: &str) -> RunOutput {
        let global = ["--config", &self.config, "--kafka-version", "4.4.0"];
        let words: Vec<_> = global.into_iter().chain(command.split(' ')).collect();
        run(self.temp.path(), &words)
    }

    /// Returns the partition, broker and log end offset of each replica of `payments`.
    fn payments(&self) -> Vec<Value> {
        let replicas = self.run("replicas payments --all --json").exits(3);
        let row = |replica: Value| json!([replica["partition"], replica["broker"], replica["log_end_offset"]]);
        replicas.kind("replica").into_iter().map(row).collect()
    }
}

fn wall_clock() -> SystemTime {
    jiff::Timestamp::now().try_into().unwrap()
}

#[test]
fn the_other_brokers_answer_for_one_topic_and_take_writes_as_the_clock_runs() {
    let folder = Folder::unpack();
    let rows = |zero: i64, one: i64| {
        let zero = [json!([0, 2, zero]), json!([0, 3, null]), json!([0, 1, zero])];
        let one = [json!([1, 1, one]), json!([1, 2, one]), json!([1, 3, null])];
        [zero, one].concat()
    };
    folder.started_at(wall_clock() + Duration::from_hours(1));
    assert_eq!(folder.payments(), rows(2046, 2471));
    folder.started_at(wall_clock() - Duration::from_hours(1));
    assert_eq!(folder.payments(), rows(2306, 2779));
}

#[test]
fn the_records_that_the_new_leader_lacks_are_forecast() {
    let summary = Folder::unpack().run("replicas --json").summary();
    assert_eq!(summary["partitions"], 19);
    assert_eq!(summary["out_of_sync"], 19);
    assert_eq!(summary["under_min_isr"], 0);
    assert_eq!(summary["will_cut_records"], 37);
    assert_eq!(summary["hidden_partitions"], 0);
}

#[test]
fn changes_and_unrecorded_requests_fail_and_say_that_this_is_a_demo() {
    let folder = Folder::unpack();
    for (command, api) in [
        ("retention clicks --set retention.ms=30d", "IncrementalAlterConfigs"),
        ("retention clicks --set retention.ms=1d", "ListOffsets"),
    ] {
        let err = folder.run(command).exits(1).err;
        assert!(err.contains("this is a demo") && err.contains(api), "{err}");
    }
    let current = folder.run("retention clicks").exits(0).out;
    assert!(current.contains("432000000"), "{current}");
}

#[test]
#[ignore = "slow"]
fn a_refetched_replica_is_no_loss_while_the_leader_has_its_records() {
    let folder = Folder::unpack();
    let scan = folder.run("recover --json");
    assert_eq!(scan.finding("end_below_high_watermark")["severity"], "loss");
    let apply = "recover --decide payments-1=set-aside --apply --yes-to-all";
    folder.run(apply).exits(0);

    let rescan = folder.run("recover --json");
    assert_eq!(rescan.summary()["class"], "A");
    let findings = rescan.kind("finding");
    let serious = findings.iter().find(|finding| finding["severity"] != "routine");
    assert_eq!(serious, None);
    // The files that the recovery wrote are now a year ahead of the demo's clock, as they are on any later date.
    folder.started_at(wall_clock() + Duration::from_hours(24 * 365));
    let preflight = folder.run("preflight").exits(0).out;
    assert!(preflight.starts_with("SAFE TO START"), "{preflight}");

    // Without an answer of the cluster, nothing proves that the records exist elsewhere.
    std::fs::remove_file(folder.temp.path().join("answers.jsonl")).unwrap();
    let alone = folder.run("recover --json");
    assert_eq!(alone.finding("end_below_high_watermark")["severity"], "loss");
}

#[test]
fn commands_and_jobs_use_the_clock_of_the_demo() {
    let folder = Folder::unpack();
    // The data was recorded at 2026-12-26 10:03 UTC.
    folder.started_at(wall_clock() - Duration::from_hours(48));
    let apply = folder.run("recover --like-kafka --apply --yes-to-all --json");
    let [run] = &apply.kind("run")[..] else { panic!("{apply:?}") };
    assert_eq!(run["host"], "kafka-03");
    let job = folder.run("jobs --json").kind("job").pop().unwrap();
    let audit = folder.run("audit --json").lines();
    let audited: Vec<_> = audit.iter().filter_map(|line| line.get("at")).collect();
    assert!(!audited.is_empty(), "{audit:?}");
    for time in [&run["now"], &job["started"]].into_iter().chain(audited) {
        assert!(time.as_str().unwrap().starts_with("2026-12-28T10:"), "{time}");
    }
}

#[test]
fn log_dirs_outside_the_folder_get_neither_its_clock_nor_its_cluster() {
    let folder = Folder::unpack();
    let other = tempfile::tempdir().unwrap();
    let real = krescue::demo::write_crashed(other.path()).unwrap();
    folder.started_at(wall_clock() - Duration::from_hours(24 * 365 * 10));
    let log_dirs = format!("--log-dirs {}", real.log_dirs[0].display());
    let segments = folder.run(&format!("{log_dirs} segments --json"));
    let now = segments.kind("run")[0]["now"].clone();
    let now: jiff::Timestamp = now.as_str().unwrap().parse().unwrap();
    assert!(jiff::Timestamp::now().duration_since(now).abs().as_hours() < 1);
    let err = folder.run(&format!("{log_dirs} replicas")).exits(4).err;
    assert!(err.contains("never opens a network connection"), "{err}");
}

#[test]
fn retention_verdicts_do_not_change_for_six_hours() {
    let folder = Folder::unpack();
    let verdicts = || {
        let ran = folder.run("segments --json");
        let time = |value: &Value| value.as_str()?.parse::<jiff::Timestamp>().ok();
        let now = time(&ran.kind("run")[0]["now"]).unwrap();
        let verdict = |line: Value| {
            let days_left = time(&line["changes_at"]).map(|at| at.duration_since(now).as_hours() / 24);
            (line["verdict"].as_str().unwrap().to_owned(), days_left)
        };
        let segments = ran.kind("segment").into_iter();
        segments.map(verdict).collect::<Vec<_>>()
    };
    let at_start = verdicts();
    assert!(at_start.iter().any(|(verdict, _)| verdict == "delete"));
    assert!(at_start.contains(&("keep".to_owned(), Some(0))));
    folder.started_at(wall_clock() - Duration::from_hours(6));
    assert_eq!(verdicts(), at_start);
}

#[test]
#[ignore = "slow"]
fn the_default_demo_loses_records_without_a_salvage() {
    let temp = tempfile::tempdir().unwrap();
    let config = test_support::demo::write_only_copy(temp.path()).config;
    let config = config.display().to_string();
    let folder = Folder { temp, config };
    let before = folder.run("preflight --json").exits(3).summary();
    assert_eq!(before["verdict"], "do_not_start");
    let entries = before["loss_account"]["entries"].as_array().unwrap().iter();
    let lost = entries.filter(|loss| loss["cause"] == "startup_recovery" && loss["other_copies"] == "none");
    let lost: Vec<_> = lost.map(|loss| json!([loss["partition"], loss["records"]])).collect();
    assert_eq!(lost, [json!(["payments-1", 2441 - 1660])]);

    folder.run("recover --decide payments-1=salvage --apply --yes-to-all").exits(0);
    let after = folder.run("preflight --json").exits(0).summary();
    assert_eq!(after["verdict"], "safe_to_start");
}
