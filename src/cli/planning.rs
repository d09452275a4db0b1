//! What commands share while they inspect a broker: the choice of the broker, the first line of JSON, and the progress.
//!
//! `ops` starts each scan in the background, and hands it to an observer from this file, which waits for its plan.

use std::collections::BTreeSet;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use super::report::{ProgressLine, ProgressReport, RunLine};
use crate::engine::{DraftPlan, PlanHandle, Reading};
use crate::host::{BrokerCandidate, Host, SearchResult, only_candidate};
use crate::ops::check::CheckObserver;
use crate::ops::offline::prepare::Observer;
use crate::ops::{Context, OpError};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Returns the only broker, and warns of each file or process that may be another one but could not be inspected.
pub(super) fn only_candidate_with_warnings(found: SearchResult) -> Result<BrokerCandidate, OpError> {
    if found.candidates.len() == 1 {
        found.notes.iter().for_each(super::output::warn);
    }
    only_candidate(found)
}

impl Host {
    /// Returns the first line of a command's JSON output, which says what was inspected. `--verbose` prints it as text.
    pub(super) fn run_line(&self, context: &Context, command: &'static str, reading: Reading) -> RunLine {
        let broker = &self.candidate.broker;
        RunLine {
            schema: 1,
            krescue_version: env!("CARGO_PKG_VERSION"),
            command,
            kafka_version: self.version.version.to_string(),
            version_source: self.version.source.clone(),
            now: self.plan_time(context).rfc3339(),
            host: context.host_name.clone(),
            node_id: self.node_id(),
            cluster_id: self.identity.cluster_id.clone(),
            config: broker.path.as_ref().map(|path| path.display().to_string()),
            found_by: self.candidate.found_by.clone(),
            log_dirs: broker.log_dirs.value.iter().map(|dir| dir.display().to_string()).collect(),
            broker: self.broker_state.label(),
            pid: self.broker_state.pid().or(self.candidate.pid),
            unit: self.candidate.unit.clone(),
            topic_settings: self.topics().source.clone(),
            reading: match reading {
                Reading::Structure => "structure",
                Reading::AsBoot => "as_boot",
                Reading::Everything => "everything",
            },
        }
    }
}

/// An observer that shows only the progress of scans.
pub(super) struct ScanProgress;

impl Observer for ScanProgress {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        wait_for_draft_plan(handle, |_| Ok(()))
    }
}

/// Waits for a plan that is being made, and shows its progress. `on_line` gets each update, to print it as JSON.
pub(super) fn wait_for_draft_plan(
    handle: PlanHandle,
    mut on_line: impl FnMut(ProgressLine) -> Result<(), OpError>,
) -> Result<DraftPlan, OpError> {
    let mut progress = ProgressReport::start();
    while !handle.is_finished() {
        // Findings are printed in order from the finished plan, so an event only wakes this loop.
        if let Err(RecvTimeoutError::Disconnected) = handle.events().recv_timeout(POLL_INTERVAL) {
            break;
        }
        if let Some(line) = progress.show_if_due(&handle.progress()) {
            on_line(line)?;
        }
    }
    Ok(handle.join()?)
}

/// Shows only the progress of a check. `wants_outline` returns the topics that a route must spare, which are none.
pub(super) enum CheckProgressObserver {
    VerdictOnly,
    /// The caller also wants the *route*: all steps until the broker serves.
    WithRoute,
}

impl Observer for CheckProgressObserver {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        wait_for_draft_plan(handle, |_| Ok(()))
    }
}

impl CheckObserver for CheckProgressObserver {
    fn wants_step(&self) -> bool {
        matches!(self, Self::WithRoute)
    }

    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        matches!(self, Self::WithRoute).then(BTreeSet::new)
    }
}
