//! Validates the array counts and string lengths of a response before it is decoded.
//!
//! `kafka-protocol` reserves memory for an array's declared count before it reads any element, so a faulty or hostile
//! peer could abort the process. A response that passes this check contains every element that it declares.

use crate::format::{Cursor, FormatError};

/// The wire layout of an API's response, for all versions.
#[derive(Debug, Clone, Copy)]
pub struct Shape {
    /// The first version with compact lengths and tagged fields.
    pub(super) flexible: i16,
    pub(super) fields: &'static [ShapeField],
    /// The tagged fields that the message's decoder knows; others are skipped by their size.
    pub(super) tagged: &'static [(u32, Kind)],
}

/// A field and the inclusive range of versions that have it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ShapeField {
    since: i16,
    until: i16,
    kind: Kind,
}

/// The wire type of a field.
#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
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
    TaggedArray(&'static [ShapeField], &'static [(u32, Kind)]),
    Struct(&'static [ShapeField]),
    /// A nullable array of values of this many bytes each.
    Numbers(usize),
}

/// Returns a field of all versions.
pub(super) const fn all(kind: Kind) -> ShapeField {
    since(0, kind)
}

/// Returns a field that exists from version `since`.
pub(super) const fn since(since: i16, kind: Kind) -> ShapeField {
    between(since, i16::MAX, kind)
}

/// Returns a field of the versions `since` to `until`.
pub(super) const fn between(since: i16, until: i16, kind: Kind) -> ShapeField {
    ShapeField { since, until, kind }
}

impl Shape {
    /// Checks that `message` has exactly the layout of `version`, with no trailing bytes.
    pub fn check(&self, message: &[u8], version: i16) -> Result<(), FormatError> {
        let mut walk = Walk { cursor: Cursor::new(message), version, compact: version >= self.flexible };
        walk.structure(self.fields, self.tagged)?;
        walk.cursor.expect_end()
    }
}

/// The size of a length prefix in versions that are not flexible.
#[derive(Debug, Clone, Copy)]
enum Width {
    Two,
    Four,
}

struct Walk<'a> {
    cursor: Cursor<'a>,
    version: i16,
    compact: bool,
}

impl Walk<'_> {
    fn structure(&mut self, fields: &'static [ShapeField], tagged: &'static [(u32, Kind)]) -> Result<(), FormatError> {
        for field in fields {
            if (field.since..=field.until).contains(&self.version) {
                self.kind(field.kind)?;
            }
        }
        if self.compact { self.tags(tagged) } else { Ok(()) }
    }

    fn kind(&mut self, kind: Kind) -> Result<(), FormatError> {
        match kind {
            Kind::Fixed(len) => self.cursor.bytes(len).map(|_| ()),
            Kind::Text => {
                let len = self.length(Width::Two)?;
                self.cursor.bytes(len).map(|_| ())
            }
            Kind::Texts => (0..self.length(Width::Four)?).try_for_each(|_| self.kind(Kind::Text)),
            Kind::Bytes => {
                let len = self.length(Width::Four)?;
                self.cursor.bytes(len).map(|_| ())
            }
            // The decoder treats any value other than 1 as absent.
            Kind::Optional(fields) => match self.cursor.i8()? {
                1 => self.structure(fields, &[]),
                _ => Ok(()),
            },
            Kind::Array(fields) => self.kind(Kind::TaggedArray(fields, &[])),
            Kind::TaggedArray(fields, tagged) => {
                (0..self.length(Width::Four)?).try_for_each(|_| self.structure(fields, tagged))
            }
            Kind::Struct(fields) => self.structure(fields, &[]),
            Kind::Numbers(len) => {
                let position = self.cursor.position();
                let count = self.length(Width::Four)?;
                let bytes = count
                    .checked_mul(len)
                    .ok_or(FormatError::InvalidLength { length: i64::try_from(count).unwrap_or(i64::MAX), position })?;
                self.cursor.bytes(bytes).map(|_| ())
            }
        }
    }

    /// Reads a count or length, with null as 0. `old` is its size in versions that are not flexible.
    fn length(&mut self, old: Width) -> Result<usize, FormatError> {
        let position = self.cursor.position();
        let length = match old {
            _ if self.compact => i64::from(self.cursor.unsigned_varint()?) - 1,
            Width::Two => i64::from(self.cursor.i16()?),
            Width::Four => i64::from(self.cursor.i32()?),
        };
        match length {
            -1 => Ok(0),
            _ => usize::try_from(length).map_err(|_| FormatError::InvalidLength { length, position }),
        }
    }

    fn tags(&mut self, known: &'static [(u32, Kind)]) -> Result<(), FormatError> {
        for _ in 0..self.cursor.unsigned_varint()? {
            let tag = self.cursor.unsigned_varint()?;
            let position = self.cursor.position();
            let size = self.cursor.unsigned_varint()?;
            let Some((_, kind)) = known.iter().find(|(known, _)| *known == tag) else {
                let size = usize::try_from(size).unwrap_or(usize::MAX);
                self.cursor.bytes(size)?;
                continue;
            };
            // The decoder reads a known tag by its fields and ignores the declared size, so the two must agree.
            let begin = self.cursor.position();
            self.kind(*kind)?;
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
        flexible: 2,
        fields: &[all(Kind::Array(&[all(Kind::Text), all(Kind::Numbers(4))])), since(1, Kind::Fixed(1))],
        tagged: &[(0, Kind::Numbers(2))],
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
