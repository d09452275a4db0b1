//! One Kafka process and its files, laid out like an unpacked release.

use std::fs;
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::kafka::{JvmExtras, Kafka};

use super::intact::checkpoint;
use super::passes::Environment;
use super::supervisor::Supervisor;

const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);

const SETTINGS: &str = "\
auto.create.topics.enable=false
auto.leader.rebalance.enable=false
broker.heartbeat.interval.ms=1000
broker.session.timeout.ms=7000
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=2000
log.cleaner.dedupe.buffer.size=4194304
log.flush.offset.checkpoint.interval.ms=3600000
log.index.size.max.bytes=16384
log.initial.task.delay.ms=1000
log.retention.check.interval.ms=1000
log.segment.delete.delay.ms=500
offsets.topic.num.partitions=1
replica.high.watermark.checkpoint.interval.ms=2000
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Combined,
    Broker,
    Controller,
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Node {
    pub(super) id: u32,
    pub(super) role: Role,
    pub(super) folder: PathBuf,
    pub(super) heap: &'static str,
    /// Whether its host is lost for good.
    pub(super) is_gone: bool,
    kafka: Arc<Kafka>,
    /// How often its supervisor restarts it after a launch.
    pub(super) restart_limit: usize,
    /// Whether each process appends to the log of the last one. Otherwise that log is rotated.
    pub(super) keeps_log: bool,
    /// The JVM option for a logging config that hides the end of a startup.
    quiet_logging: Option<String>,
    supervisor: Option<Supervisor>,
}

impl Node {
    /// Writes the config of node `id`. `voters` are the controllers, and internal topics get `replicas` replicas.
    pub(super) fn configure(
        kafka: &Arc<Kafka>,
        folder: PathBuf,
        (id, role): (u32, Role),
        voters: &[u32],
        replicas: usize,
    ) -> Self {
        let node = Self {
            id,
            role,
            folder,
            heap: "256m",
            is_gone: false,
            kafka: Arc::clone(kafka),
            restart_limit: 0,
            keeps_log: false,
            quiet_logging: None,
            supervisor: None,
        };
        // Each drill has its own network namespace, so the ports are fixed.
        let endpoint = |id: u32| format!("127.0.0.1:{}", 9100 + id);
        let voters = voters.iter().map(|id| format!("{id}@{}", endpoint(*id))).collect::<Vec<_>>().join(",");
        let broker = format!("PLAINTEXT://{}", node.address());
        let controller = format!("CONTROLLER://{}", endpoint(id));
        let advertised = format!("advertised.listeners={broker}");
        let own = match role {
            Role::Combined => {
                format!("broker,controller\nlisteners={broker},{controller}\n{advertised}")
            }
            Role::Broker => format!("broker\nlisteners={broker}\n{advertised}"),
            Role::Controller => format!("controller\nlisteners={controller}"),
        };
        let metadata = node.folder.join("metadata").display().to_string();
        let log_dirs = match role {
            Role::Controller => metadata.clone(),
            _ => node.log_dirs().map(|dir| dir.display().to_string()).join(","),
        };
        let text = format!(
            "node.id={id}\nprocess.roles={own}\ncontroller.quorum.voters={voters}\n\
             controller.listener.names=CONTROLLER\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
             log.dirs={log_dirs}\nmetadata.log.dir={metadata}\n\
             offsets.topic.replication.factor={replicas}\ntransaction.state.log.replication.factor={replicas}\n{SETTINGS}"
        );
        for dir in ["config", "logs"] {
            fs::create_dir_all(node.folder.join(dir)).unwrap();
        }
        fs::write(node.config(), text).unwrap();
        node
    }

    pub(super) fn address(&self) -> String {
        format!("127.0.0.1:{}", 9090 + self.id)
    }

    pub(super) fn config(&self) -> PathBuf {
        self.folder.join("config/server.properties")
    }

    /// Adds a listener for clients, which is named after its `protocol`.
    pub(super) fn add_listener(&self, protocol: &str, port: u16) {
        let config = fs::read_to_string(self.config()).unwrap();
        let listener = format!("{protocol}://127.0.0.1:{port}");
        for (key, entry) in [
            ("listeners", &listener),
            ("advertised.listeners", &listener),
            ("listener.security.protocol.map", &format!("{protocol}:{protocol}")),
        ] {
            let old = config.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap();
            self.set(key, &format!("{old},{entry}"));
        }
    }

    /// Sets `key` in its config.
    pub(super) fn set(&self, key: &str, value: &str) {
        let old = fs::read_to_string(self.config()).unwrap();
        let others: String = old.split_inclusive('\n').filter(|line| line.split('=').next() != Some(key)).collect();
        fs::write(self.config(), format!("{others}{key}={value}\n")).unwrap();
    }

    pub(super) fn log_only_warnings_of(&mut self, logger: &str) {
        let (name, option, lines) = if self.kafka.is_4() {
            ("log4j2", "configurationFile=", format!("logger.own.name={logger}\nlogger.own.level=WARN\n"))
        } else {
            ("log4j", "configuration=file:", format!("log4j.logger.{logger}=WARN\n"))
        };
        let [usual, own] =
            [&self.kafka.folder, &self.folder.join("config")].map(|dir| dir.join(format!("{name}.properties")));
        fs::write(&own, fs::read_to_string(usual).unwrap() + &lines).unwrap();
        self.quiet_logging = Some(format!("-D{name}.{option}{}", own.display()));
    }

