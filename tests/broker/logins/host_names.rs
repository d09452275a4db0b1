//! The Kerberos principal that a client asks for, when DNS has another name for the broker's host.

use std::fs;
use std::process::{Command, Stdio};

use test_support::real_kafka::process::Process;

use super::{Site, kdc};

/// The first name is the canonical one. The broker has the key of `kafka/localhost`.
const HOSTS: &str = "127.0.0.1 node-1.test localhost Alias.Test node-1 node-1.other\n";

/// A host to connect to, and the ticket that is requested without and with `dns_canonicalize_hostname = false`.
const CASES: [(&str, [&str; 2]); 5] = [
    ("localhost", ["kafka/localhost@TEST"; 2]),
    ("Alias.Test", ["kafka/alias.test@TEST"; 2]),
    ("node-1", ["kafka/node-1.test@TEST", "kafka/node-1@TEST"]),
    ("node-1.other", ["krbtgt/OTHER@TEST"; 2]),
    ("127.0.0.1", ["kafka/node-1.test@TEST"; 2]),
];

/// Runs `client`, and returns its result and the first ticket that it requested after its own login.
fn watch<T>(kdc: &Process, client: impl FnOnce() -> T) -> (T, String) {
    let before = kdc.output().len();
    let result = client();
    let log = kdc.output().split_off(before);
    let request = log.lines().find(|line| line.contains("TGS_REQ"));
    let (_, rest) = request
        .and_then(|line| line.split_once("anna@TEST for "))
        .unwrap_or_else(|| panic!("no ticket was requested:\n{log}"));
    (result, rest.split(',').next().unwrap().to_owned())
}

/// Returns whether krescue gets an answer, in a mount namespace with the site's hosts file.
fn ask_krescue(site: &Site, file: &str) -> bool {
    let script = r#"mount --bind hosts /etc/hosts && exec "$@""#;
    let mut command = Command::new("unshare");
    command
        .args(["--mount", "sh", "-c", script, "sh", env!("CARGO_BIN_EXE_krescue")])
        .args(["--config", "server.properties", "--state-dir", "state"])
        .args(["--command-config", file, "replicas"])
        .env("KAFKA_OPTS", site.options.join(" "))
        .current_dir(&site.folder)
        .stdin(Stdio::null());
    let output = command.output().unwrap();
    eprintln!("{}", String::from_utf8_lossy(&output.stderr));
    output.status.success()
}

#[test]
fn the_principal_has_the_host_name_that_kafkas_client_uses_4_4_0() {
    let mut site = Site::prepare("4.4.0", "host-names", &[("login", "SASL_PLAINTEXT")]);
    let kdc = kdc::start(&site.folder);
    let folder = site.folder.clone();
    let port = site.ports["login"];
    let krb5 = |name: &str| format!("-Djava.security.krb5.conf={}", folder.join(name).display());
    site.options = vec![krb5("krb5.conf")];
    let mut site = site.start(&["sasl.enabled.mechanisms=GSSAPI\nsasl.kerberos.service.name=kafka"]);
    fs::write(folder.join("hosts"), HOSTS).unwrap();
    site.options = vec![krb5("client.conf"), "-Djdk.net.hosts.file=hosts".to_owned()];
    let fixed = fs::read_to_string(folder.join("krb5.conf")).unwrap() + ".other = OTHER\n";
    let default = fixed.replace("dns_canonicalize_hostname = false\nrdns = false\n", "");
    assert_ne!(default, fixed);
    let module = kdc::login_module(&folder.join("anna.keytab"), "anna");
    for (index, config) in [default, fixed].iter().enumerate() {
        fs::write(folder.join("client.conf"), config).unwrap();
        for (host, tickets) in CASES {
            // Kafka's client asks for an unknown realm until its timeout.
            let limit = if host == "node-1.other" { 20_000 } else { 120_000 };
            let properties = format!(
                "bootstrap.servers={host}:{port}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n\
                 sasl.jaas.config={module}\nrequest.timeout.ms={limit}\ndefault.api.timeout.ms={limit}\n"
            );
            let file = site.write_properties("client", "login", &properties);
            let expected = (host == "localhost", tickets[index].to_owned());
            let java = watch(&kdc, || site.ask_java(&[&file])[&file] == "accepted");
            assert_eq!(java, expected, "Java, {host}");
            assert_eq!(watch(&kdc, || ask_krescue(&site, &file)), expected, "{host}");
        }
    }
    drop(kdc);
    site.remove();
}
