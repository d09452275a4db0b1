//! The command line as outside checks call it: flags, exit codes, JSON lines.

mod bad_input;
mod cleanup;
mod cleanup_unknowns;
mod confirm;
mod dump;
mod dump_coordinators;
mod explain;
mod fleet;
mod hanging_transactions;
mod inspections;
mod json_fields;
pub(crate) mod last_stop;
mod move_partition;
mod needs_decision;
mod past_retention;
mod policy;
mod preflight;
pub(crate) mod preflight_stop;
mod progress;
mod quarantine_and_audit;
mod quiet_log;
mod read_only;
mod recover_apply;
mod recover_decide;
mod refusals;
mod segments;
mod space_text;
pub(crate) mod startup_advice;
mod stored_flags;
mod truncate;
mod undo;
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
