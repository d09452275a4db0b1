//! The requests that krescue sends, each with the layout of its response (Kafka's message definitions, 2.8 to 4.x).
//!
//! A response is checked against its layout before it is decoded, so that a false length cannot exhaust the memory. A
//! layout lists the wire types in the order of Kafka's `*Response.json`. `all`, `since` and `between` give the versions
//! that have a field. To add a request, add an `api!` line, and an entry in `decode_any`.

use kafka_protocol::messages;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message};

use super::shape::WireType::{Array, Bytes, Fixed, Numbers, Optional, Struct, TaggedArray, Text, Texts};
use super::shape::{Shape, ShapeField, all, between, since};

/// A request type, with its API key and its response type.
pub trait Api: Message + Encodable + HeaderVersion + 'static {
    const KEY: i16;
    /// Kafka's name of the API, such as `Metadata`.
    const NAME: &'static str;
    /// The highest version that krescue sends. A later one may have another layout, or identify topics only by id.
    const MAX: i16;
    const SHAPE: Shape;
    type Response: Message + Decodable + HeaderVersion;
}

/// Implements [`Api`] from the key, the name, the highest version, the first flexible version (32767 for none), the
/// layout, and optionally the tagged fields that the decoder knows.
macro_rules! api {
    ($request:ident => $response:ident, $key:literal, $name:literal, ..=$max:literal, $flexible:literal,
     $fields:expr) => {
        api!($request => $response, $key, $name, ..=$max, $flexible, $fields, &[]);
    };
    ($request:ident => $response:ident, $key:literal, $name:literal, ..=$max:literal, $flexible:literal, $fields:expr,
     $tagged:expr) => {
        impl Api for messages::$request {
            const KEY: i16 = $key;
            const NAME: &'static str = $name;
            const MAX: i16 = $max;
            const SHAPE: Shape = Shape { first_flexible_version: $flexible, fields: $fields, tagged: $tagged };
            type Response = messages::$response;
        }
    };
}

const BYTE: ShapeField = all(Fixed(1));
const SHORT: ShapeField = all(Fixed(2));
const INT: ShapeField = all(Fixed(4));
const LONG: ShapeField = all(Fixed(8));
const TEXT: ShapeField = all(Text);
const INTS: ShapeField = all(Numbers(4));

api!(ApiVersionsRequest => ApiVersionsResponse, 18, "ApiVersions", ..=4, 3,
&[SHORT, all(Array(&[SHORT, SHORT, SHORT])), since(1, Fixed(4))],
&[
    (0, Array(&[TEXT, SHORT, SHORT])),
    (1, Fixed(8)),
    (2, Array(&[TEXT, SHORT, SHORT])),
    (3, Fixed(1)),
]);

api!(SaslHandshakeRequest => SaslHandshakeResponse, 17, "SaslHandshake", ..=1, 32767,
    &[SHORT, all(Array(&[TEXT]))]);

api!(SaslAuthenticateRequest => SaslAuthenticateResponse, 36, "SaslAuthenticate", ..=2, 2,
    &[SHORT, TEXT, all(Bytes), since(1, Fixed(8))]);

api!(MetadataRequest => MetadataResponse, 3, "Metadata", ..=13, 9, &[
    since(3, Fixed(4)),
    all(Array(&[INT, TEXT, INT, since(1, Text)])),
    since(2, Text),
    since(1, Fixed(4)),
    all(Array(&[
        SHORT,
        TEXT,
        since(10, Fixed(16)),
        since(1, Fixed(1)),
        all(Array(&[SHORT, INT, INT, since(7, Fixed(4)), INTS, INTS, since(5, Numbers(4))])),
        since(8, Fixed(4)),
    ])),
    between(8, 10, Fixed(4)),
    since(13, Fixed(2)),
]);

api!(DescribeTopicPartitionsRequest => DescribeTopicPartitionsResponse, 75, "DescribeTopicPartitions", ..=0, 0, &[
    INT,
    all(Array(&[
        SHORT,
        TEXT,
        all(Fixed(16)),
        BYTE,
        all(Array(&[SHORT, INT, INT, INT, INTS, INTS, INTS, INTS, INTS])),
        INT,
    ])),
    all(Optional(&[TEXT, INT])),
]);

