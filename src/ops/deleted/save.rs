//! `quarantine save`: rescues deleted segments into the *quarantine*, krescue's directory for backups.
//!
//! These are the segments that Kafka has renamed for deletion, or that exist only as open files of the broker. They can
//! vanish at any moment, so all are opened before the first is copied.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::save_command;
use crate::disk::{
    DeletedSegment, DiskError, HeldSegments, LogDirListing, ReadRateLimiter, RealStorage, Storage as _, VolumeSpace,
    files,
};
use crate::engine::SegmentSave;
use crate::format::argument::is_selected_by;
use crate::format::file_name::DirName;
use crate::host::config_edits::dropped_log_dirs;
use crate::host::log_dirs::check_log_dirs_with_timeout;
use crate::host::{broker_state_of, find_candidates, only_candidate};
use crate::ops::offline::backups::usable_bytes;
use crate::ops::offline::gate::check_may_change;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::present::text::bytes;
use crate::settings::SettingSource;
use crate::terms::rights;

/// A save leaves 5% of its volume free, or this many bytes if that is less. The broker may need the volume too.
const MAX_RESERVE: u64 = 1 << 30;

#[derive(Debug)]
pub(crate) struct SavedSegments {
    pub(crate) id: String,
    pub(crate) dir: PathBuf,
    pub(crate) segments: Vec<DeletedSegment>,
    /// A sentence for each thing that may be missing.
    pub(crate) failures: Vec<String>,
}

/// Saves the deleted segments of `topic` (`NAME` or `NAME:`), or of all topics. `on_copy` gets the bytes to copy, once
/// every file is open. While the broker is stopped, the read rate is limited only if a flag has set it.
pub(crate) fn save(
    context: &Context,
    topic: Option<&str>,
    on_copy: impl FnOnce(u64),
) -> Result<SavedSegments, OpError> {
    let topic = topic.map(|name| name.trim_end_matches(':'));
    check_may_change(context, "quarantine save", None)?;
    let state_dir = &context.state_dir()?.value;
    let candidate = only_candidate(find_candidates(context)?)?;
    let mut dirs = check_log_dirs_with_timeout(&candidate.broker.log_dirs)?;
    let mut guarded = candidate.guarded_dirs(&dirs.usable);
    let broker_state = broker_state_of(&candidate, &guarded);
    let dropped = dropped_log_dirs(&candidate, &broker_state);
    if dirs.usable.is_empty() && dropped.is_empty() && !dirs.errors.is_empty() {
        return Err(dirs.errors.swap_remove(0).into());
    }
    // Neither the state dir nor the quarantine may be in a `guarded` dir, which is any log dir that the broker may use.
    // That includes the `dropped` ones, which it still uses although log.dirs no longer names them.
    guarded.extend_from_slice(&dropped);
    crate::settings::check_state_dir(context.state_dir()?, &guarded)?;
    let quarantine = context.quarantine_dir(&guarded)?;
    let quarantine =
        quarantine.ok_or_else(|| OpError::usage("the quarantine is set to none").hint("Pass --quarantine DIR."))?;

    let unlinked =
        broker_state.pid().map(|pid| DeletedSegment::find_unlinked(pid, &[dirs.usable.clone(), dropped].concat()));
    let (held, unlisted) = open_all(&dirs.usable, &unlinked.unwrap_or_default(), topic);
    let broken = dirs.errors.iter().map(ToString::to_string);
    let unlisted = broken.chain(unlisted.iter().map(DiskError::message));
    let mut failures: Vec<_> = unlisted.map(|reason| format!("A directory is left out: {reason}.")).collect();
    if held.iter().next().is_none() {
        let of = topic.map_or_default(|name| format!(" of topic {name}"));
        let error = OpError::refused(format!("no deleted segment{of} was found"))
            .hint(format!("Try the other brokers, also stopped ones. To see the files that a broker has open, run krescue {}on its host.", rights::by_user("as root ", "")));
        return Err(failures.into_iter().fold(error, OpError::hint));
    }

    let mut save = SegmentSave::new(&quarantine, &held, context.audit_identity(), clock::now());
    save.create_dirs().map_err(|error| {
        OpError::failed(error.message())
            .code(ErrorCode::FileUnwritable)
            .hint("Pass another folder with --quarantine DIR.")
    })?;
    let earlier = SegmentSave::list(state_dir);
    // A segment that can be saved as a hard link needs no copy, and so no space.
    let (mut saved, mut to_copy): (Vec<_>, Vec<_>) =
        held.iter().partition(|file| save.try_link(&file.segment, &earlier));
    let needed = to_copy.iter().map(|file| file.segment.stat.len).sum();
    if let Err(error) = check_space(context, &quarantine, needed) {
        if saved.is_empty() {
            let _ = files::remove_dir_all(&save.dir);
            return Err(error);
        }
        failures.push(error.in_one_line());
        to_copy.clear();
    }
    if !to_copy.is_empty() {
        // Record the save in the state dir before the long copy. A failure is ignored, as `finish` records it again.
        let _ = save.write_record(state_dir);
        on_copy(needed);
    }
    let rate = &context.settings.live_read_rate;
    let is_limited = !broker_state.is_down() || matches!(rate.source, SettingSource::Flag { .. });
    let limiter = ReadRateLimiter::with_rate(is_limited.then_some(rate.value));
    // The transaction markers are saved first, because retention can delete their segments during a long copy.
    for error in save.save_txn_markers(&held, &limiter) {
        failures.push(format!("The outcome of some transactions is not saved: {}.", error.message()));
    }
    for held in to_copy {
        match save.copy(held, &limiter) {
            Ok(()) => saved.push(held),
            Err(error) => {
                failures.push(format!("{} is not saved: {}.", held.segment.last_path().display(), error.source));
            }
        }
    }
    if let Err(error) = save.finish(state_dir, save_command(context, topic), failures.is_empty()) {
        failures.push(format!("The save is not recorded: {}", error.sentence()));
    }
    let segments = saved.iter().map(|file| file.segment.clone()).collect();
    Ok(SavedSegments { id: save.id, dir: save.dir, segments, failures })
}

