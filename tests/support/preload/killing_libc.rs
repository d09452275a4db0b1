//! A library that kills the process before one change to a file. It is not a module: a test preloads it into krescue.
//!
//! The changes are counted across processes, as one byte each in the file `KILL_COUNTER`. Number `KILL_AT` is not made.

use std::env::var;
use std::ffi::{c_char, c_int, c_void};
use std::io::{Seek as _, Write as _};

const RTLD_NEXT: isize = -1;
const SIGKILL: c_int = 9;

unsafe extern "C" {
    fn dlsym(handle: isize, name: *const u8) -> *const c_void;
    fn raise(signal: c_int) -> c_int;
}

fn is_last() -> bool {
    let counter = var("KILL_COUNTER").unwrap();
    let mut counter = std::fs::File::options().append(true).open(counter).unwrap();
    counter.write_all(b".").unwrap();
    counter.stream_position().unwrap().to_string() == var("KILL_AT").unwrap()
}

macro_rules! interpose {
    ($name:ident($($argument:ident: $type:ty),*)) => {
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> c_int {
            // SAFETY: the next function of this name is libc's, which takes these arguments.
            unsafe {
                if is_last() {
                    raise(SIGKILL);
                }
                let real = dlsym(RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr());
                let real: extern "C" fn($($type),*) -> c_int = std::mem::transmute(real);
                real($($argument),*)
            }
        }
    };
}

interpose!(renameat(at: c_int, from: *const c_char, to_at: c_int, to: *const c_char));
interpose!(linkat(at: c_int, from: *const c_char, to_at: c_int, to: *const c_char, flags: c_int));
interpose!(unlinkat(at: c_int, path: *const c_char, flags: c_int));
interpose!(ftruncate64(fd: c_int, len: i64));
interpose!(fsync(fd: c_int));
interpose!(fdatasync(fd: c_int));
