//! The panes. Each has one folder with its state, its keys, its text and its view.

pub(crate) mod cluster_volumes;
pub(crate) mod controller;
pub(crate) mod kafka_log;
pub(crate) mod log;
pub(crate) mod mirror;
pub(crate) mod overview;
pub(crate) mod records;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod segments;
pub(crate) mod volumes;
