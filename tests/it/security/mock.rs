//! A mock broker with TLS and SASL, a mock token endpoint, and a host that runs krescue against them.

use std::fs;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use tempfile::TempDir;
use test_support::program::{RunOutput, program, run_output};
use test_support::security::{leaked, stores, token_response, write_stores};
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{RootCertStore, ServerConfig, ServerConnection, StreamOwned};

pub(super) const METADATA: i16 = 3;
const SASL_HANDSHAKE: i16 = 17;
const API_VERSIONS: i16 = 18;
const ACLS: i16 = 29;
pub(super) const MOVE: i16 = 34;
const SASL_AUTHENTICATE: i16 = 36;
pub(super) const TOKEN: &str = "eyJhbGciOiJub25lIn0.e30.";

trait Duplex: Read + Write {}
impl<T: Read + Write> Duplex for T {}

#[expect(deprecated, reason = "the client uses the same provider")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(tokio_rustls::rustls::crypto::ring::default_provider())
}

/// Returns the TLS settings of a server with the chain of `server-NAME.pem` and the key of `key_file`.
pub(super) fn tls_with_key(name: &str, key_file: &str, is_mutual: bool) -> Arc<ServerConfig> {
    let files = stores();
    let chain = CertificateDer::pem_slice_iter(&files[&format!("server-{name}.pem")]);
    let key = any_supported_type(&PrivateKeyDer::from_pem_slice(&files[key_file]).unwrap());
    let key = CertifiedKey::new(chain.map(Result::unwrap).collect(), key.unwrap());
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(&files["ca.pem"]).unwrap()).unwrap();
    let clients = if is_mutual {
        WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider()).build().unwrap()
    } else {
        WebPkiClientVerifier::no_client_auth()
    };
    let config = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let config = config.unwrap().with_client_cert_verifier(clients);
    Arc::new(config.with_cert_resolver(Arc::new(SingleCertAndKey::from(key))))
}

/// Returns the TLS settings of a server with a PEM chain and a DER key.
pub(super) fn tls_with_chain(chain: &[u8], key: &[u8]) -> Arc<ServerConfig> {
    let chain = CertificateDer::pem_slice_iter(chain).map(Result::unwrap);
    let key = any_supported_type(&PrivateKeyDer::try_from(key).unwrap());
    let key = SingleCertAndKey::from(CertifiedKey::new(chain.collect(), key.unwrap()));
    let config = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
    let config = config.unwrap().with_no_client_auth();
    Arc::new(config.with_cert_resolver(Arc::new(key)))
}

pub(super) fn tls(name: &str) -> Arc<ServerConfig> {
    tls_with_key(name, "server-san.pem", false)
}

/// Serves each connection to a new loopback port on a thread. `serve` also gets the socket below the TLS layer.
fn listen(tls: Option<Arc<ServerConfig>>, serve: impl Fn(&mut dyn Duplex, &TcpStream) + Clone + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for socket in listener.incoming().map_while(Result::ok) {
            let tls = tls.clone();
            let serve = serve.clone();
            thread::spawn(move || {
                match tls.map(|tls| ServerConnection::new(tls).unwrap()) {
                    Some(session) => serve(&mut StreamOwned::new(session, &socket), &socket),
                    None => serve(&mut &socket, &socket),
                }
                // Closing with unread input would reset the connection, and the client could miss a TLS alert.
                let _ = socket.shutdown(Shutdown::Write);
                let _ = io::copy(&mut &socket, &mut io::sink());
            });
        }
    });
    port
}

/// The URL of a token endpoint, and the forms that it receives.
type Endpoint = (String, Arc<Mutex<Vec<String>>>);

pub(super) fn token_endpoint(tls: Option<Arc<ServerConfig>>) -> Endpoint {
    start_endpoint(tls, Vec::new())
}

/// Starts a token endpoint that answers its first requests with the texts of `script`.
pub(super) fn scripted_endpoint(script: Vec<String>) -> Endpoint {
    start_endpoint(None, script)
}

fn start_endpoint(tls: Option<Arc<ServerConfig>>, script: Vec<String>) -> Endpoint {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let forms = Arc::new(Mutex::new(Vec::new()));
    let received = Arc::clone(&forms);
    let port = listen(tls, move |stream, _| {
        if let Some((form, response)) = token_response(&mut *stream, |_| TOKEN.to_owned()) {
            let mut received = received.lock().unwrap();
            let response = script.get(received.len()).unwrap_or(&response);
            received.push(form);
            let _ = stream.write_all(response.as_bytes());
        }
    });
    (format!("{scheme}://127.0.0.1:{port}/token"), forms)
}

/// What the mock broker does, and what it has seen.
#[derive(Default)]
pub(super) struct State {
    /// The SASL tokens that arrived. Every login succeeds.
    pub(super) logins: Vec<String>,
    /// The API keys of the requests after the login.
    pub(super) requests: Vec<i16>,
    pub(super) session_ms: i64,
    /// The API whose next request is answered by closing the connection.
    pub(super) hang_up_on: Option<i16>,
    /// Whether requests after the login get no response.
    pub(super) is_silent: bool,
    sockets: Vec<TcpStream>,
}

