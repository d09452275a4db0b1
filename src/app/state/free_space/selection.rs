//! The automatic selection of the form that frees space, and the marks of the rows that are not lines.

use std::sync::Arc;

use super::{FreeDialog, FreeFocus, FreeStage};
use crate::plan::Class;
use crate::plan::cleanup::{Also, Choices, DeletionCost, Way};
use crate::present::cleanup::list::{List, Row};
use crate::present::cleanup::offer::{FreeLine, FreeOffer, ranked_lines};
use crate::present::cleanup::request::Copies;
use crate::terms::Timestamp;

impl FreeDialog {
    /// Shows an offer. Without a given amount, proposes what the volume lacks, or else one that loses no valid record.
    pub(crate) fn show(&mut self, offer: Arc<FreeOffer>) {
        self.lines.clone_from(&offer.lines);
        self.cursor = 0;
        self.is_changed = false;
        self.stage = FreeStage::Ranked(offer);
        self.fields.choices = Choices::default();
        let Some(all) = self
            .fields
            .candidates
            .clone()
            .filter(|_| !self.fields.is_given)
        else {
            return;
        };
        if all.missing == 0 {
            return self.propose(all.safe_amount());
        }
        let proposal = all
            .list()
            .propose(all.missing, all.headroom, &Choices::all(true));
        self.propose(Some(proposal.target));
        self.fields.choices = proposal.choices;
        let mut ways = all.others.ways.iter();
        if let Some(at) = ways.position(|it| Some(it) == proposal.files.first()) {
            self.fields.focus = FreeFocus::Way(at);
        }
    }

    /// Selects rows for the amount in the field, without reading the files again.
    pub(crate) fn reselect(&mut self) {
        let (FreeStage::Ranked(offer), Some(all)) = (&mut self.stage, &self.fields.candidates)
        else {
            return;
        };
        let mut choices = self.fields.choices.clone();
        if self.fields.is_given {
            (choices.also, choices.is_lossless) = (Also::ALL.into(), false);
        }
        let offer = Arc::make_mut(offer);
        offer.target = self.fields.target.unwrap_or(0);
        let list = all.list();
        let marks = list.marks(&choices.rows).unwrap_or_default();
        let selection = list.select(offer.target, &choices, &marks);
        offer.lines = ranked_lines(&list, &selection.plan, |it| all.elsewhere.get(it).cloned());
        self.lines.clone_from(&offer.lines);
        self.fields.ways = selection.ways;
        self.cursor = 0;
        self.is_changed = false;
    }

    /// Marks or unmarks a way. A file takes the place of whatever the automatic selection needed for the amount.
    pub(crate) fn toggle_way(&mut self, at: usize) {
        let Some(way) = self.fields.ways.get(at).cloned() else {
            return;
        };
        self.error = None;
        if way.also().is_none() {
            let rows = &mut self.fields.choices.rows;
            rows.retain(|it| *it != way.name());
            rows.extend((!way.is_marked).then(|| way.name()));
            if !self.is_changed {
                return self.reselect();
            }
        }
        for line in &mut self.lines {
            if way.takes(&line.log_dir, &line.dir_name) {
                line.marked = 0;
            }
        }
        for (index, other) in self.fields.ways.iter_mut().enumerate() {
            if index == at {
                other.is_marked = !way.is_marked;
            } else if way.partition().is_some() && other.partition() == way.partition() {
                other.is_marked = false;
            }
        }
        self.is_changed = true;
    }

    pub(crate) fn marked_ways(&self) -> impl Iterator<Item = &Way> + Clone {
        self.fields.ways.iter().filter(|it| it.is_marked)
    }

    /// Returns by how much the selection raises the free space once the broker has caught up.
    pub(crate) fn gain(&self) -> u64 {
        let ways = self.marked_ways().map(Way::gain);
        self.lines.iter().map(FreeLine::freed).chain(ways).sum()
    }

    /// Checks whether `cleanup --free` selects the same. It reads the consumer groups before it ranks valid records.
    pub(super) fn is_automatic(&self) -> bool {
        let is_unranked =
            |it: &FreeLine| it.cost == DeletionCost::Records && it.marked > 0 && it.groups_unasked;
        !self.is_changed
            && self.marked_ways().next().is_none()
            && !self.lines.iter().any(is_unranked)
    }

    /// Checks whether the selection deletes something that a backup would hold.
    pub(crate) fn has_backup(&self) -> bool {
        let mut ways = self.marked_ways();
        self.class() > Some(Class::A)
            || ways.any(|it| matches!(it.also(), None | Some(Also::Replicas)))
    }

    /// Returns why the selection cannot be planned with the chosen backup.
    pub(crate) fn backup_obstacle(&self) -> Option<&'static str> {
        let has_quarantine = self
            .fields
            .candidates
            .as_ref()
            .is_none_or(|it| it.quarantine.is_some());
        if self.copies == Copies::None || !has_quarantine {
            return None;
        }
        if self.marked_ways().any(Way::is_move) {
            let is_final = self.lost() > 0 || self.marked_ways().any(|it| it.also().is_none());
            return is_final.then_some(
                "A plan with a move keeps no copy. Apply the moves first, or set Backup to \"keep no copy\".",
            );
        }
        (self.has_backup() && self.offer()?.copies_here).then_some(
            "A copy on the same volume frees nothing. Set Backup to \"keep no copy\", or start krescue with \
             KRESCUE_QUARANTINE=DIR on another volume.",
        )
    }

    /// Returns all rows with the facts that describe them.
    pub(crate) fn list(&self) -> List<'_> {
        List {
            lines: &self.lines,
            ways: &self.fields.ways,
            candidates: self.fields.candidates.as_ref().map(|it| it.list()),
            now: self.offer().map_or(Timestamp(0), |it| it.at),
        }
    }

    /// Returns the position in [`List::rows`] of the row that has the focus.
    pub(crate) fn focused_row(&self) -> Option<usize> {
        let has_focus = |row: &Row<'_>| match (row, self.fields.focus) {
            (Row::Line(at, _), FreeFocus::Lines) => *at == self.cursor,
            (Row::Way(at, _), FreeFocus::Way(focused)) => *at == focused,
            _ => false,
        };
        self.list().rows().iter().position(has_focus)
    }

    /// Gives the focus to the row at a position of [`List::rows`], or to the last row.
    pub(crate) fn focus_row(&mut self, position: usize) {
        let rows = self.list().rows();
        (self.fields.focus, self.cursor) = match rows.get(position).or(rows.last()) {
            Some(Row::Line(at, _)) => (FreeFocus::Lines, *at),
            Some(Row::Way(at, _)) => (FreeFocus::Way(*at), self.cursor),
            None => return,
        };
    }

    pub(crate) fn row_count(&self) -> usize {
        self.lines.len() + self.fields.ways.len()
    }
}
