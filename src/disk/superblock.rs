//! Reads the size of an ext2, ext3 or ext4 file system. `statvfs` leaves out its journal and its inode tables.
//!
//! The superblock starts at byte 1024 of the device, and is little-endian:
//!
//! ```text
//! 0x004 u32 blocks, low half     0x038 u16 magic, 0xEF53        0x150 u32 blocks, high half,
//! 0x018 u32 log2(block size) - 10   0x060 u32 features, 0x80 = 64-bit     if 64-bit
//! ```

use std::fs::File;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _};
use std::path::Path;

const START: u64 = 1024;
const MAGIC: u64 = 0xEF53;
const IS_64_BIT: u64 = 0x80;

/// Returns the size of the file system that holds `dir`, or `None` unless `device` is its readable ext device.
pub(crate) fn ext_bytes(device: &Path, dir: &Path) -> Option<u64> {
    let node = std::fs::metadata(device).ok()?;
    if !node.file_type().is_block_device() || node.rdev() != std::fs::metadata(dir).ok()?.dev() {
        return None;
    }
    let mut block = [0; 1024];
    let file = File::open(device).ok()?;
    file.read_exact_at(&mut block, START).ok()?;
    ext_bytes_in(&block)
}

/// Returns the size that a superblock states.
pub(crate) fn ext_bytes_in(block: &[u8]) -> Option<u64> {
    let number = |at: usize, len: usize| {
        let bytes = block.get(at..at + len)?.iter().rev();
        Some(bytes.fold(0, |sum, byte| (sum << 8) | u64::from(*byte)))
    };
    if number(0x38, 2)? != MAGIC {
        return None;
    }
    let high = match number(0x60, 4)? & IS_64_BIT {
        0 => 0,
        _ => number(0x150, 4)?,
    };
    let block_bytes = 2_u64.checked_pow(u32::try_from(number(0x18, 4)? + 10).ok()?)?;
    ((high << 32) | number(0x04, 4)?).checked_mul(block_bytes)
}
