//! The list of `cleanup --free`: files that are not Kafka's, backups and moves beside Kafka's own files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::inside;
use test_support::program::RunOutput;
use test_support::release::hide_release;
use test_support::volumes::remount_tmpfs;

use super::broker::{Broker, losses};

const DUMP: &str = "data1/java_pid7.hprof";
pub(super) const APPLY: &str = "--apply --yes-to-all --json";

/// Runs `cleanup` on the volume of `data1`, with `rows` selected.
pub(super) fn cleanup(broker: &Broker, rows: &[String], more: &str) -> RunOutput {
    let mut words = Broker::options();
    words.extend(["cleanup".to_owned(), "--on".to_owned()]);
    words.push(broker.path("data1").display().to_string());
    words.extend(rows.iter().flat_map(|row| ["--select".to_owned(), row.clone()]));
    broker.run_exactly(&words, more)
}

fn rows(ran: &RunOutput) -> Vec<Value> {
    let lines = ran.lines().into_iter();
    lines.filter(|line| line["order"].is_u64()).collect()
}

pub(super) fn free_bytes(dir: &Path) -> u64 {
    let stat = nix::sys::statvfs::statvfs(dir).unwrap();
    stat.blocks_available() * stat.block_size()
}

/// Returns the content of every segment, by partition and file name.
fn segments(broker: &Broker) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for dir in ["data1", "data2"].map(|name| broker.path(name)) {
        let partitions = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
        for partition in partitions.filter(|path| path.is_dir() && !path.to_str().unwrap().ends_with("-delete")) {
            for file in fs::read_dir(partition).unwrap().map(|entry| entry.unwrap().path()) {
                if file.extension().is_some_and(|extension| extension == "log") {
                    let name = file.strip_prefix(&dir).unwrap().to_owned();
                    assert!(found.insert(name, fs::read(&file).unwrap()).is_none());
                }
            }
        }
    }
    found
}

#[test]
#[ignore = "slow"]
fn the_list_is_in_the_order_of_loss_and_released_flags_take_no_new_kind() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![1; 4 << 20]);
    let ran = cleanup(&broker, &[], "--free 600k --quarantine none --json");
    let rows = rows(&ran);
    let mut orders: Vec<u64> = rows.iter().map(|row| row["order"].as_u64().unwrap()).collect();
    orders.dedup();
    assert_eq!(orders, [1, 2, 4, 6]);
    let others = rows.iter().filter(|row| row["kind"] == "freeable_other");
    assert!(others.clone().count() > 2 && others.clone().all(|row| row["chosen"] == false));
    assert!(losses(&ran.summary()).iter().any(|loss| loss["cause"] == "plan"));
    // The next step is the plan that loses nothing.
    let before = segments(&broker);
    let step = broker.step(&ran.summary()).unwrap();
    assert!(step.contains("--also moves --lossless"), "{step}");
    let text = cleanup(&broker, &[], "--free 600k --quarantine none").out;
    let (_, next) = text.rsplit_once("\nNext: ").unwrap();
    assert!(next.contains("--also moves --lossless"), "{text}");
    let free = free_bytes(&broker.path("data1"));
    broker.follow(&ran.summary());
    assert!(free_bytes(&broker.path("data1")) >= free + 600 * 1024);
    assert_eq!(segments(&broker), before);
    assert!(broker.path(DUMP).exists());
}

#[test]
#[ignore = "slow"]
fn the_way_that_loses_less_is_named_once() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    for mode in ["--dry-run", "--apply --yes-to-all"] {
        let text = cleanup(&broker, &[], &format!("--free 600k --quarantine none {mode}")).out;
        assert_eq!(text.matches("--also moves --lossless").count(), 1, "{text}");
    }
}

#[test]
fn volumes_has_one_next_step_and_it_deletes_no_record() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let dir = broker.path("data1");
    let free = usize::try_from(free_bytes(&dir)).unwrap();
    let next_step = |left: usize| {
        broker.write(DUMP, vec![1; free - left]);
        let text = broker.run("volumes").out;
        assert_eq!(text.matches("\nNext: ").count(), 1, "{text}");
        shlex::split(text.lines().last().unwrap()).unwrap()
    };
    let when_full = next_step(0);
    let of_preflight = broker.run("preflight").out;
    assert_eq!(shlex::split(of_preflight.lines().last().unwrap()).unwrap(), when_full, "{of_preflight}");
    let plan = broker.run_exactly(&when_full[1..], "--json");
    assert!(rows(&plan).iter().any(|row| row["chosen"] == true));
    assert!(losses(&plan.summary()).iter().all(|loss| loss["cause"] != "plan"));
    let when_tight = next_step(free / 12);
    let of_status = broker.run("status").out;
    assert_eq!(shlex::split(of_status.lines().last().unwrap()).unwrap(), when_tight, "{of_status}");
}

