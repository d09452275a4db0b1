//! After an applied plan or its undo, `preflight` reports nothing that the plan has not announced.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use krescue::demo::DemoTree;
use krescue::testing::demo::write_broker;
use serde_json::Value;
use test_support::demo::write_only_copy;
use test_support::program::{RunOutput, run};
use test_support::random::Random;
use test_support::sweep;

/// The only replica in [`write_only_copy`]. It has a corrupt batch.
const SOLE: &str = "payments-1";
const REMOVES_MARKER: &str = "removes the clean-shutdown marker";
const PLANS: usize = 5;

/// The text of each problem, by its code, partition and severity.
type Problems = BTreeMap<[String; 3], String>;

/// A crashed broker with the files of real Kafka.
struct Node {
    home: tempfile::TempDir,
    tree: DemoTree,
    /// The commands that were applied.
    history: Vec<String>,
}

impl Node {
    fn new(has_sole_replica: bool) -> Self {
        let home = tempfile::tempdir().unwrap();
        let tree = if has_sole_replica { write_only_copy(home.path()) } else { write_broker(home.path()).unwrap() };
        Self { home, tree, history: Vec::new() }
    }

    fn run(&self, line: &str) -> RunOutput {
        let config = self.tree.config.display();
        let version = self.tree.kafka_version;
        // A cleanup takes no other time than the real one.
        let now = if line.starts_with("cleanup") { String::new() } else { format!("--now {}", self.tree.now.0) };
        let line = format!("--config {config} --kafka-version {version} {now} {line} --json");
        run(self.home.path(), &line.split_whitespace().collect::<Vec<_>>())
    }

    fn apply(&mut self, line: &str) -> RunOutput {
        self.history.push(line.to_owned());
        self.run(&format!("{line} --apply --yes-to-all"))
    }

    fn problems(&self) -> Problems {
        let findings =
            self.run("preflight").kind("finding").into_iter().filter(|finding| finding["severity"] != "routine");
        findings.map(|finding| (key(&finding), finding["text"].to_string())).collect()
    }

    fn verdict(&self) -> Value {
        self.run("preflight").summary()["verdict"].clone()
    }

    fn partitions(&self) -> Vec<PathBuf> {
        let entries = self.tree.log_dirs.iter().flat_map(|dir| fs::read_dir(dir).unwrap());
        let mut dirs: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        dirs.retain(|dir| dir.join("partition.metadata").exists() && !dir.ends_with("__cluster_metadata-0"));
        dirs.sort();
        dirs
    }

    /// Fails if `after` has a problem that is neither `known` nor announced by the output of the plan.
    #[track_caller]
    fn assert_announced(&self, plan: &RunOutput, known: &[&Problems], after: &Problems) {
        let announced: Vec<_> = plan.kind("finding").iter().map(key).collect();
        let summary = plan.summary();
        let losses = summary["loss_account"]["entries"].as_array().cloned().unwrap_or_default();
        for (problem @ [code, partition, severity], text) in after {
            // A plan that leaves a gap lists its offsets.
            let is_listed_gap = code == "segment_missing"
                && severity == "warning"
                && losses.iter().any(|loss| loss["partition"] == **partition && loss["last_offset"].is_i64());
            // Without its marker, Kafka cuts at damage that it would have left. The plan warns of that.
            let is_exposed = plan.out.contains(REMOVES_MARKER)
                && known
                    .iter()
                    .any(|problems| problems.keys().any(|key| key[0] == "crc_mismatch" && key[1] == *partition));
            let is_expected = known.iter().any(|problems| problems.contains_key(problem))
                || announced.iter().any(|key| key[..2] == problem[..2])
                || is_listed_gap
                || is_exposed;
            assert!(is_expected, "{problem:?} {text} after {:#?}", self.history);
        }
    }
}

fn key(finding: &Value) -> [String; 3] {
    let partition = finding["dir_name"].as_str().or(finding["partition"].as_str());
    [finding["code"].as_str(), partition, finding["severity"].as_str()].map(|part| part.unwrap_or_default().to_owned())
}

fn pick<'a, T>(random: &mut Random, all: &'a [T]) -> &'a T {
    &all[random.below(all.len())]
}

/// Returns a command that changes files. Most runs begin with a recovery.
fn any_plan(node: &Node, random: &mut Random) -> String {
    let partitions = node.partitions();
    let sole = partitions.iter().position(|dir| dir.ends_with(SOLE)).filter(|_| random.below(3) == 0);
    let dir = &partitions[sole.unwrap_or_else(|| random.below(partitions.len()))];
    let name = dir.file_name().unwrap().display();
    let names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let bases: Vec<usize> = names.filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect();
    let first = bases.iter().min().unwrap_or(&0);
    let last = bases.iter().max().unwrap_or(&0);
    let offset = first + random.below(last - first + 40);
    let hand_over = pick(random, &["none", "verify", "clean"]);
    let log_dir = pick(random, &node.tree.log_dirs).display();
    let repair = pick(random, &["salvage", "like-kafka", "like-kafka", "cut-here", "leave", "set-aside"]);
    let recovery = format!("recover --hand-over {hand_over} --decide {SOLE}={repair} --decide rest=best");
    if node.history.is_empty() && random.below(4) > 0 {
        return recovery;
    }
    let plans = [
        recovery,
        format!("recover --hand-over {hand_over} --decide rest=best"),
        format!("recover --partition {name}"),
        format!("truncate {name} --delete-from {offset}"),
        format!("truncate {name} --delete-from {offset} --hand-over verify"),
        format!("truncate {name} --delete-from {offset} --hand-over {hand_over}"),
        format!("truncate {name} {}", pick(random, &["--to-high-watermark", "--to-last-stable"])),
        format!("salvage {name} --no-other-copy"),
        format!("cleanup --free {}KiB --on {log_dir} --quarantine none", 1 + random.below(600)),
        "cleanup --past-retention --quarantine none".to_owned(),
        "cleanup --stale-files".to_owned(),
        format!("move {name} --to {log_dir}"),
        format!("move {name} --to {log_dir}"),
        "preflight --fix".to_owned(),
        "verify --fix".to_owned(),
        "accept-loss".to_owned(),
    ];
    pick(random, &plans).clone()
}

