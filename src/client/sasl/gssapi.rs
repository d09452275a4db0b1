//! A safe wrapper of MIT Kerberos' GSS-API (RFC 2744). The library is loaded on first use, so krescue starts without
//! it.
#![expect(unsafe_code, reason = "calls a C library that is loaded at run time")]

use std::ffi::{CString, OsStr, c_char, c_int, c_void};
use std::fs::File;
use std::marker::PhantomData;
use std::os::fd::AsRawFd as _;
use std::ptr::{null, null_mut};
use std::sync::{Arc, OnceLock};

use libloading::Library;

const LIBRARY: &str = "libgssapi_krb5.so.2";
/// The encoded object identifiers of the Kerberos mechanism and of a principal name.
const KERBEROS: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
const PRINCIPAL_NAME: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";
/// Requests mutual authentication, sequence checks and integrity.
const FLAGS: u32 = 2 | 8 | 32;
const INITIATE: c_int = 1;
/// The kinds of status code that `gss_display_status` takes.
const MAJOR_CODE: c_int = 1;
const MINOR_CODE: c_int = 2;
const CONTINUE_NEEDED: u32 = 1;
const ERROR_BITS: u32 = 0xffff_0000;

/// A name, a credential or a context of the library. Null stands for none.
type Handle = *mut c_void;

/// `gss_buffer_desc`, borrowing its bytes.
#[repr(C)]
struct Input<'a>(usize, *const u8, PhantomData<&'a [u8]>);
/// `gss_buffer_desc`, for the library to fill.
#[repr(C)]
struct Output(usize, *mut u8);
/// `gss_OID_desc`, pointing at a constant.
#[repr(C)]
struct Oid(u32, *const u8);
/// `gss_OID_set_desc` and `gss_key_value_set_desc`: a count and an array.
#[repr(C)]
struct Set<'a, Count, Item>(Count, &'a Item);

impl<'a> Input<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        Self(bytes.len(), bytes.as_ptr(), PhantomData)
    }
}

impl Oid {
    fn new(bytes: &'static [u8]) -> Self {
        Self(u32::try_from(bytes.len()).unwrap_or(0), bytes.as_ptr())
    }
}

/// Declares the functions of the library. Each takes a pointer to the minor status first, and returns the major status.
macro_rules! functions {
    ($($name:ident($($parameter:ty),*);)*) => {
        struct Api {
            $($name: unsafe extern "C" fn(&mut u32, $($parameter),*) -> u32,)*
            /// Keeps the functions loaded.
            library: Library,
        }

        impl Api {
            fn load() -> Result<Self, libloading::Error> {
                // SAFETY: the library's initializers have no preconditions, and each type is the function's C
                // signature.
                unsafe {
                    let library = Library::new(LIBRARY)?;
                    Ok(Self { $($name: *library.get(concat!("gss_", stringify!($name)))?,)* library })
                }
            }
        }
    };
}

