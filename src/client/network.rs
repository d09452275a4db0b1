//! The only place that resolves host names and opens sockets, so that one switch keeps a process off the network.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::OnceLock;
use std::time::Duration;

use tokio::net::TcpSocket;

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
    let is_recorded =
        recorded::installed().is_some_and(|cluster| addresses.iter().all(|address| cluster.contains(address)));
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

/// Binds a port, to find out whether a broker could bind it.
///
/// The socket has `SO_REUSEADDR` and does not listen, so it blocks neither another check nor a broker that starts.
pub(crate) fn try_bind(address: (IpAddr, u16)) -> io::Result<TcpSocket> {
    check_enabled()?;
    let socket = match address.0 {
        IpAddr::V4(_) => TcpSocket::new_v4(),
        IpAddr::V6(_) => TcpSocket::new_v6(),
    }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address.into())?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_taken_by_a_listener_but_not_by_a_check() {
        let ip = IpAddr::from([127, 0, 0, 1]);
        let first = try_bind((ip, 0)).unwrap();
        let address = (ip, first.local_addr().unwrap().port());
        let _second = try_bind(address).unwrap();
        let _broker = std::net::TcpListener::bind(address).unwrap();
        assert_eq!(try_bind(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }
}
