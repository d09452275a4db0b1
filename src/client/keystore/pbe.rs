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

const PBES2: &str = "1.2.840.113549.1.5.13";
const PBKDF2: &str = "1.2.840.113549.1.5.12";
/// The highest iteration count that is accepted, as in Java.
const MAX_ITERATIONS: u32 = 5_000_000;

#[derive(Clone, Copy)]
pub(super) enum DerivationPurpose {
    Key = 1,
    Iv = 2,
    Integrity = 3,
}

/// A block cipher in CBC mode: its key length, and a function from key, IV and data to the plain text.
type Cipher = (usize, fn(&[u8], &[u8], &[u8]) -> Option<Vec<u8>>);

fn decrypt_cbc<C: KeyInit + BlockCipherDecrypt>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let cipher = cbc::Decryptor::<C>::new_from_slices(key, iv).ok()?;
    cipher.decrypt_padded_vec::<Pkcs7>(data).ok()
}

/// Decrypts an ASN.1 sequence with the scheme that `algorithm` names. Returns `None` if the password is wrong.
pub(super) fn decrypt(algorithm: Element<'_>, data: &[u8], password: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let (id, parameters) = split_oid_and_value(algorithm)?;
    let plain = if id == PBES2 {
        decrypt_pbes2(parameters, data, password)?
    } else {
        let (key_len, cipher): Cipher = match id.as_str() {
            "1.2.840.113549.1.12.1.3" => (24, decrypt_cbc::<TdesEde3>),
            "1.2.840.113549.1.12.1.4" => (16, decrypt_cbc::<TdesEde2>),
            "1.2.840.113549.1.12.1.5" => (16, decrypt_cbc::<Rc2>),
            "1.2.840.113549.1.12.1.6" => (5, decrypt_cbc::<Rc2>),
            _ => return Err(unsupported_algorithm(&id)),
        };
        let [salt, iteration_count] = parameters.fields().ok_or(Damaged)?;
        let hash = &digest::SHA1_FOR_LEGACY_USE_ONLY;
        let iteration_count = parse_iteration_count(iteration_count)?;
        let bytes = |purpose, len| derive_pkcs12_bytes(hash, password, salt.content, iteration_count, purpose, len);
        cipher(&bytes(DerivationPurpose::Key, key_len), &bytes(DerivationPurpose::Iv, 8), data)
    };
    // One wrong password in 256 gives valid padding.
    Ok(plain.filter(|plain| {
        Element::parse_first(plain).is_some_and(|element| element.tag == SEQUENCE && element.encoded == plain)
    }))
}

/// Decrypts a PKCS8 `EncryptedPrivateKeyInfo`.
pub(super) fn decrypt_key(encrypted: &[u8], password: Option<&str>) -> Result<Vec<u8>, StoreError> {
    let [algorithm, data] = Element::parse_first(encrypted).and_then(Element::fields).ok_or(Damaged)?;
    let data = data.octets().ok_or(Damaged)?;
    decrypt(algorithm, &data, password.unwrap_or_default())?.ok_or(StoreError::WrongKeyPassword)
}

fn decrypt_pbes2(parameters: Element<'_>, data: &[u8], password: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let [derivation, encryption] = parameters.fields().ok_or(Damaged)?;
    let (id, derivation) = split_oid_and_value(derivation)?;
    if id != PBKDF2 {
        return Err(unsupported_algorithm(&id));
    }
    let (id, iv) = split_oid_and_value(encryption)?;
    let (key_len, cipher): Cipher = match id.as_str() {
        "2.16.840.1.101.3.4.1.2" => (16, decrypt_cbc::<Aes128>),
        "2.16.840.1.101.3.4.1.22" => (24, decrypt_cbc::<Aes192>),
        "2.16.840.1.101.3.4.1.42" => (32, decrypt_cbc::<Aes256>),
        "1.2.840.113549.3.7" => (24, decrypt_cbc::<TdesEde3>),
        _ => return Err(unsupported_algorithm(&id)),
    };
    let fields = derivation.items().ok_or(Damaged)?;
    let [salt, iteration_count, optional @ ..] = fields.as_slice() else {
        return Err(Damaged);
    };
    let hmac_id = match optional.iter().find(|field| field.tag == SEQUENCE) {
        Some(field) => Some(Element::parse_first(field.content).and_then(Element::oid).ok_or(Damaged)?),
        None => None,
    };
    let hmac = match hmac_id.as_deref() {
        None | Some("1.2.840.113549.2.7") => pbkdf2::PBKDF2_HMAC_SHA1,
        Some("1.2.840.113549.2.9") => pbkdf2::PBKDF2_HMAC_SHA256,
        Some("1.2.840.113549.2.10") => pbkdf2::PBKDF2_HMAC_SHA384,
        Some("1.2.840.113549.2.11") => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(other) => return Err(unsupported_algorithm(other)),
    };
    let iteration_count = parse_iteration_count(*iteration_count)?;
    let mut key = vec![0; key_len];
    pbkdf2::derive(hmac, iteration_count, salt.content, password.as_bytes(), &mut key);
    Ok(cipher(&key, iv.content, data))
}

pub(super) fn split_oid_and_value(element: Element<'_>) -> Result<(String, Element<'_>), StoreError> {
    let [id, value] = element.fields().ok_or(Damaged)?;
    Ok((id.oid().ok_or(Damaged)?, value))
}

pub(super) fn unsupported_algorithm(id: &str) -> StoreError {
    Unsupported(format!("the algorithm {id}"))
}

pub(super) fn parse_iteration_count(iteration_count: Element<'_>) -> Result<NonZeroU32, StoreError> {
    let iteration_count = iteration_count.integer().and_then(NonZeroU32::new).ok_or(Damaged)?;
    if iteration_count.get() > MAX_ITERATIONS {
        return Err(Unsupported(format!("more than {MAX_ITERATIONS} iterations")));
    }
    Ok(iteration_count)
}

/// Returns a password as Java's characters, two bytes each.
pub(super) fn utf16_bytes(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

/// Derives `len` bytes from a password, by appendix B.2 of RFC 7292.
pub(super) fn derive_pkcs12_bytes(
    hash: &'static digest::Algorithm,
    password: &str,
    salt: &[u8],
    iteration_count: NonZeroU32,
    purpose: DerivationPurpose,
    len: usize,
) -> Vec<u8> {
    let block_len = hash.block_len();
    let repeated = |bytes: &[u8]| -> Vec<u8> {
        let whole_blocks = bytes.len().next_multiple_of(block_len);
        bytes.iter().copied().cycle().take(whole_blocks).collect()
    };
    let password = [utf16_bytes(password), vec![0, 0]].concat();
    let mut input = [repeated(salt), repeated(&password)].concat();
    let mut output = Vec::new();
    while output.len() < len {
        let first = [&vec![purpose as u8; block_len][..], &input].concat();
        let mut hashed = digest::digest(hash, &first);
        for _ in 1..iteration_count.get() {
            hashed = digest::digest(hash, hashed.as_ref());
        }
        output.extend_from_slice(hashed.as_ref());
        // Add the hash plus 1 to each block of the input, as big-endian numbers.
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
