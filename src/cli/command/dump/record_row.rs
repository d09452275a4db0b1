//! The row of a data record. It borrows the record and is written in pieces, because its text can take gigabytes.

use std::fmt::{self, Display, Write as _};

use serde::ser::{Serialize, SerializeMap as _, Serializer};

use crate::present::dump::{Row, write_text};
use crate::present::records::coordinator::Coordinator;

/// How record values are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordKind {
    /// The values are application data, and are shown as they are.
    Data,
    /// The records are those of a coordinator.
    Coordinator(Coordinator),
    /// The values are KRaft metadata records.
    Metadata,
}

/// A header's name, and its value unless that is null.
type Header<'a> = (&'a [u8], Option<&'a [u8]>);

pub(super) struct RecordRow<'a, H> {
    /// The fields before the key.
    head: Row,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
    /// Whether `head` has the fields of the key and of the value. Only JSON then has their bytes too.
    is_decoded: [bool; 2],
    /// `None` for magic 0 and 1, which have no headers.
    headers: Option<Headers<H>>,
}

/// A function that returns a record's headers.
pub(super) struct Headers<H>(pub(super) H);

/// Bytes as they are shown.
enum Field<'a> {
    Null,
    Text(&'a str),
    /// Bytes that are not UTF-8, after a prefix.
    Hex(&'static str, &'a [u8]),
}

impl<'a> Field<'a> {
    fn of(bytes: Option<&'a [u8]>, hex_prefix: &'static str) -> Self {
        bytes.map_or(Self::Null, |bytes| str::from_utf8(bytes).map_or(Self::Hex(hex_prefix, bytes), Self::Text))
    }

    fn of_header((name, value): Header<'a>) -> [Self; 2] {
        [Self::of(Some(name), "0x"), Self::of(value, "0x")]
    }
}

impl Display for Field<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("-"),
            Self::Text(text) => write_text(f, text),
            Self::Hex(prefix, bytes) => {
                f.write_str(prefix)?;
                let digit = |nibble: u8| char::from_digit(nibble.into(), 16).unwrap_or_default();
                bytes.iter().try_for_each(|byte| {
                    f.write_char(digit(byte >> 4))?;
                    f.write_char(digit(byte & 0x0f))
                })
            }
        }
    }
}

impl Serialize for Field<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_none(),
            Self::Text(text) => serializer.serialize_str(text),
            Self::Hex(..) => serializer.collect_str(self),
        }
    }
}

impl<'a, H: Fn() -> I, I: Iterator<Item = Header<'a>>> Serialize for Headers<H> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0().map(Field::of_header))
    }
}

impl<'a, H> RecordRow<'a, H> {
    pub(super) fn new(
        mut head: Row,
        key: Option<&'a [u8]>,
        value: Option<&'a [u8]>,
        headers: Option<Headers<H>>,
        kind: RecordKind,
    ) -> Self {
        let mut is_decoded = [false; 2];
        if let RecordKind::Coordinator(coordinator) = kind
            && let Some(record) = coordinator.decode(key, value)
        {
            is_decoded = [true, record.value.is_some()];
            head = head.with("type", record.name);
            for fields in std::iter::once(record.key).chain(record.value) {
                head.append(fields);
            }
        }
        Self { head, key, value, is_decoded, headers }
    }

    /// Returns the key and the value. One that is not UTF-8 has a name that ends in `_hex`.
    fn fields(&self) -> [(&'static str, Field<'a>); 2] {
        let named = |text, hex, bytes| match Field::of(bytes, "") {
            field @ Field::Hex(..) => (hex, field),
            field => (text, field),
        };
        [named("key", "key_hex", self.key), named("value", "value_hex", self.value)]
    }
}

impl<'a, H: Fn() -> I, I: Iterator<Item = Header<'a>>> Display for RecordRow<'a, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.head.fmt(f)?;
        for ((name, field), is_decoded) in self.fields().into_iter().zip(self.is_decoded) {
            if !is_decoded {
                write!(f, "  {name} {field}")?;
            }
        }
        let Some(Headers(headers)) = &self.headers else {
            return Ok(());
        };
        f.write_str("  headers [")?;
        for (index, [name, value]) in headers().map(Field::of_header).enumerate() {
            let comma = if index == 0 { "" } else { "," };
            write!(f, "{comma}[{name},{value}]")?;
        }
        f.write_char(']')
    }
}

impl<'a, H: Fn() -> I, I: Iterator<Item = Header<'a>>> Serialize for RecordRow<'a, H> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        self.head.serialize_entries(&mut map)?;
        for (name, field) in self.fields() {
            map.serialize_entry(name, &field)?;
        }
        if let Some(headers) = &self.headers {
            map.serialize_entry("headers", headers)?;
        }
        map.end()
    }
}
