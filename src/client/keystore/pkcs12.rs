//! PKCS12 stores (RFC 7292), the default format of `keytool` since Java 9.
//!
//! ```text
//! file    version 3, data: a list of safes, MAC of that data (optional)
//! safe    data or encrypted data: a list of bags
//! bag     type, [0] a key, an encrypted key or a certificate, attributes (optional)
//! ```

use std::num::NonZeroU32;

use ring::hmac;

use super::StoreError::{self, Damaged};
use super::asn1::Element;
use super::certificate::Certificate;
use super::pbe::{self, DerivationPurpose, split_oid_and_value};
use super::{KeyEntry, KeyStore, ProtectedKey};

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const LOCAL_KEY_ID: &str = "1.2.840.113549.1.9.21";
/// The attribute by which Java marks a trusted certificate.
const TRUSTED: &str = "2.16.840.1.113894.746875.1.1";
const MAX_CHAIN: usize = 16;

/// The bags of a store. The first value of each pair is the id that links a key to its certificate.
#[derive(Default)]
struct Bags {
    keys: Vec<(Option<Vec<u8>>, ProtectedKey)>,
    certificates: Vec<(Option<Vec<u8>>, Vec<u8>)>,
    trusted: Vec<Vec<u8>>,
}

/// Reads a store. As in Java, its integrity is checked only if there is a password.
pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<KeyStore, StoreError> {
    let fields = parse_sequence(bytes)?;
    let [version, content, mac @ ..] = fields.as_slice() else {
        return Err(Damaged);
    };
    if version.integer() != Some(3) {
        return Err(StoreError::UnknownFormat);
    }
    let safes = open_safe(*content, password)?;
    if let (Some(mac), Some(password)) = (mac.first(), password) {
        check_integrity(*mac, &safes, password)?;
    }
    let mut bags = Bags::default();
    for safe in parse_sequence(&safes)? {
        for bag in parse_sequence(&open_safe(safe, password)?)? {
            bags.add(bag).ok_or(Damaged)?;
        }
    }
    Ok(bags.into_store())
}

fn parse_sequence(bytes: &[u8]) -> Result<Vec<Element<'_>>, StoreError> {
    Element::parse_first(bytes).and_then(Element::items).ok_or(Damaged)
}

fn open_safe(safe: Element<'_>, password: Option<&str>) -> Result<Vec<u8>, StoreError> {
    let (id, tagged) = split_oid_and_value(safe)?;
    let [content] = tagged.fields().ok_or(Damaged)?;
    match id.as_str() {
        DATA => content.octets().ok_or(Damaged),
        ENCRYPTED_DATA => {
            let [_, encrypted] = content.fields().ok_or(Damaged)?;
            let [_, algorithm, data] = encrypted.fields().ok_or(Damaged)?;
            let data = data.octets().ok_or(Damaged)?;
            pbe::decrypt(algorithm, &data, password.unwrap_or_default())?.ok_or(StoreError::WrongPassword)
        }
        _ => Err(pbe::unsupported_algorithm(&id)),
    }
}

fn check_integrity(mac: Element<'_>, data: &[u8], password: &str) -> Result<(), StoreError> {
    let fields = mac.items().ok_or(Damaged)?;
    let [digest, salt, count @ ..] = fields.as_slice() else {
        return Err(Damaged);
    };
    let [algorithm, expected] = digest.fields().ok_or(Damaged)?;
    let id = Element::parse_first(algorithm.content).and_then(Element::oid);
    let algorithm = match id.ok_or(Damaged)?.as_str() {
        "1.3.14.3.2.26" => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        "2.16.840.1.101.3.4.2.1" => hmac::HMAC_SHA256,
        "2.16.840.1.101.3.4.2.2" => hmac::HMAC_SHA384,
        "2.16.840.1.101.3.4.2.3" => hmac::HMAC_SHA512,
        other => return Err(pbe::unsupported_algorithm(other)),
    };
    let count = count.first().copied().map_or(Ok(NonZeroU32::MIN), pbe::parse_iteration_count)?;
    let hash = algorithm.digest_algorithm();
    let key =
        pbe::derive_pkcs12_bytes(hash, password, salt.content, count, DerivationPurpose::Integrity, hash.output_len());
    hmac::verify(&hmac::Key::new(algorithm, &key), data, expected.content).map_err(|_| StoreError::WrongPassword)
}

impl Bags {
    fn add(&mut self, bag: Element<'_>) -> Option<()> {
        let fields = bag.items()?;
        let [kind, tagged, attributes @ ..] = fields.as_slice() else {
            return None;
        };
        let mut key_id = None;
        let mut is_trusted = false;
        for attribute in attributes.first().map_or(Some(Vec::new()), |set| set.items())? {
            let [id, values] = attribute.fields()?;
            match id.oid()?.as_str() {
                LOCAL_KEY_ID => key_id = Element::parse_first(values.content)?.octets(),
                TRUSTED => is_trusted = true,
                _ => {}
            }
        }
        let [value] = tagged.fields()?;
        let encoded = value.encoded.to_vec();
        match kind.oid()?.as_str() {
            KEY_BAG => self.keys.push((key_id, ProtectedKey::Plain(encoded))),
            ENCRYPTED_KEY_BAG => self.keys.push((key_id, ProtectedKey::Pkcs8(encoded))),
            CERTIFICATE_BAG => {
                let [_, tagged] = value.fields()?;
                let certificate = Element::parse_first(tagged.content)?.octets()?;
                if is_trusted {
                    self.trusted.push(certificate.clone());
                }
                self.certificates.push((key_id, certificate));
            }
            _ => {}
        }
        Some(())
    }

    fn into_store(self) -> KeyStore {
        let certificates = self.certificates;
        let keys = self.keys.into_iter().filter_map(|(id, key)| {
            let (_, leaf) = certificates.iter().find(|(other, _)| *other == id)?;
            Some(KeyEntry { key, chain: chain_of(leaf, &certificates) })
        });
        let keys: Vec<KeyEntry> = keys.collect();
        let mut trusted = self.trusted;
        // OpenSSL does not mark the certificates of a trust store.
        if trusted.is_empty() && keys.is_empty() {
            trusted.extend(certificates.into_iter().map(|(_, bytes)| bytes));
        }
        KeyStore { trusted, keys }
    }
}

/// Returns `leaf` and the certificates of its issuers. The format does not store their order.
fn chain_of(leaf: &[u8], all: &[(Option<Vec<u8>>, Vec<u8>)]) -> Vec<Vec<u8>> {
    let issuer_of = |bytes: &&[u8]| {
        let child = Certificate::parse(bytes).filter(|certificate| !certificate.is_self_issued())?;
        let mut all = all.iter().map(|(_, bytes)| bytes.as_slice());
        all.find(|candidate| Certificate::parse(candidate).is_some_and(|issuer| issuer.subject == child.issuer))
    };
    let chain = std::iter::successors(Some(leaf), issuer_of);
    chain.take(MAX_CHAIN).map(<[u8]>::to_vec).collect()
}
