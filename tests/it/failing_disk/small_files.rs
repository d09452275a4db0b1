//! Bad sectors in the files that can be rebuilt.

use std::fs;
use std::os::unix::fs::{DirEntryExt as _, MetadataExt as _};

use test_support::fixture::{Tree, file_name, indexes};
use test_support::preload::FAILING_LIBC;
use test_support::program::run_output;
use test_support::test_host::preload;

use super::{APPLY, command, krescue};

/// Takes the next step of `preflight` while the byte at `position` of `file` cannot be read. Returns the applied plan.
fn repair(tree: &Tree, file: &str, position: u64) -> String {
    let path = tree.path(file).canonicalize().unwrap();
    let inode = fs::metadata(&path).unwrap().ino();
    let run = |words: &str| {
        let mut command = command(tree, "d1", words);
        preload(&mut command, FAILING_LIBC).env("FAIL_BELOW", &path);
        run_output(command.env("FAIL_POSITION", position.to_string()).output().unwrap()).summary()
    };
    let checked = run("preflight");
    assert_eq!(checked["verdict"], "do_not_start");
    let next = checked["next_command"].as_array().unwrap_or_else(|| panic!("{checked}"));
    let next = next.iter().map(|word| word.as_str().unwrap());
    let next: Vec<_> = next.skip_while(|word| !["verify", "preflight"].contains(word)).collect();
    let applied = run(&format!("{} {APPLY}", next.join(" ")));
    assert!(applied["job"].is_string() && applied["cause"].is_null(), "{applied}");
    let mut kept = fs::read_dir(tree.path("d1")).unwrap().flatten();
    assert!(kept.any(|entry| entry.ino() == inode && entry.path() != tree.path(file)));
    assert_ne!(krescue(tree, "d1", "preflight").summary()["verdict"], "do_not_start");
    applied["plan"].as_str().unwrap().to_owned()
}

#[test]
fn an_index_is_rebuilt_and_the_undo_puts_the_original_back() {
    let tree = Tree::t4_unflushed();
    let inode = || fs::metadata(tree.t0(1000, "index")).unwrap().ino();
    let original = inode();
    let plan = repair(&tree, &format!("d1/t-0/{}", file_name(1000, "index")), 0);
    assert!(inode() != original && fs::read(tree.t0(1000, "index")).unwrap() == indexes(1000).0);
    krescue(&tree, "d1", &format!("undo {plan} {APPLY}")).exits(0);
    assert_eq!(inode(), original);
}

#[test]
fn a_snapshot_is_removed_and_the_undo_says_when_its_original_is_gone() {
    let tree = Tree::t4();
    let file = format!("d1/t-0/{}", file_name(3000, "snapshot"));
    tree.write(&file, [0; 10]);
    let plan = repair(&tree, &file, 0);
    assert!(!tree.path(&file).exists());
    let mut files = fs::read_dir(tree.path("d1")).unwrap().flatten().map(|entry| entry.path());
    let original = files.find(|path| path.extension().is_some_and(|extension| extension == "snapshot")).unwrap();
    fs::remove_file(&original).unwrap();
    let refused = krescue(&tree, "d1", &format!("undo {plan} {APPLY}")).exits(4);
    assert!(refused.err.contains(original.to_str().unwrap()), "{}", refused.err);
}

#[test]
fn the_leader_epochs_are_rebuilt_from_the_batches() {
    let tree = Tree::t4();
    repair(&tree, "d1/t-0/leader-epoch-checkpoint", 0);
    assert_eq!(fs::read(tree.path("d1/t-0/leader-epoch-checkpoint")).unwrap(), b"0\n1\n0 0\n");
}

#[test]
fn an_offset_checkpoint_keeps_its_readable_lines() {
    let tree = Tree::t4();
    let others = (0..999).map(|number| format!("gone {number} 5\n")).collect::<Vec<_>>();
    let file = "d1/log-start-offset-checkpoint";
    tree.write(file, format!("0\n1000\n{}t 0 10\n", others.concat()));
    repair(&tree, file, 0);
    assert_eq!(fs::read(tree.path(file)).unwrap(), b"0\n1\nt 0 10\n");
}

#[test]
#[ignore = "slow"]
fn many_bad_indexes_have_one_name_that_selects_no_other_partition() {
    let tree = Tree::t4_unflushed();
    let names: Vec<_> = (0..30).map(|number| format!("u-{number}")).collect();
    for name in &names {
        tree.add_partition("d1", name, 2);
    }

    let bad = names[1..]
        .iter()
        .map(|name| tree.path(&format!("d1/{name}/{}", file_name(1000, "index"))).canonicalize().unwrap());
    let bad = std::env::join_paths(bad).unwrap();
    let bad = std::cell::RefCell::new(bad);
    let run = |words: &str| {
        let mut command = command(&tree, "d1", words);
        preload(&mut command, FAILING_LIBC).env("FAIL_BELOW", &*bad.borrow()).env("FAIL_POSITION", "0");
        run_output(command.output().unwrap())
    };
    let next: Vec<String> = serde_json::from_value(run("preflight").summary()["next_command"].clone()).unwrap();
    let short = next[next.len() - 3..].join(" ");
    assert!(short.starts_with("verify --fix @"), "{next:?}");
    // This index goes bad after the step was printed.
    let later = tree.path("d1/u-0").canonicalize().unwrap().join(file_name(1000, "index"));
    bad.borrow_mut().push(format!(":{}", later.display()));
    let plan = |words: &str| run(words).summary()["plan"].as_str().unwrap().to_owned();
    assert_eq!(plan(&short), plan(&format!("verify --fix {}", names[1..].join(","))));
    assert_ne!(plan(&short), plan("verify --fix"));
    let list = tree.path(&format!("state/partitions-{}.txt", &next[next.len() - 1][1..3]));
    for changed in [fs::read_to_string(&list).unwrap() + "u-0\n", String::new()] {
        fs::write(&list, changed).unwrap();
        run(&short).exits(2);
    }
    fs::remove_file(&list).unwrap();
    run(&short).exits(2);
    let long = run("--read-only preflight").summary()["next_command"].to_string();
    assert!(long.contains("u-29") && !list.exists(), "{long}");
}
