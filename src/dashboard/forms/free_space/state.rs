//! The state of the form that frees space (`F`). Its *offer* lists what can be deleted from a volume. Each row is a
//! *remedy*, one way to free space, and a deletion consists of *pieces*, such as segments. The *candidates* are the
//! facts from which the rows are selected again for a new amount. Risk is class A (no loss), B (as Kafka would) or C
//! (data loss).
//!
//! The rows are selected automatically, or by the *marks* that the operator has set in the Volumes pane. While the
//! broker serves the volume, the form lists changes to the running cluster instead (`live`). A row is *marked*
//! (`is_marked`) if its box in this form is checked, whichever way it was selected.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tui_input::InputRequest;

use crate::dashboard::kit::TextField;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::volumes::state::{MarkedItem, path_of_dir};
use crate::log::UsageKind;
use crate::plan::cleanup::{
    Also, BackupChoice, BackupObstacle, BackupSize, Candidates, Choices, CleanupBackup, CleanupGoal, CleanupRequest,
    DeletionCost, DirDeletion, MarkedRow, Marks, Remedy, RemedyAction, RemedyList,
};
use crate::plan::{AdminRequest, Class, parse_partition};
use crate::present::cleanup::list::CleanupList;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer, ranked_deletions};
use crate::present::cleanup::{parse_amount, parse_target};
use crate::present::text;
use crate::route::free_space::{self, Size};
use crate::terms::Timestamp;

/// The key that adds the oldest valid records until the amount is reached.
pub(crate) const ADD_RECORDS: char = 'A';

/// The fields above the rows.
pub(super) const FIELDS: [FreeFocus; 3] = [FreeFocus::Volume, FreeFocus::Amount, FreeFocus::Backup];

/// Whether the form knows what can be deleted.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum FreeStage {
    /// There is no offer: the volumes are not known yet, reading failed, or the broker serves the volume.
    #[default]
    Asking,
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
    /// The first row of the list, as soon as there is one.
    List,
    /// The remedy with this index.
    Row(usize),
    /// A topic under the remedy that makes the volume fit, by their indexes.
    Topic {
        remedy: usize,
        topic: usize,
    },
    /// The note with this index, below the rows.
    Note(usize),
}

impl FreeFocus {
    pub(crate) fn is_in_list(self) -> bool {
        matches!(self, Self::List | Self::Row(_) | Self::Topic { .. })
    }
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

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct FreeDialog {
    /// A log dir on the volume. It is empty until the volumes are known.
    pub dir: PathBuf,
    pub stage: FreeStage,
    /// The rows with their marks. [`Self::rows`] has their order on screen.
    pub(crate) remedies: Vec<Remedy>,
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
    /// What the automatic selection may take for the proposed amount, and the files that the operator has selected.
    pub(crate) choices: Choices,
    /// The facts of a volume that a running broker serves. Its rows have moved to `remedies`, and there is no offer.
    pub(crate) live: Option<RemedyList>,
    /// The value of the amount field that those rows were made for.
    pub(crate) listed_amount: Option<u64>,
    /// Equals `listed_amount` if the operator typed it, and is `None` for a proposed amount.
    asked_amount: Option<u64>,
    /// What is marked on this volume in the Volumes pane.
    pub(crate) marks: Vec<MarkedItem>,
    /// Why some of that is not selected.
    pub(crate) left_out: Option<String>,
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    pub(crate) backup_space: Option<u64>,
    pub(crate) backup: Option<BackupChoice>,
    /// Whether Enter was pressed while the files were read, so that the plan opens when the offer arrives.
    pub(crate) plans_when_read: bool,
}

impl FreeDialog {
    /// Returns the form for the volume of `dir`, with `input` as the proposed amount.
    pub(crate) fn new(dir: PathBuf, input: &str) -> Self {
        Self { dir, amount: TextField::proposed(input), target: parse_target(input).ok(), ..Self::default() }
    }

