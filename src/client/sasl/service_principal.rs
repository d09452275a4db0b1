//! Names a broker's Kerberos principal as Kafka's Java client does.
//!
//! Given a host, MIT's library would replace an alias with the name that DNS has for it. Java keeps the alias. So the
//! library gets a whole principal, which it does not change.
#![expect(unsafe_code, reason = "calls the resolver, and a C library that is loaded at run time")]

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::net::{IpAddr, SocketAddr};
use std::ptr::{null, null_mut};

use libloading::Library;
use nix::libc;

use super::gssapi::{library, load_error_text};
use crate::client::network;

/// A context or a profile of the library.
type Handle = *mut c_void;

/// Returns `SERVICE/HOST@REALM` for the broker on `host`. It may wait for DNS.
pub(super) fn service_principal(service: &str, host: &str) -> Result<String, String> {
    let config = Krb5Config::open(library()?)?;
    let mut host = host.to_ascii_lowercase();
    if host.parse::<IpAddr>().is_ok() {
        host = reverse_dns_name(&host).unwrap_or(host);
    } else if config.completes_host_names()? {
        // DNS may only add a domain: `kafka-1` becomes `kafka-1.example.com`.
        let with_domain = reverse_dns_name(&host).filter(|name| name.starts_with(&format!("{host}.")));
        host = with_domain.unwrap_or_else(|| host.trim_end_matches('.').to_owned());
    }
    Ok(format!("{service}/{host}@{}", config.realm_of(&host)?))
}

/// Returns the name that a reverse lookup gives for the address of `host`, if that name leads back to the address.
fn reverse_dns_name(host: &str) -> Option<String> {
    // Java prefers IPv4.
    let address = network::resolve(host, 0).into_iter().min_by_key(SocketAddr::is_ipv6)?;
    let text = CString::new(address.ip().to_string()).ok()?;
    let mut found = null_mut();
    let mut name = [0_u8; libc::NI_MAXHOST as usize];
    // SAFETY: the null pointers are optional, and `name` has the given length. `getaddrinfo` only converts the address
    // to its C form, which is read after success and released once.
    let status = unsafe {
        if libc::getaddrinfo(text.as_ptr(), null(), null(), &raw mut found) != 0 {
            return None;
        }
        let status = libc::getnameinfo(
            (*found).ai_addr,
            (*found).ai_addrlen,
            name.as_mut_ptr().cast(),
            libc::NI_MAXHOST,
            null_mut(),
            0,
            libc::NI_NAMEREQD,
        );
        libc::freeaddrinfo(found);
        status
    };
    if status != 0 {
        return None;
    }
    let name = CStr::from_bytes_until_nul(&name).ok()?;
    let name = name.to_str().ok()?;
    network::resolve(name, 0).iter().any(|resolved| resolved.ip() == address.ip()).then(|| name.to_ascii_lowercase())
}

/// Calls a function of `libkrb5`, with the C type of each argument and of the result.
macro_rules! call {
    ($library:expr, $name:ident($($argument:expr => $kind:ty),*) -> $result:ty) => {
        $library
            .get::<unsafe extern "C" fn($($kind),*) -> $result>(stringify!($name))
            .map(|function| function($($argument),*))
            .map_err(|error| load_error_text(&error))
    };
}

/// The settings of `krb5.conf`. It owns a context of the library.
struct Krb5Config {
    library: &'static Library,
    context: Handle,
}

impl Krb5Config {
    fn open(library: &'static Library) -> Result<Self, String> {
        let mut context = null_mut();
        // SAFETY: the types are those of `krb5.h`, and the reference is valid for the call.
        match unsafe { call!(library, krb5_init_context(&mut context => &mut Handle) -> i32) }? {
            0 => Ok(Self { library, context }),
            code => Err(format!("cannot read krb5.conf: Kerberos error {code}. Run klist to see the cause")),
        }
    }

    /// Returns false if `dns_canonicalize_hostname` is turned off.
    fn completes_host_names(&self) -> Result<bool, String> {
        let mut profile = null_mut();
        let mut value = 1;
        // SAFETY: the types are those of `krb5.h` and `profile.h`. The profile is used only if there is one, and
        // released once.
        unsafe {
            if call!(self.library, krb5_get_profile(self.context => Handle, &mut profile => &mut Handle) -> i32)? == 0 {
                // The value `fallback` is an error here, which leaves the default. Java ignores it too.
                call!(self.library, profile_get_boolean(
                    profile => Handle,
                    c"libdefaults".as_ptr() => *const c_char,
                    c"dns_canonicalize_hostname".as_ptr() => *const c_char,
                    null() => *const c_char,
                    1 => c_int,
                    &mut value => &mut c_int
                ) -> libc::c_long)?;
                call!(self.library, profile_release(profile => Handle) -> ())?;
            }
        }
        Ok(value != 0)
    }

    /// Returns the realm of `host` in `domain_realm`, or else the default realm. With an empty one, the user's KDC
    /// decides.
    fn realm_of(&self, host: &str) -> Result<String, String> {
        let host = CString::new(host).map_err(|_| "a name contains a NUL character")?;
        let mut list = null_mut();
        let mut default = null_mut();
        let mut realm = String::new();
        let Self { library, context } = *self;
        // SAFETY: the types are those of `krb5.h`. A result is read only after success, and released once after the
        // copy. The list ends with a null pointer.
        unsafe {
            let status = call!(library, krb5_get_host_realm(
                context => Handle,
                host.as_ptr() => *const c_char,
                &mut list => &mut *mut *const c_char
            ) -> i32)?;
            if status == 0 {
                if !(*list).is_null() {
                    realm = CStr::from_ptr(*list).to_string_lossy().into_owned();
                }
                call!(library, krb5_free_host_realm(context => Handle, list => *mut *const c_char) -> i32)?;
            }
            if realm.is_empty()
                && call!(library, krb5_get_default_realm(context => Handle, &mut default => &mut *mut c_char) -> i32)?
                    == 0
            {
                realm = CStr::from_ptr(default).to_string_lossy().into_owned();
                call!(library, krb5_free_default_realm(context => Handle, default => *mut c_char) -> ())?;
            }
        }
        Ok(realm)
    }
}

impl Drop for Krb5Config {
    fn drop(&mut self) {
        // SAFETY: the context is live, and is not used again.
        let _ = unsafe { call!(self.library, krb5_free_context(self.context => Handle) -> ()) };
    }
}
