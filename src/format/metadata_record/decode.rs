//! Decodes a metadata record: its frame, and then the fields of a topic, partition, config, broker or client quota.

use std::fmt;

use smallvec::SmallVec;

use crate::format::cursor::{Cursor, FormatError};
use crate::terms::{LeaderEpoch, Uuid};

const FRAME_VERSION: u32 = 1;

const NO_LEADER_CHANGE: i32 = -2;

/// The type of a record and the version of its fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct RecordType {
    /// The API key.
    pub key: u32,
    /// The schema version. One log can contain several versions of a type.
    pub version: u32,
}

impl RecordType {
    /// Checks whether a [`MetadataRecord::Other`] is too new for krescue, and not just of a type that it does not need.
    pub(crate) fn is_unknown(self) -> bool {
        const DECODED_KEYS: [u32; 16] = [0, 1, 2, 3, 4, 5, 7, 8, 9, 12, 14, 17, 23, 24, 25, 28];
        DECODED_KEYS.contains(&self.key) || record_type_name(self.key).is_none()
    }
}

/// A metadata record, with the fields that krescue needs.
#[derive(Debug, Clone, PartialEq)]
pub enum MetadataRecord {
    /// A broker started.
    RegisterBroker(RegisterBroker),
    /// A broker was removed from the cluster.
    UnregisterBroker { broker_id: i32 },
    /// A topic was created.
    Topic { name: String, topic_id: Uuid },
    /// The full state of a partition, written at creation and in snapshots.
    Partition(PartitionRecord),
    /// A config was set or removed.
    Config(ConfigRecord),
    /// Some fields of a partition changed.
    PartitionChange(PartitionChangeRecord),
    /// A broker was fenced or unfenced (record types 7 and 8).
    FenceBroker { broker_id: i32, fenced: bool },
    /// A topic was deleted, and its configs with it.
    RemoveTopic { topic_id: Uuid },
    /// A feature's level changed; `metadata.version` is one. Level 0 removes the feature.
    FeatureLevel { name: String, level: i16 },
    /// A quota was set or removed.
    ClientQuota(ClientQuotaRecord),
    /// The eligible leader replicas of a topic were cleared. An empty name stands for all topics.
    ClearElr { topic: String },
    /// A broker was fenced or unfenced, or its log dirs changed.
    BrokerRegistrationChange(BrokerRegistrationChange),
    /// The following records take effect only at the next `EndTransaction`.
    BeginTransaction,
    /// The records since the last `BeginTransaction` take effect.
    EndTransaction,
    /// The records since the last `BeginTransaction` are discarded.
    AbortTransaction,
    /// Any other type, or an unknown version of a type above. Only the frame is decoded.
    Other(RecordType),
}

impl MetadataRecord {
    pub fn decode(value: &[u8]) -> Result<Self, FormatError> {
        let mut cursor = Cursor::new(value);
        let kind = decode_frame(&mut cursor)?;
        let record = match (kind.key, kind.version) {
            (0, 0..=4) => Self::RegisterBroker(decode_register_broker(&mut cursor, kind.version)?),
            (3, 0..=2) => Self::Partition(decode_partition(&mut cursor, kind.version)?),
            (5, 0..=2) => Self::PartitionChange(decode_partition_change(&mut cursor)?),
            (17, 0..=3) => Self::BrokerRegistrationChange(decode_registration_change(&mut cursor)?),
            _ => {
                let Some(record) = decode_untagged(&mut cursor, kind)? else {
                    return Ok(Self::Other(kind));
                };
                cursor.skip_tagged_fields()?;
                record
            }
        };
        cursor.expect_end()?;
        Ok(record)
    }

    /// Decodes only the frame of a record.
    pub fn decode_type(value: &[u8]) -> Result<RecordType, FormatError> {
        decode_frame(&mut Cursor::new(value))
    }
}

