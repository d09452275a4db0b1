//! Reads past the page cache.
//!
//! The page cache reads in units of 256 KiB and more, and one bad sector fails the whole unit. A direct read fails only
//! for the page that holds the sector.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

/// The unit of a direct read, in bytes. It is a multiple of the sector size of every disk.
pub(crate) const PAGE_BYTES: u64 = PAGE as u64;
const PAGE: usize = 4096;

#[repr(align(4096))]
struct Page([u8; PAGE]);

/// Opens a file for direct reads. Some file systems refuse that.
pub(super) fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(nix::libc::O_DIRECT | nix::libc::O_NONBLOCK).open(path)
}

/// Reads page by page until `buffer` is full, the file ends, or a page fails. It fails only if the first page does.
pub(super) fn read_pages(file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let mut page = Page([0; PAGE]);
    let mut done = 0;
    while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
        let at = position + done as u64;
        let skip = usize::try_from(at % PAGE_BYTES).unwrap_or(0);
        let read = match file.read_at(&mut page.0, at - at % PAGE_BYTES) {
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        };
        let len = read.saturating_sub(skip).min(rest.len());
        match rest.get_mut(..len).zip(page.0.get(skip..skip + len)) {
            Some((to, from)) if len > 0 => to.copy_from_slice(from),
            _ => break,
        }
        done += len;
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unaligned_range_is_read_up_to_the_end_of_the_file() {
        let bytes: Vec<u8> = (0..=250).cycle().take(10_000).collect();
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&bytes, 0).unwrap();
        let mut buffer = [0; 9000];
        assert_eq!(read_pages(&file, &mut buffer, 7).unwrap(), 9000);
        assert_eq!(buffer, bytes[7..9007]);
        assert_eq!(read_pages(&file, &mut buffer, 4097).unwrap(), 5903);
        assert_eq!(buffer[..5903], bytes[4097..]);
        assert_eq!(read_pages(&file, &mut buffer, 10_001).unwrap(), 0);
    }
}
