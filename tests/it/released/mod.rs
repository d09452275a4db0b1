//! The files that each release has stored keep opening. `tests/golden/released/README.md` describes the fixtures.

mod archive;
mod library;
pub(crate) mod scenarios;
mod stored;

/// Reruns the calling test where it sees no process of another test, which may have files of the same paths open.
fn inside_alone() -> bool {
    test_support::namespace::inside_with(&["--pid", "--fork", "--mount-proc"])
}
