//! Stores a bounded history of each volume's used space, as JSON lines in `STATE/volumes.jsonl`.

use std::io::Write as _;
use std::path::Path;

use crate::disk::{DiskAction, DiskError, files};
use crate::engine::store::plan_store::{create_dirs, write_synced};
use crate::plan::volumes::{UsedSample, WINDOWS_MS};
use crate::terms::Timestamp;

const FILE: &str = "volumes.jsonl";
/// The minimum interval between two stored samples of a volume, in milliseconds.
const MIN_INTERVAL_MS: i64 = 60_000;
/// Old samples are dropped above this file size, which holds a day of 40 volumes at one sample a minute.
const MAX_LEN: usize = 8 << 20;

/// Returns the samples of a state dir, oldest first; lines that cannot be read are left out.
pub fn volume_samples(state_dir: &Path) -> Vec<UsedSample> {
    let Ok(text) = std::fs::read(state_dir.join(FILE)) else {
        return Vec::new();
    };
    text.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

/// Stores each new sample, unless its volume has one from the last minute. `known` is the result of [`volume_samples`].
pub(crate) fn keep_volume_samples(state_dir: &Path, known: &[UsedSample], new: &[UsedSample]) -> Result<(), DiskError> {
    let is_due = |sample: &&UsedSample| {
        let of_volume = known.iter().filter(|old| old.volume == sample.volume);
        let last = of_volume.map(|old| old.at).max();
        last.is_none_or(|last| sample.at.0.saturating_sub(last.0) >= MIN_INTERVAL_MS)
    };
    let due: Vec<&UsedSample> = new.iter().filter(is_due).collect();
    if due.is_empty() {
        return Ok(());
    }
    create_dirs(state_dir)?;
    let path = state_dir.join(FILE);
    let long = std::fs::metadata(&path).is_ok_and(|metadata| metadata.len() > MAX_LEN as u64);
    if long {
        let now = due.iter().map(|sample| sample.at).max().unwrap_or(Timestamp(0));
        let oldest = now.0.saturating_sub(WINDOWS_MS[1].saturating_mul(2));
        let kept = known.iter().filter(|sample| sample.at.0 >= oldest);
        let text: Vec<u8> = kept.chain(due).flat_map(line).collect();
        let temp = state_dir.join(format!("{FILE}.tmp"));
        write_synced(&temp, &text)?;
        return files::rename(&temp, &path).map_err(DiskError::of(DiskAction::Rename, &temp));
    }
    let text: Vec<u8> = due.into_iter().flat_map(line).collect();
    let mut file = files::append(&path).map_err(DiskError::of(DiskAction::Create, &path))?;
    file.write_all(&text).map_err(DiskError::of(DiskAction::Write, &path))
}

fn line(sample: &UsedSample) -> Vec<u8> {
    let mut text = serde_json::to_vec(sample).unwrap_or_default();
    text.push(b'\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::File;

    #[test]
    fn a_volume_is_sampled_once_a_minute_and_torn_lines_are_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let sample = |at, volume: &str| UsedSample { at: Timestamp(at), volume: volume.to_owned(), used: 7 };
        let keep = |new: &[UsedSample]| {
            keep_volume_samples(dir.path(), &volume_samples(dir.path()), new).unwrap();
        };
        keep(&[sample(0, "a"), sample(0, "b")]);
        keep(&[sample(59_999, "a"), sample(60_000, "b")]);
        let mut file = File::options().append(true).open(dir.path().join(FILE)).unwrap();
        file.write_all(b"{\"at\":").unwrap();
        assert_eq!(volume_samples(dir.path()), [sample(0, "a"), sample(0, "b"), sample(60_000, "b")]);
    }
}
