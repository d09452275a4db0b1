//! Failed file operations, and the kinds of them that change a verdict.

use nix::libc::{EACCES, EBADMSG, EIO, ENOENT, EUCLEAN};
use serde::{Deserialize, Deserializer, Serialize};

/// The start of the cause in the message of a call that got no answer.
pub(crate) const DISK_HANGS: &str = "the disk hangs";

/// The words that may precede the error in the text of a finding, which is one anomaly that a scan reports.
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

    /// Checks whether the disk hangs, cannot read, or has a corrupt file system.
    pub(crate) fn is_disk_failure(self) -> bool {
        matches!(self, Self::Hang | Self::Errno(EIO | EBADMSG | EUCLEAN))
    }
}

/// A file operation that failed. Only its message is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(transparent)]
#[error("{message}")]
pub struct FileError {
    /// The operation, the path and the cause in one line.
    pub message: String,
    /// `None` if the cause is neither an errno nor a hang.
    #[serde(skip)]
    pub(crate) failure: Option<IoFailure>,
}

impl FileError {
    /// Returns an error that no system call has reported.
    pub(crate) fn other(message: impl Into<String>) -> Self {
        Self { message: message.into(), failure: None }
    }

    /// Puts a [`lead_in`] before the message.
    pub(crate) fn after(&self, lead_in: &str) -> Self {
        Self { message: format!("{lead_in}{self}"), failure: self.failure }
    }

    /// Parses the error at the start of a stored text. The cause is read only after the last colon, so that a path
    /// cannot imitate one.
    ///
    /// ```text
    /// [LEAD-IN]cannot ACTION PATH: DESCRIPTION (os error ERRNO)[. SENTENCES WITHOUT A PATH OR A COLON]
    /// ```
    pub(crate) fn of_stored(text: &str) -> Option<Self> {
        let lead_ins = [lead_in::METADATA_UNCHECKED, lead_in::INDEX, lead_in::DENIED_READ];
        let error = lead_ins.iter().find_map(|lead_in| text.strip_prefix(lead_in));
        let error = error.unwrap_or(text).strip_prefix("cannot ")?;
        let (cause, rest) = error.rsplit_once(": ")?.1.split_once(')')?;
        if rest.contains('/') {
            return None;
        }
        let failure = match cause.split_once(" (")? {
            (DISK_HANGS, _) => IoFailure::Hang,
            (_, errno) => IoFailure::Errno(errno.strip_prefix("os error ")?.parse().ok()?),
        };
        Some(Self { message: text.strip_suffix(rest)?.to_owned(), failure: Some(failure) })
    }
}

impl<'de> Deserialize<'de> for FileError {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let message = String::deserialize(deserializer)?;
        Ok(Self { failure: Self::of_stored(&message).and_then(|error| error.failure), message })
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
        let errnos = [2, 5, 13, 130].map(|errno| (os(errno), Some(IoFailure::Errno(errno))));
        let hang = (format!("{DISK_HANGS} (no answer)"), Some(IoFailure::Hang));
        let other = ("not a regular file".to_owned(), None);
        for name in NAMES {
            for (cause, failure) in errnos.iter().chain([&hang, &other]) {
                for (before, after) in [("", ""), (lead_in::INDEX, ". Kafka will exit.")] {
                    let error = format!("{before}cannot list /d/{name}: {cause}");
                    let text = format!("{error}{after}");
                    let error = FileError { message: error, failure: *failure };
                    assert_eq!(FileError::of_stored(&text).as_ref(), failure.map(|_| &error));
                    assert_eq!(serde_json::to_value(&error).unwrap(), error.message);
                    assert_eq!(serde_json::from_value::<FileError>(error.to_string().into()).unwrap(), error);
                }
            }
            for text in [format!("/d/{name}. It exits."), format!("{name}/t-0")] {
                assert_eq!(FileError::of_stored(&text), None, "{text}");
            }
        }
    }
}
