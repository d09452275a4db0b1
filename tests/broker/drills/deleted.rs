//! An operator deletes records by mistake in three ways, and saves them. A consumer's earlier reading is the ledger.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Instant;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use portable_pty::CommandBuilder;
use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::terminal::Terminal;

use super::node::POLL_INTERVAL;
use crate::reference_loader::work_folder;

const RECORDS: usize = 9000;
const SETTINGS: [&str; 5] = [
    "auto.create.topics.enable=false",
    "log.initial.task.delay.ms=0",
    "log.retention.check.interval.ms=500",
    "log.segment.bytes=1048576",
    "log.segment.delete.delay.ms=15000",
];

#[test]
fn every_record_comes_back_4_4_0() {
    drill("4.4.0");
}

#[test]
fn every_record_comes_back_3_9_1() {
    drill("3.9.1");
}

fn drill(version: &str) {
    let kafka = Kafka::resolve(version);
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let folder = work_folder(&format!("deleted-{version}"));
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &SETTINGS);
    broker.start();
    let admin = Admin::start(&kafka, &broker.bootstrap());
    let mut host = BrokerShell { broker, admin };
    let mut recipe = include_str!("../../../docs/export.md").split("```");
    fs::write(folder.join("produce.py"), recipe.find_map(|block| block.strip_prefix("python\n")).unwrap()).unwrap();
    // On a volume of its own, the quarantine needs real copies.
    host.shell("mkdir state && mount -t tmpfs -o mode=700 tmpfs state");
    deleted_topic(&mut host);
    retention_typo(&mut host);
    removed_files(&mut host);
    host.broker.kill();
    host.shell("umount -l state");
    fs::remove_dir_all(folder).unwrap();
}

fn deleted_topic(host: &mut BrokerShell) {
    let ledger = host.fill("orders");
    let before = host.status();
    host.admin.run("delete orders");
    host.wait_for_files("orders-*-delete", 3);
    host.admin.run("create orders 1/1/1");
    let status = host.status();
    assert_eq!(status["diagnoses"][0]["code"], "topic_deleted", "{status}");
    assert_eq!((&status["health"], &status["exit"]), (&before["health"], &before["exit"]));
    eprintln!("{}", host.shell("krescue status || true"));

    let mut command = host.command("exec krescue quarantine save orders --rate 2MiB/s");
    let mut save = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines =
        BufReader::new(save.stdout.take().unwrap()).lines().map(Result::unwrap).inspect(|line| eprintln!("{line}"));
    lines.next().unwrap();
    let pid = Pid::from_raw(save.id().cast_signed());
    kill(pid, Signal::SIGSTOP).unwrap();
    host.wait_for_files("orders-*-delete", 0);
    kill(pid, Signal::SIGCONT).unwrap();
    let export = lines.last().unwrap();
    assert!(save.wait().unwrap().success());
    host.shell(&format!("{export} | python3 produce.py $BROKER orders"));
    assert!(host.read("orders") == ledger);
}

fn retention_typo(host: &mut BrokerShell) {
    let ledger = host.fill("clicks");
    let exported = host.shell("krescue export clicks");
    host.admin.run("set topic clicks retention.ms 7");
    host.wait_for_files("clicks-*/*.log -size +0", 0);
    let saved = host.shell("krescue quarantine save");
    assert!(host.shell("krescue export clicks --below-log-start") == exported);
    assert_eq!(host.status()["diagnoses"][0], Value::Null);
    // The export must not need the originals, and a later save would include them.
    host.wait_for_files("clicks-*/*.deleted", 0);
    host.admin.run("create restored 1/1/1");
    host.shell(&format!("{} | python3 produce.py $BROKER restored", saved.lines().last().unwrap()));
    assert!(host.read("restored") == ledger);
}

