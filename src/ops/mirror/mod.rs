//! Reads the state of MirrorMaker 2, translates offsets and plans a failover.

pub(crate) mod checklist;
mod connection;
pub(crate) mod csv;
pub(crate) mod failover;
pub(crate) mod input_files;
pub(crate) mod left_out;
pub(crate) mod plan;
mod rates;
pub(crate) mod sources;
pub(crate) mod translate;

pub(crate) use crate::context::mirror_sources::{ClusterLocation, ClusterSource, MirrorSources};
pub(crate) use plan::{failover_client, make_failover_plan};
pub(crate) use sources::read_mirror;
