//! Nothing is deleted without evidence.

mod clock;
mod eligible_replicas;
mod host;
mod space;
mod tiering;
mod topic_config;
mod unknown_retention;
