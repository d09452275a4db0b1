//! Shows a key, a value or a header as JSON, text or hex. No result has a character that a terminal would act on.

use std::fmt::Write as _;

use crate::plan::retention::is_internal;
use crate::present::text;
use crate::terms::printable::printable;

/// A preview covers at most this many bytes.
const PREVIEW_LEN: usize = 400;
const HEX_ROW: usize = 16;
/// Deeper JSON is not indented further.
const MAX_DEPTH: usize = 16;

/// The first bytes of a key, a value or a header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Payload {
    head: Vec<u8>,
    /// The whole length; `None` for null.
    len: Option<usize>,
    may_have_schema: bool,
    /// The stored length, if `head` is the decoded text of one of Kafka's own records.
    decoded_from: Option<usize>,
}

impl Payload {
    /// Keeps at most `limit` of `bytes`.
    pub(crate) fn new(bytes: Option<&[u8]>, limit: usize) -> Self {
        let head = bytes.map_or(&[][..], |bytes| bytes.get(..limit).unwrap_or(bytes));
        Self { head: head.to_vec(), len: bytes.map(<[u8]>::len), may_have_schema: true, decoded_from: None }
    }

    /// Notes the record's topic. Kafka and MirrorMaker 2 start their own records with a version, which is no schema id.
    pub(crate) fn of_topic(mut self, topic: &str) -> Self {
        let is_of_mirror = matches!(topic.rsplit('.').next(), Some("heartbeats" | "internal"));
        self.may_have_schema = !is_internal(topic) && !is_of_mirror;
        self
    }

    /// Notes the stored bytes that this text was decoded from, if any.
    pub(crate) fn decoded_from(mut self, stored: Option<&[u8]>) -> Self {
        self.decoded_from = stored.map(<[u8]>::len);
        self
    }

    /// Returns the size of binary data, and its beginning in hex.
    pub(super) fn summary(bytes: &[u8]) -> String {
        let head = bytes.get(..PREVIEW_LEN).unwrap_or(bytes);
        let more = if head.len() < bytes.len() { " ..." } else { "" };
        format!("{}: 0x{}{more}", text::bytes(bytes.len() as u64), hex(head))
    }

    pub(crate) fn is_null(&self) -> bool {
        self.len.is_none()
    }

    fn is_cut(&self) -> bool {
        self.len.is_some_and(|len| len > self.head.len())
    }

    fn as_text(&self) -> Option<&str> {
        let text = match str::from_utf8(&self.head) {
            Ok(text) => text,
            Err(error) if self.is_cut() && error.error_len().is_none() => {
                str::from_utf8(self.head.get(..error.valid_up_to())?).ok()?
            }
            Err(_) => return None,
        };
        (!text.contains(|c| c < '\x07')).then_some(text)
    }

    /// Returns the id of Confluent's wire format: a zero byte, then the id. Eight bytes are more likely a number.
    fn schema_id(&self) -> Option<u32> {
        match self.head[..] {
            [0, 0, a, b, c, _, ..] if self.may_have_schema && self.len != Some(8) => {
                Some(u32::from_be_bytes([0, a, b, c])).filter(|id| *id > 0)
            }
            _ => None,
        }
    }

    /// Returns the beginning in one line.
    pub(crate) fn preview(&self) -> String {
        match (self.len, self.as_text()) {
            (None, _) => "(null)".to_owned(),
            (Some(0), _) => "(empty)".to_owned(),
            (_, Some(text)) => escaped(text.split_at(text.floor_char_boundary(PREVIEW_LEN)).0),
            (_, None) => {
                let hex = hex(self.head.get(..PREVIEW_LEN / 4).unwrap_or(&self.head));
                match self.schema_id() {
                    Some(id) => format!("(schema id {id}) 0x{hex}"),
                    None => format!("0x{hex}"),
                }
            }
        }
    }

    /// Returns the format and the size, and the content line by line.
    pub(crate) fn full(&self) -> (String, Vec<String>) {
        let Some(len) = self.len else {
            return ("null".to_owned(), Vec::new());
        };
        let (format, lines) = match (self.as_text(), self.schema_id()) {
            (Some(text), _) if is_json(text) => ("JSON".to_owned(), indented(text)),
            (Some(text), _) => ("text".to_owned(), text.split('\n').map(escaped).collect()),
            (None, Some(id)) => (format!("binary, schema id {id}"), hex_dump(&self.head)),
            (None, None) => ("binary".to_owned(), hex_dump(&self.head)),
        };
        let (format, len) = self.decoded_from.map_or((format.as_str(), len), |stored_len| ("decoded", stored_len));
        let mut label = format!("{format}, {}", text::bytes(len as u64));
        if self.is_cut() {
            let shown = text::bytes(self.head.len() as u64);
            let _ = write!(label, ". These are the first {shown}. An export has all");
        }
        (label, lines)
    }
}

