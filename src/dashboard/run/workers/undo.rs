//! Lists the applied plans and their backups for the undo dialog (`U`).

use std::sync::Arc;

use super::admin::active_changes;
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{PlanStore, QuarantineEntry, find_first_undos, list_backups};
use crate::ops::Context;
use crate::ops::clock::now;
use crate::present::facts::BackupFacts;
use crate::present::offline::review::title;

/// Lists the applied plans in a thread, and checks for each whether it can still be undone.
pub(crate) fn send_backups(context: &Arc<Context>, messages: &MessageSender) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        // A command may have changed a setting since the dashboard was opened.
        messages.emit(Event::ChangesListed(active_changes(&context)));
        if let Err(text) = send_list(&context, messages) {
            messages.notify(NoticeLevel::Error, text);
        }
    });
}

fn send_list(context: &Context, messages: &MessageSender) -> Result<(), String> {
    let state_dir = &context.state_dir().map_err(|error| error.to_string())?.value;
    let backups = list_backups(state_dir, now()).map_err(|error| error.sentence())?;
    let store = PlanStore::new(state_dir);
    let stored = backups.iter().filter_map(|backup| store.find(&backup.id).ok());
    messages.emit(Event::AppliedTitles(stored.map(|stored| (stored.hash, title(&stored.plan))).collect()));
    messages.emit(Event::UndoOrder(find_first_undos(state_dir, &backups).into_iter().collect()));
    messages.emit(Event::AppliedPlansListed(backups.into_iter().rev().map(backup_facts).collect()));
    Ok(())
}

fn backup_facts(backup: QuarantineEntry) -> BackupFacts {
    BackupFacts {
        bytes: backup.data_bytes(),
        plan: backup.id,
        at: backup.created_at,
        who: backup.who.to_string(),
        partitions: backup.partitions,
        undo_refusal: backup.undo_blocker,
    }
}
