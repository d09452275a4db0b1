//! The answer of `segments`: what Kafka's next retention check deletes.

use crate::plan::retention::{Amount, HostRetention, LogRetention, RetentionTotals, WhatIf};
use crate::present::text::{bytes, plural};

/// The totals over the partitions that were inspected.
#[derive(Debug, Default)]
pub(crate) struct RetentionSummary {
    pub(crate) totals: RetentionTotals,
    /// The number of partitions with a retention setting that is unknown.
    pub(crate) unknown: u64,
}

impl RetentionSummary {
    pub(crate) fn of(host: &HostRetention, judged: &[LogRetention]) -> Self {
        let mut summary = Self::default();
        for (log, judged) in host.logs.iter().zip(judged) {
            summary.totals += judged.totals;
            summary.unknown += u64::from(!log.limits.evidence.is_sufficient());
        }
        summary
    }

    /// Returns the answer, a sentence a line. `what_if` has the limits that replace the configured ones.
    pub(crate) fn headline(&self, what_if: WhatIf) -> String {
        let amount = |amount: Amount| {
            let segments = plural(amount.segments, "segment", "segments");
            format!("{segments} ({} with indexes)", bytes(amount.bytes))
        };
        let delete = self.totals.delete;
        let next_day = self.totals.next_day;
        let verb = if what_if.is_empty() { "will" } else { "would" };
        let check = format!("Kafka's next retention check {verb} delete");
        let unknown = plural(self.unknown, "partition", "partitions");
        let mut lines = vec![match (delete.segments, self.unknown) {
            (0, 0) => format!("{check} nothing."),
            (_, 0) => format!("{check} {}.", amount(delete)),
            (0, _) => {
                format!("The retention of {unknown} is unknown, so Kafka may delete segments.")
            }
            _ => format!("{check} at least {}.\nThe retention of {unknown} is unknown.", amount(delete)),
        }];
        if next_day.segments > 0 {
            lines.push(format!("Within 24 hours, Kafka {verb} also delete {}.", amount(next_day)));
        }
        if !what_if.is_empty() {
            lines.push(format!("This is a preview with {what_if}. No setting was changed."));
        }
        lines.join("\n")
    }
}
