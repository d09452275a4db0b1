//! Certificate chains, each with the recorded answer of Kafka's Java client.

use test_support::golden_archive::unpack;
use test_support::sweep;

use super::mock::{ClientFolder, MockBroker, tls_with_chain};

/// A row for each chain: its name, `accepted` or `refused`, and Java's reason.
const JAVA: &str = include_str!("../../golden/tls/java.tsv");

/// The chains that only krescue refuses, with words of its error. `explain tls_failed` lists each kind.
const UNSUPPORTED: [(&str, &str); 8] = [
    ("purpose-client-issuer", "CN=Middle 1, O=Shop is not for servers"),
    ("address-same-bytes", "the IP address a01::1, which the name constraints"),
    ("uri-met", "a URI, which krescue cannot check against the name constraints"),
    ("root-constraint-unmet", "of CN=Root CA do not permit"),
    ("key-rsa-1024", "an RSA key below 2048 bits"),
    ("key-p521", "a key other than RSA, P-256, P-384 and Ed25519"),
    ("p256-sha512", "CN=localhost is signed with ECDSA and SHA-512"),
    ("p256-sha512-issuer", "CN=Middle CA is signed with ECDSA and SHA-512"),
];

/// Words of Java's reason, and the words of krescue's error for the same cause.
const CAUSES: [(&str, &str); 14] = [
    ("digital signatures", "lacks digitalSignature"),
    ("keyCertSign", "without keyCertSign"),
    ("Extended key usage", "lacks serverAuth"),
    ("Netscape", "Netscape certificate type"),
    ("unrecognized critical", "neither check nor ignore"),
    ("policy qualifiers", "critical policy with a qualifier"),
    ("policy tree", "requires a certificate policy"),
    ("name constraints", "name constraints"),
    ("pathLenConstraint", "has a path length of 0"),
    ("not a CA", "is not a certificate authority"),
    ("unable to find valid", "no valid chain leads"),
    ("signature check", "no valid chain leads"),
    ("issuer-expired", "CN=Middle CA expired at 2021-01-01"),
    ("issuer-not-yet-valid", "CN=Middle CA is not valid before 2119-01-01"),
];

/// Returns words of the error that the chain of `row` must cause, or `None` if it must be accepted.
fn refusal(row: &str) -> Option<&'static str> {
    if let Some(name) = row.strip_suffix("\taccepted") {
        return UNSUPPORTED.iter().find(|case| case.0 == name).map(|case| case.1);
    }
    let cause = CAUSES.iter().find(|cause| row.contains(cause.0));
    Some(cause.unwrap_or_else(|| panic!("an unknown reason: {row}")).1)
}

#[test]
fn each_chain_gets_the_answer_of_java() {
    let host = ClientFolder::new();
    let files = unpack(include_bytes!("../../golden/tls/chains.tar.zst"));
    assert_eq!(files.len(), 2 * JAVA.lines().count() + 1);
    for (name, _) in UNSUPPORTED {
        assert!(JAVA.lines().any(|row| row == format!("{name}\taccepted")));
    }
    let settings = "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=own.pem";
    let mut wrong = Vec::new();
    for row in sweep::slice(JAVA.lines(), 6) {
        let (name, _) = row.split_once('\t').unwrap();
        let tls = tls_with_chain(&files[&format!("{name}.chain")], &files["server.key"]);
        let broker = MockBroker::start(Some(tls));
        host.write("own.pem", &files[&format!("{name}.trust")]);
        let ran = host.ask(&broker, settings);
        let is_connected = !broker.state().requests.is_empty();
        let is_right = match refusal(row) {
            None => is_connected,
            Some(words) => !is_connected && ran.out.contains("tls_failed") && ran.out.contains(words),
        };
        if !is_right {
            wrong.push(format!("{row}\n  {}", ran.out));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