/// Decodes a type whose tagged fields krescue does not need, and stops before them. `None` is for an undecoded type.
fn decode_untagged(cursor: &mut Cursor<'_>, kind: RecordType) -> Result<Option<MetadataRecord>, FormatError> {
    Ok(Some(match (kind.key, kind.version) {
        (1, 0) => MetadataRecord::UnregisterBroker { broker_id: broker_before_epoch(cursor)? },
        (2, 0) => MetadataRecord::Topic { name: cursor.compact_string()?.to_owned(), topic_id: cursor.uuid()? },
        (4, 0) => MetadataRecord::Config(decode_config(cursor)?),
        (7 | 8, 0) => MetadataRecord::FenceBroker { broker_id: broker_before_epoch(cursor)?, fenced: kind.key == 7 },
        (9, 0) => MetadataRecord::RemoveTopic { topic_id: cursor.uuid()? },
        (12, 0) => MetadataRecord::FeatureLevel { name: cursor.compact_string()?.to_owned(), level: cursor.i16()? },
        (14, 0) => MetadataRecord::ClientQuota(decode_client_quota(cursor)?),
        (23, 0) => MetadataRecord::BeginTransaction,
        (24, 0) => MetadataRecord::EndTransaction,
        (25, 0) => MetadataRecord::AbortTransaction,
        (28, 0) => MetadataRecord::ClearElr { topic: cursor.compact_string()?.to_owned() },
        _ => return Ok(None),
    }))
}

/// Reads a broker's id, and skips the broker epoch after it.
fn broker_before_epoch(cursor: &mut Cursor<'_>) -> Result<i32, FormatError> {
    let broker_id = cursor.i32()?;
    cursor.i64()?;
    Ok(broker_id)
}

fn decode_frame(cursor: &mut Cursor<'_>) -> Result<RecordType, FormatError> {
    let frame_version = cursor.unsigned_varint()?;
    if frame_version != FRAME_VERSION {
        return Err(FormatError::UnknownVersion { version: frame_version.cast_signed(), position: 0 });
    }
    Ok(RecordType { key: cursor.unsigned_varint()?, version: cursor.unsigned_varint()? })
}

/// Returns the name of a record type in Kafka's schemas, without its `Record`.
pub(crate) fn record_type_name(key: u32) -> Option<&'static str> {
    Some(match key {
        0 => "RegisterBroker",
        1 => "UnregisterBroker",
        2 => "Topic",
        3 => "Partition",
        4 => "Config",
        5 => "PartitionChange",
        6 => "AccessControl",
        7 => "FenceBroker",
        8 => "UnfenceBroker",
        9 => "RemoveTopic",
        10 => "DelegationToken",
        11 => "UserScramCredential",
        12 => "FeatureLevel",
        14 => "ClientQuota",
        15 => "ProducerIds",
        17 => "BrokerRegistrationChange",
        18 => "AccessControlEntry",
        19 => "RemoveAccessControlEntry",
        20 => "NoOp",
        21 => "ZkMigrationState",
        22 => "RemoveUserScramCredential",
        23 => "BeginTransaction",
        24 => "EndTransaction",
        25 => "AbortTransaction",
        26 => "RemoveDelegationToken",
        27 => "RegisterController",
        28 => "ClearElr",
        29 => "UnregisterController",
        _ => return None,
    })
}

/// A list of broker ids. Up to four are stored inline, because a metadata image can have millions of partitions.
pub(crate) type BrokerIds = SmallVec<i32, 4>;
/// The ids of the log dirs of a partition's replicas.
pub(crate) type DirectoryIds = SmallVec<Uuid, 3>;

/// The type of resource that a config belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ResourceType {
    /// A topic, by its name.
    Topic,
    /// A broker by its id, or every broker: the empty name.
    Broker,
    /// Any other: loggers (8), client metrics (16), groups (32).
    Other(i8),
}

impl ResourceType {
    fn from_code(code: i8) -> Self {
        match code {
            2 => Self::Topic,
            4 => Self::Broker,
            _ => Self::Other(code),
        }
    }
}

impl fmt::Display for ResourceType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic => f.write_str("topic"),
            Self::Broker => f.write_str("broker"),
            Self::Other(8) => f.write_str("broker-logger"),
            Self::Other(16) => f.write_str("client-metrics"),
            Self::Other(32) => f.write_str("group"),
            Self::Other(code) => write!(f, "resource-{code}"),
        }
    }
}

