//! Measures the volumes of the log dirs and what fills them.

mod cleaned;
pub(crate) mod cluster;
pub(crate) mod growable;
mod held;
mod indexes;
mod leaders;
pub(crate) mod load;
pub(crate) mod pressure;
pub(crate) mod usage;
pub(crate) mod walk;
mod watch;
