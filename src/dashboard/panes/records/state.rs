//! The state of the record viewer. It holds a *window*: a run of rows of one partition, read around an offset or a
//! time.
//!
//! The *grain* says whether a row is a batch or a record. A *loss* is a range of offsets that a plan or the broker's
//! next startup would lose.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::dashboard::action::PaneId;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::TextField;
use crate::dashboard::state::logs::PartitionDir;
use crate::plan::loss::LossAccount;
use crate::present::records::{RecordWindow, WindowRow, WindowRowKind};
use crate::present::text;
use crate::terms::Offset;

/// The viewer takes the place of the pane from which it was opened.
#[derive(Debug, Clone)]
pub(crate) struct RecordViewer {
    pub(crate) partition: PartitionDir,
    pub(crate) pane: PaneId,
    /// The dialogs from which the viewer was opened. They return when it closes.
    pub(crate) covered_dialogs: Vec<Overlay>,
    /// What the plan in those dialogs would lose. Without a plan, the viewer marks what the next startup would lose.
    pub(crate) plan_loss: Option<LossAccount>,
    /// The index of the loss that the viewer went to last.
    pub(crate) loss_index: usize,
    /// The grain with which the viewer was opened. Esc first returns to it, and then closes the viewer.
    pub(crate) opening_grain: WindowRowKind,
    pub(crate) loaded: Option<LoadedWindow>,
    pub(crate) cursor: usize,
    /// The scroll position in the full view of one record; `None` while the table is shown.
    pub(crate) record_scroll: Option<usize>,
    pub(crate) pending_read: Option<(u64, WindowPurpose)>,
    /// The offset to go to is kept until its window arrives, to report if the log lacks that offset.
    pub(crate) sought_offset: Option<SoughtOffset>,
    pub(crate) input: Option<(ViewerInput, TextField)>,
    pub(crate) search_text: String,
    /// An error or the result of a search. It is not logged, because it can quote a record.
    pub(crate) message: Option<String>,
    /// The next offset of each consumer group.
    pub(crate) group_commits: BTreeMap<String, Offset>,
}

/// An offset to go to: one that the operator typed, or the first offset of a loss.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SoughtOffset {
    Typed(Offset),
    Loss(Offset),
}

impl SoughtOffset {
    /// Returns a message if `found`, the row at which the cursor has landed, does not have the offset.
    pub(crate) fn miss_text(self, found: &WindowRow) -> Option<String> {
        match self {
            Self::Typed(offset) if !(found.first_offset..=found.last_offset).contains(&offset) => Some(format!(
                "The log has no offset {}. To go to a time, type one such as 09:41.",
                text::offset(offset)
            )),
            Self::Loss(offset) if offset > found.last_offset.max(found.first_offset) => Some(format!(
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
    /// The window is read again around the cursor, which stays on its row. A jump or a search moves the cursor.
    Scroll(WindowRowKind),
    Jump(WindowRowKind),
    Search,
}

impl WindowPurpose {
    pub(crate) fn grain(self) -> WindowRowKind {
        match self {
            Self::Scroll(grain) | Self::Jump(grain) => grain,
            Self::Search => WindowRowKind::Records,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ViewerInput {
    GoTo,
    Search,
    Export,
}

impl RecordViewer {
    pub(crate) fn rows(&self) -> &[WindowRow] {
        self.loaded.as_ref().map_or(&[], |page| &page.window.entries)
    }

    pub(crate) fn selected_row(&self) -> Option<&WindowRow> {
        self.rows().get(self.cursor)
    }

    pub(crate) fn grain(&self) -> WindowRowKind {
        self.loaded.as_ref().map_or(self.opening_grain, |page| page.purpose.grain())
    }
}
