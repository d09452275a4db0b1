//! The page that shows the broker's server log (key 8). It is not about the logs of partitions.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
