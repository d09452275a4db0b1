//! Derives a plan's steps from the difference between the files on disk and the simulated result.

use std::collections::BTreeMap;

use super::order::Order;
use super::state::State;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::plan::virtual_dir::{DirEntry, EntryKind, VirtualDir, VirtualFile};
use crate::plan::{OnLoss, Quarantine, Step, StepAction};
use crate::terms::Offset;

/// Returns the steps from `listing` to the dir of `state`, in their order.
pub(super) fn steps(listing: &[DirEntry], state: &State, on_loss: OnLoss) -> Vec<Step> {
    let dir = &state.dir;
    let order = Order::new(state, on_loss);
    let on_disk: BTreeMap<&str, u64> = listing
        .iter()
        .filter(|entry| entry.kind == EntryKind::File)
        .map(|entry| (entry.stamp.name.as_str(), entry.stamp.len))
        .collect();
    let renamed: BTreeMap<&str, (&str, u64)> = dir
        .iter()
        .filter_map(|(name, file)| match file {
            VirtualFile::OnDisk { source, start: 0, len } if source != name && dir.can_rename(source) => {
                Some((source.as_str(), (name, *len)))
            }
            _ => None,
        })
        .collect();
    let mut steps = Vec::new();
    for (source, (name, len)) in &renamed {
        if let Some(from) = on_disk.get(source).filter(|from| *from > len) {
            steps.push(step(name, StepAction::SetLen { from: *from, to: *len }));
        }
    }
    for (name, len) in &on_disk {
        if order.is_removed_early(name)
            && let Some(action) = dir.get(name).and_then(create_action)
        {
            steps.push(step(name, StepAction::Remove { len: *len }));
            steps.push(step(name, action));
            continue;
        }
        let action = match dir.get(name) {
            None => match renamed.get(name) {
                Some((to, _)) => StepAction::Rename { to: (*to).to_owned() },
                None => StepAction::Remove { len: *len },
            },
            Some(_) if let Some(copy) = copied(dir, name, Some(*len)) => copy,
            // Another file takes this one's name.
            Some(VirtualFile::OnDisk { source, .. }) if source != name => StepAction::Remove { len: *len },
            Some(VirtualFile::OnDisk { len: to, .. }) if to == len => continue,
            Some(VirtualFile::OnDisk { len: to, .. }) => StepAction::SetLen { from: *len, to: *to },
            Some(VirtualFile::Zeros(new)) => StepAction::Allocate { len: *new, replaces: Some(*len) },
            Some(VirtualFile::New(content)) if content.len == 0 => {
                if *len == 0 {
                    continue;
                }
                StepAction::SetLen { from: *len, to: 0 }
            }
            Some(VirtualFile::New(content)) => StepAction::Write { content: content.clone(), replaces: Some(*len) },
        };
        steps.push(step(name, action));
    }
    let new = dir.iter().filter(|(name, _)| !on_disk.contains_key(name));
    steps.extend(new.filter_map(|(name, file)| {
        let action = create_action(file).or_else(|| copied(dir, name, None))?;
        Some(step(name, action))
    }));
    let mut steps = order.sort(steps);
    follow_renames(&mut steps);
    if let Some(truncation) = &state.truncation {
        tear_first(&mut steps, truncation.active_base);
    }
    steps
}

/// Returns the action that creates a file from new bytes, or `None` if its bytes come from a file on disk.
fn create_action(file: &VirtualFile) -> Option<StepAction> {
    match file {
        VirtualFile::New(content) => Some(StepAction::Write { content: content.clone(), replaces: None }),
        VirtualFile::Zeros(len) => Some(StepAction::Allocate { len: *len, replaces: None }),
        VirtualFile::OnDisk { .. } => None,
    }
}

