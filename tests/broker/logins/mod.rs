//! Every login method against one broker with many listeners. Kafka's own client tries the same files.

mod as_broker;
mod cases;
mod host_names;
mod idle;
mod issuer;
mod kdc;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use portable_pty::CommandBuilder;
use test_support::real_kafka::broker::{Broker, ClusterMember, free_ports};
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run};
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;
use test_support::security::{MODULES, PASSWORD, leaked, login_module, write_stores};
use test_support::terminal::Terminal;

use self::cases::{CERTIFICATES, Case};
use crate::reference_loader::work_folder;

/// A broker with further listeners, in a folder that also has the clients' files.
struct Site {
    kafka: Arc<Kafka>,
    folder: PathBuf,
    broker: Broker,
    ports: BTreeMap<&'static str, u16>,
    /// The JVM options of the broker and of all clients.
    options: Vec<String>,
}

impl Site {
    /// Writes the configuration of a broker with these listeners, each a name and a security protocol.
    fn prepare(version: &str, name: &str, listeners: &[(&'static str, &str)]) -> Self {
        let kafka = Kafka::resolve(version);
        let folder = work_folder(&format!("logins-{name}-{version}"));
        write_stores(&folder);
        let ports: BTreeMap<_, _> = listeners.iter().map(|(name, _)| (*name, free_ports(1)[0])).collect();
        let seat = ClusterMember::of_cluster(1).remove(0);
        let (plain, controller) = seat.ports();
        let list = |host: &str| {
            let entries = ports.iter().map(|(name, port)| format!("{name}://{host}:{port}"));
            format!("PLAINTEXT://127.0.0.1:{plain},{}", entries.collect::<Vec<_>>().join(","))
        };
        let protocols: Vec<_> = listeners.iter().map(|(name, protocol)| format!("{name}:{protocol}")).collect();
        let mut settings = format!(
            "listeners={},CONTROLLER://127.0.0.1:{controller}\nadvertised.listeners={}\nnum.network.threads=1\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,{}",
            list("127.0.0.1"),
            list("localhost"),
            protocols.join(",")
        );
        for (name, _) in listeners.iter().filter(|(_, protocol)| protocol.starts_with("SASL")) {
            settings.push_str(&sasl_settings(name, &folder));
        }
        let broker = Broker::for_member(Arc::clone(&kafka), &folder, seat, &[&settings]);
        let options = Vec::new();
        Self { kafka, folder, broker, ports, options }
    }

    fn start(mut self, settings: &[&str]) -> Self {
        let path = self.broker.properties();
        fs::write(&path, fs::read_to_string(&path).unwrap() + &settings.join("\n")).unwrap();
        let users = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
            .map(|mechanism| format!("--add-scram={mechanism}=[name=anna,password={PASSWORD}]"));
        self.broker.format(&users.each_ref().map(String::as_str));
        self.broker.extras.options.clone_from(&self.options);
        self.broker.start();
        self
    }

    /// Writes `NAME.properties` for a client of `listener`, and returns the file's name.
    fn write_properties(&self, name: &str, listener: &str, properties: &str) -> String {
        let text = format!(
            "bootstrap.servers=localhost:{}\nrequest.timeout.ms=120000\ndefault.api.timeout.ms=120000\n\
             socket.connection.setup.timeout.ms=120000\n{properties}",
            self.ports[listener]
        );
        let file = format!("{name}.properties");
        fs::write(self.folder.join(&file), text).unwrap();
        file
    }

    fn krescue(&self, words: &[&str]) -> Answer {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command
            .env_clear()
            .env("KAFKA_OPTS", self.options.join(" "))
            .env("PASSWORD", PASSWORD)
            .current_dir(&self.folder)
            .args(["--config", "server.properties", "--state-dir", "state"])
            .args(["--log-file", "state.log"])
            .args(words)
            .stdin(Stdio::null());
        Answer::new(&command.output().unwrap())
    }

    /// Returns the result of Kafka's own client for each file.
    fn ask_java(&self, files: &[&str]) -> BTreeMap<String, String> {
        let extras = JvmExtras {
            options: self.options.clone(),
            jars: vec![self.kafka.jar_from("TryLogins", include_str!("../../support/java/TryLogins.java"))],
        };
        let mut command = self.kafka.java_with("256m", "TryLogins", &extras);
        command.current_dir(&self.folder).env("PASSWORD", PASSWORD).args(files);
        let output = run(&mut command, "connecting with Kafka's own client");
        let text = String::from_utf8_lossy(&output.stdout);
        let rows = text.lines().filter_map(|line| line.strip_prefix("ROW\t")?.split_once('\t'));
        rows.map(|(file, result)| (file.to_owned(), result.to_owned())).collect()
    }

    fn remove(mut self) {
        self.broker.kill();
        fs::remove_dir_all(&self.folder).unwrap();
    }
}

/// Returns the login modules of all mechanisms for one listener.
fn sasl_settings(listener: &str, folder: &Path) -> String {
    let prefix = format!("\nlistener.name.{listener}");
    format!(
        "{prefix}.plain.sasl.jaas.config={MODULES}.plain.PlainLoginModule required user_anna=\"{PASSWORD}\";\
         {prefix}.scram-sha-256.sasl.jaas.config={MODULES}.scram.ScramLoginModule required;\
         {prefix}.scram-sha-512.sasl.jaas.config={MODULES}.scram.ScramLoginModule required;\
         {prefix}.oauthbearer.sasl.jaas.config={MODULES}.oauthbearer.OAuthBearerLoginModule required;\
         {prefix}.oauthbearer.sasl.server.callback.handler.class={MODULES}.oauthbearer.OAuthBearerValidatorCallbackHandler\
         {prefix}.gssapi.sasl.jaas.config={}",
        kdc::login_module(&folder.join("kafka.keytab"), "kafka/localhost")
    )
}

/// Starts the broker of all cases.
fn start_broker(mut site: Site, token_url: &str) -> Site {
    let place = site.folder.display().to_string();
    let write = |name: &str, text: &str| fs::write(site.folder.join(name), text).unwrap();
    fs::create_dir(site.folder.join("mount")).unwrap();
    write("mount/password", PASSWORD);
    write("values", &format!("password={PASSWORD}\n"));
    write("jaas.conf", &format!("KafkaClient {{\n  {}\n}};\n", login_module("SCRAM-SHA-512", PASSWORD)));
    site.options = vec![
        format!("-Djava.security.krb5.conf={place}/krb5.conf"),
        format!("-Djava.security.auth.login.config={place}/jaas.conf"),
        format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={token_url},file:{place}/jwks.json"),
    ];
    let common = format!(
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,GSSAPI\nsasl.kerberos.service.name=kafka\n\
         sasl.oauthbearer.jwks.endpoint.url=file:{place}/jwks.json\nsasl.oauthbearer.expected.audience=kafka\n\
         sasl.oauthbearer.expected.issuer=test\nssl.keystore.type=PEM\nssl.keystore.location={place}/server-san.pem\n\
         ssl.truststore.type=PEM\nssl.truststore.location={place}/ca.pem\nlistener.name.mutual.ssl.client.auth=required"
    );
    let own =
        CERTIFICATES.map(|(name, _)| format!("listener.name.{name}.ssl.keystore.location={place}/server-{name}.pem"));
    site.start(&[&common, &own.join("\n")])
}

/// Sets a quota with the file of each case, and returns what went wrong.
fn try_all(site: &Site, cases: &[(String, Case)]) -> Vec<String> {
    let compared = cases.iter().filter(|(_, case)| case.is_compared);
    let java = site.ask_java(&compared.map(|(file, _)| file.as_str()).collect::<Vec<_>>());
    let mut problems = Vec::new();
    for (file, case) in cases {
        let change = ["quota", "--producer-rate", "1MiB/s", "--apply", "--yes-to-all", "--client-id", file];
        let answer = site.krescue(&[&["--command-config", file], &change[..]].concat());
        let text = answer.text.split_whitespace().collect::<Vec<_>>().join(" ");
        let is_right = match case.refusal {
            "" => answer.exit == 0,
            words => matches!(answer.exit, 1 | 2) && text.contains(words),
        };
        if !is_right || leaked(&text).is_some() {
            problems.push(format!("{file}: expected {:?}, got exit {}: {text}", case.refusal, answer.exit));
        } else if answer.exit != 0 {
            eprintln!("{text}");
        }
        if case.is_compared && (java[file] == "accepted") != case.refusal.is_empty() {
            problems.push(format!("{file}: Kafka's client: {}", java[file]));
        }
    }
    problems
}

/// Returns the text of all files at or below `path`.
fn all_text(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| all_text(&entry.unwrap().path())).collect(),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned(),
    }
}

