//! The kubectl plugin and the rescue pod, without a cluster.

mod kubectl_plugin;
pub(crate) mod rescue_pod;
