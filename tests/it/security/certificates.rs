//! The forms of a broker's certificate that are accepted, and the faults that are refused.

use test_support::security::TRUST;

use super::mock::{ClientFolder, MockBroker, tls, tls_with_key};

const VERSIONS: [&str; 2] = ["TLSv1.2", "TLSv1.3"];

fn settings(more: &str) -> String {
    format!("security.protocol=SSL\n{TRUST}{more}\n")
}

#[track_caller]
fn assert_refused(names: &[&str], more: &str, words: &str) {
    let host = ClientFolder::new();
    for name in names {
        let broker = MockBroker::start(Some(tls(name)));
        host.is_refused(&broker, &settings(more), 1, &["tls_failed", words]);
    }
}

#[test]
fn the_forms_that_java_accepts_are_accepted() {
    let host = ClientFolder::new();
    for name in ["san", "cn", "v1", "v1-chain", "self"] {
        let broker = MockBroker::start(Some(tls(name)));
        for version in VERSIONS {
            let only = format!("ssl.enabled.protocols={version}");
            host.ask(&broker, &settings(&only)).exits(0);
        }
    }
}

#[test]
fn a_wrong_host_is_refused() {
    assert_refused(&["wrong-san", "wrong-cn"], "", "is for other.example.com, not for localhost");
}

#[test]
fn a_common_name_does_not_cover_an_address() {
    let broker = MockBroker::start(Some(tls("cn")));
    let by_address = settings(&format!("bootstrap.servers=127.0.0.1:{}", broker.port));
    ClientFolder::new().is_refused(&broker, &by_address, 1, &["not for 127.0.0.1"]);
}

#[test]
fn an_untrusted_issuer_is_refused() {
    let names = ["untrusted", "v1-untrusted", "self-untrusted", "v1-by-user"];
    assert_refused(&names, "", "is not trusted");
}

#[test]
fn a_trusted_certificate_that_is_no_authority_vouches_for_no_other() {
    let pinned = "ssl.truststore.type=PEM\nssl.truststore.location=user.pem";
    for name in ["by-user", "v1-by-user"] {
        let broker = MockBroker::start(Some(tls(name)));
        let settings = format!("security.protocol=SSL\n{pinned}\n");
        ClientFolder::new().is_refused(&broker, &settings, 1, &["tls_failed", "is not trusted"]);
    }
}

#[test]
fn an_expired_certificate_is_refused() {
    let names = ["expired", "v1-expired", "self-expired", "v1-expired-issuer"];
    assert_refused(&names, "", "expired at 2021-01-01");
}

#[test]
fn the_limits_of_a_certificate_hold() {
    assert_refused(&["v1-limited"], "", "2.5.29.30");
    assert_refused(&["for-clients"], "", "serverAuth");
    assert_refused(&["sha1"], "", "SHA-1");
}

#[test]
fn without_the_host_check_the_other_checks_stay() {
    let unchecked = "ssl.endpoint.identification.algorithm=";
    for name in ["wrong-san", "wrong-cn"] {
        let broker = MockBroker::start(Some(tls(name)));
        ClientFolder::new().ask(&broker, &settings(unchecked)).exits(0);
    }
    assert_refused(&["untrusted", "v1-untrusted"], unchecked, "is not trusted");
    assert_refused(&["expired", "v1-expired"], unchecked, "expired");
}

#[test]
fn a_server_without_the_key_of_its_certificate_is_refused() {
    let host = ClientFolder::new();
    for name in ["san", "v1", "self"] {
        let broker = MockBroker::start(Some(tls_with_key(name, "client.pem", false)));
        for version in VERSIONS {
            let only = settings(&format!("ssl.enabled.protocols={version}"));
            host.is_refused(&broker, &only, 1, &["tls_failed", "BadSignature"]);
        }
    }
}
