//! The command line as outside checks call it: flags, exit codes, JSON lines.

mod acting;
mod asking;
mod bad_input;
mod cleaning;
mod cleanup_doubts;
mod confirm;
mod deciding;
mod fleet;
mod keeping;
pub(crate) mod last_stop;
mod looking;
mod moving;
mod past_retention;
mod policy;
mod preflight;
mod progress;
mod refusals;
mod segments;
mod shapes;
mod space_text;
pub(crate) mod startup_advice;
pub(crate) mod stopping;
mod stored_flags;
mod truncating;
mod undoing;
mod untouched;
mod usage;
mod verify;
mod volumes;
pub(crate) mod watch;

/// Compares with `tests/snapshots`, where all snapshots are.
fn assert_snapshot(name: &str, text: &str) {
    insta::with_settings!({ snapshot_path => "../../snapshots", prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!(name, text);
    });
}
