//! The specific cause of a failure wins over Kafka's general phrase. Each input is the output of a real broker.

use std::fs;

use test_support::golden_archive::unpack;
use test_support::sweep;

use super::watch::{outcome, watch_with};
use crate::cli::last_stop::StoppedBroker;

const VERSIONS: [&str; 2] = ["3.9.1", "4.4.0"];
/// Each fault, a part of Kafka's output that must be quoted, and a part of the step.
const FAULTS: [(&str, &str, &str); 17] = [
    ("node-id", "DUPLICATE_BROKER", "node.id"),
    ("cluster-id", "INCONSISTENT_CLUSTER", "another cluster id"),
    ("controller-name", "controller.invalid", "not resolve"),
    ("controller-tls", "during authentication", "plaintext"),
    ("controller-login", "failed authentication", "SASL"),
    ("formatter", "read MkU3OEVBNTcwNTJENDM2Qg", "CLUSTER_ID"),
    ("authorizer", "AclAuthorizer", "StandardAuthorizer"),
    ("host-name", "kafka-7", "own name"),
    ("host-name-jmx", "resolve hostname", "own name"),
    ("host-name-listener", "kafka-7:9092", "/etc/hosts"),
    ("agent-jar", "missing.jar", "-javaagent"),
    ("agent-class", "com.example.Agent", "-javaagent"),
    ("agent-config", "missing.yml", "-javaagent"),
    ("agent-port", "already in use", "port of a -javaagent"),
    ("tls-self-test", "PKIX path", "ssl.truststore.location"),
    ("quota", "Disk quota exceeded", "disk quota"),
    ("no-quorum", "controller quorum", "majority"),
];
/// `preflight` compares the ids in the files itself, and a JVM without memory writes no `server.log`.
const WATCHED_FAULTS: [(&str, &str, &str); 4] = [
    ("stored-id", "Stored node id 1", "another broker"),
    ("memory-reserve", "object heap", "could not get its heap"),
    ("memory-classes", "class space", "could not get memory"),
    ("memory-commit", "insufficient memory", "could not get memory"),
];

fn real(version: &str, fault: &str) -> String {
    let mut logs = unpack(include_bytes!("../../golden/server-logs/causes.tar.zst"));
    String::from_utf8(logs.remove(&format!("{version}-{fault}.log")).unwrap()).unwrap()
}

fn only_lines(log: &str, mut keep: impl FnMut(&str) -> bool) -> String {
    log.split_inclusive('\n').filter(|line| keep(line)).collect()
}

#[test]
fn watch_quotes_each_cause_and_gives_its_step() {
    for (fault, cause, step) in sweep::slice(FAULTS.into_iter().chain(WATCHED_FAULTS), 5) {
        for version in VERSIONS {
            let plain = real(version, fault);
            let composed = format!("kafka-1  | {}\n", plain.trim_end().replace('\n', "\nkafka-1  | "));
            for log in [plain, composed] {
                let (text, next) = outcome(log, 1);
                assert!(text.contains(cause), "{version} {fault}: {text}");
                assert!(next.contains(step), "{version} {fault}: {next}");
            }
        }
    }
}

#[test]
fn preflight_gives_the_same_step() {
    let host = StoppedBroker::new();
    for (fault, _, step) in sweep::slice(FAULTS, 5) {
        // A log that names other log dirs is another broker's.
        let log = real("4.4.0", fault).replace(&format!("/srv/{fault}"), host.path("data1").to_str().unwrap());
        fs::write(host.path("logs/server.log"), log).unwrap();
        let next = host.preflight(3)["next_text"].to_string();
        assert!(next.contains(step), "{fault}: {next}");
    }
}

#[test]
fn the_refusals_after_a_kill_do_not_explain_a_later_timeout() {
    let mut refusals = 0;
    let log = only_lines(&real("4.4.0", "node-id"), |line| {
        let is_refusal = line.contains("DUPLICATE_BROKER");
        refusals += usize::from(is_refusal);
        !is_refusal || refusals <= 4
    });
    assert!(outcome(log, 1).1.contains("no controller"));
}

#[test]
fn an_error_of_every_retry_is_shown_once() {
    let ran = watch_with(real("4.4.0", "cluster-id"), &["--json"]);
    let mut errors = ran.kind("finding");
    errors.retain(|finding| finding["code"] == "error" && finding.to_string().contains("INCONSISTENT"));
    assert_eq!(errors.len(), 1);
}

#[test]
fn a_refused_shutdown_is_the_result_of_a_signal() {
    let log = real("3.9.1", "signal");
    for log in [only_lines(&log, |line| !line.contains(" INFO ")), log] {
        let (_, next) = outcome(log, 1);
        assert!(next.contains("probe"), "{next}");
    }
}

#[test]
fn tls_on_a_plaintext_port_is_named() {
    for version in VERSIONS {
        let log = real(version, "tls-on-plaintext");
        let warning = only_lines(&log, |line| !line.contains(" INFO "));
        let exception = only_lines(&log, |line| line.contains("InvalidReceive"));
        for log in [exception, warning, log] {
            let summary = watch_with(log, &["--json"]).summary();
            assert!(summary["next"].to_string().contains("TLS"), "{summary}");
        }
    }
}

#[test]
fn an_unknown_error_takes_no_cause_from_the_errors_around_it() {
    for version in VERSIONS {
        let log = real(version, "unknown");
        let fatal = log.lines().find(|line| line.contains(" ERROR ")).unwrap();
        let (time, _) = fatal.split_once(" ERROR ").unwrap();
        let earlier =
            format!("{time} ERROR No report was sent (a.Plugin)\njava.io.IOException: Permission denied\n{fatal}");
        for log in [&log, &log.replace(fatal, &earlier)] {
            let summary = watch_with(log, &["--json"]).exits(1).summary();
            assert!(summary["text"].to_string().contains("class java.lang.Runtime"), "{summary}");
            assert!(summary["next"].is_null() && summary["losses"] == 0, "{summary}");
        }
    }
}

#[test]
fn a_lost_quorum_is_named_until_the_node_has_a_leader_again() {
    let is_named = |log: &str| watch_with(log, &["--json"]).summary()["next"].to_string().contains("majority");
    for version in VERSIONS {
        let log = real(version, "quorum-lost");
        assert!(is_named(&log), "{version}");
        assert!(is_named(&only_lines(&log, |line| line.contains("majority"))), "{version}");
        assert!(is_named(&only_lines(&log, |line| !line.contains("majority"))), "{version}");
        assert!(!is_named(&only_lines(&log, |line| !line.contains("[RaftManager"))), "{version}");
        let elected = only_lines(&log, |line| line.contains("Completed transition to Leader"));
        assert!(!is_named(&(log + &elected)), "{version}");
    }
}

#[test]
fn the_stderr_of_a_jvm_without_memory_is_enough() {
    let stderr = only_lines(&real("4.4.0", "memory-commit"), |line| !line.starts_with('#'));
    assert!(outcome(stderr, 1).1.contains("could not get memory"));
}
