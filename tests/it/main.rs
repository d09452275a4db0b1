//! The integration tests, in one binary.
#![expect(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

#[path = "../fuzz/checks/mod.rs"]
mod checks;

mod advice;
mod agreement;
mod apply_job;
mod architecture;
mod balance;
mod bounds;
mod cli;
mod client;
mod compaction;
#[cfg(feature = "tui")]
mod dashboard;
mod demo;
mod dump;
mod each_fault;
mod explain;
mod export;
mod failing_disk;
mod faults;
mod filling_volumes;
mod fuzz;
mod golden;
mod golden_on_disk;
mod growth;
mod hanging_transactions;
mod host_advice;
mod input;
mod isolation;
mod killed;
mod kubectl_plugin;
mod launch;
mod limits;
mod links;
mod live;
mod manual;
mod metadata;
mod metadata_repair;
mod mirror;
mod no_fault;
mod odd_names;
mod older_kafka;
mod ownership;
mod plan_job;
mod power_cut;
mod preflight_host;
mod prescan;
#[cfg(feature = "tui")]
mod pty;
mod recovery;
mod recovery_cases;
mod released;
mod relocation;
mod rescue_pod;
mod retention;
mod safety;
mod salvage;
mod security;
mod server_log;
mod set_aside;
mod skips;
mod staging_dirs;
mod state_faults;
mod state_size;
mod stored_scan;
mod support;
mod sweeps;
mod tiered_storage;
mod truncation;
mod undo;
mod undo_order;
mod users_text;
mod volumes;

use support::memory_dir;
