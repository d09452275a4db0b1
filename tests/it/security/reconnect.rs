//! Closed connections, expiring sessions and timeouts.

use std::path::Path;
use std::time::{Duration, Instant};

use kafka_protocol::messages::AlterReplicaLogDirsRequest;
use krescue::terms::TopicPartition;
use krescue::testing::client::{Address, Client, ClientError, Recipient};
use krescue::testing::format::properties::Properties;
use test_support::security::{PASSWORD, login};

use super::mock::{ClientFolder, METADATA, MOVE, MockBroker};

const TIMEOUT: Duration = Duration::from_mins(2);

/// Runs `scenario` with a client that is logged in to broker 1.
fn with_client(broker: &MockBroker, scenario: impl AsyncFnOnce(&Client)) {
    let address = Address::parse(&format!("localhost:{}", broker.port)).unwrap();
    let properties = Properties::parse(login("PLAIN", PASSWORD).as_bytes()).unwrap();
    let client = Client::from_properties(vec![address], &properties, TIMEOUT).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.unwrap().block_on(async {
        client.metadata(None).await.unwrap();
        client.api_versions(1).await.unwrap();
        broker.state().requests.clear();
        scenario(&client).await;
    });
}

async fn move_replica(client: &Client) -> Result<(), ClientError> {
    let partition = TopicPartition { topic: "t".to_owned(), partition: 0 };
    client.move_replica(1, &partition, Path::new("/d2")).await
}

#[test]
fn a_change_is_sent_once_after_the_broker_closed_an_idle_connection() {
    let broker = MockBroker::start(None);
    with_client(&broker, async |client| {
        broker.close_connections();
        move_replica(client).await.unwrap();
    });
    assert_eq!(broker.state().requests, [MOVE]);
}

#[test]
fn a_read_is_repeated_if_an_old_connection_breaks_under_it() {
    let broker = MockBroker::start(None);
    with_client(&broker, async |client| {
        broker.state().hang_up_on = Some(METADATA);
        let build = |_| kafka_protocol::messages::MetadataRequest::default();
        client.ask(Recipient::Broker(1), build).await.unwrap();
    });
    assert_eq!(broker.state().requests, [METADATA, METADATA]);
}

#[test]
fn a_change_that_is_not_idempotent_is_never_repeated() {
    for whom in [Recipient::Broker(1), Recipient::Controller, Recipient::Any] {
        let broker = MockBroker::start(None);
        with_client(&broker, async |client| {
            broker.state().hang_up_on = Some(MOVE);
            let build = |_| AlterReplicaLogDirsRequest::default();
            let sent = client.ask_with_retries(whom, TIMEOUT, build, |_| Ok(()));
            let error = sent.await.unwrap_err();
            assert!(matches!(error, ClientError::Broken { .. }), "{error}");
            assert!(!error.had_no_effect());
        });
        assert_eq!(broker.state().requests, [MOVE], "{whom:?}");
    }
}

#[test]
fn a_session_that_expires_is_renewed() {
    let broker = MockBroker::start(None);
    broker.state().session_ms = 50;
    with_client(&broker, async |client| {
        let begin = Instant::now();
        let before = broker.state().logins.len();
        let build = |_| kafka_protocol::messages::MetadataRequest::default();
        while broker.state().logins.len() < before + 2 {
            client.ask(Recipient::Broker(1), build).await.unwrap();
            assert!(begin.elapsed() < TIMEOUT);
        }
    });
}

#[test]
#[ignore = "slow"]
fn the_request_timeout_may_be_longer_than_the_default() {
    let broker = MockBroker::start(None);
    broker.state().is_silent = true;
    let settings = "request.timeout.ms=5200\nsocket.connection.setup.timeout.ms=120000";
    let err = ClientFolder::new().ask(&broker, settings).exits(1).err;
    assert!(err.contains("did not answer Metadata within 5200 ms"), "{err}");
}
