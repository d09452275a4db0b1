//! A scan is paid for once. `strace` counts the bytes that each command reads of the segments.

mod equality;
mod interleaved;
mod model;
mod mutated;
mod node;
mod prescan;
mod saved;
mod space;
mod speed;
mod trust;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use krescue::testing::format::producer_snapshot;
use test_support::fixture::{BatchSpec, Tree};
use test_support::memory_t4::open_transaction;
use test_support::program::{RunOutput, run_output};
use test_support::tools::can_trace;
use test_support::{BINARY, test_host};

const MIB: u64 = 1 << 20;
const STRACE: &str = "-ff -y -s0 -e trace=pread64 -o calls/thread";
const GLOBAL: &str = "--log-dirs d1 --state-dir state --kafka-version 4.4.0 --now 1700000100000 --threads 1";
const APPLY: &str = "recover --apply --yes-to-all";

/// A crashed broker whose only unflushed segment has about 10 MiB.
struct TracedSegment {
    tree: Tree,
    segment: PathBuf,
}

impl TracedSegment {
    fn new() -> Option<Self> {
        if !can_trace() {
            return None;
        }
        let tree = Tree::t4();
        let batch = |base| BatchSpec { value_len: 1000, ..BatchSpec::new(base) }.encode();
        let batches: Vec<_> = (3000..13_000).step_by(10).map(batch).collect();
        let segment = tree.t0(3000, "log");
        fs::write(&segment, batches.concat()).unwrap();
        fs::write(tree.t0(3000, "snapshot"), producer_snapshot::encode(&[])).unwrap();
        // Each batch exceeds the index interval, so all but the first have an entry.
        let mut offsets = Vec::new();
        let mut times = Vec::new();
        let size = i32::try_from(batches[0].len()).unwrap();
        for number in 1..1000_i32 {
            let last = (number * 10 + 9).to_be_bytes();
            offsets.extend([last, (number * size).to_be_bytes()].concat());
            times.extend((BatchSpec::new(3000 + i64::from(number) * 10).timestamp + 9).to_be_bytes());
            times.extend(last);
        }
        fs::write(tree.t0(3000, "index"), offsets).unwrap();
        fs::write(tree.t0(3000, "timeindex"), times).unwrap();
        Some(Self { tree, segment })
    }

    fn tracer(&self, options: &[&str]) -> Command {
        fs::create_dir(self.tree.path("calls")).unwrap();
        let mut command = test_host::command("strace", &self.tree.path("."));
        command.args(STRACE.split(' ')).arg("-P").arg(&self.segment).args(options);
        command.arg(BINARY).args(GLOBAL.split(' '));

        command
    }

    fn bytes_read(&self) -> u64 {
        let files = fs::read_dir(self.tree.path("calls")).unwrap();
        let calls: String = files.map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap()).collect();
        fs::remove_dir_all(self.tree.path("calls")).unwrap();
        calls.lines().filter_map(|call| call.rsplit_once(" = ")?.1.parse::<u64>().ok()).sum()
    }

    /// Runs a command with more options for `strace`. Returns the bytes that it read of the segment.
    fn run_with(&self, options: &[&str], words: &str) -> (u64, RunOutput) {
        let output = self.tracer(options).args(words.split(' ')).arg("--json").output();
        (self.bytes_read(), run_output(output.unwrap()))
    }

    #[track_caller]
    fn run(&self, words: &str) -> (u64, RunOutput) {
        let (bytes, ran) = self.run_with(&["--seccomp-bpf"], words);
        assert!(matches!(ran.exit, 0 | 3), "{words}: {ran:?}");
        (bytes, ran)
    }

    /// Returns how many times a command reads the segment. It may read a few batches more.
    #[track_caller]
    fn passes(&self, words: &str) -> u64 {
        let len = len_of(&self.segment);
        let (bytes, _) = self.run(words);
        assert!(bytes % len < 100_000, "{words}: {bytes} of {len}");
        bytes / len
    }

    /// Asserts that the next check reads the segment, and the one after it does not.
    #[track_caller]
    fn assert_scanned_once(&self) {
        assert_eq!([self.passes("preflight"), self.passes("preflight")], [1, 0]);
    }

    fn folder(&self) -> PathBuf {
        self.tree.path(&format!("state/scans-{}", nix::unistd::geteuid()))
    }

    fn records(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.folder()).into_iter().flatten();
        let files = entries.map(|entry| entry.unwrap().path());
        // An ordinary user also leaves notes for root here.
        files.filter(|path| !path.to_str().unwrap().ends_with(".doubt.scan")).collect()
    }
}

