//! Tells the observer how the operator's steps change the truth.

use super::Shift;
use crate::drills::account::Copies;
use crate::drills::judge::Check;
use crate::drills::moments::Observer;
use crate::drills::moments::truth::Truth;

impl Shift<'_> {
    fn truth(&self) -> Option<Truth> {
        self.scene.cluster.observer.as_ref().map(Observer::truth)
    }

    pub(super) fn declare_plan(&mut self) {
        self.scene.cluster.declare(Truth::CHANGING);
        self.scene.cluster.observer.iter_mut().for_each(Observer::share_state);
    }

    /// A startup is the cure only if no other node is down.
    pub(super) fn declare_start(&mut self, id: u32) {
        let cluster = &mut self.scene.cluster;
        let is_last = cluster.nodes.iter().all(|node| node.id == id || node.is_running());
        let is_watched = cluster.observer.as_ref().is_some_and(|observer| observer.node == id);
        cluster.declare(match (is_last, is_watched) {
            (true, true) => Truth::STARTING,
            (true, false) => Truth::PEER_IN_TRANSIT,
            (false, _) => Truth::CHANGING,
        });
    }

    pub(super) fn declare_up(&mut self) {
        if self.truth() == Some(Truth::STARTING) {
            self.scene.cluster.declare(Truth::CATCHING_UP);
        }
    }

    /// Ends a catch-up. After a loss or a flood, the cluster needs more steps even if its replicas are in sync.
    pub(super) fn declare_health(&mut self, is_in_sync: bool) {
        if matches!(self.truth(), Some(Truth::CATCHING_UP | Truth::PEER_IN_TRANSIT)) {
            let is_cured = is_in_sync && !self.has_loss() && !self.scene.has_flood();
            self.scene.cluster.declare(if is_cured { Truth::HEALTHY } else { Truth::CHANGING });
        }
    }

    pub(super) fn declare_cure(&mut self) {
        let mut words = self.steps.iter().flat_map(|step| step.1.split(' '));
        let truth = if self.scene.cluster.nodes.iter().any(|node| node.is_gone) {
            Truth::PEER_DOWN
        } else if words.any(|word| matches!(word, "quota" | "retention")) {
            Truth::HEALTHY_WITH_SETTING
        } else if self.has_loss() {
            Truth::HEALTHY_AFTER_LOSS
        } else {
            Truth::HEALTHY
        };
        self.scene.cluster.declare(truth);
    }

    pub(super) fn finish_observing(&mut self) {
        let Some(mut observer) = self.scene.cluster.observer.take() else { return };
        let tally = self.moments.insert(observer.finish());
        if let wrong @ 1.. = tally.banners.wrong + tally.commands.wrong {
            let text = format!("{wrong} moments are wrong. They are in {}", observer.timeline().display());
            self.failures.add(Check::EveryMomentIsTrue, text);
        }
    }

    /// Checks whether the operator has accepted a loss. The judge of the outcome compares that with the ledger.
    fn has_loss(&self) -> bool {
        self.accounts.iter().flat_map(|account| &account.entries).any(|entry| entry.other_copies != Copies::Proved)
    }
}
