//! Each runbook, run on the demo's data.

use std::fs;
use std::io::Write as _;

use krescue::demo::write_crashed;
use krescue::testing::demo::{write_broker, write_mirror};
use test_support::BINARY;
use test_support::apply::copy_tree;
use test_support::examples::{commands_under, examples, is_excerpt};
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, partition_of};

use super::runbook::Runbook;
use crate::input::server_log::logs;

#[test]
#[ignore = "slow"]
fn the_broker_will_not_start() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let unknown_dir = broker.log_dirs[1].join("lost+found");
    fs::create_dir(&unknown_dir).unwrap();
    let mut book = Runbook::open("broker-will-not-start", home.path()).on_host_of(&broker);
    book.replace("/data2", broker.log_dirs[1].to_str().unwrap());

    let before = book.json("preflight").exits(3);
    assert_eq!(before.summary()["verdict"], "do_not_start");
    book.json("--fix").exits(3);
    // The leaders have the damaged records, so nothing else forbids the start.
    let fixed = book.json("--fix --apply").exits(0);
    assert_eq!(fixed.summary()["verdict"], "start_with_care");
    assert!(!unknown_dir.exists());
    book.json("recover").exits(3);
    let recovered = book.json("recover --apply --yes").exits(3);
    assert_eq!(partition_of(&recovered, "orders-2")["log_end_offset"], 1888);
    assert_eq!(partition_of(&recovered, "payments-1")["verdict"], "ask");
    let undecided = book.json("preflight").exits(3);
    // The leader has the records that Kafka would cut.
    assert_eq!(undecided.summary()["verdict"], "start_with_care");
    book.leave_to_broker_tests("watch");

    book.json("--decide").exits(3);
    let decided = book.json("set-aside --apply").exits(0);
    assert_eq!(partition_of(&decided, "payments-1")["applied"], true);
    let after = book.json("preflight").exits(0);
    assert_eq!(after.summary()["verdict"], "safe_to_start");

    // On a broker without other replicas, a power cut has taken the end of a partition.
    let sole_home = tempfile::tempdir_in(home.path()).unwrap();
    let sole = write_crashed(sole_home.path()).unwrap();
    let checkpoint = sole.log_dirs[0].join("replication-offset-checkpoint");
    let text = fs::read_to_string(&checkpoint).unwrap();
    let old = text.lines().find(|line| line.starts_with("audit 0 ")).unwrap();
    fs::write(&checkpoint, text.replace(old, "audit 0 90000")).unwrap();
    book = book.on_host_of(&sole);
    let shown = book.json("accept-loss").exits(3).summary();
    let entries = shown["loss_account"]["entries"].as_array().unwrap();
    let lost = entries.iter().find(|loss| loss["partition"] == "audit-0");
    let number = |field: &str| lost.unwrap()[field].as_u64().unwrap();
    assert_eq!(number("first_offset") + number("records"), 90_000);
    book.text("accept-loss --apply").exits(0);

    book = book.on_host_of(&broker);
    let failed_disk = book.json("--failed").exits(3);
    assert_eq!(failed_disk.codes(), ["failed_disk"]);
    book.finish();
}

#[test]
fn watching_a_startup() {
    let home = tempfile::tempdir().unwrap();
    for (file, log) in [("previous.log", "3.9.1-sigterm-during-recovery.log"), ("server.log", "4.4.0-corrupt-boot.log")]
    {
        fs::write(home.path().join(file), &logs()[log]).unwrap();
    }
    let mut book = Runbook::open("watching-a-startup", home.path());
    book.replace("/var/log/kafka/", "");

    for source in ["--log server.log", "logs -f", "logs -p", "--record"] {
        let watched = book.json(source).exits(3);
        assert_eq!(watched.summary()["losses"], 3, "{source}");
    }
    let replayed = book.text("replay").exits(0);
    assert!(replayed.out.contains("orders-6"), "{replayed:?}");
    book.finish();
}

