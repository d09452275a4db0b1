//! The bytes that a step writes.

use std::sync::Arc;

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// The bytes that a step writes, identified by their hash. They are held in memory or in the plan's folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    pub len: u64,
    /// Their SHA-256 in lower-case hex.
    pub sha256: String,
    /// The bytes; `None` once they are stored by their hash in the plan's folder.
    #[serde(skip)]
    pub bytes: Option<Arc<[u8]>>,
}

impl Content {
    /// Returns the content `bytes`, held in memory.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self { len: bytes.len() as u64, sha256: sha256(&bytes), bytes: Some(bytes.into()) }
    }
}

/// Returns the SHA-256 of `bytes` in lower-case hex.
pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

/// Returns `bytes` in lower-case hex.
pub(crate) fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    let mut text = String::with_capacity(bytes.len() * 2);
    text.extend(digits.filter_map(|digit| char::from_digit(digit.into(), 16)));
    text
}
