//! Makes the checklist of a failover in the background.

use std::path::PathBuf;

use tokio::sync::mpsc::UnboundedSender;

use super::advice::error_text;
use super::inspect::with_current_time;
use super::message::{Message, spawn_event};
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::Level;
use crate::host::Host;
use crate::ops::Context;
use crate::ops::mirror::checklist::failover_checklist;
use crate::present::mirror::failover::ChecklistRequest;

/// Answers `request` in a thread. Without named sources, the log dirs of `broker` are read.
pub(crate) fn make_checklist(
    context: &Context,
    broker: Option<&Host>,
    request: ChecklistRequest,
    messages: &UnboundedSender<Message>,
) {
    let log_dirs: Vec<PathBuf> = broker.map_or_default(|broker| broker.log_dirs.clone());
    let context = with_current_time(context);
    let listener = messages.clone();
    spawn_event(messages, move || match failover_checklist(&context, &log_dirs, &request.flow, request.files) {
        Ok(checklist) => {
            if let Some(text) = checklist.written {
                let level = Level::Note;
                let _ = listener.send(Message::Event(Event::Notice { level, text }));
            }
            Event::Checklist(request, checklist.lines)
        }
        Err(error) => Event::Notice { level: Level::Error, text: error_text(&error) },
    });
}
