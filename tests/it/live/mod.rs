//! Commands against mock brokers, for failures that real brokers show too rarely.

/// Encodes a structure with no tagged fields.
macro_rules! fields {
    ($($field:expr),*) => { [$(&$field[..],)* &[0_u8][..]].concat() };
}

mod all_clear;
mod bad_peers;
mod cluster_changes;
mod combined;
mod consequences;
mod controller;
mod copies;
pub(crate) mod groups;
mod inventory;
pub(crate) mod leaders;
mod logged_losses;
mod loss;
mod missing;
mod names;
mod next_step;
mod released;
mod replicas;
mod running;
pub(crate) mod scripted;
mod settings;
mod startup;
mod text;
