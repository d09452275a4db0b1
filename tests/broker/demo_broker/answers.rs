//! Records the response frames of running brokers in the format that `src/client/recorded` reads.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{
    ApiVersionsRequest, BrokerId, DescribeAclsRequest, DescribeConfigsRequest, DescribeLogDirsRequest,
    DescribeQuorumRequest, DescribeTopicPartitionsRequest, FetchRequest, ListOffsetsRequest, MetadataRequest,
    MetadataResponse, OffsetForLeaderEpochRequest, RequestHeader, TopicName,
};
use kafka_protocol::protocol::{Encodable as _, StrBytes};
use krescue::testing::client::{Api, decode_response};
use serde_json::json;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};

/// The pairs of replica id and timestamp that krescue sends in `ListOffsets`, apart from searches by time.
const OFFSET_QUERIES: [(i32, i64); 5] = [(-2, -1), (-2, -4), (-1, -2), (-1, -1), (-1, -3)];
/// The log dirs as the demo names them.
pub(super) const LOG_DIRS: [&str; 2] = ["/var/lib/kafka/data1", "/var/lib/kafka/data2"];

/// A connection to one broker, and the lines recorded from it.
pub(super) struct Recorder {
    id: u32,
    folder: String,
    stream: TcpStream,
    max_versions: BTreeMap<i16, i16>,
    /// The last frame of each API and query. An unchanged answer is not recorded again.
    last: BTreeMap<(&'static str, String), Vec<u8>>,
    at: i64,
    /// The number of changes that the cluster has had since the first sample.
    pub(super) changes: usize,
    pub(super) lines: String,
}

impl Recorder {
    /// Connects and records the answers that do not change.
    pub(super) fn connect(broker: &Broker, at: i64) -> Self {
        let mut this = Self {
            id: broker.seat.id,
            folder: broker.folder().display().to_string(),
            stream: TcpStream::connect(broker.bootstrap()).unwrap(),
            max_versions: BTreeMap::from([(ApiVersionsRequest::KEY, 3)]),
            last: BTreeMap::new(),
            at,
            changes: 0,
            lines: String::new(),
        };
        let request = ApiVersionsRequest::default()
            .with_client_software_name(text("krescue"))
            .with_client_software_version(text("1"));
        let apis = this.record("", &request).api_keys;
        this.max_versions = apis.iter().map(|api| (api.api_key, api.max_version)).collect();

        let unknown = MetadataRequestTopic::default().with_name(Some(TopicName(text("unknown"))));
        let request = MetadataRequest::default().with_topics(Some(vec![unknown])).with_allow_auto_topic_creation(false);
        this.record("unknown topic", &request);
        let any_acl = DescribeAclsRequest::default()
            .with_resource_type_filter(1)
            .with_pattern_type_filter(1)
            .with_operation(1)
            .with_permission_type(1);
        this.record("", &any_acl);
        this.record_configs();
        this
    }

    /// Records the state of every partition, log dir and controller, dated `at`.
    pub(super) fn sample(&mut self, at: i64) {
        self.at = at;
        let metadata = self.metadata();
        self.record("", &DescribeTopicPartitionsRequest::default());
        self.record("", &DescribeLogDirsRequest::default().with_topics(None));
        let log = TopicData::default()
            .with_topic_name(TopicName(text("__cluster_metadata")))
            .with_partitions(vec![PartitionData::default()]);
        self.record("", &DescribeQuorumRequest::default().with_topics(vec![log]));
        for (replica, timestamp) in OFFSET_QUERIES {
            let request = list_offsets(&metadata, replica, timestamp);
            self.record(&format!("replica {replica} timestamp {timestamp}"), &request);
        }
        let partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
        for epoch in 0..=partitions.map(|partition| partition.leader_epoch).max().unwrap() {
            self.record(&format!("epoch {epoch}"), &epoch_ends(&metadata, epoch));
            self.record(&format!("epoch {epoch}"), &divergence(&metadata, epoch));
        }
    }

