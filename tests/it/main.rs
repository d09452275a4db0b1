//! The integration tests, in one binary.

mod advice;
mod architecture;
mod bounds;
mod cli;
mod compaction;
#[cfg(feature = "tui")]
mod dashboard;
mod demo;
mod export;
mod failing_disk;
mod faults;
mod growth;
mod harness;
mod input;
mod jobs;
mod kubernetes;
mod launch;
mod links;
mod live;
mod manual;
mod metadata;
mod mirror;
mod older_kafka;
mod power_cut;
mod preflight;
#[cfg(feature = "tui")]
mod pty;
mod recovery;
mod released;
mod retention;
mod safety;
mod salvage;
mod security;
mod stored_scan;
mod undo;
mod volumes;
