//! An apply on real files is killed at each of its changes. Kafka's startup must then reach the planned final state.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanSpec, PlanStore, Who, start_plan};
use krescue::plan::HandOver;
use krescue::terms::Timestamp;
use krescue::testing::engine::apply_here;
use test_support::real_kafka::checkpoint::{self, LOG_START, RECOVERY_POINT};
use test_support::real_kafka::compare::is_compared;
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree::{self, Tree};
use test_support::storage::StoppingStorage;

use crate::partial_plans::Trees;
use crate::recovery_equivalence::number;
use crate::reference_loader::work_folder;

#[test]
fn startup_after_a_killed_apply_reaches_the_planned_state_3_9_1() {
    kill_everywhere("3.9.1");
}

#[test]
fn startup_after_a_killed_apply_reaches_the_planned_state_4_4_0() {
    kill_everywhere("4.4.0");
}

/// The number of logs whose apply is killed at every change.
const LOGS: usize = 10;

fn kill_everywhere(version: &str) {
    let source = Source::committed(version, "kills");
    let folder = work_folder(&format!("kills-{version}"));
    let trees = Trees::make(&source, &folder, number("KRESCUE_SEED", 1));
    let chosen: Vec<_> = trees
        .damaged
        .iter()
        .filter(|(partition, done)| !done.is_empty() && trees.outcome[*partition] == Loaded::Yes)
        .map(|(partition, _)| partition)
        .collect();
    let mut copies =
        Copies { source: &source, trees: &trees, folder: folder.join("copies"), expected: BTreeMap::new() };
    let mut logs = 0;
    for partition in chosen.iter().step_by(chosen.len() / LOGS) {
        for hand_over in [HandOver::Verify, HandOver::Clean] {
            let storage = StoppingStorage::never();
            let outcome = copies.apply(partition, hand_over, "at no change", &storage);
            if outcome != JobOutcome::Done {
                // The log cannot be loaded, needs a decision or is skipped for another reason, so there is no apply to
                // kill.
                eprintln!("{partition}: {outcome:?}");
                break;
            }
            for stop in 0..storage.changes() {
                let outcome =
                    copies.apply(partition, hand_over, &format!("at change {stop}"), &StoppingStorage::after(stop));
                assert!(outcome != JobOutcome::Done, "{partition}, {hand_over:?}, {stop}");
            }
            logs += 1;
        }
    }
    let node = Node {
        properties: &trees.before.join("server.properties"),
        topics: &trees.before.join("topics"),
        now: source.now,
        log_dirs: copies.expected.values().map(|copy| copy.log_dir.clone()).collect(),
    };
    let mut wrong = Vec::new();
    let loaded = load(&source.kafka, &node);
    assert_eq!(loaded.len(), copies.expected.len());
    for (path, loaded) in loaded {
        let copy = &copies.expected[&path];
        match loaded {
            Loaded::Refused(cause) => wrong.push(format!("{}, {}: refused, {cause}", copy.partition, copy.what)),
            Loaded::Yes => {
                let mut found = tree::read(&path, is_compared);
                found.extend(copy.strays.clone());
                if copy.hand_over == HandOver::Clean {
                    // Loading a clean log that has no snapshot starts with empty snapshots. This one has no records.
                    found.retain(|name, content| {
                        !name.ends_with(".snapshot") || content.length > 10 || trees.has(&copy.partition, name)
                    });
                }
                wrong.extend(trees.compare_booted(&source, &copy.partition, &found, &copy.what));
            }
        }
    }
    let halves = copies.expected.len();
    eprintln!("{version}: {logs} applies, killed {halves} times and booted");
    assert!(wrong.is_empty(), "{} of {halves} wrong; trees in {}\n{}", wrong.len(), folder.display(), wrong.join("\n"));
    assert!(halves > 100);
    fs::remove_dir_all(&folder).unwrap();
}

/// A log dir with one log, and the outcome of its apply.
struct Copy {
    log_dir: PathBuf,
    partition: String,
    hand_over: HandOver,
    what: String,
    /// Files that a clean load removes. They are compared as the apply left them.
    strays: Tree,
}

/// Returns the snapshots that a clean load removes: those at no segment's base offset, except the newest. Kafka's
/// recovery leaves one if legacy message sets follow the last batch.
fn strays(log_dir: &Path, name: &str) -> Tree {
    if !log_dir.join(".kafka_cleanshutdown").exists() {
        return Tree::new();
    }
    let log = log_dir.join(name);
    let mut snapshots = tree::read(&log, |file| file.ends_with(".snapshot"));
    snapshots.pop_last();
    snapshots.retain(|file, _| !log.join(file).with_extension("log").exists());
    snapshots
}

struct Copies<'a> {
    source: &'a Source,
    trees: &'a Trees,
    folder: PathBuf,
    /// Keyed by the path of the partition dir.
    expected: BTreeMap<PathBuf, Copy>,
}

impl Copies<'_> {
    /// Copies the damaged `partition` into a log dir of its own and applies its plan there with `storage`.
    fn apply(&mut self, partition: &str, hand_over: HandOver, kill: &str, storage: &StoppingStorage) -> JobOutcome {
        let inputs = self.trees.inputs(self.source, partition);
        // Each copy gets its own partition number, because all are loaded together.
        let tp = &inputs.topic_partition;
        let number = 1000 + u32::try_from(self.expected.len()).unwrap();
        let (_, name) = partition.split_once('/').unwrap();
        let name = name.replacen(&format!("-{}", tp.partition), &format!("-{number}"), 1);
        let log_dir = self.folder.join(number.to_string());
        fs::create_dir_all(&log_dir).unwrap();
        tree::copy(&self.trees.before.join(partition), &log_dir.join(&name));
        for (file, offset) in [(RECOVERY_POINT, inputs.recovery_point), (LOG_START, inputs.log_start_offset)] {
            let offset = offset.map(|offset| ((tp.topic.clone(), number), offset.0));
            checkpoint::write(&log_dir.join(file), &offset.into_iter().collect());
        }
        let outcome = apply(&log_dir, hand_over, storage, self.source, &self.trees.configs);
        let what = format!("hand-over {hand_over:?}, killed {kill}");
        let copy = Copy {
            log_dir: log_dir.clone(),
            partition: partition.to_owned(),
            hand_over,
            what,
            strays: strays(&log_dir, &name),
        };
        self.expected.insert(log_dir.join(name), copy);
        outcome
    }
}

fn apply(
    log_dir: &Path,
    hand_over: HandOver,
    storage: &StoppingStorage,
    source: &Source,
    configs: &BTreeMap<String, krescue::testing::plan::RecoveryConfig>,
) -> JobOutcome {
    let state = log_dir.with_extension("state");
    let version = source.kafka.version.parse().unwrap();
    let mut spec = PlanSpec::new(vec![log_dir.to_owned()], version, Timestamp(source.now));
    spec.hand_over = hand_over;
    spec.decisions.others = krescue::plan::OnLoss::LikeKafka;
    spec.state_dir = Some(state.clone());
    let configs = configs.clone();
    spec.topic_configs = Arc::new(move |topic: &str| configs.get(topic).copied().unwrap_or_default());
    let plan = PlanStore::new(&state).save(start_plan(spec).unwrap().join().unwrap()).unwrap();
    let who = Who::named("a test");
    let job = JobSpec::of(&plan, Timestamp(source.now), who, Confirmed::YesToAll);
    apply_here(storage, &state, &plan, &job, |_| ())
}
