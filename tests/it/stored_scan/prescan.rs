//! The `prescan` service: its passes, its syncs, and what it survives. The other files here test the use of its scans.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::{Value, json};
use test_support::BINARY;
use test_support::fixture::{BatchSpec, Tree, segment};
use test_support::namespace::{inside, mount, mount_tmpfs, needs_root};
use test_support::program::{RunOutput, program, run};
use test_support::skip::skip;
use test_support::test_host::{self, NOBODY, program_as};
use test_support::tools::can_trace;
use test_support::volumes::{on_another_volume, remount_tmpfs};

const GLOBAL: &str = "--state-dir state --kafka-version 4.4.0 --json";
const OFTEN: &str = "--log-dirs d1 --interval 20ms";
const ONCE: &str = "--log-dirs d1 --interval 1h";

/// A running service, in a process group of its own.
struct Service {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Service {
    fn spawn(mut command: Command, tree: &Tree, options: &str) -> Self {
        command.arg("prescan").args(GLOBAL.split(' ')).args(options.split(' '));
        command.current_dir(tree.path(".")).process_group(0).stdout(Stdio::piped());
        let mut child = command.stderr(File::create(tree.path("stderr")).unwrap()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    fn start(tree: &Tree, options: &str) -> Self {
        Self::spawn(program(&tree.path(".")), tree, options)
    }

    /// Starts it under `strace`, which writes to the file `calls`.
    fn traced(tree: &Tree, tracing: &str, options: &str) -> Option<Self> {
        if !can_trace() {
            return None;
        }
        let mut command = test_host::command("strace", &tree.path("."));
        command.args(["-y", "-s0", "-o", "calls"]).args(tracing.split(' '));
        command.arg(BINARY);
        Some(Self::spawn(command, tree, options))
    }

    fn pass(&mut self) -> Value {
        let line: Value = serde_json::from_str(&self.lines.next().unwrap().unwrap()).unwrap();
        assert_eq!(line["kind"], "pass", "{line}");
        line
    }

    #[track_caller]
    fn pass_with(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        (0..500).map(|_| self.pass()).find(is_wanted).unwrap()
    }

    fn signal(&self, signal: Signal) {
        killpg(Pid::from_raw(self.child.id().cast_signed()), signal).unwrap();
    }

    #[track_caller]
    fn stop(mut self) {
        self.signal(Signal::SIGTERM);
        assert_eq!(self.child.wait().unwrap().code(), Some(0));
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        if self.child.try_wait().unwrap().is_none() {
            self.signal(Signal::SIGKILL);
            self.child.wait().unwrap();
        }
    }
}

fn command(tree: &Tree, words: &str) -> RunOutput {
    let line = format!("{words} {GLOBAL}");
    run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

fn skipped_bytes(tree: &Tree) -> u64 {
    command(tree, "preflight --log-dirs d1").summary()["skipped_bytes"].as_u64().unwrap_or(0)
}

fn bytes(pass: &Value) -> Value {
    json!([pass["scanned_bytes"], pass["unscanned_bytes"]])
}

fn reason(pass: &Value) -> Option<&str> {
    pass["problems"][0]["reason"].as_str()
}

fn append(tree: &Tree, bytes: &[u8]) {
    let mut file = File::options().append(true).open(tree.t0(3000, "log")).unwrap();
    file.write_all(bytes).unwrap();
}

#[test]
fn each_byte_is_scanned_once_across_passes_and_a_kill() {
    let tree = Tree::t4();
    let mut service = Service::start(&tree, OFTEN);
    assert_eq!(bytes(&service.pass()), json!([segment(3000).len(), 0]));
    assert_eq!(bytes(&service.pass()), json!([0, 0]));
    let batch = BatchSpec::new(4000).encode();
    append(&tree, &batch[..100]);
    let torn = service.pass_with(|pass| pass["unscanned_bytes"] == 100);
    assert_eq!((bytes(&torn), reason(&torn)), (json!([0, 100]), None));
    drop(service);
    append(&tree, &batch[100..]);
    let before = tree.fingerprint("d1");
    let mut service = Service::start(&tree, ONCE);
    assert_eq!(bytes(&service.pass()), json!([batch.len(), 0]));
    assert_eq!(tree.fingerprint("d1"), before);
    // The service does not count as a broker.
    command(&tree, "recover --log-dirs d1 --apply --yes-to-all").exits(0);
    service.stop();
}

#[test]
fn a_pass_reads_then_syncs_each_volume_once_then_saves() {
    let (tree, Some(other)) = (Tree::t4(), on_another_volume()) else {
        return;
    };
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "u-0", 1);
    std::os::unix::fs::symlink(other.path(), tree.path("d2/v-0")).unwrap();
    tree.add_partition("d2", "v-0", 1);
    let tracing = "-e trace=pread64,pwrite64,write,syncfs,fsync,fdatasync";
    let Some(mut service) = Service::traced(&tree, tracing, "--log-dirs d1,d2 --interval 1h") else {
        return;
    };
    // The linked partition is on a volume that is not synced.
    assert_eq!(bytes(&service.pass()), json!([2 * segment(0).len(), segment(0).len()]));
    service.stop();
    let calls = fs::read_to_string(tree.path("calls")).unwrap();
    let before: Vec<_> =
        calls.lines().take_while(|call| !(call.contains("write") && call.contains("/state/"))).collect();
    assert_eq!(before.iter().filter(|call| call.starts_with("syncfs(")).count(), 1, "{calls}");
    let reads = before.iter().take_while(|call| !call.starts_with("syncfs(")).filter(|call| call.contains(".log>"));
    let read: usize = reads.map(|call| call.rsplit_once("= ").unwrap().1.parse::<usize>().unwrap()).sum();
    assert!(read >= 2 * segment(0).len(), "{calls}");
    assert!(!calls.contains("sync("), "{calls}");
}

#[test]
fn a_disk_error_deletes_the_scans_and_outlasts_the_service() {
    // The second sync is that of the state dir, on the same volume.
    for (call, number) in [("syncfs", 1), ("syncfs", 2), ("pread64", 1)] {
        let tree = Tree::t4();
        Service::start(&tree, ONCE).pass();
        assert!(skipped_bytes(&tree) > 0);
        append(&tree, &BatchSpec::new(4000).encode());
        let tracing = match call {
            "syncfs" => format!("-e inject=syncfs:error=EIO:when={number}"),
            _ => format!("-f -e inject={call}:error=EIO -P {}", tree.t0(3000, "log").display()),
        };
        let Some(mut service) = Service::traced(&tree, &tracing, OFTEN) else {
            return;
        };
        for pass in [service.pass(), service.pass()] {
            assert_eq!(reason(&pass), Some("disk_error"), "{tracing}: {pass}");
        }
        service.stop();
        assert_eq!(fs::read_to_string(tree.path("stderr")).unwrap().matches("os error 5").count(), 1);
        let pass = Service::start(&tree, ONCE).pass();
        assert_eq!((bytes(&pass), reason(&pass)), (json!([0, null]), Some("disk_error")));
        assert_eq!(skipped_bytes(&tree), 0);
    }
}

#[test]
fn a_missing_log_dir_holds_up_no_other_and_is_scanned_when_it_appears() {
    let tree = Tree::t4();
    let mut service = Service::start(&tree, "--log-dirs d2,d1 --interval 20ms");
    let pass = service.pass();
    assert_eq!((bytes(&pass), reason(&pass)), (json!([segment(3000).len(), null]), Some("unreadable")));
    tree.add_log_dir("new", 2);
    tree.add_partition("new", "u-0", 1);
    fs::rename(tree.path("new"), tree.path("d2")).unwrap();
    let pass = service.pass_with(|pass| reason(pass).is_none());
    assert_eq!(bytes(&pass), json!([segment(0).len(), 0]));
}

#[test]
fn a_log_dir_that_is_unreadable_for_a_pass_keeps_its_scan() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    let pass = || bytes(&Service::start(&tree, "--log-dirs d1,d2 --interval 1h").pass());
    assert_eq!(pass(), json!([segment(3000).len(), 0]));
    fs::rename(tree.path("d1"), tree.path("away")).unwrap();
    assert_eq!(pass(), json!([0, null]));
    fs::rename(tree.path("away"), tree.path("d1")).unwrap();
    assert_eq!(pass(), json!([0, 0]));
}

#[test]
fn an_empty_or_formatted_mount_point_keeps_the_scans_of_its_volume() {
    let tree = Tree::t4();
    let pass = || Service::start(&tree, "--log-dirs d1,d2 --interval 1h").pass();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "u-0", 1);
    pass();
    fs::rename(tree.path("d1"), tree.path("volume")).unwrap();
    fs::create_dir(tree.path("d1")).unwrap();
    let unmounted = pass();
    assert_eq!((bytes(&unmounted), reason(&unmounted)), (json!([0, null]), Some("unreadable")));
    fs::copy(tree.path("volume/meta.properties"), tree.path("d1/meta.properties")).unwrap();
    assert_eq!(reason(&pass()), None);
    fs::remove_dir_all(tree.path("d1")).unwrap();
    fs::rename(tree.path("volume"), tree.path("d1")).unwrap();
    assert_eq!(bytes(&pass()), json!([0, 0]));
}

#[test]
fn a_broker_that_restarts_with_another_log_dir_is_followed() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "u-0", 1);
    let [first, second] = ["d1", "d2"].map(|dir| tree.path(dir).display().to_string());
    tree.write("server.properties", format!("log.dirs={first}\n"));
    let mut service = Service::start(&tree, "--config server.properties --interval 20ms");
    assert_eq!(service.pass()["partitions"], 1);
    tree.write("server.properties", format!("log.dirs={first},{second}\n"));
    let _broker =
        krescue::testing::disk::LogDirLock::acquire(&krescue::testing::disk::RealStorage, &tree.path("d1")).unwrap();
    let pass = service.pass_with(|pass| pass["partitions"] == 2);
    assert_eq!(bytes(&pass), json!([segment(0).len(), 0]));
}

