//! Text as it arrives from other tools and hosts: compressed, in UTF-16, colored, or with JSON among other output.

mod encoding;
mod hosts;
mod json;

use std::borrow::Cow;

pub use encoding::decode;
pub(crate) use encoding::{TextDecoder, TextError};
pub use hosts::host_output;
pub(crate) use json::{JsonNesting, split_into_parts};

/// The character that editors on Windows put at the start of a file.
pub(crate) const BYTE_ORDER_MARK: char = '\u{feff}';

/// Removes the escape sequences that set colors or clear the line. All other control characters stay.
pub(crate) fn without_colors(text: &str) -> Cow<'_, str> {
    if memchr::memchr(0x1b, text.as_bytes()).is_none() {
        return Cow::Borrowed(text);
    }
    let mut pieces = text.split('\x1b');
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let after_color = piece.strip_prefix('[').and_then(|rest| {
            let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';' || c == ':');
            rest.strip_prefix(['m', 'K'])
        });
        // `tput sgr0` also selects the ASCII character set.
        if let Some(rest) = after_color.or_else(|| piece.strip_prefix("(B")) {
            plain.push_str(rest);
        } else {
            plain.push('\x1b');
            plain.push_str(piece);
        }
    }
    Cow::Owned(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colors_are_removed() {
        assert_eq!(without_colors("\x1b[0;32ma\x1b(B\x1b[m\x1b[K b"), "a b");
        let title = "a\x1b]0;T\x07\x1b[2J\x1b";
        assert_eq!(without_colors(title), title);
    }
}
