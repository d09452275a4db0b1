//! The remedies that give up records: a size limit for a flood, the oldest records for a rescue, and a shorter retention.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{FILLS_PERCENT, Planner, REPEAT_SECONDS, Volume};
use crate::check::step::SpaceStep;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Candidates, Choices, CleanupChoice, DeletionCost, GroupCommits, Marks, Remedy, RemedyAction, Selection,
    VolumeRemedies,
};
use crate::plan::volumes::{Cause, Horizon, RESCUE_SECONDS};
use crate::route::{Attempt, ClusterChange, amount, copy_seconds, room};
use crate::terms::Order;

/// A deletion is sized for this many seconds, because the writes of the next hours are only estimated.
const DELETION_SECONDS: u64 = RESCUE_SECONDS + 600;
/// A rescue deletes at most one part in this many of a volume. Beyond that, a shorter retention loses less.
const MAX_DELETED_DIVISOR: u64 = 2;
/// The least deletion is found to within one part in this many.
const PRECISION_DIVISOR: u64 = 64;
/// This many of the topics that lose most are each checked for whether their loss helps.
const MAX_CHECKED_TOPICS: usize = 8;

impl<'a> Planner<'a> {
    /// Limits the topic that floods the volume. As capacity advice, it then shortens all large topics if it must.
    pub(super) fn limit_topics(&mut self, volume: Volume<'a>) {
        let mut tolerated = self.enough(volume);
        if self.peak_after_moves(volume) <= tolerated {
            return;
        }
        if let Some(topic) = self.flood_on(volume) {
            if !self.limit_flood(volume, &topic) {
                return;
            }
            tolerated = self.layout.part(volume.index, FILLS_PERCENT);
        }
        // A second cut needs more than a new estimate as its reason.
        if volume.pressure.limit_age.is_some() {
            tolerated = volume.budget.total;
        }
        if !self.is_rescue() && self.peak_after_moves(volume) > tolerated {
            self.shorten_large_topics(volume);
        }
    }

    /// Returns the only topic that may lose records. A rescue limits it only while its flood continues.
    fn flood_on(&self, volume: Volume<'a>) -> Option<String> {
        let topic = self.layout.flood_on(volume.index).or_else(|| Some(volume.projection().limited_flood()?.0))?;
        let continues = self.space.budgets.iter().any(|budget| budget.growing_topic() == Some(topic));
        (continues || !self.is_rescue()).then(|| topic.to_owned())
    }

    /// Returns whether the flood has a size limit afterwards.
    fn limit_flood(&mut self, volume: Volume<'a>, topic: &str) -> bool {
        // The flood's own limit is judged once it has acted. No other topic pays for a spared one.
        let choices = self.space.choices;
        if choices.is_pending(topic) || choices.spared.contains(topic) || volume.budget.limit_due_in().is_some() {
            return false;
        }
        if self.is_rescue() {
            // The flood would fill the volume during a long move, so the limit must hold without it.
            let time_left = volume.pressure.full_in().unwrap_or(RESCUE_SECONDS);
            self.layout.forbid_moves(volume.index, |bytes| copy_seconds(bytes) > time_left);
        }
        let limit = self.layout.size_limit(volume.index, topic);
        let untried = if self.space.attempts.contains_key(&Attempt::SizeLimit) { None } else { limit };
        let Some(limit) = untried else {
            // Retention and compaction reach an active segment only once it is closed.
            let roll = volume.rows().find(|remedy| remedy.is_roll() && remedy.topic() == Some(topic));
            let new = roll.filter(|remedy| !self.relief.has(remedy));
            self.relief.losses.extend(new.map(|remedy| volume.change(remedy.clone())));
            return roll.is_none() && self.layout.has_size_limit(topic);
        };
        self.layout.set_limits(&limit.change());
        let freed = volume.projection().deleted_by(&limit.change());
        // The limit applies to all volumes, and this one was found with the earlier one in effect.
        self.relief.losses.retain(|earlier| earlier.remedy.topic() != Some(topic));
        self.relief.losses.push(loss(volume, RemedyAction::Retention(limit), freed));
        true
    }

