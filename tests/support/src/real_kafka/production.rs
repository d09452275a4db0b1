//! A cluster as production has it: three dedicated controllers in a dynamic quorum, ACLs, and only TLS listeners.
//!
//! Each node has a PID namespace of its own, in which plain `krescue` finds only that node. Start the cluster inside
//! [`isolation`](super::isolation).

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use portable_pty::CommandBuilder;

use super::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use super::kafka::{JvmExtras, Kafka, run, tool};
use super::krescue::{Answer, binary};
use super::process::Process;
use crate::terminal::Terminal;

/// The end of every password in the cluster.
pub const SECRET: &str = "-secret";
const CONTROLLERS: u32 = 3;
const MODULES: &str = "org.apache.kafka.common.security";

/// How the nodes log in to each other. Brokers and controllers have different identities, which are super users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerLogin {
    /// The brokers use SCRAM as `peer`, from a JAAS file. A quorum cannot form over SCRAM, so the controller listener takes
    /// PLAIN as `voter`, with a password from a config provider.
    Scram,
    /// The certificates `CN=peer` and `CN=voter`.
    Certificates,
}

/// The controllers 1 to 3, and the brokers from 4 on.
pub struct ProductionCluster {
    kafka: Arc<Kafka>,
    nodes: Vec<Node>,
    /// The client properties of Kafka's tools.
    admin: PathBuf,
}

/// A broker or a controller on its host.
pub struct Node {
    files: Broker,
    process: Option<Process>,
    /// Keeps the namespaces while Kafka is stopped.
    host: Process,
}

impl ProductionCluster {
    /// Starts the cluster with so many `brokers`. Its files are in `home`.
    pub fn start(kafka: &Arc<Kafka>, home: &Path, login: PeerLogin, brokers: u32) -> Self {
        for name in ["peer", "voter"] {
            key_store(home, name);
        }
        let admin = write_logins(home, login);
        let members = ClusterMember::of_cluster(CONTROLLERS + brokers);
        let servers: Vec<_> = members[..3].iter().map(|member| format!("localhost:{}", member.ports().1)).collect();
        let voters: Vec<_> =
            (1..).zip(&servers).map(|(id, at)| format!("{id}@{at}:ZGlyZWN0b3J5LWlkLTAw{id}A")).collect();
        let mut nodes = Vec::new();
        for member in members {
            let id = member.id;
            let folder = home.join(format!("node{}", member.id));
            let (role, listener, port) = match id {
                ..=CONTROLLERS => ("controller", "CONTROLLER", member.ports().1),
                _ => ("broker", "INTERNAL", member.ports().0),
            };
            let mode = format!(
                "process.roles={role}\nnode.id={id}\nlisteners={listener}://127.0.0.1:{port}\n\
                 advertised.listeners={listener}://localhost:{port}\ncontroller.quorum.bootstrap.servers={}",
                servers.join(",")
            );
            fs::create_dir(&folder).unwrap();
            let mut files = Broker::configure(Arc::clone(kafka), &folder, member, &mode, &[&security(home, login)]);
            if id <= CONTROLLERS {
                let user = format!("--add-scram=SCRAM-SHA-512=[name=peer,password=peer{SECRET}]");
                files.format(&["--initial-controllers", &voters.join(","), &user]);
            } else {
                files.format(&[]);
            }
            let jaas = format!("-Djava.security.auth.login.config={}/jaas.conf", home.display());
            files.extras = JvmExtras { options: vec![jaas], jars: Vec::new() };
            nodes.push(Node::new(files));
        }
        let (controllers, brokers) = nodes.split_at_mut(3);
        for group in [controllers, brokers] {
            for node in &mut *group {
                node.launch(kafka);
            }
            for process in group.iter_mut().flat_map(|node| &mut node.process) {
                process.wait_for("Kafka Server started", STARTUP_TIMEOUT);
            }
        }
        Self { kafka: Arc::clone(kafka), nodes, admin }
    }

    pub fn node(&mut self, id: usize) -> &mut Node {
        &mut self.nodes[id - 1]
    }

    /// Runs one of Kafka's own tools, such as `TopicCommand`, as a super user against broker 4. Returns its output.
    pub fn tool(&self, class: &str, words: &str) -> String {
        let mut java = self.kafka.java("256m", &format!("org.apache.kafka.tools.{class}"));
        java.args(["--bootstrap-server", &format!("localhost:{}", self.nodes[3].files.seat.ports().0)]);
        java.arg("--command-config").arg(&self.admin).args(words.split(' '));
        String::from_utf8_lossy(&run(&mut java, words).stdout).into_owned()
    }
}

impl Node {
    fn new(files: Broker) -> Self {
        let mut command = Command::new("unshare");
        // The shell stays as process 1, and reaps krescue's detached jobs.
        command.args(["--pid", "--kill-child", "--mount-proc", "bash", "-c", "echo ready; cat; exit"]);
        let mut host = Process::spawn(command.stdin(Stdio::piped()), &files.folder().join("host.log"));
        host.wait_for("ready", STARTUP_TIMEOUT);
        Self { files, process: None, host }
    }

