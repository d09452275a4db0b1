//! The embedded demos: small real brokers, recordings, and generated data of any size.
//!
//! A batch's checksum covers neither its base offset nor its leader epoch, so real batches can be repeated at new
//! offsets.

pub(crate) mod full_disk;
pub(crate) mod large;
pub(crate) mod marker;
pub(crate) mod mirror;
pub(crate) mod recordings;
pub(crate) mod scenarios;
pub(crate) mod slow_scan;
mod tree;

pub(crate) use full_disk::{FullVolume, fill_disk};
pub(crate) use large::{LargeSpec, register_partitions, write_large};
pub(crate) use marker::{DemoMarker, MARKER, VERSION_KEY};
pub(crate) use mirror::write_mirror;
pub(crate) use recordings::{cluster_recording, startup_recording};
pub(crate) use scenarios::{
    ANSWERS, evacuation_target, hurry_retention, keep_only, write_dying_disk, write_lost_metadata, write_no_leader,
    write_only_copy, write_size_limited, write_undamaged,
};

pub use tree::{DemoError, DemoTree, write_crashed};
