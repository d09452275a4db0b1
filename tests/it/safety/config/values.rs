//! What `preflight` reports about the settings. The real-broker tests compare the rules themselves with Kafka's.

use std::fs;

use krescue::terms::KafkaVersion;
use krescue::testing::settings::{ConfigCheck, SettingLocation};
use serde_json::Value;
use test_support::host::Host;

use super::{CONFIG_LINES, config_findings, node_with, preflight, text_of};

const FILE_PROVIDER: &str = "config.providers=file\n\
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider";

/// Returns the only finding about the configuration, which has `severity` and all of `words`.
#[track_caller]
fn only_finding(node: &Host, version: &str, severity: &str, words: &[&str]) -> Value {
    let ran = preflight(node, version).exits(3);
    let mut findings = config_findings(&ran);
    assert_eq!(findings.len(), 1, "{findings:#?}");
    let finding = findings.remove(0);
    assert_eq!(finding["severity"], severity, "{finding}");
    for word in words {
        assert!(text_of(&finding).contains(word), "no {word:?} in {finding}");
    }
    finding
}

#[test]
fn a_valid_configuration_has_no_finding() {
    let ran = preflight(&node_with("log.retention.hours = +168 \nno.such.key=7d"), "4.4.0");
    assert_eq!(config_findings(&ran), [Value::Null; 0]);
}

#[test]
fn a_value_with_a_unit_is_fatal_and_names_key_file_and_line() {
    let node = node_with("log.retention.ms=7d");
    let finding = only_finding(&node, "4.4.0", "fatal", &["log.retention.ms=\"7d\"", "unit"]);
    assert_eq!(finding["code"], "config_invalid");
    assert_eq!(finding["at_boot"], "exits");
    assert_eq!(finding["line"], CONFIG_LINES + 1);
    assert!(finding["file"].as_str().unwrap().ends_with("/server.properties"));
}

#[test]
fn a_comment_after_a_value_is_explained() {
    let node = node_with("log.retention.hours=168 # a week");
    only_finding(&node, "3.9.1", "fatal", &["log.retention.hours", "comment"]);
}

#[test]
fn an_exponent_is_explained() {
    let node = node_with("message.max.bytes=3.145728e+07");
    only_finding(&node, "4.4.0", "fatal", &["message.max.bytes", "exponent"]);
}

#[test]
fn hidden_characters_in_a_value_are_shown_by_their_codes() {
    let node = node_with("num.io.threads=8\u{a0}\u{1b}[m");
    only_finding(&node, "4.4.0", "fatal", &["8<U+00A0><U+001B>[m"]);
}

#[test]
fn a_key_that_kafka_ignores_because_of_a_hidden_character_is_a_warning() {
    let node = node_with("\u{feff}log.retention.hours=2160");
    only_finding(&node, "4.4.0", "warning", &["<U+FEFF>log.retention.hours"]);
}

#[test]
fn the_last_of_two_values_counts() {
    let node = node_with("num.partitions=x\nnum.partitions=3\nnum.io.threads=3\nnum.io.threads=0");
    let finding = only_finding(&node, "4.4.0", "fatal", &["num.io.threads", "at least 1"]);
    assert_eq!(finding["line"], CONFIG_LINES + 4);
}

#[test]
fn an_override_replaces_the_value_of_the_file() {
    let file = fs::read(node_with("num.partitions=x").path("server.properties")).unwrap();
    let overrides = [("num.partitions", "3"), ("num.io.threads", "many")];
    let overrides = overrides.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let issues = ConfigCheck::new(&file, overrides.into()).issues(KafkaVersion::new(4, 4, 0));
    let found: Vec<_> = issues.iter().map(|issue| (issue.key.as_str(), issue.origin)).collect();
    assert_eq!(found, [("num.io.threads", SettingLocation::Override)]);
}

#[test]
fn a_value_that_recovery_needs_is_a_finding_and_not_a_usage_error() {
    only_finding(&node_with("log.segment.bytes=1G"), "4.4.0", "fatal", &["log.segment.bytes"]);
}

#[test]
fn empty_log_dirs_are_a_finding() {
    only_finding(&node_with("log.dirs="), "3.9.1", "fatal", &["log.dirs"]);
}

#[test]
fn a_malformed_escape_is_a_finding() {
    let finding = only_finding(&node_with("a=C:\\users"), "4.4.0", "fatal", &["backslash"]);
    assert_eq!(finding["line"], CONFIG_LINES + 1);
}

#[test]
fn a_listener_has_its_own_values() {
    let node = node_with("listener.name.plaintext.max.connections=many\nlistener.name.unused.max.connections=many");
    only_finding(&node, "4.4.0", "fatal", &["listener.name.plaintext.max.connections"]);
}

#[test]
fn a_controller_that_is_not_a_voter_is_fatal() {
    let node = node_with("controller.quorum.voters=2@127.0.0.1:0");
    only_finding(&node, "4.4.0", "fatal", &["controller.quorum.voters", "node.id"]);
}

#[test]
fn a_password_that_slipped_into_another_value_is_not_printed() {
    let node = node_with("log.segment.bytes=1048576\\\nssl.key.password=hunter2");
    only_finding(&node, "4.4.0", "fatal", &["log.segment.bytes", "backslash"]);
    for command in ["preflight", "scan"] {
        let ran = node.run(&format!("--config server.properties {command}"));
        assert!(!format!("{ran:?}").contains("hunter2"), "{ran:?}");
    }
}

#[test]
fn the_value_of_a_file_provider_is_checked_and_not_printed() {
    let node = node_with(&format!(
        "{FILE_PROVIDER}\nnum.partitions=${{file:{{home}}/v:good}}\nnum.io.threads=${{file:{{home}}/v:bad}}"
    ));
    fs::write(node.path("v"), "good=3\nbad=hunter2\n").unwrap();
    let finding = only_finding(&node, "4.4.0", "fatal", &["num.io.threads"]);
    assert!(!finding.to_string().contains("hunter2"), "{finding}");
}

