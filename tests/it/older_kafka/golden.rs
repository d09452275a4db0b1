//! The damaged brokers of `tests/golden/zookeeper`: their recovery and their server logs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;
use test_support::program::{RunOutput, run};

/// Unpacks the broker of `version`, and returns its folder too.
fn unpack(version: &str) -> (TempDir, PathBuf) {
    let home = tempfile::tempdir().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/zookeeper/{version}.tar.zst"));
    krescue::testing::disk::unpack(&fs::read(archive).unwrap(), home.path()).unwrap();
    let folder = home.path().join(format!("zookeeper-{version}"));
    (home, folder)
}

fn krescue(folder: &Path, version: &str, words: &str) -> RunOutput {
    let line = format!(
        "--log-dirs before/data1,before/data2 --topic-config topic-config.txt --now 2026-12-26T05:45:00Z \
         --kafka-version {version} {words} --json"
    );
    run(folder, &line.split(' ').collect::<Vec<_>>())
}

/// Returns the files of a partition in a form that leaves out what Kafka itself varies.
fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let mut bytes = fs::read(&path).unwrap();
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("deleted" | "tmp") => continue,
            // The active segment's indexes are preallocated.
            Some("index" | "timeindex") => {
                let mut blocks = bytes.chunks(4096);
                let used = blocks.rposition(|block| block != &[0; 4096][..block.len()]);
                bytes.truncate(used.map_or(0, |at| (at + 1) * 4096));
                bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1));
            }
            // The order of the producers, and so the checksum, is that of a Scala map.
            Some("snapshot") if bytes.len() > 10 => {
                let mut producers: Vec<_> = bytes[10..].chunks(46).collect();
                producers.sort_unstable();
                bytes = producers.concat();
            }
            _ => {}
        }
        files.insert(path.file_name().unwrap().to_str().unwrap().to_owned(), bytes);
    }
    files
}

/// Recovers `before`. Returns the partitions that krescue skipped, and the files in which the others differ from `after`.
fn recover(version: &str) -> (BTreeSet<String>, Vec<String>) {
    let (_home, folder) = unpack(version);
    let ran = krescue(&folder, version, "recover --like-kafka --hand-over none --quarantine none --apply --yes-to-all");
    assert!(matches!(ran.exit, 0 | 3), "{}", ran.err);
    assert!(!ran.codes().contains(&"partition_metadata".to_owned()));
    let partitions = ran.kind("partition");
    assert_eq!(partitions.len(), 31);
    let mut skipped = BTreeSet::new();
    let mut different = Vec::new();
    for line in partitions {
        let name = line["dir_name"].as_str().unwrap();
        if line["verdict"] == "skipped" {
            assert_eq!(line["steps"], 0);
            skipped.insert(name.to_owned());
            continue;
        }
        let dir = Path::new(line["dir"].as_str().unwrap()).file_name().unwrap();
        let [ours, kafkas] = ["before", "after"].map(|side| files(&folder.join(side).join(dir).join(name)));
        let names: BTreeSet<_> = ours.keys().chain(kafkas.keys()).collect();
        let names = names.into_iter().filter(|file| ours.get(*file) != kafkas.get(*file));
        different.extend(names.map(|file| format!("{name}/{file}")));
    }
    (skipped, different)
}

#[test]
fn recovery_equals_that_of_3_6_2() {
    assert_eq!(recover("3.6.2"), (BTreeSet::new(), Vec::new()));
}

#[test]
#[ignore = "slow"]
fn recovery_equals_that_of_2_8_2_and_leaves_swap_files_to_it() {
    let (skipped, different) = recover("2.8.2");
    for partition in ["idem-1", "idem-3", "idem-5", "compact-txn-3", "keep-0", "none-1"] {
        assert!(skipped.contains(partition), "{skipped:?}");
    }
    // This broker had a `file.delete.delay.ms` of 1 s. It had deleted the snapshot of a dropped segment when it was halted.
    assert_eq!(different, ["append.time-2/00000000000000000184.snapshot"]);
}

#[test]
fn swap_files_of_2_8_get_no_marker_no_all_clear_and_no_truncation() {
    let (_home, folder) = unpack("2.8.2");
    let preflight = krescue(&folder, "2.8.2", "preflight").exits(3);
    let unchecked = |line: &serde_json::Value| line["code"] == "not_looked_at" && line["partition"] == "none-1";
    assert!(preflight.kind("finding").iter().any(unchecked));
    let truncate = krescue(&folder, "2.8.2", "truncate none-1 --to-offset 10").exits(4);
    assert!(truncate.summary()["cause"].to_string().contains(".log.swap"));
    krescue(&folder, "2.8.2", "recover --like-kafka --hand-over clean --quarantine none --apply --yes-to-all").exits(3);
    assert!(!folder.join("before/data2/.kafka_cleanshutdown").exists());
}

#[test]
fn watch_reads_the_losses_the_counts_and_the_start_of_older_releases() {
    for version in ["2.8.2", "3.6.2"] {
        let (_home, folder) = unpack(version);
        let log = fs::read_to_string(folder.join("load.log")).unwrap();
        let started = "[2026-12-26 05:44:00,000] INFO [KafkaServer id=1] started (kafka.server.KafkaServer)\n";
        fs::write(folder.join("server.log"), format!("{log}{started}")).unwrap();
        let mut watch = test_support::program::program(&folder);
        watch.args(["watch", "--json", "--log", "-"]);
        watch.stdin(fs::File::open(folder.join("server.log")).unwrap());
        let ran = test_support::program::run_output(watch.output().unwrap()).exits(3);
        assert_eq!(ran.summary()["outcome"], "up", "{version}");
        let findings = ran.kind("finding");
        let count = |code: &str, severity: Option<&str>| {
            let of_code = findings.iter().filter(|line| line["code"] == code);
            of_code.filter(|line| severity.is_none_or(|wanted| line["severity"] == wanted)).count()
        };
        let corrupt = log.matches(": Record is corrupt").count() + log.matches(": Record batch is corrupt").count();
        assert!(corrupt > 0);
        assert_eq!(count("invalid_batch", Some("loss")), corrupt, "{version}");
        let cuts = count("cut", None) + count("segment_emptied", None);
        assert_eq!(cuts, log.matches("Corruption found in segment").count(), "{version}");
        let progress = ran.kind("progress").pop().unwrap();
        assert!(progress["logs_total"].as_u64() > Some(110), "{progress}");
    }
}
