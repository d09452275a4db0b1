//! A partition from which Kafka would delete valid records stays unchanged until a repair is chosen.

use std::fs;

use test_support::fixture::{BATCH, BatchSpec, SEGMENT, Tree, segment};

use super::recover_apply::run_suggested;
use super::recover_decide::recover;

/// The first offset that a segment at 0 cannot have by its index.
const FAR: i64 = 3_000_000_000;

/// A partition that needs a decision, and the repair options that work for it.
struct Case {
    reason: &'static str,
    tree: Tree,
    options: &'static [&'static str],
}

fn cases() -> Vec<Case> {
    let case = |reason, options, damage: fn(&Tree)| {
        let tree = Tree::t4_unflushed();
        damage(&tree);
        Case { reason, tree, options }
    };
    let all = &["like-kafka", "cut-here", "leave"];
    vec![
        case("BatchesBehindCut", all, |tree| {
            tree.edit(&tree.t0(1000, "log"), |bytes| bytes[57_650] ^= 0xff);
        }),
        case("BatchesBehindCut in the last segment", &all[..2], |tree| {
            tree.edit(&tree.t0(3000, "log"), |bytes| bytes[57_650] ^= 0xff);
        }),
        case("LaterSegments", all, |tree| {
            tree.edit(&tree.t0(1000, "log"), |bytes| bytes.truncate(SEGMENT - 10));
        }),
        case("SegmentEmptied", all, |tree| {
            // The batch of the second index point goes back to the segment's base.
            let at = 8 * BATCH;
            tree.edit(&tree.t0(1000, "log"), |bytes| {
                bytes[at..at + 8].copy_from_slice(&1000_i64.to_be_bytes());
            });
        }),
        case("LogStartBeyondEnd", &all[..1], |tree| {
            tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 5000\n");
        }),
        case("SwapIncomplete", &all[..1], |tree| {
            let mut swap = segment(1000);
            swap[57_650] ^= 0xff;
            let name = format!("d1/t-0/{:020}.log.swap", 1000);
            tree.write(&name, swap);
        }),
        case("SegmentReplaced", &all[..1], |tree| {
            for base in [0, 1000, 2000, 3000] {
                for suffix in ["log", "index", "timeindex"] {
                    fs::remove_file(tree.t0(base, suffix)).unwrap();
                }
            }
            let batch = |base| BatchSpec::new(base).encode();
            let log = |base: i64| format!("d1/t-0/{base:020}.log");
            tree.write(&log(0), [batch(0), batch(FAR)].concat());
            tree.write(&log(FAR), [batch(FAR), batch(FAR + 10)].concat());
        }),
    ]
}