/// Returns the action that copies `name` from a range of another file, if a truncation or rename cannot produce it.
fn copied(dir: &VirtualDir, name: &str, replaces: Option<u64>) -> Option<StepAction> {
    let VirtualFile::OnDisk { source, start, len } = dir.get(name)? else {
        return None;
    };
    (*start > 0 || source != name && !dir.can_rename(source)).then(|| StepAction::CopyPart {
        source: source.clone(),
        start: *start,
        len: *len,
        replaces,
    })
}

/// Updates each copy's source to the name that the file has when the step runs.
fn follow_renames(steps: &mut [Step]) {
    let mut new_names: BTreeMap<&str, &str> = BTreeMap::new();
    for Step { file, action, .. } in steps {
        match action {
            StepAction::Rename { to } => drop(new_names.insert(file, to)),
            StepAction::CopyPart { source, .. } => {
                if let Some(name) = new_names.get(source.as_str()) {
                    *source = (*name).to_owned();
                }
            }
            _ => {}
        }
    }
}

/// Makes a truncation that deletes segments start by leaving a torn batch at the truncation point.
///
/// Before that step, Kafka would load the whole log. After it, Kafka would truncate there and delete the later segments
/// itself.
fn tear_first(steps: &mut Vec<Step>, base: Offset) {
    let is_log = |step: &Step| match PartitionFile::parse(&step.file) {
        PartitionFile::Segment { offset, kind: FileKind::Log } => Some(offset),
        _ => None,
    };
    let mut drops = false;
    for step in steps.iter_mut() {
        let Some(offset) = is_log(step) else { continue };
        drops |= offset > base && matches!(step.action, StepAction::Remove { .. });
        "after the truncation offset".clone_into(&mut step.reason);
    }
    if !drops {
        return;
    }
    let cut = steps.iter_mut().find(|step| is_log(step) == Some(base));
    let Some(cut) = cut else { return };
    let mut tear = cut.clone();
    if let (StepAction::SetLen { from, .. }, StepAction::SetLen { to, .. }) = (&mut cut.action, &mut tear.action) {
        *to += 1;
        *from = *to;
        tear.after_sync = false;
        if let Some(next) = steps.first_mut() {
            next.after_sync = true;
        }
        steps.insert(0, tear);
    }
}

fn step(name: &str, action: StepAction) -> Step {
    let kind = match PartitionFile::parse(name) {
        PartitionFile::Segment { kind, .. } => Some(kind),
        _ => None,
    };
    let is_new = action.is_new_file();
    let removes = matches!(action, StepAction::Remove { .. });
    let (quarantine, reason) = match kind {
        Some(FileKind::Log) if matches!(action, StepAction::CopyPart { .. }) => {
            (Quarantine::Keep, "Kafka would split this segment")
        }
        Some(FileKind::Log) if removes => (Quarantine::Keep, "Kafka would delete this segment"),
        Some(FileKind::Log) if is_new => (Quarantine::Regenerable, "new empty segment"),
        Some(FileKind::Log) => (Quarantine::Keep, "Kafka would truncate here"),
        Some(FileKind::Snapshot) if removes => (Quarantine::Keep, "Kafka would delete this snapshot"),
        Some(FileKind::Snapshot) if is_new => (Quarantine::Regenerable, "producer state at this offset"),
        Some(FileKind::Snapshot) => (Quarantine::Keep, "the producer state differs"),
        Some(_) if removes => (Quarantine::Regenerable, "its segment is deleted"),
        Some(_) => (Quarantine::Regenerable, "rebuilt from the log"),
        None if matches!(action, StepAction::Rename { .. }) => {
            (Quarantine::Regenerable, "Kafka would complete this swap")
        }
        None if removes => (Quarantine::Regenerable, "stale Kafka file"),
        None if name.ends_with(".deleted") => (Quarantine::Regenerable, "scheduled for deletion by Kafka"),
        None => (Quarantine::Keep, "leader epochs"),
    };
    let quarantine = if is_new { Quarantine::Regenerable } else { quarantine };
    Step { file: name.to_owned(), action, quarantine, after_sync: false, reason: reason.to_owned() }
}
