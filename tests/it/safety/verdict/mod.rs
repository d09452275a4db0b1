//! A warning stays until its cause is gone.
