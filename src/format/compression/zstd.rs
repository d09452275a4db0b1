//! Zstd as zstd-jni's stream reads it: frames one after the other, skippable ones skipped, checksums compared.

use super::codec::{Compression, DecompressError, read_capped};

/// Kafka's default `compression.zstd.level`.
const LEVEL: i32 = 3;

pub(super) fn decompress(bytes: &[u8], cap: usize) -> Result<Vec<u8>, DecompressError> {
    let decoder =
        zstd::Decoder::with_buffer(bytes).map_err(|error| DecompressError::corrupt(Compression::Zstd, error))?;
    let mut out = Vec::new();
    read_capped(Compression::Zstd, decoder, &mut out, cap)?;
    Ok(out)
}

pub(super) fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    zstd::bulk::compress(plain, LEVEL).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    // printf kafka-kafka-kafka-kafka-kafka | zstd -19 --check
    const FRAME: [u8; 25] = [
        0x28, 0xb5, 0x2f, 0xfd, 0x04, 0x68, 0x65, 0x00, 0x00, 0x30, 0x6b, 0x61, 0x66, 0x6b, 0x61, 0x2d, 0x01, 0x00,
        0xa9, 0x4b, 0x11, 0x83, 0x07, 0xa7, 0xf3,
    ];

    #[test]
    fn a_frame_by_the_reference_tool_is_read_and_its_checksum_compared() {
        let plain = b"kafka-kafka-kafka-kafka-kafka".to_vec();
        assert_eq!(decompress(&FRAME, 29), Ok(plain));
        let mut damaged = FRAME;
        damaged[24] ^= 1;
        assert!(matches!(decompress(&damaged, 29), Err(DecompressError::Corrupt { .. })));
    }

    #[test]
    fn frames_are_joined_and_skippable_ones_skipped() {
        let mut bytes = compress(b"one").unwrap();
        bytes.extend([0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9]);
        bytes.extend(compress(b", two").unwrap());
        assert_eq!(decompress(&bytes, 100), Ok(b"one, two".to_vec()));
    }
}
