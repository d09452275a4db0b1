//! Undoing an applied plan.

mod order;
mod restore;
