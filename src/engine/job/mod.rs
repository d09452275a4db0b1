//! Job infrastructure: the separate process, its folder, its counters, and the distribution of work over threads.

pub(in crate::engine) mod context;
pub(in crate::engine) mod folder;
pub(crate) mod handle;
pub(in crate::engine) mod process;
pub(in crate::engine) mod run;
pub(in crate::engine) mod spec;
pub(in crate::engine) mod worker_pool;
