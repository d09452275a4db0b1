//! A record of the state dir that cannot be read is reported, not skipped.

use std::fs;

use crate::support::program::{Ran, run};

const JOB: &str = "20261130T101500-7f3a91c2";

fn jobs_with_spec(spec: &str) -> Ran {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("kept/jobs").join(JOB);
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("spec.json"), spec).unwrap();
    run(home.path(), &["--state-dir", "kept", "jobs", "--json"])
}

#[test]
fn a_job_with_a_damaged_record_is_reported() {
    let finding = jobs_with_spec("{").exits(3).finding("state_unreadable");
    assert!(finding["text"].as_str().unwrap().contains(JOB), "{finding}");
}

#[test]
fn a_job_that_never_started_is_not_reported() {
    assert_eq!(jobs_with_spec("").exits(0).out, "");
}
