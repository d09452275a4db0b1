//! A complete plan gives the same files as Kafka's recovery, and so does Kafka's startup after any prefix of the plan.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use krescue::plan::{OnLoss, Step, StepAction, Verdict};
use krescue::terms::{Offset, Timestamp, TopicPartition};
use krescue::testing::plan::{RecoveryConfig, RecoveryInputs, StopState};
use test_support::memory_dir::MemoryDir;
use test_support::real_kafka::checkpoint::{self, LOG_START, Offsets, RECOVERY_POINT};
use test_support::real_kafka::compare::{
    EXPIRATION_MS, differences, differences_after_interruption, is_compared, order,
};
use test_support::real_kafka::damage::{chosen, common, extended};
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::multiply::{Damaged, Plan, multiply};
use test_support::real_kafka::pack::pack;
use test_support::real_kafka::source::{Source, committed_archive};
use test_support::real_kafka::tree::{self, Content, Tree};

use crate::recovery_equivalence::each_seed;
use crate::reference_loader::work_folder;

#[test]
fn startup_after_any_plan_prefix_reaches_the_planned_state_3_9_1() {
    each_seed(|seed| every_prefix("3.9.1", seed));
}

#[test]
fn startup_after_any_plan_prefix_reaches_the_planned_state_4_4_0() {
    each_seed(|seed| every_prefix("4.4.0", seed));
}

#[test]
#[ignore = "writes tests/golden/crashed; needs GNU tar and zstd"]
fn write_the_committed_crashed_brokers() {
    for version in ["3.9.1", "4.4.0"] {
        let folder = work_folder("committed").join(version);
        Source::shared(version).copy_to(&folder);
        let file = folder.join("server.properties");
        let text = fs::read_to_string(&file).unwrap();
        fs::write(file, text.replace(folder.to_str().unwrap(), "/var/lib/kafka")).unwrap();
        let names = ["data1", "data2", "now", "server.properties", "topics"];
        pack(&folder, &names, &committed_archive(version));
    }
}

fn every_prefix(version: &str, seed: u64) {
    let source = Source::committed(version, "prefixes");
    let folder = work_folder(&format!("prefixes-{version}-{seed}"));
    let trees = Trees::make(&source, &folder, seed);
    let mut half = HalfDone::make(&source, folder.join("half"));
    let mut planned = 0;
    let mut wrong = Vec::new();
    let begin = Instant::now();
    for partition in trees.damaged.keys() {
        let mut memory = memory(&trees.before.join(partition));
        let inputs = trees.inputs(&source, partition);
        let plan = memory.plan(&inputs);
        let refused = matches!(trees.outcome[partition], Loaded::Refused(_));
        match plan.verdict {
            Verdict::Refused { .. } if refused => continue,
            Verdict::Nothing | Verdict::Recover | Verdict::Ask(_) if !refused => planned += 1,
            verdict => {
                let kafka = &trees.outcome[partition];
                let damage = &trees.damaged[partition];
                wrong.push(format!("{partition}: Kafka {kafka:?}, the plan says {verdict:?}; damage {damage:?}"));
                continue;
            }
        }
        for (done, step) in plan.steps.iter().enumerate() {
            if done > 0 {
                let _ = half.add(&memory, &inputs, partition, (done, &plan.steps));
            }
            memory.apply(step);
        }
        wrong.extend(trees.compare(version, partition, &content(&memory), "the whole plan"));
    }
    half.write_checkpoints();
    eprintln!("{version}: {planned} plans made and done in {:?}", begin.elapsed());

    let begin = Instant::now();
    for (path, loaded) in boot(&source, &half.folder) {
        let (partition, what) = &half.expected[&path];
        match loaded {
            Loaded::Refused(cause) => {
                let damage = &trees.damaged[partition];
                wrong.push(format!("{partition}, {what}: refused, {cause}; damage {damage:?}"));
            }
            Loaded::Yes => {
                let found = tree::read(&half.folder.join(&path), is_compared);
                wrong.extend(trees.compare_booted(&source, partition, &found, what));
            }
        }
    }
    let halves = half.expected.len();
    eprintln!("{version}: {halves} half-done logs booted in {:?}", begin.elapsed());
    assert!(
        wrong.is_empty(),
        "{} of {} wrong with KRESCUE_SEED={seed}; trees in {}\n{}",
        wrong.len(),
        planned + halves,
        folder.display(),
        wrong.join("\n")
    );
    assert!(planned > 100 && halves > planned);
    fs::remove_dir_all(&folder).unwrap();
}

