//! Lists the applied plans and their backups for the undo dialog (`U`).

use std::path::Path;
use std::sync::Arc;

use tokio::sync::mpsc::UnboundedSender;

use super::admin::active_changes;
use super::message::{Message, spawn_event};
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{PlanBackup, PlanStore, list_backups, undo_order};
use crate::ops::Context;
use crate::ops::clock::now;
use crate::present::facts::BackupFacts;
use crate::present::offline::review::title;

/// Lists the applied plans in a thread, and checks for each whether it can still be undone.
pub(crate) fn send_backups(context: &Arc<Context>, messages: &UnboundedSender<Message>) {
    let context = Arc::clone(context);
    let sender = messages.clone();
    spawn_event(messages, move || {
        // A command may have changed a setting since the dashboard was opened.
        let _ = sender.send(Message::Event(Event::ChangesListed(active_changes(&context))));
        let state_dir = context.state_dir().map_err(|error| error.to_string());
        let kept = state_dir.and_then(|dir| {
            let kept = list_backups(&dir.value, now()).map_err(|error| error.sentence())?;
            // The receiver is gone once the dashboard has closed.
            let _ = sender.send(Message::Event(titles(&dir.value, &kept)));
            let order = undo_order(&dir.value, &kept).into_iter().collect();
            let _ = sender.send(Message::Event(Event::UndoOrder(order)));
            Ok(kept)
        });
        match kept {
            Ok(kept) => Event::Kept(kept.into_iter().rev().map(facts).collect()),
            Err(text) => Event::Notice { level: NoticeLevel::Error, text },
        }
    });
}

fn titles(state_dir: &Path, kept: &[PlanBackup]) -> Event {
    let store = PlanStore::new(state_dir);
    let stored = kept.iter().filter_map(|kept| store.find(&kept.plan).ok());
    let titles = stored.map(|stored| (stored.hash, title(&stored.plan)));
    Event::AppliedTitles(titles.collect())
}

fn facts(kept: PlanBackup) -> BackupFacts {
    BackupFacts {
        bytes: kept.data_bytes(),
        plan: kept.plan,
        at: kept.at,
        who: kept.who.to_string(),
        partitions: kept.partitions,
        why_not: kept.why_not,
    }
}
