//! Makes the plans of `metadata repair`, `metadata rebuild` and `metadata quorum`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::backup::read_backup;
use super::inputs::{check_topic_configs, read_copy, read_other_facts};
use super::leader::require_leader;
use super::node::{read_facts, read_stopped_node};
use super::restore::{better_backup, restore_command, with_backup_hint};
use super::silence::Controllers;
use crate::engine::DraftPlan;
use crate::format::file_name::QUORUM_STATE;
use crate::host::Host;
use crate::host::metadata::read_node;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::offline::repeated_options;
use crate::ops::offline::request::{MetadataAction, Request};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{
    Advice, Draft, LocalNode, LogCopy, MergeInputs, MetadataMethod, NodeFacts, advise, check_knows_others,
    newest_first, plan_copy, plan_in_place, plan_merge, plan_refetch, plan_single_voter,
};
use crate::plan::preflight::{FixInputs, LogRemedy, Role};
use crate::plan::{PlanKind, RecoveryPlan};
use crate::terms::{CommandLine, Placeholder};

/// The value of `--backup` that keeps a rebuild from using this host's backups.
pub(super) const NO_BACKUP: &str = "none";

/// What the operator brings from other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Sources {
    /// Another node's metadata log.
    pub(crate) from: Option<PathBuf>,
    /// The files of `metadata export`.
    pub(crate) facts: Vec<PathBuf>,
    /// The file of `metadata backup`, or [`NO_BACKUP`].
    pub(crate) backup: Option<PathBuf>,
    pub(crate) features: BTreeMap<String, i16>,
    pub(crate) allow_missing: bool,
    /// Whether controllers that do not answer count as stopped.
    pub(crate) assume_stopped: bool,
    /// Whether no setting changed after the records end.
    pub(crate) trust_settings: bool,
}

/// A node that is read for one plan.
pub(crate) struct MetadataRequest<'a> {
    context: &'a Context,
    host: &'a Host,
    sources: &'a Sources,
    node: LocalNode,
    /// The backup that the plan restores.
    backup: Option<PathBuf>,
    quarantine: PathBuf,
    /// What the plan says about the input.
    notes: Vec<Finding>,
    /// The controllers that only the operator's word shows to be stopped.
    silent: Vec<String>,
}

impl<'a> MetadataRequest<'a> {
    /// Reads the node, and refuses if no repair is possible.
    pub(crate) fn open(context: &'a Context, host: &'a Host, sources: &'a Sources) -> Result<Self, OpError> {
        let node = read_stopped_node(host)?;
        let dirs: Vec<PathBuf> = node.startup.dirs.iter().map(|dir| dir.path.clone()).collect();
        let quarantine = context.quarantine(&dirs)?.ok_or_else(|| {
            OpError::refused("a repair of the metadata log always keeps the old directory, but there is no quarantine")
                .hint("Name a directory outside the log dirs with --quarantine DIR.")
        })?;
        let backup = sources.backup.clone().filter(|path| path != Path::new(NO_BACKUP));
        Ok(Self { context, host, sources, node, backup, quarantine, notes: Vec::new(), silent: Vec::new() })
    }

