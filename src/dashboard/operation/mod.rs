//! The operations that the dashboard offers, and why one is not available.

pub(crate) mod admin;
pub(crate) mod rules;
