//! Makes the plans of `metadata repair`, `metadata rebuild` and `metadata quorum` for a stopped node.
//!
//! A repair fixes the log in place, empties it so that the node *refetches* it from the leader, replaces it with a
//! copy, or *merges* its valid records with what the partition dirs show. A rebuild makes a new log from those dirs.
//!
//! The operator supplies the other inputs: a copy of the log, topic settings, and the *facts* of other nodes, which are
//! the output of `metadata export` on each.
//! A node is refused if krescue does not know its Kafka release or one of its records (`check_understood`).

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::backup::{better_backup, read_backup, restore_command, with_backup_hint};
use super::node::{read_facts, read_stopped_node};
use super::other_nodes::{OtherControllers, require_leader};
use crate::disk::{LockState, RealStorage, lock_state};
use crate::engine::{DraftPlan, inspect_metadata_dir, read_needed_files, read_valid_records};
use crate::format::file_name::QUORUM_STATE;
use crate::format::text::host_output;
use crate::host::Host;
use crate::host::candidate::real_path;
use crate::host::identity::read_meta;
use crate::host::metadata::{read_local_node, unreadable_file_error};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::{ConfigKey, ConfigLevels, LogConfig};
use crate::ops::offline::repeated_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{
    FACTS_KIND, FACTS_SCHEMA, GUARD_FILE, LocalNode, LogCopy, MergeInputs, MetadataDraft, MetadataMethod, NodeFacts,
    RecommendedRepair, advise, check_facts, check_knows_others, newest_first, plan_copy, plan_in_place, plan_merge,
    plan_refetch, plan_single_voter,
};
use crate::plan::preflight::{FixInputs, LogRemedy, METADATA_LOG_DIR, QuorumRole};
use crate::plan::{PlanKind, RecoveryPlan};
use crate::present::offline::request::{MetadataAction, MetadataInputs, Request};
use crate::settings::input::read_input_text;
use crate::terms::{CommandLine, Order, Placeholder, limits};

/// The value of `--backup` that keeps a rebuild from using this host's backups.
pub(super) const NO_BACKUP: &str = "none";

/// The characters of a line of a facts file that a message repeats.
const QUOTED_CHARS: usize = 120;

pub(crate) struct MetadataPlanner<'a> {
    context: &'a Context,
    host: &'a Host,
    sources: &'a MetadataInputs,
    node: LocalNode,
    backup: Option<PathBuf>,
    quarantine: PathBuf,
    /// What the plan says about the input.
    notes: Vec<Finding>,
    /// The controllers that did not answer, and that the operator says are stopped.
    assumed_stopped: Vec<String>,
}

impl<'a> MetadataPlanner<'a> {
    /// Reads the node, and refuses if no repair is possible.
    pub(crate) fn open(context: &'a Context, host: &'a Host, sources: &'a MetadataInputs) -> Result<Self, OpError> {
        let node = read_stopped_node(host)?;
        let dirs: Vec<PathBuf> = node.startup.dirs.iter().map(|dir| dir.path.clone()).collect();
        let quarantine = context.quarantine_dir(&dirs)?.ok_or_else(|| {
            OpError::refused("a repair of the metadata log always keeps the old directory, but there is no quarantine")
                .hint("Name a directory outside the log dirs with --quarantine DIR.")
        })?;
        let backup = sources.backup.clone().filter(|path| path != Path::new(NO_BACKUP));
        Ok(Self { context, host, sources, node, backup, quarantine, notes: Vec::new(), assumed_stopped: Vec::new() })
    }

