//! `krescue metadata` on the files of real nodes. `tests/broker/metadata_repair/` starts Kafka on the results.

mod backups;
mod copies;
mod inputs;
mod interrupted;
mod mistakes;
pub(crate) mod node;
mod refusals;
mod repairs;
mod settings;
