//! Finds what a cleanup can delete, in a background thread.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::mpsc::UnboundedSender;

use super::clock::now;
use super::inspect::{Message, Opened, with_current_time};
use super::request::is_beside_broker;
use crate::app::{AppEvent, Event};
use crate::ops::cleanup::CleanupInspection;
use crate::ops::{Context, OpError};
use crate::plan::cleanup::Choices;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};

/// Finds what can be deleted from the volume of a log dir, in a thread.
pub(super) fn offer(
    context: &Arc<Context>,
    opened: Opened,
    dir: PathBuf,
    target: u64,
    messages: &UnboundedSender<Message>,
) {
    let context = with_current_time(context);
    let messages = messages.clone();
    std::thread::spawn(move || {
        if let Err(error) = send_offer(&context, &opened, &dir, target, &messages) {
            let _ = messages.send(Message::of(Event::FreeOffer(Err(error.in_one_line()))));
        }
    });
}

/// Sends what can be deleted first, and the other ways to free space when they are found.
fn send_offer(
    context: &Context,
    opened: &Opened,
    dir: &Path,
    target: u64,
    messages: &UnboundedSender<Message>,
) -> Result<(), OpError> {
    let request = CleanupRequest {
        ask: CleanupAsk::Free(target),
        on: Some(dir.to_owned()),
        copies: Copies::Kept,
    };
    // The list must be that of the command line, which reads the metadata log and asks the cluster.
    let mut inspection = opened.for_plan(context)?;
    inspection.take_snapshot();
    inspection.read_metadata(context)?;
    inspection.ask_cluster(context);
    let inspection = &inspection;
    let beside_broker = is_beside_broker(inspection, &request);
    let mut cleanup = CleanupInspection::read(
        context,
        inspection,
        (&request, &Choices::default()),
        beside_broker,
    )?;
    cleanup.read_groups_for_proposal(context, inspection);
    let made = cleanup.preview()?;
    let mut offer = cleanup.offer(context, inspection, &made, dir);
    offer.at = now();
    let candidates = Arc::new(cleanup.candidates(inspection, &made, dir));
    let _ = messages.send(Message::of(AppEvent::CleanupCandidates(candidates)));
    let _ = messages.send(Message::of(Event::FreeOffer(Ok(Arc::new(offer.clone())))));
    cleanup.add_alternatives(context, inspection, &mut offer);
    let _ = messages.send(Message::of(AppEvent::CleanupAlternatives(Box::new(offer))));
    Ok(())
}
