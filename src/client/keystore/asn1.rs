//! Reads ASN.1 elements in place, so that a signature can be checked over their original bytes.
//!
//! ```text
//! tag      1 byte; bit 0x20 marks a constructed element, whose content is more elements
//! length   below 0x80: the length; 0x81 to 0x84: that many length bytes follow; 0x80: the content ends with 00 00
//! content
//! ```
//!
//! DER never uses the length 0x80, but some PKCS12 writers do, and Java reads their files.

use crate::format::Cursor;

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const BIT_STRING: u8 = 0x03;
pub(super) const OCTET_STRING: u8 = 0x04;
const OBJECT_ID: u8 = 0x06;
pub(super) const SEQUENCE: u8 = 0x30;
const CONSTRUCTED: u8 = 0x20;
/// The deepest nesting of elements without a length.
const MAX_DEPTH: usize = 32;

/// One element. Every accessor returns `None` if the element is malformed or has another type.
#[derive(Debug, Clone, Copy)]
pub(super) struct Element<'a> {
    pub(super) tag: u8,
    pub(super) content: &'a [u8],
    /// The whole element, with its tag and length.
    pub(super) encoded: &'a [u8],
}

impl<'a> Element<'a> {
    pub(super) fn parse_first(bytes: &'a [u8]) -> Option<Self> {
        Self::read(&mut Cursor::new(bytes), 0)
    }

    fn read(cursor: &mut Cursor<'a>, depth: usize) -> Option<Self> {
        let start = cursor.rest();
        let [tag, length] = cursor.array().ok()?;
        let content = match length {
            0..0x80 => cursor.bytes(usize::from(length)).ok()?,
            0x80 if tag & CONSTRUCTED != 0 && depth < MAX_DEPTH => {
                let content = cursor.rest();
                while !cursor.rest().starts_with(&[0, 0]) {
                    Self::read(cursor, depth + 1)?;
                }
                let content = content.get(..content.len() - cursor.remaining())?;
                cursor.bytes(2).ok()?;
                content
            }
            0x81..=0x84 => {
                let digits = cursor.bytes(usize::from(length - 0x80)).ok()?;
                cursor.bytes(usize::try_from(big_endian_number(digits)?).ok()?).ok()?
            }
            _ => return None,
        };
        Some(Self { tag, content, encoded: start.get(..start.len() - cursor.remaining())? })
    }

    /// Returns the elements of a sequence, a set or an explicit tag.
    pub(super) fn items(self) -> Option<Vec<Self>> {
        if self.tag & CONSTRUCTED == 0 {
            return None;
        }
        let mut cursor = Cursor::new(self.content);
        let mut items = Vec::new();
        while !cursor.is_empty() {
            items.push(Self::read(&mut cursor, 0)?);
        }
        Some(items)
    }

    /// Returns the first `N` elements of a sequence that has at least that many.
    pub(super) fn fields<const N: usize>(self) -> Option<[Self; N]> {
        self.items()?.first_chunk().copied()
    }

    /// Returns an object identifier in dotted form.
    pub(super) fn oid(self) -> Option<String> {
        if self.tag != OBJECT_ID || *self.content.last()? >= 0x80 {
            return None;
        }
        // Each arc is in base 128, with the high bit set on all digits but the last. The first holds two: 40 * X + Y.
        let mut arcs = Vec::new();
        for digits in self.content.split_inclusive(|byte| *byte < 0x80) {
            let arc =
                digits.iter().try_fold(0_u128, |arc, digit| Some(arc.checked_mul(128)? + u128::from(digit & 0x7f)))?;
            if arcs.is_empty() {
                let first = (arc / 40).min(2);
                arcs.extend([first, arc - 40 * first]);
            } else {
                arcs.push(arc);
            }
        }
        let arcs: Vec<String> = arcs.iter().map(ToString::to_string).collect();
        Some(arcs.join("."))
    }

    /// Returns an integer that is not negative.
    pub(super) fn integer(self) -> Option<u32> {
        if self.tag == INTEGER { self.implicit_integer() } else { None }
    }

    /// Like [`Self::integer`], for a field that has a tag of its own.
    pub(super) fn implicit_integer(self) -> Option<u32> {
        let is_non_negative = *self.content.first()? < 0x80;
        if is_non_negative { big_endian_number(self.content) } else { None }
    }

    /// Returns the bytes of an octet string, which BER allows to be written in pieces.
    pub(super) fn octets(self) -> Option<Vec<u8>> {
        if self.tag & CONSTRUCTED == 0 {
            return Some(self.content.to_vec());
        }
        let mut bytes = Vec::new();
        for piece in self.items()? {
            bytes.extend_from_slice((piece.tag == OCTET_STRING).then_some(piece.content)?);
        }
        Some(bytes)
    }

    /// Returns the bytes of a bit string, without its count of unused bits.
    pub(super) fn bits(self) -> Option<&'a [u8]> {
        if self.tag == BIT_STRING { self.content.get(1..) } else { None }
    }
}

fn big_endian_number(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0_u32, |number, digit| Some(number.checked_mul(256)? + u32::from(*digit)))
}

/// Encodes one element in DER.
pub(super) fn encode(tag: u8, content: &[u8]) -> Vec<u8> {
    if let Ok(short @ ..0x80) = u8::try_from(content.len()) {
        return [&[tag, short][..], content].concat();
    }
    let digits: Vec<u8> = content.len().to_be_bytes().into_iter().skip_while(|digit| *digit == 0).collect();
    let count = u8::try_from(digits.len()).unwrap_or_default();
    [&[tag, 0x80 | count][..], &digits, content].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_encoded_element_is_read_back() {
        for len in [0, 127, 128, 255, 256, 70_000] {
            let encoded = encode(OCTET_STRING, &vec![7; len]);
            let element = Element::parse_first(&encoded).unwrap();
            assert_eq!(element.content.len(), len);
            assert_eq!(element.encoded, encoded);
            assert!(Element::parse_first(&encoded[..encoded.len() - 1]).is_none());
        }
    }

    #[test]
    fn an_element_without_a_length_ends_at_two_zeros() {
        let bytes = [0x30, 0x80, 0x24, 0x80, 4, 1, 9, 4, 2, 0, 0, 0, 0, 2, 1, 3, 0, 0];
        let [pieces, number] = Element::parse_first(&bytes).unwrap().fields().unwrap();
        assert_eq!(pieces.octets().unwrap(), [9, 0, 0]);
        assert_eq!(number.integer(), Some(3));
        assert!(Element::parse_first(&[0x30, 0x80].repeat(100_000)).is_none());
    }

    #[test]
    fn an_object_identifier_is_dotted() {
        let oid = |bytes: &[u8]| Element::parse_first(bytes).unwrap().oid();
        let rsa = [6, 6, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d];
        assert_eq!(oid(&rsa).unwrap(), "1.2.840.113549");
        assert_eq!(oid(&[6, 2, 0x2a, 0x86]), None);
    }
}
