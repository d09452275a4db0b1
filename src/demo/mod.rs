//! The embedded demos: small real brokers, recordings, and generated data of any size.
//!
//! A batch's checksum covers neither its base offset nor its leader epoch, so real batches can be repeated at new
//! offsets.

pub(crate) mod broker;
mod dying_disk;
mod evacuation;
pub(crate) mod full_disk;
pub(crate) mod large;
mod large_metadata;
mod marker;
mod metadata;
mod metadata_batch;
pub(crate) mod mirror;
pub(crate) mod recordings;
mod retention;
pub(crate) mod story;
mod template;
mod tree;
pub(crate) mod volumes;

pub(crate) use broker::ANSWERS;
pub(crate) use broker::{write_no_leader, write_only_copy, write_undamaged};
pub(crate) use dying_disk::write_dying_disk;
pub(crate) use evacuation::{evacuation_target, keep_only};
pub(crate) use full_disk::{FullVolume, fill_disk};
pub(crate) use large::{LargeSpec, write_large};
pub(crate) use large_metadata::register_partitions;
pub(crate) use marker::{MARKER, Marker, VERSION_KEY};
pub(crate) use metadata::write_lost_metadata;
pub(crate) use mirror::write_mirror;
pub(crate) use recordings::{boot_recording, cluster_recording};
pub(crate) use retention::{hurry_retention, write_size_limited};

pub use tree::{DemoError, DemoTree, write_crashed};
