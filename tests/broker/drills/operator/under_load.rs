//! What the operator does about restart loops, Kafka's own delays, and producers that go on.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;

use super::{DeadEnd, Operator, Shift};
use crate::drills::judge::{Check, FLOOD, Unavoidable};
use crate::drills::moments::space::ALERT_PERCENT;
use crate::drills::moments::truth::Truth;
use crate::drills::node::POLL_INTERVAL;

impl Shift<'_> {
    /// Watches each broker in a restart loop until krescue says to stop it, or its supervisor gives up.
    pub(super) fn end_restart_loops(&mut self) -> Result<(), DeadEnd> {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        loop {
            let mut looping = self.scene.cluster.ids(true);
            looping.retain(|id| self.scene.cluster.node(*id).has_failed());
            if looping.is_empty() {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(format!("the restart loop of {looping:?} does not end"));
            }
            for id in looping {
                if self.follows_advice() && self.inspect(id, "status")?["next_code"] == "stop_broker" {
                    self.count_step(id, "stop the restart loop".to_owned())?;
                    self.scene.cluster.node(id).stop(Signal::SIGKILL);
                    if self.scene.cluster.observer.as_ref().is_some_and(|observer| observer.node == id) {
                        self.scene.hold(Truth::FULL_DISK_STOPPED);
                    }
                } else {
                    self.scene.cluster.node(id).thaw();
                }
            }
            std::thread::sleep(10 * POLL_INTERVAL);
        }
    }

    /// Repeats `command` while its step is to wait for Kafka.
    pub(super) fn inspect_after_waiting(&mut self, id: u32, command: &str) -> Result<Value, DeadEnd> {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        loop {
            let summary = self.inspect(id, command)?;
            if summary["next_code"] != "freeing_space" {
                return Ok(summary);
            }
            if Instant::now() > deadline {
                return Err(format!("the wait does not end: {}", summary["next_text"]));
            }
            std::thread::sleep(10 * POLL_INTERVAL);
        }
    }

    /// Checks that work which came to a good `end` lasts, and ends the load. Returns how things stand then.
    pub(in crate::drills) fn outlast_load(&mut self, mut end: Result<(), DeadEnd>) -> Result<(), DeadEnd> {
        if end.is_ok() {
            self.declare_cure();
        }
        // A route only has to make the volumes last. The other operators also take the steps that follow it.
        let (minutes, percent) = if self.operator == Operator::Route { (10, 100) } else { (1, ALERT_PERCENT) };
        let time = self.scene.goals.load_time.unwrap_or(Duration::from_mins(minutes));
        if end.is_ok()
            && self.scene.is_under_load()
            && let Err(text) = self.scene.watch_load(time, percent)
        {
            self.failures.add(Check::Lasts, text);
            end = Err("the fault has come back".to_owned());
        }
        self.check_goals();
        let is_flooded = self.scene.has_flood() && self.scene.unavoidable == Unavoidable::OldestOfFlood;
        if end.is_ok() && is_flooded && self.limits.is_empty() {
            self.failures.add(Check::Lasts, format!("no step limited {FLOOD}, so it will fill the volume again"));
        }
        if end.is_ok() {
            self.scene.watch_cure();
        }
        self.finish_observing();
        self.scene.end_load(&mut self.failures);
        self.end_expiry();
        if end.is_ok() {
            self.check_confirmed_loss();
        }
        for (index, since) in &self.limits {
            let records = self.scene.records_pushed_out(since.elapsed());
            self.accounts[*index].roll_on(FLOOD, records.cast_signed());
        }
        end
    }
}
