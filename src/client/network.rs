//! The only place that resolves host names and opens sockets, so that one switch keeps a process off the network.
//!
//! A broker in a container may use names and addresses that are valid only there. A [`ContainerRouter`] makes
//! connections start in that container's network namespace.

use std::fs::File;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs, UdpSocket};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::Duration;

use nix::sched::{CloneFlags, setns};
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, TYPE};
use tokio::net::TcpSocket;

use super::{Address, recorded};

static DISABLED_REASON: OnceLock<String> = OnceLock::new();

static ROUTER: RwLock<Option<ContainerRouter>> = RwLock::new(None);

/// How long a name server on this host may take to answer.
const DNS_TIMEOUT: Duration = Duration::from_millis(500);

/// Resolves a host and a port as the broker's container does. `None` leaves them to this host's resolver and network.
pub(crate) type ContainerRouter = Arc<dyn Fn(&str, u16) -> Option<io::Result<NetworkPath>> + Send + Sync>;

/// The addresses of a server, and the network in which they are valid.
#[derive(Debug)]
pub(crate) struct NetworkPath {
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) namespace: NetworkNamespace,
}

/// An open network namespace. `None` is that of this process.
#[derive(Debug, Default)]
pub(crate) struct NetworkNamespace(pub(crate) Option<File>);

impl NetworkNamespace {
    /// Runs `call` on a thread in this namespace. A socket stays in the namespace in which it was created.
    pub(super) fn run<T: Send>(&self, call: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
        let Some(namespace) = &self.0 else {
            return call();
        };
        let inside = || {
            setns(namespace, CloneFlags::CLONE_NEWNET)?;
            call()
        };
        std::thread::scope(|scope| scope.spawn(inside).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// Asks the name server at `server` in this namespace for the IPv4 addresses of `host`.
    pub(crate) fn look_up(&self, server: SocketAddr, host: &str) -> io::Result<Vec<IpAddr>> {
        let mut query = Packet::new_query(1);
        query.set_flags(PacketFlag::RECURSION_DESIRED);
        query.questions.push(Question::new(Name::new_unchecked(host), TYPE::A.into(), CLASS::IN.into(), false));
        let socket = self.run(|| UdpSocket::bind((server.ip(), 0)))?;
        socket.connect(server)?;
        socket.set_read_timeout(Some(DNS_TIMEOUT))?;
        socket.send(&query.build_bytes_vec().map_err(io::Error::other)?)?;
        let mut reply = vec![0; 4096];
        let len = socket.recv(&mut reply)?;
        reply.truncate(len);
        let answers = Packet::parse(&reply).map_err(io::Error::other)?.answers.into_iter();
        Ok(answers
            .filter_map(|answer| match answer.rdata {
                RData::A(record) => Some(IpAddr::V4(record.address.into())),
                _ => None,
            })
            .collect())
    }
}

pub(crate) fn set_router(router: Option<ContainerRouter>) {
    *ROUTER.write().unwrap_or_else(PoisonError::into_inner) = router;
}

fn router() -> Option<ContainerRouter> {
    ROUTER.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Checks whether the router handles `address`, so that it is reached as from the broker's container.
pub(crate) fn is_routed_to_container(address: &Address) -> bool {
    router().is_some_and(|route| route(&address.host, address.port).is_some())
}

/// Resolves `host` through the router, or else through this host. It may wait for DNS.
pub(super) fn resolve_path(host: &str, port: u16) -> io::Result<NetworkPath> {
    check_enabled()?;
    router().and_then(|route| route(host, port)).unwrap_or_else(|| {
        Ok(NetworkPath { addresses: (host, port).to_socket_addrs()?.collect(), namespace: NetworkNamespace::default() })
    })
}

/// Disables the network for the rest of this process. Every later attempt fails with `reason`.
pub(crate) fn disable(reason: &str) {
    DISABLED_REASON.get_or_init(|| reason.to_owned());
}

pub(crate) fn why_disabled() -> Option<&'static str> {
    DISABLED_REASON.get().map(String::as_str)
}

/// Returns why the brokers at `addresses` cannot be asked, or `None` if the network or a recorded cluster reaches them.
pub(crate) fn why_unreachable(addresses: &[Address]) -> Option<&'static str> {
    let is_recorded =
        recorded::has_demo_cluster() && addresses.iter().all(|address| recorded::broker_at(address).is_some());
    if is_recorded { None } else { why_disabled() }
}

fn check_enabled() -> io::Result<()> {
    match why_disabled() {
        Some(reason) => Err(io::Error::new(io::ErrorKind::PermissionDenied, reason)),
        None => Ok(()),
    }
}

/// Connects to the first address of `host` that accepts. `timeout` is the limit for each.
pub(crate) fn connect_blocking(host: &str, port: u16, timeout: Duration) -> io::Result<TcpStream> {
    let path = resolve_path(host, port)?;
    let mut result = no_address();
    for address in &path.addresses {
        result = result.or_else(|_| path.namespace.run(|| TcpStream::connect_timeout(address, timeout)));
    }
    result
}

/// Returns the socket addresses of a host and a port, or none if the name cannot be resolved.
pub(crate) fn resolve(host: &str, port: u16) -> Vec<SocketAddr> {
    resolve_path(host, port).map_or_default(|path| path.addresses)
}

/// Connects to `host` without blocking the thread.
pub(super) async fn connect(host: &str, port: u16) -> io::Result<tokio::net::TcpStream> {
    let needs_no_lookup = router().is_none() && host.parse::<IpAddr>().is_ok();
    let path = if needs_no_lookup {
        resolve_path(host, port)?
    } else {
        let host = host.to_owned();
        tokio::task::spawn_blocking(move || resolve_path(&host, port)).await??
    };
    let mut result = no_address();
    for address in path.addresses {
        result = async { path.namespace.run(|| socket_for(address.ip()))?.connect(address).await }.await;
        if result.is_ok() {
            break;
        }
    }
    result
}

fn no_address<T>() -> io::Result<T> {
    Err(io::Error::other("the host name has no address"))
}

fn socket_for(ip: IpAddr) -> io::Result<TcpSocket> {
    match ip {
        IpAddr::V4(_) => TcpSocket::new_v4(),
        IpAddr::V6(_) => TcpSocket::new_v6(),
    }
}

/// Binds a port, to find out whether a broker could bind it.
///
/// The socket has `SO_REUSEADDR` and does not listen, so it blocks neither another check nor a broker that starts.
pub(crate) fn try_bind(address: (IpAddr, u16)) -> io::Result<TcpSocket> {
    check_enabled()?;
    let socket = socket_for(address.0)?;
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
