//! The public items of `krescue::client` at commit `b715774f`. Generated: do not edit.

use bytes::{Bytes};
use kafka_protocol::messages::{AlterClientQuotasRequest, AlterClientQuotasResponse, AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, ApiVersionsRequest,
    ApiVersionsResponse, DeleteRecordsRequest, DeleteRecordsResponse, DescribeAclsRequest, DescribeAclsResponse,
    DescribeClientQuotasRequest, DescribeClientQuotasResponse, DescribeConfigsRequest, DescribeConfigsResponse,
    DescribeGroupsRequest, DescribeGroupsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
    DescribeProducersRequest, DescribeProducersResponse, DescribeQuorumRequest, DescribeQuorumResponse,
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribeTransactionsRequest,
    DescribeTransactionsResponse, ElectLeadersRequest, ElectLeadersResponse, FetchRequest, FetchResponse,
    FetchSnapshotRequest, FetchSnapshotResponse, FindCoordinatorRequest, FindCoordinatorResponse,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, ListGroupsRequest, ListGroupsResponse,
    ListOffsetsRequest, ListOffsetsResponse, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    ListTransactionsRequest, ListTransactionsResponse, MetadataRequest, MetadataResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message};
use krescue::cli::{CliError};
use krescue::client::{ActiveProducer, Address, Alter, AnsweredOffset, Api, BrokerNode, Client, ClientConfig,
    ClientError, ClusterMetadata, Committed, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, Deleted,
    DirReplica, EpochEnd, EpochQuestion, Fetched, FrameError, FrameReader, KafkaError, ListedGroup, LogDirReport, Login,
    Mechanism, MessageError, OffsetSpec, PartitionMetadata, Pem, Quorum, QuorumReplica, Recipient, ResourceConfigs,
    Sasl, Secret, Shape, TlsConfig, TopicAcl, Transport, Versions};
use krescue::format::{FormatError};
use krescue::format::properties::{Properties};
use krescue::ops::{ErrorCode};
use krescue::terms::{LeaderEpoch, Offset, ProducerId, Timestamp, TopicPartition, Uuid};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::path::{Path, PathBuf};
use std::time::{Duration};

use crate::released::pins::Auto;

items!(krescue: client);
items!(krescue::client: ActiveProducer, Address, Alter, AnsweredOffset, Api, BrokerNode, Client, ClientConfig,
    ClientError, ClusterMetadata, Committed, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, Deleted,
    DirReplica, EpochEnd, EpochQuestion, EpochRequest, Fetched, FrameError, FrameReader, KafkaError, ListedGroup,
    LogDirReport, Login, MAX_FRAME, Mechanism, MessageError, OffsetResult, OffsetSpec, PartitionMetadata, Pem, Quorum,
    QuorumReplica, Recipient, ResourceConfigs, Sasl, Secret, Shape, Special, TlsConfig, TopicAcl, Transport, Versions,
    Whom, decode_any, decode_response, fuzzing);
items!(krescue::client::fuzzing: certificate, http_response, jaas, key_store);

fields!(ActiveProducer { producer_id: ProducerId, last_timestamp: Timestamp });
implements!(ActiveProducer: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Address { host: String, port: u16 });
implements!(Address: Auto + Clone + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd);
signature!(Address::parse => fn(&str) -> Result<Address, String>);
signature!(Address::parse_list => fn(&str) -> Result<Vec<Address>, String>);

variants!(Alter { Validate, Commit });
implements!(Alter: Auto + Clone + Copy + Debug + Eq + PartialEq);

alias!(krescue::client::AnsweredOffset = Result<Option<Offset>, KafkaError>);
alias!(krescue::client::OffsetResult = Result<Option<Offset>, KafkaError>);

compiles!(struct Outside<T>(T); impl<T> Api for Outside<T> where Self: Message + Encodable + HeaderVersion + 'static, T:
    Message + Decodable + HeaderVersion { const KEY: i16 = crate::released::pins::never(); const NAME: &'static str =
    crate::released::pins::never(); const SHAPE: Shape = crate::released::pins::never(); type Response = T; });
