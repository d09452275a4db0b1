//! The loss account is true, and every next step works.

mod acceptance;
mod acknowledged;
mod active_segments;
mod any_damage;
#[cfg(feature = "tui")]
mod banner;
mod broker;
mod codes;
mod commands;
mod compaction;
mod damage;
mod free_list;
mod free_while_running;
mod freed_space;
mod full_broker;
mod hand_over;
mod host;
mod indexes;
mod judge;
mod logs;
mod lost_metadata;
mod no_data_loss;
mod other_files;
mod replicas;
mod route;
mod space;
mod stale_dirs;
mod states;
mod transaction_indexes;
mod unattended;
mod verdict;
