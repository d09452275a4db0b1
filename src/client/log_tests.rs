//! Logs in to a mock broker with tracing at its most verbose, and checks that the log contains no secret.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::num::NonZeroU32;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kafka_protocol::messages::ApiVersionsRequest;
use ring::{hmac, pbkdf2};
use tracing_subscriber::fmt::format::FmtSpan;

use super::{Address, Client, ClientError, Recipient};
use crate::format::Cursor;
use crate::format::cursor::put_string;
use crate::format::properties::Properties;

const PASSWORD: &str = "correct-horse-battery";
const SALT: &[u8] = b"salt";
const ITERATIONS: u32 = 4096;
const SASL_HANDSHAKE: i16 = 17;
const API_VERSIONS: i16 = 18;
const SASL_AUTHENTICATE: i16 = 36;
const SASL_AUTHENTICATION_FAILED: i16 = 58;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Accept,
    Reject,
}

/// A broker that serves one connection and keeps the SASL tokens that it receives.
struct MockBroker {
    outcome: Outcome,
    tokens: Vec<String>,
}

impl MockBroker {
    fn serve(mut self, mut stream: TcpStream) -> Vec<String> {
        let mut length = [0; 4];
        while stream.read_exact(&mut length).is_ok() {
            let mut request = vec![0; usize::try_from(u32::from_be_bytes(length)).unwrap()];
            stream.read_exact(&mut request).unwrap();
            stream.write_all(&sized(&self.respond(&request))).unwrap();
        }
        self.tokens
    }

    fn respond(&mut self, request: &[u8]) -> Vec<u8> {
        let mut request = Cursor::new(request);
        let key = request.i16().unwrap();
        let _version = request.i16().unwrap();
        let mut response = request.bytes(4).unwrap().to_vec();
        let _client_id = request.string().unwrap();
        match key {
            API_VERSIONS => {
                // No error, three APIs with one version each, no throttle time, no tagged fields.
                response.extend([0, 0, 4]);
                for (key, version) in [(SASL_HANDSHAKE, 1), (API_VERSIONS, 3), (SASL_AUTHENTICATE, 0)] {
                    response.extend([key, version, version].map(i16::to_be_bytes).concat());
                    response.push(0);
                }
                response.extend([0; 5]);
            }
            // No error and an empty list of mechanisms.
            SASL_HANDSHAKE => response.extend([0; 6]),
            SASL_AUTHENTICATE => {
                let token = request.sized_bytes().unwrap().to_vec();
                self.tokens.push(String::from_utf8(token).unwrap());
                let (code, message, token) = match self.next_token() {
                    Some(token) => (0, "", token),
                    None => (SASL_AUTHENTICATION_FAILED, "invalid credentials", String::new()),
                };
                response.extend(code.to_be_bytes());
                put_string(&mut response, message);
                response.extend(sized(token.as_bytes()));
            }
            _ => panic!("unexpected API {key}"),
        }
        response
    }

    /// Returns the broker's next SASL token, or `None` to reject the login.
    fn next_token(&self) -> Option<String> {
        let Some(client_first) = self.tokens[0].strip_prefix("n,,") else {
            return (self.outcome == Outcome::Accept).then(String::new);
        };
        let (_, nonce) = client_first.split_once(",r=").unwrap();
        let server_first = format!("r={nonce}x,s={},i={ITERATIONS}", STANDARD.encode(SALT));
        let Some(client_final) = self.tokens.get(1) else {
            return Some(server_first);
        };
        let (without_proof, _) = client_final.split_once(",p=").unwrap();
        let signature = server_signature(&format!("{client_first},{server_first},{without_proof}"));
        (self.outcome == Outcome::Accept).then(|| format!("v={signature}"))
    }
}

fn server_signature(message: &str) -> String {
    let sign = |key: &[u8], text: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text);
    let mut salted = [0; 32];
    let iterations = NonZeroU32::new(ITERATIONS).unwrap();
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, SALT, PASSWORD.as_bytes(), &mut salted);
    STANDARD.encode(sign(sign(&salted, b"Server Key").as_ref(), message.as_bytes()))
}

/// Returns `bytes` with a 4-byte length prefix.
fn sized(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).unwrap().to_be_bytes()[..], bytes].concat()
}

/// Logs in and sends one request. Returns the log and the SASL tokens that the client sent.
fn log_of_login(mechanism: &str, outcome: Outcome) -> (String, Vec<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = Address::parse(&listener.local_addr().unwrap().to_string()).unwrap();
    let broker = MockBroker { outcome, tokens: Vec::new() };
    let broker = std::thread::spawn(move || broker.serve(listener.accept().unwrap().0));

    let log = tempfile::NamedTempFile::new().unwrap();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_span_events(FmtSpan::FULL)
        .with_ansi(false)
        .with_writer(Arc::new(log.reopen().unwrap()))
        .finish();
    // While only one subscriber exists, `tracing` lets a test on another thread disable a call site for all threads.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let result = tracing::subscriber::with_default(subscriber, || {
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
             sasl.jaas.config=M required username=\"anna\" password=\"{PASSWORD}\";\n"
        );
        let properties = Properties::parse(text.as_bytes()).unwrap();
        let client = Client::from_properties(vec![address], &properties, std::time::Duration::from_mins(1)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(client.ask(Recipient::Any, |_| ApiVersionsRequest::default()))
    });
    match outcome {
        Outcome::Accept => assert!(result.is_ok(), "{result:?}"),
        Outcome::Reject => assert!(matches!(result, Err(ClientError::Login { .. })), "{result:?}"),
    }
    (std::fs::read_to_string(log.path()).unwrap(), broker.join().unwrap())
}

/// Checks that the login was logged, and that `secret` is absent as text, hex, base64 and a list of bytes.
fn assert_logged_without(log: &str, mechanism: &str, outcome: Outcome, secret: &str) {
    let last_event = match outcome {
        Outcome::Accept => "SASL authentication succeeded",
        Outcome::Reject => "invalid credentials",
    };
    for expected in ["TRACE", mechanism, "SaslAuthenticate", "elapsed=", last_event] {
        assert!(log.contains(expected), "{expected} is missing from:\n{log}");
    }
    let list = format!("{:?}", secret.as_bytes());
    let list = list.trim_matches(['[', ']']);
    let hex = format!("{:02x?}", secret.as_bytes()).replace(['[', ']', ',', ' '], "");
    for form in [secret, list, &hex, &STANDARD.encode(secret)] {
        assert!(!log.contains(form), "{form} is in:\n{log}");
    }
}

#[test]
fn a_plain_login_logs_no_password() {
    for outcome in [Outcome::Accept, Outcome::Reject] {
        let (log, tokens) = log_of_login("PLAIN", outcome);
        assert_eq!(tokens, [format!("\0anna\0{PASSWORD}")]);
        for secret in [PASSWORD, &tokens[0]] {
            assert_logged_without(&log, "PLAIN", outcome, secret);
        }
    }
}

#[test]
fn a_scram_login_logs_neither_the_password_nor_the_proof() {
    for outcome in [Outcome::Accept, Outcome::Reject] {
        let (log, tokens) = log_of_login("SCRAM-SHA-256", outcome);
        let (_, proof) = tokens[1].split_once(",p=").unwrap();
        for secret in [PASSWORD, proof] {
            assert_logged_without(&log, "SCRAM-SHA-256", outcome, secret);
        }
    }
}