fn removed_files(host: &mut BrokerShell) {
    let ledger = host.fill("audit");
    let exported = host.shell("krescue export audit");
    let dirs = host.shell("ls -d data?/audit-[01]");
    host.shell("rm -r data?/audit-0 data?/audit-1/00000000000000000000.log");
    assert_eq!(host.status()["next_code"], "segments_removed");
    assert!(host.shell("krescue export audit") == exported);
    eprintln!("{}", host.shell("krescue status || true"));

    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_krescue"));
    for (name, path) in host.environment() {
        command.env(name, path);
    }
    let mut terminal = Terminal::open(command, (80, 24));
    eprintln!("{}", terminal.see_wrapped("Next: press Z"));
    terminal.type_keys("Z");
    eprintln!("{}", terminal.see("Saved 3 segments"));
    drop(terminal);
    eprintln!("{}", host.shell("krescue status || true"));

    let pid = Pid::from_raw(host.broker.process_id().unwrap().cast_signed());
    kill(pid, Signal::SIGTERM).unwrap();
    host.broker.wait_for_end(STARTUP_TIMEOUT);
    for (log_dir, name) in dirs.lines().filter_map(|line| line.split_once('/')) {
        host.shell(&format!("cp -r --preserve=timestamps state/quarantine/saved-*/{name} {log_dir}/"));
    }
    let mut steps = 0;
    loop {
        let summary: Value =
            serde_json::from_str(host.shell("krescue preflight --json || true").lines().last().unwrap()).unwrap();
        eprintln!("{} {}", summary["verdict_text"], summary["next_text"]);
        let Some(words) = summary["next_command"].as_array() else {
            assert_ne!(summary["verdict"], "do_not_start");
            break;
        };
        let words: Vec<_> = words.iter().map(Value::to_string).collect();
        host.shell(&format!("krescue {} --apply --yes-to-all || test $? = 3", words.join(" ")));
        steps += 1;
        assert!(steps <= 8);
    }
    host.broker.start();
    assert!(host.read("audit") == ledger);
}

struct BrokerShell {
    broker: Broker,
    admin: Admin,
}

impl BrokerShell {
    fn environment(&self) -> [(&'static str, PathBuf); 2] {
        [("KRESCUE_CONFIG", self.broker.properties()), ("KRESCUE_STATE_DIR", self.broker.folder().join("state"))]
    }

    fn command(&self, line: &str) -> Command {
        let bin = Path::new(env!("CARGO_BIN_EXE_krescue")).parent().unwrap();
        let mut shell = Command::new("bash");
        shell.args(["-o", "pipefail", "-c", line]).current_dir(self.broker.folder());
        shell.envs(self.environment()).env("BROKER", self.broker.bootstrap());
        shell.env("PATH", format!("{}:/usr/bin:/bin", bin.display()));
        shell
    }

    fn shell(&self, line: &str) -> String {
        String::from_utf8(run(&mut self.command(line), line).stdout).unwrap()
    }

    fn status(&self) -> Value {
        serde_json::from_str(&self.shell("krescue status --json || true")).unwrap()
    }

    /// Creates a topic with two segments in each of three partitions, and returns what a consumer reads.
    fn fill(&mut self, topic: &str) -> String {
        self.admin.run(&format!("create {topic} 1/1/1"));
        let produce = "kcat -b $BROKER -P -K: -H trace=1 -X batch.size=65536";
        self.shell(&format!("seq {RECORDS} | awk '{{printf \"%d:%0500d\\n\", $1, $1}}' | {produce} -t {topic}"));
        let read = self.read(topic);
        assert_eq!(read.lines().count(), RECORDS);
        read
    }

    fn read(&self, topic: &str) -> String {
        self.shell(&format!("kcat -b $BROKER -C -e -q -t {topic} -f '%p %o %T %h %k %s\\n' | sort"))
    }

    /// Waits until `find` lists `count` paths for `pattern` in the log dirs.
    fn wait_for_files(&self, pattern: &str, count: usize) {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        while self.shell(&format!("find data?/{pattern} -prune || true")).lines().count() != count {
            assert!(Instant::now() < deadline, "{pattern}");
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}
