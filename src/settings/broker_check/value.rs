//! Checks one value by the type and the rules of its key, and explains why Kafka rejects it.
//!
//! In a message, the hidden characters of a key or a value become visible, and secrets stay out.

use std::fmt::Write as _;
use std::sync::LazyLock;

use regex::Regex;

use crate::format::config_table::{SettingDefinition, SettingType};
use crate::format::java;

/// The longest key or value that a message shows in full.
const MAX_SHOWN_CHARS: usize = 120;

#[derive(Debug)]
pub(super) struct Mismatch {
    /// What the value must be, such as "true or false".
    pub(super) expected: String,
    /// Whether the value cannot be parsed at all. Otherwise it breaks a rule.
    pub(super) has_wrong_type: bool,
}

/// Checks `value`, which is trimmed.
pub(super) fn check(key: &SettingDefinition, value: &str) -> Result<(), Mismatch> {
    if let Some(expected) = expected_by_type(key.kind, value) {
        return Err(Mismatch { expected, has_wrong_type: true });
    }
    expected_by_rules(key, value).map_or(Ok(()), |expected| Err(Mismatch { expected, has_wrong_type: false }))
}

/// Returns what Kafka expects if `value` cannot be parsed as `kind`.
fn expected_by_type(kind: SettingType, value: &str) -> Option<String> {
    let integer = |min: i64, max: i64| {
        let fits = java::parse_i64(value).map(|number| (min..=max).contains(&number));
        let digits = value.trim_start_matches(['+', '-']);
        match fits {
            Some(true) => None,
            _ if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) => {
                Some(format!("a whole number from {min} to {max}"))
            }
            _ => Some("a whole number".to_owned()),
        }
    };
    match kind {
        SettingType::Boolean => parse_boolean(value).is_none().then(|| "true or false".to_owned()),
        SettingType::Short => integer(i16::MIN.into(), i16::MAX.into()),
        SettingType::Int => integer(i32::MIN.into(), i32::MAX.into()),
        SettingType::Long => integer(i64::MIN, i64::MAX),
        SettingType::Double => parse_double(value).is_none().then(|| "a number".to_owned()),
        SettingType::Class => (!is_class_name(value)).then(|| "the name of a Java class".to_owned()),
        SettingType::String | SettingType::Password | SettingType::List => None,
    }
}

/// Returns what Kafka expects if `value` breaks a rule that `format::config_table` lists for its key, such as `range`.
fn expected_by_rules(key: &SettingDefinition, value: &str) -> Option<String> {
    if let Some(expected) = key.rule_argument("range").and_then(|ranges| expected_by_range(ranges, value)) {
        return Some(expected);
    }
    if key.rule_argument("not-empty").is_some() && value.is_empty() {
        return Some("a value that is not empty".to_owned());
    }
    let entries = if key.kind == SettingType::List { split_list(value) } else { vec![value] };
    let all_entries = |is_valid: &dyn Fn(&str) -> bool| entries.iter().all(|entry| is_valid(entry));
    let one_of = |choices: &str| format!("one of {}", choices.replace(',', ", "));
    let expected = if let Some(choices) = key.rule_argument("in")
        && !all_entries(&|entry| choices.split(',').any(|choice| choice == entry))
    {
        one_of(choices)
    } else if let Some(choices) = key.rule_argument("in-any-case")
        && !all_entries(&|entry| choices.split(',').any(|choice| choice.eq_ignore_ascii_case(entry)))
    {
        one_of(choices)
    } else if key.rule_argument("no-empty-entry").is_some() && entries.contains(&"") {
        "not empty".to_owned()
    } else if key.rule_argument("voters").is_some() && !all_entries(&|entry| parse_voter(entry).is_some()) {
        "ID@HOST:PORT".to_owned()
    } else if key.rule_argument("addresses").is_some() && !all_entries(&|entry| parse_port(entry).is_some()) {
        "HOST:PORT".to_owned()
    } else if let Some(versions) = key.rule_argument("version")
        && !all_entries(&|entry| versions.split(',').any(|version| version == short_version(entry)))
    {
        "a protocol version that this release knows".to_owned()
    } else {
        return None;
    };
    let list = if key.kind == SettingType::List { "a comma-separated list in which each entry is " } else { "" };
    Some(format!("{list}{expected}"))
}

/// Returns what is expected if `value` is in none of `ranges`, such as `-1..-1,1..9`. Kafka compares doubles.
fn expected_by_range(ranges: &str, value: &str) -> Option<String> {
    let number = parse_double(value)?;
    let bounds = || ranges.split(',').filter_map(|range| range.split_once(".."));
    let is_outside = |(min, max): (&str, &str)| {
        min.parse().is_ok_and(|min: f64| number < min) || max.parse().is_ok_and(|max: f64| number > max)
    };
    let describe = |bounds| match bounds {
        (min, "") => format!("at least {min}"),
        ("", max) => format!("at most {max}"),
        (min, max) if min == max => String::from(min),
        (min, max) => format!("a number from {min} to {max}"),
    };
    let expected = || bounds().map(describe).collect::<Vec<_>>().join(" or ");
    bounds().all(is_outside).then(expected)
}

/// Returns the part of a protocol version that Kafka looks at: `3.5` of `3.5.1`, `0.10.2` of `0.10.2.1`.
fn short_version(version: &str) -> &str {
    let parts = if version.starts_with("0.") { 3 } else { 2 };
    let end = version.match_indices('.').nth(parts - 1);
    end.and_then(|(at, _)| version.get(..at)).unwrap_or(version)
}

pub(super) fn parse_boolean(value: &str) -> Option<bool> {
    value.to_ascii_lowercase().parse().ok()
}

