//! Reads the log ends of only those partitions that a cleanup chooses or lists. Each costs two reads on a cold disk.

use std::collections::HashSet;

use super::CleanupInspection;
use super::deletable::is_ahead_of_leader;
use super::mirrors::first_mirror_dir;
use crate::disk::map_while_waiting;
use crate::engine::{UNREAD_END, read_log_end};
use crate::host::Host;
use crate::plan::cleanup::{Choices, FreeableLog};
use crate::present::cleanup::offer::free_lines;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest};

/// Checks whether the selection can be made without the ends. They matter for a named active segment, and for a mirror.
pub(super) fn can_wait(host: &Host, request: &CleanupRequest, choices: &Choices) -> bool {
    matches!(request.ask, CleanupAsk::Free(_) | CleanupAsk::PastRetention(_))
        && choices.rows.is_empty()
        && choices.topic.is_none()
        && choices.volumes.is_empty()
        && host.presence.is_down()
        && first_mirror_dir(host).is_none()
}

impl CleanupInspection {
    /// Completes the chosen and the listed partitions. Returns `None` if a log end can change the selection or the list.
    pub(super) fn read_listed_ends(&mut self, host: &Host) -> Option<()> {
        let chosen = &self.selection.plan;
        let lines = free_lines(&[], &self.files.logs, (chosen, &self.groups), |_| None);
        let listed: HashSet<_> = lines.iter().map(|line| line.dir_name.as_str()).collect();
        let may_be_gone_on_leader = |log: &&FreeableLog| {
            let leader = host.cluster().and_then(|cluster| cluster.leaders.get(&log.topic_partition));
            leader.zip(log.segments.last()).is_some_and(|(leader, last)| leader.log_start > last.base_offset)
        };
        let mut whole =
            self.files.logs.iter().filter(may_be_gone_on_leader).chain(self.list().emptied(&self.selection));
        if whole.any(|log| log.log_end_offset == Some(UNREAD_END)) {
            return None;
        }
        let sources = self.sources();
        let mut retained: Vec<_> = self.logs.iter_mut().chain(&mut self.unlisted).map(Some).collect();
        let mut wanted = Vec::new();
        for (log, source) in self.files.logs.iter_mut().zip(sources) {
            if log.log_end_offset == Some(UNREAD_END) && listed.contains(log.dir_name.as_str()) {
                wanted.push((log, retained.get_mut(source?)?.take()?));
            }
        }
        let ends = map_while_waiting(&wanted, |(_, source)| read_log_end(&self.disk, &source.facts));
        for ((log, source), end) in wanted.into_iter().zip(ends) {
            let first = source.facts.segments.last()?.base_offset.max(log.log_start_offset);
            let end = end.filter(|end| *end > first)?;
            (log.log_end_offset, source.facts.log_end_offset) = (Some(end), Some(end));
            if is_ahead_of_leader(host, source) {
                return None;
            }
            if let Some(active) = log.segments.last_mut().filter(|segment| segment.next_offset == UNREAD_END) {
                active.next_offset = end;
            }
        }
        let offered = self.files.active.len();
        self.files.check_active_segments();
        (self.files.active.len() == offered).then_some(())
    }
}
