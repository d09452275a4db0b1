//! Commands against mock brokers, for failures that real brokers show too rarely.

mod acts;
mod loss;
mod next_step;
mod replicas;
pub(crate) mod scripted;
mod startup;
mod text;
