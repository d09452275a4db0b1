//! Kafka starts on a compacted copy of a node and on an untouched one. Its clients must get the same from both.
//!
//! One log dir is compacted as a whole, by jobs that are killed until the last one finishes. In the other, each partition
//! gets its own job, which is killed. Half of those partitions are left to Kafka as they are, and krescue runs again on
//! the rest.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use test_support::namespace::mount_tmpfs;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::checkpoint::CLEANER;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::random::Random;

use super::client::{Client, Reading, differences};
use super::rules::{Outcome, outcomes};
use super::seeded::{self, DIRS, Originals, Stop, checkpoints, compacted_dirs, copy_node, partition_dir};
use super::segments::{Log, Logs};
use super::tool::Tool;
use super::{assert_none, isolated};
use crate::recovery_equivalence::number;

/// How often the compaction of a whole log dir is killed.
const KILLS_OF_LOG_DIR: usize = 6;
/// What the first command is asked to free. A log dir has many times as much.
const SMALL_GOAL: u64 = 64 << 10;

#[test]
fn after_a_clean_stop_3_9_1() {
    run("3.9.1", Stop::Clean);
}

#[test]
fn after_a_clean_stop_4_4_0() {
    run("4.4.0", Stop::Clean);
}

#[test]
fn after_a_crash_3_9_1() {
    run("3.9.1", Stop::Crash);
}

#[test]
fn after_a_crash_4_4_0() {
    run("4.4.0", Stop::Crash);
}

fn run(version: &str, stop: Stop) {
    isolated(&format!("oracle-{stop:?}"), version, |kafka, folder, seed| {
        // Each of the four tests has other logs.
        let seed = seed << 2 | u64::from(kafka.is_4()) << 1 | u64::from(stop == Stop::Crash);
        let logs = usize::try_from(number("KRESCUE_LOGS", 100)).unwrap();
        let source = folder.join("source");
        let commits = write_node(kafka, &source, Client::start(kafka, folder, seed, logs), stop);
        let mut client = Client::start(kafka, folder, seed, logs);
        let originals = seeded::originals(&source, &mut client);
        assert_variety(&originals);
        // A later timestamp than that of any marker makes each append roll its segment.
        let timestamp = seeded::now() + 50 * 60_000;
        Oracle { kafka, folder, stop, client, originals, commits, timestamp, random: Random::new(seed) }.judge();
    });
}

/// Writes the node that both sides start from. Returns the offsets that its groups have committed.
fn write_node(kafka: &Arc<Kafka>, node: &Path, mut client: Client, stop: Stop) -> String {
    let mut broker = seeded::start_node(kafka, node, &mut client);
    let topics = client.topics.clone();
    let every = |step: usize, first: usize| topics.iter().skip(first).step_by(step).cloned().collect::<Vec<_>>();
    client.run("create-input");
    if kafka.is_4() {
        client.run("share create");
        client.run("share work");
    }
    client.run("churn leave");
    client.run(&format!("set {}=32768 __consumer_offsets", kafka.segment_key()));
    client.run("write 40 old");

    let cleaned = every(3, 1);
    client.run(&format!("set min.cleanable.dirty.ratio=0 {}", cleaned.join(" ")));
    seeded::wait_for_cleaner(node, &cleaned);
    client.run(&format!("set min.cleanable.dirty.ratio=1 {}", cleaned.join(" ")));
    // The restart gives each log a recovery point.
    broker.stop();
    broker.start();
    client.run("await-leaders");

    // These logs end with an active segment that is larger than all others.
    client.run(&format!("set {}=104857600 {}", kafka.segment_key(), every(5, 2).join(" ")));
    client.run("write 30 old");
    client.run("write 30 new");
    if kafka.is_4() {
        assert_eq!(client.run("share work"), "10");
    }
    client.run("churn stay");
    seeded::stop_node(&mut broker, &mut client, stop);
    if stop == Stop::Crash {
        for topic in every(10, 7) {
            seeded::tear_tail(node, &format!("{topic}-0"));
        }
    }
    client.run("committed")
}

