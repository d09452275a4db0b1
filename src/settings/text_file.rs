//! Reads a short text file that a person wrote, such as a policy or a theme.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use crate::terms::limits;

/// Returns the text of a file, or an error that names the limit.
pub(crate) fn read_short_text(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(path)?.take(limits::POLICY_OR_THEME.bytes() + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limits::POLICY_OR_THEME.bytes() {
        return Err(io::Error::other(format!("the file is larger than the limit of {}", limits::POLICY_OR_THEME)));
    }
    String::from_utf8(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_up_to_the_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(1 << 20).unwrap();
        assert_eq!(read_short_text(file.path()).unwrap().len(), 1 << 20);
        file.as_file().set_len(1 << 31).unwrap();
        let error = read_short_text(file.path()).unwrap_err();
        assert_eq!(error.to_string(), "the file is larger than the limit of 1 MiB");
    }
}
