//! After a power cut during an apply, a rerun reaches the planned result and an undo restores the original state.
//!
//! The files are any that the power cut may leave, each with its original inode. The journal is as written, as last
//! synced, or in between.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use krescue::engine::{JobOutcome, PlanSpec, PlanStore, StoredPlan, plan_undo};
use krescue::plan::{HandOver, OnLoss};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::engine::TruncationSpec;
use krescue::testing::plan::TruncationTarget;
use test_support::apply::{apply, contents, copy_tree, sole_replica_evidence, stored};
use test_support::fixture::{BATCH, BatchSpec, SEGMENT, Tree};
use test_support::power_cut::{CUTS_ONE_IN, CrashState, Files, Recording, RecordingStorage};
use test_support::storage::StoppingStorage;
use test_support::sweep;
use test_support::volumes::fast_tempdir;

use crate::jobs::staging_dirs::three_logs;

const NOW: Timestamp = Timestamp(1_700_000_100_000);

/// A host on which the power is cut.
struct ResumeCase(tempfile::TempDir);

impl ResumeCase {
    fn of(tree: &Tree) -> Self {
        let host = Self(fast_tempdir());
        for dir in ["root", "inodes", "state"] {
            std::fs::create_dir(host.path(dir)).unwrap();
        }
        copy_tree(&tree.path("d1"), &host.path("root/d1"));
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn spec(&self) -> PlanSpec {
        let mut spec = PlanSpec::new(vec![self.path("root/d1")], KafkaVersion::NEWEST_KNOWN, NOW);
        spec.hand_over = HandOver::Clean;
        spec.decisions.others = OnLoss::LikeKafka;
        spec.quarantine = Some(self.path("root/quarantine"));
        spec
    }

    fn apply(&self, plan: &StoredPlan) -> JobOutcome {
        apply(&StoppingStorage::never(), &self.path("state"), plan)
    }

    /// Returns the log dir's files, without krescue's temporary files.
    fn files(&self) -> Files {
        let mut files = contents(&self.path("root/d1"));
        files.retain(|path, _| !path.to_string_lossy().ends_with(".krescue.tmp"));
        files
    }
}

/// How much of the written journal survives a power cut.
#[derive(Debug, Clone, Copy)]
enum Journal {
    All,
    Synced,
    Half,
}

/// Restores the state dir as a power cut leaves it. Journals are append-only, and are synced once all removed data is
/// in the quarantine.
fn put_state(host: &ResumeCase, recording: &Recording, event: usize, journal: Journal) {
    let state = host.path("state");
    std::fs::remove_dir_all(&state).unwrap();
    let synced = recording.first_sync();
    for (path, all) in recording.beside(event) {
        let is_journal = path.starts_with("journals");
        let durable = if event > synced { recording.beside(synced).get(path).map_or(0, Vec::len) } else { 0 };
        let of_journal = match journal {
            Journal::All => all.len(),
            Journal::Synced => durable,
            Journal::Half => usize::midpoint(durable, all.len()),
        };
        let len = if is_journal { of_journal } else { all.len() };
        let path = state.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, &all[..len]).unwrap();
    }
}

#[derive(Debug, Default)]
struct Counts {
    trees: usize,
    by_hash: usize,
    anew: usize,
    undone: usize,
    untouched: usize,
}

struct Drive<'a> {
    host: &'a ResumeCase,
    spec: &'a dyn Fn(&ResumeCase) -> PlanSpec,
    plan: &'a StoredPlan,
    recording: &'a Recording,
    before: Files,
    end: Files,
    counts: Counts,
    failures: Vec<String>,
}

impl Drive<'_> {
    fn put(&self, left: &CrashState<'_>, journal: Journal) {
        self.recording.put(left);
        put_state(self.host, self.recording, left.event, journal);
    }

    /// Reruns the plan by its hash, or makes a new plan if that is refused.
    fn rerun(&mut self, left: &CrashState<'_>, journal: Journal) {
        self.put(left, journal);
        let mut outcome = self.host.apply(self.plan);
        if outcome == JobOutcome::Done {
            self.counts.by_hash += 1;
        } else {
            let made = stored(&self.host.path("state"), (self.spec)(self.host));
            let first = outcome;
            outcome = self.host.apply(&made);
            self.counts.anew += 1;
            self.failures.push(format!("{}, {journal:?}: {first:?}", left.what));
            if outcome != JobOutcome::Done {
                let what = format!("{}, {journal:?}: {first:?}, anew {outcome:?}", left.what);
                self.failures.push(what);
                return;
            }
        }
        let found = self.host.files();
        if found != self.end {
            let what = format!("{}, {journal:?}, rerun: {}", left.what, differ(&found, &self.end));
            self.failures.push(what);
        }
    }

    fn undo(&mut self, left: &CrashState<'_>, journal: Journal) {
        self.put(left, journal);
        let state = self.host.path("state");
        let what = match plan_undo(&state, &self.plan.hash, NOW) {
            Ok(made) => {
                let undo = PlanStore::new(&state).save(made).unwrap();
                let outcome = self.host.apply(&undo);
                self.counts.undone += 1;
                (outcome != JobOutcome::Done).then(|| format!("{outcome:?}"))
            }
            // Nothing was done yet; the journal may not be there either.
            Err(_) if self.host.files() == self.before => {
                self.counts.untouched += 1;
                None
            }
            Err(error) => Some(format!("{error}")),
        };
        let found = self.host.files();
        let what = what.or_else(|| (found != self.before).then(|| differ(&found, &self.before)));
        if let Some(what) = what {
            self.failures.push(format!("{}, {journal:?}, undo: {what}", left.what));
        }
    }
}

