//! The text of the Segments pane and of the retention form.

pub(crate) mod advice;
pub(crate) mod form;
mod host;

pub(crate) use host::{blocker, explain_row, headline, no_facts, waits_for_pane, warnings};
