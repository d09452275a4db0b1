//! Tests of the support library in `tests/support`.

mod helpers;
