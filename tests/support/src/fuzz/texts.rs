//! Fuzz checks for command-line arguments and server log lines.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;

use krescue::testing::cli::grammar;
use krescue::testing::observe::server_log::{LogLine, StartupEvent, exception_in_line};

/// Parses one argument per line. The result must be a command or a usage error.
pub(crate) fn arguments(bytes: &[u8]) {
    let words = bytes.split(|byte| *byte == b'\n').map(OsStr::from_bytes);
    if let Err(error) = grammar().try_get_matches_from(std::iter::once(OsStr::new("krescue")).chain(words)) {
        assert!(!error.to_string().is_empty());
    }
}

/// Parses each line as a line of a broker's server log.
pub(crate) fn server_log(bytes: &[u8]) {
    for line in String::from_utf8_lossy(bytes).lines() {
        let _ = exception_in_line(line);
        if let Some(line) = LogLine::parse(line) {
            let _ = StartupEvent::parse(&line);
        }
    }
}
