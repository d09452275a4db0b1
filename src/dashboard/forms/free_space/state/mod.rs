//! The state of the form that frees space: its fields, and which lines of the offer are marked.

pub(crate) mod live;
mod marked;
mod selection;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use tui_input::InputRequest;

use self::live::{LiveList, LiveRow};
use crate::dashboard::kit::Field;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::volumes::state::marks::Mark;
use crate::plan::cleanup::{Choices, DeletionCost, Remedy, RemedyAction, RemedyList};
use crate::plan::{AdminRequest, ChangeRequest, Class};
use crate::present::cleanup::offer::{CleanupCandidates, FreeLine, FreeOffer};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat};
use crate::present::cleanup::{parse_amount, parse_target};
use crate::present::text;

/// The key that adds the oldest valid records until the amount is reached.
pub(crate) const ADD_RECORDS: char = 'A';

/// Whether the form knows what can be deleted.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum FreeStage {
    /// There is no offer: the volumes are not known yet, reading failed, or the broker serves the volume.
    #[default]
    Asking,
    /// The files are being read.
    Looking,
    /// The offer is shown.
    Ranked(Arc<FreeOffer>),
}

/// The part of the form that takes the keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum FreeFocus {
    Volume,
    #[default]
    Amount,
    Backup,
    /// The line at [`FreeDialog::cursor`].
    Lines,
    /// The way with this index. It is a row of the same list.
    Way(usize),
    /// The note with this index, below the lines.
    Note(usize),
}

/// What the form needs to know about a volume beside its offer.
#[derive(Debug)]
pub(crate) struct FreeFacts {
    pub(crate) dir: PathBuf,
    /// The path of each log dir without links.
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    pub(crate) backup_space: u64,
    /// The amount that the operator gave.
    pub(crate) amount: Option<u64>,
    pub(crate) live: Option<RemedyList>,
}

/// The form that frees space.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct FreeDialog {
    /// A log dir on the volume. It is empty until the volumes are known.
    pub dir: PathBuf,
    /// Whether the offer was read.
    pub stage: FreeStage,
    /// The lines with their marks.
    pub lines: Vec<FreeLine>,
    pub cursor: usize,
    /// Whether the marks differ from the automatic selection.
    pub is_changed: bool,
    /// Whether deleted files are kept for an undo.
    pub copies: Copies,
    /// What is wrong with the input, or why there is no plan.
    pub error: Option<String>,
    pub(crate) focus: FreeFocus,
    /// Whether all details of the focused row are shown.
    pub(crate) is_unfolded: bool,
    pub(crate) amount: Field,
    /// The amount in bytes; `None` while the field is empty or invalid.
    pub(crate) target: Option<u64>,
    /// Whether the operator gave the amount. Otherwise the form proposes one.
    pub(crate) is_given: bool,
    /// The size of the volume, of which the amount may be a percentage.
    pub(crate) volume_size: Option<u64>,
    pub(crate) candidates: Option<Arc<CleanupCandidates>>,
    /// The rows that are neither stale files nor old segments, with their marks.
    pub(crate) ways: Vec<Remedy>,
    /// What the automatic selection may take for the proposed amount, and the files that the operator has selected.
    pub(crate) choices: Choices,
    /// The list of a volume that a running broker serves. There is no offer then.
    pub(crate) live: Option<LiveList>,
    /// What is marked on this volume in the Volumes pane.
    pub(crate) marks: Vec<Mark>,
    /// Why some of that is not selected.
    pub(crate) left_out: Option<String>,
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    pub(crate) backup_space: Option<u64>,
    pub(crate) backup: Option<Copies>,
    /// What to do when the offer arrives.
    pub(crate) next: AfterRead,
}

/// What the form does when the offer arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum AfterRead {
    #[default]
    Show,
    /// Enter was pressed while the files were read.
    Plan,
}

impl FreeDialog {
    /// Returns the form for the volume of `dir`, with `input` as the proposed amount.
    pub(crate) fn new(dir: PathBuf, input: &str) -> Self {
        Self { dir, amount: Field::proposed(input), target: parse_target(input).ok(), ..Self::default() }
    }

    /// Puts an amount into the field, for typing to replace.
    pub(crate) fn propose(&mut self, target: Option<u64>) {
        let text = target.map_or_else(String::new, text::bytes);
        self.amount = Field::proposed(text);
        self.target = target;
    }

    /// Applies a key to the amount field.
    pub(crate) fn edit(&mut self, request: InputRequest) {
        self.amount.edit(request);
        self.is_given = true;
        self.allow_records(false);
        let text = self.amount.value();
        let parsed = self.amount();
        self.target = parsed.as_ref().ok().copied();
        self.error = if text.trim().is_empty() { None } else { parsed.err() };
    }

