//! The client sends only what an older broker supports.

use std::time::Duration;

use krescue::terms::TopicPartition;
use krescue::testing::client::{Address, Client, ClientError};
use krescue::testing::format::properties::Properties;

use crate::live::scripted::Scripted;

#[test]
fn replicas_needs_no_describe_topic_partitions() {
    let cluster = Scripted::start();
    cluster.script().describes_partitions = false;
    let replicas = cluster.run("replicas --all --json").exits(3).kind("replica");
    assert_eq!(replicas.len(), 3);
    assert_eq!(replicas[0]["isr"], serde_json::json!([2, 3]));
    assert!(replicas[0]["elr"].is_null(), "{}", replicas[0]);
}

#[tokio::test]
async fn the_largest_timestamp_is_not_requested_with_version_6_of_list_offsets() {
    let cluster = Scripted::start();
    cluster.script().list_offsets_version = 6;
    let address = Address::parse(&cluster.address()).unwrap();
    let client =
        Client::from_properties(vec![address], &Properties::parse(b"").unwrap(), Duration::from_mins(1)).unwrap();
    client.metadata(None).await.unwrap();
    let before = cluster.script().reads;
    let answer = client.max_timestamps(3, &[TopicPartition::new("t", 0)]).await;
    assert!(matches!(answer, Err(ClientError::Unsupported { .. })), "{answer:?}");
    assert_eq!(cluster.script().reads, before);
}
