//! Plans and applies in this process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanSpec, PlanStore, StoredPlan, Who, start_plan};
use krescue::terms::Timestamp;
use krescue::testing::disk::Storage;
use krescue::testing::engine::apply_here;
use krescue::testing::plan::{EvidenceSource, ReplicaEvidence};

use super::fixture::data_of;

/// Makes and stores the plan of `spec`.
pub fn stored(state: &Path, mut spec: PlanSpec) -> StoredPlan {
    spec.state_dir = Some(state.to_owned());
    let made = start_plan(spec).unwrap().join().unwrap();
    PlanStore::new(state).save(made).unwrap()
}

/// Applies a stored plan.
pub fn apply(storage: &dyn Storage, state: &Path, plan: &StoredPlan) -> JobOutcome {
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        let outcome = apply_here(storage, state, plan, &job_spec(plan), |_| ());
        // Until it calls exec, another test's child process holds this process's open files, including the lock of an
        // earlier apply.
        match &outcome {
            JobOutcome::Refused { cause } if cause.contains(".lock open for writing") && Instant::now() < end => {}
            _ => return outcome,
        }
    }
}

/// Returns the job spec that applies a plan.
pub fn job_spec(plan: &StoredPlan) -> JobSpec {
    let at = Timestamp(1_796_033_700_000);
    let mut spec = JobSpec::of(plan, at, Who::named("a test"), Confirmed::YesToAll);
    spec.threads = Some(2);
    spec
}

/// Returns every file below `dir` with its bytes, except the lock file.
pub fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    let mut paths = vec![dir.to_owned()];
    while let Some(path) = paths.pop() {
        for entry in std::fs::read_dir(&path).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                paths.push(path);
            } else if !path.ends_with(".lock") {
                let name = path.strip_prefix(dir).unwrap().to_owned();
                files.insert(name, read_sparse(&path));
            }
        }
    }
    files
}

/// Reads a file. The holes of a large one take no memory.
fn read_sparse(path: &Path) -> Vec<u8> {
    let len = usize::try_from(path.metadata().unwrap().len()).unwrap();
    if len < 1 << 20 {
        return std::fs::read(path).unwrap();
    }
    let mut bytes = vec![0; len];
    for (position, part) in data_of(path).unwrap() {
        bytes[position..position + part.len()].copy_from_slice(&part);
    }
    bytes
}

/// Copies a log dir, times included.
pub fn copy_tree(from: &Path, to: &Path) {
    let status = std::process::Command::new("cp").args(["-a", "--sparse=always"]).arg(from).arg(to).status().unwrap();
    assert!(status.success());
}

/// Returns the evidence of this host that broker 1 alone is in sync.
pub fn sole_replica_evidence(as_of: Timestamp) -> ReplicaEvidence {
    ReplicaEvidence {
        broker: Some(1),
        isr: vec![1],
        leader: Some(1),
        as_of,
        source: EvidenceSource::Disk,
        ends: Vec::new(),
    }
}