    /// Returns the bytes that the amount field stands for.
    pub(crate) fn amount(&self) -> Result<u64, String> {
        parse_amount(self.amount.value(), self.volume_size)
    }

    /// Returns the offer, once it is read.
    pub(crate) fn offer(&self) -> Option<&Arc<FreeOffer>> {
        match &self.stage {
            FreeStage::Ranked(offer) => Some(offer),
            FreeStage::Asking | FreeStage::Looking => None,
        }
    }

    /// Returns the bytes that the marked lines free.
    pub(crate) fn freed(&self) -> u64 {
        let ways = self.marked_ways().map(|way| way.freed);
        self.lines.iter().map(FreeLine::freed).chain(ways).sum()
    }

    /// Returns the bytes of valid records in the marked lines.
    pub(crate) fn lost(&self) -> u64 {
        self.lines.iter().map(FreeLine::lost).sum()
    }

    /// Returns the highest risk among the marked lines.
    pub(crate) fn class(&self) -> Option<Class> {
        let marked = self.lines.iter().filter(|line| line.marked > 0);
        let ways = self.marked_ways().map(|way| match way.action {
            RemedyAction::Files { is_recognized: false, .. } => Class::C,
            RemedyAction::Compact { .. } => Class::B,
            _ => Class::A,
        });
        marked.map(|line| line.cost.class()).chain(ways).max()
    }

    /// Marks or unmarks the line under the cursor, and moves to the next one.
    ///
    /// Of valid records, only as many segments are marked as the target still needs.
    pub(crate) fn toggle(&mut self) {
        let target = self.offer().map_or(0, |offer| offer.target);
        let missing = target.saturating_sub(self.gain());
        let Some(line) = self.lines.get(self.cursor) else {
            return;
        };
        let wanted = match line.cost {
            _ if line.marked > 0 => 0,
            DeletionCost::Records => {
                let mut count = 0;
                let mut freed = 0_u64;
                for piece in &line.pieces {
                    if count > 0 && freed >= missing {
                        break;
                    }
                    count += 1;
                    freed = freed.saturating_add(piece.freed);
                }
                count
            }
            _ => line.pieces.len(),
        };
        self.mark(wanted);
        self.cursor = (self.cursor + 1).min(self.lines.len().saturating_sub(1));
    }

    /// Marks `step` more pieces of the line under the cursor.
    pub(crate) fn mark_by(&mut self, step: isize) {
        if let Some(line) = self.lines.get(self.cursor) {
            let wanted = line.marked.saturating_add_signed(step);
            self.mark(wanted.min(line.pieces.len()));
        }
    }

    /// Marks the first `wanted` pieces of the line under the cursor.
    ///
    /// A partition can lose only a prefix, so its valid records are marked only together with all segments past retention.
    fn mark(&mut self, wanted: usize) {
        let Some(line) = self.lines.get_mut(self.cursor) else {
            return;
        };
        line.marked = wanted;
        let line = line.clone();
        let is_part = wanted < line.pieces.len();
        for way in &mut self.ways {
            way.is_marked &= wanted == 0 || !way.takes(&line.log_dir, &line.dir_name);
        }
        for other in self.lines.iter_mut().filter(|other| other.is_same_partition(&line)) {
            match (line.cost, other.cost) {
                (DeletionCost::Records, DeletionCost::PastRetention) if wanted > 0 => {
                    other.marked = other.pieces.len();
                }
                (DeletionCost::PastRetention, DeletionCost::Records) if is_part => {
                    other.marked = 0;
                }
                _ => {}
            }
        }
        self.is_changed = true;
        self.error = None;
    }

    /// Returns the request for the plan of the marked lines.
    pub(crate) fn request(&self) -> CleanupRequest {
        let ask = match self.offer() {
            Some(offer) if self.is_automatic() => CleanupAsk::Free(offer.target),
            _ => CleanupAsk::Marked(self.choices()),
        };
        CleanupRequest { ask, on: Some(self.dir.clone()), copies: self.copies }
    }

