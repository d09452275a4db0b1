//! Counts how often each follower has dropped out of an ISR.

use std::collections::BTreeMap;

use super::{Recurrence, Timestamp};

/// One stall removes a follower from many ISRs within this many ms, and it may rejoin the first of them meanwhile.
const ONE_STALL_MS: i64 = 2000;

/// The stalls of each follower. A stall counts once, however many partitions it affects.
#[derive(Debug, Clone, Default)]
pub(crate) struct IsrExits {
    stalls: BTreeMap<i32, Stalls>,
    chances: BTreeMap<i32, Timestamp>,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the bools are independent facts")]
struct Stalls {
    times: Recurrence,
    /// The first partition of the newest stall.
    topic: String,
    number: i32,
    has_rejoined: bool,
    /// Whether `times` begins at a restart of the follower.
    has_restarted: bool,
}

/// A snapshot of the metadata has no history, so the history is no part of an image's value.
impl PartialEq for IsrExits {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl IsrExits {
    /// Takes a change of the ISR of one partition.
    pub(crate) fn change(&mut self, topic: &str, number: i32, before: &[i32], after: &[i32], at: Timestamp) {
        for follower in after.iter().filter(|broker| !before.contains(broker)) {
            if let Some(stalls) = self.stalls.get_mut(follower) {
                stalls.has_rejoined = true;
            }
        }
        for follower in before.iter().filter(|broker| !after.contains(broker)) {
            let stalls = self.stalls.entry(*follower).or_default();
            let is_same_partition = stalls.topic == topic && stalls.number == number;
            let is_later = at.0.saturating_sub(stalls.times.last().0) >= ONE_STALL_MS;
            if stalls.times.count() == 0 || is_same_partition || stalls.has_rejoined && is_later {
                stalls.times.add(at);
                topic.clone_into(&mut stalls.topic);
                stalls.number = number;
            }
            stalls.has_rejoined = false;
        }
    }

    /// Takes a change after which `broker` can join an ISR: it was unfenced, or a partition of it got a leader.
    pub(crate) fn add_chance(&mut self, broker: i32, at: Timestamp) {
        self.chances.insert(broker, at);
    }

    /// Returns the time of the last such change.
    pub(crate) fn last_chance(&self, broker: i32) -> Option<Timestamp> {
        self.chances.get(&broker).copied()
    }

    /// Forgets the stalls of a broker that has restarted.
    pub(crate) fn forget(&mut self, broker: i32) {
        let none = Stalls { has_rejoined: true, has_restarted: true, ..Stalls::default() };
        self.stalls.insert(broker, none);
    }

    /// Checks whether this history includes a restart of `broker`, and so every stall of its current process.
    pub(crate) fn has_restarted(&self, broker: i32) -> bool {
        self.stalls.get(&broker).is_some_and(|stall| stall.has_restarted)
    }

    /// Returns each follower with the times of its stalls.
    pub(crate) fn all(&self) -> impl Iterator<Item = (i32, &Recurrence)> {
        self.stalls.iter().map(|(id, stall)| (*id, &stall.times))
    }

    /// Returns each follower that has rejoined no ISR since its last stall, with the time of that stall.
    pub(crate) fn still_out(&self) -> impl Iterator<Item = (i32, Timestamp)> {
        let out = self.stalls.iter().filter(|(_, stall)| !stall.has_rejoined);
        out.map(|(id, stall)| (*id, stall.times.last()))
    }

    pub(crate) fn times_mut(&mut self) -> impl Iterator<Item = &mut Recurrence> {
        self.stalls.values_mut().map(|stall| &mut stall.times)
    }
}
