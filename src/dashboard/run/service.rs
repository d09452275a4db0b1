//! Prepares and runs a start or a stop of the broker, in threads.

use std::sync::Arc;

use super::Dashboard;
use super::workers::advice::error_text;
use super::workers::inspect::with_current_time;
use super::workers::message::spawn_event;
use crate::dashboard::event::Event;
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::host::{Candidate, Host, HostAccess};
use crate::ops::preflight::stop::check_shutdown;
use crate::ops::service::control;
use crate::ops::{Context, OpError};
use crate::plan::preflight::{StopReport, StopVerdict};
use crate::present::service::{ServiceAction, ServiceOffer, ServiceOrder};

impl Dashboard {
    pub(super) fn offer_service(&mut self, id: u64, action: ServiceAction) {
        self.with_broker(self.host.clone(), move |context, host| {
            let command = host.as_ref().ok().and_then(|host| control::command(host, action));
            let kills_entry_script = host.as_ref().is_ok_and(|host| host.launch.engine_container().is_some());
            let checked = host.and_then(|host| control::check(context, &host, action));
            let refusal = checked.err().map(|error| error_text(&error));
            ServiceEvent::Offered(id, ServiceOffer { command, kills_entry_script, refusal })
        });
        if action == ServiceAction::Stop {
            // The replicas that are in sync may have changed since the dashboard inspected the broker.
            self.with_broker(None, move |context, host| {
                let report = match host {
                    Ok(host) => check_shutdown(context, &host, None),
                    Err(error) => {
                        StopReport { verdict: StopVerdict::Unknown, reason: error_text(&error), problems: Vec::new() }
                    }
                };
                ServiceEvent::StopChecked(id, report)
            });
        }
    }

    pub(super) fn run_service(&self, order: ServiceOrder) {
        self.with_broker(self.host.clone(), move |context, host| {
            let result = host.and_then(|host| control::run(context, &host, &order));
            ServiceEvent::Ended(order, result.map_err(|error| error_text(&error)))
        });
    }

    /// Runs `work` in a thread, with the `known` inspection or else a new one.
    fn with_broker(
        &self,
        known: Option<Arc<Host>>,
        work: impl FnOnce(&Context, Result<Arc<Host>, OpError>) -> ServiceEvent + Send + 'static,
    ) {
        let context = with_current_time(&self.context);
        let candidate = self.candidates.get(self.chosen).cloned();
        spawn_event(&self.messages, move || {
            let host = known.map_or_else(|| inspect(&context, candidate), Ok);
            Event::Service(work(&context, host))
        });
    }
}

fn inspect(context: &Context, candidate: Option<Candidate>) -> Result<Arc<Host>, OpError> {
    let candidate = candidate.ok_or_else(|| OpError::refused("no broker is open"))?;
    // The check of a stop needs the metadata log of the running broker.
    Ok(Arc::new(Host::open_in_any_state(context, candidate, HostAccess::METADATA)?))
}
