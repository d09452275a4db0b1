//! Verifies the KRaft metadata log, with the same checks as `preflight`.

use crate::engine::VerifiedLog;
use crate::format::file_name::DirName;
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, WhileRunning};
use crate::log::Finding;
use crate::plan::preflight::{LogContents, METADATA_LOG_DIR, metadata_log_problems};
use crate::terms::TopicPartition;

/// What `verify` knows about the metadata log.
pub(super) enum MetadataResult {
    /// The node has no metadata log and needs none.
    NotApplicable,
    /// krescue does not know where the log is. The text says so.
    NotFound(String),
    Checked(VerifiedLog),
}

/// Returns whether `partition` is the metadata log.
pub(super) fn is_metadata_log(partition: &TopicPartition) -> bool {
    DirName::parse(&partition.to_string()).is_cluster_metadata()
}

/// Checks the metadata log. `--resume` never skips it, because `inspection` has already read it.
pub(super) fn verify_metadata_log(host: &Host) -> MetadataResult {
    let facts = host.startup();
    let metadata = metadata_log_facts(host, &facts, WhileRunning::Read);
    let problems = metadata_log_problems(&facts, &metadata).into_iter();
    let findings: Vec<Finding> = problems.map(|problem| problem.finding).collect();
    let Some(log_dir) = facts.config.metadata_dir.clone() else {
        let text = findings.first().map(|finding| format!("{} {}", finding.text, finding.next));
        return text.map_or(MetadataResult::NotApplicable, MetadataResult::NotFound);
    };
    let (segments, snapshot) = match &metadata.contents {
        LogContents::Inspected(log) => (&log.segments[..], log.snapshots.last()),
        _ if findings.is_empty() => return MetadataResult::NotApplicable,
        _ => (&[][..], None),
    };
    let segment_bytes: u64 = segments.iter().map(|segment| segment.bytes).sum();
    MetadataResult::Checked(VerifiedLog {
        log_dir,
        dir_name: METADATA_LOG_DIR.to_owned(),
        stamp: String::new(),
        findings,
        bytes: segment_bytes + snapshot.map_or(0, |snapshot| snapshot.bytes),
        segments: segments.len() as u64,
    })
}
