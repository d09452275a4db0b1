//! A job's process is killed, stopped or left unattended during an apply, as an operator or the kernel would do it.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::Arc;

use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanSpec, PlanStore, Who};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::engine::{TruncationSpec, apply_here};
use krescue::testing::plan::TruncationTarget;
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::signal::Signal;
use test_support::apply::{contents, copy_tree, sole_replica_evidence, stored};
use test_support::faults::{Fault, FaultyStorage};
use test_support::fixture::{BatchSpec, Tree, segment};
use test_support::jobs::{StartedJob, damaged_logs, halt_job, kill_after_bytes, progress_bytes};
use test_support::program::{RunOutput, program, run, run_output};
use test_support::sweep;

use crate::volumes::relocation::TwoLogDirs;

const LOGS: usize = 50;
const ROUNDS: u64 = 20;
/// The number of attempts for a round in which the job finishes before the kill.
const TRIES: usize = 10;
/// An offset that no segment of the fixture can index.
const FAR: i64 = 1 << 32;

type Files = BTreeMap<PathBuf, Vec<u8>>;

const RECOVER: [&str; 12] = [
    "--log-dirs",
    "d1",
    "--kafka-version",
    "4.4.0",
    "--now",
    "1700000400000",
    "--threads",
    "1",
    "recover",
    "--hand-over",
    "clean",
    "--json",
];

fn recover(tree: &Tree, more: &[&str]) -> RunOutput {
    run(&tree.path("."), &[&RECOVER[..], more].concat())
}

fn start(tree: &Tree, more: &[&str]) -> Child {
    let mut command = program(&tree.path("."));
    command.args([&RECOVER[..], more].concat());
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The plan is printed before the job starts and is read only afterwards, so all of it must fit in the pipe.
    let out = child.stdout.as_ref().unwrap();
    fcntl(out, FcntlArg::F_SETPIPE_SZ(512 << 10)).unwrap();
    child
}

/// Makes and stores the plan; returns its hash.
fn planned(tree: &Tree) -> String {
    let plan = recover(tree, &[]).exits(3).summary();
    plan["plan"].as_str().unwrap().to_owned()
}

/// The damaged logs, and the result of an uninterrupted run.
struct Undisturbed {
    tree: Tree,
    before: Files,
    want: Files,
    /// The amount of output of the uninterrupted job.
    told: u64,
}

impl Undisturbed {
    fn of(logs: usize) -> Self {
        let tree = damaged_logs(logs);
        let before = contents(&tree.path("d1"));
        copy_tree(&tree.path("d1"), &tree.path("kept"));
        recover(&tree, &["--apply", "--yes-to-all"]).exits(0);
        let want = contents(&tree.path("d1"));
        assert_ne!(want, before);
        let state = tree.path("state/krescue");
        // The last audit entry is written when the job has ended, and it lists every loss.
        let audit = fs::read_to_string(state.join("audit.jsonl")).unwrap();
        let told = progress_bytes(&state) - audit.lines().last().unwrap().len() as u64;
        Self { tree, before, want, told }
    }

    /// Restores the damaged logs and empties the state dir.
    fn again(&self) {
        fs::remove_dir_all(self.tree.path("d1")).unwrap();
        fs::remove_dir_all(self.tree.path("state")).unwrap();
        copy_tree(&self.tree.path("kept"), &self.tree.path("d1"));
    }

    fn now(&self) -> Files {
        contents(&self.tree.path("d1"))
    }

    /// Kills a job after `part` / [`ROUNDS`] of its output. Returns the hash of its plan.
    fn killed(&self, part: u64) -> String {
        for _ in 0..TRIES {
            self.again();
            let plan = planned(&self.tree);
            let mut child = start(&self.tree, &["--apply", "--yes", &plan]);
            let told = self.told * part / ROUNDS;
            kill_after_bytes(&mut child, &self.tree.path("state/krescue"), told);
            let ran = run_output(child.wait_with_output().unwrap());
            if ran.exit != 0 {
                let ran = ran.exits(1);
                let cause = ran.summary()["cause"].as_str().unwrap().to_owned();
                assert!(cause.contains("was killed"), "{cause}");
                return plan;
            }
        }
        panic!("the job ended before it was killed, {TRIES} times");
    }
}

