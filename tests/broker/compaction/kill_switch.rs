//! A library that kills krescue's job before one of its changes to a file. It is not a module: `tool.rs` preloads it.
//!
//! Each change below the folder `KILL_SWITCH_BELOW` appends `CALL PATH` to the file `KILL_SWITCH_LOG`. The change with the
//! number `KILL_SWITCH_AT`, from 1 on, is replaced by SIGKILL. A write is killed after half of its bytes.

use std::ffi::{CStr, OsStr, c_char, c_int, c_uint, c_void};
use std::io::Write as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::sync::Mutex;
use std::{env, fs, mem};

const RTLD_NEXT: isize = -1;
const SIGKILL: c_int = 9;

unsafe extern "C" {
    fn dlsym(handle: isize, name: *const c_char) -> *const c_void;
    safe fn raise(signal: c_int) -> c_int;
}

fn file(fd: c_int) -> PathBuf {
    fs::read_link(format!("/proc/self/fd/{fd}")).unwrap_or_default()
}

unsafe fn entry(dir: c_int, name: *const c_char) -> PathBuf {
    // SAFETY: the caller of the C function has passed a string.
    file(dir).join(OsStr::from_bytes(unsafe { CStr::from_ptr(name) }.to_bytes()))
}

/// Counts a change. If it is the last one, runs `partly` and kills the process.
fn count(call: &str, path: PathBuf, partly: impl FnOnce()) {
    static CHANGES: Mutex<u64> = Mutex::new(0);
    let log = PathBuf::from(env::var_os("KILL_SWITCH_LOG").unwrap());
    let is_job = env::args_os().nth(1).is_some_and(|arg| arg == "__job");
    // The job reports its progress by the clock, so these writes would give a change another number in each run.
    let is_report = path.iter().any(|part| part == "jobs") || path.extension().is_some_and(|extension| extension == "jsonl");
    if !is_job || is_report || path == log || !path.starts_with(env::var_os("KILL_SWITCH_BELOW").unwrap()) {
        return;
    }
    let mut changes = CHANGES.lock().unwrap();
    *changes += 1;
    let line = format!("{call} {}\n", path.display());
    fs::File::options().append(true).open(log).unwrap().write_all(line.as_bytes()).unwrap();
    if env::var("KILL_SWITCH_AT").unwrap() == changes.to_string() {
        partly();
        raise(SIGKILL);
    }
}

macro_rules! intercept {
    ($name:ident($($argument:ident: $type:ty),*) -> $result:ty, $path:expr $(, $len:ident)?) => {
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            // SAFETY: the signature is that of the C library's function, and the arguments are the caller's.
            unsafe {
                let symbol = dlsym(RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr().cast());
                let real: unsafe extern "C" fn($($type),*) -> $result = mem::transmute(symbol);
                count(stringify!($name), $path, || intercept!(@partly real($($argument),*) $($len)?));
                real($($argument),*)
            }
        }
    };
    (@partly $call:ident $arguments:tt) => { () };
    (@partly $call:ident $arguments:tt $len:ident) => {{
        let $len = $len / 2;
        $call $arguments;
    }};
}

intercept!(write(fd: c_int, bytes: *const u8, len: usize) -> isize, file(fd), len);
intercept!(pwrite64(fd: c_int, bytes: *const u8, len: usize, position: i64) -> isize, file(fd), len);
intercept!(copy_file_range(from: c_int, read: *mut i64, to: c_int, written: *mut i64, len: usize, flags: c_uint) -> isize, file(to), len);
intercept!(ftruncate64(fd: c_int, len: i64) -> c_int, file(fd));
intercept!(renameat(dir: c_int, name: *const c_char, to_dir: c_int, to: *const c_char) -> c_int, entry(dir, name));
intercept!(linkat(dir: c_int, name: *const c_char, to_dir: c_int, to: *const c_char, flags: c_int) -> c_int, entry(to_dir, to));
intercept!(unlinkat(dir: c_int, name: *const c_char, flags: c_int) -> c_int, entry(dir, name));
intercept!(mkdirat(dir: c_int, name: *const c_char, mode: c_uint) -> c_int, entry(dir, name));
