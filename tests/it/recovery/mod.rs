//! Plans that recover, truncate or quarantine a log, compared with the result that Kafka's recovery gives.

mod decisions;
mod dirs;
mod files;
pub(crate) mod golden;
pub(crate) mod golden_on_disk;
mod machine;
mod on_disk;
mod order;
mod overflow;
mod preallocation;
mod set_aside;
mod swaps;
mod truncation;
