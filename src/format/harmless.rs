//! Decides what may be shown of a setting, and of a line that Kafka or its start script has logged.
//!
//! A plug-in can keep a secret under any key, so an unknown setting is hidden. A line is judged by its form and not by
//! the configuration, because the operator may have changed the secret since.

use std::borrow::Cow;
use std::ops::Range;

use super::config_table::{ReleaseSettings, SettingType};

/// Stands for a key or a value that is not shown.
pub(crate) const HIDDEN: &str = "[hidden]";

/// The harmless settings of clients, MirrorMaker 2 and `meta.properties` that no broker table has.
const HARMLESS_CLIENT_KEYS: [&str; 22] = [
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

/// The texts before and after a secret in a line. Without the second one, the secret reaches to the end of the line.
const AROUND_SECRET: [(&str, Option<&str>); 8] = [
    // The parsers of `sasl.jaas.config` and of a JAAS file quote the word at which they stop.
    ("Value not specified for key '", Some("' in JAAS config")),
    ("Invalid login module control flag '", Some("' in JAAS config")),
    ("], found [", Some("]")),
    ("Invalid control flag, ", None),
    ("unable to expand property ", None),
    ("Malformed JWT provided (", Some(")")),
    ("Authorization: ", None),
    ("PRIVATE KEY-----", None),
];
/// The ends of the names of secret settings, variables and options. Case does not count, and `_` is the same as `.`.
const SECRET_NAMES: [&str; 12] = [
    "password",
    "passphrase",
    "secret",
    "token",
    "credentials",
    "jaas.config",
    "keystore.key",
    "secret.key",
    "access.key",
    "account.key",
    "api.key",
    "user.info",
];
/// The length of a line in the body of a PEM key.
const PEM_LINE_LEN: usize = 64;

/// Returns a logged line with [`HIDDEN`] in place of each secret.
pub(crate) fn without_secrets(line: &str) -> Cow<'_, str> {
    let mut line = Cow::Borrowed(line);
    for (before, after) in AROUND_SECRET {
        if let Some(secret) = range_between(&line, before, after) {
            line.to_mut().replace_range(secret, HIDDEN);
        }
    }
    for find in [assigned_secret, url_login, pem_line] {
        if let Some(secret) = find(&line) {
            line.to_mut().replace_range(secret, HIDDEN);
        }
    }
    line
}

/// Returns the range between the first `before` and the last `after`, which the secret itself may contain.
fn range_between(line: &str, before: &str, after: Option<&str>) -> Option<Range<usize>> {
    // Most lines fail this test, which is several times faster than `find`.
    if !line.contains(before) {
        return None;
    }
    let start = line.find(before)? + before.len();
    let rest = line.get(start..)?;
    let len = after.and_then(|after| rest.rfind(after)).unwrap_or(rest.len());
    (len > 0).then_some(start..start + len)
}

/// Returns the range from the first secret in `NAME=VALUE` or `"NAME": VALUE` on. Nothing shows where such a value ends.
fn assigned_secret(line: &str) -> Option<Range<usize>> {
    memchr::memchr2_iter(b'=', b':', line.as_bytes()).find_map(|at| {
        let (before, rest) = line.split_at_checked(at)?;
        let name = if rest.starts_with('=') { before.trim_end() } else { before.strip_suffix('"')? };
        let value = rest.get(1..)?.trim_start();
        if !is_secret(name.trim_end_matches('\\'), value) || ["", "null", HIDDEN].contains(&value.trim_end()) {
            return None;
        }
        // Kafka names the setting after a value that has swallowed the next line.
        let start = line.len() - value.len();
        Some(start..start + value.rfind(" for configuration ").unwrap_or(value.len()))
    })
}

/// Checks whether the name at the end of `text` makes its `value` a secret.
fn is_secret(text: &str, value: &str) -> bool {
    let normalize = |byte: u8| if byte == b'_' { b'.' } else { byte.to_ascii_lowercase() };
    let ends_name = |end: &&str| text.bytes().rev().take(end.len()).map(normalize).eq(end.bytes().rev());
    // A JAAS entry has a password in `user_NAME`. Kafka logs a topic of such a name without quotes after it.
    let is_user = |name: &str| name.starts_with("user_");
    let is_jaas_password = || value.starts_with(['"', '\'']) && text.split([' ', '\t', '=']).any(is_user);
    SECRET_NAMES.iter().any(ends_name) || is_jaas_password()
}