/// Damaged logs before and after Kafka's recovery.
pub(crate) struct Trees {
    pub(crate) before: PathBuf,
    kafka: PathBuf,
    /// The logs after a second startup, which may write other leader epochs and order the producers differently.
    again: PathBuf,
    pub(crate) damaged: Damaged,
    pub(crate) outcome: BTreeMap<String, Loaded>,
    pub(crate) configs: BTreeMap<String, RecoveryConfig>,
}

impl Trees {
    pub(crate) fn make(source: &Source, folder: &Path, seed: u64) -> Self {
        let [before, kafka, again] = ["before", "kafka", "again"].map(|side| folder.join(side));
        let plan = Plan { seed, copies: 2, kinds: &chosen(&[common(), extended()].concat()) };
        let damaged = multiply(source, &before, plan);
        tree::copy(&before, &kafka);
        source.write_properties(&kafka);
        let outcome = boot(source, &kafka);
        tree::copy(&kafka, &again);
        source.write_properties(&again);
        boot(source, &again);
        let configs = configs(&before.join("topics"));
        Self { before, kafka, again, damaged, outcome, configs }
    }

    pub(crate) fn inputs(&self, source: &Source, partition: &str) -> RecoveryInputs {
        let (dir, name) = partition.split_once('/').unwrap();
        let plain = name.split('.').next().unwrap();
        let (topic, number) = plain.rsplit_once('-').unwrap();
        let key = (topic.to_owned(), number.parse().unwrap());
        let offset = |file: &str| {
            let offsets = checkpoint::read(&self.before.join(dir).join(file));
            offsets.get(&key).copied().map(Offset)
        };
        RecoveryInputs {
            topic_partition: TopicPartition::new(topic, number.parse().unwrap()),
            version: source.kafka.version.parse().unwrap(),
            now: Timestamp(source.now),
            producer_id_expiration_ms: EXPIRATION_MS,
            stop: StopState::Unclean,
            recovery_point: offset(RECOVERY_POINT),
            log_start_offset: offset(LOG_START),
            high_watermark: None,
            config: self.configs.get(topic).copied().unwrap_or_default(),
            on_loss: OnLoss::LikeKafka,
            checkpoint_io_error: false,
            hand_over: krescue::plan::HandOver::Verify,
            truncation: None,
            replicas: None,
            quarantine: Some("quarantine".into()),
        }
    }

    /// Returns whether `file` is in the partition's dir after Kafka's recovery.
    pub(crate) fn has(&self, partition: &str, file: &str) -> bool {
        self.kafka.join(partition).join(file).exists()
    }

    /// Compares `found` with Kafka's result for the partition. Returns the differences, labeled with `what`.
    pub(crate) fn compare(&self, version: &str, partition: &str, found: &Tree, what: &str) -> Option<String> {
        let kafka = tree::read(&self.kafka.join(partition), is_compared);
        let lines = differences(order(version), &kafka, found);
        let damage = &self.damaged[partition];
        (!lines.is_empty()).then(|| format!("{partition}, {what}; damage {damage:?}\n    {}", lines.join("\n    ")))
    }

    /// Like `compare`, for a partly recovered log after a startup. The result of Kafka's second startup is accepted
    /// too.
    pub(crate) fn compare_booted(&self, source: &Source, partition: &str, found: &Tree, what: &str) -> Option<String> {
        let wrong = self.compare(&source.kafka.version, partition, found, what)?;
        let differs = |end: &PathBuf| {
            let end = tree::read(&end.join(partition), is_compared);
            !differences_after_interruption(&end, found, source.now).is_empty()
        };
        (differs(&self.kafka) && differs(&self.again)).then_some(wrong)
    }
}

/// A node in which each log holds a plan that was interrupted at some step.
pub(crate) struct HalfDone {
    pub(crate) folder: PathBuf,
    points: Offsets,
    starts: Offsets,
    /// Maps each path to the original partition and the point of interruption.
    pub(crate) expected: BTreeMap<String, (String, String)>,
}

impl HalfDone {
    pub(crate) fn make(source: &Source, folder: PathBuf) -> Self {
        for dir in ["data1", "data2"] {
            fs::create_dir_all(folder.join(dir)).unwrap();
        }
        tree::copy_file(&source.folder.join("topics"), &folder.join("topics"));
        source.write_properties(&folder);
        Self { folder, points: Offsets::new(), starts: Offsets::new(), expected: BTreeMap::new() }
    }

