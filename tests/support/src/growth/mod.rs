//! Clusters of any size and the commands to measure on them, for `tests/it/growth` and the benches.

pub mod cases;
pub mod clusters;
pub mod node;
pub mod reads;
pub mod wide_cluster;