/// Reports only the first difference, because two trees of 50 logs are too long to print.
#[track_caller]
fn assert_same(now: &Files, want: &Files, what: &str) {
    let differ = |name: &&PathBuf| now.get(*name) != want.get(*name);
    let names: Vec<&PathBuf> = now.keys().chain(want.keys()).filter(differ).collect();
    assert!(names.is_empty(), "{what}: {names:?}");
}

#[test]
fn a_job_killed_at_any_moment_can_be_resumed_or_undone() {
    let undisturbed = Undisturbed::of(LOGS);
    let mut in_between = 0;
    let mut taken_back = 0;
    for part in sweep::slice(0..ROUNDS, 7) {
        let plan = undisturbed.killed(part);
        let half = undisturbed.now();
        in_between += usize::from(half != undisturbed.before && half != undisturbed.want);
        let what = format!("killed at {part} of {ROUNDS}");
        if part % 2 == 1 {
            let undo = ["--log-dirs", "d1", "undo", &plan[..8], "--apply"];
            let undo = [&undo[..], &["--yes-to-all"]].concat();
            let undone = run(&undisturbed.tree.path("."), &undo);
            // If the apply had not begun, there is nothing to undo.
            assert!(matches!(undone.exit, 0 | 4), "{what}: {undone:?}");
            // krescue's temporary files stay until the next recovery.
            let mut now = undisturbed.now();
            now.retain(|name, _| !name.to_string_lossy().ends_with(".krescue.tmp"));
            assert_same(&now, &undisturbed.before, &what);
            taken_back += usize::from(undone.exit == 0);
        } else {
            recover(&undisturbed.tree, &["--apply", "--yes", &plan]).exits(0);
            assert_same(&undisturbed.now(), &undisturbed.want, &what);
        }
    }
    sweep::assert_enough(
        in_between >= sweep::share(5, 7),
        format_args!("only {in_between} kills met a tree between the two"),
    );
    sweep::assert_enough(taken_back >= sweep::share(3, 7), format_args!("only {taken_back} were taken back"));
}

/// Reads up to the first progress line, which comes after 10 seconds, and checks its fields.
fn check_progress(out: &mut impl BufRead, job: &str) {
    let mut lines = out.lines();
    let progress = lines.by_ref().map(|line| {
        let line = line.unwrap();
        serde_json::from_str::<serde_json::Value>(&line).unwrap()
    });
    let line =
        progress.into_iter().find(|line| line["kind"] == "progress").unwrap_or_else(|| panic!("no line of progress"));
    assert_eq!(line["job"], job);
    for field in ["bytes_done", "bytes_total", "logs_done", "logs_total"] {
        assert!(line[field].is_u64(), "{field}: {line}");
    }
    for field in ["bytes_per_s", "end_time", "phase", "steps_done", "steps_total"] {
        assert!(line.get(field).is_some(), "{field}: {line}");
    }
}

#[test]
#[ignore = "slow"]
fn a_job_stops_on_request_and_a_rerun_finishes_it() {
    let undisturbed = Undisturbed::of(LOGS);
    undisturbed.again();
    let tree = &undisturbed.tree;
    let plan = planned(tree);
    let mut child = start(tree, &["--apply", "--yes", &plan]);
    let job = halt_job(&tree.path("state/krescue"));
    let mut out = BufReader::new(child.stdout.take().unwrap());
    check_progress(&mut out, &job.id);
    let asked = run(&tree.path("."), &["stop", &job.id]).exits(0);
    assert!(asked.out.contains("will stop"), "{}", asked.out);
    let listed = run(&tree.path("."), &["jobs", "--json"]).exits(0);
    assert_eq!(listed.kind("job")[0]["state"], "running");
    job.signal(Signal::SIGCONT);
    let mut rest = String::new();
    out.read_to_string(&mut rest).unwrap();
    let stopped = run_output(child.wait_with_output().unwrap()).exits(5);
    let stopped = RunOutput { out: rest, ..stopped };
    let cause = stopped.summary()["cause"].as_str().unwrap().to_owned();
    assert!(cause.contains("stopped on request"), "{cause}");
    assert_ne!(undisturbed.now(), undisturbed.want);
    let late = run(&tree.path("."), &["stop", &job.id]).exits(0);
    assert!(late.out.contains("is not running"), "{}", late.out);
    recover(tree, &["--apply", "--yes", &plan]).exits(0);
    assert_same(&undisturbed.now(), &undisturbed.want, "after the rerun");
}

