//! A TCP connection, plain or inside TLS.

use std::io;
use std::sync::Arc;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::ServerName;

use super::address::Address;
use super::error::ClientError;
use super::network;
use super::tls::explain_tls_error;

/// A byte stream to a broker.
pub(super) enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Stream {
    /// Connects, and performs the TLS handshake if `tls` is given.
    pub(super) async fn open(address: &Address, tls: Option<&Arc<rustls::ClientConfig>>) -> Result<Self, ClientError> {
        let failed = |source| ClientError::Connect { address: address.to_string(), source };
        let stream = network::connect(&address.host, address.port).await.map_err(failed)?;
        stream.set_nodelay(true).map_err(failed)?;
        tracing::debug!(peer = ?stream.peer_addr().ok(), "TCP connection established");
        let Some(tls) = tls else {
            return Ok(Self::Plain(stream));
        };
        let failed = |source| ClientError::Tls { address: address.to_string(), source: explain_tls_error(source) };
        let name = ServerName::try_from(address.host.clone()).map_err(|error| failed(io::Error::other(error)))?;
        let connector = TlsConnector::from(Arc::clone(tls));
        let stream = connector.connect(name, stream).await.map_err(failed)?;
        let (_, session) = stream.get_ref();
        tracing::debug!(
            protocol = ?session.protocol_version(),
            cipher_suite = ?session.negotiated_cipher_suite().map(|suite| suite.suite()),
            "TLS handshake completed"
        );
        Ok(Self::Tls(Box::new(stream)))
    }

    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.write_all(bytes).await,
            Self::Tls(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
        }
    }

    /// Appends what arrives next to `buffer`, and returns its length. That is 0 if the peer has closed the connection.
    pub(super) async fn receive(&mut self, buffer: &mut Vec<u8>) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.read_buf(buffer).await,
            Self::Tls(stream) => stream.read_buf(buffer).await,
        }
    }

    /// Returns whether the peer has closed the connection or sent something unasked.
    ///
    /// The kernel is asked directly, because the runtime does not poll sockets between requests.
    pub(super) fn has_unexpected_input(&self) -> bool {
        let socket = match self {
            Self::Plain(socket) => socket,
            Self::Tls(stream) => stream.get_ref().0,
        };
        let mut sockets = [PollFd::new(socket, PollFlags::IN)];
        poll(&mut sockets, Some(&Timespec::default())) != Ok(0)
    }
}
