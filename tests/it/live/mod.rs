//! Commands against brokers that fail as they are told to: what real ones do too seldom to be waited for.

mod acts;
mod replicas;
pub(crate) mod scripted;
