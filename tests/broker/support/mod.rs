//! What the broker tests share: Kafka itself, trees on disk, damage and comparison.

pub(crate) mod admin;
pub(crate) mod batches;
pub(crate) mod broker;
pub(crate) mod checkpoint;
mod class_archive;
pub(crate) mod compare;
#[path = "../../it/support/config_text.rs"]
pub(crate) mod config_text;
pub(crate) mod damage;
#[expect(dead_code, reason = "archives are only unpacked whole here")]
#[path = "../../it/support/golden_archive.rs"]
pub(crate) mod golden_archive;
pub(crate) mod isolation;
pub(crate) mod kafka;
pub(crate) mod krescue;
pub(crate) mod loader;
pub(crate) mod multiply;
#[expect(dead_code, reason = "the integration tests use the rest")]
#[path = "../../it/support/namespace.rs"]
pub(crate) mod namespace;
pub(crate) mod pack;
pub(crate) mod preload;
pub(crate) mod process;
pub(crate) mod production;
pub(crate) mod random;
mod resident;
#[path = "../../it/support/screen_text.rs"]
mod screen_text;
pub(crate) mod secured;
#[path = "../../it/support/shipped.rs"]
pub(crate) mod shipped;
#[path = "../../it/support/skip.rs"]
pub(crate) mod skip;
pub(crate) mod source;
pub(crate) mod startup_load;
pub(crate) mod systemd;
#[expect(dead_code, reason = "no terminal is resized here")]
#[path = "../../it/support/terminal.rs"]
pub(crate) mod terminal;
pub(crate) mod topics;
pub(crate) mod tree;
pub(crate) mod trio;
pub(crate) mod zookeeper;
