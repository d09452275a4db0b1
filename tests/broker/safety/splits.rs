//! A recovery that splits a segment is killed after each of its changes, and a real broker starts on each state.
//!
//! The broker reaches the same files as on the untouched partition, or `preflight` says DO NOT START and names the command
//! that finishes the split.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanStore, Who};
use krescue::terms::Timestamp;
use krescue::testing::engine::apply_here;
use serde_json::Value;

use crate::reference_loader::work_folder;

#[test]
fn each_state_starts_or_is_finished_first_3_9_1() {
    each_state("3.9.1");
}

#[test]
fn each_state_starts_or_is_finished_first_4_4_0() {
    each_state("4.4.0");
}

const SETTINGS: [&str; 4] = [
    "log.retention.ms=-1",
    "log.index.size.max.bytes=4096",
    "log.cleaner.enable=false",
    "metadata.max.idle.interval.ms=0",
];
const LOG_DIRS: [&str; 2] = ["data1", "data2"];
/// The segment of the source that overflows. It has aborted transactions.
const BASE: i64 = 64;
const METADATA: &str = "partition.metadata";

/// What a partition has besides the overflow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Also {
    /// The segment lacks its first batch, as after a compaction, so no piece has its name.
    Gap,
    /// Its offset index is missing, so Kafka splits it while it opens it.
    NoIndex,
    /// The recovery point is in the second piece.
    Flushed,
    /// The second piece has a corrupt batch. One in the first piece would end the scan before the overflow.
    Corrupt,
    /// A segment with lower offsets than the second piece follows.
    Later,
}

use Also::{Corrupt, Flushed, Gap, Later, NoIndex};
use test_support::faults::{Fault, FaultyStorage};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::checkpoint::{self, Offsets, RECOVERY_POINT};
use test_support::real_kafka::compare::{differences_after_interruption, is_compared};
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::krescue::Target;
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree::{self, Tree};

const CASES: [&[Also]; 8] = [
    &[],
    &[Gap],
    &[Gap, Flushed],
    &[NoIndex, Flushed],
    &[Gap, NoIndex, Flushed],
    &[Gap, Flushed, Corrupt],
    &[Gap, NoIndex, Corrupt],
    &[Gap, NoIndex, Later],
];

/// A partition after some changes of its recovery.
struct State {
    what: String,
    files: Tree,
    recovery_point: i64,
    /// The number of the state before the first change.
    untouched: usize,
    is_forbidden: bool,
}

/// A stopped node with the partition `one-0`.
struct StoppedNode {
    source: Arc<Source>,
    folder: PathBuf,
    /// The log dirs as the broker left them.
    saved: PathBuf,
}

fn each_state(version: &str) {
    // The jars come from the network, which the namespace does not have.
    let kafka = Kafka::resolve(version);
    if !isolation::is_inside() {
        let thread = std::thread::current();
        let mut test = isolation::test_command(thread.name().unwrap());
        let output = run(&mut test, "the test in its namespaces");
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        return assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"));
    }
    let work = work_folder(&format!("splits-{version}"));
    let host = StoppedNode {
        source: Source::committed(version, "splits"),
        folder: work.join("node"),
        saved: work.join("saved"),
    };
    let mut broker = Broker::create(Arc::clone(&kafka), &host.folder, &SETTINGS);
    create_topic(&kafka, &mut broker, "one", 1);
    tree::copy(&host.folder, &host.saved);
    let mut states = Vec::new();
    for case in CASES {
        host.add_states(case, &mut states);
    }

    host.reset();
    create_topic(&kafka, &mut broker, "states", states.len());
    let outcomes = host.start_on(&mut broker, &states);
    let mut harmful = 0;
    for (state, outcome) in states.iter().zip(&outcomes) {
        let untouched = outcomes[state.untouched].as_ref();
        let untouched = untouched.unwrap_or_else(|cause| panic!("{}: {cause}", state.what));
        let harm = match outcome {
            Ok(files) => differences_after_interruption(untouched, files, host.source.now),
            Err(cause) => vec![cause.clone()],
        };
        if !harm.is_empty() {
            harmful += 1;
            let first_lines: Vec<_> = harm.iter().filter_map(|text| text.lines().next()).collect();
            eprintln!("{}: {}", state.what, first_lines.join("; "));
            assert!(state.is_forbidden, "preflight allows {}", state.what);
        }
    }
    eprintln!(
        "{version}: {} states, {} forbidden; Kafka fails on {} and reaches other files on {}",
        states.len(),
        states.iter().filter(|state| state.is_forbidden).count(),
        outcomes.iter().filter(|outcome| outcome.is_err()).count(),
        harmful - outcomes.iter().filter(|outcome| outcome.is_err()).count(),
    );
    fs::remove_dir_all(&work).unwrap();
}