    fn choices(&self) -> Vec<FreeChoice> {
        let mut choices: Vec<FreeChoice> = Vec::new();
        for line in self.lines.iter().filter(|line| line.marked > 0) {
            let what = match line.cost {
                DeletionCost::Leftover(kind) => FreeWhat::Leftover(kind),
                _ => FreeWhat::Segments(line.marked),
            };
            let is_same = |choice: &&mut FreeChoice| choice.log_dir == line.log_dir && choice.dir_name == line.dir_name;
            // The two lines of a partition form one prefix.
            if let (FreeWhat::Segments(more), Some(FreeChoice { what: FreeWhat::Segments(count), .. })) = (
                what,
                choices.iter_mut().find(|choice| is_same(choice) && matches!(choice.what, FreeWhat::Segments(_))),
            ) {
                *count += more;
                continue;
            }
            choices.push(FreeChoice { log_dir: line.log_dir.clone(), dir_name: line.dir_name.clone(), what });
        }
        choices
    }
}

/// Checks whether the next step names this row. Their amounts differ while the volume grows.
fn is_named_by(way: &Remedy, step: &ChangeRequest) -> bool {
    if matches!(way.action, RemedyAction::DeleteRecords(_)) {
        return way.request().as_ref() == Some(step);
    }
    let ChangeRequest::Live(step) = step else {
        return way.fit().is_some() && matches!(step, ChangeRequest::Topics(_));
    };
    match (&way.action, step) {
        (RemedyAction::Fit(_), AdminRequest::Configs { set, .. }) => set.iter().any(|(key, _)| key == "retention.ms"),
        (RemedyAction::Retention(limit), AdminRequest::Configs { topic: named, set, .. }) => {
            limit.topic == *named && set.iter().any(|(key, _)| key == "retention.bytes")
        }
        _ => false,
    }
}

impl FreeDialog {
    /// Shows the ways of a running broker. `amount` is the one that was asked for, and `step` is the next step.
    pub(crate) fn show_live(&mut self, all: RemedyList, amount: Option<u64>, step: Option<&ChangeRequest>) {
        self.stage = FreeStage::Asking;
        if !self.is_given {
            self.propose(Some(all.target).filter(|target| *target > 0));
        }
        let amount = if self.is_given { amount } else { self.target };
        let step = if self.is_given { None } else { step };
        let may_select = |way: &Remedy| way.is_harmless() || step.is_some_and(|request| is_named_by(way, request));
        let asked = if self.is_given { amount } else { None };
        let mut list = LiveList { all, marked: BTreeSet::new(), amount, asked };
        let marks = &self.marks;
        let rows = list.all.ways.iter().enumerate().filter(|(at, way)| match marks.as_slice() {
            [] => list.all.recommended() == Some(*at) && may_select(way),
            marks => marks.iter().any(|mark| self.is_live_way_in(mark, way)),
        });
        // Of the rows that exclude each other, the one with the least loss comes last and stays.
        for at in rows.map(|row| row.0).rev().collect::<Vec<_>>() {
            list.toggle(at);
        }
        let is_used = |mark| list.selected().any(|way| self.is_live_way_in(mark, way));
        let used: Vec<bool> = marks.iter().map(is_used).collect();
        let way = list.marked.first().copied().or(list.all.recommended());
        let focused = list.rows().position(|row| matches!(row, LiveRow::Way(at, _) if Some(at) == way));
        let is_typing = self.target != amount;
        self.focus = if list.all.ways.is_empty() || is_typing {
            FreeFocus::Amount
        } else {
            FreeFocus::Way(focused.unwrap_or(0))
        };
        self.live = Some(list);
        self.note_unused_marks(|at| used.get(at) != Some(&true));
        self.propose_backup();
    }

