//! Job infrastructure: the separate process, its folder, its counters, and the distribution of work over threads.

pub(in crate::engine) mod context;
pub(crate) mod handle;
pub(in crate::engine) mod job_dir;
pub(in crate::engine) mod job_run;
pub(in crate::engine) mod job_spec;
pub(in crate::engine) mod process;
pub(in crate::engine) mod progress_file;
pub(in crate::engine) mod record_sizes;
pub(in crate::engine) mod volumes;
pub(in crate::engine) mod worker_pool;
