//! Splits a byte stream into frames.
//!
//! ```text
//! 0 length i32   bytes that follow, at least 4
//! 4 body         a response: its header, then its message
//! ```
//!
//! A length from the wire is untrusted. It is checked against [`MAX_FRAME`], and memory is allocated only for bytes
//! that have arrived.

/// The maximum frame size in bytes. The metadata of a million partitions fits.
pub const MAX_FRAME: usize = crate::terms::limits::RESPONSE.len();
/// The minimum frame size: a correlation id.
const MIN_FRAME: usize = 4;
const LENGTH_LEN: usize = 4;

/// A frame length outside the range that a broker sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the response declares a length of {length} bytes, outside the valid range of {MIN_FRAME} to {MAX_FRAME}")]
pub struct FrameError {
    /// The value of the length field, in bytes.
    pub length: i32,
}

/// Buffers received bytes until a frame is complete.
#[derive(Debug, Default)]
pub struct FrameReader {
    pending: Vec<u8>,
}

impl FrameReader {
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends received bytes to the buffer.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.pending.extend_from_slice(bytes);
    }

    /// Returns the next complete frame without its length prefix, or `None` if more bytes are needed.
    ///
    /// # Errors
    ///
    /// Fails on an implausible length. The stream cannot be used after that.
    pub fn next_frame(&mut self) -> Result<Option<Vec<u8>>, FrameError> {
        let Some(length) = self.pending.first_chunk::<LENGTH_LEN>() else {
            return Ok(None);
        };
        let length = i32::from_be_bytes(*length);
        let body = usize::try_from(length)
            .ok()
            .filter(|body| (MIN_FRAME..=MAX_FRAME).contains(body))
            .ok_or(FrameError { length })?;
        let end = LENGTH_LEN + body;
        if self.pending.len() < end {
            return Ok(None);
        }
        let rest = self.pending.split_off(end);
        let mut frame = std::mem::replace(&mut self.pending, rest);
        frame.drain(..LENGTH_LEN);
        Ok(Some(frame))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_reassembled_from_any_split() {
        let stream = [&[0, 0, 0, 4, 1, 2, 3, 4][..], &[0, 0, 0, 5, 9, 8, 7, 6, 5][..]].concat();
        for step in 1..=stream.len() {
            let mut reader = FrameReader::new();
            let mut frames = Vec::new();
            for part in stream.chunks(step) {
                reader.feed(part);
                while let Some(frame) = reader.next_frame().unwrap() {
                    frames.push(frame);
                }
            }
            assert_eq!(frames, [vec![1, 2, 3, 4], vec![9, 8, 7, 6, 5]]);
            assert_eq!(reader.pending.len(), 0);
        }
    }

    #[test]
    fn an_invalid_length_is_rejected_before_allocating() {
        for length in [i32::MAX, i32::MIN, -1, 0, 3] {
            let mut reader = FrameReader::new();
            reader.feed(&length.to_be_bytes());
            assert_eq!(reader.next_frame(), Err(FrameError { length }));
            assert!(reader.pending.capacity() < 64);
        }
    }

    #[test]
    fn a_declared_length_allocates_nothing() {
        let mut reader = FrameReader::new();
        reader.feed(&(i32::try_from(MAX_FRAME).unwrap()).to_be_bytes());
        reader.feed(&[0; 100]);
        assert_eq!(reader.next_frame(), Ok(None));
        assert!(reader.pending.capacity() < 4096);
    }
}
