//! Mixes faults that leave files which Kafka loads without an error.

use std::fs;

use nix::sys::signal::Signal;

use super::{Damage, Scene};
use crate::drills::moments::truth::Cause;

/// How many kinds of fault one run has.
const KINDS: usize = 3;

impl Scene {
    pub(in crate::drills) fn damage_only_broker_at_random(&mut self) {
        self.cluster.start();
        self.write("orders audit payments");
        // A commit without a leader epoch does not let the consumer notice a cut.
        self.cluster.client().run("commit legacy 100 without-epoch orders audit");
        self.cluster.client().run("stop");
        let signal = *self.random.pick(&[Signal::SIGKILL, Signal::SIGKILL, Signal::SIGTERM]);
        self.cluster.node(1).stop(signal);
        let mut faults: Vec<fn(&mut Self)> = vec![
            |scene| scene.remove_dirs(1, "orders audit"),
            |scene| scene.empty_inner_segments(1, "orders audit"),
            Self::remove_transaction_index,
            Self::lose_transaction_state,
            |scene| scene.lose_end_of("__cluster_metadata-0"),
            |scene| scene.lose_end_of("orders-0"),
        ];
        if signal == Signal::SIGKILL {
            faults.push(|scene| scene.damage(Damage::FlippedBit, 1, "audit payments"));
        }
        self.damaged.insert((1, "orders-0".to_owned()));
        self.apply_some(faults);
    }

    pub(in crate::drills) fn damage_a_replica_at_random(&mut self) {
        self.cluster.start();
        self.write("orders audit payments");
        let killed: &[u32] = if self.random.one_in(2) { &[1, 2, 3, 4] } else { &[2] };
        self.kill(killed);
        self.rebalances_leaders = true;
        self.apply_some(vec![
            |scene| scene.remove_dirs(1, "orders"),
            |scene| scene.empty_inner_segments(1, "orders"),
            |scene| scene.damage(Damage::LostTail, 1, "orders"),
            Self::remove_transaction_index,
        ]);
    }

    fn apply_some(&mut self, mut faults: Vec<fn(&mut Self)>) {
        for _ in 0..KINDS {
            let fault = faults.remove(self.random.below(faults.len()));
            fault(self);
        }
    }

    fn lose_transaction_state(&mut self) {
        self.lose_end_of("__transaction_state-0");
        self.on_advice(&["producer_epoch_lost"], |scene| {
            let (_, rest) = scene.advice.split_once("Raise the epoch by ").unwrap();
            let times = rest.split_once('.').unwrap().0.to_owned();
            scene.cluster.client().run(&format!("fence {times}"));
        });
    }

    /// Removes the transaction index of one segment of `payments`.
    fn remove_transaction_index(&mut self) {
        let partition = self.choose_partitions(1, "payments", |_| true).remove(0);
        let dir = self.cluster.node(self.victim).partition_dir(&partition).unwrap();
        let mut indexes = crate::drills::intact::entries(&dir);
        indexes.retain(|file| file.extension().is_some_and(|ending| ending == "txnindex"));
        indexes.sort();
        let index = self.random.pick(&indexes).clone();
        fs::remove_file(&index).unwrap();
        self.record(
            self.victim,
            Cause::Damage,
            &format!("{partition}/{}: deleted", index.file_name().unwrap().display()),
        );
    }
}
