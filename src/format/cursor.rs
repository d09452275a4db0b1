//! Bounds-checked reading of Kafka's primitives, and the error of every decoder.
//!
//! Fixed integers are big-endian. Variable-length integers are those of Kafka's `ByteUtils`: seven bits a byte, lowest
//! first, at most 5 bytes for 32 bits and 10 for 64; bits that do not fit are dropped, as Java's shifts drop them.
//!
//! Messages and schemas that are not flexible use these primitives:
//!
//! ```text
//! string   i16 length, UTF-8; −1 null
//! bytes    i32 length, bytes; −1 null
//! array    i32 count, items;  −1 null
//! ```
//!
//! Flexible messages, such as KRaft's records, use the compact ones:
//!
//! ```text
//! string   uvarint length + 1, UTF-8; 0 null
//! array    uvarint count + 1, items;  0 null
//! uuid     16 bytes
//! struct   its fields, then tagged ones: uvarint count, each uvarint tag, uvarint size, bytes
//! ```

use crate::terms::Uuid;

/// A decoding error.
///
/// Every `position` counts from the first byte that the decoder was given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    #[error("the field at byte {position} needs {needed} bytes, but only {available} are left")]
    Torn { needed: usize, available: usize, position: usize },
    /// A variable-length integer does not end within its maximum length.
    #[error("variable-length integer at byte {position} is unterminated")]
    InvalidVarint { position: usize },
    /// A length or count is below what its field allows.
    #[error("invalid length {length} at byte {position}")]
    InvalidLength { length: i64, position: usize },
    #[error("the string at byte {position} is not UTF-8")]
    InvalidUtf8 { position: usize },
    #[error("unexpected null at byte {position}")]
    UnexpectedNull { position: usize },
    #[error("unknown version {version} at byte {position}")]
    UnknownVersion { version: i32, position: usize },
    #[error("{count} unexpected trailing bytes at byte {position}")]
    TrailingBytes { count: usize, position: usize },
}

/// A read position in a byte slice. Each successful read advances it.
#[derive(Debug, Clone, Copy)]
pub struct Cursor<'a> {
    bytes: &'a [u8],
    position: usize,
}