/// One config of one resource (record type 4).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigRecord {
    pub resource_type: ResourceType,
    /// The topic name or broker id. An empty broker name means all brokers.
    pub resource_name: String,
    pub key: String,
    /// Its value; `None` removes it.
    pub value: Option<String>,
}

/// The full state of a partition (record type 3).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionRecord {
    pub topic_id: Uuid,
    pub partition: i32,
    /// The assigned replicas, with the preferred leader first.
    pub replicas: BrokerIds,
    pub isr: BrokerIds,
    /// The leader's broker id, or −1 if there is none.
    pub leader: i32,
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch, which grows with every change.
    pub partition_epoch: i32,
    /// The log dir of each replica, in their order; empty below version 1.
    pub directories: DirectoryIds,
    /// The replicas outside the ISR that can lead without data loss (KIP-966).
    pub elr: BrokerIds,
    /// The last known eligible leader replicas, used when none is left.
    pub last_known_elr: BrokerIds,
}

/// A change to a partition (record type 5). Unchanged fields are `None`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionChangeRecord {
    pub topic_id: Uuid,
    pub partition: i32,
    pub isr: Option<BrokerIds>,
    /// The new leader, or −1 for none. Every election increments the leader epoch, even if the leader stays the same.
    pub leader: Option<i32>,
    /// The assigned replicas, with the preferred leader first.
    pub replicas: Option<BrokerIds>,
    /// The log dir of each replica.
    pub directories: Option<DirectoryIds>,
    /// The replicas outside the ISR that can lead without data loss (KIP-966).
    pub elr: Option<BrokerIds>,
    /// The last known eligible leader replicas, used when none is left.
    pub last_known_elr: Option<BrokerIds>,
}

fn decode_config(cursor: &mut Cursor<'_>) -> Result<ConfigRecord, FormatError> {
    Ok(ConfigRecord {
        resource_type: ResourceType::from_code(cursor.i8()?),
        resource_name: cursor.compact_string()?.to_owned(),
        key: cursor.compact_string()?.to_owned(),
        value: cursor.compact_nullable_string()?.map(str::to_owned),
    })
}

fn decode_partition(cursor: &mut Cursor<'_>, version: u32) -> Result<PartitionRecord, FormatError> {
    let partition = cursor.i32()?;
    let topic_id = cursor.uuid()?;
    let replicas = broker_ids(cursor.compact_chunks()?);
    let isr = broker_ids(cursor.compact_chunks()?);
    let _removing_replicas = cursor.compact_chunks::<4>()?;
    let _adding_replicas = cursor.compact_chunks::<4>()?;
    let mut record = PartitionRecord {
        topic_id,
        partition,
        replicas,
        isr,
        leader: cursor.i32()?,
        leader_epoch: LeaderEpoch(cursor.i32()?),
        partition_epoch: cursor.i32()?,
        directories: match version {
            0 => DirectoryIds::new(),
            _ => directory_ids(cursor.compact_chunks()?),
        },
        elr: BrokerIds::new(),
        last_known_elr: BrokerIds::new(),
    };
    cursor.tagged_fields(|tag, field| {
        match tag {
            1 => record.elr = nullable_broker_ids(field)?.unwrap_or_default(),
            2 => record.last_known_elr = nullable_broker_ids(field)?.unwrap_or_default(),
            _ => {}
        }
        Ok(())
    })?;
    Ok(record)
}

fn decode_partition_change(cursor: &mut Cursor<'_>) -> Result<PartitionChangeRecord, FormatError> {
    let partition = cursor.i32()?;
    let topic_id = cursor.uuid()?;
    let mut record = PartitionChangeRecord {
        topic_id,
        partition,
        isr: None,
        leader: None,
        replicas: None,
        directories: None,
        elr: None,
        last_known_elr: None,
    };
    cursor.tagged_fields(|tag, field| {
        match tag {
            0 => record.isr = nullable_broker_ids(field)?,
            1 => record.leader = Some(field.i32()?).filter(|leader| *leader != NO_LEADER_CHANGE),
            2 => record.replicas = nullable_broker_ids(field)?,
            6 => record.elr = nullable_broker_ids(field)?,
            7 => record.last_known_elr = nullable_broker_ids(field)?,
            8 => record.directories = field.compact_nullable_chunks()?.map(directory_ids),
            _ => {}
        }
        Ok(())
    })?;
    Ok(record)
}

