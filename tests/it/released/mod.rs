//! Programs and files that were made for a released commit keep working. `docs/compatibility.md` lists the commits.

#[macro_use]
mod pins;

mod api;
mod archive;
mod scenarios;
mod stored;
mod surface;
mod unnamed;

/// Reruns the calling test where it sees no process of another test, which may have files of the same paths open.
fn inside_alone() -> bool {
    crate::support::namespace::inside_with(&["--pid", "--fork", "--mount-proc"])
}
