//! A real cluster that is filled once, and is then reset, damaged, repaired and checked for each case.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use tempfile::TempDir;
use test_support::metadata_damage::{Log, names, offset_of};
use test_support::real_kafka::broker::{STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::kafka::{JvmExtras, Kafka};
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::tree;

pub(super) const COMBINED: &str = "broker,controller";
const TOPICS: &str = "orders,payments,archive,table,lagged,reborn,late,last";
const STARTED: &str = "Kafka Server started";
const SETTINGS: &str = "controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=4194304
broker.session.timeout.ms=4000
broker.heartbeat.interval.ms=500
auto.create.topics.enable=false
log.initial.task.delay.ms=0
log.retention.check.interval.ms=500
log.cleaner.backoff.ms=200
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
num.network.threads=1
num.io.threads=2";
/// These settings give many segments and snapshots.
const WHILE_FILLING: &str = "metadata.log.segment.ms=1200\nmetadata.log.max.record.bytes.between.snapshots=900";

const TIERING: &str = "remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=DirectoryStorage
remote.log.storage.manager.impl.prefix=rsm.config.
remote.log.metadata.manager.impl.prefix=rlmm.config.
remote.log.metadata.manager.listener.name=PLAINTEXT
rlmm.config.remote.log.metadata.topic.replication.factor=1
rlmm.config.remote.log.metadata.topic.min.isr=1
rlmm.config.remote.log.metadata.topic.num.partitions=1
remote.log.manager.task.interval.ms=500";
const LOGINS: &str = "sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.users.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;";

/// What a cluster has in addition to the usual topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Variant {
    Plain,
    /// A tiered topic, and a topic that depends on a dynamic default.
    Tiered,
    /// A listener with SCRAM, and a backup from before the last changes.
    BackedUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quorum {
    Static,
    Dynamic,
}

struct Node {
    roles: &'static str,
    port: u16,
    controller_port: u16,
    login_port: u16,
    process: Option<Process>,
}

/// The nodes are numbered from 1.
pub(super) struct Cluster {
    kafka: Arc<Kafka>,
    root: TempDir,
    quorum: Quorum,
    variant: Variant,
    /// The topics whose records must survive, comma-separated.
    pub(super) topics: String,
    /// The file of the backup, if the variant has one.
    pub(super) backup: String,
    nodes: Vec<Node>,
    clients: Child,
    answers: BufReader<ChildStdout>,
    /// The number and the hash of the committed records before the damage.
    records: String,
    failures: Vec<String>,
}

impl Cluster {
    /// Fills a cluster and kills it. Of three brokers, node 1 is killed first, and lags in records and in metadata.
    pub(super) fn fill(version: &str, quorum: Quorum, roles: &[&'static str]) -> Self {
        Self::fill_as(version, quorum, roles, Variant::Plain)
    }

    pub(super) fn fill_as(version: &str, quorum: Quorum, roles: &[&'static str], variant: Variant) -> Self {
        let mut cluster = Self::format(version, quorum, roles, variant);
        let all = cluster.ids("");
        let brokers = cluster.ids("broker").len();
        cluster.start(&all);
        cluster.ask(&format!("fill {brokers}"));
        if variant == Variant::BackedUp {
            cluster.back_up_and_change();
        }
        let mut replicas = brokers;
        if brokers == 3 {
            cluster.ask("isr 3");
            cluster.kill(&[1]);
            cluster.ask("isr 2");
            cluster.ask("more");
            replicas = 2;
        }
        for command in ["topic late", "reborn", "topic last"] {
            cluster.wait_for_next_segment();
            cluster.ask(&format!("{command} {replicas}"));
        }
        if variant == Variant::Tiered {
            cluster.add_history();
        }
        cluster.wait_for_next_segment();
        cluster.records = cluster.ask(&format!("read {}", cluster.topics));
        cluster.kill(&all);
        for id in all {
            if brokers < 3 || id > 1 {
                drop_newer_snapshots(&cluster.log(id));
            }
        }
        cluster.keep_as_filled();
        cluster
    }

    /// Makes the stopped nodes the state that each case starts from.
    pub(super) fn keep_as_filled(&self) {
        for id in self.ids("") {
            self.configure(id, "");
        }
        tree::copy(&self.path("nodes"), &self.path("filled"));
    }

    fn back_up_and_change(&mut self) {
        self.ask("before-backup");
        let dir = self.path("backups");
        let saved = self.krescue(1, 0, &["metadata", "backup", "--to", dir.to_str().unwrap()]);
        assert_eq!(saved.lines[0]["source"], "quorum", "{}", saved.text);
        saved.lines[0]["file"].as_str().unwrap().clone_into(&mut self.backup);
        self.ask("after-backup");
        self.topics.push_str(",moved");
        for (id, partition) in [(2, "moved-0"), (3, "gone-0")] {
            self.wait_until_gone(id, partition);
        }
    }

    fn add_history(&mut self) {
        self.ask("history");
        self.topics.push_str(",aged,clicks");
        self.wait_until_gone(1, "clicks-0/00000000000000000000.log");
    }

    fn wait_until_gone(&self, id: usize, path: &str) {
        let end = Instant::now() + STARTUP_TIMEOUT;
        while ["data1", "data2"].iter().any(|dir| self.folder(id).join(dir).join(path).exists()) {
            assert!(Instant::now() < end, "node {id} keeps {path}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    pub(super) fn format(version: &str, quorum: Quorum, roles: &[&'static str], variant: Variant) -> Self {
        let kafka = Kafka::resolve(version);
        let extras = JvmExtras {
            options: Vec::new(),
            jars: vec![kafka.jar_from("MetadataProof", include_str!("../../support/java/MetadataProof.java"))],
        };
        let mut command = kafka.java_with("256m", "MetadataProof", &extras);
        let mut clients = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let node = |roles: &&'static str| {
            let ports = free_ports(3);
            Node { roles, port: ports[0], controller_port: ports[1], login_port: ports[2], process: None }
        };
        let cluster = Self {
            root: tempfile::tempdir().unwrap(),
            quorum,
            variant,
            topics: TOPICS.to_owned(),
            backup: String::new(),
            nodes: roles.iter().map(node).collect(),
            answers: BufReader::new(clients.stdout.take().unwrap()),
            clients,
            kafka,
            records: String::new(),
            failures: Vec::new(),
        };
        let initial = cluster.controllers(|id, address| format!("{id}@{address}:ZGlyZWN0b3J5LWlkLTAw{id}A"));
        for id in cluster.ids("") {
            fs::create_dir_all(cluster.folder(id)).unwrap();
            cluster.configure(id, WHILE_FILLING);
            let mut format = cluster.kafka.program("kafka.tools.StorageTool");
            format.args(["format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c"]).arg(cluster.config(id));
            match (quorum, roles.len()) {
                (Quorum::Static, _) => &mut format,
                (Quorum::Dynamic, 1) => format.arg("--standalone"),
                (Quorum::Dynamic, _) => format.args(["--initial-controllers", &initial]),
            }
            .run("formatting the log dirs");
        }
        cluster
    }

    /// Returns the nodes whose roles contain `role`.
    fn ids(&self, role: &str) -> Vec<usize> {
        (1..=self.nodes.len()).filter(|id| self.nodes[id - 1].roles.contains(role)).collect()
    }

    fn controllers(&self, entry: impl Fn(usize, String) -> String) -> String {
        let entries = self.ids("controller").into_iter().map(|id| entry(id, self.controller_address(id)));
        entries.collect::<Vec<_>>().join(",")
    }

    pub(super) fn controller_address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.nodes[id - 1].controller_port)
    }

    pub(super) fn address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.nodes[id - 1].port)
    }

    /// Writes a node's `server.properties`. The lines in `more` take precedence.
    pub(super) fn configure(&self, id: usize, more: &str) {
        let roles = self.nodes[id - 1].roles;
        let listeners = [
            ("broker", format!("PLAINTEXT://{}", self.address(id))),
            ("controller", format!("CONTROLLER://{}", self.controller_address(id))),
        ];
        let mut listeners: Vec<String> =
            listeners.into_iter().filter(|(role, _)| roles.contains(role)).map(|(_, listener)| listener).collect();
        let variant = match self.variant {
            Variant::Plain => String::new(),
            Variant::Tiered => format!("{TIERING}\nrsm.config.dir={}/remote", self.folder(id).display()),
            Variant::BackedUp => {
                listeners.push(format!("USERS://127.0.0.1:{}", self.nodes[id - 1].login_port));
                LOGINS.to_owned()
            }
        };
        let quorum = match self.quorum {
            Quorum::Static => format!("voters={}", self.controllers(|id, address| format!("{id}@{address}"))),
            Quorum::Dynamic => format!("bootstrap.servers={}", self.controllers(|_, address| address)),
        };
        let listeners = listeners.join(",");
        let folder = self.folder(id);
        let brokers = self.ids("broker").len();
        let text = format!(
            "process.roles={roles}\nnode.id={id}\nlisteners={listeners}\ncontroller.quorum.{quorum}\n\
             log.dirs={0}/data1,{0}/data2\noffsets.topic.replication.factor={brokers}\n\
             transaction.state.log.replication.factor={brokers}\n{SETTINGS}\n{variant}\n{more}\n",
            folder.display()
        );
        fs::write(self.config(id), text).unwrap();
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(super) fn folder(&self, id: usize) -> PathBuf {
        self.path(&format!("nodes/{id}"))
    }

    fn config(&self, id: usize) -> PathBuf {
        self.folder(id).join("server.properties")
    }

    pub(super) fn log(&self, id: usize) -> Log {
        Log::of(&self.folder(id))
    }

    /// Returns the value of `--from` that names a node's metadata log.
    pub(super) fn log_dir(&self, id: usize) -> String {
        self.folder(id).join("data1").display().to_string()
    }

    fn wait_for_next_segment(&self) {
        let log = self.log(self.nodes.len());
        let before = log.segments().len();
        let end = Instant::now() + STARTUP_TIMEOUT;
        while log.segments().len() == before {
            assert!(Instant::now() < end, "the metadata log does not roll");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn launch(&mut self, id: usize) -> &mut Process {
        let storage =
            || self.kafka.jar_from("DirectoryStorage", include_str!("../../support/java/DirectoryStorage.java"));
        let extras =
            JvmExtras { options: Vec::new(), jars: Vec::from_iter((self.variant == Variant::Tiered).then(storage)) };
        let mut command = self.kafka.attached_with("384m", "kafka.Kafka", &extras);
        let process = Process::spawn(command.arg(self.config(id)), &self.folder(id).join("server.log"));
        self.nodes[id - 1].process.insert(process)
    }

    /// Starts nodes together, and waits until each serves.
    pub(super) fn start(&mut self, ids: &[usize]) {
        for id in ids {
            self.launch(*id);
        }
        for id in ids {
            self.nodes[id - 1].process.as_mut().unwrap().wait_for(STARTED, STARTUP_TIMEOUT);
        }
    }

    /// Starts a node that must exit, and returns its output.
    pub(super) fn fail_to_start(&mut self, id: usize) -> String {
        let process = self.launch(id);
        assert!(!process.wait(Duration::from_mins(2)).success());
        let output = process.output();
        self.nodes[id - 1].process = None;
        output
    }

    pub(super) fn kill(&mut self, ids: &[usize]) {
        // Brokers go first, so that no controller fences them.
        for id in ids.iter().rev() {
            if let Some(mut process) = self.nodes[id - 1].process.take() {
                process.stop(Signal::SIGKILL);
                forget_lost_candidacy(&self.log(*id), *id);
            }
        }
    }

    fn running(&self, role: &str) -> Vec<usize> {
        self.ids(role).into_iter().filter(|id| self.nodes[id - 1].process.is_some()).collect()
    }

    /// Runs a command of `MetadataProof.java` against the running brokers.
    pub(super) fn ask(&mut self, command: &str) -> String {
        let brokers: Vec<String> = self.running("broker").into_iter().map(|id| self.address(id)).collect();
        let (name, arguments) = command.split_once(' ').unwrap_or((command, ""));
        writeln!(self.clients.stdin.as_mut().unwrap(), "{name} {} {arguments}", brokers.join(",")).unwrap();
        let mut lines = (&mut self.answers).lines().map(Result::unwrap);
        let answer = lines.find(|line| line.starts_with("ANSWER ")).unwrap();
        let result = answer.strip_prefix("ANSWER ok ");
        result.unwrap_or_else(|| panic!("{command}: {answer}")).to_owned()
    }

    /// Runs a Java tool of Kafka against the listener at `address`.
    pub(super) fn tool(&self, class: &str, address: &str, arguments: &[&str]) {
        self.kafka.program(class).args(["--bootstrap-server", address]).args(arguments).run(class);
    }

    /// Takes the records that the running nodes now serve as those that must survive.
    pub(super) fn count_records(&mut self) {
        self.records = self.ask(&format!("read {}", self.topics));
    }

    pub(super) fn version(&self) -> &str {
        &self.kafka.version
    }

    pub(super) fn login_address(&self) -> String {
        format!("127.0.0.1:{}", self.nodes[0].login_port)
    }

    /// Runs krescue on a node, and checks its exit code.
    #[track_caller]
    pub(super) fn krescue(&self, id: usize, exit: i32, arguments: &[&str]) -> Answer {
        let answer = self.run(id, arguments);
        assert_eq!(answer.exit, exit, "node {id}: {arguments:?}\n{}", answer.tail());
        answer
    }

    fn run(&self, id: usize, arguments: &[&str]) -> Answer {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.arg("--config").arg(self.config(id)).arg("--state-dir").arg(self.folder(id).join("state"));
        command.args(["--kafka-version", &self.kafka.version]).args(arguments).arg("--json");
        Answer::new(&command.stdin(Stdio::null()).output().unwrap())
    }

    /// Applies the plan of `metadata WORDS` on a node.
    #[track_caller]
    pub(super) fn apply(&self, id: usize, words: &[&str]) -> Answer {
        self.krescue(id, 0, &[&["metadata"], words, &["--apply", "--yes-to-all"]].concat())
    }

    /// Checks that `metadata WORDS` is refused with the error `code`, and changes no file.
    #[track_caller]
    pub(super) fn refuses(&self, id: usize, words: &[&str], code: &str) -> String {
        let stamps = || ["data1", "data2"].map(|dir| tree::stamps(&self.folder(id).join(dir)));
        let before = stamps();
        let answer = self.krescue(id, 4, &[&["metadata"], words].concat());
        assert_eq!(answer.lines.last().unwrap()["error_code"], code, "{}", answer.tail());
        assert_eq!(stamps(), before);
        answer.text
    }

    /// Returns the repair that `metadata check` recommends for a node.
    pub(super) fn advice(&self, id: usize) -> String {
        let answer = self.run(id, &["metadata", "check"]);
        let log = answer.lines.iter().find(|line| line["kind"] == "metadata_log");
        log.unwrap_or_else(|| panic!("{}", answer.tail()))["repair"].as_str().unwrap().to_owned()
    }

    /// Exports a node's facts, and returns the path of the file.
    pub(super) fn export(&self, id: usize) -> String {
        let path = self.folder(id).join("facts.json");
        fs::write(&path, self.krescue(id, 0, &["metadata", "export"]).lines[0].to_string()).unwrap();
        path.display().to_string()
    }

    pub(super) fn strays(&self, id: usize) -> Vec<String> {
        let all = ["data1", "data2"].into_iter().flat_map(|dir| names(&self.folder(id).join(dir)));
        all.filter(|name| name.ends_with("-stray")).collect()
    }

    /// Returns the reminder of `status` that retention is off, or an empty text.
    pub(super) fn reminder(&self, id: usize) -> String {
        let text = self.run(id, &["status"]).text;
        let reminder = text.split_once("Retention or compaction has been off");
        reminder.map_or("", |(_, rest)| rest.split('"').next().unwrap()).to_owned()
    }

    /// Checks that bob logs in and reads every record, and that alice logs in and may still read only `orders`.
    pub(super) fn prove_logins(&mut self) {
        let address = self.login_address();
        let read = |user: &str, topics: &str| format!("login {address} {user} {topics}");
        assert_eq!(self.ask(&read("bob", &self.topics)), self.records);
        assert_eq!(self.ask(&read("alice", "orders")), self.ask("read orders"));
        assert_eq!(self.ask(&read("alice", "archive")), "denied");
    }

    /// Checks that the running nodes serve all records and clients after retention and the cleaner have run, also after
    /// `restarted` are killed and started again.
    pub(super) fn prove(&mut self, restarted: &[usize]) {
        let read = format!("read {} {}", self.topics, self.records);
        self.ask(&format!("brokers {}", self.running("broker").len()));
        self.ask("settle");
        self.ask(&read);
        assert_eq!(self.ask("resume"), "7");
        self.ask("write");
        let written = self.ask("read extra,fresh");
        self.kill(restarted);
        self.start(restarted);
        self.ask("settle");
        self.ask(&read);
        self.ask(&format!("read extra,fresh {written}"));
        for id in self.running("") {
            assert_eq!(self.strays(id), Vec::<String>::new());
        }
    }

    /// Runs one case on the filled cluster. `repair` returns the name of the repair that it proved.
    pub(super) fn case(&mut self, role: &str, damage: &str, repair: impl FnOnce(&mut Self) -> String) {
        let name = format!("{damage} | {role} | {}", self.kafka.version);
        let wanted = std::env::var("KRESCUE_DAMAGE").unwrap_or_default();
        if !wanted.split(',').any(|word| name.contains(word)) {
            return;
        }
        fs::remove_dir_all(self.path("nodes")).unwrap();
        tree::copy(&self.path("filled"), &self.path("nodes"));
        if let Ok(repair) = catch_unwind(AssertUnwindSafe(|| repair(self))) {
            let counted = self.records.split_once(':');
            let served = counted.map_or("settings only".to_owned(), |(count, _)| format!("{count} of {count}"));
            eprintln!("| {name} | {repair} | {served} |");
        } else {
            let kept = tempfile::tempdir().unwrap().keep().join("nodes");
            self.kill(&self.ids(""));
            tree::copy(&self.path("nodes"), &kept);
            eprintln!("FAILED: {name}; the nodes are in {}", kept.display());
            self.failures.push(name);
        }
        self.kill(&self.ids(""));
    }

    /// Fails if a case has failed.
    pub(super) fn finish(mut self) {
        drop(self.clients.stdin.take());
        self.clients.wait().unwrap();
        assert_eq!(self.failures, Vec::<String>::new());
    }
}

/// Removes the newest snapshots, until one ends inside a segment that precedes the creation of `late`.
fn drop_newer_snapshots(log: &Log) {
    let bases: Vec<i64> = log.segments().iter().map(|name| offset_of(name)).collect();
    let limit = offset_of(&log.creation_of("late").0);
    for name in log.snapshots().iter().rev() {
        if offset_of(name) < limit && !bases.contains(&offset_of(name)) {
            return;
        }
        log.remove(name);
    }
}

/// Removes a follower's vote for itself. Kafka 4.4.0 restarts such a node as a candidate of the old epoch, and the node
/// exits with "unexpected invalid request error" if another voter answers in time.
fn forget_lost_candidacy(log: &Log, id: usize) {
    let state = fs::read_to_string(log.0.join("quorum-state")).unwrap_or_default();
    let vote = format!("\"votedId\":{id},");
    let follows =
        ["-1".to_owned(), id.to_string()].iter().all(|leader| !state.contains(&format!("\"leaderId\":{leader},")));
    if follows && state.contains(&vote) {
        log.write("quorum-state", state.replace(&vote, "\"votedId\":-1,").as_bytes());
    }
}
