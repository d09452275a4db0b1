//! Builds the command line of a `Request` for a stopped broker, and of what krescue suggests next: apply, resume, undo.
//!
//! Each can be pasted, and finds the same broker and state dir again. A long list of partitions is kept in the state
//! dir as a *saved list*, which a command names as `@HASH`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::context::dir_list;
use crate::engine::{JobSpec, PlanStore};
use crate::host::chosen_node;
use crate::host::names::{self, topic_arguments};
use crate::ops::Context;
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::{BackupChoice, RowName};
use crate::plan::metadata::MetadataMethod;
use crate::plan::salvage::{SalvageChoices, TransactionOutcome};
use crate::plan::{OnLoss, RecoveryPlan, Verdict};
use crate::present::cleanup::cleanup_command;
use crate::present::command_line::{command_of, hand_over_value, short_hash, truncate_command};
use crate::present::offline::repair_options::option_name;
use crate::present::offline::request::{
    MetadataAction, MetadataInputs, REST_BEST, RecoverRequest, Request, UnnamedPartitions,
};
use crate::settings::{QuarantineSetting, SettingSource, Sourced, broker_login};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Evacuate, MetadataPlan, Recover, Salvage, Verify};
use crate::terms::{CommandLine, GlobalOptions, KafkaVersion, TopicPartition};

impl Request {
    /// Returns the partitions that its command names. If they are many, it names their saved list instead.
    pub(crate) fn named_partitions(&self) -> BTreeSet<TopicPartition> {
        match self {
            Self::Recover(recovery) => recovery.set_aside_partitions(),
            Self::RebuildIndexes(partitions, _) => partitions.iter().cloned().collect(),
            Self::Cleanup(cleanup) => names::partitions_moved_by(&cleanup.choices.rows),
            _ => BTreeSet::new(),
        }
    }

    pub(crate) fn arguments(&self, context: &Context) -> Vec<String> {
        self.command_line(context).arguments()
    }

    /// Returns the command that makes the same plan again, without `--apply`.
    pub(crate) fn command_line(&self, context: &Context) -> CommandLine {
        let line = self.subcommand_with_choices().with(&planning_options(context));
        let refuses_backup = matches!(self, Self::Cleanup(cleanup) if cleanup.backup == BackupChoice::None);
        match value_of_flag(context.settings.quarantine.as_ref()) {
            Some(place) if self.takes_quarantine() && !refuses_backup => line.quarantine(quarantine_argument(place)),
            _ => line,
        }
    }

    /// Returns the subcommand with the arguments that say what it works on. With these, it accepts the hash of its plan.
    pub(crate) fn subcommand(&self) -> CommandLine {
        match self {
            Self::Recover(recovery) => recovery.subcommand().build(),
            Self::Truncate { partition, target, .. } => truncate_command(partition, *target).build(),
            Self::Salvage(partition, _) => CommandLine::salvage().partition(partition).build(),
            Self::Fix => CommandLine::preflight().fix().build(),
            Self::RebuildIndexes(..) => CommandLine::verify().fix().build(),
            Self::Cleanup(cleanup) => {
                let mut cleanup = cleanup.clone();
                if let Some(name) = names::saved_list_name(&self.named_partitions()) {
                    cleanup.choices.rows = vec![RowName::Move(name)];
                }
                cleanup_command(&cleanup).build()
            }
            Self::Move { partition, to } => CommandLine::move_replica().partition(partition).to(to).build(),
            Self::Evacuate(request) => request.subcommand().build(),
            Self::Undo(plan) => CommandLine::undo().plan(short_hash(plan)).build(),
            Self::AcceptLoss | Self::Balance { .. } | Self::Metadata(..) => self.subcommand_kind().into(),
        }
    }

