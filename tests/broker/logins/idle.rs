//! A broker that closes idle connections and limits SASL sessions.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use krescue::terms::TopicPartition;
use krescue::testing::client::{Address, Client, ClientError};
use krescue::testing::format::properties::Properties;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::security::{PASSWORD, login};
use test_support::terminal::Terminal;

use super::Site;

const SESSION: Duration = Duration::from_secs(15);

fn start(version: &str, name: &str, setting: &str) -> Site {
    let site = Site::prepare(version, name, &[("login", "SASL_PLAINTEXT")]);
    site.start(&[setting, "sasl.enabled.mechanisms=PLAIN"])
}

/// Returns whether this host has a connection to `port` that the broker has closed and the client has not.
fn has_half_closed(port: u16) -> bool {
    let table = fs::read_to_string("/proc/net/tcp").unwrap();
    table.contains(&format!(":{port:04X} 08 "))
}

fn confirm_after_a_pause(version: &str) {
    let site = start(version, "idle", "connections.max.idle.ms=10000");
    Admin::start(&site.kafka, &site.broker.bootstrap()).run("create orders 1");
    let file = site.folder.join(site.write_properties("client", "login", &login("PLAIN", PASSWORD)));
    let dir = |name: &str| site.folder.join(name).join("orders-0");
    let begin = Instant::now();
    let wait_until = |what: &str, holds: &dyn Fn() -> bool| {
        while !holds() {
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{what}");
            std::thread::sleep(Duration::from_millis(100));
        }
    };
    let is_led = || {
        let line = ["--command-config", "client.properties", "replicas", "orders", "--wait-in-sync", "1m"];
        site.krescue(&line).exit == 0 && ["data1", "data2"].iter().any(|name| dir(name).exists())
    };
    wait_until("the partition has no leader", &is_led);
    let target = dir(if dir("data1").exists() { "data2" } else { "data1" });
    let config = site.broker.properties();
    let [config, file, to] = [&*config, &*file, target.parent().unwrap()].map(|path| path.to_str().unwrap());
    let words = ["--config", config, "--command-config", file, "move", "orders-0", "--to", to, "--apply"];
    let mut terminal = Terminal::krescue(&words, &site.folder, (200, 50));
    terminal.see("Apply this plan?");
    wait_until("the broker keeps the connection", &|| has_half_closed(site.ports["login"]));
    terminal.type_keys("y\r");
    assert!(terminal.end());
    assert!(target.exists());
    site.remove();
}

/// Sends a request that is never repeated, for longer than one session. The broker must answer each.
fn outlast_a_session(version: &str) {
    let site = start(version, "session", &format!("connections.max.reauth.ms={}", SESSION.as_millis()));
    let address = Address::parse(&format!("localhost:{}", site.ports["login"])).unwrap();
    let properties = Properties::parse(login("PLAIN", PASSWORD).as_bytes()).unwrap();
    let client = Client::from_properties(vec![address], &properties, STARTUP_TIMEOUT).unwrap();
    let partition = TopicPartition { topic: "none".to_owned(), partition: 0 };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.unwrap().block_on(async {
        while client.broker_ids().is_empty() {
            client.metadata(None).await.unwrap();
        }
        client.api_versions(1).await.unwrap();
        let begin = Instant::now();
        while begin.elapsed() < SESSION + Duration::from_secs(1) {
            let answer = client.move_replica(1, &partition, Path::new("/none")).await;
            assert!(matches!(answer, Err(ClientError::Refused { .. })), "{answer:?}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    });
    site.remove();
}

#[test]
fn a_change_is_applied_after_the_broker_closed_the_idle_connection() {
    confirm_after_a_pause("4.4.0");
}

#[test]
fn requests_go_on_past_the_end_of_a_session() {
    outlast_a_session("4.4.0");
}
