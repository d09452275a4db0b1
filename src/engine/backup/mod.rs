//! The journal and the quarantine, which make it possible to resume or undo an apply.

pub(in crate::engine) mod journal;
pub(in crate::engine) mod kept_plans;
pub(in crate::engine) mod original;
pub(in crate::engine) mod quarantine;
pub(in crate::engine) mod saves;
pub(in crate::engine) mod undo_order;
