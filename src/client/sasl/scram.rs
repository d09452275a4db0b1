//! SCRAM (RFC 5802, RFC 7677) as Kafka implements it: without channel binding, and without normalizing names or
//! passwords.

use std::num::NonZeroU32;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::{digest, hmac, pbkdf2};

use crate::client::jaas::SaslLogin;

/// The lowest iteration count that Kafka's clients accept.
const MIN_ITERATIONS: u32 = 4096;
/// A higher count is implausible and could keep this host busy for minutes.
const MAX_ITERATIONS: u32 = 10_000_000;

pub(super) struct ScramHash {
    hmac: hmac::Algorithm,
    pbkdf2: pbkdf2::Algorithm,
}

impl ScramHash {
    pub(super) const SHA256: Self = Self { hmac: hmac::HMAC_SHA256, pbkdf2: pbkdf2::PBKDF2_HMAC_SHA256 };
    pub(super) const SHA512: Self = Self { hmac: hmac::HMAC_SHA512, pbkdf2: pbkdf2::PBKDF2_HMAC_SHA512 };
}

/// The client's side of one exchange, before the server has answered.
pub(super) struct Scram<'a> {
    hash: ScramHash,
    login: &'a SaslLogin,
    nonce: String,
}

/// The key and message for verifying the server's final signature.
pub(super) struct ServerProof {
    key: hmac::Key,
    message: String,
}

impl<'a> Scram<'a> {
    /// Starts an exchange. `nonce` must be fresh, printable and free of commas.
    pub(super) fn new(hash: ScramHash, login: &'a SaslLogin, nonce: String) -> Self {
        Self { hash, login, nonce }
    }

    pub(super) fn client_first_message(&self) -> String {
        format!("n,,{}", self.client_first_bare())
    }

    fn client_first_bare(&self) -> String {
        let name = self.login.username.replace('=', "=3D").replace(',', "=2C");
        let token = if self.login.is_delegation_token { ",tokenauth=true" } else { "" };
        format!("n={name},r={}{token}", self.nonce)
    }

    /// Answers the server's first message. Also returns the proof that the server must give in its reply.
    pub(super) fn client_final_message(&self, server_first: &str) -> Result<(String, ServerProof), String> {
        let field = |name: &str| {
            let mut fields = server_first.split(',');
            fields.find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
        };
        if let Some(error) = field("e") {
            return Err(error.to_owned());
        }
        let nonce = field("r").ok_or("the broker sent no nonce")?;
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err("the broker's nonce does not extend the client's nonce".to_owned());
        }
        let salt = field("s").and_then(|salt| STANDARD.decode(salt).ok());
        let salt = salt.ok_or("the broker sent no salt")?;
        let iterations: u32 =
            field("i").and_then(|text| text.parse().ok()).ok_or("the broker sent no iteration count")?;
        if !(MIN_ITERATIONS..=MAX_ITERATIONS).contains(&iterations) {
            return Err(format!(
                "the broker requested {iterations} iterations, but krescue accepts {MIN_ITERATIONS} to {MAX_ITERATIONS}"
            ));
        }
        let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
        let mut salted = vec![0; self.hash.hmac.digest_algorithm().output_len()];
        let password = self.login.password.expose().as_bytes();
        pbkdf2::derive(self.hash.pbkdf2, iterations, &salt, password, &mut salted);
        let sign = |key: &[u8], text: &[u8]| hmac::sign(&hmac::Key::new(self.hash.hmac, key), text);
        let client_key = sign(&salted, b"Client Key");
        let stored_key = digest::digest(self.hash.hmac.digest_algorithm(), client_key.as_ref());
        // `biws` is the header `n,,` in base64, which declines channel binding.
        let without_proof = format!("c=biws,r={nonce}");
        let auth_message = format!("{},{server_first},{without_proof}", self.client_first_bare());
        let signature = sign(stored_key.as_ref(), auth_message.as_bytes());
        let pairs = client_key.as_ref().iter().zip(signature.as_ref());
        let proof: Vec<u8> = pairs.map(|(key, signature)| key ^ signature).collect();
        let server_key = sign(&salted, b"Server Key");
        let key = hmac::Key::new(self.hash.hmac, server_key.as_ref());
        Ok((format!("{without_proof},p={}", STANDARD.encode(proof)), ServerProof { key, message: auth_message }))
    }
}

impl ServerProof {
    /// Verifies the server's final message, which proves that the server knows the credentials.
    pub(super) fn check(&self, server_last: &str) -> Result<(), String> {
        let first = server_last.split(',').next().unwrap_or_default();
        if let Some(error) = first.strip_prefix("e=") {
            return Err(error.to_owned());
        }
        let proof = first.strip_prefix("v=").and_then(|text| STANDARD.decode(text).ok());
        proof
            .and_then(|proof| hmac::verify(&self.key, self.message.as_bytes(), &proof).ok())
            .ok_or_else(|| "the broker's SCRAM signature is invalid, so its identity is not confirmed".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::keys::Secret;

    fn login() -> SaslLogin {
        SaslLogin { username: "user".to_owned(), password: Secret::new("pencil"), is_delegation_token: false }
    }

    /// The exchange of RFC 7677, section 3.
    #[test]
    fn the_exchange_matches_the_rfc() {
        let login = login();
        let scram = Scram::new(ScramHash::SHA256, &login, "rOprNGfwEbeRWgbNEkqO".to_owned());
        assert_eq!(scram.client_first_message(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let server = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let (last, proof) = scram.client_final_message(server).unwrap();
        assert_eq!(
            last,
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        );
        assert_eq!(proof.check("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="), Ok(()));
        assert!(proof.check("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").is_err());
        assert_eq!(proof.check("e=invalid-proof"), Err("invalid-proof".to_owned()));
    }

    #[test]
    fn an_invalid_server_message_is_rejected() {
        let login = login();
        let scram = Scram::new(ScramHash::SHA512, &login, "abc".to_owned());
        for server in [
            "",
            "r=abc,s=AAAA,i=4096",
            "r=xyz123,s=AAAA,i=4096",
            "r=abc1,s=AAAA,i=1",
            "r=abc1,s=AAAA,i=4000000000",
            "r=abc1,i=4096",
            "e=unknown-user",
        ] {
            assert!(scram.client_final_message(server).is_err(), "{server}");
        }
    }

    #[test]
    fn separators_in_a_name_are_escaped() {
        let login = SaslLogin { username: "a=b,c".to_owned(), is_delegation_token: true, ..login() };
        let scram = Scram::new(ScramHash::SHA256, &login, "n".to_owned());
        assert_eq!(scram.client_first_message(), "n,,n=a=3Db=2Cc,r=n,tokenauth=true");
    }
}
