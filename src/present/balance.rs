//! The text about a balance: the moves of partitions that even out the usage of one broker's log dirs.

use super::text::{bytes, duration, plural, rate};
use crate::plan::ReplicaMoves;
use crate::plan::balance::Balance;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BalanceReport {
    pub(crate) balance: Balance,
    /// One sentence for each log dir or group of partitions that takes no part.
    pub(crate) left_out: Vec<String>,
    /// Whether a log dir is missing, offline or unreadable, so that its load is unknown.
    pub(crate) lacks_dir: bool,
}

impl BalanceReport {
    /// Returns what the moves achieve, or why there are none.
    pub(crate) fn headline(&self) -> String {
        let balance = &self.balance;
        let within = format!("within {}% of its share", balance.tolerance);
        let moving = format!(
            "Moving {} ({} on disk)",
            plural(balance.moves.len() as u64, "partition", "partitions"),
            bytes(balance.moved_bytes())
        );
        match (balance.moves.is_empty(), balance.is_even_after_moves()) {
            _ if balance.dirs.len() < 2 => "Nothing to move: balancing needs at least two usable log dirs.".to_owned(),
            (true, true) => format!("Nothing to move: each log dir is {within}."),
            (true, false) => {
                "The log dirs are uneven, but no move helps: the partitions are too large or cannot be moved."
                    .to_owned()
            }
            (false, true) => format!("{moving} brings each log dir {within}."),
            (false, false) => format!("{moving} makes the log dirs more even, but does not bring each {within}."),
        }
    }

    /// Returns the headline and what was left out, as one text.
    pub(crate) fn explanation(&self) -> String {
        [vec![self.headline()], self.left_out.clone()].concat().join(" ")
    }
}

/// Says how fast the moves of a running broker are made.
pub(crate) fn rate_limit_notes(planned: &ReplicaMoves) -> Vec<String> {
    let concurrency = format!(
        "Kafka pauses retention and compaction for a moving partition, so krescue moves at most {} at a time.",
        planned.at_once()
    );
    let size: u64 = planned.moves.iter().map(|planned_move| planned_move.bytes).sum();
    let throttle = match planned.throttle {
        Some(limit) => format!(
            "Throttle: {}, so the moves take about {}. krescue removes it afterwards, also if it is killed. \
             A partition that is written faster than that never finishes moving.",
            rate(limit),
            duration(size.div_ceil(limit.max(1)))
        ),
        None => "This plan sets no throttle. To limit the disk load, add --throttle 50MiB/s, or press t in the \
                 dashboard."
            .to_owned(),
    };
    vec![concurrency, throttle]
}

/// Describes one move: `orders-1 (3.20 GiB): /data1 → /data2`.
pub(crate) fn move_text(
    partition: impl std::fmt::Display,
    size: u64,
    from: impl std::fmt::Display,
    to: impl std::fmt::Display,
) -> String {
    format!("{partition} ({}): {from} → {to}", bytes(size))
}
