//! `U`: undoes an applied plan.

pub(crate) mod update;
pub(crate) mod view;
