//! Runs krescue on a log dir with one partition. `export` is a process, and the rest runs in this one.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, RwLock};

use base64::Engine as _;
use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanSpec, PlanStore, Reading, Who};
use krescue::log::{FindingCode, Severity};
use krescue::plan::{HandOver, OnLoss, Verdict};
use krescue::terms::{Offset, Timestamp};
use krescue::testing::disk::DiskAction;
use krescue::testing::engine::{apply_here, plan_here};
use krescue::testing::plan::RecoveryConfig;
use krescue::testing::plan::salvage::TransactionOutcome;
use serde_json::Value;
use tempfile::TempDir;
use test_support::BINARY;
use test_support::faults::{Fault, FaultyStorage};
use test_support::preload::FAILING_LIBC;
use test_support::test_host::{self, preload};

use crate::corpus::{CHECKPOINTS, Partition};
use crate::log::{self, Files};

/// Until it calls exec, a child process holds the files that this one has open, and an apply refuses such a log dir.
pub(crate) static SPAWNING: RwLock<()> = RwLock::new(());

/// A finding of `verify` that is more than a note.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Alarm {
    pub(crate) code: String,
    pub(crate) file: String,
    text: String,
}

type Record = (i64, Option<Vec<u8>>, Option<Vec<u8>>);

pub(crate) struct Exported {
    pub(crate) records: Vec<(i64, Record)>,
    pub(crate) skipped: Vec<Range<i64>>,
}

pub(crate) enum Salvaged {
    /// The offsets that are reported as lost.
    Done(Vec<Range<i64>>),
    /// The first offsets of the transactions that need a decision, and the message.
    Refused(Vec<i64>, String),
    Failed(String),
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Choices {
    pub(crate) has_donor: bool,
    pub(crate) drops_ambiguous: bool,
    pub(crate) transactions: BTreeMap<Offset, TransactionOutcome>,
}

impl Choices {
    /// Answers a refusal as an operator who knows the outcome of each transaction. Returns `false` if nothing is left.
    pub(crate) fn answer(&mut self, partition: &Partition, transactions: &[i64]) -> bool {
        if std::mem::take(&mut self.has_donor) {
            return true;
        }
        let known = self.transactions.len();
        for first in transactions {
            let batches = &partition.batches;
            // The cleaner can have dropped the first batch, which a snapshot still names.
            let snapshots = log::of_kind(&partition.files, "snapshot");
            let mut entries = snapshots.iter().flat_map(|snapshot| snapshot.1[10..].as_chunks::<46>().0);
            let listed = entries.find(|entry| log::number(*entry, 38, 8) == *first);
            let batch = batches.iter().find(|batch| batch.base == *first);
            let Some(producer) = (batch.map(|batch| batch.producer)).or(listed.map(|entry| log::number(entry, 0, 8)))
            else {
                return false;
            };
            let mut later = batches.iter().filter(|batch| batch.base > *first && batch.producer == producer);
            let outcome = match later.find(|batch| batch.is_marker()) {
                Some(marker) if marker.is_abort() => TransactionOutcome::Abort,
                _ => TransactionOutcome::Commit,
            };
            self.transactions.insert(Offset(*first), outcome);
        }
        self.transactions.len() > known || !std::mem::replace(&mut self.drops_ambiguous, true)
    }
}

pub(crate) struct Node<'a> {
    partition: &'a Partition,
    pub(crate) home: TempDir,
    /// The path, the inode and the position of an unreadable page.
    bad_sector: Option<(PathBuf, u64, u64)>,
}

fn write(dir: &Path, files: &Files) {
    fs::create_dir_all(dir).unwrap();
    for (name, bytes) in files {
        fs::write(dir.join(name), bytes).unwrap();
    }
}

pub(crate) fn run(command: &mut Command) -> std::process::Output {
    let pipe = std::process::Stdio::piped;
    let child = {
        let _alone = SPAWNING.write().unwrap();
        command.stdout(pipe()).stderr(pipe()).spawn().unwrap()
    };
    child.wait_with_output().unwrap()
}