#[test]
#[ignore = "slow"]
fn a_refused_plan_names_the_way_that_loses_less_once() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![1; 4 << 20]);
    let dir = broker.path("data1").display().to_string();
    let both = format!("{dir},{}", broker.path("data2").display());
    hide_release(&broker.path("data1"));
    let without_version = ["--log-dirs", &both, "cleanup", "--on", &dir].map(str::to_owned);
    let text = broker.run_exactly(&without_version, "--free 1G --quarantine none").out;
    assert!(text.contains("cannot be applied"), "{text}");
    assert_eq!(text.matches("--lossless").count(), 1, "{text}");
}

#[test]
#[ignore = "slow"]
fn a_plan_that_deletes_records_says_how_to_delete_the_heap_dump_that_it_leaves() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write("data1/old heap.hprof", vec![1; 2 << 20]);
    broker.write("data1/unknown.db", vec![1; 3 << 20]);
    let dump = broker.path("data1/old heap.hprof").display().to_string();
    let commands = |rows: &[String], more: &str| -> Vec<Vec<String>> {
        let text = cleanup(&broker, rows, &format!("--free 1G --quarantine none {more}")).out;
        let lines = text.lines().filter(|line| line.trim().starts_with("rm "));
        lines.map(|line| shlex::split(line).unwrap()).collect()
    };
    assert_eq!(commands(&[], ""), [["rm", &dump]]);
    assert!(commands(&[], "--lossless").is_empty());
    assert!(commands(&[format!("file:{dump}")], "").is_empty());
}

#[test]
#[ignore = "slow"]
fn a_file_that_is_not_kafkas_is_moved_away_only_if_selected_and_undo_brings_it_back() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![7; 4 << 20]);
    for day in 1..=3 {
        broker.write(&format!("data1/server.log.2026-01-0{day}"), vec![1; 512 << 10]);
    }
    broker.fill_volume(0);
    let listed = rows(&cleanup(&broker, &[], "--free 1g --also backups,moves,replicas --lossless --json"));
    let files: Vec<_> = listed.iter().filter(|row| row["what"] == "other_files").collect();
    let sizes: Vec<_> = files.iter().map(|file| (file["allocated"].as_u64(), file["chosen"].as_bool())).collect();
    assert_eq!(sizes, [(Some(4 << 20), Some(false)), (Some(1536 << 10), Some(false))]);
    let names: Vec<String> = files.iter().map(|file| file["row"].as_str().unwrap().to_owned()).collect();

    let hash = cleanup(&broker, &names, "--json").summary()["plan"].as_str().unwrap().to_owned();
    let applied = cleanup(&broker, &names, &format!("--apply --yes {hash} --json")).exits(0);
    assert!(losses(&applied.summary()).iter().all(|loss| loss["cause"] != "plan"));
    assert_eq!(free_bytes(&broker.path("data1")), (4 << 20) + (1536 << 10));
    assert!(!broker.path(DUMP).exists());

    remount_tmpfs(&broker.path("data1"), "size=64m");
    broker.run(&format!("undo {hash} {APPLY}")).exits(0);
    assert_eq!(fs::read(broker.path(DUMP)).unwrap(), vec![7; 4 << 20]);
    assert!(broker.path("data1/server.log.2026-01-03").exists());
}

#[test]
#[ignore = "slow"]
fn a_file_that_changed_or_is_not_in_the_list_is_not_deleted() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write(DUMP, vec![7; 2 << 20]);
    let row = |name: &str| [format!("file:{}", broker.path(name).display())];
    let shown = cleanup(&broker, &row(DUMP), "--quarantine none --json").summary();
    broker.write(DUMP, vec![7; 3 << 20]);
    let apply = format!("--apply --yes {} --json", shown["plan"].as_str().unwrap());
    cleanup(&broker, &row(DUMP), &apply).exits(4);
    assert!(broker.path(DUMP).exists());

    let segment = "data1/plain-0/00000000000000000000.log";
    for name in [segment, "data1/meta.properties", "server.properties"] {
        cleanup(&broker, &row(name), APPLY).exits(2);
    }
    let _open = fs::File::open(broker.path(DUMP)).unwrap();
    cleanup(&broker, &row(DUMP), APPLY).exits(2);
}