#[test]
#[ignore = "slow"]
fn the_disk_is_full() {
    if !inside() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let broker = write_crashed(home.path()).unwrap();
    let volume = home.path().join("volume");
    mount_tmpfs(&volume, "size=64m");
    let full = volume.join("data1");
    copy_tree(&broker.log_dirs[0], &full);
    let mut filler = fs::File::create(volume.join("filler")).unwrap();
    while filler.write_all(&[1; 4096]).is_ok() {}
    let free = || rustix::fs::statvfs(&volume).unwrap().f_bfree * 4096;
    let spare = &broker.log_dirs[1];
    let mut book = Runbook::open("disk-full", home.path());
    book.skip_to("volumes");
    let log_dirs = format!("{},{}", full.display(), spare.display());
    book.export("KRESCUE_LOG_DIRS", &log_dirs);
    book.export("KRESCUE_KAFKA_VERSION", &broker.kafka_version.to_string());
    book.replace("/data1", full.to_str().unwrap());
    book.replace("/data2", spare.to_str().unwrap());
    book.replace("orders-1", "payments-1");

    book.json("volumes").exits(3);
    let lossless = book.json("--also moves --lossless").exits(3).summary();
    assert!(lossless["freed_bytes"].as_u64().unwrap() >= 256 << 10);
    let mut losses = lossless["loss_account"]["entries"].as_array().unwrap().iter();
    assert!(!losses.any(|loss| loss["cause"] == "plan" && loss["state"] == "valid"), "{lossless}");
    book.text("--lossless --apply").exits(0);
    let after_lossless = free();
    assert!(after_lossless >= 256 << 10, "{after_lossless}");
    book.replace("256KiB", "64KiB");
    book.json("--free").exits(3);
    book.text("none --apply").exits(0);
    let after_cleanup = free();
    assert!(after_cleanup > after_lossless, "{after_cleanup}");

    book.json("move").exits(3);
    book.text("--apply").exits(0);
    assert!(spare.join("payments-1").is_dir() && !full.join("payments-1").exists());
    assert!(free() > after_cleanup);
    // The rest of the page needs a tiered broker: see `disk_runbooks::tiered_storage`.
    book.finish_before("segments");
}

#[test]
#[ignore = "slow"]
fn changing_retention() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let mut book = Runbook::open("changing-retention", home.path()).on_host_of(&broker);
    let expired = |ran: RunOutput| {
        let segments = ran.kind("segment").into_iter();
        segments.filter(|line| line["dir_name"] == "clicks-0" && line["verdict"] == "delete").count()
    };

    let now = expired(book.json("segments"));
    assert!(now > 0);
    assert_eq!(expired(book.json("segments clicks-0")), now);
    assert!(expired(book.json("--what-if")) > now);

    let current = book.json("retention clicks").exits(0);
    assert!(current.out.contains("432000000"), "{current:?}");
    for part in ["--set", "--apply", "--restore"] {
        book.leave_to_broker_tests(part);
    }

    book.json("--past-retention").exits(3);
    book.text("--apply").exits(0);
    let after = book.shell("krescue segments --json");
    assert!(!after.kind("segment").is_empty());
    assert_eq!(expired(after), 0);
    book.text("--after-start").exits(0);
    book.finish();
}

#[test]
fn a_follower_is_behind() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let mut book = Runbook::open("follower-behind", home.path()).on_host_of(&broker);
    book.replace("30m", "1s");

    assert_eq!(book.json("replicas").exits(3).summary()["partitions"], 19);
    assert_eq!(book.json("--all").exits(3).kind("replica").len(), 9);
    // The demo's broker stays down, so the wait times out.
    book.json("--wait-in-sync").exits(3);
    book.finish();
}

