//! Decides whose records a cleanup may delete when this host's metadata does not know their topic.
//!
//! Kafka 4 can empty its metadata log on a full volume, and the repair of that log needs free space. A topic is then
//! offered if the controllers or a backup know it, or if the operator names it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::deletable::{Deletable, deletable_logs};
use crate::engine::EndNeed;
use crate::host::Host;
use crate::ops::retention::HostLogs;
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::ask_and_read;
use crate::ops::{Context, OpError};
use crate::plan::cleanup::{Choices, freeable, with_active_segment};
use crate::plan::retention::{PolicyEvidence, RetainedLog, WhatIf, plan_retention};
use crate::present::cleanup::request::CleanupAsk;
use crate::terms::CommandLine;

/// The question which segments can be deleted.
pub(super) struct SegmentQuery<'a> {
    pub(super) ask: &'a CleanupAsk,
    pub(super) choices: &'a Choices,
    /// The log dirs on the volume to be freed.
    pub(super) on: &'a [PathBuf],
    pub(super) may_read: bool,
    pub(super) ends: EndNeed,
}

impl SegmentQuery<'_> {
    /// Returns the topics that the operator allows to lose valid records.
    pub(super) fn topics(&self) -> impl Iterator<Item = &str> {
        let others = self.choices.volumes.iter().filter_map(|volume| volume.topic.as_deref());
        others.chain(self.choices.topic.as_deref())
    }

    /// Reads the partitions with the best settings that can be found, and selects their deletable segments.
    pub(super) fn answer(&self, context: &Context, own: &Host) -> Result<(HostLogs, Deletable), OpError> {
        let substitute = own.with_substitute_settings();
        let host = substitute.as_ref().unwrap_or(own);
        let (shortened, limits) = match self.ask {
            CleanupAsk::Shorten(shorten) => (shorten.names.as_slice(), shorten.limits),
            _ => (&[][..], WhatIf::default()),
        };
        let mut read = ask_and_read(context, host, None, Extent::Cleanup(shortened, limits, self.ends))?;
        let is_here = |topic: &str| read.host.logs.iter().any(|log| log.facts.topic_partition.topic == topic);
        if let Some(topic) =
            self.topics().chain(self.choices.topics.keys().map(String::as_str)).find(|topic| !is_here(topic))
        {
            return Err(OpError::usage(format!("this broker has no partition of topic {topic}"))
                .hint(format!("{} lists its topics.", CommandLine::segments())));
        }
        let mut unnamed = self.unknown_topics(context, host, &read.host.logs);
        let shortened = if limits.is_empty() { &[] } else { shortened };
        let requested = shortened.iter().map(|name| name.trim_end_matches(':')).chain(self.topics());
        let named: BTreeSet<&str> = requested.filter(|topic| unnamed.remove(*topic).is_some()).collect();
        let mut notes = BTreeSet::new();
        for RetainedLog { facts, limits, .. } in &mut read.host.logs {
            let topic = facts.topic_partition.topic.as_str();
            if named.contains(topic) && limits.evidence.policy != PolicyEvidence::Known {
                limits.evidence.policy = PolicyEvidence::NeverCompacted;
                notes.insert(format!(
                    "The cleanup.policy of {topic} is unknown. If it is compact, this plan can delete the only value of a key."
                ));
            }
        }
        let mut deletable = deletable_logs(context, host, self, &read)?;
        let image = substitute.as_ref().and_then(|host| host.topics().image.as_deref());
        let image = if matches!(self.ask, CleanupAsk::PastRetention(_)) { None } else { image };
        for log in &mut deletable.logs {
            let topic = log.topic_partition.topic.as_str();
            if named.contains(topic) || image.is_some_and(|image| image.topic(topic).is_some()) {
                // Where the other replicas are unknown, the planner offers only this many segments.
                log.presumed_past = log.segments.len();
            }
        }
        notes.extend(substitute.iter().map(|host| {
            format!("This host's metadata log is incomplete, so the topic settings are from {}.", host.topics().source)
        }));
        if !unnamed.is_empty() && named.is_empty() && matches!(self.ask, CleanupAsk::Free(_)) {
            notes.insert(
                "To delete records of a topic that no metadata describes, name it with --from-topic TOPIC.".to_owned(),
            );
        }
        deletable.notes.extend(notes);
        deletable.unnamed = unnamed;
        Ok((read, deletable))
    }

    /// Returns the topics that only the operator can choose, with the bytes that each would free.
    fn unknown_topics(&self, context: &Context, host: &Host, logs: &[RetainedLog]) -> BTreeMap<String, u64> {
        let topics = host.topics();
        let replicas = host.replicas();
        let mut found = BTreeMap::<String, u64>::new();
        let mut protected = BTreeSet::new();
        for retained @ RetainedLog { facts, limits, .. } in logs {
            let topic = &facts.topic_partition.topic;
            let has_no_policy = limits.evidence.policy == PolicyEvidence::Unknown;
            // A name overrules neither a sign of compaction nor a mistake in the settings.
            let has_settings = || {
                topics.named.contains_key(topic)
                    || topics.image.as_ref().is_some_and(|image| image.topic(topic).is_some())
            };
            if has_no_policy && (facts.cleaner_offset.is_some() || topics.damage.is_none() || has_settings()) {
                protected.insert(topic);
            } else if self.on.contains(&facts.log_dir)
                && (has_no_policy || replicas(&facts.topic_partition).is_none())
                && let closed = freeable(facts, limits, &plan_retention(facts, limits, context.now))
                && let Some(log) = with_active_segment(retained, closed.as_ref(), false).or(closed)
            {
                *found.entry(topic.clone()).or_default() +=
                    log.segments.iter().map(|segment| segment.freed).sum::<u64>();
            }
        }
        found.retain(|topic, _| !protected.contains(topic));
        found
    }
}