compiles!(trait Pinned: Message + Encodable + HeaderVersion + 'static {} impl<This: Api> Pinned for This {});
compiles!(fn pin<This: Api>() { has_type!(&<This as Api>::KEY, i16); });
compiles!(fn pin<This: Api>() { has_type!(&<This as Api>::NAME, &'static str); });
compiles!(fn pin<This: Api>() { has_type!(&<This as Api>::MOST, i16); });
compiles!(fn pin<This: Api>() { has_type!(&<This as Api>::SHAPE, Shape); });
compiles!(fn needs<T: Message + Decodable + HeaderVersion>() {} fn pin<This: Api>() { needs::<<This as
    Api>::Response>(); });
implements!(AlterClientQuotasRequest: Api<Response = AlterClientQuotasResponse>);
implements!(AlterPartitionReassignmentsRequest: Api<Response = AlterPartitionReassignmentsResponse>);
implements!(AlterReplicaLogDirsRequest: Api<Response = AlterReplicaLogDirsResponse>);
implements!(ApiVersionsRequest: Api<Response = ApiVersionsResponse>);
implements!(DeleteRecordsRequest: Api<Response = DeleteRecordsResponse>);
implements!(DescribeAclsRequest: Api<Response = DescribeAclsResponse>);
implements!(DescribeClientQuotasRequest: Api<Response = DescribeClientQuotasResponse>);
implements!(DescribeConfigsRequest: Api<Response = DescribeConfigsResponse>);
implements!(DescribeGroupsRequest: Api<Response = DescribeGroupsResponse>);
implements!(DescribeLogDirsRequest: Api<Response = DescribeLogDirsResponse>);
implements!(DescribeProducersRequest: Api<Response = DescribeProducersResponse>);
implements!(DescribeQuorumRequest: Api<Response = DescribeQuorumResponse>);
implements!(DescribeTopicPartitionsRequest: Api<Response = DescribeTopicPartitionsResponse>);
implements!(DescribeTransactionsRequest: Api<Response = DescribeTransactionsResponse>);
implements!(ElectLeadersRequest: Api<Response = ElectLeadersResponse>);
implements!(FetchRequest: Api<Response = FetchResponse>);
implements!(FetchSnapshotRequest: Api<Response = FetchSnapshotResponse>);
implements!(FindCoordinatorRequest: Api<Response = FindCoordinatorResponse>);
implements!(IncrementalAlterConfigsRequest: Api<Response = IncrementalAlterConfigsResponse>);
implements!(ListGroupsRequest: Api<Response = ListGroupsResponse>);
implements!(ListOffsetsRequest: Api<Response = ListOffsetsResponse>);
implements!(ListPartitionReassignmentsRequest: Api<Response = ListPartitionReassignmentsResponse>);
implements!(ListTransactionsRequest: Api<Response = ListTransactionsResponse>);
implements!(MetadataRequest: Api<Response = MetadataResponse>);
implements!(OffsetCommitRequest: Api<Response = OffsetCommitResponse>);
implements!(OffsetFetchRequest: Api<Response = OffsetFetchResponse>);
implements!(OffsetForLeaderEpochRequest: Api<Response = OffsetForLeaderEpochResponse>);
implements!(SaslAuthenticateRequest: Api<Response = SaslAuthenticateResponse>);
implements!(SaslHandshakeRequest: Api<Response = SaslHandshakeResponse>);
implements!(WriteTxnMarkersRequest: Api<Response = WriteTxnMarkersResponse>);

fields!(BrokerNode { id: i32, address: Address, rack: Option<String> });
implements!(BrokerNode: Auto + Clone + Debug + Eq + PartialEq);

implements!(Client: Send + Sync + Unpin);
compiles!(async fn pin(this: &Client, id: i32, partitions: &[TopicPartition]) -> Result<BTreeMap<TopicPartition,
    Vec<ActiveProducer>>, ClientError> { Client::producers(this, id, partitions).await });
compiles!(async fn pin(this: &Client) -> Result<Option<Vec<TopicAcl>>, ClientError> { Client::topic_acls(this).await });
compiles!(async fn pin(this: &Client, id: i32, group: &str, commits: &[Committed]) -> Result<(), ClientError> {
    Client::commit(this, id, group, commits).await });
compiles!(async fn pin(this: &Client, resource: &ConfigResource, changes: &[ConfigChange], alter: Alter) -> Result<(),
    ClientError> { Client::alter_configs(this, resource, changes, alter).await });
compiles!(async fn pin(this: &Client, whom: Recipient, resources: &[ConfigResource], keys: &[&str]) ->
    Result<BTreeMap<ConfigResource, ResourceConfigs>, ClientError> { Client::configs(this, whom, resources, keys).await
    });
compiles!(async fn pin(this: &Client, id: i32, questions: &[EpochQuestion]) -> Result<BTreeMap<TopicPartition,
    Result<EpochEnd, KafkaError>>, ClientError> { Client::epoch_ends(this, id, questions).await });
compiles!(async fn pin(this: &Client, id: i32, partition: &TopicPartition, from: Offset, max_bytes: i32) ->
    Result<Fetched, ClientError> { Client::fetch(this, id, partition, from, max_bytes).await });
compiles!(async fn pin(this: &Client, id: i32, group: &str, partitions: Option<&[TopicPartition]>) ->
    Result<Vec<Committed>, ClientError> { Client::commits(this, id, group, partitions).await });
compiles!(async fn pin(this: &Client, group: &str) -> Result<i32, ClientError> { Client::coordinator(this, group).await
    });
compiles!(async fn pin(this: &Client, id: i32) -> Result<Vec<ListedGroup>, ClientError> { Client::groups(this, id).await
    });
compiles!(async fn pin(this: &Client, id: i32, group: &str) -> Result<Vec<String>, ClientError> { Client::members(this,
    id, group).await });
compiles!(async fn pin(this: &Client, id: i32) -> Result<Vec<LogDirReport>, ClientError> { Client::log_dirs(this,
    id).await });
compiles!(async fn pin(this: &Client, topics: Option<&[String]>) -> Result<BTreeMap<TopicPartition, Vec<i32>>,
    ClientError> { Client::eligible_replicas(this, topics).await });
compiles!(async fn pin(this: &Client, topics: Option<&[String]>) -> Result<ClusterMetadata, ClientError> {
    Client::metadata(this, topics).await });
compiles!(async fn pin(this: &Client, id: i32, partition: &TopicPartition, to: &Path) -> Result<(), ClientError> {
    Client::move_replica(this, id, partition, to).await });
compiles!(async fn pin(this: &Client, id: i32, partitions: &[TopicPartition]) -> Result<BTreeMap<TopicPartition,
    Timestamp>, ClientError> { Client::newest(this, id, partitions).await });
compiles!(async fn pin(this: &Client, id: i32, special: OffsetSpec, partitions: &[TopicPartition]) ->
    Result<BTreeMap<TopicPartition, AnsweredOffset>, ClientError> { Client::offsets(this, id, special, partitions).await
    });
compiles!(async fn pin(this: &Client) -> Result<Quorum, ClientError> { Client::quorum(this).await });
compiles!(async fn pin(this: &Client, client_id: Option<&str>) -> Result<Option<u64>, ClientError> {
    Client::producer_quota(this, client_id).await });
compiles!(async fn pin(this: &Client, client_id: Option<&str>, bytes_per_s: Option<u64>) -> Result<(), ClientError> {
    Client::set_producer_quota(this, client_id, bytes_per_s).await });
compiles!(async fn pin(this: &Client, partition: &TopicPartition, before: Offset) -> Result<Deleted, ClientError> {
    Client::delete_records(this, partition, before).await });
compiles!(async fn pin<A: Api>(this: &Client, whom: Recipient, build: impl Fn(i16) -> A) -> Result<(<A as
    Api>::Response, i16), ClientError> { Client::ask::<A>(this, whom, build).await });
compiles!(async fn pin<A: Api>(this: &Client, whom: Recipient, limit: Duration, build: impl Fn(i16) -> A, check: impl
    Fn(&<A as Api>::Response) -> Result<(), ClientError>) -> Result<(<A as Api>::Response, i16), ClientError> {
    Client::ask_with_retries::<A>(this, whom, limit, build, check).await });
signature!(Client::brokers => fn(&Client) -> Vec<i32>);
signature!(Client::config => for<'this> fn(&'this Client) -> &'this ClientConfig);
signature!(Client::new => fn(ClientConfig) -> Result<Client, ClientError>);
signature!(Client::requests => fn(&Client) -> u64);
signature!(Client::restricted_to => fn(Client, String) -> Client);
compiles!(async fn pin(this: &Client, id: i32) -> Result<Versions, ClientError> { Client::versions(this, id).await });
signature!(Client::of_properties => fn(Vec<Address>, &Properties, Duration) -> Result<Client, ClientError>);
compiles!(async fn pin<A: Api>(this: &Client, whom: Recipient, limit: Duration, build: impl Fn(i16) -> A, check: impl
    Fn(&<A as Api>::Response) -> Result<(), ClientError>) -> Result<(<A as Api>::Response, i16), ClientError> {
    Client::insist::<A>(this, whom, limit, build, check).await });
signature!(Client::only_of => fn(Client, String) -> Client);

fields!(ClientConfig { bootstrap: Vec<Address>, client_id: String, transport: Transport, sasl: Option<Sasl>,
    request_timeout: Duration, connect_timeout: Duration });
implements!(ClientConfig: Auto + Clone + Debug);
signature!(ClientConfig::of_properties => fn(Vec<Address>, &Properties) -> Result<ClientConfig, ClientError>);
signature!(ClientConfig::plaintext => fn(Vec<Address>) -> ClientConfig);

variants!(ClientError { Connect { address: String, source: std::io::Error }, Broken { address: String, source:
    std::io::Error }, TimedOut { address: String, what: &'static str, limit: Duration }, NotKafka { address: String,
    source: FrameError }, Malformed { address: String, what: &'static str, cause: String }, Unsupported { address:
    String, what: &'static str, theirs: String, ours: String }, Refused { what: String, code: KafkaError, message:
    Option<String> }, Login { address: String, mechanism: String, cause: String }, Tls { address: String, source:
    std::io::Error }, Config { key: String, cause: String }, NoBroker { tried: Vec<String> }, OtherCluster { address:
    String, theirs: String, ours: String }, UnknownBroker { 0: i32 }, BackingOff { address: String, ago: Duration,
    cause: String }, NotRecorded { what: &'static str }; _ });
implements!(CliError: From<ClientError>);
implements!(ClientError: Debug + Display + std::error::Error + Send + Sync + Unpin);
compiles!(trait Pinned<'any>: From<&'any ClientError> {} impl<'any> Pinned<'any> for ErrorCode {});
signature!(ClientError::in_one_line => fn(&ClientError) -> String);
signature!(ClientError::is_definite => fn(&ClientError) -> bool);
signature!(ClientError::is_retriable => fn(&ClientError) -> bool);

fields!(ClusterMetadata { cluster_id: Option<String>, brokers: Vec<BrokerNode>, controller: Option<i32>, partitions:
    BTreeMap<TopicPartition, PartitionMetadata>, topic_ids: BTreeMap<String, Uuid>, refused: Vec<(String, KafkaError)>
    });
implements!(ClusterMetadata: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(Committed { partition: TopicPartition, offset: Offset, leader_epoch: Option<LeaderEpoch>, metadata: String });
implements!(Committed: Auto + Clone + Debug + Eq + PartialEq);

fields!(ConfigChange { key: String, value: Option<String> });
implements!(ConfigChange: Auto + Clone + Debug + Eq + PartialEq);

fields!(ConfigEntry { value: Option<String>, origin: ConfigOrigin, read_only: bool, weaker: Option<String> });
implements!(ConfigEntry: Auto + Clone + Debug + Eq + PartialEq);

variants!(ConfigOrigin { Topic, Broker, ClusterDefault, File, Default, Other });
implements!(ConfigOrigin: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

variants!(ConfigResource { Topic { 0: String }, Broker { 0: i32 }, ClusterDefault });
implements!(ConfigResource: Auto + Clone + Debug + Display + Eq + Ord + PartialEq + PartialOrd);

variants!(Deleted { Everywhere { 0: Offset }, OnLeader { 0: Offset } });
implements!(Deleted: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(DirReplica { partition: TopicPartition, bytes: u64, offset_lag: i64, is_future: bool });
implements!(DirReplica: Auto + Clone + Debug + Eq + PartialEq);

fields!(EpochEnd { epoch: Option<LeaderEpoch>, end: Option<Offset> });
implements!(EpochEnd: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(EpochQuestion { partition: TopicPartition, epoch: LeaderEpoch });
alias!(krescue::client::EpochRequest = EpochQuestion);
implements!(EpochQuestion: Auto + Clone + Debug + Eq + PartialEq);

fields!(Fetched { records: Bytes, log_start_offset: Option<Offset>, last_stable_offset: Offset, aborted:
    Vec<(ProducerId, Offset)> });
implements!(Fetched: Auto + Clone + Debug + Default);

fields!(FrameError { length: i32 });
implements!(FrameError: Auto + Clone + Copy + Debug + Display + Eq + std::error::Error + PartialEq);

implements!(FrameReader: Auto + Debug + Default);
signature!(FrameReader::feed => fn(&mut FrameReader, &[u8]));
signature!(FrameReader::new => fn() -> FrameReader);
signature!(FrameReader::next_frame => fn(&mut FrameReader) -> Result<Option<Vec<u8>>, FrameError>);
signature!(FrameReader::pending => fn(&FrameReader) -> usize);

fields!(KafkaError { 0: i16 });
signature!(krescue::client::KafkaError => fn(i16) -> KafkaError);
implements!(KafkaError: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + PartialEq + Serialize);
constant!(KafkaError::GROUP_ID_NOT_FOUND => KafkaError);
constant!(KafkaError::LEADER_NOT_AVAILABLE => KafkaError);
constant!(KafkaError::SECURITY_DISABLED => KafkaError);
constant!(KafkaError::UNKNOWN_SERVER_ERROR => KafkaError);
constant!(KafkaError::UNKNOWN_TOPIC_OR_PARTITION => KafkaError);
signature!(KafkaError::is_retriable => fn(KafkaError) -> bool);
signature!(KafkaError::of => fn(i16) -> Option<KafkaError>);

fields!(ListedGroup { id: String, protocol_type: String, state: Option<String> });
implements!(ListedGroup: Auto + Clone + Debug + Eq + PartialEq);

fields!(LogDirReport { path: PathBuf, error: Option<KafkaError>, total: Option<u64>, usable: Option<u64>, replicas:
    Vec<DirReplica> });
implements!(LogDirReport: Auto + Clone + Debug + Eq + PartialEq);

fields!(Login { username: String, password: Secret, token: bool });
implements!(Login: Auto + Clone + Debug + Eq + PartialEq);

constant!(krescue::client::MAX_FRAME => usize);

variants!(Mechanism { Plain, ScramSha256, ScramSha512 });
implements!(Mechanism: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(Mechanism::name => fn(Mechanism) -> &'static str);

variants!(MessageError { Correlation { got: i32, asked: i32 }, Layout { 0: FormatError }, Value { 0: String } });
implements!(MessageError: Auto + Clone + Debug + Display + Eq + std::error::Error + From<FormatError> + PartialEq);

variants!(OffsetSpec { LogEnd, LocalLogStart, LogStart, HighWatermark, Since { 0: i64 }, Newest });
alias!(krescue::client::Special = OffsetSpec);
implements!(OffsetSpec: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(PartitionMetadata { leader: Option<i32>, leader_epoch: Option<LeaderEpoch>, replicas: Vec<i32>, isr: Vec<i32>,
    eligible: Option<Vec<i32>>, offline: Vec<i32>, error: Option<KafkaError> });
implements!(PartitionMetadata: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(Pem { Text { 0: Secret }, File { 0: PathBuf } });
implements!(Pem: Auto + Clone + Debug);

fields!(Quorum { leader: i32, epoch: i32, high_watermark: Offset, voters: Vec<QuorumReplica>, observers:
    Vec<QuorumReplica> });
alias!(krescue::observe::cluster::Quorum = Quorum);
implements!(Quorum: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Quorum::current_voters => fn(&Quorum) -> Option<Vec<i32>>);
signature!(Quorum::may_fail => fn(&Quorum) -> Option<usize>);

fields!(QuorumReplica { id: i32, log_end_offset: Offset, last_fetch: Option<Timestamp>, last_caught_up:
    Option<Timestamp> });
alias!(krescue::observe::cluster::QuorumReplica = QuorumReplica);
implements!(QuorumReplica: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Recipient { Any, Controller, Broker { 0: i32 } });
alias!(krescue::client::Whom = Recipient);
implements!(Recipient: Auto + Clone + Copy + Debug + Eq + PartialEq);

alias!(krescue::client::ResourceConfigs = Result<BTreeMap<String, ConfigEntry>, KafkaError>);

fields!(Sasl { mechanism: Mechanism, login: Login });
implements!(Sasl: Auto + Clone + Debug);

implements!(Secret: Auto + Clone + Debug + Default + Eq + PartialEq);
compiles!(fn pin(text: impl Into<String>) -> Secret { Secret::new(text) });

implements!(Shape: Auto + Clone + Copy + Debug);
signature!(Shape::check => fn(&Shape, &[u8], i16) -> Result<(), FormatError>);

fields!(TlsConfig { trust: Option<Pem>, identity: Option<(Pem, Pem)>, check_name: bool });
implements!(TlsConfig: Auto + Clone + Debug);

fields!(TopicAcl { topic: String, prefixed: bool, principal: String, operation: &'static str, allows: bool });
implements!(TopicAcl: Auto + Clone + Debug + Eq + PartialEq);

variants!(Transport { Plain, Tls { 0: TlsConfig } });
implements!(Transport: Auto + Clone + Debug);

implements!(Versions: Auto + Clone + Debug + Default);
signature!(Versions::feature => fn(&Versions, &str) -> Option<i16>);
signature!(Versions::features => for<'this> fn(&'this Versions) -> &'this BTreeMap<String, i16>);
compiles!(fn pin<A: Api>(this: &Versions) -> Option<i16> { Versions::highest::<A>(this) });
compiles!(fn pin<A: Api>(this: &Versions) -> Option<(i16, i16)> { Versions::of_api::<A>(this) });

signature!(krescue::client::decode_any => fn(i16, i16, &[u8]) -> Result<(), MessageError>);

compiles!(fn pin<A: Api>(frame: &[u8], version: i16, correlation: i32) -> Result<<A as Api>::Response, MessageError> {
    krescue::client::decode_response::<A>(frame, version, correlation) });

signature!(krescue::client::fuzzing::certificate => fn(&[u8]) -> bool);

signature!(krescue::client::fuzzing::http_response => fn(&[u8]) -> bool);

signature!(krescue::client::fuzzing::jaas => fn(&str) -> bool);

signature!(krescue::client::fuzzing::key_store => fn(&[u8], Option<&str>) -> bool);
