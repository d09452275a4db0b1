//! Asks the operator to confirm a change. The higher the risk, the more has to be typed.
//!
//! Input that was typed before the question is discarded, and anything but the expected phrase means no.

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use rustix::termios::{QueueSelector, tcflush};

use super::args::ApplyArgs;
use super::output::{self, danger};
use crate::ops::offline::gate::check_may_change;
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::confirm::Phrase;
use crate::present::review::PlanReview;

/// Checks whether a person can answer. The question goes to standard error, and the answer comes from standard input.
pub(super) fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Prints the warning about a plan's loss, and asks for the answer that its risk requires: `y`, or an exact phrase.
pub(super) fn ask_to_apply(review: &PlanReview<'_>, host: &str) -> Result<(), OpError> {
    let confirmation = review.confirmation(host);
    let question = match (&confirmation.phrase, &confirmation.meaning) {
        (Phrase::Yes, _) => "Apply this plan? y/N ".to_owned(),
        (Phrase::Exactly(text), None) => format!("Type \"{text}\" to apply this plan: "),
        (Phrase::Exactly(text), Some(meaning)) => format!("Type \"{text}\" ({meaning}) to apply this plan: "),
    };
    let warning = review.warning().map(|warning| danger(warning).to_string());
    let question = output::join_lines(warning.into_iter().chain([question]));
    prompt(&question, |answer| confirmation.accepts(answer))
}

/// Asks `question`, and refuses unless the answer is one of `phrases`.
pub(super) fn ask_for_phrase(question: &str, phrases: &[&str]) -> Result<(), OpError> {
    prompt(question, |answer| phrases.iter().any(|phrase| Phrase::Exactly((*phrase).to_owned()).accepts(answer)))
}

fn prompt(question: &str, accepts: impl FnOnce(&str) -> bool) -> Result<(), OpError> {
    let mut err = output::stderr();
    // This fails if the input is not a terminal, and then nothing was typed ahead.
    let _ = tcflush(io::stdin(), QueueSelector::IFlush);
    write!(err, "{question}")?;
    err.flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    if !answer.ends_with('\n') {
        writeln!(err)?;
    }
    output::status_line::question_answered();
    if accepts(&answer) {
        return Ok(());
    }
    Err(OpError::refused("the change was not confirmed").code(ErrorCode::NotConfirmed).hint("Nothing was changed."))
}

/// Refuses `--apply` if the host's policy forbids it or it cannot be confirmed. `like_kafka` is `--like-kafka`.
pub(super) fn check_apply_allowed(
    context: &Context,
    command: &str,
    apply_args: &ApplyArgs,
    like_kafka: bool,
) -> Result<(), OpError> {
    let policy = &context.settings.policy;
    let yes_to_all_ban = if apply_args.yes_to_all { policy.forbids_yes_to_all() } else { None };
    let like_kafka_ban = if like_kafka { policy.forbids_like_kafka() } else { None };
    check_may_change(context, command, yes_to_all_ban.or(like_kafka_ban))?;
    if apply_args.yes.is_none() && !apply_args.yes_to_all {
        check_can_ask()?;
    }
    Ok(())
}

/// Refuses a change that needs a confirmation if there is no terminal to ask on.
pub(super) fn check_can_ask() -> Result<(), OpError> {
    if can_ask() {
        return Ok(());
    }
    Err(OpError::refused("there is no terminal to confirm on")
        .code(ErrorCode::NoTerminal)
        .hint("Review the plan without --apply, then apply it with --apply --yes HASH.")
        .hint("To skip the confirmation in a script, add --yes-to-all."))
}
