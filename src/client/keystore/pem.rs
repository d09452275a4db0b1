//! PEM text. Line breaks are optional, because a properties file drops them from continuation lines.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;

use super::StoreError::{self, Damaged};
use super::asn1::Element;
use super::{KeyEntry, KeyStore, ProtectedKey};

pub(super) const BEGIN: &str = "-----BEGIN";

/// Reads all certificates, and the first key with these certificates as its chain.
pub(super) fn read(text: &str) -> Result<KeyStore, StoreError> {
    let mut trusted = Vec::new();
    let mut key = None;
    for section in text.split(BEGIN).skip(1) {
        let (label, rest) = section.split_once("-----").ok_or(Damaged)?;
        let (body, _) = rest.split_once("-----END").ok_or(Damaged)?;
        let label: String = label.split_whitespace().collect();
        let found = match label.as_str() {
            "CERTIFICATE" | "X509CERTIFICATE" | "TRUSTEDCERTIFICATE" => {
                trusted.push(decode(body)?);
                continue;
            }
            "ENCRYPTEDPRIVATEKEY" => ProtectedKey::Pkcs8(decode(body)?),
            _ if !label.ends_with("PRIVATEKEY") => continue,
            _ if body.contains("Proc-Type") => ProtectedKey::OpenSsl,
            _ => ProtectedKey::Plain(decode(body)?),
        };
        key.get_or_insert(found);
    }
    let keys = key.map(|key| KeyEntry { key, chain: trusted.clone() });
    Ok(KeyStore { keys: keys.into_iter().collect(), trusted })
}

/// Checks for a key in one of OpenSSL's formats from before PKCS8. Kafka cannot read them.
pub(in crate::client) fn has_traditional_key(text: &str) -> bool {
    labels(text).any(|label| ["RSAPRIVATEKEY", "ECPRIVATEKEY", "DSAPRIVATEKEY"].contains(&label.as_str()))
}

pub(in crate::client) fn has_encrypted_key(text: &str) -> bool {
    labels(text).any(|label| label == "ENCRYPTEDPRIVATEKEY")
}

fn labels(text: &str) -> impl Iterator<Item = String> {
    text.split(BEGIN).skip(1).filter_map(|section| Some(section.split_once("-----")?.0.split_whitespace().collect()))
}

/// Returns the first ASN.1 element of a section. OpenSSL may append its trust settings to a certificate.
fn decode(body: &str) -> Result<Vec<u8>, StoreError> {
    let digits: String = body.split_whitespace().collect();
    let bytes = STANDARD_NO_PAD.decode(digits.trim_end_matches('=')).map_err(|_| Damaged)?;
    Ok(Element::parse_first(&bytes).ok_or(Damaged)?.encoded.to_vec())
}