    /// Checks whether a way deletes nothing but what is marked.
    fn is_live_way_in(&self, mark: &Mark, way: &Remedy) -> bool {
        match (&way.action, mark.path.last()) {
            (RemedyAction::Files { .. } | RemedyAction::Backup { .. }, _) => self.is_way_in(mark, way),
            (RemedyAction::DeleteRecords(cuts), Some(UsageKey::Log(name))) => {
                mark.topic().is_some() && cuts.iter().all(|(partition, _)| partition.to_string() == *name)
            }
            (RemedyAction::Retention(_) | RemedyAction::LocalRetention { .. }, Some(UsageKey::Topic(_))) => {
                mark.topic() == way.topic()
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::UsageKind;
    use crate::plan::cleanup::{
        CleanupGoal, FreeableLog, FreeableSegment, GroupCommits, StaleFiles, StaleProof, plan_cleanup,
    };
    use crate::present::cleanup::offer::free_lines;
    use crate::terms::{Offset, Timestamp, TopicPartition};

    fn log(name: &str, segments: &[(i64, bool)]) -> FreeableLog {
        FreeableLog {
            log_dir: "/d1".into(),
            dir_name: format!("{name}-0"),
            topic_partition: TopicPartition::new(name, 0),
            log_start_offset: Offset(0),
            log_end_offset: None,
            segments: (0..)
                .zip(segments)
                .map(|(number, (time, past_retention))| FreeableSegment {
                    base_offset: Offset(number * 10),
                    next_offset: Offset(number * 10 + 10),
                    bytes: 90,
                    freed: 100,
                    largest_timestamp: Timestamp(*time),
                    past_retention: *past_retention,
                })
                .collect(),
            mirrors: Vec::new(),
            unknown_mirrors: Vec::new(),
            presumed_past: 0,
        }
    }

    fn leftover() -> StaleFiles {
        StaleFiles {
            log_dir: "/d1".into(),
            dir_name: "t-9.x-delete".to_owned(),
            files: vec![],
            kind: UsageKind::DeleteDirs,
            removes_dir: true,
            allocated: 50,
            log_bytes: 40,
            proof: StaleProof::Proved,
        }
    }

    fn dialog(target: u64) -> FreeDialog {
        let leftovers = [leftover()];
        let logs = [log("a", &[(1, true), (2, false), (9, false)]), log("b", &[(5, false), (6, false)])];
        let chosen = plan_cleanup(CleanupGoal::Free(target), &leftovers, &logs);
        let lines = free_lines(&leftovers, &logs, (&chosen, &GroupCommits::default()), |_| None);
        let mut dialog = FreeDialog::new("/d1".into(), "");
        dialog.lines.clone_from(&lines);
        dialog.stage = FreeStage::Ranked(Arc::new(FreeOffer {
            dir: "/d1".into(),
            target,
            space: None,
            costless: vec![],
            lines,
            ways: vec![],
            kept: vec![],
            boot_free: 0,
            boot_reads: 0,
            boot_rate: 1,
            copies_here: false,
            notes: vec![],
            at: Timestamp(0),
        }));
        dialog
    }

    fn marks(dialog: &FreeDialog) -> Vec<(String, usize)> {
        let lines = dialog.lines.iter();
        lines
            .map(|line| (format!("{} {}", line.dir_name, crate::present::cleanup::contents(line)), line.marked))
            .collect()
    }

    #[test]
    fn the_safest_lines_come_first_and_are_marked_up_to_the_target() {
        let dialog = dialog(250);
        let marked = marks(&dialog);
        let want = [
            ("t-9.x-delete deleted partition", 1),
            ("a-0 1 expired segment", 1),
            ("a-0 1 of 2 segments", 1),
            ("b-0 2 oldest segments", 0),
        ];
        assert_eq!(marked, want.map(|(name, marked)| (name.to_owned(), marked)));
        assert_eq!((dialog.freed(), dialog.lost()), (250, 90));
        assert_eq!(dialog.class(), Some(Class::C));
        assert_eq!(dialog.request().ask, CleanupAsk::Free(250));
    }

    #[test]
    fn a_percentage_is_a_share_of_the_volume() {
        let mut dialog = FreeDialog::new("/d1".into(), "2.5%");
        assert!(dialog.amount().is_err());
        dialog.volume_size = Some(4000);
        assert_eq!(dialog.amount(), Ok(100));
    }

    #[test]
    fn any_marks_delete_only_a_prefix_of_a_partition() {
        let mut dialog = dialog(150);
        dialog.cursor = 2;
        dialog.toggle();
        assert_eq!((dialog.lines[1].marked, dialog.lines[2].marked), (1, 1));
        dialog.cursor = 2;
        dialog.mark_by(1);
        let choices = dialog.request().ask;
        let CleanupAsk::Marked(choices) = choices else { panic!("{choices:?}") };
        assert_eq!(choices[0].what, FreeWhat::Leftover(UsageKind::DeleteDirs));
        assert_eq!(choices[1].what, FreeWhat::Segments(3));
        // Keeping the expired segments also keeps the records after them.
        dialog.cursor = 1;
        dialog.toggle();
        assert_eq!((dialog.lines[1].marked, dialog.lines[2].marked), (0, 0));
        assert_eq!(dialog.freed(), 50);
    }

    #[test]
    fn a_mark_takes_as_many_segments_as_the_target_needs() {
        let mut dialog = dialog(250);
        dialog.cursor = 2;
        dialog.toggle();
        assert_eq!(dialog.cursor, 3);
        dialog.toggle();
        assert_eq!((dialog.lines[3].marked, dialog.freed()), (1, 250));
        dialog.cursor = 3;
        dialog.toggle();
        dialog.cursor = 0;
        dialog.toggle();
        dialog.cursor = 3;
        dialog.toggle();
        assert_eq!((dialog.lines[3].marked, dialog.freed()), (2, 300));
    }
}