/// Opens the deleted segments, so that they cannot vanish. Also returns the error of each dir that cannot be listed.
fn open_all(log_dirs: &[PathBuf], unlinked: &[DeletedSegment], topic: Option<&str>) -> (HeldSegments, Vec<DiskError>) {
    let mut held = HeldSegments::default();
    let mut errors = Vec::new();
    let mut dirs: Vec<_> = unlinked.iter().map(|segment| (segment.dir_name(), segment.dir.clone())).collect();
    for log_dir in log_dirs {
        match LogDirListing::read(&RealStorage, log_dir) {
            Ok(listing) => {
                let sub_dirs = listing.sub_dirs().filter(|dir| !dir.parsed.is_cluster_metadata());
                dirs.extend(sub_dirs.map(|dir| (dir.parsed, log_dir.join(dir.name))));
            }
            Err(error) => errors.push(error),
        }
    }
    dirs.retain(|(name, _)| {
        matches!(name, DirName::Normal(partition) | DirName::Delete(partition)
        if topic.is_none_or(|name| is_selected_by(partition, name)))
    });
    // Listing every partition can take long, so the `-delete` dirs come first.
    let dirs: BTreeSet<_> = dirs.into_iter().map(|(name, dir)| (matches!(name, DirName::Normal(_)), dir)).collect();
    for (is_current, dir) in dirs {
        let entries = RealStorage.list(&dir).unwrap_or_else(|error| {
            // A `-delete` dir that is gone is reported, as its segments were missed. Kafka only renames a current dir.
            if !(is_current && error.is_not_found()) {
                errors.push(error);
            }
            Vec::new()
        });
        held.keep_open(DeletedSegment::find_in_dir(&dir, &entries, unlinked));
    }
    (held, errors)
}

fn check_space(context: &Context, quarantine: &Path, needed: u64) -> Result<(), OpError> {
    let spare = VolumeSpace::of(quarantine)
        .map_or(needed, |space| space.free_user.saturating_sub(MAX_RESERVE.min(space.total / 20)));
    let spare = usable_bytes(context, quarantine, spare);
    if needed <= spare {
        return Ok(());
    }
    let message = format!("the copies need {}, and {} can spare {}", bytes(needed), quarantine.display(), bytes(spare));
    Err(OpError::refused(message).code(ErrorCode::NotEnoughSpace).hint(
        "Repeat this now with --quarantine DIR, or for one topic. On the log dir's volume, the files that Kafka has deleted need no further space.",
    ))
}
