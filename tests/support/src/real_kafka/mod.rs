//! The harness for tests and benches with real brokers: Kafka itself, trees on disk, damage and comparison.

pub mod admin;
pub mod batches;
pub mod broker;
pub mod checkpoint;
mod class_archive;
pub mod compare;
pub mod damage;
pub mod isolation;
pub mod kafka;
pub mod krescue;
pub mod loader;
pub mod multiply;
pub mod pack;
pub mod preload;
pub mod process;
pub mod production;
pub mod random;
pub mod resident;
pub mod secured;
pub mod source;
pub mod startup_load;
pub mod systemd;
pub mod topics;
pub mod tree;
pub mod trio;
pub mod zookeeper;
