//! Shows keys and values in messages: hidden characters become visible, and secrets stay out.

use std::fmt::Write as _;

/// The longest key or value that is shown in full, in characters.
const MAX_SHOWN: usize = 120;

/// Returns `text` with each character outside printable ASCII written as `<U+00A0>`.
///
/// Java reads the file as Latin-1. Bytes that are valid UTF-8 are shown as the character that the editor wrote.
pub(crate) fn visible(text: &str) -> String {
    let bytes: Option<Vec<u8>> = text.chars().map(|character| u8::try_from(character).ok()).collect();
    let decoded = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    let mut shown = String::new();
    let mut characters = decoded.as_deref().unwrap_or(text).chars();
    for character in characters.by_ref().take(MAX_SHOWN) {
        if is_plain(character) {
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

/// Returns whether `character` is printable ASCII.
pub(super) fn is_plain(character: char) -> bool {
    character == ' ' || character.is_ascii_graphic()
}

/// Returns the likely reason why a value is rejected, as advice.
pub(super) fn likely_mistake(value: &str) -> Option<&'static str> {
    let number_then = |is_suffix: fn(&str) -> bool| {
        let suffix = value.trim_start_matches(|character: char| character.is_ascii_digit());
        suffix.len() < value.len() && !suffix.is_empty() && is_suffix(suffix.trim_start())
    };
    if !value.chars().all(is_plain) {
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
    } else if number_then(|suffix| suffix.starts_with(['.', 'e', 'E']) && suffix.contains(['e', 'E'])) {
        Some("Write the number in full, without an exponent. In a Helm chart, put it in quotes.")
    } else if number_then(|suffix| suffix.chars().all(|character| character.is_ascii_alphabetic())) {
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
        assert_eq!(visible("1\u{c2}\u{a0}"), "1<U+00A0>");
        assert_eq!(visible("\u{ef}\u{bb}\u{bf}a"), "<U+FEFF>a");
        assert_eq!(visible("1\u{a0}\x1b"), "1<U+00A0><U+001B>");
    }
}