    /// Puts an amount into the field, for typing to replace.
    pub(crate) fn propose(&mut self, target: Option<u64>) {
        self.amount = TextField::proposed(target.map_or_default(text::bytes));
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

    pub(crate) fn offer(&self) -> Option<&Arc<FreeOffer>> {
        if let FreeStage::Ranked(offer) = &self.stage { Some(offer) } else { None }
    }

    pub(crate) fn marked(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.remedies.iter().filter(|remedy| remedy.is_marked)
    }

    /// Returns the marked remedies without the changes that a running broker makes itself.
    pub(crate) fn marked_for_cleanup(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.marked().filter(|remedy| self.live.is_none() || remedy.is_outside_kafka())
    }

    /// Returns the deletions of stale files and of segments, whether or not they are marked.
    pub(crate) fn deletions(&self) -> impl Iterator<Item = &DirDeletion> {
        self.remedies.iter().filter_map(Remedy::deletion)
    }

    pub(crate) fn freed(&self) -> u64 {
        self.marked_for_cleanup().map(|remedy| remedy.freed).sum()
    }

    /// Returns by how much the cleanup raises the free space once the broker has caught up.
    pub(crate) fn gain(&self) -> u64 {
        self.marked_for_cleanup().map(Remedy::gain).sum()
    }

    /// Returns the bytes of valid records that the cleanup deletes.
    pub(crate) fn lost(&self) -> u64 {
        self.deletions().map(DirDeletion::lost).sum()
    }

    /// Returns the highest risk of the cleanup; `None` if nothing is marked for it.
    pub(crate) fn class(&self) -> Option<Class> {
        let class = |remedy: &Remedy| match &remedy.action {
            RemedyAction::Delete(deletion) => deletion.cost.class(),
            RemedyAction::Files { is_recognized: false, .. } => Class::C,
            RemedyAction::Compact { .. } => Class::B,
            _ => Class::A,
        };
        self.marked_for_cleanup().map(class).max()
    }

    /// Marks or unmarks the remedy with index `at`.
    pub(crate) fn toggle(&mut self, at: usize) {
        self.error = None;
        if self.live.is_some() {
            return self.toggle_served(at);
        }
        match self.remedies.get(at).and_then(Remedy::deletion) {
            Some(deletion) if deletion.marked > 0 => self.mark(at, 0),
            Some(deletion) => self.mark(at, self.pieces_to_mark(deletion)),
            None => self.toggle_whole(at),
        }
    }

    /// Returns how many pieces Space marks. Of valid records, it marks only as many segments as the target still needs.
    fn pieces_to_mark(&self, deletion: &DirDeletion) -> usize {
        if deletion.cost != DeletionCost::Records {
            return deletion.pieces.len();
        }
        let target = self.offer().map_or(0, |offer| offer.target);
        let missing = target.saturating_sub(self.gain());
        let mut freed = 0_u64;
        for (count, piece) in (1..).zip(&deletion.pieces) {
            freed = freed.saturating_add(piece.freed);
            if freed >= missing {
                return count;
            }
        }
        deletion.pieces.len()
    }

    /// Marks `step` more pieces of the remedy with index `at`, if it is a deletion.
    pub(crate) fn mark_by(&mut self, at: usize, step: isize) {
        if let Some(deletion) = self.remedies.get(at).and_then(Remedy::deletion) {
            self.mark(at, deletion.marked.saturating_add_signed(step).min(deletion.pieces.len()));
        }
    }

    /// Marks the first `wanted` pieces of the deletion with index `at`.
    ///
    /// A partition can lose only a prefix, so its valid records are marked only together with all segments past retention.
    fn mark(&mut self, at: usize, wanted: usize) {
        let Some(remedy) = self.remedies.get_mut(at) else { return };
        remedy.mark_pieces(wanted);
        let Some(deletion) = remedy.deletion().cloned() else { return };
        let is_part = wanted < deletion.pieces.len();
        for other in &mut self.remedies {
            if wanted > 0 && other.takes(&deletion.log_dir, &deletion.dir_name) {
                other.is_marked = false;
            }
            let sibling = other.deletion().filter(|sibling| sibling.is_same_partition(&deletion));
            match (deletion.cost, sibling.map(|sibling| sibling.cost)) {
                (DeletionCost::Records, Some(DeletionCost::PastRetention)) if wanted > 0 => {
                    other.mark_pieces(usize::MAX);
                }
                (DeletionCost::PastRetention, Some(DeletionCost::Records)) if is_part => other.mark_pieces(0),
                _ => {}
            }
        }
        self.is_changed = true;
        self.error = None;
    }

    /// Returns the request for the plan of the marked rows.
    pub(crate) fn request(&self) -> CleanupRequest {
        let goal = match self.offer() {
            Some(offer) if self.is_automatic() => CleanupGoal::Free(offer.target),
            _ => CleanupGoal::Marked(self.marked_rows()),
        };
        let rows = self.marked_for_cleanup().filter_map(Remedy::name).collect();
        CleanupRequest { goal, on: Some(self.dir.clone()), copies: self.copies, ..CleanupRequest::for_rows(rows) }
    }

    fn marked_rows(&self) -> Vec<MarkedRow> {
        let mut rows = Vec::new();
        for deletion in self.marked().filter_map(Remedy::deletion) {
            let log_dir = deletion.log_dir.clone();
            let dir_name = deletion.dir_name.clone();
            if let DeletionCost::Leftover(kind) = deletion.cost {
                rows.push(MarkedRow::Stale { log_dir, dir_name, kind });
                continue;
            }
            // The expired segments and the valid records of a partition form one prefix.
            let prefix = rows.iter_mut().find_map(|row| match row {
                MarkedRow::Segments { log_dir: dir, dir_name: name, count } if *dir == log_dir && *name == dir_name => {
                    Some(count)
                }
                _ => None,
            });
            match prefix {
                Some(count) => *count += deletion.marked,
                None => rows.push(MarkedRow::Segments { log_dir, dir_name, count: deletion.marked }),
            }
        }
        rows
    }

    /// Shows an offer. Without a given amount, proposes what the volume lacks, or else one that loses no valid record.
    pub(crate) fn show(&mut self, offer: Arc<FreeOffer>) {
        let others = self.candidates.as_ref().map_or_default(|all| all.others.remedies.clone());
        self.remedies = Remedy::list(others, offer.deletions.clone());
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
        let mut remedies = all.others.remedies.iter();
        if let Some(at) =
            remedies.position(|remedy| Some(remedy) == proposal.files.first() && !remedy.is_unrecognized())
        {
            self.focus = FreeFocus::Row(at);
        }
    }

    /// Sets whether the selection may delete valid records. If one topic is filling the volume, only its records are
    /// taken.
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
            && self.deletions().any(|deletion| deletion.cost == DeletionCost::Records)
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
        let deletions = ranked_deletions(&list, &selection.plan, |partition| all.elsewhere.get(partition).cloned());
        self.remedies = Remedy::list(selection.remedies, deletions);
        if let FreeStage::Ranked(offer) = &mut self.stage {
            Arc::make_mut(offer).target = self.target.unwrap_or(0);
        }
    }