fn escaped(text: &str) -> String {
    printable(text).replace('\t', "\\t")
}

fn hex(bytes: &[u8]) -> String {
    let pairs: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    pairs.join(" ")
}

fn hex_dump(bytes: &[u8]) -> Vec<String> {
    let letter = |byte: &u8| match byte {
        b' '..=b'~' => char::from(*byte),
        _ => '.',
    };
    let line = |(index, row): (usize, &[u8])| {
        let letters: String = row.iter().map(letter).collect();
        format!("{:>5}  {:<47}  {letters}", index * HEX_ROW, hex(row))
    };
    bytes.chunks(HEX_ROW).enumerate().map(line).collect()
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok()
}

/// Indents valid JSON. Parsing it would reorder the fields and round large numbers.
fn indented(json: &str) -> Vec<String> {
    let mut out = String::new();
    let mut depth = 0_usize;
    let new_line = |out: &mut String, depth: usize| {
        out.push('\n');
        out.push_str(&"  ".repeat(depth.min(MAX_DEPTH)));
    };
    let mut chars = json.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' => {
                out.push(c);
                while let Some(c) = chars.next() {
                    out.push(c);
                    match c {
                        '\\' => out.extend(chars.next()),
                        '"' => break,
                        _ => {}
                    }
                }
            }
            '{' | '[' => {
                out.push(c);
                if let Some(end) = chars.next_if(|next| matches!(next, '}' | ']')) {
                    out.push(end);
                } else {
                    depth += 1;
                    new_line(&mut out, depth);
                }
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                new_line(&mut out, depth);
                out.push(c);
            }
            ',' => {
                out.push(c);
                new_line(&mut out, depth);
            }
            ':' => out.push_str(": "),
            _ if c.is_whitespace() => {}
            _ => out.push(c),
        }
    }
    out.split('\n').map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::terms::printable::is_unprintable;

    fn of(bytes: &[u8]) -> Payload {
        Payload::new(Some(bytes), 64)
    }

    #[test]
    fn json_keeps_its_order_its_numbers_and_its_strings() {
        let (_, lines) = of(br#"{"z":[],"a":{"n":12345678901234567890123,"s":"\",{ "}}"#).full();
        let expected = r#"{
  "z": [],
  "a": {
    "n": 12345678901234567890123,
    "s": "\",{ "
  }
}"#;
        assert_eq!(lines.join("\n"), expected);
    }

    #[test]
    fn binary_is_hex_and_a_cut_character_is_still_text() {
        assert_eq!(of(b"\0\0\0\0\x2a\x0c").preview(), "(schema id 42) 0x00 00 00 00 2a 0c");
        assert_eq!(of(&1_796_047_351_000_i64.to_be_bytes()).schema_id(), None);
        assert_eq!(Payload::new(Some("aä".as_bytes()), 2).preview(), "a");
        assert_eq!(of(b"a\x1b[2J\tb").preview(), r"a\x1b[2J\tb");
    }

    #[test]
    fn kafkas_own_records_have_no_schema_id() {
        let id = |topic| of(b"\0\0\0\0\x2a\x0c").of_topic(topic).schema_id();
        let own = ["__consumer_offsets", "__share_group_state", "heartbeats", "east.checkpoints.internal"];
        assert_eq!(own.map(id), [None; 4]);
        assert_eq!(id("orders"), Some(42));
    }

    #[test]
    fn decoded_text_is_labelled_with_the_stored_size() {
        assert_eq!(of(b"state Empty").decoded_from(Some(b"abc")).full().0, "decoded, 3 B");
    }

    proptest! {
        #[test]
        fn nothing_can_control_a_terminal(text in ".*|(\\[\"[\u{80}-\u{9f}\u{202e}]\"\\])|[\x07-\x1f]*", bytes in any::<Vec<u8>>()) {
            for payload in [of(text.as_bytes()), of(&bytes)] {
                let shown = payload.full().1.concat() + &payload.preview();
                prop_assert!(!shown.contains(is_unprintable), "{shown:?}");
            }
        }
    }
}
