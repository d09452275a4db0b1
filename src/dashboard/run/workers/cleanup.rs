//! Finds what a cleanup can delete, in a background thread.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::mpsc::UnboundedSender;

use super::inspect::{Opened, with_current_time};
use super::message::Message;
use super::request::is_beside_broker;
use crate::dashboard::event::Event;
use crate::dashboard::forms::free_space::state::FreeFacts;
use crate::host::{Host, HostAccess};
use crate::ops::cleanup::{CleanupInspection, KeyReading, backup_place, dirs_of_volume, is_served, live_ways};
use crate::ops::clock::now;
use crate::ops::{Context, OpError};
use crate::plan::cleanup::Choices;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};

/// The amount to free, and whether the operator gave it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Amount {
    pub(crate) bytes: u64,
    pub(crate) is_given: bool,
}

/// Finds what can be deleted from the volume of a log dir, in a thread.
pub(crate) fn offer(
    context: &Arc<Context>,
    opened: Opened,
    dir: PathBuf,
    amount: Amount,
    messages: &UnboundedSender<Message>,
) {
    let context = with_current_time(context);
    let messages = messages.clone();
    std::thread::spawn(move || {
        if let Err(error) = send_offer(&context, &opened, &dir, amount, &messages) {
            let _ = messages.send(Message::Event(Event::FreeOffer(Err(error.in_one_line()))));
        }
    });
}

/// Sends what can be deleted first, and the other ways to free space when they are found.
fn send_offer(
    context: &Context,
    opened: &Opened,
    dir: &Path,
    amount: Amount,
    messages: &UnboundedSender<Message>,
) -> Result<(), OpError> {
    let request =
        CleanupRequest { ask: CleanupAsk::Free(amount.bytes), on: Some(dir.to_owned()), copies: Copies::Kept };
    // The list must be that of the command line, which reads the metadata log and asks the cluster.
    let host = opened.for_plan(context, HostAccess::PLAN_WITH_METADATA)?;
    let facts = facts(context, &host, dir, amount)?;
    let is_live = facts.live.is_some();
    let _ = messages.send(Message::Event(Event::FreeFacts(Box::new(facts))));
    if is_live {
        return Ok(());
    }

    let host = &host;
    let beside_broker = is_beside_broker(host, &request);
    let keys = KeyReading::ForProposal(if amount.is_given { amount.bytes } else { 0 });
    let mut cleanup =
        CleanupInspection::read_for_proposal(context, host, (&request, &Choices::default()), beside_broker, keys)?;
    cleanup.read_groups_for_proposal(context, host);
    let made = cleanup.preview()?;
    let mut offer = cleanup.offer(context, host, &made, dir);
    offer.at = now();
    let candidates = Arc::new(cleanup.candidates(host, &made, dir));
    let _ = messages.send(Message::Event(Event::CleanupCandidates(candidates)));
    let _ = messages.send(Message::Event(Event::FreeOffer(Ok(Arc::new(offer.clone())))));
    cleanup.add_alternatives(context, host, &mut offer);
    let _ = messages.send(Message::Event(Event::CleanupAlternatives(Box::new(offer))));
    Ok(())
}

fn facts(context: &Context, host: &Host, dir: &Path, amount: Amount) -> Result<FreeFacts, OpError> {
    let dirs = dirs_of_volume(host, Some(dir))?;
    let real = |path: &PathBuf| Some((path.clone(), path.canonicalize().ok()?));
    let amount = amount.is_given.then_some(amount.bytes);
    let live = is_served(host, dir).then(|| live_ways(context, host, dir, amount));
    Ok(FreeFacts {
        dir: dir.to_owned(),
        real_dirs: dirs.iter().filter_map(real).collect(),
        backup_space: backup_place(context, host).space_for(&dirs),
        amount,
        live: live.transpose()?,
    })
}
