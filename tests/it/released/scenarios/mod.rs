//! Files that the releases from `1abdcf8b` on stored still open. `tests/golden/released/README.md` describes them.

mod admin;
mod compaction;
mod facts;
mod failed_reads;
mod losses;
mod plans;
mod remembered;
mod route;
mod running;

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use krescue::engine::PlanStore;
use krescue::plan::RecoveryPlan;
use lz4_flex::frame::FrameDecoder;
use serde_json::Value;
use test_support::program::{RunOutput, program, run_output};

use super::archive::{Archive, ROOT};

/// The released commits, oldest first.
const RELEASES: [&str; 5] = ["1abdcf8b", "753c681c", "fc862af5", "b715774f", "4f241081"];

/// Opens the archive `name` of every release.
fn archives(name: &str) -> impl Iterator<Item = Archive> {
    archives_since(RELEASES[0], name)
}

/// Opens the archive `name` of the release `first` and of each later one.
fn archives_since(first: &str, name: &str) -> impl Iterator<Item = Archive> {
    let at = RELEASES.iter().position(|release| *release == first).unwrap();
    RELEASES[at..].iter().map(move |commit| Archive::open(&format!("{commit}/{name}")))
}

fn folder(host: &str) -> PathBuf {
    Path::new(ROOT).join(host)
}

/// Runs `command` with the options under which the files of `host` were written.
fn on_host(host: &str, command: &str) -> RunOutput {
    // A cleanup is applied only by the real clock, and the files of real brokers were written by it.
    let by_real_clock = command.starts_with("cleanup") || matches!(host, "follower" | "broker" | "guarded");
    let clock = if by_real_clock { "" } else { "--now 1796041076517" };
    let line = format!(
        "--config {ROOT}/{host}/server.properties --state-dir {ROOT}/{host}/state --kafka-version 4.4.0 {clock} \
         {command} --json"
    );
    // The times in a server log have no zone.
    run_output(program(&folder(host)).env("TZ", "UTC").args(line.split_whitespace()).output().unwrap())
}

/// Applies the stored plan of `host`, and fails unless it is shown as the released program showed it.
fn apply_as_shown(archive: &Archive, host: &str, command: &str) -> RunOutput {
    let hash = archive.plan_hash(&format!("{host}-plan"));
    let ran = on_host(host, &format!("{command} --apply --yes {hash}"));
    assert_done(host, &ran);
    assert_eq!(ran.summary()["plan"], hash);
    let expected = format!("{host}-apply");
    let released = archive.expected_lines(&expected);
    let kinds: BTreeSet<_> = released.iter().filter_map(|line| line["kind"].as_str()).collect();
    assert!(kinds.contains("partition"), "{kinds:?}");
    // These two have the time and the job's id.
    for kind in kinds.into_iter().filter(|kind| !matches!(*kind, "run" | "summary")) {
        archive.assert_same_lines(&ran, kind, &expected);
    }
    let stored = archive.text(&format!("{host}/state/plans/{hash}/loss.json"));
    let audit = on_host(host, "audit").kind("audit").pop().unwrap();
    assert_includes(&audit["loss_account"], &serde_json::from_str(stored).unwrap());
    ran
}

/// Works like [`inside_alone`](super::inside_alone), for a host whose metadata log names addresses that krescue tries.
fn inside_offline() -> bool {
    test_support::namespace::inside_with(&["--net", "--pid", "--fork", "--mount-proc"])
}

fn assert_log_dirs(archive: &Archive, host: &str, expected: &str) {
    archive.assert_files(&folder(host), &["data1", "data2"], expected);
}

/// Fails unless the jobs, the backups and the audit of `host` are listed as the released program listed them.
fn assert_history(archive: &Archive, host: &str) {
    archive.assert_same_lines(&on_host(host, "jobs"), "job", &format!("{host}-jobs"));
    archive.assert_same_lines(&on_host(host, "audit"), "audit", &format!("{host}-audit"));
    let backups = on_host(host, "quarantine ls");
    let expected = format!("{host}-quarantine");
    if archive.expected_lines(&expected).is_empty() {
        assert!(backups.exits(0).kind("kept").is_empty());
    } else {
        archive.assert_same_lines(&backups, "kept", &expected);
    }
}

/// Fails unless `read` has every value of `stored`. Its objects may have more fields.
#[track_caller]
pub(crate) fn assert_includes(read: &Value, stored: &Value) {
    match (read, stored) {
        (Value::Object(_), Value::Object(fields)) => {
            for (name, value) in fields {
                assert!(value.is_null() || !read[name].is_null(), "{name} is lost in {read}");
                assert_includes(&read[name], value);
            }
        }
        (Value::Array(read), Value::Array(stored)) => {
            assert_eq!(read.len(), stored.len(), "{read:?} was {stored:?}");
            for (read, stored) in read.iter().zip(stored) {
                assert_includes(read, stored);
            }
        }
        _ => assert_eq!(read, stored),
    }
}

/// Opens a plan of `host`, and fails if anything in its file is not read.
///
/// Opening checks the hash, which covers the steps. The file also has the verdict and the findings of each partition.
fn open_whole(archive: &Archive, host: &str, hash: &str) -> RecoveryPlan {
    let stored = PlanStore::new(&folder(host).join("state")).find(hash).unwrap();
    assert_eq!(stored.hash, hash);
    let mut packed = archive.bytes(&format!("{host}/state/plans/{hash}/plan.jsonl.lz4"));
    let mut lines = Vec::<Value>::new();
    while !packed.is_empty() {
        let mut line = String::new();
        FrameDecoder::new(&mut packed).read_to_string(&mut line).unwrap();
        lines.push(serde_json::from_str(&line).unwrap());
    }
    let mut written = lines.remove(0);
    for chunk in &lines {
        let dir = usize::try_from(chunk[0].as_u64().unwrap()).unwrap();
        let partitions = written["log_dirs"][dir]["partitions"].as_array_mut().unwrap();
        partitions.extend(chunk[1].as_array().unwrap().iter().map(|row| {
            // A row is an array. In the plan, the verdict's fields are those of the partition.
            let mut partition = row[2].clone();
            for (field, column) in [("dir_name", 0), ("findings", 3), ("segments", 5)] {
                partition[field] = row[column].clone();
            }
            partition
        }));
    }
    assert_includes(&serde_json::to_value(&stored.plan).unwrap(), &written);
    stored.plan
}

/// Fails unless the job of `ran` ran to its end. The plan may leave something, such as an undecided partition.
#[track_caller]
fn assert_done(host: &str, ran: &RunOutput) {
    assert!(matches!(ran.exit, 0 | 3), "{ran:?}");
    let jobs = on_host(host, "jobs").kind("job");
    let job = jobs.iter().find(|job| job["id"] == ran.summary()["job"]);
    let state = &job.unwrap()["state"];
    assert!(state == "done" || state == "done_but_left", "{ran:?}");
}
