//! Recognizes "permission denied" and the errors of a failing disk in `Finding`, `DirProblem`, `DirState` and `SmallFile`.
//!
//! These types are public and exhaustive, and hold an error only as text. Where the `io::Error` is at hand, test its kind.

/// How `std::io::Error` ends the message of `EACCES`.
const EACCES: &str = "(os error 13)";

/// Returns `text` up to the end of a "permission denied" error, or `None` if it reports no such error.
pub(crate) fn permission_denied(text: &str) -> Option<&str> {
    text.get(..text.find(EACCES)? + EACCES.len())
}

/// How the message of a call that got no answer begins its cause.
pub(crate) const DISK_HANGS: &str = "the disk hangs";

/// Checks whether `text` reports `EIO`.
pub(crate) fn reports_bad_sector(text: &str) -> bool {
    text.contains("(os error 5)")
}

/// Checks whether `text` reports a bad sector, a hang, or a corrupt file system (`EBADMSG`, `EUCLEAN`).
pub(crate) fn reports_disk_failure(text: &str) -> bool {
    let others = [DISK_HANGS, "(os error 74)", "(os error 117)"];
    reports_bad_sector(text) || others.iter().any(|it| text.contains(it))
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
