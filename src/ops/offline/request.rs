//! The offline operations, and the command line of each.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::commands::{flag, global_arguments};
use super::evacuation::EvacuationRequest;
use super::lists;
use crate::engine::WrongIndex;
use crate::host::names::topic_arguments;
use crate::ops::Context;
use crate::ops::metadata::Sources;
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::{Choices, RowName};
use crate::plan::metadata::MetadataMethod;
use crate::plan::salvage::TransactionOutcome;
use crate::plan::salvage::choices::SalvageChoices;
use crate::plan::{HandOver, OnLoss, PlanKind, TruncationTarget};
use crate::present::cleanup::arguments_with_choices;
use crate::present::cleanup::request::{CleanupRequest, Copies};
use crate::present::command_line::{hand_over_word, short_hash, truncation_option};
use crate::present::offline::decision::option_name;
use crate::settings::Quarantine;
use crate::terms::TopicPartition;
use crate::terms::shell::option;

/// An operation on the log dirs of a broker. The backup and the sources of facts come from the [`Context`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Request {
    Recover(Recovery),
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
    Metadata(MetadataAction, Sources),
    /// Undoes the applied plan whose hash starts with these digits.
    Undo(String),
}

/// The operator's choices for a recovery.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct Recovery {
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

impl Recovery {
    /// Returns the values of `--decide`.
    fn decision_values(&self) -> Vec<String> {
        let mut listed: Vec<_> = self.decisions.iter().collect();
        let decided: BTreeSet<_> = self.decisions.iter().map(|(it, _)| it).collect();
        // The dashboard's form can take a decision back.
        if let Rest::Found(best) = &self.rest
            && best.keys().all(|it| decided.contains(it))
        {
            listed.retain(|(it, choice)| best.get(it) != Some(choice));
        }
        let has_rest = self.rest == Rest::Best || listed.len() < self.decisions.len();
        let set_aside = lists::name_of(&self.set_aside());
        listed.retain(|(_, it)| set_aside.is_none() || *it != OnLoss::SetAside);
        let set_aside = set_aside.map(|it| format!("{it}={}", option_name(OnLoss::SetAside)));
        let values = listed.iter().map(|(it, choice)| format!("{it}={}", option_name(*choice)));
        values.chain(set_aside).chain(switch(REST_BEST, has_rest)).collect()
    }

    fn set_aside(&self) -> BTreeSet<TopicPartition> {
        let chosen = self.decisions.iter().filter(|it| it.1 == OnLoss::SetAside);
        chosen.map(|it| it.0.clone()).collect()
    }

    /// Returns the recovery of the whole broker after which Kafka rereads nothing.
    pub(crate) fn handing_over_clean() -> Self {
        Self::default().preferring(HandOver::Clean)
    }

    /// Sets the hand-over, or the default one where a marker does not fit.
    ///
    /// A marker covers a whole log dir. Under it, a partition whose damage is left in place is not recovered at all.
    pub(crate) fn preferring(mut self, hand_over: HandOver) -> Self {
        let leaves_damage = self.decisions.iter().any(|(_, it)| *it == OnLoss::Leave);
        self.hand_over = match hand_over {
            HandOver::Clean if leaves_damage || !self.partitions.is_empty() => None,
            HandOver::Verify => None,
            other => Some(other),
        };
        self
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
    /// Returns the name of the command.
    pub(crate) fn command(&self) -> &'static str {
        match self {
            Self::Recover(_) => "recover",
            Self::Truncate { .. } => "truncate",
            Self::Salvage(..) => "salvage",
            Self::Fix => "preflight",
            Self::RebuildIndexes(..) => "verify",
            Self::AcceptLoss => "accept-loss",
            Self::Cleanup { .. } => "cleanup",
            Self::Move { .. } => "move",
            Self::Balance { .. } => "balance",
            Self::Evacuate(_) => "evacuate",
            Self::Metadata(action, _) => action.method().command(),
            Self::Undo(_) => "undo",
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
            Self::Cleanup { choices, .. } => lists::moved_by(&choices.rows),
            _ => BTreeSet::new(),
        }
    }

    /// Checks whether the command takes `--quarantine`.
    pub(crate) fn takes_quarantine(&self) -> bool {
        !matches!(self, Self::Move { .. } | Self::Balance { .. } | Self::Undo(_))
    }

    /// Returns the arguments after `krescue` that make the same plan again, without `--apply`.
    pub(crate) fn arguments(&self, context: &Context) -> Vec<String> {
        let mut words = global_arguments(context);
        words.extend(self.subcommand());
        words.extend(self.choices());
        let is_said = matches!(self, Self::Cleanup { request, .. } if request.copies == Copies::None);
        let quarantine = flag(context.settings.quarantine.as_ref());
        match quarantine.filter(|_| self.takes_quarantine() && !is_said) {
            Some(Quarantine::Dir(dir)) => words.extend(option("--quarantine", dir.display())),
            Some(Quarantine::None) => words.extend(option("--quarantine", "none")),
            None => {}
        }
        words
    }

