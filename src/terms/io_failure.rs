//! The kinds of failed file operations that change a verdict.
//!
//! `Finding`, `DirProblem`, `DirState` and `SmallFile` are released and stored, and have no field for an errno. They
//! carry it at a fixed place in their text, which only this module reads:
//!
//! ```text
//! [LEAD-IN]cannot ACTION PATH: DESCRIPTION (os error ERRNO)[. SENTENCES WITHOUT A PATH]
//! ```
//!
//! No text starts with a user's name for something, and the errno follows the path, so a file name cannot supply it.

use nix::libc::{EACCES, EBADMSG, EIO, EUCLEAN};

/// How the message of a call that got no answer begins its cause.
pub(crate) const DISK_HANGS: &str = "the disk hangs";

/// The words that a finding may have before the error.
pub(crate) mod lead_in {
    pub(crate) const METADATA_UNCHECKED: &str = "The metadata log was not checked in full: ";
    pub(crate) const INDEX: &str = "Corrupt index: ";
    pub(crate) const DENIED_READ: &str = "unknown, because this user cannot read it: ";
}

/// Why a file operation failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum IoFailure {
    Errno(i32),
    /// The call got no answer.
    Hang,
}

impl IoFailure {
    pub(crate) const BAD_SECTOR: Self = Self::Errno(EIO);

    /// Checks whether the disk hangs, cannot read, or has a corrupt file system.
    pub(crate) fn is_disk_failure(self) -> bool {
        matches!(self, Self::Hang | Self::Errno(EIO | EBADMSG | EUCLEAN))
    }

    /// Returns the failure that `text` carries, and `text` up to the end of the error.
    fn decode(text: &str) -> Option<(Self, &str)> {
        let lead_ins = [
            lead_in::METADATA_UNCHECKED,
            lead_in::INDEX,
            lead_in::DENIED_READ,
        ];
        let error = lead_ins.iter().find_map(|it| text.strip_prefix(it));
        let error = error.unwrap_or(text).strip_prefix("cannot ")?;
        let mut ends = error.rmatch_indices(')');
        ends.find_map(|(at, _)| {
            let (error, rest) = (error.get(..at)?, error.get(at + 1..)?);
            if !rest.is_empty() && (!rest.starts_with(['.', ',']) || rest.contains('/')) {
                return None;
            }
            let errno = error.rsplit_once(" (os error ");
            let failure = match errno.and_then(|(_, number)| number.parse().ok()) {
                Some(errno) => Self::Errno(errno),
                None if error.contains(&format!(": {DISK_HANGS} (")) => Self::Hang,
                None => return None,
            };
            Some((failure, text.strip_suffix(rest)?))
        })
    }
}

/// Returns `text` up to the end of its error, if that is `EACCES`.
pub(crate) fn permission_denied(text: &str) -> Option<&str> {
    let (failure, error) = IoFailure::decode(text)?;
    (failure == IoFailure::Errno(EACCES)).then_some(error)
}

/// Checks whether `text` carries `EIO`.
pub(crate) fn reports_bad_sector(text: &str) -> bool {
    IoFailure::decode(text).is_some_and(|(it, _)| it == IoFailure::BAD_SECTOR)
}

/// Checks whether `text` carries the error of a [failing disk](IoFailure::is_disk_failure).
pub(crate) fn reports_disk_failure(text: &str) -> bool {
    IoFailure::decode(text).is_some_and(|(it, _)| it.is_disk_failure())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 5] = [
        "t-0",
        "x (os error 13)",
        "x (os error 5). y",
        "cannot open x: Permission denied (os error 13)",
        "x: the disk hangs (no answer within 7 s)",
    ];

    #[test]
    fn the_failure_is_that_of_the_call_whatever_the_path() {
        let errno = |it| {
            (
                std::io::Error::from_raw_os_error(it).to_string(),
                IoFailure::Errno(it),
            )
        };
        for name in NAMES {
            let hang = format!("{DISK_HANGS} (an attempt to list /{name} has not returned)");
            for (cause, failure) in [
                errno(2),
                errno(5),
                errno(13),
                errno(130),
                (hang, IoFailure::Hang),
            ] {
                for (before, after) in [("", ""), (lead_in::INDEX, ". Kafka will exit.")] {
                    let error = format!("{before}cannot list /d/{name}: {cause}");
                    let text = format!("{error}{after}");
                    assert_eq!(IoFailure::decode(&text), Some((failure, error.as_str())));
                }
            }
        }
    }

    #[test]
    fn a_name_alone_is_no_failure() {
        for name in NAMES {
            for text in [
                format!("Kafka cannot parse the name {name}"),
                format!("/d/{name}. Kafka will exit."),
                format!("cannot open /{name}/meta.properties: not a regular file"),
            ] {
                assert_eq!(IoFailure::decode(&text), None, "{text}");
            }
        }
    }
}
