//! Disks that have bad sectors or hang, and their evacuation.

mod evacuation;
mod export;
mod hangs;
mod interrupted;
mod small_files;

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use test_support::fixture::{Tree, file_name};
use test_support::namespace::{inside, needs_root};
use test_support::program::{RunOutput, program, run_output};
use test_support::skip::skip;
use test_support::tools::can_run;

const APPLY: &str = "--apply --yes-to-all";

/// Returns a crashed broker with `t-0` and `u-0` in `d1`, and `v-0` in `d2`, which was closed cleanly.
fn broker() -> Tree {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 1);
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "v-0", 1);
    tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 10\n");
    tree.write("d2/replication-offset-checkpoint", "0\n1\nv 0 1000\n");
    tree.write("d2/.kafka_cleanshutdown", "");
    tree
}

/// Returns the command `words` with `--json`, for a broker with these log dirs.
fn command(tree: &Tree, log_dirs: &str, words: &str) -> Command {
    let mut command = program(&tree.path(""));
    command.args(["--log-dirs", log_dirs, "--state-dir", "state", "--kafka-version", "4.4.0"]);
    command.args(["--now", "1700000100000"]);
    command.args(words.split(' ')).arg("--json");
    command
}

fn krescue(tree: &Tree, log_dirs: &str, words: &str) -> RunOutput {
    run_output(command(tree, log_dirs, words).output().unwrap())
}

/// Returns the path of a segment of `t-0` on a [`FailingDisk`].
fn segment_path(base: i64) -> String {
    format!("/t-0/{}", file_name(base, "log"))
}

/// The log dir `d1` on a disk that fails on request and cannot be written. Its real files are in `disk`.
struct FailingDisk {
    server: Child,
    tree: Tree,
}

impl FailingDisk {
    /// Returns the disk inside a mount namespace, and `None` outside, after the test has run in one.
    fn mount() -> Option<Self> {
        if !needs_root() {
            return None;
        }
        if fs::File::open("/dev/fuse").is_err() {
            skip("FUSE");
            return None;
        }
        if !can_run(&["python3", "--version"]) || !inside() {
            return None;
        }
        let tree = broker();
        fs::rename(tree.path("d1"), tree.path("disk")).unwrap();
        fs::create_dir(tree.path("d1")).unwrap();
        tree.write("faults", "");
        let mut server = Command::new("python3");
        server.args(["-c", include_str!("failing_fs.py")]);
        server.args(["disk", "d1", "faults", "reads"].map(|name| tree.path(name)));
        let mut server = server.stdout(Stdio::piped()).spawn().unwrap();
        let ready = BufReader::new(server.stdout.take().unwrap()).lines().next();
        assert_eq!(ready.unwrap().unwrap(), "mounted");
        Some(Self { server, tree })
    }

    /// Replaces the faults. `failing_fs.py` describes the lines.
    fn set(&self, faults: &str) {
        self.tree.write("faults.new", faults);
        fs::rename(self.tree.path("faults.new"), self.tree.path("faults")).unwrap();
    }

    fn break_sector(&self, base: i64, position: u64) {
        self.set(&format!("bad {} {position} {}", segment_path(base), position + 4096));
    }

    fn run(&self, words: &str) -> RunOutput {
        krescue(&self.tree, "d1,d2", words)
    }

    /// Runs a command that must print a line of the kind `last`. The faults end then, because it cannot exit before.
    fn run_until(&self, words: &str, last: &str) -> RunOutput {
        let mut command = command(&self.tree, "d1,d2", words);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let out = BufReader::new(child.stdout.take().unwrap());
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || out.lines().try_for_each(|line| sender.send(line.unwrap())));
        let mut text = String::new();
        let mut has_ended = false;
        while !has_ended && let Ok(line) = receiver.recv_timeout(Duration::from_mins(2)) {
            has_ended = line.starts_with(&format!(r#"{{"kind":"{last}""#));
            text = text + &line + "\n";
        }
        self.set("");
        let mut output = child.wait_with_output().unwrap();
        output.stdout = text.into_bytes();
        let ran = run_output(output);
        assert!(has_ended, "{}\n{}", ran.out, ran.err);
        ran
    }
}

impl Drop for FailingDisk {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
        let _ = nix::mount::umount2(&self.tree.path("d1"), nix::mount::MntFlags::MNT_DETACH);
    }
}
