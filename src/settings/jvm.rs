//! The system properties that Kafka's tools or a broker get from their environment, such as the path of a JAAS file.

use std::collections::BTreeMap;

use super::provider::own_variable;
use crate::format::properties::{Properties, Property};

/// The variables with JVM options. A later one overrides an earlier one.
const VARIABLES: [&str; 2] = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS"];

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

/// Returns each `-DNAME=VALUE` under the key `-DNAME`, with line number 0.
pub(crate) fn jvm_properties() -> Properties {
    let mut entries = Vec::from_iter(own_variable("HOME").and_then(|home| property(&format!("-Duser.home={home}"))));
    for options in VARIABLES.into_iter().filter_map(own_variable) {
        entries.extend(options.split_whitespace().filter_map(property));
    }
    Properties { entries }
}

/// Returns the system properties of a broker with these `variables`, and with these words on Java's `command_line`.
pub(crate) fn broker_jvm_properties(variables: &BTreeMap<String, String>, command_line: &[String]) -> Properties {
    let of_variables = BROKER_VARIABLES.iter().filter_map(|name| variables.get(*name));
    let options =
        of_variables.flat_map(|options| options.split_whitespace()).chain(command_line.iter().map(String::as_str));
    Properties { entries: options.filter_map(property).collect() }
}

fn property(option: &str) -> Option<Property> {
    if !option.starts_with("-D") {
        return None;
    }
    let (key, value) = option.split_once('=')?;
    Some(Property { key: key.to_owned(), value: value.trim_matches(['"', '\'']).to_owned(), line: 0 })
}
