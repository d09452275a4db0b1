//! Why a compacted partition is large, and what shrinks it.

use std::fmt::Write as _;

use super::advice::{Advice, Change, Step, active_segment, smaller_lag, with_room_for_copy};
use super::limit_text::{size_limit_text, time_limit_text};
use super::policy;
use crate::plan::cleanup::RowName;
use crate::plan::retention::compacted_size::{
    CauseShare, CompactedSize, IgnoredLimits, KeyBytes, LogPart, PartBytes, SizeCause, advised_compaction_lag,
};
use crate::plan::retention::segment_size::smaller_segment_bytes;
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog, is_internal};
use crate::present::text;
use crate::terms::CommandLine;

/// The glyphs of the three sections of a bar.
pub(crate) const GLYPHS: [char; 3] = ['█', '▒', '░'];

const TOMBSTONES: &str = "A tombstone stays for delete.retention.ms, and then until the cleaner's next run.";

/// One section of a bar.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Section {
    pub(crate) name: &'static str,
    pub(crate) bytes: u64,
}

impl Section {
    pub(crate) fn label(self) -> String {
        format!("{} {}", text::bytes(self.bytes), self.name)
    }
}

/// Returns the cleaned, the dirty and the active part.
pub(crate) fn part_sections(parts: PartBytes) -> [Section; 3] {
    LogPart::ALL.map(|part| {
        let name = match part {
            LogPart::Cleaned => "cleaned",
            LogPart::Dirty => "dirty",
            LogPart::Active => "active",
        };
        Section { name, bytes: parts.get(part) }
    })
}

/// Returns the live, the overwritten and the deleted records.
pub(crate) fn key_sections(keys: KeyBytes) -> [Section; 3] {
    [("live", keys.live), ("overwritten", keys.overwritten), ("deleted", keys.deleted)]
        .map(|(name, bytes)| Section { name, bytes })
}

/// Returns how much compaction could free, and how much the three sections leave out if that is 1% or more.
pub(crate) fn keys_summary(keys: KeyBytes) -> String {
    let percent = |bytes| text::percent(bytes, keys.all()).unwrap_or(0);
    let mut summary = match keys.removable() {
        0 => "No overwritten or deleted record was found.".to_owned(),
        bytes => format!("Compaction could free about {} ({}%).", text::bytes(bytes), percent(bytes)),
    };
    if keys.deleted > keys.live + keys.overwritten {
        let _ = write!(summary, " {TOMBSTONES}");
    }
    if percent(keys.other) > 0 {
        let size = text::bytes(keys.other);
        let _ =
            write!(summary, " {size} is not counted, such as transaction markers and all after an open transaction.");
    }
    summary
}

/// A compacted partition with everything that its explanation needs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CompactedLog<'a> {
    pub(crate) host: &'a HostRetention,
    pub(crate) log: &'a RetainedLog,
    pub(crate) judged: &'a LogRetention,
    pub(crate) size: &'a CompactedSize,
}

