//! An operator who only runs `next_command` ends with a broker that may start, and was told of every lost record.
//!
//! `KRESCUE_SEED` is the first seed and `KRESCUE_ROUNDS` the number of seeds.

use std::fs::File;
use std::ops::Range;

use serde_json::Value;
use test_support::namespace::inside;
use test_support::random::Random;
use test_support::sweep;

use super::broker::{Broker, losses, next_command};
use super::damage::{Damages, damage};
use super::judge::{Batches, batches, check_count, missing, names, ranges_text};
use super::logs::{Batch, Log, Logs, read_logs};

const MAX_STEPS: usize = 6;

#[test]
fn next_commands_lead_from_any_damage_to_a_start() {
    check_seeds(sweep::seeds(0..12, 6), |mut random| {
        let broker = Broker::sole();
        let count = 1 + random.below(4);
        Case::new(broker, |broker| damage(broker, random, count))
    });
}

#[test]
fn next_commands_lead_from_a_full_disk_to_a_start() {
    if !inside() {
        return;
    }
    check_seeds(sweep::seeds(0..4, 4), |mut random| {
        let count = random.below(4);
        let free = random.below(3) as u64 * 8192;
        Case::new(Broker::sole_on_a_volume(), |broker| {
            let mut done = keeping_times(broker, || damage(broker, random, count));
            broker.fill_volume(free);
            done.described.push(format!("leave {free} bytes in data1"));
            done
        })
    });
}

/// Keeps the times of the segments, as a crash does. A later time would mean that the other partitions had gone idle.
fn keeping_times(broker: &Broker, damage: impl FnOnce() -> Damages) -> Damages {
    let segments = read_logs(broker).into_values().flat_map(|log| log.segments);
    let times: Vec<_> =
        segments.map(|segment| (segment.path.metadata().unwrap().modified().unwrap(), segment.path)).collect();
    let done = damage();
    for (time, path) in times.into_iter().filter(|timed_file| timed_file.1.exists()) {
        File::open(path).unwrap().set_modified(time).unwrap();
    }
    done
}

