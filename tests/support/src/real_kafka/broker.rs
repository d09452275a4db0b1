//! A broker that is its own controller or uses ZooKeeper, on free ports of this machine.

use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use super::kafka::{JvmExtras, Kafka};
use super::process::Process;
use super::zookeeper::{SESSION_TIMEOUT_MS, expire_session};

/// How long a broker may take to come up: it shares two cores with other tests.
pub const STARTUP_TIMEOUT: Duration = Duration::from_mins(5);

/// One broker's folder: `server.properties`, `data1`, `data2`, its logs.
#[derive(Debug)]
pub struct Broker {
    kafka: Arc<Kafka>,
    folder: PathBuf,
    pub seat: ClusterMember,
    /// Further JVM options and jars for its next start.
    pub extras: JvmExtras,
    /// `zookeeper.connect` of a broker in ZooKeeper mode.
    zookeeper: Option<String>,
    /// Whether it runs in PID and mount namespaces of its own. It can then only be killed.
    pub has_own_pids: bool,
    process: Option<Process>,
    starts: u32,
}

/// The identity and the ports of one member of a cluster. Each member is a broker and a controller.
#[derive(Debug, Clone)]
pub struct ClusterMember {
    pub id: u32,
    port: u16,
    controller: u16,
    /// `controller.quorum.voters`.
    voters: String,
}

impl ClusterMember {
    /// Returns the ports for clients and for controllers.
    pub fn ports(&self) -> (u16, u16) {
        (self.port, self.controller)
    }

    /// Returns `count` members of one cluster, on free ports.
    pub fn of_cluster(count: u32) -> Vec<Self> {
        let ports = free_ports(2 * count);
        let of = |id: u32| (ports[2 * id as usize - 2], ports[2 * id as usize - 1]);
        let voters: Vec<_> = (1..=count).map(|id| format!("{id}@127.0.0.1:{}", of(id).1)).collect();
        (1..=count).map(|id| Self { id, port: of(id).0, controller: of(id).1, voters: voters.join(",") }).collect()
    }
}

impl Broker {
    /// Makes a new broker in `folder` and formats its log dirs.
    pub fn create(kafka: Arc<Kafka>, folder: &Path, settings: &[&str]) -> Self {
        fs::create_dir_all(folder).unwrap();
        let broker = Self::at(kafka, folder, settings);
        broker.format(&[]);
        broker
    }

    /// Formats its log dirs, with further `arguments` for Kafka's storage tool.
    pub fn format(&self, arguments: &[&str]) {
        let mut format = self.kafka.program("kafka.tools.StorageTool");
        format.args(["format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c"]).arg(self.properties()).args(arguments);
        format.run("formatting the log dirs");
    }

    /// Uses the log dirs in `folder`, and rewrites `server.properties` with free ports.
    pub fn at(kafka: Arc<Kafka>, folder: &Path, settings: &[&str]) -> Self {
        Self::for_member(kafka, folder, ClusterMember::of_cluster(1).remove(0), settings)
    }

    /// Uses the log dirs in `folder` for the member `seat`, and rewrites `server.properties`.
    pub fn for_member(kafka: Arc<Kafka>, folder: &Path, seat: ClusterMember, settings: &[&str]) -> Self {
        let ClusterMember { id, port, controller, voters } = &seat;
        let mode = format!(
            "process.roles=broker,controller\nnode.id={id}\ncontroller.quorum.voters={voters}\n\
             listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}\n\
             advertised.listeners=PLAINTEXT://127.0.0.1:{port}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"
        );
        Self::configure(kafka, folder, seat, &mode, settings)
    }

    /// Uses or makes the log dirs in `folder` for broker `id` of the cluster at `connect`, and rewrites `server.properties`.
    pub fn in_zookeeper_mode(kafka: Arc<Kafka>, folder: &Path, id: u32, connect: &str, settings: &[&str]) -> Self {
        fs::create_dir_all(folder).unwrap();
        let seat = ClusterMember { id, ..ClusterMember::of_cluster(1).remove(0) };
        let mode = format!(
            "broker.id={id}\nlisteners=PLAINTEXT://127.0.0.1:{}\nzookeeper.connect={connect}\n\
             zookeeper.session.timeout.ms={SESSION_TIMEOUT_MS}",
            seat.port
        );
        Self { zookeeper: Some(connect.to_owned()), ..Self::configure(kafka, folder, seat, &mode, settings) }
    }

    /// Writes `server.properties`: the lines of `mode`, those that all brokers share, and `settings`.
    pub fn configure(kafka: Arc<Kafka>, folder: &Path, seat: ClusterMember, mode: &str, settings: &[&str]) -> Self {
        let text = format!(
            "{mode}\nlog.dirs={folder}/data1,{folder}/data2\n\
             offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
             group.initial.rebalance.delay.ms=0\nlog.cleaner.dedupe.buffer.size=4194304\n{settings}\n",
            folder = folder.display(),
            settings = settings.join("\n"),
        );
        fs::write(folder.join("server.properties"), text).unwrap();
        Self {
            kafka,
            folder: folder.to_owned(),
            seat,
            extras: JvmExtras::default(),
            zookeeper: None,
            has_own_pids: false,
            process: None,
            starts: 0,
        }
    }

