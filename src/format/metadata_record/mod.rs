//! The records of KRaft's metadata, in the log and the snapshots of `__cluster_metadata-0`.
//!
//! ```text
//! value  frame version  uvarint   1
//!        type           uvarint   the API key of the record
//!        version        uvarint
//!        fields                   flexible, see `format::compact`; nothing may follow them
//! ```
//!
//! The key is null. Only records about topics, configs, replicas and brokers are decoded, never credentials.

mod broker;
mod control;
pub(crate) mod encode;
mod frame;
mod quota;
mod topic;
mod transition;

pub(crate) use broker::{BrokerRegistrationChange, EndPoint, FencingChange, RegisterBroker};
pub(crate) use control::Voter;
pub use control::{decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters};
pub use frame::MetadataRecord;
pub(crate) use frame::{RecordType, record_type_name};
pub(crate) use quota::{ClientQuotaRecord, QuotaEntity};
pub(crate) use topic::{BrokerIds, ConfigRecord, DirectoryIds, PartitionChangeRecord, PartitionRecord, ResourceType};
pub(crate) use transition::Transition;
