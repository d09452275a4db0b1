//! How often the replicas are sampled.

use std::time::Duration;

use crate::observe::cluster::{CATCH_UP_PAUSE, ReplicaRow};

/// The pause between two samples of a small cluster.
pub(super) const PAUSE: Duration = Duration::from_secs(3);
/// The pause grows by its own length for each this many replicas, which bounds the CPU time of an idle dashboard.
const REPLICAS_PER_PAUSE: usize = 6_000;
const MAX_PAUSE: Duration = Duration::from_secs(30);

pub(super) fn pause_after(rows: &[ReplicaRow]) -> Duration {
    let base = if rows.iter().any(ReplicaRow::catches_up) { CATCH_UP_PAUSE } else { PAUSE };
    let factor = u32::try_from(1 + rows.len() / REPLICAS_PER_PAUSE).unwrap_or(u32::MAX);
    base.saturating_mul(factor).min(MAX_PAUSE)
}