fn len_of(path: &Path) -> u64 {
    path.metadata().unwrap().len()
}

fn edit(path: &Path) -> File {
    File::options().write(true).open(path).unwrap()
}

#[test]
#[ignore = "slow"]
fn a_check_a_plan_its_job_and_the_next_check_read_a_torn_segment_once() {
    for hand_over in ["none", "verify", "clean"] {
        let Some(host) = TracedSegment::new() else { return };
        let len = len_of(&host.segment);
        edit(&host.segment).set_len(len - 5000).unwrap();
        let apply = format!("{APPLY} --hand-over {hand_over}");
        let steps = ["preflight", "recover", &apply, "preflight"];
        assert_eq!(steps.map(|step| host.passes(step)), [1, 0, 0, 0], "{hand_over}");
        assert_eq!(len_of(&host.segment), len / 1000 * 999);
    }
}

#[test]
fn scan_verify_and_a_read_only_session_always_read() {
    let Some(host) = TracedSegment::new() else { return };
    assert_eq!(host.passes("preflight --read-only"), 1);
    assert!(!host.folder().exists());
    let always = ["verify", "verify", "scan", "preflight --read-only"];
    assert_eq!(always.map(|command| host.passes(command)), [1; 4]);
    assert_eq!(host.run("preflight").0, 0);
}

#[test]
fn a_killed_scan_continues_inside_its_segment() {
    let Some(host) = TracedSegment::new() else { return };
    let (before, killed) = host.run_with(&["-e", "inject=pread64:signal=KILL:when=38"], "preflight");
    let len = len_of(&host.segment);
    assert!((8 * MIB..len).contains(&before), "{before}: {killed:?}");
    let (after, _) = host.run("preflight");
    assert!((len - before..=len - 8 * MIB).contains(&after), "{after}");
    assert_eq!(host.run("recover").0, 0);
}

#[test]
fn the_dashboard_stores_its_scan_and_uses_a_stored_one() {
    let Some(host) = TracedSegment::new() else { return };
    for expected in [len_of(&host.segment), 0] {
        let command = test_host::for_terminal(&host.tracer(&["--seccomp-bpf"]));
        let mut terminal = test_support::terminal::Terminal::open(command, (200, 50));
        terminal.wait_for("verdict", test_support::growth::reads::shows_verdict);
        terminal.type_keys("q");
        assert!(terminal.end());
        assert_eq!(host.bytes_read() / MIB, expected / MIB);
        assert_eq!(host.run("recover").0, 0);
    }
}

#[test]
fn the_repair_options_after_a_job_share_two_passes() {
    let Some(host) = TracedSegment::new() else { return };
    host.tree.add_partition("d1", "u-0", 0);
    host.tree.write("d1/u-0/00000000000000000000.log", BatchSpec::new(0).encode());
    host.tree.edit(&host.segment, |bytes| {
        let at = bytes.len() - 50_000;
        bytes[at] ^= 1;
    });
    host.run("preflight");
    let (bytes, ran) = host.run(&format!("{APPLY} --hand-over clean"));
    assert!(ran.summary()["job"].is_string(), "{ran:?}");
    assert!(bytes < 2 * len_of(&host.segment) + 2 * MIB, "{bytes}");
}

#[test]
fn a_repair_that_loses_no_offset_does_not_go_back_to_an_open_transaction() {
    let Some(host) = TracedSegment::new() else { return };
    let mut batches = [13_000, 13_010, 13_020].map(|offset| BatchSpec::new(offset).encode());
    batches[1][500] ^= 1;
    fs::write(host.tree.t0(13_000, "log"), batches.concat()).unwrap();
    fs::write(host.tree.t0(13_000, "snapshot"), open_transaction(12_990)).unwrap();
    host.tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 13000\n");
    let (bytes, ran) = host.run("preflight");
    assert!(ran.summary().to_string().contains("t-0=salvage"), "{ran:?}");
    assert!(bytes < 2 * MIB, "{bytes}");
}

#[test]
fn the_segment_before_a_torn_snapshot_is_read_once() {
    for flushed in [3000, 13_000] {
        let Some(host) = TracedSegment::new() else { return };
        // A roll on a full volume leaves these empty, and no offset index.
        for suffix in ["log", "snapshot"] {
            fs::write(host.tree.t0(13_000, suffix), "").unwrap();
        }
        host.tree.write("d1/recovery-point-offset-checkpoint", format!("0\n1\nt 0 {flushed}\n"));
        let steps = ["preflight", "preflight", "recover", APPLY];
        assert_eq!(steps.map(|step| host.passes(step)), [1, 0, 0, 0], "{flushed}");
    }
}