#[test]
#[ignore = "slow"]
fn no_sequence_of_plans_and_undos_ends_in_a_problem_that_was_not_announced() {
    let mut applied = 0;
    let seeds = sweep::seeds(0..120, 12);
    for seed in seeds.clone() {
        let mut random = Random::new(seed);
        let mut node = Node::new(random.below(4) > 0);
        let mut before = node.problems();
        for _ in 0..PLANS {
            let plan = node.apply(&any_plan(&node, &mut random));
            assert!(matches!(plan.exit, 0 | 2..=4), "seed {seed}: {plan:#?}");
            if plan.summary()["job"].is_null() {
                continue;
            }
            applied += 1;
            let mut after = node.problems();
            node.assert_announced(&plan, &[&before], &after);
            if random.below(3) == 0 {
                let undo = node.apply(&format!("undo {}", plan.summary()["plan"].as_str().unwrap()));
                let undone = node.problems();
                node.assert_announced(&undo, &[&before, &after], &undone);
                after = undone;
            }
            before = after;
        }
    }
    assert!(applied >= seeds.count(), "only {applied} plans were applied");
}

#[test]
fn a_confirmed_cut_and_an_accepted_loss_outlast_later_plans() {
    for is_accepted_by_file in [false, true] {
        let mut node = Node::new(true);
        node.apply(&format!("recover --decide {SOLE}=like-kafka --decide rest=best")).exits(0);
        if is_accepted_by_file {
            // Without its jobs, krescue does not know who has cut the log.
            fs::remove_dir_all(node.home.path().join("state")).unwrap();
            assert_eq!(node.verdict(), "do_not_start");
            node.apply("accept-loss").exits(0);
        }
        let other_dir = node.tree.log_dirs[1].display().to_string();
        for line in ["truncate orders-1 --delete-from 1001", &format!("move users-0 --to {other_dir}")] {
            node.apply(line).exits(0);
            assert_eq!(node.verdict(), "safe_to_start", "after {:#?}", node.history);
        }
        let moved = node.apply(&format!("move {SOLE} --to {other_dir}")).exits(0);
        assert_eq!(moved.out.contains("reports that loss again"), is_accepted_by_file);
        assert_eq!(node.verdict() == "do_not_start", is_accepted_by_file);
    }
}

#[test]
fn a_truncation_of_the_batch_at_the_log_start_leaves_an_empty_log() {
    let mut node = Node::new(true);
    node.apply("recover --hand-over clean --decide rest=best").exits(0);
    // The batch with the offsets 1660 and 1661 stays whole, as after `DeleteRecords`.
    let checkpoint = node.tree.log_dirs[0].join("log-start-offset-checkpoint");
    fs::write(checkpoint, "0\n1\npayments 1 1661\n").unwrap();
    let plan = node.apply(&format!("truncate {SOLE} --delete-from 1661")).exits(0);
    assert_eq!(plan.finding("whole_batch_cut")["offset"], 1660);
    let logs = fs::read_dir(node.tree.log_dirs[0].join(SOLE)).unwrap().map(Result::unwrap);
    let logs = logs.filter(|entry| entry.path().extension().is_some_and(|extension| extension == "log"));
    let logs: Vec<_> = logs.map(|entry| (entry.file_name(), entry.metadata().unwrap().len())).collect();
    assert_eq!(logs, [("00000000000000001661.log".into(), 0)]);
    assert_eq!(node.verdict(), "safe_to_start");
    node.apply(&format!("undo {}", plan.summary()["plan"].as_str().unwrap())).exits(0);
    assert_eq!(node.verdict(), "safe_to_start");
}

#[test]
fn a_plan_says_that_kafka_will_scan_what_the_marker_has_spared() {
    let mut node = Node::new(true);
    node.apply("recover --hand-over clean --decide rest=best").exits(0);
    for (hand_over, is_removed) in [("none", true), ("verify", true), ("clean", false)] {
        let line = format!(
            "--config server.properties --kafka-version 4.4.0 truncate {SOLE} --delete-from 2000 --hand-over {hand_over}"
        );
        let plan = run(node.home.path(), &line.split(' ').collect::<Vec<_>>()).exits(3);
        assert_eq!(plan.out.contains(REMOVES_MARKER), is_removed, "{hand_over}: {}", plan.out);
    }
}

#[test]
fn after_a_crash_a_truncation_leaves_no_damage_in_the_last_segment() {
    let mut node = Node::new(true);
    // The recovery point is then after the corrupt batch at offset 1660.
    node.apply(&format!("recover --hand-over verify --decide {SOLE}=leave --decide rest=best")).exits(0);
    let refused = node.apply(&format!("truncate {SOLE} --delete-from 1724")).exits(4);
    assert!(refused.err.contains("is damaged at offset 1660"), "{}", refused.err);
    node.apply(&format!("truncate {SOLE} --delete-from 1660")).exits(0);
    assert_eq!(node.verdict(), "safe_to_start");
}
