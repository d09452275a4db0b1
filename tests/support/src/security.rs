//! The stores of `tests/golden/tls`, client settings for them, and the parts of a token endpoint.

use std::fs;
use std::io::{BufRead as _, BufReader, Read};
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::golden_archive::{Files, unpack};

pub const PASSWORD: &str = "login-secret";
pub const CLIENT_SECRET: &str = "oauth-secret";
pub const MODULES: &str = "org.apache.kafka.common.security";
pub const PROVIDERS: &str = "config.providers=file,dir,env\n\
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
pub const TRUST: &str = "ssl.truststore.location=trust.jks\nssl.truststore.password=store-secret\n";

pub fn stores() -> Files {
    unpack(include_bytes!("../../golden/tls/stores.tar.zst"))
}

pub fn write_stores(folder: &Path) {
    for (name, bytes) in stores() {
        fs::write(folder.join(name), bytes).unwrap();
    }
}

/// Returns the settings that open the client's store `file`.
pub fn key_store(file: &str) -> String {
    let rest = match file {
        "client.jks" => "ssl.keystore.password=store-secret\nssl.key.password=key-secret",
        "client-aes.pem" | "client-des.pem" | "client-traditional.pem" => {
            "ssl.keystore.type=PEM\nssl.key.password=key-secret"
        }
        _ if file.contains(".pem") => "ssl.keystore.type=PEM",
        _ => "ssl.keystore.password=store-secret",
    };
    format!("ssl.keystore.location={file}\n{rest}\n")
}

/// Returns settings with the CA and the client's key and certificate on continuation lines.
pub fn inline_pem() -> String {
    let files = stores();
    let continued = |name: &str| {
        let text = String::from_utf8_lossy(&files[name]);
        text.trim().replace('\n', " \\\n    ")
    };
    let client = continued("client.pem");
    let (key, chain) = client.split_at(client.find("-----BEGIN CERTIFICATE").unwrap());
    format!(
        "ssl.truststore.type=PEM\nssl.truststore.certificates={}\nssl.keystore.type=PEM\n\
         ssl.keystore.key={}\nssl.keystore.certificate.chain={chain}\n",
        continued("ca.pem"),
        key.trim_end_matches([' ', '\\', '\n'])
    )
}

/// Returns a login module for PLAIN or SCRAM.
pub fn login_module(mechanism: &str, password: &str) -> String {
    let module = match mechanism {
        "PLAIN" => "plain.PlainLoginModule",
        _ => "scram.ScramLoginModule",
    };
    format!("{MODULES}.{module} required username=\"anna\" password=\"{password}\";")
}

/// Returns the settings of a PLAIN or SCRAM login without TLS.
pub fn login(mechanism: &str, password: &str) -> String {
    let module = login_module(mechanism, password);
    format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={module}\n")
}

/// Returns the settings of an OAUTHBEARER login without TLS.
pub fn oauth(url: &str, secret: &str, options: &str) -> String {
    format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={url}\n\
         sasl.login.callback.handler.class={MODULES}.oauthbearer.OAuthBearerLoginCallbackHandler\n\
         sasl.login.read.timeout.ms=120000\n\
         sasl.jaas.config={MODULES}.oauthbearer.OAuthBearerLoginModule required clientId=\"anna\" clientSecret=\"{secret}\" {options};\n"
    )
}

/// Reads a token request. Returns its form, and the response: `token` of the form, or a refusal that repeats the secret.
pub fn token_response(stream: impl Read, token: impl Fn(&str) -> String) -> Option<(String, String)> {
    let mut stream = BufReader::new(stream);
    let mut credentials = String::new();
    let mut len = 0;
    for line in stream.by_ref().lines() {
        match line.ok()?.split_whitespace().collect::<Vec<_>>()[..] {
            [] => break,
            ["Authorization:", "Basic", text] => {
                credentials = String::from_utf8(STANDARD.decode(text).ok()?).ok()?;
            }
            ["Content-Length:", text] => len = text.parse().ok()?,
            _ => {}
        }
    }
    let mut form = String::new();
    stream.take(len).read_to_string(&mut form).ok()?;
    let (status, body) = if credentials == format!("anna:{CLIENT_SECRET}") {
        (200, serde_json::json!({"access_token": token(&form), "expires_in": 3600}))
    } else {
        (401, serde_json::json!({"error": "invalid_client", "error_description": credentials}))
    };
    let body = body.to_string();
    let response = format!(
        "HTTP/1.1 {status} X\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n0\r\n\r\n",
        body.len()
    );
    Some((form, response))
}

/// Returns the sign of a password, token or key that `text` contains. All passwords of these tests end in `-secret`.
pub fn leaked(text: &str) -> Option<&'static str> {
    // The starts of a JWT, a DER key and the client's HTTP credentials in Base64.
    let signs = ["-secret", "eyJ", "MIIE", "YW5uYT"];
    signs.into_iter().find(|sign| text.contains(sign))
}

/// A listener `OUT` with TLS or SASL, and what a real broker does with it.
#[derive(Debug)]
pub struct ListenerCase {
    /// Whether Kafka starts.
    pub starts: bool,
    /// The verdict that krescue must give: `safe`, `care` or `refused`.
    pub verdict: &'static str,
    /// The lines to append to a configuration. They have the placeholders `{folder}`, `{port}` and `{controller}`.
    pub settings: String,
}

/// Returns the cases of `tests/golden/tls/listeners.tsv`.
pub fn listener_cases() -> Vec<ListenerCase> {
    let case = |line: &'static str| {
        let [outcome, verdict, protocol, settings] = line.split('\t').collect::<Vec<_>>().try_into().unwrap();
        ListenerCase { starts: outcome == "starts", verdict, settings: listener_settings(protocol, settings) }
    };
    include_str!("../../golden/tls/listeners.tsv").lines().map(case).collect()
}

/// Returns the lines that add the listener `OUT`, followed by `settings` in the notation of `listeners.tsv`.
pub fn listener_settings(protocol: &str, settings: &str) -> String {
    let listeners = "listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller},OUT://127.0.0.1:0|\
        advertised.listeners=PLAINTEXT://127.0.0.1:{port},OUT://127.0.0.1:0|\
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT";
    let jaas = "listener.name.out.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule";
    format!("{listeners}:{protocol}|{settings}")
        .replace("{p12}", &key_store("{folder}/client.p12"))
        .replace("{jks}", &format!("{}ssl.key.password=key-secret", key_store("{folder}/client.jks")))
        .replace("{pem}", "ssl.keystore.type=PEM|ssl.keystore.location={folder}")
        .replace("{peers}", "inter.broker.listener.name=OUT")
        .replace("{trust}", &TRUST.replace("trust.jks", "{folder}/trust.jks"))
        .replace("{file}", PROVIDERS)
        .replace("{plain}", &format!("sasl.enabled.mechanisms=PLAIN|{jaas}"))
        .replace('|', "\n")
}

/// Writes the files that the [`listener_cases`] name.
pub fn write_listener_files(folder: &Path) {
    write_stores(folder);
    fs::write(folder.join("secrets"), "store=store-secret\n").unwrap();
}
