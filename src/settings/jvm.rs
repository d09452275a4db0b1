//! The system properties that Kafka's tools or a broker get from their environment, such as the path of a JAAS file.

use std::collections::BTreeMap;

use super::provider::own_env_variable;
use crate::format::properties::{Properties, Property};

/// The variables with JVM options for Kafka's tools. A later one overrides an earlier one.
const TOOL_VARIABLES: [&str; 2] = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS"];

/// The variables whose options reach a broker's JVM, in the order in which Kafka's scripts and Java apply them.
const BROKER_VARIABLES: [&str; 9] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_OPTS",
    "EXTRA_ARGS",
    "_JAVA_OPTIONS",
];

/// Returns the system properties that Kafka's tools would get from krescue's own environment.
pub(crate) fn tool_jvm_properties() -> Properties {
    let home = own_env_variable("HOME").and_then(|home| system_property(&format!("-Duser.home={home}")));
    let mut entries = Vec::from_iter(home);
    for options in TOOL_VARIABLES.into_iter().filter_map(own_env_variable) {
        entries.extend(options.split_whitespace().filter_map(system_property));
    }
    Properties { entries }
}

/// Returns the system properties of a broker with these `variables`, and with these words on Java's `command_line`.
pub(crate) fn broker_jvm_properties(variables: &BTreeMap<String, String>, command_line: &[String]) -> Properties {
    let values = BROKER_VARIABLES.iter().filter_map(|name| variables.get(*name));
    let options = values.flat_map(|options| options.split_whitespace()).chain(command_line.iter().map(String::as_str));
    Properties { entries: options.filter_map(system_property).collect() }
}

/// Parses `-DNAME=VALUE`. The key keeps its `-D`, and line 0 says that it is not from a file.
fn system_property(option: &str) -> Option<Property> {
    if !option.starts_with("-D") {
        return None;
    }
    let (key, value) = option.split_once('=')?;
    Some(Property { key: key.to_owned(), value: value.trim_matches(['"', '\'']).to_owned(), line: 0 })
}
