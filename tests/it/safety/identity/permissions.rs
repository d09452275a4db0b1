//! Log dirs that krescue's user may not read are unknown. They are neither fatal nor empty.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};
use test_support::fixture::Tree;
use test_support::program::{RunOutput, run, run_output};
use test_support::skip::skip;
use test_support::test_host::{NOBODY, unprivileged_program};

/// A broker with the log dirs `d1` and `d2`, of which some paths are closed to the user who runs krescue.
struct ClosedLogDirs {
    tree: Tree,
    closed: &'static [&'static str],
}

fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

impl ClosedLogDirs {
    fn with_closed(closed: &'static [&'static str]) -> Self {
        let tree = Tree::t4();
        tree.add_log_dir("d2", 2);
        tree.add_partition("d2", "u-0", 1);
        fs::create_dir(tree.path("out")).unwrap();
        set_mode(&tree.path("out"), 0o777);
        set_mode(&tree.path("."), 0o755);

        for path in closed {
            // Root's files stay open to root, who stands for the broker's user.
            set_mode(&tree.path(path), if is_root() { 0o700 } else { 0o000 });
        }
        Self { tree, closed }
    }

    /// Returns a host whose readable files belong to another user than the one who runs krescue. Only root can set that up.
    fn of_another_user(closed: &'static [&'static str]) -> Option<Self> {
        if !is_root() {
            skip("root");
            return None;
        }
        Some(Self::with_closed(closed))
    }

    /// Runs krescue as a user who cannot read the closed paths. Root becomes `nobody` for that.
    fn run(&self, line: &str) -> RunOutput {
        let mut command = unprivileged_program(&self.tree.path("."));
        command.args("--log-dirs d1,d2 --state-dir out/state --kafka-version 4.4.0".split(' '));

        run_output(command.args(line.split(' ')).output().unwrap())
    }

    fn status(&self) -> Value {
        self.run("status --json").exits(3).lines().remove(0)
    }
}

impl Drop for ClosedLogDirs {
    fn drop(&mut self) {
        for path in self.closed {
            set_mode(&self.tree.path(path), 0o755);
        }
    }
}

#[track_caller]
fn assert_unknown(status: &Value) {
    assert_eq!(status["preflight"]["fatal"], 0, "{status}");
    for field in ["crash_cost_bytes", "scan_bytes", "bytes", "segments", "logs", "ends"] {
        assert_eq!(status[field], json!(null), "{field}");
    }
    assert_eq!(status["verdict"], "start_with_care", "{status}");
    let situation = status["situation"].as_str().unwrap();
    assert!(situation.starts_with("The state is unknown"), "{situation}");
}

#[test]
fn status_of_closed_log_dirs_is_unknown() {
    let status = ClosedLogDirs::with_closed(&["d1", "d2"]).status();
    assert_unknown(&status);
    assert_eq!(status["broker"], "unknown");
    assert_eq!(status["unreadable"].as_array().unwrap().len(), 2);
}

#[test]
fn status_of_a_closed_partition_dir_is_unknown() {
    let Some(host) = ClosedLogDirs::of_another_user(&["d1/t-0"]) else {
        return;
    };
    let status = host.status();
    assert_unknown(&status);
    assert_eq!(status["dirs"][0]["scan_bytes"], json!(null));
    assert_ne!(status["dirs"][1]["scan_bytes"], json!(null));
}

#[test]
fn volumes_reports_a_closed_log_dir_as_unknown() {
    let ran = ClosedLogDirs::with_closed(&["d2"]).run("volumes --json").exits(3);
    assert_eq!(ran.kind("volume")[1]["state"], "unknown");
    assert_eq!(ran.kind("volume")[1]["kafka"], json!(null));
    assert_eq!(ran.finding("unreadable")["severity"], "warning");
}

#[test]
fn status_in_text_names_no_fatal_finding() {
    let out = ClosedLogDirs::with_closed(&["d1", "d2"]).run("status").exits(3).out;
    assert!(out.contains("[unreadable]"), "{out}");
    assert!(out.contains("as root or as the broker's user"), "{out}");
    assert!(!out.contains("Startup failures") && !out.contains("repair"), "{out}");
}