/// Parses a number as `Double.parseDouble` does. A hexadecimal number becomes NaN, which is in every range.
fn parse_double(value: &str) -> Option<f64> {
    static HEXADECIMAL: LazyLock<Option<Regex>> = LazyLock::new(|| {
        Regex::new(r"^0[xX]([[:xdigit:]]+\.?[[:xdigit:]]*|\.[[:xdigit:]]+)[pP][+-]?[0-9]+[fFdD]?$").ok()
    });
    let unsigned = value.strip_prefix(['+', '-']).unwrap_or(value);
    if matches!(unsigned, "NaN" | "Infinity") {
        return value.parse().ok();
    }
    if unsigned.starts_with("0x") || unsigned.starts_with("0X") {
        return HEXADECIMAL.as_ref()?.is_match(unsigned).then_some(f64::NAN);
    }
    let decimal = value.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(value);
    let is_decimal = |character: char| character.is_ascii_digit() || "+-.eE".contains(character);
    if decimal.chars().all(is_decimal) { decimal.parse().ok() } else { None }
}

/// Splits a list at its commas. Empty entries stay.
pub(super) fn split_list(value: &str) -> Vec<&str> {
    if value.is_empty() {
        return Vec::new();
    }
    value.split(',').map(|entry| entry.trim_matches(java::is_whitespace)).collect()
}

pub(super) fn is_class_name(name: &str) -> bool {
    name.split('.').all(|part| {
        let is_letter = |character: char| character.is_ascii_alphabetic() || character == '_' || character == '$';
        part.starts_with(is_letter) && part.chars().all(|character| is_letter(character) || character.is_ascii_digit())
    })
}

/// Returns whether Kafka accepts the characters of a host name or an IP address.
pub(super) fn is_host(host: &str) -> bool {
    host.chars().all(|character| character.is_ascii_alphanumeric() || "-%._:".contains(character))
}

/// Splits `HOST:PORT`. The host loses the brackets of an IPv6 address.
pub(super) fn split_address(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host.strip_prefix('[').unwrap_or(host);
    let host = host.strip_suffix(']').unwrap_or(host);
    if port.starts_with('+') {
        return None;
    }
    let port = port.parse().ok()?;
    is_host(host).then_some((host, port))
}

/// Returns the port of `HOST:PORT` or `NAME://HOST:PORT`.
fn parse_port(address: &str) -> Option<u16> {
    let address = address.split_once("://").map_or(address, |(_, rest)| rest);
    Some(split_address(address)?.1)
}

/// Returns the id and the port of `ID@HOST:PORT`.
pub(super) fn parse_voter(voter: &str) -> Option<(i32, u16)> {
    let (id, address) = voter.split_once('@')?;
    Some((java::parse_i32(id)?, parse_port(address)?))
}

/// Returns `text` with each character outside printable ASCII written as `<U+00A0>`.
///
/// Java reads the file as Latin-1. Bytes that are valid UTF-8 are shown as the character that the editor wrote.
pub(crate) fn reveal_hidden(text: &str) -> String {
    let bytes: Option<Vec<u8>> = text.chars().map(|character| u8::try_from(character).ok()).collect();
    let decoded = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    let mut shown = String::new();
    let mut characters = decoded.as_deref().unwrap_or(text).chars();
    for character in characters.by_ref().take(MAX_SHOWN_CHARS) {
        if is_printable_ascii(character) {
            shown.push(character);
        } else {
            let _ = write!(shown, "<U+{:04X}>", u32::from(character));
        }
    }
    if characters.next().is_some() {
        shown.push_str("...");
    }
    shown
}

pub(super) fn is_printable_ascii(character: char) -> bool {
    character == ' ' || character.is_ascii_graphic()
}

/// Returns the likely reason why a value is rejected, as advice.
pub(super) fn mistake_advice(value: &str) -> Option<&'static str> {
    let is_number_with_suffix = |is_suffix: fn(&str) -> bool| {
        let suffix = value.trim_start_matches(|character: char| character.is_ascii_digit());
        suffix.len() < value.len() && !suffix.is_empty() && is_suffix(suffix.trim_start())
    };
    if !value.chars().all(is_printable_ascii) {
        Some("Type the line again: it has a character that an editor may not show.")
    } else if value.contains('#') {
        Some("Move the comment to a line of its own: Kafka reads it as a part of the value.")
    } else if value.starts_with(['"', '\'']) {
        Some("Remove the quotes: Kafka reads them as a part of the value.")
    } else if value.contains('=') {
        Some("Look for a backslash at the end of the line, or for two settings on one line.")
    } else if value.contains("${") {
        Some(
            "Kafka replaces ${NAME:...} only if NAME is in config.providers and the provider has the value. \
             Correct that, or write the value itself.",
        )
    } else if is_number_with_suffix(|suffix| suffix.starts_with(['.', 'e', 'E']) && suffix.contains(['e', 'E'])) {
        Some("Write the number in full, without an exponent. In a Helm chart, put it in quotes.")
    } else if is_number_with_suffix(|suffix| suffix.chars().all(|character| character.is_ascii_alphabetic())) {
        Some("Write a plain number in the unit of the key: Kafka does not accept a unit after it.")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_are_shown_as_the_editor_wrote_them() {
        assert_eq!(reveal_hidden("1\u{c2}\u{a0}"), "1<U+00A0>");
        assert_eq!(reveal_hidden("\u{ef}\u{bb}\u{bf}a"), "<U+FEFF>a");
        assert_eq!(reveal_hidden("1\u{a0}\x1b"), "1<U+00A0><U+001B>");
    }
}
