//! The offline operations, and the command line of each.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::commands::{flag, planning_options};
use super::evacuation::EvacuationRequest;
use crate::engine::WrongIndex;
use crate::host::names::{self, topic_arguments};
use crate::ops::Context;
use crate::ops::metadata::MetadataInputs;
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::{Choices, RowName};
use crate::plan::metadata::MetadataMethod;
use crate::plan::salvage::{SalvageChoices, TransactionOutcome};
use crate::plan::{HandOver, OnLoss, PartitionPlan, PlanKind, TruncationTarget};
use crate::present::cleanup::cleanup_command;
use crate::present::cleanup::request::{BackupChoice, CleanupRequest};
use crate::present::command_line::{hand_over_value, short_hash, truncation};
use crate::present::offline::repair_options::option_name;
use crate::settings::QuarantineSetting;
use crate::terms::command_line::grammar::{Cleanup, Evacuate, MetadataPlan, Recover, Salvage, Verify};
use crate::terms::command_line::{Builder, Subcommand};
use crate::terms::{CommandLine, TopicPartition};

/// An operation on the log dirs of a broker. The backup and the sources of facts come from the [`Context`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Request {
    Recover(RecoverRequest),
    Truncate {
        partition: TopicPartition,
        target: TruncationTarget,
        hand_over: Option<HandOver>,
    },
    Salvage(TopicPartition, SalvageChoices),
    /// Repairs the problems that the preflight rules find.
    Fix,
    /// Rebuilds the indexes that a verification of these partitions found wrong. No partitions means all.
    RebuildIndexes(Vec<TopicPartition>, BTreeSet<WrongIndex>),
    /// Accepts the losses that have already happened.
    AcceptLoss,
    Cleanup {
        request: CleanupRequest,
        choices: Choices,
        /// Whether a running broker has taken the log dir offline.
        beside_broker: bool,
    },
    Move {
        partition: TopicPartition,
        to: String,
    },
    Balance {
        tolerance: u8,
    },
    /// Copies a log dir off a failing disk, or salvages the copies.
    Evacuate(EvacuationRequest),
    Metadata(MetadataAction, MetadataInputs),
    /// Undoes the applied plan whose hash starts with these digits.
    Undo(String),
}

/// The operator's choices for a recovery.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct RecoverRequest {
    pub(crate) hand_over: Option<HandOver>,
    /// No partitions means all.
    pub(crate) partitions: Vec<TopicPartition>,
    pub(crate) decisions: Vec<(TopicPartition, OnLoss)>,
    pub(crate) rest: Rest,
    /// Whether the partitions without a decision get Kafka's result.
    pub(crate) like_kafka: bool,
    /// Whether to recover as after a crash, even where a clean shutdown marker exists.
    pub(crate) distrusts_marker: bool,
    /// A copy of a partition or of the log dir, from which a salvage takes the damaged batches.
    pub(crate) from: Option<PathBuf>,
}

/// The value of `--decide` that gives each other damaged partition the option that loses the least.
pub(crate) const REST_BEST: &str = "rest=best";

/// What becomes of the damaged partitions that the operator has not named.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum Rest {
    #[default]
    Undecided,
    /// Planning finds the best option of each.
    Best,
    /// These are their best options. They are among the decisions, and a command need not list them.
    Found(BTreeMap<TopicPartition, OnLoss>),
}

impl RecoverRequest {
    /// Returns the values of `--decide`.
    fn decision_values(&self) -> Vec<String> {
        let mut listed: Vec<_> = self.decisions.iter().collect();
        let decided: BTreeSet<_> = self.decisions.iter().map(|(partition, _)| partition).collect();
        // The dashboard's form can take a decision back.
        if let Rest::Found(best) = &self.rest
            && best.keys().all(|partition| decided.contains(partition))
        {
            listed.retain(|(partition, choice)| best.get(partition) != Some(choice));
        }
        let has_rest = self.rest == Rest::Best || listed.len() < self.decisions.len();
        let set_aside = names::name_of(&self.set_aside());
        listed.retain(|(_, choice)| set_aside.is_none() || *choice != OnLoss::SetAside);
        let set_aside = set_aside.map(|list| format!("{list}={}", option_name(OnLoss::SetAside)));
        let values = listed.iter().map(|(partition, choice)| format!("{partition}={}", option_name(*choice)));
        values.chain(set_aside).chain(has_rest.then(|| REST_BEST.to_owned())).collect()
    }

    fn set_aside(&self) -> BTreeSet<TopicPartition> {
        let chosen = self.decisions.iter().filter(|decision| decision.1 == OnLoss::SetAside);
        chosen.map(|decision| decision.0.clone()).collect()
    }

