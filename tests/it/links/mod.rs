//! Root lends its rights to no link of the broker's user, and copies keep their attributes.

mod commands;
mod host;

use std::fs;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::sync::atomic::{AtomicBool, Ordering};

use krescue::testing::disk::{CopyRange, Ownership, RealStorage, Storage as _};
use rustix::fs::{CWD, RenameFlags, XattrFlags, getxattr, renameat_with, setxattr};
use test_support::host::Host;
use test_support::namespace::needs_root;

use self::host::{DELETED, INDEX, LOG, USER, apply, link, mode_of, owned_by_user, sh};

fn as_root(test: impl FnOnce(&Host)) {
    if needs_root() {
        test(&owned_by_user());
    }
}

#[test]
fn a_partition_on_another_disk_is_recovered_and_restored() {
    const TIMES: &str = "kafka/data1/orders-0/00000000000000000000.timeindex";
    as_root(|host| {
        sh(host, &format!("printf torn >>{LOG}; printf 12345 >{TIMES}"));
        link(host, "kafka/data1/orders-0", "disk2/orders");
        link(host, TIMES, "disk2/index");
        let summary = apply(host, "recover").exits(0).summary();
        assert_eq!(fs::metadata(host.path(LOG)).unwrap().len(), 2906);
        assert!(!host.path(TIMES).is_symlink());
        assert_eq!(sh(host, &format!("find disk2 ! -uid {USER}")), "");
        apply(host, &format!("undo {}", summary["plan"].as_str().unwrap())).exits(0);
        assert_eq!(fs::metadata(host.path(LOG)).unwrap().len(), 2910);
        let link = fs::symlink_metadata(host.path(TIMES)).unwrap();
        assert!(link.is_symlink() && link.uid() == USER);
        assert_eq!(fs::read(host.path(TIMES)).unwrap(), b"12345");
    });
}

#[test]
fn deleting_a_link_deletes_only_the_link() {
    for place in ["vault", "disk2"] {
        as_root(|host| {
            let file = format!("{LOG}.deleted");
            sh(host, &format!("echo old >{file}"));
            link(host, &file, &format!("{place}/file"));
            link(host, DELETED, &format!("{place}/dir"));
            let before = host.fingerprint(place);
            apply(host, "cleanup --stale-files").exits(0);
            assert_eq!(sh(host, "find kafka/data1 -type l"), "");
            assert_eq!(host.fingerprint(place), before);
        });
    }
}

#[test]
fn a_link_to_another_volume_is_deleted() {
    as_root(|host| {
        let other = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::write(other.path().join("note"), "kept").unwrap();
        fs::remove_dir_all(host.path(DELETED)).unwrap();
        link(host, DELETED, other.path().to_str().unwrap());
        apply(host, "cleanup --stale-files").exits(0);
        assert!(!host.path(DELETED).is_symlink() && other.path().join("note").exists());
    });
}

#[test]
fn a_link_of_root_that_the_user_can_rename_has_the_users_rights() {
    as_root(|host| {
        sh(host, &format!("ln -sf ../../../vault/note {LOG}"));
        let error = RealStorage.set_len(&host.path(LOG), 0).unwrap_err();
        assert!(error.source.to_string().contains(LOG), "{error:?}");
        assert!(RealStorage.open(&host.path(LOG)).is_err());
    });
}

#[test]
fn a_hard_link_to_a_file_of_root_is_neither_changed_nor_given_away() {
    as_root(|host| {
        sh(host, &format!("ln -f vault/note {LOG}"));
        let before = host.fingerprint("vault");
        apply(host, "preflight --fix").exits(4);
        apply(host, "recover --like-kafka").exits(4);
        assert!(RealStorage.set_len(&host.path(LOG), 0).is_err());
        let owner = Ownership::of(&host.path(INDEX)).unwrap();
        assert!(RealStorage.set_owner(&host.path(LOG), &owner).is_err());
        assert_eq!(host.fingerprint("vault"), before);
    });
}

#[test]
fn a_directory_that_only_the_configuration_calls_a_log_dir_is_left_alone() {
    as_root(|host| {
        sh(host, &format!("sed -i \"/^log.dirs/s|$|,$PWD/vault|\" server.properties; chown 0 {LOG}"));
        let before = host.fingerprint("vault");
        apply(host, "preflight --fix");
        assert_eq!(fs::metadata(host.path(LOG)).unwrap().uid(), USER);
        assert_eq!(host.fingerprint("vault"), before);
    });
}

