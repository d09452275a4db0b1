//! Connections to three brokers that require TLS, a SASL login or a client certificate.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::secured::{PASSWORD, SCRAM};
use test_support::real_kafka::trio::{RunOutput, SECURITY_MODES, Trio};

/// Retries until each broker answers with each security setup. The first handshakes of a fresh JVM can exceed krescue's
/// timeout.
pub(super) fn all_let_in(trio: &Trio) {
    let begin = Instant::now();
    for way in SECURITY_MODES {
        loop {
            let told = RunOutput::of(trio.command_by(way, &["volumes", "--json"]).output().unwrap());
            let dirs = told.lines.iter().filter(|line| line["kind"] == "broker_volume");
            if dirs.count() == 2 * trio.brokers.len() {
                break;
            }
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{way:?}: {told:?}");
        }
    }
}

fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

on_each_release!(tls_scram_plain_and_certificates_let_in);

fn tls_scram_plain_and_certificates_let_in(trio: &mut Trio) {
    let secured = &trio.secured;
    let folder = &trio.secured.folder;
    let [sasl, mutual] = [secured.sasl[0], secured.mutual[0]].map(address);
    let ask = |address: &str, config: &str| asked(folder, address, config);
    all_let_in(trio);
    for (mechanism, module) in [("SCRAM-SHA-256", SCRAM), ("SCRAM-SHA-512", SCRAM), ("PLAIN", "plain.PlainLoginModule")]
    {
        let told = ask(&sasl, &secured.login(mechanism, module, PASSWORD)).exits(0);
        assert_eq!(told.lines[0]["brokers"], serde_json::json!([1, 2, 3]), "{mechanism}: {}", told.out);
        let told = ask(&sasl, &secured.login(mechanism, module, "wrong")).exits(1);
        assert!(told.err.contains(mechanism), "{}", told.err);
        assert!(!told.err.contains("wrong") && !told.out.contains("wrong"), "{}{}", told.err, told.out);
    }
    mirrors_own_keys(folder, &sasl, &secured.login("PLAIN", SCRAM, "wrong"));
    let tls = secured.trust();
    let identity = secured.identity();
    ask(&mutual, &identity).exits(0);
    // These fail: no client certificate, the wrong truststore, and the wrong security protocol.
    ask(&mutual, &format!("security.protocol=SSL\n{tls}")).exits(1);
    let foreign = identity.replace("broker-certificate", "client-certificate");
    let told = ask(&mutual, &foreign).exits(1);
    assert!(told.err.contains("TLS handshake with"), "{}", told.err);
    ask(&mutual, "security.protocol=PLAINTEXT\n").exits(1);
    let told = ask(&trio.brokers[0].bootstrap(), &secured.login("SCRAM-SHA-512", SCRAM, PASSWORD)).exits(1);
    assert!(told.err.contains("next: "), "{}", told.err);
    // The certificate is for the IP address, not the host name. Both work if host name verification is off.
    let named = format!("localhost:{}", secured.mutual[0]);
    ask(&named, &identity).exits(1);
    ask(&named, &format!("{identity}ssl.endpoint.identification.algorithm=\n")).exits(0);
}

/// Checks the precedence of security settings in MirrorMaker 2's file: the flow's keys, then the cluster's, then the
/// general ones.
fn mirrors_own_keys(folder: &Path, address: &str, general: &str) {
    let file = folder.join("mm2.properties");
    let right = format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"anna\" password=\"{PASSWORD}\";"
    );
    let text = format!(
        "clusters = here, there\nhere.bootstrap.servers = {address}\nthere.bootstrap.servers = {address}\n{general}\
         here.sasl.mechanism = SCRAM-SHA-512\n"
    );
    let cluster = format!("here={address}");
    let ask = |text: &str| {
        fs::write(&file, text).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command
            .env("XDG_STATE_HOME", folder.join("state"))
            .args(["mirror", "facts", "--cluster", &cluster, "--mm2"])
            .arg(&file)
            .stdin(Stdio::null());
        RunOutput::of(command.output().unwrap())
    };
    // The general login is wrong on purpose.
    let told = ask(&text).exits(1);
    assert!(told.err.contains("SCRAM-SHA-512"), "{}", told.err);
    for key in ["here.sasl.jaas.config", "here->there.source.admin.sasl.jaas.config"] {
        let told = ask(&format!("{text}{key} = {right}\n")).exits(0);
        let here = &told.lines[0]["facts"]["clusters"]["here"];
        assert_eq!(here["sources"][0]["live"], true, "{}", told.out);
        assert!(!told.out.contains(PASSWORD), "{}", told.out);
    }
    // The login of another flow does not apply to this cluster.
    ask(&format!("{text}there->here.source.admin.sasl.jaas.config = {right}\n")).exits(1);
}

/// Queries the broker with this client configuration.
fn asked(folder: &Path, address: &str, config: &str) -> RunOutput {
    let file = folder.join("client.properties");
    fs::write(&file, config).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command
        .env("XDG_STATE_HOME", folder.join("state"))
        .args(["--bootstrap", address, "--command-config"])
        .arg(&file)
        .args(["replicas", "--json"])
        .stdin(Stdio::null());
    RunOutput::of(command.output().unwrap())
}
