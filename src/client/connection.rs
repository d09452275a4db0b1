//! One connection to one broker.
//!
//! It negotiates the version of each API. A request's [`RequestEffect`] decides whether the request may be sent again
//! when its response is lost.
//!
//! Only one request is in flight at a time. A broker does not read the next request from a connection until it has
//! responded, so pipelining would gain nothing. Concurrency comes from querying several brokers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};
use kafka_protocol::protocol::StrBytes;
use tokio::time::timeout;
use tokio_rustls::rustls;
use tracing::Instrument as _;

use super::address::Address;
use super::api::Api;
use super::config::{ClientConfig, ConnectionSecurity};
use super::error::{ClientError, KafkaError};
use super::frame::{FrameReader, decode_response, encode_request};
use super::transport::Stream;
use super::{recorded, tls};

const READ_BUFFER_LEN: usize = 64 << 10;
const UNSUPPORTED_VERSION: i16 = 35;
/// The version of `ApiVersions` with which a connection starts.
const FIRST_TRIED_VERSION: i16 = 3;
/// The longest pause after which a connection is used again. Load balancers drop idle connections without notice.
const MAX_IDLE: Duration = Duration::from_mins(3);
/// The same for a change. Its outcome would be unknown if the broker closed the connection at that moment.
const MAX_IDLE_BEFORE_CHANGE: Duration = Duration::from_secs(1);

enum Peer {
    Socket(Stream),
    /// The id of a recorded or simulated broker of `krescue demo`, which answers inside this process.
    Demo(i32),
}

impl Peer {
    async fn open(address: &Address, tls: Option<&Arc<rustls::ClientConfig>>) -> Result<Self, ClientError> {
        if let Some(id) = recorded::broker_at(address) {
            return Ok(Self::Demo(id));
        }
        Stream::open(address, tls).await.map(Self::Socket)
    }
}

/// An established and authenticated connection.
pub(super) struct Connection {
    pub(super) address: Address,
    client_id: String,
    /// The timeout of a request. It differs during the login.
    pub(super) timeout: Duration,
    peer: Peer,
    reader: FrameReader,
    pub(super) versions: BrokerApiVersions,
    correlation_id: i32,
    /// A response is outstanding or was invalid, so the position in the stream is unknown.
    pub(super) is_broken: bool,
    pub(super) uncounted_requests: u64,
    last_response: Instant,
    /// When the SASL session is about to expire. The broker closes the connection at the first request after its end.
    renew_at: Option<Instant>,
}

impl Connection {
    /// Connects, negotiates API versions and authenticates.
    pub(super) async fn open(
        address: &Address,
        config: &ClientConfig,
        security: &ConnectionSecurity,
    ) -> Result<Self, ClientError> {
        let span = tracing::debug_span!("connect", broker = %address);
        let established = Self::establish(address, config, security);
        // With TLS 1.3 a broker refuses the client's certificate only after the client has finished its handshake.
        established.instrument(span).await.map_err(|error| match error {
            ClientError::Broken { address, source } if tls::rustls_error_in(&source).is_some() => {
                ClientError::Tls { address, source: tls::explain_tls_error(source) }
            }
            other => other,
        })
    }

    async fn establish(
        address: &Address,
        config: &ClientConfig,
        security: &ConnectionSecurity,
    ) -> Result<Self, ClientError> {
        let started = Instant::now();
        let limit = config.connect_timeout;
        let tls = security.tls.as_ref();
        tracing::debug!(tls = tls.is_some(), timeout = ?limit, "connecting");
        let peer = timeout(limit, Peer::open(address, tls)).await.map_err(|_| ClientError::TimedOut {
            address: address.to_string(),
            what: "the connection",
            limit,
        })??;
        let mut connection = Self {
            address: address.clone(),
            client_id: config.client_id.clone(),
            timeout: limit,
            peer,
            reader: FrameReader::new(),
            versions: BrokerApiVersions::default(),
            correlation_id: 0,
            is_broken: false,
            uncounted_requests: 0,
            last_response: started,
            renew_at: None,
        };
        let versions = connection.fetch_versions().await?;
        tracing::debug!(apis = versions.apis.len(), features = ?versions.features, "received API versions");
        tracing::trace!(ranges_by_key = ?versions.apis, "supported API versions");
        connection.versions = versions;
        if let Some(sasl) = &security.sasl {
            let login_started = Instant::now();
            let lifetime = sasl.log_in(&mut connection).await?;
            // Renew after 80% of the lifetime, so that no request runs into its end.
            connection.renew_at = lifetime.and_then(|lifetime| login_started.checked_add(lifetime / 5 * 4));
        }
        connection.timeout = config.request_timeout;
        tracing::debug!(elapsed = ?started.elapsed(), "connection is ready");
        Ok(connection)
    }

