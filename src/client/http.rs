//! The HTTP client, for token endpoints and metrics agents. Each request has its own connection.
//!
//! Redirects are not followed, so credentials go to no other host. The caller limits the time.
//!
//! `httparse` does the parsing. A whole client such as `hyper` or `ureq` would need about as much code as it replaces,
//! to use our [`Stream`], limit the bytes received and report the same errors.

use std::fmt::{self, Write as _};
use std::io::{self, ErrorKind};
use std::sync::Arc;

use httparse::Status;
use tokio_rustls::rustls;

use super::address::Address;
use super::error::ClientError;
use super::keys::safe_excerpt;
use super::transport::Stream;
use crate::terms::limits::{self, Limit};

const MAX_HEADERS: usize = 128;

pub(crate) struct HttpUrl {
    pub(super) is_tls: bool,
    /// The host and the optional port, as written.
    authority: String,
    address: Address,
    /// The path and the query.
    target: String,
}

pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpError {
    #[error("{}", .0.in_one_line())]
    Connect(ClientError),
    #[error("lost the connection: {0}")]
    Lost(#[from] io::Error),
    #[error("the response is not valid HTTP")]
    NotHttp,
    #[error("the response is incomplete")]
    Incomplete,
    #[error("the response is larger than {0}")]
    TooLarge(Limit),
}

impl HttpUrl {
    /// Parses a URL. Returns `None` for another scheme, and for a user name before the host.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://")?;
        let (is_tls, port) = match scheme.to_ascii_lowercase().as_str() {
            "http" => (false, 80),
            "https" => (true, 443),
            _ => return None,
        };
        let rest = rest.split('#').next()?;
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if authority.contains('@') || !rest.bytes().all(|byte| byte.is_ascii_graphic()) {
            return None;
        }
        let address = Address::parse(authority);
        let address = address.or_else(|_| Address::parse(&format!("{authority}:{port}")));
        Some(Self {
            is_tls,
            authority: authority.to_owned(),
            address: address.ok()?,
            target: format!("/{}", target.strip_prefix('/').unwrap_or(target)),
        })
    }

    /// Returns the `http` URL of `target`, which is a path with an optional query.
    pub(crate) fn without_tls(address: Address, target: &str) -> Self {
        Self { is_tls: false, authority: address.to_string(), address, target: target.to_owned() }
    }

    /// Sends a GET request without TLS, whatever the scheme is.
    pub(crate) async fn get(&self) -> Result<HttpResponse, HttpError> {
        let request = format!("{}Accept: */*\r\n\r\n", self.request_head("GET"));
        self.exchange(None, &request, limits::RESPONSE).await
    }

    /// Sends `form` to a token endpoint.
    pub(super) async fn post_form(
        &self,
        tls: Option<&Arc<rustls::ClientConfig>>,
        authorization: &str,
        form: &str,
    ) -> Result<HttpResponse, HttpError> {
        let request = format!(
            "{}Authorization: {authorization}\r\nAccept: application/json\r\n\
             Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{form}",
            self.request_head("POST"),
            form.len()
        );
        self.exchange(tls, &request, limits::TOKEN_RESPONSE).await
    }

    /// Returns the request line and the headers that every request has.
    fn request_head(&self, method: &str) -> String {
        format!(
            "{method} {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: krescue\r\nCache-Control: no-cache\r\nConnection: close\r\n",
            self.target, self.authority
        )
    }

    async fn exchange(
        &self,
        tls: Option<&Arc<rustls::ClientConfig>>,
        request: &str,
        limit: Limit,
    ) -> Result<HttpResponse, HttpError> {
        let mut stream = Stream::open(&self.address, tls).await.map_err(HttpError::Connect)?;
        stream.send(request.as_bytes()).await?;
        let mut received = Vec::new();
        while received.len() <= limit.len() {
            received.reserve(16 << 10);
            let is_closed = match stream.receive(&mut received).await {
                Ok(count) => count == 0,
                // Many servers close without ending the TLS session.
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => true,
                Err(error) => return Err(error.into()),
            };
            match HttpResponse::parse(&received, is_closed)? {
                Some(response) => return Ok(response),
                None if is_closed => return Err(HttpError::Incomplete),
                None => {}
            }
        }
        Err(HttpError::TooLarge(limit))
    }
}

