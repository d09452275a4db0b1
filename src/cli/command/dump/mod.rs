//! `krescue dump FILE`: decodes one file of a log dir by its name.
//!
//! Each line of text is a row: its kind, then names and values. JSON has the same rows in the same order, as objects.
//! A damaged file is shown as far as possible, with a `finding` row for each problem. Only an unreadable file or an
//! unknown file name is an error. The rows are:
//!
//! | kind | file | fields |
//! |---|---|---|
//! | `file` | every file, first | `path`, `content`, `bytes` |
//! | `batch` | `.log`, `.checkpoint` | `position`, `bytes`, `base_offset`, `last_offset`, `magic`, `crc`, `crc_ok`, … |
//! | `message` | `.log` of magic 0 and 1 | as above |
//! | `record`, `control_record`, `metadata_record` | the same, with `--records` | `offset`, `timestamp`, … |
//! | `index_entry`, `time_index_entry`, `aborted_txn` | the indexes | `position`, … |
//! | `producer` | `.snapshot` | `producer_id`, … |
//! | `checkpoint_entry`, `epoch` | the checkpoints | `topic`, `partition`, `offset`; `epoch`, `start_offset` |
//! | `property`, `meta_properties`, `partition_metadata`, `clean_shutdown`, `quorum_state` | the rest | |
//! | `zeros` | a tail of zeros | `position`, `bytes` |
//! | `finding` | any damaged file | `code`, `severity`, `file`, `position`, `text` |
//! | `summary` | every file, last | counts, `findings`, `exit` |

pub(crate) mod args;
mod batches;
mod index;
mod record_row;
mod records;
mod report;
mod run;
mod small_file;
mod source;

pub use batches::DumpDepth;
pub use run::dump;
