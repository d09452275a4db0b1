//! Builds the commands that krescue suggests next. Each can be pasted, and finds the same broker and state dir again.

use std::path::{Path, PathBuf};

use super::request::Request;
use crate::engine::{JobSpec, PlanStore};
use crate::host::chosen_node;
use crate::ops::Context;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::command_line::{command_of, short_hash};
use crate::settings::{SettingSource, Sourced, broker_login};
use crate::terms::{CommandLine, GlobalOptions, KafkaVersion};

/// Returns the options of this run that a new plan needs to come out the same.
///
/// Besides selecting the broker, they name the running cluster, which is a source of settings and of evidence.
pub(crate) fn planning_options(context: &Context) -> GlobalOptions {
    let options = context.bootstrap.iter().fold(repeated_options(context), GlobalOptions::bootstrap);
    let options = if broker_login::is_requested() { options.broker_login() } else { options };
    context.command_config.iter().map(|file| file.display()).fold(options, GlobalOptions::command_config)
}

/// Returns [`planning_options`] as words, for a process that krescue starts itself.
pub(crate) fn global_arguments(context: &Context) -> Vec<String> {
    planning_options(context).arguments()
}

/// Returns the options of this run that another inspection needs.
pub(crate) fn repeated_options(context: &Context) -> GlobalOptions {
    let settings = &context.settings;
    let options = with_version(context, flag(settings.kafka_version.as_ref()).copied());
    path(settings.topic_config.as_ref()).fold(options, GlobalOptions::topic_config)
}

/// Returns only the options that select the broker and the state dir.
pub(crate) fn location_options(context: &Context) -> GlobalOptions {
    let settings = &context.settings;
    let options = path(settings.config.as_ref()).fold(GlobalOptions::default(), GlobalOptions::config);
    let options = chosen_node().into_iter().fold(options, GlobalOptions::node);
    let options = path(settings.state_dir.as_ref()).fold(options, GlobalOptions::state_dir);
    flag(settings.log_dirs.as_ref()).into_iter().map(|dirs| join(dirs)).fold(options, GlobalOptions::log_dirs)
}

fn with_version(context: &Context, version: Option<KafkaVersion>) -> GlobalOptions {
    version.into_iter().fold(location_options(context), GlobalOptions::kafka_version)
}

fn path(setting: Option<&Sourced<PathBuf>>) -> impl Iterator<Item = std::path::Display<'_>> {
    flag(setting).into_iter().map(|path| path.display())
}

/// Returns the command that applies the stored `plan` of `request`.
pub(crate) fn apply_command(context: &Context, request: &Request, plan: &RecoveryPlan, hash: &str) -> String {
    let version = if plan.needs_kafka_version() { flag(context.settings.kafka_version.as_ref()) } else { None };
    request.subcommand().with(&with_version(context, version.copied())).apply_hash(short_hash(hash)).to_string()
}

/// Returns the command that shows how the applied plan `hash` would be undone.
pub(crate) fn undo_command(context: &Context, hash: &str) -> String {
    CommandLine::undo().plan(short_hash(hash)).with(&location_options(context)).to_string()
}

/// Returns the command that moves a partition back, if `plan` is a single move.
pub(crate) fn move_back_command(context: &Context, plan: &RecoveryPlan) -> Option<String> {
    let moves = plan.partitions().filter(|log| matches!(log.verdict, Verdict::Move(_)));
    if moves.count() > 1 || plan.evacuation().is_some() {
        return None;
    }
    plan.log_dirs.iter().find_map(|dir| {
        let log = dir.partitions.iter().find(|log| matches!(log.verdict, Verdict::Move(_)))?;
        Some(
            CommandLine::move_replica()
                .partition(&log.dir_name)
                .to(&dir.path)
                .with(&location_options(context))
                .to_string(),
        )
    })
}

/// Returns the command that resumes the interrupted apply of `plan`.
pub(crate) fn resume_command(context: &Context, plan: &RecoveryPlan, hash: &str) -> String {
    // The stored copy of the plan may have been made with a guess, which the interrupted apply had confirmed.
    let is_guess = plan.needs_kafka_version() && plan.is_version_guessed;
    let options = with_version(context, is_guess.then_some(plan.kafka_version));
    command_of(plan).with(&options).apply_hash(short_hash(hash)).to_string()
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
    let setting = setting.filter(|setting| matches!(setting.source, SettingSource::Flag { .. }))?;
    Some(&setting.value)
}
