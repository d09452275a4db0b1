//! A transaction hangs once its coordinator has lost its state. krescue finds it as Kafka's tool does, and aborts it.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use test_support::examples::{check_output, commands_under};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use super::diagnoses::status;
use super::{apply_on_screen, dashboard, eventually, kafka_tool, krescue, lines, partition_dir, plan_on_screen};

const RUNBOOK: &str = "hanging-transaction";
const CLIENT: &str = include_str!("../../support/java/OpenTransactions.java");
const TOPICS: [&str; 2] = ["accounts", "ledger"];

on_each_release!(hanging);

fn start_with_topics(kafka: &Arc<Kafka>, folder: &Path, settings: &[&str]) -> Broker {
    let mut broker = Broker::create(Arc::clone(kafka), folder, settings);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    for topic in TOPICS {
        admin.run(&format!("create {topic} 1"));
    }
    broker
}

fn client(kafka: &Kafka, broker: &Broker, action: &str) -> Vec<String> {
    let mut program = kafka.program_from("OpenTransactions", CLIENT);
    program.arg(broker.bootstrap()).arg(action).args(TOPICS);
    let output = program.run(action);
    let counts = output.lines().filter_map(|line| line.strip_prefix("COUNT "));
    counts.map(str::to_owned).collect()
}

fn states(ran: &RunOutput) -> Vec<&str> {
    let all = lines(ran, "transaction").into_iter();
    all.map(|line| line["state"].as_str().unwrap()).collect()
}

/// Returns the offsets of the transactions that `segments` reports as hanging.
fn reported(ran: &RunOutput) -> Vec<i64> {
    let findings = lines(ran, "finding").into_iter();
    let hanging = findings.filter(|line| line["code"] == "hanging_transaction");
    hanging.map(|line| line["offset"].as_i64().unwrap()).collect()
}

fn empty_transaction_log(broker: &Broker) {
    for file in fs::read_dir(partition_dir(broker, "__transaction_state-0")).unwrap() {
        let path = file.unwrap().path();
        if path.file_name().unwrap() != "partition.metadata" {
            fs::remove_file(path).unwrap();
        }
    }
}

/// Compares the transactions that krescue `found` with the table of Kafka's tool.
fn assert_same_transactions(found: &RunOutput, theirs: &str) {
    for ours in lines(found, "transaction") {
        let topic = ours["topic"].as_str().unwrap();
        let row = theirs.lines().find(|line| line.starts_with(topic)).unwrap();
        let row: Vec<&str> = row.split_whitespace().collect();
        let keys = ["partition", "producer_id", "producer_epoch", "start_offset", "last_timestamp"];
        assert_eq!(keys.map(|key| ours[key].to_string()), [row[1], row[2], row[3], row[5], row[6]]);
    }
}

