//! The README and the pages in `docs/`: the runbooks work, the claims hold, and what the pages refer to exists.

mod bare_commands;
mod claims;
mod command_line;
mod disk_runbooks;
pub(crate) mod host;
mod metadata;
mod references;
mod runbook;
mod runbooks;

use std::path::Path;

use test_support::examples::examples;

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the commands in a page's code blocks.
fn shell_lines(page: &str) -> Vec<&str> {
    examples(page).iter().map(|example| example.command).collect()
}
