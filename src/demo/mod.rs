//! The embedded demos: small real brokers, recordings, and generated data of any size.
//!
//! A batch's checksum covers neither its base offset nor its leader epoch, so real batches can be repeated at new
//! offsets.

mod broker;
#[cfg(feature = "tui")]
mod dying_disk;
mod full_disk;
mod large;
#[cfg(feature = "tui")]
mod large_metadata;
mod marker;
#[cfg(feature = "tui")]
mod metadata;
mod metadata_batch;
mod mirror;
mod recordings;
mod retention;
#[cfg(feature = "tui")]
pub(crate) mod startup;
mod template;
mod tree;
pub(crate) mod volumes;

pub(crate) use broker::ANSWERS;
pub use broker::write_broker;
#[cfg(feature = "tui")]
pub(crate) use broker::{write_no_leader, write_only_copy};
#[cfg(feature = "tui")]
pub(crate) use dying_disk::{is_evacuated, retire_disk, write_dying_disk};
#[cfg(feature = "tui")]
pub(crate) use full_disk::fill_disk;
pub use full_disk::{FullDisk, FullVolume, write_full_disk};
pub use large::{LargeSpec, write_large};
#[cfg(feature = "tui")]
pub(crate) use large_metadata::register_partitions;
pub(crate) use marker::{MARKER, Marker, VERSION_KEY};
#[cfg(feature = "tui")]
pub(crate) use metadata::write_lost_metadata;
pub use mirror::{DemoMirror, write_mirror};
pub use recordings::{boot_recording, cluster_recording};
pub use retention::write_retention;
#[cfg(feature = "tui")]
pub(crate) use retention::write_size_limited;
pub use tree::{DemoError, DemoTree, write_crashed};