/// All work is done and journaled, and only the job's final event is missing.
#[test]
fn a_job_killed_after_its_last_step_counts_as_finished() {
    let tree = damaged_logs(2);
    recover(&tree, &["--apply", "--yes-to-all"]).exits(0);
    let jobs = || {
        let jobs = run(&tree.path("."), &["jobs", "--json"]).exits(0);
        jobs.kind("job")[0]["state"].clone()
    };
    assert_eq!(jobs(), "done");
    let job = StartedJob::newest(&tree.path("state/krescue")).unwrap();
    fs::remove_file(job.file("outcome")).unwrap();
    assert_eq!(jobs(), "done");
    // Another run of the same plan would have begun later.
    let spec = fs::read_to_string(job.file("spec.json")).unwrap();
    let mut spec: serde_json::Value = serde_json::from_str(&spec).unwrap();
    spec["started_at"] = (spec["started_at"].as_i64().unwrap() + 1).into();
    fs::write(job.file("spec.json"), spec.to_string()).unwrap();
    assert_eq!(jobs(), "killed");
}

#[test]
fn storing_a_plan_creates_a_missing_state_dir() {
    let tree = damaged_logs(1);
    for state in ["fresh", "fresh-too/below"] {
        let ran = recover(&tree, &["--state-dir", state]).exits(3);
        assert_eq!(ran.summary()["stored"], true, "{state}");
    }
}

/// Applies the stored plan `hash` as a job that dies once `file` has appeared or disappeared.
fn die_at(home: &Path, hash: &str, file: PathBuf) {
    let state = home.join("state");
    let stored = PlanStore::new(&state).find(hash).unwrap();
    let spec = JobSpec::of(&stored, stored.plan.now, Who::named("a test"), Confirmed::YesToAll);
    let job = state.join("jobs").join(&hash[..8]);
    fs::create_dir_all(&job).unwrap();
    fs::write(job.join("spec.json"), serde_json::to_vec(&spec).unwrap()).unwrap();
    let existed = file.exists();
    let storage =
        FaultyStorage::new(move |_| if file.exists() == existed { Fault::None } else { Fault::Fails(nix::libc::EIO) });
    assert_ne!(apply_here(&storage, &state, &stored, &spec, |_| ()), JobOutcome::Done);
}

fn with_state(tree: &Tree, arguments: &[&str]) -> RunOutput {
    let options = ["--state-dir", "state"];
    run(&tree.path("."), &[&RECOVER[..6], &options, arguments, &["--json"]].concat())
}

/// Returns a log whose split has written the second piece and not yet shortened the first, and the hash of that plan.
fn half_split() -> (Tree, String) {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes.extend(BatchSpec::new(FAR).encode());
    });
    let plan = with_state(&tree, &["recover"]).summary();
    let hash = plan["plan"].as_str().unwrap().to_owned();
    die_at(&tree.path(""), &hash, tree.t0(FAR, "log"));
    (tree, hash)
}

/// Returns the arguments of the command that finishes a split, if `command` reports one.
fn finishing_command(tree: &Tree, command: &str) -> Option<Vec<String>> {
    let ran = with_state(tree, &[command]);
    let last = ran.lines().pop().unwrap();
    let (_, command) = last["next_text"].as_str()?.split_once("job: krescue ")?;
    assert_eq!(last["verdict"], "do_not_start");
    assert_eq!(last["next_code"], "offset_overflow");
    shlex::split(command)
}

