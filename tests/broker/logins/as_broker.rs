//! krescue connects as the broker does to its peers. A cluster that works proves which login that is.

use std::fs;

use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::production::{Node, PeerLogin, ProductionCluster, SECRET};
use test_support::security::{MODULES, PASSWORD, leaked};
use test_support::terminal::confirm;

use super::{Site, all_text, kdc};

/// Returns the words after `--broker-login` in the command that `answer` offers.
#[track_caller]
fn offered(answer: &Answer) -> &str {
    let command = answer.text.lines().find_map(|line| line.split_once("krescue ")?.1.split_once("--broker-login"));
    command.unwrap_or_else(|| panic!("no offer in {}", answer.text)).1
}

fn change_retention_in_dashboard(broker: &Node, identity: &str) {
    let mut terminal = broker.dashboard((120, 40));
    let before = terminal.see("Next: press L");
    assert!(before.contains("UNKNOWN") && !before.contains(&format!("as {identity}")), "{before}");
    terminal.type_keys("L");
    let header = terminal.see("HEALTHY").lines().next().unwrap().to_owned();
    assert!(header.contains(&format!("as {identity}")), "{header}");
    terminal.wait_for("four live panes", |screen| {
        let of_panes = ["Kafka would recover", "nothing has expired", "% full", "live, ", "1 partition, all in sync"];
        of_panes.iter().all(|text| screen.contains(text))
    });
    terminal.type_keys("3");
    terminal.type_keys("W");
    terminal.see("Type a limit");
    terminal.type_keys("5h\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("read back");
}

fn use_one_key(login: PeerLogin, identity: &str) {
    // The namespaces have no network, so the jars are resolved first.
    let kafka = Kafka::resolve("4.4.0");
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let home = tempfile::tempdir().unwrap();
    let mut cluster = ProductionCluster::start(&kafka, home.path(), login, 2);
    cluster.tool("TopicCommand", "--create --topic orders --replica-assignment 4:5");
    cluster.tool("ProducerPerformance", "--topic orders --num-records 500 --record-size 100 --throughput -1");

    let broker = cluster.node(4);
    let refused = broker.krescue("replicas --json").lines.pop().unwrap();
    assert_eq!(refused["exit"], 2, "{refused}");
    assert_eq!(offered(&broker.krescue("replicas --all")), " replicas --all");
    let status = broker.krescue("status");
    assert!(status.text.starts_with("UNKNOWN") && offered(&status) == " status", "{status:?}");
    change_retention_in_dashboard(broker, identity);
    let audit = broker.krescue("audit --json").lines;
    assert!(!audit.is_empty() && audit.iter().all(|line| line["broker_login"] == identity), "{audit:?}");
    let settings = cluster.tool("ConfigCommand", "--describe --topic orders");
    assert!(settings.contains("retention.ms=18000000"), "{settings}");

    for id in [1, 4] {
        let backups = home.path().join(format!("backups{id}"));
        let source = |option: &str| {
            let words = format!("{option}metadata backup --to {} --json", backups.display());
            cluster.node(id).krescue(&words).text
        };
        let [without, with] = ["", "--broker-login "].map(source);
        assert!(without.contains("\"running_node\"") && with.contains("\"quorum\""), "{without}\n{with}");
    }

    // A stopped broker has no process that names its JAAS file.
    let broker = cluster.node(5);
    assert_eq!(broker.krescue("--broker-login replicas").exit, 0);
    broker.kill();
    let answer = broker.krescue("--broker-login replicas --json");
    match login {
        PeerLogin::Certificates => assert_eq!(answer.exit, 3, "{answer:?}"),
        PeerLogin::Scram => assert!(answer.exit == 2 && answer.text.contains("KAFKA_OPTS"), "{answer:?}"),
    }
    for id in [1, 4, 5] {
        assert!(!all_text(&cluster.node(id).state_dir()).contains(SECRET), "node {id}");
    }
}

#[test]
fn one_key_opens_a_cluster_with_scram_4_4_0() {
    use_one_key(PeerLogin::Scram, "peer");
}

#[test]
fn one_key_opens_a_cluster_with_client_certificates_4_4_0() {
    use_one_key(PeerLogin::Certificates, "CN=peer");
}

/// The brokers use Kerberos. The broker registers with the first user of its JAAS section, although that is another
/// mechanism's.
fn log_in_where_acls_deny_anonymous(version: &str) {
    let mut site = Site::prepare(version, "acls", &[("login", "SASL_PLAINTEXT")]);
    let kdc = kdc::start(&site.folder);
    let place = site.folder.display().to_string();
    let jaas = format!(
        "KafkaServer {{\n{MODULES}.scram.ScramLoginModule required username=\"first\" password=\"{PASSWORD}\";\n\
         {MODULES}.plain.PlainLoginModule required username=\"second\" password=\"unused\" user_first=\"{PASSWORD}\";\n}};\n"
    );
    fs::write(site.folder.join("jaas.conf"), jaas).unwrap();
    site.options = vec![
        format!("-Djava.security.krb5.conf={place}/krb5.conf"),
        format!("-Djava.security.auth.login.config={place}/jaas.conf"),
    ];
    let site = site.start(&[
        "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,login:SASL_PLAINTEXT",
        "inter.broker.listener.name=login\nsasl.enabled.mechanisms=GSSAPI\nsasl.kerberos.service.name=kafka",
        "listener.name.controller.sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.controller.protocol=PLAIN",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:kafka;User:first",
    ]);
    let change = ["quota", "--producer-rate", "1MiB/s", "--client-id", "shop", "--apply", "--yes-to-all"];
    let denied = site.krescue(&change);
    assert!(denied.exit != 0 && offered(&denied).ends_with(&change.join(" ")), "{denied:?}");
    assert!(offered(&site.krescue(&["elect", "orders-0"])).ends_with("elect orders-0"));
    assert!(offered(&site.krescue(&["groups"])).ends_with("groups"));
    let applied = site.krescue(&[&["--broker-login"], &change[..]].concat());
    assert_eq!(applied.exit, 0, "{applied:?}");
    assert_eq!(site.krescue(&["audit", "--json"]).lines[0]["broker_login"], "kafka/localhost@TEST");
    let backup = site.krescue(&["--broker-login", "metadata", "backup", "--to", "backups", "--json"]);
    assert!(backup.text.contains("\"quorum\""), "{backup:?}");
    for name in ["state", "state.log"] {
        assert_eq!(leaked(&all_text(&site.folder.join(name))), None, "{name}");
    }
    drop(kdc);
    site.remove();
}

#[test]
fn the_login_is_offered_where_acls_deny_the_anonymous_user_3_9_1() {
    log_in_where_acls_deny_anonymous("3.9.1");
}

#[test]
fn the_login_is_offered_where_acls_deny_the_anonymous_user_4_4_0() {
    log_in_where_acls_deny_anonymous("4.4.0");
}
