//! The fields of an X.509 certificate (RFC 5280), of any version.
//!
//! ```text
//! certificate   signed part, signature algorithm, signature
//! signed part   [0] version (absent in version 1), serial number, signature algorithm, issuer, validity, subject,
//!               public key, [3] extensions
//! ```

use std::collections::BTreeSet;
use std::fmt;

use jiff::Timestamp;
use jiff::tz::Offset;

use super::asn1::Element;
use super::extensions::Extensions;

const VERSION_TAG: u8 = 0xa0;
const EXTENSIONS_TAG: u8 = 0xa3;
const COMMON_NAME: &str = "2.5.4.3";
const EMAIL_ADDRESS: &str = "1.2.840.113549.1.9.1";

#[derive(Debug)]
pub(in crate::client) struct Certificate<'a> {
    pub(in crate::client) is_version_3: bool,
    pub(in crate::client) issuer: DistinguishedName,
    pub(in crate::client) subject: DistinguishedName,
    pub(in crate::client) not_before: Timestamp,
    pub(in crate::client) not_after: Timestamp,
    /// The encoded `SubjectPublicKeyInfo`.
    pub(in crate::client) key_info: &'a [u8],
    /// The content of the key's algorithm identifier.
    pub(in crate::client) key_algorithm: &'a [u8],
    pub(in crate::client) public_key: &'a [u8],
    pub(in crate::client) signed_bytes: &'a [u8],
    /// The content of the signature's algorithm identifier.
    pub(in crate::client) signature_algorithm: &'a [u8],
    pub(in crate::client) signature: &'a [u8],
    pub(in crate::client) extensions: Extensions,
}

/// A distinguished name. Each part is a set of attribute ids with their values.
///
/// As in Java, comparison ignores case, repeated spaces and the string type.
#[derive(Debug, Clone)]
pub(in crate::client) struct DistinguishedName(Vec<Vec<(String, String)>>);

impl<'a> Certificate<'a> {
    /// Parses a DER certificate. Returns `None` if it is malformed.
    pub(in crate::client) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let [signed, signature_algorithm, signature] = Element::parse_first(bytes)?.fields()?;
        let fields = signed.items()?;
        let (version, fields) = match fields.split_first()? {
            (version, rest) if version.tag == VERSION_TAG => (Element::parse_first(version.content)?.integer()?, rest),
            _ => (0, fields.as_slice()),
        };
        let [_, algorithm, issuer, validity, subject, key_info, rest @ ..] = fields else {
            return None;
        };
        if algorithm.content != signature_algorithm.content {
            return None;
        }
        let [not_before, not_after] = validity.fields()?;
        let [key_algorithm, key] = key_info.fields()?;
        let extensions = match rest.iter().find(|field| field.tag == EXTENSIONS_TAG) {
            Some(list) => Extensions::parse(Element::parse_first(list.content)?)?,
            None => Extensions::default(),
        };
        Some(Self {
            // The field counts from 0.
            is_version_3: version == 2,
            issuer: DistinguishedName::parse(issuer.encoded)?,
            subject: DistinguishedName::parse(subject.encoded)?,
            not_before: parse_time(not_before)?,
            not_after: parse_time(not_after)?,
            key_info: key_info.encoded,
            key_algorithm: key_algorithm.content,
            public_key: key.bits()?,
            signed_bytes: signed.encoded,
            signature_algorithm: signature_algorithm.content,
            signature: signature.bits()?,
            extensions,
        })
    }

    /// Returns whether issuer and subject are the same, as in a root or in the certificate for an authority's new key.
    pub(in crate::client) fn is_self_issued(&self) -> bool {
        self.issuer == self.subject
    }
}

