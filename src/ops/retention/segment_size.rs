//! Names the topics of a host whose segments are too large for their volume.
//!
//! Retention frees only closed segments, so large active ones can fill a volume. `segments` and `cleanup` show this
//! warning.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::disk::{VolumeSpace, pool_id_of};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::retention::RetainedLog;
use crate::plan::retention::host::{OversizedSegments, oversized_segments};
use crate::present::text::bytes;
use crate::terms::{Order, shell};

/// Returns a finding for each topic with oversized segments in `log_dirs`, with the `segment.bytes` that fits its
/// tightest volume.
pub(crate) fn segment_size_findings<'a>(logs: &'a [RetainedLog], log_dirs: &[PathBuf]) -> BTreeMap<&'a str, Finding> {
    let mut dirs_by_volume: BTreeMap<Option<u64>, Vec<&PathBuf>> = BTreeMap::new();
    for dir in log_dirs {
        dirs_by_volume.entry(pool_id_of(dir)).or_default().push(dir);
    }
    let mut found = Vec::new();
    for dirs in dirs_by_volume.values() {
        if let Some(space) = dirs.first().and_then(|dir| VolumeSpace::of(dir).ok()).filter(|space| space.total > 0) {
            found.extend(oversized_segments(logs.iter().filter(|log| dirs.contains(&&log.facts.log_dir)), space.total));
        }
    }
    found.order_by_key(|oversized: &OversizedSegments<'_>| oversized.segment_bytes);
    let mut findings = BTreeMap::new();
    for oversized in found {
        findings.entry(oversized.topic).or_insert_with(|| finding(oversized));
    }
    findings
}

fn finding(OversizedSegments { topic, active_bytes, segment_bytes }: OversizedSegments<'_>) -> Finding {
    let text = format!(
        "The active segments of {topic} grew to {} on one volume, and Kafka cannot shrink a segment that it still \
         writes to. Set segment.bytes={segment_bytes} ({}) on that topic.",
        bytes(active_bytes),
        bytes(segment_bytes)
    );
    Finding::new(FindingCode::Volume, Severity::Warning, text).next(format!(
        "kafka-configs.sh --bootstrap-server HOST:PORT --alter {} --add-config segment.bytes={segment_bytes}",
        shell::quote_option("--topic", topic)
    ))
}
