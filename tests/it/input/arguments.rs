//! Arguments that need the broker's files. The other spellings are tested beside their parsers.

use std::fs;

use test_support::host::Host;
use test_support::program::run;

use super::crashed_broker;

/// Returns the path of `orders-1`, relative to the broker's home.
fn orders_1(broker: &Host) -> &'static str {
    let paths = ["data1/orders-1", "data2/orders-1"].into_iter();
    paths.into_iter().find(|path| broker.home().join(path).is_dir()).unwrap()
}

#[test]
fn a_partition_is_named_by_name_or_by_path() {
    let broker = crashed_broker();
    let segments = |name: &str| broker.run(&["segments", name, "--json"]).kind("segment");
    let plain = segments("orders-1");
    assert!(!plain.is_empty());
    let absolute = broker.home().join(orders_1(&broker));
    for name in ["orders-1/", "orders:1", orders_1(&broker), absolute.to_str().unwrap()] {
        assert_eq!(segments(name), plain, "{name}");
    }
}

#[test]
fn the_path_of_a_copy_never_selects_the_brokers_partition() {
    let broker = crashed_broker();
    fs::create_dir_all(broker.home().join("backup/orders-1")).unwrap();
    for words in [
        &["truncate", "backup/orders-1", "--to-offset", "0"][..],
        &["recover", "--decide", "backup/orders-1=set-aside"],
        &["cleanup", "--past-retention", "backup/orders-1"],
    ] {
        let ran = broker.run(words).exits(2);
        assert!(ran.err.contains("--log-dirs backup"), "{}", ran.err);
    }
}

#[test]
fn log_dirs_before_and_after_the_command_add_up() {
    let broker = crashed_broker();
    let logs = |words: &[&str]| run(broker.home(), &[words, &["--json"]].concat()).lines()[0]["logs"].clone();
    assert_eq!(logs(&["--log-dirs", "data1", "status", "--log-dirs", "data2"]), 19);
    assert_eq!(logs(&["--log-dirs", "data1,", "data2", "status"]), 19);
}

#[test]
fn a_percentage_to_free_is_one_of_the_volumes_size() {
    let broker = crashed_broker();
    let volume = rustix::fs::statvfs(broker.home()).unwrap();
    let tenth = (volume.f_blocks * volume.f_frsize).div_ceil(10);
    let ran = broker.run(&["cleanup", "--free", "10%", "--on", "data1", "--quarantine", "none", "--json"]);
    assert!(ran.err.contains(&format!("--free {tenth} ")), "{tenth}: {}", ran.err);
}

#[test]
fn a_log_dir_is_named_as_the_dashboard_labels_it() {
    let broker = crashed_broker();
    let mut dirs = Vec::new();
    for (old, disk) in [("data1", "disks/a"), ("data2", "disks/b")] {
        let dir = broker.path(disk).join("kafka");
        fs::create_dir_all(broker.path(disk)).unwrap();
        fs::rename(broker.path(old), &dir).unwrap();
        dirs.push(dir.display().to_string());
    }
    broker.write("server.properties", format!("{}\nlog.dirs={}\n", broker.config(), dirs.join(",")));
    let free_on = |name: &str| broker.run(&["cleanup", "--free", "1K", "--on", name, "--quarantine", "none", "--json"]);
    for name in ["b", "b/kafka"] {
        let ran = free_on(name);
        assert!(ran.err.contains(&format!("--on {}", dirs[1])), "{name}: {}", ran.err);
    }
    free_on("kafka").exits(2);
    free_on("c").exits(2);
}

#[test]
fn a_date_without_dashes_is_refused_and_a_small_number_is_named_as_milliseconds() {
    let home = tempfile::tempdir().unwrap();
    run(home.path(), &["--now", "20261130", "jobs"]).exits(2);
    let ran = run(home.path(), &["--now", "261130", "jobs"]);
    assert!(ran.err.contains("which means 1970-01-01"), "{}", ran.err);
}

#[test]
fn two_values_of_a_global_option_are_refused() {
    let home = tempfile::tempdir().unwrap();
    let jobs = |after| run(home.path(), &["--state-dir", "a", "jobs", "--state-dir", after]);
    jobs("a").exits(0);
    assert!(jobs("b").exits(2).err.contains("--state-dir"));
}
