//! Measures the volumes of the log dirs and what fills them.

pub(crate) mod cluster;
pub(crate) mod load;
pub(crate) mod pressure;
pub(crate) mod usage;
mod watch;
