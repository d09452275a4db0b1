//! The public items of `krescue::format` at commit `b715774f`. Generated: do not edit.

use krescue::client::{MessageError};
use krescue::disk::{UnpackError};
use krescue::format::{Cursor, FormatError};
use krescue::format::archive::{ArchiveError, Entries, Entry, Node};
use krescue::format::batch::{Frame, FrameEnd};
use krescue::format::checkpoint::{CheckpointError, CheckpointFailure};
use krescue::format::compression::{Compression, DecompressError, Lz4Header};
use krescue::format::connect_record::{ConnectStatus, SourcePosition};
use krescue::format::control_record::{ControlError, ControlType, EndTransactionMarker, FatalControl, InvalidControl};
use krescue::format::file_name::{DirName, FileKind, PartitionFile};
use krescue::format::group_record::{ClassicGroupValue, GroupRecordKey, OffsetCommitValue};
use krescue::format::leader_epoch_checkpoint::{EpochEntry};
use krescue::format::legacy_message::{LegacyError, LegacyHeader, LegacyMessage, NewMessage};
use krescue::format::meta_properties::{MetaProperties, MetaPropertiesError, MetaPropertiesVersion};
use krescue::format::metadata_record::{BrokerIds, BrokerRegistrationChange, ClientQuotaRecord, ConfigRecord,
    DirectoryIds, EndPoint, FencingChange, LeaderChange, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    QuotaEntity, RecordType, RegisterBroker, ResourceType, SnapshotHeader, Voter};
use krescue::format::mirror_record::{Heartbeat, MirrorCheckpoint, MirrorCheckpointKey, OffsetSync};
use krescue::format::offset_checkpoint::{OffsetCheckpoint};
use krescue::format::offset_index::{OffsetEntry};
use krescue::format::partition_metadata::{PartitionMetadata, PartitionMetadataError};
use krescue::format::producer_snapshot::{SnapshotEntry, SnapshotError};
use krescue::format::properties::{MalformedEscape, Properties, Property};
use krescue::format::quorum_state::{QuorumState, QuorumStateError};
use krescue::format::record::{NewRecord, Record, RecordError, Records};
use krescue::format::record_batch::{Attributes, Batch, BatchError, BatchHeader, TimestampType, UncheckedBatch};
use krescue::format::text::{HostOutput, Part, TextDecoder, TextError};
use krescue::format::time_index::{TimeEntry};
use krescue::format::txn_index::{AbortedTxn};
use krescue::log::{EpochStart};
use krescue::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition, Uuid};
use smallvec::{SmallVec};
use std::borrow::{Cow};
use std::collections::{BTreeMap};
use std::error::{Error};
use std::fmt::{Debug, Display};
use std::hash::{Hash};

use crate::released::pins::Auto;

items!(krescue: format);
items!(krescue::format: Cursor, FormatError, archive, argument, batch, checkpoint, checksum, clean_shutdown, compact,
    compression, connect_record, control_record, cursor, file_name, group_record, java, leader_epoch_checkpoint,
    legacy_message, meta_properties, metadata_record, mirror_record, offset_checkpoint, offset_index,
    partition_metadata, plain, producer_snapshot, properties, quantity, quorum_state, record, record_batch, text,
    time_index, transaction_record, txn_index, zeros);
items!(krescue::format::archive: ArchiveError, Entries, Entry, Node, entries);
items!(krescue::format::argument: parse_duration_ms, parse_partition, parse_percent, parse_time);
items!(krescue::format::batch: Frame, FrameEnd, HEADER_UP_TO_MAGIC, LOG_OVERHEAD, LOG_OVERHEAD_I64, MIN_LENGTH, frame);
items!(krescue::format::checkpoint: CheckpointError, CheckpointFailure);
items!(krescue::format::checksum: LANES, crc32, crc32_append, crc32c, crc32c_append, crc32c_each, side_by_side_up_to);
items!(krescue::format::clean_shutdown: encode, parse_broker_epoch);
items!(krescue::format::compression: Compression, DecompressError, Lz4Header, decompress);
items!(krescue::format::connect_record: ConnectStatus, SourcePosition, connect_status, connector_config);
items!(krescue::format::control_record: ControlError, ControlType, EndTransactionMarker, FatalControl, InvalidControl,
    decode_end_txn_marker);
items!(krescue::format::cursor: Cursor, FormatError, put_unsigned_varint, put_unsigned_varlong, put_varint,
    put_varlong);
items!(krescue::format::file_name: CLEANED_SUFFIX, CLEANER_CHECKPOINT, CLEAN_SHUTDOWN_MARKER, DELETED_SUFFIX, DirName,
    FileKind, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, LOCK, LOG_START_CHECKPOINT, METADATA_TOPIC,
    META_PROPERTIES, PARTITION_METADATA, PartitionFile, QUORUM_STATE, RECOVERY_POINT_CHECKPOINT, REMOTE_LOG_INDEX_CACHE,
    SWAP_SUFFIX, delete_dir_name, leading_offset, metadata_snapshot_name, segment_file_name);
items!(krescue::format::group_record: ClassicGroupValue, GroupRecordKey, OffsetCommitValue, partition_of_group);
items!(krescue::format::java: is_whitespace, lines, parse_i32, parse_i64, parse_uuid, split_whitespace);
items!(krescue::format::leader_epoch_checkpoint: EpochEntry, encode, parse);
items!(krescue::format::legacy_message: LegacyError, LegacyHeader, LegacyMessage, MIN_LEN, NewMessage, base_offset,
    crc_matches, messages);
items!(krescue::format::meta_properties: MetaProperties, MetaPropertiesError, MetaPropertiesVersion);
items!(krescue::format::metadata_record: BrokerIds, BrokerRegistrationChange, ClientQuotaRecord, ConfigRecord,
    DirectoryIds, EndPoint, FencingChange, LeaderChange, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    QuotaEntity, RecordType, RegisterBroker, ResourceType, SnapshotHeader, Voter, decode_kraft_version,
    decode_leader_change, decode_snapshot_header, decode_voters, record_type_name);
