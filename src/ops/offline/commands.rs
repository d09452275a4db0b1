//! Builds the commands that krescue suggests next. Each can be pasted, and finds the same broker and state dir again.

use std::fmt::{Display, Write as _};
use std::path::{Path, PathBuf};

use super::request::Request;
use crate::engine::{JobSpec, PlanStore};
use crate::ops::Context;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::command_line::{move_words, short_hash, subcommand_of};
use crate::settings::{Source, Sourced};
use crate::terms::shell::{self, option};

/// Returns the global options of this run that another plan needs to come out the same.
pub(crate) fn global_arguments(context: &Context) -> Vec<String> {
    let command_config = context.command_config.as_ref();
    let mut words = inspection_arguments(context);
    words.extend(given("--bootstrap", context.bootstrap.as_ref()));
    words.extend(given("--command-config", command_config.map(|it| it.display())));
    words
}

fn inspection_arguments(context: &Context) -> Vec<String> {
    let settings = &context.settings;
    let topic_config = flag(settings.topic_config.as_ref());
    let mut words = location_arguments(context);
    words.extend(given("--kafka-version", flag(settings.kafka_version.as_ref())));
    words.extend(given("--topic-config", topic_config.map(|it| it.display())));
    words
}

fn location_arguments(context: &Context) -> Vec<String> {
    let settings = &context.settings;
    let path = |setting| flag::<PathBuf>(setting).map(|it| it.display());
    let mut words = given("--config", path(settings.config.as_ref()));
    words.extend(given("--state-dir", path(settings.state_dir.as_ref())));
    words.extend(given("--log-dirs", flag(settings.log_dirs.as_ref()).map(|dirs| join(dirs))));
    words
}

fn given(name: &str, value: Option<impl Display>) -> Vec<String> {
    value.map_or_else(Vec::new, |value| option(name, value))
}

/// Quotes arguments for a shell, each with a leading space.
fn spaced(words: &[String]) -> String {
    words.iter().fold(String::new(), |line, word| line + " " + &shell::quote(word))
}

/// Returns the flags of this run that a new plan needs, each with a leading space.
///
/// Besides selecting the broker, they name the running cluster, which is a source of settings and of evidence.
pub(crate) fn planning_options(context: &Context) -> String {
    spaced(&global_arguments(context))
}

/// Returns the flags of this run that another inspection needs, each with a leading space.
pub(crate) fn repeated_options(context: &Context) -> String {
    spaced(&inspection_arguments(context))
}

/// Returns only the flags that select the broker and the state dir, each with a leading space.
pub(crate) fn location_options(context: &Context) -> String {
    spaced(&location_arguments(context))
}

/// Returns the command that applies the stored `plan` of `request`.
pub(crate) fn apply_command(context: &Context, request: &Request, plan: &RecoveryPlan, hash: &str) -> String {
    let mut line = format!("krescue{}", location_options(context));
    if plan.needs_kafka_version() {
        let given = flag(context.settings.kafka_version.as_ref());
        push(&mut line, "--kafka-version", given);
    }
    let words = shell::join(request.subcommand());
    format!("{line} {words} --apply --yes {}", short_hash(hash))
}

/// Returns the command that shows how the applied plan `hash` would be undone.
pub(crate) fn undo_command(context: &Context, hash: &str) -> String {
    format!("krescue{} undo {}", location_options(context), short_hash(hash))
}

/// Returns the command that moves a partition back, if `plan` is a single move.
pub(crate) fn move_back_command(context: &Context, plan: &RecoveryPlan) -> Option<String> {
    let moves = plan.partitions().filter(|log| matches!(log.verdict, Verdict::Move(_)));
    if moves.count() > 1 || plan.evacuation().is_some() {
        return None;
    }
    plan.log_dirs.iter().find_map(|dir| {
        let log = dir.partitions.iter().find(|log| matches!(log.verdict, Verdict::Move(_)))?;
        let words = move_words(&log.dir_name, &dir.path);
        Some(format!("krescue{} {words}", location_options(context)))
    })
}

/// Returns the command that resumes the interrupted apply of `plan`.
pub(crate) fn resume_command(context: &Context, plan: &RecoveryPlan, hash: &str) -> String {
    let mut line = format!("krescue{}", location_options(context));
    // The stored copy of the plan may have been made with a guess, which the interrupted apply had confirmed.
    let is_guess = plan.needs_kafka_version() && plan.has_guessed_version();
    push(&mut line, "--kafka-version", is_guess.then_some(plan.kafka_version));
    format!("{line} {} --apply --yes {}", subcommand_of(plan), short_hash(hash))
}

/// Explains how to resume or undo a job whose process was killed.
pub(crate) fn killed_job_advice(context: &Context, state_dir: &Path, spec: &JobSpec) -> String {
    let killed = "The job's process was killed.";
    let Ok(stored) = PlanStore::new(state_dir).find(&spec.plan) else {
        let hash = short_hash(&spec.plan);
        return format!("{killed} Its plan {hash} cannot be read, so make a new plan.");
    };
    let resume = resume_command(context, &stored.plan, &stored.hash);
    if !stored.plan.keeps_backup() {
        return format!("{killed} Resume it with `{resume}`.");
    }
    let undo = undo_command(context, &stored.hash);
    format!("{killed} Resume it with `{resume}`, or undo it with `{undo}`.")
}

/// Returns paths as a comma-separated list.
pub(super) fn join(dirs: &[PathBuf]) -> String {
    let names: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
    names.join(",")
}

/// Returns the value of a setting if a flag set it. Other sources apply to the next command by themselves.
pub(super) fn flag<T>(setting: Option<&Sourced<T>>) -> Option<&T> {
    let setting = setting.filter(|it| matches!(it.source, Source::Flag { .. }))?;
    Some(&setting.value)
}

fn push(line: &mut String, name: &str, value: Option<impl Display>) {
    if let Some(value) = value {
        let _ = write!(line, " {}", shell::quote_option(name, value));
    }
}
