//! The nodes of a drill, and the applications that use them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run};

use super::intact::{HIGH_WATERMARKS, Intact};
use super::ledger::Ledger;
use super::moments::Observer;
use super::moments::truth::{Cause, Truth};
use super::node::{Node, POLL_INTERVAL, Role};
use super::reading::Reading;

pub(super) const CLIENT: &str = include_str!("DrillClient.java");
const LIBRDKAFKA: &str = include_str!("librdkafka_groups.py");
/// A cluster whose problems stay the same for this long is not going to heal by itself. It is four session timeouts.
const SETTLED: Duration = Duration::from_secs(28);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// Node 1 is the broker and the controller.
    One,
    /// Brokers 1 to 3, and node 4 as their controller, so that any brokers can be down while the ISR still changes.
    Three,
    /// Nodes 1 to 3 are brokers and controllers, and each has a replica of every partition.
    Quorum,
}

#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) kafka: Arc<Kafka>,
    pub(super) shape: Shape,
    pub(super) folder: PathBuf,
    pub(super) observer: Option<Observer>,
    /// The client properties that the operator passes to krescue.
    pub(super) login: Option<PathBuf>,
    /// How long the problems may stay the same while the cluster heals.
    pub(super) settle_time: Duration,
    /// The controller comes first.
    pub(super) nodes: Vec<Node>,
    client: Option<Admin>,
}

impl Cluster {
    /// Writes the configs of a stopped cluster in `folder`.
    pub(super) fn at(kafka: &Arc<Kafka>, shape: Shape, folder: &Path) -> Self {
        let (members, replicas) = match shape {
            Shape::One => (vec![(1, Role::Combined)], 1),
            Shape::Quorum => ((1..=3).map(|id| (id, Role::Combined)).collect(), 3),
            Shape::Three => {
                let brokers = (1..=3).map(|id| (id, Role::Broker));
                ([(4, Role::Controller)].into_iter().chain(brokers).collect(), 3)
            }
        };
        let voters: Vec<_> = members.iter().filter(|member| member.1 != Role::Broker).map(|member| member.0).collect();
        let nodes = members.iter().map(|member| {
            let folder = folder.join(format!("node{}", member.0));
            Node::configure(kafka, folder, *member, &voters, replicas)
        });
        Self {
            kafka: Arc::clone(kafka),
            shape,
            folder: folder.to_owned(),
            nodes: nodes.collect(),
            client: None,
            observer: None,
            login: None,
            settle_time: SETTLED,
        }
    }

