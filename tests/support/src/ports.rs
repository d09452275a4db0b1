//! Loopback ports for tests that run side by side.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::os::fd::OwnedFd;

/// Stops listening at once, and returns the address.
///
/// Dropping the listener is not enough: a child that another test is starting holds a copy of it until its `exec`.
pub fn stop_listening(listener: TcpListener) -> SocketAddr {
    let address = listener.local_addr().unwrap();
    let socket = TcpStream::from(OwnedFd::from(listener));
    socket.shutdown(Shutdown::Both).unwrap();
    address
}

/// Returns a port that accepts every connection and closes it. On a silent port, krescue would wait for its timeout.
pub fn closing_port() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    address
}
