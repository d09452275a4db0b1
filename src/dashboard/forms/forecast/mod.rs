//! The future of a volume, as the forms for retention and for free space show it.

pub(crate) mod state;
pub(crate) mod view;
