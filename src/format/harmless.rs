//! Decides which settings may be shown. A plug-in can keep a secret under any key, so an unknown setting is hidden.

use super::config_table::{Release, Type};

/// Stands for a key or a value that is not shown.
pub(crate) const HIDDEN: &str = "[hidden]";

/// The harmless settings of clients, MirrorMaker 2 and `meta.properties` that no broker table has.
const OTHER_KEYS: [&str; 22] = [
    "acks",
    "auto.offset.reset",
    "bootstrap.servers",
    "client.id",
    "cluster.id",
    "clusters",
    "connector.class",
    "directory.id",
    "group.id",
    "groups",
    "groups.exclude",
    "isolation.level",
    "key.converter",
    "replication.factor",
    "replication.policy.class",
    "replication.policy.separator",
    "sasl.mechanism",
    "security.protocol",
    "tasks.max",
    "topics",
    "topics.exclude",
    "value.converter",
];

/// Returns whether a value may contain a secret although its key is not a password.
///
/// A backslash at the end of a line, or a lost line break, makes the next setting a part of the value.
pub(crate) fn may_hold_secret(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    let signs = ["=", "password", "passphrase", "secret", "jaas", ".key"];
    signs.iter().any(|sign| value.contains(sign))
}

/// Returns the key and the value as they may be shown.
pub(crate) fn shown_setting<'a>(key: &'a str, value: &'a str) -> (&'a str, &'a str) {
    let is_key_character = |c: char| c.is_ascii_alphanumeric() || "._->".contains(c);
    let kind = type_of(key);
    // A line that has lost its backslash, such as a part of a PEM key or of a JAAS entry, is read as a key.
    let is_setting = kind.is_some() || (key.contains('.') && !value.is_empty());
    if !is_setting || !key.chars().all(is_key_character) {
        return (HIDDEN, HIDDEN);
    }
    let text = value.trim();
    let is_harmless = match kind {
        Some(Type::Password) => false,
        _ if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") => true,
        Some(Type::Short | Type::Int | Type::Long | Type::Double) => {
            // A unit, as in `7d`, is a mistake that the reader must be able to see.
            let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
            text.is_empty() || (text.len() - number.len() <= 3 && number.parse::<f64>().is_ok())
        }
        Some(Type::String | Type::List | Type::Class) => {
            // A URL can have a token anywhere.
            !key.split('.').any(|part| part == "url") && is_plain_text(text)
        }
        Some(Type::Boolean) | None => false,
    };
    (key, if is_harmless { value } else { HIDDEN })
}

/// Returns the type of a setting, which may follow a prefix such as `listener.name.internal.` or a cluster's alias.
fn type_of(key: &str) -> Option<Type> {
    let starts = key.match_indices('.').map(|(at, _)| at + 1);
    std::iter::once(0).chain(starts).find_map(|start| {
        let (prefix, name) = key.split_at(start);
        let of_broker = Release::all().find_map(|release| Some(release.keys().get(name)?.kind));
        let kind = of_broker.or_else(|| OTHER_KEYS.contains(&name).then_some(Type::String))?;
        Some(if may_hold_secret(prefix) { Type::Password } else { kind })
    })
}

/// Checks that `text` has no other setting and no comment in it, and no login before an `@`. A voter has its node id there.
fn is_plain_text(text: &str) -> bool {
    let has_login = |item: &str| item.rsplit_once('@').is_some_and(|(before, _)| before.trim().parse::<i32>().is_err());
    !may_hold_secret(text) && !text.contains(['"', '#']) && !text.split(',').any(has_login)
}
