//! Programs and files that were made for the released commit, `bc17f7b`, keep working.

mod paths;
mod stored;
