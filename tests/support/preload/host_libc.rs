//! A library that hides the machine's own Kafka, services and network from krescue. It is not a module: `host.rs`
//! compiles it and preloads it.
//!
//! | What | krescue sees |
//! |---|---|
//! | Files | Temporary folders, the paths in `TEST_HOST_PATHS`, and [`SYSTEM_PATHS`] |
//! | Processes | The process `TEST_HOST_PID`, and those that the test `TEST_HOST_NAME` started |
//! | Ports | Loopback ports from `TEST_HOST_FIRST_PORT` on, which are those that the kernel assigns |
//! | The kernel log | An empty one |
//! | VisibleHost names | `localhost` |
//!
//! This is no sandbox. It covers the calls of `std`, with which krescue searches a host, and not the direct system
//! calls with which krescue opens a log dir that it was given.

use std::env::{split_paths, var, var_os};
use std::ffi::{CStr, OsStr, c_char, c_int, c_void};
use std::fs::{self, File};
use std::net::IpAddr;
use std::os::fd::{FromRawFd as _, IntoRawFd as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex};

/// The parts of the machine that say nothing about a broker.
const SYSTEM_PATHS: [&str; 11] = [
    "/dev",
    "/etc/group",
    "/etc/localtime",
    "/etc/passwd",
    "/etc/pki",
    "/etc/ssl",
    "/proc",
    "/sys",
    "/usr/lib/ssl",
    "/usr/share/ca-certificates",
    "/usr/share/zoneinfo",
];

const AF_INET: u16 = 2;
const AF_INET6: u16 = 10;
const EAI_NONAME: c_int = -2;
const ECONNREFUSED: c_int = 111;
const ENOENT: c_int = 2;
const MFD_CLOEXEC: u32 = 1;
const RTLD_NEXT: isize = -1;
/// The position of `d_name` in a `dirent64`.
const NAME_POSITION: usize = 19;

unsafe extern "C" {
    fn dlsym(handle: isize, name: *const u8) -> usize;
    safe fn __errno_location() -> *mut c_int;
    safe fn getsid(pid: c_int) -> c_int;
    fn memfd_create(name: *const c_char, flags: u32) -> c_int;
}

struct VisibleHost {
    paths: Vec<PathBuf>,
    temp_dir: PathBuf,
    pid: c_int,
    name: String,
    first_port: u16,
}

/// It is `None` in the shells and tools that a test starts, which see the whole machine.
static HOST: LazyLock<Option<VisibleHost>> = LazyLock::new(|| {
    let program = std::env::current_exe().ok()?;
    program.file_name()?.to_str()?.starts_with("krescue").then(|| VisibleHost {
        paths: split_paths(&var_os("TEST_HOST_PATHS").unwrap()).collect(),
        temp_dir: var_os("TEST_HOST_TEMP_DIR").unwrap().into(),
        pid: var("TEST_HOST_PID").unwrap().parse().unwrap(),
        name: var("TEST_HOST_NAME").unwrap(),
        first_port: var("TEST_HOST_FIRST_PORT").unwrap().parse().unwrap(),
    })
});

/// The open listings of `/proc`.
static PROCESS_LISTINGS: Mutex<Vec<usize>> = Mutex::new(Vec::new());

impl VisibleHost {
    fn has_path(&self, path: &Path) -> bool {
        let is_on_the_way = |visible: &Path| path.starts_with(visible) || visible.starts_with(path);
        // The control groups would name the service or the container in which the tests run.
        let is_the_machines = || path == "/dev/kmsg" || path.starts_with("/proc") && path.ends_with("cgroup");
        path.is_relative()
            || path.iter().any(|part| part.as_bytes().starts_with(b".tmp"))
            || self.temp_dir.starts_with(path)
            || self.paths.iter().any(|visible| is_on_the_way(visible))
            || SYSTEM_PATHS.iter().any(|visible| is_on_the_way(visible.as_ref())) && !is_the_machines()
    }

    /// A process that does not show the name of a test, such as another user's, counts if the tests started it.
    fn has_process(&self, pid: c_int) -> bool {
        // Most processes are threads of the kernel, which have no session.
        if getsid(pid) == 0 && getsid(self.pid) != 0 {
            return false;
        }
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        let name = environment.split(|byte| *byte == 0).find_map(|entry| entry.strip_prefix(b"TEST_HOST_NAME="));
        let is_child = || {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            stat.rsplit(')').next().and_then(|fields| fields.split(' ').nth(2)?.parse().ok()) == Some(self.pid)
        };
        pid == self.pid || name.map_or_else(is_child, |name| name == self.name.as_bytes())
    }

    /// Returns a file with those lines of a socket table whose local port the kernel assigned.
    fn own_sockets(&self, table: File) -> File {
        let table = std::io::read_to_string(table).unwrap();
        let port = |line: &str| u16::from_str_radix(line.split_whitespace().nth(1)?.split_once(':')?.1, 16).ok();
        let lines = table.split_inclusive('\n').filter(|line| port(line).is_none_or(|port| port >= self.first_port));
        // SAFETY: the name ends with a zero, and nothing else owns the new descriptor.
        let file = unsafe { File::from_raw_fd(memfd_create(c"sockets".as_ptr(), MFD_CLOEXEC)) };
        file.write_all_at(lines.collect::<String>().as_bytes(), 0).unwrap();
        file
    }
}