#[test]
fn the_rate_limits_only_reads_from_the_disk() {
    let tree = Tree::t4();
    // At this rate the segment would take two minutes.
    let cached = Service::start(&tree, &format!("{ONCE} --rate 1KiB/s")).pass();
    assert!(cached["duration_ms"].as_u64().unwrap() < 60_000, "{cached}");
    if krescue::testing::settings::is_tmpfs(&tree.path(".")) {
        return skip("a temporary directory on a disk");
    }
    fs::remove_dir_all(tree.path("state")).unwrap();
    let file = File::open(tree.t0(3000, "log")).unwrap();
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
    let cold = Service::start(&tree, &format!("{ONCE} --rate {}", segment(3000).len())).pass();
    assert!(cold["duration_ms"].as_u64().unwrap() >= 800, "{cold}");
}

#[test]
fn a_full_or_deleted_state_dir_is_survived() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("state"), "size=100m");
    let mut service = Service::start(&tree, OFTEN);
    let pass = service.pass();
    assert_eq!(reason(&pass), Some("state_full"), "{pass}");
    assert_eq!(pass["unscanned_bytes"], segment(3000).len());
    // What cannot be saved is not read again and again.
    let pass = service.pass();
    assert_eq!((bytes(&pass), reason(&pass)), (json!([0, segment(3000).len()]), Some("state_full")));
    remount_tmpfs(&tree.path("state"), "size=200m");
    service.pass_with(|pass| pass["unscanned_bytes"] == 0);
    let folder = tree.path(&format!("state/prescan-{}", nix::unistd::geteuid()));
    fs::rename(folder, tree.path("state/old")).unwrap();
    service.pass_with(|pass| bytes(pass) == json!([segment(3000).len(), 0]));
    assert!(skipped_bytes(&tree) > 0);
}

