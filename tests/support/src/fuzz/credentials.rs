//! Fuzz checks for the files and responses that a login reads.

use krescue::testing::client::fuzzing;

/// Reads a key store and a certificate. Without a password no checksum stops the parsers early.
pub(crate) fn key_store(bytes: &[u8]) {
    fuzzing::key_store(bytes, None);
    fuzzing::key_store(bytes, Some("store-secret"));
    fuzzing::certificate(bytes);
}

/// Reads a JAAS configuration and a token endpoint's response.
pub(crate) fn login_texts(bytes: &[u8]) {
    fuzzing::jaas(&String::from_utf8_lossy(bytes));
    fuzzing::http_response(bytes);
    let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    fuzzing::http_response(&[&chunked[..], bytes].concat());
}
