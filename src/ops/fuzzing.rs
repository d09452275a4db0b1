//! Entry points for fuzzers into private parsers. A parser that has an encoder returns what it read, encoded again.

use super::rescue_pod::{RescuePod, RescueRequest};
use crate::disk::{parse_mount, size_in_ext_superblock};
use crate::format::remote_log_metadata;
use crate::plan::evacuation::GapMap;
use crate::plan::loss::AcceptedLosses;
use crate::plan::metadata::Backup;

/// Reads a broker's pod, and returns the manifest of its rescue pod.
pub fn rescue_pod(mut bytes: &[u8]) -> Option<serde_json::Value> {
    let pod = RescuePod::make(&mut bytes, "the pod", &RescueRequest::default());
    Some(pod.ok()?.manifest)
}

/// Reads a metadata backup. Also returns the name of its file.
pub fn metadata_backup(bytes: &[u8]) -> Option<(Vec<u8>, String)> {
    let backup = Backup::decode(bytes).ok()?;
    Some((backup.encode(), backup.file_name()))
}

/// Reads the map of the ranges that an evacuation could not copy.
pub fn gap_map(bytes: &[u8]) -> Option<String> {
    Some(GapMap::parse(bytes, u64::MAX)?.encode())
}

/// Reads the accepted losses of a log dir.
pub fn accepted_losses(bytes: &[u8]) -> String {
    AcceptedLosses::parse(bytes).encode()
}

/// Returns whether `value` is a record of `__remote_log_metadata`.
pub fn remote_log_record(value: &[u8]) -> bool {
    remote_log_metadata::decode(value).is_ok()
}

/// Returns whether `line` is a line of `mountinfo`.
pub fn mount(line: &[u8]) -> bool {
    parse_mount(line).is_some()
}

/// Returns the size of the ext file system with this superblock.
pub fn superblock(block: &[u8]) -> Option<u64> {
    size_in_ext_superblock(block)
}
