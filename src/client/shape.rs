//! Validates the array counts and string lengths of a response before it is decoded.
//!
//! `kafka-protocol` reserves memory for an array's declared count before it reads any element, so a faulty or hostile
//! peer could abort the process. A response that passes this check contains every element that it declares.

use crate::format::{Cursor, FormatError};

/// The wire layout of an API's response, for all versions.
#[derive(Debug, Clone, Copy)]
pub struct Shape {
    /// From this version on, lengths are compact and structs have tagged fields.
    pub(super) first_flexible_version: i16,
    pub(super) fields: &'static [ShapeField],
    pub(super) tagged: TaggedFields,
}

/// The tagged fields that the decoder knows, by tag. Others are skipped by their size.
type TaggedFields = &'static [(u32, WireType)];

/// A field and the inclusive range of versions that have it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ShapeField {
    since: i16,
    until: i16,
    kind: WireType,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum WireType {
    /// A value of this many bytes.
    Fixed(usize),
    /// A nullable string.
    Text,
    /// A nullable array of strings.
    Texts,
    /// A nullable byte array.
    Bytes,
    /// A presence byte, followed by a struct if it is 1.
    Optional(&'static [ShapeField]),
    /// A nullable array of structs with these fields.
    Array(&'static [ShapeField]),
    /// Like `Array`, for structs with tagged fields that the decoder knows.
    TaggedArray(&'static [ShapeField], TaggedFields),
    Struct(&'static [ShapeField]),
    /// A nullable array of values of this many bytes each.
    Numbers(usize),
}

pub(super) const fn all(kind: WireType) -> ShapeField {
    since(0, kind)
}

pub(super) const fn since(since: i16, kind: WireType) -> ShapeField {
    between(since, i16::MAX, kind)
}

pub(super) const fn between(since: i16, until: i16, kind: WireType) -> ShapeField {
    ShapeField { since, until, kind }
}

impl Shape {
    /// Checks that `message` has exactly the layout of `version`, with no trailing bytes.
    pub fn check(&self, message: &[u8], version: i16) -> Result<(), FormatError> {
        let mut check =
            ShapeCheck { cursor: Cursor::new(message), version, is_flexible: version >= self.first_flexible_version };
        check.skip_struct(self.fields, self.tagged)?;
        check.cursor.expect_end()
    }
}

/// The size of a length prefix in versions that are not flexible.
#[derive(Debug, Clone, Copy)]
enum LengthPrefix {
    I16,
    I32,
}

/// Skips over a message field by field, and fails where the bytes do not fit the layout.
struct ShapeCheck<'a> {
    cursor: Cursor<'a>,
    version: i16,
    is_flexible: bool,
}

impl ShapeCheck<'_> {
    fn skip_struct(&mut self, fields: &'static [ShapeField], tagged: TaggedFields) -> Result<(), FormatError> {
        for field in fields {
            if (field.since..=field.until).contains(&self.version) {
                self.skip_value(field.kind)?;
            }
        }
        if self.is_flexible { self.skip_tagged_fields(tagged) } else { Ok(()) }
    }

    fn skip_value(&mut self, kind: WireType) -> Result<(), FormatError> {
        match kind {
            WireType::Fixed(len) => self.cursor.bytes(len).map(drop),
            WireType::Text => self.skip_sized(LengthPrefix::I16),
            WireType::Texts => {
                (0..self.read_length(LengthPrefix::I32)?).try_for_each(|_| self.skip_value(WireType::Text))
            }
            WireType::Bytes => self.skip_sized(LengthPrefix::I32),
            // The decoder treats any value other than 1 as absent.
            WireType::Optional(fields) => match self.cursor.i8()? {
                1 => self.skip_struct(fields, &[]),
                _ => Ok(()),
            },
            WireType::Array(fields) => self.skip_value(WireType::TaggedArray(fields, &[])),
            WireType::TaggedArray(fields, tagged) => {
                (0..self.read_length(LengthPrefix::I32)?).try_for_each(|_| self.skip_struct(fields, tagged))
            }
            WireType::Struct(fields) => self.skip_struct(fields, &[]),
            WireType::Numbers(len) => {
                let position = self.cursor.position();
                let count = self.read_length(LengthPrefix::I32)?;
                let bytes = count
                    .checked_mul(len)
                    .ok_or(FormatError::InvalidLength { length: i64::try_from(count).unwrap_or(i64::MAX), position })?;
                self.cursor.bytes(bytes).map(|_| ())
            }
        }
    }

    fn skip_sized(&mut self, prefix: LengthPrefix) -> Result<(), FormatError> {
        let len = self.read_length(prefix)?;
        self.cursor.bytes(len).map(drop)
    }

    /// Reads a count or length, with null as 0. `prefix` is its size in versions that are not flexible.
    fn read_length(&mut self, prefix: LengthPrefix) -> Result<usize, FormatError> {
        let position = self.cursor.position();
        let length = match prefix {
            _ if self.is_flexible => i64::from(self.cursor.unsigned_varint()?) - 1,
            LengthPrefix::I16 => i64::from(self.cursor.i16()?),
            LengthPrefix::I32 => i64::from(self.cursor.i32()?),
        };
        match length {
            -1 => Ok(0),
            _ => usize::try_from(length).map_err(|_| FormatError::InvalidLength { length, position }),
        }
    }

    fn skip_tagged_fields(&mut self, known_tags: TaggedFields) -> Result<(), FormatError> {
        for _ in 0..self.cursor.unsigned_varint()? {
            let tag = self.cursor.unsigned_varint()?;
            let position = self.cursor.position();
            let size = self.cursor.unsigned_varint()?;
            let Some((_, kind)) = known_tags.iter().find(|(known_tag, _)| *known_tag == tag) else {
                let size = usize::try_from(size).unwrap_or(usize::MAX);
                self.cursor.bytes(size)?;
                continue;
            };
            // The decoder reads a known tag by its fields and ignores the declared size, so the two must agree.
            let begin = self.cursor.position();
            self.skip_value(*kind)?;
            if self.cursor.position() - begin != usize::try_from(size).unwrap_or(usize::MAX) {
                return Err(FormatError::InvalidLength { length: i64::from(size), position });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: Shape = Shape {
        first_flexible_version: 2,
        fields: &[
            all(WireType::Array(&[all(WireType::Text), all(WireType::Numbers(4))])),
            since(1, WireType::Fixed(1)),
        ],
        tagged: &[(0, WireType::Numbers(2))],
    };

    #[test]
    fn an_array_must_contain_its_declared_count() {
        let good = [0, 0, 0, 1, 0, 1, b'a', 0, 0, 0, 1, 0, 0, 0, 7];
        assert_eq!(OLD.check(&good, 0), Ok(()));
        assert!(OLD.check(&good, 1).is_err(), "a field is missing");
        let mut bad = good;
        bad[0] = 0x7f;
        assert!(OLD.check(&bad, 0).is_err());
        let mut bad = good;
        bad[7] = 0x7f;
        assert!(OLD.check(&bad, 0).is_err());
    }

    #[test]
    fn compact_arrays_and_known_tags_are_walked_too() {
        let good = [2, 2, b'a', 2, 0, 0, 0, 7, 0, 1, 1, 0, 3, 2, 0, 9];
        assert_eq!(OLD.check(&good, 2), Ok(()));
        let huge = [2, 2, b'a', 2, 0, 0, 0, 7, 0, 1, 1, 0, 3, 0xff, 0xff, 0x7f];
        assert!(OLD.check(&huge, 2).is_err());
    }
}