/// Checks that the logs have each feature that the oracle is meant to cover.
fn assert_variety(originals: &Originals) {
    let logs = || originals.values().map(|original| &original.log);
    let batches = || logs().flat_map(|log| &log.batches);
    assert_eq!(batches().map(|batch| &batch.codec).collect::<BTreeSet<_>>().len(), 5);
    for wanted in [Outcome::Aborted, Outcome::Open] {
        assert!(logs().flat_map(|log| outcomes(log, i64::MAX)).any(|(_, outcome)| outcome == wanted), "{wanted:?}");
    }
    assert!(batches().any(|batch| batch.has_delete_horizon));
    assert!(logs().flat_map(Log::records).any(|record| record.value_bytes.is_none()));
    assert!(logs().any(|log| log.segments.len() > 3));
    assert!(logs().any(|log| log.segments.len() == 1 && log.bytes() > 500_000));
    assert!(originals.values().any(|original| original.cleaner_checkpoint > 0));
    assert!(
        originals
            .values()
            .any(|original| original.log.records().any(|record| record.timestamp > original.lag_timestamp))
    );
}

struct Oracle<'a> {
    kafka: &'a Arc<Kafka>,
    folder: &'a Path,
    stop: Stop,
    client: Client,
    originals: Originals,
    commits: String,
    /// The timestamp of the records that both sides get after their start.
    timestamp: i64,
    random: Random,
}

/// What Kafka's clients got from one side.
struct Served {
    /// The files after the startup.
    logs: Logs,
    before_cleaner: Reading,
    /// The partitions and times for which a search has skipped a record that is new enough.
    missed_searches: BTreeSet<(String, i64)>,
    after_cleaner: Reading,
    /// The state of the producers, where they continued, and where the groups resumed.
    facts: Vec<String>,
}

impl<'a> Oracle<'a> {
    fn judge(mut self) {
        let [untouched, compacted] = ["untouched", "compacted"].map(|name| self.folder.join(name));
        let mut reference = self.copy(&untouched);
        let objections = self.tool(&untouched).objections();
        let changes = self.compact_without_kills(&objections);
        let mut broker = self.copy(&compacted);
        let unfinished = self.compact_with_kills(&compacted, &changes);
        let cleaned = checkpoints(&compacted, CLEANER);

        let expected = self.serve(&mut reference);
        assert_none(&self.violations(&expected.logs, true), "on the untouched copy, so the judge is wrong");
        let found = self.serve(&mut broker);
        let mut faults = self.violations(&found.logs, true);
        for (partition, original) in &self.originals {
            let log = &found.logs[partition];
            let mut own = Vec::from_iter(original.wrong_checkpoint(log, cleaned.get(partition).copied().unwrap_or(0)));
            if !unfinished.contains(partition) {
                own.extend(original.too_little_removed(log));
            }
            faults.extend(own.iter().map(|fault| format!("{partition}: {fault}")));
        }
        assert_none(&faults, "in the files after the kills");
        // Kafka's own cleaner can leave an empty batch or an empty segment that ends a search.
        let missed: Vec<_> =
            found.missed_searches.difference(&expected.missed_searches).map(|search| format!("{search:?}")).collect();
        assert_none(&missed, "in the searches by time");
        assert_none(&differences(&expected.before_cleaner, &found.before_cleaner), "before Kafka's cleaner ran");
        assert_none(&differences(&expected.after_cleaner, &found.after_cleaner), "after Kafka's cleaner ran");
        assert_eq!(found.facts.len(), expected.facts.len());
        for (found, expected) in found.facts.iter().zip(&expected.facts) {
            assert_eq!(found, expected);
        }
        let objections = self.tool(&untouched).objections();
        assert_no_new_objections(&self.tool(&compacted), &objections, "after Kafka ran");
    }

    /// Gives each log dir its own volume, because a cleanup frees a whole volume.
    fn copy(&self, node: &Path) -> Broker {
        for dir in DIRS {
            mount_tmpfs(&node.join(dir), "size=1g");
        }
        copy_node(self.kafka, &self.folder.join("source"), node)
    }