#[test]
fn it_needs_neither_root_nor_write_access_to_the_log_dirs() {
    if !needs_root() {
        return;
    }
    let tree = Tree::t4();

    fs::create_dir_all(tree.path("state")).unwrap();
    for dir in [".", "state"] {
        std::os::unix::fs::chown(tree.path(dir), Some(65534), None).unwrap();
    }
    let command = program_as(NOBODY, &tree.path("."));
    let pass = Service::spawn(command, &tree, ONCE).pass();
    assert_eq!(bytes(&pass), json!([segment(3000).len(), 0]));
}

#[test]
fn bad_input_a_read_only_session_and_a_second_service_are_refused() {
    let tree = Tree::t4();
    let prescan = |option: &str| command(&tree, &format!("prescan --log-dirs d1 {option}"));
    for option in ["--interval=0s", "--interval=-1", "--interval=soon", "--rate=0"] {
        prescan(option).exits(2);
    }
    assert_eq!(prescan("--read-only").exits(4).summary()["error_code"], "read_only");
    let mut service = Service::start(&tree, ONCE);
    service.pass();
    assert_eq!(prescan("--interval=5").exits(4).summary()["error_code"], "state_dir_unusable");
}

#[test]
fn a_kernel_that_reports_no_write_errors_is_refused() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    tree.write("release", "5.7.19-generic\n");
    mount(&["--bind", tree.path("release").to_str().unwrap()], Path::new("/proc/sys/kernel/osrelease"));
    assert!(command(&tree, "prescan --log-dirs d1").exits(4).err.contains("5.7.19"));
    tree.write("release", "5.10.0\n");
    Service::start(&tree, ONCE).pass();
}

