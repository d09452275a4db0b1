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
//! | internal topics | [`group_record`], [`transaction_record`], [`mirror_record`], [`connect_record`] |
//! | primitives | [`cursor`], [`checksum`], [`compression`], [`checkpoint`], [`properties`], [`java`], [`zeros`] |
//! | input from people and other tools | [`argument`], [`quantity`], [`text`] |

pub(crate) mod argument;
pub(crate) mod batch;
pub(crate) mod bolt;
pub(crate) mod checkpoint;
pub(crate) mod checksum;
pub(crate) mod clean_shutdown;
pub(crate) mod compression;
pub(crate) mod config_table;
pub(crate) mod connect_record;
pub(crate) mod control_record;
pub(crate) mod cursor;
pub(crate) mod file_name;
pub(crate) mod group_record;
pub(crate) mod harmless;
pub(crate) mod java;
pub(crate) mod leader_epoch_checkpoint;
pub(crate) mod legacy_message;
pub(crate) mod meta_properties;
pub(crate) mod metadata_record;
pub(crate) mod mirror_record;
pub(crate) mod offset_checkpoint;
pub(crate) mod offset_index;
pub(crate) mod other_file;
pub(crate) mod partition_metadata;
pub(crate) mod producer_snapshot;
pub(crate) mod properties;
pub(crate) mod quantity;
pub(crate) mod quorum_state;
pub(crate) mod record;
pub(crate) mod record_batch;
pub(crate) mod remote_log_metadata;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod text;
pub(crate) mod time_index;
pub(crate) mod transaction_record;
pub(crate) mod txn_index;
pub(crate) mod zeros;
pub(crate) mod znode;

pub(crate) use cursor::{Cursor, FormatError};