    /// Adds the partly recovered log in `memory` as another partition of the same topic. Returns its path.
    pub(crate) fn add(
        &mut self,
        memory: &MemoryDir,
        inputs: &RecoveryInputs,
        partition: &str,
        steps: (usize, &[Step]),
    ) -> String {
        let tp = &inputs.topic_partition;
        let (done, steps) = steps;
        let number = tp.partition.cast_unsigned() + 1000 * u32::try_from(done).unwrap();
        let name = memory.name.replacen(&format!("-{}", tp.partition), &format!("-{number}"), 1);
        let path = format!("data1/{name}");
        fs::create_dir(self.folder.join(&path)).unwrap();
        for (name, content) in content(memory) {
            content.write(&self.folder.join(&path).join(name));
        }
        let key = (tp.topic.clone(), number);
        self.points.extend(inputs.recovery_point.map(|point| (key.clone(), point.0)));
        self.starts.extend(inputs.log_start_offset.map(|start| (key, start.0)));
        let what = format!("{done} of the steps {}", listed(steps));
        let known = (partition.to_owned(), what);
        self.expected.insert(path.clone(), known);
        path
    }

    pub(crate) fn write_checkpoints(&self) {
        let dir = self.folder.join("data1");
        checkpoint::write(&dir.join(RECOVERY_POINT), &self.points);
        checkpoint::write(&dir.join(LOG_START), &self.starts);
    }
}

/// Loads all logs of the node in `folder` with Kafka's own classes. Returns the outcomes by relative path.
pub(crate) fn boot(source: &Source, folder: &Path) -> BTreeMap<String, Loaded> {
    let node = Node {
        properties: &folder.join("server.properties"),
        topics: &folder.join("topics"),
        now: source.now,
        log_dirs: Vec::new(),
    };
    load(&source.kafka, &node)
        .into_iter()
        .map(|(path, loaded)| (path.strip_prefix(folder).unwrap().to_string_lossy().into_owned(), loaded))
        .collect()
}

pub(crate) fn configs(file: &Path) -> BTreeMap<String, RecoveryConfig> {
    let text = fs::read_to_string(file).unwrap();
    text.lines()
        .map(|line| {
            let mut words = line.split_whitespace();
            let topic = words.next().unwrap().to_owned();
            let mut config = RecoveryConfig::default();
            for (key, value) in words.filter_map(|word| word.split_once('=')) {
                match key {
                    "index.interval.bytes" => config.index_interval_bytes = value.parse().unwrap(),
                    "segment.index.bytes" => config.segment_index_bytes = value.parse().unwrap(),
                    "segment.bytes" | "internal.segment.bytes" => {
                        config.segment_bytes = value.parse().unwrap();
                    }
                    "cleanup.policy" => config.compact = value.contains("compact"),
                    "preallocate" => config.preallocate = value.parse().unwrap(),
                    _ => {}
                }
            }
            (topic, config)
        })
        .collect()
}

pub(crate) fn memory(path: &Path) -> MemoryDir {
    let files = tree::read(path, |_| true).into_iter().map(|(name, content)| (name, Some(content.whole()))).collect();
    MemoryDir { name: path.file_name().unwrap().to_string_lossy().into_owned(), files }
}

fn content(memory: &MemoryDir) -> Tree {
    let file = |(name, bytes): (&String, &Option<Vec<u8>>)| Some((name.clone(), Content::of(bytes.as_deref()?)));
    memory.files.iter().filter_map(file).filter(|(name, _)| is_compared(name)).collect()
}

fn listed(steps: &[Step]) -> String {
    let verb = |step: &Step| match &step.action {
        StepAction::Remove { .. } | StepAction::RemoveDir => "-",
        StepAction::SetLen { .. } => "cut ",
        StepAction::Write { .. } | StepAction::CopyPart { .. } | StepAction::Allocate { .. } => "+",
        StepAction::Rename { .. } => "rename ",
        StepAction::SetOwner { .. } => "give away ",
        StepAction::CopyOut { .. } => "copy ",
        StepAction::MoveDir { .. } => "move ",
        StepAction::Restore { .. } | StepAction::Append { .. } => "put back ",
        other => panic!("unknown step: {other:?}"),
    };
    let words: Vec<_> =
        steps.iter().map(|step| format!("{}{}", verb(step), step.file.trim_start_matches('0'))).collect();
    words.join(", ")
}