functions! {
    import_name(&Input<'_>, &Oid, &mut Handle);
    acquire_cred_from(Handle, u32, &Set<'_, usize, Oid>, c_int, Option<&Set<'_, u32, [[*const c_char; 2]; 2]>>,
        &mut Handle, *mut c_void, *mut u32);
    init_sec_context(Handle, &mut Handle, Handle, &Oid, u32, u32, *const c_void, &Input<'_>, *mut c_void,
        &mut Output, *mut u32, *mut u32);
    wrap(Handle, c_int, u32, &Input<'_>, *mut c_int, &mut Output);
    unwrap(Handle, &Input<'_>, &mut Output, *mut c_int, *mut u32);
    display_status(u32, c_int, *const Oid, &mut u32, &mut Output);
    release_buffer(&mut Output);
    release_name(&mut Handle);
    release_cred(&mut Handle);
    delete_sec_context(&mut Handle, *mut Output);
}

pub(super) fn load_error_text(error: &libloading::Error) -> String {
    format!(
        "cannot load {LIBRARY} ({error}). Install the package libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (RHEL)"
    )
}

/// Returns the loaded library. The functions of `libkrb5`, on which it depends, are found through it too.
pub(super) fn library() -> Result<&'static Library, String> {
    Api::get().map(|api| &api.library)
}

impl Api {
    fn get() -> Result<&'static Self, String> {
        static API: OnceLock<Result<Api, libloading::Error>> = OnceLock::new();
        if crate::client::linking::is_static() {
            return Err(format!(
                "the static binary cannot load the Kerberos library. Use krescue-{} of the same release, on a system with glibc",
                std::env::consts::ARCH
            ));
        }
        API.get_or_init(Self::load).as_ref().map_err(load_error_text)
    }

    /// Makes one call with a minor status and an output buffer. Returns both statuses and the buffer's bytes.
    fn raw_call(&self, call: impl FnOnce(&mut u32, &mut Output) -> u32) -> (u32, u32, Vec<u8>) {
        let mut minor = 0;
        let mut output = Output(0, null_mut());
        let major = call(&mut minor, &mut output);
        let mut bytes = Vec::new();
        if !output.1.is_null() {
            // SAFETY: only the library sets the pointer, to that many bytes of its own. They are released once, after
            // the copy.
            unsafe {
                bytes.extend_from_slice(std::slice::from_raw_parts(output.1, output.0));
                (self.release_buffer)(&mut 0, &mut output);
            }
        }
        (major, minor, bytes)
    }

    /// Like [`Self::raw_call`], but turns a failure into the library's message.
    fn call(&self, call: impl FnOnce(&mut u32, &mut Output) -> u32) -> Result<(u32, Vec<u8>), String> {
        let (major, minor, bytes) = self.raw_call(call);
        if major & ERROR_BITS == 0 {
            return Ok((major, bytes));
        }
        // The minor status is Kerberos' own, and more precise.
        let (code, kind) = if minor == 0 { (major, MAJOR_CODE) } else { (minor, MINOR_CODE) };
        // SAFETY: the references are valid for the call, and null selects the default mechanism.
        let (_, _, text) =
            self.raw_call(|minor, out| unsafe { (self.display_status)(minor, code, kind, null(), &mut 0, out) });
        Err(String::from_utf8_lossy(&text).trim_end_matches('\0').to_owned())
    }

    fn import_principal(&self, name: &str, handle: &mut Handle) -> Result<(), String> {
        let name = Input::new(name.as_bytes());
        let kind = Oid::new(PRINCIPAL_NAME);
        // SAFETY: the references are valid for the call, and the library copies the name.
        self.call(|minor, _| unsafe { (self.import_name)(minor, &name, &kind, handle) }).map(drop)
    }
}

#[derive(Clone)]
pub(super) enum TicketSource {
    /// The cache that `kinit` filled: this file, or the user's default cache.
    Cache(Option<String>),
    /// A keytab file. Its tickets stay in this process's memory, and the library renews them.
    Keytab(Keytab),
}

/// A keytab that could be opened.
#[derive(Clone)]
pub(super) struct Keytab {
    pub(super) configured_path: String,
    /// The open file of a broker. The library would open its path with krescue's rights, and outside its container.
    pub(super) open_file: Option<Arc<File>>,
}

impl Keytab {
    pub(super) fn path(&self) -> String {
        self.open_file
            .as_ref()
            .map_or_else(|| self.configured_path.clone(), |file| format!("/proc/self/fd/{}", file.as_raw_fd()))
    }
}

/// One authentication to one service. It owns its handles.
pub(super) struct GssContext {
    api: &'static Api,
    user: Handle,
    target: Handle,
    credential: Handle,
    session: Handle,
    is_established: bool,
}

// SAFETY: the library's handles are not tied to a thread, and every use goes through `&mut self`.
unsafe impl Send for GssContext {}

impl GssContext {
    /// Acquires the credentials of `principal` for the principal `target`. It may wait for the KDC.
    pub(super) fn new(source: &TicketSource, principal: Option<&str>, target: &str) -> Result<Self, String> {
        let api = Api::get()?;
        let none = null_mut();
        let mut gss = Self { api, user: none, target: none, credential: none, session: none, is_established: false };
        api.import_principal(target, &mut gss.target)?;
        if let Some(principal) = principal {
            api.import_principal(principal, &mut gss.user)?;
        }
        // The library reads only the first `count` of `pairs`: none for the default cache, the cache alone, or both.
        let (count, cache, keytab) = match source {
            TicketSource::Cache(file) => (u32::from(file.is_some()), file.clone().unwrap_or_default(), String::new()),
            TicketSource::Keytab(file) => {
                (2, format!("MEMORY:{}:{}", principal.unwrap_or_default(), file.configured_path), file.path())
            }
        };
        let c_string = |text: String| CString::new(text).map_err(|_| "a name contains a NUL character");
        let cache = c_string(cache)?;
        let keytab = c_string(format!("FILE:{keytab}"))?;
        let pairs = [[c"ccache".as_ptr(), cache.as_ptr()], [c"client_keytab".as_ptr(), keytab.as_ptr()]];
        let store = Set(count, &pairs);
        let mechanism = Oid::new(KERBEROS);
        let store = (count > 0).then_some(&store);
        let mechanisms = Set(1, &mechanism);
        // SAFETY: the name is live or null, each set has at least as many items as its count, and the strings outlive
        // the call.
        api.call(|minor, _| unsafe {
            (api.acquire_cred_from)(
                minor,
                gss.user,
                0,
                &mechanisms,
                INITIATE,
                store,
                &mut gss.credential,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(gss)
    }

    pub(super) fn is_established(&self) -> bool {
        self.is_established
    }

    /// Takes the service's token, which is empty at first, and returns the next one to send.
    pub(super) fn next_token(&mut self, token: &[u8]) -> Result<Vec<u8>, String> {
        let api = self.api;
        let token = Input::new(token);
        let mechanism = Oid::new(KERBEROS);
        // SAFETY: the handles are live or null, the references are valid for the call, and the null pointers are
        // optional.
        let (major, token) = api.call(|minor, out| unsafe {
            (api.init_sec_context)(
                minor,
                self.credential,
                &mut self.session,
                self.target,
                &mechanism,
                FLAGS,
                0,
                null(),
                &token,
                null_mut(),
                out,
                null_mut(),
                null_mut(),
            )
        })?;
        self.is_established = major & CONTINUE_NEEDED == 0;
        Ok(token)
    }

    /// Wraps a message for the service, with integrity protection but without encryption.
    pub(super) fn sign(&mut self, message: &[u8]) -> Result<Vec<u8>, String> {
        let api = self.api;
        let message = Input::new(message);
        // SAFETY: as in `next_token`. The library rejects a null or unfinished session.
        let signed = api.call(|minor, out| unsafe { (api.wrap)(minor, self.session, 0, 0, &message, null_mut(), out) });
        signed.map(|(_, bytes)| bytes)
    }

    /// Verifies a message of the service, and returns its content.
    pub(super) fn verify(&mut self, message: &[u8]) -> Result<Vec<u8>, String> {
        let api = self.api;
        let message = Input::new(message);
        // SAFETY: as in `sign`.
        let content =
            api.call(|minor, out| unsafe { (api.unwrap)(minor, self.session, &message, out, null_mut(), null_mut()) });
        content.map(|(_, bytes)| bytes)
    }
}

impl Drop for GssContext {
    fn drop(&mut self) {
        // SAFETY: each handle is live or null, which these functions accept, and is not used again.
        unsafe {
            (self.api.delete_sec_context)(&mut 0, &mut self.session, null_mut());
            (self.api.release_cred)(&mut 0, &mut self.credential);
            (self.api.release_name)(&mut 0, &mut self.target);
            (self.api.release_name)(&mut 0, &mut self.user);
        }
    }
}

/// Makes the library read `path` as its `krb5.conf`. It has no effect once the process has started a second thread.
pub(crate) fn use_kerberos_config(path: &OsStr) {
    if std::fs::read_dir("/proc/self/task").is_ok_and(|threads| threads.count() == 1) {
        // SAFETY: this is the only thread, so nothing reads the environment meanwhile.
        unsafe { std::env::set_var("KRB5_CONFIG", path) };
    }
}
