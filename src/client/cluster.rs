//! The cluster client: bootstrap, routing of requests to brokers, retries, and the reconnect backoff after a failure.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataRequest;
use tokio::sync::Mutex as AsyncMutex;

use super::address::Address;
use super::api::Api;
use super::config::{ClientConfig, ClientFactory, ConnectionSecurity};
use super::connection::{BrokerApiVersions, Connection, RequestEffect};
use super::error::{ClientError, KafkaError};
use crate::terms::Order;

/// The initial and the maximum retry delay: the defaults of `retry.backoff.ms` and `retry.backoff.max.ms`.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const MAX_RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The initial and the maximum reconnect delay: the defaults of `reconnect.backoff.ms` and `reconnect.backoff.max.ms`.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(50);
const MAX_RECONNECT_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerNode {
    pub id: i32,
    /// The broker's advertised address.
    pub address: Address,
    pub rack: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipient {
    /// The first broker that responds.
    Any,
    /// The controller in the metadata, or another broker if it does not respond. In KRaft, any broker forwards.
    Controller,
    Broker(i32),
}

/// Returns the addresses of more brokers of the same cluster.
pub(crate) type BrokerFinder = Box<dyn FnOnce() -> Vec<Address> + Send>;

/// A client of one cluster. A shared reference can query several brokers concurrently.
pub struct Client {
    config: ClientConfig,
    security: Arc<ConnectionSecurity>,
    /// The clusters whose brokers the client talks to. An empty list accepts any cluster.
    cluster_ids: Vec<String>,
    /// Why the cluster cannot be confirmed as the intended one. Such a client must not be used for a change.
    why_unconfirmed: Option<String>,
    /// Finds more addresses. It is called once, when a bootstrap server times out and no other broker is known.
    fallback_finder: Mutex<Option<BrokerFinder>>,
    known_brokers: Mutex<KnownBrokers>,
    slots: Mutex<BTreeMap<ConnectionKey, Arc<AsyncMutex<ConnectionSlot>>>>,
    requests_sent: AtomicU64,
}

/// The brokers from the latest metadata response.
#[derive(Debug, Default)]
struct KnownBrokers {
    brokers: BTreeMap<i32, Address>,
    controller: Option<i32>,
    /// The addresses that are tried after the bootstrap servers.
    fallback: Vec<Address>,
    /// The broker that last responded to a request for any broker.
    last_responder: Option<Address>,
}

/// Identifies a connection: by broker id, or by bootstrap address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum ConnectionKey {
    Broker(i32),
    Bootstrap(Address),
}

impl Client {
    pub(super) fn new(config: ClientConfig, security: Arc<ConnectionSecurity>) -> Self {
        Self {
            config,
            security,
            cluster_ids: Vec::new(),
            why_unconfirmed: None,
            fallback_finder: Mutex::default(),
            known_brokers: Mutex::default(),
            slots: Mutex::default(),
            requests_sent: AtomicU64::new(0),
        }
    }

    /// Returns a client that skips brokers of other clusters. An old address may have been reused by another cluster.
    #[must_use]
    pub(crate) fn restricted_to_cluster(self, cluster_id: String) -> Self {
        self.restricted_to_clusters(vec![cluster_id], None)
    }

    /// Returns a client that refuses brokers of clusters other than `cluster_ids`, if there are any. `why_unconfirmed`
    /// gives the reason why the id of the intended cluster is not known.
    #[must_use]
    pub(crate) fn restricted_to_clusters(self, cluster_ids: Vec<String>, why_unconfirmed: Option<String>) -> Self {
        Self { cluster_ids, why_unconfirmed, ..self }
    }

    /// Returns a client that turns to the brokers of `find` if its bootstrap servers time out.
    #[must_use]
    pub(crate) fn with_fallback_brokers(self, find: Option<BrokerFinder>) -> Self {
        Self { fallback_finder: Mutex::new(find), ..self }
    }

