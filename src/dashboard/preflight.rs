//! Runs the preflight rules on request, in a thread. Unlike the automatic check, it tries the ports and the controllers.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use crate::app::Event;
use crate::engine::{DirProgress, Progress, StartupReadProgress};
use crate::log::Severity;
use crate::ops::Context;
use crate::ops::broker::facts::list_log_dirs;
use crate::ops::broker::{Candidate, Inspection, ReadWhileRunning};
use crate::ops::preflight::{Ports, startup_facts_with_progress};
use crate::ops::startup::last_stop::problems_and_last_stop;
use crate::plan::preflight::{Problem, StartupFacts};

use super::clock::now;
use super::inspect::{Message, rules_event};
use super::listing::add_problems;

/// How often the progress is reported.
const TICK: Duration = Duration::from_millis(200);

/// Starts the rules. For a running broker they describe its next startup. The returned counters can stop them.
pub(super) fn preflight(
    context: &Arc<Context>,
    candidate: Candidate,
    shows_progress: bool,
    messages: &UnboundedSender<Message>,
) -> Arc<StartupReadProgress> {
    let read = Arc::new(StartupReadProgress::default());
    let preflight = Preflight {
        context: Arc::clone(context),
        messages: messages.clone(),
        read: Arc::clone(&read),
        shows_progress,
    };
    std::thread::spawn(move || preflight.run(candidate));
    read
}

struct Preflight {
    context: Arc<Context>,
    messages: UnboundedSender<Message>,
    read: Arc<StartupReadProgress>,
    shows_progress: bool,
}

impl Preflight {
    fn run(&self, candidate: Candidate) {
        let beside = ReadWhileRunning::StructureOnly;
        let mut inspection = match Inspection::of_any_state(&self.context, candidate, beside) {
            Ok(inspection) => inspection,
            Err(error) => return self.emit(Event::PlanFailed(error.to_string())),
        };
        if inspection.presence.is_down() {
            inspection.read_zookeeper(&self.context);
        }
        let facts = self.facts(&inspection);
        if self.read.is_stopped() {
            return self.emit(Event::PlanCancelled);
        }
        let (problems, _) = problems_and_last_stop(&self.context, &inspection, &facts);
        match list_log_dirs(&self.context, &inspection) {
            Ok(mut listed) => {
                add_problems(&mut listed, &problems);
                self.emit(Event::Listed(listed));
            }
            Err(error) => self.emit(Event::ListFailed(error.sentence())),
        }
        let count = |severity| {
            let is_of_it = |problem: &&Problem| problem.finding.severity == severity;
            problems.iter().filter(is_of_it).count() as u64
        };
        let counts = [Severity::Fatal, Severity::Loss, Severity::Warning].map(count);
        if inspection.presence.is_down() {
            self.emit(rules_event(&inspection, problems));
        }
        self.emit(Event::Preflight(counts));
    }

    /// Gathers the facts that the rules need, and reports the progress meanwhile.
    fn facts(&self, inspection: &Inspection) -> StartupFacts {
        let ports = Ports::Try.if_stopped(&inspection.presence);
        std::thread::scope(|scope| {
            let gathering = scope.spawn(|| {
                startup_facts_with_progress(&self.context, inspection, ports, &self.read)
            });
            while !gathering.is_finished() {
                self.report_progress();
                std::thread::sleep(TICK);
            }
            self.report_progress();
            match gathering.join() {
                Ok(facts) => facts,
                Err(panic) => std::panic::resume_unwind(panic),
            }
        })
    }

    fn report_progress(&self) {
        if !self.shows_progress {
            return;
        }
        let (logs_done, logs_total) = self.read.logs();
        let all = DirProgress {
            logs_done,
            logs_total,
            ..DirProgress::default()
        };
        self.emit(Event::Progress {
            progress: Progress {
                dirs: vec![all],
                ..Progress::default()
            },
            at: now(),
        });
    }

    /// Sends an event. That fails only after the dashboard has closed.
    fn emit(&self, event: Event) {
        let _ = self.messages.send(Message::Event(event));
    }
}
