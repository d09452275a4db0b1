//! One follower cannot connect, is stopped, is throttled and flaps. `status` names each cause, and its step cures it.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::kafka::Kafka;

use super::{dashboard, eventually, kafka_tool, krescue};

on_each_release!(replication);

/// Broker 1 leads `orders-0` and is the only controller. Each broker has a hosts file of its own.
struct Pair {
    kafka: Arc<Kafka>,
    leader: Broker,
    follower: Broker,
    admin: Admin,
}

fn write_hosts(broker: &Broker, names: &str) {
    let own = fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    fs::write(broker.folder().join("hosts"), format!("127.0.0.1 localhost {names} {own}")).unwrap();
}

fn replication(kafka: &Arc<Kafka>, folder: &Path) {
    let mut pair = Pair::start(kafka, folder);
    pair.unknown_host();
    pair.refused_writes_and_throttle();
    pair.flapping();
}

impl Pair {
    fn start(kafka: &Arc<Kafka>, folder: &Path) -> Self {
        let seats = ClusterMember::of_cluster(2);
        let controller = format!("127.0.0.1:{}", seats[0].ports().1);
        let [mut leader, mut follower] = [0, 1].map(|index| {
            let seat = seats[index].clone();
            let id = seat.id;
            let port = seat.ports().0;
            let internal = free_ports(1)[0];
            let (roles, third) = match id {
                1 => ("broker,controller", format!(",CONTROLLER://{controller}")),
                _ => ("broker", String::new()),
            };
            let settings = format!(
                "process.roles={roles}\ncontroller.quorum.voters=1@{controller}\n\
                 listeners=PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{internal}{third}\n\
                 advertised.listeners=PLAINTEXT://127.0.0.1:{port},INTERNAL://kafka-{id}.test:{internal}\n\
                 listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT\n\
                 inter.broker.listener.name=INTERNAL\nreplica.lag.time.max.ms=3000\nreplica.fetch.max.bytes=65536\n\
                 broker.session.timeout.ms=20000"
            );
            let folder = folder.join(format!("node{id}"));
            fs::create_dir_all(&folder).unwrap();
            let mut broker = Broker::for_member(Arc::clone(kafka), &folder, seat, &[&settings]);
            broker.extras.options.push(format!("-Djdk.net.hosts.file={}/hosts", folder.display()));
            write_hosts(&broker, &format!("kafka-{id}.test"));
            broker.format(&[]);
            broker.launch();
            broker
        });
        leader.wait_until_up();
        follower.wait_until_up();
        let admin = Admin::start(kafka, &leader.bootstrap());
        Self { kafka: Arc::clone(kafka), leader, follower, admin }
    }

    fn status_with(&self, broker: &Broker, is_expected: impl Fn(&Value) -> bool) -> Value {
        eventually(|| krescue(&self.kafka, broker, "status --json").lines.remove(0), is_expected)
    }

    /// Waits until the step of `status` has `code`, and returns its text.
    fn step(&self, broker: &Broker, code: &str) -> String {
        let status = self.status_with(broker, |status| status["next_code"] == code);
        assert_eq!((status["health"].as_str(), status["exit"].as_i64()), (Some("degraded"), Some(3)));
        eprintln!("{}", krescue(&self.kafka, broker, "status").out);
        status["next_text"].as_str().unwrap().to_owned()
    }

    fn run_command_in(&self, step: &str) {
        kafka_tool(&self.kafka, self.leader.folder(), &step[step.find("kafka-configs.sh").unwrap()..]);
    }

    fn wait_until_cured(&mut self) {
        self.admin.wait_for("state orders 0", "1 1,2");
        for broker in [&self.leader, &self.follower] {
            self.status_with(broker, |status| status["health"] == "running" && status["diagnoses"].is_null());
        }
    }

    fn unknown_host(&mut self) {
        self.admin.run("create orders 1,2");
        self.admin.run("produce-one orders 0 10 100");
        assert!(self.step(&self.follower, "leader_unreachable").contains("kafka-1.test resolve"));
        assert!(self.step(&self.leader, "follower_behind").contains("broker 2"));
        let mut screen = dashboard(&self.kafka, &self.follower);
        screen.see("DEGRADED  This broker cannot fetch from broker 1");
        write_hosts(&self.follower, "kafka-1.test kafka-2.test");
        self.wait_until_cured();
        screen.see("HEALTHY");
    }

    /// Starts a write with `acks=all`, and returns once `cure` has made Kafka accept it.
    fn while_refusing(&mut self, topic: &str, cure: impl FnOnce(&mut Self)) {
        let mut producer = Admin::start(&self.kafka, &self.leader.bootstrap());
        let command = format!("produce {topic} 0 1 100");
        let write = std::thread::spawn(move || producer.run(&command));
        self.leader.wait_for(&format!("requirement of 2 for partition {topic}-0"), STARTUP_TIMEOUT);
        cure(self);
        write.join().unwrap();
    }

    fn refused_writes_and_throttle(&mut self) {
        self.admin.run("create audit 1,2 min.insync.replicas=2");
        self.admin.run("create payments 1,2 min.insync.replicas=2");
        self.admin.run("set topic orders leader.replication.throttled.replicas *");
        self.admin.run("set broker 1 leader.replication.throttled.rate 1024");
        self.follower.stop();
        self.admin.wait_for("state orders 0", "1 1");
        self.admin.run("produce-one orders 0 5000 1000");
        self.while_refusing("audit", |pair| {
            pair.run_command_in(&pair.step(&pair.leader, "writes_refused"));
        });
        self.while_refusing("payments", |pair| {
            let step = pair.step(&pair.leader, "writes_refused");
            assert!(step.contains("on broker 2, then start") && step.contains("--topic=payments"), "{step}");
            pair.follower.start();
        });
        self.step(&self.leader, "throttled");
        let listed = krescue(&self.kafka, &self.follower, "replicas").out;
        assert!(listed.contains("--delete-config leader.replication.throttled.replicas"), "{listed}");
        self.run_command_in(&self.step(&self.follower, "throttled"));
        self.wait_until_cured();
    }

    fn flapping(&mut self) {
        let follower = Pid::from_raw(self.follower.process_id().unwrap().cast_signed());
        self.admin.run("set topic payments min.insync.replicas 1");
        for _ in 0..3 {
            killpg(follower, Signal::SIGSTOP).unwrap();
            self.admin.run("produce-one orders 0 1 100");
            self.admin.wait_for("state orders 0", "1 1");
            killpg(follower, Signal::SIGCONT).unwrap();
            self.admin.wait_for("state orders 0", "1 1,2");
        }
        for broker in [&self.leader, &self.follower] {
            assert!(self.step(broker, "isr_flapping").contains("broker 2"));
        }
        // The leader's log has a fourth stall, from before the follower's restart.
        let status = krescue(&self.kafka, &self.leader, "status").out;
        assert!(status.contains("leaving the ISR: 3 times"), "{status}");
        let stop = |pair: &Self, broker| krescue(&pair.kafka, broker, "preflight --stop").out;
        let verdict = stop(self, &self.leader);
        assert!(verdict.starts_with("DO NOT STOP YET: Broker 2"), "{verdict}");
        assert!(stop(self, &self.follower).starts_with("SAFE TO STOP"));
        self.wait_until_cured();
        krescue(&self.kafka, &self.leader, "preflight --stop").exits(0);
    }
}
