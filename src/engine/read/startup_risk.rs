//! Finds missing permissions and space before startup. Kafka 4.x empties a segment on any I/O error during its
//! recovery. These findings are for plans and scans. The check of a host takes its own from the preflight rules.

use super::dir_facts::DirFacts;
use super::startup_facts::access;
use crate::disk::{EntryKind, FileStat, Listed, VolumeSpace};
use crate::engine::planning::log_target::LogTarget;
use crate::format::file_name::META_PROPERTIES;
use crate::format::quantity::{counted, size_text};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{StartupUser, least_need};

/// The files that Kafka creates when it recovers one partition: two snapshots and a checkpoint.
const FILES_PER_LOG: u64 = 3;

/// Returns the owner of a log dir's `meta.properties`, as whom Kafka is assumed to run.
pub(in crate::engine) fn broker_user(facts: &DirFacts) -> Option<StartupUser> {
    facts.listing.file(META_PROPERTIES).map(|stat| StartupUser {
        uid: stat.uid,
        gids: vec![stat.gid],
        name: String::new(),
        source: String::new(),
    })
}

/// Returns the first name in a partition directory that `user` cannot change, or `.` for the directory itself.
pub(in crate::engine) fn first_refused(
    user: &StartupUser,
    dir: Option<&FileStat>,
    listed: &[Listed],
) -> Option<String> {
    if dir.is_some_and(|stat| !user.may(access(stat), 0o7)) {
        return Some(".".to_owned());
    }
    let mut files = listed.iter().filter(|it| it.stat.kind == EntryKind::File);
    let refused = files.find(|it| !user.may(access(&it.stat), 0o6))?;
    Some(refused.name.clone())
}

/// Returns findings for the permission and space problems that startup would hit in this log dir.
pub(in crate::engine) fn startup_risks(facts: &DirFacts, targets: &[&LogTarget]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let refused: Vec<String> =
        targets.iter().filter_map(|target| Some(format!("{}/{}", target.dir_name, target.refused.as_ref()?))).collect();
    if let Some(first) = refused.first() {
        findings.push(
            Finding::new(
                FindingCode::LogDir,
                Severity::Fatal,
                format!(
                    "The owner of meta.properties cannot write to files in {}. Kafka 3.x takes \
                     the log dir offline, and 4.x empties segments.",
                    counted(refused.len(), "partition")
                ),
            )
            .file(first.clone())
            .next("Use chown to give the files to the broker's user before you start the broker."),
        );
    }
    findings.extend(space_risk(facts, targets.len() as u64));
    findings
}

fn space_risk(facts: &DirFacts, logs: u64) -> Option<Finding> {
    let space = VolumeSpace::of(&facts.path).ok()?;
    let files = logs * FILES_PER_LOG;
    // The verdict has the figure, because it knows the files of each partition.
    let what = if space.free < least_need(space.block, logs) {
        format!("Only {} is free, which is too little for the startup", size_text(space.free))
    } else if space.free_inodes.is_some_and(|free| free < files) {
        let free = space.free_inodes.unwrap_or(0);
        format!("Startup needs up to {files} inodes, but only {free} are free")
    } else {
        return None;
    };
    Some(
        Finding::new(
            FindingCode::LogDir,
            Severity::Fatal,
            format!(
                "{what}. On a full volume the broker crashes or, since Kafka 4.0, empties \
                 segments."
            ),
        )
        .next("Free space before you start the broker."),
    )
}
