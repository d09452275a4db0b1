//! After a cleanup of active segments, Kafka is in the same state as after its own roll and deletion.
//!
//! Kafka's retention empties the topic `theirs`, and krescue empties `ours`. Partition N of `killed` gets only the first N
//! steps of its plan.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use krescue::engine::PlanStore;
use krescue::plan::StepAction;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::source::SETTINGS;

use crate::full_disk::fill;
use crate::reference_loader::work_folder;
use crate::relocating::{done, krescue};

/// The last step writes the leader epochs.
const STEPS: usize = 7;

#[test]
fn after_a_crash_4_4_0() {
    empties_like_kafka("4.4.0", Broker::kill);
}

#[test]
fn after_a_clean_stop_3_9_1() {
    empties_like_kafka("3.9.1", Broker::stop);
}

fn empties_like_kafka(version: &str, end: fn(&mut Broker)) {
    let kafka = Kafka::resolve(version);
    if !inside() {
        return;
    }
    let node = work_folder(&format!("active-segments-{version}")).join("node");
    let dirs = ["data1", "data2"].map(|name| node.join(name));
    for dir in &dirs {
        mount_tmpfs(dir, "size=24m");
    }
    let timers = ["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=500"];
    let mut broker = Broker::create(Arc::clone(&kafka), &node, &[&SETTINGS[..], &timers].concat());
    broker.start();
    let mut shell = Admin::start(&kafka, &broker.bootstrap());
    for (topic, partitions) in [("ours", 1), ("theirs", 1), ("killed", STEPS)] {
        shell.run(&format!("create {topic} {} retention.ms=-1", vec!["1"; partitions].join("/")));
        shell.wait_for(&format!("offsets {topic} latest"), &vec!["0"; partitions].join(","));
        for partition in 0..partitions {
            // The first batch must arrive before the others.
            shell.run(&format!("produce {topic} {partition} 1 10000"));
            shell.run(&format!("produce {topic} {partition} 49 10000"));
        }
    }
    let producer = shell.run("producers ours");
    shell.run("set topic theirs retention.ms 1");
    shell.wait_for("offsets theirs earliest", "50");
    shell.run("set topic theirs retention.ms -1");
    end(&mut broker);

    let path = |name: &str| dirs.iter().map(|dir| dir.join(name)).find(|path| path.exists()).unwrap();
    let epochs = |name: &str| fs::read_to_string(path(name).join("leader-epoch-checkpoint")).unwrap();
    assert!(path("theirs-0").join(format!("{:020}.snapshot", 50)).exists());
    let full = path("ours-0").parent().unwrap().to_owned();
    fill(&full);
    let words = ["cleanup", "--select", "segments:ours-0:1", "--quarantine", "none", "--on", full.to_str().unwrap()];
    done(&node, version, &words);
    fs::remove_file(full.join("filler")).unwrap();
    assert_eq!(epochs("ours-0"), "0\n1\n0 50\n");
    apply_prefixes(&node, version, &dirs);

    broker.start();
    shell.wait_for("offsets killed latest", &["50"; STEPS].join(","));
    for topic in ["ours", "theirs"] {
        shell.wait_for(&format!("offsets {topic} latest"), "50");
        assert_eq!(shell.run(&format!("offsets {topic} earliest")), "50");
        // Kafka has discarded the snapshot of its own roll.
        assert_eq!(shell.run(&format!("producers {topic}")), "");
        shell.run(&format!("produce {topic} 0 5 100"));
    }
    // The producer continues with its id, its epoch and its sequence.
    assert_eq!(shell.run("producers ours"), format!("{} 54", producer.strip_suffix(" 49").unwrap()));
    assert_eq!(epochs("ours-0"), epochs("theirs-0"));
    shell.run("read-all ours 5");
    for partition in 0..STEPS {
        shell.run(&format!("produce killed {partition} 5 10000"));
    }
    shell.wait_for("offsets killed latest", &["55"; STEPS].join(","));
    broker.kill();
}

fn apply_prefixes(node: &Path, version: &str, [first, second]: &[PathBuf; 2]) {
    let on = first.to_str().unwrap();
    let other = format!("1g:{}", second.display());
    let words = ["cleanup", "--free", "1g", "--on", on, "--and-free", &other, "--from-topic", "killed", "--json"];
    let answer = krescue(node, version, &words);
    let hash = answer.lines.last().unwrap()["plan"].as_str().unwrap();
    let plan = PlanStore::new(&node.with_extension("state")).find(hash).unwrap().plan;
    for count in 0..STEPS {
        let mut logs = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (&dir.path, log)));
        let (dir, log) = logs.find(|(_, log)| log.dir_name == format!("killed-{count}")).unwrap();
        assert_eq!(log.steps.len(), STEPS, "{:?}", log.steps);
        for step in &log.steps[..count] {
            let path = dir.join(&log.dir_name).join(&step.file);
            match &step.action {
                StepAction::Remove { .. } => fs::remove_file(path).unwrap(),
                StepAction::Rename { to } => fs::rename(&path, path.with_file_name(to)).unwrap(),
                StepAction::SetLen { to: 0, .. } => fs::write(path, "").unwrap(),
                StepAction::Write { content, .. } if content.len == 0 => fs::write(path, "").unwrap(),
                other => panic!("{other:?}"),
            }
        }
    }
}
