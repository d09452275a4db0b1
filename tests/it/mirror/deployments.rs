//! The advice fits the way in which MirrorMaker 2 runs, and the failures in a given status are reported.

use std::fs;

use serde_json::{Value, json};
use test_support::program::{RunOutput, run};

const TRACE: &str = "org.apache.kafka.connect.errors.ConnectException: Unrecoverable exception from producer send callback\n\
    Caused by: org.apache.kafka.common.errors.RecordTooLargeException: The message is 1500088 bytes when serialized which is \
    larger than 1048576, which is the value of the max.request.size configuration.\n";
const OVERRIDE: &str = "producer.override.max.request.size";
const DEDICATED: &str = "clusters = a, b\na.bootstrap.servers = a:1\nb.bootstrap.servers = b:1\na->b.enabled = true\n";

fn status(name: &str, trace: &str) -> Value {
    let tasks = json!([{"id": 0, "state": "RUNNING"}, {"id": 1, "state": "FAILED", "trace": trace}]);
    json!({"name": name, "connector": {"state": "RUNNING"}, "tasks": tasks})
}

fn connector(more: &[(&str, &str)]) -> Value {
    let mut config = json!({
        "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "source.cluster.alias": "a", "source.cluster.bootstrap.servers": "a:1",
        "target.cluster.alias": "b", "target.cluster.bootstrap.servers": "b:1",
    });
    for (key, value) in more {
        config[key] = (*value).into();
    }
    json!({"name": "copy", "config": config})
}

fn strimzi() -> Value {
    json!({"kind": "KafkaMirrorMaker2", "spec": {
        "target": {"alias": "b", "bootstrapServers": "b:1"},
        "mirrors": [{"source": {"alias": "a", "bootstrapServers": "a:1"}, "sourceConnector": {}, "checkpointConnector": {}}],
    }, "status": {"connectors": [status("a->b.MirrorSourceConnector", TRACE)]}})
}

/// Runs `mirror` on a configuration, and on a source whose topic `big` accepts 5 MB.
fn mirror(words: &[&str], configuration: &str) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    krescue::testing::demo::write_mirror(home.path()).unwrap();
    let source = ["mirror", "facts", "--cluster", "a=primary/data1,primary/data2"];
    let mut facts = run(home.path(), &source).lines().remove(0);
    let topics = &mut facts["facts"]["clusters"]["a"]["metadata"]["topics"];
    topics["big"] = topics["payments"].clone();
    topics["big"]["configs"] = json!({"max.message.bytes": "5000000"});
    fs::write(home.path().join("facts"), facts.to_string()).unwrap();
    fs::write(home.path().join("file"), configuration).unwrap();
    let sources = ["--json", "--mm2", "file", "--facts", "facts"];
    run(home.path(), &[&["mirror"], words, &sources].concat())
}

fn next(configuration: &str, code: &str) -> String {
    let finding = mirror(&["lint"], configuration).finding(code);
    finding["next"].as_str().unwrap().to_owned()
}

#[test]
fn only_the_keys_that_reach_the_producer_of_the_copies_end_the_warning() {
    let in_connect = |key: &str| connector(&[(key, "5000000")]).to_string();
    let in_file = |key: &str| format!("{DEDICATED}{key} = 5000000\n");
    for (configuration, warns) in [
        (in_connect(OVERRIDE), false),
        (in_connect("target.producer.max.request.size"), true),
        (in_connect("target.cluster.producer.max.request.size"), true),
        (in_connect("b.producer.max.request.size"), true),
        (in_file("b.producer.max.request.size"), false),
        (in_file(&format!("a->b.{OVERRIDE}")), false),
        (in_file("a->b.target.producer.max.request.size"), true),
    ] {
        let codes = mirror(&["lint"], &configuration).codes();
        assert_eq!(codes.contains(&"W-MAXREQ".to_owned()), warns, "{configuration}");
    }
}

#[test]
fn a_step_names_the_place_of_its_setting() {
    let connect = connector(&[]).to_string();
    let strimzi = strimzi().to_string();
    for (configuration, code, words) in [
        (DEDICATED, "W-MAXREQ", format!("a->b.{OVERRIDE} = 5000000")),
        (&connect, "W-MAXREQ", format!("Set {OVERRIDE} = 5000000 in the config of the MirrorSourceConnector")),
        (&strimzi, "W-MAXREQ", format!("Set {OVERRIDE}: 5000000 in sourceConnector.config")),
        (&connect, "W-LOC", "MirrorSourceConnector and the MirrorCheckpointConnector".to_owned()),
        (&strimzi, "I-NOSYNC", "true in checkpointConnector.config".to_owned()),
    ] {
        let next = next(configuration, code);
        assert!(next.contains(&words), "{next}");
    }
}

#[test]
fn the_checklist_stops_the_flow_in_the_way_that_it_runs() {
    for (configuration, words) in [
        (DEDICATED.to_owned(), "a->b.enabled = false"),
        (connector(&[]).to_string(), "/connectors/NAME/stop"),
        (strimzi().to_string(), "state: stopped"),
    ] {
        let ran = mirror(&["promote", "a->b"], &configuration);
        let first = ran.lines().into_iter().find(|line| line["number"] == 1);
        assert!(first.unwrap()["lines"].to_string().contains(words), "{}", ran.out);
        assert_eq!(ran.out.contains("a->b.enabled"), configuration == DEDICATED);
    }
}

#[test]
fn a_failed_task_in_the_given_status_is_an_error() {
    let listing = json!({"copy": {"info": connector(&[]), "status": status("copy", TRACE)}});
    for (configuration, place) in [
        (listing.to_string(), "copy task 1"),
        (format!("{}\n{}", connector(&[]), status("copy", TRACE)), "copy task 1"),
        (strimzi().to_string(), "a->b.MirrorSourceConnector task 1"),
    ] {
        let finding = mirror(&["lint"], &configuration).exits(3).finding("E-TASK-FAILED");
        assert_eq!(finding["place"], place);
        assert!(finding["text"].as_str().unwrap().contains("RecordTooLargeException"), "{finding}");
        let next = finding["next"].as_str().unwrap();
        assert!(next.contains(OVERRIDE) && next.contains("5000000"), "{next}");
    }
}

#[test]
fn the_failure_of_another_connector_is_not_the_mirrors() {
    let configuration = format!("{}\n{}", connector(&[]), status("sink", "java.io.IOException"));
    let codes = mirror(&["lint"], &configuration).codes();
    assert!(codes.contains(&"W-LOC".to_owned()) && !codes.contains(&"E-TASK-FAILED".to_owned()), "{codes:?}");
}