items!(krescue::format::mirror_record: Heartbeat, MirrorCheckpoint, MirrorCheckpointKey, OffsetSync);
items!(krescue::format::offset_checkpoint: OffsetCheckpoint);
items!(krescue::format::offset_index: ENTRY_LEN, OffsetEntry, decode, encode);
items!(krescue::format::partition_metadata: PartitionMetadata, PartitionMetadataError);
items!(krescue::format::plain: put_string);
items!(krescue::format::producer_snapshot: ENTRY_LEN, HEADER_LEN, SnapshotEntry, SnapshotError, VERSION, decode,
    encode);
items!(krescue::format::properties: MalformedEscape, Properties, Property);
items!(krescue::format::quantity: parse_rate, parse_size, size_text);
items!(krescue::format::quorum_state: QuorumState, QuorumStateError);
items!(krescue::format::record: NewRecord, Record, RecordError, Records, plain_records);
items!(krescue::format::record_batch: Attributes, Batch, BatchError, BatchHeader, HEADER_LEN, MAGIC, TimestampType,
    UncheckedBatch, crc_matches, encode_batch, increment_sequence);
items!(krescue::format::text: HostOutput, Part, TextDecoder, TextError, decode, host_output, parts, without_colors);
items!(krescue::format::time_index: ENTRY_LEN, TimeEntry, decode, encode);
items!(krescue::format::transaction_record: transactional_id);
items!(krescue::format::txn_index: AbortedTxn, ENTRY_LEN, VERSION, decode, encode);
items!(krescue::format::zeros: are_zeros, len_before_zeros);

