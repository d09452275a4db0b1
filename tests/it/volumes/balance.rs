//! `balance` on a stopped broker that has just got a third, empty log dir.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use krescue::demo::{DemoTree, write_crashed};
use krescue::engine::{JobOutcome, PlanStore};
use serde_json::Value;
use test_support::apply::{apply, copy_tree};
use test_support::host::Host;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::RunOutput;
use test_support::storage::StoppingStorage;

const CHECKPOINTS: [&str; 4] = ["recovery-point", "replication", "log-start", "cleaner"];

/// Writes the crashed demo broker with an empty third log dir. With `mounts`, each dir is on a volume of its own.
pub(crate) fn write_uneven_broker(home: &Path, mounts: bool) -> DemoTree {
    let mut broker = write_crashed(home).unwrap();
    let new = home.join("data3");
    fs::create_dir(&new).unwrap();
    let meta = fs::read_to_string(broker.log_dirs[0].join("meta.properties")).unwrap();
    let ids = meta.lines().filter(|line| !line.starts_with("directory.id"));
    let meta = ids.chain(["directory.id=AAAAAAAAAAAAAAAAAAA33A\n"]);
    fs::write(new.join("meta.properties"), meta.collect::<Vec<_>>().join("\n")).unwrap();
    broker.log_dirs.push(new);
    for dir in broker.log_dirs.iter_mut().filter(|_| mounts) {
        let volume = dir.with_extension("volume");
        mount_tmpfs(&volume, "size=64m");
        copy_tree(dir, &volume.join("data"));
        *dir = volume.join("data");
    }
    let dirs: Vec<_> = broker.log_dirs.iter().map(|dir| dir.to_str().unwrap()).collect();
    let config = fs::read_to_string(&broker.config).unwrap();
    // No command is to reach a broker that runs on this machine.
    let config = config.replace(":9092", ":0").replace(":9093", ":0");
    fs::write(&broker.config, format!("{config}\nlog.dirs={}\n", dirs.join(","))).unwrap();
    broker
}

fn uneven_host(mounts: bool) -> Host {
    Host::demo(|home| write_uneven_broker(home, mounts)).with_options("--config server.properties")
}

/// Returns the length of each file of all partitions, whichever log dir it is in, and the bytes of each segment.
fn partition_files(host: &Host) -> BTreeMap<PathBuf, (u64, Option<Vec<u8>>)> {
    let entries = |dir: &Path| fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files = BTreeMap::new();
    for dir in &host.log_dirs {
        for file in entries(dir).filter(|path| path.is_dir()).flat_map(|partition| entries(&partition)) {
            // A copy leaves out the files that Kafka deletes at startup.
            let suffix = file.extension().unwrap_or_default();
            if suffix != "deleted" {
                let bytes = (suffix == "log").then(|| fs::read(&file).unwrap());
                let name = file.strip_prefix(dir).unwrap().to_owned();
                files.insert(name, (file.metadata().unwrap().len(), bytes));
            }
        }
    }
    files
}

/// Returns the checkpoint entries that are in the log dir of their partition.
fn checkpoint_entries(host: &Host) -> BTreeSet<String> {
    let mut entries = BTreeSet::new();
    for dir in &host.log_dirs {
        for name in CHECKPOINTS {
            let text = fs::read_to_string(dir.join(format!("{name}-offset-checkpoint")));
            for line in text.unwrap_or_default().lines().skip(2) {
                let partition = line.rsplit_once(' ').unwrap().0.replace(' ', "-");
                if dir.join(partition).is_dir() {
                    entries.insert(format!("{name} {line}"));
                }
            }
        }
    }
    entries
}

fn moves(ran: &RunOutput) -> Vec<Value> {
    let lines = ran.kind("partition").into_iter();
    lines.filter(|line| line["verdict"] == "move").collect()
}