/// Returns the range of the logins in the URLs of a line, from the first to the last.
fn url_login(line: &str) -> Option<Range<usize>> {
    if !line.contains('@') {
        return None;
    }
    let logins = line.match_indices("://").filter_map(|(at, sign)| {
        let start = at + sign.len();
        let authority = line.get(start..)?.split([' ', '/']).next()?;
        Some(start..start + authority.rfind('@')?)
    });
    logins.reduce(|first, last| first.start..last.end)
}

/// Returns the range at the end of a line that looks like one line of a PEM key.
fn pem_line(line: &str) -> Option<Range<usize>> {
    let body = line.trim_end_matches([' ', '\\']);
    let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/".contains(byte);
    let len = body.bytes().rev().take_while(is_base64).count();
    let start = body.len() - len;
    // A path or a container's id can have that length too.
    let is_mixed = || body.bytes().skip(start).filter(u8::is_ascii_uppercase).count() >= PEM_LINE_LEN / 8;
    (len == PEM_LINE_LEN && is_mixed()).then_some(start..body.len())
}

/// Returns whether a value may contain a secret although its key is not a password.
///
/// A backslash at the end of a line, or a lost line break, makes the next setting a part of the value.
pub(crate) fn may_hold_secret(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    let signs = ["=", "password", "passphrase", "secret", "jaas", ".key"];
    signs.iter().any(|sign| value.contains(sign))
}

/// Returns the key and the value as they may be shown.
pub(crate) fn redacted_setting<'a>(key: &'a str, value: &'a str) -> (&'a str, &'a str) {
    let is_key_character = |c: char| c.is_ascii_alphanumeric() || "._->".contains(c);
    let kind = type_of(key);
    // A line that has lost its backslash, such as a part of a PEM key or of a JAAS entry, is read as a key.
    let is_setting = kind.is_some() || (key.contains('.') && !value.is_empty());
    if !is_setting || !key.chars().all(is_key_character) {
        return (HIDDEN, HIDDEN);
    }
    let text = value.trim();
    let is_harmless = match kind {
        Some(SettingType::Password) => false,
        _ if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") => true,
        Some(SettingType::Short | SettingType::Int | SettingType::Long | SettingType::Double) => {
            // A unit, as in `7d`, is a mistake that the reader must be able to see.
            let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
            text.is_empty() || (text.len() - number.len() <= 3 && number.parse::<f64>().is_ok())
        }
        Some(SettingType::String | SettingType::List | SettingType::Class) => {
            // A URL can have a token anywhere.
            !key.split('.').any(|part| part == "url") && is_plain_text(text)
        }
        Some(SettingType::Boolean) | None => false,
    };
    (key, if is_harmless { value } else { HIDDEN })
}

/// Returns the type of a setting, which may follow a prefix such as `listener.name.internal.` or a cluster's alias.
fn type_of(key: &str) -> Option<SettingType> {
    let starts = key.match_indices('.').map(|(at, _)| at + 1);
    std::iter::once(0).chain(starts).find_map(|start| {
        let (prefix, name) = key.split_at(start);
        let in_broker_table = ReleaseSettings::all().find_map(|release| Some(release.keys().get(name)?.kind));
        let kind = in_broker_table.or_else(|| HARMLESS_CLIENT_KEYS.contains(&name).then_some(SettingType::String))?;
        Some(if may_hold_secret(prefix) { SettingType::Password } else { kind })
    })
}

/// Checks that `text` has no other setting and no comment in it, and no login before an `@`. A voter has its node id there.
fn is_plain_text(text: &str) -> bool {
    let has_login = |item: &str| item.rsplit_once('@').is_some_and(|(before, _)| before.trim().parse::<i32>().is_err());
    !may_hold_secret(text) && !text.contains(['"', '#']) && !text.split(',').any(has_login)
}
