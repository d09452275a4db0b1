//! `--mm2` with Connect's connector JSON and Strimzi's resources.

use std::collections::BTreeMap;
use std::fs;

use krescue::testing::mirror::ConnectFile;
use proptest::prelude::*;
use serde_json::{Value, json};
use test_support::program::{RunOutput, run};
use test_support::sweep;

use super::layouts::with_encoding;
use crate::mirror::recorded_clusters::Mirror;

const PROPERTIES: &str = "\
clusters = primary, secondary
primary.bootstrap.servers = p:9092
secondary.bootstrap.servers = s:9092
emit.heartbeats.enabled = false
primary->secondary.enabled = true
primary->secondary.topics = plain|compacted
primary->secondary.groups = g.*
primary->secondary.sync.group.offsets.enabled = true
";

const V1BETA2: &str = "\
apiVersion: v1
kind: Secret
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata:
  name: mm2
spec:
  connectCluster: secondary
  clusters:
  - alias: primary # the source
    bootstrapServers: p:9092
  - {alias: \"secondary\", bootstrapServers: \"s:9092\"}
  mirrors:
  - sourceCluster: primary
    targetCluster: secondary
    sourceConnector:
      config: &common
        replication.policy.separator: .
    checkpointConnector:
      config:
        <<: *common
        sync.group.offsets.enabled: true
    topicsPattern: plain|compacted
    groupsPattern: \"g.*\"
";

fn v1() -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": [{"kind": "KafkaMirrorMaker2", "spec": {
        "target": {"alias": "secondary", "bootstrapServers": "s:9092"},
        "mirrors": [{
            "source": {"alias": "primary", "bootstrapServers": "p:9092"},
            "sourceConnector": {},
            "checkpointConnector": {"config": {"sync.group.offsets.enabled": "true"}},
            "topicsPattern": "plain|compacted",
            "groupsPattern": "g.*",
        }],
    }}]})
}

fn connector(class: &str, settings: &[(&str, &str)]) -> Value {
    let mut config = json!({
        "connector.class": format!("org.apache.kafka.connect.mirror.Mirror{class}Connector"),
        "source.cluster.alias": "primary",
        "target.cluster.alias": "secondary",
        "source.cluster.bootstrap.servers": "p:9092",
        "target.cluster.bootstrap.servers": "s:9092",
    });
    for (key, value) in settings {
        config[key] = (*value).into();
    }
    json!({"name": class, "config": config})
}

fn lint(text: &str) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("file"), text).unwrap();
    run(home.path(), &["mirror", "lint", "--json", "--mm2", "file"])
}

#[test]
fn every_form_gives_the_flows_of_the_same_properties() {
    let mirror = Mirror::unpack("4.3.1");
    let flows = |bytes: &[u8]| {
        fs::write(mirror.path("file"), bytes).unwrap();
        let ran = mirror.run(&["flows", "--json", "--mm2", "file", "--now", "1796079275020"]);
        let mut lines = ran.lines();
        lines.retain(|line| line["kind"] != "summary");
        lines
    };
    let expected = flows(PROPERTIES.as_bytes());
    assert!(expected.iter().any(|line| line["state"] == "active"), "{expected:?}");
    let source = connector("Source", &[("topics", "plain|compacted")]);
    let checkpoint = connector("Checkpoint", &[("groups", "g.*"), ("sync.group.offsets.enabled", "true")]);
    let listing = json!({"a": {"info": source}, "b": {"info": checkpoint}, "c": {"info": {"config": {"connector.class": "a.Sink"}}}});
    for bytes in [
        V1BETA2.as_bytes().to_vec(),
        with_encoding(V1BETA2, "utf-16le"),
        with_encoding(&format!("```yaml\n{V1BETA2}```\n"), "crlf"),
        format!("{:#}", v1()).into_bytes(),
        format!("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n{listing}").into_bytes(),
    ] {
        assert_eq!(flows(&bytes), expected, "{}", String::from_utf8_lossy(&bytes));
    }
}

#[test]
fn a_correct_file_has_the_findings_of_the_same_properties() {
    let expected = lint(PROPERTIES).codes();
    assert_eq!(lint(V1BETA2).codes(), expected);
    assert_eq!(lint(&format!("{:#}", v1())).codes(), expected);
}