api!(ListOffsetsRequest => ListOffsetsResponse, 2, "ListOffsets", ..=10, 6, &[
    since(2, Fixed(4)),
    all(Array(&[TEXT, all(Array(&[INT, SHORT, LONG, LONG, since(4, Fixed(4))]))])),
]);

api!(DescribeLogDirsRequest => DescribeLogDirsResponse, 35, "DescribeLogDirs", ..=4, 2, &[
    INT,
    since(3, Fixed(2)),
    all(Array(&[
        SHORT,
        TEXT,
        all(Array(&[TEXT, all(Array(&[INT, LONG, LONG, BYTE]))])),
        since(4, Fixed(8)),
        since(4, Fixed(8)),
    ])),
]);

api!(OffsetForLeaderEpochRequest => OffsetForLeaderEpochResponse, 23, "OffsetForLeaderEpoch", ..=4, 4,
    &[INT, all(Array(&[TEXT, all(Array(&[SHORT, INT, INT, LONG]))]))]);

api!(DescribeConfigsRequest => DescribeConfigsResponse, 32, "DescribeConfigs", ..=4, 4, &[
    INT,
    all(Array(&[
        SHORT,
        TEXT,
        BYTE,
        TEXT,
        all(Array(&[
            TEXT,
            TEXT,
            BYTE,
            BYTE,
            BYTE,
            all(Array(&[TEXT, TEXT, BYTE])),
            since(3, Fixed(1)),
            since(3, Text),
        ])),
    ])),
]);

api!(IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse, 44, "IncrementalAlterConfigs", ..=1, 1,
    &[INT, all(Array(&[SHORT, TEXT, BYTE, TEXT]))]);

api!(DeleteRecordsRequest => DeleteRecordsResponse, 21, "DeleteRecords", ..=2, 2,
    &[INT, all(Array(&[TEXT, all(Array(&[INT, LONG, SHORT]))]))]);

api!(AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse, 34, "AlterReplicaLogDirs", ..=2, 2,
    &[INT, all(Array(&[TEXT, all(Array(&[INT, SHORT]))]))]);

api!(DescribeClientQuotasRequest => DescribeClientQuotasResponse, 48, "DescribeClientQuotas", ..=1, 1,
    &[INT, SHORT, TEXT, all(Array(&[all(Array(&[TEXT, TEXT])), all(Array(&[TEXT, LONG]))]))]);

api!(AlterClientQuotasRequest => AlterClientQuotasResponse, 49, "AlterClientQuotas", ..=1, 1,
    &[INT, all(Array(&[SHORT, TEXT, all(Array(&[TEXT, TEXT]))]))]);

const QUORUM_REPLICA: ShapeField =
    all(Array(&[INT, since(2, Fixed(16)), LONG, since(1, Fixed(8)), since(1, Fixed(8))]));

api!(DescribeQuorumRequest => DescribeQuorumResponse, 55, "DescribeQuorum", ..=2, 0, &[
    SHORT,
    since(2, Text),
    all(Array(&[
        TEXT,
        all(Array(&[INT, SHORT, since(2, Text), INT, INT, LONG, QUORUM_REPLICA, QUORUM_REPLICA])),
    ])),
    since(2, Array(&[INT, all(Array(&[TEXT, TEXT, SHORT]))])),
]);

api!(ListGroupsRequest => ListGroupsResponse, 16, "ListGroups", ..=5, 3, &[
    since(1, Fixed(4)),
    SHORT,
    all(Array(&[TEXT, TEXT, since(4, Text), since(5, Text)])),
]);

api!(OffsetFetchRequest => OffsetFetchResponse, 9, "OffsetFetch", ..=9, 6, &[
    since(3, Fixed(4)),
    between(0, 7, Array(&[
        TEXT,
        all(Array(&[INT, LONG, since(5, Fixed(4)), TEXT, SHORT])),
    ])),
    between(2, 7, Fixed(2)),
    since(8, Array(&[
        TEXT,
        all(Array(&[TEXT, all(Array(&[INT, LONG, INT, TEXT, SHORT]))])),
        SHORT,
    ])),
]);

