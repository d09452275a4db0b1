//! Volumes that fill up or are read-only, and moving partitions between them.

pub(crate) mod balance;
mod filling;
mod recovery;
pub(crate) mod relocation;
