//! `W`: tries and changes retention limits.

mod route;
pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
mod values;
pub(crate) mod view;
pub(crate) mod what_if;
