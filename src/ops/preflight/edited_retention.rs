//! Warns before a stop if an edit of `server.properties` makes the next startup delete records.

use std::collections::BTreeSet;

use crate::cluster::LogConfig;
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::config_edits::ConfigEdits;
use crate::log::{FindingCode, Severity};
use crate::ops::retention::EffectiveConfig;
use crate::plan::preflight::{LogDirFacts, PartitionFacts, Problem, ProblemKind, StartupEffect, StartupFacts};
use crate::present::text::{bytes, topic_list};
use crate::terms::CommandLine;

pub(super) fn problem(host: &Host, facts: &StartupFacts) -> Option<Problem> {
    let path = host.candidate.broker.path.as_ref()?.display();
    let warning = |text: String| Problem {
        kind: ProblemKind::Other("stop"),
        ..Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text).severity(Severity::Warning)
    };
    let (edits, running) = match host.config_edits() {
        ConfigEdits::Unchanged => return None,
        ConfigEdits::Unknown => {
            let text =
                "The configuration file changed after the broker started, and the effect on retention is unknown.";
            return Some(
                warning(text.to_owned())
                    .severity(Severity::Routine)
                    .next(format!("Run {} before the next start.", CommandLine::preflight())),
            );
        }
        ConfigEdits::Compared { edits, in_effect } => (edits, in_effect),
    };
    let mut edited = running.clone();
    for edit in &edits {
        edited.remove(edit.key);
        edited.extend(edit.in_file.clone().map(|value| (edit.key.to_owned(), value)));
    }
    let configs = [running, edited].map(|in_effect| {
        EffectiveConfig::new(&host.candidate, host.topics(), host.node_id(), facts.version)
            .without(ConfigEdits::Compared { edits: Vec::new(), in_effect })
    });
    let mut topics = BTreeSet::new();
    let mut total = 0;
    for log in facts.dirs.iter().flat_map(LogDirFacts::logs).filter(|log| !log.parsed.is_cluster_metadata()) {
        let DirName::Normal(partition) = &log.parsed else {
            continue;
        };
        let [(before, None), (after, None)] = configs.each_ref().map(|config| config.of(&partition.topic)) else {
            continue;
        };
        let more = expired(log, &after, facts).saturating_sub(expired(log, &before, facts));
        if more > 0 {
            topics.insert(partition.topic.as_str());
            total += more;
        }
    }
    topics.first()?;
    let text = format!(
        "After a restart, the edited configuration deletes about {} of {}. Edited: {}.",
        bytes(total),
        topic_list(topics),
        topic_list(edits.iter().map(|edit| edit.key))
    );
    Some(warning(text).next(format!("Unless that is intended, revert the edit in {path}")))
}

/// Estimates the bytes that retention deletes. File times stand in for timestamps, so that no file is opened.
fn expired(log: &PartitionFacts, config: &LogConfig, facts: &StartupFacts) -> u64 {
    if !config.cleanup_policy.value.deletes() {
        return 0;
    }
    let mut left = log.bytes();
    let segments = log.segments().into_iter().take_while(|segment| {
        left = left.saturating_sub(segment.bytes);
        let age = facts.now.0.saturating_sub(segment.mtime_ns / 1_000_000);
        (0..age).contains(&config.retention_ms.value)
            || u64::try_from(config.retention_bytes.value).is_ok_and(|limit| left >= limit)
    });
    segments.map(|segment| segment.bytes).sum()
}
