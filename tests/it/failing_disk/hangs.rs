//! Commands on a broker of which one disk does not answer.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::Value;

use super::FailingDisk;

/// Runs a command while `fault` holds. Returns its JSON lines, of which the last one has the kind `last`.
fn lines_despite(fault: &str, words: &str, last: &str) -> Option<Vec<Value>> {
    let disk = FailingDisk::mount()?;
    disk.set(fault);
    let ran = disk.run_until(words, last);
    let named = format!("{} hangs", disk.tree.path("d1").display());
    assert!(ran.err.contains(&named), "{}", ran.err);
    Some(ran.lines())
}

fn verdict_of<'a>(lines: &'a [Value], partition: &str) -> Option<&'a str> {
    let mut partitions = lines.iter().filter(|line| line["kind"] == "partition");
    partitions.find(|line| line["dir_name"] == partition)?["verdict"].as_str()
}

#[test]
#[ignore = "slow"]
fn a_scan_goes_on_after_a_listing_that_hangs() {
    let Some(lines) = lines_despite("hang list /u-0", "scan", "summary") else {
        return;
    };
    assert_eq!(verdict_of(&lines, "u-0"), Some("unreadable"));
    assert_eq!(verdict_of(&lines, "t-0"), Some("recover"));
    assert!(verdict_of(&lines, "v-0").is_some());
}

#[test]
#[ignore = "slow"]
fn a_scan_goes_on_with_the_other_disk() {
    let Some(lines) = lines_despite("hang lookup /\nhang list /", "scan", "summary") else {
        return;
    };
    assert!(verdict_of(&lines, "t-0").is_none() && verdict_of(&lines, "v-0").is_some());
}

#[test]
fn preflight_forbids_the_start_on_a_disk_that_hangs() {
    let Some(lines) = lines_despite("hang lookup /\nhang list /", "preflight", "summary") else {
        return;
    };
    assert_eq!(lines.last().unwrap()["verdict"], "do_not_start");
}

#[test]
#[ignore = "slow"]
fn status_ends_although_every_read_hangs() {
    lines_despite("hang read /t-0\nhang read /u-0", "status", "status");
}

#[test]
fn a_certain_step_is_printed_while_the_scan_still_runs() {
    let Some(disk) = FailingDisk::mount() else {
        return;
    };
    std::fs::remove_file(disk.tree.path("disk/recovery-point-offset-checkpoint")).unwrap();
    disk.set(&format!("hang read {}", super::segment_path(1000)));
    let mut command = super::command(&disk.tree, "d1,unmounted", "preflight");
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let first = lines.find(|line| line.contains("START")).unwrap();
    disk.set("");
    assert!(first.contains("need not wait for the scan"), "{first}");
    assert!(lines.any(|line| line.starts_with("DO NOT START")));
    assert_eq!(child.wait().unwrap().code(), Some(3));
}
