//! Judges the failures of a stopped broker's systemd unit, which Kafka's log does not show.

use jiff::tz::TimeZone;

use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::host::Host;
use crate::host::last_run::{journal_of, modified_at};
use crate::host::launch::BrokerService;
use crate::observe::{TimedPhase, UnitHistory, UnitState, UnitTimeout};
use crate::plan::preflight::{Problem, StartupFacts};
use crate::present::startup::last_stop::LastStop;
use crate::present::startup::unit_failure;
use crate::terms::Timestamp;

/// The journal's times can differ by this many ms from those of timers and files.
const SLACK_MS: u32 = 1000;

/// What systemd knows about the broker's unit.
pub(super) struct UnitFailures {
    state: UnitState,
    history: Option<UnitHistory>,
}

impl UnitFailures {
    /// Returns `None` unless a running systemd starts the broker.
    pub(super) fn read(host: &Host) -> Option<Self> {
        if matches!(
            host.launch.service,
            Some(BrokerService::Supervisord(_) | BrokerService::Container(..) | BrokerService::Pod(_))
        ) {
            return None;
        }
        // A unit's command is unclear if it comes from a missing environment file. A script is named by its path.
        let unclear = host.launch.unclear_service.as_ref().filter(|name| !name.contains(['/', ' ']));
        let state = UnitState::of(host.candidate.unit.as_ref().or(unclear)?)?;
        Some(Self { history: state.history(), state })
    }

    /// Returns what is in the way of the next start, in the order in which systemd meets it.
    pub(super) fn obstacles(&self) -> Vec<Problem> {
        let state = &self.state;
        let history = self.history.as_ref();
        let unit = self.state.name();
        let broken = state.broken_dependencies().into_iter();
        let mut problems: Vec<_> = broken.map(|(other, fault)| unit_failure::dependency(unit, &other, fault)).collect();
        let refused_at = history.and_then(|history| history.refused_at);
        if state.was_refused(history) && refused_at.is_none_or(|at| state.is_in_limit_interval(at)) {
            problems.push(unit_failure::start_limit(unit));
        }
        for file in state.missing_files() {
            problems.push(unit_failure::missing_file(unit, &file, state.possible_provider().as_deref()));
        }
        if history.is_none() && state.has_timed_out() {
            problems.push(unit_failure::unexplained_timeout(unit));
        }
        problems
    }

    /// Returns the problem of a timeout that is still as short. The timeout also becomes the last `stop`, unless that is a
    /// failure too, or the server log was written later (`logged_at`).
    pub(super) fn timeout(
        &self,
        facts: &StartupFacts,
        logged_at: Option<Timestamp>,
        stop: &mut LastStop,
    ) -> Option<Problem> {
        let timeout = self.history.as_ref()?.timeout.filter(|timeout| !has_closed_logs(facts, *timeout))?;
        let limit = self.state.timeout_ms(timeout.phase);
        let remains = limit.is_some_and(|ms| ms <= timeout.waited_ms() + u64::from(SLACK_MS));
        let problem = unit_failure::timed_out(self.state.name(), timeout, &TimeZone::system());
        if stop.problem.is_none() && logged_at.is_none_or(|at| at.0 <= timeout.at.0 + i64::from(SLACK_MS)) {
            stop.set_timeout(timeout, journal_of(self.state.name()), &problem, remains);
        }
        remains.then_some(problem)
    }
}

/// Checks whether Kafka finished its shutdown in time, so that the kill did no harm.
fn has_closed_logs(facts: &StartupFacts, timeout: UnitTimeout) -> bool {
    let mut dirs = facts.dirs.iter().filter(|dir| dir.has_logs);
    timeout.phase == TimedPhase::Stop
        && dirs.all(|dir| {
            modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER))
                .is_some_and(|at| (timeout.began..=timeout.at).contains(&at))
        })
}