    /// Returns the hand-over that applies if none is given: the marker wherever it fits.
    ///
    /// A marker covers a whole log dir. Under it, a partition whose damage is left in place is not recovered at all.
    pub(super) fn default_hand_over(&self) -> HandOver {
        let leaves_damage = self.decisions.iter().any(|(_, choice)| *choice == OnLoss::Leave);
        if leaves_damage || !self.partitions.is_empty() { HandOver::Verify } else { HandOver::Clean }
    }

    /// Sets the hand-over, or the default one where a marker does not fit.
    pub(crate) fn preferring(mut self, hand_over: HandOver) -> Self {
        let is_default = hand_over == HandOver::Clean || hand_over == self.default_hand_over();
        self.hand_over = if is_default { None } else { Some(hand_over) };
        self
    }

    /// Checks whether no decision names `log`.
    pub(crate) fn leaves_open(&self, log: &PartitionPlan) -> bool {
        !self.decisions.iter().any(|(partition, _)| Some(partition) == log.topic_partition.as_ref())
    }

    fn subcommand(&self) -> Builder<Recover> {
        let (names, list) = selection(&self.partitions);
        CommandLine::recover()
            .when(self.distrusts_marker, Builder::<Recover>::distrust_marker)
            .each(names, Builder::<Recover>::name)
            .each(list, Builder::<Recover>::partition)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MetadataAction {
    /// The repair that fits the node's role. With `refetch`, even an undamaged log is replaced.
    Repair {
        refetch: bool,
    },
    Rebuild,
    SingleVoter,
}

impl MetadataAction {
    /// Returns one of the methods that the action can choose. They all have the same command.
    fn method(self) -> MetadataMethod {
        match self {
            Self::Repair { .. } => MetadataMethod::Merge,
            Self::Rebuild => MetadataMethod::Rebuild,
            Self::SingleVoter => MetadataMethod::SingleVoter,
        }
    }
}

impl Request {
    pub(crate) fn command(&self) -> &'static str {
        self.kind_of_command().name()
    }

    fn kind_of_command(&self) -> Subcommand {
        match self {
            Self::Recover(_) => Subcommand::Recover,
            Self::Truncate { .. } => Subcommand::Truncate,
            Self::Salvage(..) => Subcommand::Salvage,
            Self::Fix => Subcommand::Preflight,
            Self::RebuildIndexes(..) => Subcommand::Verify,
            Self::AcceptLoss => Subcommand::AcceptLoss,
            Self::Cleanup { .. } => Subcommand::Cleanup,
            Self::Move { .. } => Subcommand::Move,
            Self::Balance { .. } => Subcommand::Balance,
            Self::Evacuate(_) => Subcommand::Evacuate,
            Self::Metadata(action, _) => action.method().subcommand(),
            Self::Undo(_) => Subcommand::Undo,
        }
    }

    /// Returns the kind of plan that answers the request; `None` for an undo, which has the kind of the undone plan.
    pub(crate) fn kind(&self) -> Option<PlanKind> {
        Some(match self {
            Self::Recover(_) => PlanKind::Recover,
            Self::Truncate { .. } => PlanKind::Truncate,
            Self::Salvage(..) => PlanKind::Salvage,
            Self::Fix | Self::RebuildIndexes(..) | Self::AcceptLoss => PlanKind::Mend,
            Self::Cleanup { .. } => PlanKind::CleanUp,
            Self::Move { .. } | Self::Balance { .. } | Self::Evacuate(_) => PlanKind::Move,
            Self::Metadata(action, _) => PlanKind::Metadata(action.method()),
            Self::Undo(_) => return None,
        })
    }

    /// Returns the partitions that its command names one by one, unless they are a saved list.
    pub(crate) fn listed(&self) -> BTreeSet<TopicPartition> {
        match self {
            Self::Recover(recovery) => recovery.set_aside(),
            Self::RebuildIndexes(partitions, _) => partitions.iter().cloned().collect(),
            Self::Cleanup { choices, .. } => names::moved_by(&choices.rows),
            _ => BTreeSet::new(),
        }
    }

    /// Checks whether the command takes `--quarantine`.
    pub(crate) fn takes_quarantine(&self) -> bool {
        self.kind_of_command().takes_quarantine()
    }

    /// Returns the arguments of [`Self::command_line`].
    pub(crate) fn arguments(&self, context: &Context) -> Vec<String> {
        self.command_line(context).arguments()
    }

    /// Returns the command that makes the same plan again, without `--apply`.
    pub(crate) fn command_line(&self, context: &Context) -> CommandLine {
        let line = self.with_choices().with(&planning_options(context));
        let is_said = matches!(self, Self::Cleanup { request, .. } if request.copies == BackupChoice::None);
        let quarantine = flag(context.settings.quarantine.as_ref());
        let place = if self.takes_quarantine() && !is_said { quarantine.map(quarantine_word) } else { None };
        place.into_iter().fold(line, CommandLine::quarantine)
    }

    /// Returns the subcommand with the arguments that say what it works on. With these, it accepts the hash of its plan.
    pub(crate) fn subcommand(&self) -> CommandLine {
        match self {
            Self::Recover(recovery) => recovery.subcommand().build(),
            Self::Truncate { partition, target, .. } => truncation(partition, *target).build(),
            Self::Salvage(partition, _) => CommandLine::salvage().partition(partition).build(),
            Self::Fix => CommandLine::preflight().fix().build(),
            Self::RebuildIndexes(..) => CommandLine::verify().fix().build(),
            Self::Cleanup { request, choices, beside_broker } => {
                let mut choices = choices.clone();
                if let Some(name) = names::name_of(&self.listed()) {
                    choices.rows = vec![RowName::Move(name)];
                }
                cleanup_command(request, &choices).when(*beside_broker, Builder::<Cleanup>::while_running).build()
            }
            Self::Move { partition, to } => CommandLine::move_replica().partition(partition).to(to).build(),
            Self::Evacuate(request) => request.subcommand().build(),
            Self::Undo(plan) => CommandLine::undo().plan(short_hash(plan)).build(),
            Self::AcceptLoss | Self::Balance { .. } | Self::Metadata(..) => self.kind_of_command().into(),
        }
    }

    /// Returns [`Self::subcommand`] with the options that shape the plan.
    fn with_choices(&self) -> CommandLine {
        match self {
            Self::Recover(recovery) => recovery
                .subcommand()
                .each(recovery.hand_over, |line, mode| line.hand_over(hand_over_value(mode)))
                .when(recovery.like_kafka, Builder::<Recover>::like_kafka)
                .each(&recovery.from, |line, dir| line.from(dir.display()))
                .each(recovery.decision_values(), Builder::<Recover>::decide)
                .build(),
            Self::Truncate { partition, target, hand_over } => truncation(partition, *target)
                .each(*hand_over, |line, mode| line.hand_over(hand_over_value(mode)))
                .build(),
            Self::Salvage(partition, choices) => salvage_command(partition, choices),
            Self::Evacuate(request) => request
                .subcommand()
                .each(&request.from, |line, dir| line.from(dir.display()))
                .when(request.no_other_copy, Builder::<Evacuate>::no_other_copy)
                .build(),
            Self::RebuildIndexes(partitions, _) => verifying(CommandLine::verify().fix(), partitions).build(),
            Self::Balance { tolerance } if *tolerance != DEFAULT_TOLERANCE => {
                CommandLine::balance().tolerance(tolerance.to_string()).build()
            }
            Self::Metadata(action, sources) => metadata_command(*action, sources),
            _ => self.subcommand(),
        }
    }
}

/// Returns the command that continues a stopped verification of `partitions`.
pub(crate) fn resume_verification(context: &Context, partitions: &[TopicPartition]) -> CommandLine {
    let line = verifying(CommandLine::verify(), partitions);
    let place = flag(context.settings.quarantine.as_ref()).map(quarantine_word);
    line.each(place, Builder::<Verify>::quarantine).resume().with(&planning_options(context))
}

fn verifying(line: Builder<Verify>, partitions: &[TopicPartition]) -> Builder<Verify> {
    let (names, list) = selection(partitions);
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

fn quarantine_word(place: &QuarantineSetting) -> String {
    match place {
        QuarantineSetting::Dir(dir) => dir.display().to_string(),
        QuarantineSetting::None => "none".to_owned(),
    }
}

/// Returns the positional names that select `partitions`, or else the value of `--partition`.
fn selection(partitions: &[TopicPartition]) -> (Vec<String>, Option<String>) {
    if partitions.is_empty() {
        return (Vec::new(), None);
    }
    let saved = names::name_of(&partitions.iter().cloned().collect());
    if let Some(names) = saved.map(|name| vec![name]).or_else(|| topic_arguments(partitions)) {
        return (names, None);
    }
    let names: Vec<String> = partitions.iter().map(ToString::to_string).collect();
    (Vec::new(), Some(names.join(",")))
}