    /// Returns why a request with this `effect` needs a new connection, or `None` if this one can carry it.
    pub(super) fn why_stale(&self, effect: RequestEffect) -> Option<&'static str> {
        let Peer::Socket(stream) = &self.peer else {
            return None;
        };
        let max_idle = match effect {
            RequestEffect::Read => MAX_IDLE,
            RequestEffect::RepeatableChange | RequestEffect::UnrepeatableChange => MAX_IDLE_BEFORE_CHANGE,
        };
        if self.is_broken {
            Some("a response is outstanding")
        } else if stream.has_unexpected_input() {
            Some("the broker closed the connection")
        } else if self.renew_at.is_some_and(|at| at <= Instant::now()) {
            Some("the SASL session expires")
        } else {
            (self.last_response.elapsed() > max_idle).then_some("the connection was idle")
        }
    }

    async fn fetch_versions(&mut self) -> Result<BrokerApiVersions, ClientError> {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str("krescue"))
            .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")));
        if let Peer::Demo(id) = self.peer {
            return Ok(BrokerApiVersions::from_response(&recorded::answer(id, &self.address, &request)?));
        }
        let frame = self.exchange(&request, FIRST_TRIED_VERSION).await?;
        // A broker that lacks the requested version responds in version 0. The error code follows the correlation id.
        let code = frame.get(4..6).and_then(|code| code.first_chunk());
        let response = if code.map(|code| i16::from_be_bytes(*code)) == Some(UNSUPPORTED_VERSION) {
            tracing::debug!("falling back to ApiVersions version 0");
            self.send(&ApiVersionsRequest::default(), 0).await?
        } else {
            self.decode::<ApiVersionsRequest>(&frame, FIRST_TRIED_VERSION)?
        };
        match KafkaError::from_code(response.error_code) {
            None => Ok(BrokerApiVersions::from_response(&response)),
            Some(code) => Err(code.into_refusal(format!("reading the API versions of {}", self.address))),
        }
    }

    /// Sends a request in the highest version that both sides support. `build` creates the request for that version.
    pub(super) async fn ask<A: Api>(
        &mut self,
        build: impl FnOnce(i16) -> A,
    ) -> Result<(A::Response, i16), ClientError> {
        let Some(version) = self.versions.highest_common::<A>() else {
            let theirs = self.versions.broker_range::<A>();
            let range = |(min, max)| format!("{min} to {max}");
            return Err(ClientError::Unsupported {
                address: self.address.to_string(),
                what: A::NAME,
                theirs: theirs.map_or_else(|| "none".to_owned(), range),
                ours: range((A::VERSIONS.min, A::MAX)),
            });
        };
        let response = self.send(&build(version), version).await?;
        Ok((response, version))
    }

    pub(super) async fn send<A: Api>(&mut self, request: &A, version: i16) -> Result<A::Response, ClientError> {
        if let Peer::Demo(id) = self.peer {
            self.uncounted_requests += 1;
            return recorded::answer(id, &self.address, request);
        }
        let frame = self.exchange(request, version).await?;
        self.decode::<A>(&frame, version)
    }

    fn decode<A: Api>(&mut self, frame: &[u8], version: i16) -> Result<A::Response, ClientError> {
        decode_response::<A>(frame, version, self.correlation_id).map_err(|error| {
            self.is_broken = true;
            ClientError::Malformed { address: self.address.to_string(), what: A::NAME, cause: error.to_string() }
        })
    }

    /// Sends a request and returns the response frame.
    async fn exchange<A: Api>(&mut self, request: &A, version: i16) -> Result<Vec<u8>, ClientError> {
        self.correlation_id = self.correlation_id.wrapping_add(1);
        let bytes = encode_request(request, version, self.correlation_id, &self.client_id);
        let bytes = bytes.map_err(|cause| ClientError::Malformed {
            address: self.address.to_string(),
            what: A::NAME,
            cause,
        })?;
        self.uncounted_requests += 1;
        // The flag stays set if this future is dropped before the response arrives.
        self.is_broken = true;
        let frame = self.timed_round_trip(A::NAME, version, &bytes).await?;
        self.is_broken = false;
        self.last_response = Instant::now();
        Ok(frame)
    }

    /// Performs a round trip within the timeout, and logs its sizes and duration.
    ///
    /// The bytes are never logged: they can contain credentials and records.
    async fn timed_round_trip(
        &mut self,
        api: &'static str,
        version: i16,
        bytes: &[u8],
    ) -> Result<Vec<u8>, ClientError> {
        let started = Instant::now();
        let limit = self.timeout;
        let result = timeout(limit, self.round_trip(bytes)).await;
        let result = result
            .unwrap_or_else(|_| Err(ClientError::TimedOut { address: self.address.to_string(), what: api, limit }));
        let broker = &self.address;
        let elapsed = started.elapsed();
        match &result {
            Ok(frame) => {
                let sent_bytes = bytes.len();
                let received_bytes = frame.len();
                tracing::debug!(%broker, api, version, sent_bytes, received_bytes, ?elapsed, "request completed");
            }
            Err(error) => {
                tracing::debug!(%broker, api, version, ?elapsed, error = %error.in_one_line(), "request failed");
            }
        }
        result
    }

    async fn round_trip(&mut self, bytes: &[u8]) -> Result<Vec<u8>, ClientError> {
        let address = self.address.to_string();
        let broken_error = |source| ClientError::Broken { address: address.clone(), source };
        let Peer::Socket(stream) = &mut self.peer else {
            return Err(broken_error(std::io::ErrorKind::NotConnected.into()));
        };
        stream.send(bytes).await.map_err(broken_error)?;
        let mut buffer = Vec::with_capacity(READ_BUFFER_LEN);
        loop {
            let frame = self.reader.next_frame();
            let frame = frame.map_err(|source| ClientError::NotKafka { address: address.clone(), source })?;
            if let Some(frame) = frame {
                return Ok(frame);
            }
            buffer.clear();
            if stream.receive(&mut buffer).await.map_err(broken_error)? == 0 {
                let closed = std::io::ErrorKind::UnexpectedEof;
                return Err(broken_error(std::io::Error::new(closed, "closed by the broker")));
            }
            self.reader.feed(&buffer);
        }
    }
}

