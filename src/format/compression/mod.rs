//! Decompresses batches, with a limit on the output size, and compresses them in the forms that Kafka's producer
//! writes.
//!
//! Each codec accepts and rejects the same input as the stream class that Kafka uses, even where that class is more
//! lenient than the codec's standard. For gzip, that is Java's `GZIPInputStream`. For zstd, it is zstd-jni's stream,
//! which reads one frame after the other, skips the skippable ones and compares checksums. [`lz4`] and [`snappy`] have
//! their own modules, because krescue reads their framing itself.

mod lz4;
mod snappy;

use std::fmt;
use std::io::{Read, Write as _};

use flate2::bufread::GzDecoder;
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};

use crate::terms::limits::Limit;

/// Java looks for another member only if more than this many bytes follow.
const GZIP_NEXT_MEMBER_NEEDS: usize = 18;

/// Kafka's default `compression.zstd.level`.
const ZSTD_LEVEL: i32 = 3;

/// How the records of a batch are compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Compression {
    None = 0,
    /// One gzip stream.
    Gzip = 1,
    /// Snappy in the framing of xerial's `SnappyOutputStream`, or one raw block.
    Snappy = 2,
    /// One lz4 frame of independent blocks.
    Lz4 = 3,
    /// One zstd frame.
    Zstd = 4,
}

impl Compression {
    /// Returns the codec of `id`, or the id as the error if Kafka has no such codec.
    #[inline]
    pub fn from_id(id: u8) -> Result<Self, u8> {
        match id {
            0 => Ok(Self::None),
            1 => Ok(Self::Gzip),
            2 => Ok(Self::Snappy),
            3 => Ok(Self::Lz4),
            4 => Ok(Self::Zstd),
            _ => Err(id),
        }
    }

    /// Returns the id that the attributes of a batch store.
    pub fn id(self) -> u8 {
        self as u8
    }
}

impl fmt::Display for Compression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        })
    }
}

/// Whether the header checksum of an lz4 frame is verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lz4Header {
    /// The checksum follows the standard. This applies from magic 1.
    Checked,
    /// Old clients computed it incorrectly, so Kafka ignores it for magic 0.
    Unreliable,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecompressError {
    #[error("{codec} stream is corrupt: {detail}")]
    Corrupt { codec: Compression, detail: String },
    /// The output exceeds the caller's limit of `cap` bytes.
    #[error("{codec} data expands to more than the limit of {}", Limit(*cap))]
    TooLarge { codec: Compression, cap: usize },
}

impl DecompressError {
    fn corrupt(codec: Compression, detail: impl fmt::Display) -> Self {
        Self::Corrupt { codec, detail: detail.to_string() }
    }
}

/// Decompresses `bytes`, and fails if the output exceeds `cap` bytes.
///
/// Memory use is bounded by `cap` plus the codec's window or block. A zstd header can ask for a window of up to 128
/// MiB.
pub fn decompress(
    codec: Compression,
    lz4_header: Lz4Header,
    bytes: &[u8],
    cap: usize,
) -> Result<Vec<u8>, DecompressError> {
    match codec {
        Compression::None if bytes.len() > cap => Err(DecompressError::TooLarge { codec, cap }),
        Compression::None => Ok(bytes.to_vec()),
        Compression::Gzip => decompress_gzip(bytes, cap),
        Compression::Snappy => snappy::decompress(bytes, cap),
        Compression::Lz4 => lz4::decompress(bytes, lz4_header, cap),
        Compression::Zstd => decompress_zstd(bytes, cap),
    }
}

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
        Compression::Zstd => zstd::bulk::compress(plain, ZSTD_LEVEL).ok()?,
    };
    if packed.len() >= plain.len() || decompress(codec, Lz4Header::Checked, &packed, plain.len()).ok()? != plain {
        return None;
    }
    Some(packed)
}

/// Decompresses consecutive members, and ignores any other trailing bytes.
fn decompress_gzip(bytes: &[u8], cap: usize) -> Result<Vec<u8>, DecompressError> {
    let mut out = Vec::new();
    let mut rest = bytes;
    loop {
        let mut decoder = GzDecoder::new(rest);
        read_capped(Compression::Gzip, &mut decoder, &mut out, cap)?;
        rest = decoder.into_inner();
        if rest.len() <= GZIP_NEXT_MEMBER_NEEDS || !rest.starts_with(&[0x1f, 0x8b, 8]) {
            return Ok(out);
        }
    }
}

fn decompress_zstd(bytes: &[u8], cap: usize) -> Result<Vec<u8>, DecompressError> {
    let decoder =
        zstd::Decoder::with_buffer(bytes).map_err(|error| DecompressError::corrupt(Compression::Zstd, error))?;
    let mut out = Vec::new();
    read_capped(Compression::Zstd, decoder, &mut out, cap)?;
    Ok(out)
}