    /// Waits until this broker's metadata satisfies `holds`. Nothing is recorded.
    pub(super) fn wait_until(&mut self, holds: impl Fn(&MetadataResponse) -> bool) {
        let begin = Instant::now();
        let version = self.version::<MetadataRequest>();
        loop {
            let frame = self.exchange(&MetadataRequest::default().with_topics(None), version);
            let metadata = decode_response::<MetadataRequest>(&frame, version, 1).unwrap();
            if holds(&metadata) {
                return;
            }
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{metadata:?}");
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Sends a request that changes the cluster, and records it together with its response.
    pub(super) fn change<A: Api>(&mut self, request: &A) {
        let mut body = Vec::new();
        request.encode(&mut body, self.version::<A>()).unwrap();
        self.last.retain(|(api, _), _| *api != A::NAME);
        self.record(&hex(&body), request);
    }

    fn version<A: Api>(&self) -> i16 {
        self.max_versions[&A::KEY].min(A::VERSIONS.max).min(A::MAX)
    }

    fn metadata(&mut self) -> MetadataResponse {
        self.record("", &MetadataRequest::default().with_topics(None))
    }

    fn record_configs(&mut self) {
        let topics = self.metadata().topics.into_iter();
        let topics = topics.map(|topic| (2, topic.name.unwrap().0));
        let brokers = [(4, text(&self.id.to_string())), (4, text(""))];
        let resources = topics.chain(brokers).map(|(kind, name)| {
            DescribeConfigsResource::default()
                .with_resource_type(kind)
                .with_resource_name(name)
                .with_configuration_keys(None)
        });
        let request = DescribeConfigsRequest::default().with_resources(resources.collect()).with_include_synonyms(true);
        self.record("", &request);
    }

    pub(super) fn record<A: Api>(&mut self, query: &str, request: &A) -> A::Response {
        let version = self.version::<A>();
        let frame = self.exchange(request, version);
        let frame = self.rename_log_dirs(frame);
        let response = decode_response::<A>(&frame, version, 1).unwrap();
        let key = (A::NAME, query.to_owned());
        if self.last.get(&key) != Some(&frame) {
            let line = json!({
                "at": self.at, "changes": self.changes, "broker": self.id, "api": A::NAME, "query": query,
                "version": version, "frame": hex(&frame),
            });
            writeln!(self.lines, "{line}").unwrap();
            self.last.insert(key, frame);
        }
        response
    }

    fn exchange<A: Api>(&mut self, request: &A, version: i16) -> Vec<u8> {
        let header = RequestHeader::default()
            .with_request_api_key(A::KEY)
            .with_request_api_version(version)
            .with_correlation_id(1);
        let mut body = Vec::new();
        let header_version = A::header_version(version);
        header.encode(&mut body, header_version).unwrap();
        request.encode(&mut body, version).unwrap();
        let length = u32::try_from(body.len()).unwrap().to_be_bytes();
        let message = [&length[..], &body].concat();
        self.stream.write_all(&message).unwrap();
        let mut length = [0; 4];
        self.stream.read_exact(&mut length).unwrap();
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        self.stream.read_exact(&mut frame).unwrap();
        frame
    }

    /// Replaces the paths of the work folder with [`LOG_DIRS`].
    fn rename_log_dirs(&self, frame: Vec<u8>) -> Vec<u8> {
        let real = ["data1", "data2"].map(|dir| format!("{}/{dir}", self.folder));
        let frame = replace_string(frame, &real.join(","), &LOG_DIRS.join(","));
        let pairs = real.iter().zip(LOG_DIRS);
        let frame = pairs.fold(frame, |frame, (old, new)| replace_string(frame, old, new));
        assert!(memchr::memmem::find(&frame, self.folder.as_bytes()).is_none());
        frame
    }
}

fn list_offsets(metadata: &MetadataResponse, replica: i32, timestamp: i64) -> ListOffsetsRequest {
    let topics = metadata.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            ListOffsetsPartition::default()
                .with_partition_index(partition.partition_index)
                .with_current_leader_epoch(-1)
                .with_timestamp(timestamp)
        });
        ListOffsetsTopic::default().with_name(topic.name.clone().unwrap()).with_partitions(partitions.collect())
    });
    ListOffsetsRequest::default()
        .with_replica_id(BrokerId(replica))
        .with_timeout_ms(30_000)
        .with_topics(topics.collect())
}

fn epoch_ends(metadata: &MetadataResponse, epoch: i32) -> OffsetForLeaderEpochRequest {
    let topics = metadata.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            OffsetForLeaderPartition::default()
                .with_partition(partition.partition_index)
                .with_current_leader_epoch(-1)
                .with_leader_epoch(epoch)
        });
        OffsetForLeaderTopic::default().with_topic(topic.name.clone().unwrap()).with_partitions(partitions.collect())
    });
    OffsetForLeaderEpochRequest::default().with_replica_id(BrokerId(-2)).with_topics(topics.collect())
}

/// Returns a fetch from beyond the log end. Any replica answers it with the end of `epoch`, and without records.
fn divergence(metadata: &MetadataResponse, epoch: i32) -> FetchRequest {
    let topics = metadata.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            FetchPartition::default()
                .with_partition(partition.partition_index)
                .with_fetch_offset(1 << 62)
                .with_last_fetched_epoch(epoch)
        });
        FetchTopic::default().with_topic(topic.name.clone().unwrap()).with_partitions(partitions.collect())
    });
    FetchRequest::default().with_replica_id(BrokerId(-1)).with_session_epoch(-1).with_topics(topics.collect())
}

/// Replaces every compact string `old` in a frame, together with its length prefix.
fn replace_string(mut frame: Vec<u8>, old: &str, new: &str) -> Vec<u8> {
    let old = compact_string(old);
    let new = compact_string(new);
    while let Some(at) = memchr::memmem::find(&frame, &old) {
        frame.splice(at..at + old.len(), new.iter().copied());
    }
    frame
}

fn compact_string(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut length = text.len() + 1;
    while length >= 0x80 {
        bytes.push(u8::try_from(length & 0x7f).unwrap() | 0x80);
        length >>= 7;
    }
    bytes.push(u8::try_from(length).unwrap());
    bytes.extend(text.as_bytes());
    bytes
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut hex, byte| {
        write!(hex, "{byte:02x}").unwrap();
        hex
    })
}

pub(super) fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}
