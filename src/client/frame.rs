//! Splits a byte stream into frames, encodes requests into frames, and decodes frames into responses.
//!
//! ```text
//! 0 length i32   bytes that follow, at least 4
//! 4 body         a response: its header, then its message
//! ```
//!
//! A length from the wire is untrusted. It is checked against [`MAX_FRAME`], and memory is allocated only for bytes
//! that have arrived.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{FetchRequest, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable as _, Encodable as _, HeaderVersion, StrBytes};

use super::api::Api;
use crate::format::{Cursor, FormatError};

/// The maximum frame size in bytes. The metadata of a million partitions fits.
pub const MAX_FRAME: usize = crate::terms::limits::RESPONSE.len();
/// The minimum frame size: a correlation id.
const MIN_FRAME: usize = 4;
const LENGTH_PREFIX_LEN: usize = 4;

/// The version of `Fetch` that reads the metadata log. It is the first that names topics by id, which a controller
/// requires. All other fetches name topics by name, and stop at [`Api::MAX`].
pub(super) const METADATA_FETCH_VERSION: i16 = 13;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the response declares a length of {length} bytes, outside the valid range of {MIN_FRAME} to {MAX_FRAME}")]
pub struct FrameError {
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

    pub fn feed(&mut self, bytes: &[u8]) {
        self.pending.extend_from_slice(bytes);
    }

    /// Returns the next complete frame without its length prefix, or `None` if more bytes are needed.
    /// After an implausible length, the stream cannot be used.
    pub fn next_frame(&mut self) -> Result<Option<Vec<u8>>, FrameError> {
        let Some(length) = self.pending.first_chunk::<LENGTH_PREFIX_LEN>() else {
            return Ok(None);
        };
        let length = i32::from_be_bytes(*length);
        let body_len = usize::try_from(length)
            .ok()
            .filter(|body_len| (MIN_FRAME..=MAX_FRAME).contains(body_len))
            .ok_or(FrameError { length })?;
        let end = LENGTH_PREFIX_LEN + body_len;
        if self.pending.len() < end {
            return Ok(None);
        }
        let rest = self.pending.split_off(end);
        let mut frame = std::mem::replace(&mut self.pending, rest);
        frame.drain(..LENGTH_PREFIX_LEN);
        Ok(Some(frame))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// The frame responds to a different request.
    #[error("its correlation id is {got}, but {asked} was expected")]
    Correlation { got: i32, asked: i32 },
    /// The header or the body does not match the expected layout.
    #[error(transparent)]
    Layout(#[from] FormatError),
    /// A field has an invalid value, such as a string that is not UTF-8.
    #[error("{0}")]
    Value(String),
}

/// Encodes a request of `version`, with its length prefix. It fails only on a bug: a field that this version lacks.
pub(super) fn encode_request<A: Api>(
    request: &A,
    version: i16,
    correlation: i32,
    client_id: &str,
) -> Result<Vec<u8>, String> {
    let header = RequestHeader::default()
        .with_request_api_key(A::KEY)
        .with_request_api_version(version)
        .with_correlation_id(correlation)
        .with_client_id(Some(StrBytes::from_string(client_id.to_owned())));
    let mut body = BytesMut::new();
    header
        .encode(&mut body, A::header_version(version))
        .and_then(|()| request.encode(&mut body, version))
        .map_err(|error| error.to_string())?;
    let length = i32::try_from(body.len()).map_err(|_| "the request is too long".to_owned())?;
    Ok([&length.to_be_bytes()[..], &body].concat())
}

/// Decodes the response to a request of `version`.
/// No memory is allocated for elements that the frame declares but does not contain.
pub fn decode_response<A: Api>(frame: &[u8], version: i16, correlation: i32) -> Result<A::Response, MessageError> {
    let is_metadata_fetch = A::KEY == FetchRequest::KEY && version == METADATA_FETCH_VERSION;
    if version > A::MAX && !is_metadata_fetch {
        return Err(MessageError::Value(format!("krescue does not use version {version}")));
    }
    let header_version = <A::Response as HeaderVersion>::header_version(version);
    let mut cursor = Cursor::new(frame);
    let got = cursor.i32()?;
    if got != correlation {
        return Err(MessageError::Correlation { got, asked: correlation });
    }
    if header_version >= 1 {
        cursor.skip_tagged_fields()?;
    }
    A::SHAPE.check(cursor.rest(), version)?;
    let invalid_value = |error: &dyn std::fmt::Display| MessageError::Value(error.to_string());
    let mut bytes = Bytes::copy_from_slice(frame);
    ResponseHeader::decode(&mut bytes, header_version).map_err(|error| invalid_value(&error))?;
    A::Response::decode(&mut bytes, version).map_err(|error| invalid_value(&error))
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

    #[test]
    fn the_fetch_response_of_a_controller_is_decoded() {
        // Correlation id 7 and no tags. Then throttle time, error code 6, session id, no topics and no tags.
        let frame = [0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 1, 0];
        let response = decode_response::<FetchRequest>(&frame, METADATA_FETCH_VERSION, 7);
        assert_eq!(response.unwrap().error_code, 6);
    }
}