    /// Checks whether the topics may pay for the volume's growth. They do not for a move, or for growth without a name.
    fn is_filled_by_topics(&self, volume: Volume<'a>) -> bool {
        let cause = volume.pressure.fastest().map(|share| &share.cause);
        !matches!(cause, Some(Cause::Move | Cause::Unexplained))
            && !volume.awaits_catch_up()
            && self.space.choices.pending.is_empty()
    }

    /// Deletes the oldest records that a served volume cannot keep for the 12 hours.
    pub(super) fn delete_records(&mut self, volume: Volume<'a>) {
        let Some(list) = volume.list else { return };
        if !self.is_filled_by_topics(volume) || self.space.attempts.contains_key(&Attempt::DeleteRecords) {
            return;
        }
        let mut logs = list.deletable.clone();
        logs.retain(|log| !self.layout.is_moved(&log.topic_partition));
        let budget = VolumeBudget { ordinary: volume.pressure.ordinary_growth(), ..volume.budget.clone() };
        let unread = GroupCommits::default();
        let candidates = Candidates {
            stale: &[],
            logs: &logs,
            uploaded: &BTreeSet::new(),
            groups: self.space.cluster.and_then(|cluster| cluster.commits.as_ref()).unwrap_or(&unread),
            others: &VolumeRemedies { budget, ..VolumeRemedies::default() },
        };
        let choices =
            amount::with_records(&candidates, &Choices { topics: self.space.choices.topics(), ..Choices::default() });
        let Some((bytes, choices)) = self.least_deletion(volume, &candidates, choices) else { return };
        let selection = candidates.select(bytes, &choices, &Marks::default());
        let mut cuts = Vec::new();
        for (log, (count, cost)) in selection.plan.segments() {
            if cost == DeletionCost::Records
                && let Some(log) = logs.get(log)
            {
                let newest = log.segments.iter().take(count).next_back();
                cuts.extend(newest.map(|segment| (log.topic_partition.clone(), segment.next_offset)));
            }
        }
        if cuts.is_empty() {
            let wait =
                SpaceStep::AwaitFreeing { dir: list.dir.clone(), bytes: selection.gain, within_ms: list.pending_ms };
            return self.wait(wait);
        }
        self.relief.losses.push(loss(volume, RemedyAction::DeleteRecords(cuts), selection.gain));
    }

