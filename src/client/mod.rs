//! A client for the Kafka protocol.
//!
//! The message types come from the `kafka-protocol` crate. This module adds framing, version negotiation, TLS, SASL,
//! routing and retries. Each response is validated against its [`Shape`] before it is decoded, because declared lengths
//! cannot be trusted. Brokers from 2.8 are supported, and each API uses the highest version that both sides have.
//!
//! Connections, requests and retries are logged with `tracing`. Events never contain a request or response body, a
//! password or a key.

mod address;
mod admin;
mod api;
mod cluster;
mod config;
mod connection;
mod error;
mod frame;
#[doc(hidden)]
pub mod fuzzing;
pub(crate) mod http;
mod jaas;
mod keys;
mod keystore;
pub(crate) mod linking;
#[cfg(test)]
mod log_tests;
mod message;
pub(crate) mod network;
mod node;
pub(crate) mod recorded;
mod repeat;
mod sasl;
mod secret;
mod security;
mod shape;
mod tls;
mod transport;
mod versions;
pub(crate) mod zookeeper;

pub use address::Address;
pub(crate) use admin::topic_names;
pub use admin::*;
pub use api::{Api, decode_any};
pub(crate) use cluster::FindBrokers;
pub use cluster::{BrokerNode, Client, Recipient};
pub use config::{ClientConfig, Mechanism, Pem, Sasl, TlsConfig, Transport};
pub use error::{ClientError, KafkaError};
pub use frame::{FrameError, FrameReader, MAX_FRAME};
pub use jaas::Login;
pub(crate) use keys::{OpenFile, SettingsOwner};
pub use message::{MessageError, decode_response};
pub(crate) use sasl::use_kerberos_config;
pub use secret::Secret;
pub(crate) use security::Connector;
pub use shape::Shape;
pub use versions::Versions;

#[doc(hidden)]
pub use crate::compat::client::*;
