//! The dashboard beside the binary. Its screens are tested in `tests/dashboard`.

mod version_rule;