    /// Marks or unmarks a remedy that has no pieces, and unmarks the other rows of its partition. A marked file counts
    /// toward the amount, so an automatic selection is made again with fewer other rows.
    fn toggle_whole(&mut self, at: usize) {
        let Some(remedy) = self.remedies.get(at).cloned() else {
            return;
        };
        if remedy.is_files() {
            let rows = &mut self.choices.rows;
            rows.retain(|name| Some(name) != remedy.name().as_ref());
            if !remedy.is_marked {
                rows.extend(remedy.name());
            }
            if !self.is_changed {
                return self.reselect();
            }
        }
        for (index, other) in self.remedies.iter_mut().enumerate() {
            if index == at {
                other.is_marked = !remedy.is_marked;
            } else if other.deletion().is_some_and(|deletion| remedy.takes(&deletion.log_dir, &deletion.dir_name)) {
                other.mark_pieces(0);
            } else if remedy.partition().is_some() && other.partition() == remedy.partition() {
                other.is_marked = false;
            }
        }
        self.is_changed = true;
    }

    /// Marks or unmarks a remedy of a running broker. A plan is either one change to the cluster, or any number of files.
    fn toggle_served(&mut self, at: usize) {
        let Some(remedy) = self.remedies.get(at) else { return };
        let was_marked = remedy.is_marked;
        let is_file = remedy.is_outside_kafka();
        for (index, other) in self.remedies.iter_mut().enumerate() {
            if index == at {
                other.is_marked = !was_marked;
            } else if !was_marked {
                other.is_marked &= is_file && other.is_outside_kafka();
            }
        }
    }

