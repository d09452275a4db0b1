//! A library that makes one libc call fail. It is not a module: a test compiles it and preloads it into krescue.
//!
//! Calls on files below `FAIL_BELOW` are counted across processes, as one byte each in the file `FAIL_COUNTER`. Call
//! number `FAIL_AT` fails: an open with EMFILE, any other call with EIO. If `FAIL_POSITION` is set, only the reads of
//! that byte fail, as for a bad sector. Without a position or a counter, every call fails.

use std::env::var;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::io::{Seek as _, Write as _};
use std::ops::Range;
use std::path::PathBuf;

const AT_FDCWD: c_int = -100;
const EIO: c_int = 5;
const EMFILE: c_int = 24;
const RTLD_NEXT: isize = -1;

unsafe extern "C" {
    fn dlsym(handle: isize, name: *const u8) -> *const c_void;
    fn __errno_location() -> *mut c_int;
}

fn named_in(dir: c_int, path: *const c_char) -> Option<PathBuf> {
    // SAFETY: libc's callers give a string that ends with a zero.
    let name = unsafe { CStr::from_ptr(path) }.to_str().ok()?;
    std::path::absolute(opened(dir).unwrap_or_default().join(name)).ok()
}

fn opened(fd: c_int) -> Option<PathBuf> {
    std::fs::read_link(format!("/proc/self/fd/{fd}")).ok()
}

fn fails(path: PathBuf, read: Range<i64>) -> bool {
    if !std::env::split_paths(&var("FAIL_BELOW").unwrap()).any(|dir| path.starts_with(dir)) {
        return false;
    }
    if let Ok(position) = var("FAIL_POSITION") {
        return read.contains(&position.parse().unwrap());
    }
    let Ok(counter) = var("FAIL_COUNTER") else { return true };
    let mut counter = std::fs::File::options().append(true).open(counter).unwrap();
    counter.write_all(b".").unwrap();
    counter.stream_position().unwrap().to_string() == var("FAIL_AT").unwrap()
}

macro_rules! interpose {
    ($name:ident($($argument:ident: $type:ty),*) -> $result:ty, $path:expr, $errno:expr) => {
        interpose!($name($($argument: $type),*) -> $result, $path, $errno, 0..0);
    };
    ($name:ident($($argument:ident: $type:ty),*) -> $result:ty, $path:expr, $errno:expr, $read:expr) => {
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            // SAFETY: the next function of this name is libc's, which takes these arguments.
            unsafe {
                if $path.is_some_and(|path| fails(path, $read)) {
                    *__errno_location() = $errno;
                    return -1;
                }
                let real = dlsym(RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr());
                let real: extern "C" fn($($type),*) -> $result = std::mem::transmute(real);
                real($($argument),*)
            }
        }
    };
}

interpose!(open64(path: *const c_char, flags: c_int, mode: u32) -> c_int, named_in(AT_FDCWD, path), EMFILE);
interpose!(openat(dir: c_int, path: *const c_char, flags: c_int, mode: u32) -> c_int, named_in(dir, path), EMFILE);
interpose!(mkdirat(dir: c_int, path: *const c_char, mode: u32) -> c_int, named_in(dir, path), EIO);
interpose!(
    renameat(dir: c_int, from: *const c_char, to_dir: c_int, to: *const c_char) -> c_int,
    named_in(dir, from),
    EIO
);
interpose!(read(fd: c_int, to: *mut u8, len: usize) -> isize, opened(fd), EIO);
interpose!(pread64(fd: c_int, to: *mut u8, len: usize, at: i64) -> isize, opened(fd), EIO, at..at + len as i64);
interpose!(write(fd: c_int, from: *const u8, len: usize) -> isize, opened(fd), EIO);
interpose!(pwrite64(fd: c_int, from: *const u8, len: usize, at: i64) -> isize, opened(fd), EIO);
interpose!(fsync(fd: c_int) -> c_int, opened(fd), EIO);
interpose!(fdatasync(fd: c_int) -> c_int, opened(fd), EIO);
