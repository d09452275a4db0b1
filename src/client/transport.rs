//! A TCP connection, plain or inside TLS.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::ServerName;

use super::address::Address;
use super::error::ClientError;
use super::network;
use super::tls::explain;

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
        let failed = |source| ClientError::Tls { address: address.to_string(), source: explain(source) };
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

    /// Returns whether the peer has closed the connection or sent something unasked.
    ///
    /// The kernel is asked directly, because the runtime does not poll sockets between requests.
    pub(super) fn has_input(&self) -> bool {
        let socket = match self {
            Self::Plain(socket) => socket,
            Self::Tls(stream) => stream.get_ref().0,
        };
        let mut sockets = [PollFd::new(socket, PollFlags::IN)];
        poll(&mut sockets, Some(&Timespec::default())) != Ok(0)
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Tls(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_flush(context),
            Self::Tls(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Tls(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
