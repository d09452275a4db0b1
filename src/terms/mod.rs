//! Newtypes for Kafka's basic concepts, and the glossary of this crate.
//!
//! - An **offset** is a record's number in a partition ([`Offset`]). A **position** is a byte in a file ([`Position`]).
//! - `base_offset` and `last_offset` are inclusive. `next_offset`, `log_end_offset` and `recovery_point` are exclusive.
//! - `log_start_offset` is the first readable offset, and `high_watermark` is the first uncommitted one.
//!   `last_stable_offset` is the first offset of an open transaction, or else the high watermark.
//! - **Records** form **batches**, which form **segments**. Segments are in a **partition dir**, which is in a **log
//!   dir** (an entry of `log.dirs`), which is on a **volume** (a file system). "Message" is used only for magic 0 and
//!   1.
//! - To **truncate** is to drop a suffix, to **delete** is to drop whole segments, to **clean** is to compact, and to
//!   **roll** is to start a new segment.
//! - A **torn** file ends early, and a **corrupt** one is inconsistent. A **stray** directory belongs to no assigned
//!   partition. An **unclean** log dir lacks the `.kafka_cleanshutdown` marker.
//!
//! krescue's own terms:
//!
//! - A **finding** is one anomaly in the files, and a **verdict** is a plan's decision about a partition or a segment.
//! - A **step** is one change to one file, a **plan** is an ordered list of steps, and a **job** applies a plan.
//! - The **journal** records a job's progress. The **quarantine** keeps the removed data, for undo.

pub(crate) mod broker_login;
pub(crate) mod command_line;
mod io_failure;
mod isr_exits;
mod kafka_version;
pub(crate) mod limits;
mod offset;
mod order;
pub(crate) mod partition;
pub(crate) mod printable;
pub(crate) mod producer;
mod recurrence;
pub(crate) mod rights;
pub(crate) mod shell;
mod timestamp;

pub(crate) use command_line::{CommandLine, GlobalOptions, Placeholder};
pub(crate) use io_failure::{DISK_HANGS, FileError, IoFailure, lead_in};
pub(crate) use isr_exits::IsrExits;
pub(crate) use order::Order;
pub(crate) use partition::Uuid;
pub(crate) use producer::{ProducerEpoch, ProducerId};
pub(crate) use recurrence::Recurrence;

pub use kafka_version::KafkaVersion;
pub use offset::{LeaderEpoch, Offset, Position};
pub use partition::TopicPartition;
pub use timestamp::Timestamp;
