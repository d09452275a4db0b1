//! Password-based decryption: PBES2 (RFC 8018) and the older schemes of PKCS12 (RFC 7292).

use std::num::NonZeroU32;

use aes::{Aes128, Aes192, Aes256};
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use des::{TdesEde2, TdesEde3};
use rc2::Rc2;
use ring::{digest, pbkdf2};

use super::StoreError::{self, Damaged, Unsupported};
use super::asn1::{Element, SEQUENCE};

/// The highest iteration count that is accepted, as in Java.
const MAX_ITERATIONS: u32 = 5_000_000;

/// The purpose of the bytes that [`derive`] returns.
#[derive(Clone, Copy)]
pub(super) enum DerivationPurpose {
    Key = 1,
    Vector = 2,
    Integrity = 3,
}

/// A block cipher in CBC mode: its key length, and a function from key, vector and data to the plain text.
type Cipher = (usize, fn(&[u8], &[u8], &[u8]) -> Option<Vec<u8>>);

fn decrypt_cbc<C: KeyInit + BlockCipherDecrypt>(key: &[u8], vector: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let cipher = cbc::Decryptor::<C>::new_from_slices(key, vector).ok()?;
    cipher.decrypt_padded_vec::<Pkcs7>(data).ok()
}

/// Decrypts an ASN.1 sequence with the scheme that `algorithm` names. Returns `None` if the password is wrong.
pub(super) fn decrypt(algorithm: Element<'_>, data: &[u8], password: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let (id, parameters) = identified(algorithm)?;
    let plain = if id == "1.2.840.113549.1.5.13" {
        decrypt_pbes2(parameters, data, password)?
    } else {
        let (key_len, cipher): Cipher = match id.as_str() {
            "1.2.840.113549.1.12.1.3" => (24, decrypt_cbc::<TdesEde3>),
            "1.2.840.113549.1.12.1.4" => (16, decrypt_cbc::<TdesEde2>),
            "1.2.840.113549.1.12.1.5" => (16, decrypt_cbc::<Rc2>),
            "1.2.840.113549.1.12.1.6" => (5, decrypt_cbc::<Rc2>),
            _ => return Err(unsupported(&id)),
        };
        let [salt, count] = parameters.fields().ok_or(Damaged)?;
        let hash = &digest::SHA1_FOR_LEGACY_USE_ONLY;
        let count = iterations(count)?;
        let bytes = |purpose, len| derive(hash, password, salt.content, count, purpose, len);
        cipher(&bytes(DerivationPurpose::Key, key_len), &bytes(DerivationPurpose::Vector, 8), data)
    };
    // One wrong password in 256 gives valid padding.
    Ok(plain.filter(|plain| {
        Element::first_in(plain).is_some_and(|element| element.tag == SEQUENCE && element.encoded == plain)
    }))
}

/// Decrypts a PKCS8 `EncryptedPrivateKeyInfo`.
pub(super) fn decrypt_key(encrypted: &[u8], password: Option<&str>) -> Result<Vec<u8>, StoreError> {
    let [algorithm, data] = Element::first_in(encrypted).and_then(Element::fields).ok_or(Damaged)?;
    let data = data.octets().ok_or(Damaged)?;
    decrypt(algorithm, &data, password.unwrap_or_default())?.ok_or(StoreError::KeyPassword)
}

fn decrypt_pbes2(parameters: Element<'_>, data: &[u8], password: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let [derivation, encryption] = parameters.fields().ok_or(Damaged)?;
    let (id, derivation) = identified(derivation)?;
    if id != "1.2.840.113549.1.5.12" {
        return Err(unsupported(&id));
    }
    let (id, vector) = identified(encryption)?;
    let (key_len, cipher): Cipher = match id.as_str() {
        "2.16.840.1.101.3.4.1.2" => (16, decrypt_cbc::<Aes128>),
        "2.16.840.1.101.3.4.1.22" => (24, decrypt_cbc::<Aes192>),
        "2.16.840.1.101.3.4.1.42" => (32, decrypt_cbc::<Aes256>),
        "1.2.840.113549.3.7" => (24, decrypt_cbc::<TdesEde3>),
        _ => return Err(unsupported(&id)),
    };
    let fields = derivation.items().ok_or(Damaged)?;
    let [salt, count, optional @ ..] = fields.as_slice() else {
        return Err(Damaged);
    };
    let function = optional.iter().find(|field| field.tag == SEQUENCE);
    let function = function.map(|field| Element::first_in(field.content).and_then(Element::oid));
    let function = match function.map(|id| id.ok_or(Damaged)).transpose()?.as_deref() {
        None | Some("1.2.840.113549.2.7") => pbkdf2::PBKDF2_HMAC_SHA1,
        Some("1.2.840.113549.2.9") => pbkdf2::PBKDF2_HMAC_SHA256,
        Some("1.2.840.113549.2.10") => pbkdf2::PBKDF2_HMAC_SHA384,
        Some("1.2.840.113549.2.11") => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(other) => return Err(unsupported(other)),
    };
    let count = iterations(*count)?;
    let mut key = vec![0; key_len];
    pbkdf2::derive(function, count, salt.content, password.as_bytes(), &mut key);
    Ok(cipher(&key, vector.content, data))
}

/// Splits a sequence of an object identifier and a value.
pub(super) fn identified(element: Element<'_>) -> Result<(String, Element<'_>), StoreError> {
    let [id, value] = element.fields().ok_or(Damaged)?;
    Ok((id.oid().ok_or(Damaged)?, value))
}

pub(super) fn unsupported(id: &str) -> StoreError {
    Unsupported(format!("the algorithm {id}"))
}

pub(super) fn iterations(count: Element<'_>) -> Result<NonZeroU32, StoreError> {
    let count = count.integer().and_then(NonZeroU32::new).ok_or(Damaged)?;
    if count.get() > MAX_ITERATIONS {
        return Err(Unsupported(format!("more than {MAX_ITERATIONS} iterations")));
    }
    Ok(count)
}

/// Returns a password as Java's characters, two bytes each.
pub(super) fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

/// Derives `len` bytes from a password, by appendix B.2 of RFC 7292.
pub(super) fn derive(
    hash: &'static digest::Algorithm,
    password: &str,
    salt: &[u8],
    count: NonZeroU32,
    purpose: DerivationPurpose,
    len: usize,
) -> Vec<u8> {
    let block_len = hash.block_len();
    let repeated = |bytes: &[u8]| -> Vec<u8> {
        let whole_blocks = bytes.len().next_multiple_of(block_len);
        bytes.iter().copied().cycle().take(whole_blocks).collect()
    };
    let password = [utf16(password), vec![0, 0]].concat();
    let mut input = [repeated(salt), repeated(&password)].concat();
    let mut output = Vec::new();
    while output.len() < len {
        let first = [&vec![purpose as u8; block_len][..], &input].concat();
        let mut hashed = digest::digest(hash, &first);
        for _ in 1..count.get() {
            hashed = digest::digest(hash, hashed.as_ref());
        }
        output.extend_from_slice(hashed.as_ref());
        let addend = repeated(hashed.as_ref());
        for block in input.chunks_mut(block_len) {
            let mut carry = 1_u8;
            for (byte, add) in block.iter_mut().zip(&addend).rev() {
                let sum = u16::from(*byte) + u16::from(*add) + u16::from(carry);
                [carry, *byte] = sum.to_be_bytes();
            }
        }
    }
    output.truncate(len);
    output
}
