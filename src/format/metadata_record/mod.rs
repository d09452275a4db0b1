//! The records of KRaft's metadata, in the log and the snapshots of `__cluster_metadata-0`.
//!
//! ```text
//! value  frame version  uvarint   1
//!        type           uvarint   the API key of the record
//!        version        uvarint
//!        fields                   flexible, see `format::cursor`; nothing may follow them
//! ```
//!
//! The key is null. Only records about topics, configs, replicas and brokers are decoded, never credentials.

mod control;
mod decode;
pub(crate) mod encode;

pub(crate) use control::Voter;
pub(crate) use decode::{
    BrokerIds, BrokerRegistrationChange, ClientQuotaRecord, ConfigRecord, DirectoryIds, EndPoint, FencingChange,
    PartitionChangeRecord, PartitionRecord, PartitionTransition, QuotaEntity, RecordType, RegisterBroker, ResourceType,
    record_type_name,
};

pub use control::{decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters};
pub use decode::MetadataRecord;
