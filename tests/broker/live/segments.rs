//! Compares the verdicts of `segments --bootstrap` with Kafka's own clients and with the next retention check.

use std::time::Instant;

use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::trio::{RunOutput, Trio};

use super::cluster_changes::becomes;

on_each_release!(segments_are_judged_by_the_brokers);

/// High watermark, log start and settings are the brokers' own, and the verdicts are what the next pass does.
fn segments_are_judged_by_the_brokers(trio: &mut Trio) {
    trio.admin.run("create told 1,2,3 retention.ms=86400000");
    trio.admin.run("produce told 0 5000 1000");
    becomes(trio, "offset told 0 latest", "5000");
    let line = log(&segments(trio, &["--what-if", "retention.bytes=2MiB"]));
    // The checkpoint of a high watermark is written every 5 s, that of a log start every 60 s.
    assert_eq!(line["high_watermark"], 5000, "{line}");
    assert_eq!(line["high_watermark_source"], "broker", "{line}");
    assert_eq!(line["log_start_offset_source"], "broker", "{line}");
    assert_eq!(line["settings_source"], "broker", "{line}");
    assert!(line["asked_at"].is_string(), "{line}");
    let predicted = line["log_start_offset_after"].as_i64().unwrap();
    assert!((1000..5000).contains(&predicted), "{line}");
    trio.admin.run("set topic told retention.bytes 2097152");
    becomes(trio, "offset told 0 earliest", &predicted.to_string());

    let line = log(&segments(trio, &[]));
    assert_eq!(line["log_start_offset"], predicted, "{line}");
    for key in ["retention.ms", "retention.bytes"] {
        let kafka = trio.admin.run(&format!("config topic told {key}"));
        let (source, value) = kafka.split_once(' ').unwrap();
        let source = match source {
            "DYNAMIC_TOPIC_CONFIG" => "topic",
            "STATIC_BROKER_CONFIG" => "server.properties",
            "DEFAULT_CONFIG" => "default",
            other => panic!("{other}"),
        };
        let name = key.replace('.', "_");
        assert_eq!(line[&name].to_string(), value, "{line}");
        assert_eq!(line[format!("{name}_source")], source, "{line}");
    }

    let words = ["delete-records", "told-0", "--to-offset", "4500"];
    let apply = [&words[..], &["--apply", "--yes-to-all"]].concat();
    trio.krescue(&apply).exits(0);
    super::cluster_changes::assert_audited(trio, 1);
    let line = log(&segments(trio, &[]));
    assert_eq!(line["log_start_offset"], 4500, "{line}");

    // No broker listens on that port, so krescue uses the files and warns.
    let config = trio.broker(1).properties();
    let config = config.to_str().unwrap();
    let words = ["--config", config, "--bootstrap", "127.0.0.1:1"];
    let words = [&words[..], &["segments", "told-0", "--json"]].concat();
    // The topic may be younger than the broker's last checkpoint.
    let begin = Instant::now();
    let unreachable = loop {
        let unreachable = RunOutput::of(trio.command(&words).output().unwrap()).exits(3);
        if !log(&unreachable)["high_watermark"].is_null() {
            break unreachable;
        }
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "{}", unreachable.out);
    };
    assert!(unreachable.out.contains("cluster_not_asked"), "{}", unreachable.out);
    let line = log(&unreachable);
    assert_eq!(line["high_watermark_source"], "checkpoint", "{line}");
    assert!(line["asked_at"].is_null(), "{line}");
}

/// Runs `segments` on broker 1's host, with the cluster named.
fn segments(trio: &mut Trio, more: &[&str]) -> RunOutput {
    let config = trio.broker(1).properties();
    let bootstrap = trio.bootstrap();
    let config = config.to_str().unwrap();
    let words = ["--config", config, "--bootstrap", &bootstrap];
    let words = [&words[..], &["segments", "told-0", "--json"], more].concat();
    RunOutput::of(trio.command(&words).output().unwrap())
}

fn log(ran: &RunOutput) -> Value {
    let is_log = |line: &&Value| line["kind"] == "retention" && line["topic"] == "told";
    let found = ran.lines.iter().find(is_log);
    found.unwrap_or_else(|| panic!("{}{}", ran.out, ran.err)).clone()
}
