//! A cleanup that frees less than startup needs says how much is missing.

use std::fs;
use std::io::Write as _;

use test_support::apply::copy_tree;
use test_support::fixture::Tree;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, run};

const PAGE: usize = 4096;

/// Returns a tree with the log dir `volume/d1` on a full volume, in which one stale file has `stale_bytes`.
fn full_volume(stale_bytes: usize) -> Tree {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    tree.write("d1/t-0/00000000000000000007.log.deleted", vec![7; stale_bytes]);
    mount_tmpfs(&tree.path("volume"), "size=2m");
    copy_tree(&tree.path("d1"), &tree.path("volume/d1"));
    let mut filler = fs::File::create(tree.path("volume/filler")).unwrap();
    while filler.write_all(&[0; PAGE]).is_ok() {}
    tree
}

fn cleanup(tree: &Tree, more: &str) -> RunOutput {
    let line = format!("--log-dirs volume/d1 --kafka-version 4.4.0 cleanup --leftovers {more}");
    run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

#[test]
fn the_plan_names_the_missing_bytes() {
    if !inside() {
        return;
    }
    let ran = cleanup(&full_volume(PAGE), "--json").exits(3);
    let needed = ran.kind("boot_needs")[0]["free_bytes"].as_u64().unwrap();
    let next = ran.finding("space_still_missing")["next"].to_string();
    let command = format!("--free {} --on", needed - PAGE as u64);
    assert!(next.contains(&command), "{next}");
}

#[test]
fn the_last_line_after_applying_a_stored_plan_names_the_missing_space() {
    if !inside() {
        return;
    }
    let tree = full_volume(PAGE);
    let shown = cleanup(&tree, "--json");
    let needed = shown.kind("boot_needs")[0]["free_bytes"].as_u64().unwrap();
    let short = format!("is still {}.0 KiB short", (needed - PAGE as u64) / 1024);
    let hash = shown.summary()["plan"].clone();
    let ran = cleanup(&tree, &format!("--apply --yes {}", hash.as_str().unwrap())).exits(0);
    let last = ran.out.lines().last().unwrap();
    assert!(last.contains(&short), "{}", ran.out);
}

#[test]
fn a_cleanup_that_frees_enough_does_not_warn() {
    if !inside() {
        return;
    }
    let ran = cleanup(&full_volume(20 * PAGE), "--apply --yes-to-all").exits(0);
    assert!(!ran.out.contains("Kafka needs about"), "{}", ran.out);
}

#[test]
fn a_cleanup_reports_a_shortage_only_if_the_verdict_after_it_does() {
    if !inside() {
        return;
    }
    for (pages, is_short) in [(3, true), (6, false)] {
        let tree = full_volume(pages * PAGE);
        let ran = cleanup(&tree, "--apply --yes-to-all").exits(0);
        assert_eq!(ran.out.contains("Kafka needs about"), is_short, "{}", ran.out);
        let ran = run(&tree.path("."), &["--log-dirs", "volume/d1", "preflight"]);
        assert_eq!(ran.out.contains("[no_space]"), is_short, "{}", ran.out);
    }
}

#[test]
#[ignore = "slow"]
fn startup_needs_no_new_blocks_for_the_files_that_it_replaces() {
    if !inside() {
        return;
    }
    for (bytes, has_snapshot, is_short) in [(0, false, false), (9, true, false), (9, false, true)] {
        let tree = Tree::t4();
        mount_tmpfs(&tree.path("volume"), "size=16m");
        tree.add_log_dir("volume/d1", 1);
        for number in 0..300 {
            let dir = format!("volume/d1/t-{number}");
            fs::create_dir(tree.path(&dir)).unwrap();
            tree.write(&format!("{dir}/leader-epoch-checkpoint"), "0\n1\n0 0\n");
            for (suffix, len) in [("log", bytes), ("index", 0), ("timeindex", 12)] {
                tree.write(&format!("{dir}/{:020}.{suffix}", 0), vec![0; len]);
            }
            if has_snapshot {
                tree.write(&format!("{dir}/{:020}.snapshot", 5), [0; 10]);
            }
        }
        // Two pages stay free for each partition.
        tree.write("volume/spare", vec![0; 600 * PAGE]);
        fs::write(tree.path("volume/filler"), vec![0; 16 << 20]).unwrap_err();
        fs::remove_file(tree.path("volume/spare")).unwrap();
        let words = ["--log-dirs", "volume/d1", "preflight", "--json"];
        let out = run(&tree.path("."), &words).out;
        for text in ["\"no_space\"", "(2.40 MiB of that is headroom)"] {
            assert_eq!(out.contains(text), is_short, "{bytes} bytes: {text}");
        }
        let words = ["--log-dirs", "volume/d1", "--kafka-version", "4.4.0", "scan", "--json"];
        let ran = run(&tree.path("."), &words);
        assert!(ran.lines().len() > 300, "{}", ran.err);
        assert_eq!(ran.out.contains("but its volume has only"), is_short, "{bytes} bytes: scan");
    }
}
