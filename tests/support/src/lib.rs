//! Fixtures and helpers for all tests and benches.
//!
//! krescue's unit tests are a second copy of krescue. They can use only the helpers that have none of its types in
//! their signature.
#![expect(clippy::missing_panics_doc, reason = "a test fails by panicking")]
#![expect(
    missing_docs,
    clippy::return_self_not_must_use,
    clippy::should_implement_trait,
    reason = "these lints are for a published API, and only the tests use this one"
)]

pub mod alarms;
pub mod apply;
pub mod batch;
pub mod bench;
pub mod config_text;
pub mod damage;
pub mod demo;
pub mod examples;
pub mod fake_broker;
pub mod fake_zookeeper;
pub mod faults;
pub mod fixture;
pub mod fuzz;
pub mod generated;
pub mod golden_archive;
pub mod growth;
pub mod host;
pub mod jobs;
pub mod lock;
pub mod memory_dir;
pub mod memory_t4;
pub mod metadata_damage;
pub mod metadata_log;
pub mod namespace;
pub mod ports;
pub mod power_cut;
pub mod preload;
pub mod program;
pub mod random;
pub mod real_kafka;
pub mod release;
pub mod rewind;
pub mod schema;
pub mod screen_text;
pub mod security;
pub mod shipped;
pub mod skip;
pub mod storage;
pub mod sweep;
pub mod terminal;
pub mod test_host;
pub mod tools;
pub mod volumes;
pub mod watch;

/// The program under test.
pub const BINARY: &str = env!("BINARY");
/// The root of the repository.
pub const REPOSITORY: &str = env!("REPOSITORY");
/// The folder in cargo's target dir for files that outlast a test.
pub const TARGET_TMPDIR: &str = env!("TARGET_TMPDIR");
