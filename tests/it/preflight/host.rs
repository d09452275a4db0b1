//! `preflight` on volumes that are unmounted, full or read-only, and inside a container's namespace.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;

use test_support::apply::copy_tree;
use test_support::fixture::Tree;
use test_support::namespace::{inside, list_in_fstab, mount_tmpfs, needs_root};
use test_support::program::{RunOutput, program, run, run_output};
use test_support::volumes::remount_tmpfs;

fn preflight(tree: &Tree, log_dirs: &str, version: &str) -> RunOutput {
    let arguments = ["--log-dirs", log_dirs, "--kafka-version", version, "preflight", "--structure", "--json"];
    run(&tree.path("."), &arguments)
}

#[test]
fn an_unmounted_volume_prevents_startup() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    fs::create_dir(tree.path("d2")).unwrap();
    list_in_fstab(&tree.path("d2"));
    let ran = preflight(&tree, "d1,d2", "4.4.0").exits(3);
    let finding = ran.finding("not_mounted");
    assert_eq!((&finding["severity"], &finding["at_boot"]), (&"fatal".into(), &"exits".into()));
    let text = finding["text"].as_str().unwrap();
    assert!(text.contains("/etc/fstab line 1"), "{text}");
    assert!(text.contains("/dev/disk/by-uuid/0000-none does not exist"), "{text}");
    mount_tmpfs(&tree.path("d2"), "");
    let codes = preflight(&tree, "d1,d2", "4.4.0").codes();
    assert!(!codes.contains(&"not_mounted".to_owned()), "{codes:?}");
}

#[test]
fn without_inodes_4_x_empties_segments_and_3_x_loses_the_dir() {
    if !inside() {
        return;
    }
    let tree = Tree::t4_unflushed();
    mount_tmpfs(&tree.path("mount"), "nr_inodes=40");
    copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
    let mut number = 0;
    while fs::write(tree.path(&format!("mount/filler-{number}")), "").is_ok() {
        number += 1;
    }
    let ran = preflight(&tree, "mount/d1", "4.4.0").exits(3);
    assert_eq!(ran.finding("no_inodes")["at_boot"], "empties_segments");
    let ran = preflight(&tree, "mount/d1", "3.9.1").exits(3);
    assert_eq!(ran.finding("no_inodes")["at_boot"], "exits", "it is the only dir");
}

#[test]
fn full_and_read_only_volumes_are_reported() {
    if !inside() {
        return;
    }
    let tree = Tree::t4_unflushed();
    mount_tmpfs(&tree.path("mount"), "size=1m");
    copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
    let mut filler = fs::File::create(tree.path("mount/filler")).unwrap();
    while std::io::Write::write_all(&mut filler, &[1; 4096]).is_ok() {}
    drop(filler);
    let ran = preflight(&tree, "mount/d1", "4.4.0").exits(3);
    assert_eq!(ran.finding("no_space")["at_boot"], "exits");
    remount_tmpfs(&tree.path("mount"), "ro");
    let ran = preflight(&tree, "mount/d1", "4.4.0").exits(3);
    assert_eq!(ran.finding("read_only_volume")["severity"], "fatal");
}

#[test]
fn two_log_dirs_on_one_full_volume_are_one_problem_with_a_cleanup() {
    if !inside() {
        return;
    }
    let tree = Tree::t4_unflushed();
    mount_tmpfs(&tree.path("mount"), "size=2m");
    copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
    tree.add_log_dir("mount/d2", 2);
    tree.add_partition("mount/d2", "u-0", 2);
    let leftover = tree.path("mount/d2/u-0/00000000000000000000.log.deleted");
    fs::write(leftover, vec![1; 2 << 20]).unwrap_err();
    let words = ["--log-dirs=mount/d1,mount/d2", "--kafka-version=3.9.1", "preflight"];
    let ran = run(&tree.path("."), &[&words[..], &["--json"]].concat()).exits(3);
    let findings = ran.kind("finding");
    let of_space =
        findings.iter().filter(|finding| finding["severity"] == "fatal" && finding["code"] != "metadata_log");
    assert_eq!(of_space.map(|finding| &finding["code"]).collect::<Vec<_>>(), ["no_space"]);
    assert_eq!(ran.summary()["next_command"][4], "cleanup");
}

#[test]
fn an_empty_log_dir_of_an_unknown_mode_prevents_startup() {
    let tree = Tree::t4();
    fs::create_dir(tree.path("empty")).unwrap();
    let ran = preflight(&tree, "empty", "3.9.1").exits(3);
    assert_eq!(ran.finding("log_dir")["severity"], "fatal");
}

