//! A library that logs the reads of segments. It is not a module: `passes.rs` compiles it and preloads it.
//!
//! Each read appends `BYTES PATH` to the file `READ_LOG`, if the name of its thread starts with `READ_LOG_THREADS`.

use std::ffi::c_int;
use std::io::Write as _;
use std::{env, fs};

const PR_GET_NAME: c_int = 16;

unsafe extern "C" {
    fn __read(fd: c_int, buffer: *mut u8, len: usize) -> isize;
    fn __pread64(fd: c_int, buffer: *mut u8, len: usize, position: i64) -> isize;
    fn prctl(option: c_int, ...) -> c_int;
}

fn logged(fd: c_int, bytes: isize) -> isize {
    let mut thread = [0_u8; 16];
    // SAFETY: a thread's name has at most 16 bytes.
    unsafe { prctl(PR_GET_NAME, thread.as_mut_ptr()) };
    // After a failed read, errno must stay as it is.
    if bytes > 0
        && thread.starts_with(env::var("READ_LOG_THREADS").unwrap().as_bytes())
        && let Ok(path) = fs::read_link(format!("/proc/self/fd/{fd}"))
        && path.extension().is_some_and(|extension| extension == "log")
    {
        let log = fs::File::options()
            .append(true)
            .open(env::var_os("READ_LOG").unwrap());
        let line = format!("{bytes} {}\n", path.display());
        log.unwrap().write_all(line.as_bytes()).unwrap();
    }
    bytes
}

#[unsafe(no_mangle)]
unsafe extern "C" fn read(fd: c_int, buffer: *mut u8, len: usize) -> isize {
    // SAFETY: the arguments are the caller's.
    logged(fd, unsafe { __read(fd, buffer, len) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pread64(fd: c_int, buffer: *mut u8, len: usize, position: i64) -> isize {
    // SAFETY: the arguments are the caller's.
    logged(fd, unsafe { __pread64(fd, buffer, len, position) })
}