    /// Plans the repair that fits the node's role. `refetch` empties the log even if it is undamaged.
    pub(crate) fn repair(mut self, refetch: bool) -> Result<DraftPlan, OpError> {
        let draft = if let Some(path) = &self.sources.from {
            let copy = read_copy(path, &self.node)?;
            let own = self.node.facts(&self.context.host);
            let others = read_other_facts(&own, &self.sources.facts, &mut self.notes)?;
            plan_copy(&self.node, &own, &others, copy, self.sources.allow_missing)?
        } else {
            match advise(&self.node) {
                _ if refetch && self.node.diagnosis.role == Role::OnlyVoter => {
                    return Err(OpError::refused(
                        "this node is the only voter, so it has no leader to fetch the log from",
                    )
                    .hint(self.command("See what it needs:", CommandLine::metadata_check())));
                }
                advice if refetch || advice == Advice::Refetch => {
                    let leader = require_leader(self.context, self.host, &self.node)?;
                    return self.finish(plan_refetch(&self.node, leader, refetch)?);
                }
                Advice::None | Advice::RemoveFiles | Advice::RestoreStrays | Advice::Refetch => {
                    let own = self.node.facts(&self.context.host);
                    check_knows_others(&self.node, &read_other_facts(&own, &self.sources.facts, &mut self.notes)?)?;
                    plan_in_place(&self.node)?
                }
                Advice::Merge => self.merge(MetadataMethod::Merge)?,
                Advice::Copy if self.node.diagnosis.remedy != LogRemedy::Replace && !self.sources.facts.is_empty() => {
                    self.merge(MetadataMethod::Merge)?
                }
                Advice::Copy => {
                    self.node.check_understood()?;
                    let error = OpError::refused("the only voter has lost records, and a broker may still have them")
                        .hint("Stop all brokers. Copy __cluster_metadata-0 and the meta.properties beside it from the one with the longest log into a folder DIR.")
                        .hint(self.command("Then run:", CommandLine::metadata_repair().from(Placeholder::Dir)))
                        .hint(self.command("If no broker has an intact log, export their facts and run:", CommandLine::metadata_rebuild().facts(Placeholder::Files)));
                    return Err(with_backup_hint(error, self.context, &self.node));
                }
                Advice::Rebuild => {
                    self.node.check_understood()?;
                    return Err(OpError::refused(
                        "the metadata log does not know all partitions on this host, and its files cannot restore them",
                    )
                    .hint(self.command(
                        "With the file of a backup:",
                        CommandLine::metadata_rebuild().backup(Placeholder::File),
                    ))
                    .hint(self.command(
                        "With a current copy of the log's directory:",
                        CommandLine::metadata_repair().from(Placeholder::Dir),
                    ))
                    .hint(self.command(
                        "Otherwise, unless their topics were deleted on purpose:",
                        CommandLine::metadata_rebuild(),
                    )));
                }
            }
        };
        self.check_quorum(draft.method, draft.removes(QUORUM_STATE))?;
        self.finish(draft)
    }

    /// Plans a new log from the partition dirs. Unless the operator names a source, it uses this host's newest backup.
    pub(crate) fn rebuild(mut self) -> Result<DraftPlan, OpError> {
        self.check_quorum(MetadataMethod::Rebuild, true)?;
        if self.sources.backup.is_none() && self.sources.from.is_none() {
            self.backup = better_backup(self.context, &self.node, Advice::Rebuild)?;
            if let Some(path) = &self.backup {
                let text = format!("This plan restores the newest metadata backup on this host: {}", path.display());
                let next = format!("To rebuild without it, add --backup {NO_BACKUP}.");
                self.notes.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
            }
        }
        let draft = self.merge(MetadataMethod::Rebuild).map_err(|error| match &self.backup {
            // A next step shows only this refusal, and must not lead away from the backup.
            Some(path) if error.code == ErrorCode::MetadataIncomplete => {
                error.hint(format!("Then continue with: {}", restore_command(self.context, path)))
            }
            _ => error,
        })?;
        self.finish(draft)
    }

    /// Plans a quorum of this node alone. `show` first gets all nodes, the one with the newest log first.
    pub(crate) fn single_voter(
        mut self,
        show: impl FnOnce(&[&NodeFacts]) -> Result<(), OpError>,
    ) -> Result<DraftPlan, OpError> {
        let mut silent = Vec::new();
        let assume_stopped = self.sources.assume_stopped;
        let draft = self.with_inputs(|node, inputs| {
            show(&newest_first(inputs.others.iter().chain([inputs.own])))?;
            silent = Controllers::ask(node).require_stopped(assume_stopped)?;
            Ok(plan_single_voter(node, inputs)?)
        })?;
        self.silent = silent;
        self.finish(draft)
    }

    fn merge(&mut self, method: MetadataMethod) -> Result<Draft, OpError> {
        if method == MetadataMethod::Merge
            && let Ok(Some(path)) = better_backup(self.context, &self.node, Advice::Merge)
        {
            let text = "This plan does not use the metadata backup on this host, which also has settings, ACLs and credentials.";
            let next = format!("Restore it instead: {}", restore_command(self.context, &path));
            self.notes.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
        }
        self.with_inputs(|node, inputs| Ok(plan_merge(node, inputs, method)?))
    }

