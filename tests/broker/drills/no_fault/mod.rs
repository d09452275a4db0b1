//! The drill without a fault. Every checking command inspects an aged cluster, and any claim of damage or loss is a false
//! alarm.
//!
//! A copy of the frozen cluster is what a kill of both nodes would leave. The copies are inspected at the end, in the
//! cluster's place. A failed run keeps them in `states`, and krescue's output in `answers`.

mod aged;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use nix::sys::signal::Signal;
use serde_json::json;
use test_support::alarms::Moment;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::random::Random;
use test_support::real_kafka::{isolation, tree};

use super::cluster::{Cluster, client_jar};
use super::harness::{folder, run_in_namespaces};
use super::judge::{Evidence, judge};
use super::node::Node;
use super::operator::binary;

/// The names that appear during a roll, a compaction, a deletion, the creation of a topic and a move.
const TRIGGERS: [&str; 10] = [
    ".log",
    ".snapshot",
    ".cleaned",
    ".log.swap",
    ".index.swap",
    ".deleted",
    "-delete",
    "scratch-1",
    "-future",
    "moved-0",
];
/// A round has 26 moments.
const ROUNDS: u64 = 4;

#[test]
fn commands_4_4_0() {
    run("4.4.0");
}

#[test]
fn commands_3_9_1() {
    run("3.9.1");
}

fn run(version: &str) {
    let kafka = Kafka::resolve(version);
    client_jar(&kafka);
    aged::churn_jar(&kafka);
    let number = |name: &str, default: u64| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let seed = number("KRESCUE_SEED", 1);
    let run = format!("commands_{}", version.replace('.', "_"));
    let label = format!("no_fault.{run}.{seed}");
    if !isolation::is_inside() {
        return run_in_namespaces(&format!("drills::no_fault::{run}"), seed, &label);
    }
    let work = folder("work", &label);
    fs::create_dir(work.join("states")).unwrap();
    let mut drill = Drill {
        cluster: aged::configure(&kafka, &work.join("cluster")),
        random: Random::new(seed << 1 | u64::from(kafka.is_4())),
        work,
        states: Vec::new(),
        moments: BTreeMap::new(),
    };
    drill.live(seed, number("KRESCUE_ROUNDS", ROUNDS));
    drill.inspect_states();
    let moments = drill.moments.len();
    let alarmed = drill.moments.values().filter(|alarms| !alarms.is_empty()).count();
    let result = json!({"drill": "no_fault", "run": run, "seed": seed, "moments": moments, "false_alarms": alarmed});
    fs::write(folder("results", &label), result.to_string()).unwrap();
    drill.ask_kafka();
    assert_eq!(alarmed, 0, "false alarms at {alarmed} of {moments} moments");
}

struct Drill {
    cluster: Cluster,
    random: Random,
    work: PathBuf,
    /// The names of the copies of the cluster.
    states: Vec<String>,
    /// The false alarms of each moment.
    moments: BTreeMap<String, BTreeSet<String>>,
}

impl Drill {
    /// Takes the cluster from its formatting to a clean stop.
    fn live(&mut self, seed: u64, rounds: u64) {
        self.cluster.nodes.iter().for_each(Node::format);
        self.keep("formatted");
        let churn = aged::age(&mut self.cluster, seed);
        for round in 0..rounds {
            self.restart_broker_2(round % 2 == 0);
            let mut triggers = TRIGGERS.to_vec();
            while !triggers.is_empty() {
                let trigger = triggers.swap_remove(self.random.below(triggers.len()));
                let id = *self.random.pick(&[1, 2]);
                self.cluster.client().run("write 1 0 orders payments profiles");
                aged::freeze_at(self.cluster.node(id), trigger);
                aged::freeze(self.cluster.node(3 - id));
                self.keep(&format!("frozen{trigger}"));
                self.cluster.nodes.iter().for_each(Node::thaw);
                if triggers.len().is_multiple_of(4) {
                    self.inspect_now(id, "running");
                }
            }
        }
        drop(churn);
        self.assert_serves_ledger();
        self.stop(Signal::SIGTERM);
        self.keep("stopped");
    }

