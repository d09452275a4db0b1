//! The lines that krescue builds field by field, so that no type of the program describes them.
//!
//! Change a type here together with its line. `test_support::schema::assert_described` compares real output with it.

#![expect(dead_code, reason = "only the schemas of these types are used")]

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde_json::Value;

use crate::plan::metadata::{BackupSource, RecommendedRepair};
use crate::plan::preflight::{MetadataStartup, QuorumRole};

/// Fields whose names depend on the data.
type OtherFields = BTreeMap<String, Value>;

/// The retention limits that are saved for the broker's start, from `retention --after-start`.
#[derive(JsonSchema)]
pub(super) struct PendingLimits {
    limits: Vec<PendingLimit>,
    exit: u8,
}

/// A topic, and the settings to `set`.
#[derive(JsonSchema)]
pub(super) struct PendingLimit {
    topic: String,
    set: BTreeMap<String, String>,
}

/// The result of `quarantine save`, with the `topics`, `files` and `bytes` that were saved.
#[derive(JsonSchema)]
pub(super) struct Saved {
    /// The id that you pass to `--plan` to select this save.
    plan: String,
    /// The directory with the copies.
    dir: String,
    topics: Vec<String>,
    files: u64,
    bytes: u64,
    /// A sentence for each thing that may be missing.
    failures: Vec<String>,
}

/// The output of `mirror facts`. It is only meant as input for `--facts`, so its `facts` are not described.
#[derive(JsonSchema)]
pub(super) struct MirrorFacts {
    schema: u32,
    facts: OtherFields,
}

#[derive(JsonSchema)]
#[serde(tag = "kind")]
pub(super) enum MetadataLine {
    /// This node's copy of the metadata log, from `metadata check`.
    #[serde(rename = "metadata_log")]
    Log {
        /// The directory of the log.
        dir: Option<String>,
        epoch: Option<i32>,
        end_offset: Option<i64>,
        role: QuorumRole,
        voters: Vec<i32>,
        segments: Vec<MetadataSegment>,
        snapshots: Vec<MetadataSnapshot>,
        /// The number of `-stray` directories.
        strays: u64,
        startup: MetadataStartup,
        /// Whether an earlier repair was interrupted.
        interrupted: bool,
        repair: RecommendedRepair,
        /// The command for the recommended repair.
        command: Option<String>,
    },
    /// The metadata at the end of the log, and whether it is `complete`, from `metadata show`.
    #[serde(rename = "metadata_image")]
    Image {
        epoch: i32,
        end_offset: i64,
        complete: bool,
        features: BTreeMap<String, i16>,
        voters: Vec<i32>,
        dynamic_quorum: bool,
        brokers: Vec<i32>,
        broker_configs: Vec<BrokerConfigs>,
        next_producer_id: i64,
        #[serde(flatten)]
        access: AccessCounts,
    },
    /// A topic, from `metadata show`.
    #[serde(rename = "metadata_topic")]
    Topic { topic: String, topic_id: String, partitions: u64, configs: BTreeMap<String, String> },
    /// A partition, from `metadata show`.
    #[serde(rename = "metadata_partition")]
    Partition {
        topic: String,
        partition: i32,
        leader: Option<i32>,
        leader_epoch: i32,
        replicas: Vec<i32>,
        isr: Vec<i32>,
    },
    /// The end of a node's log, and whether that log is `intact` and the `newest`, from `metadata quorum`.
    #[serde(rename = "metadata_node")]
    Node { node_id: i32, host: String, roles: Vec<String>, epoch: i32, end_offset: i64, intact: bool, newest: bool },
    /// A backup of the metadata, and where it was made.
    #[serde(rename = "metadata_backup")]
    Backup {
        file: String,
        cluster_id: String,
        /// When the backup was made, in ms since 1970.
        created: i64,
        host: String,
        node_id: i32,
        source: BackupSource,
        /// The time of the last record, in ms since 1970.
        timestamp: i64,
        epoch: i32,
        end_offset: i64,
        features: BTreeMap<String, i16>,
        /// The number of topics.
        topics: u64,
        #[serde(flatten)]
        access: AccessCounts,
        #[serde(flatten)]
        run: Option<BackupRun>,
    },
}

/// A segment of the metadata log.
#[derive(JsonSchema)]
pub(super) struct MetadataSegment {
    file: String,
    base_offset: i64,
    bytes: u64,
}

/// A snapshot of the metadata log.
#[derive(JsonSchema)]
pub(super) struct MetadataSnapshot {
    file: String,
    end_offset: i64,
    epoch: i32,
    bytes: u64,
}

/// The dynamic settings of a broker. `broker` is `null` for the defaults of all brokers.
#[derive(JsonSchema)]
pub(super) struct BrokerConfigs {
    broker: Option<i32>,
    configs: BTreeMap<String, String>,
}

