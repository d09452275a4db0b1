//! The embedded demos: small real brokers, recordings, and generated data of any size.
//!
//! A batch's checksum covers neither its base offset nor its leader epoch, so real batches can be repeated at new
//! offsets.

mod broker;
#[cfg(feature = "tui")]
mod dying_disk;
#[cfg(feature = "tui")]
mod evacuation;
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
#[cfg(feature = "tui")]
pub(crate) use full_disk::fill_disk;
#[cfg(feature = "tui")]
pub(crate) use large_metadata::register_partitions;
pub(crate) use marker::{MARKER, Marker, VERSION_KEY};
#[cfg(feature = "tui")]
pub(crate) use metadata::write_lost_metadata;
#[cfg(feature = "tui")]
pub(crate) use retention::{hurry_retention, write_size_limited};

pub use tree::{DemoError, DemoTree, write_crashed};

// Rustdoc shows only what a program needs. These items are released too.
#[doc(hidden)]
pub use self::{
    broker::write_broker,
    full_disk::{FullDisk, FullVolume, write_full_disk},
    large::{LargeSpec, write_large},
    mirror::{DemoMirror, write_mirror},
    recordings::{boot_recording, cluster_recording},
    retention::write_retention,
};