#[test]
fn prometheus_leaves_out_what_is_unknown() {
    let host = ClosedLogDirs::with_closed(&["d1", "d2"]);
    host.run("status --prometheus out/k.prom").exits(3);
    let text = fs::read_to_string(host.tree.path("out/k.prom")).unwrap();
    assert!(!text.contains("crash_cost_bytes"), "{text}");
    assert!(!text.contains("severity=\"fatal\""), "{text}");
    let mut lines = text.lines();
    let gauge = lines.find(|line| line.starts_with("krescue_unreadable_log_dirs"));
    assert!(gauge.unwrap().ends_with(" 2"), "{text}");
}

#[test]
fn the_merged_table_shows_unknown_counts() {
    let host = ClosedLogDirs::with_closed(&["d1", "d2"]);
    host.tree.write("lines", host.status().to_string());
    let ran = run(&host.tree.path("."), &["status", "--merge", "lines"]);
    let out = ran.exits(3).out;
    let row: Vec<_> = out.lines().last().unwrap().split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect();
    // FATAL, LOSS and TO SCAN.
    assert_eq!([row[4], row[5], row[7]], ["unknown"; 3], "{out}");
}

/// Fails unless `line` reports the closed paths as unreadable and nothing as fatal or lost.
#[track_caller]
fn assert_only_unknown(host: &ClosedLogDirs, line: &str) {
    let ran = host.run(line).exits(3);
    assert_eq!(ran.finding("unreadable")["severity"], "warning");
    for finding in ran.kind("finding") {
        assert!(finding["severity"] != "fatal" && finding["severity"] != "loss", "{finding}");
    }
}

#[test]
fn preflight_of_closed_log_dirs_is_unknown() {
    assert_only_unknown(&ClosedLogDirs::with_closed(&["d1", "d2"]), "preflight --json");
}

#[test]
fn an_unknown_outcome_fails_at_the_level_loss() {
    let host = ClosedLogDirs::with_closed(&["d1", "d2"]);
    host.run("preflight --fail-on loss").exits(3);
    if let Some(host) = ClosedLogDirs::of_another_user(&["d1/t-0"]) {
        host.run("preflight --structure --fail-on loss").exits(3);
    }
}

#[test]
fn preflight_of_a_closed_partition_dir_is_unknown() {
    if let Some(host) = ClosedLogDirs::of_another_user(&["d1/t-0"]) {
        assert_only_unknown(&host, "preflight --json");
    }
}

#[test]
fn segments_of_a_closed_log_dir_are_unknown() {
    if let Some(host) = ClosedLogDirs::of_another_user(&["d2"]) {
        assert_only_unknown(&host, "segments --json");
    }
}

#[test]
fn segments_of_a_closed_partition_dir_are_unknown() {
    if let Some(host) = ClosedLogDirs::of_another_user(&["d1/t-0"]) {
        assert_only_unknown(&host, "segments --json");
    }
}

#[test]
fn the_dashboard_shows_a_closed_log_dir_as_unknown() {
    let Some(host) = ClosedLogDirs::of_another_user(&["d2"]) else {
        return;
    };
    let mut command = test_support::test_host::for_terminal(&unprivileged_program(&host.tree.path(".")));
    command.args(["--log-dirs", "d1,d2", "--state-dir", "out/state"]);

    let mut terminal = test_support::terminal::Terminal::open(command, (200, 40));
    terminal.see("t-0");
    let screen = terminal.see("d2 cannot be read");
    assert!(!screen.contains("fail") && !screen.contains("missing"), "{screen}");
    terminal.type_keys("q");
    assert!(terminal.end());
}

#[test]
fn a_dir_that_the_brokers_own_user_cannot_read_is_fatal() {
    let Some(host) = ClosedLogDirs::of_another_user(&["d1/t-0"]) else {
        return;
    };
    std::os::unix::fs::chown(host.tree.path("d1/meta.properties"), Some(NOBODY), None).unwrap();
    let status = host.status();
    assert_ne!(status["preflight"]["fatal"], 0, "{status}");
    assert_eq!(status["unreadable"], json!([]));
}

#[test]
fn status_names_a_saved_change_that_cannot_be_read() {
    let host = ClosedLogDirs::with_closed(&[]);
    fs::create_dir_all(host.tree.path("out/state/live/in-force")).unwrap();
    host.tree.write("out/state/live/in-force/x.json", "{");
    let changes = host.run("status --json").lines()[0]["in_force"].clone();
    assert_eq!(changes.as_array().unwrap().len(), 1, "{changes}");
    assert!(changes[0].as_str().unwrap().contains("x.json"), "{changes}");
}