fn check_seeds(seeds: Range<u64>, make: impl Fn(Random) -> Case) {
    let failures = seeds.filter_map(|seed| {
        let mut case = make(Random::new(seed));
        let difference = case.check().err()?;
        let damages = case.damages.described.join("; ");
        let steps = case.steps.join("; ");
        Some(format!("seed {seed}\n  damage: {damages}\n  steps: {steps}\n  {difference}"))
    });
    let failures: Vec<String> = failures.collect();
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

struct Case {
    broker: Broker,
    damages: Damages,
    /// The batches before the damage.
    written: Batches,
    /// The partitions after the damage.
    damaged: Logs,
    /// The partitions before the damage.
    before: Logs,
    steps: Vec<String>,
    /// The entries of the applied plans for what they delete, and for what was lost before them.
    told: Vec<Value>,
}

impl Case {
    fn new(broker: Broker, damage: impl FnOnce(&Broker) -> Damages) -> Self {
        let before = read_logs(&broker);
        let damages = damage(&broker);
        Self {
            written: batches(&before, Log::on_disk),
            damaged: read_logs(&broker),
            before,
            broker,
            damages,
            steps: Vec::new(),
            told: Vec::new(),
        }
    }

    fn check(&mut self) -> Result<(), String> {
        if self.damages.is_hidden {
            self.broker.run("verify --json").summary();
        }
        let mut logs = self.damaged.clone();
        loop {
            let verdict = self.broker.verdict();
            self.check_counts(&verdict, &logs)?;
            let Some(command) = next_command(&verdict) else {
                return self.check_end(&verdict, &logs);
            };
            let step = self.broker.step(&verdict).unwrap();
            let repeats = self.steps.contains(&step);
            self.steps.push(step);
            if repeats || self.steps.len() > MAX_STEPS {
                return Err(format!("no progress: {}", verdict["verdict_text"]));
            }
            logs = self.apply(&command, &logs)?;
        }
    }

    /// Shows and applies a step, and returns the partitions after it.
    fn apply(&mut self, command: &[String], before: &Logs) -> Result<Logs, String> {
        let shown = self.broker.run_exactly(command, "--json").summary();
        let ran = self.broker.run_exactly(command, "--json --apply --yes-to-all");
        if !matches!(ran.exit, 0 | 3) || ran.summary()["job"].is_null() {
            return Err(format!("exit code {}, or no job: {}", ran.exit, ran.err));
        }
        let after = read_logs(&self.broker);
        let own = |loss: &&Value| loss["cause"] == "plan";
        let mut deleted = missing(&batches(before, Log::on_disk), &batches(&after, Log::on_disk));
        deleted.retain(|batch| self.written[&batch.0].contains(&batch.1) && self.is_served(batch));
        deleted.retain(|batch| !losses(&shown).iter().filter(own).any(|entry| names(entry, batch)));
        if !deleted.is_empty() {
            let account = &shown["loss_account"];
            return Err(format!("deleted {} after showing {account}", ranges_text(&deleted)));
        }
        self.check_counts(&shown, &after)?;
        let told = losses(&shown).iter();
        let told = told.filter(|loss| own(loss) || loss["cause"] == "already_lost");
        self.told.extend(told.cloned());
        Ok(after)
    }

    /// Checks every count of an account against what is left once Kafka has started on `logs`.
    fn check_counts(&self, summary: &Value, logs: &Logs) -> Result<(), String> {
        let left = batches(logs, Log::after_startup);
        // The judge does not know where Kafka takes a log with a wrong base offset to end.
        let is_known = |loss: &&Value| {
            loss["cause"] != "startup_recovery"
                || !self.damages.misnumbered.contains(loss["partition"].as_str().unwrap())
        };
        let mut entries = losses(summary).iter().filter(is_known);
        entries.try_for_each(|loss| check_count(loss, (&self.written, &left)))
    }

    fn check_end(&self, verdict: &Value, logs: &Logs) -> Result<(), String> {
        let is_done = verdict["next_text"] == "Start the broker." || self.has_lost_marker(verdict);
        if verdict["verdict"] == "do_not_start" || !is_done {
            if self.needs_the_operator(verdict) {
                return Ok(());
            }
            let text = &verdict["verdict_text"];
            let next = &verdict["next_text"];
            return Err(format!("ends with {text}, and next {next}"));
        }
        let told: Vec<&Value> = self.told.iter().chain(losses(verdict)).collect();
        let mut untold = missing(&self.written, &batches(logs, Log::after_startup));
        untold.retain(|batch| self.is_served(batch) && !self.left_no_trace(batch));
        untold.retain(|batch| !told.iter().any(|entry| names(entry, batch)));
        if untold.is_empty() {
            return Ok(());
        }
        Err(format!("{} is missing, but was not in {}", ranges_text(&untold), serde_json::json!(told)))
    }

    /// Checks whether a salvage is refused after the damage destroyed a marker. Only the operator knows its outcome.
    fn has_lost_marker(&self, verdict: &Value) -> bool {
        let destroyed = missing(&self.written, &batches(&self.damaged, Log::on_disk));
        verdict["next_code"] == "decision_refused" && destroyed.iter().any(|(_, batch)| batch.is_marker())
    }

    /// Checks whether the damage explains a step outside krescue.
    fn needs_the_operator(&self, verdict: &Value) -> bool {
        // The topic id is in two places, and both are damaged.
        let lacks_topic_id = self.damages.hit_metadata_log && self.damages.hit_topic_id;
        let text = verdict["next_text"].as_str().unwrap_or_default();
        lacks_topic_id && text.contains("partition.metadata")
    }

    /// Checks that `DeleteRecords` had not deleted a batch before the damage.
    fn is_served(&self, (name, batch): &(String, Batch)) -> bool {
        batch.last >= self.before[name].start
    }

    /// Checks whether the damaged files look as if Kafka had never written a batch, or had deleted it itself.
    fn left_no_trace(&self, (name, batch): &(String, Batch)) -> bool {
        let log = &self.damaged[name];
        let home = self.before[name].segments.iter().rfind(|segment| segment.base <= batch.first).unwrap();
        let (_, bytes) = home.batches.iter().find(|(candidate, _)| candidate == batch).unwrap();
        let now = log.segments.iter().find(|segment| segment.base == home.base);
        if now.is_some_and(|segment| segment.used_len() > bytes.start) {
            return false;
        }
        let is_before_all = log.segments.first().is_some_and(|segment| segment.base > batch.first);
        let is_after_all = log.segments.last().is_none_or(|segment| segment.base <= batch.first);
        let has_bytes = now.is_some_and(|segment| segment.len > bytes.start) && !name.starts_with("preallocated");
        let is_checkpointed = batch.first < log.high_watermark;
        match () {
            // Retention deletes the oldest segments.
            () if is_before_all => true,
            () if is_after_all => !has_bytes && !is_checkpointed,
            // The cleaner deletes and empties segments too.
            () => !has_bytes && name.starts_with("compacted"),
        }
    }
}
