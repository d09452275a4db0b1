//! The commands read only what `prescan` has not, and everything once its scan is in doubt.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::{FileExt as _, chown};
use std::process::Stdio;
use std::time::{Duration, SystemTime};

use krescue::testing::format::producer_snapshot;
use rustix::fs::{FallocateFlags, fallocate};
use test_support::fixture::BatchSpec;
use test_support::namespace::needs_root;
use test_support::program::{program, run, run_output};
use test_support::test_host::program_as;

use super::{APPLY, GLOBAL, MIB, TracedSegment, edit, len_of};

impl TracedSegment {
    /// Lets the service make one pass. Returns the length of the segment.
    pub(super) fn save_scan(&self) -> u64 {
        let mut command = program(&self.tree.path("."));
        command.args(["prescan", "--json"]).args(GLOBAL.split(' '));
        let mut child =
            command.current_dir(self.tree.path(".")).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let pass = BufReader::new(child.stdout.take().unwrap()).lines().next();
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(pass.unwrap().unwrap().contains(r#""unscanned_bytes":0"#));
        len_of(&self.segment)
    }

    pub(super) fn grow(&self, base: i64) {
        edit(&self.segment).write_all_at(&BatchSpec::new(base).encode(), len_of(&self.segment)).unwrap();
    }

    /// Gives the broker to user 65534.
    fn hand_to_user(&self) {
        self.shell("mkdir -p state && chown 65534 . state && chown -R 65534 d1");
    }

    fn user_finds_damage(&self, user: u32, words: &str) -> bool {
        let mut command = program_as(user, &self.tree.path("."));
        let ran = run_output(command.args([words, "--json"]).args(GLOBAL.split(' ')).output().unwrap());
        assert!(matches!(ran.exit, 0 | 3), "{ran:?}");
        ran.codes().iter().any(|code| code == "crc_mismatch")
    }

    pub(super) fn skipped_by(&self, words: &str) -> Option<u64> {
        self.run(words).1.summary()["skipped_bytes"].as_u64()
    }
}

#[test]
fn each_command_says_what_it_skipped_and_like_kafka_skips_nothing() {
    let Some(host) = TracedSegment::new() else { return };
    let saved = host.save_scan();
    host.grow(13_000);
    for words in ["preflight", "recover"] {
        assert_eq!((host.passes(words), host.skipped_by(words)), (0, Some(saved)));
        let line = format!("{words} {GLOBAL}");
        let text = run(&host.tree.path("."), &line.split(' ').collect::<Vec<_>>()).out;
        assert!(text.contains("Skipped 9.") && text.contains(" scan\n"), "{text}");
    }
    assert_eq!(host.passes("recover --like-kafka"), 1);
    assert_eq!(host.skipped_by(APPLY), None);
}

#[test]
#[ignore = "slow"]
fn each_broken_condition_costs_a_scan() {
    let changes: [fn(&TracedSegment, u64); 7] = [
        |host, _| host.shell("cp -p d1/t-0/*3000.log copy && mv copy d1/t-0/*3000.log"),
        |host, _| fs::remove_file(host.tree.path("d1/t-0/partition.metadata")).unwrap(),
        |host, end| edit(&host.segment).set_len(end / 1000 * 999).unwrap(),
        // The leader epoch of the last batch, and then its last byte.
        |host, end| {
            edit(&host.segment).write_all_at(&[77], end / 1000 * 999 + 15).unwrap();
        },
        |host, end| edit(&host.segment).write_all_at(&[77], end - 1).unwrap(),
        |host, _| {
            fs::write(host.tree.t0(12_990, "snapshot"), producer_snapshot::encode(&[])).unwrap();
        },
        |host, _| {
            fallocate(edit(&host.segment), FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, MIB, 4096).unwrap();
        },
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let Some(host) = TracedSegment::new() else { return };
        let saved = host.save_scan();
        host.grow(13_000);
        change(&host, saved);
        assert_eq!(host.skipped_by("recover"), None, "change {number}");
    }
}

#[test]
fn a_wrong_producer_in_a_saved_scan_costs_a_scan_and_raises_no_alarm() {
    let Some(host) = TracedSegment::new() else { return };
    let write = |base, is_transactional: bool, at| {
        let mut batch = BatchSpec::new(base).encode();
        batch[22] |= u8::from(is_transactional) << 4;
        batch[43..57].fill(0);
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        edit(&host.segment).write_all_at(&batch, at).unwrap();
    };
    let at = len_of(&host.segment);
    write(13_000, true, at);
    host.grow(13_010);
    let saved = host.save_scan();
    // Only the record still has the open transaction, after which Kafka would refuse the last batch.
    write(13_000, false, at);
    write(13_020, false, saved);
    let (bytes, ran) = host.run("recover");
    assert_eq!(bytes / saved, 1);
    assert!(!ran.out.contains("outside its transaction"), "{ran:?}");
    assert!(ran.summary()["skipped_bytes"].is_null());
    assert_eq!(host.passes("recover"), 0);
}

impl TracedSegment {
    /// Truncates the segment to its start, and writes the same batches and one more. One page of them is lost.
    fn refetch_with_damage(&self) {
        let mut bytes = fs::read(&self.segment).unwrap();
        bytes[40_960..45_056].fill(0);
        bytes.extend(BatchSpec::new(13_000).encode());
        fs::write(&self.segment, bytes).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn after_a_power_cut_only_committed_batches_count_as_not_fetched_again() {
    // The segment starts at 3000, where a snapshot exists, so a truncation there leaves no trace.
    for (high_watermark, is_committed) in [(3000, false), (3010, true)] {
        let Some(host) = TracedSegment::on_image() else { return };
        host.tree.write("d1/replication-offset-checkpoint", format!("0\n1\nt 0 {high_watermark}\n"));
        let saved = host.save_scan();
        if is_committed {
            host.grow(13_000);
        } else {
            host.refetch_with_damage();
        }
        // The times of this file system have whole seconds.
        let later = SystemTime::try_from(jiff::Timestamp::now()).unwrap() + Duration::from_secs(2);
        edit(&host.segment).set_modified(later).unwrap();
        host.shell("umount d1 && mount image d1");
        assert_eq!(host.skipped_by("preflight"), is_committed.then_some(saved));
        assert_eq!(host.finds_damage("preflight"), !is_committed);
        host.shell("umount d1");
    }
}

#[test]
fn a_truncation_in_the_server_log_costs_a_scan_of_its_segment() {
    for (partition, offset, is_inside) in [("t-0", 3000, true), ("t-0", 13_000, false), ("t-1", 3000, false)] {
        let Some(host) = TracedSegment::new() else { return };
        let saved = host.save_scan();
        let dir = host.tree.path("d1").display().to_string();
        host.tree.write("server.properties", format!("node.id=1\nlog.dirs={dir}\n"));
        fs::create_dir(host.tree.path("logs")).unwrap();
        let line = format!("[UnifiedLog partition={partition}, dir={dir}] Truncating to offset {offset}");
        host.tree.write("logs/server.log", format!("[2026-11-30 08:00:00,000] INFO {line} (kafka.log.UnifiedLog)\n"));
        let recover = "recover --config server.properties";
        if is_inside {
            assert_eq!(host.skipped_by(recover), Some(saved), "a truncation before the scan");
            host.refetch_with_damage();
            assert!(host.finds_damage(recover));
        } else {
            host.grow(13_000);
            assert_eq!(host.skipped_by(recover), Some(saved), "{line}");
        }
    }
}

#[test]
fn a_write_that_appends_nothing_is_found() {
    let Some(host) = TracedSegment::new() else { return };
    host.save_scan();
    edit(&host.segment).write_all_at(b"damage", MIB).unwrap();
    assert!(host.finds_damage("preflight"));
}

#[test]
#[ignore = "slow"]
fn a_saved_scan_outlasts_a_remount_but_not_damage_that_a_full_scan_found() {
    for full_scan in ["scan", "verify", "recover --like-kafka"] {
        let Some(host) = TracedSegment::on_image() else { return };
        let saved = host.save_scan();
        host.shell("umount d1 && mount image d1");
        assert_eq!(host.skipped_by("preflight"), Some(saved));
        host.shell("umount d1");
        host.damage_image();
        host.shell("mount image d1");
        assert!(host.finds_damage(full_scan), "{full_scan}");
        host.shell("umount d1 && mount image d1");
        assert_eq!(host.skipped_by("recover"), None, "{full_scan}");
        host.shell("umount d1");
    }
}

#[test]
fn a_read_error_in_another_partition_makes_the_same_run_read_everything() {
    let Some(mut host) = TracedSegment::new() else { return };
    host.save_scan();
    host.tree.add_partition("d1", "u-0", 0);
    let failing = host.tree.path("d1/u-0/00000000000000000000.log");
    fs::write(&failing, BatchSpec::new(0).encode()).unwrap();
    edit(&host.segment).write_all_at(b"damage", MIB).unwrap();
    host.grow(13_000);
    host.segment = failing;
    let (_, ran) = host.run_with(&["-e", "inject=pread64:error=EIO"], "recover");
    ran.finding("crc_mismatch");
    assert!(ran.summary()["skipped_bytes"].is_null());
}

#[test]
fn a_broker_that_died_of_a_disk_error_is_read_in_full() {
    let Some(host) = TracedSegment::new() else { return };
    let saved = host.save_scan();
    let dir = host.tree.path("d1").display().to_string();
    host.tree.write("server.properties", format!("node.id=1\nlog.dirs={dir}\n"));
    fs::create_dir(host.tree.path("logs")).unwrap();
    for (cause, skipped) in [("No space left on device", Some(saved)), ("Input/output error", None)] {
        let log = format!(
            "[2026-11-30 07:00:00,000] INFO [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)\n\
             [2026-11-30 08:00:00,000] ERROR Error while appending records to t-0 in dir {dir} (kafka.server.LogDirFailureChannel)\n\
             java.io.IOException: {cause}\n\
             [2026-11-30 08:00:01,000] ERROR Shutdown broker because all log dirs in {dir} have failed (kafka.log.LogManager)\n"
        );
        host.tree.write("logs/server.log", log);
        assert_eq!(host.skipped_by("recover --config server.properties"), skipped, "{cause}");
    }
}

#[test]
fn a_remount_or_a_reboot_after_a_crash_warns_of_lost_writes_until_the_broker_runs() {
    let Some(host) = TracedSegment::on_image() else { return };
    let warns = || host.run("preflight").1.summary()["loss_account"]["unchecked"].to_string().contains("lost_writes");
    host.save_scan();
    assert!(!warns());
    host.shell("umount d1 && mount image d1");
    host.save_scan();
    assert!(warns());
    host.shell("echo another > boot && mount --bind boot /proc/sys/kernel/random/boot_id");
    for (ran_at, is_warned) in [("2020-01-01", true), ("now", false)] {
        host.shell(&format!("touch -d {ran_at} d1/replication-offset-checkpoint"));
        assert_eq!(warns(), is_warned, "{ran_at}");
    }
    host.shell("umount d1");
}

#[test]
fn root_uses_the_scan_of_another_user_only_for_the_segments_of_that_user() {
    let Some(host) = needs_root().then(TracedSegment::new).flatten() else {
        return;
    };
    let saved = host.save_scan();
    host.shell("mv state/prescan-0 state/prescan-65534 && chown -R 65534 d1 state/prescan-65534");
    assert_eq!(host.skipped_by("recover"), Some(saved));
    chown(&host.segment, Some(0), None).unwrap();
    assert_eq!(host.skipped_by("recover"), None);
}

#[test]
fn the_record_of_a_slow_partition_stays_within_a_page() {
    let Some(host) = TracedSegment::new() else { return };
    edit(&host.segment).set_len(0).unwrap();
    for base in (3000..3300).step_by(10) {
        host.grow(base);
        host.save_scan();
    }
    host.shell(r#"test -z "$(find state/prescan-* -type f -size +4096c)""#);
    assert_eq!(host.skipped_by("recover"), Some(len_of(&host.segment)));
}

#[test]
fn the_dashboard_skips_the_saved_bytes_and_scans_them_on_request() {
    let Some(host) = TracedSegment::new() else { return };
    host.save_scan();
    edit(&host.segment).write_all_at(b"damage", MIB).unwrap();
    host.grow(13_000);
    let words: Vec<&str> = GLOBAL.split(' ').collect();
    let mut terminal = test_support::program::open_terminal(&words, &host.tree.path("."), (200, 50));
    terminal.wait_for("the verdict", |screen| screen.contains("or start the broker"));
    terminal.type_keys("d");
    terminal.wait_for("the skipped bytes", |screen| screen.contains("Skipped"));
    terminal.type_keys("q");
    terminal.type_keys(":scan\r");
    terminal.wait_for("the damage", |screen| screen.contains("DO NOT START"));
}

#[test]
#[ignore = "slow"]
fn a_saved_scan_that_one_user_has_disproved_counts_for_no_other() {
    for (saver, checker, scanner) in [(65534, 0, 65534), (65534, 65534, 0), (0, 0, 65534)] {
        let Some(host) = needs_root().then(TracedSegment::new).flatten() else {
            return;
        };
        host.hand_to_user();
        host.save_scan();
        if saver != 0 {
            host.shell("mv state/prescan-0 state/prescan-65534 && chown -R 65534 state/prescan-65534");
        }
        edit(&host.segment).write_all_at(b"damage", MIB).unwrap();
        host.grow(13_000);
        assert!(!host.user_finds_damage(checker, "preflight"));
        assert!(host.user_finds_damage(scanner, "scan"));
        assert!(host.user_finds_damage(checker, "preflight"), "{saver} {checker}");
    }
}

#[test]
#[ignore = "slow"]
fn a_stored_scan_that_one_user_has_disproved_counts_for_no_other() {
    for (checker, scanner) in [(0, 65534), (65534, 0)] {
        let Some(host) = TracedSegment::on_image() else { return };
        host.hand_to_user();
        assert!(!host.user_finds_damage(checker, "preflight"));
        edit(&host.segment).sync_all().unwrap();
        host.damage_image();
        rustix::fs::fadvise(edit(&host.segment), 0, None, rustix::fs::Advice::DontNeed).unwrap();
        assert!(!host.user_finds_damage(checker, "preflight"));
        assert!(host.user_finds_damage(scanner, "scan"));
        assert!(host.user_finds_damage(checker, "preflight"), "{checker}");
        host.shell("umount d1");
    }
}

#[test]
fn a_stored_scan_ends_with_the_saved_scan_that_it_continues() {
    let Some(host) = TracedSegment::new() else { return };
    let saved = host.save_scan();
    host.grow(13_000);
    assert_eq!(host.skipped_by("preflight"), Some(saved));
    host.shell("rm state/prescan-*/*.scan");
    host.assert_scanned_once();
}

#[test]
#[ignore = "slow"]
fn a_saved_scan_of_a_gigabyte_makes_recovery_the_next_step() {
    let Some(host) = TracedSegment::new() else { return };
    let advises_recovery = || {
        let saved = host.save_scan();
        let summary = host.run("preflight").1.summary();
        assert_eq!(summary["skipped_bytes"], saved);
        println!("{summary}");
        summary["next_command"].to_string().contains("recover")
    };
    assert!(!advises_recovery());
    let mut batch = BatchSpec { value_len: 100_000, ..BatchSpec::new(13_000) }.encode();
    for base in (13_000..23_000_i64).step_by(10) {
        batch[..8].copy_from_slice(&base.to_be_bytes());
        edit(&host.segment).write_all_at(&batch, len_of(&host.segment)).unwrap();
    }
    assert!(advises_recovery());
}