fn broker_ids(stored: &[[u8; 4]]) -> BrokerIds {
    stored.iter().copied().map(i32::from_be_bytes).collect()
}

fn directory_ids(stored: &[[u8; 16]]) -> DirectoryIds {
    stored.iter().copied().map(Uuid).collect()
}

/// An unfinished change of a partition. Its fields are set only during a reassignment or after an unclean election.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PartitionTransition {
    pub(crate) removing: BrokerIds,
    pub(crate) adding: BrokerIds,
    /// Whether the leader was elected uncleanly and has not confirmed its recovery.
    pub(crate) is_recovering: bool,
}

impl PartitionTransition {
    /// Reads the value of a `PartitionRecord`.
    pub(crate) fn from_partition_record(value: &[u8]) -> Result<Self, FormatError> {
        let (mut cursor, version) = skip_partition_id(value)?;
        let _replicas = nullable_broker_ids(&mut cursor)?;
        let _isr = nullable_broker_ids(&mut cursor)?;
        let mut transition = Self {
            removing: nullable_broker_ids(&mut cursor)?.unwrap_or_default(),
            adding: nullable_broker_ids(&mut cursor)?.unwrap_or_default(),
            is_recovering: false,
        };
        let _leader_and_epochs = cursor.bytes(12)?;
        if version > 0 {
            let _directories = cursor.compact_chunks::<16>()?;
        }
        cursor.tagged_fields(|tag, field| {
            transition.is_recovering |= tag == 0 && field.i8()? == 1;
            Ok(())
        })?;
        Ok(transition)
    }

    /// Applies the value of a `PartitionChangeRecord`.
    pub(crate) fn apply_change_record(&mut self, value: &[u8]) -> Result<(), FormatError> {
        skip_partition_id(value)?.0.tagged_fields(|tag, field| {
            match tag {
                3 => self.removing = nullable_broker_ids(field)?.unwrap_or_else(|| self.removing.clone()),
                4 => self.adding = nullable_broker_ids(field)?.unwrap_or_else(|| self.adding.clone()),
                5 => match field.i8()? {
                    -1 => {}
                    state => self.is_recovering = state == 1,
                },
                _ => {}
            }
            Ok(())
        })
    }
}

/// Skips the frame, the partition number and the topic id. Also returns the record's version.
fn skip_partition_id(value: &[u8]) -> Result<(Cursor<'_>, u32), FormatError> {
    let mut cursor = Cursor::new(value);
    let _frame_version = cursor.unsigned_varint()?;
    let _key = cursor.unsigned_varint()?;
    let version = cursor.unsigned_varint()?;
    cursor.bytes(20)?;
    Ok((cursor, version))
}

fn nullable_broker_ids(cursor: &mut Cursor<'_>) -> Result<Option<BrokerIds>, FormatError> {
    Ok(cursor.compact_nullable_chunks()?.map(broker_ids))
}

/// A broker that started (record type 0).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisterBroker {
    pub broker_id: i32,
    /// The id of this broker process. It changes at every start.
    pub incarnation_id: Uuid,
    /// The broker epoch, which is the offset of this record.
    pub broker_epoch: i64,
    /// The broker's `broker.rack`, if set.
    pub rack: Option<String>,
    pub fenced: bool,
    /// The ids of the broker's online log dirs. Empty before version 3.
    pub log_dirs: Vec<Uuid>,
    pub endpoints: Vec<EndPoint>,
    /// The highest `metadata.version` that the broker supports.
    pub highest_level: Option<i16>,
}

/// An advertised listener of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndPoint {
    pub name: String,
    /// The advertised host name or IP address.
    pub host: String,
    pub port: u16,
    /// Kafka's number of the security protocol.
    pub security_protocol: i16,
}