/// Appends the output of `reader` to `out`, and fails if `out` would exceed `cap`.
fn read_capped(codec: Compression, reader: impl Read, out: &mut Vec<u8>, cap: usize) -> Result<(), DecompressError> {
    let remaining = cap.saturating_sub(out.len());
    let mut limited = reader.take(remaining as u64 + 1);
    limited.read_to_end(out).map_err(|error| DecompressError::corrupt(codec, error))?;
    if out.len() > cap {
        return Err(DecompressError::TooLarge { codec, cap });
    }
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests {
    use std::io::Write;

    use proptest::prelude::*;

    use super::*;

    pub(crate) const CODECS: [Compression; 5] =
        [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

    /// Compresses as Kafka's producers do, except for the block sizes.
    pub(crate) fn compress_any_size(codec: Compression, bytes: &[u8]) -> Vec<u8> {
        match codec {
            Compression::None => bytes.to_vec(),
            Compression::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
                encoder.write_all(bytes).unwrap();
                encoder.finish().unwrap()
            }
            Compression::Snappy => {
                let mut out = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
                for block in bytes.chunks(700) {
                    let block = snap::raw::Encoder::new().compress_vec(block).unwrap();
                    out.extend(i32::try_from(block.len()).unwrap().to_be_bytes());
                    out.extend(block);
                }
                out
            }
            Compression::Lz4 => {
                let mut encoder = FrameEncoder::new(Vec::new());
                encoder.write_all(bytes).unwrap();
                encoder.finish().unwrap()
            }
            Compression::Zstd => ::zstd::encode_all(bytes, 3).unwrap(),
        }
    }

    #[test]
    fn an_output_above_the_cap_is_refused() {
        let bytes = vec![7; 100_000];
        for codec in CODECS {
            let packed = compress_any_size(codec, &bytes);
            let plain = |cap| decompress(codec, Lz4Header::Checked, &packed, cap);
            assert_eq!(plain(100_000), Ok(bytes.clone()), "{codec}");
            assert_eq!(plain(99_999), Err(DecompressError::TooLarge { codec, cap: 99_999 }));
        }
    }

    #[test]
    fn a_torn_stream_is_corrupt() {
        let bytes: Vec<u8> = (0..10_000_u32).flat_map(|i| (i * i).to_be_bytes()).collect();
        for codec in &CODECS[1..] {
            let packed = compress_any_size(*codec, &bytes);
            for cut in [0, 3, packed.len() / 2, packed.len() - 9] {
                let plain = decompress(*codec, Lz4Header::Checked, &packed[..cut], 1 << 20);
                assert!(matches!(plain, Err(DecompressError::Corrupt { .. })), "{codec} {cut}");
            }
        }
    }

    proptest! {
        #[test]
        fn each_codec_round_trips(bytes: Vec<u8>) {
            for codec in CODECS {
                let packed = compress_any_size(codec, &bytes);
                // Kafka's snappy stream cannot represent empty input. This encoder then writes only the header.
                prop_assert_eq!(decompress(codec, Lz4Header::Checked, &packed, bytes.len()), Ok(bytes.clone()), "{}", codec);
            }
        }

        #[test]
        fn any_bytes_are_decompressed_without_a_panic(bytes: Vec<u8>, damage in 0..64_usize, by: u8) {
            for codec in CODECS {
                let mut packed = compress_any_size(codec, &bytes);
                if let Some(byte) = packed.get_mut(damage) {
                    *byte ^= by;
                }
                for input in [&bytes, &packed] {
                    if let Ok(plain) = decompress(codec, Lz4Header::Unreliable, input, 1 << 16) {
                        prop_assert!(plain.len() <= 1 << 16);
                    }
                }
            }
        }
    }

    #[test]
    fn members_are_joined_and_trailing_junk_is_ignored() {
        let mut bytes = compress_any_size(Compression::Gzip, b"one");
        bytes.extend(compress_any_size(Compression::Gzip, b", two"));
        bytes.extend([0; 40]);
        assert_eq!(decompress_gzip(&bytes, 100), Ok(b"one, two".to_vec()));
    }

    // printf kafka-kafka-kafka-kafka-kafka | zstd -19 --check
    const ZSTD_FRAME: [u8; 25] = [
        0x28, 0xb5, 0x2f, 0xfd, 0x04, 0x68, 0x65, 0x00, 0x00, 0x30, 0x6b, 0x61, 0x66, 0x6b, 0x61, 0x2d, 0x01, 0x00,
        0xa9, 0x4b, 0x11, 0x83, 0x07, 0xa7, 0xf3,
    ];

    #[test]
    fn a_frame_by_the_reference_tool_is_read_and_its_checksum_compared() {
        let plain = b"kafka-kafka-kafka-kafka-kafka".to_vec();
        assert_eq!(decompress_zstd(&ZSTD_FRAME, 29), Ok(plain));
        let mut damaged = ZSTD_FRAME;
        damaged[24] ^= 1;
        assert!(matches!(decompress_zstd(&damaged, 29), Err(DecompressError::Corrupt { .. })));
    }

    #[test]
    fn frames_are_joined_and_skippable_ones_skipped() {
        let mut bytes = zstd::bulk::compress(b"one", ZSTD_LEVEL).unwrap();
        bytes.extend([0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9]);
        bytes.extend(zstd::bulk::compress(b", two", ZSTD_LEVEL).unwrap());
        assert_eq!(decompress_zstd(&bytes, 100), Ok(b"one, two".to_vec()));
    }
}
