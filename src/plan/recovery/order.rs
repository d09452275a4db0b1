//! The order of a log's steps. It may break off anywhere: a boot on the half-done dir starts from the same recovery point and
//! must reach the same end, so whatever makes it do a thing stays until all that follows from that thing is done.

use std::collections::BTreeSet;

use super::need::LogPart;
use super::state::{State, name_of};
use crate::format::file_name::{FileKind, PartitionFile, SWAP_SUFFIX, leading_offset};
use crate::plan::{OnLoss, Step, StepAction};
use crate::terms::Offset;

/// When a step runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Leftovers,
    /// An epoch file that ends up empty: a boot that finds no batch any more would leave it as it is.
    NoEpochs,
    /// Snapshots that a boot would trust once a swap or a split is done, or pass over once a newer one is there.
    StaleSnapshots,
    /// Those up to the first segment that a boot reads; without them it takes others once later segments are gone.
    FlushedSnapshots,
    /// Later segments go before the cut that they follow from, originals before their swap is renamed.
    Segments,
    /// What Kafka makes for a swap without an index.
    SwapIndexes,
    /// A split segment that takes the name of its first piece before a later piece hides it: under its own, a boot would
    /// keep it whole.
    FirstPiece,
    Pieces,
    /// Swaps, and the end of a segment that pieces replace.
    Renames,
    Cuts,
    Indexes,
    OldSnapshots,
    /// Those behind the first segment that a boot reads, in any order: it removes them all.
    NewerSnapshots,
    /// The others, ascending: each is made from the one before.
    OlderSnapshots,
    /// An epoch file that learns from a segment which is read only while its index is missing.
    AddedEpochs,
    /// Indexes whose absence or damage makes a boot read their segments, ascending: each such read removes the later
    /// snapshots, and only the reads behind it make them again.
    NewIndexes,
    /// Cuts that drop the pieces of a segment which stays: until its index is there each boot splits it again.
    LateCuts,
    /// An epoch file that only loses some: a boot adds to it what is higher than all that it knows.
    Epochs,
    /// Those that the producers were loaded from: no boot finds them without.
    LoadedSnapshots,
}

/// What sorts a step: its turn, its class in that turn, its offset, its place among the files of that offset.
type Key = (Turn, u8, i64, u8);

/// The `.log` of a piece comes behind its indexes: without them it would be read as soon as it is opened.
const PIECE_RANK: u8 = 10;

/// What decides the order beside the steps themselves.
pub(super) struct Order<'a> {
    /// What the recovery came to.
    state: &'a State,
    /// The first segment that a boot reads, for whichever reason.
    first_read: Option<Offset>,
    /// Whether segments behind a cut stay: a boot drops them as long as the first cut is not done, so that goes last.
    cuts_from_last: bool,
    /// First pieces that keep the file of their split segment, while a later piece holds the recovery point. Once the pieces
    /// are there, only a missing index brings a boot back to such a file.
    hidden: BTreeSet<Offset>,
}

impl<'a> Order<'a> {
    pub(super) fn new(state: &'a State, on_loss: OnLoss) -> Self {
        let repaired = state.repaired.keys().next().copied();
        let keeps_file = |base: &Offset| {
            let LogPart { file, start, .. } = state.log_part(*base);
            state.split_bases.contains(base) || start == 0 && state.dir.can_rename(&file)
        };
        let is_flushed = |base: &Offset| state.first_read.is_some_and(|first| *base < first);
        let flushed = state.pieces.iter().copied().filter(is_flushed);
        Self {
            state,
            first_read: repaired.into_iter().chain(state.first_read).min(),
            cuts_from_last: on_loss == OnLoss::CutHere,
            hidden: flushed.filter(keeps_file).collect(),
        }
    }

    /// Says whether a file that is made anew must be gone long before, in a step of its own, whatever it holds.
    pub(super) fn goes_first(&self, name: &str) -> bool {
        let PartitionFile::Segment { offset, kind } = PartitionFile::parse(name) else {
            return false;
        };
        match kind {
            // Of a log that a boot deletes whole: found without the damage before it, it would pass for the log's end.
            FileKind::Log => self.state.deleted_last.is_some(),
            FileKind::Index => self.hidden.contains(&offset),
            FileKind::Snapshot => self.is_stale(offset),
            // A boot that finds the swap renamed would check the original's.
            FileKind::TxnIndex => self.is_swapped(offset),
            FileKind::TimeIndex => false,
        }
    }

