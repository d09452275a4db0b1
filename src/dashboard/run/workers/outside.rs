//! Lists what a volume holds outside the log dirs, for the Volumes pane.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::dashboard::panes::volumes::state::outside::ROTATED_LOGS;
use crate::disk::TreeUsage;
use crate::format::other_file::OtherFileKind;
use crate::log::{Usage, UsageKind};
use crate::plan::cleanup::outside_name;
use crate::plan::volumes::FileUsage;
use crate::terms::Timestamp;

/// Returns the entries of `dir` by their absolute paths, without `log_dirs` and other file systems.
///
/// The rotated logs are one entry, as they are one row of a cleanup.
pub(super) fn list(dir: &Path, log_dirs: &[PathBuf]) -> std::io::Result<Vec<FileUsage>> {
    if log_dirs.iter().any(|log_dir| log_dir == dir) {
        return Ok(Vec::new());
    }
    let device = std::fs::metadata(dir)?.dev();
    let mut found = Vec::new();
    let mut rotated: Option<FileUsage> = None;
    for entry in std::fs::read_dir(dir)?.flatten() {
        let Some(metadata) = entry.metadata().ok().filter(|metadata| metadata.dev() == device) else {
            continue;
        };
        let path = entry.path();
        let Some(usage) = usage_of(&path, log_dirs) else {
            continue;
        };
        let file = |name, usage| FileUsage {
            name,
            kind: UsageKind::Foreign,
            base_offset: None,
            is_log: false,
            usage,
            written_at: Timestamp(metadata.mtime().saturating_mul(1000)),
        };
        if metadata.is_dir() {
            found.push(file(outside_name(&path), usage));
        } else if OtherFileKind::of(&entry.file_name().to_string_lossy()) == OtherFileKind::OldLogs {
            let mut all = file(dir.join(ROTATED_LOGS).display().to_string(), usage);
            if let Some(before) = rotated {
                all.usage.add(before.usage);
                all.written_at = all.written_at.max(before.written_at);
            }
            rotated = Some(all);
        } else {
            found.push(file(path.display().to_string(), usage));
        }
    }
    found.extend(rotated);
    Ok(found)
}

/// Returns `None` for a directory that holds nothing but log dirs.
fn usage_of(path: &Path, log_dirs: &[PathBuf]) -> Option<Usage> {
    if log_dirs.iter().any(|log_dir| log_dir.starts_with(path)) {
        let parts = list(path, log_dirs).ok()?.into_iter().map(|file| file.usage);
        return parts.reduce(|mut sum, part| {
            sum.add(part);
            sum
        });
    }
    let tree = TreeUsage::with_shares(path);
    Some(Usage { files: tree.files, len: tree.len, allocated: tree.allocated })
}
