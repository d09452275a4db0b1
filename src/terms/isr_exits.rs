//! Counts how often each follower has dropped out of an ISR. A *stall* is one incident in which a follower falls
//! behind. It counts once, however many partitions it affects.

use std::collections::BTreeMap;

use super::{Recurrence, Timestamp};

/// One stall removes a follower from many ISRs within this many ms, and it may rejoin the first of them meanwhile.
const ONE_STALL_MS: i64 = 2000;

/// The ISR history of each follower, by broker id.
#[derive(Debug, Clone, Default)]
pub(crate) struct IsrExits {
    stalls: BTreeMap<i32, StallHistory>,
    last_chances_to_join: BTreeMap<i32, Timestamp>,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the bools are independent facts")]
struct StallHistory {
    times: Recurrence,
    /// The first partition of the newest stall.
    topic: String,
    partition: i32,
    /// Whether the follower has joined an ISR since it last left one.
    has_rejoined: bool,
    /// Whether `times` begins at a restart of the follower.
    has_restarted: bool,
}

/// All histories are equal, so that a metadata image equals the one from its snapshot, which has no history.
impl PartialEq for IsrExits {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl IsrExits {
    /// Records that the ISR of one partition changed, and counts a stall for each follower that newly fell behind.
    pub(crate) fn change(&mut self, topic: &str, partition: i32, old_isr: &[i32], new_isr: &[i32], at: Timestamp) {
        for follower in new_isr.iter().filter(|broker| !old_isr.contains(broker)) {
            if let Some(stalls) = self.stalls.get_mut(follower) {
                stalls.has_rejoined = true;
            }
        }
        for follower in old_isr.iter().filter(|broker| !new_isr.contains(broker)) {
            let stalls = self.stalls.entry(*follower).or_default();
            let is_same_partition = stalls.topic == topic && stalls.partition == partition;
            let is_later = at.0.saturating_sub(stalls.times.last().0) >= ONE_STALL_MS;
            // One stall cannot remove a follower from the same ISR twice.
            let is_new_stall = stalls.times.count() == 0 || is_same_partition || (stalls.has_rejoined && is_later);
            if is_new_stall {
                stalls.times.add(at);
                topic.clone_into(&mut stalls.topic);
                stalls.partition = partition;
            }
            stalls.has_rejoined = false;
        }
    }

    /// Records a change after which `broker` can join an ISR: it was unfenced, or a partition of it got a leader.
    pub(crate) fn add_chance(&mut self, broker: i32, at: Timestamp) {
        self.last_chances_to_join.insert(broker, at);
    }

    pub(crate) fn last_chance(&self, broker: i32) -> Option<Timestamp> {
        self.last_chances_to_join.get(&broker).copied()
    }

    /// Forgets the stalls of a broker that has restarted.
    pub(crate) fn forget(&mut self, broker: i32) {
        let fresh = StallHistory { has_rejoined: true, has_restarted: true, ..StallHistory::default() };
        self.stalls.insert(broker, fresh);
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