impl<'a> Cursor<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, position: 0 }
    }

    /// Returns how many bytes were read.
    pub fn position(&self) -> usize {
        self.position
    }

    pub(crate) fn remaining(&self) -> usize {
        self.bytes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Returns the bytes that are left, without reading them.
    pub(crate) fn rest(&self) -> &'a [u8] {
        self.bytes
    }

    /// Reads `count` bytes. Fails with `FormatError::Torn` if fewer are left.
    pub fn bytes(&mut self, count: usize) -> Result<&'a [u8], FormatError> {
        let (head, tail) = self.bytes.split_at_checked(count).ok_or_else(|| self.torn(count))?;
        self.bytes = tail;
        self.position += count;
        Ok(head)
    }

    /// Reads `N` bytes. Fails with `FormatError::Torn` if fewer are left.
    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], FormatError> {
        let (head, tail) = self.bytes.split_first_chunk::<N>().ok_or_else(|| self.torn(N))?;
        self.bytes = tail;
        self.position += N;
        Ok(*head)
    }

    pub(crate) fn i8(&mut self) -> Result<i8, FormatError> {
        self.array().map(i8::from_be_bytes)
    }

    pub(crate) fn i16(&mut self) -> Result<i16, FormatError> {
        self.array().map(i16::from_be_bytes)
    }

    pub(crate) fn u16(&mut self) -> Result<u16, FormatError> {
        self.array().map(u16::from_be_bytes)
    }

    pub(crate) fn i32(&mut self) -> Result<i32, FormatError> {
        self.array().map(i32::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32, FormatError> {
        self.array().map(u32::from_be_bytes)
    }

    pub(crate) fn i64(&mut self) -> Result<i64, FormatError> {
        self.array().map(i64::from_be_bytes)
    }

    /// Reads an unsigned variable-length integer of at most 5 bytes.
    #[inline]
    pub(crate) fn unsigned_varint(&mut self) -> Result<u32, FormatError> {
        // Most varints have one byte. This fast path is small enough to inline into every record decoder.
        if let [byte @ ..0x80, rest @ ..] = self.bytes {
            self.bytes = rest;
            self.position += 1;
            return Ok(u32::from(*byte));
        }
        // The length of a record or of a value often has two.
        if let [low, high @ ..0x80, rest @ ..] = self.bytes {
            self.bytes = rest;
            self.position += 2;
            return Ok(u32::from(low & 0x7f) | u32::from(*high) << 7);
        }
        self.longer_varint()
    }

    #[inline(never)]
    fn longer_varint(&mut self) -> Result<u32, FormatError> {
        let start = self.position;
        let mut value = 0_u32;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.array()?;
            value |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(FormatError::InvalidVarint { position: start })
    }

    /// Reads an unsigned variable-length integer of at most 10 bytes.
    #[inline]
    pub(crate) fn unsigned_varlong(&mut self) -> Result<u64, FormatError> {
        let start = self.position;
        let mut value = 0_u64;
        for shift in (0..=63).step_by(7) {
            let [byte] = self.array()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(FormatError::InvalidVarint { position: start })
    }

    /// Reads a zigzag variable-length integer of at most 5 bytes.
    #[inline]
    pub fn varint(&mut self) -> Result<i32, FormatError> {
        let raw = self.unsigned_varint()?;
        Ok((raw >> 1).cast_signed() ^ -((raw & 1).cast_signed()))
    }

    /// Reads a zigzag variable-length integer of at most 10 bytes.
    #[inline]
    pub fn varlong(&mut self) -> Result<i64, FormatError> {
        let raw = self.unsigned_varlong()?;
        Ok((raw >> 1).cast_signed() ^ -((raw & 1).cast_signed()))
    }

    fn torn(&self, needed: usize) -> FormatError {
        FormatError::Torn { needed, available: self.bytes.len(), position: self.position }
    }

    /// Reads a string of `length` bytes.
    #[inline]
    fn utf8(&mut self, length: usize) -> Result<&'a str, FormatError> {
        let position = self.position();
        std::str::from_utf8(self.bytes(length)?).map_err(|_| FormatError::InvalidUtf8 { position })
    }

    /// Reads a version of two bytes, and fails unless it is between 0 and `newest`.
    pub(crate) fn version(&mut self, newest: i16) -> Result<i16, FormatError> {
        let position = self.position();
        let version = self.i16()?;
        if !(0..=newest).contains(&version) {
            return Err(FormatError::UnknownVersion { version: i32::from(version), position });
        }
        Ok(version)
    }

    pub(crate) fn string(&mut self) -> Result<&'a str, FormatError> {
        let position = self.position();
        self.nullable_string()?.ok_or(FormatError::UnexpectedNull { position })
    }

    pub(crate) fn nullable_string(&mut self) -> Result<Option<&'a str>, FormatError> {
        let position = self.position();
        nullable_length(self.i16()?.into(), position)?.map(|length| self.utf8(length)).transpose()
    }

    /// Reads a length-prefixed byte array. Null yields an empty slice.
    pub(crate) fn sized_bytes(&mut self) -> Result<&'a [u8], FormatError> {
        match self.nullable_i32_length()? {
            Some(length) => self.bytes(length),
            None => Ok(&[]),
        }
    }

    /// Reads the length of bytes or the count of an array; `None` for null.
    pub(crate) fn nullable_i32_length(&mut self) -> Result<Option<usize>, FormatError> {
        let position = self.position();
        nullable_length(self.i32()?.into(), position)
    }

    pub(crate) fn compact_string(&mut self) -> Result<&'a str, FormatError> {
        let position = self.position();
        self.compact_nullable_string()?.ok_or(FormatError::UnexpectedNull { position })
    }

    pub(crate) fn compact_nullable_string(&mut self) -> Result<Option<&'a str>, FormatError> {
        self.compact_length()?.map(|length| self.utf8(length)).transpose()
    }

    /// Reads a compact array that may not be null, of items of `N` bytes each.
    #[inline]
    pub(crate) fn compact_chunks<const N: usize>(&mut self) -> Result<&'a [[u8; N]], FormatError> {
        let position = self.position();
        self.compact_nullable_chunks()?.ok_or(FormatError::UnexpectedNull { position })
    }

    /// Reads a compact array that may be null, of items of `N` bytes each.
    #[inline]
    pub(crate) fn compact_nullable_chunks<const N: usize>(&mut self) -> Result<Option<&'a [[u8; N]]>, FormatError> {
        let Some(count) = self.compact_length()? else {
            return Ok(None);
        };
        Ok(Some(self.bytes(count.saturating_mul(N))?.as_chunks().0))
    }

    /// Reads a compact array that may not be null, item by item; an item takes at least one byte.
    pub(crate) fn compact_array<T>(
        &mut self,
        mut item: impl FnMut(&mut Self) -> Result<T, FormatError>,
    ) -> Result<Vec<T>, FormatError> {
        let position = self.position();
        let count = self.compact_length()?.ok_or(FormatError::UnexpectedNull { position })?;
        if count > self.remaining() {
            return Err(FormatError::Torn { needed: count, available: self.remaining(), position });
        }
        (0..count).map(|_| item(self)).collect()
    }

    pub(crate) fn uuid(&mut self) -> Result<Uuid, FormatError> {
        self.array().map(Uuid)
    }

    /// Reads a bool. Kafka treats every non-zero byte as true.
    pub(crate) fn bool(&mut self) -> Result<bool, FormatError> {
        Ok(self.i8()? != 0)
    }

    /// Reads the tagged fields at the end of a struct. `field` is called for each and may leave bytes unread.
    pub(crate) fn tagged_fields(
        &mut self,
        mut field: impl FnMut(u32, &mut Cursor<'a>) -> Result<(), FormatError>,
    ) -> Result<(), FormatError> {
        for _ in 0..self.unsigned_varint()? {
            let tag = self.unsigned_varint()?;
            let size = self.unsigned_varint()? as usize;
            field(tag, &mut Cursor::new(self.bytes(size)?))?;
        }
        Ok(())
    }

    pub(crate) fn skip_tagged_fields(&mut self) -> Result<(), FormatError> {
        self.tagged_fields(|_, _| Ok(()))
    }

    /// Fails if bytes are left.
    pub(crate) fn expect_end(&self) -> Result<(), FormatError> {
        if self.is_empty() {
            return Ok(());
        }
        Err(FormatError::TrailingBytes { count: self.remaining(), position: self.position() })
    }

    #[inline]
    fn compact_length(&mut self) -> Result<Option<usize>, FormatError> {
        Ok((self.unsigned_varint()? as usize).checked_sub(1))
    }
}

