//! A record of the state dir that cannot be read is reported, not skipped.

use std::fs;

use test_support::program::{RunOutput, run};

const JOB: &str = "20261130T101500-7f3a91c2";

fn jobs_with_spec(spec: &str) -> RunOutput {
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

fn with_damaged_audit(options: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    fs::create_dir(home.path().join("kept")).unwrap();
    fs::write(home.path().join("kept/audit.jsonl"), "{\"at\":\n").unwrap();
    run(home.path(), &[&["--state-dir", "kept", "audit"], options].concat()).exits(0)
}

#[test]
fn a_damaged_audit_does_not_claim_that_nothing_was_done() {
    let out = with_damaged_audit(&[]).out;
    assert!(out.contains("1 line cannot be read"), "{out}");
    assert!(!out.contains("has no entries"), "{out}");
}

#[test]
fn a_damaged_audit_is_reported_beside_json_output() {
    let ran = with_damaged_audit(&["--json"]);
    assert_eq!(ran.out, "");
    assert!(ran.err.contains("1 line cannot be read"), "{}", ran.err);
}
