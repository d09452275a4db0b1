//! No secret of Kafka's log or of its metadata log is printed.

use std::fs;

use krescue::testing::observe::server_log::{ServerLogReader, StartupEvent};
use serde_json::json;
use test_support::host::Host;
use test_support::metadata_log::{batch, compact, feature, segment};

use crate::cli::last_stop::StoppedBroker;

const SECRET: &str = "XYZZY";
const FATAL: &str = "[2026-11-30 07:51:11,146] ERROR Exiting Kafka due to fatal exception (kafka.Kafka$)";
const JAAS_ERROR: &str = "java.lang.IllegalArgumentException: Value not specified for key 'XYZZY' in JAAS config";

/// Returns the exception that a reader finds in `log`.
fn exception_in(log: &str) -> String {
    let mut reader = ServerLogReader::new();
    let mut events = Vec::new();
    reader.feed(log.as_bytes(), |logged| events.push(logged.event));
    reader.finish(|logged| events.push(logged.event));
    match events.pop() {
        Some(StartupEvent::Cause(text)) => text,
        other => panic!("{other:?}"),
    }
}

fn shown(message: &str) -> String {
    exception_in(&format!("{FATAL}\na.BException: {message}")).replace("a.BException: ", "")
}

#[test]
fn only_the_secret_of_a_message_is_hidden() {
    for (before, secret, after) in [
        ("Value not specified for key '", "X' in JAAS config Y", "' in JAAS config"),
        ("Invalid login module control flag '", SECRET, "' in JAAS config"),
        ("Line 3: expected [option value], found [", "X]Y", "]"),
        ("Invalid control flag, ", SECRET, ""),
        ("Invalid value 8ssl.key.password=", "X Y", " for configuration num.io.threads: Not a number of type INT"),
        ("log.dirs = /data/a.sasl.jaas.config=", "M required user_a=X;", ""),
        ("M required user_admin=", "\"X\" user_b=\"Y\";", ""),
        ("Picked up JAVA_TOOL_OPTIONS: -Djavax.net.ssl.keyStorePassword=", SECRET, ""),
        ("KAFKA_SSL_KEYSTORE_KEY=", SECRET, ""),
        ("Response: {\"id_token\": ", "\"X\"}", ""),
        ("Cannot reach https://", "me:X@Y", "@idp.example/keys"),
        ("-----BEGIN PRIVATE KEY-----", " MIIE", ""),
        ("", "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8cKj", " \\"),
    ] {
        assert_eq!(shown(&format!("{before}{secret}{after}")), format!("{before}[hidden]{after}"));
    }
}

#[test]
fn a_message_without_a_secret_is_kept() {
    for message in [
        "keystore password was incorrect",
        "ssl.key.password = null",
        "password.encoder.iterations = 4096",
        "Error in topic user-token: fetch of {user_events-0=PartitionData(offset=3), user_b-1=PartitionData()}",
        "Invalid value 1@a:9093 for configuration listeners, such as SSL://a:9092",
        "Cannot open /var/lib/docker/0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef.log",
    ] {
        assert_eq!(shown(message), message);
    }
}

#[test]
fn a_secret_is_hidden_in_a_line_that_docker_has_split() {
    let (start, end) = JAAS_ERROR.split_once(SECRET).unwrap();
    let pieces = [format!("{FATAL}\n"), start.to_owned(), format!("{SECRET}{end}\n")];
    let log = pieces.map(|text| format!("{}\n", json!({"log": text, "stream": "stdout"}))).concat();
    assert_eq!(exception_in(&log), JAAS_ERROR.replace(SECRET, "[hidden]"));
}

#[test]
fn no_command_prints_the_secret_that_kafka_has_quoted() {
    let host = StoppedBroker::new();
    host.fail(JAAS_ERROR);
    for command in ["status", "preflight --verbose", "watch --log logs/server.log"] {
        for format in ["", "--json"] {
            let ran = host.run(&format!("{command} {format} -vv"));
            assert!(ran.out.contains("[hidden]"), "{command}: {ran:?}");
            assert!(!ran.out.contains(SECRET) && !ran.err.contains(SECRET), "{command}: {ran:?}");
        }
    }
    host.run("watch --log logs/server.log --record startup.jsonl");
    let recording = fs::read_to_string(host.path("startup.jsonl")).unwrap();
    assert!(recording.contains("[hidden]") && !recording.contains(SECRET), "{recording}");

    let mut terminal = host.open_terminal("", (200, 40));
    terminal.see("8 Kafka");
    terminal.type_keys("8");
    terminal.see("the cause of the last failure");
    assert!(!terminal.see("key '[hidden]'").contains(SECRET));
}

/// Returns a segment of a metadata log. Only the first two records have no secret.
fn metadata_segment() -> Vec<u8> {
    let config = |kind: u8, key: &str, value: &str| {
        [vec![1, 4, 0, kind], compact("1"), compact(key), compact(value), vec![0]].concat()
    };
    let keys = compact(SECRET).repeat(3);
    let records = [
        feature("metadata.version", 21),
        config(2, "retention.ms", "1000"),
        config(4, "listener.name.a.ssl.key.password", SECRET),
        config(4, "plugin.pin", SECRET),
        [vec![1, 11, 0], compact("alice"), vec![1], keys, vec![0, 0, 16, 0, 0]].concat(),
    ];
    (0..).zip(&records).flat_map(|(offset, record)| batch(offset, 1, record)).collect()
}

#[test]
fn an_export_of_the_metadata_log_has_no_secret() {
    let host = Host::empty();
    fs::create_dir(host.path("__cluster_metadata-0")).unwrap();
    host.write(&format!("__cluster_metadata-0/{}", segment(0)), metadata_segment());
    for options in ["", "--base64"] {
        let lines = host.run(&format!("export ./__cluster_metadata-0 {options}")).exits(0).lines();
        let is_hidden: Vec<bool> = lines.iter().map(|line| line["payload"] == "[hidden]").collect();
        assert_eq!(is_hidden, [false, false, true, true, true]);
    }
}

#[test]
fn a_dump_of_a_copied_metadata_segment_has_no_secret() {
    let host = Host::empty();
    host.write("00000000000000000000.log", metadata_segment());
    let ran = host.run("dump 00000000000000000000.log --records --json").exits(0);
    let values: Vec<_> = ran.kind("metadata_record").iter().map(|row| row["value"].clone()).collect();
    assert_eq!(values, [json!("1000"), json!("[hidden]"), json!("[hidden]"), json!(null)]);
    assert!(!ran.out.contains(SECRET), "{}", ran.out);
}