#[test]
fn a_missing_file_of_a_provider_is_fatal() {
    let node = node_with(&format!("{FILE_PROVIDER}\nssl.key.password=${{file:{{home}}/gone:key}}"));
    only_finding(&node, "4.4.0", "fatal", &["/gone", "does not exist"]);
}

#[test]
fn a_value_from_the_environment_is_unknown() {
    let node = node_with(
        "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
         node.id=${env:ID}\nssl.key.password=${env:PASSWORD}",
    );
    only_finding(&node, "4.4.0", "warning", &["node.id was not checked"]);
}

#[test]
fn a_class_that_the_release_dropped_is_a_warning() {
    let node = node_with("authorizer.class.name=kafka.security.authorizer.AclAuthorizer");
    only_finding(&node, "4.4.0", "warning", &["Kafka 4.4 does not have"]);
}

#[test]
fn the_authorizer_of_zookeeper_mode_is_replaced_on_a_kraft_node() {
    let node = node_with("authorizer.class.name=kafka.security.authorizer.AclAuthorizer");
    for (version, severity) in [("3.9.1", "fatal"), ("4.4.0", "warning")] {
        let finding = only_finding(&node, version, severity, &["AclAuthorizer"]);
        assert!(finding["next"].to_string().contains("StandardAuthorizer"), "{finding}");
    }
}

#[test]
fn a_plugin_is_looked_for_in_the_jars_of_the_installation() {
    let node = node_with("metric.reporters=com.example.Reporter");
    only_finding(&node, "4.4.0", "warning", &["did not find"]);
    for dir in ["config", "libs"] {
        fs::create_dir(node.path(dir)).unwrap();
    }
    fs::rename(node.path("server.properties"), node.path("config/server.properties")).unwrap();
    fs::write(node.path("libs/reporter.jar"), "PK\x01\x02com/example/Reporter.class").unwrap();
    let ran = node.run("--config config/server.properties preflight --structure --json");
    assert_eq!(config_findings(&ran), [Value::Null; 0]);
}

#[test]
fn each_release_has_its_own_limits() {
    let node = node_with("log.segment.bytes=65536");
    only_finding(&node, "4.4.0", "fatal", &["at least 1048576"]);
    assert_eq!(config_findings(&preflight(&node, "3.9.1")), [Value::Null; 0]);
}

#[test]
fn without_a_known_release_only_what_all_releases_reject_is_fatal() {
    let node = node_with("log.segment.bytes=65536\nlog.retention.ms=7d");
    fs::remove_dir_all(node.path("data1/__cluster_metadata-0")).unwrap();
    let ran = node.run("--config server.properties preflight --structure --json");
    let findings = config_findings(&ran);
    let severities: Vec<_> = findings.iter().map(|finding| (&finding["line"], &finding["severity"])).collect();
    assert_eq!(severities, [(&8.into(), &"fatal".into()), (&7.into(), &"warning".into())]);
    assert!(text_of(&findings[1]).contains("--kafka-version"));
}

#[test]
fn without_a_file_the_output_says_that_the_configuration_was_not_checked() {
    let ran = node_with("").run("--log-dirs data1,data2 preflight --structure");
    assert!(ran.out.contains("configuration was not checked"), "{}", ran.out);
}

#[test]
fn status_counts_a_bad_value() {
    let fatal = |lines| {
        let ran = node_with(lines).run("--config server.properties status --json");
        ran.lines()[0]["preflight"]["fatal"].clone()
    };
    assert_eq!((fatal(""), fatal("log.retention.ms=7d")), (0.into(), 1.into()));
}

#[test]
fn a_file_without_any_sign_of_a_mode_is_a_warning() {
    let node = node_with("");
    let text = format!("node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n", node.path("data1").display());
    fs::write(node.path("server.properties"), text).unwrap();
    only_finding(&node, "4.4.0", "warning", &["neither process.roles nor zookeeper.connect"]);
}

#[test]
fn a_log_dir_that_was_dropped_from_the_list_is_a_loss() {
    let ran = preflight(&node_with("log.dirs={home}/data1"), "4.4.0").exits(3);
    let mut findings = ran.kind("finding");
    findings.retain(|line| line["severity"] == "loss");
    assert_eq!(findings.len(), 1, "{findings:#?}");
    assert_eq!(findings[0]["line"], CONFIG_LINES + 1);
    assert!(text_of(&findings[0]).contains("is not in log.dirs"));
}

/// Returns the findings about missing partition dirs after `orders-1`, which has records, was removed.
fn without_orders_1(node: &Host) -> Vec<Value> {
    fs::remove_dir_all(node.path("data1/orders-1")).unwrap();
    let mut findings = preflight(node, "4.4.0").exits(3).kind("finding");
    findings.retain(|line| line["rule"] == "log_dir" && text_of(line).contains("orders-1"));
    findings
}

#[test]
fn a_missing_partition_dir_with_records_is_a_loss() {
    let findings = without_orders_1(&node_with(""));
    assert_eq!(findings.len(), 1, "{findings:#?}");
    assert_eq!(findings[0]["severity"], "loss");
}

#[test]
fn a_missing_partition_dir_that_may_be_new_is_a_warning() {
    let node = node_with("");
    for name in ["recovery-point", "replication"] {
        fs::write(node.path(&format!("data1/{name}-offset-checkpoint")), "0\n0\n").unwrap();
    }
    let findings = without_orders_1(&node);
    assert_eq!(findings.len(), 1, "{findings:#?}");
    assert_eq!(findings[0]["severity"], "warning");
}
