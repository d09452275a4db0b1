//! A client for the Kafka protocol.
//!
//! The message types come from the `kafka-protocol` crate. This module adds framing, version negotiation, TLS, SASL,
//! routing and retries. Each response is validated against its [`Shape`] before it is decoded, because declared lengths
//! cannot be trusted. Brokers from 2.8 are supported, and each API uses the highest version that both sides have.
//!
//! Connections, requests and retries are logged with `tracing`. Events never contain a request or response body, a
//! password or a key.

mod address;
pub(crate) mod admin;
pub(crate) mod api;
pub(crate) mod cluster;
mod config;
mod connection;
mod error;
pub(crate) mod frame;
#[cfg(feature = "testing")]
pub(crate) mod fuzzing;
pub(crate) mod http;
mod jaas;
mod keys;
mod keystore;
pub(crate) mod linking;
mod listener;
#[cfg(test)]
mod log_tests;
pub(crate) mod network;
pub(crate) mod recorded;
mod sasl;
mod shape;
mod tls;
mod transport;
pub(crate) mod zookeeper;

pub(crate) use admin::*;
pub(crate) use cluster::BrokerFinder;
pub(crate) use config::ClientFactory;
pub(crate) use error::KafkaError;
pub(crate) use keys::{FileOpener, SettingsOwner};
pub(crate) use listener::{ListenerCheck, ListenerEffect, ListenerFault, TlsUse};
pub(crate) use sasl::use_kerberos_config;

pub use address::Address;
pub use api::Api;
pub use cluster::{Client, Recipient};
pub use error::ClientError;
