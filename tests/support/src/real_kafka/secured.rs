//! Listeners that require TLS with a login or a client certificate, and the settings of their clients.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::broker::{ClusterMember, free_ports};
use super::kafka::{Kafka, run, tool};

pub const PASSWORD: &str = "open;sesame";
pub const SCRAM: &str = "scram.ScramLoginModule";

/// The secured listeners of a cluster.
#[derive(Debug)]
pub struct Secured {
    /// Holds the certificates.
    pub folder: PathBuf,
    /// Each broker's port for `SASL_SSL`.
    pub sasl: Vec<u16>,
    /// Each broker's port for `SSL`, which asks for the client's certificate.
    pub mutual: Vec<u16>,
}

impl Secured {
    /// Makes certificates in `folder` and finds ports for so many `brokers`.
    pub(super) fn new(kafka: &Kafka, folder: &Path, brokers: u32) -> Self {
        for name in ["broker", "client"] {
            certificate(kafka, folder, name);
        }
        Self { folder: folder.to_owned(), sasl: free_ports(brokers), mutual: free_ports(brokers) }
    }

    /// Returns the lines of a broker's settings; its plain listener stays.
    pub(super) fn settings(&self, seat: &ClusterMember) -> String {
        let index = seat.id as usize - 1;
        let (plain, controller) = seat.ports();
        let at = |name: &str, port: u16| format!("{name}://127.0.0.1:{port}");
        let outside =
            [at("PLAINTEXT", plain), at("SASL_SSL", self.sasl[index]), at("SSL", self.mutual[index])].join(",");
        let place = self.folder.display();
        let settings = [
            format!("listeners={outside},{}", at("CONTROLLER", controller)),
            format!("advertised.listeners={outside}"),
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL".to_owned(),
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512".to_owned(),
            "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;".to_owned(),
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;".to_owned(),
            format!("listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_anna=\"{PASSWORD}\";"),
            format!("ssl.keystore.type=PEM\nssl.keystore.location={place}/broker.pem"),
            format!("ssl.truststore.type=PEM\nssl.truststore.location={place}/client-certificate.pem"),
            "listener.name.ssl.ssl.client.auth=required".to_owned(),
        ];
        settings.join("\n")
    }

    /// Returns the arguments by which Kafka's storage tool makes the user.
    pub(super) fn users() -> [String; 2] {
        ["SCRAM-SHA-256", "SCRAM-SHA-512"].map(|hash| format!("--add-scram={hash}=[name=anna,password={PASSWORD}]"))
    }

    /// Returns the settings by which a client trusts the brokers.
    pub fn trust(&self) -> String {
        let place = self.folder.display();
        format!("ssl.truststore.type=PEM\nssl.truststore.location={place}/broker-certificate.pem\n")
    }

    /// Returns the settings of a client that logs in.
    pub fn login(&self, mechanism: &str, module: &str, password: &str) -> String {
        let tls = self.trust();
        format!(
            "security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\n\
             sasl.jaas.config=org.apache.kafka.common.security.{module} required username=\"anna\" password=\"{password}\";\n{tls}"
        )
    }

    /// Returns the settings of a client that shows its certificate.
    pub fn identity(&self) -> String {
        let tls = self.trust();
        let place = self.folder.display();
        format!("security.protocol=SSL\n{tls}ssl.keystore.type=PEM\nssl.keystore.location={place}/client.pem\n")
    }
}

/// Makes a key and a certificate for this machine's address, as PEM.
fn certificate(kafka: &Kafka, folder: &Path, name: &str) {
    let store = folder.join(format!("{name}.p12"));
    let mut keytool = Command::new(tool("keytool"));
    keytool
        .args(["-genkeypair", "-alias", name, "-keyalg", "RSA", "-keysize", "2048"])
        .args(["-dname", &format!("CN={name}"), "-ext", "san=ip:127.0.0.1", "-validity", "30"])
        .args(["-storetype", "PKCS12", "-storepass", "password", "-keystore"])
        .arg(&store);
    run(&mut keytool, "making a certificate");
    let mut pem = kafka.program("WritePem");
    pem.arg(&store)
        .arg("password")
        .arg(folder.join(format!("{name}.pem")))
        .arg(folder.join(format!("{name}-certificate.pem")));
    pem.run("writing it as PEM");
}
