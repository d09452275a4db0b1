//! The next step compacts a full volume before it deletes a valid record.

use std::fs;

use test_support::apply::contents;
use test_support::namespace::inside;

use super::broker::{Broker, HIGH_WATERMARKS, RECOVERY_POINTS, losses};
use super::free_list::{APPLY, cleanup, free_bytes};
use super::freed_space::{on_file_system, shell};
use crate::compaction::log::{TestLog, data_offsets, read};

const PARTITION: &str = "compacted-0";

/// Gives [`PARTITION`] the records of `log` in place of its own.
fn install(broker: &Broker, log: &TestLog) {
    install_as(broker, "compacted", log);
}

fn install_as(broker: &Broker, topic: &str, log: &TestLog) {
    let dir = broker.partition(&format!("{topic}-0"));
    shell(broker, &format!("rm data?/{topic}-0/0*"));
    log.write(&dir);
    fs::write(dir.join("leader-epoch-checkpoint"), "0\n1\n0 0\n").unwrap();
    for (file, offset) in [(HIGH_WATERMARKS, log.end()), (RECOVERY_POINTS, 0), ("cleaner-offset-checkpoint", 0)] {
        shell(broker, &format!("sed -i 's/^{topic} 0 .*/{topic} 0 {offset}/' data?/{file}"));
    }
}

/// Returns `log` with an active segment that is too small to make the partition due again.
fn rolled(mut log: TestLog) -> TestLog {
    log.roll().plain("_");
    log
}

/// Returns a broker whose volume 20 MB of overwritten records have filled.
fn filled() -> Broker {
    let broker = Broker::sole_on_one_volume();
    install(&broker, &TestLog::overwritten("abcd", 4, 250));
    broker.fill_volume(0);
    broker
}

#[test]
fn the_next_step_compacts_and_deletes_no_valid_record() {
    if !inside() {
        return;
    }
    let broker = filled();
    let bystander = contents(&broker.partition("plain-0"));
    // It reads no keys, so it must not propose a deletion or a larger volume.
    let status = broker.result("status");
    assert!(broker.step(&status).is_none() && status["next_text"].to_string().contains("preflight"), "{status}");
    let verdict = broker.verdict();
    let step = broker.step(&verdict).unwrap();
    assert!(step.contains("--also compaction --lossless"), "{step}");
    let applied = broker.follow(&verdict);
    assert!(losses(&applied).iter().all(|loss| loss["cause"] != "plan" || loss["state"] == "expired"), "{applied}");
    assert!(free_bytes(&broker.path("data1")) > 4 << 20);
    assert!(data_offsets(&read(&broker.partition(PARTITION))).ends_with(&[3996, 3997, 3998, 3999]));
    assert!(contents(&broker.partition("plain-0")) == bystander);
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
}

#[test]
fn a_small_compaction_is_taken_only_to_spare_records() {
    if !inside() {
        return;
    }
    let step_with = |stale_bytes: usize| {
        let broker = Broker::sole_on_one_volume();
        // Compactions free about 1 MiB of a volume of 24 MiB or more.
        install(&broker, &TestLog::overwritten("abcd", 2, 18));
        let mut valid = TestLog::new();
        valid.timestamp = broker.read("now").parse::<i64>().unwrap() - 86_400_000;
        (0..40).for_each(|_| _ = valid.plain(&"_".repeat(100)).roll());
        install_as(&broker, "plain", &valid);
        fs::write(broker.file("plain-0", 0, "log.deleted"), vec![7; stale_bytes]).unwrap();
        broker.fill_volume(0);
        broker.step(&broker.verdict()).unwrap()
    };
    let without = step_with(6 << 20);
    let with = step_with(0);
    assert!(without.contains("--lossless") && !without.contains("compaction"), "{without}");
    assert!(with.contains("--also compaction --lossless"), "{with}");
}

#[test]
fn the_start_waits_for_room_for_the_records_that_the_cleaner_will_copy() {
    if !inside() {
        return;
    }
    let step_with = |log: &TestLog, free: u64, setting: &str| {
        let broker = Broker::sole_on_one_volume();
        install(&broker, log);
        shell(&broker, &format!("echo {setting} >> server.properties"));
        broker.fill_volume(free);
        let verdict = broker.verdict();
        (verdict["next_text"].to_string(), verdict["verdict"] == "safe_to_start")
    };
    // Records without a key all stay, as those with keys of their own do. The closed segments have 15 MB.
    let kept = rolled(TestLog::overwritten("____", 3, 250));
    let overwritten = TestLog::overwritten("abcd", 4, 250);
    let (step, is_safe) = step_with(&kept, 8 << 20, "");
    assert!(step.contains("room for the log cleaner") && !is_safe, "{step}");
    for (log, free, setting) in
        [(&kept, 18 << 20, ""), (&overwritten, 8 << 20, ""), (&kept, 8 << 20, "log.cleaner.enable=false")]
    {
        let (step, _) = step_with(log, free, setting);
        assert!(!step.contains("log cleaner"), "{free} {setting}: {step}");
    }
}

