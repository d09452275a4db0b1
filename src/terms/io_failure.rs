//! The kinds of failed file operations that change a verdict.
//!
//! `Finding`, `DirProblem`, `DirState` and `SmallFile` are released and stored, and have no field for an errno. They
//! carry it at a fixed place in their text, which only this module reads:
//!
//! ```text
//! [LEAD-IN]cannot ACTION PATH: DESCRIPTION (os error ERRNO)[. SENTENCES WITHOUT A PATH OR A COLON]
//! ```
//!
//! Only the part after the last colon is read, which no path reaches. A finding that can start with a file's name is
//! ruled out by its code.

use nix::libc::{EACCES, EBADMSG, EIO, ENOENT, EUCLEAN};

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

    pub(crate) const DENIED: Self = Self::Errno(EACCES);

    pub(crate) const NOT_FOUND: Self = Self::Errno(ENOENT);

    /// Returns the failure that the text of a released type carries.
    pub(crate) fn of_stored(text: &str) -> Option<Self> {
        Self::decode(text).map(|it| it.0)
    }

    /// Returns such a text up to the end of its error, without the sentences that follow it.
    pub(crate) fn message_of_stored(text: &str) -> &str {
        Self::decode(text).map_or(text, |it| it.1)
    }

    /// Checks whether the disk hangs, cannot read, or has a corrupt file system.
    pub(crate) fn is_disk_failure(self) -> bool {
        matches!(self, Self::Hang | Self::Errno(EIO | EBADMSG | EUCLEAN))
    }

    /// Returns the failure that `text` carries, and `text` up to the end of the error.
    fn decode(text: &str) -> Option<(Self, &str)> {
        let lead_ins = [lead_in::METADATA_UNCHECKED, lead_in::INDEX, lead_in::DENIED_READ];
        let error = lead_ins.iter().find_map(|it| text.strip_prefix(it));
        let error = error.unwrap_or(text).strip_prefix("cannot ")?;
        let (cause, rest) = error.rsplit_once(": ")?.1.split_once(')')?;
        let failure = match cause.split_once(" (").filter(|_| !rest.contains('/'))? {
            (DISK_HANGS, _) => Self::Hang,
            (_, errno) => Self::Errno(errno.strip_prefix("os error ")?.parse().ok()?),
        };
        Some((failure, text.strip_suffix(rest)?))
    }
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
        let os = |errno| std::io::Error::from_raw_os_error(errno).to_string();
        let errnos = [2, 5, 13, 130].map(|it| (os(it), Some(IoFailure::Errno(it))));
        let hang = (format!("{DISK_HANGS} (no answer)"), Some(IoFailure::Hang));
        let other = ("not a regular file".to_owned(), None);
        for name in NAMES {
            for (cause, failure) in errnos.iter().chain([&hang, &other]) {
                for (before, after) in [("", ""), (lead_in::INDEX, ". Kafka will exit.")] {
                    let error = format!("{before}cannot list /d/{name}: {cause}");
                    let text = format!("{error}{after}");
                    assert_eq!(IoFailure::decode(&text), failure.zip(Some(&*error)));
                }
            }
            for text in [format!("/d/{name}. It exits."), format!("{name}/t-0")] {
                assert_eq!(IoFailure::decode(&text), None, "{text}");
            }
        }
    }
}