    fn with_inputs(
        &mut self,
        plan: impl for<'n> FnOnce(&'n LocalNode, &MergeInputs<'n>) -> Result<Draft, OpError>,
    ) -> Result<Draft, OpError> {
        check_topic_configs(self.host)?;
        let copy = match (&self.backup, &self.sources.from) {
            (Some(path), _) => Some(LogCopy::of_backup(path.clone(), read_backup(path)?)),
            (None, Some(path)) => Some(read_copy(path, &self.node)?),
            (None, None) => None,
        };
        let own = read_facts(self.context, self.host, &mut self.node)?;
        let inputs = MergeInputs {
            others: &read_other_facts(&own, &self.sources.facts, &mut self.notes)?,
            own: &own,
            copy: copy.as_ref(),
            topic_configs: &self.host.topics().named,
            allow_missing: self.sources.allow_missing,
            trust_settings: self.sources.trust_settings,
            features: &self.sources.features,
        };
        plan(&self.node, &inputs)
    }

    fn check_quorum(&mut self, method: MetadataMethod, forgets_vote: bool) -> Result<(), OpError> {
        let change = (method, forgets_vote);
        let assume_stopped = self.sources.assume_stopped;
        self.silent = check_quorum(self.context, self.host, &self.node, change, assume_stopped)?;
        Ok(())
    }

    fn command(&self, text: &str, command: impl Into<CommandLine>) -> String {
        format!("{text} {}", command.into().with(&repeated_options(self.context)))
    }

    fn finish(&self, mut draft: Draft) -> Result<DraftPlan, OpError> {
        draft.note(self.notes.iter().cloned());
        draft.assume_stopped(&self.silent);
        let inputs = FixInputs {
            version_source: self.host.version.source.clone(),
            is_version_guessed: self.host.version.is_guess(),
            quarantine: Some(self.quarantine.clone()),
        };
        Ok(DraftPlan::of(draft.into_plan(&self.node, inputs)?))
    }
}

/// Returns what `metadata check` recommends, as far as it needs nothing from other nodes.
pub(crate) fn recommended_request(context: &Context, host: &Host) -> Result<Request, OpError> {
    let node = read_stopped_node(host)?;
    let advice = advise(&node);
    let backup = better_backup(context, &node, advice)?;
    let action = if advice == Advice::Rebuild || backup.is_some() {
        MetadataAction::Rebuild
    } else {
        MetadataAction::Repair { refetch: false }
    };
    Ok(Request::Metadata(action, Sources { backup, ..Sources::default() }))
}

/// Asks the quorum again just before `plan` is applied, because a voter may have stopped since it was made.
pub(crate) fn check_still_safe(context: &Context, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let (PlanKind::Metadata(method), None) = (plan.act, &plan.undoes) else {
        return Ok(());
    };
    let node = read_node(host)?;
    if node.log.quorum.is_none() {
        return Err(OpError::refused("the node's role is unknown, so the quorum cannot be checked")
            .hint("Name the node's server.properties with --config."));
    }
    let mut steps = plan.partitions().flat_map(|log| &log.steps);
    let forgets_vote = method == MetadataMethod::Copy || steps.any(|step| step.file == QUORUM_STATE);
    let mut findings = plan.partitions().flat_map(|log| &log.findings);
    let assume_stopped = findings.any(|finding| finding.code == FindingCode::ControllerAway);
    check_quorum(context, host, &node, (method, forgets_vote), assume_stopped).map(drop)
}

/// Refuses a change that the state of the other controllers makes unsafe. Returns those that are assumed to be stopped.
fn check_quorum(
    context: &Context,
    host: &Host,
    node: &LocalNode,
    (method, forgets_vote): (MetadataMethod, bool),
    assume_stopped: bool,
) -> Result<Vec<String>, OpError> {
    let with_leader = || require_leader(context, host, node).map(|_| Vec::new());
    // Without its log, a node of a dynamic quorum only guesses that it is the only voter.
    let is_guess = node.voters().is_empty();
    match (method, node.diagnosis.role) {
        (MetadataMethod::Refetch, _) => with_leader(),
        (MetadataMethod::Rebuild, Role::OnlyVoter) if !is_guess => Ok(Vec::new()),
        (MetadataMethod::SingleVoter, _) | (MetadataMethod::Rebuild, Role::Voter | Role::OnlyVoter) => {
            Controllers::ask(node).require_stopped(assume_stopped)
        }
        // The other voters must all be down, or all be up with a leader.
        (_, Role::Voter) if forgets_vote => match Controllers::ask(node) {
            others if others.running.is_some() => with_leader(),
            others => others.require_stopped(assume_stopped),
        },
        _ => Ok(Vec::new()),
    }
}
