//! Converts a file's metadata to the form in which plans and journals store it, and back.
//!
//! A stamp has the inode, length and modification time, and lets a plan detect a changed file. An owner includes the
//! mode and the extended attributes.

use std::ffi::CString;
use std::path::Path;

use crate::disk::{DiskError, FileStat, ListedEntry, Ownership, Storage};
use crate::plan::{FileOwner, FileStamp, hex};

pub(in crate::engine) fn file_stamp(name: impl Into<String>, stat: &FileStat) -> FileStamp {
    FileStamp { name: name.into(), inode: stat.inode, len: stat.len, mtime_ns: stat.mtime_ns }
}

pub(crate) fn stamps_of(listed: &[ListedEntry]) -> Vec<FileStamp> {
    listed.iter().map(|entry| file_stamp(&entry.name, &entry.stat)).collect()
}

/// Lists a partition directory. A missing directory counts as empty.
pub(in crate::engine) fn list_partition_dir(storage: &dyn Storage, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
    match storage.list(dir) {
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        listed => listed,
    }
}

pub(in crate::engine) fn encode_owner(owner: &Ownership) -> FileOwner {
    FileOwner {
        uid: owner.uid,
        gid: owner.gid,
        mode: owner.mode,
        attributes: owner.attributes.iter().map(|(name, value)| (hex(name.to_bytes()), hex(value))).collect(),
    }
}

/// Decodes the stored form. Attributes that do not decode are skipped.
pub(in crate::engine) fn decode_owner(owner: &FileOwner) -> Ownership {
    let attribute = |(name, value): &(String, String)| {
        let name = CString::new(unhex(name)?).ok()?;
        Some((name, unhex(value)?))
    };
    Ownership {
        uid: owner.uid,
        gid: owner.gid,
        mode: owner.mode,
        attributes: owner.attributes.iter().filter_map(attribute).collect(),
    }
}

fn unhex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owner_round_trips_with_its_attributes() {
        let owner = Ownership {
            uid: 1234,
            gid: 2345,
            mode: 0o640,
            attributes: vec![(c"security.selinux".to_owned(), b"u:r:t\0".to_vec())],
        };
        assert_eq!(decode_owner(&encode_owner(&owner)), owner);
        assert_eq!((unhex("0"), unhex("zz"), unhex("é")), (None, None, None));
    }
}
