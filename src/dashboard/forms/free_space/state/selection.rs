//! The automatic selection of the form that frees space, and the marks of the rows that are not lines.

use std::sync::Arc;

use super::live::LiveList;
use super::{FreeDialog, FreeFocus, FreeStage};
use crate::plan::cleanup::{Also, BackupObstacle, BackupRoom, Choices, CleanupBackup, DeletionCost, Remedy};
use crate::plan::{Class, parse_partition};
use crate::present::cleanup::list::{List, Row};
use crate::present::cleanup::offer::{FreeLine, FreeOffer, ranked_lines};
use crate::present::cleanup::request::Copies;
use crate::route::amount::{self, Size};
use crate::terms::Timestamp;

impl FreeDialog {
    /// Shows an offer. Without a given amount, proposes what the volume lacks, or else one that loses no valid record.
    pub(crate) fn show(&mut self, offer: Arc<FreeOffer>) {
        self.lines.clone_from(&offer.lines);
        self.cursor = 0;
        self.is_changed = false;
        self.stage = FreeStage::Ranked(offer);
        self.choices = Choices::all(true);
        if self.is_given || !self.marks.is_empty() {
            return;
        }
        let Some(all) = self.candidates.clone() else {
            return;
        };
        let missing = all.missing.max(all.others.budget.missing());
        if missing == 0 {
            self.choices.also.clear();
            return self.propose(all.safe_amount());
        }
        let proposal = amount::choose(&all.list(), missing, Size::WithHeadroom, &Choices::all(true));
        self.propose(Some(proposal.target));
        self.choices = proposal.choices;
        let mut ways = all.others.ways.iter();
        if let Some(at) = ways.position(|way| Some(way) == proposal.files.first() && !way.is_unrecognized()) {
            self.focus = FreeFocus::Way(at);
        }
    }

    /// Sets whether a given amount may take valid records. While a topic floods the volume, only its records count.
    pub(crate) fn allow_records(&mut self, is_allowed: bool) {
        let all = self.candidates.as_ref();
        let choices = &mut self.choices;
        (choices.also, choices.is_lossless) = (Also::ALL.into(), !is_allowed);
        choices.topic = all.and_then(|candidates| candidates.others.budget.growing_topic()).map(str::to_owned);
    }

    /// Checks whether valid records could make up what the selection lacks.
    pub(crate) fn can_add_records(&self) -> bool {
        self.choices.is_lossless
            && self.marks.is_empty()
            && self.offer().is_some_and(|offer| self.gain() < offer.target)
            && self.lines.iter().any(|line| line.cost == DeletionCost::Records)
    }

    /// Selects what is marked in the Volumes pane, or else rows for the amount, without reading the files again.
    pub(crate) fn reselect(&mut self) {
        if self.offer().is_none() {
            return;
        }
        let Some(all) = self.candidates.clone() else {
            return;
        };
        let list = all.list();
        let choices = self.choices.clone();
        self.is_changed = !self.marks.is_empty();
        let selection = if self.is_changed {
            list.select(0, &choices, &self.rows_of_marks(&list))
        } else {
            let marks = list.marks(&choices.rows).unwrap_or_default();
            list.select(self.target.unwrap_or(0), &choices, &marks)
        };
        if self.is_changed && !self.is_given {
            self.propose(Some(selection.gain).filter(|gain| *gain > 0));
        }
        self.lines = ranked_lines(&list, &selection.plan, |partition| all.elsewhere.get(partition).cloned());
        if let FreeStage::Ranked(offer) = &mut self.stage {
            let offer = Arc::make_mut(offer);
            offer.target = self.target.unwrap_or(0);
            offer.lines.clone_from(&self.lines);
        }
        self.ways = selection.ways;
        self.cursor = 0;
    }

    /// Marks or unmarks a way. A file takes the place of whatever the automatic selection needed for the amount.
    pub(crate) fn toggle_way(&mut self, at: usize) {
        self.error = None;
        if let Some(live) = &mut self.live {
            return live.toggle_row(at);
        }
        let Some(way) = self.ways.get(at).cloned() else {
            return;
        };
        if way.also().is_none() {
            let rows = &mut self.choices.rows;
            rows.retain(|name| Some(name) != way.name().as_ref());
            if !way.is_marked {
                rows.extend(way.name());
            }
            if !self.is_changed {
                return self.reselect();
            }
        }
        for line in &mut self.lines {
            if way.takes(&line.log_dir, &line.dir_name) {
                line.marked = 0;
            }
        }
        for (index, other) in self.ways.iter_mut().enumerate() {
            if index == at {
                other.is_marked = !way.is_marked;
            } else if way.partition().is_some() && other.partition() == way.partition() {
                other.is_marked = false;
            }
        }
        self.is_changed = true;
    }