alias!(where['a] krescue::format::cursor::Cursor<'a> = Cursor<'a>);
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for Cursor<'a> {});
signature!(where['a] <Cursor<'a>>::bool => fn(&mut Cursor<'a>) -> Result<bool, FormatError>);
compiles!(fn pin<'a, T>(this: &mut Cursor<'a>, item: impl FnMut(&mut Cursor<'a>) -> Result<T, FormatError>) ->
    Result<Vec<T>, FormatError> { <Cursor<'a>>::compact_array::<T>(this, item) });
compiles!(fn pin<'a, const N: usize>(this: &mut Cursor<'a>) -> Result<&'a [[u8; N]], FormatError> {
    <Cursor<'a>>::compact_chunks::<N>(this) });
compiles!(fn pin<'a, const N: usize>(this: &mut Cursor<'a>) -> Result<Option<&'a [[u8; N]]>, FormatError> {
    <Cursor<'a>>::compact_nullable_chunks::<N>(this) });
signature!(where['a] <Cursor<'a>>::compact_nullable_string => fn(&mut Cursor<'a>) -> Result<Option<&'a str>,
    FormatError>);
signature!(where['a] <Cursor<'a>>::compact_string => fn(&mut Cursor<'a>) -> Result<&'a str, FormatError>);
signature!(where['a] <Cursor<'a>>::expect_end => fn(&Cursor<'a>) -> Result<(), FormatError>);
signature!(where['a] <Cursor<'a>>::skip_tagged_fields => fn(&mut Cursor<'a>) -> Result<(), FormatError>);
compiles!(fn pin<'a>(this: &mut Cursor<'a>, field: impl FnMut(u32, &mut Cursor<'a>) -> Result<(), FormatError>) ->
    Result<(), FormatError> { <Cursor<'a>>::tagged_fields(this, field) });
signature!(where['a] <Cursor<'a>>::uuid => fn(&mut Cursor<'a>) -> Result<Uuid, FormatError>);
compiles!(fn pin<'a, const N: usize>(this: &mut Cursor<'a>) -> Result<[u8; N], FormatError> {
    <Cursor<'a>>::array::<N>(this) });
signature!(where['a] <Cursor<'a>>::bytes => fn(&mut Cursor<'a>, usize) -> Result<&'a [u8], FormatError>);
signature!(where['a] <Cursor<'a>>::i16 => fn(&mut Cursor<'a>) -> Result<i16, FormatError>);
signature!(where['a] <Cursor<'a>>::i32 => fn(&mut Cursor<'a>) -> Result<i32, FormatError>);
signature!(where['a] <Cursor<'a>>::i64 => fn(&mut Cursor<'a>) -> Result<i64, FormatError>);
signature!(where['a] <Cursor<'a>>::i8 => fn(&mut Cursor<'a>) -> Result<i8, FormatError>);
signature!(where['a] <Cursor<'a>>::is_empty => fn(&Cursor<'a>) -> bool);
signature!(where['a] <Cursor<'a>>::new => fn(&'a [u8]) -> Cursor<'a>);
signature!(where['a] <Cursor<'a>>::position => fn(&Cursor<'a>) -> usize);
signature!(where['a] <Cursor<'a>>::remaining => fn(&Cursor<'a>) -> usize);
signature!(where['a] <Cursor<'a>>::rest => fn(&Cursor<'a>) -> &'a [u8]);
signature!(where['a] <Cursor<'a>>::u16 => fn(&mut Cursor<'a>) -> Result<u16, FormatError>);
signature!(where['a] <Cursor<'a>>::u32 => fn(&mut Cursor<'a>) -> Result<u32, FormatError>);
signature!(where['a] <Cursor<'a>>::unsigned_varint => fn(&mut Cursor<'a>) -> Result<u32, FormatError>);
signature!(where['a] <Cursor<'a>>::unsigned_varlong => fn(&mut Cursor<'a>) -> Result<u64, FormatError>);
signature!(where['a] <Cursor<'a>>::varint => fn(&mut Cursor<'a>) -> Result<i32, FormatError>);
signature!(where['a] <Cursor<'a>>::varlong => fn(&mut Cursor<'a>) -> Result<i64, FormatError>);
signature!(where['a] <Cursor<'a>>::nullable_string => fn(&mut Cursor<'a>) -> Result<Option<&'a str>, FormatError>);
signature!(where['a] <Cursor<'a>>::plain_length => fn(&mut Cursor<'a>) -> Result<Option<usize>, FormatError>);
signature!(where['a] <Cursor<'a>>::sized_bytes => fn(&mut Cursor<'a>) -> Result<&'a [u8], FormatError>);
signature!(where['a] <Cursor<'a>>::string => fn(&mut Cursor<'a>) -> Result<&'a str, FormatError>);

variants!(FormatError { Torn { needed: usize, available: usize, position: usize }, InvalidVarint { position: usize },
    InvalidLength { length: i64, position: usize }, InvalidUtf8 { position: usize }, UnexpectedNull { position: usize },
    UnknownVersion { version: i32, position: usize }, TrailingBytes { count: usize, position: usize } });
alias!(krescue::format::cursor::FormatError = FormatError);
implements!(MessageError: From<FormatError>);
implements!(FormatError: Auto + Clone + Copy + Debug + Display + Eq + Error + PartialEq);
implements!(LegacyError: From<FormatError>);
implements!(SnapshotError: From<FormatError>);

variants!(ArchiveError { Torn { position: usize }, Checksum { position: usize }, Number { position: usize }, Name {
    position: usize }, Kind { position: usize, kind: u8 } });
implements!(UnpackError: From<ArchiveError>);
implements!(ArchiveError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

compiles!(trait Pinned<'a>: Auto + Clone + Debug + Iterator<Item = Result<Entry<'a>, ArchiveError>> {} impl<'a>
    Pinned<'a> for Entries<'a> {});

fields!(where['a] Entry<'a> { path: Cow<'a, str>, node: Node<'a>, mode: u32, modified: u64 });
compiles!(trait Pinned: Auto + Clone + Debug + Eq + PartialEq {} impl<'a> Pinned for Entry<'a> {});

variants!(where['a] Node<'a> { Directory, File { length: u64, parts: Vec<(u64, &'a [u8])> } });
compiles!(trait Pinned: Auto + Clone + Debug + Eq + PartialEq {} impl<'a> Pinned for Node<'a> {});

signature!(krescue::format::archive::entries => fn(&[u8]) -> Entries<'_>);

signature!(krescue::format::argument::parse_duration_ms => fn(&str) -> Result<i64, String>);

signature!(krescue::format::argument::parse_partition => fn(&str) -> Result<TopicPartition, String>);

signature!(krescue::format::argument::parse_percent => fn(&str) -> Result<u16, String>);

signature!(krescue::format::argument::parse_time => fn(&str) -> Result<Timestamp, String>);

fields!(Frame { offset: Offset, size: u64, magic: i8 });
implements!(Frame: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(Frame::is_legacy => fn(&Frame) -> bool);

variants!(FrameEnd { EndOfLog, TooSmall { size: i32 } });
implements!(FrameEnd: Auto + Clone + Copy + Debug + Eq + PartialEq);

constant!(krescue::format::batch::HEADER_UP_TO_MAGIC => usize);

constant!(krescue::format::batch::LOG_OVERHEAD => usize);

constant!(krescue::format::batch::LOG_OVERHEAD_I64 => i64);

constant!(krescue::format::batch::MIN_LENGTH => i32);

signature!(krescue::format::batch::frame => fn(&[u8], u64) -> Result<Frame, FrameEnd>);

variants!(CheckpointError { NotUtf8, Version { version: i32 }, MalformedLine { number: usize, line: String }, Count {
    expected: i32, found: usize }, NegativeCount { count: i32 }, NotANumber { number: usize, text: String },
    NegativeEpoch { number: usize, epoch: i32, start_offset: i64 } });
implements!(CheckpointError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);
signature!(CheckpointError::failure => fn(&CheckpointError) -> CheckpointFailure);
signature!(CheckpointError::kafka_text => fn(&CheckpointError, &str) -> String);

variants!(CheckpointFailure { Io, IllegalArgument });
implements!(CheckpointFailure: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

constant!(krescue::format::checksum::LANES => usize);

signature!(krescue::format::checksum::crc32 => fn(&[u8]) -> u32);

signature!(krescue::format::checksum::crc32_append => fn(u32, &[u8]) -> u32);

signature!(krescue::format::checksum::crc32c => fn(&[u8]) -> u32);

signature!(krescue::format::checksum::crc32c_append => fn(u32, &[u8]) -> u32);

signature!(krescue::format::checksum::crc32c_each => fn([&[u8]; 4]) -> [u32; 4]);

signature!(krescue::format::checksum::side_by_side_up_to => fn() -> usize);

signature!(krescue::format::clean_shutdown::encode => fn(i64) -> Vec<u8>);

signature!(krescue::format::clean_shutdown::parse_broker_epoch => fn(&[u8]) -> Option<i64>);

variants!(Compression { None, Gzip, Snappy, Lz4, Zstd });
implements!(Compression: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);
signature!(Compression::from_id => fn(u8) -> Result<Compression, u8>);
signature!(Compression::id => fn(Compression) -> u8);

variants!(DecompressError { Corrupt { codec: Compression, detail: String }, TooLarge { codec: Compression, cap: usize }
    });
implements!(DecompressError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);
implements!(LegacyError: From<DecompressError>);
implements!(RecordError: From<DecompressError>);

variants!(Lz4Header { Checked, Unreliable });
implements!(Lz4Header: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::format::compression::decompress => fn(Compression, Lz4Header, &[u8], usize) -> Result<Vec<u8>,
    DecompressError>);

fields!(ConnectStatus { state: String, trace: Option<String>, worker_id: String, version: Option<String> });
implements!(ConnectStatus: Auto + Clone + Debug + Eq + PartialEq);

fields!(SourcePosition { connector: String, cluster: String, topic: String, partition: i32, offset: Option<Offset> });
implements!(SourcePosition: Auto + Clone + Debug + Eq + PartialEq);
signature!(SourcePosition::parse => fn(&[u8], Option<&[u8]>) -> Option<SourcePosition>);

signature!(krescue::format::connect_record::connect_status => fn(&[u8], Option<&[u8]>) -> Option<(String, Option<i32>,
    Option<ConnectStatus>)>);

signature!(krescue::format::connect_record::connector_config => fn(&[u8], Option<&[u8]>) -> Option<(String,
    Option<BTreeMap<String, String>>)>);

variants!(ControlError { Invalid { 0: InvalidControl }, Fatal { 0: FatalControl } });
implements!(ControlError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

variants!(ControlType { Abort, Commit, LeaderChange, SnapshotHeader, SnapshotFooter, KRaftVersion, KRaftVoters, Unknown
    { 0: i16 } });
implements!(ControlType: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);
signature!(ControlType::decode_key => fn(&[u8]) -> Result<ControlType, InvalidControl>);
signature!(ControlType::encode_key => fn(ControlType) -> [u8; 4]);
signature!(ControlType::from_id => fn(i16) -> ControlType);
signature!(ControlType::id => fn(ControlType) -> i16);

fields!(EndTransactionMarker { control_type: ControlType, coordinator_epoch: i32, timestamp: Timestamp });
implements!(EndTransactionMarker: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(EndTransactionMarker::encode_value => fn(&EndTransactionMarker) -> [u8; 6]);

variants!(FatalControl { NotAMarker { 0: ControlType }, UnknownCodec { 0: u8 }, EndlessLength, Decompress { 0:
    RecordError }, NullKey, NullValue, ShortBatch });
implements!(FatalControl: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

variants!(InvalidControl { Record { 0: RecordError }, ShortKey { length: usize }, KeyVersion { version: i16 },
    ShortValue { length: usize }, ValueVersion { version: i16 } });
implements!(InvalidControl: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

signature!(krescue::format::control_record::decode_end_txn_marker => fn(&[u8]) -> Result<Option<EndTransactionMarker>,
    ControlError>);

signature!(krescue::format::cursor::put_unsigned_varint => fn(&mut Vec<u8>, u32));

signature!(krescue::format::cursor::put_unsigned_varlong => fn(&mut Vec<u8>, u64));

signature!(krescue::format::cursor::put_varint => fn(&mut Vec<u8>, i32));

signature!(krescue::format::cursor::put_varlong => fn(&mut Vec<u8>, i64));

constant!(krescue::format::file_name::CLEANED_SUFFIX => &'static str);

constant!(krescue::format::file_name::CLEANER_CHECKPOINT => &'static str);

constant!(krescue::format::file_name::CLEAN_SHUTDOWN_MARKER => &'static str);

constant!(krescue::format::file_name::DELETED_SUFFIX => &'static str);

variants!(DirName { Normal { 0: TopicPartition }, Future { 0: TopicPartition }, Delete { 0: TopicPartition }, Stray { 0:
    TopicPartition }, RemoteLogIndexCache, Invalid });
implements!(DirName: Auto + Clone + Debug + Eq + Hash + PartialEq);
signature!(DirName::is_cluster_metadata => fn(&DirName) -> bool);
signature!(DirName::parse => fn(&str) -> DirName);
signature!(DirName::partition => for<'this> fn(&'this DirName) -> Option<&'this TopicPartition>);

variants!(FileKind { Log, Index, TimeIndex, TxnIndex, Snapshot });
implements!(FileKind: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);
constant!(FileKind::ALL => [FileKind; 5]);
signature!(FileKind::is_index => fn(FileKind) -> bool);
signature!(FileKind::suffix => fn(FileKind) -> &'static str);

constant!(krescue::format::file_name::HIGH_WATERMARK_CHECKPOINT => &'static str);

constant!(krescue::format::file_name::LEADER_EPOCH_CHECKPOINT => &'static str);

constant!(krescue::format::file_name::LOCK => &'static str);

constant!(krescue::format::file_name::LOG_START_CHECKPOINT => &'static str);

constant!(krescue::format::file_name::METADATA_TOPIC => &'static str);

constant!(krescue::format::file_name::META_PROPERTIES => &'static str);

constant!(krescue::format::file_name::PARTITION_METADATA => &'static str);

variants!(PartitionFile { Segment { offset: Offset, kind: FileKind }, Deleted, Cleaned { offset: Offset, kind:
    Option<FileKind> }, Swap { offset: Offset, kind: Option<FileKind> }, LeaderEpochCheckpoint, PartitionMetadata,
    MetadataSnapshot { end_offset: Offset, epoch: LeaderEpoch }, MetadataSnapshotDeleted, MetadataSnapshotPart,
    QuorumState, Other, BadNumber });
implements!(PartitionFile: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(PartitionFile::is_log => fn(&PartitionFile) -> bool);
signature!(PartitionFile::parse => fn(&str) -> PartitionFile);

constant!(krescue::format::file_name::QUORUM_STATE => &'static str);

constant!(krescue::format::file_name::RECOVERY_POINT_CHECKPOINT => &'static str);

constant!(krescue::format::file_name::REMOTE_LOG_INDEX_CACHE => &'static str);

constant!(krescue::format::file_name::SWAP_SUFFIX => &'static str);

signature!(krescue::format::file_name::delete_dir_name => fn(&TopicPartition, &str) -> String);

signature!(krescue::format::file_name::leading_offset => fn(&str) -> Option<Offset>);

signature!(krescue::format::file_name::metadata_snapshot_name => fn(Offset, LeaderEpoch) -> String);

signature!(krescue::format::file_name::segment_file_name => fn(Offset, FileKind) -> String);

fields!(where['a] ClassicGroupValue<'a> { protocol_type: &'a str, generation: i32, current_state_timestamp:
    Option<Timestamp>, members: Vec<&'a str> });
compiles!(trait Pinned: Auto + Clone + Debug + Eq + PartialEq {} impl<'a> Pinned for ClassicGroupValue<'a> {});
signature!(where['a] <ClassicGroupValue<'a>>::decode => fn(&'a [u8]) -> Result<ClassicGroupValue<'a>, FormatError>);

variants!(where['a] GroupRecordKey<'a> { Commit { group: &'a str, topic: &'a str, partition: i32 }, Classic { group: &'a
    str }, Consumer { group: &'a str }, Member { group: &'a str, member: &'a str }, Other { version: i16 } });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for GroupRecordKey<'a> {});
signature!(where['a] <GroupRecordKey<'a>>::decode => fn(&'a [u8]) -> Result<GroupRecordKey<'a>, FormatError>);
signature!(where['a] <GroupRecordKey<'a>>::group => fn(&GroupRecordKey<'a>) -> Option<&'a str>);

fields!(where['a] OffsetCommitValue<'a> { offset: Offset, leader_epoch: Option<LeaderEpoch>, metadata: &'a str,
    commit_timestamp: Timestamp, expire_timestamp: Option<Timestamp>, topic_id: Option<Uuid> });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for OffsetCommitValue<'a> {});
signature!(where['a] <OffsetCommitValue<'a>>::decode => fn(&'a [u8]) -> Result<OffsetCommitValue<'a>, FormatError>);

signature!(krescue::format::group_record::partition_of_group => fn(&str, i32) -> Option<i32>);

signature!(krescue::format::java::is_whitespace => fn(char) -> bool);

compiles!(fn pin(text: &str) -> impl Iterator<Item = &str> { krescue::format::java::lines(text) });

signature!(krescue::format::java::parse_i32 => fn(&str) -> Option<i32>);

signature!(krescue::format::java::parse_i64 => fn(&str) -> Option<i64>);

signature!(krescue::format::java::parse_uuid => fn(&str) -> Option<Uuid>);

signature!(krescue::format::java::split_whitespace => fn(&str) -> Vec<&str>);

fields!(EpochEntry { epoch: LeaderEpoch, start_offset: Offset });
implements!(EpochEntry: Auto + Clone + Copy + Debug + Eq + From<EpochStart> + Hash + PartialEq);
implements!(EpochStart: From<EpochEntry>);

signature!(krescue::format::leader_epoch_checkpoint::encode => fn(&[EpochEntry]) -> Vec<u8>);

signature!(krescue::format::leader_epoch_checkpoint::parse => fn(&[u8]) -> Result<Vec<EpochEntry>, CheckpointError>);

variants!(LegacyError { Structure { 0: FormatError }, UnknownCodec { 0: u8 }, Wrapper { magic: i8, codec: Compression },
    NullValue, Decompress { 0: DecompressError }, InnerSize { size: i32 }, NoInner, WrapperOffset { wrapper: Offset,
    inner: Offset }, InnerCompressed });
implements!(LegacyError: Auto + Clone + Debug + Display + Eq + Error + From<FormatError> + From<DecompressError> +
    PartialEq);

fields!(LegacyHeader { offset: Offset, size: i32, crc: u32, magic: i8, attributes: i8, timestamp: Timestamp });
implements!(LegacyHeader: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(LegacyHeader::compression => fn(&LegacyHeader) -> Result<Compression, u8>);
signature!(LegacyHeader::decode => fn(&[u8]) -> Option<LegacyHeader>);
signature!(LegacyHeader::timestamp_type => fn(&LegacyHeader) -> Option<TimestampType>);
signature!(LegacyHeader::whole_len => fn(&LegacyHeader) -> u64);

fields!(LegacyMessage { offset: Offset, magic: i8, timestamp: Timestamp, key: Option<Vec<u8>>, value: Option<Vec<u8>>
    });
implements!(LegacyMessage: Auto + Clone + Debug + Eq + PartialEq);

constant!(krescue::format::legacy_message::MIN_LEN => usize);

fields!(where['a] NewMessage<'a> { offset: Offset, magic: i8, attributes: i8, timestamp: Timestamp, key: Option<&'a
    [u8]>, value: Option<&'a [u8]> });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for NewMessage<'a> {});
signature!(where['any] <NewMessage<'any>>::encode => fn(&NewMessage<'any>) -> Vec<u8>);

signature!(krescue::format::legacy_message::base_offset => fn(&[u8], usize) -> Result<Offset, LegacyError>);

signature!(krescue::format::legacy_message::crc_matches => fn(&[u8]) -> bool);

signature!(krescue::format::legacy_message::messages => fn(&[u8], usize) -> Result<Vec<LegacyMessage>, LegacyError>);

fields!(MetaProperties { version: MetaPropertiesVersion, cluster_id: Option<String>, node_id: Option<i32>, directory_id:
    Option<Uuid> });
implements!(MetaProperties: Auto + Clone + Debug + Eq + Hash + PartialEq);
signature!(MetaProperties::encode => fn(&MetaProperties, &str) -> Vec<u8>);
signature!(MetaProperties::parse => fn(&[u8]) -> Result<MetaProperties, MetaPropertiesError>);

variants!(MetaPropertiesError { Escape { 0: MalformedEscape }, Version { 0: String }, Missing { 0: &'static str },
    NodeId { key: &'static str, value: String }, DirectoryId { 0: String } });
implements!(MetaPropertiesError: Auto + Clone + Debug + Display + Eq + Error + From<MalformedEscape> + PartialEq);

variants!(MetaPropertiesVersion { V0, V1 });
implements!(MetaPropertiesVersion: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

alias!(krescue::format::metadata_record::BrokerIds = SmallVec<[i32; 4]>);

fields!(BrokerRegistrationChange { broker_id: i32, broker_epoch: i64, fenced: FencingChange, log_dirs: Vec<Uuid> });
implements!(BrokerRegistrationChange: Auto + Clone + Debug + Eq + PartialEq);

fields!(ClientQuotaRecord { entity: QuotaEntity, key: String, value: Option<f64> });
implements!(ClientQuotaRecord: Auto + Clone + Debug + PartialEq);

fields!(ConfigRecord { resource_type: ResourceType, resource_name: String, key: String, value: Option<String> });
implements!(ConfigRecord: Auto + Clone + Debug + Eq + PartialEq);

alias!(krescue::format::metadata_record::DirectoryIds = SmallVec<[Uuid; 3]>);

fields!(EndPoint { name: String, host: String, port: u16, security_protocol: i16 });
implements!(EndPoint: Auto + Clone + Debug + Eq + PartialEq);
signature!(EndPoint::protocol => fn(&EndPoint) -> Option<&'static str>);

variants!(FencingChange { Unfence, None, Fence });
implements!(FencingChange: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(LeaderChange { leader_id: i32 });
implements!(LeaderChange: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

variants!(MetadataRecord { RegisterBroker { 0: RegisterBroker }, UnregisterBroker { broker_id: i32 }, Topic { name:
    String, topic_id: Uuid }, Partition { 0: PartitionRecord }, Config { 0: ConfigRecord }, PartitionChange { 0:
    PartitionChangeRecord }, FenceBroker { broker_id: i32, fenced: bool }, RemoveTopic { topic_id: Uuid }, FeatureLevel
    { name: String, level: i16 }, ClientQuota { 0: ClientQuotaRecord }, ClearElr { topic: String },
    BrokerRegistrationChange { 0: BrokerRegistrationChange }, BeginTransaction, EndTransaction, AbortTransaction, Other
    { 0: RecordType } });
implements!(MetadataRecord: Auto + Clone + Debug + PartialEq);
signature!(MetadataRecord::decode => fn(&[u8]) -> Result<MetadataRecord, FormatError>);
signature!(MetadataRecord::decode_type => fn(&[u8]) -> Result<RecordType, FormatError>);

fields!(PartitionChangeRecord { topic_id: Uuid, partition: i32, isr: Option<BrokerIds>, leader: Option<i32>, replicas:
    Option<BrokerIds>, directories: Option<DirectoryIds>, elr: Option<BrokerIds>, last_known_elr: Option<BrokerIds> });
implements!(PartitionChangeRecord: Auto + Clone + Debug + Eq + PartialEq);

fields!(PartitionRecord { topic_id: Uuid, partition: i32, replicas: BrokerIds, isr: BrokerIds, leader: i32,
    leader_epoch: LeaderEpoch, partition_epoch: i32, directories: DirectoryIds, elr: BrokerIds, last_known_elr:
    BrokerIds });
implements!(PartitionRecord: Auto + Clone + Debug + Eq + PartialEq);

alias!(krescue::format::metadata_record::QuotaEntity = Vec<(String, Option<String>)>);

fields!(RecordType { key: u32, version: u32 });
implements!(RecordType: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(RecordType::is_unknown => fn(RecordType) -> bool);

fields!(RegisterBroker { broker_id: i32, incarnation_id: Uuid, broker_epoch: i64, rack: Option<String>, fenced: bool,
    log_dirs: Vec<Uuid>, endpoints: Vec<EndPoint> });
implements!(RegisterBroker: Auto + Clone + Debug + Eq + PartialEq);

variants!(ResourceType { Topic, Broker, Other { 0: i8 } });
implements!(ResourceType: Auto + Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd);

fields!(SnapshotHeader { last_contained_log_timestamp: Timestamp });
implements!(SnapshotHeader: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(Voter { id: i32, directory_id: Uuid, endpoints: Vec<(String, String, u16)> });
implements!(Voter: Auto + Clone + Debug + Display + Eq + Hash + PartialEq);

signature!(krescue::format::metadata_record::decode_kraft_version => fn(&[u8]) -> Result<i16, FormatError>);

signature!(krescue::format::metadata_record::decode_leader_change => fn(&[u8]) -> Result<LeaderChange, FormatError>);

signature!(krescue::format::metadata_record::decode_snapshot_header => fn(&[u8]) -> Result<SnapshotHeader,
    FormatError>);

signature!(krescue::format::metadata_record::decode_voters => fn(&[u8]) -> Result<Vec<Voter>, FormatError>);

signature!(krescue::format::metadata_record::record_type_name => fn(u32) -> Option<&'static str>);

fields!(where['a] Heartbeat<'a> { source: &'a str, target: &'a str, timestamp: Timestamp });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for Heartbeat<'a> {});
signature!(where['a] <Heartbeat<'a>>::decode => fn(&'a [u8], Option<&[u8]>) -> Result<Option<Heartbeat<'a>>,
    FormatError>);
signature!(where['a] <Heartbeat<'a>>::encode => fn(&Heartbeat<'a>) -> (Vec<u8>, Vec<u8>));

fields!(where['a] MirrorCheckpoint<'a> { group: &'a str, topic: &'a str, partition: i32, upstream: Offset, downstream:
    Offset, metadata: &'a str });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for MirrorCheckpoint<'a> {});
signature!(where['a] <MirrorCheckpoint<'a>>::decode => fn(&'a [u8], Option<&'a [u8]>) ->
    Result<(MirrorCheckpointKey<'a>, Option<MirrorCheckpoint<'a>>), FormatError>);
signature!(where['a] <MirrorCheckpoint<'a>>::encode => fn(&MirrorCheckpoint<'a>) -> (Vec<u8>, Vec<u8>));

alias!(where['a] krescue::format::mirror_record::MirrorCheckpointKey<'a> = (&'a str, &'a str, i32));

fields!(where['a] OffsetSync<'a> { topic: &'a str, partition: i32, upstream: Offset, downstream: Offset });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for OffsetSync<'a> {});
signature!(where['a] <OffsetSync<'a>>::decode => fn(&'a [u8], Option<&[u8]>) -> Result<(&'a str, i32,
    Option<OffsetSync<'a>>), FormatError>);
signature!(where['a] <OffsetSync<'a>>::encode => fn(&OffsetSync<'a>) -> (Vec<u8>, Vec<u8>));

implements!(OffsetCheckpoint: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(OffsetCheckpoint::encode => fn(&OffsetCheckpoint) -> Vec<u8>);
signature!(OffsetCheckpoint::entries => for<'this> fn(&'this OffsetCheckpoint) -> &'this [(TopicPartition, Offset)]);
signature!(OffsetCheckpoint::get => fn(&OffsetCheckpoint, &TopicPartition) -> Option<Offset>);
compiles!(fn pin(this: OffsetCheckpoint) -> impl Iterator<Item = (TopicPartition, Offset)> {
    OffsetCheckpoint::into_entries(this) });
signature!(OffsetCheckpoint::new => fn(Vec<(TopicPartition, Offset)>) -> OffsetCheckpoint);
signature!(OffsetCheckpoint::parse => fn(&[u8]) -> Result<OffsetCheckpoint, CheckpointError>);

constant!(krescue::format::offset_index::ENTRY_LEN => usize);

fields!(OffsetEntry { relative_offset: i32, position: i32 });
implements!(OffsetEntry: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(OffsetEntry::encode_into => fn(OffsetEntry, &mut Vec<u8>));

compiles!(fn pin(bytes: &[u8]) -> impl DoubleEndedIterator<Item = OffsetEntry> + Clone + '_ {
    krescue::format::offset_index::decode(bytes) });

signature!(krescue::format::offset_index::encode => fn(&[OffsetEntry]) -> Vec<u8>);

fields!(PartitionMetadata { version: i32, topic_id: Uuid });
implements!(PartitionMetadata: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(PartitionMetadata::encode => fn(&PartitionMetadata) -> Vec<u8>);
signature!(PartitionMetadata::parse => fn(&[u8]) -> Result<PartitionMetadata, PartitionMetadataError>);

variants!(PartitionMetadataError { MissingLine { number: usize }, TopicId { 0: String }, NotUtf8, MalformedLine {
    number: usize, line: String }, Version { 0: i32 }, ZeroTopicId });
implements!(PartitionMetadataError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);
signature!(PartitionMetadataError::is_fatal => fn(&PartitionMetadataError) -> bool);

signature!(krescue::format::plain::put_string => fn(&mut Vec<u8>, &str));

constant!(krescue::format::producer_snapshot::ENTRY_LEN => usize);

constant!(krescue::format::producer_snapshot::HEADER_LEN => usize);

fields!(SnapshotEntry { producer_id: ProducerId, producer_epoch: ProducerEpoch, last_sequence: i32, last_offset: Offset,
    offset_delta: i32, timestamp: Timestamp, coordinator_epoch: i32, current_txn_first_offset: Option<Offset> });
implements!(SnapshotEntry: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

variants!(SnapshotError { UnknownVersion { version: i16 }, Schema { 0: FormatError }, Count { count: i32, available:
    usize }, Crc { stored: u32, computed: u32 } });
implements!(SnapshotError: Auto + Clone + Copy + Debug + Display + Eq + Error + From<FormatError> + PartialEq);
signature!(SnapshotError::kafka_text => fn(&SnapshotError) -> String);

constant!(krescue::format::producer_snapshot::VERSION => i16);

signature!(krescue::format::producer_snapshot::decode => fn(&[u8]) -> Result<Vec<SnapshotEntry>, SnapshotError>);

signature!(krescue::format::producer_snapshot::encode => fn(&[SnapshotEntry]) -> Vec<u8>);

fields!(MalformedEscape { line: usize });
implements!(MetaPropertiesError: From<MalformedEscape>);
implements!(MalformedEscape: Auto + Clone + Copy + Debug + Display + Eq + Error + PartialEq);

fields!(Properties { entries: Vec<Property> });
implements!(Properties: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Properties::encode => fn(&Properties, &str) -> Vec<u8>);
signature!(Properties::get => for<'this> fn(&'this Properties, &str) -> Option<&'this str>);
signature!(Properties::parse => fn(&[u8]) -> Result<Properties, MalformedEscape>);
signature!(Properties::property => for<'this> fn(&'this Properties, &str) -> Option<&'this Property>);

fields!(Property { key: String, value: String, line: usize });
implements!(Property: Auto + Clone + Debug + Eq + PartialEq);

fields!(QuorumState { data_version: i16, leader_id: i32, leader_epoch: LeaderEpoch, voted_id: i32, voted_directory_id:
    Option<Uuid>, current_voters: Vec<i32> });
implements!(QuorumState: Auto + Clone + Debug + Eq + PartialEq);
signature!(QuorumState::parse => fn(&[u8]) -> Result<QuorumState, QuorumStateError>);

variants!(QuorumStateError { NotAnObject, DataVersion { 0: Option<i64> }, Field { 0: &'static str } });
implements!(QuorumStateError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

fields!(where['a] NewRecord<'a> { timestamp_delta: i64, offset_delta: i32, key: Option<&'a [u8]>, value: Option<&'a
    [u8]>, headers: &'a [(&'a [u8], Option<&'a [u8]>)] });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Default + Eq + PartialEq {} impl<'a> Pinned for NewRecord<'a> {});
signature!(where['any] <NewRecord<'any>>::encode_into => fn(&NewRecord<'any>, &mut Vec<u8>));

fields!(where['a] Record<'a> { attributes: i8, offset: Offset, timestamp: Timestamp, sequence: i32, key: Option<&'a
    [u8]>, value: Option<&'a [u8]>; .. });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for Record<'a> {});
signature!(where['a] <Record<'a>>::header_count => fn(&Record<'a>) -> usize);
compiles!(fn pin<'a>(this: &Record<'a>) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> + use<'a> {
    <Record<'a>>::headers(this) });

variants!(RecordError { UnknownCodec { 0: u8 }, Decompress { 0: DecompressError }, NegativeCount { count: i32 },
    EndlessLength { index: i32 }, TornLength { index: i32 }, PastEnd { index: i32, length: i32, available: usize },
    Structure { index: i32, source: FormatError }, HeaderCount { index: i32, count: i32 }, Length { index: i32, length:
    i32, read: usize }, TrailingBytes { count: usize } });
implements!(RecordError: Auto + Clone + Debug + Display + Eq + Error + From<DecompressError> + PartialEq);

compiles!(trait Pinned<'a>: Auto + Clone + Debug + Iterator<Item = Result<Record<'a>, RecordError>> {} impl<'a>
    Pinned<'a> for Records<'a> {});
signature!(where['a] <Records<'a>>::new => fn(&BatchHeader, &'a [u8]) -> Records<'a>);

compiles!(fn pin<'a>(header: &BatchHeader, payload: &'a [u8], cap: usize) -> Result<Cow<'a, [u8]>, RecordError> {
    krescue::format::record::plain_records(header, payload, cap) });

fields!(Attributes { 0: i16 });
signature!(krescue::format::record_batch::Attributes => fn(i16) -> Attributes);
implements!(Attributes: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(Attributes::compression => fn(Attributes) -> Result<Compression, u8>);
signature!(Attributes::control => fn(Attributes) -> Attributes);
signature!(Attributes::has_delete_horizon => fn(Attributes) -> bool);
signature!(Attributes::is_control => fn(Attributes) -> bool);
signature!(Attributes::is_transactional => fn(Attributes) -> bool);
signature!(Attributes::log_append_time => fn(Attributes) -> Attributes);
signature!(Attributes::timestamp_type => fn(Attributes) -> TimestampType);
signature!(Attributes::transactional => fn(Attributes) -> Attributes);
signature!(Attributes::with_compression => fn(Attributes, Compression) -> Attributes);

compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for Batch<'a> {});
signature!(where['a] <Batch<'a>>::bytes => fn(&Batch<'a>) -> &'a [u8]);
signature!(where['a] <Batch<'a>>::header => for<'this> fn(&'this Batch<'a>) -> &'this BatchHeader);
signature!(where['a] <Batch<'a>>::payload => fn(&Batch<'a>) -> &'a [u8]);

variants!(BatchError { Torn { needed: u64, available: usize }, TooSmall { size: i64 }, Crc { stored: u32, computed: u32
    } });
implements!(BatchError: Auto + Clone + Copy + Debug + Display + Eq + Error + PartialEq);

fields!(BatchHeader { base_offset: Offset, batch_length: i32, partition_leader_epoch: LeaderEpoch, magic: i8, crc: u32,
    attributes: Attributes, last_offset_delta: i32, base_timestamp: Timestamp, max_timestamp: Timestamp, producer_id:
    ProducerId, producer_epoch: ProducerEpoch, base_sequence: i32, records_count: i32 });
implements!(BatchHeader: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(BatchHeader::decode => fn(&[u8]) -> Option<BatchHeader>);
signature!(BatchHeader::encode => fn(&BatchHeader) -> [u8; 61]);
signature!(BatchHeader::last_offset => fn(&BatchHeader) -> Offset);
signature!(BatchHeader::last_sequence => fn(&BatchHeader) -> i32);
signature!(BatchHeader::next_offset => fn(&BatchHeader) -> Offset);
signature!(BatchHeader::size => fn(&BatchHeader) -> u64);

constant!(krescue::format::record_batch::HEADER_LEN => usize);

constant!(krescue::format::record_batch::MAGIC => i8);

variants!(TimestampType { CreateTime, LogAppendTime });
implements!(TimestampType: Auto + Clone + Copy + Debug + Eq + PartialEq);

compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for UncheckedBatch<'a> {});
signature!(where['a] <UncheckedBatch<'a>>::check_crc => fn(UncheckedBatch<'a>) -> Result<Batch<'a>, BatchError>);
signature!(where['a] <UncheckedBatch<'a>>::header => for<'this> fn(&'this UncheckedBatch<'a>) -> &'this BatchHeader);
signature!(where['a] <UncheckedBatch<'a>>::split_first => fn(&'a [u8]) -> Result<(UncheckedBatch<'a>, &'a [u8]),
    BatchError>);

signature!(krescue::format::record_batch::crc_matches => fn(&[u8]) -> bool);

signature!(krescue::format::record_batch::encode_batch => fn(&BatchHeader, &[u8]) -> Vec<u8>);

signature!(krescue::format::record_batch::increment_sequence => fn(i32, i32) -> i32);

fields!(HostOutput { objects: Vec<String>, silent: BTreeMap<String, String>, error_lines: Vec<usize>, other_lines:
    Vec<usize>; .. });
implements!(HostOutput: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(where['a] Part<'a> { line: usize, text: &'a str, object: Option<Cow<'a, str>>; .. });
compiles!(trait Pinned: Auto + Clone + Debug + Eq + PartialEq {} impl<'a> Pinned for Part<'a> {});

implements!(TextDecoder: Auto + Debug + Default);
signature!(TextDecoder::feed => fn(&mut TextDecoder, &[u8], &mut dyn FnMut(&[u8])) -> Result<(), TextError>);
signature!(TextDecoder::finish => fn(&mut TextDecoder, &mut dyn FnMut(&[u8])) -> Result<(), TextError>);

variants!(TextError { Unsupported { format: &'static str, command: &'static str }, Gzip, TooLarge { limit: usize }; _
    });
implements!(TextError: Auto + Clone + Copy + Debug + Display + Eq + Error + PartialEq);

signature!(krescue::format::text::decode => fn(&[u8], usize) -> Result<String, TextError>);

signature!(krescue::format::text::host_output => fn(&str, &str) -> HostOutput);

signature!(krescue::format::text::parts => fn(&str) -> Vec<Part<'_>>);

signature!(krescue::format::text::without_colors => fn(&str) -> Cow<'_, str>);

constant!(krescue::format::time_index::ENTRY_LEN => usize);

fields!(TimeEntry { timestamp: Timestamp, relative_offset: i32 });
implements!(TimeEntry: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(TimeEntry::encode_into => fn(TimeEntry, &mut Vec<u8>));

compiles!(fn pin(bytes: &[u8]) -> impl DoubleEndedIterator<Item = TimeEntry> + Clone + '_ {
    krescue::format::time_index::decode(bytes) });

signature!(krescue::format::time_index::encode => fn(&[TimeEntry]) -> Vec<u8>);

compiles!(fn pin<'a>(key: &'a [u8], value: Option<&[u8]>) -> Result<Option<(&'a str, Option<ProducerId>)>, FormatError>
    { krescue::format::transaction_record::transactional_id(key, value) });

fields!(AbortedTxn { version: i16, producer_id: ProducerId, first_offset: Offset, last_offset: Offset,
    last_stable_offset: Offset });
implements!(AbortedTxn: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(AbortedTxn::encode_into => fn(AbortedTxn, &mut Vec<u8>));
signature!(AbortedTxn::version_before_4_4 => fn(AbortedTxn) -> i16);

constant!(krescue::format::txn_index::ENTRY_LEN => usize);

constant!(krescue::format::txn_index::VERSION => i16);

compiles!(fn pin(bytes: &[u8]) -> impl DoubleEndedIterator<Item = AbortedTxn> + Clone + '_ {
    krescue::format::txn_index::decode(bytes) });

signature!(krescue::format::txn_index::encode => fn(&[AbortedTxn]) -> Vec<u8>);

signature!(krescue::format::zeros::are_zeros => fn(&[u8]) -> bool);

signature!(krescue::format::zeros::len_before_zeros => fn(&[u8]) -> usize);