impl EndPoint {
    /// Returns the security protocol by name; `None` for one that is not known.
    pub fn protocol(&self) -> Option<&'static str> {
        Some(match self.security_protocol {
            0 => "PLAINTEXT",
            1 => "SSL",
            2 => "SASL_PLAINTEXT",
            3 => "SASL_SSL",
            _ => return None,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum FencingChange {
    /// The broker may serve again.
    Unfence,
    None,
    /// The broker may not serve.
    Fence,
}

/// A change to a broker's registration (record type 17).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerRegistrationChange {
    pub broker_id: i32,
    pub broker_epoch: i64,
    pub fenced: FencingChange,
    /// The ids of the broker's online log dirs. Empty if they did not change.
    pub log_dirs: Vec<Uuid>,
}

fn decode_register_broker(cursor: &mut Cursor<'_>, version: u32) -> Result<RegisterBroker, FormatError> {
    let broker_id = cursor.i32()?;
    if version >= 2 {
        let _is_migrating_from_zookeeper = cursor.bool()?;
    }
    let incarnation_id = cursor.uuid()?;
    let broker_epoch = cursor.i64()?;
    let endpoints = cursor.compact_array(decode_end_point)?;
    let highest_level = cursor.compact_array(highest_metadata_version)?.into_iter().flatten().next();
    let rack = cursor.compact_nullable_string()?.map(str::to_owned);
    let fenced = cursor.bool()?;
    if version >= 1 {
        let _is_in_controlled_shutdown = cursor.bool()?;
    }
    let mut log_dirs = vec![];
    cursor.tagged_fields(|tag, field| {
        if tag == 0 {
            log_dirs = field.compact_array(Cursor::uuid)?;
        }
        Ok(())
    })?;
    Ok(RegisterBroker { broker_id, incarnation_id, broker_epoch, rack, fenced, log_dirs, endpoints, highest_level })
}

fn decode_registration_change(cursor: &mut Cursor<'_>) -> Result<BrokerRegistrationChange, FormatError> {
    let broker_id = cursor.i32()?;
    let broker_epoch = cursor.i64()?;
    let mut fenced = FencingChange::None;
    let mut log_dirs = vec![];
    cursor.tagged_fields(|tag, field| {
        match tag {
            0 => {
                fenced = match field.i8()? {
                    -1 => FencingChange::Unfence,
                    1 => FencingChange::Fence,
                    _ => FencingChange::None,
                }
            }
            2 => log_dirs = field.compact_array(Cursor::uuid)?,
            _ => {}
        }
        Ok(())
    })?;
    Ok(BrokerRegistrationChange { broker_id, broker_epoch, fenced, log_dirs })
}

fn decode_end_point(cursor: &mut Cursor<'_>) -> Result<EndPoint, FormatError> {
    let name = cursor.compact_string()?.to_owned();
    let host = cursor.compact_string()?.to_owned();
    let port = cursor.u16()?;
    let security_protocol = cursor.i16()?;
    cursor.skip_tagged_fields()?;
    Ok(EndPoint { name, host, port, security_protocol })
}

fn highest_metadata_version(cursor: &mut Cursor<'_>) -> Result<Option<i16>, FormatError> {
    let name = cursor.compact_string()?;
    let _lowest = cursor.i16()?;
    let highest = cursor.i16()?;
    cursor.skip_tagged_fields()?;
    Ok((name == "metadata.version").then_some(highest))
}

/// The subject of a quota, as pairs of entity type (`user`, `client-id`, `ip`) and name. A missing name means the
/// default.
pub(crate) type QuotaEntity = Vec<(String, Option<String>)>;

/// One quota of one entity (record type 14).
#[derive(Debug, Clone, PartialEq)]
pub struct ClientQuotaRecord {
    /// The subject of the quota, sorted by entity type.
    pub entity: QuotaEntity,
    /// The name of the quota, such as `producer_byte_rate`.
    pub key: String,
    /// Its value; `None` removes it.
    pub value: Option<f64>,
}

fn decode_client_quota(cursor: &mut Cursor<'_>) -> Result<ClientQuotaRecord, FormatError> {
    let mut entity = cursor.compact_array(|part| {
        let kind = part.compact_string()?.to_owned();
        let name = part.compact_nullable_string()?.map(str::to_owned);
        part.skip_tagged_fields()?;
        Ok((kind, name))
    })?;
    entity.sort();
    let key = cursor.compact_string()?.to_owned();
    let value = f64::from_be_bytes(cursor.array()?);
    let is_removed = cursor.bool()?;
    Ok(ClientQuotaRecord { entity, key, value: (!is_removed).then_some(value) })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::format::metadata_record::encode;
    use crate::format::testing::hex;

    #[test]
    fn records_are_decoded_by_their_type() {
        // Built from Kafka's schemas. Real logs are in tests/golden.
        let topic = hex("01 02 00 05 73697a65 0011223344556677 8899aabbccddeeff 00");
        assert_eq!(
            MetadataRecord::decode(&topic),
            Ok(MetadataRecord::Topic {
                name: "size".to_owned(),
                topic_id: Uuid([
                    0, 0x11, 0x22, 0x33, 0x44, 0x55, 0x66, 0x77, 0x88, 0x99, 0xaa, 0xbb, 0xcc, 0xdd, 0xee, 0xff
                ]),
            })
        );
        let feature = hex("01 0c 00 11 6d657461646174612e76657273696f6e 001e 00");
        assert_eq!(
            MetadataRecord::decode(&feature),
            Ok(MetadataRecord::FeatureLevel { name: "metadata.version".to_owned(), level: 30 })
        );
        let kind = RecordType { key: 20, version: 0 };
        assert_eq!(MetadataRecord::decode(&hex("01 14 00 00")), Ok(MetadataRecord::Other(kind)));
    }

    #[test]
    fn a_newer_version_is_identified_by_its_frame() {
        let kind = RecordType { key: 3, version: 9 };
        assert_eq!(MetadataRecord::decode(&[1, 3, 9, 77]), Ok(MetadataRecord::Other(kind)));
    }

    #[test]
    fn another_frame_and_trailing_bytes_are_errors() {
        assert!(matches!(MetadataRecord::decode(&[0, 2, 0]), Err(FormatError::UnknownVersion { version: 0, .. })));
        assert!(matches!(
            MetadataRecord::decode(&[1, 23, 0, 0, 7]),
            Err(FormatError::TrailingBytes { count: 1, position: 4 })
        ));
    }

    proptest! {
        #[test]
        fn any_value_is_decoded_without_a_panic(key in 0..30_u8, version in 0..5_u8, mut bytes: Vec<u8>) {
            let _ = MetadataRecord::decode(&bytes);
            bytes.splice(..0, [1, key, version]);
            let _ = MetadataRecord::decode(&bytes);
        }
    }

    #[test]
    fn a_partition_has_directories_from_version_1_on() {
        let body = "00000002 00112233445566778899aabbccddeeff 02 00000001 02 00000001 01 01 \
                    00000001 00000003 00000004";
        let decode =
            |version: &str, tail: &str| MetadataRecord::decode(&hex(&format!("01 03 {version} {body} {tail}")));
        let Ok(MetadataRecord::Partition(old)) = decode("00", "00") else {
            panic!("no partition");
        };
        assert_eq!((old.partition, old.leader, old.leader_epoch), (2, 1, LeaderEpoch(3)));
        assert_eq!((old.replicas.to_vec(), old.isr.to_vec()), (vec![1], vec![1]));
        let directory = "ffeeddccbbaa99887766554433221100";
        let Ok(MetadataRecord::Partition(new)) = decode("01", &format!("02 {directory} 01 00 01 01")) else {
            panic!("no partition");
        };
        assert_eq!(*new.directories, [Uuid(hex(directory).try_into().unwrap())]);
    }

    #[test]
    fn a_change_contains_only_the_changed_fields() {
        let change = |tagged: &str| {
            let head = "01 05 00 00000002 00112233445566778899aabbccddeeff";
            match MetadataRecord::decode(&hex(&format!("{head} {tagged}"))) {
                Ok(MetadataRecord::PartitionChange(change)) => change,
                other => panic!("{other:?}"),
            }
        };
        let nothing = change("00");
        assert_eq!((nothing.isr, nothing.leader, nothing.replicas), (None, None, None));
        let both = change("02 00 05 02 00000001 01 04 ffffffff");
        assert_eq!((both.isr, both.leader), (Some(vec![1].into()), Some(-1)));
        assert_eq!(change("01 01 04 fffffffe").leader, None);
    }

    #[test]
    fn a_null_value_removes_a_config() {
        let config = |text: &str| match MetadataRecord::decode(&hex(text)) {
            Ok(MetadataRecord::Config(config)) => config,
            other => panic!("{other:?}"),
        };
        let set = config("01 04 00 02 02 74 0b 7365676d656e742e6d73 03 3130 00");
        assert_eq!(set.resource_type, ResourceType::Topic);
        assert_eq!((set.resource_name.as_str(), set.value.as_deref()), ("t", Some("10")));
        let removed = config("01 04 00 04 01 02 61 00 00");
        assert_eq!(removed.resource_type, ResourceType::Broker);
        assert_eq!((removed.resource_name.as_str(), removed.value), ("", None));
    }

    const ID: &str = "00000002 00112233445566778899aabbccddeeff";

    #[test]
    fn a_partition_with_every_field_is_encoded_as_it_was_read() {
        let directory = "ffeeddccbbaa99887766554433221100";
        let value = hex(&format!(
            "01 03 02 {ID} 03 00000001 00000002 02 00000001 02 00000001 02 00000002 00000001 00000003 00000004 \
             03 {directory} {directory} 03 00 01 01 01 05 02 00000002 02 05 02 00000001"
        ));
        let Ok(MetadataRecord::Partition(record)) = MetadataRecord::decode(&value) else {
            panic!("no partition");
        };
        let transition = PartitionTransition::from_partition_record(&value).unwrap();
        assert_eq!((&*transition.removing, &*transition.adding), (&[1][..], &[2][..]));
        assert_eq!(encode::partition(&record, &transition), value);
    }

    #[test]
    fn a_change_replaces_only_its_own_fields() {
        let mut transition = PartitionTransition::default();
        let mut change = |tags: &str| {
            transition.apply_change_record(&hex(&format!("01 05 00 {ID} {tags}"))).unwrap();
            (transition.adding.to_vec(), transition.is_recovering)
        };
        assert_eq!(change("02 04 05 02 00000007 05 01 01"), (vec![7], true));
        assert_eq!(change("00"), (vec![7], true));
        assert_eq!(change("02 04 01 01 05 01 00"), (vec![], false));
    }

    #[test]
    fn log_dirs_are_tagged() {
        let value = hex("01 00 03 00000001 00 00112233445566778899aabbccddeeff 0000000000000005 \
             02 0a 504c41494e54455854 0a 3132372e302e302e31 2384 0000 00 01 00 01 00 \
             01 00 11 02 ffeeddccbbaa99887766554433221100");
        let Ok(MetadataRecord::RegisterBroker(broker)) = MetadataRecord::decode(&value) else {
            panic!("{:?}", MetadataRecord::decode(&value));
        };
        assert_eq!((broker.broker_id, broker.broker_epoch), (1, 5));
        assert!(broker.fenced);
        assert_eq!(broker.log_dirs.len(), 1);
        let [listener] = broker.endpoints.as_slice() else {
            panic!("{broker:?}");
        };
        assert_eq!((listener.name.as_str(), listener.port), ("PLAINTEXT", 9092));
        assert_eq!(listener.host, "127.0.0.1");
        assert_eq!(listener.protocol(), Some("PLAINTEXT"));
    }

    #[test]
    fn a_change_may_only_unfence() {
        let value = hex("01 11 00 00000001 0000000000000005 01 00 01 ff");
        let Ok(MetadataRecord::BrokerRegistrationChange(change)) = MetadataRecord::decode(&value) else {
            panic!("{:?}", MetadataRecord::decode(&value));
        };
        assert_eq!(change.fenced, FencingChange::Unfence);
        assert_eq!(change.log_dirs, []);
    }

    #[test]
    fn a_quota_names_its_entity_and_may_be_removed() {
        let head = "01 0e 00 02 05 75736572 04 626f62 00 04 616263 3ff0000000000000";
        let decode = |tail: &str| match MetadataRecord::decode(&hex(&format!("{head} {tail}"))) {
            Ok(MetadataRecord::ClientQuota(quota)) => quota,
            other => panic!("{other:?}"),
        };
        let quota = decode("00 00");
        assert_eq!(quota.entity, [("user".to_owned(), Some("bob".to_owned()))]);
        assert_eq!((quota.key.as_str(), quota.value), ("abc", Some(1.0)));
        assert_eq!(decode("01 00").value, None);
    }
}
