//! Checks the fields of the truncation form against the partitions.

use super::state::{OffsetRange, TruncateForm};
use crate::dashboard::forms::command;
use crate::dashboard::kit::NameChoice;
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::plan::{TruncationTarget, Verdict};
use crate::present::text;

impl TruncateForm {
    /// Looks up the typed partition name.
    pub(crate) fn find_partition(&mut self, state: &State) {
        let typed = self.partition.value().trim();
        self.log = selection::find_log(typed, state);
        let partitions = state.world.logs.rows().filter(|row| !row.is_metadata_log());
        self.choice = NameChoice::new(typed, partitions.map(|row| row.dir_name.as_str()));
    }

    /// Returns the offsets of the partition, if a scan has read it.
    pub(crate) fn range(&self, state: &State) -> Option<OffsetRange> {
        let log = state.world.planned(state.world.logs.row(self.log?)?)?;
        Some(OffsetRange {
            start: log.log_start_offset?,
            end: log.log_end_offset?,
            high_watermark: log.high_watermark,
            ends_at_damage: matches!(log.verdict, Verdict::Ask(_)),
        })
    }

    /// Checks the fields. Returns `Ok(None)` while one of them is incomplete.
    pub(crate) fn target(&self, state: &State) -> Result<Option<TruncationTarget>, String> {
        let name = self.partition.value().trim();
        if self.log.is_none() && self.choice.matches.is_empty() {
            return Err(format!("This broker has no partition named {name}."));
        }
        let words: Vec<_> = self.offset.value().split_whitespace().collect();
        if self.log.is_none() || words.is_empty() {
            return Ok(None);
        }
        let target = command::arguments::truncation_target(&words)?;
        let (TruncationTarget::Offset(offset), Some(range)) = (target, self.range(state)) else {
            return Ok(Some(target));
        };
        if offset < range.start {
            let start = text::offset(range.start);
            return Err(format!("The offset must be at least {start}, the log start offset."));
        }
        if offset >= range.end {
            let end = text::offset(range.end);
            if range.ends_at_damage {
                return Err(format!(
                    "{name} is damaged at offset {end}. To truncate there or later, repair it first: press Esc, then R."
                ));
            }
            return Err(format!("Nothing would be deleted. The offset must be below {end}, the log end offset."));
        }
        Ok(Some(target))
    }
}
