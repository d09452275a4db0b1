//! Fuzz checks for the files that krescue writes and reads again.

use krescue::testing::ops::fuzzing;
use krescue::testing::plan::StepContent;
use krescue::testing::present::recording::{Header, Recorded};

/// The length of the last line of a backup.
const CHECKSUM_LEN: usize = 72;

/// Reads a metadata backup, also with corrected checksums. A backup that is accepted survives its encoding, and its file
/// name has no directory.
pub(crate) fn metadata_backup(bytes: &[u8]) {
    let covered = &bytes[..bytes.len().saturating_sub(CHECKSUM_LEN)];
    let header = covered.iter().position(|byte| *byte == b'\n');
    let (header, files) = covered.split_at(header.map_or(0, |end| end + 1));
    let covered = [header, &super::sealed(files)].concat();
    let checksum = format!("sha256:{}\n", StepContent::new(covered.clone()).sha256);
    for bytes in [bytes, &[&covered, checksum.as_bytes()].concat()] {
        if let Some(read) = fuzzing::metadata_backup(bytes) {
            assert!(!read.1.contains('/'));
            assert!(fuzzing::metadata_backup(&read.0) == Some(read));
        }
    }
}

/// Reads an evacuation's gap map, the accepted losses and a recording. The first two survive their encoding.
pub(crate) fn stored_texts(bytes: &[u8]) {
    if let Some(text) = fuzzing::gap_map(bytes) {
        assert_eq!(fuzzing::gap_map(text.as_bytes()), Some(text));
    }
    let text = fuzzing::accepted_losses(bytes);
    assert_eq!(fuzzing::accepted_losses(text.as_bytes()), text);
    for line in String::from_utf8_lossy(bytes).lines() {
        let _ = Header::parse(line);
        let _ = Recorded::parse(line);
    }
}
