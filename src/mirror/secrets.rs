//! Masks settings that may be secrets, so that they are never shown, stored or exported.

use super::connectors::FAILURE_KEY;
use super::properties::flow_keys;
use crate::format::harmless::{HIDDEN, may_hold_secret, shown_setting};

/// The settings that the model reads besides those of a flow. It needs their values as written, also invalid ones.
const READ: [&str; 19] = [
    "bootstrap.servers",
    "cluster.alias",
    "clusters",
    "compression.type",
    "connectors",
    "dedicated.mode.enable.internal.rest",
    "exactly.once.source.support",
    "group.id",
    "internal.topic.separator.enabled",
    "isolation.level",
    "max.request.size",
    "offset.flush.interval.ms",
    "replication.policy.class",
    "replication.policy.separator",
    FAILURE_KEY,
    "storage.replication.factor",
    "storage.topic",
    "topic.blacklist",
    "use.defaults.from",
];

/// Returns the property as it may be shown: a setting that the model reads, or one that `dump` would show.
pub(super) fn masked((key, value): (String, String)) -> (String, String) {
    // A space in `A -> B.enabled = true` ends the key, and the real setting is in the value.
    if value.trim_start().starts_with("->") {
        let value = match value.split_once('=') {
            Some((name, rest)) => format!("{name}={}", shown_value(name.trim_end(), rest)),
            None => format!("-> {HIDDEN}"),
        };
        return (key, value);
    }
    // A line of a PEM key that has lost its backslash is read as a key.
    if !key.contains('.') && !key.bytes().all(|byte| byte.is_ascii_lowercase()) {
        return (HIDDEN.to_owned(), HIDDEN.to_owned());
    }
    let value = shown_value(&key, &value).to_owned();
    (key, value)
}

fn shown_value<'a>(key: &'a str, value: &'a str) -> &'a str {
    let mut prefixes = flow_keys().chain(READ).filter_map(|known| key.strip_suffix(known));
    if prefixes.any(|prefix| prefix.is_empty() || prefix.ends_with('.') && !may_hold_secret(prefix)) {
        value
    } else {
        shown_setting(key, value).1
    }
}
