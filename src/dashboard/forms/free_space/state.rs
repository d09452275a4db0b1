//! The state of the form that frees space (`F`). Its *offer* lists what can be deleted from a volume. Each row is a
//! *remedy*, one way to free space, and a deletion consists of *pieces*, such as segments. The *candidates* are the
//! facts from which the rows are selected again for a new amount. Risk is class A (no loss), B (as Kafka would) or C
//! (data loss).
//!
//! A row is *marked* if its box in this form is checked: automatically, by hand, or because of `volume_marks`, the
//! items that the operator has picked in the Volumes pane. A `mark` is one such item, but the planner's `Marks` are the
//! rows that it must select. While the broker serves the volume, the form lists changes to the cluster instead.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tui_input::InputRequest;

use crate::dashboard::kit::TextField;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::volumes::state::{MarkedItem, drill_path_to_partition};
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
use crate::route::free_space::{self, CleanupSize};
use crate::terms::Timestamp;

/// The key that adds the oldest valid records until the amount is reached.
pub(crate) const ADD_RECORDS_KEY: char = 'A';

/// The fields above the rows.
pub(super) const FIELDS: [FreeSpaceFocus; 3] = [FreeSpaceFocus::Volume, FreeSpaceFocus::Amount, FreeSpaceFocus::Backup];

