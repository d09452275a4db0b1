//! Gathers the host's facts for the checks before a broker's start (`rules`, `config`) and before its stop (`stop`).
//!
//! The rules that need no I/O are in `crate::plan::preflight`.

pub(crate) mod config;
pub(crate) mod rules;
pub(crate) mod stop;