    /// Returns the folder that holds both disks.
    pub(super) fn disks(&self) -> PathBuf {
        self.folder.join("disks")
    }

    pub(super) fn log_dirs(&self) -> [PathBuf; 2] {
        ["a/data", "b/data"].map(|dir| self.disks().join(dir))
    }

    pub(super) fn metadata_log(&self) -> PathBuf {
        self.folder.join("metadata/__cluster_metadata-0")
    }

    pub(super) fn partition_dir(&self, partition: &str) -> Option<PathBuf> {
        let dirs = self.log_dirs().map(|dir| dir.join(partition));
        dirs.into_iter().find(|dir| dir.is_dir())
    }

    /// Returns the entry of `partition` in the checkpoint file `name` of its log dir.
    pub(super) fn checkpoint(&self, name: &str, partition: &str) -> Option<i64> {
        checkpoint(&self.partition_dir(partition)?, name)
    }

    /// Formats the dirs that are not formatted.
    pub(super) fn format(&self) {
        let mut format = self.kafka.program("kafka.tools.StorageTool");
        format.args(["format", "--ignore-formatted", "-t", CLUSTER_ID, "-c"]);
        format.arg(self.config()).run("formatting the log dirs");
    }

    /// Starts the process with `--override` for each of `overrides`.
    pub(super) fn launch(&mut self, overrides: &[&str]) {
        self.launch_with(overrides, Environment::new());
    }

    pub(super) fn launch_with(&mut self, overrides: &[&str], environment: Environment) {
        let log = self.folder.join("logs/server.log");
        let extras = JvmExtras { options: Vec::from_iter(self.quiet_logging.clone()), ..JvmExtras::default() };
        let mut command = self.kafka.attached_with(self.heap, "kafka.Kafka", &extras);
        command.current_dir(&self.folder).arg(self.config());
        command.envs(environment);
        command.args(overrides.iter().flat_map(|setting| ["--override", setting]));
        self.supervisor = Some(Supervisor::start(command, log, self.restart_limit, self.keeps_log));
    }

    /// Returns what the newest process has logged.
    fn output(&self) -> String {
        let output = self.supervisor.as_ref().map(|supervisor| supervisor.service().process.output());
        output.unwrap_or_default()
    }

    /// Waits until the node has logged `text`. Returns its last errors if it exits or hangs before that.
    pub(super) fn wait_for(&mut self, text: &str) -> Result<(), String> {
        self.wait_until(|| self.output().contains(text))
    }

    fn wait_until(&self, holds: impl Fn() -> bool) -> Result<(), String> {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        loop {
            let is_running = self.is_running();
            if holds() {
                return Ok(());
            }
            if !is_running || Instant::now() > deadline {
                return Err(self.errors());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Kills a node that hangs, so that it counts as down. Kafka can hang in the shutdown after a failed startup.
    pub(super) fn wait_until_up(&mut self) -> Result<(), String> {
        let outcome = match self.quiet_logging {
            Some(_) => self.wait_until(|| TcpStream::connect(self.address()).is_ok()),
            None => self.wait_for("Kafka Server started"),
        };
        if outcome.is_err() && self.is_running() {
            self.stop(Signal::SIGKILL);
        }
        outcome
    }

    /// Returns the broker whose session timed out last, if this node is the controller.
    pub(super) fn last_fenced(&self) -> Option<u32> {
        let output = self.output();
        let (_, rest) = output.rsplit_once("Fencing broker ")?;
        rest.split(' ').next()?.parse().ok()
    }

    /// Returns the last errors in its log.
    pub(super) fn errors(&self) -> String {
        let output = self.output();
        let is_error = |line: &&str| line.contains("] ERROR ") || line.starts_with("java.");
        let errors: Vec<_> = output.lines().filter(is_error).collect();
        errors[errors.len().saturating_sub(3)..].join("\n")
    }

    /// Checks whether it runs, or is about to be restarted.
    pub(super) fn is_running(&self) -> bool {
        self.supervisor.as_ref().is_some_and(Supervisor::is_active)
    }

    /// Checks whether it has exited since its launch, even if it was restarted.
    pub(super) fn has_failed(&self) -> bool {
        self.supervisor.as_ref().is_some_and(Supervisor::has_failed)
    }

    pub(super) fn restarts(&self) -> usize {
        self.supervisor.as_ref().map_or(0, |supervisor| supervisor.service().restarts)
    }

    pub(super) fn process_id(&self) -> Option<u32> {
        Some(self.supervisor.as_ref()?.service().process.id())
    }

    /// Sends `signal` and waits for the exit.
    pub(super) fn stop(&mut self, signal: Signal) {
        if let Some(supervisor) = self.supervisor.take() {
            supervisor.stop(signal);
        }
    }

    /// Lets the process go on, if it is frozen.
    pub(super) fn thaw(&self) {
        let mut service = self.supervisor.as_ref().unwrap().service();
        if !service.process.has_ended() {
            kill(Pid::from_raw(service.process.id().cast_signed()), Signal::SIGCONT).unwrap();
        }
    }

    pub(super) fn freeze(&self) {
        let pid = self.process_id().unwrap().cast_signed();
        kill(Pid::from_raw(pid), Signal::SIGSTOP).unwrap();
    }
}