/// Starts the broker, creates a topic and stops the broker. Its next start is that after a crash.
fn create_topic(kafka: &Kafka, broker: &mut Broker, topic: &str, partitions: usize) {
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run(&format!("create {topic} {}", vec!["1"; partitions].join("/")));
    admin.wait_for(&format!("offsets {topic} latest"), &vec!["0"; partitions].join(","));
    broker.stop();
    for dir in LOG_DIRS {
        fs::remove_file(broker.folder().join(dir).join(".kafka_cleanshutdown")).unwrap();
    }
}

impl StoppedNode {
    fn target(&self) -> Target<'_> {
        Target { folder: &self.folder, version: &self.source.kafka.version, now: self.source.now }
    }

    fn state_dir(&self) -> PathBuf {
        self.folder.with_extension("state")
    }

    fn reset(&self) {
        let _ = fs::remove_dir_all(self.state_dir());
        for dir in LOG_DIRS {
            fs::remove_dir_all(self.folder.join(dir)).unwrap();
            tree::copy(&self.saved.join(dir), &self.folder.join(dir));
        }
    }

    /// Replaces the files and the recovery point of a partition. Returns its directory.
    fn put(&self, (topic, number): (&str, usize), files: &Tree, recovery_point: i64) -> PathBuf {
        let dir = partition_dir(&self.folder, &format!("{topic}-{number}"));
        for name in tree::read(&dir, |name| name != METADATA).keys() {
            fs::remove_file(dir.join(name)).unwrap();
        }
        for (name, content) in files {
            content.write(&dir.join(name));
        }
        let file = dir.with_file_name(RECOVERY_POINT);
        let mut points: Offsets = checkpoint::read(&file);
        points.insert((topic.to_owned(), number.try_into().unwrap()), recovery_point);
        checkpoint::write(&file, &points);
        dir
    }

    /// Returns the files of a case, and its recovery point.
    fn damaged(&self, case: &[Also]) -> (Tree, i64) {
        let last = if case.contains(&Later) { 107 } else { BASE };
        let is_kept = |name: &str| {
            let base = name.split('.').next().unwrap().parse::<i64>();
            name != METADATA && base.ok().is_none_or(|base| base <= last)
        };
        let mut files = tree::read(&partition_dir(&self.source.folder, "transactions-0"), is_kept);
        let name = format!("{BASE:020}.log");
        let mut log = files[&name].whole();
        let all = batches(&log);
        let far = &all[all.len() / 2..];
        for batch in far {
            let offset = batch.base_offset + (1 << 32);
            log[batch.position..][..8].copy_from_slice(&offset.to_be_bytes());
        }
        if case.contains(&Corrupt) {
            log[far[2].position - 1] ^= 1;
        }
        if case.contains(&Gap) {
            log.drain(..all[1].position);
        }
        files.insert(name, tree::Content::of(&log));
        if case.contains(&NoIndex) {
            files.remove(&format!("{BASE:020}.index")).unwrap();
        }
        let flushed = far[0].base_offset + (1 << 32);
        (files, if case.contains(&Flushed) { flushed } else { BASE })
    }

    /// Kills the recovery of a case after each change, asks `preflight`, and runs the command that it names.
    fn add_states(&self, case: &[Also], states: &mut Vec<State>) {
        let (damaged, recovery_point) = self.damaged(case);
        let untouched = states.len();
        let mut finished = Vec::new();
        for changes in 0.. {
            self.reset();
            let dir = self.put(("one", 0), &damaged, recovery_point);
            let outcome = self.recover_and_kill(&dir, changes);
            let files = read(&dir);
            let what = format!("{case:?} after {changes} changes");
            if outcome == JobOutcome::Done {
                assert!(finished.len() >= 3, "{what}: too few states");
                assert!(finished.iter().all(|resumed| *resumed == files), "{case:?}: a resumed job differs");
                return;
            }
            assert!(changes == 0 || matches!(outcome, JobOutcome::Failed { .. }), "{what}: {outcome:?}");
            let answer = self.target().run(&["preflight", "--json"]);
            let is_forbidden = answer.lines.iter().any(|line| line["rule"] == "half_split");
            if is_forbidden {
                let summary = summary(&answer.lines);
                assert_eq!(summary["verdict"], "do_not_start", "{what}");
                let (_, command) = summary["next_text"].as_str().unwrap().split_once("krescue ").unwrap();
                let mut resume = Command::new(env!("CARGO_BIN_EXE_krescue"));
                let output = resume.args(shlex::split(command).unwrap()).output().unwrap();
                assert!(matches!(output.status.code(), Some(0 | 3)), "{what}: {output:?}");
                finished.push(read(&dir));
            }
            states.push(State { what, files, recovery_point, untouched, is_forbidden });
        }
    }

    /// Plans a recovery, and applies it as a job that dies after `changes` changes to the partition in `dir`.
    fn recover_and_kill(&self, dir: &Path, changes: usize) -> JobOutcome {
        let planned = self.target().run(&["recover", "--json", "--like-kafka"]);
        let hash = summary(&planned.lines)["plan"].as_str();
        let hash = hash.unwrap_or_else(|| panic!("no plan: {}", planned.tail()));
        let stored = PlanStore::new(&self.state_dir()).find(hash).unwrap();
        let now = Timestamp(self.source.now);
        let who = Who::named("a test");
        let mut spec = JobSpec::of(&stored, now, who, Confirmed::YesToAll);
        spec.threads = Some(1);
        let job = self.state_dir().join("jobs/killed");
        fs::create_dir_all(&job).unwrap();
        fs::write(job.join("spec.json"), serde_json::to_vec(&spec).unwrap()).unwrap();
        let (dir, mut last, mut seen) = (dir.to_owned(), listing(dir), 0);
        let storage = FaultyStorage::new(move |call| {
            use krescue::testing::disk::DiskAction::{List, Open, Read, Stat};
            if matches!(call.action, List | Open | Read | Stat) {
                return Fault::None;
            }
            let now = listing(&dir);
            seen += usize::from(now != last);
            last = now;
            if seen < changes { Fault::None } else { Fault::Fails(nix::libc::EIO) }
        });
        apply_here(&storage, &self.state_dir(), &stored, &spec, |_| ())
    }

    /// Starts the broker with each state as a partition. Returns the files that it has made of each, or why it cannot load one.
    fn start_on(&self, broker: &mut Broker, states: &[State]) -> Vec<Result<Tree, String>> {
        let put = |number: usize, state: &State| self.put(("states", number), &state.files, state.recovery_point);
        let dirs: Vec<_> = states.iter().enumerate().map(|(number, state)| put(number, state)).collect();
        // One partition that cannot be loaded would stop the broker, so Kafka's loader finds those on a copy.
        let copy = self.folder.with_extension("copy");
        tree::copy(&self.folder, &copy);
        fs::write(copy.join("topics"), "one\nstates\n").unwrap();
        let node = Node {
            properties: &broker.properties(),
            topics: &copy.join("topics"),
            now: self.source.now,
            log_dirs: LOG_DIRS.map(|dir| copy.join(dir)).into(),
        };
        let loaded = load(&self.source.kafka, &node);
        let copy_of = |dir: &Path| copy.join(dir.strip_prefix(&self.folder).unwrap());
        let loaded = |dir: &Path| &loaded[&copy_of(dir)];
        for (number, dir) in dirs.iter().enumerate() {
            if *loaded(dir) != Loaded::Yes {
                self.put(("states", number), &Tree::new(), 0);
            }
        }
        broker.start();
        // The broker answers only once it leads every partition.
        Admin::start(&self.source.kafka, &broker.bootstrap()).run("offsets states latest");
        broker.stop();
        let outcome = |dir: &PathBuf| match loaded(dir) {
            Loaded::Yes => {
                // A broker expires producers by today's date. The loader's clock is that of the crash.
                let is_snapshot = |name: &str| name.ends_with(".snapshot");
                let mut files = read(dir);
                let mut snapshots = read(&copy_of(dir));
                files.retain(|name, _| !is_snapshot(name));
                snapshots.retain(|name, _| is_snapshot(name));
                files.append(&mut snapshots);
                Ok(files)
            }
            Loaded::Refused(cause) => Err(cause.clone()),
        };
        dirs.iter().map(outcome).collect()
    }
}

fn partition_dir(node: &Path, name: &str) -> PathBuf {
    let places = LOG_DIRS.map(|dir| node.join(dir).join(name));
    places.into_iter().find(|dir| dir.exists()).unwrap()
}

fn read(dir: &Path) -> Tree {
    tree::read(dir, |name| name != METADATA && is_compared(name))
}

/// Returns the name, inode and size of each file that Kafka reads.
fn listing(dir: &Path) -> Vec<(String, u64, u64)> {
    let entries = fs::read_dir(dir).unwrap().flatten().filter_map(|entry| {
        let name = entry.file_name().into_string().unwrap();
        let stat = entry.metadata().ok().filter(|_| is_compared(&name))?;
        Some((name, stat.ino(), stat.len()))
    });
    let mut entries: Vec<_> = entries.collect();
    entries.sort();
    entries
}

fn summary(lines: &[Value]) -> &Value {
    lines.iter().rfind(|line| line["kind"] == "summary").unwrap()
}