/// Broker 1 of a cluster without topics.
pub(super) struct MockBroker {
    pub(super) port: u16,
    state: Arc<Mutex<State>>,
}

impl MockBroker {
    pub(super) fn start(tls: Option<Arc<ServerConfig>>) -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        let shared = Arc::clone(&state);
        let port = listen(tls, move |stream, socket| {
            shared.lock().unwrap().sockets.push(socket.try_clone().unwrap());
            let _ = serve(stream, socket.local_addr().unwrap().port(), &shared);
        });
        Self { port, state }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Closes all connections, as a broker does after `connections.max.idle.ms`.
    pub(super) fn close_connections(&self) {
        for socket in self.state().sockets.drain(..) {
            let _ = socket.shutdown(Shutdown::Both);
        }
        // Waits until the client's kernel knows: none of its sockets to this port is in the state ESTABLISHED.
        let established = format!("0100007F:{:04X} 01 ", self.port);
        while fs::read_to_string("/proc/net/tcp").unwrap().contains(&established) {
            thread::yield_now();
        }
    }
}

fn serve(stream: &mut dyn Duplex, port: u16, state: &Mutex<State>) -> io::Result<()> {
    let int = |number: i32| number.to_be_bytes().to_vec();
    let text = |text: &str| [&u16::try_from(text.len()).unwrap().to_be_bytes()[..], text.as_bytes()].concat();
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request)?;
        let key = i16::from_be_bytes([request[0], request[1]]);
        let mut state = state.lock().unwrap();
        let body = match key {
            API_VERSIONS => {
                let apis = [(METADATA, 4), (SASL_HANDSHAKE, 1), (ACLS, 1), (MOVE, 1), (SASL_AUTHENTICATE, 1)];
                let apis = apis
                    .map(|(key, version)| [[key, version, version].map(i16::to_be_bytes).concat(), vec![0]].concat());
                [vec![0, 0, 6], apis.concat(), vec![0; 5]].concat()
            }
            SASL_HANDSHAKE => vec![0; 6],
            SASL_AUTHENTICATE => {
                let token = &request[10 + usize::from(request[9]) + 4..];
                state.logins.push(String::from_utf8_lossy(token).into_owned());
                [&[0; 8][..], &state.session_ms.to_be_bytes()].concat()
            }
            _ => {
                state.requests.push(key);
                if state.hang_up_on.take_if(|api| *api == key).is_some() {
                    return Ok(());
                } else if state.is_silent {
                    continue;
                } else if key == MOVE {
                    vec![0; 8]
                } else if key == ACLS {
                    // SECURITY_DISABLED: there is no authorizer.
                    [int(0), vec![0, 54], text(""), int(0)].concat()
                } else {
                    let broker = [int(1), text("localhost"), int(port.into()), text("")].concat();
                    [int(0), int(1), broker, text("MkU3OEVBNTcwNTJENDM2Qg"), int(1), int(0)].concat()
                }
            }
        };
        let length = int((body.len() + 4).try_into().unwrap());
        stream.write_all(&[&length[..], &request[4..8], &body].concat())?;
        stream.flush()?;
    }
}

/// An operator's folder with all stores.
pub(super) struct ClientFolder {
    pub(super) folder: TempDir,
    pub(super) variables: Vec<(&'static str, String)>,
}

impl ClientFolder {
    pub(super) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        write_stores(folder.path());
        fs::create_dir(folder.path().join("data")).unwrap();
        let variables = Vec::new();
        Self { folder, variables }
    }

    pub(super) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    /// Runs krescue, and checks that neither its output nor its debug log has a secret.
    #[track_caller]
    pub(super) fn run(&self, line: &str) -> RunOutput {
        let mut command = program(self.folder.path());
        command.envs(self.variables.iter().cloned());
        command.args(["--log-file", "debug.log"]).args(line.split(' '));
        let ran = run_output(command.output().unwrap());
        let log = fs::read_to_string(self.folder.path().join("debug.log")).unwrap();
        let all = format!("{}{}{log}", ran.out, ran.err);
        assert_eq!(leaked(&all), None, "{all}");
        ran
    }

    /// Runs `replicas` with these client properties.
    #[track_caller]
    pub(super) fn ask(&self, broker: &MockBroker, properties: &str) -> RunOutput {
        let port = broker.port;
        let defaults = format!("bootstrap.servers=localhost:{port}\nrequest.timeout.ms=120000\n");
        self.write("client.properties", defaults + properties);
        self.run("--log-dirs data --command-config client.properties replicas --json")
    }

    /// Checks that `replicas` fails with `exit` and all `words`, and that no request reaches the broker.
    #[track_caller]
    pub(super) fn is_refused(&self, broker: &MockBroker, properties: &str, exit: i32, words: &[&str]) {
        let before = broker.state().requests.len();
        let summary = self.ask(broker, properties).exits(exit).summary().to_string();
        for word in words {
            assert!(summary.contains(word), "no {word:?} in {summary}");
        }
        assert_eq!(broker.state().requests.len(), before);
    }
}
