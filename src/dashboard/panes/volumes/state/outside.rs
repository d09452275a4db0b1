//! The part of the drill-down that is on the volume but outside the open log dir.

use super::VolumesView;
use super::items::{Entry, UsageKey};
use crate::log::UsageKind;
use crate::plan::cleanup::outside_name;
use crate::plan::volumes::{VolumeReport, VolumeRow};

/// The name of the entry for all rotated logs of a directory.
pub(crate) const ROTATED_LOGS: &str = "*.log.*";
pub(super) const OTHER_FILES: UsageKey = UsageKey::Kind(UsageKind::Foreign);

impl VolumesView {
    /// Returns the directory outside the log dirs whose entries are on screen.
    pub(crate) fn outside_dir(&self, row: &VolumeRow) -> Option<String> {
        match self.path.as_slice() {
            [UsageKey::Kind(UsageKind::Foreign)] => row.facts.mount_point.as_deref().map(outside_name),
            [.., UsageKey::Entry(dir)] => Some(dir.clone()),
            _ => None,
        }
    }

    /// Adds the rest of the volume to the `entries` of the log dir, so that they add up to the used space.
    pub(super) fn add_outside(&self, report: &VolumeReport, row: &VolumeRow, entries: &mut Vec<Entry>) {
        let other_bytes = row.foreign.unwrap_or(0);
        if self.path.is_empty() {
            if other_bytes > 0 && entries.iter().all(|entry| entry.item.key != OTHER_FILES) {
                entries.push(Entry::new(OTHER_FILES));
            }
            for entry in entries.iter_mut().filter(|entry| entry.item.key == OTHER_FILES) {
                entry.item.usage.allocated = entry.item.usage.allocated.max(other_bytes);
            }
            entries.extend(other_log_dirs(report, row));
        }
        let Some(dir) = self.outside_dir(row) else {
            return;
        };
        let listed = self.outside.get(&dir);
        for file in listed.into_iter().flatten().flatten() {
            let mut entry = Entry::new(UsageKey::Entry(file.name.clone()));
            (entry.item.usage, entry.item.written_at) = (file.usage, Some(file.written_at));
            entries.push(entry);
        }
        let counted = entries.iter().map(|entry| entry.item.usage.allocated).sum();
        let rest = if self.path.len() == 1 { other_bytes.saturating_sub(counted) } else { 0 };
        let (name, note) = match listed {
            None => ("(counting)", format!("Counting the files in {dir}")),
            Some(Err(cause)) => ("(not listed)", format!("Cannot list {dir}: {cause}")),
            Some(Ok(_)) if rest == 0 => return,
            Some(Ok(_)) => (
                "(not listed)",
                "Deleted files that are still open, snapshots, unreadable directories, or the file system's tables."
                    .to_owned(),
            ),
        };
        entries.push(summary(name, rest, note));
    }
}

fn other_log_dirs(report: &VolumeReport, row: &VolumeRow) -> Option<Entry> {
    let volume = row.facts.volume.as_ref()?;
    let is_other = |other: &&VolumeRow| other.facts.volume.as_ref() == Some(volume) && other.facts.dir != row.facts.dir;
    let others = report.rows.iter().filter(is_other);
    let bytes = others.map(VolumeRow::kafka).reduce(u64::saturating_add)?;
    let note = "They share this volume. Press Esc to open one of them.";
    Some(summary("(other log dirs)", bytes, note.to_owned()))
}

/// Returns an entry that only accounts for bytes.
fn summary(name: &str, bytes: u64, note: String) -> Entry {
    let mut entry = Entry::new(UsageKey::File(name.to_owned()));
    (entry.item.usage.allocated, entry.item.note) = (bytes, Some(note));
    entry
}
