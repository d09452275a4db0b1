//! The panes, one file each.

mod cluster_volumes;
mod detail;
mod hex;
mod log;
mod mirror;
mod mirror_rows;
mod overview;
mod recovery;
mod replicas;
mod segments;
mod viewer;
mod volumes;

pub use cluster_volumes::ClusterVolumesPane;
pub use log::LogPane;
pub use mirror::MirrorPane;
pub use overview::OverviewPane;
pub use recovery::RecoveryPane;
pub use replicas::ReplicasPane;
pub use segments::SegmentsPane;
pub(super) use viewer::ViewerPane;
pub use volumes::VolumesPane;
