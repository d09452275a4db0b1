//! Kafka 2.8 to 3.7, and ZooKeeper mode.

mod golden;
mod protocol;
mod zookeeper;
