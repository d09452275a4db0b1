//! Decoders and encoders for every file format that krescue handles, one format per file.
//!
//! A decoder accepts any bytes without panicking, and uses no clock and no I/O. Each file starts with the layout and
//! with the range that a checksum covers. Decoders tolerate what Kafka tolerates. Their errors record how Kafka fails,
//! because that decides what happens at startup.
//!
//! | Subject | Modules |
//! |---|---|
//! | segments | [`batch`] (framing), [`record_batch`], [`record`], [`control_record`], [`legacy_message`] |
//! | indexes and snapshots | [`offset_index`], [`time_index`], [`txn_index`], [`producer_snapshot`] |
//! | text files | [`offset_checkpoint`], [`leader_epoch_checkpoint`], [`partition_metadata`], [`meta_properties`], [`clean_shutdown`], [`quorum_state`] |
//! | file names | [`file_name`] |
//! | KRaft | [`metadata_record`] |
//! | groups, MirrorMaker 2 | [`group_record`], [`mirror_record`], [`connect_record`] |
//! | primitives | [`cursor`], [`compact`], [`plain`], [`checksum`], [`compression`], [`checkpoint`], [`properties`], [`java`], [`zeros`] |
//! | input from people and other tools | [`argument`], [`quantity`], [`text`] |
//! | krescue's own | [`archive`] |

pub mod archive;
pub mod argument;
pub mod batch;
pub(crate) mod bolt;
pub mod checkpoint;
pub mod checksum;
pub mod clean_shutdown;
pub mod compact;
pub mod compression;
pub(crate) mod config_table;
pub mod connect_record;
pub mod control_record;
pub mod cursor;
pub mod file_name;
pub mod group_record;
pub(crate) mod harmless;
pub mod java;
pub(crate) mod java_pattern;
pub mod leader_epoch_checkpoint;
pub mod legacy_message;
pub mod meta_properties;
pub mod metadata_record;
pub mod mirror_record;
pub mod offset_checkpoint;
pub mod offset_index;
pub(crate) mod other_file;
pub mod partition_metadata;
pub mod plain;
pub mod producer_snapshot;
pub mod properties;
pub mod quantity;
pub mod quorum_state;
pub mod record;
pub mod record_batch;
pub(crate) mod remote_log_metadata;
#[cfg(test)]
pub(crate) mod testing;
pub mod text;
pub mod time_index;
pub mod transaction_record;
pub mod txn_index;
pub mod zeros;
pub(crate) mod znode;

pub use cursor::{Cursor, FormatError};