    /// Returns the fewest bytes to select from `list` so that the volume lasts the 12 hours, and the choices for that.
    /// Returns `None` if it needs no deletion, or if none is enough.
    pub(super) fn least_deletion(
        &self,
        volume: Volume<'a>,
        list: &Candidates<'_>,
        mut choices: Choices,
    ) -> Option<(u64, Choices)> {
        if self.flood_on(volume).is_some() {
            return None;
        }
        let lasts = |bytes: u64, choices: &Choices, seconds: u64| {
            let mut layout = self.layout.clone();
            layout.horizon = Horizon::Rescue(seconds);
            let selection = list.select(bytes, choices, &Marks::default());
            for deleted in room::deleted_segments(list, &selection) {
                layout.delete_oldest(volume.index, &deleted.dir, deleted.count, deleted.bytes);
            }
            layout.delete_stale(volume.index, room::stale_bytes(list, &selection));
            layout.peaks().get(volume.index).is_some_and(|peak| *peak <= self.enough(volume))
        };
        let is_repeated = list.logs.iter().any(|log| volume.pressure.is_restrained(&log.topic_partition.topic));
        // A deletion would take most of the history of a volume that is still half empty, and gain little time.
        let is_half_empty = volume.budget.used() < volume.budget.total / 2;
        let can_wait = volume.list.is_some() && (is_repeated || is_half_empty);
        let seconds = if can_wait { REPEAT_SECONDS } else { RESCUE_SECONDS };
        let mut too_few = 0;
        let mut enough = volume.budget.total / MAX_DELETED_DIVISOR;
        if lasts(0, &choices, seconds) || !lasts(enough, &choices, DELETION_SECONDS) {
            return None;
        }
        // What Kafka is about to delete may be enough, as after an earlier deletion.
        let given_up = list.select(u64::MAX, &Choices { is_lossless: true, ..Choices::default() }, &Marks::default());
        let awaits_effect = is_repeated && volume.list.is_some_and(|list| list.pending > 0);
        if awaits_effect || lasts(given_up.gain, &choices, seconds) {
            return Some((given_up.gain, choices));
        }
        // A topic at its size limit has not grown, and would soon fill the space again.
        let mut sparing = choices.clone();
        sparing
            .topics
            .extend(volume.projection().topics_at_size_limit().into_iter().map(|topic| (topic.to_owned(), false)));
        if sparing != choices && lasts(enough / 4, &sparing, DELETION_SECONDS) {
            choices = sparing;
        }
        while enough - too_few > (enough / PRECISION_DIVISOR).max(1) {
            let middle = u64::midpoint(too_few, enough);
            if lasts(middle, &choices, DELETION_SECONDS) {
                enough = middle;
            } else {
                too_few = middle;
            }
        }
        // A topic with a short retention loses in vain what Kafka would delete within those hours anyway.
        let selection = list.select(enough, &choices, &Marks::default());
        enough = selection.gain;
        for (topic, bytes) in lost_by_topic(list, &selection).into_iter().take(MAX_CHECKED_TOPICS) {
            let mut sparing = choices.clone();
            sparing.topics.insert(topic.to_owned(), false);
            if lasts(enough - bytes, &sparing, DELETION_SECONDS) {
                (enough, choices) = (enough - bytes, sparing);
            }
        }
        Some((enough, choices))
    }

    fn shorten_large_topics(&mut self, volume: Volume<'a>) {
        if !self.is_filled_by_topics(volume) || self.space.attempts.contains_key(&Attempt::Fit) {
            return;
        }
        let Some(mut fit) = self.layout.fit(volume.index, &self.space.choices.topics(), None) else { return };
        if !fit.is_proportionate {
            return;
        }
        self.layout.set_limits(&fit.change());
        // One plan shortens the topics of all volumes.
        let mut first = volume;
        if let Some(at) = self.relief.losses.iter().position(|change| change.remedy.fit().is_some())
            && let ClusterChange { dir, remedy: Remedy { action: RemedyAction::Fit(mut earlier), .. } } =
                self.relief.losses.remove(at)
        {
            earlier.merge(fit);
            fit = earlier;
            first = self.volumes.iter().copied().find(|other| other.budget.holds(&dir)).unwrap_or(volume);
        }
        let freed = first.projection().deleted_by(&fit.change());
        self.relief.losses.push(loss(first, RemedyAction::Fit(fit), freed));
    }
}

/// Returns the bytes of valid records that each topic loses, the most first.
fn lost_by_topic<'l>(list: &Candidates<'l>, selection: &Selection) -> Vec<(&'l str, u64)> {
    let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
    for choice in &selection.plan.choices {
        if let CleanupChoice::Segments { log, cost: DeletionCost::Records, freed, .. } = choice
            && let Some(log) = list.logs.get(*log)
        {
            *topics.entry(&log.topic_partition.topic).or_default() += freed;
        }
    }
    let mut topics = Vec::from_iter(topics);
    topics.order_by_key(|(_, bytes)| Reverse(*bytes));
    topics
}

fn loss(volume: Volume<'_>, action: RemedyAction, freed: u64) -> ClusterChange {
    volume.change(Remedy { within_ms: Some(volume.budget.retention_delay_s() * 1000), ..Remedy::new(action, freed) })
}
