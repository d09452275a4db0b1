//! Escapes the characters with which a name could control a terminal or forge a line.

use std::borrow::Cow;
use std::fmt::Write;

/// Checks for a control character, a line or paragraph separator, or a character that reorders text.
pub(crate) fn is_unprintable(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns `text` as one line, with each unprintable character but the tab written as `\n`, `\r`, `\x1b` or `\u{202e}`.
///
/// A backslash stays as it is, so escaping twice changes nothing.
pub(crate) fn printable(text: &str) -> Cow<'_, str> {
    let is_escaped = |c: char| c != '\t' && is_unprintable(c);
    if !text.contains(is_escaped) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            _ if !is_escaped(c) => escaped.push(c),
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            '\0'..='\x7f' => {
                let _ = write!(escaped, "\\x{:02x}", u32::from(c));
            }
            _ => escaped.extend(c.escape_unicode()),
        }
    }
    Cow::Owned(escaped)
}

/// Returns the first `max` characters of `text`, and how much was left out. A damaged file can be one endless line.
///
/// A run of zeros, which a power loss leaves, is written as `<80 zero bytes>`.
pub(crate) fn excerpt(text: &str, max: usize) -> Cow<'_, str> {
    const SHORTEST_ZERO_RUN: &str = "\0\0\0\0";
    if text.len() <= max && !text.contains(SHORTEST_ZERO_RUN) {
        return Cow::Borrowed(text);
    }
    let mut result = String::new();
    let mut count = 0;
    let mut rest = text;
    while count < max
        && let Some(c) = rest.chars().next()
    {
        if rest.starts_with(SHORTEST_ZERO_RUN) {
            let after_zeros = rest.trim_start_matches('\0');
            let label = format!("<{} zero bytes>", rest.len() - after_zeros.len());
            result.push_str(&label);
            count += label.len();
            rest = after_zeros;
        } else {
            result.push(c);
            count += 1;
            rest = rest.split_at(c.len_utf8()).1;
        }
    }
    if !rest.is_empty() {
        let _ = write!(result, "... ({} more bytes)", rest.len());
    }
    Cow::Owned(result)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn controls_are_escaped_and_letters_are_kept() {
        assert_eq!(printable("a\x1b]0;T\x07\r\n\u{9b}\u{202e}日本\\"), r"a\x1b]0;T\x07\r\n\u{9b}\u{202e}日本\");
    }

    #[test]
    fn an_excerpt_says_how_much_is_missing() {
        assert_eq!(excerpt("äöü", 3), "äöü");
        assert_eq!(excerpt("äöü", 1), "ä... (4 more bytes)");
    }

    proptest! {
        #[test]
        fn any_text_becomes_printable(chars in prop::collection::vec(any::<char>(), 0..20)) {
            let text: String = chars.into_iter().collect();
            let once = printable(&text);
            prop_assert!(once.chars().all(|c| c == '\t' || !c.is_control()));
            prop_assert_eq!(printable(&once), once.as_ref());
        }
    }
}
