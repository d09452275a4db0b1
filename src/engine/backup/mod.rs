//! The journal and the quarantine, which make it possible to resume or undo an apply.

pub(in crate::engine) mod catalog;
pub(in crate::engine) mod journal;
pub(in crate::engine) mod quarantine;