    /// Returns the steps in their order, each told whether a sync comes before it.
    pub(super) fn sort(&self, steps: Vec<Step>) -> Vec<Step> {
        let renamed_to: BTreeSet<&str> = steps
            .iter()
            .filter_map(|step| match &step.action {
                StepAction::Rename { to } => Some(to.as_str()),
                _ => None,
            })
            .collect();
        let key = |step: &Step| self.key(step, &renamed_to);
        let key_or_later = |step: &Step| match self.forerunner(step, &steps, &renamed_to).map(key) {
            Some((turn, class, offset, rank)) => key(step).max((turn, class + 1, offset, rank)),
            None => key(step),
        };
        let keys: Vec<Key> = steps.iter().map(key_or_later).collect();
        let mut keyed: Vec<(Key, Step)> = keys.into_iter().zip(steps).collect();
        keyed.sort_by_key(|(key, _)| *key);
        let mut indexes = keyed.iter().filter(|(key, _)| key.0 == Turn::Indexes);
        let are_rebuilt = indexes.all(|(key, _)| self.is_read_by_any_boot(Offset(key.2)));
        // What a boot makes of such indexes does not hang on what it finds in them, nor do snapshots.
        let is_free = |earlier: Key, later: Key| {
            are_rebuilt && earlier.0 == Turn::Indexes && later.0 <= Turn::NewerSnapshots
        };
        let mut before: Option<Key> = None;
        for (key, step) in &mut keyed {
            step.after_sync =
                before.is_some_and(|before| self.waits(before, *key) && !is_free(before, *key));
            before = Some(*key);
        }
        keyed.into_iter().map(|(_, step)| step).collect()
    }

