//! `x`: the actions for the selected row.

pub(crate) mod items;
pub(crate) mod update;
pub(crate) mod view;