impl<'a> Node<'a> {
    pub(crate) fn new(partition: &'a Partition, files: &Files, bad_sector: Option<(String, usize)>) -> Self {
        let _writing = SPAWNING.read().unwrap();
        let home = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let data = home.path().join("data");
        write(&data.join(&partition.name), files);
        let (topic, number) = partition.name.rsplit_once('-').unwrap();
        for (file, offset) in CHECKPOINTS.iter().zip(partition.checkpoints) {
            let entry = offset.map_or("0\n".to_owned(), |offset| format!("1\n{topic} {number} {offset}\n"));
            fs::write(data.join(format!("{file}-offset-checkpoint")), format!("0\n{entry}")).unwrap();
        }
        if partition.is_clean {
            fs::write(data.join(".kafka_cleanshutdown"), r#"{"version":0,"brokerEpoch":1}"#).unwrap();
        }
        let bad_sector = bad_sector.and_then(|(file, position)| {
            let path = data.join(&partition.name).join(file).canonicalize().ok()?;
            let stat = path.metadata().ok().filter(|stat| stat.len() > position as u64)?;
            Some((path, stat.ino(), position as u64))
        });
        Self { partition, home, bad_sector }
    }

    pub(crate) fn has_bad_sector(&self) -> bool {
        self.bad_sector.is_some()
    }

    fn dir(&self) -> PathBuf {
        self.home.path().join("data").join(&self.partition.name)
    }

    pub(crate) fn files(&self) -> Files {
        let paths = fs::read_dir(self.dir()).unwrap().map(|entry| entry.unwrap().path());
        let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
        paths.map(|path| (name(&path), fs::read(&path).unwrap())).collect()
    }

    /// Returns the disk. The bad sector stays with its file, whatever that is called.
    fn storage(&self) -> FaultyStorage {
        let bad = self.bad_sector.clone();
        FaultyStorage::new(move |call| match &bad {
            Some((_, inode, position))
                if call.action == DiskAction::Read && call.path.metadata().is_ok_and(|stat| stat.ino() == *inode) =>
            {
                Fault::BadPage(*position)
            }
            _ => Fault::None,
        })
    }

    fn now(&self) -> Timestamp {
        Timestamp(self.partition.batches.last().unwrap().max_time + 60_000)
    }

    fn spec(&self) -> PlanSpec {
        let version = self.partition.version.parse().unwrap();
        let mut spec = PlanSpec::new(vec![self.home.path().join("data")], version, self.now());
        let config = RecoveryConfig { compact: self.partition.is_compacted(), ..RecoveryConfig::default() };
        spec.topic_configs = Arc::new(move |_| config);
        spec.tiered_topics = Arc::new(|_| Some(false));
        spec.threads = std::num::NonZeroUsize::new(1);
        spec.hand_over = HandOver::None;
        spec
    }

    pub(crate) fn verify(&self) -> Vec<Alarm> {
        let mut spec = self.spec();
        (spec.reading, spec.verify) = (Reading::Everything, true);
        let plan = plan_here(&self.storage(), &spec).unwrap().plan;
        let findings = plan.partitions().flat_map(|partition| &partition.findings);
        let alarms = findings.filter(|finding| finding.severity > Severity::Routine).map(|finding| Alarm {
            code: serde_json::to_value(finding.code).unwrap().as_str().unwrap().to_owned(),
            file: finding.file.clone().unwrap_or_default(),
            text: finding.text.clone(),
        });
        alarms.collect()
    }

    pub(crate) fn salvage(&self, choices: &Choices) -> Salvaged {
        let _writing = SPAWNING.read().unwrap();
        let mut spec = self.spec();
        let storage = self.storage();
        let home = self.home.path();
        spec.decisions.others = OnLoss::Salvage;
        spec.quarantine = Some(home.join("quarantine"));
        spec.salvage.is_standalone = true;
        spec.salvage.no_other_copy = true;
        spec.salvage.drops_ambiguous = choices.drops_ambiguous;
        spec.salvage.transactions = choices.transactions.clone();
        if choices.has_donor {
            write(spec.salvage.from.insert(home.join("donor")), &self.partition.replica);
        }
        let made = plan_here(&storage, &spec).unwrap();
        let plan = made.plan.partitions().next().unwrap().clone();
        let with_code = |code| plan.findings.iter().filter(move |finding| finding.code == code);
        let first = log::of_kind(&self.files(), "log")[0].0;
        let at_start = with_code(FindingCode::SegmentMissing).map(|finding| finding.offset.unwrap().0..first);
        let mut lost: Vec<_> = at_start.collect();
        match &plan.verdict {
            Verdict::Nothing => Salvaged::Done(lost),
            Verdict::Refused { cause } => {
                let open = with_code(FindingCode::DecisionRefused).filter_map(|finding| Some(finding.offset?.0));
                Salvaged::Refused(open.collect(), cause.clone())
            }
            Verdict::Salvage(salvage) => {
                lost.extend(salvage.lost_offsets().iter().map(|[first, last]| first.0..last.0 + 1));
                let state = home.join("state");
                let stored = PlanStore::new(&state).save(made).unwrap();
                let mut job = JobSpec::of(&stored, self.now(), Who::named("the judge"), Confirmed::YesToAll);
                job.threads = Some(1);
                match apply_here(&storage, &state, &stored, &job, |_| ()) {
                    JobOutcome::Done => Salvaged::Done(lost),
                    other => Salvaged::Failed(format!("the apply ends with {other:?}")),
                }
            }
            other => Salvaged::Failed(format!("the verdict is {other:?}")),
        }
    }

    /// Returns the command line for this node, without a command.
    pub(crate) fn command(&self) -> Command {
        let mut command = test_host::command(BINARY, self.home.path());
        command.args(["--log-dirs", "data", "--state-dir", "state"]);
        command.args(["--kafka-version", self.partition.version, "--now", &self.now().0.to_string()]);
        command
    }

    pub(crate) fn export(&self, options: &[&str]) -> Exported {
        let mut command = self.command();
        command.args(["export", "--json", "--base64"]).args(options).arg(self.dir());
        if let Some((path, _, position)) = &self.bad_sector {
            preload(&mut command, FAILING_LIBC).env("FAIL_BELOW", path);
            command.env("FAIL_POSITION", position.to_string());
        }
        let output = run(&mut command);
        let lines = |bytes: &[u8]| -> Vec<Value> {
            let lines = std::str::from_utf8(bytes).unwrap().lines();
            lines.map(|line| serde_json::from_str(line).unwrap_or_else(|_| panic!("{line}"))).collect()
        };
        let bytes = |field: &Value| Some(base64::prelude::BASE64_STANDARD.decode(field.as_str()?).unwrap());
        let record = |line: &Value| {
            let fields = (line["ts"].as_i64().unwrap(), bytes(&line["key"]), bytes(&line["payload"]));
            (line["offset"].as_i64().unwrap(), fields)
        };
        let report = lines(&output.stderr);
        assert_eq!(report.last().unwrap()["kind"], "summary");
        let skipped = report.iter().filter(|line| line["kind"] == "skipped");
        let range =
            |line: &Value| line["first_offset"].as_i64().unwrap_or(0)..line["next_offset"].as_i64().unwrap_or(i64::MAX);
        Exported { records: lines(&output.stdout).iter().map(record).collect(), skipped: skipped.map(range).collect() }
    }
}