    pub(super) fn node(&mut self, id: u32) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.id == id).unwrap()
    }

    pub(super) fn brokers(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.role != Role::Controller)
    }

    /// Returns the ids of the nodes that are running, or of those that are stopped and could run.
    pub(super) fn ids(&mut self, running: bool) -> Vec<u32> {
        let nodes = self.nodes.iter_mut().filter(|node| !node.is_gone);
        nodes.filter_map(|node| (node.is_running() == running).then_some(node.id)).collect()
    }

    pub(super) fn running_brokers(&mut self) -> Vec<u32> {
        let mut ids = self.ids(true);
        ids.retain(|id| self.brokers().any(|broker| broker.id == *id));
        ids
    }

    /// Returns the applications. Their JVM starts on first use and serves the whole drill.
    pub(super) fn client(&mut self) -> &mut Admin {
        let addresses: Vec<_> = self.brokers().map(Node::address).collect();
        self.client.get_or_insert_with(|| {
            let extras = JvmExtras { jars: vec![client_jar(&self.kafka)], ..JvmExtras::default() };
            let mut command = self.kafka.java_with("256m", "DrillClient", &extras);
            command.arg(addresses.join(",")).arg(self.folder.join("ledger"));
            Admin::spawn(command)
        })
    }

    pub(super) fn ledger(&self) -> Ledger {
        let text = fs::read_to_string(self.folder.join("ledger")).unwrap();
        // A running producer may have written half a line.
        Ledger::parse(text.rsplit_once('\n').unwrap_or_default().0)
    }

    pub(super) fn intact(&self) -> Intact {
        let brokers = self.brokers().filter(|node| !node.is_gone);
        Intact::survey(brokers.flat_map(Node::log_dirs))
    }

    /// Starts every node before the fault. A single node runs no retention yet, so that the operator's start does.
    pub(super) fn start(&mut self) {
        let overrides: &[&str] = match self.shape {
            Shape::One => &["log.initial.task.delay.ms=3600000"],
            Shape::Three | Shape::Quorum => &[],
        };
        self.start_with(overrides);
        self.watch_health();
        self.declare(Truth::CHANGING);
    }

    pub(super) fn start_with(&mut self, overrides: &[&str]) {
        self.observer.iter_mut().for_each(Observer::discard_early);
        self.nodes.iter_mut().for_each(|node| node.launch(overrides));
        for node in &mut self.nodes {
            node.wait_until_up().unwrap();
        }
        self.wait_until_healthy().unwrap();
        if self.shape != Shape::One {
            self.client().run("elect-preferred");
        }
    }

    /// Lets the observer see the healthy cluster before the fault.
    pub(super) fn watch_health(&mut self) {
        self.declare(Truth::HEALTHY);
        if let Some(observer) = &mut self.observer {
            observer.open_early();
            observer.hold(0);
        }
    }

    /// Tells the observer, if there is one, what is true from now on.
    pub(super) fn declare(&mut self, truth: Truth) {
        let Some(observer) = &mut self.observer else { return };
        let is_down = |node: &&Node| !node.is_running() || node.has_failed();
        let voters = self.nodes.iter().filter(|node| node.role != Role::Broker);
        if self.shape != Shape::One && 2 * voters.clone().filter(is_down).count() > voters.count() {
            observer.causes.push(Cause::LostQuorum);
        }
        observer.declare(truth, self.nodes.iter().filter(is_down).map(|node| node.id).collect());
    }

    /// Waits until every partition has a leader and a full ISR, and every log dir is online. Returns the problems if
    /// they do not go away.
    pub(super) fn wait_until_healthy(&mut self) -> Result<(), String> {
        let gone = self.nodes.iter().filter(|node| node.is_gone);
        let gone: Vec<_> = gone.map(|node| node.id.to_string()).collect();
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        let mut last = String::new();
        let mut since = Instant::now();
        loop {
            if let stopped @ [_, ..] = &self.ids(false)[..] {
                return Err(format!("the nodes {stopped:?} are down"));
            }
            let answer = self.client().try_run(&format!("problems {}", gone.join(" ")));
            let problems = answer.unwrap_or_else(|_| "the brokers do not answer".to_owned());
            if problems.is_empty() {
                return Ok(());
            }
            if problems != last {
                (last, since) = (problems, Instant::now());
            }
            if since.elapsed() > self.settle_time || Instant::now() > deadline {
                return Err(last);
            }
            std::thread::sleep(5 * POLL_INTERVAL);
        }
    }

    /// Waits until the running brokers have dropped the stopped ones, which the controller has then fenced.
    pub(super) fn wait_until_fenced(&mut self) {
        let running: Vec<_> = self.running_brokers().iter().map(u32::to_string).collect();
        self.wait_until("the stopped brokers are fenced", |cluster| {
            let listed = cluster.client().try_run("brokers");
            listed.is_ok_and(|ids| ids.split(' ').all(|id| running.iter().any(|running_id| running_id == id)))
        });
    }

    /// Waits until each running broker has checkpointed a high watermark after every record that is in the ledger now.
    pub(super) fn wait_for_high_watermarks(&mut self) {
        let ends = self.ledger().ends();
        for id in self.running_brokers() {
            self.wait_until("the high watermarks are checkpointed", |cluster| {
                let node = cluster.node(id);
                ends.iter().all(|(partition, end)| {
                    node.partition_dir(partition).is_none() || node.checkpoint(HIGH_WATERMARKS, partition) >= Some(*end)
                })
            });
        }
    }

    pub(super) fn wait_until(&mut self, what: &str, mut holds: impl FnMut(&mut Self) -> bool) {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        while !holds(self) {
            assert!(Instant::now() < deadline, "timeout: {what}");
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Lets retention run, then lets the producers write again.
    pub(super) fn resume_traffic(&mut self) -> Result<(), String> {
        let brokers: Vec<_> = self.running_brokers().iter().map(u32::to_string).collect();
        let client = self.client();
        client.try_run(&format!("retention-pass {}", brokers.join(" ")))?;
        client.try_run("go-on").map(drop)
    }

    /// Reads the cluster with Kafka's consumer. Transactions and groups need a healthy cluster.
    pub(super) fn read(&mut self, is_healthy: bool) -> Reading {
        if self.running_brokers().is_empty() {
            return Reading::default();
        }
        self.wait_until_fenced();
        let file = self.folder.join("reading");
        let what = if is_healthy { "all" } else { "records" };
        self.client().run(&format!("read {} {what}", file.display()));
        let mut text = fs::read_to_string(file).unwrap();
        if is_healthy && self.shape == Shape::Three {
            text += &self.read_with_librdkafka(&Reading::parse(&text));
        }
        Reading::parse(&text)
    }

    /// Lets librdkafka go on from each group's commits. Unlike Java's consumer, it does not notice a truncation.
    fn read_with_librdkafka(&mut self, by_java: &Reading) -> String {
        let running = self.running_brokers().into_iter();
        let addresses: Vec<_> = running.map(|id| self.node(id).address()).collect();
        let commits = self.ledger().commits.into_keys();
        let commits = commits.filter(|(_, partition)| !by_java.leaderless.contains(partition));
        let mut python = Command::new("/usr/bin/python3");
        python.args(["-c", LIBRDKAFKA, &addresses.join(",")]);
        python.args(commits.map(|(group, partition)| format!("{group}:{partition}")));
        let output = run(&mut python, "consuming with python3-confluent-kafka");
        String::from_utf8(output.stdout).unwrap()
    }
}

pub(super) fn client_jar(kafka: &Kafka) -> PathBuf {
    let steady = ("SteadyProducer.java", include_str!("SteadyProducer.java"));
    let commits = ("CommitFlood.java", include_str!("CommitFlood.java"));
    kafka.jar_from_files("DrillClient", &[("DrillClient.java", CLIENT), steady, commits])
}