#[test]
fn the_start_waits_for_room_for_a_second_copy_if_the_first_write_causes_one() {
    if !inside() {
        return;
    }
    let lag = "log.cleaner.max.compaction.lag.ms=3600000";
    let without_delay = format!("{lag}\nlog.segment.delete.delay.ms=0");
    // The copies have 15 MB and 20 MB, and a segment has 5 MB.
    for (free, settings, warns) in [(24 << 20, lag, true), (39 << 20, lag, false), (24 << 20, &without_delay, false)] {
        let broker = Broker::sole_on_one_volume();
        install(&broker, &TestLog::overwritten("____", 4, 250));
        let config = fs::read_to_string(broker.path("server.properties")).unwrap();
        broker.write("server.properties", format!("{config}\n{settings}\n"));
        broker.fill_volume(free);
        let verdict = broker.verdict().to_string();
        assert_eq!(verdict.contains("room for the log cleaner"), warns, "{free} {settings}: {verdict}");
    }
}

#[test]
fn the_start_waits_for_room_for_the_active_segment_if_the_first_write_rolls_it() {
    if !inside() {
        return;
    }
    // The only segment has 20 MB.
    for (keys, age_days, setting, warns) in [
        ("____", 8, "segment.ms=604800000", true),
        ("____", 6, "segment.ms=604800000", false),
        ("abcd", 8, "segment.ms=604800000", false),
        ("____", 8, "min.compaction.lag.ms=864000000", false),
        ("____", 6, "internal.segment.bytes=20100000", true),
    ] {
        let broker = Broker::sole_on_one_volume();
        let mut log = TestLog::new();
        log.timestamp = broker.read("now").parse::<i64>().unwrap() - age_days * 86_400_000;
        (0..1000).for_each(|_| _ = log.plain(keys));
        install(&broker, &log);
        let size = if setting.contains("segment.bytes") { "" } else { "internal.segment.bytes=1073741824," };
        fs::write(broker.home().join("topics"), format!("compacted cleanup.policy=compact,{size}{setting}\n")).unwrap();
        broker.fill_volume(12 << 20);
        let verdict = broker.result("--topic-config topics preflight").to_string();
        assert_eq!(verdict.contains("room for the log cleaner"), warns, "{keys} {age_days} {setting}: {verdict}");
    }
}

#[test]
fn one_compaction_also_makes_the_room_for_the_cleaner() {
    if !inside() {
        return;
    }
    // A quarter of the records stay, so the cleaner copies 5 MB.
    let log = TestLog::overwritten("aaa_", 20, 50);
    for free in [0, 3 << 20] {
        let broker = Broker::sole_on_one_volume();
        install(&broker, &log);
        broker.fill_volume(free);
        let verdict = broker.verdict();
        assert!(broker.step(&verdict).unwrap().contains("--also compaction --lossless"), "{verdict}");
        broker.follow(&verdict);
        assert!(free_bytes(&broker.path("data1")) > 5_000_000, "{free}");
        let verdict = broker.verdict();
        assert!(!verdict.to_string().contains("log cleaner"), "{verdict}");
    }
}

#[test]
fn a_compaction_that_leaves_the_cleaner_less_than_its_margin_is_still_the_next_step() {
    if !inside() {
        return;
    }
    // The cleaner copies 15 MB, and a compaction frees 5 MB.
    let broker = Broker::sole_on_one_volume();
    install(&broker, &rolled(TestLog::overwritten("a___", 20, 50)));
    broker.fill_volume(12 << 20);
    let verdict = broker.verdict();
    assert_ne!(verdict["verdict"], "safe_to_start");
    assert!(broker.step(&verdict).is_some_and(|step| step.contains("--also compaction")), "{verdict}");
    broker.follow(&verdict);
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "safe_to_start", "{verdict}");
}

#[test]
fn the_route_shows_the_room_that_its_cleanup_cannot_make_for_the_cleaner() {
    if !inside() {
        return;
    }
    // The cleaner has filled the volume with a part of its copy, which needs 15 MB.
    let broker = Broker::sole_on_one_volume();
    install(&broker, &TestLog::overwritten("____", 4, 250));
    fs::write(broker.file(PARTITION, 0, "log.cleaned"), vec![7; 8 << 20]).unwrap();
    broker.fill_volume(0);
    let verdict = broker.verdict();
    assert!(broker.step(&verdict).unwrap().contains("--lossless"), "{verdict}");
    assert!(verdict["route"].to_string().contains("room for the log cleaner"), "{verdict}");
}

#[test]
fn no_setting_is_advised_whose_copy_may_fill_the_volume() {
    if !inside() {
        return;
    }
    for (free, is_advised) in [(30 << 20, true), (5 << 20, false)] {
        let broker = Broker::sole_on_one_volume();
        install(&broker, &TestLog::overwritten("____", 1, 1000));
        broker.fill_volume(free);
        let text = broker.run_exactly(&Broker::options(), &format!("segments {PARTITION}")).out;
        assert_eq!(text.contains("--add-config"), is_advised, "{text}");
        assert_eq!(text.contains("worst case"), !is_advised, "{text}");
    }
}

