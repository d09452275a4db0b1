//! `preflight` on unhealthy hosts and healthy nodes, and its agreement with the other verdicts.

mod agreement;
mod host;
mod no_fault;