    /// Looks up the fallback addresses, and returns those that are new.
    fn discover_fallback(&self) -> Vec<Address> {
        let Some(find) = self.fallback_finder.lock().unwrap_or_else(PoisonError::into_inner).take() else {
            return Vec::new();
        };
        let mut found = find();
        found.retain(|address| !self.config.bootstrap.contains(address));
        self.known_brokers().fallback.clone_from(&found);
        found
    }

    pub(crate) fn why_unconfirmed(&self) -> Option<&str> {
        self.why_unconfirmed.as_deref()
    }

    pub fn config(&self) -> &ClientConfig {
        &self.config
    }

    pub(crate) fn factory(&self) -> ClientFactory {
        ClientFactory { config: self.config.clone(), security: Arc::clone(&self.security) }
    }

    /// Returns the user name or the subject of the certificate, if the client uses a broker's own login.
    pub(crate) fn broker_login(&self) -> Option<&str> {
        self.security.broker_login.as_deref()
    }

    pub(crate) fn request_count(&self) -> u64 {
        self.requests_sent.load(Ordering::Relaxed)
    }

    /// Replaces the known brokers and controller with those of a metadata response.
    pub(super) fn set_brokers(&self, brokers: &[BrokerNode], controller: Option<i32>) {
        tracing::debug!(brokers = brokers.len(), ?controller, "updated the broker list");
        // The function may hold a large image of the metadata, and is no longer needed.
        *self.fallback_finder.lock().unwrap_or_else(PoisonError::into_inner) = None;
        let mut known_brokers = self.known_brokers();
        known_brokers.brokers = brokers.iter().map(|broker| (broker.id, broker.address.clone())).collect();
        known_brokers.controller = controller;
    }

    /// Returns the broker ids from the latest metadata response.
    pub fn broker_ids(&self) -> Vec<i32> {
        self.known_brokers().brokers.keys().copied().collect()
    }

    /// Sends the request that `build` creates for the negotiated version. Returns the response and that version.
    ///
    /// A connection that was closed or whose SASL session expires is replaced first. A read is sent again if an old
    /// connection breaks under it.
    pub async fn ask<A: Api>(
        &self,
        recipient: Recipient,
        build: impl Fn(i16) -> A,
    ) -> Result<(A::Response, i16), ClientError> {
        match recipient {
            Recipient::Broker(id) => self.ask_on(ConnectionKey::Broker(id), &self.address_of(id)?, &build).await,
            Recipient::Controller => {
                let controller = self.known_brokers().controller;
                self.ask_any(controller, &build).await
            }
            Recipient::Any => self.ask_any(None, &build).await,
        }
    }

    /// Like [`Client::ask`], but retries retriable errors for up to `limit`. `check` extracts the error from a
    /// response. A change that is not idempotent is not sent again after its response was lost.
    pub async fn ask_with_retries<A: Api>(
        &self,
        recipient: Recipient,
        limit: Duration,
        build: impl Fn(i16) -> A,
        check: impl Fn(&A::Response) -> Result<(), ClientError>,
    ) -> Result<(A::Response, i16), ClientError> {
        // The inner `Err` is final, because `retry` sees it as a success.
        let attempt = || async {
            match self.ask(recipient, &build).await {
                Ok(answer) => check(&answer.0).map(|()| Ok(answer)),
                Err(error) if RequestEffect::of_api::<A>().forbids_repeat(&error) => Ok(Err(error)),
                Err(error) => Err(error),
            }
        };
        self.retry(limit, attempt).await?
    }

