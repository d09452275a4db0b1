//! Finds the ways to gain space that only the operator can take, such as growing the file system.

use std::path::Path;

use crate::disk::DeletedSegment;
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::Context;
use crate::ops::volumes::growable::growable;
use crate::ops::volumes::usage;
use crate::plan::volumes::OpenDeletedFiles;
use crate::plan::volumes::{VolumeReport, VolumeRow};
use crate::present::text::bytes;
use crate::terms::shell;

/// Deleted files that a process keeps open are reported from this size on.
const MIN_HELD_BYTES: u64 = 1 << 20;

/// Returns the ways to gain space on the volume of `dir` without deleting Kafka's data. Each has a command for the
/// operator to run.
pub(super) fn without_data_loss(context: &Context, host: &Host, dir: &Path) -> Vec<Finding> {
    let report = VolumeReport::of(usage::with_failures(host, &[]), &[], context.now, 100);
    let is_dir = |row: &&VolumeRow| dir.canonicalize().ok() == row.facts.dir.canonicalize().ok();
    let rows = report.rows.iter().filter(is_dir);
    rows.flat_map(file_system_advice).collect()
}

/// ext4 keeps about this part of itself, up to 16 MiB, whatever `tune2fs` says.
const OWN_RESERVE_DIVISOR: u64 = 40;
const MAX_OWN_RESERVE: u64 = 16 << 20;

fn file_system_advice(row: &VolumeRow) -> Vec<Finding> {
    let advice = |text: String, next: String| Finding::new(FindingCode::Volume, Severity::Routine, text).next(next);
    let facts = &row.facts;
    let source = facts.source.clone().unwrap_or_default();
    let fs = facts.fs_type.as_deref().unwrap_or_default();
    let mount = facts.mount_point.clone().unwrap_or_default();
    let mut found = Vec::new();
    if let Some(space) = facts.space
        && fs.starts_with("ext")
        && space.reserved() > (space.total / OWN_RESERVE_DIVISOR).min(MAX_OWN_RESERVE)
    {
        found.push(advice(
            format!("{} is reserved for root and can be released without deleting anything", bytes(space.reserved())),
            format!("tune2fs -m 0 {source}", source = shell::quote_display(&source)),
        ));
    }
    if let Some(growable) = growable(row) {
        let command = match fs {
            "xfs" => format!("xfs_growfs {}", shell::quote(&mount)),
            "btrfs" => format!("btrfs filesystem resize max {}", shell::quote(&mount)),
            _ => format!("resize2fs {source}", source = shell::quote_display(&source)),
        };
        found.push(advice(format!("the device is {} larger than its file system", bytes(growable)), command));
    }
    if fs == "tmpfs" {
        found.push(advice(
            "a tmpfs can be enlarged while it is mounted".to_owned(),
            format!("mount -o remount,size=SIZE {}", shell::quote(&mount)),
        ));
    }
    for held in facts.held.iter().filter(|held| held.allocated >= MIN_HELD_BYTES) {
        let open = DeletedSegment::open_in(held.pid, std::slice::from_ref(&facts.dir));
        let next = if held.has_segment() || open.iter().any(DeletedSegment::is_served) {
            OpenDeletedFiles::save_first()
        } else if held.has_renamed_segment() {
            "Kafka closes the segments that it has deleted after file.delete.delay.ms; restart it only if they stay"
                .to_owned()
        } else {
            "make that process close its files, or restart it".to_owned()
        };
        found.push(advice(
            format!(
                "{} of deleted files is still held open by process {} ({})",
                bytes(held.allocated),
                held.pid,
                held.command
            ),
            next,
        ));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::volume_facts;
    use crate::plan::volumes::SpaceFacts;
    use crate::terms::Timestamp;

    #[test]
    fn reserved_blocks_and_a_larger_device_get_the_command_of_their_file_system() {
        let home = tempfile::tempdir().unwrap();
        let advice = |fs: &str, reserved: u64, device: u64| -> Vec<String> {
            let mut facts = volume_facts(&[home.path().to_owned()]).remove(0);
            facts.mount_point = Some(home.path().to_owned());
            facts.source = Some("/dev/sdb".to_owned());
            facts.fs_type = Some(fs.to_owned());
            facts.device_bytes = Some(device << 30);
            facts.held.clear();
            facts.space = Some(SpaceFacts {
                total: 100 << 30,
                free: 0,
                free_root: reserved << 20,
                inodes: None,
                free_inodes: None,
            });
            let report = VolumeReport::of(vec![facts], &[], Timestamp(0), 100);
            let found = file_system_advice(&report.rows[0]).into_iter();
            found.map(|of| format!("{}: {}", of.text, of.next)).collect()
        };
        let larger = "the device is 50.0 GiB larger than its file system";
        assert_eq!(
            advice("ext4", 5120, 150),
            [
                "5.00 GiB is reserved for root and can be released without deleting anything: \
                 tune2fs -m 0 /dev/sdb"
                    .to_owned(),
                format!("{larger}: resize2fs /dev/sdb")
            ]
        );
        assert_eq!(advice("xfs", 5120, 150), [format!("{larger}: xfs_growfs {}", home.path().display())]);
        // The file system's own metadata explains a small difference.
        assert!(advice("ext4", 0, 102).is_empty());
        // These 16 MiB stay reserved after `mkfs.ext4 -m0`.
        assert!(advice("ext4", 16, 100).is_empty());
    }
}