/// Lets krescue poll with a wrong keytab, and counts the failures in the KDC's log.
fn assert_one_attempt_with_a_wrong_key(site: &Site, kdc: &Process, cases: &[(String, Case)]) {
    let (file, _) = cases.iter().find(|(_, case)| case.refusal == "old.keytab").unwrap();
    let failures = || kdc.output().matches("PREAUTH_FAILED").count();
    let before = failures();
    let log = site.folder.join("polling.log");
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_krescue"));
    command.cwd(&site.folder);
    command.env("KAFKA_OPTS", site.options.join(" "));
    command.args(["--config", "server.properties", "--state-dir", "state", "--command-config", file, "--log-file"]);
    command.arg(&log);
    let mut dashboard = Terminal::open(command, (120, 32));
    dashboard.wait_for("three logins", |_| {
        fs::read_to_string(&log).is_ok_and(|text| text.matches("starting SASL").count() > 3)
    });
    dashboard.child.kill().unwrap();
    assert_eq!(failures() - before, 1);
}

fn each_login(version: &str) {
    let mut listeners = vec![("login", "SASL_PLAINTEXT"), ("login-tls", "SASL_SSL"), ("mutual", "SSL")];
    listeners.extend(CERTIFICATES.map(|(name, _)| (name, "SSL")));
    let site = Site::prepare(version, "each", &listeners);
    let kdc = kdc::start(&site.folder);
    let url = issuer::start(&site.folder.join("jwks.json"));
    let site = start_broker(site, &url);
    let cases = cases::tls().into_iter().chain(cases::sasl(&site.folder, &url));
    let cases = cases.enumerate().map(|(number, case)| {
        (site.write_properties(&format!("case-{number}"), case.listener, &case.properties), case)
    });
    let cases: Vec<_> = cases.collect();
    let problems = try_all(&site, &cases);
    assert!(problems.is_empty(), "in {}:\n{}", site.folder.display(), problems.join("\n"));

    assert_one_attempt_with_a_wrong_key(&site, &kdc, &cases);

    let audit = site.krescue(&["audit", "--json"]).text;
    let accepted: Vec<_> = cases.iter().filter(|(_, case)| case.refusal.is_empty()).collect();
    assert!(audit.contains(&accepted.last().unwrap().0), "{audit}");
    for name in ["state", "state.log"] {
        assert_eq!(leaked(&all_text(&site.folder.join(name))), None, "{name}");
    }
    eprintln!("{version}: {} logins accepted, {} refused", accepted.len(), cases.len() - accepted.len());
    drop(kdc);
    site.remove();
}

#[test]
fn each_login_works_as_with_kafkas_client_3_9_1() {
    each_login("3.9.1");
}

#[test]
fn each_login_works_as_with_kafkas_client_4_4_0() {
    each_login("4.4.0");
}
