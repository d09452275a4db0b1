//! A cluster that answers from a recording of real brokers, inside this process. The demo uses it instead of the
//! network.
//!
//! A recording has one JSON object per line. The first line maps each address to a broker id. Every other line is a
//! response frame in hex, with the broker that sent it, its time, its API and version, and a query that distinguishes
//! requests of the same API. A broker without any frame was down.
//!
//! An answer selects the requested topics, partitions and keys from a recorded full response. It is `None` if any
//! requested part was not recorded. No value is ever made up.
//!
//! A recording can include changes, such as an election. Their query is the request in hex, and every frame
//! counts the changes before it. The cluster accepts exactly those requests, in their order.
//!
//! A simulation can take over from the recording, and then answers all requests.

use std::any::Any;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::sync::OnceLock;

use kafka_protocol::messages::{
    ApiVersionsRequest, DescribeAclsRequest, DescribeConfigsRequest, DescribeConfigsResponse, DescribeLogDirsRequest,
    DescribeQuorumRequest, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, FetchRequest,
    FetchResponse, ListGroupsRequest, ListOffsetsRequest, ListOffsetsResponse, ListPartitionReassignmentsRequest,
    MetadataRequest, MetadataResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};
use serde::Deserialize;

use super::address::Address;
use super::api::Api;
use super::error::ClientError;
use super::frame::decode_response;
use crate::terms::Timestamp;

/// The correlation id of every recorded frame.
const CORRELATION: i32 = 1;

static RECORDING: OnceLock<RecordedCluster> = OnceLock::new();
static SIMULATION: OnceLock<SimulatedBrokers> = OnceLock::new();

/// The APIs whose callers accept an answer about everything. The recorded cluster has no authorizer, so ACL filters do
/// not matter.
const UNFILTERED_APIS: [i16; 6] = [
    ApiVersionsRequest::KEY,
    DescribeAclsRequest::KEY,
    DescribeLogDirsRequest::KEY,
    DescribeQuorumRequest::KEY,
    ListGroupsRequest::KEY,
    ListPartitionReassignmentsRequest::KEY,
];

/// Takes a broker id and a request.
type Responder = fn(i32, &dyn Any) -> DemoReply;

struct SimulatedBrokers {
    ids_by_address: BTreeMap<String, i32>,
    responder: Responder,
}

/// How a broker of a demo reacts to a request.
pub(crate) enum DemoReply {
    Down,
    /// The broker is running, and has this response or none.
    Up(Option<Box<dyn Any>>),
}

/// The recorded answers of a cluster, and the clock that selects among them.
#[derive(Debug)]
pub(crate) struct RecordedCluster {
    brokers: BTreeMap<String, i32>,
    frames: Vec<Frame>,
    clock: fn() -> Timestamp,
    /// The file with a line for each change so far. Through it, all processes see the same cluster.
    journal: PathBuf,
}

impl RecordedCluster {
    /// Parses a recording. Each request gets the newest answer that was recorded at or before `clock`.
    pub(crate) fn parse(text: &str, clock: fn() -> Timestamp, journal: PathBuf) -> serde_json::Result<Self> {
        let mut lines = text.lines();
        let header: Header = serde_json::from_str(lines.next().unwrap_or_default())?;
        Ok(Self {
            brokers: header.brokers,
            frames: lines.map(serde_json::from_str).collect::<Result<_, _>>()?,
            clock,
            journal,
        })
    }

    fn applied_change_count(&self) -> usize {
        fs::read_to_string(&self.journal).map_or(0, |text| text.lines().count())
    }

    /// Makes this cluster answer all requests of this process to its addresses.
    pub(crate) fn install(self) {
        RECORDING.get_or_init(|| self);
    }
}

#[derive(Deserialize)]
struct Header {
    brokers: BTreeMap<String, i32>,
}

#[derive(Debug, Deserialize)]
struct Frame {
    /// The time of the response, in epoch milliseconds.
    at: i64,
    /// The number of changes that were made before it.
    #[serde(default)]
    changes: usize,
    broker: i32,
    api: String,
    query: String,
    version: i16,
    #[serde(rename = "frame")]
    hex: String,
}

impl Frame {
    fn decode<A: Api>(&self) -> Option<A::Response> {
        decode_response::<A>(&from_hex(&self.hex)?, self.version, CORRELATION).ok()
    }
}

/// One running broker of a recording.
#[derive(Debug, Clone, Copy)]
struct RecordedBroker<'a> {
    cluster: &'a RecordedCluster,
    id: i32,
}

