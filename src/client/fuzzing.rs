//! Entry points for fuzzers into the private parsers. Each returns whether its input was accepted.

use super::http::HttpResponse;
use super::jaas::LoginModule;
use super::keystore::KeyStore;
use super::keystore::certificate::Certificate;

/// Opens a JKS, PKCS12 or PEM store, decrypts its keys and parses its certificates.
pub fn key_store(bytes: &[u8], password: Option<&str>) -> bool {
    KeyStore::read(bytes, password).is_ok_and(|store| {
        let has_keys = store.keys.iter().all(|entry| entry.private_key(password).is_ok());
        store.into_trusted_certificates().iter().all(|bytes| certificate(bytes)) && has_keys
    })
}

pub fn certificate(bytes: &[u8]) -> bool {
    Certificate::parse(bytes).is_some()
}

/// Parses `text` as a JAAS file and as the value of `sasl.jaas.config`.
pub fn jaas(text: &str) -> bool {
    let mut modules = LoginModule::parse_file(text, &["KafkaClient"]).unwrap_or_default();
    modules.extend(LoginModule::parse(text));
    !modules.is_empty() && modules.iter_mut().all(|module| module.expand_system_properties(|_| Some("x")).is_ok())
}

pub fn http_response(bytes: &[u8]) -> bool {
    HttpResponse::parse(bytes, true).is_ok_and(|response| response.is_some())
}
