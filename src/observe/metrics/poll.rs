//! Polls a broker's metrics agents on a background thread.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::agent::{AgentKind, MetricsAgent};
use super::error::MetricsError;
use super::sample::BootMetrics;
use super::{jolokia, prometheus};
use crate::client::Address;
use crate::client::http::{HttpError, Url};

/// The pause between a response and the next request. A scrape may cost a busy broker a second.
const PAUSE: Duration = Duration::from_secs(5);
/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The result of the latest request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetricsAnswer {
    /// The sequence number, from 1. A different number means a new result.
    pub number: u64,
    /// The metrics, or the failure as a clause.
    pub said: Result<BootMetrics, String>,
}

/// A polling thread. Dropping this value stops it.
#[derive(Debug)]
pub(crate) struct MetricsPoll {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<Polled>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Polled {
    answer: Option<MetricsAnswer>,
    stop: bool,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Polled> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MetricsPoll {
    /// Starts polling. Each round uses the first of `agents` that responds. Returns `None` if `agents` is empty.
    pub(crate) fn start(agents: Vec<MetricsAgent>) -> Option<Self> {
        if agents.is_empty() {
            return None;
        }
        for agent in &agents {
            tracing::debug!(target: "metrics", kind = ?agent.kind, port = agent.port, "Polling a metrics agent.");
        }
        let shared = Arc::new(Shared::default());
        let of_thread = Arc::clone(&shared);
        std::thread::spawn(move || run(&agents, &of_thread));
        Some(Self { shared })
    }

    /// Returns the latest result; `None` until the first round has finished.
    pub(crate) fn answer(&self) -> Option<MetricsAnswer> {
        self.shared.lock().answer.clone()
    }
}

impl Drop for MetricsPoll {
    fn drop(&mut self) {
        self.shared.lock().stop = true;
        self.shared.changed.notify_all();
    }
}

fn run(agents: &[MetricsAgent], shared: &Shared) {
    let mut number = 0;
    let mut responding = vec![None; agents.len()];
    loop {
        let result = ask(agents, &mut responding);
        number += 1;
        let mut state = shared.lock();
        state.answer = Some(MetricsAnswer { number, said: result });
        let waited = shared.changed.wait_timeout_while(state, PAUSE, |state| !state.stop);
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        if state.stop {
            return;
        }
    }
}

/// Returns the metrics of the first agent that responds, or the first error if none does.
///
/// `responding` holds the last outcome of each agent, so that only changes are logged.
fn ask(agents: &[MetricsAgent], responding: &mut [Option<bool>]) -> Result<BootMetrics, String> {
    let mut first_error = None;
    for (agent, responding) in agents.iter().zip(responding) {
        let result = ask_one(agent);
        let changed = responding.replace(result.is_ok()) != Some(result.is_ok());
        let port = agent.port;
        match result {
            Ok(metrics) => {
                if changed {
                    tracing::info!(target: "metrics", "krescue is reading the broker's metrics on port {port}.");
                }
                return Ok(metrics);
            }
            Err(error) => {
                if changed {
                    let why = error.redacted();
                    tracing::warn!(target: "metrics", "krescue cannot read the broker's metrics on port {port}: {why}.");
                }
                first_error.get_or_insert_with(|| error.describe(agent));
            }
        }
    }
    Err(first_error.unwrap_or_else(|| "no metrics agent was found".to_owned()))
}

fn ask_one(agent: &MetricsAgent) -> Result<BootMetrics, MetricsError> {
    match agent.kind {
        AgentKind::JmxExporter => {
            let text = get(agent, &agent.path, TIMEOUT)?;
            Ok(prometheus::parse(&String::from_utf8_lossy(&text)))
        }
        AgentKind::Jolokia => {
            let path = format!("{}{}", agent.path, jolokia::REQUEST);
            jolokia::parse(&get(agent, &path, TIMEOUT)?)
        }
    }
}

/// Requests `path` and returns the body of a response with status 200. `timeout` limits the whole exchange.
fn get(agent: &MetricsAgent, path: &str, timeout: Duration) -> Result<Vec<u8>, MetricsError> {
    let url = Url::plain(Address { host: agent.host.clone(), port: agent.port }, path);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(HttpError::Lost)?;
    let response = runtime.block_on(async { tokio::time::timeout(timeout, url.get()).await });
    let response = response.map_err(|_| MetricsError::Timeout(timeout))??;
    match response.status {
        200 => Ok(response.body),
        status => Err(MetricsError::Status(status)),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;

    const TIMEOUT: Duration = Duration::from_mins(1);

    /// Queries a server that sends `answer` to its first client.
    fn asked(answer: &'static [u8]) -> Result<Vec<u8>, String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 512];
            let read = stream.read(&mut request).unwrap();
            // The client may close the connection early.
            let _ = stream.write_all(answer);
            String::from_utf8_lossy(&request[..read]).into_owned()
        });
        let agent = MetricsAgent::parse_url(&format!("http://127.0.0.1:{port}/m")).unwrap();
        let result = get(&agent, &agent.path, TIMEOUT);
        let request = server.join().unwrap();
        assert!(request.starts_with("GET /m HTTP/1.1\r\nHost: 127.0.0.1:"), "{request}");
        result.map_err(|error| error.describe(&agent))
    }

    #[test]
    fn only_a_complete_ok_response_gives_a_body() {
        assert_eq!(asked(b"HTTP/1.1 200 OK\r\nA: b\r\n\r\nx 1\n"), Ok(b"x 1\n".to_vec()));
        let long = b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nx 1\n";
        assert!(asked(long).unwrap_err().contains("is incomplete"));
        let refused = b"HTTP/1.1 401 Unauthorized\r\n\r\n";
        assert!(asked(refused).unwrap_err().contains("status 401"));
        let chunks = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nx 1\n\r\n0\r\n\r\n";
        assert_eq!(asked(chunks), Ok(b"x 1\n".to_vec()));
        for other in [&b"SSH-2.0-OpenSSH\r\n"[..], b"HTTP/1.1\r\n\r\n"] {
            assert!(asked(other).unwrap_err().contains("not valid HTTP"));
        }
        for empty in [&b""[..], b"\r\n\r\n"] {
            assert!(asked(empty).unwrap_err().contains("is incomplete"));
        }
    }

    #[test]
    fn a_silent_or_missing_server_is_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let agent = MetricsAgent::parse_url(&format!("http://127.0.0.1:{port}")).unwrap();
        // The server accepts the connection and never responds.
        let result = get(&agent, "/", Duration::from_millis(50));
        assert!(matches!(result, Err(MetricsError::Timeout(_))));
        // A port that is bound but not listening refuses connections, and no other test can take it.
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let url = format!("http://{}", closed.local_addr().unwrap());
        let agent = MetricsAgent::parse_url(&url).unwrap();
        assert!(get(&agent, "/", TIMEOUT).unwrap_err().describe(&agent).contains("http://127.0.0.1:"));
    }
}
