//! The embedded demos: small real brokers, recordings, and generated data of any size.

pub(crate) mod full_disk;
pub(crate) mod large;
pub(crate) mod marker;
pub(crate) mod mirror;
pub(crate) mod recordings;
pub(crate) mod scenarios;
pub(crate) mod slow_scan;
mod tree;

pub(crate) use full_disk::{FullVolume, fill_disk};
pub(crate) use large::{LargeSpec, register_added_partitions, write_large};
pub(crate) use marker::{DEMO_MARKER_FILE, DemoMarker, MARKER_VERSION_KEY};
pub(crate) use mirror::write_mirror;
pub(crate) use recordings::{cluster_recording, startup_recording};
pub(crate) use scenarios::{
    RECORDED_ANSWERS_FILE, evacuation_target, keep_only_log_dir, speed_up_retention, write_dying_disk,
    write_lost_metadata, write_no_leader, write_only_copy, write_size_limited, write_undamaged,
};

pub use tree::{DemoError, DemoTree, write_crashed};
