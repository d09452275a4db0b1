//! Plans and applies an election, in a thread.

use std::sync::Arc;

use tokio::sync::mpsc::UnboundedSender;

use super::inspect::{Message, spawn_event};
use super::live::{kept_changes, one_line, with_cluster};
use crate::app::state::forms::ClusterReview;
use crate::app::{AppEvent, Event};
use crate::engine::Confirmed;
use crate::host::Candidate;
use crate::ops::admin::workflow::krescue_command;
use crate::ops::cluster::LiveClient;
use crate::ops::leaders::next_step::reports_after;
use crate::ops::leaders::route::{Route, find_plan, store_plan};
use crate::ops::{Context, OpError};
use crate::plan::ClusterRequest;
use crate::present::leaders;
use crate::terms::shell;

fn route<'a>(context: &'a Context, live: &'a LiveClient) -> Route<'a> {
    Route { context, client: &live.client, host: live.host.as_ref() }
}

/// Makes and stores the plan of a request, and reports it with the gate's answer.
pub(super) fn plan_cluster(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    request: ClusterRequest,
    messages: &UnboundedSender<Message>,
) {
    let context = Arc::clone(context);
    spawn_event(messages, move || {
        let made = with_cluster(&context, candidate, async |live| {
            let route = route(&context, live);
            let made = route.plan(&request).await?;
            if made.plan.changes_nothing() {
                let error = OpError::refused(leaders::nothing_text(&made.plan));
                return Err(made.plan.notes.into_iter().fold(error, OpError::hint));
            }
            let hash = store_plan(&context, &made)?;
            let refusal = route.gate(&made.plan, None).check(Confirmed::Typed).await;
            let review = ClusterReview {
                hash,
                plan: made.plan,
                loss: made.loss,
                command: krescue_command(&context, &shell::join(request.arguments())),
                refusal: (refusal.err()).map(|it| format!("This plan cannot be applied: {}", one_line(&it))),
            };
            Ok(AppEvent::ElectionPlanned(Arc::new(review)))
        });
        made.unwrap_or_else(|error| Event::LivePlanFailed(one_line(&error)).into())
    });
}

/// Applies the plan with this hash.
pub(super) fn apply_cluster(
    context: &Arc<Context>,
    candidate: Option<Candidate>,
    hash: String,
    messages: &UnboundedSender<Message>,
) {
    let (context, listener) = (Arc::clone(context), messages.clone());
    spawn_event(messages, move || {
        let result = with_cluster(&context, candidate, async |live| {
            let made = find_plan(&context, &hash)?;
            let applying = route(&context, live).apply(&made, (Confirmed::Typed, None));
            let (done, loss) = applying.await?;
            if !done.left.is_empty() {
                return Err(OpError::failed(format!("Not finished: {}", done.left.join("; "))));
            }
            let next = reports_after(&loss).into_iter().map(|it| format!("check :{}", it.command()));
            Ok(done.lines.into_iter().chain(next).collect())
        });
        let _ = listener.send(Message::of(Event::InForce(kept_changes(&context, &listener))));
        let result = result.map_err(|error| one_line(&error));
        Event::LiveEnded { hash, result }
    });
}