api!(DescribeGroupsRequest => DescribeGroupsResponse, 15, "DescribeGroups", ..=6, 5, &[
    since(1, Fixed(4)),
    all(Array(&[
        SHORT,
        since(6, Text),
        TEXT,
        TEXT,
        TEXT,
        TEXT,
        all(Array(&[TEXT, since(4, Text), TEXT, TEXT, all(Bytes), all(Bytes)])),
        since(3, Fixed(4)),
    ])),
]);

const GROUP_ASSIGNMENT: ShapeField = all(Struct(&[all(Array(&[all(Fixed(16)), TEXT, INTS]))]));

api!(ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse, 69, "ConsumerGroupDescribe", ..=1, 0, &[
    INT,
    all(Array(&[
        SHORT,
        TEXT,
        TEXT,
        TEXT,
        INT,
        INT,
        TEXT,
        all(Array(&[
            TEXT,
            TEXT,
            TEXT,
            INT,
            TEXT,
            TEXT,
            all(Texts),
            TEXT,
            GROUP_ASSIGNMENT,
            GROUP_ASSIGNMENT,
            since(1, Fixed(1)),
        ])),
        INT,
    ])),
]);

api!(FindCoordinatorRequest => FindCoordinatorResponse, 10, "FindCoordinator", ..=6, 3, &[
    since(1, Fixed(4)),
    between(0, 3, Fixed(2)),
    between(1, 3, Text),
    between(0, 3, Fixed(4)),
    between(0, 3, Text),
    between(0, 3, Fixed(4)),
    since(4, Array(&[TEXT, INT, TEXT, INT, SHORT, TEXT])),
]);

api!(OffsetCommitRequest => OffsetCommitResponse, 8, "OffsetCommit", ..=9, 8,
    &[since(3, Fixed(4)), all(Array(&[TEXT, all(Array(&[INT, SHORT]))]))]);

api!(DescribeAclsRequest => DescribeAclsResponse, 29, "DescribeAcls", ..=3, 2, &[
    INT,
    SHORT,
    TEXT,
    all(Array(&[BYTE, TEXT, BYTE, all(Array(&[TEXT, TEXT, BYTE, BYTE]))])),
]);

api!(DescribeProducersRequest => DescribeProducersResponse, 61, "DescribeProducers", ..=0, 0, &[
    INT,
    all(Array(&[
        TEXT,
        all(Array(&[
            INT,
            SHORT,
            TEXT,
            all(Array(&[LONG, INT, INT, LONG, INT, LONG])),
        ])),
    ])),
]);

api!(ListTransactionsRequest => ListTransactionsResponse, 66, "ListTransactions", ..=2, 0,
    &[INT, SHORT, all(Texts), all(Array(&[TEXT, LONG, TEXT]))]);

api!(DescribeTransactionsRequest => DescribeTransactionsResponse, 65, "DescribeTransactions", ..=0, 0,
    &[INT, all(Array(&[SHORT, TEXT, TEXT, INT, LONG, LONG, SHORT, all(Array(&[TEXT, INTS]))]))]);

api!(WriteTxnMarkersRequest => WriteTxnMarkersResponse, 27, "WriteTxnMarkers", ..=1, 1,
    &[all(Array(&[LONG, all(Array(&[TEXT, all(Array(&[INT, SHORT]))]))]))]);

api!(ElectLeadersRequest => ElectLeadersResponse, 43, "ElectLeaders", ..=2, 2,
    &[INT, since(1, Fixed(2)), all(Array(&[TEXT, all(Array(&[INT, SHORT, TEXT]))]))]);

api!(AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse, 45, "AlterPartitionReassignments",
    ..=1, 0, &[INT, since(1, Fixed(1)), SHORT, TEXT, all(Array(&[TEXT, all(Array(&[INT, SHORT, TEXT]))]))]);

api!(ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse, 46, "ListPartitionReassignments", ..=0, 0,
    &[INT, SHORT, TEXT, all(Array(&[TEXT, all(Array(&[INT, INTS, INTS, INTS]))]))]);