/// Whether the form knows what can be deleted.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) enum OfferStage {
    /// There is no offer: the volumes are not known yet, reading failed, or the broker serves the volume.
    #[default]
    NoOffer,
    Reading,
    Ready(Arc<FreeOffer>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum FreeSpaceFocus {
    Volume,
    #[default]
    Amount,
    Backup,
    /// The first row of the list, as soon as there is one.
    List,
    /// The remedy with this index.
    Row(usize),
    /// A topic under the remedy that shortens the retention of several topics, by their indexes.
    Topic {
        remedy: usize,
        topic: usize,
    },
    /// The note with this index, below the rows.
    Note(usize),
}

impl FreeSpaceFocus {
    pub(crate) fn is_in_list(self) -> bool {
        matches!(self, Self::List | Self::Row(_) | Self::Topic { .. })
    }
}

/// What the form needs to know about a volume beside its offer.
#[derive(Debug)]
pub(crate) struct FreeSpaceFacts {
    pub(crate) dir: PathBuf,
    /// The path of each log dir without links.
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    /// The bytes that a backup of the deleted files may take in the quarantine.
    pub(crate) backup_space: u64,
    /// The amount that the operator gave.
    pub(crate) amount: Option<u64>,
    pub(crate) running_broker: Option<RemedyList>,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct FreeSpaceForm {
    /// A log dir on the volume. It is empty until the volumes are known.
    pub dir: PathBuf,
    pub stage: OfferStage,
    /// The rows. [`Self::rows_on_screen`] has their order on screen.
    pub(crate) remedies: Vec<Remedy>,
    /// Whether the operator has selected the rows, here or in the Volumes pane.
    pub is_selected_by_hand: bool,
    /// Whether deleted files are kept for an undo.
    pub backup_choice: BackupChoice,
    /// What is wrong with the input, or why there is no plan.
    pub error: Option<String>,
    pub(crate) focus: FreeSpaceFocus,
    /// Whether all details of the focused row are shown.
    pub(crate) is_unfolded: bool,
    pub(crate) amount_input: TextField,
    /// The amount in bytes; `None` while the field is empty or invalid.
    pub(crate) target_bytes: Option<u64>,
    /// Whether the operator gave the amount. Otherwise the form proposes one.
    pub(crate) is_amount_given: bool,
    /// The size of the volume, of which the amount may be a percentage.
    pub(crate) volume_size: Option<u64>,
    pub(crate) candidates: Option<Arc<CleanupCandidates>>,
    /// What the automatic selection may take for the proposed amount, and the files that the operator has selected.
    pub(crate) selection_rules: Choices,
    /// The facts of a volume that a running broker serves. Its rows have moved to `remedies`, and there is no offer.
    pub(crate) running_broker: Option<RemedyList>,
    /// The value of the amount field for which the rows of `running_broker` were computed.
    pub(crate) listed_amount: Option<u64>,
    /// Equals `listed_amount` if the operator typed it, and is `None` for a proposed amount.
    typed_amount: Option<u64>,
    /// What is marked on this volume in the Volumes pane.
    pub(crate) volume_marks: Vec<MarkedItem>,
    /// Why some of those marks select no row.
    pub(crate) unused_marks_note: Option<String>,
    pub(crate) real_dirs: BTreeMap<PathBuf, PathBuf>,
    pub(crate) backup_space: Option<u64>,
    /// What the operator has chosen for `backup_choice`. Without a choice, the form proposes one.
    pub(crate) backup_override: Option<BackupChoice>,
    /// Whether Enter was pressed while the files were read, so that the plan opens when the offer arrives.
    pub(crate) plans_when_read: bool,
}

impl FreeSpaceForm {
    /// Returns the form for the volume of `dir`, with `input` as the proposed amount.
    pub(crate) fn new(dir: PathBuf, input: &str) -> Self {
        Self {
            dir,
            amount_input: TextField::proposed(input),
            target_bytes: parse_target(input).ok(),
            ..Self::default()
        }
    }

    /// Puts an amount into the field, for typing to replace.
    pub(crate) fn propose_amount(&mut self, target: Option<u64>) {
        self.amount_input = TextField::proposed(target.map_or_default(text::bytes));
        self.target_bytes = target;
    }

    pub(crate) fn edit_amount(&mut self, request: InputRequest) {
        self.amount_input.edit(request);
        self.is_amount_given = true;
        self.allow_records(false);
        let text = self.amount_input.value();
        let parsed = self.amount_in_bytes();
        self.target_bytes = parsed.as_ref().ok().copied();
        self.error = if text.trim().is_empty() { None } else { parsed.err() };
    }

    pub(crate) fn amount_in_bytes(&self) -> Result<u64, String> {
        parse_amount(self.amount_input.value(), self.volume_size)
    }

    pub(super) fn has_dir(&self) -> bool {
        !self.dir.as_os_str().is_empty()
    }

    pub(crate) fn offer(&self) -> Option<&Arc<FreeOffer>> {
        if let OfferStage::Ready(offer) = &self.stage { Some(offer) } else { None }
    }

    pub(crate) fn marked_remedies(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.remedies.iter().filter(|remedy| remedy.is_marked)
    }

    /// Returns the marked remedies without the changes that a running broker makes itself.
    pub(crate) fn marked_for_cleanup(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.marked_remedies().filter(|remedy| self.running_broker.is_none() || remedy.is_outside_kafka())
    }

    /// Returns the deletions of stale files and of segments, whether or not they are marked.
    pub(crate) fn deletions(&self) -> impl Iterator<Item = &DirDeletion> {
        self.remedies.iter().filter_map(Remedy::deletion)
    }

    pub(crate) fn freed_bytes(&self) -> u64 {
        self.marked_for_cleanup().map(|remedy| remedy.freed).sum()
    }

    /// Returns by how much the cleanup raises the free space once the broker has caught up.
    pub(crate) fn net_gain(&self) -> u64 {
        self.marked_for_cleanup().map(Remedy::gain).sum()
    }

    pub(crate) fn lost_bytes(&self) -> u64 {
        self.deletions().map(DirDeletion::lost).sum()
    }

    /// Returns the highest risk of the cleanup; `None` if nothing is marked for it.
    pub(crate) fn highest_risk(&self) -> Option<Class> {
        let class = |remedy: &Remedy| match &remedy.action {
            RemedyAction::Delete(deletion) => deletion.cost.class(),
            RemedyAction::Files { is_recognized: false, .. } => Class::C,
            RemedyAction::Compact { .. } => Class::B,
            _ => Class::A,
        };
        self.marked_for_cleanup().map(class).max()
    }

    pub(crate) fn toggle_remedy(&mut self, at: usize) {
        self.error = None;
        if self.running_broker.is_some() {
            return self.toggle_on_running_broker(at);
        }
        match self.remedies.get(at).and_then(Remedy::deletion) {
            Some(deletion) if deletion.marked > 0 => self.mark_prefix(at, 0),
            Some(deletion) => self.mark_prefix(at, self.pieces_to_mark(deletion)),
            None => self.toggle_whole(at),
        }
    }

    /// Returns how many pieces Space marks. Of valid records, it marks only as many segments as the target still needs.
    fn pieces_to_mark(&self, deletion: &DirDeletion) -> usize {
        if deletion.cost != DeletionCost::Records {
            return deletion.pieces.len();
        }
        let target = self.offer().map_or(0, |offer| offer.target_bytes);
        let missing = target.saturating_sub(self.net_gain());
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
    pub(crate) fn mark_more_pieces(&mut self, at: usize, step: isize) {
        if let Some(deletion) = self.remedies.get(at).and_then(Remedy::deletion) {
            self.mark_prefix(at, deletion.marked.saturating_add_signed(step).min(deletion.pieces.len()));
        }
    }

    /// Marks the first `count` pieces of the deletion with index `at`.
    ///
    /// A partition can lose only a prefix, so its valid records are marked only with all of its expired segments.
    fn mark_prefix(&mut self, at: usize, count: usize) {
        let Some(remedy) = self.remedies.get_mut(at) else { return };
        remedy.mark_pieces(count);
        let Some(deletion) = remedy.deletion().cloned() else { return };
        let is_part = count < deletion.pieces.len();
        for other in &mut self.remedies {
            if count > 0 && other.removes_dir(&deletion.log_dir, &deletion.dir_name) {
                other.is_marked = false;
            }
            let sibling = other.deletion().filter(|sibling| sibling.is_same_partition(&deletion));
            match (deletion.cost, sibling.map(|sibling| sibling.cost)) {
                (DeletionCost::Records, Some(DeletionCost::PastRetention)) if count > 0 => {
                    other.mark_pieces(usize::MAX);
                }
                (DeletionCost::PastRetention, Some(DeletionCost::Records)) if is_part => other.mark_pieces(0),
                _ => {}
            }
        }
        self.is_selected_by_hand = true;
        self.error = None;
    }

    pub(crate) fn cleanup_request(&self) -> CleanupRequest {
        let goal = match self.offer() {
            Some(offer) if self.matches_free_command() => CleanupGoal::Free(offer.target_bytes),
            _ => CleanupGoal::Marked(self.marked_rows()),
        };
        let rows = self.marked_for_cleanup().filter_map(Remedy::row_name).collect();
        CleanupRequest {
            goal,
            volume_dir: Some(self.dir.clone()),
            backup: self.backup_choice,
            ..CleanupRequest::for_rows(rows)
        }
    }

    fn marked_rows(&self) -> Vec<MarkedRow> {
        let mut rows = Vec::new();
        for deletion in self.marked_remedies().filter_map(Remedy::deletion) {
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

    /// Shows an offer. Unless the operator gave an amount or marks, it proposes the amount that the volume lacks, or
    /// else one that loses no valid record.
    pub(crate) fn show_offer(&mut self, offer: Arc<FreeOffer>) {
        let others = self.candidates.as_ref().map_or_default(|candidates| candidates.others.remedies.clone());
        self.remedies = Remedy::list_with_deletions(others, offer.deletions.clone());
        self.is_selected_by_hand = false;
        self.stage = OfferStage::Ready(offer);
        let is_lossless = true;
        self.selection_rules = Choices::with_all_remedies(is_lossless);
        if self.is_amount_given || !self.volume_marks.is_empty() {
            return;
        }
        let Some(candidates) = self.candidates.clone() else { return };
        let missing = candidates.missing_bytes.max(candidates.others.budget.required_bytes());
        if missing == 0 {
            // The volume lacks nothing, so backups, compactions, moves and replicas (`also`) are not selected.
            self.selection_rules.also.clear();
            return self.propose_amount(candidates.safe_amount());
        }
        let proposal = free_space::choose_cleanup(
            &candidates.as_candidates(),
            missing,
            CleanupSize::WithHeadroom,
            &self.selection_rules,
        );
        self.propose_amount(Some(proposal.target));
        self.selection_rules = proposal.choices;
        let is_proposed_file =
            |remedy: &Remedy| Some(remedy) == proposal.files_to_ask_about.first() && !remedy.is_unrecognized();
        if let Some(at) = candidates.others.remedies.iter().position(is_proposed_file) {
            self.focus = FreeSpaceFocus::Row(at);
        }
    }

    /// Sets whether the selection may delete valid records, which it does only after all other remedies. If one topic
    /// is filling the volume, only its records are taken. Typing an amount withdraws the permission.
    pub(crate) fn allow_records(&mut self, is_allowed: bool) {
        let growing_topic = self.candidates.as_ref().and_then(|candidates| candidates.others.budget.growing_topic());
        self.selection_rules.topic = growing_topic.map(str::to_owned);
        self.selection_rules.also = Also::ALL.into();
        self.selection_rules.is_lossless = !is_allowed;
    }

    /// Checks whether valid records could make up what the selection lacks.
    pub(crate) fn can_add_records(&self) -> bool {
        self.selection_rules.is_lossless
            && self.volume_marks.is_empty()
            && self.offer().is_some_and(|offer| self.net_gain() < offer.target_bytes)
            && self.deletions().any(|deletion| deletion.cost == DeletionCost::Records)
    }

    /// Selects what is marked in the Volumes pane, or else rows for the amount, without reading the files again.
    pub(crate) fn reselect(&mut self) {
        if self.offer().is_none() {
            return;
        }
        let Some(candidates) = self.candidates.clone() else { return };
        let list = candidates.as_candidates();
        let choices = self.selection_rules.clone();
        self.is_selected_by_hand = !self.volume_marks.is_empty();
        let selection = if self.is_selected_by_hand {
            // With a target of 0 bytes, nothing is added to the marked rows.
            list.select(0, &choices, &self.rows_of_marks(&list))
        } else {
            let marks = list.find_marks(&choices.rows).unwrap_or_default();
            list.select(self.target_bytes.unwrap_or(0), &choices, &marks)
        };
        if self.is_selected_by_hand && !self.is_amount_given {
            self.propose_amount(Some(selection.gain).filter(|gain| *gain > 0));
        }
        let deletions =
            ranked_deletions(&list, &selection.plan, |partition| candidates.other_replicas.get(partition).cloned());
        self.remedies = Remedy::list_with_deletions(selection.remedies, deletions);
        if let OfferStage::Ready(offer) = &mut self.stage {
            Arc::make_mut(offer).target_bytes = self.target_bytes.unwrap_or(0);
        }
    }

    /// Marks or unmarks a remedy that has no pieces, and unmarks the other rows of its partition. A marked file counts
    /// toward the amount, so an automatic selection is made again with fewer other rows.
    fn toggle_whole(&mut self, at: usize) {
        let Some(remedy) = self.remedies.get(at).cloned() else { return };
        if remedy.is_files() {
            let rows = &mut self.selection_rules.rows;
            rows.retain(|name| Some(name) != remedy.row_name().as_ref());
            if !remedy.is_marked {
                rows.extend(remedy.row_name());
            }
            if !self.is_selected_by_hand {
                return self.reselect();
            }
        }
        for (index, other) in self.remedies.iter_mut().enumerate() {
            if index == at {
                other.is_marked = !remedy.is_marked;
            } else if other.deletion().is_some_and(|deletion| remedy.removes_dir(&deletion.log_dir, &deletion.dir_name))
            {
                other.mark_pieces(0);
            } else if remedy.removed_partition().is_some() && other.removed_partition() == remedy.removed_partition() {
                other.is_marked = false;
            }
        }
        self.is_selected_by_hand = true;
    }

    /// Marks or unmarks a remedy of a running broker. A plan is one change to the cluster, or any number of files.
    fn toggle_on_running_broker(&mut self, at: usize) {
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
        let Some(live) = &self.running_broker else { return };
        let Some(Remedy { action: RemedyAction::Fit(fit), freed, .. }) = self.remedies.get_mut(at) else { return };
        for (index, topic) in fit.topics.iter_mut().enumerate() {
            topic.is_chosen ^= index == toggled;
            topic.new_limit_s = None;
        }
        let choices = fit.topics.iter().map(|topic| (topic.name.clone(), topic.is_chosen)).collect();
        let projection = &live.pressure.projection;
        if let Some(new) = projection.fit_time_limits(&choices, self.typed_amount) {
            *fit = new;
        }
        *freed = projection.deleted_by(&fit.change());
        for (index, remedy) in self.remedies.iter_mut().enumerate() {
            remedy.is_marked = index == at;
        }
    }

    /// Checks whether `krescue cleanup --free` would select the same rows. That command prefers records that all
    /// consumer groups have read, so it may differ if the form has selected records without the groups' offsets.
    fn matches_free_command(&self) -> bool {
        let is_unranked = |deletion: &DirDeletion| {
            deletion.cost == DeletionCost::Records && deletion.marked > 0 && deletion.groups_unasked
        };
        !self.is_selected_by_hand
            && self.marked_remedies().all(|remedy| remedy.deletion().is_some())
            && (self.selection_rules.topic.is_none() || self.lost_bytes() == 0)
            && !self.deletions().any(is_unranked)
    }

    /// Returns what decides about a backup. With `needs_waiver`, only the operator may choose to go without one.
    pub(crate) fn backup_facts(&self) -> CleanupBackup {
        let has_files = self.marked_for_cleanup().any(Remedy::is_files);
        let has_replica = self.marked_for_cleanup().any(|remedy| remedy.also_kind() == Some(Also::Replicas));
        CleanupBackup {
            needs_waiver: self.highest_risk() > Some(Class::A) || has_files || has_replica,
            deletes_kept_data: self.lost_bytes() > 0 || has_files,
            has_no_undo: self.marked_for_cleanup().any(Remedy::has_no_undo),
            has_room: self.backup_size().fits(),
        }
    }

    pub(crate) fn backup_size(&self) -> BackupSize {
        // Backups go to the quarantine. If that is on this volume, a backup would free nothing, so it gets no space.
        let is_here = self.offer().is_some_and(|offer| offer.is_quarantine_here);
        BackupSize { bytes: self.freed_bytes(), space: if is_here { Some(0) } else { self.backup_space } }
    }

    /// Sets the backup for the selection, unless the operator has chosen one.
    pub(crate) fn propose_backup(&mut self) {
        let proposal = self.highest_risk().map(|_| BackupChoice::proposed_for(self.backup_size()));
        self.backup_choice = self.backup_override.or(proposal).unwrap_or_default();
    }

    pub(crate) fn focused_topic(&self) -> Option<String> {
        match self.focus {
            FreeSpaceFocus::Topic { remedy, topic } => {
                Some(self.remedies.get(remedy)?.fit()?.topics.get(topic)?.name.clone())
            }
            FreeSpaceFocus::Row(at) if self.running_broker.is_some() => {
                self.remedies.get(at)?.topic().map(str::to_owned)
            }
            _ => Some(parse_partition(&self.focused_deletion()?.dir_name).ok()?.topic),
        }
    }

    pub(crate) fn focused_deletion(&self) -> Option<&DirDeletion> {
        let FreeSpaceFocus::Row(at) = self.focus else { return None };
        self.remedies.get(at)?.deletion()
    }

    /// Checks whether the focus is on a row that is marked only as a whole.
    pub(crate) fn is_on_whole_row(&self) -> bool {
        matches!(self.focus, FreeSpaceFocus::Row(_) | FreeSpaceFocus::Topic { .. }) && self.focused_deletion().is_none()
    }

    /// Takes the focus off a row that may get another index when the list is made again.
    pub(crate) fn unfocus_row(&mut self) {
        if let FreeSpaceFocus::Topic { remedy, .. } = self.focus {
            self.focus = FreeSpaceFocus::Row(remedy);
        } else if self.focused_deletion().is_some() {
            self.focus = FreeSpaceFocus::List;
        }
    }

    /// Returns why the selection cannot be planned with the chosen backup.
    pub(crate) fn backup_obstacle(&self) -> Option<BackupObstacle> {
        let has_quarantine = self.candidates.as_ref().is_none_or(|candidates| candidates.quarantine.is_some());
        if self.backup_choice == BackupChoice::None || !has_quarantine {
            return None;
        }
        self.backup_facts().is_kept().err()
    }

    /// Returns all rows with the facts that describe them.
    pub(crate) fn cleanup_list(&self) -> CleanupList<'_> {
        CleanupList {
            remedies: &self.remedies,
            candidates: self.candidates.as_ref().map(|candidates| candidates.as_candidates()),
            now: self.offer().map_or(Timestamp(0), |offer| offer.at),
        }
    }

    /// Returns the focus of each row on screen, from the top.
    pub(crate) fn rows_on_screen(&self) -> Vec<FreeSpaceFocus> {
        if self.running_broker.is_none() {
            return self.cleanup_list().indexed_rows().into_iter().map(|(at, _)| FreeSpaceFocus::Row(at)).collect();
        }
        let mut rows = Vec::new();
        for (at, remedy) in self.remedies.iter().enumerate() {
            rows.push(FreeSpaceFocus::Row(at));
            let topics = remedy.fit().map_or(0, |fit| fit.topics.len());
            rows.extend((0..topics).map(|topic| FreeSpaceFocus::Topic { remedy: at, topic }));
        }
        rows
    }

    pub(crate) fn focused_row_position(&self) -> Option<usize> {
        self.rows_on_screen().iter().position(|row| *row == self.focus)
    }

    /// Returns the position of the focus among the fields, the rows and the notes.
    pub(super) fn focus_position(&self) -> usize {
        match self.focus {
            FreeSpaceFocus::Note(index) => FIELDS.len() + self.row_count() + index,
            focus if focus.is_in_list() => FIELDS.len() + self.focused_row_position().unwrap_or(0),
            field => FIELDS.iter().position(|other| *other == field).unwrap_or(0),
        }
    }

    /// Gives the focus to the row at a position on screen, or to the last row.
    pub(crate) fn focus_row(&mut self, position: usize) {
        let rows = self.rows_on_screen();
        if let Some(row) = rows.get(position).or(rows.last()) {
            self.focus = *row;
        }
    }

    pub(crate) fn row_count(&self) -> usize {
        let topics: usize = self.remedies.iter().filter_map(Remedy::fit).map(|fit| fit.topics.len()).sum();
        self.remedies.len() + topics
    }

    fn mark_has_files_of(&self, mark: &MarkedItem, remedy: &Remedy) -> bool {
        let real = self.real_dirs.get(&mark.log_dir);
        mark.contains_remedy(remedy, real.unwrap_or(&mark.log_dir))
    }

    /// Returns the rows inside `volume_marks`, up to a typed amount, and notes the items that contain no row.
    fn rows_of_marks(&mut self, list: &Candidates<'_>) -> Marks {
        let mut used_marks = BTreeSet::new();
        let mut missing = if self.is_amount_given { self.target_bytes.unwrap_or(u64::MAX) } else { u64::MAX };
        // Selects a row that frees `freed` bytes, if one of the marks contains it and the amount is not reached yet.
        let mut take = |contains: &dyn Fn(&MarkedItem) -> bool, freed: u64| {
            let marks = self.volume_marks.iter().enumerate();
            let found: Vec<_> = marks.filter(|(_, mark)| contains(mark)).map(|(at, _)| at).collect();
            let is_taken = !found.is_empty() && missing > 0;
            used_marks.extend(found);
            if is_taken {
                missing = missing.saturating_sub(freed);
            }
            is_taken
        };
        let remedies = list.volume.remedies.iter();
        let remedies = remedies.filter(|remedy| take(&|mark| self.mark_has_files_of(mark, remedy), remedy.freed));
        let names: Vec<_> = remedies.filter_map(Remedy::row_name).collect();
        let mut rows = list.find_marks(&names).unwrap_or_default();
        let mut take_path = |dir: &Path, path: &[UsageKey], freed| take(&|mark| mark.contains(dir, path), freed);
        for (at, stale) in list.stale.iter().enumerate() {
            if stale.is_selectable()
                && take_path(&stale.log_dir, &drill_path_to_partition(stale.kind, &stale.dir_name), stale.allocated)
            {
                rows.stale.insert(at);
            }
        }
        // An amount is taken from the expired segments of all partitions before any valid record.
        for takes_records in [false, true] {
            for (at, log) in list.logs.iter().enumerate() {
                let dir = drill_path_to_partition(UsageKind::Topics, &log.dir_name);
                let count = rows.segments.entry(at).or_default();
                let more = log.segments.iter().skip(*count).take_while(|segment| {
                    let path = [dir.as_slice(), &[UsageKey::Segment(segment.base_offset.0)]].concat();
                    (takes_records || segment.past_retention) && take_path(&log.log_dir, &path, segment.freed)
                });
                *count += more.count();
            }
        }
        self.note_unused_marks(|at| missing > 0 && !used_marks.contains(&at));
        rows
    }

    fn note_unused_marks(&mut self, is_unused: impl Fn(usize) -> bool) {
        let marks = self.volume_marks.iter().enumerate();
        let mut unused = marks.filter(|(at, _)| is_unused(*at)).map(|(_, mark)| mark);
        self.unused_marks_note = unused.next().and_then(|mark| {
            let key = mark.path.last()?;
            let why = match key {
                UsageKey::ForeignEntry(_) | UsageKey::Kind(UsageKind::Foreign) => {
                    "krescue offers only large, closed files that no program seems to need."
                }
                _ if self.running_broker.is_some() => "A running broker takes one of these rows at a time.",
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

    /// Shows the remedies of a running broker. `amount` is the one that was asked for, and `advised` is the change that
    /// krescue recommends. Without marks, the recommended row is selected if it is harmless or advised.
    pub(crate) fn show_running_broker(
        &mut self,
        mut list: RemedyList,
        amount: Option<u64>,
        advised: Option<&AdminRequest>,
    ) {
        self.stage = OfferStage::NoOffer;
        if !self.is_amount_given {
            self.propose_amount(Some(list.target).filter(|target| *target > 0));
        }
        self.typed_amount = if self.is_amount_given { amount } else { None };
        self.listed_amount = if self.is_amount_given { amount } else { self.target_bytes };
        let advised = if self.is_amount_given { None } else { advised };
        let may_select =
            |remedy: &Remedy| remedy.is_harmless() || advised.is_some_and(|request| is_advised(remedy, request));
        let recommended = list.recommended();
        self.remedies = std::mem::take(&mut list.remedies);
        self.running_broker = Some(list);
        let rows = self.remedies.iter().enumerate().filter(|(at, remedy)| match self.volume_marks.as_slice() {
            [] => recommended == Some(*at) && may_select(remedy),
            marks => marks.iter().any(|mark| self.deletes_only_marked(mark, remedy)),
        });
        // Each mark clears the rows that it excludes. The top row loses least, so it is marked last.
        for at in rows.map(|(at, _)| at).rev().collect::<Vec<_>>() {
            self.toggle_on_running_broker(at);
        }
        let is_used = |mark| self.marked_remedies().any(|remedy| self.deletes_only_marked(mark, remedy));
        let used: Vec<bool> = self.volume_marks.iter().map(is_used).collect();
        let first_marked = self.remedies.iter().position(|remedy| remedy.is_marked);
        let is_typing = self.target_bytes != self.listed_amount;
        self.focus = if self.remedies.is_empty() || is_typing {
            FreeSpaceFocus::Amount
        } else {
            FreeSpaceFocus::Row(first_marked.or(recommended).unwrap_or(0))
        };
        self.note_unused_marks(|at| used.get(at) != Some(&true));
        self.propose_backup();
    }

    /// Checks whether a remedy of a running broker deletes nothing but what `mark` contains.
    fn deletes_only_marked(&self, mark: &MarkedItem, remedy: &Remedy) -> bool {
        match (&remedy.action, mark.path.last()) {
            (RemedyAction::Files { .. } | RemedyAction::Backup { .. }, _) => self.mark_has_files_of(mark, remedy),
            (RemedyAction::DeleteRecords(cuts), Some(UsageKey::PartitionDir(name))) => {
                mark.topic().is_some() && cuts.iter().all(|(partition, _)| partition.to_string() == *name)
            }
            (RemedyAction::Retention(_) | RemedyAction::LocalRetention { .. }, Some(UsageKey::Topic(_))) => {
                mark.topic() == remedy.topic()
            }
            _ => false,
        }
    }
}

/// Checks whether the `advised` change is this remedy. Limits are matched by topic or setting and not by value,
/// because the values change while the volume grows.
fn is_advised(remedy: &Remedy, advised: &AdminRequest) -> bool {
    match (&remedy.action, advised) {
        (RemedyAction::DeleteRecords(_), _) => remedy.request().as_ref() == Some(advised),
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

    fn dialog(target_bytes: u64) -> FreeSpaceForm {
        let leftovers = [leftover()];
        let logs = [log("a", &[(1, true), (2, false), (9, false)]), log("b", &[(5, false), (6, false)])];
        let chosen = plan_cleanup(&CleanupGoal::Free(target_bytes), &leftovers, &logs);
        let deletions = dir_deletions(&leftovers, &logs, &chosen, &GroupCommits::default(), |_| None);
        let mut dialog = FreeSpaceForm::new("/d1".into(), "");
        dialog.remedies = Remedy::list_with_deletions(Vec::new(), deletions.clone());
        dialog.stage = OfferStage::Ready(Arc::new(FreeOffer {
            dir: "/d1".into(),
            target_bytes,
            space: None,
            lossless_advice: vec![],
            deletions,
            kept: vec![],
            startup_free: 0,
            startup_read_bytes: 0,
            is_quarantine_here: false,
            warnings: vec![],
            at: Timestamp(0),
        }));
        dialog
    }

    fn marks(dialog: &FreeSpaceForm) -> Vec<(String, usize)> {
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
        assert_eq!((dialog.freed_bytes(), dialog.lost_bytes()), (250, 90));
        assert_eq!(dialog.highest_risk(), Some(Class::C));
        assert_eq!(dialog.cleanup_request().goal, CleanupGoal::Free(250));
    }

    #[test]
    fn a_percentage_is_a_share_of_the_volume() {
        let mut dialog = FreeSpaceForm::new("/d1".into(), "2.5%");
        assert!(dialog.amount_in_bytes().is_err());
        dialog.volume_size = Some(4000);
        assert_eq!(dialog.amount_in_bytes(), Ok(100));
    }

    #[test]
    fn any_marks_delete_only_a_prefix_of_a_partition() {
        let mut dialog = dialog(150);
        dialog.toggle_remedy(2);
        assert_eq!((marks(&dialog)[1].1, marks(&dialog)[2].1), (1, 1));
        dialog.mark_more_pieces(2, 1);
        let choices = dialog.cleanup_request().goal;
        let CleanupGoal::Marked(choices) = choices else { panic!("{choices:?}") };
        assert!(matches!(choices[0], MarkedRow::Stale { kind: UsageKind::DeleteDirs, .. }));
        assert!(matches!(choices[1], MarkedRow::Segments { count: 3, .. }));
        // Keeping the expired segments also keeps the records after them.
        dialog.toggle_remedy(1);
        assert_eq!((marks(&dialog)[1].1, marks(&dialog)[2].1), (0, 0));
        assert_eq!(dialog.freed_bytes(), 50);
    }

    #[test]
    fn a_mark_takes_as_many_segments_as_the_target_needs() {
        let mut dialog = dialog(250);
        dialog.toggle_remedy(2);
        dialog.toggle_remedy(3);
        assert_eq!((marks(&dialog)[3].1, dialog.freed_bytes()), (1, 250));
        dialog.toggle_remedy(3);
        dialog.toggle_remedy(0);
        dialog.toggle_remedy(3);
        assert_eq!((marks(&dialog)[3].1, dialog.freed_bytes()), (2, 300));
    }
}
