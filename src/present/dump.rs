//! The rows that `krescue dump` prints for the contents of a Kafka file. A row has the same fields as text and as JSON.

use std::fmt::{self, Write as _};

use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::format::metadata_record::BrokerIds;
use crate::terms::{LeaderEpoch, Offset, Timestamp};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    Number(i128),
    Text(String),
    List(Vec<Value>),
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_none(),
            Self::Bool(value) => serializer.serialize_bool(*value),
            Self::Number(value) => serializer.serialize_i128(*value),
            Self::Text(value) => serializer.serialize_str(value),
            Self::List(values) => serializer.collect_seq(values),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("-"),
            Self::Bool(true) => f.write_str("yes"),
            Self::Bool(false) => f.write_str("no"),
            Self::Number(value) => value.fmt(f),
            Self::Text(text) => write_text(f, text),
            Self::List(values) => {
                f.write_char('[')?;
                for (index, value) in values.iter().enumerate() {
                    let comma = if index == 0 { "" } else { "," };
                    write!(f, "{comma}{value}")?;
                }
                f.write_char(']')
            }
        }
    }
}

/// Writes `text`, in quotes and with escapes unless it is one word without control characters.
pub(crate) fn write_text(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    let is_safe = |letter: char| !letter.is_whitespace() && !letter.is_control() && letter != '"';
    if !text.is_empty() && text != "-" && text.chars().all(is_safe) {
        f.write_str(text)
    } else {
        fmt::Debug::fmt(text, f)
    }
}

macro_rules! number {
    ($($from:ty),*) => {
        $(impl From<$from> for Value {
            fn from(value: $from) -> Self {
                Self::Number(value.into())
            }
        })*
    };
}

number!(i8, i16, i32, i64, u8, u32, u64);

impl From<usize> for Value {
    fn from(value: usize) -> Self {
        Self::Number(i128::try_from(value).unwrap_or(i128::MAX))
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<&str> for Value {
    fn from(value: &str) -> Self {
        Self::Text(value.to_owned())
    }
}

impl From<String> for Value {
    fn from(value: String) -> Self {
        Self::Text(value)
    }
}

impl From<Offset> for Value {
    fn from(value: Offset) -> Self {
        value.0.into()
    }
}

impl From<LeaderEpoch> for Value {
    fn from(value: LeaderEpoch) -> Self {
        value.0.into()
    }
}

impl From<Timestamp> for Value {
    fn from(value: Timestamp) -> Self {
        if value == Timestamp::NONE {
            return Self::Null;
        }
        Self::Text(value.rfc3339())
    }
}

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl<T: Into<Value>> From<Vec<T>> for Value {
    fn from(values: Vec<T>) -> Self {
        Self::List(values.into_iter().map(Into::into).collect())
    }
}

impl From<BrokerIds> for Value {
    fn from(ids: BrokerIds) -> Self {
        ids.into_vec().into()
    }
}

/// A row: its kind, then names and values in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DumpRow {
    kind: &'static str,
    fields: Vec<(&'static str, Value)>,
}

impl DumpRow {
    pub(crate) fn new(kind: &'static str) -> Self {
        Self { kind, fields: vec![] }
    }

    #[must_use]
    pub(crate) fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        self.fields.push((name, value.into()));
        self
    }

    pub(crate) fn fields_text(&self, skipped: usize) -> String {
        let fields = self.fields.iter().skip(skipped).map(|(name, value)| format!("{name} {value}"));
        fields.collect::<Vec<_>>().join("  ")
    }

    pub(crate) fn values_text(&self) -> String {
        self.fields.iter().map(|(_, value)| value.to_string()).collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.fields.extend(other.fields);
    }

    /// Adds the kind and the fields to a JSON object.
    pub(crate) fn serialize_entries<M: SerializeMap>(&self, map: &mut M) -> Result<(), M::Error> {
        map.serialize_entry("kind", self.kind)?;
        self.fields.iter().try_for_each(|(name, value)| map.serialize_entry(name, value))
    }
}

impl Serialize for DumpRow {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.fields.len() + 1))?;
        self.serialize_entries(&mut map)?;
        map.end()
    }
}

impl fmt::Display for DumpRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind)?;
        for (name, value) in &self.fields {
            write!(f, "  {name} {value}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_json_have_the_same_fields_in_the_same_order() {
        let row = DumpRow::new("batch")
            .with("position", 0_u64)
            .with("max_timestamp", Timestamp(1_700_000_000_000))
            .with("base_timestamp", Timestamp::NONE)
            .with("crc_ok", true)
            .with("key", "a b\n")
            .with("isr", vec![1, 2]);
        assert_eq!(
            row.to_string(),
            "batch  position 0  max_timestamp 2023-11-14T22:13:20.000Z  base_timestamp -  \
             crc_ok yes  key \"a b\\n\"  isr [1,2]"
        );
        assert_eq!(
            serde_json::to_string(&row).unwrap(),
            r#"{"kind":"batch","position":0,"max_timestamp":"2023-11-14T22:13:20.000Z","base_timestamp":null,"crc_ok":true,"key":"a b\n","isr":[1,2]}"#
        );
    }

    #[test]
    fn a_value_cannot_steer_the_terminal() {
        assert_eq!(Value::from("\u{1b}[2J").to_string(), r#""\u{1b}[2J""#);
        assert_eq!(Value::from("").to_string(), r#""""#);
    }
}
