//! The only place that resolves host names and opens sockets, so that one switch keeps a process off the network.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::OnceLock;
use std::time::Duration;

use super::{Address, recorded};

static DISABLED: OnceLock<String> = OnceLock::new();

/// Disables the network for the rest of this process. Every later attempt fails with `reason`.
pub(crate) fn disable(reason: &str) {
    DISABLED.get_or_init(|| reason.to_owned());
}

/// Returns the reason why the network is disabled, or `None` if it can be used.
pub(crate) fn disabled() -> Option<&'static str> {
    DISABLED.get().map(String::as_str)
}

/// Returns why the brokers at `addresses` cannot be asked, or `None` if the network or a recorded cluster reaches them.
pub(crate) fn refusal(addresses: &[Address]) -> Option<&'static str> {
    let is_recorded = recorded::installed()
        .is_some_and(|cluster| addresses.iter().all(|address| cluster.contains(address)));
    disabled().filter(|_| !is_recorded)
}

fn check_enabled() -> io::Result<()> {
    match disabled() {
        Some(reason) => Err(io::Error::new(io::ErrorKind::PermissionDenied, reason)),
        None => Ok(()),
    }
}

/// Connects to the first socket address of `address` that accepts. `timeout` returns the limit for the next attempt.
pub(crate) fn connect_blocking(
    address: impl ToSocketAddrs,
    timeout: impl Fn() -> io::Result<Duration>,
) -> io::Result<TcpStream> {
    check_enabled()?;
    let mut last_error = io::Error::other("the host name has no address");
    for socket in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&socket, timeout()?) {
            Ok(stream) => return Ok(stream),
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
}

/// Returns the socket addresses of a host and a port, or none if the name cannot be resolved.
pub(crate) fn resolve(address: impl ToSocketAddrs) -> Vec<SocketAddr> {
    let found = check_enabled().and_then(|()| address.to_socket_addrs());
    found.map(Iterator::collect).unwrap_or_default()
}

/// Connects to `host` without blocking the thread.
pub(super) async fn connect(host: &str, port: u16) -> io::Result<tokio::net::TcpStream> {
    check_enabled()?;
    tokio::net::TcpStream::connect((host, port)).await
}

/// Binds a port and releases it at once, to find out whether a broker could bind it.
pub(crate) fn try_bind(address: (IpAddr, u16)) -> io::Result<()> {
    check_enabled()?;
    TcpListener::bind(SocketAddr::from(address)).map(drop)
}