    /// Returns [`Self::subcommand`] with the options that shape the plan.
    fn subcommand_with_choices(&self) -> CommandLine {
        match self {
            Self::Recover(recovery) => recovery
                .subcommand()
                .each(recovery.hand_over, |line, mode| line.hand_over(hand_over_value(mode)))
                .when(recovery.like_kafka, Builder::<Recover>::like_kafka)
                .each(&recovery.from, |line, dir| line.from(dir.display()))
                .each(recovery.decision_values(), Builder::<Recover>::decide)
                .build(),
            Self::Truncate { partition, target, hand_over } => truncate_command(partition, *target)
                .each(*hand_over, |line, mode| line.hand_over(hand_over_value(mode)))
                .build(),
            Self::Salvage(partition, choices) => salvage_command(partition, choices),
            Self::Evacuate(request) => request
                .subcommand()
                .each(&request.from, |line, dir| line.from(dir.display()))
                .when(request.no_other_copy, Builder::<Evacuate>::no_other_copy)
                .build(),
            Self::RebuildIndexes(partitions, _) => add_partitions(CommandLine::verify().fix(), partitions).build(),
            Self::Balance { tolerance } if *tolerance != DEFAULT_TOLERANCE => {
                CommandLine::balance().tolerance(tolerance.to_string()).build()
            }
            Self::Metadata(action, sources) => metadata_command(*action, sources),
            _ => self.subcommand(),
        }
    }
}

impl RecoverRequest {
    /// Returns the values of `--decide`, such as `orders-0=salvage`. For brevity, `rest=best` replaces the decisions
    /// that krescue found best, and a saved list names the replicas that are *set aside* (moved to the quarantine).
    fn decision_values(&self) -> Vec<String> {
        let mut spelled_out: Vec<_> = self.decisions.iter().collect();
        let decided: BTreeSet<_> = self.decisions.iter().map(|(partition, _)| partition).collect();
        // `rest=best` would be wrong if the operator has removed one of those decisions in the dashboard's form.
        if let UnnamedPartitions::Found(best) = &self.unnamed
            && best.keys().all(|partition| decided.contains(partition))
        {
            spelled_out.retain(|(partition, choice)| best.get(partition) != Some(choice));
        }
        let has_rest = self.unnamed == UnnamedPartitions::Best || spelled_out.len() < self.decisions.len();
        let set_aside = names::saved_list_name(&self.set_aside_partitions());
        spelled_out.retain(|(_, choice)| set_aside.is_none() || *choice != OnLoss::SetAside);
        let set_aside = set_aside.map(|list| format!("{list}={}", option_name(OnLoss::SetAside)));
        let values = spelled_out.iter().map(|(partition, choice)| format!("{partition}={}", option_name(*choice)));
        values.chain(set_aside).chain(has_rest.then(|| REST_BEST.to_owned())).collect()
    }

    fn set_aside_partitions(&self) -> BTreeSet<TopicPartition> {
        let chosen = self.decisions.iter().filter(|(_, choice)| *choice == OnLoss::SetAside);
        chosen.map(|(partition, _)| partition.clone()).collect()
    }

    fn subcommand(&self) -> Builder<Recover> {
        let (names, list) = partition_arguments(&self.partitions);
        CommandLine::recover()
            .when(self.distrusts_marker, Builder::<Recover>::distrust_marker)
            .each(names, Builder::<Recover>::name)
            .each(list, Builder::<Recover>::partition)
    }
}

pub(crate) fn resume_verification(context: &Context, partitions: &[TopicPartition]) -> CommandLine {
    let line = add_partitions(CommandLine::verify(), partitions);
    let place = value_of_flag(context.settings.quarantine.as_ref()).map(quarantine_argument);
    line.each(place, Builder::<Verify>::quarantine).resume().with(&planning_options(context))
}

fn add_partitions(line: Builder<Verify>, partitions: &[TopicPartition]) -> Builder<Verify> {
    let (names, list) = partition_arguments(partitions);
    line.each(names, Builder::<Verify>::name).each(list, Builder::<Verify>::partition)
}

fn salvage_command(partition: &TopicPartition, choices: &SalvageChoices) -> CommandLine {
    let decisions = choices.transactions.iter().map(|(first, outcome)| match outcome {
        TransactionOutcome::Commit => format!("{first}=commit"),
        TransactionOutcome::Abort => format!("{first}=abort"),
    });
    CommandLine::salvage()
        .partition(partition)
        .each(&choices.from, |line, dir| line.from(dir.display()))
        .when(choices.no_other_copy, Builder::<Salvage>::no_other_copy)
        .when(choices.accepts_large_correction, Builder::<Salvage>::accept_large_correction)
        .when(choices.keeps_ambiguous, Builder::<Salvage>::keep_ambiguous)
        .when(choices.drops_ambiguous, Builder::<Salvage>::drop_ambiguous)
        .each(decisions, Builder::<Salvage>::transaction)
        .build()
}

