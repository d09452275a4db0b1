//! Adapts to a static link, with which the process cannot load the libraries of the system that it runs on.
#![expect(unsafe_code, reason = "calls two functions of the C library that no crate wraps")]

use nix::libc;

/// Checks whether this is the static binary. Only its last build step differs, so the library cannot know at compile
/// time.
pub(crate) fn is_static() -> bool {
    // SAFETY: the function has no preconditions. The value is the address of the dynamic loader.
    unsafe { libc::getauxval(libc::AT_BASE) == 0 }
}

/// Keeps the static binary from loading the modules that `nsswitch.conf` names. One of another glibc would crash it.
///
/// This must be called before any thread starts.
pub(crate) fn use_built_in_lookups() {
    #[cfg(target_env = "gnu")]
    if is_static() {
        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const libc::c_char, services: *const libc::c_char) -> libc::c_int;
        }
        let in_files = [c"passwd", c"group", c"initgroups", c"services"].map(|database| (database, c"files"));
        for (database, services) in in_files.into_iter().chain([(c"hosts", c"files dns")]) {
            // SAFETY: the signature is that of `nss.h`, and both strings end with a NUL.
            unsafe { __nss_configure_lookup(database.as_ptr(), services.as_ptr()) };
        }
    }
}
