//! Programs and files that were made for a released commit keep working. `docs/compatibility.md` lists the commits.
//!
//! The pin does not cover the values of constants, or the auto traits of a returned `impl Trait`. A new pin must
//! compile at its commit, so that it includes the old one. Old fixtures stay.

#[macro_use]
mod pins;

mod api;
mod archive;
pub(crate) mod scenarios;
mod stored;
mod surface;
mod unnamed;

/// Reruns the calling test where it sees no process of another test, which may have files of the same paths open.
fn inside_alone() -> bool {
    test_support::namespace::inside_with(&["--pid", "--fork", "--mount-proc"])
}
