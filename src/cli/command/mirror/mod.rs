//! The `mirror` commands, which inspect MirrorMaker 2 and fail consumer groups over to its target cluster.

pub(crate) mod args;
mod failover;
mod flows;
mod json;
mod lint;
mod promote;
mod report;
mod run;
mod set;
mod sources;
mod translate;

pub(in crate::cli) use run::mirror;