fn hanging(kafka: &Arc<Kafka>, folder: &Path) {
    let settings = ["transaction.state.log.num.partitions=1"];
    let mut broker = Broker::create(Arc::clone(kafka), folder, &settings);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run("create accounts 1 cleanup.policy=compact");
    admin.run("create ledger 1");
    drop(admin);
    client(kafka, &broker, "open");

    // The records look old, but their coordinator still has the transactions.
    let active = krescue(kafka, &broker, "transactions --json").exits(0);
    assert_eq!(states(&active), ["active"; 2]);
    status(kafka, &broker, None);
    let bootstrap = broker.bootstrap();
    let ask_broker = format!("--bootstrap {bootstrap} segments --json");
    let live = krescue(kafka, &broker, &ask_broker).exits(0);
    assert_eq!(lines(&live, "retention").iter().filter(|line| line["open_transaction"] == 6).count(), 2);
    let abort = "transactions --abort ledger-0 --start-offset 6";
    krescue(kafka, &broker, &format!("{abort} --apply --yes-to-all")).exits(4);

    broker.stop();
    empty_transaction_log(&broker);
    assert_eq!(reported(&krescue(kafka, &broker, "segments --json").exits(0)), [6; 2]);

    broker.start();
    let found = eventually(|| krescue(kafka, &broker, "transactions --json"), |ran| states(ran) == ["hanging"; 2]);
    let find = format!("kafka-transactions.sh --bootstrap-server {bootstrap} find-hanging --broker-id 1");
    let theirs = kafka_tool(kafka, folder, &find);
    assert_same_transactions(&found.exits(3), &theirs);
    let live = krescue(kafka, &broker, &ask_broker);
    assert_eq!(reported(&live), [6; 2]);
    assert_eq!(client(kafka, &broker, "count"), ["accounts 5", "ledger 5"]);

    status(kafka, &broker, Some("hanging_transaction"));
    let commands = commands_under(RUNBOOK, "## Steps").into_iter();
    let exits = commands.map(|(index, command)| {
        let arguments = command.strip_prefix("krescue ").unwrap().replace("--apply", "--apply --yes-to-all");
        let ran = krescue(kafka, &broker, &arguments);
        check_output(RUNBOOK, index, &ran.out);
        ran.exit
    });
    assert_eq!(exits.collect::<Vec<_>>(), [3, 3, 0]);
    krescue(kafka, &broker, abort).exits(4);
    let step = status(kafka, &broker, Some("hanging_transaction"));
    let words = ["transactions", "--abort", "accounts-0", "--start-offset", "6"];
    assert!(step["next_command"].as_array().unwrap().ends_with(&words.map(Into::into)), "{step}");
    let plan = krescue(kafka, &broker, "transactions --abort accounts-0 --start-offset 6 --json").exits(3);
    let plan = lines(&plan, "live_plan")[0];
    kafka_tool(kafka, folder, plan["kafka_line"].as_str().unwrap());
    let stale =
        format!("transactions --abort accounts-0 --start-offset 6 --apply --yes {}", plan["plan"].as_str().unwrap());
    krescue(kafka, &broker, &stale).exits(4);

    assert_eq!(client(kafka, &broker, "count"), ["accounts 9", "ledger 9"]);
    assert!(states(&krescue(kafka, &broker, "transactions --json").exits(0)).is_empty());
    status(kafka, &broker, None);
    // The newest snapshot still lists the transactions, and the markers follow it.
    assert!(reported(&krescue(kafka, &broker, "segments --json")).is_empty());
}

/// The commit marker of a transaction is corrupt, so the recovery of the only replica leaves the transaction open.
mod lost_marker {
    use super::*;
    use test_support::real_kafka::batches::batches;

    on_each_release!(marker);

    fn marker(kafka: &Arc<Kafka>, folder: &Path) {
        let settings = ["transaction.state.log.num.partitions=1"];
        let mut broker = start_with_topics(kafka, folder, &settings);
        client(kafka, &broker, "open");
        broker.kill();
        let segment = partition_dir(&broker, "ledger-0").join(format!("{:020}.log", 0));
        let mut log = fs::read(&segment).unwrap();
        // Each record is a batch, and the marker follows the first five.
        let marker = &batches(&log)[5];
        log[marker.position + 61..][..10].fill(0xff);
        fs::write(&segment, log).unwrap();
        empty_transaction_log(&broker);

        let warning = "may hang in ledger-0 (from offset 0)";
        let recover = "recover --like-kafka --apply --yes-to-all";
        for command in ["preflight", recover] {
            let said = krescue(kafka, &broker, command).out;
            let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(said.contains(warning), "{said}");
        }
        broker.start();
        Admin::start(kafka, &broker.bootstrap()).run("produce ledger 0 2 10");
        let transactions = || krescue(kafka, &broker, "transactions ledger --json");
        eventually(transactions, |ran| states(ran) == ["hanging"]);
        assert_eq!(client(kafka, &broker, "count")[1], "ledger 0");

        let abort = "transactions --start-offset 0 --abort ledger-0";
        let mut terminal = dashboard(kafka, &broker);
        plan_on_screen(&mut terminal, "DEGRADED", abort);
        terminal.type_keys("V");
        // The two records after the transaction are in its range, but stay.
        terminal.wait_for("five marked records", |screen| screen.matches("to abort").count() == 5);
        terminal.press_escape();
        terminal.see("w Enable changes");
        apply_on_screen(terminal, "the transaction has ended");
        assert_eq!(client(kafka, &broker, "count")[1], "ledger 2");
    }
}

/// The coordinator has completed a commit whose marker is not in the partition.
mod committed {
    use super::super::diagnoses::quoted;
    use super::*;
    use test_support::real_kafka::batches::batches;

    on_each_release!(without_marker);

