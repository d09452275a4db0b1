//! Finds the missing records of a stopped broker in the saves of the quarantine.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::engine::Save;
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::log::{FindingCode, Severity};
use crate::plan::loss::{LossAccount, RecordState};
use crate::plan::preflight::{METADATA_LOG_DIR, MetadataStore, Problem, ProblemKind, StartupEffect};
use crate::present::text::topic_list;
use crate::terms::{Offset, shell};

/// Names the newest save of each missing range, unless another replica is in sync. Also returns the saved partitions.
///
/// `problems` are those of the rules, which show whether the only voter lacks a part of its metadata log.
pub(crate) fn copy_back(host: &Host, loss: &LossAccount, problems: &[Problem]) -> Option<(Problem, BTreeSet<String>)> {
    let mut missing =
        loss.entries.iter().filter(|entry| entry.state == RecordState::Missing && !entry.accepted).peekable();
    let startup = host.startup();
    let lacks_metadata =
        startup.config.metadata == MetadataStore::HereAlone && problems.iter().any(Problem::is_metadata_loss);
    if !host.presence.is_down() || missing.peek().is_none() && !lacks_metadata {
        return None;
    }
    let state_dir = host.context().settings.state_dir.iter();
    let saves: Vec<_> = state_dir.flat_map(|dir| Save::list(&dir.value)).collect();
    let is_replicated = |name: &str| {
        let state = host.topics().image.as_ref()?.partition(DirName::parse(name).partition()?)?;
        Some(state.has_other_in_sync(host.node_id()?))
    };
    let command_for = |dir: &Path, is_missed: &dyn Fn(Offset) -> bool| {
        let (_, copy) = saves.iter().filter_map(|save| save.copy_for(dir, is_missed)).max()?;
        Some(format!("cp -rnT --preserve=timestamps {} {}", shell::quote_path(copy), shell::quote_path(dir)))
    };
    let mut commands = BTreeMap::new();
    if lacks_metadata && let Some(home) = &startup.config.metadata_dir {
        let dir = home.join(METADATA_LOG_DIR);
        commands.extend(command_for(&dir, &|_| true).map(|command| (METADATA_LOG_DIR, command)));
    }
    for entry in missing.filter(|entry| is_replicated(&entry.partition) != Some(true)) {
        let is_missed =
            |base: Offset| entry.first_offset <= Some(base) && entry.last_offset.is_none_or(|last| base <= last);
        for dir in host.log_dirs.iter().map(|log_dir| log_dir.join(&entry.partition)) {
            commands.extend(command_for(&dir, &is_missed).map(|command| (entry.partition.as_str(), command)));
        }
    }
    if commands.is_empty() {
        return None;
    }
    let partitions = commands.keys().copied().map(str::to_owned).collect();
    let text = format!("The quarantine has removed segments of {}.", topic_list(commands.keys().copied()));
    let commands = commands.into_values().collect::<Vec<_>>().join(" && ");
    let next = format!("Copy the saved segments back, give them to the broker's user, and check again: {commands}");
    let problem = Problem::new(FindingCode::ManualStep, StartupEffect::Nothing, text);
    Some((Problem { kind: ProblemKind::CopyBack, ..problem.severity(Severity::Warning).next(next) }, partitions))
}
