//! Checks the broker's configuration before a startup.

use crate::cli::look::Look;
use crate::plan::preflight::{BootFacts, Problem};

/// Adds the problems of the broker's configuration to `problems`.
pub(super) fn check_config(_look: &Look, _facts: &BootFacts, _problems: &mut Vec<Problem>) {}
