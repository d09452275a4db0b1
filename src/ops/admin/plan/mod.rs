//! Turns a request into a plan for the running cluster. Planning only reads from the brokers.

mod configs;
mod cordon;
mod make;
mod moves;
mod quotas;
mod records;
mod saved;
mod topics;

pub(crate) use configs::saved_topic_changes;
pub(crate) use cordon::cordoned;
pub(crate) use make::{is_recreated, lossless_plan, plan_request, topic_id};
pub(crate) use quotas::plan_quota;
pub(crate) use records::plan_deletions;
pub(crate) use saved::{nothing_to_restore, unreadable_changes};
pub(crate) use topics::plan_topics;
