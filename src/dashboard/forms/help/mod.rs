//! `?`: the help.

pub(crate) mod view;
