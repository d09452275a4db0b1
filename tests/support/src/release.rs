//! Makes the Kafka version of a real broker's log dirs unknown.

use std::fs;
use std::path::Path;

/// Gives each broker that Kafka 4 has registered in the metadata log of `log_dir` a highest `metadata.version` that no
/// release has.
pub fn hide_release(log_dir: &Path) {
    const NAME_AND_LOWEST: &[u8] = b"metadata.version\0\x07";
    let files = fs::read_dir(log_dir.join("__cluster_metadata-0")).unwrap().map(|entry| entry.unwrap().path());
    let mut hidden = 0;
    for file in
        files.filter(|path| path.extension().is_some_and(|extension| extension == "log" || extension == "checkpoint"))
    {
        let mut bytes = fs::read(&file).unwrap();
        for at in memchr::memmem::find_iter(&bytes.clone(), NAME_AND_LOWEST) {
            bytes[at + NAME_AND_LOWEST.len()] = 1;
            hidden += 1;
        }
        let mut rest = bytes.as_mut_slice();
        while !rest.is_empty() {
            let len = 12 + u32::from_be_bytes(rest[8..12].try_into().unwrap()) as usize;
            let crc = crc32c::crc32c(&rest[21..len]);
            rest[17..21].copy_from_slice(&crc.to_be_bytes());
            rest = &mut rest[len..];
        }
        fs::write(file, bytes).unwrap();
    }
    assert!(hidden > 0);
}
