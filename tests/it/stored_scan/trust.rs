//! Whatever puts a stored scan in doubt costs a new scan.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::process::Command;

use test_support::apply::copy_tree;
use test_support::namespace::{inside, mount, needs_root};
use test_support::program::run_output;

use super::{MIB, TracedSegment, edit, len_of};

impl TracedSegment {
    /// Overwrites bytes of the last batch, and keeps the length and the modification time.
    fn damage(&self) {
        let file = edit(&self.segment);
        let stat = file.metadata().unwrap();
        file.write_all_at(b"damage", stat.len() - 100).unwrap();
        file.set_modified(stat.modified().unwrap()).unwrap();
    }

    /// Plans a clean hand-over, and returns the command that applies it.
    fn plan(&self) -> String {
        let summary = self.run("recover --hand-over clean").1.summary();
        format!("recover --apply --yes {}", summary["plan"].as_str().unwrap())
    }

    #[track_caller]
    fn assert_refused(&self, apply: &str, cause: &str) {
        let summary = self.run_with(&["--seccomp-bpf"], apply).1.exits(4).summary();
        assert!(summary.to_string().contains(cause), "{summary}");
        assert!(!self.tree.path("d1/.kafka_cleanshutdown").exists());
    }

    pub(super) fn finds_damage(&self, words: &str) -> bool {
        self.run(words).1.codes().iter().any(|code| code == "crc_mismatch")
    }

    /// Returns a host whose log dir is on an ext4 with whole-second timestamps, in a mount namespace.
    pub(super) fn on_image() -> Option<Self> {
        let host = (needs_root() && inside()).then(Self::new)??;
        let path = |name| host.tree.path(name);
        File::create(path("image")).unwrap().set_len(64 * MIB).unwrap();
        host.shell(
            "mkfs.ext4 -q -b 4096 -I 128 image && mv d1 source && mkdir d1 && mount image d1 && rmdir d1/lost+found",
        );
        copy_tree(&path("source/."), &path("d1"));
        Some(host)
    }

    pub(super) fn shell(&self, script: &str) {
        let output = Command::new("sh").args(["-c", script]).current_dir(self.tree.path(".")).output();
        run_output(output.unwrap()).exits(0);
    }

    /// Changes a byte of the segment on the device, where the file system does not notice it.
    pub(super) fn damage_image(&self) {
        let image = self.tree.path("image");
        let batch = &fs::read(self.tree.path("source/t-0/00000000000000003000.log")).unwrap()[..4096];
        let block = fs::read(&image).unwrap().chunks(4096).position(|block| block == batch).unwrap();
        edit(&image).write_all_at(b"x", block as u64 * 4096 + 500).unwrap();
    }
}

#[test]
fn a_write_that_keeps_the_length_and_the_modification_time_is_found() {
    let Some(host) = TracedSegment::new() else { return };
    host.assert_scanned_once();
    host.damage();
    assert!(host.finds_damage("preflight"));
}

#[test]
fn a_write_right_after_a_scan_is_found_with_whole_second_timestamps() {
    let Some(host) = TracedSegment::on_image() else { return };
    let intact = fs::read(&host.segment).unwrap();
    // After the first round, a second has just begun.
    for _ in 0..2 {
        edit(&host.segment).write_all_at(&intact, 0).unwrap();
        assert_eq!(host.segment.metadata().unwrap().ctime_nsec(), 0);
        assert!(!host.finds_damage("preflight"));
        assert_eq!(host.records().len(), 1);
        host.damage();
        assert!(host.finds_damage("preflight"));
    }
    host.shell("umount d1");
}

#[test]
fn a_device_that_changed_while_it_was_unmounted_is_read_again() {
    let Some(host) = TracedSegment::on_image() else { return };
    host.assert_scanned_once();
    host.shell("umount d1");
    host.damage_image();
    host.shell("mount image d1");
    assert!(host.finds_damage("preflight"));
    host.shell("umount d1");
}

#[test]
fn silent_damage_that_a_verification_found_is_not_skipped() {
    let Some(host) = TracedSegment::on_image() else { return };
    host.assert_scanned_once();
    let apply = host.plan();
    let file = edit(&host.segment);
    file.sync_all().unwrap();
    host.damage_image();
    rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
    assert!(host.finds_damage("verify"));
    host.assert_refused(&apply, "3000.log was found damaged");
    assert!(host.finds_damage("preflight"));
    host.shell("umount d1");
}

#[test]
fn a_reboot_and_an_error_in_the_kernel_log_end_the_trust() {
    let Some(host) = TracedSegment::on_image() else { return };
    let show = |name: &str, text: &str, on: &str| {
        host.tree.write(name, text);
        mount(&["--bind", host.tree.path(name).to_str().unwrap()], Path::new(on));
    };
    host.assert_scanned_once();
    show("boot", "another\n", "/proc/sys/kernel/random/boot_id");
    host.assert_scanned_once();
    let device = krescue::testing::disk::Volume::of(&host.segment).unwrap().device_name().unwrap();
    show("kmsg", &format!("3,1,{},-;I/O error, dev {device}, sector 8\n", u64::MAX), "/dev/kmsg");
    assert_eq!([host.passes("preflight"), host.passes("preflight")], [1, 1]);
    host.shell("umount d1");
}

#[test]
fn a_read_error_discards_the_stored_scans() {
    let Some(host) = TracedSegment::new() else { return };
    host.assert_scanned_once();
    host.run_with(&["-e", "inject=pread64:error=EIO"], "scan").1.finding("unreadable");
    host.assert_scanned_once();
}

#[test]
fn a_record_of_another_version_or_of_other_index_settings_is_replaced() {
    let Some(host) = TracedSegment::new() else { return };
    host.assert_scanned_once();
    host.tree.edit(&host.records()[0], |bytes| bytes[7] += 1);
    host.assert_scanned_once();
    host.tree.write("server.properties", "log.dirs=d1\nnode.id=1\nlog.index.interval.bytes=50000\n");
    assert_eq!(host.passes("recover --config server.properties"), 1);
    assert!(len_of(&host.records()[0]) < 2500);
}

#[test]
fn what_another_user_can_write_is_not_used() {
    let Some(host) = TracedSegment::new() else { return };
    let set_mode = |path: &Path, mode| fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    host.assert_scanned_once();
    set_mode(&host.records()[0], 0o660);
    host.assert_scanned_once();
    set_mode(&host.folder(), 0o770);
    assert_eq!(host.passes("preflight"), 1);
    set_mode(&host.folder(), 0o700);
    assert_eq!(host.passes("preflight"), 0);
    if needs_root() {
        chown(&host.records()[0], Some(65534), None).unwrap();
        host.assert_scanned_once();
        chown(host.folder(), Some(65534), None).unwrap();
        assert_eq!(host.passes("preflight"), 1);
    }
}

#[test]
fn a_stored_plan_is_refused_after_a_write_that_keeps_the_modification_time() {
    let Some(host) = TracedSegment::new() else { return };
    let apply = host.plan();
    host.damage();
    host.assert_refused(&apply, "3000.log or its attributes changed");
}

#[test]
fn planning_again_renews_a_plan_whose_segment_is_still_intact() {
    let Some(host) = TracedSegment::new() else { return };
    let apply = host.plan();
    fs::set_permissions(&host.segment, Permissions::from_mode(0o640)).unwrap();
    host.assert_refused(&apply, "3000.log or its attributes changed");
    assert_eq!(host.plan(), apply);
    host.run(&apply).1.exits(0);
}
