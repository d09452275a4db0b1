//! The metadata log of real nodes, and its repair. `tests/broker/metadata_repair/` starts Kafka on the results.

mod access;
mod backups;
mod cold_start;
mod copies;
mod image;
mod inputs;
mod interrupted;
mod lost_end;
mod mistakes;
pub(crate) mod node;
mod refusals;
mod repairs;
mod settings;