/// Checks the length or count that is stored at `position`. −1 stands for null.
fn nullable_length(length: i64, position: usize) -> Result<Option<usize>, FormatError> {
    if length == -1 {
        return Ok(None);
    }
    usize::try_from(length).map(Some).map_err(|_| FormatError::InvalidLength { length, position })
}

/// Returns the little-endian number in the `len` bytes from `at`, for the formats that are not Kafka's.
pub(crate) fn little_endian(bytes: &[u8], at: usize, len: usize) -> Option<u64> {
    let digits = bytes.get(at..at + len)?.iter().rev();
    Some(digits.fold(0, |sum, byte| (sum << 8) | u64::from(*byte)))
}

pub(crate) fn put_unsigned_varint(out: &mut Vec<u8>, value: u32) {
    put_unsigned_varlong(out, u64::from(value));
}

pub(crate) fn put_unsigned_varlong(out: &mut Vec<u8>, mut value: u64) {
    loop {
        let [.., low] = value.to_be_bytes();
        value >>= 7;
        if value == 0 {
            out.push(low & 0x7f);
            return;
        }
        out.push(low | 0x80);
    }
}

/// Appends a zigzag variable-length integer.
pub(crate) fn put_varint(out: &mut Vec<u8>, value: i32) {
    put_unsigned_varint(out, (value << 1 ^ value >> 31).cast_unsigned());
}

/// Appends a zigzag variable-length integer.
pub(crate) fn put_varlong(out: &mut Vec<u8>, value: i64) {
    put_unsigned_varlong(out, (value << 1 ^ value >> 63).cast_unsigned());
}

