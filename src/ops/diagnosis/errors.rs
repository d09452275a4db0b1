//! Reports the errors in the log of a running broker, with the steps of their signatures.

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::observe::server_log::{CauseKind, Level, LoggedError, Symptoms};
use crate::present::startup::remedy::remedy;
use crate::present::text::{sentence, with_period};
use crate::terms::CommandLine;

/// A client that has been silent for this many ms has given up or was corrected.
const MAX_SILENCE_MS: i64 = 300_000;
/// The number of different errors that are reported from one log.
const MAX_ERRORS: usize = 3;

pub(super) fn tls_on_plaintext(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    let error = facts.log.error(CauseKind::TlsOnPlaintext);
    let ongoing = error.filter(|error| error.times.is_ongoing(facts.now, MAX_SILENCE_MS));
    ongoing.and_then(known).into_iter().collect()
}

/// Reports a coordinator that serves with a part of its state. Kafka logs that once, and does not load it again.
pub(super) fn coordinator_state(facts: &RunningFacts<'_>) -> Vec<Diagnosis> {
    Vec::from_iter(facts.log.error(CauseKind::CoordinatorState).and_then(known))
}

/// Returns the known errors, newest first. Without any, it quotes the newest unknown one.
pub(super) fn in_log(log: &Symptoms) -> Vec<Diagnosis> {
    let mut found: Vec<_> = log.errors.iter().rev().filter_map(known).collect();
    found.dedup_by(|a, b| a.step == b.step);
    found.truncate(MAX_ERRORS);
    if found.is_empty() {
        let unknown = log.errors.iter().rfind(|error| error.level > Level::Warn);
        let step = format!("krescue does not know this error. On the broker's host, run: {}", CommandLine::status());
        found.extend(unknown.map(|error| quoted(error, Harm::Note, &step)));
    }
    found
}

fn known(error: &LoggedError) -> Option<Diagnosis> {
    let harm = if error.level > Level::Warn { Harm::Outage } else { Harm::Note };
    Some(quoted(error, harm, &sentence(remedy(&error.text)?)))
}

fn quoted(error: &LoggedError, harm: Harm, step: &str) -> Diagnosis {
    let times = match error.times.count() {
        1 => String::new(),
        count => format!(" {count} times"),
    };
    Diagnosis::new("logged_error", harm, with_period(&format!("Kafka logged{times}: {}", error.text)), step)
}
