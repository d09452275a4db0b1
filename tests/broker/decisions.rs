//! A real broker serves the promised records of logs in which only the damaged segment was truncated, or the damage was
//! left in place.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::checkpoint::RECOVERY_POINT;
use test_support::real_kafka::krescue::Target;
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree;

use crate::hand_over::{Record, nothing_recovered, partition_dirs, served_to};
use crate::reference_loader::work_folder;

/// A batch with a wrong checksum in the middle of a log.
struct Bad {
    log: PathBuf,
    /// The offsets from this batch to the next segment, which are lost if only its segment is truncated.
    lost: std::ops::Range<i64>,
}

#[test]
fn logs_truncated_only_at_the_damage_or_left_unchanged_are_served_as_promised_4_4_0() {
    let version = "4.4.0";
    let source = Source::shared(version);
    let folder = work_folder("decisions");
    let [whole, hurt] = ["whole", "hurt"].map(|side| folder.join(side));
    for side in [&whole, &hurt] {
        source.copy_to(side);
        // Without recovery points, Kafka reads every log completely at startup.
        for dir in ["data1", "data2"] {
            let _ = fs::remove_file(side.join(dir).join(RECOVERY_POINT));
        }
    }
    let bad = spoil(&hurt);
    assert!(bad.len() > 3, "{} logs", bad.len());
    let before = served_to(&source.kafka, &whole, "true", |_| {});
    let mut compared = 0;
    for (way, hand_over) in
        [("cut-here", "none"), ("cut-here", "verify"), ("cut-here", "clean"), ("leave", "verify"), ("leave", "clean")]
    {
        let side = folder.join(format!("{way}-{hand_over}"));
        tree::copy(&hurt, &side);
        let target = Target { folder: &side, version, now: source.now };
        let decisions: Vec<String> = bad.keys().map(|name| format!("{name}={way}")).collect();
        let mut words = vec!["recover", "--json", "--hand-over", hand_over];
        words.extend(["--quarantine", "none", "--apply", "--yes-to-all"]);
        words.extend(decisions.iter().flat_map(|decision| ["--decide", decision]));
        let answer = target.run(&words);
        assert_eq!(answer.exit, 0, "{way} {hand_over}: {}", answer.tail());
        let left =
            |side: &Path| -> Vec<Vec<u8>> { bad.values().map(|bad| fs::read(side.join(&bad.log)).unwrap()).collect() };
        let kept = left(&side);
        // A consumer that verifies checksums would stop at the corrupt batch that was left in place.
        let checks = if way == "leave" { "false" } else { "true" };
        let found = served_to(&source.kafka, &side, checks, |log| {
            if hand_over == "clean" {
                nothing_recovered(log);
            }
            assert!(!log.contains("Corruption found"), "{way} {hand_over}: {log}");
        });
        assert!(left(&side) == kept, "{way} {hand_over}: a boot cut more");
        assert!(way != "leave" || left(&hurt) == kept, "krescue cut");
        let ends = answer.ends();
        for (partition, records) in &found {
            if partition.contains("compacted") || partition.starts_with("__") {
                continue;
            }
            let lost = bad.get(partition).filter(|_| way == "cut-here");
            let promised: Vec<&Record> = before[partition]
                .iter()
                .filter(|(offset, _)| *offset < ends[partition])
                .filter(|(offset, _)| !lost.is_some_and(|bad| bad.lost.contains(offset)))
                .collect();
            let records: Vec<&Record> = records.iter().collect();
            assert_eq!(promised, records, "{way} {hand_over}: {partition}");
            compared += records.len();
        }
    }
    eprintln!("{version}: {compared} records served as promised in 5 boots over {} logs with a bad batch", bad.len());
    fs::remove_dir_all(&folder).unwrap();
}

/// Corrupts the checksum of a batch in the second segment of each log that has at least three.
fn spoil(folder: &Path) -> BTreeMap<String, Bad> {
    let mut done = BTreeMap::new();
    for dir in ["data1", "data2"] {
        for name in partition_dirs(&folder.join(dir)) {
            // A preallocated tail can fail the startup despite a clean-shutdown marker, so such a log prevents the
            // marker in its log dir.
            let unfit = ["__", "preallocated"];
            if unfit.iter().any(|start| name.starts_with(start)) || name.contains("compacted") {
                continue;
            }
            let place = Path::new(dir).join(&name);
            let mut bases: Vec<i64> = fs::read_dir(folder.join(&place))
                .unwrap()
                .filter_map(|entry| {
                    let name = entry.unwrap().file_name().into_string().unwrap();
                    name.strip_suffix(".log").map(|base| base.parse().unwrap())
                })
                .collect();
            bases.sort_unstable();
            let [.., base, next, _] = bases[..] else {
                continue;
            };
            let log = place.join(format!("{base:020}.log"));
            let mut bytes = fs::read(folder.join(&log)).unwrap();
            let found = batches(&bytes);
            if found.len() < 3 {
                continue;
            }
            let first = found[1].base_offset;
            bytes[found[1].position + 17] ^= 0xff;
            fs::write(folder.join(&log), &bytes).unwrap();
            let bad = Bad { log, lost: first..next };
            done.insert(name, bad);
        }
    }
    done
}
