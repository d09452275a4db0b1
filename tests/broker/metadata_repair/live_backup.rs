//! A backup while the leader has records that no majority has.

use std::fs;
use std::time::{Duration, Instant};

use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::kafka::Kafka;

use super::cluster::{Cluster, Quorum, Variant};

const BROKER: usize = 3;

pub(super) fn ends_at_the_high_watermark(version: &str) {
    let roles = ["controller", "controller", "broker"];
    let mut cluster = Cluster::format(version, Quorum::Static, &roles, Variant::Plain);
    for id in [1, 2] {
        // The leader does not resign when its follower is gone.
        cluster.configure(id, "controller.quorum.fetch.timeout.ms=600000");
    }
    cluster.start(&[1, 2, BROKER]);
    let address = cluster.address(BROKER);
    let leader = usize::try_from(described(version, &address, "LeaderId:")).unwrap();
    cluster.kill(&[3 - leader]);
    let high_watermark = described(version, &address, "HighWatermark:");
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    while last_base_offset(&cluster) < high_watermark {
        assert!(Instant::now() < deadline, "no uncommitted record");
        std::thread::sleep(Duration::from_millis(50));
    }
    // krescue has no settings for such a listener, so it reads the broker's files.
    cluster.configure(BROKER, "listener.security.protocol.map=CONTROLLER:SSL,PLAINTEXT:PLAINTEXT");
    for (id, source) in [(leader, "quorum"), (BROKER, "running_node")] {
        let dir = cluster.path(source);
        let saved = cluster.krescue(id, 0, &["metadata", "backup", "--to", dir.to_str().unwrap()]);
        assert_eq!(saved.lines[0]["source"], source, "{}", saved.text);
        assert_eq!(saved.lines[0]["end_offset"], high_watermark, "{}", saved.text);
    }
    cluster.finish();
}

/// Returns a number from `kafka-metadata-quorum.sh describe --status`.
fn described(version: &str, address: &str, label: &str) -> i64 {
    let mut tool = Kafka::resolve(version).java("128m", "org.apache.kafka.tools.MetadataQuorumCommand");
    let output = tool.args(["--bootstrap-server", address, "describe", "--status"]).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let value = text.lines().find_map(|line| line.strip_prefix(label));
    value.unwrap_or_else(|| panic!("{output:?}")).trim().parse().unwrap()
}

/// Returns the first offset of the last batch in the broker's metadata log.
fn last_base_offset(cluster: &Cluster) -> i64 {
    let log = cluster.log(BROKER);
    let bytes = fs::read(log.0.join(log.segments().pop().unwrap())).unwrap();
    let mut position = 0;
    let mut offset = -1;
    while let Some(header) = bytes.get(position..position + 12) {
        offset = i64::from_be_bytes(header[..8].try_into().unwrap());
        position += 12 + u32::from_be_bytes(header[8..].try_into().unwrap()) as usize;
    }
    offset
}