/// Returns the cluster that answers all requests of this process, if there is one.
pub(crate) fn installed_recording() -> Option<&'static RecordedCluster> {
    RECORDING.get()
}

/// Makes `responder` answer all requests of this process to the addresses of `brokers`.
pub(crate) fn install_simulation(brokers: BTreeMap<String, i32>, responder: Responder) {
    SIMULATION.get_or_init(|| SimulatedBrokers { ids_by_address: brokers, responder });
}

pub(super) fn has_demo_cluster() -> bool {
    SIMULATION.get().is_some() || installed_recording().is_some()
}

/// Returns the id of the demo's broker at `address`, running or not.
pub(super) fn broker_at(address: &Address) -> Option<i32> {
    let ids_by_address = match SIMULATION.get() {
        Some(simulation) => &simulation.ids_by_address,
        None => &installed_recording()?.brokers,
    };
    ids_by_address.get(&address.to_string()).copied()
}

/// Returns the response of the demo's broker `id` at `address`.
pub(super) fn answer<A: Api>(id: i32, address: &Address, request: &A) -> Result<A::Response, ClientError> {
    let down =
        || ClientError::Connect { address: address.to_string(), source: io::ErrorKind::ConnectionRefused.into() };
    if let Some(simulation) = SIMULATION.get() {
        let DemoReply::Up(response) = (simulation.responder)(id, request) else { return Err(down()) };
        let response = response.and_then(|response| response.downcast::<A::Response>().ok());
        return response.map(|boxed| *boxed).ok_or(ClientError::NotRecorded { what: A::NAME });
    }
    match installed_recording() {
        Some(cluster) if cluster.frames.iter().any(|frame| frame.broker == id) => {
            RecordedBroker { cluster, id }.answer(request)
        }
        _ => Err(down()),
    }
}

