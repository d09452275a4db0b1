//! The text about the brokers' next retention check.

use crate::plan::FreeingProgress;
use crate::present::text::duration;
use crate::terms::Timestamp;

const NEXT_CHECK: &str = "each broker's next retention check";

/// Returns when the brokers apply a changed retention config.
pub(crate) fn next_check_text(every_ms: Option<u64>) -> String {
    let when = every_ms
        .map_or_else(|| "at an unknown time".to_owned(), |ms| format!("within {}", duration(ms.div_ceil(1000))));
    format!("{NEXT_CHECK} runs {when} (log.retention.check.interval.ms)")
}

/// Returns the longest time until every broker has applied a change that was made at `since`.
pub(crate) fn next_check_countdown(since: Timestamp, every_ms: Option<u64>, now: Timestamp) -> String {
    let Some(every) = every_ms else {
        return format!("{NEXT_CHECK} runs at an unknown time");
    };
    match time_left(since, every, now) {
        Some(left) => format!("{NEXT_CHECK} runs within {left}"),
        None => "every broker has checked retention since the change".to_owned(),
    }
}

/// Works like [`next_check_countdown`], also for a change that waits for the log cleaner.
pub(crate) fn wait_text(so_far: &FreeingProgress, waits_for_cleaner: bool, now: Timestamp) -> String {
    if waits_for_cleaner && let Some(wait_ms) = so_far.every_ms {
        return match time_left(so_far.since, wait_ms, now) {
            Some(left) => format!("the log cleaner begins within {left}"),
            None => "the closed segments are due for the log cleaner".to_owned(),
        };
    }
    next_check_countdown(so_far.since, so_far.every_ms, now)
}

fn time_left(since: Timestamp, wait_ms: u64, now: Timestamp) -> Option<String> {
    let elapsed = u64::try_from(now.0.saturating_sub(since.0)).unwrap_or(0);
    (elapsed < wait_ms).then(|| duration((wait_ms - elapsed).div_ceil(1000)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_names_the_interval() {
        let line = "each broker's next retention check runs within 5 min (log.retention.check.interval.ms)";
        assert_eq!(next_check_text(Some(300_000)), line);
    }
}