    /// Plans the repair that fits the node's role. `refetch` empties the log even if it is undamaged.
    pub(crate) fn repair(mut self, refetch: bool) -> Result<DraftPlan, OpError> {
        let draft = if let Some(path) = &self.sources.from {
            let copy = read_copy(path, &self.node)?;
            let own = self.node.facts(&self.context.host_name);
            let others = read_other_facts(&own, &self.sources.facts, &mut self.notes)?;
            plan_copy(&self.node, &own, &others, copy, self.sources.allow_missing)?
        } else {
            if refetch && self.node.diagnosis.role == QuorumRole::OnlyVoter {
                return Err(OpError::refused("this node is the only voter, so it has no leader to fetch the log from")
                    .hint(self.hint("See what it needs:", CommandLine::metadata_check())));
            }
            let repair = if refetch { RecommendedRepair::Refetch } else { advise(&self.node) };
            match repair {
                RecommendedRepair::Refetch => {
                    let leader = require_leader(self.context, self.host, &self.node)?;
                    return self.finish(plan_refetch(&self.node, leader, refetch)?);
                }
                RecommendedRepair::None | RecommendedRepair::RemoveFiles | RecommendedRepair::RestoreStrays => {
                    let own = self.node.facts(&self.context.host_name);
                    // Refuse to keep the only voter's log if it lacks partitions that the other nodes have.
                    check_knows_others(&self.node, &read_other_facts(&own, &self.sources.facts, &mut self.notes)?)?;
                    plan_in_place(&self.node)?
                }
                RecommendedRepair::Merge => self.merge(MetadataMethod::Merge)?,
                // Unless the log or its newest snapshot is lost (`Replace`), the other nodes' facts can stand in for a
                // copy.
                RecommendedRepair::Copy
                    if self.node.diagnosis.remedy != LogRemedy::Replace && !self.sources.facts.is_empty() =>
                {
                    self.merge(MetadataMethod::Merge)?
                }
                RecommendedRepair::Copy => {
                    self.node.check_understood()?;
                    return Err(self.needs_copy_error());
                }
                RecommendedRepair::Rebuild => {
                    self.node.check_understood()?;
                    return Err(self.needs_rebuild_error());
                }
            }
        };
        self.check_quorum(draft.method, draft.removes(QUORUM_STATE))?;
        self.finish(draft)
    }

    fn needs_copy_error(&self) -> OpError {
        let rebuild = CommandLine::metadata_rebuild().facts(Placeholder::Files);
        let error = OpError::refused("the only voter has lost records, and a broker may still have them")
            .hint("Stop all brokers. Copy __cluster_metadata-0 and the meta.properties beside it from the one with the longest log into a folder DIR.")
            .hint(self.hint("Then run:", CommandLine::metadata_repair().from(Placeholder::Dir)))
            .hint(self.hint("If no broker has an intact log, export their facts and run:", rebuild));
        with_backup_hint(error, self.context, &self.node)
    }

    fn needs_rebuild_error(&self) -> OpError {
        let from_copy = CommandLine::metadata_repair().from(Placeholder::Dir);
        let text = "the metadata log does not know all partitions on this host, and its files cannot restore them";
        OpError::refused(text)
            .hint(self.hint("With the file of a backup:", CommandLine::metadata_rebuild().backup(Placeholder::File)))
            .hint(self.hint("With a current copy of the log's directory:", from_copy))
            .hint(self.hint("Otherwise, unless their topics were deleted on purpose:", CommandLine::metadata_rebuild()))
    }

