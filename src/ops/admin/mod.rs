//! Plans and applies changes to the running cluster through the Kafka protocol. Each takes the route in `route.rs`.

pub(crate) mod abort;
pub(crate) mod account;
pub(crate) mod apply;
pub(crate) mod balance;
mod cleaner_room;
pub(crate) mod facts;
pub(crate) mod freed;
pub(crate) mod gate;
pub(crate) mod groups;
pub(crate) mod groups_below;
mod inherited;
pub(crate) mod loss;
mod lower_limit;
pub(crate) mod mirrors;
pub(crate) mod move_route;
pub(crate) mod next_step;
pub(crate) mod pending;
pub(crate) mod plan;
mod retained;
pub(crate) mod route;
pub(crate) mod rules;
mod split_transactions;
pub(crate) mod throttle;
mod topic_operator;
mod turns;
pub(crate) mod workflow;

pub(crate) use apply::MoveEnd;
pub(crate) use workflow::kafka_options;