    /// Keeps broker 2 down until its leader has compacted records that it has not fetched.
    fn restart_broker_2(&mut self, kills: bool) {
        let node = self.cluster.node(2);
        while kills && node.is_running() {
            aged::freeze_at(node, self.random.pick::<&str>(&TRIGGERS));
            if node.log_dirs().iter().all(|dir| dir.join("moved-0").exists()) {
                node.thaw();
            } else {
                node.stop(Signal::SIGKILL);
            }
        }
        node.stop(Signal::SIGTERM);
        let kind = if kills { "killed" } else { "stopped" };
        self.inspect_now(2, kind);
        self.cluster.wait_until_fenced();
        let cleaned = |cluster: &mut Cluster| cluster.node(1).checkpoint("cleaner-offset-checkpoint", "table-0");
        for _ in 0..3 {
            let before = cleaned(&mut self.cluster);
            self.cluster.wait_until("the leader compacts", |cluster| cleaned(cluster) > before);
        }
        self.inspect_now(2, kind);
        let node = self.cluster.node(2);
        node.launch(&[]);
        node.wait_until_up().unwrap();
        self.inspect_now(2, "restarted");
        self.cluster.wait_until("broker 2 is in sync", |cluster| {
            cluster.client().try_run("isr table-1").is_ok_and(|isr| isr == "1,2")
        });
        self.cluster.client().run("elect-preferred");
    }

    fn stop(&mut self, signal: Signal) {
        self.cluster.nodes.iter_mut().rev().for_each(|node| node.stop(signal));
    }

    fn keep(&mut self, kind: &str) {
        let name = format!("{:03}-{kind}", self.states.len());
        let state = self.work.join("states").join(&name);
        let now = UNIX_EPOCH.elapsed().unwrap().as_millis();
        tree::copy(&self.cluster.folder, &state);
        fs::write(state.join("now"), now.to_string()).unwrap();
        self.states.push(name);
    }

    fn inspect_now(&mut self, id: u32, kind: &str) {
        let name = format!("live-{:03}-{kind}", self.moments.len());
        let node = self.cluster.node(id);
        if !node.is_running() {
            tree::copy(&node.folder, &self.work.join("states").join(&name));
        }
        self.inspect(id, &name, None);
    }

    fn inspect(&mut self, id: u32, name: &str, down_at: Option<&str>) {
        let version = &self.cluster.kafka.version.clone();
        let node = self.cluster.node(id);
        let moment = Moment { node: &node.folder, version, is_running: node.is_running(), down_at };
        let name = format!("{name}/node{id}");
        let krescue = || {
            let mut command = std::process::Command::new(binary());
            command.env_clear();
            command
        };
        let alarms = moment.false_alarms(&krescue, &self.work.join("answers").join(&name));
        for alarm in &alarms {
            eprintln!("{name}: {alarm}");
        }
        self.moments.insert(name, alarms);
    }

    fn restore(&self, name: &str) {
        fs::remove_dir_all(&self.cluster.folder).unwrap();
        tree::copy(&self.work.join("states").join(name), &self.cluster.folder);
    }

    fn inspect_states(&mut self) {
        for name in self.states.clone() {
            self.restore(&name);
            let now = fs::read_to_string(self.cluster.folder.join("now")).unwrap();
            for id in [1, 2] {
                self.inspect(id, &name, Some(&now));
            }
        }
    }

    /// Shows that Kafka serves the ledger from a frozen state, and that it refuses one with a duplicate partition.
    fn ask_kafka(&mut self) {
        let frozen = self.states.iter().filter(|state| state.contains("frozen"));
        let mut whole = Vec::new();
        let mut duplicate = None;
        for name in frozen.cloned() {
            let has_duplicate = |id: &u32| {
                let node = &self.work.join(format!("states/{name}/node{id}"));
                Moment { node, version: &self.cluster.kafka.version, is_running: false, down_at: None }.has_duplicate()
            };
            match [1, 2].into_iter().find(has_duplicate) {
                Some(id) => duplicate = Some((name, id)),
                None => whole.push(name),
            }
        }
        if let Some((name, id)) = duplicate {
            self.restore(&name);
            (1..=id).for_each(|node_id| self.cluster.node(node_id).launch(&[]));
            let node = self.cluster.node(id);
            node.wait_until_up().unwrap_err();
            node.wait_for("Duplicate log directories").unwrap();
            self.stop(Signal::SIGKILL);
        }
        let name = self.random.pick(&whole);
        self.restore(name);
        self.cluster = aged::configure(&self.cluster.kafka, &self.cluster.folder);
        self.cluster.start_with(&[]);
        self.assert_serves_ledger();
    }

    fn assert_serves_ledger(&mut self) {
        self.cluster.wait_until_healthy().unwrap();
        self.cluster.client().run("go-on");
        let evidence =
            Evidence { reading: self.cluster.read(true), ledger: self.cluster.ledger(), ..Evidence::default() };
        let judgement = judge(&evidence);
        assert!(judgement.failures.0.is_empty() && judgement.lost + judgement.unreachable == 0, "{judgement:?}");
    }
}
