//! Finds the missing records of a stopped broker in the saves of the quarantine.

use std::collections::{BTreeMap, BTreeSet};

use crate::engine::Save;
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::plan::loss::{LossAccount, RecordState};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::text::topic_list;
use crate::terms::{Offset, shell};

/// Names the newest save of each missing range, unless another replica is in sync. Also returns the saved partitions.
pub(crate) fn copy_back(context: &Context, host: &Host, loss: &LossAccount) -> Option<(Problem, BTreeSet<String>)> {
    let mut missing = loss.entries.iter().filter(|it| it.state == RecordState::Missing && !it.accepted).peekable();
    if !host.presence.is_down() || missing.peek().is_none() {
        return None;
    }
    let state_dir = context.settings.state_dir.iter();
    let saves: Vec<_> = state_dir.flat_map(|it| Save::list(&it.value)).collect();
    let is_replicated = |name: &str| {
        let state = host.topics().image.as_ref()?.partition(DirName::parse(name).partition()?)?;
        Some(state.isr.iter().any(|id| Some(*id) != host.node_id()))
    };
    let mut commands = BTreeMap::new();
    for entry in missing.filter(|it| is_replicated(&it.partition) != Some(true)) {
        let is_missed =
            |base: Offset| entry.first_offset <= Some(base) && entry.last_offset.is_none_or(|last| base <= last);
        for dir in host.log_dirs.iter().map(|it| it.join(&entry.partition)) {
            if let Some((_, copy)) = saves.iter().filter_map(|it| it.copy_for(&dir, is_missed)).max() {
                let (from, to) = (shell::quote_path(copy), shell::quote_path(dir));
                commands.insert(entry.partition.as_str(), format!("cp -rnT --preserve=timestamps {from} {to}"));
            }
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