#[test]
#[ignore = "slow"]
fn a_link_that_is_swapped_in_during_a_change_gains_nothing() {
    as_root(|host| {
        link(host, "kafka/other", "vault");
        let dir = host.path("kafka/out");
        let other = host.path("kafka/other");
        let owner = Ownership::of(&host.path(LOG)).unwrap();
        let note = dir.join("note");
        let before = host.fingerprint("vault");
        let is_done = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    renameat_with(CWD, &dir, CWD, &other, RenameFlags::EXCHANGE).unwrap();
                }
            });
            for _ in 0..5000 {
                let _ = RealStorage.write_file(&note, b"new", &owner);
                let _ = RealStorage.set_len(&note, 0);
                let _ = RealStorage.set_owner(&note, &owner);
                let _ = RealStorage.rename(&note, &dir.join("renamed"));
                let _ = RealStorage.remove(&note);
            }
            is_done.store(true, Ordering::Relaxed);
        });
        assert_eq!(host.fingerprint("vault"), before);
    });
}

#[test]
fn copies_keep_their_modes_and_the_acls_of_their_directories() {
    // The kernel's form of u::rwx,u:7:r-x,g::r-x,m::r-x,o::---.
    let acl = b"\x02\0\0\0\x01\0\x07\0\xff\xff\xff\xff\x02\0\x05\0\x07\0\0\0\x04\0\x05\0\xff\xff\xff\xff\
        \x10\0\x05\0\xff\xff\xff\xff\x20\0\0\0\xff\xff\xff\xff";
    let names = ["system.posix_acl_access", "system.posix_acl_default"];
    for (command, to) in
        [("move orders-0 --to kafka/data2", "kafka/data2"), ("evacuate kafka/data1 --to disk2/new", "disk2/new")]
    {
        as_root(|host| {
            sh(
                host,
                "cp -a kafka/data1/__cluster*/*0-0000000000.checkpoint kafka/data1/bootstrap.checkpoint
                     find kafka -type f -exec chmod 600 {} +",
            );
            for name in names {
                setxattr(host.path("kafka/data1/orders-0"), name, acl, XattrFlags::empty()).unwrap();
            }
            apply(host, command).exits(0);
            let copy = host.path(to).join("orders-0");
            for name in names {
                let mut found = [0; 100];
                let len = getxattr(&copy, name, &mut found).unwrap();
                assert_eq!(&found[..len], acl, "{command}");
            }
            let segment = copy.join("00000000000000000000.log");
            assert_eq!(getxattr(segment, names[0], &mut [0; 100]), Err(rustix::io::Errno::NODATA));
            assert_eq!(mode_of(&copy), 0o750);
            let wrong = format!("find {to} disk2 ! -uid {USER} -o -type f ! -name .lock ! -perm 600");
            assert_eq!(sh(host, &wrong), "", "{command}");
        });
    }
}

#[test]
fn a_copy_keeps_holes_but_overwrites_old_bytes_with_their_zeros() {
    let dir = tempfile::tempdir().unwrap();
    let from = dir.path().join("from");
    let to = dir.path().join("to");
    let file = fs::File::create(&from).unwrap();
    file.set_len(10 << 20).unwrap();
    for position in [9, 5 << 20] {
        file.write_all_at(b"entry", position).unwrap();
    }
    let bytes = fs::read(&from).unwrap();
    RealStorage.copy_range(&from, 8, (10 << 20) - 8, &to).unwrap();
    assert!(fs::read(&to).unwrap() == bytes[8..]);
    assert!(fs::metadata(&to).unwrap().blocks() <= 2 * file.metadata().unwrap().blocks());
    fs::write(&to, "old bytes").unwrap();
    let hole = CopyRange { from: 1 << 20, len: 4, to: 0 };
    RealStorage.copy_into(&from, hole, &to).unwrap();
    assert_eq!(fs::read(&to).unwrap(), b"\0\0\0\0bytes");
    assert!(RealStorage.copy_range(&from, 9 << 20, 2 << 20, &to).is_err());
}
