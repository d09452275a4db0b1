//! Reports a properties file whose encoding hides settings from Java, and therefore from krescue.
//!
//! Java reads such a file as Latin-1. A UTF-8 byte order mark then becomes a part of the first key, and UTF-16 garbles
//! every key.

use std::path::Path;

use crate::format::properties::Properties;
use crate::format::text::decode;
use crate::log::{Finding, FindingCode, Severity};
use crate::mirror::ConnectFile;
use crate::settings::input::read_input;
use crate::settings::reveal_hidden;
use crate::terms::{limits, shell};

/// The bytes that are read to find the first key and to recognize the format.
const START_LEN: usize = 64 << 10;
/// A UTF-8 byte order mark as Java reads it, in Latin-1.
const MARK_IN_LATIN_1: &str = "\u{ef}\u{bb}\u{bf}";

/// Returns a warning if Kafka ignores the first key of the file at `path`, or all keys.
pub(crate) fn encoding_warning(path: &Path) -> Option<Finding> {
    let mut start = read_input(path, limits::PROPERTIES_FILE.len()).ok()?;
    start.truncate(START_LEN);
    let name = path.display();
    let quoted = shell::quote(path);
    let (text, advice) = if start.starts_with(b"\xff\xfe") || start.starts_with(b"\xfe\xff") {
        (
            format!("The file {name} is encoded as UTF-16, so Kafka and krescue ignore all its settings"),
            format!("Convert it: iconv -f UTF-16 -t UTF-8 {quoted}"),
        )
    } else {
        let first_line = start.split(|byte| matches!(byte, b'\n' | b'\r')).next()?;
        let first_entry = Properties::parse(first_line).ok()?.entries.pop()?;
        let key = first_entry.key.strip_prefix(MARK_IN_LATIN_1)?;
        // If a space follows the mark, Java takes the mark for the key, and the real key is in the value.
        let key = if key.is_empty() { first_entry.value.split(['=', ':', ' ']).next()? } else { key };
        if key.is_empty() || key.starts_with(['#', '!']) {
            return None;
        }
        (
            format!(
                "The file {name} starts with a byte order mark, so Kafka and krescue ignore its first key, {}",
                reveal_hidden(key)
            ),
            format!("Remove the mark: sed -i '1s/^\\xef\\xbb\\xbf//' {quoted}"),
        )
    };
    // JSON and YAML are not read by Java's `Properties`.
    let is_properties = matches!(ConnectFile::parse(&decode(&start, 2 * START_LEN).ok()?), Ok(None));
    is_properties.then(|| Finding::new(FindingCode::ConfigInvalid, Severity::Warning, text).next(advice))
}