    /// Includes or excludes a topic in the remedy `at`, which shortens the retention of several topics until the volume
    /// fits, and computes their limits again.
    pub(crate) fn toggle_topic(&mut self, at: usize, toggled: usize) {
        self.error = None;
        let Some(live) = &self.live else { return };
        let Some(Remedy { action: RemedyAction::Fit(fit), freed, .. }) = self.remedies.get_mut(at) else { return };
        for (index, topic) in fit.topics.iter_mut().enumerate() {
            topic.is_chosen ^= index == toggled;
            topic.after = None;
        }
        let choices = fit.topics.iter().map(|topic| (topic.name.clone(), topic.is_chosen)).collect();
        let projection = &live.pressure.projection;
        if let Some(new) = projection.fit(&choices, self.asked_amount) {
            *fit = new;
        }
        *freed = projection.deleted_by(&fit.change());
        for (index, remedy) in self.remedies.iter_mut().enumerate() {
            remedy.is_marked = index == at;
        }
    }

    /// Checks whether `krescue cleanup --free` would select the same rows. It may not if valid records were ranked
    /// without the consumer groups, which that command reads first.
    fn is_automatic(&self) -> bool {
        let is_unranked = |deletion: &DirDeletion| {
            deletion.cost == DeletionCost::Records && deletion.marked > 0 && deletion.groups_unasked
        };
        !self.is_changed
            && self.marked().all(|remedy| remedy.deletion().is_some())
            && (self.choices.topic.is_none() || self.lost() == 0)
            && !self.deletions().any(is_unranked)
    }

    /// Returns the facts that decide about the backup of the selection.
    pub(crate) fn backup(&self) -> CleanupBackup {
        let has_files = self.marked_for_cleanup().any(Remedy::is_files);
        let has_replica = self.marked_for_cleanup().any(|remedy| remedy.also() == Some(Also::Replicas));
        CleanupBackup {
            is_needed: self.class() > Some(Class::A) || has_files || has_replica,
            deletes_kept_data: self.lost() > 0 || has_files,
            has_no_undo: self.marked_for_cleanup().any(Remedy::has_no_undo),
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
            FreeFocus::Topic { remedy, topic } => {
                Some(self.remedies.get(remedy)?.fit()?.topics.get(topic)?.name.clone())
            }
            FreeFocus::Row(at) if self.live.is_some() => self.remedies.get(at)?.topic().map(str::to_owned),
            _ => Some(parse_partition(&self.focused_deletion()?.dir_name).ok()?.topic),
        }
    }

    pub(crate) fn focused_deletion(&self) -> Option<&DirDeletion> {
        let FreeFocus::Row(at) = self.focus else { return None };
        self.remedies.get(at)?.deletion()
    }

    /// Checks whether the focus is on a row that is marked only as a whole.
    pub(crate) fn is_on_whole_row(&self) -> bool {
        matches!(self.focus, FreeFocus::Row(_) | FreeFocus::Topic { .. }) && self.focused_deletion().is_none()
    }

    /// Takes the focus off a row that may get another index when the list is made again.
    pub(crate) fn release_row(&mut self) {
        if let FreeFocus::Topic { remedy, .. } = self.focus {
            self.focus = FreeFocus::Row(remedy);
        } else if self.focused_deletion().is_some() {
            self.focus = FreeFocus::List;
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
            remedies: &self.remedies,
            candidates: self.candidates.as_ref().map(|candidates| candidates.list()),
            now: self.offer().map_or(Timestamp(0), |offer| offer.at),
        }
    }

    /// Returns the focus of each row on screen, from the top.
    pub(crate) fn rows(&self) -> Vec<FreeFocus> {
        if self.live.is_none() {
            return self.list().indexed_rows().into_iter().map(|(at, _)| FreeFocus::Row(at)).collect();
        }
        let mut rows = Vec::new();
        for (at, remedy) in self.remedies.iter().enumerate() {
            rows.push(FreeFocus::Row(at));
            let topics = remedy.fit().map_or(0, |fit| fit.topics.len());
            rows.extend((0..topics).map(|topic| FreeFocus::Topic { remedy: at, topic }));
        }
        rows
    }

    /// Returns the position on screen of the row that has the focus.
    pub(crate) fn focused_row(&self) -> Option<usize> {
        self.rows().iter().position(|row| *row == self.focus)
    }

    /// Returns the position of the focus among the fields, the rows and the notes.
    pub(super) fn focus_position(&self) -> usize {
        match self.focus {
            FreeFocus::Note(index) => FIELDS.len() + self.row_count() + index,
            focus if focus.is_in_list() => FIELDS.len() + self.focused_row().unwrap_or(0),
            field => FIELDS.iter().position(|other| *other == field).unwrap_or(0),
        }
    }