    /// Plans a new log from the partition dirs. Unless the operator names a source, it uses this host's newest backup.
    pub(crate) fn rebuild(mut self) -> Result<DraftPlan, OpError> {
        let forgets_vote = true;
        self.check_quorum(MetadataMethod::Rebuild, forgets_vote)?;
        if self.sources.backup.is_none() && self.sources.from.is_none() {
            self.backup = better_backup(self.context, &self.node, RecommendedRepair::Rebuild)?;
            if let Some(path) = &self.backup {
                let text = format!("This plan restores the newest metadata backup on this host: {}", path.display());
                let next = format!("To rebuild without it, add --backup {NO_BACKUP}.");
                self.notes.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
            }
        }
        let draft = self.merge(MetadataMethod::Rebuild).map_err(|error| match &self.backup {
            // This refusal may be all that the operator sees as the next step, so its hint names the backup again.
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
        let draft = self.plan_with_inputs(|node, inputs| {
            show(&newest_first(inputs.others.iter().chain([inputs.own])))?;
            silent = OtherControllers::probe(node).require_stopped(assume_stopped)?;
            Ok(plan_single_voter(node, inputs)?)
        })?;
        self.assumed_stopped = silent;
        self.finish(draft)
    }

    fn merge(&mut self, method: MetadataMethod) -> Result<MetadataDraft, OpError> {
        if method == MetadataMethod::Merge
            && let Ok(Some(path)) = better_backup(self.context, &self.node, RecommendedRepair::Merge)
        {
            let text = "This plan does not use the metadata backup on this host, which also has settings, ACLs and credentials.";
            let next = format!("Restore it instead: {}", restore_command(self.context, &path));
            self.notes.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
        }
        self.plan_with_inputs(|node, inputs| Ok(plan_merge(node, inputs, method)?))
    }

    /// Reads the operator's inputs and the facts of this node, and calls `plan` with them.
    fn plan_with_inputs(
        &mut self,
        plan: impl for<'n> FnOnce(&'n LocalNode, &MergeInputs<'n>) -> Result<MetadataDraft, OpError>,
    ) -> Result<MetadataDraft, OpError> {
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
            topic_configs: &self.host.topics().file_overrides,
            allow_missing: self.sources.allow_missing,
            trust_settings: self.sources.trust_settings,
            features: &self.sources.features,
        };
        plan(&self.node, &inputs)
    }

    fn check_quorum(&mut self, method: MetadataMethod, forgets_vote: bool) -> Result<(), OpError> {
        let assume_stopped = self.sources.assume_stopped;
        self.assumed_stopped =
            check_quorum(self.context, self.host, &self.node, (method, forgets_vote), assume_stopped)?;
        Ok(())
    }

    fn hint(&self, text: &str, command: impl Into<CommandLine>) -> String {
        format!("{text} {}", command.into().with(&repeated_options(self.context)))
    }

    fn finish(&self, mut draft: MetadataDraft) -> Result<DraftPlan, OpError> {
        draft.note(self.notes.iter().cloned());
        draft.assume_stopped(&self.assumed_stopped);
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
    let action = if advice == RecommendedRepair::Rebuild || backup.is_some() {
        MetadataAction::Rebuild
    } else {
        MetadataAction::Repair { refetch: false }
    };
    Ok(Request::Metadata(action, MetadataInputs { backup, ..MetadataInputs::default() }))
}

/// Asks the quorum again just before `plan` is applied, because a voter may have stopped since it was made.
pub(crate) fn check_still_safe(context: &Context, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    // Only a repair of the metadata log is checked, and not its undo.
    let (PlanKind::Metadata(method), None) = (plan.act, &plan.undoes) else {
        return Ok(());
    };
    let node = read_local_node(host)?;
    if node.log.quorum.is_none() {
        return Err(OpError::refused("the node's role is unknown, so the quorum cannot be checked")
            .hint("Name the node's server.properties with --config."));
    }
    let mut steps = plan.partitions().flat_map(|log| &log.steps);
    let forgets_vote = method == MetadataMethod::Copy || steps.any(|step| step.file == QUORUM_STATE);
    let mut findings = plan.partitions().flat_map(|log| &log.findings);
    // This finding records that the plan was made with `--assume-stopped`.
    let assume_stopped = findings.any(|finding| finding.code == FindingCode::ControllerAway);
    check_quorum(context, host, &node, (method, forgets_vote), assume_stopped).map(drop)
}

/// Refuses a change that the state of the other controllers makes unsafe. Returns those that are assumed to be stopped.
/// A log that is made here would compete with that of a running controller, and a refetch needs a leader.
/// `forgets_vote` says that the change drops `quorum-state`, without which a voter could vote twice in one election.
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
        (MetadataMethod::Rebuild, QuorumRole::OnlyVoter) if !is_guess => Ok(Vec::new()),
        (MetadataMethod::SingleVoter, _) | (MetadataMethod::Rebuild, QuorumRole::Voter | QuorumRole::OnlyVoter) => {
            OtherControllers::probe(node).require_stopped(assume_stopped)
        }
        // The other voters must all be down, or all be up with a leader.
        (_, QuorumRole::Voter) if forgets_vote => match OtherControllers::probe(node) {
            others if others.running.is_some() => with_leader(),
            others => others.require_stopped(assume_stopped),
        },
        _ => Ok(Vec::new()),
    }
}