    /// Returns the options with which `nsenter` runs a program on this node's host.
    fn entrance(&self) -> [String; 2] {
        let namespaces = format!("/proc/{}/ns", self.host.id());
        [format!("--pid={namespaces}/pid_for_children"), format!("--mount={namespaces}/mnt")]
    }

    fn launch(&mut self, kafka: &Kafka) {
        let java = kafka.attached_with("384m", "kafka.Kafka", &self.files.extras);
        let mut command = Command::new("nsenter");
        command.args(self.entrance()).arg(java.get_program()).args(java.get_args()).arg(self.files.properties());
        self.process = Some(Process::spawn(command.stdin(Stdio::piped()), &self.files.log()));
    }

    /// Kills Kafka. Its host stays.
    pub fn kill(&mut self) {
        let mut nsenter = self.process.take().unwrap();
        let java = fs::read_to_string(format!("/proc/{0}/task/{0}/children", nsenter.id())).unwrap();
        kill(Pid::from_raw(java.trim().parse().unwrap()), Signal::SIGKILL).unwrap();
        nsenter.wait(STARTUP_TIMEOUT);
    }

    /// Returns the state dir of krescue on this node's host.
    pub fn state_dir(&self) -> PathBuf {
        self.files.folder().join("state")
    }

    /// Runs krescue on this node's host with only these words.
    pub fn krescue(&self, words: &str) -> Answer {
        let mut command = Command::new("nsenter");
        command.args(self.entrance()).arg(binary()).args(words.split(' ')).env("KRESCUE_STATE_DIR", self.state_dir());
        Answer::new(&command.stdin(Stdio::null()).output().unwrap())
    }

    /// Runs plain `krescue` on this node's host, in a terminal.
    pub fn dashboard(&self, size: (u16, u16)) -> Terminal {
        let mut command = CommandBuilder::new("nsenter");
        command.args(self.entrance());
        command.arg(binary());
        command.env("KRESCUE_STATE_DIR", self.state_dir());
        Terminal::open(command, size)
    }
}

/// Makes `NAME.p12` with a certificate that is valid only for the advertised name. It is its own trust store.
fn key_store(home: &Path, name: &str) {
    let mut keytool = Command::new(tool("keytool"));
    keytool
        .args(["-genkeypair", "-alias", name, "-keyalg", "EC", "-groupname", "secp256r1", "-validity", "30"])
        .args(["-dname", &format!("CN={name}"), "-ext", "san=dns:localhost"])
        .args(["-storetype", "PKCS12", "-storepass", &format!("store{SECRET}"), "-keystore"])
        .arg(home.join(format!("{name}.p12")));
    run(&mut keytool, "making a certificate");
}

/// Returns the settings, each with `prefix`, that use `NAME.p12`.
fn stores(home: &Path, prefix: &str, name: &str) -> String {
    let of = |store| {
        let place = home.display();
        format!("{prefix}ssl.{store}.location={place}/{name}.p12\n{prefix}ssl.{store}.password=store{SECRET}\n")
    };
    of("keystore") + &of("truststore")
}

/// Returns the settings that all nodes share.
fn security(home: &Path, login: PeerLogin) -> String {
    let place = home.display();
    let (protocol, own) = match login {
        PeerLogin::Certificates => {
            ("SSL", "ssl.client.auth=required\nsuper.users=User:CN=peer;User:CN=voter".to_owned())
        }
        PeerLogin::Scram => (
            "SASL_SSL",
            format!(
                "super.users=User:peer;User:voter\nsasl.enabled.mechanisms=SCRAM-SHA-512\n\
                 sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\nsasl.mechanism.controller.protocol=PLAIN\n\
                 config.providers=file\n\
                 config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
                 listener.name.controller.sasl.enabled.mechanisms=PLAIN\n\
                 listener.name.controller.plain.sasl.jaas.config={MODULES}.plain.PlainLoginModule required \
                 username=\"voter\" password=\"${{file:{place}/passwords:voter}}\" user_voter=\"voter{SECRET}\";"
            ),
        ),
    };
    format!(
        "controller.listener.names=CONTROLLER\ninter.broker.listener.name=INTERNAL\n\
         listener.security.protocol.map=CONTROLLER:{protocol},INTERNAL:{protocol}\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n{own}\n{}{}",
        stores(home, "", "peer"),
        stores(home, "listener.name.controller.", "voter"),
    )
}

/// Writes the files that the nodes' settings name. Returns the client properties of Kafka's tools.
fn write_logins(home: &Path, login: PeerLogin) -> PathBuf {
    let module =
        |user| format!("{MODULES}.scram.ScramLoginModule required username=\"{user}\" password=\"{user}{SECRET}\";");
    let jaas = format!("KafkaServer {{ {} }};\ninternal.KafkaServer {{ {} }};\n", module("unused"), module("peer"));
    fs::write(home.join("jaas.conf"), jaas).unwrap();
    fs::write(home.join("passwords"), format!("voter=voter{SECRET}\n")).unwrap();
    let own = match login {
        PeerLogin::Certificates => "security.protocol=SSL".to_owned(),
        PeerLogin::Scram => {
            format!("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={}", module("peer"))
        }
    };
    let path = home.join("tools.properties");
    fs::write(&path, format!("{own}\n{}", stores(home, "", "peer"))).unwrap();
    path
}