    /// Returns the step that this one comes behind, whatever their turns: the one that frees the name it gives, or gives the name
    /// it cuts, or writes the index whose `.swap` it removes. A boot renames that swap and then rebuilds it; so the swap stays
    /// until what comes of it is there.
    fn forerunner<'s>(
        &self,
        step: &Step,
        steps: &'s [Step],
        renamed_to: &BTreeSet<&str>,
    ) -> Option<&'s Step> {
        if let StepAction::Rename { to } = &step.action {
            return steps.iter().find(|it| it.file == *to && removes(it));
        }
        if matches!(step.action, StepAction::SetLen { .. })
            && renamed_to.contains(step.file.as_str())
        {
            let gives_name =
                |it: &&Step| matches!(&it.action, StepAction::Rename { to } if *to == step.file);
            return steps.iter().find(gives_name);
        }
        let name = step.file.strip_suffix(SWAP_SUFFIX)?;
        let is_valid_index =
            !self.state.invalid_swaps.contains(&step.file) && !PartitionFile::parse(name).is_log();
        let writer = steps.iter().find(|it| it.file == name && !removes(it));
        writer.filter(|_| {
            removes(step) && is_valid_index && !self.is_of_hidden(name, FileKind::Index)
        })
    }

    /// Says whether a power cut that leaves the later step without the earlier one would mislead a boot.
    fn waits(&self, earlier: Key, later: Key) -> bool {
        let unread = |key: Key| self.first_read.is_none_or(|first| key.2 <= first.0);
        match earlier.0 {
            turn if turn != later.0 => true,
            // A boot removes all those behind the first segment that it reads.
            Turn::OldSnapshots | Turn::NewerSnapshots => unread(earlier) || unread(later),
            Turn::Pieces if later.1 == PIECE_RANK => true,
            Turn::FlushedSnapshots
            | Turn::Cuts
            | Turn::LateCuts
            | Turn::OlderSnapshots
            | Turn::LoadedSnapshots => true,
            _ => earlier.1 != later.1,
        }
    }

    /// Returns the key that sorts the steps; `renamed_to` are the names that files get by a rename.
    fn key(&self, step: &Step, renamed_to: &BTreeSet<&str>) -> Key {
        if let StepAction::Rename { to } = &step.action
            && self.is_of_hidden(to, FileKind::Log)
            && (step.file.ends_with(SWAP_SUFFIX)
                || !leading_offset(to).is_some_and(|to| self.is_swapped(to)))
        {
            return (Turn::FirstPiece, 0, 0, 0);
        }
        let PartitionFile::Segment { offset, kind } = PartitionFile::parse(&step.file) else {
            return self.key_of_other(step);
        };
        let turn = match kind {
            FileKind::Log => self.turn_of_log(step, offset),
            FileKind::Snapshot => self.turn_of_snapshot(step, offset),
            FileKind::TxnIndex => self.turn_of_txn_index(step, offset),
            FileKind::Index | FileKind::TimeIndex => {
                self.turn_of_index(step, (offset, kind), renamed_to)
            }
        };
        // Even numbers: behind each kind there is a class for its swaps.
        let rank = match kind {
            FileKind::Log if turn == Turn::Pieces => PIECE_RANK,
            FileKind::Log => 0,
            FileKind::TimeIndex => 2,
            FileKind::TxnIndex => 4,
            FileKind::Index => 6,
            FileKind::Snapshot => 8,
        };
        let falling = offset.0.wrapping_neg();
        match turn {
            Turn::Segments => (turn, self.class_of_removed(offset, kind), falling, rank),
            Turn::Cuts | Turn::LateCuts if self.cuts_from_last => (turn, rank, falling, 0),
            // Behind the swaps: a boot that completes one removes the pieces in its range, and makes them again from the whole.
            Turn::Renames => (turn, 2, offset.0, 0),
            Turn::NewIndexes if self.state.repaired.contains_key(&offset) => {
                (turn, 2, offset.0, rank)
            }
            // The last first: where one hides the whole from a boot, the log's end is there already.
            Turn::Pieces if kind == FileKind::Log => (turn, rank, falling, 0),
            // The newest first: a boot that finds an older one alone rebuilds the producers from there.
            Turn::OlderSnapshots if self.state.empty_snapshots.contains(&offset) => {
                (turn, 0, falling, 0)
            }
            // Kind by kind: files of one kind may become durable in any order, so that they need one sync.
            _ => (turn, rank, offset.0, 0),
        }
    }

    fn turn_of_log(&self, step: &Step, base: Offset) -> Turn {
        let is_split = self.state.split_bases.contains(&base);
        let has_pieces = is_split && self.state.deleted_last.is_none() && !self.is_swapped(base);
        let repaired = &self.state.repaired;
        let is_later_repair =
            repaired.contains_key(&base) && repaired.range(..base).next().is_some();
        match &step.action {
            // The other pieces are copied from the file that this one replaces.
            StepAction::CopyPart { .. } if is_split => Turn::Cuts,
            StepAction::CopyPart { .. } => Turn::Pieces,
            StepAction::Remove { .. } if has_pieces => Turn::Renames,
            StepAction::Remove { .. } => Turn::Segments,
            // As a piece it has an index, and no boot reads it any more when it is opened.
            StepAction::Rename { .. } if is_later_repair => Turn::NewIndexes,
            StepAction::Rename { .. } => Turn::Renames,
            _ if step.action.is_new_file() => Turn::NewIndexes,
            _ if self.state.keeps_whole() && !repaired.contains_key(&base) => Turn::LateCuts,
            _ => Turn::Cuts,
        }
    }

    fn turn_of_index(
        &self,
        step: &Step,
        (base, kind): (Offset, FileKind),
        renamed_to: &BTreeSet<&str>,
    ) -> Turn {
        let (state, is_new) = (self.state, step.action.is_new_file());
        let is_hidden = self.hidden.contains(&base);
        let is_split = is_hidden || state.split_bases.contains(&base);
        // Without this index a boot reads the segment, wherever the recovery point lies.
        let is_trigger =
            kind == FileKind::Index && (is_new && state.repaired.contains_key(&base) || is_hidden);
        // Once the log is renamed no boot removes or makes the original's indexes any more; an empty swap has no range.
        let replaces_original = || {
            (self.is_swapped(base) || renamed_to.contains(name_of(base, FileKind::Log).as_str()))
                && !renamed_to.contains(step.file.as_str())
        };
        match removes(step) {
            true if is_split && !is_trigger => Turn::Indexes,
            true => Turn::Segments,
            false if is_new && !is_split && state.pieces.contains(&base) => Turn::Pieces,
            false if replaces_original() && !is_hidden => Turn::SwapIndexes,
            false if is_trigger => Turn::NewIndexes,
            false => Turn::Indexes,
        }
    }

    fn turn_of_txn_index(&self, step: &Step, base: Offset) -> Turn {
        match (removes(step), self.state.repaired.get(&base)) {
            (true, Some(_)) if self.state.split_bases.contains(&base) => Turn::Indexes,
            (true, _) => Turn::Segments,
            (false, Some(FileKind::TxnIndex)) => Turn::NewIndexes,
            (false, _) => Turn::Indexes,
        }
    }

    fn turn_of_snapshot(&self, step: &Step, offset: Offset) -> Turn {
        let is_newer = self.first_read.is_some_and(|first| offset > first);
        // A boot that completes a swap among them would remove some again, and not make them anew.
        let is_before_swap = |first| self.state.swap_range.is_none_or(|(from, _)| first < from);
        let is_flushed = self
            .first_read
            .is_some_and(|first| offset <= first && is_before_swap(first))
            && self.state.truncation.is_none()
            && !self.state.empty_snapshots.contains(&offset)
            && !self.is_stale(offset);
        match removes(step) {
            true if self.is_stale(offset) => Turn::StaleSnapshots,
            true if self.state.loaded_snapshots.contains(&offset) => Turn::LoadedSnapshots,
            true if is_flushed => Turn::StaleSnapshots,
            true => Turn::OldSnapshots,
            false if is_flushed => Turn::FlushedSnapshots,
            false if is_newer => Turn::NewerSnapshots,
            false => Turn::OlderSnapshots,
        }
    }

    /// Logs go first: a boot would read a later segment whose index is gone before it drops it. Of a log that is deleted whole,
    /// what a boot reads goes after the rest and its end last, so that no other segment comes to be read, or to be the end.
    fn class_of_removed(&self, base: Offset, kind: FileKind) -> u8 {
        let is_read = self.state.first_read.is_some_and(|first| base >= first);
        match self.state.deleted_last {
            _ if kind != FileKind::Log => 3,
            Some(last) if base == last => 2,
            Some(last) => u8::from(is_read && base < last),
            None => 0,
        }
    }

    /// Returns the key of a step on a file that is bound to no segment by its name.
    fn key_of_other(&self, step: &Step) -> Key {
        let state = self.state;
        match PartitionFile::parse(&step.file) {
            // Without the `.cleaned` an incomplete swap would look complete.
            PartitionFile::Swap { .. } if state.invalid_swaps.contains(&step.file) => {
                (Turn::Leftovers, 0, 0, 0)
            }
            // A boot would give it the name of an index that has to be missing.
            PartitionFile::Swap { offset, .. }
                if let Some(name) = step.file.strip_suffix(SWAP_SUFFIX)
                    && self.is_of_hidden(name, FileKind::Index) =>
            {
                let class = self.class_of_removed(offset, FileKind::Index);
                (Turn::Segments, class, offset.0.wrapping_neg(), 1)
            }
            // One that is dropped goes as its segment would, behind the original.
            PartitionFile::Swap {
                offset,
                kind: Some(FileKind::Log),
            } if removes(step) && !state.split_bases.contains(&offset) => {
                let class = self.class_of_removed(offset, FileKind::Log);
                (Turn::Segments, class, offset.0.wrapping_neg(), 1)
            }
            // A boot that finds the log renamed renames the rest; one that finds only the log still to be renamed would
            // remove indexes that were renamed before it.
            PartitionFile::Swap { offset, kind } => {
                let is_log = kind == Some(FileKind::Log);
                (Turn::Renames, u8::from(!is_log), offset.0, 0)
            }
            PartitionFile::Cleaned { .. } => (Turn::Leftovers, 1, 0, 0),
            PartitionFile::Deleted => (Turn::Leftovers, 2, 0, 0),
            _ if state.deleted_last.is_some() => (Turn::NoEpochs, 0, 0, 0),
            _ if !state.adds_epochs => (Turn::Epochs, 0, 0, 0),
            _ if state.epochs.latest().is_none() => (Turn::NoEpochs, 0, 0, 0),
            _ => (Turn::AddedEpochs, 0, 0, 0),
        }
    }

    /// Says whether a name is that of a split segment's file of this kind, and a later piece hides the segment from a boot.
    fn is_of_hidden(&self, name: &str, wanted: FileKind) -> bool {
        matches!(
            PartitionFile::parse(name),
            PartitionFile::Segment { offset, kind } if kind == wanted && self.hidden.contains(&offset)
        )
    }

    /// Says whether a boot reads the segment at `base` for its recovery point alone, whichever steps are done.
    fn is_read_by_any_boot(&self, base: Offset) -> bool {
        self.state.repaired.is_empty()
            && self.state.swap_range.is_none()
            && self.state.split_bases.is_empty()
            && self.state.truncation.is_none()
            && self.first_read.is_some_and(|first| base >= first)
    }

    /// Says whether a swap or a split takes the snapshot of this offset away.
    fn is_stale(&self, offset: Offset) -> bool {
        let state = self.state;
        // One that is read while it is opened needs its own as long as segments lie before it: they are not cut yet.
        let is_needed = |base: &Offset| {
            let is_first = state
                .log_files
                .first()
                .is_some_and(|(first, _)| first == base);
            state.repaired.contains_key(base) && (!is_first || state.segments.contains_key(base))
        };
        let loses_own = |base: &Offset| !state.pieces.contains(base) && !is_needed(base);
        let is_gone = |base: &Offset| offset > *base || offset == *base && loses_own(base);
        self.is_swapped(offset) || state.split_bases.first().is_some_and(is_gone)
    }

    fn is_swapped(&self, offset: Offset) -> bool {
        let range = self.state.swap_range;
        range.is_some_and(|(from, to)| from <= offset && offset < to)
    }
}

fn removes(step: &Step) -> bool {
    matches!(step.action, StepAction::Remove { .. })
}
