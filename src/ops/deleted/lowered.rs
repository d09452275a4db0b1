//! Finds the topics that lose records because their retention was just lowered.

use std::collections::BTreeMap;

use super::{command_for, copies};
use crate::check::health::diagnosis::Diagnosis;
use crate::cluster::MetadataImage;
use crate::disk::DeletedSegment;
use crate::disk::Storage as _;
use crate::engine::LiveStore;
use crate::host::Host;
use crate::ops::Context;
use crate::ops::clock;
use crate::ops::retention::EffectiveConfig;
use crate::present::deleted::{Copies, lowered_retention};

/// A limit that is older than this, in ms, is the topic's routine.
const RECENT_MS: i64 = 3_600_000;

/// It takes a lower limit in the metadata log, and an unsaved `.deleted` segment that was written before it.
pub(super) fn diagnose(context: &Context, host: &Host, image: &MetadataImage) -> Option<Diagnosis> {
    let topics = host.current_topics();
    let now = if context.now_given { context.now } else { clock::now() };
    let logs = topics.inspected.iter().flat_map(|it| &it.result);
    let limits = logs.flat_map(|it| &it.replayed.new_limits);
    let mut found = BTreeMap::new();
    for (at, limit) in limits.filter(|(at, _)| now.0.saturating_sub(at.0) < RECENT_MS) {
        let is_time = limit.key == "retention.ms";
        let before = limit.before.unwrap_or_else(|| {
            let config = EffectiveConfig::new(&host.candidate, topics, host.node_id(), host.version.version);
            let defaults = config.without(host.config_edits()).of("").0;
            if is_time { defaults.retention_ms.value } else { defaults.retention_bytes.value }
        });
        let before = u64::try_from(before).unwrap_or(u64::MAX);
        if before <= limit.value {
            continue;
        }
        let mut segments = Vec::new();
        let numbers = image.topic(&limit.topic).into_iter().flat_map(|it| it.partitions.numbered());
        let names = numbers.map(|(number, _)| format!("{}-{number}", limit.topic));
        for dir in names.flat_map(|name| host.log_dirs.iter().map(move |it| it.join(&name))) {
            let entries = host.disk().list(&dir).unwrap_or_default();
            let size: u64 = entries.iter().filter(|it| it.name.contains(".log")).map(|it| it.stat.len).sum();
            segments.extend(DeletedSegment::of_dir(&dir, &entries, &[]).into_iter().filter(|it| {
                let written = it.stat.mtime_ns / 1_000_000;
                let measure = if is_time { now.0.abs_diff(written) } else { size.saturating_sub(it.stat.len) };
                it.stat.len > 0 && written <= at.0 && (limit.value..before).contains(&measure)
            }));
        }
        if !segments.is_empty()
            && !matches!(copies(context, &segments), Copies::Current(_))
            && !is_own_change(context, &limit.topic)
        {
            found.insert(limit.topic.clone(), format!("{} ({}={})", limit.topic, limit.key, limit.value));
        }
    }
    let command = command_for(context, &found.keys().cloned().collect());
    (!found.is_empty()).then(|| lowered_retention(found.values().map(String::as_str), &command))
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
        .filter(|it| clock::now().0.saturating_sub(it.since) < RECENT_MS || !store.is_lasting(&it.hash))
        .any(|it| !it.plan.only_keeps_more() && it.plan.description().split([' ', ',', ':']).any(|word| word == topic))
}
