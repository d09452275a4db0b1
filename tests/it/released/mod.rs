//! Programs and files that were made for a released commit keep working. `docs/compatibility.md` lists the commits.

#[macro_use]
mod pins;

mod api;
mod archive;
mod scenarios;
mod stored;
mod surface;
mod unnamed;