fn path_of<'a>(text: *const c_char) -> &'a Path {
    // SAFETY: libc's callers give null, or a string that ends with a zero and outlives the call.
    let text = if text.is_null() { c"" } else { unsafe { CStr::from_ptr(text) } };
    OsStr::from_bytes(text.to_bytes()).as_ref()
}

/// Decodes a `sockaddr_in` or a `sockaddr_in6`.
fn internet_address(bytes: &[u8]) -> Option<(IpAddr, u16)> {
    let ip = match u16::from_ne_bytes(*bytes.first_chunk()?) {
        AF_INET => IpAddr::from(*bytes[4..].first_chunk::<4>()?),
        AF_INET6 => IpAddr::from(*bytes[8..].first_chunk::<16>()?),
        _ => return None,
    };
    Some((ip, u16::from_be_bytes([bytes[2], bytes[3]])))
}

fn set_errno(errno: c_int) {
    // SAFETY: this is the calling thread's `errno`.
    unsafe { *__errno_location() = errno };
}

fn fail<T>(errno: c_int, result: T) -> T {
    set_errno(errno);
    result
}

/// Replaces a function of libc. Its body has the host, and the replaced function as `real`.
macro_rules! interpose {
    ($name:ident($($argument:ident: $type:ty),*) -> $result:ty, |$host:ident, $real:ident| $body:expr) => {
        #[unsafe(no_mangle)]
        extern "C" fn $name($($argument: $type),*) -> $result {
            // SAFETY: the next function of this name is libc's, or stands in for it with the same arguments.
            static REAL: LazyLock<extern "C" fn($($type),*) -> $result> = LazyLock::new(|| unsafe {
                std::mem::transmute(dlsym(RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr()))
            });
            match (&*HOST, *REAL) {
                (Some($host), $real) => $body,
                (None, real) => real($($argument),*),
            }
        }
    };
    ($name:ident($($argument:ident: $type:ty),*), $path:ident) => {
        interpose!($name($($argument: $type),*) -> c_int, |host, real| {
            if host.has_path(path_of($path)) { real($($argument),*) } else { fail(ENOENT, -1) }
        });
    };
}

interpose!(statx(dir: c_int, path: *const c_char, flags: c_int, mask: u32, out: *mut c_void), path);
interpose!(stat64(path: *const c_char, out: *mut c_void), path);
interpose!(lstat64(path: *const c_char, out: *mut c_void), path);

interpose!(open64(path: *const c_char, flags: c_int, mode: u32) -> c_int, |host, real| {
    if path_of(path) == "/dev/kmsg" && !host.has_path(path_of(path)) {
        return real(c"/dev/null".as_ptr(), flags, mode);
    }
    if !host.has_path(path_of(path)) {
        return fail(ENOENT, -1);
    }
    let descriptor = real(path, flags, mode);
    if descriptor < 0 || !path_of(path).starts_with("/proc/self/net") {
        return descriptor;
    }
    // SAFETY: nothing else owns the new descriptor.
    host.own_sockets(unsafe { File::from_raw_fd(descriptor) }).into_raw_fd()
});

interpose!(opendir(path: *const c_char) -> usize, |host, real| {
    if !host.has_path(path_of(path)) {
        return fail(ENOENT, 0);
    }
    let listing = real(path);
    if listing != 0 && path_of(path) == "/proc" {
        PROCESS_LISTINGS.lock().unwrap().push(listing);
    }
    listing
});

interpose!(closedir(listing: usize) -> c_int, |_host, real| {
    PROCESS_LISTINGS.lock().unwrap().retain(|known| *known != listing);
    real(listing)
});

interpose!(readdir64(listing: usize) -> *const c_char, |host, real| {
    let is_of_processes = PROCESS_LISTINGS.lock().unwrap().contains(&listing);
    loop {
        // The caller tells the end from an error by `errno`.
        set_errno(0);
        let entry = real(listing);
        if entry.is_null() || !is_of_processes {
            return entry;
        }
        let name = path_of(entry.wrapping_add(NAME_POSITION)).to_string_lossy();
        if name.parse().is_ok_and(|pid| host.has_process(pid)) {
            return entry;
        }
    }
});

interpose!(connect(socket: c_int, address: *const u8, len: u32) -> c_int, |host, real| {
    // SAFETY: the caller gives an address of `len` bytes.
    match internet_address(unsafe { std::slice::from_raw_parts(address, len as usize) }) {
        Some((ip, port)) if port < host.first_port || !ip.is_loopback() => fail(ECONNREFUSED, -1),
        _ => real(socket, address, len),
    }
});

interpose!(bind(socket: c_int, address: *const u8, len: u32) -> c_int, |host, real| {
    // SAFETY: the caller gives an address of `len` bytes.
    let mut address = unsafe { std::slice::from_raw_parts(address, len as usize) }.to_vec();
    if internet_address(&address).is_some_and(|(_, port)| port < host.first_port) {
        address[2..4].fill(0);
    }
    real(socket, address.as_ptr(), len)
});

interpose!(getaddrinfo(name: *const c_char, service: usize, hints: usize, out: usize) -> c_int, |_host, real| {
    let text = path_of(name).to_string_lossy();
    if text == "localhost" || text.parse::<IpAddr>().is_ok() { real(name, service, hints, out) } else { EAI_NONAME }
});
