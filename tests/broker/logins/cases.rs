//! Client properties, and what each must lead to.

use std::path::Path;

use test_support::security::{CLIENT_SECRET, PASSWORD, PROVIDERS, TRUST, inline_pem, key_store, login, oauth};

use super::kdc;

/// The certificates that have an SSL listener of their own, and the words of krescue's refusal.
pub(super) const CERTIFICATES: [(&str, &str); 10] = [
    ("cn", ""),
    ("v1", ""),
    ("v1-chain", ""),
    ("self", ""),
    ("wrong-san", "not for localhost"),
    ("wrong-cn", "not for localhost"),
    ("untrusted", "is not trusted"),
    ("v1-untrusted", "is not trusted"),
    ("expired", "expired at"),
    ("v1-expired", "expired at"),
];

pub(super) struct Case {
    pub(super) listener: &'static str,
    pub(super) properties: String,
    /// Words of the error, or nothing if the login succeeds.
    pub(super) refusal: &'static str,
    /// Whether Kafka's own client must come to the same result.
    pub(super) is_compared: bool,
}

fn case(listener: &'static str, properties: String, refusal: &'static str) -> Case {
    Case { listener, properties, refusal, is_compared: true }
}

pub(super) fn tls() -> Vec<Case> {
    let with = |more: &str| format!("security.protocol=SSL\n{TRUST}{more}\n");
    let mut cases = Vec::from(CERTIFICATES.map(|(name, refusal)| case(name, with(""), refusal)));
    cases.push(case("v1", with("ssl.enabled.protocols=TLSv1.2"), ""));
    cases.push(case("v1", with("ssl.truststore.location=trust.p12"), ""));
    cases.push(case("v1", with("ssl.truststore.password=wrong-secret"), "ssl.truststore.password"));
    for file in [
        "client.jks",
        "client.p12",
        "client-ec.p12",
        "client-legacy.p12",
        "client-openssl.p12",
        "client-two-keys.p12",
        "client.pem",
        "client-v1.pem",
        "client-des.pem",
        "client-aes.pem",
    ] {
        cases.push(Case {
            // Whether Java reads this encryption depends on its release.
            is_compared: file != "client-aes.pem",
            ..case("mutual", with(&key_store(file)), "")
        });
    }
    cases.push(case("mutual", format!("security.protocol=SSL\n{}", inline_pem()), ""));
    for key in ["ssl.keystore.password", "ssl.key.password"] {
        cases.push(case("mutual", with(&format!("{}{key}=wrong-secret", key_store("client.jks"))), key));
    }
    // With TLS 1.2 the refusal is part of the handshake. With 1.3 the broker's reset may overtake its alert.
    let stranger = key_store("client-stranger.p12") + "ssl.enabled.protocols=TLSv1.2";
    cases.push(case("mutual", with(&stranger), "TLS handshake"));
    cases
}

/// Returns the logins. `folder` has the keytabs and the files of the providers, and `url` is the token endpoint.
pub(super) fn sasl(folder: &Path, url: &str) -> Vec<Case> {
    let place = folder.display();
    let kerberos = |module: &str| {
        format!("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config={module}\n")
    };
    let keytab = |name: &str| kerberos(&kdc::login_module(&folder.join(name), "anna"));
    let cache = |name: &str| {
        kerberos(&format!(
            "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true ticketCache=\"{place}/{name}\";"
        ))
    };
    let mut cases = Vec::new();
    let mut accepted = vec![oauth(url, CLIENT_SECRET, "scope=\"kafka\""), keytab("anna.keytab")];
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        accepted.push(login(mechanism, PASSWORD));
        cases.push(case("login", login(mechanism, "wrong-secret"), "Authentication failed"));
    }
    for properties in accepted {
        let with_tls = format!("{properties}security.protocol=SASL_SSL\n{TRUST}");
        cases.extend([case("login", properties, ""), case("login-tls", with_tls, "")]);
    }
    for written in [
        format!("${{file:{place}/values:password}}"),
        format!("${{dir:{place}/mount:password}}"),
        "${env:PASSWORD}".to_owned(),
    ] {
        cases.push(case("login", format!("{PROVIDERS}{}", login("PLAIN", &written)), ""));
    }
    let from_jaas_file = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n";
    cases.extend(
        [
            (from_jaas_file.to_owned(), ""),
            (cache("anna.cache"), ""),
            (login("PLAIN", "${vault:kafka:password}"), "vault"),
            (oauth(url, "wrong-secret", ""), "invalid_client"),
            (oauth(url, CLIENT_SECRET, "scope=\"other\""), "rejected the token"),
            (keytab("old.keytab"), "old.keytab"),
            (keytab("kafka.keytab"), "no key of this principal"),
            (keytab("values"), "no key of this principal"),
            (cache("gone.cache"), "with the ticket cache"),
        ]
        .map(|(properties, refusal)| case("login", properties, refusal)),
    );
    let unknown_service = keytab("anna.keytab") + "sasl.kerberos.service.name=other";
    cases.push(Case {
        // Kafka's client would retry until its timeout.
        is_compared: false,
        ..case("login", unknown_service, "other/localhost")
    });
    cases
}
