//! `preflight` and `verify` predict what a KRaft node does with a damaged or incompatible metadata log.
//!
//! The expected outcomes are those of real nodes: see `tests/golden/damaged-metadata/README.md` and
//! `tests/broker/safety/metadata/`.

mod commands;
mod compatibility;
mod node;
mod roles;
mod segments;
mod small_files;
mod snapshots;
mod vendor;
