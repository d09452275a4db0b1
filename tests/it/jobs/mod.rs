//! Planning and applying whole log dirs, and the processes and files of a job.

mod apply;
mod killed;
mod ownership;
mod plan;
pub(crate) mod staging_dirs;
mod state_size;
