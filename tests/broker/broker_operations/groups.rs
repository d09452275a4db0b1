//! After a truncation and new writes, Java and librdkafka consumers read every new record once their groups are reset.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::trio::RunOutput;
use test_support::terminal::confirm;

use super::{apply_on_screen, dashboard, eventually, krescue, lines, plan_on_screen};

/// Prints the offset of the first record that librdkafka gets for the group `rdkafka`.
const LIBRDKAFKA: &str = "
import sys
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'rdkafka', 'enable.auto.commit': False})
consumer.assign([TopicPartition('orders', 0)])
print(consumer.poll(300).offset())
";

on_each_release!(reset);

fn librdkafka(broker: &Broker) -> String {
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-c", LIBRDKAFKA, &broker.bootstrap()]);
    let output = run(&mut python, "consuming with python3-confluent-kafka");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

fn cuts(ran: &RunOutput) -> Vec<Option<i64>> {
    let commits = lines(ran, "commit").into_iter();
    commits.map(|commit| commit["cut_offset"].as_i64()).collect()
}

fn reset(kafka: &Arc<Kafka>, folder: &Path) {
    let settings = ["offsets.topic.num.partitions=1"];
    let mut broker = Broker::create(Arc::clone(kafka), folder, &settings);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run("create orders 1");
    admin.run("produce orders 0 100 100");
    admin.run("produce orders 0 200 100");
    assert_eq!(admin.run("consume java orders 250"), "0 249");
    admin.run("commit rdkafka orders 0 250");
    admin.run("commit slow orders 0 50");
    drop(admin);
    broker.stop();

    let expected = [Some(100), Some(100), None];
    let mut terminal = dashboard(kafka, &broker);
    plan_on_screen(&mut terminal, "Next: start", "truncate orders-0 --to-offset 100");
    confirm(&mut terminal);
    terminal.see("Truncated orders-0");
    terminal.see("START WITH CARE");
    terminal.see("group rdkafka has committed offset 250");
    terminal.see("Next: Keep the consumers of groups java-orders, rdkafka stopped");
    assert_eq!(cuts(&krescue(kafka, &broker, "groups --json").exits(3)), expected);

    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run("produce orders 0 300 100");
    assert_eq!(librdkafka(&broker), "250", "the fault is real");
    let groups = || krescue(kafka, &broker, "groups --json");
    assert_eq!(cuts(&eventually(groups, |ran| cuts(ran).len() == 3)), expected);
    let reset = "groups --group rdkafka --reset";
    plan_on_screen(&mut terminal, "then type :groups --reset", reset);
    apply_on_screen(terminal, "Applied: ");
    assert_eq!(librdkafka(&broker), "100");
    assert_eq!(cuts(&groups()), [Some(100), None, None]);
    krescue(kafka, &broker, "groups --reset --apply --yes-to-all").exits(0);
    assert_eq!(admin.run("consume java orders 300"), "100 399");
    groups().exits(0);
}
