//! The state of the form that frees space: its fields, and which rows of the offer are marked.
//!
//! The rows are selected automatically, or exactly as they are marked in the Volumes pane. While the broker serves the
//! volume, the form has a different list.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tui_input::InputRequest;

use crate::dashboard::kit::TextField;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::volumes::state::{MarkedItem, path_of_dir};
use crate::log::UsageKind;
use crate::plan::cleanup::{
    Also, BackupObstacle, BackupSize, Candidates, Choices, CleanupBackup, DeletionCost, Marks, Remedy, RemedyAction,
    RemedyList, StaleProof,
};
use crate::plan::volumes::FitTopic;
use crate::plan::{AdminRequest, Class, parse_partition};
use crate::present::cleanup::list::{CleanupList, CleanupRow};
use crate::present::cleanup::offer::{CleanupCandidates, FreeLine, FreeOffer, ranked_lines};
use crate::present::cleanup::request::{BackupChoice, CleanupRequest, FreeChoice, FreeWhat, RequestedCleanup};
use crate::present::cleanup::{parse_amount, parse_target};
use crate::present::text;
use crate::route::free_space::{self, Size};
use crate::terms::Timestamp;

/// The key that adds the oldest valid records until the amount is reached.
pub(crate) const ADD_RECORDS: char = 'A';

