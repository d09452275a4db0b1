//! The commands whose growth is measured, in an order in which they can run on one pair of clusters.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

/// The options of every run.
pub const GLOBAL: &str = "--state-dir state --config primary/server.properties --kafka-version 4.3.1";
/// The time of the demo. A cleanup cannot be applied with it.
const NOW: &str = "--now=1796079275020";
/// The sources of every `mirror` command.
const SOURCES: &str = "--mm2 mm2.properties --cluster primary=primary/data1,primary/data2 --cluster secondary=secondary/data1,secondary/data2";

/// Commands that read the log dirs of one broker and change nothing.
pub const INSPECTIONS: [&str; 11] = [
    "status",
    "preflight",
    "scan",
    "verify",
    "volumes",
    "segments",
    "segments t0-0",
    "export t0",
    "metadata check",
    "metadata show",
    "dump primary/data1/__cluster_metadata-0/00000000000000000000.log --records",
];

/// Commands that show a plan.
pub const PLANS: [&str; 7] = [
    "recover",
    "cleanup --free 900G --on primary/data1 --quarantine none",
    "cleanup --past-retention --quarantine none",
    "truncate t0-0 --to-offset 1",
    "move t0-0 --to primary/data2",
    "salvage t0-0",
    "balance",
];

/// Commands that read both clusters.
pub const MIRROR: [&str; 6] = [
    "mirror flows",
    "mirror translate --all",
    "mirror failover primary->secondary --csv offsets",
    "mirror lint",
    "mirror promote primary->secondary",
    "mirror facts",
];

/// Commands that change the log dirs, or that read the output of the one before. `PLAN` stands for the plan in that output.
pub const CHANGES: [&str; 8] = [
    "status --json",
    "status --merge previous",
    "recover --apply --yes-to-all --json",
    "undo PLAN --apply --yes-to-all",
    "audit",
    "quarantine ls",
    "move t0-0 --to primary/data2 --apply --yes-to-all",
    "cleanup --past-retention --quarantine none --apply --yes-to-all",
];

/// Damage to partition `t0-0` that sends `recover` down another path. Each adds to the one before.
pub const DAMAGE: [&str; 4] = ["corrupt snapshots", "no snapshots", "first segment torn", "no indexes"];

/// Applies an entry of [`DAMAGE`].
pub fn damage(folder: &Path, how: &str) {
    let log_dir = folder.join("primary/data1");
    let dir = folder.join("primary/data1/t0-0");
    let with_suffix = |suffix: &str| -> Vec<_> {
        let paths = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
        paths.filter(|path| path.extension().is_some_and(|extension| extension == suffix)).collect()
    };
    let remove_all = |suffix: &str| {
        for path in with_suffix(suffix) {
            fs::remove_file(path).unwrap();
        }
    };
    let points = log_dir.join("recovery-point-offset-checkpoint");
    match how {
        // With everything flushed, the producer state is rebuilt from all segments at once.
        "corrupt snapshots" => {
            for path in with_suffix("log") {
                fs::write(path.with_extension("snapshot"), "corrupt").unwrap();
            }
            fs::copy(log_dir.join("replication-offset-checkpoint"), points).unwrap();
        }
        "no snapshots" => remove_all("snapshot"),
        "first segment torn" => {
            fs::write(points, "0\n0\n").unwrap();
            let first = dir.join(format!("{:020}.log", 0));
            fs::write(&first, &fs::read(&first).unwrap()[..100]).unwrap();
        }
        _ => remove_all("index"),
    }
}

/// Returns the command for `words` in `folder`. Its output goes to the files `out` and `err` there.
pub fn command(binary: &Path, folder: &Path, words: &str) -> Command {
    let mut words = words.to_owned();
    if words.ends_with("previous") {
        fs::rename(folder.join("out"), folder.join("previous")).unwrap();
    }
    if words.contains("PLAN") {
        let out = fs::read_to_string(folder.join("out")).unwrap();
        let summary: serde_json::Value = serde_json::from_str(out.lines().last().unwrap()).unwrap();
        words = words.replace("PLAN", summary["plan"].as_str().unwrap());
    }
    let mut command = Command::new(binary);
    command.args(GLOBAL.split(' ')).args(words.split(' '));
    if !(words.starts_with("cleanup") && words.contains("--apply")) {
        command.arg(NOW);
    }
    if words.starts_with("mirror") {
        command.args(SOURCES.split(' '));
    }
    let file = |name: &str| fs::File::create(folder.join(name)).unwrap();
    command.env_clear().current_dir(folder).stdin(Stdio::null());
    command.stdout(file("out")).stderr(file("err"));
    command
}

/// Fails unless the last command did its work: a refusal is cheap at any size.
pub fn check_exit(folder: &Path, words: &str, exit: Option<i32>) {
    let err = fs::read_to_string(folder.join("err")).unwrap();
    assert!(matches!(exit, Some(0 | 3)), "{words}: {exit:?}\n{err}");
}