#[test]
#[ignore = "slow"]
fn containers() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    // The demo's log dirs become those of a Strimzi broker with two volumes.
    for (volume, log_dir) in ["data-0", "data-1"].into_iter().zip(&broker.log_dirs) {
        let mount = home.path().join(volume);
        fs::create_dir(&mount).unwrap();
        fs::rename(log_dir, mount.join("kafka-log2")).unwrap();
    }
    let unknown_dir = home.path().join("data-0/kafka-log2/lost+found");
    fs::create_dir(&unknown_dir).unwrap();
    let pod = crate::kubernetes::rescue_pod::strimzi().to_string();
    let pod = pod.replace("/var/lib/kafka", home.path().to_str().unwrap());
    let pod = pod.replace("4.1.1", &broker.kafka_version.to_string());
    fs::write(home.path().join("pod.json"), pod).unwrap();
    let mut book = Runbook::open("containers", home.path());

    book.text("rescue-pod").exits(0);
    let manifest = fs::read_to_string(home.path().join("rescue-pod.yaml")).unwrap();
    let manifest = yaml_rust2::YamlLoader::load_from_str(&manifest).unwrap().remove(0);
    for variable in manifest["spec"]["containers"][0]["env"].as_vec().unwrap() {
        book.export(variable["name"].as_str().unwrap(), variable["value"].as_str().unwrap());
    }
    let bin = std::path::Path::new(BINARY).parent().unwrap();
    book.export("PATH", bin.to_str().unwrap());

    book.json("preflight").exits(3);
    // The leaders have the damaged records, so nothing else forbids the start.
    let fixed = book.json("--fix --apply").exits(0);
    assert_eq!(fixed.summary()["verdict"], "start_with_care");
    assert!(!unknown_dir.exists());
    // One partition of the demo needs a decision.
    let recovered = book.json("recover --apply").exits(3);
    assert_eq!(partition_of(&recovered, "orders-2")["log_end_offset"], 1888);
    assert!(home.path().join("data-0/krescue/quarantine").is_dir());
    book.finish();
}

#[test]
fn fleet_monitoring() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let mut book = Runbook::open("fleet-monitoring", home.path()).on_host_of(&broker);
    book.replace("/var/lib/node_exporter/", "");

    // Several lines of a stopped broker are a cluster that is down, and this one voter is no quorum.
    for (tool, exit) in [("ansible", 0), ("ssh", 3)] {
        let merged = book.json(tool).exits(exit);
        assert_eq!(merged.kind("status")[0]["node_id"], 3, "{tool}");
    }
    book.text("--prometheus").exits(0);
    let metrics = fs::read_to_string(home.path().join("krescue.prom")).unwrap();
    let page = include_str!("../../../docs/reference.md");
    assert!(metrics.contains("# HELP krescue_broker_running "), "{metrics}");
    for (name, help) in metrics.lines().filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' ')) {
        assert!(page.contains(&format!("| `{name}` | {help} |")), "{name} is not in the reference");
    }
    book.finish();
}

#[test]
fn mirror_failover() {
    let home = tempfile::tempdir().unwrap();
    write_mirror(home.path()).unwrap();
    let mut book = Runbook::open("mirror-failover", home.path());

    book.text("> primary.json").exits(0);
    book.text("> secondary.json").exits(0);
    let flows = book.json("flows").exits(0).kind("flow");
    assert_eq!(flows[0]["flow"], "primary->secondary");
    assert_eq!(flows[0]["state"], "active");
    assert_eq!(flows[0]["behind"], 209);
    let lints = book.json("lint").exits(3);
    assert!(lints.out.contains("W-LOC"), "{lints:?}");
    let checklist = book.text("promote").exits(0);
    assert!(checklist.out.contains("1. "), "{checklist:?}");
    let failover = book.text("failover").exits(0);
    assert!(failover.out.contains("209 records"), "{failover:?}");
    let offsets = fs::read_to_string(home.path().join("positions/billing.csv")).unwrap();
    assert_eq!(offsets.lines().count(), 3, "{offsets}");
    assert!(offsets.lines().all(|line| line.starts_with("primary.")));
    book.finish();
}