    pub(crate) fn marked_ways(&self) -> impl Iterator<Item = &Remedy> + Clone {
        let live = self.live.iter().flat_map(LiveList::selected);
        let offline = self.ways.iter().filter(|way| way.is_marked);
        offline.chain(live.filter(|way| way.is_outside_kafka()))
    }

    /// Returns by how much the selection raises the free space once the broker has caught up.
    pub(crate) fn gain(&self) -> u64 {
        let ways = self.marked_ways().map(Remedy::gain);
        self.lines.iter().map(FreeLine::freed).chain(ways).sum()
    }

    /// Checks whether `cleanup --free` selects the same. It reads the consumer groups before it ranks valid records.
    pub(super) fn is_automatic(&self) -> bool {
        let is_unranked =
            |line: &FreeLine| line.cost == DeletionCost::Records && line.marked > 0 && line.groups_unasked;
        !self.is_changed
            && self.marked_ways().next().is_none()
            && (self.choices.topic.is_none() || self.lost() == 0)
            && !self.lines.iter().any(is_unranked)
    }

    /// Returns the facts that decide about the backup of the selection.
    pub(crate) fn backup(&self) -> CleanupBackup {
        let has_files = self.marked_ways().any(|way| way.also().is_none());
        let has_replica = self.marked_ways().any(|way| way.also() == Some(Also::Replicas));
        CleanupBackup {
            is_needed: self.class() > Some(Class::A) || has_files || has_replica,
            deletes_kept_data: self.lost() > 0 || has_files,
            has_no_undo: self.marked_ways().any(Remedy::has_no_undo),
            has_room: self.backup_room().fits(),
        }
    }

    pub(crate) fn backup_room(&self) -> BackupRoom {
        let is_here = self.offer().is_some_and(|offer| offer.copies_here);
        BackupRoom { bytes: self.freed(), space: is_here.then_some(0).or(self.backup_space) }
    }

    /// Sets the backup for the selection, unless the operator has chosen one.
    pub(crate) fn propose_backup(&mut self) {
        let proposal = self.class().map(|_| Copies::proposed_for(self.backup_room()));
        self.copies = self.backup.or(proposal).unwrap_or_default();
    }

    /// Returns the topic of the row that has the focus.
    pub(crate) fn focused_topic(&self) -> Option<String> {
        match self.focus {
            FreeFocus::Way(at) => self.live.as_ref()?.topic_of(at).map(str::to_owned),
            FreeFocus::Lines => {
                let line = self.lines.get(self.cursor)?;
                Some(parse_partition(&line.dir_name).ok()?.topic)
            }
            _ => None,
        }
    }

    /// Returns why the selection cannot be planned with the chosen backup.
    pub(crate) fn backup_obstacle(&self) -> Option<BackupObstacle> {
        let has_quarantine = self.candidates.as_ref().is_none_or(|candidates| candidates.quarantine.is_some());
        if self.copies == Copies::None || !has_quarantine {
            return None;
        }
        self.backup().is_kept().err()
    }

    /// Returns all rows with the facts that describe them.
    pub(crate) fn list(&self) -> List<'_> {
        List {
            lines: &self.lines,
            ways: &self.ways,
            candidates: self.candidates.as_ref().map(|candidates| candidates.list()),
            now: self.offer().map_or(Timestamp(0), |offer| offer.at),
        }
    }

    /// Returns the position in [`List::rows`] of the row that has the focus.
    pub(crate) fn focused_row(&self) -> Option<usize> {
        if let (Some(_), FreeFocus::Way(at)) = (&self.live, self.focus) {
            return Some(at);
        }
        let has_focus = |row: &Row<'_>| match (row, self.focus) {
            (Row::Line(at, _), FreeFocus::Lines) => *at == self.cursor,
            (Row::Way(at, _), FreeFocus::Way(focused)) => *at == focused,
            _ => false,
        };
        self.list().rows().iter().position(has_focus)
    }

    /// Gives the focus to the row at a position of [`List::rows`], or to the last row.
    pub(crate) fn focus_row(&mut self, position: usize) {
        if let (Some(_), Some(last)) = (&self.live, self.row_count().checked_sub(1)) {
            self.focus = FreeFocus::Way(position.min(last));
            return;
        }
        let rows = self.list().rows();
        (self.focus, self.cursor) = match rows.get(position).or(rows.last()) {
            Some(Row::Line(at, _)) => (FreeFocus::Lines, *at),
            Some(Row::Way(at, _)) => (FreeFocus::Way(*at), self.cursor),
            None => return,
        };
    }

    pub(crate) fn row_count(&self) -> usize {
        let live = self.live.as_ref().map_or(0, |live| live.rows().count());
        self.lines.len() + self.ways.len() + live
    }
}
