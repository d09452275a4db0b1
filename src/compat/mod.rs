//! The released paths and adapters, for other programs. A layer only re-exports them.

pub(crate) mod cli;
pub(crate) mod cli_args;
pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod engine;
pub(crate) mod inspection;
pub(crate) mod live_apply;
pub(crate) mod log;
pub(crate) mod mirror;
pub(crate) mod observe;
pub(crate) mod ops;
pub(crate) mod plan;
pub(crate) mod present;
