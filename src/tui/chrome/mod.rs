//! The lines above and below every pane.

pub(super) mod banner;
pub(super) mod footer;
pub(super) mod header;
pub(super) mod mentions;
