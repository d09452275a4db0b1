//! Converts gzip and UTF-16 to UTF-8, whole or as a stream. The first bytes decide, never the file name.
//!
//! The bytes are pushed into `flate2` and `encoding_rs`. The reader of `encoding_rs_io` stops for good at the end of a
//! file, so it cannot follow a server log.

use std::io::Write as _;

use encoding_rs::{CoderResult, UTF_8};
use flate2::write::MultiGzDecoder;

use super::{BYTE_ORDER_MARK, without_colors};
use crate::terms::limits::Limit;

/// The compressed bytes that are unpacked at a time. They grow at most a thousandfold.
const INPUT_PIECE_BYTES: usize = 4096;
/// The most bytes of text that are passed on at a time.
const CHUNK_BYTES: usize = 64 << 10;
/// The first byte of gzip data. It is a control character, so no text starts with it.
const GZIP_START: u8 = 0x1f;
/// The characters at the start that must look like text. The header of a binary format has control characters.
const CHECKED_CHARS: usize = 16;

/// The reason why input cannot be read as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// The input starts with binary data.
    #[error("the input is not text; decompress it, or convert it to UTF-8")]
    NotText,
    #[error("the gzip data is incomplete or corrupt; copy the file again")]
    Gzip,
    /// The input has more than `limit` bytes, before or after it is unpacked.
    #[error("the input is larger than the limit of {}", Limit(*limit))]
    TooLarge { limit: usize },
}