#[test]
fn a_corrupt_batch_is_reported_once_with_its_partition() {
    let changes: [fn(&mut Vec<u8>); 5] = [
        |bytes| bytes[100] ^= 1,
        |bytes| *bytes.last_mut().unwrap() ^= 1,
        // The base offset, and then the length.
        |bytes| bytes[1] ^= 1,
        |bytes| bytes[8] ^= 1,
        |bytes| bytes[..4096].fill(0),
    ];
    for change in changes {
        let tree = Tree::t4();
        tree.edit(&tree.t0(3000, "log"), change);
        let mut service = Service::start(&tree, OFTEN);
        service.pass_with(|pass| reason(pass).is_some());
        append(&tree, &BatchSpec::new(4000).encode());
        for _ in 0..4 {
            assert_eq!(reason(&service.pass()), Some("corrupt_batch"));
        }
        service.stop();
        let warnings = fs::read_to_string(tree.path("stderr")).unwrap();
        assert_eq!(warnings.matches("verify --partition t-0").count(), 1, "{warnings}");
    }
}

#[test]
fn a_missing_transaction_index_is_found_while_the_broker_runs() {
    let tree = Tree::t4();
    let batches = (2002..2992).step_by(10).map(|base| BatchSpec { value_len: 10, ..BatchSpec::new(base) }.encode());
    let segment: Vec<u8> =
        [test_support::fixture::aborted_transaction(2000)].into_iter().chain(batches).flatten().collect();
    fs::write(tree.t0(2000, "log"), segment).unwrap();
    // Only this index shows that the partition has transactions.
    fs::write(tree.t0(3000, "txnindex"), [0; 34]).unwrap();
    let _lock = test_support::lock::hold_lock_as_broker(&tree.path("d1"));
    let mut service = Service::start(&tree, OFTEN);
    let pass = service.pass_with(|pass| reason(pass).is_some());
    assert_eq!(reason(&pass), Some("transaction_index"), "{pass}");
    service.stop();
    let findings = command(&tree, "preflight --log-dirs d1").kind("finding");
    assert!(findings.iter().any(|finding| finding["file"] == "00000000000000002000.txnindex"), "{findings:?}");
}

#[test]
fn a_write_in_progress_and_a_truncation_are_no_corruption() {
    let tree = Tree::t4();
    let file = File::options().write(true).open(tree.t0(3000, "log")).unwrap();
    let len = segment(3000).len() as u64;
    append(&tree, &BatchSpec::new(4000).encode()[..100]);
    let mut service = Service::start(&tree, OFTEN);
    // The second length is preallocated space, in which the unfinished batch has a wrong checksum.
    for len in [len + 100, len + 1_000_000, len / 2 + 100, 0] {
        file.set_len(len).unwrap();
        for _ in 0..6 {
            assert_eq!(reason(&service.pass()), None, "{len}");
        }
    }
}

#[test]
fn a_folder_that_others_can_write_to_is_reported_until_it_is_private_again() {
    let tree = Tree::t4();
    let mut service = Service::start(&tree, OFTEN);
    service.pass();
    let folder = tree.path(&format!("state/prescan-{}", nix::unistd::geteuid()));
    let chmod = |words: &[&str]| {
        assert!(Command::new("chmod").args(words).arg(&folder).status().unwrap().success());
    };
    chmod(&["777"]);
    let pass = service.pass_with(|pass| reason(pass).is_some());
    assert_eq!((bytes(&pass), reason(&pass)), (json!([0, null]), Some("state_untrusted")));
    chmod(&["-R", "777"]);
    chmod(&["700"]);
    service.pass_with(|pass| reason(pass).is_none());
    assert!(skipped_bytes(&tree) > 0);
}

#[test]
fn a_group_is_trusted_only_while_it_can_write_the_log_dir() {
    let tree = Tree::t4();
    let chmod = |mode: &str, dir: &str| {
        assert!(Command::new("chmod").args(["-R", mode]).arg(tree.path(dir)).status().unwrap().success());
    };
    Service::start(&tree, OFTEN).pass();
    chmod("g-w", "d1");
    chmod("g+rwX", "state");
    assert_eq!(skipped_bytes(&tree), 0);
    chmod("g+rwX", "d1");
    assert!(skipped_bytes(&tree) > 0);
    assert_eq!(reason(&Service::start(&tree, OFTEN).pass()), None);
}
