//! Proposes the amount and the ways of a cleanup on a volume that lacks space.
//!
//! The proposal tries to make room for an hour of new records. While topics flood the volume, only they lose records.
//! If they are compacted or internal, no topic does. If the active segments of one topic are most of the volume, or
//! nothing else is enough, only that topic loses records. Otherwise the step deletes at most 5% of the volume beyond
//! what the startup needs. After ordinary growth, the large topics with a time limit lose the same share of their time.
//! Other topics follow only once those are down to a quarter. A move leaves its destination the space to start, to
//! catch up and to grow for an hour.

use super::{Also, Candidates, Choices, FreeableLog, Marks, Way};

/// What krescue proposes for a volume that lacks space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proposal {
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    /// The files to ask the operator about before any valid record is deleted, the recognized ones first.
    pub(crate) files: Vec<Way>,
}

impl Candidates<'_> {
    /// Returns the way to gain `needed` bytes that loses the least, with the `allowed` kinds.
    ///
    /// If `more` is 0, the amount is exact. Otherwise the proposal makes room for an hour of growth, and for `more` bytes
    /// as far as that loses nothing. Only a flooding topic gives up more than `more` bytes of records for that hour.
    pub(crate) fn propose(&self, needed: u64, more: u64, allowed: &Choices) -> Proposal {
        let select = |target, choices: &Choices| self.select(target, choices, &Marks::default());
        let (inflow, roomy) = (&self.others.inflow, needed.saturating_add(more));
        let hour = if more == 0 { needed } else { inflow.wanted().max(needed) };
        let flood = inflow.topic().or_else(|| self.grower()).or_else(|| self.held_by_active_segments(needed, allowed));
        let mut choices = Choices { is_lossless: true, ..allowed.clone() };
        let mut lossless = select(needed, &choices);
        // No backup or replica is given up only for the space that is not needed.
        choices.also = lossless.also();
        let mut wanted = hour.max(roomy);
        if more > 0 && lossless.marked().any(Way::is_move) {
            // A move takes the growth with it, so it should leave half of the room at its destination.
            let spare = self.others.rooms.iter().map(|it| it.bytes / 2).sum::<u64>();
            wanted = hour.min(spare).max(roomy);
            let is_tight = select(wanted, &choices).gain > spare;
            let files = self.files_for(if is_tight { needed } else { u64::MAX });
            if (is_tight || hour > wanted) && files.iter().map(Way::gain).sum::<u64>() >= needed {
                choices.also.clear();
                return Proposal { target: needed, choices, files };
            }
        }
        let gain = select(wanted, &choices).gain.min(wanted);
        // A quota cannot stretch so little space until the flooding topic has a limit.
        let is_futile = more > 0 && needed > 0 && flood.is_some() && gain < roomy && inflow.is_short(gain);
        if is_futile {
            choices.also.clone_from(&allowed.also);
            lossless = select(roomy, &choices);
            choices.also = lossless.also();
        }
        let (mut target, mut files) = (gain.max(needed).max(lossless.gain.min(roomy)), Vec::new());
        // Moves that do not spare the flooding topic's records only delay the start by a plan.
        if more > 0 && lossless.plan.missing > 0 && flood.is_some() && lossless.marked().any(Way::is_move) {
            let mut in_place = allowed.clone();
            in_place.also.remove(&Also::Moves);
            let other = self.propose(needed, more, &in_place);
            if select(other.target, &other.choices).gain >= needed {
                return other;
            }
        }
        // Other moves come first in a plan of their own, so that the deletion of the rest can have a backup.
        if lossless.plan.missing > 0 && !lossless.marked().any(Way::is_move) {
            files = self.files_for(lossless.plan.missing);
            if files.is_empty() {
                choices.is_lossless = false;
                choices.topic = flood.map(str::to_owned);
                let wanted = match flood {
                    Some(topic) if more > 0 => {
                        let most = select(u64::MAX, &choices).gain.saturating_sub(self.newest_bytes(topic));
                        inflow.wanted_of(most).max(roomy)
                    }
                    _ => hour.min(roomy),
                };
                target = select(wanted, &choices).gain.min(wanted).max(needed);
            }
        }
        Proposal { target, choices, files }
    }

    /// Returns the topic to take from if no single user topic floods the volume. One without a deletable segment is still
    /// the cause, so that no bystander pays for it.
    fn grower(&self) -> Option<&str> {
        let growers = &self.others.inflow.growers;
        let deletable = growers.iter().find(|it| self.newest_bytes(it) > 0);
        deletable.or(growers.first()).map(String::as_str)
    }

    /// Returns the topic whose active segments are most of the volume, or the only way to gain `needed` bytes.
    fn held_by_active_segments(&self, needed: u64, allowed: &Choices) -> Option<&str> {
        let ((topic, bytes), inflow) = (self.most_active()?, &self.others.inflow);
        let is_enough = |topic: Option<&str>| {
            let choices = Choices { is_lossless: false, topic: topic.map(str::to_owned), ..allowed.clone() };
            self.select(needed, &choices, &Marks::default()).plan.missing == 0
        };
        let is_most = inflow.total > 0 && bytes > inflow.total.saturating_sub(inflow.free) / 2;
        (is_most || !is_enough(None) && is_enough(Some(topic))).then_some(topic)
    }

    /// Checks whether producers have filled the volume, and not files that are not Kafka's.
    pub(crate) fn is_filled_by_producers(&self) -> bool {
        let inflow = &self.others.inflow;
        let files: u64 = self.others.ways.iter().filter(|it| it.also().is_none()).map(Way::gain).sum();
        let has_cause = inflow.topic().is_some() || !inflow.growers.is_empty();
        has_cause && files <= inflow.total.saturating_sub(inflow.free) / 2
    }

    /// Returns the size of the newest deletable segments of a topic. They stay, as their times show its rate.
    fn newest_bytes(&self, topic: &str) -> u64 {
        let logs = self.logs.iter().filter(|it| it.topic_partition.topic == topic);
        let newest = |log: &FreeableLog| -> u64 {
            self.closed(log).last().into_iter().chain(self.active(log)).map(|it| it.freed).sum()
        };
        logs.map(newest).sum()
    }

    /// Returns the files that are not Kafka's. An unrecognized one may be needed, so it is worth a question only if
    /// it spares all records.
    fn files_for(&self, missing: u64) -> Vec<Way> {
        let files = self.others.ways.iter().filter(|it| it.also().is_none());
        let is_enough = files.clone().map(Way::gain).sum::<u64>() >= missing;
        files.filter(|it| is_enough || !it.is_unrecognized()).cloned().collect()
    }
}