/// Reads the facts of the other nodes. This node's own file is left out, because its disk is more current. Lines
/// that are skipped are named in `notes`.
fn read_other_facts(own: &NodeFacts, paths: &[PathBuf], notes: &mut Vec<Finding>) -> Result<Vec<NodeFacts>, OpError> {
    let mut others = Vec::new();
    for path in paths {
        others.extend(read_facts_file(path, notes)?);
    }
    others.retain(|other| other.node_id != own.node_id || other.cluster_id != own.cluster_id);
    check_facts(own, &others)?;
    others.order_by_key(|other| other.node_id);
    Ok(others)
}

/// Reads the facts of one node, or of several in the output of a tool such as Ansible.
fn read_facts_file(path: &Path, notes: &mut Vec<Finding>) -> Result<Vec<NodeFacts>, OpError> {
    let name = path.display();
    let text = read_input_text(path, limits::METADATA_FACTS.len()).map_err(|error| {
        OpError::failed(format!("cannot read the facts in {name}")).code(ErrorCode::FileUnreadable).because(&error)
    })?;
    let output = host_output(&text, FACTS_KIND);
    if let Some((host, error)) = output.silent.first_key_value() {
        let message = format!("in {name}, host {host} gave no facts: {error}");
        return Err(OpError::usage(message.trim_end_matches([':', ' ']))
            .code(ErrorCode::FileInvalid)
            .hint("Export them again there. If that node is lost, remove its lines from the file."));
    }
    if output.objects.is_empty() {
        return parse_facts(path, text.as_bytes()).map(|facts| vec![facts]);
    }
    let quoted = |number: usize| {
        let line = text.lines().nth(number.saturating_sub(1)).unwrap_or_default();
        line.trim().chars().take(QUOTED_CHARS).collect::<String>()
    };
    if let Some(number) = output.error_lines.first() {
        return Err(OpError::usage(format!(
            "{name} line {number} is an error message or facts that are cut off: {}",
            quoted(*number)
        ))
        .code(ErrorCode::FileInvalid)
        .hint("Export the facts of that node again. If the node is lost, or the line is not from a node, remove the line."));
    }
    if let Some(number) = output.other_lines.first() {
        let text = format!("Text that is not facts is skipped in {name}, from line {number} on: {}", quoted(*number));
        let next = "If it stands for the facts of a node, export them again.";
        notes.push(Finding::new(FindingCode::FactsMissing, Severity::Warning, text).next(next));
    }
    output.objects.iter().map(|json| parse_facts(path, json.as_bytes())).collect()
}

fn parse_facts(path: &Path, bytes: &[u8]) -> Result<NodeFacts, OpError> {
    #[derive(Deserialize)]
    struct Format {
        kind: String,
        schema: u32,
    }
    let invalid = |cause: String| {
        OpError::usage(format!("{} is not the output of {}: {cause}", path.display(), CommandLine::metadata_export()))
            .code(ErrorCode::FileInvalid)
            .hint("Export the facts again with this version of krescue, and copy the whole file.")
    };
    let format: Format = serde_json::from_slice(bytes).map_err(|error| invalid(error.to_string()))?;
    if format.kind != FACTS_KIND || format.schema != FACTS_SCHEMA {
        return Err(invalid(format!("it has kind {} and schema {}", format.kind, format.schema)));
    }
    let facts: NodeFacts = serde_json::from_slice(bytes).map_err(|error| invalid(error.to_string()))?;
    let is_name = |topic: &str| !topic.is_empty() && topic.len() < 256 && !topic.contains(['/', '\0']);
    match facts.replicas.iter().find(|replica| replica.partition < 0 || !is_name(&replica.topic)) {
        Some(replica) => Err(invalid(format!("{}-{} is not a partition", replica.topic, replica.partition))),
        None => Ok(facts),
    }
}

