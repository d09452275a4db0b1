//! Prints an error: what failed, why, and what to do next.

use std::io::{self, Write};

use crate::ops::{Exit, OpError};
use crate::terms::CommandLine;

impl OpError {
    /// Writes the message, each cause and each next step on a line of its own.
    pub fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        let kind = match self.exit {
            Exit::Refused => "refused",
            Exit::Stopped => "stopped",
            _ => "error",
        };
        writeln!(to, "krescue: {kind} [{}]: {}", self.code, self.message)?;
        for cause in &self.causes {
            writeln!(to, "  cause: {cause}")?;
        }
        for hint in &self.hints {
            writeln!(to, "  next: {hint}")?;
        }
        writeln!(to, "  help: {}", CommandLine::explain().code(self.code.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("outer")]
    struct Outer(#[source] io::Error);

    #[test]
    fn an_error_says_what_why_and_what_next() {
        let source = Outer(io::Error::other("inner"));
        let error = OpError::refused("the lock of /d1 is held").because(&source).hint("Stop the broker first.");
        let mut text = Vec::new();
        error.write(&mut text).unwrap();
        assert_eq!(
            String::from_utf8(text).unwrap(),
            "krescue: refused [precondition]: the lock of /d1 is held\n  cause: outer\n  cause: inner\n  next: Stop the broker first.\n  help: krescue explain precondition\n"
        );
        assert_eq!(error.exit.code(), 4);
    }
}
