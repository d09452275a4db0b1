//! `preflight` against real startups that fail because of the host: a directory of another owner, no inodes, or a
//! read-only volume. From Kafka 4.0 on, the first two destroy whole segments, and the broker's log does not say why.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::Path;
use std::process::Command;

use test_support::namespace::{inside, is_root, mount, mount_tmpfs, needs_root};
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree;

use crate::preflight::Bench;

const VERSION: &str = "4.4.0";
/// Runs the broker as `nobody`, who can read what root downloaded and built, but cannot write other users' files.
const AS_NOBODY: &str = "setpriv --reuid=65534 --regid=65534 --clear-groups --securebits=+no_setuid_fixup \
                         --inh-caps=+dac_read_search --ambient-caps=+dac_read_search";

#[test]
fn an_unwritable_dir_is_named_and_repaired_4_4_0() {
    let mut bench = Bench::named(VERSION, "preflight-owner");
    let victim = bench.victim();
    if needs_root() {
        let mut give = Command::new("chown");
        run(give.args(["-R", "65534:65534"]).arg(bench.path(".")), "chown");
        bench.under = AS_NOBODY.split(' ').collect();
    }
    let set_mode = |mode| fs::set_permissions(&victim, fs::Permissions::from_mode(mode)).unwrap();
    let take_away = || {
        if is_root() {
            chown(&victim, Some(0), Some(0)).unwrap();
        } else {
            set_mode(0o555);
        }
    };
    take_away();
    bench.mend();
    starts_without_loss(&mut bench);
    take_away();
    loses_a_segment(&mut bench, "owner", &victim);
    set_mode(0o755);
}

#[test]
fn no_inodes_and_a_read_only_volume_are_named_4_4_0() {
    // This is built outside the namespace, because other tests wait for it too.
    Source::shared(VERSION);
    if !inside() {
        return;
    }
    let mut bench = Bench::named(VERSION, "preflight-inodes");
    let metadata_dir = bench.path("data1");
    let victim = bench.victim();
    mount(&["--bind", "-o", "ro", metadata_dir.to_str().unwrap()], &metadata_dir);
    bench.dies("read_only", "Read-only file system");
    mount(&["-o", "remount,bind,rw"], &metadata_dir);

    let volume = bench.path("volume");
    mount_tmpfs(&volume, "size=200m,nr_inodes=3000");
    tree::copy(&bench.path("data2"), &volume.join("data"));
    mount(&["--bind", volume.join("data").to_str().unwrap()], &bench.path("data2"));
    bench.is_safe();
    starts_with_the_predicted_mappings(&mut bench);
    // Startup would reuse the inodes of the snapshots and stale files that it deletes.
    let frees_an_inode = |path: &str| {
        let endings = [".snapshot", ".deleted", ".cleaned", ".swap", ".tmp"];
        endings.iter().any(|ending| path.ends_with(ending))
    };
    for path in tree::read(&volume, frees_an_inode).keys() {
        fs::remove_file(volume.join(path)).unwrap();
    }
    let filler = volume.join("filler");
    fs::create_dir(&filler).unwrap();
    (0..3000).find(|name| fs::write(filler.join(name.to_string()), "").is_err()).unwrap();
    loses_a_segment(&mut bench, "inodes", &victim);
}

/// `vm.max_map_count` applies to the whole host, so no test lowers it. A limit that only krescue sees shows that the
/// rule's threshold matches the number of mappings of a real startup.
fn starts_with_the_predicted_mappings(bench: &mut Bench) {
    starts_without_loss(bench);
    reads_all(bench);
    let limit = bench.path("max_map_count");
    fs::write(&limit, "").unwrap();
    mount(&["--bind", limit.to_str().unwrap()], Path::new("/proc/sys/vm/max_map_count"));
    for (maps, is_fatal) in [(bench.maps * 4 / 5, true), (bench.maps * 2, false)] {
        fs::write(&limit, maps.to_string()).unwrap();
        let found = bench.found("map_count");
        let exits = found.iter().any(|line| line["at_boot"] == "exits");
        assert_eq!(exits, is_fatal, "startup used {} mappings: {found:#?}", bench.maps);
    }
}

/// Makes the next startup scan every segment of the second log dir.
fn reads_all(bench: &Bench) {
    fs::write(bench.path("data2/recovery-point-offset-checkpoint"), "0\n0\n").unwrap();
}

/// Checks that `rule` predicts an emptied segment, that startup empties the victim's first segment, and that `watch`
/// gives the cause. The node is not repaired afterwards, because 4.4.0 also recreates the failed log dir's partitions
/// in the others.
fn loses_a_segment(bench: &mut Bench, rule: &str, victim: &Path) {
    let first = || fs::metadata(victim.join("00000000000000000000.log")).unwrap().len();
    assert!(first() > 0);
    reads_all(bench);
    let found = bench.found(rule);
    assert_eq!(found[0]["at_boot"], "empties_segments", "{found:#?}");
    let output = bench.boot_until(&["Kafka Server started"]);
    assert_eq!(first(), 0, "{output}");
    bench.is_named_after(3, rule, &found);
}

fn starts_without_loss(bench: &mut Bench) {
    reads_all(bench);
    let output = bench.boot_until(&["Kafka Server started"]);
    for trouble in ["Deleting the corrupt segment", "Stopped serving"] {
        assert!(!output.contains(trouble), "{output}");
    }
}
