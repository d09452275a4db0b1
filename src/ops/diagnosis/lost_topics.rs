//! Finds a sole broker that runs on a new metadata log, while the records of its topics are in stray dirs.

use std::path::Path;

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::disk::unless_hung;
use crate::log::{Severity, is_stray_dir};
use crate::ops::metadata::forgotten_topics;
use crate::terms::CommandLine;

pub(super) fn diagnose(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    // The rule lists every partition and reads the metadata log, so the cheap conditions come first.
    let is_alone = facts.image.as_ref()?.brokers().count() == 1;
    if !is_alone || !host.log_dirs.iter().any(|dir| unless_hung(dir, has_stray) == Some(true)) {
        return None;
    }
    let finding = forgotten_topics(facts.context, host, &host.startup())?.finding;
    if finding.severity < Severity::Loss {
        return None;
    }
    let step = format!("Stop the broker, and keep the -stray dirs. Then run {}.", CommandLine::metadata_check());
    Some(Diagnosis::new("metadata_log", Harm::Loss, finding.text, step))
}

fn has_stray(log_dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(log_dir).into_iter().flatten().flatten();
    entries.any(|entry| is_stray_dir(&entry.file_name().to_string_lossy()))
}