#[test]
#[ignore = "slow"]
fn a_partition_is_corrupt() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let clicks = broker.log_dirs.iter().map(|dir| dir.join("clicks-0")).find(|dir| dir.exists()).unwrap();
    let copy = home.path().join("copy");
    copy_tree(&clicks, &copy);
    let segment = clicks.join("00000000000000000000.log");
    let original = fs::read(&segment).unwrap();
    let mut bytes = original.clone();
    bytes[2048..2560].fill(0);
    fs::write(&segment, bytes).unwrap();
    let mut book = Runbook::open("corrupt-partition", home.path()).on_host_of(&broker);
    book.replace("/mnt/copy/clicks-0", copy.to_str().unwrap());

    let found = book.json("verify").exits(3);
    let next = found.summary()["next_command"].to_string();
    assert!(next.contains("payments-1=salvage"), "{next}");
    let findings = found.kind("finding");
    for name in ["payments-1", "clicks-0"] {
        assert!(findings.iter().any(|finding| finding["partition"] == name && finding["severity"] == "loss"), "{name}");
    }
    book.json("salvage payments-1").exits(3);
    assert_eq!(book.json("--apply").exits(0).summary()["lost_records"], 0);
    book.json("salvage clicks-0").exits(4);
    book.text("--from").exits(0);
    assert!(fs::read(&segment).unwrap() == original);
    book.text("recover").exits(0);
    assert_eq!(book.json("preflight").exits(0).summary()["verdict"], "safe_to_start");
    book.finish();
}

#[test]
fn a_partition_has_no_leader() {
    let home = tempfile::tempdir().unwrap();
    // The library does not export this demo, so its files replace those of the default one.
    let broker = write_broker(home.path()).unwrap();
    for dir in &broker.log_dirs {
        fs::remove_dir_all(dir).unwrap();
    }
    let archive = include_bytes!("../../../demo-data/no-leader.tar.zst");
    krescue::testing::disk::unpack(archive, home.path()).unwrap();
    let config = fs::read_to_string(&broker.config).unwrap();
    fs::write(&broker.config, config.replace("/var/lib/kafka", home.path().to_str().unwrap())).unwrap();
    let mut book = Runbook::open("no-leader", home.path()).on_host_of(&broker);

    assert_eq!(book.json("replicas").exits(3).summary()["without_leader"], 1);
    let plans = book.json("elect").exits(3).kind("live_plan");
    assert_eq!(plans[0]["elections"][0]["leader"], 2);
    book.text("elect --apply").exits(0);
    book.leave_to_broker_tests("groups");
    book.leave_to_broker_tests("groups --reset");
    book.finish();
}

#[test]
fn records_were_deleted() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    for name in ["clicks-0", "clicks-1", "clicks-2"] {
        let mut dirs = broker.log_dirs.iter().map(|dir| dir.join(name));
        let dir = dirs.find(|dir| dir.exists()).unwrap();
        fs::rename(&dir, dir.with_extension("5f1c".repeat(8) + "-delete")).unwrap();
    }
    let mut book = Runbook::open("deleted-records", home.path()).on_host_of(&broker);

    book.text("quarantine save").exits(0);
    book.leave_to_broker_tests("produce.py");
    book.finish();
}

#[test]
fn unattended_recovery() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_broker(home.path()).unwrap();
    let mut book = Runbook::open("unattended-recovery", home.path()).on_host_of(&broker);

    book.skip_to("krescue recover");
    book.text("recover").exits(0);
    book.finish();

    let (_, command) = commands_under("unattended-recovery", "## systemd").pop().unwrap();
    assert!(include_str!("../../../packaging/krescue-recover.service").contains(&command));
}

#[test]
fn every_runbook_shows_output() {
    for entry in fs::read_dir(super::repository().join("docs/runbooks")).unwrap() {
        let path = entry.unwrap().path();
        let page = fs::read_to_string(&path).unwrap();
        assert!(examples(&page).iter().any(|example| !example.output.is_empty()), "{}", path.display());
    }
}

#[test]
fn shown_output_may_differ_in_hashes_and_sizes_but_not_in_counts_or_order() {
    let printed = "Plan 7f3a91c2 frees 1.13 MiB.\nMore.\nDeletes 781 records.\n";
    let first = "Plan 00aa11bb frees 900 KiB.";
    let last = "Deletes 781 records.";
    assert!(is_excerpt(&[first, "...", last], printed));
    assert!(!is_excerpt(&[last, first], printed));
    assert!(!is_excerpt(&["Deletes 773 records."], printed));
    assert!(!is_excerpt(&["..."], printed));
}
