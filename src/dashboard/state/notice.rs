//! A message that the footer shows for a few seconds.

use crate::terms::Timestamp;

/// The level of a notice or a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NoticeLevel {
    Note,
    /// Something was refused or did not work.
    Warn,
    /// Something failed.
    Error,
}

pub(crate) const NOTICE_MS: i64 = 8_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FooterNotice {
    pub level: NoticeLevel,
    pub text: String,
    pub at: Timestamp,
}
