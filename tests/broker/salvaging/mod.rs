//! Damages every partition of a real broker, salvages them, and lets Kafka's own clients and a new follower judge.

mod damage;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::checkpoint::{self, CLEANER, HIGH_WATERMARK};
use test_support::real_kafka::kafka::{JvmExtras, Kafka};
use test_support::real_kafka::krescue::{Answer, Target};
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::process::Process;
use test_support::real_kafka::random::Random;
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::tree;
use test_support::terminal::{Terminal, confirm};

use self::damage::{KINDS, Kind, Segments, damage, has_committed, missing_records, segments};
use crate::recovery_equivalence::each_seed;
use crate::reference_loader::work_folder;

const SETTINGS: [&str; 10] = [
    // Retention deletes a first segment that has lost all its records. Each replica does so at another time.
    "log.retention.ms=-1",
    "offsets.topic.num.partitions=10",
    "transaction.state.log.num.partitions=1",
    "log.index.size.max.bytes=8192",
    "log.cleaner.backoff.ms=200",
    "replica.high.watermark.checkpoint.interval.ms=500",
    "auto.leader.rebalance.enable=false",
    // The recovery points stay at the clean restart, so that there is damage on both sides of them.
    "log.flush.offset.checkpoint.interval.ms=86400000",
    "broker.session.timeout.ms=6000",
    "broker.heartbeat.interval.ms=500",
];
/// Keeps the cleaner from changing what consumers get.
const NO_COMPACTION: &str = "log.cleaner.min.compaction.lag.ms=86400000";

/// The records by isolation level and partition, each with its offset.
type Records = BTreeMap<(String, String), Vec<(i64, String)>>;

/// The Java clients, which live through all restarts.
struct Clients {
    process: Process,
    folder: PathBuf,
    commands: u32,
}

impl Clients {
    fn start(kafka: &Kafka, broker: &Broker, folder: &Path) -> Self {
        let extras = JvmExtras {
            jars: vec![kafka.jar_from("Salvaging", include_str!("../../support/java/Salvaging.java"))],
            ..JvmExtras::default()
        };
        let mut command = kafka.attached_with("512m", "Salvaging", &extras);
        command.arg(broker.bootstrap()).arg(folder).arg(kafka.segment_key());
        let process = Process::spawn(&mut command, &folder.join("clients.log"));
        Self { process, folder: folder.to_owned(), commands: 0 }
    }

    fn run(&mut self, command: &str) {
        self.commands += 1;
        let temp = self.folder.join("command");
        fs::write(&temp, command).unwrap();
        fs::rename(temp, self.folder.join(format!("command-{}", self.commands))).unwrap();
        self.process.wait_for(&format!("DONE {}.", self.commands), STARTUP_TIMEOUT);
    }

    fn read(&mut self, name: &str) -> Records {
        self.run(&format!("read {name}"));
        let mut records = Records::new();
        for line in fs::read_to_string(self.folder.join(name)).unwrap().lines() {
            let words: Vec<_> = line.split(' ').collect();
            let key = (words[0].to_owned(), words[1].to_owned());
            records.entry(key).or_default().push((words[2].parse().unwrap(), words[3].to_owned()));
        }
        records
    }
}

/// Returns the partition dirs that the clients write to, by name.
fn partitions(node: &Path) -> BTreeMap<String, PathBuf> {
    let entries = ["data1", "data2"].map(|dir| fs::read_dir(node.join(dir)).unwrap());
    let dirs = entries.into_iter().flatten().map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    let named = dirs.map(|dir| (dir.file_name().unwrap().to_str().unwrap().to_owned(), dir));
    named.filter(|(name, _)| !name.starts_with("__cluster") && !name.starts_with("__transaction")).collect()
}

fn is_compacted(partition: &str) -> bool {
    partition.starts_with("compacted") || partition.starts_with("__consumer_offsets")
}

fn checkpointed(node: &Path, file: &str) -> BTreeMap<String, i64> {
    let entries = ["data1", "data2"].map(|dir| checkpoint::read(&node.join(dir).join(file)));
    let entries = entries.into_iter().flatten();
    entries.map(|((topic, partition), offset)| (format!("{topic}-{partition}"), offset)).collect()
}

fn log_end(log: &Segments) -> i64 {
    let last = log.values().rev().find_map(|bytes| batches(bytes).pop());
    last.map_or(0, |batch| batch.last_offset + 1)
}

