//! The keys that request an election of leaders.

use super::live;
use crate::app::Effects;
use crate::app::state::State;
use crate::plan::{ClusterRequest, parse_partition};

/// Plans the election for the partition with this dir name, or for all that have no leader.
pub(super) fn elect(state: &mut State, selected: Option<&str>, effects: &mut Effects) {
    let partition = selected.and_then(|it| parse_partition(it).ok());
    live::plan_change(state, ClusterRequest::Elect(Vec::from_iter(partition)), effects);
}