impl RecordedBroker<'_> {
    /// Returns the full response that is current at the cluster's clock. Before the first sample, that is the first
    /// one.
    fn recorded_response<A: Api>(self, query: &str) -> Option<A::Response> {
        let now = (self.cluster.clock)().0;
        let changes = self.cluster.applied_change_count();
        let mut frames = self.cluster.frames.iter().filter(|frame| {
            frame.broker == self.id && frame.api == A::NAME && frame.query == query && frame.changes <= changes
        });
        let first = frames.next()?;
        // The answers after a change hold whenever that change is made.
        let frame = frames.rfind(|frame| frame.at <= now || frame.changes > 0);
        frame.unwrap_or(first).decode::<A>()
    }

    /// Moves on to the state after `request`, if that is the next change of the recording.
    fn apply_change<A: Api>(self, request: &A) -> Option<A::Response> {
        let changes = self.cluster.applied_change_count();
        let is_request = |frame: &Frame| {
            let mut body = Vec::new();
            request.encode(&mut body, frame.version).is_ok() && from_hex(&frame.query) == Some(body)
        };
        let mut frames = self.cluster.frames.iter();
        let frame = frames.find(|frame| frame.changes == changes && frame.api == A::NAME && is_request(frame))?;
        let journal = File::options().create(true).append(true).open(&self.cluster.journal);
        writeln!(journal.ok()?, "{}", A::NAME).ok()?;
        frame.decode::<A>()
    }

    /// Returns what the real broker answered to `request`.
    fn answer<A: Api>(self, request: &A) -> Result<A::Response, ClientError> {
        let response = if UNFILTERED_APIS.contains(&A::KEY) {
            self.recorded_response::<A>("")
        } else {
            (self.try_handler(request, Self::select_metadata))
                .or_else(|| self.try_handler(request, Self::select_partitions))
                .or_else(|| self.try_handler(request, Self::select_offsets))
                .or_else(|| self.try_handler(request, Self::select_epoch_ends))
                .or_else(|| self.try_handler(request, Self::select_diverging_epochs))
                .or_else(|| self.try_handler(request, Self::select_configs))
                .or_else(|| self.apply_change(request))
        };
        response.ok_or(ClientError::NotRecorded { what: A::NAME })
    }

    /// Calls `handler` if `request` is of the type that it takes.
    fn try_handler<A: Api, H: Api>(
        self,
        request: &A,
        handler: fn(Self, &H) -> Option<H::Response>,
    ) -> Option<A::Response> {
        let request: &dyn Any = request;
        let response: Box<dyn Any> = Box::new(handler(self, request.downcast_ref()?)?);
        response.downcast().ok().map(|response| *response)
    }

    fn select_metadata(self, request: &MetadataRequest) -> Option<MetadataResponse> {
        let full = self.recorded_response::<MetadataRequest>("")?;
        let Some(requested) = &request.topics else {
            return Some(full);
        };
        let topics = requested.iter().map(|requested| {
            let recorded = full.topics.iter().find(|topic| topic.name == requested.name);
            recorded.cloned().or_else(|| {
                let mut unknown = self.recorded_response::<MetadataRequest>("unknown topic")?;
                Some(unknown.topics.pop()?.with_name(requested.name.clone()))
            })
        });
        let topics = topics.collect::<Option<_>>()?;
        Some(full.with_topics(topics))
    }

    fn select_partitions(self, request: &DescribeTopicPartitionsRequest) -> Option<DescribeTopicPartitionsResponse> {
        let mut full = self.recorded_response::<DescribeTopicPartitionsRequest>("")?;
        if !request.topics.is_empty() {
            let is_requested = |name| request.topics.iter().any(|topic| topic.name == name);
            full.topics.retain(|topic| topic.name.clone().is_some_and(is_requested));
        }
        Some(full)
    }

    fn select_offsets(self, request: &ListOffsetsRequest) -> Option<ListOffsetsResponse> {
        let mut partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
        let timestamp = partitions.next()?.timestamp;
        if partitions.any(|partition| partition.timestamp != timestamp) {
            return None;
        }
        let query = format!("replica {} timestamp {timestamp}", request.replica_id.0);
        let full = self.recorded_response::<ListOffsetsRequest>(&query)?;
        let topics = request.topics.iter().map(|requested| {
            let topic = full.topics.iter().find(|topic| topic.name == requested.name)?;
            let partitions = requested.partitions.iter().map(|requested| {
                topic.partitions.iter().find(|answer| answer.partition_index == requested.partition_index).cloned()
            });
            let partitions = partitions.collect::<Option<_>>()?;
            Some(topic.clone().with_partitions(partitions))
        });
        let topics = topics.collect::<Option<_>>()?;
        Some(full.with_topics(topics))
    }

    fn select_epoch_ends(self, request: &OffsetForLeaderEpochRequest) -> Option<OffsetForLeaderEpochResponse> {
        let mut response = OffsetForLeaderEpochResponse::default();
        for requested in &request.topics {
            for partition in &requested.partitions {
                let query = format!("epoch {}", partition.leader_epoch);
                let full = self.recorded_response::<OffsetForLeaderEpochRequest>(&query)?;
                let mut topic = full.topics.into_iter().find(|topic| topic.topic == requested.topic)?;
                topic.partitions.retain(|answer| answer.partition == partition.partition);
                topic.partitions.first()?;
                response.topics.push(topic);
            }
        }
        Some(response)
    }

    /// Only a fetch that asks for the end of an epoch is recorded. A fetch of records names no epoch.
    fn select_diverging_epochs(self, request: &FetchRequest) -> Option<FetchResponse> {
        let mut response = FetchResponse::default();
        for requested in &request.topics {
            for partition in &requested.partitions {
                let query = format!("epoch {}", partition.last_fetched_epoch);
                let full = self.recorded_response::<FetchRequest>(&query)?;
                let mut topic = full.responses.into_iter().find(|topic| topic.topic == requested.topic)?;
                topic.partitions.retain(|answer| answer.partition_index == partition.partition);
                topic.partitions.first()?;
                response.responses.push(topic);
            }
        }
        response.responses.first()?;
        Some(response)
    }

    fn select_configs(self, request: &DescribeConfigsRequest) -> Option<DescribeConfigsResponse> {
        let full = self.recorded_response::<DescribeConfigsRequest>("")?;
        let results = request.resources.iter().map(|requested| {
            let found = full.results.iter().find(|result| {
                result.resource_type == requested.resource_type && result.resource_name == requested.resource_name
            });
            let mut result = found?.clone();
            if let Some(keys) = &requested.configuration_keys {
                result.configs.retain(|config| keys.contains(&config.name));
            }
            if !request.include_synonyms {
                for config in &mut result.configs {
                    config.synonyms.clear();
                }
            }
            Some(result)
        });
        let results = results.collect::<Option<_>>()?;
        Some(full.with_results(results))
    }
}

fn from_hex(hex: &str) -> Option<Vec<u8>> {
    let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    (0..hex.len()).step_by(2).map(byte).collect()
}