#[test]
fn the_delay_is_removed_first_if_the_copy_fits_only_then() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    // Two segments have 10 MB, and the two copies 35 MB.
    install(&broker, &TestLog::overwritten("____", 4, 250));
    broker.fill_volume(15 << 20);
    let text = broker.run_exactly(&Broker::options(), &format!("segments {PARTITION}")).out;
    let position = |setting: &str| text.find(&format!("--add-config {setting}")).unwrap_or_else(|| panic!("{text}"));
    assert!(position("file.delete.delay.ms=0") < position("segment.bytes"), "{text}");
}

#[test]
fn a_cleanup_that_would_delete_records_names_the_compaction_as_the_better_step() {
    if !inside() {
        return;
    }
    let broker = filled();
    let summary = cleanup(&broker, &[], "--free 500KiB --quarantine none --json").summary();
    assert!(losses(&summary).iter().any(|loss| loss["cause"] == "plan" && loss["state"] == "valid"), "{summary}");
    assert!(summary["next_command"].to_string().contains("compaction"), "{summary}");
}

#[test]
fn a_plan_that_compacts_cannot_promise_a_backup_of_valid_records() {
    let broker = Broker::sole();
    install(&broker, &TestLog::overwritten("abcd", 2, 5));
    let rows = [format!("compact:{PARTITION}"), "segments:plain-0:1".to_owned()];
    let refused = cleanup(&broker, &rows, "--apply --yes-to-all").exits(4);
    assert!(refused.err.contains("keeps no backup"), "{}", refused.err);
    cleanup(&broker, &rows, &format!("--quarantine none {APPLY}")).exits(0);
    assert_eq!(data_offsets(&read(&broker.partition(PARTITION))), [19, 36, 37, 38, 39]);
    assert!(!broker.file("plain-0", 0, "log").exists());
}

#[test]
fn the_dir_of_an_earlier_topic_with_that_name_is_not_compacted() {
    let broker = Broker::sole();
    install(&broker, &TestLog::overwritten("abcd", 2, 5));
    let dir = broker.partition(PARTITION);
    fs::write(dir.join("partition.metadata"), "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg").unwrap();
    let before = contents(&dir);
    cleanup(&broker, &[format!("compact:{PARTITION}")], APPLY).exits(4);
    assert!(contents(&dir) == before);
}

#[test]
fn the_dir_of_an_earlier_topic_does_not_expire_by_the_retention_of_the_new_one() {
    let is_deleted = |has_other_id: bool| {
        let broker = Broker::sole();
        install_as(&broker, "plain", &TestLog::overwritten("abcd", 2, 5));
        if has_other_id {
            let metadata = broker.partition("plain-0").join("partition.metadata");
            fs::write(metadata, "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg").unwrap();
        }
        fs::write(broker.home().join("topics"), "plain cleanup.policy=delete,retention.ms=1000\n").unwrap();
        broker.run(&format!("--topic-config topics cleanup --past-retention --quarantine none {APPLY}"));
        !broker.file("plain-0", 0, "log").exists()
    };
    assert_eq!([false, true].map(is_deleted), [true, false]);
}

#[test]
fn it_works_on_a_full_xfs() {
    on_a_file_system_without_a_free_block("mkfs.xfs");
}

#[test]
fn it_works_on_a_full_ext4() {
    on_a_file_system_without_a_free_block("mkfs.ext4");
}

fn on_a_file_system_without_a_free_block(mkfs: &str) {
    let Some(broker) = on_file_system(mkfs, "mkdir") else {
        return;
    };
    install(&broker, &TestLog::overwritten("abcd", 1, 100));
    // The survivors wait in a state dir on another disk.
    let state = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    fs::create_dir(broker.path("kept")).unwrap();
    test_support::namespace::mount(&["--bind", state.path().to_str().unwrap()], &broker.path("kept"));
    shell(
        &broker,
        "sync -f disk; : > disk/filler
         for n in 16777216 262144 4096; do while fallocate -o $(stat -c %s disk/filler) -l $n disk/filler; do :; done; done",
    );
    let options =
        [Broker::options(), vec!["--state-dir".to_owned(), broker.path("kept").display().to_string()]].concat();
    let on = ["cleanup".to_owned(), "--on".to_owned(), broker.path("data2").display().to_string()];
    broker.run_exactly(&[&options[..], &on].concat(), &format!("--select compact:{PARTITION} {APPLY}")).exits(0);
    assert_eq!(data_offsets(&read(&broker.partition(PARTITION))), [396, 397, 398, 399]);
    assert!(state.path().join("compaction").exists());
    shell(&broker, "umount disk kept");
}

#[test]
fn the_form_that_frees_space_has_the_row_selected() {
    if !inside() {
        return;
    }
    let broker = filled();
    let mut terminal = broker.dashboard((120, 40));
    terminal.see_wrapped("by compacting compacted-0");
    terminal.type_keys("F");
    let screen = terminal.see("overwritten records");
    let row = screen.lines().find(|line| line.contains("overwritten records")).unwrap();
    assert!(row.contains("[x]") && row.contains(PARTITION), "{screen}");
}
