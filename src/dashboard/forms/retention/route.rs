//! Which plan the retention form leads to.

use super::state::{RetentionForm, scope_name};
use crate::dashboard::action::Operation;
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::plan::retention::{WhatIf, WhatIfScope};
use crate::plan::{ChangeRequest, PendingLimit};
use crate::present::cleanup::request::{CleanupAsk, Shorten};
use crate::present::facts::Presence;

/// The reason why the form cannot lead to a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Obstacle {
    StillReading,
    InvalidField,
    NothingTyped,
    /// No partition of the scope is on this broker.
    EmptyScope,
    /// The broker is running, and Kafka has no setting for this scope.
    NeedsTopic,
    /// The broker is stopped, and the limits take no segment that a cleanup can delete.
    NothingToDelete,
    /// The same for limits of whole topics. Enter makes them the last step of the route.
    OnlyLater,
    /// A cleanup would take the partition's name for the topic of the same name.
    AmbiguousName,
    /// It is unknown whether the broker is running, for this reason.
    BrokerStateUnknown(String),
    /// The action is refused for this reason.
    Refused(String),
}

impl RetentionForm {
    /// Returns the change of all chosen topics.
    pub(crate) fn change_request(&self) -> ChangeRequest {
        ChangeRequest::topic_configs(
            self.topic_limits().into_iter().map(|(topic, limits)| (topic, settings(limits))).collect(),
        )
    }

    /// Returns the limits that can wait for a stopped broker. Kafka has settings only for whole topics.
    pub(crate) fn pending_limits(&self) -> Vec<PendingLimit> {
        match self.scope {
            WhatIfScope::Topic(_) => PendingLimit::of(&self.change_request(), false),
            WhatIfScope::Host | WhatIfScope::Partition(_) => Vec::new(),
        }
    }

    /// Returns the action of Enter: a cleanup if the broker is stopped, a change of the topic's config if it is running.
    pub(crate) fn route(&self, state: &State) -> Result<Operation, Obstacle> {
        let (limits, error) = state.view.segments.what_if.wish();
        let (Some(facts), Some(presence)) = (&state.shown().retention, state.world.presence()) else {
            return Err(Obstacle::StillReading);
        };
        if error.is_some() || self.scope_error.is_some() {
            return Err(Obstacle::InvalidField);
        }
        if limits.is_empty() {
            return Err(Obstacle::NothingTyped);
        }
        let name = scope_name(&self.scope);
        let mut topics = facts.host.logs.iter().map(|log| &log.facts.topic_partition.topic);
        let act = match (presence, &self.scope) {
            (Presence::Unknown { why }, _) => Err(Obstacle::BrokerStateUnknown(why.clone())),
            (Presence::Running { .. }, WhatIfScope::Topic(_)) => Ok(Operation::Change(self.change_request())),
            (Presence::Running { .. }, _) => Err(Obstacle::NeedsTopic),
            _ if self.impact.partitions == 0 => Err(Obstacle::EmptyScope),
            (_, WhatIfScope::Topic(_)) if self.impact.offline.segments == 0 && state.world.logs.has_check() => {
                Err(state.session.refusal().map_or(Obstacle::OnlyLater, Obstacle::Refused))
            }
            _ if self.impact.offline.segments == 0 => Err(Obstacle::NothingToDelete),
            (_, WhatIfScope::Partition(_)) if topics.any(|topic| *topic == name) => Err(Obstacle::AmbiguousName),
            (Presence::Down, scope) => Ok(Operation::CleanUp(CleanupAsk::Shorten(Shorten {
                names: if *scope == WhatIfScope::Host { Vec::new() } else { self.names() },
                limits,
                copies: self.copies,
            }))),
        }?;
        operation::rules::refusal(state, &act).map_or(Ok(act), |why| Err(Obstacle::Refused(why)))
    }
}

fn settings(limits: WhatIf) -> Vec<(String, String)> {
    let values = [("retention.ms", limits.retention_ms), ("retention.bytes", limits.retention_bytes)];
    let setting = |(key, value): (&str, Option<i64>)| Some((key.to_owned(), value?.to_string()));
    values.into_iter().filter_map(setting).collect()
}
