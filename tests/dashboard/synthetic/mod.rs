//! The panes and dialogs over made-up facts, for the states that the demo broker's files do not give.
//!
//! No event loop runs. The verdict on a stopped broker is that of `check::judge`: see [`fixtures::end_check`].

mod cluster_volumes;
mod controller;
pub(super) mod facts;
mod fixtures;
mod flow;
mod forms;
mod kafka_log;
mod keys;
mod life_size;
mod live;
mod mirror;
mod recovery;
mod replaying;
mod replicas;
mod screens;
mod segments;
mod startup;
mod stuck_follower;
mod verdict;
mod volumes;

use test_support::sweep;

use super::{screen_state, session};

/// Returns a [`slice`] of all terminal sizes with these widths and heights.
pub(super) fn sizes(widths: &[u16], heights: impl IntoIterator<Item = u16>) -> Vec<(u16, u16)> {
    let with_each_width = |height| widths.iter().map(move |&width| (width, height));
    sweep::slice(heights.into_iter().flat_map(with_each_width), 10).collect()
}
