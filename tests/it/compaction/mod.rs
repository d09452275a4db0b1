//! A cleanup compacts the partitions of a stopped broker. `tests/broker/compaction` has Kafka's verdict on the result.

mod interrupted;
pub(crate) mod log;
mod rules;

use std::fs;
use std::path::PathBuf;

use test_support::fixture::{TOPIC_ID, Tree};
use test_support::namespace::mount_tmpfs;
use test_support::program::{RunOutput, run};
use test_support::volumes::remount_tmpfs;

use self::log::{Batch, TestLog};

const APPLY: &str = "--apply --yes-to-all --json";
const SELECT: &str = "cleanup --on d1 --select compact:t-0";

/// A crashed broker with the compacted partition `t-0`. Nothing shows its other replicas.
struct Host {
    tree: Tree,
}

impl Host {
    fn new(log: &TestLog) -> Self {
        Self::in_tree(Tree::empty_in(tempfile::tempdir().unwrap()), log)
    }

    /// Returns one whose log dir is a volume without a free byte. Its state dir is on a disk.
    fn full(log: &TestLog) -> Self {
        let tree = Tree::empty_in(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        fs::create_dir(tree.path("d1")).unwrap();
        mount_tmpfs(&tree.path("d1"), "size=64m");
        let host = Self::in_tree(tree, log);
        let stat = nix::sys::statvfs::statvfs(&host.tree.path("d1")).unwrap();
        remount_tmpfs(
            &host.tree.path("d1"),
            &format!("size={}", (stat.blocks() - stat.blocks_free()) * stat.block_size()),
        );
        host
    }

    fn in_tree(tree: Tree, log: &TestLog) -> Self {
        tree.add_log_dir("d1", 1);
        let host = Self { tree };
        fs::create_dir(host.dir()).unwrap();
        log.write(&host.dir());
        host.tree.write("d1/t-0/partition.metadata", format!("version: 0\ntopic_id: {TOPIC_ID}"));
        host.tree.write("d1/t-0/leader-epoch-checkpoint", "0\n1\n0 0\n");
        host.tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
        host.set_high_watermark(log.end());
        host.set_topic("cleanup.policy=compact");
        let config = format!(
            "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\nlog.dirs={}\n",
            host.tree.path("d1").display()
        );
        host.tree.write("server.properties", config);
        host
    }

    fn set_high_watermark(&self, offset: i64) {
        self.tree.write("d1/replication-offset-checkpoint", format!("0\n1\nt 0 {offset}\n"));
    }

    fn set_topic(&self, settings: &str) {
        self.tree.write("topics", format!("t {settings}\n"));
    }

    fn dir(&self) -> PathBuf {
        self.tree.path("d1/t-0")
    }

    fn batches(&self) -> Vec<Batch> {
        log::read(&self.dir())
    }

    fn offsets(&self) -> Vec<i64> {
        log::data_offsets(&self.batches())
    }

    fn run(&self, command: &str) -> RunOutput {
        let options = "--config server.properties --kafka-version 4.4.0 --topic-config topics --state-dir kept";
        let words: Vec<&str> = options.split(' ').chain(command.split(' ')).collect();
        run(&self.tree.path("."), &words)
    }

    #[track_caller]
    fn compact(&self) -> RunOutput {
        self.run(&format!("{SELECT} {APPLY}")).exits(0)
    }

    /// Checks that `verify` finds nothing wrong with the partition.
    #[track_caller]
    fn assert_intact(&self) {
        let findings = self.run("verify t-0 --json").kind("finding");
        let serious: Vec<_> =
            findings.iter().filter(|it| it["partition"] == "t-0" && it["severity"] != "routine").collect();
        assert!(serious.is_empty(), "{serious:#?}");
    }
}
