//! The remedies that give up records: a size limit for a flood, and a shorter retention for the large topics.

use super::{ENOUGH_PERCENT, FILLS_PERCENT, Planner, Volume};
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::plan::volumes::{Cause, Change, SizeLimit};
use crate::route::{Attempt, ClusterChange};

impl<'a> Planner<'a> {
    /// Limits the topic that floods the volume, or else all large topics, as far as the volume still needs that.
    pub(super) fn limit_topics(&mut self, volume: Volume<'a>) {
        let peak = |planner: &Self| planner.layout.relief(volume.index, &Change::default()).peak;
        let mut tolerated = self.layout.part(volume.index, ENOUGH_PERCENT);
        if volume.pressure.has_new_limit {
            // A second cut waits for the effect of the first, and needs more than a new estimate as its reason.
            if volume.list.is_some_and(|list| list.pending > 0) {
                return;
            }
            tolerated = volume.budget.total;
        }
        if peak(self) <= tolerated {
            return;
        }
        if let Some(topic) = self.layout.flood_on(volume.index).map(str::to_owned) {
            if !self.limit_flood(volume, &topic) {
                return;
            }
            tolerated = tolerated.max(self.layout.part(volume.index, FILLS_PERCENT));
        }
        if peak(self) > tolerated {
            self.shorten_large_topics(volume);
        }
    }

    /// Returns whether the flood has a size limit afterwards.
    fn limit_flood(&mut self, volume: Volume<'a>, topic: &str) -> bool {
        // The flood's own limit is judged once it is in effect. No other topic pays for a spared one.
        if self.space.choices.is_pending(topic) || self.space.choices.spared.contains(topic) {
            return false;
        }
        let limit =
            self.size_limit_without_quota(volume, topic).or_else(|| self.layout.size_limit(volume.index, topic));
        let Some(limit) = limit.filter(|_| !self.space.attempts.contains_key(&Attempt::SizeLimit)) else {
            // Retention and compaction reach an active segment only once it is closed.
            let roll = volume.rows().find(|remedy| remedy.is_roll() && remedy.topic() == Some(topic));
            let new = roll.filter(|remedy| !self.fix.has(remedy));
            self.fix.limits.extend(new.map(|remedy| volume.change(remedy.clone())));
            return roll.is_none() && self.layout.has_size_limit(topic);
        };
        self.layout.set_limits(&limit.change());
        let freed = volume.projection().deleted_by(&limit.change());
        let pressure = volume.pressure;
        // With hours left, only a jump in its history or an earlier remedy shows that the topic is not simply that busy.
        let is_proved = pressure.is_tight() && pressure.flood().is_some_and(|(_, share)| share.has_jumped);
        let is_due = pressure.is_nearly_full() || pressure.is_soon_full() || is_proved || pressure.is_restrained(topic);
        let change = limit_change(volume, RemedyAction::Retention(limit), freed);
        // The limit applies to all volumes, and this one was found with the earlier one in effect.
        self.fix.limits.retain(|earlier| earlier.remedy.topic() != Some(topic));
        self.fix.limits.push(ClusterChange { can_wait: freed == 0 && !is_due, ..change });
        true
    }

    /// Returns the limit with which the quota can be lifted, if there is a quota and such a limit.
    fn size_limit_without_quota(&self, volume: Volume<'a>, topic: &str) -> Option<SizeLimit> {
        let mut layout = self.layout.clone();
        if !layout.lift_quota().contains(topic) {
            return None;
        }
        let limit = layout.size_limit(volume.index, topic)?;
        let fits = layout.relief(volume.index, &limit.change()).peak <= layout.part(volume.index, ENOUGH_PERCENT);
        fits.then_some(limit)
    }

    fn shorten_large_topics(&mut self, volume: Volume<'a>) {
        // No topic pays for a move that does not fit, or for growth that has no name.
        let cause = volume.pressure.fastest().map(|share| &share.cause);
        if matches!(cause, Some(Cause::Move | Cause::Unexplained)) || self.space.attempts.contains_key(&Attempt::Fit) {
            return;
        }
        if volume.projection().is_catching_up() && !volume.pressure.is_soon_full() {
            return;
        }
        if !self.space.choices.pending.is_empty() {
            return;
        }
        let Some(mut fit) = self.layout.fit(volume.index, &self.space.choices.topics(), None) else { return };
        if !fit.is_proportionate {
            return;
        }
        self.layout.set_limits(&fit.change());
        // One plan shortens the topics of all volumes.
        let mut first = volume;
        if let Some(at) = self.fix.limits.iter().position(|change| change.remedy.fit().is_some())
            && let ClusterChange { dir, remedy: Remedy { action: RemedyAction::Fit(mut earlier), .. }, .. } =
                self.fix.limits.remove(at)
        {
            earlier.merge(fit);
            fit = earlier;
            first = self.volumes.iter().copied().find(|other| other.budget.holds(&dir)).unwrap_or(volume);
        }
        let freed = first.projection().deleted_by(&fit.change());
        self.fix.limits.push(limit_change(first, RemedyAction::Fit(fit), freed));
    }
}

fn limit_change(volume: Volume<'_>, action: RemedyAction, freed: u64) -> ClusterChange {
    volume.change(Remedy { within_ms: Some(volume.budget.retention_delay_s() * 1000), ..Remedy::new(action, freed) })
}
