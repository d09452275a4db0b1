//! The system properties that Kafka's tools would get from the environment, such as the path of a JAAS file.

use super::provider::own_variable;
use crate::format::properties::{Properties, Property};

/// The variables with JVM options. A later one overrides an earlier one.
const VARIABLES: [&str; 2] = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS"];

/// Returns each `-DNAME=VALUE` under the key `-DNAME`, with line number 0.
pub(crate) fn jvm_properties() -> Properties {
    let property = |key: &str, value: &str| Property {
        key: key.to_owned(),
        value: value.trim_matches(['"', '\'']).to_owned(),
        line: 0,
    };
    let mut entries = Vec::from_iter(own_variable("HOME").map(|home| property("-Duser.home", &home)));
    for options in VARIABLES.into_iter().filter_map(own_variable) {
        let options = options.split_whitespace().filter(|it| it.starts_with("-D"));
        let pairs = options.filter_map(|option| option.split_once('='));
        entries.extend(pairs.map(|(key, value)| property(key, value)));
    }
    Properties { entries }
}