    /// Gives the focus to the row at a position on screen, or to the last row.
    pub(crate) fn focus_row(&mut self, position: usize) {
        let rows = self.rows();
        if let Some(row) = rows.get(position).or(rows.last()) {
            self.focus = *row;
        }
    }

    pub(crate) fn row_count(&self) -> usize {
        let topics: usize = self.remedies.iter().filter_map(Remedy::fit).map(|fit| fit.topics.len()).sum();
        self.remedies.len() + topics
    }

    /// Checks whether a mark contains all files of a remedy.
    fn is_remedy_in(&self, mark: &MarkedItem, remedy: &Remedy) -> bool {
        let real = self.real_dirs.get(&mark.log_dir);
        mark.contains_remedy(remedy, real.unwrap_or(&mark.log_dir))
    }

    /// Returns the rows inside the marks, up to a given amount, and notes the marks that contain no row.
    fn rows_of_marks(&mut self, list: &Candidates<'_>) -> Marks {
        let mut used = BTreeSet::new();
        let mut missing = if self.is_given { self.target.unwrap_or(u64::MAX) } else { u64::MAX };
        let mut take = |contains: &dyn Fn(&MarkedItem) -> bool, freed: u64| {
            let marks = self.marks.iter().enumerate();
            let found: Vec<_> = marks.filter(|(_, mark)| contains(mark)).map(|(at, _)| at).collect();
            let is_taken = !found.is_empty() && missing > 0;
            used.extend(found);
            if is_taken {
                missing = missing.saturating_sub(freed);
            }
            is_taken
        };
        let remedies = list.others.remedies.iter();
        let remedies = remedies.filter(|remedy| take(&|mark| self.is_remedy_in(mark, remedy), remedy.freed));
        let names: Vec<_> = remedies.filter_map(Remedy::name).collect();
        let mut rows = list.marks(&names).unwrap_or_default();
        let mut take_path = |dir: &Path, path: &[UsageKey], freed| take(&|mark| mark.contains(dir, path), freed);
        for (at, stale) in list.stale.iter().enumerate() {
            if stale.is_offered()
                && take_path(&stale.log_dir, &path_of_dir(stale.kind, &stale.dir_name), stale.allocated)
            {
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
        let mut unused = marks.filter(|(at, _)| is_unused(*at)).map(|(_, mark)| mark);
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

    /// Shows the remedies of a running broker. `amount` is the one that was asked for, and `step` is the next step.
    pub(crate) fn show_live(&mut self, mut all: RemedyList, amount: Option<u64>, step: Option<&AdminRequest>) {
        self.stage = FreeStage::Asking;
        if !self.is_given {
            self.propose(Some(all.target).filter(|target| *target > 0));
        }
        self.asked_amount = if self.is_given { amount } else { None };
        self.listed_amount = if self.is_given { amount } else { self.target };
        let step = if self.is_given { None } else { step };
        let may_select =
            |remedy: &Remedy| remedy.is_harmless() || step.is_some_and(|request| is_named_by(remedy, request));
        let recommended = all.recommended();
        self.remedies = std::mem::take(&mut all.remedies);
        self.live = Some(all);
        let rows = self.remedies.iter().enumerate().filter(|(at, remedy)| match self.marks.as_slice() {
            [] => recommended == Some(*at) && may_select(remedy),
            marks => marks.iter().any(|mark| self.is_served_remedy_in(mark, remedy)),
        });
        // Mark from the bottom up. Each mark clears the rows that it excludes, so the top one, which loses least,
        // stays.
        for at in rows.map(|(at, _)| at).rev().collect::<Vec<_>>() {
            self.toggle_served(at);
        }
        let is_used = |mark| self.marked().any(|remedy| self.is_served_remedy_in(mark, remedy));
        let used: Vec<bool> = self.marks.iter().map(is_used).collect();
        let first_marked = self.remedies.iter().position(|remedy| remedy.is_marked);
        let is_typing = self.target != self.listed_amount;
        self.focus = if self.remedies.is_empty() || is_typing {
            FreeFocus::Amount
        } else {
            FreeFocus::Row(first_marked.or(recommended).unwrap_or(0))
        };
        self.note_unused_marks(|at| used.get(at) != Some(&true));
        self.propose_backup();
    }

    /// Checks whether a remedy deletes nothing but what is marked.
    fn is_served_remedy_in(&self, mark: &MarkedItem, remedy: &Remedy) -> bool {
        match (&remedy.action, mark.path.last()) {
            (RemedyAction::Files { .. } | RemedyAction::Backup { .. }, _) => self.is_remedy_in(mark, remedy),
            (RemedyAction::DeleteRecords(cuts), Some(UsageKey::Log(name))) => {
                mark.topic().is_some() && cuts.iter().all(|(partition, _)| partition.to_string() == *name)
            }
            (RemedyAction::Retention(_) | RemedyAction::LocalRetention { .. }, Some(UsageKey::Topic(_))) => {
                mark.topic() == remedy.topic()
            }
            _ => false,
        }
    }
}

/// Checks whether the recommended `step` is this remedy. Limits are matched by topic or setting and not by value,
/// because the values change while the volume grows.
fn is_named_by(remedy: &Remedy, step: &AdminRequest) -> bool {
    match (&remedy.action, step) {
        (RemedyAction::DeleteRecords(_), _) => remedy.request().as_ref() == Some(step),
        (_, AdminRequest::Several(_)) => remedy.fit().is_some(),
        (RemedyAction::Fit(_), AdminRequest::Configs { set, .. }) => set.iter().any(|(key, _)| key == "retention.ms"),
        (RemedyAction::Retention(limit), AdminRequest::Configs { topic: named, set, .. }) => {
            limit.topic == *named && set.iter().any(|(key, _)| key == "retention.bytes")
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::UsageKind;
    use crate::plan::cleanup::{FreeableLog, FreeableSegment, GroupCommits, StaleFiles, StaleProof, plan_cleanup};
    use crate::present::cleanup::list::remedy_object;
    use crate::present::cleanup::offer::dir_deletions;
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
        let chosen = plan_cleanup(&CleanupGoal::Free(target), &leftovers, &logs);
        let deletions = dir_deletions(&leftovers, &logs, &chosen, &GroupCommits::default(), |_| None);
        let mut dialog = FreeDialog::new("/d1".into(), "");
        dialog.remedies = Remedy::list(Vec::new(), deletions.clone());
        dialog.stage = FreeStage::Ranked(Arc::new(FreeOffer {
            dir: "/d1".into(),
            target,
            space: None,
            costless: vec![],
            deletions,
            kept: vec![],
            startup_free: 0,
            startup_reads: 0,
            copies_here: false,
            notes: vec![],
            at: Timestamp(0),
        }));
        dialog
    }

    fn marks(dialog: &FreeDialog) -> Vec<(String, usize)> {
        let mark = |remedy: &Remedy| {
            let deletion = remedy.deletion().unwrap();
            (format!("{} {}", deletion.dir_name, remedy_object(remedy)), deletion.marked)
        };
        dialog.remedies.iter().map(mark).collect()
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
        assert_eq!(dialog.request().goal, CleanupGoal::Free(250));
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
        dialog.toggle(2);
        assert_eq!((marks(&dialog)[1].1, marks(&dialog)[2].1), (1, 1));
        dialog.mark_by(2, 1);
        let choices = dialog.request().goal;
        let CleanupGoal::Marked(choices) = choices else { panic!("{choices:?}") };
        assert!(matches!(choices[0], MarkedRow::Stale { kind: UsageKind::DeleteDirs, .. }));
        assert!(matches!(choices[1], MarkedRow::Segments { count: 3, .. }));
        // Keeping the expired segments also keeps the records after them.
        dialog.toggle(1);
        assert_eq!((marks(&dialog)[1].1, marks(&dialog)[2].1), (0, 0));
        assert_eq!(dialog.freed(), 50);
    }

    #[test]
    fn a_mark_takes_as_many_segments_as_the_target_needs() {
        let mut dialog = dialog(250);
        dialog.toggle(2);
        dialog.toggle(3);
        assert_eq!((marks(&dialog)[3].1, dialog.freed()), (1, 250));
        dialog.toggle(3);
        dialog.toggle(0);
        dialog.toggle(3);
        assert_eq!((marks(&dialog)[3].1, dialog.freed()), (2, 300));
    }
}