/// Shows the URL without its query, which may hold a key.
impl fmt::Display for HttpUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_tls { "https" } else { "http" };
        let path = self.target.split('?').next().unwrap_or_default();
        write!(f, "{scheme}://{}{}", self.authority, safe_excerpt(path))
    }
}

impl HttpResponse {
    /// Parses the bytes that have arrived. Returns `None` if more are needed.
    pub(crate) fn parse(bytes: &[u8], is_closed: bool) -> Result<Option<Self>, HttpError> {
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut head = httparse::Response::new(&mut headers);
        let mut rest = bytes;
        let status = loop {
            let Status::Complete(head_len) = head.parse(rest).map_err(|_| HttpError::NotHttp)? else {
                return Ok(None);
            };
            rest = rest.get(head_len..).unwrap_or_default();
            match head.code.unwrap_or_default() {
                // An interim response has no body, and the final one follows it. Parsing shortened the list of headers.
                100 | 102..200 => head = httparse::Response::new(&mut headers),
                status => break status,
            }
        };
        let header = |name: &str| {
            let found = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
            found.map(|header| String::from_utf8_lossy(header.value).trim().to_ascii_lowercase())
        };
        // These statuses never have a body.
        let body = if matches!(status, 101 | 204 | 304) {
            Some(Vec::new())
        } else if header("transfer-encoding").is_some_and(|coding| coding == "chunked") {
            join_chunks(rest).map_err(|_| HttpError::NotHttp)?
        } else if let Some(len) = header("content-length") {
            let len: usize = len.parse().map_err(|_| HttpError::NotHttp)?;
            rest.get(..len).map(<[u8]>::to_vec)
        } else {
            is_closed.then(|| rest.to_vec())
        };
        Ok(body.map(|body| Self { status, body }))
    }
}

/// Decodes a chunked body. Returns `None` if its last chunk has not arrived.
fn join_chunks(mut bytes: &[u8]) -> Result<Option<Vec<u8>>, httparse::InvalidChunkSize> {
    // This runs after every read, so nothing is copied until the body is complete.
    let mut chunks: Vec<&[u8]> = Vec::new();
    while let Status::Complete((start, len)) = httparse::parse_chunk_size(bytes)? {
        if len == 0 {
            return Ok(Some(chunks.concat()));
        }
        let len = usize::try_from(len).unwrap_or(usize::MAX);
        let Some((chunk, rest)) = bytes.get(start..).and_then(|tail| tail.split_at_checked(len)) else {
            break;
        };
        chunks.push(chunk);
        bytes = rest.get("\r\n".len()..).unwrap_or_default();
    }
    Ok(None)
}

/// Encodes a form value, as Java's `URLEncoder` does.
pub(super) fn form_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b".-*_".contains(&byte) {
            encoded.push(char::from(byte));
        } else if byte == b' ' {
            encoded.push('+');
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_complete_only_with_its_whole_body() {
        for whole in [
            "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 X\r\nContent-Length: 1\r\n\r\nHTTP/1.1 200 OK\r\nA: b\r\nContent-Length: 5\r\n\r\nhello",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\n",
        ] {
            let bytes = whole.as_bytes();
            for len in 0..bytes.len() {
                assert!(HttpResponse::parse(&bytes[..len], true).unwrap().is_none(), "{len}");
            }
            assert_eq!(HttpResponse::parse(bytes, false).unwrap().unwrap().body, b"hello");
        }
        let unsized_body = b"HTTP/1.0 401 No\r\n\r\nhello";
        assert!(HttpResponse::parse(unsized_body, false).unwrap().is_none());
        assert_eq!(HttpResponse::parse(unsized_body, true).unwrap().unwrap().status, 401);
        assert!(HttpResponse::parse(b"SSH-2.0-OpenSSH\r\n", false).is_err());
    }

    #[test]
    fn a_url_has_a_default_port_and_hides_its_query() {
        let url = HttpUrl::parse("https://[::1]/token?key=secret#top").unwrap();
        assert_eq!((url.address.host.as_str(), url.address.port), ("::1", 443));
        assert_eq!(url.target, "/token?key=secret");
        assert_eq!(url.to_string(), "https://[::1]/token");
        for text in ["ftp://a/", "http://u:p@a/", "http://a/b\r\nX: y", "http://", "http://a:x/"] {
            assert!(HttpUrl::parse(text).is_none(), "{text}");
        }
    }
}