    /// Runs `attempt`, and retries retriable errors for up to `limit`.
    pub(super) async fn retry<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        limit: Duration,
        attempt: impl Fn() -> F,
    ) -> Result<T, ClientError> {
        let started = Instant::now();
        let mut wait = RETRY_BACKOFF;
        loop {
            let error = match attempt().await {
                Err(error) if error.is_retriable() && started.elapsed() + wait < limit => error,
                other => return other,
            };
            tracing::debug!(error = %error.in_one_line(), backoff = ?wait, "retrying the request");
            tokio::time::sleep(wait).await;
            wait = (wait * 2).min(MAX_RETRY_BACKOFF);
            // The brokers or the controller may have changed. A metadata request updates both.
            let _ = self.metadata(Some(&[])).await;
        }
    }

    /// Returns the API versions that broker `id` supports, connecting if necessary.
    pub async fn api_versions(&self, id: i32) -> Result<BrokerApiVersions, ClientError> {
        self.prepare_connection(ConnectionKey::Broker(id), &self.address_of(id)?, RequestEffect::Read).await
    }

    /// Prepares a connection for a request with this `effect`, and returns the broker's API versions.
    async fn prepare_connection(
        &self,
        key: ConnectionKey,
        address: &Address,
        effect: RequestEffect,
    ) -> Result<BrokerApiVersions, ClientError> {
        let slot = self.slot(key);
        let mut slot = slot.lock().await;
        slot.drop_if_stale(address, effect);
        let connection = self.get_or_connect(&mut slot, address).await?;
        Ok(connection.versions.clone())
    }

    fn known_brokers(&self) -> MutexGuard<'_, KnownBrokers> {
        self.known_brokers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a broker whose last request has failed may be tried again.
    pub(crate) async fn wait_for_backoff(&self, broker: i32) {
        let slot = self.slot(ConnectionKey::Broker(broker));
        let end = slot.lock().await.failure.as_ref().map(|failure| failure.at + failure.wait);
        if let Some(end) = end {
            tokio::time::sleep(end.saturating_duration_since(Instant::now())).await;
        }
    }

    fn address_of(&self, id: i32) -> Result<Address, ClientError> {
        self.known_brokers().brokers.get(&id).cloned().ok_or(ClientError::UnknownBroker(id))
    }

    fn slot(&self, key: ConnectionKey) -> Arc<AsyncMutex<ConnectionSlot>> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(slots.entry(key).or_default())
    }

    /// Returns the known brokers, then the bootstrap addresses. The `preferred` broker and the one that responded last
    /// come first, and those that have failed last, so that a frozen broker does not cost a timeout on every request.
    fn candidates(&self, preferred: Option<i32>) -> Vec<(ConnectionKey, Address)> {
        let known_brokers = self.known_brokers();
        let brokers = known_brokers.brokers.iter().map(|(id, address)| (ConnectionKey::Broker(*id), address.clone()));
        let bootstrap = self.config.bootstrap.iter().chain(&known_brokers.fallback);
        let bootstrap = bootstrap.map(|address| (ConnectionKey::Bootstrap(address.clone()), address.clone()));
        let mut candidates: Vec<_> = brokers.chain(bootstrap).collect();
        let last_responder = known_brokers.last_responder.as_ref();
        if let Some(at) = candidates.iter().position(|(_, address)| Some(address) == last_responder) {
            candidates.swap(0, at);
        }
        drop(known_brokers);
        let has_failed =
            |key: &ConnectionKey| self.slot(key.clone()).try_lock().is_ok_and(|slot| slot.failure.is_some());
        let failed = candidates.iter().filter(|(key, _)| has_failed(key));
        let failed: Vec<_> = failed.map(|(_, address)| address.clone()).collect();
        let preferred = preferred.map(ConnectionKey::Broker);
        candidates.order_by_key(|(key, address)| (failed.contains(address), Some(key) != preferred.as_ref()));
        candidates
    }

    /// Tries the brokers in turn until one responds.
    async fn ask_any<A: Api>(
        &self,
        preferred: Option<i32>,
        build: &impl Fn(i16) -> A,
    ) -> Result<(A::Response, i16), ClientError> {
        let mut errors = Vec::new();
        let effect = RequestEffect::of_api::<A>();
        let mut candidates = VecDeque::from(self.candidates(preferred));
        while let Some((key, address)) = candidates.pop_front() {
            // A broker that fails before the request is sent cannot have applied it.
            if effect == RequestEffect::UnrepeatableChange
                && let Err(error) = self.prepare_connection(key.clone(), &address, effect).await
            {
                errors.push(error);
                continue;
            }
            match self.ask_on(key, &address, build).await {
                Ok(answer) => {
                    self.known_brokers().last_responder = Some(address);
                    return Ok(answer);
                }
                // Every other broker would fail in the same way.
                Err(
                    error @ (ClientError::Config { .. }
                    | ClientError::Login { .. }
                    | ClientError::Unsupported { .. }
                    | ClientError::NotRecorded { .. }),
                ) => return Err(error),
                Err(error) if effect.forbids_repeat(&error) => return Err(error),
                Err(error) => {
                    if matches!(error, ClientError::TimedOut { .. }) {
                        let others = self.discover_fallback().into_iter();
                        candidates.extend(others.map(|address| (ConnectionKey::Bootstrap(address.clone()), address)));
                    }
                    errors.push(error);
                }
            }
        }
        // A single error tells the caller whether a retry can help.
        let is_other_cluster = |error: &_| matches!(error, ClientError::OtherCluster { .. });
        let is_first_enough = errors.len() == 1 || preferred.is_some() || errors.iter().all(is_other_cluster);
        if is_first_enough && !errors.is_empty() {
            return Err(errors.remove(0));
        }
        let mut messages: Vec<_> = errors.iter().map(ClientError::in_one_line).collect();
        messages.dedup();
        Err(ClientError::NoBroker { tried: messages })
    }

    /// Sends the request on the connection `key`, and updates that connection's backoff.
    async fn ask_on<A: Api>(
        &self,
        key: ConnectionKey,
        address: &Address,
        build: &impl Fn(i16) -> A,
    ) -> Result<(A::Response, i16), ClientError> {
        let slot = self.slot(key);
        let mut slot = slot.lock().await;
        let effect = RequestEffect::of_api::<A>();
        slot.drop_if_stale(address, effect);
        let mut may_repeat = effect == RequestEffect::Read && slot.connection.is_some();
        loop {
            let connection = self.get_or_connect(&mut slot, address).await?;
            let answer = connection.ask(build).await;
            self.requests_sent.fetch_add(std::mem::take(&mut connection.uncounted_requests), Ordering::Relaxed);
            match &answer {
                // The broker may have closed the old connection just as the request left.
                Err(ClientError::Broken { .. }) if may_repeat => {
                    tracing::debug!(broker = %address, api = A::NAME, "repeating the read on a new connection");
                    slot.connection = None;
                    may_repeat = false;
                    continue;
                }
                Err(error) if connection.is_broken => slot.record_failure(address, Instant::now(), error.in_one_line()),
                _ => slot.record_success(),
            }
            return answer;
        }
    }

    /// Connects to a broker and checks that it belongs to an expected cluster.
    pub(super) async fn open_connection(&self, address: &Address) -> Result<Connection, ClientError> {
        let mut connection = Connection::open(address, &self.config, &self.security).await?;
        if self.cluster_ids.is_empty() {
            return Ok(connection);
        }
        let no_topics = |_| MetadataRequest::default().with_topics(Some(Vec::new()));
        let (response, _) = connection.ask(no_topics).await?;
        let theirs = response.cluster_id.as_deref().unwrap_or("(no id)");
        if self.cluster_ids.iter().any(|ours| ours == theirs) {
            return Ok(connection);
        }
        Err(ClientError::OtherCluster {
            address: address.to_string(),
            theirs: theirs.to_owned(),
            ours: self.cluster_ids.join(" or "),
        })
    }

    async fn get_or_connect<'a>(
        &self,
        slot: &'a mut ConnectionSlot,
        address: &Address,
    ) -> Result<&'a mut Connection, ClientError> {
        if let Some(connection) = slot.connection.take() {
            return Ok(slot.connection.insert(connection));
        }
        if let Some((ago, cause)) = slot.active_backoff(address, Instant::now()) {
            return Err(ClientError::BackingOff { address: address.to_string(), ago, cause });
        }
        let opened = self.open_connection(address).await;
        let connection =
            opened.inspect_err(|error| slot.record_failure(address, Instant::now(), error.in_one_line()))?;
        Ok(slot.connection.insert(connection))
    }
}