api!(FetchRequest => FetchResponse, 1, "Fetch", ..=12, 12, &[
    INT,
    since(7, Fixed(2)),
    since(7, Fixed(4)),
    all(Array(&[
        between(0, 12, Text),
        since(13, Fixed(16)),
        all(TaggedArray(
            &[INT, SHORT, LONG, LONG, since(5, Fixed(8)), all(Array(&[LONG, LONG])), since(11, Fixed(4)), all(Bytes)],
            &[(0, Struct(&[INT, LONG])), (1, Struct(&[INT, INT])), (2, Struct(&[LONG, INT]))],
        )),
    ])),
],
&[(0, Array(&[INT, TEXT, INT, TEXT]))]);

api!(FetchSnapshotRequest => FetchSnapshotResponse, 59, "FetchSnapshot", ..=1, 0, &[
    INT,
    SHORT,
    all(Array(&[
        TEXT,
        all(TaggedArray(
            &[INT, SHORT, all(Struct(&[LONG, INT])), LONG, LONG, all(Bytes)],
            &[(0, Struct(&[INT, INT]))],
        )),
    ])),
],
&[(0, Array(&[INT, TEXT, SHORT]))]);

/// Decodes `frame` as a response of API `key` with correlation id 1, for callers such as fuzzers that only have bytes.
#[cfg(feature = "testing")]
pub fn decode_any(key: i16, version: i16, frame: &[u8]) -> Result<(), super::frame::MessageError> {
    use super::frame::{MessageError, decode_response};

    type Decode = fn(&[u8], i16, i32) -> Result<(), MessageError>;
    fn decode<A: Api>(frame: &[u8], version: i16, correlation: i32) -> Result<(), MessageError> {
        decode_response::<A>(frame, version, correlation).map(|_| ())
    }
    fn decoder<A: Api>() -> (i16, Decode) {
        (A::KEY, decode::<A>)
    }
    let decoders = [
        decoder::<messages::ApiVersionsRequest>(),
        decoder::<messages::SaslHandshakeRequest>(),
        decoder::<messages::SaslAuthenticateRequest>(),
        decoder::<messages::MetadataRequest>(),
        decoder::<messages::DescribeTopicPartitionsRequest>(),
        decoder::<messages::ListOffsetsRequest>(),
        decoder::<messages::DescribeLogDirsRequest>(),
        decoder::<messages::OffsetForLeaderEpochRequest>(),
        decoder::<messages::DescribeConfigsRequest>(),
        decoder::<messages::IncrementalAlterConfigsRequest>(),
        decoder::<messages::DeleteRecordsRequest>(),
        decoder::<messages::AlterReplicaLogDirsRequest>(),
        decoder::<messages::DescribeClientQuotasRequest>(),
        decoder::<messages::AlterClientQuotasRequest>(),
        decoder::<messages::DescribeQuorumRequest>(),
        decoder::<messages::ListGroupsRequest>(),
        decoder::<messages::OffsetFetchRequest>(),
        decoder::<messages::DescribeGroupsRequest>(),
        decoder::<messages::ConsumerGroupDescribeRequest>(),
        decoder::<messages::FindCoordinatorRequest>(),
        decoder::<messages::OffsetCommitRequest>(),
        decoder::<messages::DescribeAclsRequest>(),
        decoder::<messages::DescribeProducersRequest>(),
        decoder::<messages::FetchRequest>(),
        decoder::<messages::ListTransactionsRequest>(),
        decoder::<messages::DescribeTransactionsRequest>(),
        decoder::<messages::WriteTxnMarkersRequest>(),
        decoder::<messages::FetchSnapshotRequest>(),
        decoder::<messages::ElectLeadersRequest>(),
        decoder::<messages::AlterPartitionReassignmentsRequest>(),
        decoder::<messages::ListPartitionReassignmentsRequest>(),
    ];
    let found = decoders.iter().find(|(api_key, _)| *api_key == key);
    let (_, decode) = found.ok_or_else(|| MessageError::Value(format!("no API {key}")))?;
    decode(frame, version, 1)
}
