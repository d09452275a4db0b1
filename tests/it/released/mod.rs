//! Programs and files that were made for a released commit keep working. `docs/compatibility.md` lists the commits.

#[macro_use]
mod pins;

mod api;
mod archive;
mod stored;
mod stored_1abdcf8b;
mod unnamed;
