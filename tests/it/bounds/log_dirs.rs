//! Only a directory that is provably a log dir is changed, and what is created in one belongs to the broker's user.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::{Path, PathBuf};

use test_support::demo::write_only_copy;
use test_support::fixture::{SEGMENT, Tree};
use test_support::namespace::needs_root;
use test_support::program::{RunOutput, run};
use test_support::test_host::NOBODY;

/// Each command that changes files. `t-0` is in the log dir `d1`, and `backup-1` in the directory `other`.
const CHANGES: [&str; 17] = [
    "recover",
    "recover --like-kafka --hand-over clean",
    "recover --distrust-marker --decide rest=best --hand-over verify",
    "recover --partition backup-1 --like-kafka",
    "preflight --fix",
    "verify --fix",
    "accept-loss",
    "salvage backup-1 --no-other-copy",
    "truncate backup-1 --delete-from 0",
    "truncate t-0 --delete-from 3500",
    "cleanup --stale-files --quarantine none",
    "cleanup --past-retention --what-if retention.ms=1 --quarantine none",
    "cleanup --free 1KiB --on other --quarantine none",
    "move t-0 --to other",
    "move backup-1 --to d1",
    "balance",
    "evacuate other --to d1",
];

fn configure(tree: &Tree, dirs: &[&str]) {
    let dirs: Vec<_> = dirs.iter().map(|dir| tree.path(dir).display().to_string()).collect();
    tree.write(
        "server.properties",
        format!("broker.id=1\nzookeeper.connect=127.0.0.1:1\nlog.dirs={}\n", dirs.join(",")),
    );
}

fn apply(tree: &Tree, line: &str) -> RunOutput {
    let line = format!("--config server.properties --kafka-version 3.9.1 {line} --apply --yes-to-all");
    run(&tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

/// Adds a directory with names that Kafka would truncate and delete, but with no file that only Kafka writes.
fn add_other_dir(tree: &Tree) {
    for dir in ["other/backup-1", "other/old-2.0123456789abcdef0123456789abcdef-delete"] {
        fs::create_dir_all(tree.path(dir)).unwrap();
        for name in ["00000000000000000000.log", "1.log", "7.index", "notes.deleted", "draft.cleaned"] {
            tree.write(&format!("{dir}/{name}"), "the only copy of something else");
        }
    }
}

#[test]
fn no_command_changes_a_directory_that_only_has_kafkas_kind_of_names() {
    for dirs in [&["d1", "other"][..], &["other"]] {
        let tree = Tree::t4_unflushed();
        tree.tear_tail(100);
        add_other_dir(&tree);
        configure(&tree, dirs);
        let before = tree.fingerprint("other");
        for line in CHANGES {
            let ran = apply(&tree, line);
            assert!(matches!(ran.exit, 0..=4), "{line}: {ran:#?}");
            assert_eq!(tree.fingerprint("other"), before, "{line}: {ran:#?}");
        }
        let refused = apply(&tree, "recover");
        assert!(
            [&refused.out, &refused.err].iter().any(|text| text.contains("not take it for a log dir")),
            "{refused:#?}"
        );
        let is_recovered = fs::metadata(tree.t0(3000, "log")).unwrap().len() < SEGMENT as u64 - 100;
        assert_eq!(is_recovered, dirs.len() == 2, "the real log dir is still repaired");
    }
}

#[test]
fn any_one_of_kafkas_files_proves_a_log_dir() {
    let proofs = ["meta.properties", "recovery-point-offset-checkpoint", "replication-offset-checkpoint"];
    for kept in proofs {
        let tree = Tree::t4_unflushed();
        tree.tear_tail(100);
        configure(&tree, &["d1"]);
        for name in proofs.iter().chain(&["log-start-offset-checkpoint"]).filter(|name| **name != kept) {
            fs::remove_file(tree.path("d1").join(name)).unwrap();
        }
        let ran = apply(&tree, "recover --like-kafka");
        assert!(fs::metadata(tree.t0(3000, "log")).unwrap().len() < SEGMENT as u64 - 100, "{kept}: {ran:#?}");
    }
}

fn all_below(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| all_below(&path)).chain([dir.to_owned()]).collect()
}

#[test]
fn whatever_root_creates_in_a_log_dir_belongs_to_the_brokers_user() {
    if !needs_root() {
        return;
    }
    let lines = [
        "preflight --fix",
        "recover --like-kafka --hand-over clean",
        "truncate payments-1 --delete-from 1505",
        "move payments-1 --to data2",
    ];
    // Root has taken over nothing, a partition, or the log dir with its own files.
    let top = ["data1", "data1/meta.properties", "data1/recovery-point-offset-checkpoint"];
    let second = ["data2", "data2/meta.properties", "data2/orders-0"];
    for of_root in [&[][..], &["data1/payments-1"], &top, &second] {
        let tree = Tree::empty_in(tempfile::tempdir().unwrap());
        let broker = write_only_copy(&tree.path("."));
        fs::set_permissions(tree.path("."), fs::Permissions::from_mode(0o755)).unwrap();
        fs::remove_file(tree.path("data1/.lock")).unwrap();
        let files = || ["data1", "data2"].into_iter().flat_map(|dir| all_below(&tree.path(dir)));
        for path in files() {
            let user = if of_root.iter().any(|name| tree.path(name) == path) { 0 } else { NOBODY };
            lchown(path, Some(user), Some(user)).unwrap();
        }
        for line in lines {
            let before: Vec<_> = files().collect();
            let version = broker.kafka_version;
            let now = broker.now.0;
            let line =
                format!("--config server.properties --kafka-version {version} --now {now} {line} --apply --yes-to-all");
            let ran = run(&tree.path("."), &line.split(' ').collect::<Vec<_>>());
            assert!(matches!(ran.exit, 0 | 3), "{line}: {ran:#?}");
            let new = files().filter(|path| !before.contains(path));
            let wrong: Vec<_> = new.filter(|path| path.symlink_metadata().unwrap().uid() != NOBODY).collect();
            assert!(wrong.is_empty(), "{of_root:?}, {line}: {wrong:?}");
        }
        assert!(tree.path("data1/.lock").exists() && tree.path("data2/payments-1").exists());
    }
}

#[test]
fn a_partition_is_not_called_absent_while_a_log_dir_cannot_be_read() {
    let tree = Tree::t4();
    tree.write("d2", "not a directory");
    let lines =
        ["salvage u-0", "truncate u-0 --delete-from 5", "move u-0 --to d1", "scan u-0", "verify u-0", "recover u-0"];
    for (dirs, exit, code) in [("d1,d2", 1, "log_dir_invalid"), ("d1", 2, "partition_not_found")] {
        for line in lines {
            let line = format!("--log-dirs {dirs} --kafka-version 4.4.0 {line} --json");
            let ran = run(&tree.path("."), &line.split(' ').collect::<Vec<_>>()).exits(exit);
            assert_eq!(ran.summary()["error_code"], code, "{line}");
            assert_eq!(ran.err.contains("no log dir contains"), exit == 2, "{line}: {}", ran.err);
        }
    }
}
