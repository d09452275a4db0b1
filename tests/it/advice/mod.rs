//! The loss account is true, and every next step works.

mod acceptance;
mod acknowledged;
mod any_damage;
#[cfg(feature = "tui")]
mod banner;
mod broker;
mod codes;
mod commands;
mod damage;
mod free_list;
mod hand_over;
mod judge;
mod logs;
mod lost_metadata;
mod measured;
mod replicas;
mod served;
mod space;
mod states;
mod verdict;