    /// Returns the path of its settings.
    pub fn properties(&self) -> PathBuf {
        self.folder.join("server.properties")
    }

    /// Returns where clients connect.
    pub fn bootstrap(&self) -> String {
        format!("127.0.0.1:{}", self.seat.port)
    }

    /// Returns its folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Starts it and waits until it serves.
    pub fn start(&mut self) {
        self.launch();
        self.wait_until_up();
    }

    /// Starts it; it may have to wait for others of its cluster.
    pub fn launch(&mut self) {
        self.starts += 1;
        let log = self.log();
        let mut command = self.kafka.attached_with("512m", "kafka.Kafka", &self.extras);
        command.arg(self.properties());
        if self.has_own_pids {
            let java = command;
            command = Command::new("unshare");
            command.args(["--pid", "--kill-child", "--mount-proc"]).stdin(Stdio::piped());
            command.arg(java.get_program()).args(java.get_args());
        }
        self.process = Some(Process::spawn(&mut command, &log));
    }

    /// Waits until it serves.
    pub fn wait_until_up(&mut self) {
        let process = self.process.as_mut().unwrap();
        let started = match self.zookeeper {
            Some(_) => "] started (kafka.server.KafkaServer)",
            None => "Kafka Server started",
        };
        process.wait_for(started, STARTUP_TIMEOUT);
    }

    /// Ends the ZooKeeper session that a kill has left, so that the broker can register again.
    pub fn expire_session(&self) {
        if let Some(connect) = &self.zookeeper {
            expire_session(connect, self.seat.id);
        }
    }

    /// Waits until the broker logs `text`.
    pub fn wait_for(&mut self, text: &str, limit: Duration) {
        self.process.as_mut().unwrap().wait_for(text, limit);
    }

    /// Waits until the broker exits or logs one of `texts`, then kills it.
    pub fn wait_for_failure(&mut self, texts: &[&str]) {
        let end = Instant::now() + STARTUP_TIMEOUT;
        loop {
            // Check for the exit first, so that the last lines are read after it.
            let ended = self.process.as_mut().unwrap().has_ended();
            let output = self.output();
            if ended || texts.iter().any(|text| output.contains(text)) {
                return self.kill();
            }
            assert!(Instant::now() < end, "it goes on\n{output}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Waits until its process has ended by itself.
    pub fn wait_for_end(&mut self, limit: Duration) {
        self.process.take().unwrap().wait(limit);
    }

    /// Returns the log of its last start.
    pub fn log(&self) -> PathBuf {
        self.folder.join(format!("server-{}.log", self.starts))
    }

    /// Returns what it has logged since its last start.
    pub fn output(&self) -> String {
        fs::read_to_string(self.log()).unwrap()
    }

    /// Stops the broker cleanly, so that it writes its clean shutdown marker.
    pub fn stop(&mut self) {
        self.process.take().unwrap().stop(Signal::SIGTERM);
        for dir in ["data1", "data2"] {
            let marker = self.folder.join(dir).join(".kafka_cleanshutdown");
            assert!(marker.exists(), "no clean stop of {}", self.folder.display());
        }
    }

    /// Kills the broker. Its writes stay in the page cache and are not synced.
    pub fn kill(&mut self) {
        if self.has_own_pids {
            self.signal(Signal::SIGKILL);
            return self.wait_for_end(STARTUP_TIMEOUT);
        }
        self.process.take().unwrap().stop(Signal::SIGKILL);
    }

    /// Sends a signal to its JVM.
    pub fn signal(&self, signal: Signal) {
        let mut pid = self.process_id().unwrap().to_string();
        if self.has_own_pids {
            let mut children = Command::new("pgrep");
            pid = String::from_utf8(super::kafka::run(children.args(["-P", &pid]), "finding the JVM").stdout).unwrap();
        }
        nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid.trim().parse().unwrap()), signal).unwrap();
    }

    /// Returns the broker's process id while it runs.
    pub fn process_id(&self) -> Option<u32> {
        self.process.as_ref().map(Process::id)
    }
}

/// Returns `count` free TCP ports that stay reserved until this process ends, so that a killed broker can bind its own again.
///
/// The ports are below the range that the kernel gives to outgoing connections. Holding the UDP port of the same number
/// keeps other test processes from choosing it.
pub fn free_ports(count: u32) -> Vec<u16> {
    static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    let reserve = |port: &u16| {
        let address = ("127.0.0.1", *port);
        let socket = UdpSocket::bind(address).ok();
        let socket = socket.filter(|_| TcpListener::bind(address).is_ok());
        socket.map(|socket| reserved.push(socket)).is_some()
    };
    let ports: Vec<u16> = (24_000..32_000).filter(reserve).take(count as usize).collect();
    assert_eq!(ports.len(), count as usize, "too few ports are free");
    ports
}
