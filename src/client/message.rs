//! Encodes requests into frames and decodes frames into responses.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::{RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable as _, Encodable as _, HeaderVersion, StrBytes};

use super::api::Api;
use crate::format::{Cursor, FormatError};

/// The version of `Fetch` that reads the metadata log. It is the first that names topics by id, which a controller
/// requires. All other fetches name topics by name, and stop at [`Api::MOST`].
pub(super) const METADATA_FETCH_VERSION: i16 = 13;

/// The reason why a frame is not a valid response to the request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// The frame responds to a different request.
    #[error("its correlation id is {got}, but {asked} was expected")]
    Correlation {
        got: i32,
        /// The correlation id that was sent.
        asked: i32,
    },
    /// The header or the body does not match the expected layout.
    #[error(transparent)]
    Layout(#[from] FormatError),
    /// A field has an invalid value, such as a string that is not UTF-8.
    #[error("{0}")]
    Value(String),
}

/// Encodes a request of `version`, with its length prefix.
///
/// # Errors
///
/// Fails if the request sets a field that this version lacks, which is a bug in krescue.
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
///
/// # Errors
///
/// Fails if the frame is not a valid response. No memory is allocated for elements that the frame declares but does not
/// contain.
pub fn decode_response<A: Api>(frame: &[u8], version: i16, correlation: i32) -> Result<A::Response, MessageError> {
    if version > A::MOST && (A::KEY, version) != (FetchRequest::KEY, METADATA_FETCH_VERSION) {
        let text = format!("krescue does not use version {version}");
        return Err(MessageError::Value(text));
    }
    let header = <A::Response as HeaderVersion>::header_version(version);
    let mut cursor = Cursor::new(frame);
    let got = cursor.i32()?;
    if got != correlation {
        return Err(MessageError::Correlation { got, asked: correlation });
    }
    if header >= 1 {
        for _ in 0..cursor.unsigned_varint()? {
            cursor.unsigned_varint()?;
            let size = cursor.unsigned_varint()?;
            cursor.bytes(usize::try_from(size).unwrap_or(usize::MAX))?;
        }
    }
    A::SHAPE.check(cursor.rest(), version)?;
    let value = |error: &dyn std::fmt::Display| MessageError::Value(error.to_string());
    let mut bytes = Bytes::copy_from_slice(frame);
    ResponseHeader::decode(&mut bytes, header).map_err(|error| value(&error))?;
    A::Response::decode(&mut bytes, version).map_err(|error| value(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fetch_response_of_a_controller_is_decoded() {
        // Correlation id 7 and no tags. Then throttle time, error code 6, session id, no topics and no tags.
        let frame = [0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 1, 0];
        let response = decode_response::<FetchRequest>(&frame, METADATA_FETCH_VERSION, 7);
        assert_eq!(response.unwrap().error_code, 6);
    }
}
