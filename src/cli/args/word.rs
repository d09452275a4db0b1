//! A word of the command line, with the argument that it belongs to.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;

use clap::Arg;

/// The options whose own parser splits a comma-separated list.
const SELF_SPLITTING: [&str; 4] = ["bootstrap", "what-if", "cluster", "set"];

/// A word of the command line.
pub(super) struct Word<'a> {
    /// The `--name=` before an attached value, or nothing.
    pub(super) prefix: OsString,
    pub(super) text: OsString,
    /// The name of the last command before it.
    pub(super) command: &'a str,
    /// The argument that this word is a value of.
    pub(super) value_of: Option<&'a Arg>,
    /// The number of commands before it, with the program as the first.
    pub(super) depth: usize,
}

impl Word<'_> {
    pub(super) fn is_value_of(&self, long: &str) -> bool {
        self.value_of.and_then(Arg::get_long) == Some(long)
    }

    pub(super) fn is_list(&self) -> bool {
        self.value_of.is_some_and(|arg| {
            arg.get_value_delimiter() == Some(',') || arg.get_long().is_some_and(|long| SELF_SPLITTING.contains(&long))
        })
    }
}

/// Returns the items of a comma-separated list, without blanks and empty items.
pub(super) fn items(list: &OsStr) -> impl Iterator<Item = &OsStr> {
    let items = list.as_bytes().split(|byte| *byte == b',');
    let items = items.map(<[u8]>::trim_ascii).filter(|item| !item.is_empty());
    items.map(OsStr::from_bytes)
}
