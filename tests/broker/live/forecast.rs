//! Compares the predicted truncation of a stopped follower with what its server.log reports after startup.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::trio::{RunOutput, SECURITY_MODES, Trio};

use super::replicas::end_on_disk;
use super::security::all_let_in;

const TOPIC: &str = "forked";

on_each_release!(truncations_are_predicted, preflight_accounts_for_a_truncation);

/// Broker 3 dies as the leader with unreplicated records: once in an epoch that the next leader knows, and once in an
/// epoch that it does not.
fn truncations_are_predicted(trio: &mut Trio) {
    create_topics(trio);
    all_let_in(trio);
    let first = fork(trio, 500);
    // Broker 3 is the preferred leader, so it leads again in a new epoch.
    let begin = Instant::now();
    while trio.admin.try_run(&format!("state {TOPIC} 0")).as_deref() != Ok("3 1,2,3") {
        // The controller may already have elected it.
        let _ = trio.admin.try_run(&format!("elect {TOPIC} 0"));
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "broker 3 never leads again");
        std::thread::sleep(Duration::from_millis(100));
    }
    let second = fork(trio, 200);
    eprintln!(
        "{}: truncations of {first} and {second} records were predicted, and server.log agrees",
        trio.kafka.version
    );
}

/// Makes broker 3 diverge, checks the prediction, and returns the number of truncated records.
fn fork(trio: &mut Trio, records: u32) -> i64 {
    diverge(trio, records);
    let end = end_on_disk(trio, &format!("{TOPIC}-0"));
    let config = trio.broker(3).properties();
    let words = ["--config", config.to_str().unwrap(), "replicas", "--json"];
    // There is no `--bootstrap`, and this host's own listener is closed.
    let [ran, secured @ ..] =
        SECURITY_MODES.map(|way| RunOutput::of(trio.secured_command(way, &words).output().unwrap()).exits(3));
    let line = ran.of_topic(TOPIC, 0, 3);
    let to = line["will_cut_to_offset"].as_i64().unwrap();
    let cut = line["will_cut_records"].as_i64().unwrap();
    for ran in secured {
        let line = ran.of_topic(TOPIC, 0, 3);
        assert_eq!(line["will_cut_to_offset"], to, "{line}");
    }
    assert_eq!(cut, end - to, "{line}");
    assert!(cut >= i64::from(records), "{line}");
    assert_eq!(line["will_cut_cause"], "diverged", "{line}");
    assert_eq!(ran.of_topic("orders", 0, 3)["will_cut_records"], 0, "{ran:?}");
    let others = ran.of_topic(TOPIC, 0, 2);
    assert!(others["will_cut_records"].is_null(), "{others}");

    assert_eq!(truncated_to(trio), Some(to));
    let ran = trio.krescue(&words);
    assert!(ran.of_topic(TOPIC, 0, 3)["will_cut_records"].is_null());
    cut
}

/// The loss account of `preflight` names the offsets that Kafka then truncates, and the groups of the whole cluster.
fn preflight_accounts_for_a_truncation(trio: &mut Trio) {
    // With its default of one replica, the commits could be on the broker that stops.
    trio.admin.run("create __consumer_offsets 1,2,3 cleanup.policy=compact");
    create_topics(trio);
    trio.admin.run(&format!("commit readers {TOPIC} 0 400"));
    diverge(trio, 37);
    let end = end_on_disk(trio, &format!("{TOPIC}-0"));
    let config = trio.broker(3).properties();
    let words = ["--config", config.to_str().unwrap(), "preflight", "--json"];
    let ran = RunOutput::of(trio.command(&words).output().unwrap());
    let account = &ran.lines.last().unwrap()["loss_account"];
    let entries = account["entries"].as_array().unwrap().iter();
    let entries: Vec<_> = entries.filter(|entry| entry["cause"] == "startup_truncation").collect();
    let [entry] = entries[..] else { panic!("{}{}", ran.out, ran.err) };
    let unchecked = account["unchecked"].as_array().unwrap();
    assert!(!unchecked.contains(&"leader".into()), "{account}");

    let to = truncated_to(trio).unwrap();
    assert!(end - to >= 37, "{entry}");
    assert_eq!(entry["partition"], format!("{TOPIC}-0"));
    assert_eq!(entry["first_offset"], to, "{entry}");
    assert_eq!(entry["last_offset"], end - 1, "{entry}");
    assert_eq!(entry["records"], end - to, "{entry}");
    assert_eq!(entry["count"], "exact", "{entry}");
    assert_eq!(entry["groups"][0]["group"], "readers", "{entry}");
    assert_eq!(entry["groups_complete"], true, "{entry}");
}

fn create_topics(trio: &mut Trio) {
    super::create_orders(trio);
    trio.admin.run(&format!("create {TOPIC} 3,1,2 min.insync.replicas=1"));
    trio.admin.run(&format!("produce {TOPIC} 0 1000 1000"));
}

/// Kills broker 3 while it leads with at least `records` that no follower has, and lets the next leader append.
fn diverge(trio: &mut Trio, records: u32) {
    let alone = format!("produce-one {TOPIC} 0");
    all_follow_broker_3(trio);
    trio.admin.run(&format!("{alone} 1 10"));
    trio.signal(1, Signal::SIGSTOP);
    trio.signal(2, Signal::SIGSTOP);
    trio.admin.run(&format!("{alone} {records} 1000"));
    trio.admin.run(&format!("{alone} {records} 1000"));
    trio.broker(3).kill();
    trio.signal(1, Signal::SIGCONT);
    trio.signal(2, Signal::SIGCONT);
    becomes_state(trio, "1 1,2");
    trio.admin.run(&format!("produce {TOPIC} 0 300 1000"));
}

/// Starts broker 3, and returns the offset to which its server.log says that it truncated.
fn truncated_to(trio: &mut Trio) -> Option<i64> {
    trio.broker(3).start();
    trio.krescue(&["replicas", "--wait-in-sync", "2m", "--broker", "3", "--json"]).exits(0);
    let log = trio.broker(3).output();
    let cuts: Vec<i64> = log
        .lines()
        .filter(|line| line.contains(&format!("partition={TOPIC}-0")))
        .filter_map(|line| line.split("Truncating to offset ").nth(1))
        .map(|rest| rest.split(' ').next().unwrap().parse().unwrap())
        .collect();
    // The metadata log may be truncated independently.
    let others =
        log.lines().filter(|line| line.contains("Truncating to offset ") && !line.contains("__cluster_metadata"));
    assert_eq!(others.count(), cuts.len(), "no other log was truncated");
    cuts.last().copied()
}

fn becomes_state(trio: &mut Trio, state: &str) {
    trio.admin.wait_for(&format!("state {TOPIC} 0"), state);
}

/// Waits until each broker knows that broker 3 leads. A broker that is frozen earlier would not learn it.
fn all_follow_broker_3(trio: &mut Trio) {
    let begin = Instant::now();
    let parts = ["Leader", "Follower"].map(|part| format!("] {part} {TOPIC}-0 "));
    let follows = |trio: &mut Trio, id: usize| {
        let log = trio.broker(id).output();
        let mut lines = log.lines().rev();
        let last = lines.find(|line| parts.iter().any(|part| line.contains(part)));
        let wanted = if id == 3 { &parts[0] } else { &parts[1] };
        last.is_some_and(|line| line.contains(wanted) && (id == 3 || line.contains("Current leader is 3.")))
    };
    while !(1..=3).all(|id| follows(trio, id)) {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "not all follow broker 3");
        std::thread::sleep(Duration::from_millis(100));
    }
}
