//! Tells the record viewer which of its rows would be lost, so that it can mark them.
//!
//! A `LossAccount` lists ranges of lost offsets. The viewer uses that of the plan from which it was opened, or else
//! that of the broker's next startup.

use super::state::Viewer;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::State;
use crate::plan::AdminAction;
use crate::plan::loss::{LossAccount, LossEntry};
use crate::present::records::{WindowBatch, WindowRow};

impl Viewer {
    /// Returns the losses to mark: those of the plan, or else those of the next startup.
    pub(crate) fn account<'a>(&'a self, state: &'a State) -> Option<&'a LossAccount> {
        self.plan_loss.as_ref().or(state.world.logs.start_loss())
    }

    /// Returns the loss that includes a row. If the plan aborts a transaction, only the rows of that producer are lost.
    pub(crate) fn loss_of<'a>(&'a self, state: &'a State, entry: &WindowRow) -> Option<&'a LossEntry> {
        let producer = entry.batch().and_then(WindowBatch::transaction);
        if self.aborted_producer().is_some_and(|aborted| Some(aborted) != producer) {
            return None;
        }
        // A row without a batch is damaged bytes. A plan may not list those, so also search the startup's losses.
        let of_start = if entry.batch().is_none() { state.world.logs.start_loss() } else { None };
        let accounts = self.account(state).into_iter().chain(of_start);
        let mut losses = accounts.flat_map(|account| &account.entries);
        losses.find(|loss| loss.partition == self.partition.name && entry.is_in(loss))
    }

    /// Returns the producer whose transaction the plan aborts. The records of other producers in its range stay.
    fn aborted_producer(&self) -> Option<i64> {
        let Overlay::Plan(dialog) = self.covered.last()? else {
            return None;
        };
        match &dialog.single_change()?.act {
            AdminAction::AbortTransaction(abort) => Some(abort.producer_id.0),
            _ => None,
        }
    }
}
