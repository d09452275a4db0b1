//! Key stores and trust stores, as `keytool` and `openssl` write them.

use krescue::testing::client::fuzzing;
use test_support::security::{TRUST, inline_pem, key_store, stores};

use super::mock::{ClientFolder, MockBroker, tls, tls_with_key};

fn mutual() -> MockBroker {
    MockBroker::start(Some(tls_with_key("san", "server-san.pem", true)))
}

fn settings(more: &str) -> String {
    format!("security.protocol=SSL\n{TRUST}{more}\n")
}

#[test]
fn a_trust_store_is_read_by_its_content() {
    let host = ClientFolder::new();
    let broker = MockBroker::start(Some(tls("san")));
    for file in ["trust.jks", "trust.p12", "trust-openssl.p12", "trust.pem", "client.jks"] {
        let named = settings(&format!("ssl.truststore.location={file}\nssl.truststore.type=JKS"));
        // A key store vouches for its own certificate, and not for that certificate's issuers.
        host.ask(&broker, &named).exits(i32::from(file == "client.jks"));
    }
    host.ask(&broker, &settings("ssl.truststore.password=")).exits(0);
}

#[test]
fn the_trust_store_of_the_jvm_is_the_default() {
    let mut host = ClientFolder::new();
    let broker = MockBroker::start(Some(tls("san")));
    let options = "-Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=store-secret";
    host.variables.push(("KAFKA_OPTS", options.to_owned()));
    host.ask(&broker, "security.protocol=SSL").exits(0);
}

#[test]
#[ignore = "slow"]
fn each_key_store_gives_a_client_certificate() {
    let host = ClientFolder::new();
    let broker = mutual();
    for file in [
        "client.jks",
        "client.p12",
        "client-ec.p12",
        "client-legacy.p12",
        "client-openssl.p12",
        "client-two-keys.p12",
        "client.pem",
        "client-aes.pem",
        "client-des.pem",
    ] {
        println!("{file}");
        host.ask(&broker, &settings(&key_store(file))).exits(0);
    }
}

#[test]
fn pem_text_may_be_on_continuation_lines() {
    let host = ClientFolder::new();
    let broker = mutual();
    for text in [inline_pem(), inline_pem().replace(" \\\n", "\\\n")] {
        host.ask(&broker, &format!("security.protocol=SSL\n{text}")).exits(0);
    }
}

#[test]
fn a_missing_client_certificate_is_named() {
    let host = ClientFolder::new();
    let broker = mutual();
    for more in [String::new(), key_store("client-stranger.p12")] {
        host.is_refused(&broker, &settings(&more), 1, &["tls_failed", "requires a client certificate"]);
    }
}

#[test]
fn a_wrong_password_names_its_setting_and_the_file() {
    let host = ClientFolder::new();
    let broker = mutual();
    for (file, key) in [
        ("client.jks", "ssl.keystore.password"),
        ("client.jks", "ssl.key.password"),
        ("client.p12", "ssl.keystore.password"),
        ("client.p12", "ssl.key.password"),
        ("client-aes.pem", "ssl.key.password"),
        ("client-des.pem", "ssl.key.password"),
    ] {
        let wrong = settings(&format!("{}{key}=wrong-secret", key_store(file)));
        host.is_refused(&broker, &wrong, 2, &["bad_setting", key, file, "is wrong"]);
    }
    for (file, password) in [("trust.jks", "wrong-secret"), ("trust.p12", "wrong-secret"), ("trust.p12", "")] {
        let wrong = settings(&format!("ssl.truststore.location={file}\nssl.truststore.password={password}"));
        host.is_refused(&broker, &wrong, 2, &["ssl.truststore.password", file]);
    }
}

#[test]
fn an_unusable_store_is_named_with_the_cause() {
    let host = ClientFolder::new();
    let broker = mutual();
    host.write("short.jks", &stores()["client.jks"][..900]);
    host.write("short.p12", &stores()["client.p12"][..900]);
    host.write("empty.jks", "");
    let huge = std::fs::File::create(host.folder.path().join("huge.jks"));
    huge.unwrap().set_len(1 << 30).unwrap();
    for (file, cause) in [
        ("gone.jks", "No such file"),
        ("data", "not a regular file"),
        ("huge.jks", "larger than 16 MiB"),
        ("empty.jks", "not in JKS, PKCS12 or PEM format"),
        ("short.jks", "incomplete"),
        ("short.p12", "incomplete"),
        ("trust.jceks", "keytool -importkeystore"),
        ("client-traditional.pem", "openssl pkcs8"),
        ("client-dsa.jks", "It supports RSA"),
        ("client-other-key.pem", "does not belong"),
    ] {
        host.is_refused(&broker, &settings(&key_store(file)), 2, &[file, cause]);
    }
}

#[test]
fn a_stray_backslash_does_not_show_the_next_line() {
    let host = ClientFolder::new();
    let broker = mutual();
    for key in ["security.protocol", "ssl.keystore.location", "request.timeout.ms"] {
        let joined = settings(&format!("{key}=x\\\nssl.key.password=key-secret"));
        host.is_refused(&broker, &joined, 2, &[key]);
    }
}

#[test]
fn no_cut_or_changed_byte_makes_a_parser_panic() {
    let files = stores();
    assert!(fuzzing::key_store(&files["trust.jks"], None));
    let whole = &files["client.jks"];
    for at in 0..whole.len() {
        assert!(!fuzzing::key_store(&whole[..at], None), "{at}");
    }
    let mut bytes = files["trust.jks"].clone();
    for at in 0..bytes.len() {
        bytes[at] ^= 0x81;
        fuzzing::key_store(&bytes, None);
        assert!(!fuzzing::key_store(&bytes, Some("store-secret")), "{at}");
        bytes[at] ^= 0x81;
    }
}