#[derive(JsonSchema)]
pub(super) struct AccessCounts {
    /// The number of ACLs. `scram_credentials`, `delegation_tokens` and `quotas` are only counts too.
    acls: u64,
    scram_credentials: u64,
    delegation_tokens: u64,
    quotas: u64,
}

#[derive(JsonSchema)]
pub(super) struct BackupRun {
    /// With `--to`: `false` if the metadata has not changed since the last backup, so that no new file was needed.
    written: bool,
    /// With `--to`: the older backups that were deleted.
    deleted: Vec<String>,
    /// With `--to`: the errors of the controllers that krescue asked.
    quorum_errors: Vec<String>,
    warnings: Vec<String>,
}

#[derive(JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum DumpLine {
    /// The first line, with the type of the file's `content`.
    File { path: String, content: String, bytes: u64 },
    /// The header of a record batch. `crc_ok` says whether the checksum matches the batch.
    Batch {
        position: u64,
        bytes: u64,
        base_offset: i64,
        last_offset: i64,
        records: i32,
        magic: i8,
        crc: String,
        crc_ok: bool,
        leader_epoch: i32,
        codec: String,
        timestamp_type: String,
        base_timestamp: Option<String>,
        max_timestamp: Option<String>,
        producer_id: i64,
        producer_epoch: i16,
        base_sequence: i32,
        last_sequence: i32,
        transactional: bool,
        control: bool,
        delete_horizon: bool,
    },
    /// A message in the old formats 0 and 1.
    Message {
        position: u64,
        bytes: u64,
        last_offset: i64,
        magic: i8,
        crc: String,
        crc_ok: bool,
        codec: String,
        timestamp_type: Option<String>,
        timestamp: Option<String>,
    },
    /// A record, whose contents are further fields. In `__consumer_offsets` and `__transaction_state`, it also has a
    /// `type` (Kafka's name, such as `OffsetCommit`) and the decoded fields.
    Record(DumpedRecord),
    /// A control record. Its further fields depend on its `type`.
    ControlRecord(DumpedRecord),
    /// A record of the metadata log. Its further fields depend on its `type`.
    MetadataRecord(DumpedRecord),
    /// An entry of an offset index. `position` is in the index, and `log_position` in the segment.
    IndexEntry { position: u64, offset: i64, relative_offset: i64, log_position: i64 },
    /// An entry of a time index.
    TimeIndexEntry { position: u64, timestamp: Option<String>, timestamp_ms: i64, offset: i64, relative_offset: i64 },
    /// An entry of a transaction index.
    AbortedTxn {
        position: u64,
        version: i16,
        producer_id: i64,
        first_offset: i64,
        last_offset: i64,
        last_stable_offset: i64,
    },
    /// An entry of a producer snapshot.
    Producer {
        producer_id: i64,
        producer_epoch: i16,
        last_sequence: i32,
        last_offset: i64,
        offset_delta: i32,
        timestamp: Option<String>,
        coordinator_epoch: i32,
        current_txn_first_offset: Option<i64>,
    },
    /// A line of an offset checkpoint.
    CheckpointEntry { topic: String, partition: i32, offset: i64 },
    /// A line of a leader epoch checkpoint.
    Epoch { epoch: i32, start_offset: i64 },
    /// An entry of a properties file.
    Property { line: u64, key: String, value: String },
    /// The file `meta.properties`.
    MetaProperties { version: i32, cluster_id: Option<String>, node_id: Option<i32>, directory_id: Option<String> },
    /// The file `partition.metadata`.
    PartitionMetadata { version: i32, topic_id: String },
    /// The clean-shutdown marker.
    CleanShutdown { broker_epoch: Option<i64> },
    /// The file `quorum-state`.
    QuorumState {
        data_version: i16,
        leader_id: i32,
        leader_epoch: i32,
        voted_id: i32,
        voted_directory_id: Option<String>,
        current_voters: Vec<i32>,
    },
    /// A range that contains only zero bytes.
    Zeros { position: u64, bytes: u64 },
    /// A problem in the file.
    Finding { code: String, severity: String, file: String, position: u64, text: String },
    /// The last line, with the number of `findings`. Its other counts depend on the type of the file.
    Summary {
        findings: u64,
        exit: u8,
        #[serde(skip_serializing_if = "Option::is_none")]
        entries: Option<u64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        producers: Option<u64>,
        #[serde(flatten)]
        segment: Option<SegmentCounts>,
    },
}

#[derive(JsonSchema)]
#[schemars(inline)]
pub(super) struct DumpedRecord {
    offset: i64,
    timestamp: Option<String>,
    #[serde(flatten)]
    contents: OtherFields,
}

#[derive(JsonSchema)]
pub(super) struct SegmentCounts {
    batches: u64,
    records: u64,
    next_offset: Option<i64>,
    framed_bytes: u64,
}
