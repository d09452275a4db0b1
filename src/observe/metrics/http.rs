//! A minimal HTTP GET without TLS, bounded in time and size.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use super::agent::MetricsAgent;
use super::error::MetricsError;
use crate::client::network;
use crate::terms::limits;

/// The size limit of the response headers.
const MAX_HEADER_BYTES: usize = 64 << 10;

/// Requests `path` and returns the body. `timeout` limits the whole exchange.
///
/// # Errors
///
/// Fails on a timeout, a connection error, or any response other than a complete one with status 200.
pub(super) fn get(agent: &MetricsAgent, path: &str, timeout: Duration) -> Result<Vec<u8>, MetricsError> {
    let end = Instant::now() + timeout;
    let answer = exchange(agent, path, end).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => MetricsError::Timeout(timeout),
        _ => MetricsError::Io(error),
    })?;
    body(&answer)
}

fn exchange(agent: &MetricsAgent, path: &str, end: Instant) -> io::Result<Vec<u8>> {
    let stream = network::connect_blocking((agent.host.as_str(), agent.port), || left(end))?;
    ask(stream, agent, path, end)
}

fn ask(mut stream: TcpStream, agent: &MetricsAgent, path: &str, end: Instant) -> io::Result<Vec<u8>> {
    stream.set_write_timeout(Some(left(end)?))?;
    // With HTTP/1.0 the response is not chunked and ends when the connection closes.
    let request = format!(
        "GET {path} HTTP/1.0\r\nHost: {}:{}\r\nAccept: */*\r\nConnection: close\r\n\r\n",
        agent.host, agent.port
    );
    stream.write_all(request.as_bytes())?;
    let mut answer = Vec::new();
    let mut piece = vec![0; 64 << 10];
    loop {
        stream.set_read_timeout(Some(left(end)?))?;
        match stream.read(&mut piece) {
            Ok(0) => return Ok(answer),
            Ok(read) => answer.extend_from_slice(piece.get(..read).unwrap_or_default()),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if answer.len() as u64 > limits::RESPONSE.bytes() {
            let cause = format!("the response is larger than the limit of {}", limits::RESPONSE);
            return Err(io::Error::other(cause));
        }
    }
}

fn left(end: Instant) -> io::Result<Duration> {
    let left = end.saturating_duration_since(Instant::now());
    if left.is_zero() {
        return Err(io::ErrorKind::TimedOut.into());
    }
    Ok(left)
}

/// Returns the body of a complete response.
pub(in crate::observe) fn body(answer: &[u8]) -> Result<Vec<u8>, MetricsError> {
    let head = answer.get(..MAX_HEADER_BYTES).unwrap_or(answer);
    let end = memchr::memmem::find(head, b"\r\n\r\n").ok_or(MetricsError::NotHttp)?;
    let (head, body) = answer.split_at(end + 4);
    let head = String::from_utf8_lossy(head).to_ascii_lowercase();
    let mut words = head.split_whitespace();
    let is_http = words.next().is_some_and(|word| word.starts_with("http/1."));
    let status: Option<u16> = words.next().and_then(|word| word.parse().ok());
    match status.filter(|_| is_http) {
        None => return Err(MetricsError::NotHttp),
        Some(200) => {}
        Some(status) => return Err(MetricsError::Status(status)),
    }
    let field = |name: &str| {
        let mut fields = head.lines().filter_map(|line| line.split_once(':'));
        fields.find(|(key, _)| key.trim() == name).map(|(_, value)| value.trim())
    };
    if field("transfer-encoding").is_some_and(|coding| coding.contains("chunked")) {
        return Err(MetricsError::Chunked);
    }
    let length = field("content-length").and_then(|length| length.parse::<usize>().ok());
    if length.is_some_and(|length| body.len() < length) {
        return Err(MetricsError::Incomplete);
    }
    Ok(body.to_vec())
}

#[cfg(test)]
mod tests {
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
        assert!(request.starts_with("GET /m HTTP/1.0\r\nHost: 127.0.0.1:"), "{request}");
        result.map_err(|error| error.describe(&agent))
    }

    #[test]
    fn only_a_complete_ok_response_gives_a_body() {
        assert_eq!(asked(b"HTTP/1.1 200 OK\r\nA: b\r\n\r\nx 1\n"), Ok(b"x 1\n".to_vec()));
        let long = b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nx 1\n";
        assert!(asked(long).unwrap_err().contains("in the middle of its response"));
        let refused = b"HTTP/1.1 401 Unauthorized\r\n\r\n";
        assert!(asked(refused).unwrap_err().contains("status 401"));
        let chunks = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nx 1\n\r\n0\r\n\r\n";
        assert!(asked(chunks).unwrap_err().contains("chunked"));
        for other in [&b"SSH-2.0-OpenSSH\r\n"[..], b"", b"\r\n\r\n", b"HTTP/1.1\r\n\r\n"] {
            assert!(asked(other).unwrap_err().contains("does not speak HTTP"));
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
