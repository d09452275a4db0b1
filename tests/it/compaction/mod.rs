//! A cleanup compacts the partitions of a stopped broker. `tests/broker/compaction` has Kafka's verdict on the result.

mod interrupted;
pub(crate) mod log;
mod rules;

use std::fs;
use std::path::PathBuf;

use test_support::fixture::{TOPIC_ID, Tree};
use test_support::host::Host;
use test_support::namespace::mount_tmpfs;
use test_support::program::RunOutput;
use test_support::volumes::remount_tmpfs;

use self::log::{Batch, TestLog};

const APPLY: &str = "--apply --yes-to-all --json";
const SELECT: &str = "cleanup --on d1 --select compact:t-0";

/// Returns a crashed broker with the compacted partition `t-0`. Nothing shows its other replicas.
fn host_with(log: &TestLog) -> Host {
    host_in(Tree::empty_in(tempfile::tempdir().unwrap()), log)
}

/// Returns one whose log dir is a volume without a free byte. Its state dir is on a disk.
fn full_host_with(log: &TestLog) -> Host {
    let tree = Tree::empty_in(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
    fs::create_dir(tree.path("d1")).unwrap();
    mount_tmpfs(&tree.path("d1"), "size=64m");
    let host = host_in(tree, log);
    let stat = nix::sys::statvfs::statvfs(&host.path("d1")).unwrap();
    remount_tmpfs(&host.path("d1"), &format!("size={}", (stat.blocks() - stat.blocks_free()) * stat.block_size()));
    host
}

fn host_in(tree: Tree, log: &TestLog) -> Host {
    tree.add_log_dir("d1", 1);
    let options = "--config server.properties --kafka-version 4.4.0 --topic-config topics --state-dir kept";
    let host = Host::of(tree).with_options(options);
    fs::create_dir(partition_dir(&host)).unwrap();
    log.write(&partition_dir(&host));
    host.write("d1/t-0/partition.metadata", format!("version: 0\ntopic_id: {TOPIC_ID}"));
    host.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n0 0\n");
    host.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
    set_high_watermark(&host, log.end());
    set_topic(&host, "cleanup.policy=compact");
    let config = format!(
        "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\nlog.dirs={}\n",
        host.path("d1").display()
    );
    host.write("server.properties", config);
    host
}

fn set_high_watermark(host: &Host, offset: i64) {
    host.write("d1/replication-offset-checkpoint", format!("0\n1\nt 0 {offset}\n"));
}

fn set_topic(host: &Host, settings: &str) {
    host.write("topics", format!("t {settings}\n"));
}

fn partition_dir(host: &Host) -> PathBuf {
    host.path("d1/t-0")
}

fn read_batches(host: &Host) -> Vec<Batch> {
    log::read(&partition_dir(host))
}

fn read_offsets(host: &Host) -> Vec<i64> {
    log::data_offsets(&read_batches(host))
}

#[track_caller]
fn compact(host: &Host) -> RunOutput {
    host.run(&format!("{SELECT} {APPLY}")).exits(0)
}

/// Checks that `verify` finds nothing wrong with the partition, and that `export` misses no record.
#[track_caller]
fn assert_intact(host: &Host) {
    let findings = host.run("verify t-0 --json").kind("finding");
    let serious: Vec<_> =
        findings.iter().filter(|finding| finding["partition"] == "t-0" && finding["severity"] != "routine").collect();
    assert!(serious.is_empty(), "{serious:#?}");
    for source in ["t-0", "d1/t-0"] {
        host.run(&format!("export {source}")).exits(0);
    }
}