#[test]
#[ignore = "slow"]
fn a_backup_on_the_volume_is_a_row_and_ends_its_undo() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    let quarantine = broker.path("disk/quarantine").display().to_string();
    let mut truncate = Broker::options();
    truncate.extend(["truncate".to_owned(), "--quarantine".to_owned(), quarantine]);
    let ran = broker.run_exactly(&truncate, &format!("plain-0 --to-offset 0 {APPLY}"));
    let hash = ran.summary()["plan"].as_str().unwrap().to_owned();
    let listed = rows(&cleanup(&broker, &[], "--free 1 --json"));
    let backup = listed.iter().find(|row| row["what"] == "backup").unwrap();
    assert_eq!((&backup["order"], &backup["chosen"]), (&1.into(), &false.into()));

    let free = free_bytes(&broker.path("data1"));
    cleanup(&broker, &[format!("backup:{hash}")], APPLY).exits(0);
    assert_eq!(free_bytes(&broker.path("data1")) - free, backup["allocated"]);
    broker.run(&format!("undo {hash} {APPLY}")).exits(4);
    let audit = broker.run("audit --json").out;
    assert!(audit.contains("\"purge\""), "{audit}");
}

#[test]
fn no_move_to_a_cordoned_log_dir_is_listed() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let has_move = || rows(&cleanup(&broker, &[], "--free 1 --json")).iter().any(|row| row["what"] == "move");
    assert!(has_move());
    let config = broker.read("server.properties");
    let dir = broker.path("data2");
    broker.write("server.properties", format!("{config}\ncordoned.log.dirs={}\n", dir.display()));
    assert!(!has_move());
}

#[test]
fn a_move_needs_no_free_byte_and_no_free_inode() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let dir = broker.path("data1");
    let before = segments(&broker);
    // A clean shutdown deletes the lock file.
    let _ = fs::remove_file(dir.join(".lock"));
    broker.fill_volume(0);
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    remount_tmpfs(&dir, &format!("nr_inodes={}", stat.files() - stat.files_free()));
    assert!(fs::File::create(dir.join("probe")).is_err());
    let mut words = Broker::options();
    words.extend(["move", "plain-0", "--to"].map(str::to_owned));
    words.push(broker.path("data2").display().to_string());
    broker.run_exactly(&words, APPLY).exits(0);
    assert!(broker.path("data2/plain-0").exists() && !dir.join("plain-0").exists());
    assert_eq!(segments(&broker), before);
    assert!(!broker.read("data1/replication-offset-checkpoint").contains("\nplain 0 "));
}

#[test]
#[ignore = "slow"]
fn a_plan_with_a_move_and_a_deletion_keeps_both_log_start_offsets() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.write("data1/log-start-offset-checkpoint", "0\n1\nplain 0 3\n");
    let listed = rows(&cleanup(&broker, &[], "--free 1 --json"));
    let records = listed.iter().find(|row| row["order"] == 6 && row["dir_name"] != "plain-0");
    let records = records.unwrap();
    let rows = [records["row"].as_str().unwrap().to_owned(), "move:plain-0".to_owned()];
    // The move rules out a backup of the records, and only the operator may give that up.
    cleanup(&broker, &rows, APPLY).exits(4);
    cleanup(&broker, &rows, &format!("--quarantine none {APPLY}")).exits(0);
    let (topic, number) = records["dir_name"].as_str().unwrap().rsplit_once('-').unwrap();
    let start = &records["log_start_offset"];
    assert_eq!(broker.read("data1/log-start-offset-checkpoint"), format!("0\n1\n{topic} {number} {start}\n"));
    assert!(broker.read("data2/log-start-offset-checkpoint").contains("\nplain 0 3\n"));
}

#[test]
#[ignore = "slow"]
fn every_command_gives_one_figure_for_the_space_needed() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    broker.fill_volume(0);
    let figure = regex::Regex::new(r"needs about (\S+ \S+) free").unwrap();
    let texts = [broker.run("preflight").out, cleanup(&broker, &[], "--free 1 --verbose").out];
    let found: Vec<Vec<&str>> = (texts.iter())
        .map(|text| figure.captures_iter(text).map(|captures| captures.get(1).unwrap().as_str()).collect())
        .collect();
    assert!(!found[0].is_empty() && !found[1].is_empty(), "{texts:#?}");
    assert!(found.iter().flatten().all(|amount| *amount == found[0][0]), "{texts:#?}");
}

#[test]
fn a_move_out_of_an_offline_log_dir_names_the_true_obstacle() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let _online = hold_lock_as_broker(&broker.path("data2"));
    let refused = broker.run("move plain-0 --to data2").exits(4);
    assert!(refused.err.contains("offline") && refused.err.contains("Stop the broker"), "{}", refused.err);
    cleanup(&broker, &["move:plain-0".to_owned()], "--beside-broker").exits(4);
}
