//! Kills `krescue salvage --apply` before each of its changes, and runs it again.

use std::fs;

use test_support::sweep;
use test_support::test_host::preload;

use crate::corpus::corpus;
use crate::damage::{Damage, damaged};
use crate::log;
use crate::product::{Node, run};

#[test]
fn a_salvage_that_is_killed_at_any_step_leaves_whole_segments_and_can_be_finished() {
    let mut all = corpus().iter();
    let partition = all.rfind(|partition| partition.name == "transactional-0").unwrap();
    let bases: Vec<i64> = log::of_kind(&partition.files, "log").iter().map(|segment| segment.0).collect();
    // A correction, a drop with markers to restore, and a transaction index to write.
    let damages = [
        Damage::Flip(log::name(bases[0], "log"), 3000, 1),
        Damage::Zeros(log::name(bases[1], "log"), 4096, 1024),
        Damage::DeleteIndexes(Some(bases[2]), vec!["txnindex"]),
    ];
    let before = damaged(partition, &damages);

    let mut finished = None;
    // The first run is not killed.
    for number in std::iter::once(0).chain(sweep::slice(1.., 8)) {
        let node = Node::new(partition, &before, None);
        let salvage = |more: &[&str]| {
            let mut command = node.command();
            command.args(["salvage", &partition.name, "--json"]).args(more);
            command
        };
        let planned = run(&mut salvage(&["--no-other-copy"])).stdout;
        let summary = std::str::from_utf8(&planned).unwrap().lines().last().unwrap();
        let summary: serde_json::Value = serde_json::from_str(summary).unwrap();
        let apply = ["--apply", "--yes", summary["plan"].as_str().unwrap()];
        let counter = node.home.path().join("counter");
        fs::write(&counter, "").unwrap();
        let mut killed = salvage(&apply);
        preload(&mut killed, "killing_libc.rs").env("KILL_COUNTER", &counter);
        // The job outlives a killed command. Both inherit this pipe, which ends when both have.
        let (ended, inherited) = nix::unistd::pipe().unwrap();
        run(killed.env("KILL_AT", number.to_string()));
        drop(inherited);
        std::io::read_to_string(fs::File::from(ended)).unwrap();
        let left = node.files();
        let after = finished.get_or_insert_with(|| left.clone());
        assert!(*after != before && node.verify().is_empty() || number > 0);
        for name in bases.iter().map(|base| log::name(*base, "log")) {
            assert!([&before[&name], &after[&name]].contains(&&left[&name]), "{number}: {name}");
        }
        let again = run(&mut salvage(&apply));
        assert!(node.files() == *after, "{number}: {}", String::from_utf8_lossy(&again.stderr));
        if counter.metadata().unwrap().len() < number {
            assert!(number > 20, "{number}");
            println!("killed at {} steps", number - 1);
            break;
        }
    }
}
