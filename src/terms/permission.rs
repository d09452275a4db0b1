//! Recognizes "permission denied" in facts and findings, which keep the cause of an error as text.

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
}
