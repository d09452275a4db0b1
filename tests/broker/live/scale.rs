//! Measures the cost of one sample of a large cluster.

use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::trio::{RunOutput, Trio};

const TOPICS: u64 = 40;
const PARTITIONS: u64 = 50;
/// The limit on requests for one sample.
const MAX_REQUESTS: u64 = 60;

#[test]
fn a_sample_of_2000_partitions_takes_few_requests_4_4_0() {
    super::with_cluster("4.4.0", "scale", inspect_2000_partitions);
}

/// Samples 2,000 partitions with three replicas each. The duration depends on the machine, so it is only printed.
fn inspect_2000_partitions(trio: &mut Trio) {
    let begin = Instant::now();
    let before: Vec<u64> = (1..=3).map(|broker| held(trio, broker)).collect();
    trio.admin.run(&format!("create-many many {TOPICS} {PARTITIONS} 3"));
    for (broker, before) in (1..).zip(before) {
        while held(trio, broker) < before + TOPICS * PARTITIONS {
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "broker {broker} has not made all");
            std::thread::sleep(Duration::from_millis(200));
        }
    }
    let made = begin.elapsed();
    // A busy broker may not answer in time, so the sample is repeated.
    let sample = loop {
        let ran = trio.krescue(&["replicas", "--json", "--all"]);
        let unknown = many(&ran).filter(|line| line["log_end_offset"].is_null());
        if unknown.count() == 0 {
            break ran;
        }
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "not all replicas answer");
    };
    let run = &sample.lines[0];
    let requests = run["requests"].as_u64().unwrap();
    assert!(requests < MAX_REQUESTS, "{run}");
    let mut replicas = 0;
    for line in many(&sample) {
        assert_eq!(line["log_end_offset"], 0, "{line}");
        assert_eq!(line["lag_records"], 0, "{line}");
        assert!(!line["dir"].is_null() && !line["min_isr"].is_null(), "{line}");
        replicas += 1;
    }
    assert_eq!(replicas, TOPICS * PARTITIONS * 3);
    eprintln!(
        "{}: a sample of {replicas} replicas took {requests} requests and {} ms; making them took {:.0} s",
        trio.kafka.version,
        run["took_ms"],
        made.as_secs_f64()
    );
}

/// Returns how many replicas a broker has, by Kafka's own client.
fn held(trio: &mut Trio, broker: u64) -> u64 {
    trio.admin.run(&format!("held {broker}")).parse().unwrap()
}

/// Returns the lines of the replicas that this test created.
fn many(ran: &RunOutput) -> impl Iterator<Item = &Value> {
    ran.lines.iter().filter(|line| {
        let topic = line["topic"].as_str().unwrap_or_default();
        line["kind"] == "replica" && topic.starts_with("many")
    })
}