    /// Returns the subcommand with the arguments that say what it works on. With these, it accepts the hash of its plan.
    pub(crate) fn subcommand(&self) -> Vec<String> {
        let mut words: Vec<String> = self.command().split(' ').map(str::to_owned).collect();
        match self {
            Self::Recover(recovery) => {
                words.extend(switch("--distrust-marker", recovery.distrusts_marker));
                words.extend(selection(&recovery.partitions));
            }
            Self::Truncate { partition, target, .. } => {
                words.push(partition.to_string());
                words.extend(truncation_option(*target).split(' ').map(str::to_owned));
            }
            Self::Salvage(partition, _) => words.push(partition.to_string()),
            Self::Fix | Self::RebuildIndexes(..) => words.push("--fix".to_owned()),
            Self::Cleanup { request, choices, beside_broker } => {
                let mut choices = choices.clone();
                if let Some(name) = lists::name_of(&self.listed()) {
                    choices.rows = vec![RowName::Move(name)];
                }
                words = arguments_with_choices(request, &choices);
                words.extend(switch("--while-running", *beside_broker));
            }
            Self::Move { partition, to } => {
                words.push(partition.to_string());
                words.extend(option("--to", to));
            }
            Self::Evacuate(request) => words = request.words(),
            Self::Undo(plan) => words.push(short_hash(plan).to_owned()),
            Self::AcceptLoss | Self::Balance { .. } | Self::Metadata(..) => {}
        }
        words
    }

    /// Returns the arguments that only planning needs.
    fn choices(&self) -> Vec<String> {
        let hand_over = |mode: Option<HandOver>| {
            let mode = mode.into_iter();
            mode.flat_map(|it| option("--hand-over", hand_over_word(it)))
        };
        let mut words = Vec::new();
        match self {
            Self::Recover(recovery) => {
                words.extend(hand_over(recovery.hand_over));
                words.extend(switch("--like-kafka", recovery.like_kafka));
                words.extend(recovery.from.iter().flat_map(|it| option("--from", it.display())));
                for value in recovery.decision_values() {
                    words.extend(option("--decide", value));
                }
            }
            Self::Truncate { hand_over: mode, .. } => words.extend(hand_over(*mode)),
            Self::Salvage(_, choices) => {
                words.extend(choices.from.iter().flat_map(|it| option("--from", it.display())));
                words.extend(switch("--no-other-copy", choices.no_other_copy));
                words.extend(switch("--accept-large-correction", choices.accepts_large_correction));
                words.extend(switch("--keep-ambiguous", choices.keeps_ambiguous));
                words.extend(switch("--drop-ambiguous", choices.drops_ambiguous));
                for (first, outcome) in &choices.transactions {
                    let outcome = match outcome {
                        TransactionOutcome::Commit => "commit",
                        TransactionOutcome::Abort => "abort",
                    };
                    words.extend(option("--transaction", format!("{first}={outcome}")));
                }
            }
            Self::Evacuate(request) => {
                words.extend(request.from.iter().flat_map(|it| option("--from", it.display())));
                words.extend(switch("--no-other-copy", request.no_other_copy));
            }
            Self::RebuildIndexes(partitions, _) => words.extend(selection(partitions)),
            Self::Balance { tolerance } if *tolerance != DEFAULT_TOLERANCE => {
                words.extend(option("--tolerance", tolerance));
            }
            Self::Metadata(action, sources) => {
                words.extend(switch("--refetch", *action == MetadataAction::Repair { refetch: true }));
                words.extend(sources.from.iter().flat_map(|it| option("--from", it.display())));
                words.extend(sources.facts.iter().flat_map(|it| option("--facts", it.display())));
                words.extend(sources.backup.iter().flat_map(|it| option("--backup", it.display())));
                for (name, level) in &sources.features {
                    words.extend(option("--feature", format!("{name}={level}")));
                }
                words.extend(switch("--allow-missing", sources.allow_missing));
                words.extend(switch("--assume-stopped", sources.assume_stopped));
                words.extend(switch("--trust-settings", sources.trust_settings));
            }
            _ => {}
        }
        words
    }
}

fn switch(name: &str, is_on: bool) -> Option<String> {
    is_on.then(|| name.to_owned())
}

fn selection(partitions: &[TopicPartition]) -> Vec<String> {
    if partitions.is_empty() {
        return Vec::new();
    }
    if let Some(name) = lists::name_of(&partitions.iter().cloned().collect()) {
        return vec![name];
    }
    let names: Vec<String> = partitions.iter().map(ToString::to_string).collect();
    topic_arguments(partitions).unwrap_or_else(|| option("--partition", names.join(",")))
}