/// Appends a length-prefixed string. It is truncated at 32,767 bytes, which no Kafka name reaches.
#[cfg(feature = "testing")]
pub(crate) fn put_string(out: &mut Vec<u8>, text: &str) {
    let length = i16::try_from(text.len()).unwrap_or(i16::MAX);
    out.extend(length.to_be_bytes());
    out.extend(text.bytes().take(usize::from(length.unsigned_abs())));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn zigzag_values_are_those_of_protocol_buffers() {
        for (value, bytes) in [
            (0, &[0x00][..]),
            (-1, &[0x01]),
            (1, &[0x02]),
            (63, &[0x7e]),
            (-64, &[0x7f]),
            (64, &[0x80, 0x01]),
            (i32::MAX, &[0xfe, 0xff, 0xff, 0xff, 0x0f]),
            (i32::MIN, &[0xff, 0xff, 0xff, 0xff, 0x0f]),
        ] {
            let mut out = Vec::new();
            put_varint(&mut out, value);
            assert_eq!(out, bytes);
            assert_eq!(Cursor::new(bytes).varint(), Ok(value));
            assert_eq!(Cursor::new(bytes).varlong(), Ok(i64::from(value)));
        }
    }

    #[test]
    fn an_overlong_varint_differs_from_an_incomplete_one() {
        assert_eq!(Cursor::new(&[0x80; 5]).varint(), Err(FormatError::InvalidVarint { position: 0 }));
        assert_eq!(Cursor::new(&[0x80; 4]).varint(), Err(FormatError::Torn { needed: 1, available: 0, position: 4 }));
        assert_eq!(Cursor::new(&[0xff; 10]).varlong(), Err(FormatError::InvalidVarint { position: 0 }));
    }

    #[test]
    fn bits_that_do_not_fit_are_dropped() {
        let bytes = [0xff, 0xff, 0xff, 0xff, 0x7f];
        assert_eq!(Cursor::new(&bytes).unsigned_varint(), Ok(u32::MAX));
    }

    #[test]
    fn a_failed_read_says_how_much_is_missing() {
        let mut cursor = Cursor::new(&[0, 1, 2, 3, 4]);
        assert_eq!(cursor.i32(), Ok(0x0001_0203));
        assert_eq!(cursor.i16(), Err(FormatError::Torn { needed: 2, available: 1, position: 4 }));
        assert_eq!((cursor.position(), cursor.remaining()), (4, 1));
    }

    proptest! {
        #[test]
        fn varints_round_trip(value: i32, long: i64, unsigned: u32) {
            let mut out = Vec::new();
            put_varint(&mut out, value);
            put_varlong(&mut out, long);
            put_unsigned_varint(&mut out, unsigned);
            let mut cursor = Cursor::new(&out);
            prop_assert_eq!(cursor.varint(), Ok(value));
            prop_assert_eq!(cursor.varlong(), Ok(long));
            prop_assert_eq!(cursor.unsigned_varint(), Ok(unsigned));
            prop_assert!(cursor.is_empty());
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes: Vec<u8>, count: usize) {
            let mut cursor = Cursor::new(&bytes);
            let _ = cursor.varint();
            let _ = cursor.varlong();
            let _ = cursor.bytes(count);
            let _ = cursor.i64();
            prop_assert_eq!(cursor.position() + cursor.remaining(), bytes.len());
        }
    }

    #[test]
    fn strings_are_length_prefixed() {
        let mut bytes = vec![];
        put_string(&mut bytes, "söt");
        bytes.extend([0xff, 0xff, 0xff, 0xfe]);
        let mut cursor = Cursor::new(&bytes);
        assert_eq!(cursor.string(), Ok("söt"));
        assert_eq!(cursor.nullable_string(), Ok(None));
        assert_eq!(cursor.nullable_string(), Err(FormatError::InvalidLength { length: -2, position: 8 }));
        assert_eq!(Cursor::new(&[0xff, 0xff]).string(), Err(FormatError::UnexpectedNull { position: 0 }));
        assert!(Cursor::new(&[0, 0, 0, 9, 1]).sized_bytes().is_err());
    }

    #[test]
    fn lengths_are_one_more_than_what_follows() {
        let mut cursor = Cursor::new(&[3, b'h', b'i', 0, 1, 3, 7, 8, 0]);
        assert_eq!(cursor.compact_string(), Ok("hi"));
        assert_eq!(cursor.compact_nullable_string(), Ok(None));
        assert_eq!(cursor.compact_string(), Ok(""));
        assert_eq!(cursor.compact_array(Cursor::i8), Ok(vec![7, 8]));
        assert_eq!(cursor.expect_end(), Err(FormatError::TrailingBytes { count: 1, position: 8 }));
        assert_eq!(cursor.compact_array(Cursor::i8), Err(FormatError::UnexpectedNull { position: 8 }));
    }

    #[test]
    fn a_count_above_the_bytes_left_is_torn_at_once() {
        let mut cursor = Cursor::new(&[0xff, 0xff, 0xff, 0xff, 0x0f, 1]);
        assert!(matches!(cursor.compact_array(Cursor::i8), Err(FormatError::Torn { available: 1, .. })));
    }

    #[test]
    fn unknown_tags_are_skipped_by_their_size() {
        let mut cursor = Cursor::new(&[2, 0, 1, 5, 9, 2, 1, 1, 77]);
        let mut seen = vec![];
        let read = cursor.tagged_fields(|tag, field| {
            seen.push((tag, field.i8()?));
            Ok(())
        });
        assert_eq!(read, Ok(()));
        assert_eq!(seen, [(0, 5), (9, 1)]);
        assert_eq!(cursor.rest(), [77]);
    }

    proptest! {
        #[test]
        fn any_compact_bytes_are_read_without_a_panic(bytes: Vec<u8>) {
            let _ = Cursor::new(&bytes).compact_array(|cursor| cursor.compact_nullable_string().map(|_| ()));
            let _ = Cursor::new(&bytes).skip_tagged_fields();
        }
    }
}
