//! If only later plans block an undo, the next steps undo them first. Otherwise none is offered.

use serde_json::Value;
use test_support::apply::contents;
use test_support::fixture::Tree;
use test_support::golden_archive::unpack;
use test_support::namespace::inside_with;
use test_support::program::{RunOutput, run};

/// Returns the log dirs of a real node, as after a crash.
fn crashed() -> Tree {
    let tree = Tree::empty_in(tempfile::tempdir().unwrap());
    for (name, bytes) in unpack(include_bytes!("../../golden/retention/node-4.4.0-clean.tar.zst")) {
        if name.ends_with('/') {
            std::fs::create_dir_all(tree.path(&name)).unwrap();
        } else if !name.ends_with(".kafka_cleanshutdown") {
            tree.write(&name, bytes);
        }
    }
    tree.write("data2/.lock", "");
    tree
}

fn krescue(tree: &Tree, line: &str) -> RunOutput {
    let line = format!("--log-dirs data1,data2,data3 --kafka-version 4.4.0 {line} --json");
    run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

fn apply(tree: &Tree, line: &str) -> String {
    let ran = krescue(tree, &format!("{line} --apply --yes-to-all")).exits(0);
    ran.summary()["plan"].as_str().unwrap().to_owned()
}

fn listed(tree: &Tree, plan: &str) -> Value {
    krescue(tree, "quarantine ls").kind("kept").into_iter().find(|line| line["plan"] == plan).unwrap()
}

#[test]
fn the_next_steps_lead_to_the_undo_of_the_first_plan() {
    if !inside_with(&["--net"]) {
        return;
    }
    let [recover, cut, cut_more, cut_other] = [
        "recover --hand-over clean",
        "truncate plain-1 --to-offset 220",
        "truncate plain-1 --to-offset 120",
        "truncate plain-2 --to-offset 50",
    ];
    for lines in [[cut, cut_more, recover], [recover, cut, cut_other], [cut_other, recover, cut]] {
        let tree = crashed();
        let before = contents(&tree.path("data2"));
        let plans = lines.map(|line| apply(&tree, line));
        let undo = format!("undo {}", plans[0]);
        for later in plans[1..].iter().rev() {
            assert_eq!(listed(&tree, &plans[0])["undo_first"], **later, "{lines:?}");
            let refusal = krescue(&tree, &undo).exits(4).summary();
            assert_eq!(refusal["error_code"], "cannot_undo");
            let next = refusal["next_command"].as_array().unwrap().iter().map(|word| word.as_str().unwrap());
            run(&tree.path("."), &next.chain(["--apply", "--yes-to-all"]).collect::<Vec<_>>()).exits(0);
        }
        apply(&tree, &undo);
        assert!(contents(&tree.path("data2")) == before, "{lines:?}");
    }
}

#[test]
#[ignore = "slow"]
fn no_undo_is_offered_that_would_not_help() {
    if !inside_with(&["--net"]) {
        return;
    }
    let in_between: [fn(&Tree, &str); 3] = [
        |tree, _| tree.write("data2/plain-1/00000000000000000220.log", ""),
        |tree, _| drop(apply(tree, "truncate plain-1 --to-offset 150 --quarantine none")),
        |tree, plan| {
            std::fs::remove_dir_all(listed(tree, plan)["dir"].as_str().unwrap()).unwrap();
            assert_eq!(listed(tree, plan)["can_undo"], false);
        },
    ];
    for change in in_between {
        let tree = crashed();
        let first = apply(&tree, "truncate plain-1 --to-offset 220");
        change(&tree, &first);
        let later = apply(&tree, "truncate plain-1 --to-offset 120");
        assert_eq!(listed(&tree, &first)["undo_first"], Value::Null);
        assert!(!krescue(&tree, &format!("undo {first}")).exits(4).out.contains(&later[..8]));
    }
}