    fn tool<'b>(&self, node: &'b Path) -> Tool<'b>
    where
        'a: 'b,
    {
        Tool { node, version: &self.kafka.version, state: node.with_extension("state") }
    }

    fn violations(&self, logs: &Logs, checks_indexes: bool) -> Vec<String> {
        let mut faults = Vec::new();
        for (partition, original) in &self.originals {
            let mut own = original.violations(&logs[partition]);
            if checks_indexes {
                own.extend_from_slice(&logs[partition].index_problems);
            }
            faults.extend(own.iter().take(3).map(|fault| format!("{partition}: {fault}")));
        }
        faults
    }

    /// Compacts a third copy, and judges its files before any startup. Returns the changes of the jobs.
    fn compact_without_kills(&mut self, objections: &BTreeSet<String>) -> Vec<String> {
        let node = self.folder.join("uninterrupted");
        self.copy(&node);
        let tool = self.tool(&node);
        let jobs = DIRS.map(|dir| tool.apply_until(&tool.free("1t", dir), &node, usize::MAX));
        let logs = self.client.dump(&compacted_dirs(&node));
        // After a crash, Kafka's recovery may still have indexes to rebuild.
        let mut faults = self.violations(&logs, self.stop == Stop::Clean);
        let mut overwritten = 0;
        let mut remaining = 0;
        for (partition, original) in &self.originals {
            faults.extend(original.too_little_removed(&logs[partition]).map(|fault| format!("{partition}: {fault}")));
            let measured = original.overwritten(&logs[partition]);
            overwritten += measured.bytes;
            remaining += measured.remaining_bytes;
        }
        assert_none(&faults, "in the files after a compaction without kills");
        let before: u64 = self.originals.values().map(|original| original.log.bytes()).sum();
        let after: u64 = logs.values().map(Log::bytes).sum();
        eprintln!("{} logs shrank from {before} to {after} bytes", logs.len());
        eprintln!("{remaining} of {overwritten} bytes of overwritten keys and values remain");
        assert!(after < before / 2 && remaining < overwritten / 20);
        assert_no_new_objections(&tool, objections, "after a compaction without kills");
        jobs.into_iter().flat_map(|job| job.changes).collect()
    }

    /// Returns the partitions whose killed job was not repeated. `changes` are those of a compaction without kills.
    fn compact_with_kills(&mut self, node: &Path, changes: &[String]) -> BTreeSet<String> {
        let tool = self.tool(node);
        let changes_in = |name: &str| changes.iter().filter(|change| change.contains(&format!("/{name}/"))).count();
        let whole = *self.random.pick(&DIRS);
        self.free_a_little(&tool, whole);
        let mut kills = 0;
        for _ in 0..KILLS_OF_LOG_DIR {
            let change = self.random.between(1, changes_in(whole) / (KILLS_OF_LOG_DIR + 1));
            kills += usize::from(tool.apply_until(&tool.free("1t", whole), node, change).was_killed);
        }
        tool.apply(&tool.free("1t", whole));

        let mut partitions: Vec<_> = self.originals.keys().filter(|partition| changes_in(partition) > 0).collect();
        partitions.retain(|partition| !partition_dir(node, partition).starts_with(node.join(whole)));
        let (repeated, unfinished): (Vec<&String>, Vec<_>) =
            partitions.iter().copied().partition(|_| self.random.one_in(2));
        for partition in repeated.iter().chain(&unfinished).copied() {
            let is_repeated = repeated.contains(&partition);
            // With its own state dir, no later command learns of a killed job and finishes it.
            let state =
                if is_repeated { tool.state.clone() } else { node.with_extension(format!("{partition}.state")) };
            let tool = Tool { state, ..tool.clone() };
            let change = self.random.between(1, changes_in(partition));
            let job = tool.apply_until(&tool.select(partition), node, change);
            if job.was_killed {
                kills += 1;
                eprintln!("killed at change {change}, repeated: {is_repeated}, {}", job.changes[change - 1]);
                if is_repeated {
                    tool.repeat(&tool.select(partition));
                }
            }
        }
        eprintln!("{kills} jobs were killed, and {} partitions were left to Kafka", unfinished.len());
        assert!(kills * 4 >= (KILLS_OF_LOG_DIR + partitions.len()) * 3 && !unfinished.is_empty());
        let summary = tool.preflight();
        assert_ne!(summary["verdict"], "do_not_start", "Kafka can load each of these logs: {summary}");
        unfinished.into_iter().cloned().collect()
    }

    /// Checks that a compaction stops when it has freed enough.
    fn free_a_little(&mut self, tool: &Tool<'_>, dir: &str) {
        let mut dirs = compacted_dirs(tool.node);
        dirs.retain(|path| path.starts_with(tool.node.join(dir)));
        let before = allocated_bytes(&dirs);
        tool.apply(&tool.free(&SMALL_GOAL.to_string(), dir));
        let after = allocated_bytes(&dirs);
        assert!(after + SMALL_GOAL <= before, "the partitions had {before} bytes, and have {after} bytes");
        let logs = self.client.dump(&dirs);
        let changed = logs.iter().filter(|(partition, log)| log.bytes() != self.originals[*partition].log.bytes());
        assert!(changed.count() <= logs.len() / 2, "most partitions were compacted to free {SMALL_GOAL} bytes");
    }

    /// Starts Kafka, uses it, lets its cleaner finish, and stops it.
    fn serve(&mut self, broker: &mut Broker) -> Served {
        broker.start();
        let client = &mut self.client;
        client.run(&format!("connect {}", broker.bootstrap()));
        client.run("await-leaders");
        let logs = client.dump(&compacted_dirs(broker.folder()));
        let before_cleaner = client.read();
        let missed_searches = missed_searches(client, &self.originals, &logs);
        assert_eq!(client.run("offsets"), self.commits, "the groups in {}", broker.folder().display());
        let mut facts = vec![client.run("resume")];
        if self.kafka.is_4() {
            facts.push(client.run("share offset"));
            assert_eq!(client.run("share work"), "20");
        }
        for command in ["producers", &format!("continue-producers {}", self.timestamp)] {
            let answer = client.run(command);
            assert!(answer.split(';').count() >= client.topics.len());
            facts.extend(answer.split(';').map(str::to_owned));
        }
        assert_ne!(client.run("end-transactions"), "0");

        for setting in ["min.compaction.lag.ms=0", "segment.ms=1", "min.cleanable.dirty.ratio=0"] {
            client.run_on_all(&format!("set {setting}"));
        }
        // The first pass gives each tombstone its delete horizon, and the second one removes those that have expired.
        for pass in 1..=2 {
            client.run_on_all(&format!("append {} {} 1 roll", broker.bootstrap(), self.timestamp + 10 * pass));
            seeded::wait_for_cleaner(broker.folder(), &client.topics);
        }
        let mut after_cleaner = client.read();
        for (partition, consumed) in &mut after_cleaner {
            let end_offset = self.originals[partition].log.end_offset();
            assert!(seeded::active_base_offset(broker.folder(), partition) > end_offset, "{partition} did not roll");
            // With LogAppendTime, each side stamps the new records with its own time.
            for record in consumed.records.iter_mut().filter(|record| record.offset >= end_offset) {
                record.timestamp = 0;
            }
        }
        broker.stop();
        Served { logs, before_cleaner, missed_searches, after_cleaner, facts }
    }
}

