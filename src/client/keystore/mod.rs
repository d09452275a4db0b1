//! Reads key stores and trust stores: JKS, PKCS12 and PEM. No I/O, and no panic on any input.
//!
//! The content decides the format, because Java also opens a PKCS12 file whose configured type is JKS, and the reverse.
//!
//! No crate reads all that Java reads. `p12-keystore` decrypts the keys with the store's password, so it has no place
//! for `ssl.key.password`. It also lacks BER and 128-bit RC2. `pkcs8` lacks the older schemes of PKCS12, and
//! `x509-cert` rejects a date before 1970.

mod asn1;
pub(super) mod certificate;
pub(super) mod extensions;
mod jks;
mod pbe;
pub(super) mod pem;
mod pkcs12;

use self::asn1::{BIT_STRING, Element, INTEGER, OCTET_STRING, SEQUENCE, encode};

const JCEKS_MAGIC: [u8; 4] = [0xce; 4];
const EC_KEY: &str = "1.2.840.10045.2.1";
/// The tag of the optional public key in a SEC1 private key.
const PUBLIC_KEY_TAG: u8 = 0xa1;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StoreError {
    UnknownFormat,
    Damaged,
    /// The store's password is wrong or missing. A changed byte has the same effect.
    WrongPassword,
    WrongKeyPassword,
    /// The store uses the named feature, which krescue lacks.
    Unsupported(String),
}

/// The entries of a store. Certificates are DER.
#[derive(Default)]
pub(super) struct KeyStore {
    trusted: Vec<Vec<u8>>,
    pub(super) keys: Vec<KeyEntry>,
}

pub(super) struct KeyEntry {
    key: ProtectedKey,
    pub(super) chain: Vec<Vec<u8>>,
}

/// A private key as it is stored. Using a store only for trust needs no key password.
enum ProtectedKey {
    Plain(Vec<u8>),
    Pkcs8(Vec<u8>),
    Jks(Vec<u8>),
    /// A key in OpenSSL's traditional encryption, which Kafka cannot read either.
    OpenSsl,
}

impl KeyStore {
    pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<Self, StoreError> {
        match bytes {
            _ if bytes.starts_with(&jks::MAGIC) => jks::read(bytes, password),
            _ if bytes.starts_with(&JCEKS_MAGIC) => Err(StoreError::Unsupported("the JCEKS format".to_owned())),
            // A PKCS12 file is one long ASN.1 sequence.
            [SEQUENCE, 0x80..=0x84, ..] => pkcs12::read(bytes, password),
            _ if Self::is_pem(bytes) => pem::read(&String::from_utf8_lossy(bytes)),
            _ => Err(StoreError::UnknownFormat),
        }
    }

    pub(super) fn is_pem(bytes: &[u8]) -> bool {
        memchr::memmem::find(bytes, pem::BEGIN.as_bytes()).is_some()
    }

    /// Returns the certificates that a trust store vouches for. As in Java, they include those of its own keys.
    pub(super) fn into_trusted_certificates(self) -> Vec<Vec<u8>> {
        let own = self.keys.into_iter().filter_map(|entry| entry.chain.into_iter().next());
        self.trusted.into_iter().chain(own).collect()
    }
}

impl KeyEntry {
    /// Returns the private key as DER: PKCS8, PKCS1 or SEC1.
    pub(super) fn private_key(&self, password: Option<&str>) -> Result<Vec<u8>, StoreError> {
        let key = match &self.key {
            ProtectedKey::Plain(key) => key.clone(),
            ProtectedKey::Pkcs8(key) => pbe::decrypt_key(key, password)?,
            ProtectedKey::Jks(key) => jks::decrypt_key(key, password)?,
            ProtectedKey::OpenSsl => {
                let feature = "OpenSSL's traditional key encryption (Proc-Type)";
                return Err(StoreError::Unsupported(feature.to_owned()));
            }
        };
        Ok(self.with_public_point(&key).unwrap_or(key))
    }

    /// Rewrites an elliptic curve key as SEC1 with the public key of its certificate, if it has none of its own.
    ///
    /// Java leaves the public key out, and `ring` requires it.
    fn with_public_point(&self, pkcs8: &[u8]) -> Option<Vec<u8>> {
        let [_, algorithm, key] = Element::parse_first(pkcs8)?.fields()?;
        let [id] = algorithm.fields()?;
        let fields = Element::parse_first(key.content)?.items()?;
        if id.oid()? != EC_KEY || fields.iter().any(|field| field.tag == PUBLIC_KEY_TAG) {
            return None;
        }
        let point = certificate::Certificate::parse(self.chain.first()?)?.public_key;
        // Java 8 drops leading zeros. A point is one byte and two coordinates, each as long as the secret.
        let secret = fields.get(1)?.content;
        let zeros = vec![0; (point.len() / 2).saturating_sub(secret.len())];
        let parts = [
            encode(INTEGER, &[1]),
            encode(OCTET_STRING, &[&zeros[..], secret].concat()),
            encode(PUBLIC_KEY_TAG, &encode(BIT_STRING, &[&[0][..], point].concat())),
        ];
        Some(encode(SEQUENCE, &parts.concat()))
    }
}