fn metadata_command(action: MetadataAction, sources: &MetadataInputs) -> CommandLine {
    let line = match action.method() {
        _ if action == (MetadataAction::Repair { refetch: true }) => CommandLine::metadata_repair().refetch(),
        MetadataMethod::Rebuild => CommandLine::metadata_rebuild(),
        MetadataMethod::SingleVoter => CommandLine::metadata_quorum(),
        _ => CommandLine::metadata_repair(),
    };
    line.each(&sources.from, |line, dir| line.from(dir.display()))
        .each(&sources.facts, |line, file| line.facts(file.display()))
        .each(&sources.backup, |line, file| line.backup(file.display()))
        .each(&sources.features, |line, (name, level)| line.feature(format!("{name}={level}")))
        .when(sources.allow_missing, Builder::<MetadataPlan>::allow_missing)
        .when(sources.assume_stopped, Builder::<MetadataPlan>::assume_stopped)
        .when(sources.trust_settings, Builder::<MetadataPlan>::trust_settings)
        .build()
}

fn quarantine_argument(place: &QuarantineSetting) -> String {
    match place {
        QuarantineSetting::Dir(dir) => dir.display().to_string(),
        QuarantineSetting::Disabled => "none".to_owned(),
    }
}

/// Returns the positional names that select `partitions`, or else the value of `--partition`.
fn partition_arguments(partitions: &[TopicPartition]) -> (Vec<String>, Option<String>) {
    if partitions.is_empty() {
        return (Vec::new(), None);
    }
    let saved = names::saved_list_name(&partitions.iter().cloned().collect());
    if let Some(names) = saved.map(|name| vec![name]).or_else(|| topic_arguments(partitions)) {
        return (names, None);
    }
    let names: Vec<String> = partitions.iter().map(ToString::to_string).collect();
    (Vec::new(), Some(names.join(",")))
}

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

/// Returns the options of this run that another inspection needs: the location, Kafka's version, and topic settings.
pub(crate) fn repeated_options(context: &Context) -> GlobalOptions {
    let settings = &context.settings;
    let options = location_and_version(context, value_of_flag(settings.kafka_version.as_ref()).copied());
    path_from_flag(settings.topic_config_file.as_ref()).fold(options, GlobalOptions::topic_config)
}

/// Returns only the options that select the broker and the state dir.
pub(crate) fn location_options(context: &Context) -> GlobalOptions {
    let settings = &context.settings;
    let options = path_from_flag(settings.config_file.as_ref()).fold(GlobalOptions::default(), GlobalOptions::config);
    let options = chosen_node().into_iter().fold(options, GlobalOptions::node);
    let options = path_from_flag(settings.state_dir.as_ref()).fold(options, GlobalOptions::state_dir);
    value_of_flag(settings.log_dirs.as_ref())
        .into_iter()
        .map(|dirs| dir_list(dirs))
        .fold(options, GlobalOptions::log_dirs)
}

fn location_and_version(context: &Context, version: Option<KafkaVersion>) -> GlobalOptions {
    version.into_iter().fold(location_options(context), GlobalOptions::kafka_version)
}

fn path_from_flag(setting: Option<&Sourced<PathBuf>>) -> impl Iterator<Item = std::path::Display<'_>> {
    value_of_flag(setting).into_iter().map(|path| path.display())
}

/// Returns the command that applies the stored plan `hash`. It repeats `--kafka-version` if the plan depends on it.
pub(crate) fn apply_command(context: &Context, request: &Request, plan: &RecoveryPlan, hash: &str) -> String {
    let version =
        if plan.needs_kafka_version() { value_of_flag(context.settings.kafka_version.as_ref()) } else { None };
    request.subcommand().with(&location_and_version(context, version.copied())).apply_hash(short_hash(hash)).to_string()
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
        let command = CommandLine::move_replica().partition(&log.dir_name).to(&dir.path);
        Some(command.with(&location_options(context)).to_string())
    })
}

pub(crate) fn resume_command(context: &Context, plan: &RecoveryPlan, hash: &str) -> String {
    // The stored copy of the plan may have been made with a guess, which the interrupted apply had confirmed.
    let is_guess = plan.needs_kafka_version() && plan.is_version_guessed;
    let options = location_and_version(context, is_guess.then_some(plan.kafka_version));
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

/// Returns the value of a setting if a flag set it. Other sources apply to the next command by themselves.
pub(super) fn value_of_flag<T>(setting: Option<&Sourced<T>>) -> Option<&T> {
    let setting = setting.filter(|setting| matches!(setting.source, SettingSource::Flag { .. }))?;
    Some(&setting.value)
}