#[test]
fn one_connector_does_not_show_that_the_others_are_off() {
    let source = connector("Source", &[("producer.override.acks", "all")]);
    let expected = lint(
        "clusters=primary,secondary\nprimary.bootstrap.servers=p:1\nsecondary.bootstrap.servers=s:1\nprimary->secondary.enabled=true\n\
                         secondary->primary.emit.heartbeats.enabled=false\n",
    );
    let properties: String = source["config"]
        .as_object()
        .unwrap()
        .iter()
        .flat_map(|(key, value)| [key, "=", value.as_str().unwrap(), "\n"])
        .collect();
    for text in [source.to_string(), format!("{:#}", source["config"]), properties] {
        assert_eq!(lint(&text).codes(), expected.codes(), "{text}");
    }
}

#[test]
fn connectors_that_disagree_are_found_in_the_file_alone() {
    let ran = lint(&V1BETA2.replace("<<: *common", "replication.policy.separator: _")).exits(3);
    assert_eq!(ran.finding("E-POLICY-SPLIT")["flow"], "primary->secondary");
}

#[test]
fn a_finding_has_the_line_of_its_value() {
    let ran = lint(&V1BETA2.replace("plain|compacted", "plain(")).exits(3);
    assert_eq!(ran.finding("E-RE-SYNTAX")["place"], "file:24");
}

#[test]
fn a_file_that_describes_no_mirror_is_refused_with_its_line() {
    let source = connector("Source", &[]);
    let bomb = (0..12).map(|n| format!("a{}: &a{} [{}]\n", n + 1, n + 1, vec![format!("*a{n}"); 9].join(",")));
    for (text, message) in [
        (V1BETA2.replace("sourceCluster: primary", "sourceCluster: prim"), "line 15: spec.clusters has no cluster"),
        (V1BETA2.replace("name: mm2", "name: [mm2"), "not valid YAML"),
        ("apiVersion: v1\nkind: Pod\n".to_owned(), "no MirrorSourceConnector"),
        ("{\"error_code\":404}".to_owned(), "no MirrorSourceConnector"),
        (format!("{source}\n{source}"), "line 2: primary->secondary has a second"),
        (source.to_string()[..60].to_owned(), "line 1: the JSON object"),
        (format!("kind: &a0 x\n{}", bomb.collect::<Vec<_>>().concat()), "limit of 32 MiB"),
    ] {
        let ran = lint(&text).exits(2);
        assert!(ran.err.contains(message), "{message}: {}", ran.err);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(sweep::cases(64)))]

    #[test]
    fn every_setting_of_a_connector_arrives_unchanged(settings in prop::collection::btree_map("x[a-z.]{0,9}", "\\PC{0,20}", 0..5), is_pretty: bool) {
        let pairs: Vec<(&str, &str)> = settings.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        let source = connector("Source", &pairs);
        let text = if is_pretty { format!("{source:#}") } else { source.to_string() };
        let entries = ConnectFile::parse(&text).unwrap().unwrap().properties.entries.into_iter();
        let own = entries.filter_map(|entry| Some((format!("x{}", entry.key.strip_prefix("primary->secondary.x")?), entry.value)));
        prop_assert_eq!(own.collect::<BTreeMap<_, _>>(), settings);
    }
}

#[test]
fn a_connector_that_does_not_run_is_reported_with_its_line() {
    let halted = |text: &str| ConnectFile::parse(text).unwrap().unwrap().halted_connectors;
    assert_eq!(halted(V1BETA2), []);
    let stopped = V1BETA2.replace("sourceConnector:", "sourceConnector:\n      state: stopped");
    assert_eq!(halted(&stopped), [(18, "stopped".to_owned())]);
    let paused = V1BETA2.replace("checkpointConnector:", "checkpointConnector:\n      pause: true");
    assert_eq!(halted(&paused), [(21, "paused".to_owned())]);
    let listing = json!({"mm2": {"info": connector("Source", &[]), "status": {"connector": {"state": "FAILED"}}}});
    assert_eq!(halted(&listing.to_string()), [(1, "failed".to_owned())]);
}
