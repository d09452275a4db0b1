//! Files of the packed data under `tests/golden`.

use std::collections::BTreeMap;
use std::io::Cursor;

use krescue::testing::disk::copy_without_holes;

/// Path inside the archive → bytes; a directory's path ends in a slash.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Unpacks a `.tar.zst` in memory.
pub fn unpack(packed: &[u8]) -> Files {
    let mut archive = tar::Archive::new(zstd::Decoder::with_buffer(packed).unwrap());
    let mut files = Files::new();
    for entry in archive.entries().unwrap() {
        let mut entry = entry.unwrap();
        let path = entry.path().unwrap().to_str().unwrap().trim_end_matches('/').to_owned();
        if entry.header().entry_type().is_dir() {
            files.insert(format!("{path}/"), Vec::new());
            continue;
        }
        // The zeros of a hole take no memory as long as nothing writes them.
        let mut bytes = vec![0; usize::try_from(entry.size()).unwrap()];
        copy_without_holes(&mut entry, &mut Cursor::new(bytes.as_mut_slice())).unwrap();
        files.insert(path, bytes);
    }
    files
}

/// Returns the files below `prefix`, by their path from there; directories hold a `/` in their name.
pub fn below(files: &Files, prefix: &str) -> Files {
    files
        .iter()
        .filter_map(|(path, bytes)| path.strip_prefix(prefix).map(|rest| (rest.to_owned(), bytes.clone())))
        .collect()
}