/// Turns a non-zero error `code` into [`ClientError::Refused`].
pub(super) fn check_error_code(
    code: i16,
    message: Option<&str>,
    what: impl FnOnce() -> String,
) -> Result<(), ClientError> {
    let Some(code) = KafkaError::from_code(code) else {
        return Ok(());
    };
    let what = what();
    tracing::debug!(operation = %what, %code, "the broker returned an error");
    Err(ClientError::Refused { what, code, message: message.map(str::to_owned).filter(|text| !text.is_empty()) })
}

/// The connection to one broker, or the failure that delays the next one.
#[derive(Default)]
struct ConnectionSlot {
    connection: Option<Connection>,
    failure: Option<ConnectionFailure>,
}

struct ConnectionFailure {
    address: Address,
    at: Instant,
    wait: Duration,
    cause: String,
}

impl ConnectionSlot {
    /// Drops a connection that cannot carry a request with this `effect` to `address`. That is not a failure.
    fn drop_if_stale(&mut self, address: &Address, effect: RequestEffect) {
        let reason = self.connection.as_ref().and_then(|connection| {
            let has_moved = connection.address != *address;
            has_moved.then_some("the broker has a new address").or_else(|| connection.why_stale(effect))
        });
        if let Some(reason) = reason {
            tracing::debug!(broker = %address, reason, "reconnecting");
            self.connection = None;
        }
    }