#[test]
fn a_plan_and_the_check_each_report_an_unwritable_file_once() {
    if !needs_root() {
        return;
    }
    let log = "t-0/00000000000000003000.log";
    for (name, uid, gid, mode, reports) in [
        (log, 61000, 61001, 0o644, 0),
        (log, 0, 61001, 0o664, 0),
        (log, 0, 0, 0o666, 0),
        (log, 0, 0, 0o644, 1),
        (log, 61000, 61001, 0o444, 1),
        ("t-0/.", 0, 0, 0o755, 1),
    ] {
        let tree = Tree::t4();
        let mut all = std::process::Command::new("chown");
        all.args(["-R", "61000:61001"]).arg(tree.path("d1"));
        assert!(all.status().unwrap().success());
        let path = tree.path("d1").join(name);
        chown(&path, Some(uid), Some(gid)).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        for command in ["recover", "preflight"] {
            let mut found = run(&tree.path("."), &["--log-dirs=d1", command, "--json"]).kind("finding");
            found.retain(|finding| finding["file"] == name || finding["code"] == "wrong_owner");
            assert_eq!(found.len(), reports, "{command} {name} {mode:o}: {found:?}");
        }
    }
}

/// Kafka can destroy whatever a recovery leaves for it to scan, so each plan warns of that first.
#[test]
fn a_recovery_warns_if_the_next_startup_would_destroy_data() {
    if !inside() {
        return;
    }
    let risk = |tree: &Tree, hand_over: &str| {
        let words = ["--log-dirs", "mount/d1", "--kafka-version", "4.4.0"];
        let more = ["recover", "--hand-over", hand_over, "--json"];
        let ran = run(&tree.path("."), &[&words[..], &more].concat()).exits(3);
        let findings = ran.kind("finding");
        let is_fatal = |line: &&serde_json::Value| {
            line["code"] == "log_dir" && line["severity"] == "fatal" && line["partition"].is_null()
        };
        findings.iter().find(is_fatal).cloned()
    };
    for (hand_over, options, word) in [
        ("none", "nr_inodes=60", "free inodes"),
        ("verify", "nr_inodes=60", "free inodes"),
        ("none", "size=1m", "but its volume has only"),
        ("verify", "size=1m", "but its volume has only"),
    ] {
        let tree = Tree::t4_unflushed();
        mount_tmpfs(&tree.path("mount"), options);
        copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
        // The same plan is made twice, and the second time it has another warning.
        assert_eq!(risk(&tree, hand_over), None, "{options}: there is room");
        let mut number = 0;
        let filler = |number| tree.path(&format!("mount/filler-{number}"));
        while fs::write(filler(number), [1; 4096]).is_ok() {
            number += 1;
        }
        let told = risk(&tree, hand_over).unwrap();
        let text = told["text"].as_str().unwrap();
        assert!(text.contains(word), "{text}");
        assert!(text.contains("empty the segments that it recovers"), "{text}");
        assert_ne!(told["next"], "");
    }
}

/// The broker's user in the pod.
const UID: u32 = 1001;

/// Follows the container runbook: the claim's volume is mounted in a separate pod that runs as the broker's user.
#[test]
fn a_debug_pod_with_the_brokers_uid_repairs_and_recovers_the_volume() {
    if !inside() {
        return;
    }
    let is_root = needs_root();
    let tree = Tree::t4_unflushed();
    mount_tmpfs(&tree.path("claim"), "mode=0777");
    copy_tree(&tree.path("d1"), &tree.path("claim/data"));
    fs::create_dir(tree.path("claim/krescue")).unwrap();
    fs::write(tree.path("claim/data/t-0/leader-epoch-checkpoint"), "0\n9\n0 0\n").unwrap();
    let mut all = vec![tree.path("claim/data"), tree.path("claim/krescue")];
    while let Some(path) = all.pop() {
        // An unprivileged user namespace has only one uid, which then is the broker's.
        if is_root {
            chown(&path, Some(UID), Some(UID)).unwrap();
        }
        if path.is_dir() {
            all.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
    }
    fs::set_permissions(tree.path("."), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let pod = |arguments: &[&str]| {
        let mut command = program(&tree.path("claim"));
        command.args(["--log-dirs", "data", "--kafka-version", "3.9.1", "--state-dir", "krescue"]);
        command.args(arguments);
        if is_root {
            command.uid(UID).gid(UID);
        }
        run_output(command.output().unwrap())
    };
    pod(&["preflight"]).exits(3);
    pod(&["preflight", "--fix", "--apply", "--yes-to-all"]).exits(0);
    pod(&["preflight"]).exits(0);
    pod(&["recover", "--apply", "--yes-to-all"]).exits(0);
    let mut all = vec![tree.path("claim/data")];
    let owner = fs::metadata(tree.path("claim/data")).unwrap().uid();
    while let Some(path) = all.pop() {
        assert_eq!(fs::metadata(&path).unwrap().uid(), owner, "{}", path.display());
        if path.is_dir() {
            all.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
    }
}

#[test]
fn few_inodes_are_a_warning_even_with_one_partition() {
    if !inside() {
        return;
    }
    for (inodes, is_short) in [(50, true), (500, false)] {
        let tree = Tree::t4();
        mount_tmpfs(&tree.path("mount"), &format!("nr_inodes={inodes}"));
        copy_tree(&tree.path("d1"), &tree.path("mount/d1"));
        let findings = preflight(&tree, "mount/d1", "4.4.0").kind("finding");
        let warns = findings.iter().any(|finding| finding["code"] == "no_inodes" && finding["severity"] == "warning");
        assert_eq!(warns, is_short, "{findings:?}");
    }
}