/// Reads the metadata log that `path` is or contains.
fn read_copy(path: &Path, node: &LocalNode) -> Result<LogCopy, OpError> {
    let inner = path.join(METADATA_LOG_DIR);
    let (home, dir) =
        if inner.is_dir() { (real_path(path), inner) } else { (real_path(&path.join("..")), path.to_owned()) };
    let name = path.display();
    if !dir.is_dir() {
        return Err(OpError::usage(format!("--from {name} is not a directory"))
            .code(ErrorCode::FileUnreadable)
            .hint(format!("Name a folder with {METADATA_LOG_DIR} and meta.properties from another node. For the file of a backup, run {}.", CommandLine::metadata_rebuild().backup(Placeholder::File))));
    }
    if node.metadata_home().is_some_and(|own| real_path(&own.path.join(METADATA_LOG_DIR)) == real_path(&dir)) {
        return Err(OpError::usage(format!("--from {name} is this node's own metadata log")));
    }
    let Some(cluster_id) = read_meta(&home).and_then(|meta| meta.cluster_id) else {
        return Err(OpError::refused(format!(
            "the cluster of {name} is unknown: {} has no meta.properties with a cluster id",
            home.display()
        ))
        .code(ErrorCode::ClusterMismatch)
        .hint(format!("Copy the other node's meta.properties too, and keep it beside {METADATA_LOG_DIR}.")));
    };
    if matches!(lock_state(&home), Ok(LockState::Held { .. })) {
        return Err(OpError::refused(format!("a running node is using {name}"))
            .code(ErrorCode::BrokerRunning)
            .hint("Stop that node first."));
    }
    if dir.join(GUARD_FILE).exists() {
        return Err(OpError::refused(format!("{name} was copied during a repair, so it is incomplete"))
            .code(ErrorCode::MetadataIncomplete)
            .hint("Finish the repair on that node, and copy the directory again."));
    }
    let inspected = inspect_metadata_dir(&RealStorage, &dir).0.result;
    let inspection = inspected.map_err(|failure| OpError::failed(failure.message).code(ErrorCode::FileUnreadable))?;
    Ok(LogCopy {
        path: path.to_owned(),
        cluster_id,
        records: read_valid_records(&RealStorage, &dir).map_err(|error| unreadable_file_error(&error))?,
        files: read_needed_files(&RealStorage, &dir, &inspection).map_err(|error| unreadable_file_error(&error))?,
        is_complete: inspection.is_complete(),
        backup_time: None,
    })
}

/// Refuses `--topic-config` if Kafka would not accept it. No controller validates the settings in a snapshot.
fn check_topic_configs(host: &Host) -> Result<(), OpError> {
    let Some(file) = &host.topics().file else {
        return Ok(());
    };
    let invalid = |line: usize, cause: String| {
        OpError::usage(format!("{} line {line}: {cause}", file.path.display()))
            .code(ErrorCode::BadSetting)
            .hint("Correct or remove the setting. It would be written into the metadata log.")
    };
    for (topic, entry) in &file.topics {
        for (key, given) in &entry.values {
            if let Some(cause) = ConfigKey::why_not_a_topic_key(key).or_else(|| value_error(key, &given.value)) {
                return Err(invalid(given.line, cause));
            }
        }
        let levels =
            ConfigLevels { operator_overrides: host.topics().file_overrides.get(topic), ..ConfigLevels::default() };
        LogConfig::resolve(topic, &levels).map_err(|error| invalid(entry.first_line, error.to_string()))?;
    }
    Ok(())
}

/// Checks the type of a value. [`LogConfig::resolve`] checks the ranges of the settings that it knows.
fn value_error(key: &str, value: &str) -> Option<String> {
    let value = value.trim();
    let is_valid = match (key, key.rsplit('.').next().unwrap_or_default()) {
        ("compression.type", _) => ["uncompressed", "producer", "gzip", "snappy", "lz4", "zstd"].contains(&value),
        ("message.timestamp.type", _) => ["CreateTime", "LogAppendTime"].contains(&value),
        (_, "enable" | "disable") => ["true", "false"].contains(&value.to_ascii_lowercase().as_str()),
        (_, "ms" | "bytes" | "messages" | "level") => value.parse::<i64>().is_ok(),
        _ => true,
    };
    (!is_valid).then(|| format!("Kafka rejects the value \"{value}\" for {key}"))
}
