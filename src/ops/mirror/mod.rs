//! Reads the state of MirrorMaker 2, translates offsets and plans a failover.

mod connection;
pub(crate) mod failover;
pub(crate) mod left_out;
pub(crate) mod plan;
pub(crate) mod sources;
pub(crate) mod translate;

pub(crate) use crate::context::{ClusterLocation, ClusterSource, MirrorSources};
pub(crate) use plan::{failover_client, make_failover_plan};
pub(crate) use sources::read_mirror;