impl CompactedLog<'_> {
    /// Returns the causes, the most important first. A limit that Kafka ignores comes last.
    pub(crate) fn causes(&self) -> Vec<Advice> {
        let causes = self.size.causes.iter().map(|share| self.advice(share));
        fills_volume(self.log).into_iter().chain(causes).chain(ignored_limits(self.log)).collect()
    }

    fn advice(&self, share: &CauseShare) -> Advice {
        let size = text::bytes(share.bytes);
        let (mut cause, steps) = match share.cause {
            SizeCause::NewKeys => self.new_keys(&size),
            SizeCause::Cleaned => {
                let cause = format!("The log cleaner has already compacted {size}.");
                (cause, vec![Step::manual("That part shrinks only when newer records overwrite or delete its keys.")])
            }
            SizeCause::ActiveSegment => self.active_segment(share.bytes),
            SizeCause::BelowDirtyRatio => self.below_dirty_ratio(&size),
            SizeCause::Due => (format!("{size} is due for compaction."), vec![self.wait_for_cleaner()]),
            SizeCause::PassedOver => (
                format!("The log cleaner has skipped {size} that is due for compaction."),
                vec![Step::manual(
                    "Search log-cleaner.log for its error. It tries again after a restart of the broker.",
                )],
            ),
            SizeCause::CompactionLag => {
                let lag = time_limit_text(self.log.limits.min_compaction_lag_ms);
                let cause = format!("{size} is too new to be compacted, because min.compaction.lag.ms is {lag}.");
                (cause, vec![Step::manual("Wait, or lower that setting if no consumer needs every value for so long.")])
            }
            SizeCause::HighWatermark => (
                format!("The log cleaner stops at the high watermark, so it cannot compact {size}."),
                vec![Step::running("Find the replica that lags.", CommandLine::replicas().build())],
            ),
            SizeCause::OpenTransaction => self.open_transaction(&size),
            SizeCause::CleanerOff => (
                format!("The log cleaner is disabled, so {size} is not compacted."),
                vec![Step::manual(
                    "Stop the broker, and set log.cleaner.enable=true in server.properties. Before the start, preflight \
                     checks the room for the cleaner's copy.",
                )],
            ),
            SizeCause::CleanerDied => (
                format!("A log cleaner thread has died, so {size} may never be compacted."),
                vec![Step::running(
                    "Restart the broker when it is safe to stop.",
                    CommandLine::preflight().stop().build(),
                )],
            ),
            SizeCause::CleanerGaveUp => (
                format!("The log cleaner has given up on this partition, so {size} is not compacted."),
                vec![Step::running(
                    "Stop the broker, repair any corrupt batch, and start it again.",
                    CommandLine::salvage().partition(&self.log.facts.topic_partition).build(),
                )],
            ),
        };
        if share.has_small_records() {
            cause.push_str(" These records are small, so they may be tombstones that free much more.");
        }
        Advice {
            name: share.cause.name(),
            bytes: Some(share.bytes),
            is_routine: share.cause.is_routine() && !share.has_small_records(),
            cause,
            steps: with_room_for_copy(self.log, steps),
        }
    }

    fn topic(&self) -> &str {
        &self.log.facts.topic_partition.topic
    }

    fn new_keys(&self, size: &str) -> (String, Vec<Step>) {
        let mut cause = format!("Most records have a key of their own, so compaction leaves {size}.");
        let kept = self.log.limits.evidence.kept.filter(|kept| kept.has_mostly_new_keys());
        if let Some(share) = kept.and_then(|kept| kept.of_offsets) {
            let _ = write!(cause, " The cleaned part still holds about {:.0}% of its offsets.", share * 100.0);
        }
        let step = if is_internal(self.topic()) {
            "Nothing shrinks live keys without loss. Enlarge the volume, or move the partition."
        } else if self.log.limits.deletes() {
            "Nothing shrinks live keys without loss. Enlarge the volume, move the partition, or lower its retention."
        } else {
            "Nothing shrinks live keys without loss. Enlarge the volume, move the partition, or let old keys expire with \
             cleanup.policy=compact,delete."
        };
        (cause, vec![Step::manual(step), Step::manual(format!("They may be tombstones, too. {TOMBSTONES}"))])
    }

    fn active_segment(&self, bytes: u64) -> (String, Vec<Step>) {
        let (cause, roll) = active_segment(self.log, self.judged, self.host.now);
        // The active segments of Kafka's own topics matter only once they are large.
        let roll = if is_internal(self.topic()) { None } else { roll };
        let smaller = smaller_segment_bytes(bytes, self.log.config.min_segment_bytes).map(|smaller| {
            let size = size_limit_text(i64::try_from(smaller).unwrap_or(i64::MAX));
            Step {
                text: format!("To keep at most {size} there, set segment.bytes={smaller}."),
                change: Change::Setting {
                    topic: self.topic().to_owned(),
                    assignment: format!("segment.bytes={smaller}"),
                },
            }
        });
        (cause, smaller.into_iter().chain(roll).collect())
    }

    fn below_dirty_ratio(&self, size: &str) -> (String, Vec<Step>) {
        let limits = &self.log.limits;
        let cause = format!(
            "The log cleaner leaves {size} dirty until the dirty ratio ({:.2}) exceeds min.cleanable.dirty.ratio ({:.2}).",
            self.judged.dirty.map_or(0.0, |dirty| dirty.ratio),
            limits.min_cleanable_dirty_ratio,
        );
        if limits.max_compaction_lag_ms <= advised_compaction_lag(limits) {
            let lag = time_limit_text(limits.max_compaction_lag_ms);
            let wait = format!("Wait. The cleaner also runs once a dirty record is {lag} old (max.compaction.lag.ms).");
            return (cause, vec![Step::manual(wait)]);
        }
        (cause, vec![smaller_lag(self.log, "The cleaner then runs once a dirty record")])
    }

    fn wait_for_cleaner(&self) -> Step {
        if self.host.is_served {
            return Step::manual("Wait for the log cleaner. It needs free space for its copy of the segments.");
        }
        let facts = &self.log.facts;
        let row = RowName::Compact(facts.topic_partition.to_string()).to_string();
        Step::running(
            "Start the broker. If its log cleaner has no room for a copy of the segments, compact them first.",
            CommandLine::cleanup().select(row).on(&facts.log_dir).build(),
        )
    }

    fn open_transaction(&self, size: &str) -> (String, Vec<Step>) {
        let facts = &self.log.facts;
        let cause = format!("An open transaction keeps the log cleaner from compacting {size}.");
        let abort = facts.open_transaction.map(|open| {
            let line = CommandLine::transactions().abort(&facts.topic_partition).start_offset(open.first_offset.0);
            Step::running("If it hangs, abort it. krescue checks that with its coordinator first.", line.build())
        });
        (cause, abort.into_iter().collect())
    }
}

/// Returns the settings that the route sets too, if the topic is going to fill its volume.
fn fills_volume(log: &RetainedLog) -> Option<Advice> {
    let evidence = log.limits.evidence;
    if evidence.missing_without_delay != 0 {
        return None;
    }
    let assignments = evidence.cleaner_change?.assignments();
    let step = Step {
        text: format!("Set {}. Each key keeps its newest value.", assignments.join(", ")),
        change: Change::Setting { topic: log.facts.topic_partition.topic.clone(), assignment: assignments.join(",") },
    };
    let cause = "At the current rate, this topic and the log cleaner's copy of it will fill the volume.".to_owned();
    Some(Advice { name: "fills_volume", bytes: None, is_routine: false, cause, steps: vec![step] })
}

fn ignored_limits(log: &RetainedLog) -> Option<Advice> {
    let names = IgnoredLimits::of_topic(log).names();
    if names.is_empty() {
        return None;
    }
    let cause = format!(
        "Kafka ignores this topic's {}, because its cleanup.policy is {}.",
        names.join(" and "),
        policy(log.limits.policy)
    );
    let step =
        "Limits apply with cleanup.policy=compact,delete. Kafka then also deletes old keys that have no newer value.";
    let steps = if is_internal(&log.facts.topic_partition.topic) { Vec::new() } else { vec![Step::manual(step)] };
    Some(Advice { name: "ignored_limit", bytes: None, is_routine: false, cause, steps })
}
