//! Lets one thread of a root process use files with the rights of another user.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::io;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{Gid, Uid, getgrouplist, getgroups, setfsgid, setfsuid};

/// The group `nogroup`, which grants nothing.
const NO_GROUP: u32 = 65534;

/// The ids by which the kernel decides about access to a file.
#[derive(Debug)]
pub(crate) struct User {
    pub(crate) uid: u32,
    pub(super) gid: u32,
    groups: Vec<u32>,
}

impl User {
    /// Returns the user who has exactly these groups. The first is the primary one.
    pub(crate) fn with_groups(uid: u32, groups: Vec<u32>) -> Arc<Self> {
        Arc::new(Self { uid, gid: groups.first().copied().unwrap_or(NO_GROUP), groups })
    }

    /// Returns the owner of a file. A user without an account, such as a container's, gets only the file's group.
    pub(crate) fn of_file_owner(uid: u32, gid: u32) -> Arc<Self> {
        static CACHE: Mutex<BTreeMap<(u32, u32), Arc<User>>> = Mutex::new(BTreeMap::new());
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(cache.entry((uid, gid)).or_insert_with(|| {
            Arc::new(Self::account(uid).unwrap_or(Self {
                uid,
                // `chown USER` leaves root's group on a file, and does not make the user a member.
                gid: if gid == 0 { NO_GROUP } else { gid },
                groups: Vec::new(),
            }))
        }))
    }

    fn account(uid: u32) -> Option<Self> {
        let account = nix::unistd::User::from_uid(Uid::from_raw(uid)).ok()??;
        let groups = getgrouplist(&CString::new(account.name).ok()?, account.gid).ok()?;
        Some(Self { uid, gid: account.gid.as_raw(), groups: groups.into_iter().map(Gid::as_raw).collect() })
    }

    /// Runs `call` with this user's rights. It fails if the process cannot give up its own.
    pub(super) fn with_rights<T>(&self, call: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let uid = Uid::from_raw(self.uid);
        let gid = Gid::from_raw(self.gid);
        let old_groups = getgroups()?.into_iter().map(Gid::as_raw).collect();
        set_thread_groups(&self.groups)?;
        let old_ids = Self { gid: setfsgid(gid).as_raw(), uid: setfsuid(uid).as_raw(), groups: old_groups };
        let _restore = RestoreIds(old_ids);
        // These calls report no error and return the previous id, so only a second call shows that the first worked.
        if setfsuid(uid) != uid || setfsgid(gid) != gid {
            return Err(Errno::EPERM.into());
        }
        call()
    }
}

/// Gives the thread these ids back when it is dropped.
struct RestoreIds(User);

impl Drop for RestoreIds {
    fn drop(&mut self) {
        setfsuid(Uid::from_raw(self.0.uid));
        setfsgid(Gid::from_raw(self.0.gid));
        // Root's rights do not depend on its groups.
        let _ = set_thread_groups(&self.0.groups);
    }
}

#[expect(unsafe_code, reason = "libc's wrapper changes every thread")]
fn set_thread_groups(groups: &[u32]) -> nix::Result<()> {
    // SAFETY: the kernel reads as many group ids as the slice has.
    Errno::result(unsafe { libc::syscall(libc::SYS_setgroups, groups.len(), groups.as_ptr()) }).map(drop)
}

/// Checks whether `uid` is a user other than root. In a user namespace, the host's root shows as an unmapped id.
pub(super) fn is_unprivileged(uid: u32) -> bool {
    static UID_MAP: LazyLock<Option<String>> = LazyLock::new(|| std::fs::read_to_string("/proc/self/uid_map").ok());
    let contains_uid = |line: &str| {
        let numbers: Vec<u64> = line.split_whitespace().flat_map(str::parse).collect();
        matches!(numbers[..], [first, _, count] if (first..first + count).contains(&uid.into()))
    };
    uid != 0 && UID_MAP.as_ref().is_none_or(|map| map.lines().any(contains_uid))
}