fn wait_until(what: &str, is_true: impl Fn() -> bool) {
    let end = Instant::now() + STARTUP_TIMEOUT;
    while !is_true() {
        assert!(Instant::now() < end, "timed out: {what}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

fn wait_for_high_watermarks(node: &Path) {
    wait_until("the high watermarks are checkpointed", || {
        let known = checkpointed(node, HIGH_WATERMARK);
        partitions(node).iter().all(|(name, dir)| known.get(name) == Some(&log_end(&segments(dir))))
    });
}

fn write_segments(dir: &Path, log: &Segments) {
    for (name, bytes) in log {
        fs::write(dir.join(name), bytes).unwrap();
    }
}

const AMBIGUOUS: &str = "partitions with ambiguous batches";

/// One damaged partition.
struct Case {
    name: String,
    dir: PathBuf,
    kind: Kind,
    original: Segments,
    /// The first and the last offset of each run that salvage reports as lost.
    lost: Vec<[i64; 2]>,
}

impl Case {
    /// Salvages the partition. A transaction that no file settles gets the outcome that it really had. Without a
    /// donor, ambiguous batches are given up.
    fn salvage(&mut self, target: Target<'_>, options: &[&str], counts: &mut BTreeMap<String, usize>) -> Answer {
        let mut decisions = Vec::new();
        loop {
            let words = ["salvage", &self.name, "--json", "--apply", "--yes-to-all"];
            let words = words.into_iter().chain(options.iter().copied());
            let answer = target.run(&words.chain(decisions.iter().map(String::as_str)).collect::<Vec<_>>());
            let drop = "--drop-ambiguous".to_owned();
            if options.is_empty() && answer.exit == 4 && answer.text.contains(&drop) && !decisions.contains(&drop) {
                *counts.entry(AMBIGUOUS.to_owned()).or_default() += 1;
                decisions.push(drop);
                continue;
            }
            let mut refusals = answer.lines.iter().filter(|line| line["code"] == "decision_refused");
            let Some(first) = refusals.find_map(|refusal| refusal["offset"].as_i64()) else {
                for range in answer.lines.iter().filter(|line| line["kind"] == "range") {
                    self.lost.extend(serde_json::from_value::<Vec<[i64; 2]>>(range["lost_offsets"].clone()).unwrap());
                    *counts.entry(format!("ranges: {}", range["repair"])).or_default() += 1;
                    for marker in range["markers"].as_array().unwrap() {
                        let key = format!("markers: {}, decided {}", marker["outcome"], marker["is_decided"]);
                        *counts.entry(key).or_default() += 1;
                    }
                }
                return answer;
            };
            let outcome = if has_committed(&self.original, first) { "commit" } else { "abort" };
            let decision = format!("--transaction={first}={outcome}");
            assert!(!decisions.contains(&decision), "{}: {}", self.name, answer.tail());
            decisions.push(decision);
        }
    }

    fn is_lost(&self, offset: i64) -> bool {
        self.lost.iter().any(|[first, last]| (*first..=*last).contains(&offset))
    }
}

struct Trial {
    kafka: Arc<Kafka>,
    folder: PathBuf,
    node: PathBuf,
    cases: Vec<Case>,
    counts: BTreeMap<String, usize>,
    wrong: Vec<String>,
}

impl Trial {
    fn damage_all(&mut self, random: &mut Random) {
        for (number, (name, dir)) in partitions(&self.node).into_iter().enumerate() {
            let is_marker = name.starts_with("transactional") && number % 3 == 0;
            let kind = if is_marker { Kind::Marker } else { *random.pick(&KINDS) };
            let original = segments(&dir);
            let mut log = original.clone();
            while log == original {
                damage(&mut log, kind, name.starts_with("compacted"), random);
            }
            write_segments(&dir, &log);
            self.cases.push(Case { name, dir, kind, original, lost: Vec::new() });
        }
        assert!(self.cases.len() >= 200);
    }

    /// Counts what Kafka's own startup loses from a copy of the damaged node.
    fn count_kafkas_loss(&mut self) {
        let copy = self.folder.join("by-kafka");
        tree::copy(&self.node, &copy);
        let topics = self.folder.join("topics");
        fs::write(&topics, "").unwrap();
        let node = Node {
            properties: &copy.join("server.properties"),
            topics: &topics,
            now: now_ms(),
            log_dirs: vec![copy.join("data1"), copy.join("data2")],
        };
        let refused = load(&self.kafka, &node).into_values().filter(|result| *result != Loaded::Yes).count();
        let dirs = partitions(&copy);
        let mut lost = 0;
        let mut still_corrupt = 0;
        for case in &self.cases {
            let log = segments(&dirs[&case.name]);
            lost += missing_records(&case.original, &log);
            let is_prefix = |(name, bytes): (&String, &Vec<u8>)| {
                case.original.get(name).is_none_or(|original| original.starts_with(bytes))
            };
            still_corrupt += usize::from(!log.iter().all(is_prefix));
        }
        self.counts.extend([
            ("Kafka: records deleted or corrupt".to_owned(), lost),
            ("Kafka: partitions that stay corrupt".to_owned(), still_corrupt),
            ("Kafka: partitions that do not load".to_owned(), refused),
        ]);
    }

    /// Salvages each partition without a donor. A fifth of them are first salvaged from `copy`, and that is undone.
    fn salvage_all(&mut self, copy: &Path) {
        let target = Target { folder: &self.node, version: &self.kafka.version, now: now_ms() };
        let donors = partitions(copy);
        for (number, case) in self.cases.iter_mut().enumerate() {
            let what = format!("{}, {:?}", case.name, case.kind);
            // In a compacted log, only the length of a range shows that a donor has the same batches.
            let has_length = case.kind != Kind::Truncated || !is_compacted(&case.name);
            if number % 5 == 0 && has_length {
                let damaged = segments(&case.dir);
                let answer = case.salvage(target, &["--from", donors[&case.name].to_str().unwrap()], &mut self.counts);
                // A log of one segment that is all zeros has no batch that identifies the donor.
                let is_unprovable = damaged.values().all(|bytes| batches(bytes).is_empty());
                if answer.exit == 0 && segments(&case.dir) == case.original {
                    let plan = answer.lines.last().unwrap()["plan"].as_str().unwrap();
                    let undone = target.run(&["undo", plan, "--apply", "--yes-to-all"]);
                    assert!(undone.exit == 0 && segments(&case.dir) == damaged, "{what}: {}", undone.tail());
                } else if !(is_unprovable && answer.exit == 4) {
                    self.wrong.push(format!("{what}: not identical to its donor\n{}", answer.tail()));
                }
            }
            let answer = case.salvage(target, &[], &mut self.counts);
            if answer.exit != if case.lost.is_empty() { 0 } else { 3 } {
                self.wrong.push(format!("{what}: exit {}\n{}", answer.exit, answer.tail()));
            }
            let log = segments(&case.dir);
            if matches!(case.kind, Kind::Bit | Kind::HeaderBit) && log != case.original {
                self.wrong.push(format!("{what}: the bit is not corrected\n{}", answer.tail()));
            }
            for (key, count) in [
                ("salvage: records lost", missing_records(&case.original, &log)),
                ("records", missing_records(&case.original, &Segments::new())),
                ("partitions", 1),
            ] {
                *self.counts.entry(key.to_owned()).or_default() += count;
            }
        }
    }

    /// Checks that consumers get the original records, minus the reported offsets.
    fn compare(&mut self, when: &str, original: &Records, now: &Records) {
        for case in &self.cases {
            for level in ["read_uncommitted", "read_committed"] {
                let key = (level.to_owned(), case.name.clone());
                let expected = original[&key].iter().filter(|(offset, _)| !case.is_lost(*offset));
                let end = log_end(&case.original);
                let found = now.get(&key).into_iter().flatten().filter(|(offset, _)| *offset < end);
                let expected: Vec<_> = expected.collect();
                let found: Vec<_> = found.collect();
                if expected != found {
                    let offsets = |a: &[&(i64, String)], b: &[&(i64, String)]| -> Vec<i64> {
                        a.iter().filter(|record| !b.contains(record)).map(|record| record.0).collect()
                    };
                    self.wrong.push(format!(
                        "{when}, {level}, {}, {:?}, lost {:?}: missing {:?}, extra {:?}",
                        case.name,
                        case.kind,
                        case.lost,
                        offsets(&expected, &found),
                        offsets(&found, &expected)
                    ));
                }
            }
        }
    }

    /// Zeroes bytes in some partitions of the killed node, and copies them from the `live` leader or follower.
    fn salvage_from_cluster(&mut self, live: &str) {
        let target = Target { folder: &self.node, version: &self.kafka.version, now: now_ms() };
        let damage = |dir: &Path| {
            let original = segments(dir);
            let mut log = original.clone();
            log.values_mut().find(|bytes| bytes.len() > 900).unwrap()[200..700].fill(0);
            write_segments(dir, &log);
            original
        };
        for case in self.cases.iter_mut().filter(|case| case.name.ends_with("-3")) {
            let original = damage(&case.dir);
            let refused = case.salvage(target, &[], &mut self.counts);
            let answer = case.salvage(target, &["--bootstrap", live], &mut self.counts);
            if (refused.exit, answer.exit) != (4, 0) || segments(&case.dir) != original {
                self.wrong.push(format!("{}: from a live donor\n{}\n{}", case.name, refused.tail(), answer.tail()));
            }
            *self.counts.entry("partitions repaired from a live donor".to_owned()).or_default() += 1;
        }
        let case = self.cases.iter().find(|case| case.name.ends_with("-3")).unwrap();
        let original = damage(&case.dir);
        let config = format!("--config={}/server.properties", self.node.display());
        let state = format!("--state-dir={}/dashboard.state", self.folder.display());
        let words = [&config, &state, "--kafka-version", target.version];
        let mut terminal = Terminal::krescue(&words, &self.folder, (160, 45));
        terminal.see("Next: press R");
        terminal.type_keys(&format!(":salvage --bootstrap {live} {}\r", case.name));
        terminal.see("w Enable changes");
        confirm(&mut terminal);
        terminal.see_wrapped("Press U to undo");
        assert!(segments(&case.dir) == original, "{}", terminal.text());
        terminal.wait_for("the end of the check", |screen| !screen.contains("Next: wait"));
        terminal.type_keys("\x03");
        assert!(terminal.end());
    }

    fn check(&self) {
        let ambiguous = self.counts.get(AMBIGUOUS).unwrap_or(&0);
        assert!(ambiguous * 10 < self.cases.len(), "{:?}", self.counts);
        assert!(self.wrong.is_empty(), "files are in {}\n{}", self.folder.display(), self.wrong.join("\n"));
    }
}

/// Starts broker 2, which is no controller, and returns it with its address.
fn follower(kafka: Arc<Kafka>, leader: &Broker, folder: &Path) -> (Broker, String) {
    let address = format!("127.0.0.1:{}", free_ports(1)[0]);
    let listeners = ["listeners", "advertised.listeners"].map(|key| format!("{key}=PLAINTEXT://{address}"));
    let own = ["process.roles=broker", &listeners[0], &listeners[1], NO_COMPACTION];
    let mut seat = leader.seat.clone();
    seat.id = 2;
    fs::create_dir_all(folder).unwrap();
    let mut broker = Broker::for_member(kafka, folder, seat, &[&SETTINGS[..], &own[..]].concat());
    broker.format(&[]);
    broker.start();
    (broker, address)
}

fn round(version: &str, seed: u64) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("salvage-{version}"));
    let node = folder.join("node");
    let mut broker = Broker::create(Arc::clone(&kafka), &node, &SETTINGS);
    broker.start();
    let mut clients = Clients::start(&kafka, &broker, &folder);
    clients.run("create");
    clients.run("write 24");
    wait_until("the cleaner has run", || {
        checkpointed(&node, CLEANER).keys().filter(|name| name.starts_with("compacted")).count() >= 20
    });
    broker.stop();
    let settings = [&SETTINGS[..], &[NO_COMPACTION]].concat();
    let mut broker = Broker::for_member(Arc::clone(&kafka), &node, broker.seat.clone(), &settings);
    broker.start();
    clients.run("write 24");
    let original = clients.read("original");
    wait_for_high_watermarks(&node);
    broker.kill();

    let copy = folder.join("undamaged");
    tree::copy(&node, &copy);
    let mut trial = Trial {
        kafka: Arc::clone(&kafka),
        folder: folder.clone(),
        node: node.clone(),
        cases: Vec::new(),
        counts: BTreeMap::new(),
        wrong: Vec::new(),
    };
    trial.damage_all(&mut Random::new(seed));
    trial.count_kafkas_loss();
    trial.salvage_all(&copy);
    eprintln!("Kafka {version}, seed {seed}: {:#?}", trial.counts);
    trial.check();

    let salvaged: Vec<_> = trial.cases.iter().map(|case| segments(&case.dir)).collect();
    broker.start();
    let changed = trial.cases.iter().zip(salvaged).filter(|(case, log)| segments(&case.dir) != *log);
    trial.wrong.extend(changed.map(|(case, _)| format!("{}, {:?}: startup changed the log", case.name, case.kind)));
    trial.compare("after salvage", &original, &clients.read("salvaged"));
    clients.run("write 3");
    trial.compare("after more writes", &original, &clients.read("continued"));

    let (mut second, address) = follower(Arc::clone(&kafka), &broker, &folder.join("follower"));
    clients.run("replicate");
    trial.compare("from the new follower", &original, &clients.read("replicated"));
    let bytes = |dir: &Path| segments(dir).into_values().flatten().collect::<Vec<u8>>();
    let copies = partitions(second.folder());
    let differing = trial.cases.iter().filter(|case| bytes(&case.dir) != bytes(&copies[&case.name]));
    trial.wrong.extend(differing.map(|case| format!("{}: the follower differs", case.name)));
    wait_for_high_watermarks(second.folder());
    broker.kill();
    trial.salvage_from_cluster(&address);
    second.kill();
    trial.check();
    drop(clients);
    if std::env::var_os("KRESCUE_KEEP").is_none() {
        fs::remove_dir_all(&folder).unwrap();
    }
}

#[test]
fn consumers_of_kafka_3_9_1_get_all_but_the_reported_offsets() {
    each_seed(|seed| round("3.9.1", seed));
}

#[test]
fn consumers_of_kafka_4_4_0_get_all_but_the_reported_offsets() {
    each_seed(|seed| round("4.4.0", seed));
}
