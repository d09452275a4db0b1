//! The state of the record viewer. It holds a *window*: a run of rows of one partition, read around an offset or a
//! time.
//!
//! The `Grain` says whether a row is a batch or a record. A *loss* is a range of offsets that a plan or the broker's
//! next startup would lose.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::dashboard::action::PaneId;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::TextField;
use crate::dashboard::state::logs::PartitionDir;
use crate::plan::loss::LossAccount;
use crate::present::records::{Grain, RecordWindow, WindowRow};
use crate::present::text;
use crate::terms::Offset;

/// The viewer takes the place of the pane from which it was opened.
#[derive(Debug, Clone)]
pub(crate) struct Viewer {
    pub(crate) partition: PartitionDir,
    pub(crate) pane: PaneId,
    /// The dialogs from which it was opened. They return when it closes.
    pub(crate) covered: Vec<Overlay>,
    /// What the plan in those dialogs would lose. Without a plan, the viewer marks what the next startup would lose.
    pub(crate) plan_loss: Option<LossAccount>,
    /// The index of the loss that the viewer went to last.
    pub(crate) loss_index: usize,
    /// The grain with which the viewer was opened. Esc first returns to it, and then closes the viewer.
    pub(crate) top: Grain,
    pub(crate) page: Option<LoadedWindow>,
    pub(crate) cursor: usize,
    /// The scroll position in the full view of one record; `None` while the table is shown.
    pub(crate) record: Option<usize>,
    /// The id and the purpose of the read that is in progress.
    pub(crate) reading: Option<(u64, WindowPurpose)>,
    /// The offset to go to, until its window arrives.
    pub(crate) sought: Option<Sought>,
    pub(crate) input: Option<(InputKind, TextField)>,
    pub(crate) search: String,
    /// An error or the result of a search. It is not logged, because it can quote a record.
    pub(crate) message: Option<String>,
    /// The next offset of each consumer group.
    pub(crate) commits: BTreeMap<String, Offset>,
}

/// An offset to go to: one that the operator typed, or the first offset of a loss.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Sought {
    Typed(Offset),
    Loss(Offset),
}

impl Sought {
    /// Returns a message if `found`, the row at which the cursor has landed, does not have the offset.
    pub(crate) fn miss_text(self, found: &WindowRow) -> Option<String> {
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

#[derive(Debug, Clone)]
pub(crate) struct LoadedWindow {
    pub(crate) id: u64,
    pub(crate) purpose: WindowPurpose,
    pub(crate) window: Arc<RecordWindow>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WindowPurpose {
    /// The window is read again around the cursor, which stays on its row. After a jump or a search, it moves.
    Scroll(Grain),
    Jump(Grain),
    Search,
}

impl WindowPurpose {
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
    pub(crate) fn entries(&self) -> &[WindowRow] {
        self.page.as_ref().map_or(&[], |page| &page.window.entries)
    }

    pub(crate) fn selected(&self) -> Option<&WindowRow> {
        self.entries().get(self.cursor)
    }

    pub(crate) fn grain(&self) -> Grain {
        self.page.as_ref().map_or(self.top, |page| page.purpose.grain())
    }
}
