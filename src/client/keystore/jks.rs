//! JKS stores, the default format of `keytool` up to Java 8.
//!
//! ```text
//! file          magic FEEDFEED, version i32 (1 or 2), count i32, entries, SHA-1 of password, phrase and all before
//! entry         kind i32, alias, date i64, then for kind 1 a key, a count i32 and a chain; for kind 2 a certificate
//! certificate   type name (version 2 only), length i32, DER
//! key           length i32, PKCS8 EncryptedPrivateKeyInfo whose data is: salt (20), key XOR stream, check (20)
//! ```

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};

use super::StoreError::{self, Damaged};
use super::asn1::Element;
use super::pbe::utf16_bytes;
use super::{KeyEntry, KeyStore, ProtectedKey};
use crate::format::Cursor;

pub(super) const MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const KEY_ENTRY: u32 = 1;
const CERTIFICATE_ENTRY: u32 = 2;
const CHECKSUM_PHRASE: &[u8] = b"Mighty Aphrodite";

fn sha1(parts: &[&[u8]]) -> Vec<u8> {
    digest(&SHA1_FOR_LEGACY_USE_ONLY, &parts.concat()).as_ref().to_vec()
}

/// Reads a store. As in Java, its integrity is checked only if there is a password.
pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<KeyStore, StoreError> {
    let mut cursor = Cursor::new(bytes);
    let store = read_entries(&mut cursor).ok_or(Damaged)?;
    let checksummed = bytes.get(..cursor.position()).ok_or(Damaged)?;
    let checksum = cursor.bytes(SHA1_OUTPUT_LEN).map_err(|_| Damaged)?;
    if password.is_some_and(|password| sha1(&[&utf16_bytes(password), CHECKSUM_PHRASE, checksummed]) != checksum) {
        return Err(StoreError::WrongPassword);
    }
    Ok(store)
}

fn read_entries(cursor: &mut Cursor<'_>) -> Option<KeyStore> {
    cursor.bytes(MAGIC.len()).ok()?;
    let version = cursor.u32().ok().filter(|version| matches!(version, 1 | 2))?;
    let certificate = |cursor: &mut Cursor<'_>| {
        if version == 2 {
            skip_text(cursor)?;
        }
        read_sized_bytes(cursor)
    };
    let mut store = KeyStore::default();
    for _ in 0..cursor.u32().ok()? {
        let kind = cursor.u32().ok()?;
        // Skip the alias and the date.
        skip_text(cursor)?;
        cursor.i64().ok()?;
        match kind {
            KEY_ENTRY => {
                let key = ProtectedKey::Jks(read_sized_bytes(cursor)?);
                let chain = (0..cursor.u32().ok()?).map(|_| certificate(cursor));
                let chain = chain.collect::<Option<_>>()?;
                store.keys.push(KeyEntry { key, chain });
            }
            CERTIFICATE_ENTRY => store.trusted.push(certificate(cursor)?),
            _ => return None,
        }
    }
    Some(store)
}

fn skip_text(cursor: &mut Cursor<'_>) -> Option<()> {
    let len = cursor.u16().ok()?;
    cursor.bytes(usize::from(len)).ok().map(drop)
}

fn read_sized_bytes(cursor: &mut Cursor<'_>) -> Option<Vec<u8>> {
    let len = usize::try_from(cursor.u32().ok()?).ok()?;
    cursor.bytes(len).ok().map(<[u8]>::to_vec)
}

/// Decrypts the key of an entry. Each block of the XOR stream is the SHA-1 of the password and the block before it.
pub(super) fn decrypt_key(protected: &[u8], password: Option<&str>) -> Result<Vec<u8>, StoreError> {
    let [_, data] = Element::parse_first(protected).and_then(Element::fields).ok_or(Damaged)?;
    let (salt, rest) = data.content.split_at_checked(SHA1_OUTPUT_LEN).ok_or(Damaged)?;
    let (encrypted, check) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or(Damaged)?;
    let password = utf16_bytes(password.unwrap_or_default());
    let mut block = salt.to_vec();
    let mut key = Vec::new();
    for chunk in encrypted.chunks(SHA1_OUTPUT_LEN) {
        block = sha1(&[&password, &block]);
        key.extend(chunk.iter().zip(&block).map(|(byte, mask)| byte ^ mask));
    }
    if sha1(&[&password, &key]) != check {
        return Err(StoreError::WrongKeyPassword);
    }
    Ok(key)
}
