//! Compresses records in the forms that Kafka's own producer writes.

use std::io::Write as _;

use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};

use super::codec::{Compression, Lz4Header, decompress};
use super::{snappy, zstd};

/// Returns `plain` compressed with `codec`, or `None` if that is no smaller.
///
/// The result replaces the only copy of some records, so it is decompressed and compared first.
pub(crate) fn compress(codec: Compression, plain: &[u8]) -> Option<Vec<u8>> {
    let packed = match codec {
        Compression::None => return None,
        Compression::Gzip => {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
            encoder.write_all(plain).ok()?;
            encoder.finish().ok()?
        }
        Compression::Snappy => snappy::compress(plain)?,
        Compression::Lz4 => {
            let frame = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Independent);
            let mut encoder = FrameEncoder::with_frame_info(frame, Vec::new());
            encoder.write_all(plain).ok()?;
            encoder.finish().ok()?
        }
        Compression::Zstd => zstd::compress(plain)?,
    };
    if packed.len() >= plain.len() || decompress(codec, Lz4Header::Checked, &packed, plain.len()).ok()? != plain {
        return None;
    }
    Some(packed)
}