/// Converts a whole input to text with `\n` line ends, without colors and byte order marks.
/// Fails if the input is not text or gzip, or is larger than `limit` bytes.
pub fn decode(bytes: &[u8], limit: usize) -> Result<String, TextError> {
    if bytes.len() > limit {
        return Err(TextError::TooLarge { limit });
    }
    let mut decoder = TextDecoder::default();
    let mut text = String::new();
    for piece in bytes.chunks(INPUT_PIECE_BYTES) {
        decoder.feed(piece, &mut |decoded| text.push_str(decoded))?;
        if text.len() > limit {
            return Err(TextError::TooLarge { limit });
        }
    }
    decoder.finish(&mut |decoded| text.push_str(decoded))?;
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

/// Converts a stream to text. It is UTF-8 unless it has the byte order mark of UTF-16. Invalid bytes become U+FFFD.
#[derive(Debug)]
pub(crate) struct TextDecoder {
    packing: Packing,
    characters: encoding_rs::Decoder,
    /// The first [`CHECKED_CHARS`] characters of the text.
    start: Vec<char>,
}

#[derive(Debug)]
enum Packing {
    /// No byte has arrived yet.
    Unknown,
    Plain,
    Gzip(Box<MultiGzDecoder<Vec<u8>>>),
    CorruptGzip,
}

impl Default for TextDecoder {
    fn default() -> Self {
        Self { packing: Packing::Unknown, characters: UTF_8.new_decoder(), start: Vec::new() }
    }
}

impl TextDecoder {
    /// Consumes the next bytes and passes their text to `sink`.
    ///
    /// Fails if gzip data is corrupt, or if the stream is not text. `sink` still gets all that could be decoded.
    pub(crate) fn feed(&mut self, bytes: &[u8], sink: &mut dyn FnMut(&str)) -> Result<(), TextError> {
        if matches!(self.packing, Packing::Unknown) {
            self.packing = match bytes.first() {
                None => return Ok(()),
                Some(&GZIP_START) => Packing::Gzip(Box::new(MultiGzDecoder::new(Vec::new()))),
                Some(_) => Packing::Plain,
            };
        }
        if matches!(self.packing, Packing::Plain) {
            self.convert(bytes, false, sink);
            return self.check();
        }
        for piece in bytes.chunks(INPUT_PIECE_BYTES) {
            let Packing::Gzip(gzip) = &mut self.packing else {
                break;
            };
            let written = gzip.write_all(piece).and_then(|()| gzip.flush());
            let unpacked = std::mem::take(gzip.get_mut());
            self.convert(&unpacked, false, sink);
            if written.is_err() {
                self.packing = Packing::CorruptGzip;
            }
        }
        self.check()
    }

    /// Ends the stream. The next bytes start a new one.
    pub(crate) fn finish(&mut self, sink: &mut dyn FnMut(&str)) -> Result<(), TextError> {
        let mut ended = std::mem::take(self);
        let mut rest = Vec::new();
        if let Packing::Gzip(gzip) = &mut ended.packing {
            gzip.try_finish().map_err(|_| TextError::Gzip)?;
            rest = std::mem::take(gzip.get_mut());
        }
        ended.convert(&rest, true, sink);
        ended.check()
    }

    /// Decodes uncompressed bytes and passes the text to `sink`. `is_last` flushes an incomplete character.
    fn convert(&mut self, mut bytes: &[u8], is_last: bool, sink: &mut dyn FnMut(&str)) {
        let mut text = String::with_capacity(CHUNK_BYTES);
        loop {
            let (result, read, _) = self.characters.decode_to_string(bytes, &mut text, is_last);
            self.start.extend(text.chars().take(CHECKED_CHARS - self.start.len()));
            sink(&text);
            if result == CoderResult::InputEmpty {
                return;
            }
            bytes = bytes.get(read..).unwrap_or_default();
            text.clear();
        }
    }

    /// Fails if the gzip data was corrupt, or if the first characters are not those of a text.
    fn check(&self) -> Result<(), TextError> {
        if matches!(self.packing, Packing::CorruptGzip) {
            return Err(TextError::Gzip);
        }
        // A log that was truncated under its writer starts with zeros.
        let mut start = self.start.iter().skip_while(|character| **character == '\0');
        // The other control characters are white space, or occur in the output of a terminal.
        if start.any(|character| matches!(character, '\0'..='\x06' | '\x0e'..='\x1a' | '\x1c'..='\x1f')) {
            return Err(TextError::NotText);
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
    fn gzip_data_that_is_cut_off_is_refused() {
        let packed = gzip(b"one line of text\n");
        for end in 1..packed.len() {
            assert_eq!(decode(&packed[..end], 1000), Err(TextError::Gzip), "{end}");
        }
    }

    #[test]
    fn binary_data_is_refused() {
        let text = "[2026-11-30 07:51:11,146] INFO Kafka Server started\n".repeat(50);
        let zstd = zstd::encode_all(text.as_bytes(), 3).unwrap();
        let utf_16_without_mark = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [zstd, utf_16_without_mark, gzip(&gzip(text.as_bytes()))] {
            assert_eq!(decode(&bytes, 10_000), Err(TextError::NotText));
        }
    }

    #[test]
    fn leading_zeros_and_invalid_bytes_are_tolerated() {
        assert_eq!(decode(b"\0\0a\xe4b", 100).unwrap(), "\0\0a\u{fffd}b\n");
    }

    #[test]
    fn a_long_text_is_decoded_whole() {
        let text = "Größe\n".repeat(CHUNK_BYTES);
        assert!(decode(&gzip(text.as_bytes()), text.len()).unwrap() == text);
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(64))]

        #[test]
        fn every_encoding_gives_the_text_in_pieces_of_any_size(text in "[a-z]{4}\\PC{0,40}", size in 1..9_usize) {
            let big: Vec<u8> = format!("{BYTE_ORDER_MARK}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect();
            let little: Vec<u8> = big.chunks(2).flat_map(|unit| [unit[1], unit[0]]).collect();
            let (front, back) = text.as_bytes().split_at(3);
            let members = [gzip(front), gzip(back)].concat();
            for bytes in [gzip(&little), members, big, little, text.clone().into_bytes()] {
                let mut decoder = TextDecoder::default();
                let mut output = String::new();
                for piece in bytes.chunks(size) {
                    decoder.feed(piece, &mut |text| output.push_str(text)).unwrap();
                }
                decoder.finish(&mut |text| output.push_str(text)).unwrap();
                proptest::prop_assert_eq!(&output, &text);
            }
        }
    }
}
