//! A token endpoint on a loopback port, which signs its tokens.

use std::io::Write as _;
use std::net::TcpListener;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::rand::SystemRandom;
use ring::rsa::{KeyPair, PublicKeyComponents};
use ring::signature::RSA_PKCS1_SHA256;
use serde_json::json;
use test_support::security::{stores, token_response};
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;

/// Starts the endpoint, writes its public key to `jwks`, and returns its URL.
///
/// A token is for the audience `kafka`, unless the client asks for the scope `other`.
pub(super) fn start(jwks: &Path) -> String {
    let key = PrivatePkcs8KeyDer::from_pem_slice(&stores()["server-san.pem"]).unwrap();
    let key = KeyPair::from_pkcs8(key.secret_pkcs8_der()).unwrap();
    let PublicKeyComponents::<Vec<u8>> { n, e } = key.public().into();
    let [n, e] = [n, e].map(|number| URL_SAFE_NO_PAD.encode(number));
    let keys = json!({"keys": [{"kty": "RSA", "kid": "1", "use": "sig", "alg": "RS256", "n": n, "e": e}]});
    std::fs::write(jwks, keys.to_string()).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            if let Some((_, response)) = token_response(&stream, |form| token(&key, form)) {
                let _ = stream.write_all(response.as_bytes());
            }
        }
    });
    url
}

fn token(key: &KeyPair, form: &str) -> String {
    let audience = if form.contains("scope=other") { "other" } else { "kafka" };
    let now = jiff::Timestamp::now().as_second();
    let claims = json!({"sub": "anna", "iss": "test", "aud": audience, "iat": now, "exp": now + 3600});
    let parts = [json!({"alg": "RS256", "kid": "1"}), claims];
    let signed = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let mut signature = vec![0; key.public().modulus_len()];
    key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature).unwrap();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}
