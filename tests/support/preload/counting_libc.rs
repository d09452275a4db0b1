//! A library that counts a process's operations. It is not a module: a test compiles it and preloads it into krescue.
//!
//! Rust compares strings and paths with `memcmp` or `bcmp`, and moves larger values with `memcpy`. A search or a copy that is
//! repeated for each item therefore shows in these counts, however busy the machine is.
//!
//! The file `COUNT_FILE` holds four `u64`s: comparisons, allocations, allocated bytes and copies. It is mapped shared,
//! so a job's process adds to the same counts.
#![no_std]
#![no_builtins]

use core::ffi::{c_char, c_int, c_void};
use core::sync::atomic::{AtomicPtr, AtomicU64, Ordering::Relaxed};

const O_RDWR: c_int = 2;
const PROT_READ_WRITE: c_int = 3;
const MAP_SHARED: c_int = 1;

#[link(name = "c")]
unsafe extern "C" {
    fn __libc_malloc(len: usize) -> *mut c_void;
    fn memmove(to: *mut u8, from: *const u8, len: usize) -> *mut u8;
    fn getenv(name: *const c_char) -> *const c_char;
    fn open(path: *const c_char, flags: c_int, ...) -> c_int;
    fn close(fd: c_int) -> c_int;
    fn mmap(at: usize, len: usize, protection: c_int, flags: c_int, fd: c_int, offset: i64) -> *mut AtomicU64;
    fn abort() -> !;
}

static COUNTS: AtomicPtr<AtomicU64> = AtomicPtr::new(core::ptr::null_mut());

#[used]
#[unsafe(link_section = ".init_array")]
static START: extern "C" fn() = start;

extern "C" fn start() {
    // SAFETY: the test sets the variable to a file of 32 bytes.
    unsafe {
        let fd = open(getenv(c"COUNT_FILE".as_ptr()), O_RDWR);
        COUNTS.store(mmap(0, 32, PROT_READ_WRITE, MAP_SHARED, fd, 0), Relaxed);
        close(fd);
    }
}

fn count(index: usize, amount: usize) {
    let counts = COUNTS.load(Relaxed);
    if !counts.is_null() {
        // SAFETY: the mapping has four counters and is never unmapped.
        unsafe { (*counts.add(index)).fetch_add(amount as u64, Relaxed) };
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn memcmp(left: *const u8, right: *const u8, len: usize) -> c_int {
    count(0, 1);
    let mut at = 0;
    while at < len {
        // SAFETY: the caller gives `len` bytes on both sides.
        let (left, right) = unsafe { (*left.add(at), *right.add(at)) };
        if left != right {
            return c_int::from(left) - c_int::from(right);
        }
        at += 1;
    }
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn bcmp(left: *const u8, right: *const u8, len: usize) -> c_int {
    // SAFETY: both functions have the same contract.
    unsafe { memcmp(left, right, len) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn malloc(len: usize) -> *mut c_void {
    count(1, 1);
    count(2, len);
    // SAFETY: this is glibc's own `malloc`.
    unsafe { __libc_malloc(len) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn memcpy(to: *mut u8, from: *const u8, len: usize) -> *mut u8 {
    count(3, 1);
    // SAFETY: `memmove` accepts whatever `memcpy` does.
    unsafe { memmove(to, from, len) }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    // SAFETY: `abort` has no preconditions.
    unsafe { abort() }
}