    fn without_marker(kafka: &Arc<Kafka>, folder: &Path) {
        let settings = ["transaction.state.log.num.partitions=1"];
        let mut broker = start_with_topics(kafka, folder, &settings);
        client(kafka, &broker, "commit");
        let list = format!("kafka-transactions.sh --bootstrap-server {} list", broker.bootstrap());
        eventually(|| kafka_tool(kafka, folder, &list), |listing| listing.matches("CompleteCommit").count() == 2);
        broker.kill();
        let segment = partition_dir(&broker, "ledger-0").join(format!("{:020}.log", 0));
        let log = fs::read(&segment).unwrap();
        fs::write(&segment, &log[..batches(&log)[5].position]).unwrap();
        broker.start();

        let step = status(kafka, &broker, Some("hanging_transaction"));
        assert!(step["next_command"].is_null(), "{step}");
        assert_eq!(client(kafka, &broker, "count")[1], "ledger 0");
        let (_, export) = quoted(&step).split_once(" export ").unwrap();
        let saved = krescue(kafka, &broker, &format!("export {export}")).out;
        assert_eq!(saved.matches(r#""offset":"#).count(), 5, "{saved}");
        let listed = krescue(kafka, &broker, "transactions").exits(3).out;
        let (first, _) = listed.split_once("--abort").unwrap();
        assert!(first.contains(export), "{listed}");
        let mut terminal = dashboard(kafka, &broker);
        terminal.see("seems committed");
        terminal.type_keys("\x03");
        assert!(terminal.end());

        client(kafka, &broker, "commit");
        eventually(|| client(kafka, &broker, "count"), |counts| counts[1] == "ledger 10");
        status(kafka, &broker, None);
    }
}

const WITH_ACLS: [&str; 3] = [
    "transaction.state.log.num.partitions=1",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
];

fn acl_tool(kafka: &Kafka, broker: &Broker) -> Command {
    let class =
        if kafka.version.starts_with('3') { "kafka.admin.AclCommand" } else { "org.apache.kafka.tools.AclCommand" };
    let mut acls = kafka.java("256m", class);
    acls.args(["--bootstrap-server", &broker.bootstrap()]);
    acls
}

/// Allows only another user to use `resource`.
fn hide(kafka: &Kafka, broker: &Broker, resource: &[&str]) {
    let mut acls = acl_tool(kafka, broker);
    acls.args(["--add", "--allow-principal", "User:app", "--operation", "All"]).args(resource);
    test_support::real_kafka::kafka::run(&mut acls, "adding an ACL");
}

/// An ACL hides one of two topics, so only the other one gets an all-clear.
mod hidden_topic {
    use super::*;

    on_each_release!(one_of_two);

    fn one_of_two(kafka: &Arc<Kafka>, folder: &Path) {
        let broker = start_with_topics(kafka, folder, &WITH_ACLS);
        eventually(|| krescue(kafka, &broker, "transactions"), |ran| ran.out.contains("hangs in 2 partitions"));
        hide(kafka, &broker, &["--topic", "ledger"]);
        let ran = eventually(|| krescue(kafka, &broker, "transactions"), |ran| ran.out.contains("in 1 partition"));
        let out = ran.exits(3).out;
        assert!(out.contains("UNKNOWN") && out.contains("ACLs"), "{out}");
        krescue(kafka, &broker, "transactions accounts").exits(0);

        // A client that may not list the ACLs has no way to learn of the hidden topic.
        let mut rule = acl_tool(kafka, &broker);
        rule.args(["--add", "--allow-principal", "User:ANONYMOUS", "--operation", "ClusterAction", "--cluster"]);
        test_support::real_kafka::kafka::run(
            &mut rule,
            "leaving the client only the broker's own right on the cluster",
        );
        let mut acls = acl_tool(kafka, &broker);
        acls.arg("--list");
        eventually(|| acls.output().unwrap(), |listed| !listed.status.success());
        krescue(kafka, &broker, "transactions").exits(3);
    }
}

/// An ACL hides the id of a transaction that is seconds old, but whose records are dated two hours back.
mod hidden {
    use super::*;

    on_each_release!(hidden_id);

    fn hidden_id(kafka: &Arc<Kafka>, folder: &Path) {
        let broker = start_with_topics(kafka, folder, &WITH_ACLS);
        client(kafka, &broker, "open");
        hide(kafka, &broker, &["--transactional-id", "writer-of-ledger"]);
        eventually(|| krescue(kafka, &broker, "transactions --json"), |ran| states(ran) == ["unknown", "active"]);
        let abort = "transactions --abort ledger-0 --start-offset 6 --apply --yes-to-all";
        krescue(kafka, &broker, abort).exits(4);
    }
}
