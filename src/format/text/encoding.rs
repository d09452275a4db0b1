//! Converts gzip and UTF-16 to UTF-8, whole or as a stream. The first bytes decide, never the file name.

use std::io::Write as _;

use flate2::write::MultiGzDecoder;

use super::{BYTE_ORDER_MARK, without_colors};
use crate::terms::limits::Limit;

/// The compressed bytes that are unpacked at a time. They grow at most a thousandfold.
const STEP: usize = 4096;

/// The first bytes of the formats that are recognized but not read, each with the command that converts it.
const UNSUPPORTED: [(&[u8], &str, &str); 7] = [
    (b"\x28\xb5\x2f\xfd", "compressed with zstd", "zstd -dc"),
    (b"\xfd7zX", "compressed with xz", "xz -dc"),
    (b"BZh9", "compressed with bzip2", "bzip2 -dc"),
    (b"\x04\x22\x4d\x18", "compressed with lz4", "lz4 -dc"),
    (b"PK\x03\x04", "a zip archive", "unzip -p"),
    (b"\xff\xfe\0\0", "encoded as UTF-32", "iconv -f UTF-32 -t UTF-8"),
    (b"LPKS", "a binary journal file", "journalctl --file"),
];

/// The reason why input cannot be read as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextError {
    /// The input has a format that must be converted first.
    #[error("the input is {format}; convert it with {command}")]
    Unsupported {
        /// The format, as it completes "the input is".
        format: &'static str,
        /// The command that converts it.
        command: &'static str,
    },
    /// The gzip data is incomplete or corrupt.
    #[error("the gzip data is incomplete or corrupt; copy the file again")]
    Gzip,
    /// The input is larger than its limit, before or after it is unpacked.
    #[error("the input is larger than the limit of {}", Limit(*limit))]
    TooLarge {
        /// The limit in bytes.
        limit: usize,
    },
}

/// Converts a whole input to text with `\n` line ends, without colors and byte order marks.
///
/// # Errors
///
/// Fails if the input is not text or gzip, or is larger than `limit` bytes.
pub fn decode(bytes: &[u8], limit: usize) -> Result<String, TextError> {
    if bytes.len() > limit {
        return Err(TextError::TooLarge { limit });
    }
    let mut decoder = TextDecoder::default();
    let mut utf_8 = Vec::new();
    for piece in bytes.chunks(STEP) {
        decoder.feed(piece, &mut |text| utf_8.extend_from_slice(text))?;
        if utf_8.len() > limit {
            return Err(TextError::TooLarge { limit });
        }
    }
    decoder.finish(&mut |text| utf_8.extend_from_slice(text))?;
    let text = String::from_utf8_lossy(&utf_8);
    let text = without_colors(&text);
    let mut plain = String::with_capacity(text.len());
    // A terminal between two hosts turns `\r\n` into `\r\r\n`.
    for line in text.lines().flat_map(|line| line.trim_end_matches('\r').split('\r')) {
        // Files that were joined with `cat` have a mark at the start of each part.
        plain.push_str(line.trim_start_matches(BYTE_ORDER_MARK));
        plain.push('\n');
    }
    Ok(plain)
}

/// Converts a stream to UTF-8. Bytes that are neither gzip nor UTF-16 pass unchanged, valid or not.
#[derive(Debug, Default)]
pub(crate) struct TextDecoder {
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// Too few bytes have arrived to tell the format.
    Start(Vec<u8>),
    Plain,
    Utf16 {
        unit: fn([u8; 2]) -> u16,
        /// Half a unit, or the first unit of a pair.
        held: Vec<u8>,
    },
    Gzip(Box<(MultiGzDecoder<Vec<u8>>, Stage)>),
    Failed(TextError),
}

impl Default for Stage {
    fn default() -> Self {
        Self::Start(Vec::new())
    }
}

impl TextDecoder {
    /// Consumes the next bytes and passes their text to `sink`.
    ///
    /// # Errors
    ///
    /// Fails from the first byte on that cannot be converted.
    pub(crate) fn feed(&mut self, bytes: &[u8], sink: &mut dyn FnMut(&[u8])) -> Result<(), TextError> {
        let result = self.stage.feed(bytes, Depth::Outer, sink);
        result.inspect_err(|error| self.stage = Stage::Failed(*error))
    }

    /// Ends the stream. The next bytes start a new one.
    ///
    /// # Errors
    ///
    /// Fails if the stream could not be converted to its end.
    pub(crate) fn finish(&mut self, sink: &mut dyn FnMut(&[u8])) -> Result<(), TextError> {
        std::mem::take(&mut self.stage).finish(sink)
    }
}

/// Whether the bytes were already unpacked. Nested gzip is not unpacked, because its growth has no bound.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    Outer,
    Unpacked,
}