/// The API versions that a broker supports, and the finalized features of its cluster.
#[derive(Debug, Clone, Default)]
pub struct BrokerApiVersions {
    /// The lowest and the highest version, by API key.
    apis: BTreeMap<i16, (i16, i16)>,
    /// The level of each feature, as it was when the connection was made.
    pub(crate) features: BTreeMap<String, i16>,
}

impl BrokerApiVersions {
    fn from_response(response: &ApiVersionsResponse) -> Self {
        let apis = response.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version)));
        let features =
            response.finalized_features.iter().map(|feature| (feature.name.to_string(), feature.max_version_level));
        Self { apis: apis.collect(), features: features.collect() }
    }

    pub(crate) fn highest_common<A: Api>(&self) -> Option<i16> {
        let (min, max) = self.broker_range::<A>()?;
        let version = max.min(A::MAX);
        (version >= min.max(A::VERSIONS.min)).then_some(version)
    }

    /// Returns the broker's lowest and highest version; `None` if it lacks the API.
    pub(crate) fn broker_range<A: Api>(&self) -> Option<(i16, i16)> {
        self.apis.get(&A::KEY).copied()
    }
}

/// What a request does to the cluster, which decides whether it may be sent twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestEffect {
    Read,
    /// It sets an absolute value or offset, so a second copy changes nothing more.
    RepeatableChange,
    /// A second copy may do harm. Every request that is not listed counts as this.
    UnrepeatableChange,
}

impl RequestEffect {
    pub(super) fn of_api<A: Api>() -> Self {
        if A::NAME.starts_with("Describe") || A::NAME.starts_with("List") {
            return Self::Read;
        }
        match ApiKey::try_from(A::KEY) {
            Ok(
                ApiKey::ApiVersions
                | ApiKey::ConsumerGroupDescribe
                | ApiKey::Metadata
                | ApiKey::Fetch
                | ApiKey::FindCoordinator
                | ApiKey::OffsetFetch
                | ApiKey::OffsetForLeaderEpoch,
            ) => Self::Read,
            // krescue only sets and deletes configs. It never appends to a list.
            Ok(
                ApiKey::IncrementalAlterConfigs
                | ApiKey::AlterClientQuotas
                | ApiKey::AlterPartitionReassignments
                | ApiKey::DeleteRecords
                | ApiKey::OffsetCommit,
            ) => Self::RepeatableChange,
            _ => Self::UnrepeatableChange,
        }
    }

    /// Returns whether `error` leaves open that the broker applied the request, and a second copy may do harm.
    pub(super) fn forbids_repeat(self, error: &ClientError) -> bool {
        self == Self::UnrepeatableChange
            && matches!(
                error,
                ClientError::Broken { .. }
                    | ClientError::TimedOut { .. }
                    | ClientError::Malformed { .. }
                    | ClientError::NotKafka { .. }
            )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::api_versions_response::ApiVersion;
    use kafka_protocol::messages::{DescribeTopicPartitionsRequest, ListOffsetsRequest, OffsetFetchRequest};

    #[test]
    fn the_highest_common_version_is_taken() {
        let api = |key, min, max| ApiVersion::default().with_api_key(key).with_min_version(min).with_max_version(max);
        let versions = |list| BrokerApiVersions::from_response(&ApiVersionsResponse::default().with_api_keys(list));
        // Kafka 2.8, a newer broker, and a broker that has dropped all versions that krescue supports.
        assert_eq!(versions(vec![api(2, 0, 6)]).highest_common::<ListOffsetsRequest>(), Some(6));
        assert_eq!(versions(vec![api(2, 1, 99)]).highest_common::<ListOffsetsRequest>(), Some(10));
        assert_eq!(versions(vec![api(2, 50, 99)]).highest_common::<ListOffsetsRequest>(), None);
        // From version 10, the response has no topic names.
        assert_eq!(versions(vec![api(9, 1, 10)]).highest_common::<OffsetFetchRequest>(), Some(9));
        assert_eq!(versions(vec![]).highest_common::<DescribeTopicPartitionsRequest>(), None);
    }
}
