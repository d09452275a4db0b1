//! Commands on a broker of which one disk does not answer.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::sync::mpsc;
use std::time::Duration;

use serde_json::Value;

use super::{FailingDisk, command};

/// Runs a command while `fault` holds. Returns its JSON lines up to the last one, which has the kind `last`.
///
/// The process cannot exit before the disk answers, so the fault ends after that line.
fn lines_despite(fault: &str, words: &str, last: &str) -> Option<Vec<Value>> {
    let disk = FailingDisk::mount()?;
    disk.set(fault);
    let mut command = command(&disk.tree, "d1,d2", words);
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let (out, (sender, receiver)) = (child.stdout.take().unwrap(), mpsc::channel());
    std::thread::spawn(move || {
        BufReader::new(out)
            .lines()
            .try_for_each(|it| sender.send(it.unwrap()))
    });
    let mut lines: Vec<Value> = Vec::new();
    while lines.last().is_none_or(|it| it["kind"] != last) {
        let Ok(line) = receiver.recv_timeout(Duration::from_secs(120)) else {
            break;
        };
        lines.push(serde_json::from_str(&line).unwrap());
    }
    disk.set("");
    let err = String::from_utf8(child.wait_with_output().unwrap().stderr).unwrap();
    assert!(
        lines.last().is_some_and(|it| it["kind"] == last),
        "{lines:?}\n{err}"
    );
    assert!(
        err.contains(&format!("{} hangs", disk.tree.path("d1").display())),
        "{err}"
    );
    Some(lines)
}

fn verdict_of<'a>(lines: &'a [Value], partition: &str) -> Option<&'a str> {
    let mut partitions = lines.iter().filter(|it| it["kind"] == "partition");
    partitions.find(|it| it["dir_name"] == partition)?["verdict"].as_str()
}

#[test]
fn a_scan_goes_on_after_a_listing_that_hangs() {
    let Some(lines) = lines_despite("hang list /u-0", "scan", "summary") else {
        return;
    };
    assert_eq!(verdict_of(&lines, "u-0"), Some("unreadable"));
    assert_eq!(verdict_of(&lines, "t-0"), Some("recover"));
    assert!(verdict_of(&lines, "v-0").is_some());
}

#[test]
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
fn status_ends_although_every_read_hangs() {
    lines_despite("hang read /t-0\nhang read /u-0", "status", "status");
}