/// Searches for the time 0, and for the largest timestamp that each segment had before the compaction.
fn missed_searches(client: &mut Client, originals: &Originals, logs: &Logs) -> BTreeSet<(String, i64)> {
    let mut times = BTreeSet::from([0]);
    for log in originals.values().map(|original| &original.log) {
        let records: Vec<_> = log.records().collect();
        let segment_of = |offset: i64| log.segments.partition_point(|base| *base <= offset);
        let segments = records.chunk_by(|a, b| segment_of(a.offset) == segment_of(b.offset));
        times.extend(segments.filter_map(|records| records.iter().map(|record| record.timestamp).max()));
    }
    let times = Vec::from_iter(times);
    let mut missed = BTreeSet::new();
    for (partition, offsets) in client.search(&times) {
        for (time, found) in times.iter().zip(offsets) {
            // A transaction marker before that record can be found too.
            let first = logs[&partition].records().find(|record| record.timestamp >= *time);
            if first.is_some_and(|first| found.is_none_or(|found| found > first.offset)) {
                missed.insert((partition.clone(), *time));
            }
        }
    }
    eprintln!("{} of {} searches by time have missed a record", missed.len(), times.len() * client.topics.len());
    missed
}

#[track_caller]
fn assert_no_new_objections(tool: &Tool<'_>, known: &BTreeSet<String>, when: &str) {
    let new: Vec<_> = tool.objections().difference(known).cloned().collect();
    assert_none(&new, &format!("that krescue sees {when}, but not in the untouched copy"));
}

fn allocated_bytes(dirs: &[PathBuf]) -> u64 {
    let files = dirs.iter().flat_map(|dir| fs::read_dir(dir).unwrap());
    files.map(|file| 512 * file.unwrap().metadata().unwrap().blocks()).sum()
}