fn differ(found: &Files, want: &Files) -> String {
    let names: std::collections::BTreeSet<&PathBuf> = found.keys().chain(want.keys()).collect();
    let len = |files: &Files, name: &Path| files.get(name).map(Vec::len);
    names
        .into_iter()
        .filter(|name| found.get(*name) != want.get(*name))
        .map(|name| {
            let found = len(found, name);
            let want = len(want, name);
            format!("{}: {found:?}, not {want:?}", name.display())
        })
        .collect::<Vec<_>>()
        .join("; ")
}

/// Cuts the power at every point of an apply, then resumes or undoes it. Returns the counts of the outcomes.
fn everywhere(name: &str, tree: &Tree, spec: &dyn Fn(&ResumeCase) -> PlanSpec) -> Counts {
    let host = ResumeCase::of(tree);
    let plan = stored(&host.path("state"), spec(&host));
    let [root, state, inodes] = ["root", "state", "inodes"].map(|name| host.path(name));
    let before = host.files();
    let storage = RecordingStorage::beside(&root, &state, &inodes);
    let outcome = apply(&storage, &state, &plan);
    assert_eq!(outcome, JobOutcome::Done, "{name}");
    let recording = storage.into_recording();
    let mut drive = Drive {
        host: &host,
        spec,
        plan: &plan,
        recording: &recording,
        before,
        end: host.files(),
        counts: Counts::default(),
        failures: Vec::new(),
    };
    assert!(drive.before != drive.end, "{name}");
    recording.trees(3, |left| {
        drive.counts.trees += 1;
        let journals = [Journal::All, Journal::Synced, Journal::Half];
        let journal = journals[drive.counts.trees % journals.len()];
        drive.rerun(left, journal);
        drive.undo(left, journal);
    });
    assert!(
        drive.failures.is_empty(),
        "{name}: {} failures of {:?}\n{}",
        drive.failures.len(),
        drive.counts,
        drive.failures.join("\n")
    );
    let counts = &drive.counts;
    sweep::assert_enough(
        counts.trees > sweep::share(30, CUTS_ONE_IN) && counts.undone > sweep::share(3, CUTS_ONE_IN),
        format_args!("{counts:?}"),
    );
    // Every apply resumes by its hash, and can be undone once it has changed something.
    let taken_back = counts.undone + counts.untouched;
    assert_eq!((counts.by_hash, taken_back), (counts.trees, counts.trees), "{counts:?}");
    drive.counts
}

#[test]
fn a_recovery_that_truncates_and_rebuilds_can_be_resumed_or_undone() {
    let tree = Tree::t4_unflushed();
    for suffix in ["log", "index", "timeindex"] {
        std::fs::remove_file(tree.t0(3000, suffix)).unwrap();
    }
    tree.edit(&tree.t0(2000, "log"), |bytes| bytes.truncate(SEGMENT - 100));
    std::fs::remove_file(tree.t0(1000, "index")).unwrap();
    tree.edit(&tree.t0(2000, "timeindex"), |bytes| bytes[5] ^= 1);
    tree.write("d1/t-0/00000000000000009000.index", "orphan");
    println!("{:?}", everywhere("torn", &tree, &ResumeCase::spec));
}

#[test]
fn a_recovery_with_a_shared_staging_dir_can_be_resumed_or_undone() {
    println!("{:?}", everywhere("shelved", &three_logs(), &ResumeCase::spec));
}

#[test]
fn a_recovery_that_deletes_segments_can_be_resumed_or_undone() {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[BATCH * 50 + 300] ^= 1);
    println!("{:?}", everywhere("flipped", &tree, &ResumeCase::spec));
}

/// The original segment is renamed to its first piece before the other pieces are copied from it, or is replaced by a
/// later piece afterwards.
#[test]
fn a_segment_split_can_be_resumed_or_undone() {
    let far = 1 << 32;
    for (bases, point) in [([3500, 3510, far], far), ([3010, 3000, far], 3000)] {
        let tree = Tree::t4();
        let batches = bases.map(|base| BatchSpec::new(base).encode());
        tree.edit(&tree.t0(3000, "log"), |bytes| *bytes = batches.concat());
        let points = format!("0\n1\nt 0 {point}\n");
        tree.write("d1/recovery-point-offset-checkpoint", points);
        println!("{:?}", everywhere("split", &tree, &ResumeCase::spec));
    }
}

#[test]
fn a_trim_under_an_untrusted_marker_can_be_resumed_or_undone() {
    let tree = Tree::t4();
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 4000\n");
    tree.write("d1/.kafka_cleanshutdown", r#"{"version":0,"brokerEpoch":77}"#);
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.resize(1 << 18, 0));
    for hand_over in [HandOver::Verify, HandOver::Clean] {
        let counts = everywhere("distrusted", &tree, &|host| {
            let mut spec = host.spec();
            spec.distrusts_marker = true;
            spec.hand_over = hand_over;
            spec
        });
        println!("{counts:?}");
    }
}

#[test]
fn a_truncation_can_be_resumed_or_undone() {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    let counts = everywhere("truncated", &tree, &|host| {
        let mut spec = host.spec();
        let mut truncation = TruncationSpec::default();
        let target = TruncationTarget::Offset(Offset(1500));
        truncation.targets.insert(TopicPartition::new("t", 0), target);
        spec.replicas = Arc::new(|_| Some(sole_replica_evidence(NOW)));
        spec.truncation = Some(truncation);
        spec
    });
    println!("{counts:?}");
}

#[test]
fn a_salvage_can_be_resumed_or_undone() {
    let tree = crate::salvage::damaged();
    for is_standalone in [true, false] {
        let spec = |host: &ResumeCase| {
            crate::salvage::spec(&host.path("root/d1"), &host.path("root/quarantine"), is_standalone)
        };
        println!("{:?}", everywhere("salvaged", &tree, &spec));
    }
}
