//! The embedded demos: small real brokers, recordings, and generated data of any size.
//!
//! A batch's checksum covers neither its base offset nor its leader epoch, so real batches can be repeated at new
//! offsets.

pub(crate) mod broker;
#[cfg(feature = "tui")]
mod dying_disk;
#[cfg(feature = "tui")]
mod evacuation;
pub(crate) mod full_disk;
pub(crate) mod large;
#[cfg(feature = "tui")]
mod large_metadata;
mod marker;
#[cfg(feature = "tui")]
mod metadata;
mod metadata_batch;
pub(crate) mod mirror;
pub(crate) mod recordings;
#[cfg(feature = "tui")]
mod retention;
pub(crate) mod story;
mod template;
mod tree;
pub(crate) mod volumes;

pub(crate) use broker::ANSWERS;
#[cfg(feature = "tui")]
pub(crate) use broker::{write_no_leader, write_only_copy, write_undamaged};
#[cfg(feature = "tui")]
pub(crate) use dying_disk::write_dying_disk;
#[cfg(feature = "tui")]
pub(crate) use evacuation::{evacuation_target, keep_only};
pub(crate) use full_disk::{FullVolume, fill_disk};
pub(crate) use large::{LargeSpec, write_large};
#[cfg(feature = "tui")]
pub(crate) use large_metadata::register_partitions;
pub(crate) use marker::{MARKER, Marker, VERSION_KEY};
#[cfg(feature = "tui")]
pub(crate) use metadata::write_lost_metadata;
pub(crate) use mirror::write_mirror;
pub(crate) use recordings::{boot_recording, cluster_recording};
#[cfg(feature = "tui")]
pub(crate) use retention::{hurry_retention, write_size_limited};

pub use tree::{DemoError, DemoTree, write_crashed};