/// Whether the form knows what can be deleted.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum FreeStage {
    /// There is no offer: the volumes are not known yet, reading failed, or the broker serves the volume.
    #[default]
    Asking,
    /// The files are being read.
    Reading,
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
    pub copies: BackupChoice,
    /// What is wrong with the input, or why there is no plan.
    pub error: Option<String>,
    pub(crate) focus: FreeFocus,
    /// Whether all details of the focused row are shown.
    pub(crate) is_unfolded: bool,
    pub(crate) amount: TextField,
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
    pub(crate) marks: Vec<MarkedItem>,
    /// Why some of that is not selected.
    pub(crate) left_out: Option<String>,
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    pub(crate) backup_space: Option<u64>,
    pub(crate) backup: Option<BackupChoice>,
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
        Self { dir, amount: TextField::proposed(input), target: parse_target(input).ok(), ..Self::default() }
    }

    /// Puts an amount into the field, for typing to replace.
    pub(crate) fn propose(&mut self, target: Option<u64>) {
        let text = target.map_or_else(String::new, text::bytes);
        self.amount = TextField::proposed(text);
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
            FreeStage::Asking | FreeStage::Reading => None,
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
            Some(offer) if self.is_automatic() => RequestedCleanup::Free(offer.target),
            _ => RequestedCleanup::Marked(self.choices()),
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
        let proposal = free_space::choose(&all.list(), missing, Size::WithHeadroom, &Choices::all(true));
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
    fn is_automatic(&self) -> bool {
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

    pub(crate) fn backup_room(&self) -> BackupSize {
        let is_here = self.offer().is_some_and(|offer| offer.copies_here);
        BackupSize { bytes: self.freed(), space: is_here.then_some(0).or(self.backup_space) }
    }

    /// Sets the backup for the selection, unless the operator has chosen one.
    pub(crate) fn propose_backup(&mut self) {
        let proposal = self.class().map(|_| BackupChoice::proposed_for(self.backup_room()));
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
        if self.copies == BackupChoice::None || !has_quarantine {
            return None;
        }
        self.backup().is_kept().err()
    }

    /// Returns all rows with the facts that describe them.
    pub(crate) fn list(&self) -> CleanupList<'_> {
        CleanupList {
            lines: &self.lines,
            ways: &self.ways,
            candidates: self.candidates.as_ref().map(|candidates| candidates.list()),
            now: self.offer().map_or(Timestamp(0), |offer| offer.at),
        }
    }

    /// Returns the position in [`CleanupList::rows`] of the row that has the focus.
    pub(crate) fn focused_row(&self) -> Option<usize> {
        if let (Some(_), FreeFocus::Way(at)) = (&self.live, self.focus) {
            return Some(at);
        }
        let has_focus = |row: &CleanupRow<'_>| match (row, self.focus) {
            (CleanupRow::Line(at, _), FreeFocus::Lines) => *at == self.cursor,
            (CleanupRow::Way(at, _), FreeFocus::Way(focused)) => *at == focused,
            _ => false,
        };
        self.list().rows().iter().position(has_focus)
    }

    /// Gives the focus to the row at a position of [`CleanupList::rows`], or to the last row.
    pub(crate) fn focus_row(&mut self, position: usize) {
        if let (Some(_), Some(last)) = (&self.live, self.row_count().checked_sub(1)) {
            self.focus = FreeFocus::Way(position.min(last));
            return;
        }
        let rows = self.list().rows();
        (self.focus, self.cursor) = match rows.get(position).or(rows.last()) {
            Some(CleanupRow::Line(at, _)) => (FreeFocus::Lines, *at),
            Some(CleanupRow::Way(at, _)) => (FreeFocus::Way(*at), self.cursor),
            None => return,
        };
    }

    pub(crate) fn row_count(&self) -> usize {
        let live = self.live.as_ref().map_or(0, |live| live.rows().count());
        self.lines.len() + self.ways.len() + live
    }

    /// Checks whether a mark contains all files of a way.
    fn is_way_in(&self, mark: &MarkedItem, way: &Remedy) -> bool {
        let real = self.real_dirs.get(&mark.log_dir);
        mark.contains_way(way, real.unwrap_or(&mark.log_dir))
    }

    /// Returns the rows inside the marks, up to a given amount, and notes the marks that contain no row.
    fn rows_of_marks(&mut self, list: &Candidates<'_>) -> Marks {
        let mut used = BTreeSet::new();
        let mut missing = if self.is_given { self.target.unwrap_or(u64::MAX) } else { u64::MAX };
        let mut take = |contains: &dyn Fn(&MarkedItem) -> bool, freed: u64| {
            let marks = self.marks.iter().enumerate();
            let found: Vec<_> = marks.filter(|mark| contains(mark.1)).map(|mark| mark.0).collect();
            let is_taken = !found.is_empty() && missing > 0;
            used.extend(found);
            if is_taken {
                missing = missing.saturating_sub(freed);
            }
            is_taken
        };
        let ways = list.others.ways.iter();
        let ways = ways.filter(|way| take(&|mark| self.is_way_in(mark, way), way.freed));
        let names: Vec<_> = ways.filter_map(Remedy::name).collect();
        let mut rows = list.marks(&names).unwrap_or_default();
        let mut take_path = |dir: &Path, path: &[UsageKey], freed| take(&|mark| mark.contains(dir, path), freed);
        for (at, stale) in list.stale.iter().enumerate() {
            let is_offered = stale.proof == StaleProof::Proved && stale.kind != UsageKind::StrayDirs;
            if is_offered && take_path(&stale.log_dir, &path_of_dir(stale.kind, &stale.dir_name), stale.allocated) {
                rows.stale.insert(at);
            }
        }
        // An amount is taken from the expired segments of all partitions before any valid record.
        for takes_records in [false, true] {
            for (at, log) in list.logs.iter().enumerate() {
                let dir = path_of_dir(UsageKind::Topics, &log.dir_name);
                let count = rows.segments.entry(at).or_default();
                let more = log.segments.iter().skip(*count).take_while(|segment| {
                    let path = [dir.as_slice(), &[UsageKey::Segment(segment.base_offset.0)]].concat();
                    (takes_records || segment.past_retention) && take_path(&log.log_dir, &path, segment.freed)
                });
                *count += more.count();
            }
        }
        self.note_unused_marks(|at| missing > 0 && !used.contains(&at));
        rows
    }

    /// Says which marks select nothing, and why.
    fn note_unused_marks(&mut self, is_unused: impl Fn(usize) -> bool) {
        let marks = self.marks.iter().enumerate();
        let mut unused = marks.filter(|mark| is_unused(mark.0)).map(|mark| mark.1);
        self.left_out = unused.next().and_then(|mark| {
            let key = mark.path.last()?;
            let why = match key {
                UsageKey::Entry(_) | UsageKey::Kind(UsageKind::Foreign) => {
                    "krescue offers only large, closed files that no program seems to need."
                }
                _ if self.live.is_some() => "A running broker takes one of these rows at a time.",
                UsageKey::Segment(_) => "A closed segment can be deleted only with all older ones.",
                _ => "No row deletes exactly that.",
            };
            let more = match unused.count() {
                0 => String::new(),
                count => format!(" and {count} more"),
            };
            Some(format!("Not selected: {}{more}. {why}", key.name()))
        });
    }

    /// Shows the ways of a running broker. `amount` is the one that was asked for, and `step` is the next step.
    pub(crate) fn show_live(&mut self, all: RemedyList, amount: Option<u64>, step: Option<&AdminRequest>) {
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
    fn is_live_way_in(&self, mark: &MarkedItem, way: &Remedy) -> bool {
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

/// Checks whether the next step names this row. Their amounts differ while the volume grows.
fn is_named_by(way: &Remedy, step: &AdminRequest) -> bool {
    if matches!(way.action, RemedyAction::DeleteRecords(_)) {
        return way.request().as_ref() == Some(step);
    }
    match (&way.action, step) {
        (_, AdminRequest::Several(_)) => way.fit().is_some(),
        (RemedyAction::Fit(_), AdminRequest::Configs { set, .. }) => set.iter().any(|(key, _)| key == "retention.ms"),
        (RemedyAction::Retention(limit), AdminRequest::Configs { topic: named, set, .. }) => {
            limit.topic == *named && set.iter().any(|(key, _)| key == "retention.bytes")
        }
        _ => false,
    }
}

/// The ways of a running broker. A plan is either one change to the cluster, or any number of files.
#[derive(Debug, Clone)]
pub(crate) struct LiveList {
    pub(crate) all: RemedyList,
    pub(crate) marked: BTreeSet<usize>,
    /// The value of the amount field that the rows were made for.
    pub(crate) amount: Option<u64>,
    /// The same, if the operator gave it.
    asked: Option<u64>,
}

/// A row on screen, with the index of its way.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LiveRow<'a> {
    Way(usize, &'a Remedy),
    /// A topic under the way that makes the volume fit.
    Topic(usize, &'a FitTopic),
}

impl LiveList {
    pub(crate) fn rows(&self) -> impl Iterator<Item = LiveRow<'_>> {
        self.all.ways.iter().enumerate().flat_map(|(at, way)| {
            let topics = way.fit().into_iter().flat_map(|fit| &fit.topics).map(move |topic| LiveRow::Topic(at, topic));
            std::iter::once(LiveRow::Way(at, way)).chain(topics)
        })
    }

    fn topic_of(&self, row: usize) -> Option<&str> {
        match self.rows().nth(row)? {
            LiveRow::Way(_, way) => way.topic(),
            LiveRow::Topic(_, topic) => Some(&topic.name),
        }
    }

    fn toggle_row(&mut self, row: usize) {
        let found = self.rows().nth(row);
        match found {
            Some(LiveRow::Way(at, _)) => self.toggle(at),
            Some(LiveRow::Topic(at, topic)) => {
                let name = topic.name.clone();
                self.toggle_topic(at, &name);
            }
            None => {}
        }
    }

    /// Adds a topic or leaves it out, and finds the share for the topics that are then chosen.
    fn toggle_topic(&mut self, at: usize, name: &str) {
        let Some(Remedy { action: RemedyAction::Fit(fit), freed, .. }) = self.all.ways.get_mut(at) else { return };
        for topic in &mut fit.topics {
            (topic.is_chosen, topic.after) = (topic.is_chosen != (topic.name == name), None);
        }
        let choices = fit.topics.iter().map(|topic| (topic.name.clone(), topic.is_chosen)).collect();
        let projection = &self.all.pressure.projection;
        if let Some(new) = projection.fit(&choices, self.asked) {
            *fit = new;
        }
        *freed = projection.deleted_by(&fit.change());
        self.marked = BTreeSet::from([at]);
    }

    pub(crate) fn selected(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.marked.iter().filter_map(|at| self.all.ways.get(*at))
    }

    fn toggle(&mut self, at: usize) {
        let is_file = |at: usize| self.all.ways.get(at).is_some_and(Remedy::is_outside_kafka);
        if at < self.all.ways.len() && !self.marked.remove(&at) {
            self.marked.retain(|other| is_file(*other) && is_file(at));
            self.marked.insert(at);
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
        assert_eq!(dialog.request().ask, RequestedCleanup::Free(250));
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
        let RequestedCleanup::Marked(choices) = choices else { panic!("{choices:?}") };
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
