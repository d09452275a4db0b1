//! Finds the topics that lose records because their retention was just lowered.

use std::collections::BTreeMap;

use super::{command_for, copies};
use crate::check::health::diagnosis::Diagnosis;
use crate::cluster::{ConfigSource, MetadataImage};
use crate::disk::{DeletedSegment, FileStat, Storage as _};
use crate::engine::LiveStore;
use crate::format::file_name::PartitionFile;
use crate::host::Host;
use crate::ops::Context;
use crate::ops::clock;
use crate::ops::offline::planning_options;
use crate::ops::retention::EffectiveConfig;
use crate::present::deleted::{Copies, lowered_retention, pending_retention};
use crate::terms::{CommandLine, shell};

/// A limit that is older than this, in ms, is the topic's routine.
const RECENT_MS: i64 = 3_600_000;

/// It takes a lower limit in the metadata log, and a segment that was written before it and that only the old limit
/// keeps. That segment is either `.deleted` and unsaved, or waits for Kafka's next retention check.
pub(super) fn diagnose(context: &Context, host: &Host, image: &MetadataImage) -> Option<Diagnosis> {
    let topics = host.current_topics();
    let now = if context.now_given { context.now } else { clock::now() };
    let logs = topics.inspected.iter().flat_map(|log| &log.result);
    let limits = logs.flat_map(|log| &log.replayed.new_limits);
    let mut found = BTreeMap::new();
    let mut pending = None;
    for (at, limit) in limits.filter(|(at, _)| now.0.saturating_sub(at.0) < RECENT_MS) {
        let is_time = limit.key == "retention.ms";
        let config = EffectiveConfig::new(&host.candidate, topics, host.node_id(), host.version.version);
        let config = config.without(host.config_edits());
        let limit_of = |topic: &str| {
            let settings = config.of(topic).0;
            if is_time { settings.retention_ms.value } else { settings.retention_bytes.value }
        };
        let old = limit.before.unwrap_or_else(|| limit_of(""));
        let cut = limit.value..u64::try_from(old).unwrap_or(u64::MAX);
        if cut.is_empty() || is_own_change(context, &limit.topic) {
            continue;
        }
        let is_cut = |stat: &FileStat, size: u64| {
            let written = stat.mtime_ns / 1_000_000;
            let measure = if is_time { now.0.abs_diff(written) } else { size.saturating_sub(stat.len) };
            stat.len > 0 && written <= at.0 && cut.contains(&measure)
        };
        let mut segments = Vec::new();
        let mut is_due = false;
        let numbers = image.topic(&limit.topic).into_iter().flat_map(|topic| topic.partitions.numbered());
        let names = numbers.map(|(number, _)| format!("{}-{number}", limit.topic));
        for dir in names.flat_map(|name| host.log_dirs.iter().map(move |log_dir| log_dir.join(&name))) {
            let entries = host.disk().list(&dir).unwrap_or_default();
            let size: u64 = entries.iter().filter(|file| file.name.contains(".log")).map(|file| file.stat.len).sum();
            segments.extend(
                DeletedSegment::of_dir(&dir, &entries, &[]).into_iter().filter(|segment| is_cut(&segment.stat, size)),
            );
            let served = entries.iter().filter(|file| PartitionFile::parse(&file.name).is_log());
            let size = served.clone().map(|file| file.stat.len).sum();
            is_due |= served.min_by_key(|file| &file.name).is_some_and(|oldest| is_cut(&oldest.stat, size));
        }
        let setting = format!("{} ({}={})", limit.topic, limit.key, limit.value);
        let applies = u64::try_from(limit_of(&limit.topic)) == Ok(limit.value)
            && config.of(&limit.topic).0.cleanup_policy.value.deletes();
        if !segments.is_empty() && !matches!(copies(context, &segments), Copies::Current(_)) {
            found.insert(limit.topic.clone(), setting);
        } else if is_due && applies && (limit.before.is_some() || !config.may_be_edited(ConfigSource::Static)) {
            let undo =
                CommandLine::retention().topic(shell::name_argument(&limit.topic)).set(format!("{}={old}", limit.key));
            pending = Some(pending_retention(&setting, &undo.with(&planning_options(context)).to_string()));
        }
    }
    let command = command_for(context, &found.keys().cloned().collect());
    (!found.is_empty()).then(|| lowered_retention(found.values().map(String::as_str), &command)).or(pending)
}

/// Checks whether an applied plan names `topic`. The operator has confirmed its loss.
fn is_own_change(context: &Context, topic: &str) -> bool {
    let Some(state_dir) = &context.settings.state_dir else {
        return false;
    };
    let store = LiveStore::new(&state_dir.value);
    // A lasting change stays saved, and must not hide someone else's later one.
    store
        .active_changes()
        .iter()
        .filter(|change| clock::now().0.saturating_sub(change.since) < RECENT_MS || !store.is_lasting(&change.hash))
        .any(|change| {
            !change.plan.only_keeps_more() && change.plan.description().split([' ', ',', ':']).any(|word| word == topic)
        })
}
