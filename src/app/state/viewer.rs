//! The record viewer: a window of one partition, and the cursor in it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::forms::PartitionDir;
use super::{Field, Overlay, State};
use crate::app::PaneId;
use crate::plan::LiveAction;
use crate::plan::loss::{LossAccount, LossEntry};
use crate::present::records::{Batch, Entry, Grain, Window};
use crate::present::text;
use crate::terms::Offset;

/// The viewer takes the place of the pane from which it was opened.
#[derive(Debug, Clone)]
pub(crate) struct Viewer {
    pub(crate) partition: PartitionDir,
    pub(crate) pane: PaneId,
    /// The dialogs from which it was opened. They return when it closes.
    pub(crate) covered: Vec<Overlay>,
    /// The loss of the plan among them. Without one, the viewer marks the loss of a start.
    pub(crate) plan_loss: Option<LossAccount>,
    /// The index of the loss that the viewer went to last.
    pub(crate) loss_index: usize,
    /// The rows at which Esc closes the viewer.
    pub(crate) top: Grain,
    pub(crate) page: Option<Page>,
    pub(crate) cursor: usize,
    /// The first line of the full record, while that is open.
    pub(crate) record: Option<usize>,
    /// The id and the purpose of the read that is in progress.
    pub(crate) reading: Option<(u64, Purpose)>,
    /// The offset to go to, until its window arrives.
    pub(crate) sought: Option<Sought>,
    pub(crate) input: Option<(InputKind, Field)>,
    pub(crate) search: String,
    /// An error or the result of a search. It is not logged, because it can quote a record.
    pub(crate) message: Option<String>,
    /// The next offset of each consumer group.
    pub(crate) commits: BTreeMap<String, Offset>,
}

/// An offset to go to, and where it comes from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Sought {
    Typed(Offset),
    Loss(Offset),
}

impl Sought {
    /// Returns a message if the row that was `found` is not the one.
    pub(crate) fn miss_text(self, found: &Entry) -> Option<String> {
        match self {
            Self::Typed(offset) if !(found.first..=found.last).contains(&offset) => Some(format!(
                "The log has no offset {}. To go to a time, type one such as 09:41.",
                text::offset(offset)
            )),
            Self::Loss(offset) if offset > found.last.max(found.first) => Some(format!(
                "The loss from offset {} on is not shown: this broker's files end before it.",
                text::offset(offset)
            )),
            _ => None,
        }
    }
}

/// A window that was read.
#[derive(Debug, Clone)]
pub(crate) struct Page {
    pub(crate) id: u64,
    pub(crate) purpose: Purpose,
    pub(crate) window: Arc<Window>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The cursor nears the edge of the window, or its record is opened.
    Scroll(Grain),
    Jump(Grain),
    Search,
}

impl Purpose {
    pub(crate) fn grain(self) -> Grain {
        match self {
            Self::Scroll(grain) | Self::Jump(grain) => grain,
            Self::Search => Grain::Records,
        }
    }
}

/// What the input line asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InputKind {
    GoTo,
    Search,
    Export,
}

impl Viewer {
    pub(crate) fn entries(&self) -> &[Entry] {
        self.page.as_ref().map_or(&[], |it| &it.window.entries)
    }

    pub(crate) fn selected(&self) -> Option<&Entry> {
        self.entries().get(self.cursor)
    }

    pub(crate) fn grain(&self) -> Grain {
        self.page.as_ref().map_or(self.top, |it| it.purpose.grain())
    }

    /// Returns the account whose records are marked.
    pub(crate) fn account<'a>(&'a self, state: &'a State) -> Option<&'a LossAccount> {
        self.plan_loss.as_ref().or(state.world.logs.start_loss())
    }

    /// Returns the loss that includes a row.
    pub(crate) fn loss_of<'a>(&'a self, state: &'a State, entry: &Entry) -> Option<&'a LossEntry> {
        let producer = entry.batch().and_then(Batch::transaction);
        if self.aborted_producer().is_some_and(|it| Some(it) != producer) {
            return None;
        }
        // A plan's account need not repeat the damage that the verdict has counted.
        let of_start = state.world.logs.start_loss().filter(|_| entry.batch().is_none());
        let accounts = self.account(state).into_iter().chain(of_start);
        let mut losses = accounts.flat_map(|it| &it.entries);
        losses.find(|it| it.partition == self.partition.name && entry.is_in(it))
    }

    /// Returns the producer whose transaction the plan aborts. The records of other producers in its range stay.
    fn aborted_producer(&self) -> Option<i64> {
        match self.covered.last()? {
            Overlay::Live(dialog) if let LiveAction::AbortTransaction(abort) = &dialog.plan.act => {
                Some(abort.producer_id.0)
            }
            _ => None,
        }
    }
}

impl State {
    /// Returns the loss account of the plan on screen.
    pub(crate) fn plan_loss(&self) -> Option<LossAccount> {
        match (self.view.top()?, &self.world.plan) {
            (Overlay::Plan(dialog), Some(shown)) if shown.hash == dialog.hash => {
                Some(self.view.dialogs.facts_of(shown).loss.clone())
            }
            _ => Some(self.shown_change()?.plan.loss.clone()),
        }
    }
}
