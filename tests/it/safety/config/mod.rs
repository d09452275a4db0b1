//! Preflight checks the broker configuration, and its advice does no harm.
