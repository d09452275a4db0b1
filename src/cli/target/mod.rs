//! Which broker a command is about: its configuration, log dirs, release, whether it runs, its topics' settings.

mod candidate;
mod effective;
mod evidence;
mod identity;
mod presence;
mod retention;
mod search;
mod tiering;
mod topic_file;
mod topics;
mod version;

pub use candidate::Candidate;
pub use effective::{EffectiveConfig, TopicsTold};
pub use evidence::Unsure;
pub use identity::Identity;
pub use presence::{Presence, presence_of};
pub(crate) use retention::read_logs_with_cluster;
pub use retention::{HostLogs, read_host_logs, read_living_logs};
pub use search::{Found, find_candidates, only_candidate};
pub(super) use tiering::CONFLUENT_TIER_ENABLE;
pub(super) use topic_file::{topic_config_problems, topics_on_disk};
pub use topics::{TopicSettings, topic_settings};
pub use version::{NOT_DETECTED, VersionBasis, VersionChoice, choose_version};

/// Returns the first few topic names as a comma-separated list, followed by the number of the others.
pub(crate) fn topic_list<'a>(topics: impl IntoIterator<Item = &'a str>) -> String {
    const NAMED: usize = 4;
    let mut topics = topics.into_iter();
    let first: Vec<&str> = topics.by_ref().take(NAMED).collect();
    match topics.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