impl DistinguishedName {
    /// Parses a DER name. Returns `None` if it is malformed.
    pub(in crate::client) fn parse(bytes: &[u8]) -> Option<Self> {
        let attribute = |pair: Element<'_>| {
            let [id, value] = pair.fields()?;
            Some((id.oid()?, decode_string(&value)))
        };
        let sets = Element::parse_first(bytes)?.items()?.into_iter();
        let parts = sets.map(|set| set.items()?.into_iter().map(attribute).collect());
        parts.collect::<Option<_>>().map(Self)
    }

    pub(in crate::client) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the most specific common name.
    pub(in crate::client) fn common_name(&self) -> Option<&str> {
        self.values(COMMON_NAME).last()
    }

    pub(in crate::client) fn email_addresses(&self) -> impl Iterator<Item = &str> {
        self.values(EMAIL_ADDRESS)
    }

    fn values(&self, id: &'static str) -> impl Iterator<Item = &str> {
        let found = self.0.iter().flatten().filter(move |(attribute_id, _)| attribute_id == id);
        found.map(|(_, value)| value.as_str())
    }

    /// Returns whether this name is `base` or below it.
    pub(in crate::client) fn starts_with(&self, base: &Self) -> bool {
        let normalize = |part: &[(String, String)]| -> BTreeSet<_> {
            let words = |value: &str| value.split_whitespace().collect::<Vec<_>>().join(" ");
            part.iter().map(|(id, value)| (id.clone(), words(value).to_lowercase())).collect()
        };
        let mut pairs = self.0.iter().zip(&base.0);
        self.0.len() >= base.0.len() && pairs.all(|(part, base_part)| normalize(part) == normalize(base_part))
    }
}

impl PartialEq for DistinguishedName {
    fn eq(&self, other: &Self) -> bool {
        self.0.len() == other.0.len() && self.starts_with(other)
    }
}

impl fmt::Display for DistinguishedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (id, value)) in self.0.iter().flatten().rev().enumerate() {
            let label = match id.as_str() {
                COMMON_NAME => "CN",
                "2.5.4.6" => "C",
                "2.5.4.7" => "L",
                "2.5.4.8" => "ST",
                "2.5.4.10" => "O",
                "2.5.4.11" => "OU",
                other => other,
            };
            write!(f, "{}{label}={value}", if index == 0 { "" } else { ", " })?;
        }
        Ok(())
    }
}

pub(super) fn decode_string(string: &Element<'_>) -> String {
    const TELETEX_STRING: u8 = 0x14;
    const UNIVERSAL_STRING: u8 = 0x1c;
    const BMP_STRING: u8 = 0x1e;
    match string.tag {
        // Java reads it as Latin-1. As UTF-8, all letters outside ASCII would be equal.
        TELETEX_STRING => string.content.iter().copied().map(char::from).collect(),
        UNIVERSAL_STRING => {
            let units = string.content.as_chunks().0.iter().copied();
            let characters = units.map(|unit| char::from_u32(u32::from_be_bytes(unit)));
            characters.map(|character| character.unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
        }
        BMP_STRING => String::from_utf16be_lossy(string.content.as_chunks::<2>().0.as_flattened()),
        _ => String::from_utf8_lossy(string.content).into_owned(),
    }
}

/// Parses `YYMMDDhhmmssZ`, whose years are 1950 to 2049, or `YYYYMMDDhhmmssZ`.
fn parse_time(element: Element<'_>) -> Option<Timestamp> {
    let digits = std::str::from_utf8(element.content).ok()?;
    let century = match digits.len() {
        13 if digits < "50" => "20",
        13 => "19",
        _ => "",
    };
    let time = jiff::civil::DateTime::strptime("%Y%m%d%H%M%SZ", format!("{century}{digits}")).ok()?;
    // The last day of the year 9999 means "never expires", and is past the largest timestamp.
    (time.year() >= 0).then(|| Offset::UTC.to_timestamp(time).unwrap_or(Timestamp::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_by_their_characters_in_every_string_type() {
        let wrap = |tag: u8, content: &[u8]| [&[tag, u8::try_from(content.len()).unwrap()], content].concat();
        let name = |tag: u8, value: &[u8]| {
            let pair = [wrap(0x06, &[0x55, 0x04, 0x0a]), wrap(tag, value)].concat();
            DistinguishedName::parse(&wrap(0x30, &wrap(0x31, &wrap(0x30, &pair)))).unwrap()
        };
        let utf_8 = name(0x0c, "M\u{fc}".as_bytes());
        assert_eq!(name(0x14, b"M\xfc"), utf_8);
        assert_eq!(name(0x1c, b"\0\0\0M\0\0\0\xfc"), utf_8);
        assert_eq!(name(0x1e, b"\0M\0\xfc"), utf_8);
        assert_ne!(name(0x14, b"M\xfc"), name(0x14, b"M\xf6"));
    }
}
