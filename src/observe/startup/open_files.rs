//! The segments and listening sockets that a process has open, from `/proc`.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use procfs_core::net::{TcpNetEntries, TcpNetEntry, TcpState};
use procfs_core::{ExplicitSystemInfo, FromReadSI as _};

#[derive(Debug, Default)]
pub(super) struct OpenFileTracker {
    /// The descriptors of segments. Kafka keeps them open after it has loaded a partition.
    segments: BTreeMap<u32, PathBuf>,
    /// The inodes of its sockets.
    sockets: Vec<u64>,
}

impl OpenFileTracker {
    /// Returns the segments opened since the last poll, with the paths that the process sees.
    /// Fails if the descriptors cannot be listed, for example because the process belongs to another user.
    pub(super) fn poll(&mut self, proc: &Path, pid: u32) -> io::Result<Vec<PathBuf>> {
        let mut segments = BTreeMap::new();
        let mut newly_opened = Vec::new();
        self.sockets.clear();
        for path in fs::read_dir(proc.join(pid.to_string()).join("fd"))?.flatten().map(|entry| entry.path()) {
            let number = path.file_name().and_then(|name| name.to_str()?.parse().ok());
            let Some(number) = number else { continue };
            if let Some(segment) = self.segments.remove(&number) {
                segments.insert(number, segment);
                continue;
            }
            // It may have been closed meanwhile.
            let Ok(file) = fs::read_link(&path) else {
                continue;
            };
            if file.extension() == Some(OsStr::new("log")) {
                newly_opened.push(file.clone());
                segments.insert(number, file);
            } else if let Some(inode) = socket_inode(&file) {
                self.sockets.push(inode);
            }
        }
        self.segments = segments;
        Ok(newly_opened)
    }

    /// Returns whether the process owned the socket at the last poll.
    pub(super) fn has_socket(&self, inode: u64) -> bool {
        self.sockets.contains(&inode)
    }
}

fn socket_inode(link: &Path) -> Option<u64> {
    let inode = link.to_str()?.strip_prefix("socket:[")?;
    inode.strip_suffix(']')?.parse().ok()
}

/// Returns the inodes of the sockets that listen on one of `ports` in the network namespace of process `pid`.
pub(super) fn listening_inodes(proc: &Path, pid: u32, ports: &[u16]) -> Vec<u64> {
    let sockets = listening_sockets(&proc.join(pid.to_string())).into_iter();
    sockets.filter(|socket| ports.contains(&socket.local_address.port())).map(|socket| socket.inode).collect()
}

/// Returns whether process `pid` listens on one of `ports`. If its descriptors are not readable, any listener counts.
pub(crate) fn is_listening(proc: &Path, pid: u32, ports: &[u16]) -> bool {
    let mut open = OpenFileTracker::default();
    let can_see_sockets = open.poll(proc, pid).is_ok();
    let mut sockets = listening_inodes(proc, pid, ports).into_iter();
    sockets.any(|inode| !can_see_sockets || open.has_socket(inode))
}

/// Returns the listening addresses in the network namespace of this process.
pub(crate) fn local_listening_addresses(proc: &Path) -> Vec<(IpAddr, u16)> {
    let addresses = listening_sockets(&proc.join("self")).into_iter().map(|socket| socket.local_address);
    addresses.map(|address| (address.ip().to_canonical(), address.port())).collect()
}

/// Returns the TCP sockets that listen in the network namespace of the process at `dir`.
fn listening_sockets(dir: &Path) -> Vec<TcpNetEntry> {
    // These tables depend only on the byte order.
    let is_little_endian = cfg!(target_endian = "little");
    let system = ExplicitSystemInfo { is_little_endian, boot_time_secs: 0, ticks_per_second: 0, page_size: 0 };
    let tables = ["net/tcp", "net/tcp6"].map(|name| TcpNetEntries::from_file(dir.join(name), &system));
    let sockets = tables.into_iter().flatten().flat_map(|table| table.0);
    sockets.filter(|socket| socket.state == TcpState::Listen).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_the_kernel_writes_them() {
        // No other test uses this address, so none can take over the port.
        let own = std::net::TcpListener::bind("127.1.2.3:0").unwrap();
        let address = own.local_addr().unwrap();
        let here = local_listening_addresses(Path::new("/proc"));
        assert!(here.contains(&(address.ip(), address.port())), "{here:?}");
        // Dropping is not enough: a child that another test is starting holds a copy of the socket until its `exec`.
        let socket = std::net::TcpStream::from(std::os::fd::OwnedFd::from(own));
        socket.shutdown(std::net::Shutdown::Both).unwrap();
        let here = local_listening_addresses(Path::new("/proc"));
        assert!(!here.contains(&(address.ip(), address.port())));
    }

    #[test]
    fn an_open_segment_is_reported_once() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("7/fd");
        fs::create_dir_all(&dir).unwrap();
        let link = |number: u32, to: &str| {
            std::os::unix::fs::symlink(to, dir.join(number.to_string())).unwrap();
        };
        let mut open = OpenFileTracker::default();
        link(1, "/var/log/server.out");
        link(2, "socket:[812]");
        link(3, "/d/a-0/00000000000000000000.log");
        let look = |open: &mut OpenFileTracker| open.poll(tmp.path(), 7).unwrap();
        assert_eq!(look(&mut open), [Path::new("/d/a-0/00000000000000000000.log")]);
        assert!(open.has_socket(812) && !open.has_socket(1));
        link(4, "/d/b-0/00000000000000000005.log");
        assert_eq!(look(&mut open), [Path::new("/d/b-0/00000000000000000005.log")]);
        assert!(look(&mut open).is_empty());
        assert!(open.poll(tmp.path(), 8).is_err());
    }

    #[test]
    fn only_sockets_that_listen_count() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("7/net");
        fs::create_dir_all(&dir).unwrap();
        let line = |port: &str, state: &str, inode: u64| {
            format!(
                "   0: 0100007F:{port} 00000000:0000 {state} 00000000:00000000 00:00000000 00000000  1000        0 {inode} 1 0\n"
            )
        };
        let text = format!("  sl  local_address rem_address   st\n{}{}", line("2384", "0A", 5), line("2385", "01", 6));
        fs::write(dir.join("tcp"), text).unwrap();
        assert_eq!(listening_inodes(tmp.path(), 7, &[9092, 9093]), [5]);
        assert!(listening_inodes(tmp.path(), 7, &[9093]).is_empty());
    }
}
