//! Fixtures and helpers that the integration tests share.

pub(crate) mod alarms;
pub(crate) mod apply;
pub(crate) mod config_text;
pub(crate) mod damage;
pub(crate) mod demo;
pub(crate) mod examples;
pub(crate) mod fake_broker;
pub(crate) mod fake_zookeeper;
pub(crate) mod faults;
pub(crate) mod fixture;
pub(crate) mod golden_archive;
pub(crate) mod jobs;
pub(crate) mod lock;
pub(crate) mod memory_dir;
pub(crate) mod memory_t4;
pub(crate) mod namespace;
pub(crate) mod ports;
pub(crate) mod power_cut;
pub(crate) mod preload;
pub(crate) mod program;
pub(crate) mod random;
pub(crate) mod release;
pub(crate) mod rewind;
#[cfg(feature = "tui")]
pub(crate) mod screen_text;
pub(crate) mod shipped;
pub(crate) mod skip;
pub(crate) mod storage;
pub(crate) mod sweep;
#[cfg(feature = "tui")]
#[expect(dead_code, reason = "`Terminal::krescue` opens the real host; use `program::open_terminal`")]
pub(crate) mod terminal;
pub(crate) mod test_host;
pub(crate) mod tools;
pub(crate) mod volumes;
pub(crate) mod watch;