    /// Returns the age and the cause of the last failure while the backoff lasts.
    fn active_backoff(&self, address: &Address, now: Instant) -> Option<(Duration, String)> {
        let failure = self.failure.as_ref()?;
        let ago = now.saturating_duration_since(failure.at);
        // A broker with a new address is tried immediately.
        (failure.address == *address && ago < failure.wait).then(|| (ago, failure.cause.clone()))
    }

    /// Records a failure and doubles the backoff.
    fn record_failure(&mut self, address: &Address, now: Instant, cause: String) {
        self.connection = None;
        // A broker that stays down is polled repeatedly, so only a new cause is a warning.
        if self.failure.as_ref().is_some_and(|last| last.cause == cause) {
            tracing::debug!(broker = %address, error = %cause, "connection failed again");
        } else {
            tracing::warn!("A broker is unavailable: {cause}");
        }
        let doubled = self.failure.as_ref().map(|failure| failure.wait * 2);
        self.failure = Some(ConnectionFailure {
            address: address.clone(),
            at: now,
            wait: doubled.map_or(RECONNECT_BACKOFF, |wait| wait.min(MAX_RECONNECT_BACKOFF)),
            cause,
        });
    }

    fn record_success(&mut self) {
        if let Some(failure) = self.failure.take() {
            tracing::info!("The broker at {} answers again.", failure.address);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_doubles_the_wait_up_to_a_second() {
        let address = Address::parse("a:1").unwrap();
        let other = Address::parse("b:1").unwrap();
        let mut slot = ConnectionSlot::default();
        let begin = Instant::now();
        assert!(slot.active_backoff(&address, begin).is_none());
        for wait in [50, 100, 200, 400, 800, 1000, 1000] {
            slot.record_failure(&address, begin, "no".to_owned());
            let at = |ms| begin + Duration::from_millis(ms);
            assert!(slot.active_backoff(&address, at(wait - 1)).is_some(), "{wait}");
            assert!(slot.active_backoff(&address, at(wait)).is_none(), "{wait}");
            assert!(slot.active_backoff(&other, begin).is_none());
        }
        slot.record_success();
        assert!(slot.active_backoff(&address, begin).is_none());
    }
}
