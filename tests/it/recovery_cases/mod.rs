//! Small logs, built by the tests' own encoder, and the result that Kafka's recovery gives for each.

mod decisions;
mod dirs;
mod files;
mod on_disk;
mod order;
mod overflow;
mod preallocation;
mod swaps;