/// Plans a balance, applies it by its hash with `apply_plan`, and checks the result.
fn balances(host: &Host, apply_plan: impl Fn(&str)) {
    let files = partition_files(host);
    let entries = checkpoint_entries(host);
    let plan = host.run("balance --json").exits(3);
    let moved = moves(&plan);
    let sources: BTreeSet<_> = moved.iter().map(|partition| partition["dir"].as_str().unwrap()).collect();
    assert_eq!(sources.len(), 2, "{moved:?}");
    assert!(!host.log_dirs[2].join(moved[0]["dir_name"].as_str().unwrap()).exists());
    let hash = plan.summary()["plan"].as_str().unwrap().to_owned();
    apply_plan(&hash);
    for line in &moved {
        let [from, to] = ["dir", "to_dir"].map(|key| Path::new(line[key].as_str().unwrap()));
        let name = line["dir_name"].as_str().unwrap();
        assert!(to.join(name).is_dir() && !from.join(name).exists(), "{line}");
    }
    assert!(partition_files(host) == files, "the files of the partitions differ");
    assert_eq!(checkpoint_entries(host), entries);
    let again = host.run("balance --json").exits(0);
    for dir in again.kind("balance") {
        let [bytes, share] = ["bytes", "share"].map(|key| dir[key].as_u64().unwrap());
        assert!(bytes.abs_diff(share) <= share / 10, "{dir}");
    }
    assert!(moves(&again).is_empty());
    host.run(&format!("undo {hash}")).exits(4);
}

#[test]
fn partitions_are_renamed_within_one_volume() {
    let host = uneven_host(false);
    balances(&host, |hash| {
        host.run(&format!("balance --apply --yes {hash}")).exits(0);
    });
}

#[test]
fn copies_between_volumes_are_resumed_after_each_kill() {
    if !inside() {
        return;
    }
    let host = uneven_host(true);
    let state = host.home().join("state/krescue");
    balances(&host, |hash| {
        let plan = PlanStore::new(&state).find(hash).unwrap();
        let mut kills = 0;
        // Each run gets further than the one before.
        for changes in (1..).map(|run| run * run) {
            match apply(&StoppingStorage::in_the_middle_after(changes), &state, &plan) {
                JobOutcome::Done => break,
                JobOutcome::Failed { cause } if cause.contains("killed") => kills += 1,
                other => panic!("after {changes} changes: {other:?}"),
            }
        }
        assert!(kills > 5, "{kills}");
    });
}

#[test]
fn move_does_not_apply_the_other_moves_of_a_balance() {
    let host = uneven_host(false);
    let plan = host.run("balance --json").exits(3);
    let first = moves(&plan).remove(0);
    let summary = plan.summary();
    let [name, to, hash] =
        [&first["dir_name"], &first["to_dir"], &summary["plan"]].map(|field| field.as_str().unwrap());
    host.run(&format!("move {name} --to {to} --apply --yes {hash}")).exits(2);
}

#[test]
fn a_partition_that_cannot_be_moved_is_planned_around() {
    let host = uneven_host(false);
    let first = moves(&host.run("balance --json").exits(3)).remove(0);
    let [dir, name] = ["dir", "dir_name"].map(|key| first[key].as_str().unwrap());
    fs::write(Path::new(dir).join(name).join("00000000000000000000.log.swap"), "").unwrap();
    let plan = host.run("balance --json").exits(3);
    let moved = moves(&plan);
    assert!(!moved.is_empty() && moved.iter().all(|partition| partition["dir_name"] != name));
    assert!(plan.finding("volume")["text"].as_str().unwrap().starts_with(name));
}

#[test]
fn nothing_is_moved_while_the_isr_is_unknown() {
    let host = uneven_host(false);
    fs::remove_dir_all(host.log_dirs[0].join("__cluster_metadata-0")).unwrap();
    let ran = host.run("balance --json --apply --yes-to-all").exits(3);
    assert!(ran.kind("balance").iter().all(|volume| volume["bytes"] == volume["bytes_after"]));
    assert!(ran.finding("volume")["text"].to_string().contains("ISR"));
}

#[test]
fn the_volumes_pane_plans_and_applies_a_balance() {
    use test_support::terminal::confirm;

    let host = uneven_host(false);
    let config = host.path("server.properties").display().to_string();
    let mut terminal = test_support::program::open_terminal(&["--config", &config], host.home(), (120, 40));
    terminal.see("DO NOT START");
    terminal.type_keys("4");
    terminal.see("LOG DIR");
    terminal.type_keys("b");
    terminal.see("data3.");
    confirm(&mut terminal);
    terminal.see("Moved");
    terminal.type_keys("\x03");
    assert!(terminal.end());
    host.run("balance").exits(0);
}

#[test]
fn a_missing_log_dir_is_no_all_clear() {
    let host = uneven_host(false);
    for dir in &host.log_dirs[1..] {
        fs::remove_dir_all(dir).unwrap();
    }
    let ran = host.run("balance").exits(3);
    assert!(ran.out.contains("left out"), "{}", ran.out);
}
