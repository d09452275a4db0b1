//! Proposes the amount and the ways of a cleanup on a volume that lacks space.

use super::{Candidates, Choices, Marks, Way, WayAction};
use crate::format::other_file::OtherFileKind;

/// What krescue proposes for a volume that lacks space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proposal {
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    /// The files to ask the operator about before any valid record is deleted, largest first.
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
        let flood = inflow.topic().or_else(|| self.grower());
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
        // Moves come first in a plan of their own, so that the deletion of the rest can have a backup.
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

    /// Returns the size of the newest deletable segments of a topic. They stay, as their times show its rate.
    fn newest_bytes(&self, topic: &str) -> u64 {
        let logs = self.logs.iter().filter(|it| it.topic_partition.topic == topic);
        logs.filter_map(|it| it.segments.last()).map(|it| it.freed).sum()
    }

    /// Returns the files that are not Kafka's. One of an unknown kind may be needed, so it is worth a question only if
    /// it spares all records.
    fn files_for(&self, missing: u64) -> Vec<Way> {
        let files = self.others.ways.iter().filter(|it| it.also().is_none());
        let is_enough = files.clone().map(Way::gain).sum::<u64>() >= missing;
        let is_unknown = |it: &Way| matches!(it.action, WayAction::Files { kind: OtherFileKind::Unknown, .. });
        files.filter(|it| is_enough || !is_unknown(it)).cloned().collect()
    }
}