fn finish(tree: &Tree) {
    let words = finishing_command(tree, "preflight").unwrap();
    assert_eq!(finishing_command(tree, "status").as_ref(), Some(&words));
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let ran = run(&tree.path("."), &words);
    assert_eq!(finishing_command(tree, "preflight"), None, "{}{}", ran.out, ran.err);
}

#[test]
fn a_half_split_segment_forbids_the_start_until_its_job_is_finished() {
    let (tree, _) = half_split();
    finish(&tree);
    assert_eq!(fs::read(tree.t0(3000, "log")).unwrap(), segment(3000));
}

const UNATTENDED: [&str; 6] = ["recover", "--before-start", "--hand-over", "clean", "--apply", "--yes-to-all"];

#[test]
fn an_unattended_recovery_finishes_a_split() {
    let (tree, hash) = half_split();
    let ran = with_state(&tree, &UNATTENDED).exits(0);
    assert_eq!(ran.kind("summary")[0]["plan"], hash);
    assert_eq!(fs::read(tree.t0(3000, "log")).unwrap(), segment(3000));
    assert_eq!(fs::read(tree.t0(FAR, "log")).unwrap(), BatchSpec::new(FAR).encode());
}

#[test]
fn an_unattended_recovery_finishes_a_move() {
    let Some(host) = TwoLogDirs::new(true, [true, true]) else { return };
    let before = contents(&host.path("d1/t-0"));
    die_at(host.root(), &host.plan().hash, host.path("d2/t-0"));
    assert!(host.path("d1/t-0").exists() && host.path("d2/t-0").exists());
    let options = ["--log-dirs", "d1,d2", "--kafka-version", "4.4.0", "--state-dir", "state"];
    run(host.root(), &[options, UNATTENDED].concat()).exits(0);
    assert!(!host.path("d1/t-0").exists());
    assert_eq!(contents(&host.path("d2/t-0")), before);
    assert!(fs::read_to_string(host.path("d2/log-start-offset-checkpoint")).unwrap().contains("t 0 1500"));
}

#[test]
fn an_unattended_recovery_finishes_a_truncation() {
    let tree = Tree::t4();
    let now = Timestamp(1_700_000_400_000);
    let mut spec = PlanSpec::new(vec![tree.path("d1")], KafkaVersion::new(4, 4, 0), now);
    let targets = [(TopicPartition::new("t", 0), TruncationTarget::Offset(Offset(1000)))].into();
    spec.truncation = Some(TruncationSpec { targets });
    spec.replicas = Arc::new(move |_| Some(sole_replica_evidence(now)));
    let hash = stored(&tree.path("state"), spec).hash;
    die_at(&tree.path(""), &hash, tree.t0(3000, "log"));
    assert!(tree.t0(2000, "log").exists());
    assert_eq!(with_state(&tree, &UNATTENDED).exits(0).kind("summary")[0]["plan"], hash);
    assert!(!tree.t0(2000, "log").exists());
    assert_eq!(fs::read(tree.t0(1000, "log")).unwrap(), [0_u8; 0]);
}

#[test]
fn a_half_undone_split_forbids_the_start_until_the_undo_is_finished() {
    let (tree, hash) = half_split();
    finish(&tree);
    let undo = with_state(&tree, &["undo", &hash]).summary();
    die_at(&tree.path(""), undo["plan"].as_str().unwrap(), tree.t0(FAR, "log"));
    finish(&tree);
    let whole = [segment(3000), BatchSpec::new(FAR).encode()].concat();
    assert_eq!(fs::read(tree.t0(3000, "log")).unwrap(), whole);
}

#[test]
fn a_split_that_cannot_be_resumed_is_not_offered() {
    let (tree, _) = half_split();
    tree.edit(&tree.t0(FAR, "log"), |bytes| {
        bytes.extend(BatchSpec::new(FAR + 10).encode());
    });
    assert_eq!(finishing_command(&tree, "preflight"), None);
}