impl Stage {
    fn detect(start: &[u8], depth: Depth) -> Self {
        let utf_16 = |unit: fn([u8; 2]) -> u16| Self::Utf16 { unit, held: Vec::new() };
        let unsupported = |format, command| Self::Failed(TextError::Unsupported { format, command });
        if let Some((_, format, command)) = UNSUPPORTED.iter().find(|signature| start.starts_with(signature.0)) {
            return unsupported(format, command);
        }
        match start {
            [0x1f, 0x8b, ..] if depth == Depth::Unpacked => unsupported("compressed twice", "gzip -dc"),
            [0x1f, 0x8b, ..] => Self::Gzip(Box::new((MultiGzDecoder::new(Vec::new()), Self::default()))),
            [0xff, 0xfe, ..] | [1..=127, 0, 1..=127, 0, ..] => utf_16(|[low, high]| u16::from_be_bytes([high, low])),
            [0xfe, 0xff, ..] | [0, 1..=127, 0, 1..=127, ..] => utf_16(u16::from_be_bytes),
            _ => Self::Plain,
        }
    }

    fn feed(&mut self, bytes: &[u8], depth: Depth, sink: &mut dyn FnMut(&[u8])) -> Result<(), TextError> {
        match self {
            Self::Start(held) => {
                let (first, rest) = bytes.split_at(bytes.len().min(4 - held.len()));
                held.extend_from_slice(first);
                if held.len() == 4 {
                    let start = std::mem::take(held);
                    *self = Self::detect(&start, depth);
                    self.feed(&start, depth, sink)?;
                    self.feed(rest, depth, sink)?;
                }
            }
            Self::Plain => sink(bytes),
            Self::Utf16 { unit, held } => {
                held.extend_from_slice(bytes);
                let mut units: Vec<u16> = held.as_chunks::<2>().0.iter().copied().map(*unit).collect();
                units.pop_if(|last| (0xd800..0xdc00).contains(last));
                held.drain(..units.len() * 2);
                sink(String::from_utf16_lossy(&units).as_bytes());
            }
            Self::Gzip(state) => {
                let (gzip, inner) = &mut **state;
                for piece in bytes.chunks(STEP) {
                    let written = gzip.write_all(piece).and_then(|()| gzip.flush());
                    inner.feed(&std::mem::take(gzip.get_mut()), Depth::Unpacked, sink)?;
                    written.map_err(|_| TextError::Gzip)?;
                }
            }
            Self::Failed(error) => return Err(*error),
        }
        Ok(())
    }

    fn finish(self, sink: &mut dyn FnMut(&[u8])) -> Result<(), TextError> {
        match self {
            Self::Start(held) if held.starts_with(b"\x1f\x8b") => return Err(TextError::Gzip),
            Self::Start(held) if held.starts_with(b"\xff\xfe") || held.starts_with(b"\xfe\xff") => {}
            Self::Start(held) => sink(&held),
            Self::Plain | Self::Utf16 { .. } => {}
            Self::Gzip(state) => {
                let (gzip, mut inner) = *state;
                let rest = gzip.finish().map_err(|_| TextError::Gzip)?;
                inner.feed(&rest, Depth::Unpacked, sink)?;
                inner.finish(sink)?;
            }
            Self::Failed(error) => return Err(error),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(bytes).unwrap();
        packed.finish().unwrap()
    }

    #[test]
    fn line_ends_marks_and_colors_are_normalized() {
        let text = "\u{feff}a\r\n\x1b[31mb\x1b[0m\r\r\n\u{feff}c\rd";
        assert_eq!(decode(text.as_bytes(), 100).unwrap(), "a\nb\nc\nd\n");
    }

    #[test]
    fn the_limit_applies_to_the_unpacked_text() {
        let packed = gzip(&vec![b'a'; 100_000]);
        let limit = 10_000;
        assert_eq!(decode(&packed, limit), Err(TextError::TooLarge { limit }));
    }

    #[test]
    fn what_cannot_be_converted_is_named() {
        let packed = gzip(b"one line of text\n");
        for end in 2..packed.len() {
            assert_eq!(decode(&packed[..end], 1000), Err(TextError::Gzip), "{end}");
        }
        let error = decode(b"\x28\xb5\x2f\xfd....", 100).unwrap_err();
        assert!(error.to_string().contains("zstd -dc"));
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(64))]

        #[test]
        fn every_encoding_gives_the_text_in_pieces_of_any_size(text in "[a-z]{4}\\PC{0,40}", size in 1..9_usize) {
            let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            let little: Vec<u8> = big.chunks(2).flat_map(|unit| [unit[1], unit[0]]).collect();
            let (front, back) = text.as_bytes().split_at(3);
            let members = [gzip(front), gzip(back)].concat();
            for bytes in [gzip(&little), members, big, little, text.clone().into_bytes()] {
                let (mut decoder, mut utf_8) = (TextDecoder::default(), Vec::new());
                for piece in bytes.chunks(size) {
                    decoder.feed(piece, &mut |text| utf_8.extend_from_slice(text)).unwrap();
                }
                decoder.finish(&mut |text| utf_8.extend_from_slice(text)).unwrap();
                proptest::prop_assert_eq!(&utf_8, text.as_bytes());
            }
        }
    }
}
