//! After a series of plans on a crashed broker, the start is allowed and Kafka serves exactly what they have announced.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::krescue::{Answer, Target};
use test_support::real_kafka::source::Source;

use crate::hand_over::{partition_dirs, served_to};
use crate::reference_loader::work_folder;

/// The partition that loses its only segment.
const RESTORED: &str = "one-segment-0";

#[test]
fn a_recovery_a_salvage_and_truncations_inside_batches_3_9_1() {
    plans_in_a_row("3.9.1");
}

#[test]
fn a_recovery_a_salvage_and_truncations_inside_batches_4_4_0() {
    plans_in_a_row("4.4.0");
}

fn apply(target: Target<'_>, line: &str) -> Answer {
    let answer = target.run(&format!("{line} --json --apply --yes-to-all").split(' ').collect::<Vec<_>>());
    assert_eq!(answer.exit, 0, "{line}: {}", answer.tail());
    answer
}

/// Returns the first and the last offset of the newest batch of a partition that has several records.
fn newest_long_batch(dir: &Path) -> Option<(i64, i64)> {
    let mut logs: Vec<PathBuf> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    logs.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    logs.sort();
    let all = logs.iter().flat_map(|path| batches(&fs::read(path).unwrap()));
    all.map(|batch| (batch.base_offset, batch.last_offset)).rfind(|(first, last)| first < last)
}

fn plans_in_a_row(version: &str) {
    let source = Source::shared(version);
    let folder = work_folder(&format!("announced-{version}"));
    let [alone, ours] = ["alone", "ours"].map(|side| folder.join(side));
    for side in [&alone, &ours] {
        source.copy_to(side);
    }
    let target = Target { folder: &ours, version, now: source.now };
    let dirs = ["data1", "data2"].map(|dir| partition_dirs(&ours.join(dir)).into_iter().map(move |name| (dir, name)));
    let mut partitions: Vec<(&str, String)> = dirs.into_iter().flatten().collect();
    // The log cleaner and the coordinators write by themselves.
    partitions.retain(|(_, name)| !name.contains("compacted") && !name.starts_with("__"));

    let (dir, _) = partitions.iter().find(|partition| partition.1 == RESTORED).unwrap();
    fs::remove_file(ours.join(format!("{dir}/{RESTORED}/{:020}.log", 0))).unwrap();
    apply(target, &format!("salvage {RESTORED} --from {}", alone.join(dir).display()));
    apply(target, "recover --like-kafka --hand-over clean");

    let mut cuts = Vec::new();
    // Every other partition stays as it is.
    for (dir, name) in partitions.iter().filter(|partition| partition.1 != RESTORED).step_by(2).take(12) {
        let Some((first, last)) = newest_long_batch(&ours.join(dir).join(name)) else {
            continue;
        };
        let answer = apply(target, &format!("truncate {name} --delete-from {last}"));
        let entries = answer.lines.last().unwrap()["loss_account"]["entries"].as_array().unwrap();
        let announced = entries.iter().find(|entry| entry["partition"] == **name && entry["cause"] == "plan").unwrap();
        assert_eq!(announced["first_offset"], first, "{name}");
        cuts.push((name, first));
    }
    assert!(cuts.len() > 5, "{cuts:?}");
    let check = target.run(&["preflight", "--json"]);
    let verdict = check.lines.last().unwrap()["verdict"].as_str().unwrap();
    assert!(["safe_to_start", "start_with_care"].contains(&verdict), "{}", check.tail());
    assert!(check.lines.iter().all(|line| line["code"] != "end_below_high_watermark"), "{}", check.text);

    let mut expected = served_to(&source.kafka, &alone, "true", |_| {});
    for (name, first) in cuts {
        let records = expected.get_mut(name).unwrap();
        assert!(records.iter().any(|record| record.0 >= first), "{name}");
        records.retain(|record| record.0 < first);
    }
    let found = served_to(&source.kafka, &ours, "true", |_| {});
    assert!(!found[RESTORED].is_empty());
    for (_, name) in &partitions {
        assert_eq!(found.get(name), expected.get(name), "{name}");
    }
    fs::remove_dir_all(&folder).unwrap();
}
