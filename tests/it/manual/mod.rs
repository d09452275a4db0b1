//! The README and the pages in `docs/`: the runbooks work, the claims hold, and what the pages refer to exists.

mod bare_commands;
mod claims;
mod disk_runbooks;
mod host;
mod metadata;
mod references;
mod runbook;
mod runbooks;

use std::path::Path;

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the lines of a page's `sh` blocks, without their comments.
fn shell_lines(page: &str) -> Vec<&str> {
    page.split("```")
        .filter_map(|block| block.strip_prefix("sh\n"))
        .flat_map(str::lines)
        .map(|line| line.split(" #").next().unwrap().trim())
        .collect()
}