#[test]
#[ignore = "slow"]
fn an_undecided_partition_is_untouched_and_no_marker_is_written() {
    for Case { reason, tree, .. } in cases() {
        let before = tree.fingerprint("d1/t-0");
        let plan = recover(&tree, &["--json"]).exits(3);
        let line = &plan.kind("partition")[0];
        assert_eq!(line["verdict"], "ask", "{reason}: {line}");
        assert_eq!(line["applied"], serde_json::Value::Null, "{reason}");
        assert_eq!(line["log_end_offset"], serde_json::Value::Null, "{reason}");
        assert!(!plan.kind("step").is_empty(), "{reason}: {}", plan.out);
        for hand_over in ["none", "verify", "clean"] {
            let apply = ["--json", "--apply", "--yes-to-all", "--hand-over"];
            let ran = recover(&tree, &[&apply[..], &[hand_over]].concat()).exits(3);
            let lines = ran.kind("partition");
            assert_eq!(lines.len(), 1, "{reason} {hand_over}: {}", ran.out);
            assert_eq!(lines[0]["verdict"], "ask", "{reason} {hand_over}");
            assert_eq!(lines[0]["applied"], false, "{reason} {hand_over}");
            for key in ["log_start_offset", "log_end_offset"] {
                assert_eq!(lines[0][key], serde_json::Value::Null, "{reason} {key}");
            }
            assert_eq!(lines[0]["steps"], 0, "{reason} {hand_over}");
            assert!(ran.kind("step").is_empty(), "{reason}: {}", ran.out);
            assert_eq!(ran.summary()["ask"], 1, "{reason} {hand_over}");
            assert!(ran.err.contains("DO NOT START"), "{reason}: {}", ran.err);
            assert_eq!(tree.fingerprint("d1/t-0"), before, "{reason} under {hand_over}");
            let marker = tree.path("d1/.kafka_cleanshutdown");
            assert!(!marker.exists(), "{reason} under {hand_over}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn text_shows_no_log_end_offset_for_an_undecided_partition() {
    for Case { reason, tree, .. } in cases() {
        for more in [&[][..], &["--apply", "--yes-to-all"]] {
            let ran = recover(&tree, more).exits(3);
            let line = ran.out.lines().find(|line| line.contains("t-0: needs a decision"));
            let line = line.unwrap_or_else(|| panic!("{reason}: {}", ran.out));
            assert!(!line.contains("log end"), "{reason}: {line}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn only_options_that_work_are_offered_and_the_example_runs() {
    for Case { reason, tree, options } in cases() {
        let ran = recover(&tree, &[]).exits(3);
        let rows = ran.out.lines().skip_while(|line| !line.contains("OPTION"));
        let rows = rows.skip(1).take_while(|line| !line.is_empty());
        let needs_marker = |text: &str| text.contains("Needs --hand-over clean");
        assert_eq!(needs_marker(&ran.out), reason.ends_with("in the last segment"), "{reason}: {}", ran.out);
        let rows = rows.filter(|line| !line.contains("Not available.") && !needs_marker(line));
        let mut offered: Vec<_> = rows.filter_map(|row| row.split_whitespace().next()).collect();
        let mut expected = options.to_vec();
        let salvaged = recover(&tree, &["--json", "--decide", "t-0=salvage"]);
        let can_salvage = salvaged.exit == 3 && salvaged.summary()["ask"] == 0;
        expected.extend((can_salvage && salvaged.summary()["refused"] == 0).then_some("salvage"));
        offered.sort_unstable();
        expected.sort_unstable();
        assert_eq!(offered, expected, "{reason}: {}", ran.out);
        // In two cases the operator can keep every record by hand, so the command is only the second choice.
        let second_choice = ran.out.split_once("instead, run: ").map(|(_, rest)| rest);
        let is_by_hand = ["LogStartBeyondEnd", "SwapIncomplete"].contains(&reason);
        assert_eq!(second_choice.is_some(), is_by_hand, "{reason}: {}", ran.out);
        let suggestion = second_choice.unwrap_or(&ran.out);
        let decided = run_suggested(&tree.path("."), suggestion).exits(3).out;
        assert!(decided.contains("--apply --yes"), "{reason}: {decided}");
        for option in ["like-kafka", "cut-here", "leave"] {
            let decide = format!("t-0={option}");
            let ran = recover(&tree, &["--json", "--decide", &decide]);
            let refused = ran.codes().contains(&"decision_refused".to_owned());
            assert_eq!(refused, !options.contains(&option), "{reason} {option}: {}", ran.out);
        }
    }
}

#[test]
fn an_apply_without_work_reports_each_partition() {
    let tree = Tree::t4();
    let apply = ["--json", "--apply", "--yes-to-all"];
    recover(&tree, &apply).exits(0);
    let again = recover(&tree, &[&apply[..], &["--hand-over", "none"]].concat()).exits(0);
    assert!(again.summary()["job"].is_null(), "{}", again.out);
    let lines = again.kind("partition");
    assert_eq!(lines.len(), 1, "{}", again.out);
    assert_eq!(lines[0]["verdict"], "nothing");
    assert_eq!(lines[0]["applied"], true);
    assert_eq!(lines[0]["log_end_offset"], 4000);
}

/// A recovered partition is reported with its new log end offset, and the undecided one without any.
#[test]
fn the_other_partitions_are_recovered_while_one_is_undecided() {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes[57_650] ^= 0xff);
    tree.add_partition("d1", "u-0", 1);
    tree.edit(&tree.path("d1/u-0/00000000000000000000.log"), |bytes| {
        bytes.truncate(SEGMENT - 10);
    });
    let ran = recover(&tree, &["--json", "--apply", "--yes-to-all"]).exits(3);
    let steps = ran.kind("step");
    assert!(!steps.is_empty());
    assert!(steps.iter().all(|step| step["partition"] == "u-0"), "{steps:?}");
    let line = |name: &str| {
        let lines = ran.kind("partition").into_iter();
        let mut of = lines.filter(|line| line["dir_name"] == name);
        of.next().unwrap()
    };
    assert_eq!(line("u-0")["log_end_offset"], 990);
    assert_eq!(line("u-0")["applied"], true);
    assert_eq!(line("t-0")["log_end_offset"], serde_json::Value::Null);
    assert_eq!(line("t-0")["applied"], false);
}
