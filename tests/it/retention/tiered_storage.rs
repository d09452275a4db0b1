//! The upload state of tiered segments, on the files of a real broker, and their cleanup.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::apply::contents;
use test_support::golden_archive::unpack;
use test_support::host::Host;

const PACKED: &[u8] = include_bytes!("../../golden/tiered/3.9.1.tar.zst");
const METADATA: &str = "data/__remote_log_metadata-0/00000000000000000000.log";
/// The bytes of the two batches that record one upload.
const UPLOAD_BYTES: usize = 307;
const FREE_ALL: &str = "cleanup --free 1GiB --on data --json";

/// Unpacks the broker into `home`, and returns the path of its `server.properties`.
pub(crate) fn write_tiered_broker(home: &Path) -> PathBuf {
    for (name, bytes) in unpack(PACKED) {
        if name.ends_with('/') {
            fs::create_dir_all(home.join(name)).unwrap();
        } else {
            fs::write(home.join(name), bytes).unwrap();
        }
    }
    let config = home.join("server.properties");
    let text = format!(
        "node.id=1\nprocess.roles=broker,controller\nlog.dirs={}/data\nlog.retention.ms=-1\n\
         listeners=PLAINTEXT://127.0.0.1:0\nremote.log.storage.system.enable=true\n",
        home.display()
    );
    fs::write(&config, text).unwrap();
    config
}

fn tiered_host() -> Host {
    let host = Host::empty().with_options("--config server.properties --kafka-version 3.9.1");
    write_tiered_broker(host.home());
    host
}

/// Returns the reported upload state of `clicks-0`, and how many of its segments a cleanup offers.
fn uploaded(host: &Host) -> (Option<i64>, u64) {
    let segments = host.run("segments clicks-0 --json");
    let offered = host.run(&format!("{FREE_ALL} --quarantine none"));
    let mut lines = offered.kind("freeable").into_iter();
    let line = lines.find(|line| line["dir_name"] == "clicks-0");
    (
        segments.kind("retention")[0]["uploaded_until"].as_i64(),
        line.map_or(0, |line| line["segments_of"].as_u64().unwrap()),
    )
}

#[test]
fn uploaded_segments_follow_the_local_limit() {
    let ran = tiered_host().run("segments clicks-0 --json").exits(0);
    let log = &ran.kind("retention")[0];
    assert_eq!(log["uploaded_until"], 700);
    assert_eq!(log["retention_bytes"], 20_000);
    assert_eq!(log["retention_bytes_source"], "topic");
    assert_eq!(log["delete_segments"], 6);
    assert_eq!(log["log_start_offset_after"], 0);
}

#[test]
fn a_cleanup_deletes_uploaded_segments_and_changes_no_checkpoint() {
    let host = tiered_host();
    let before = contents(&host.path("data"));
    let command = "cleanup --past-retention clicks --json";
    let plan = host.run(command).exits(3);
    assert_eq!(plan.summary()["class"], "A");
    assert_eq!(plan.summary()["lost_bytes"], 0);
    host.run(&format!("{command} --apply --yes-to-all")).exits(0);
    let mut expected = before;
    expected.retain(|path, _| {
        let base = path.file_stem().unwrap().to_str().unwrap().parse::<i64>();
        !(path.starts_with("clicks-0") && base.is_ok_and(|base| base < 600))
    });
    assert_eq!(contents(&host.path("data")), expected);
    let after = host.run("segments clicks-0 --json").exits(0);
    assert_eq!(after.kind("retention")[0]["log_start_offset"], 0);
    assert_eq!(uploaded(&host), (Some(700), 1));
}

#[test]
fn a_recovery_keeps_the_snapshot_at_the_first_local_segment() {
    let host = tiered_host();
    host.run("cleanup --past-retention clicks --apply --yes-to-all").exits(0);
    fs::remove_file(host.path("data/.kafka_cleanshutdown")).unwrap();
    host.run("recover --apply --yes-to-all").exits(0);
    assert!(host.path("data/clicks-0/00000000000000000600.snapshot").exists());
    let refused = host.run("truncate clicks-0 --to-offset 50").exits(4);
    assert!(refused.err.contains("tiered storage"), "{}", refused.err);
}

#[test]
fn uploaded_segments_are_taken_before_valid_records_and_only_as_needed() {
    let host = tiered_host();
    let chosen = |size: &str| {
        let ran = host.run(&format!("cleanup --free {size} --on data --quarantine none --json"));
        let lines = ran.kind("freeable").into_iter();
        let lines = lines.filter(|line| line["chosen"] == true && line["segments"].is_u64());
        let texts = lines.map(|line| format!("{} {}", line["cost"].as_str().unwrap(), line["segments"]));
        texts.collect::<Vec<_>>()
    };
    assert_eq!(chosen("1"), ["uploaded 1"]);
    assert_eq!(chosen("1GiB"), ["uploaded 7", "oldest_records 2"]);
}

#[test]
fn an_unfinished_upload_does_not_count() {
    let host = tiered_host();
    host.edit(&host.path(METADATA), |bytes| bytes.truncate(3 * UPLOAD_BYTES + 175));
    assert_eq!(uploaded(&host), (Some(300), 3));
}

#[test]
fn an_upload_above_the_high_watermark_does_not_count() {
    let host = tiered_host();
    let checkpoint = "data/replication-offset-checkpoint";
    host.replace(checkpoint, "metadata 0 14", "metadata 0 5");
    assert_eq!(uploaded(&host), (Some(200), 2));
}

#[test]
fn a_torn_tail_of_the_metadata_is_harmless() {
    let host = tiered_host();
    host.edit(&host.path(METADATA), |bytes| bytes.extend_from_within(..40));
    assert_eq!(uploaded(&host), (Some(700), 7));
}

#[test]
fn corrupt_metadata_proves_nothing() {
    let host = tiered_host();
    host.edit(&host.path(METADATA), |bytes| bytes[6 * UPLOAD_BYTES + 100] ^= 1);
    assert_eq!(uploaded(&host), (None, 0));
    let ran = host.run("segments --json").exits(3);
    assert_eq!(ran.finding("tiered_storage")["severity"], "warning");
}

#[test]
fn a_replica_with_other_leader_epochs_is_not_the_uploaded_one() {
    let host = tiered_host();
    fs::write(host.path("data/clicks-0/leader-epoch-checkpoint"), "0\n2\n0 0\n1 450\n").unwrap();
    assert_eq!(uploaded(&host), (Some(400), 4));
}

#[test]
fn the_uploads_of_an_earlier_topic_with_the_same_name_do_not_count() {
    let host = tiered_host();
    let other = "version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA";
    fs::write(host.path("data/clicks-0/partition.metadata"), other).unwrap();
    assert_eq!(uploaded(&host), (None, 0));
}

#[test]
fn without_the_metadata_topic_nothing_is_offered() {
    let host = tiered_host();
    fs::remove_dir_all(host.path("data/__remote_log_metadata-0")).unwrap();
    assert_eq!(uploaded(&host), (None, 0));
}
