//! Recognizes "permission denied" in `Finding`, `DirProblem`, `DirState` and `SmallFile`.
//!
//! These types are public and exhaustive, and hold an error only as text. Where the `io::Error` is at hand, test its kind.

/// How `std::io::Error` ends the message of `EACCES`.
const EACCES: &str = "(os error 13)";

/// Returns `text` up to the end of a "permission denied" error, or `None` if it reports no such error.
pub(crate) fn permission_denied(text: &str) -> Option<&str> {
    text.get(..text.find(EACCES)? + EACCES.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_eacces_is_recognized() {
        let cause =
            |errno: nix::errno::Errno| format!("cannot list /d: {}", std::io::Error::from(errno));
        let denied = cause(nix::errno::Errno::EACCES);
        let text = format!("{denied}: Kafka exits");
        assert_eq!(permission_denied(&text), Some(denied.as_str()));
        assert_eq!(permission_denied(&cause(nix::errno::Errno::EIO)), None);
    }

    #[test]
    fn a_stored_error_is_recognized_by_its_whole_number() {
        let denied = "cannot open /d/meta.properties: Permission denied (os error 13)";
        assert_eq!(permission_denied(denied), Some(denied));
        assert_eq!(
            permission_denied("cannot read /d: Owner died (os error 130)"),
            None
        );
    }
}
