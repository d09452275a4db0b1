//! Derives the bytes that a startup reads in each partition, from a plan that read no batches.

use std::path::Path;

use crate::format::file_name::DirName;
use crate::host::launch::Launch;
use crate::observe::{LoadedDir, LogBytes, SegmentBytes, reads_per_byte};
use crate::plan::{PartitionPlan, RecoveryPlan, StopState};
use crate::terms::Order;

/// The size of an offset index entry, in bytes.
const ENTRY: u64 = 8;
/// The size of a preallocated index (`segment.index.bytes`). Such a size does not show the number of entries.
const UNTRIMMED: u64 = 10 << 20;

/// Returns the partitions that a startup loads, with the paths that the broker sees. The metadata log is left out,
/// because Kafka reads it earlier.
pub(crate) fn loaded_dirs(plan: &RecoveryPlan, launch: &Launch) -> Vec<LoadedDir> {
    let dirs = plan.log_dirs.iter();
    dirs.map(|dir| {
        let path = path_in_container(&launch.as_seen_by_broker(&dir.path));
        let logs = dir.partitions.iter();
        let logs = logs.filter(|log| !DirName::parse(&log.dir_name).is_cluster_metadata());
        LoadedDir {
            logs: logs
                .map(|log| LogBytes {
                    dir: path.clone(),
                    name: log.dir_name.clone(),
                    segments: segments(log),
                    reads_per_byte: ratio(log),
                })
                .collect(),
            path,
            here: dir.path.clone(),
            is_clean: dir.stop == StopState::Clean,
        }
    })
    .collect()
}

/// Returns the partitions of all log dirs.
pub(crate) fn boot_logs(dirs: &[LoadedDir]) -> Vec<LogBytes> {
    dirs.iter().flat_map(|dir| dir.logs.iter().cloned()).collect()
}

fn segments(log: &PartitionPlan) -> Vec<SegmentBytes> {
    let read = log.segments.iter().filter(|segment| segment.scanned);
    let mut read: Vec<SegmentBytes> = read
        .map(|segment| SegmentBytes {
            base_offset: segment.base_offset,
            bytes: segment.bytes,
            passes: match index(log, segment.base_offset.0) {
                None if segment.bytes > 0 => 2,
                _ => 1,
            },
        })
        .collect();
    read.order_by_key(|segment| segment.base_offset);
    read
}

/// Returns the length of the index of a segment; `None` if it is missing.
fn index(log: &PartitionPlan, base_offset: i64) -> Option<u64> {
    let name = format!("{base_offset:020}.index");
    let stamp = log.stamps.iter().find(|stamp| stamp.name == name)?;
    Some(stamp.len)
}

/// Estimates the bytes that Kafka reads per byte of a segment. It uses the closed segments: their indexes are trimmed,
/// and the next segment's name gives their number of records.
fn ratio(log: &PartitionPlan) -> Option<f64> {
    let mut sums = (0_u64, 0_u64, 0_u64);
    for pair in log.segments.windows(2) {
        let [segment, next] = pair else { continue };
        let Some(len) = index(log, segment.base_offset.0).filter(|len| *len < UNTRIMMED) else {
            continue;
        };
        let records = next.base_offset.0.saturating_sub(segment.base_offset.0);
        sums.0 += segment.bytes;
        sums.1 += u64::try_from(records).unwrap_or(0);
        sums.2 += len / ENTRY;
    }
    reads_per_byte(sums.0, sums.1, sums.2)
}

/// Removes the `/proc/PID/root` prefix from a path inside a container.
fn path_in_container(path: &Path) -> String {
    let text = path.display().to_string();
    let inside = text.strip_prefix("/proc/").and_then(|rest| {
        let (pid, inside) = rest.split_once("/root/")?;
        let is_pid = !pid.is_empty() && pid.bytes().all(|byte| byte.is_ascii_digit());
        is_pid.then(|| format!("/{inside}"))
    });
    inside.unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_proc_prefix_of_a_container_is_removed() {
        for (here, there) in [
            ("/proc/812/root/var/lib/kafka", "/var/lib/kafka"),
            ("/var/lib/kafka", "/var/lib/kafka"),
            ("/proc/self/root/x", "/proc/self/root/x"),
        ] {
            assert_eq!(path_in_container(Path::new(here)), there);
        }
    }
}
