//! Checks that the state dir can store a plan, and finds a *spare* one if it cannot.
//!
//! The *state dir* holds krescue's plans, journals, backups and audit log. It may be on the very volume that is full.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use nix::unistd::geteuid;

use super::{Context, DataOrigin, ErrorCode, OpError};
use crate::disk::{PrivateDir, VolumeSpace, files};
use crate::engine::{AUDIT_FILE, release_scan_space};
use crate::host::SearchResult;
use crate::host::pod::Pod;
use crate::settings::{SettingSource, Sourced, can_create_files_in, is_tmpfs, own_env_variable};
use crate::terms::CommandLine;

/// The free bytes that a plan and its journal need at least.
const MIN_FREE_BYTES: u64 = 1 << 20;

/// Checks whether the volume of `state_dir` has space for a plan. It first deletes the saved scans of a full volume.
///
/// The dir need not exist yet. A volume that cannot be measured passes, because a failed write is reported anyway.
fn has_free_space(state_dir: &Path) -> bool {
    release_scan_space(state_dir);
    let absolute = std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.to_owned());
    let existing = absolute.ancestors().find(|path| path.exists());
    let space = existing.and_then(|path| VolumeSpace::of(path).ok());
    space.is_none_or(|space| space.free >= MIN_FREE_BYTES)
}

pub(crate) fn is_usable(state_dir: &Path) -> bool {
    can_create_files_in(state_dir) && has_free_space(state_dir)
}

pub(crate) fn has_changes(state_dir: &Path) -> bool {
    state_dir.join(AUDIT_FILE).exists()
}

/// Refuses a change that the state dir cannot record. The hint is the current command with a state dir that works.
pub(crate) fn check_state_dir(context: &Context) -> Result<(), OpError> {
    let Some(error) = why_unusable(context) else {
        return Ok(());
    };
    Err(error.hint(match create_spare_dir(context) {
        Some(spare) => format!("This command keeps {}: {}", contents_text(&spare), current_command_with(&spare)),
        None => "Choose a state dir on another volume with --state-dir DIR.".to_owned(),
    }))
}

/// Returns why the state dir cannot be used, without a hint.
fn why_unusable(context: &Context) -> Option<OpError> {
    let message = match context.state_dir().map(|dir| &dir.value) {
        Err(error) => return Some(OpError { hints: Vec::new(), ..error }),
        Ok(dir) if !can_create_files_in(dir) => {
            format!("user {} cannot write to the state dir {}", geteuid(), dir.display())
        }
        Ok(dir) if !has_free_space(dir) => {
            format!("the state dir {} is on a full volume, so the plan and its journal cannot be stored", dir.display())
        }
        Ok(_) => return None,
    };
    Some(OpError::refused(message).code(ErrorCode::StateDirUnusable))
}

/// Returns `context` with another state dir, if its own is unusable. The text names what is kept there, and where.
pub(crate) fn with_spare_dir(context: &Context) -> Option<(Context, String)> {
    let spare = why_unusable(context).and_then(|_| create_spare_dir(context))?;
    let mut context = context.clone();
    let text = contents_text(&spare);
    // The dir is marked as given by `--state-dir`, so that the commands that krescue prints include that option.
    context.settings.state_dir = Some(Sourced::new(spare, SettingSource::Flag { name: "--state-dir" }));
    Some((context, text))
}

/// Checks whether neither the operator nor the host's policy has named the state dir.
fn is_default(context: &Context) -> bool {
    context.settings.state_dir.as_ref().is_none_or(|dir| match &dir.source {
        SettingSource::Env { name } => !name.starts_with("KRESCUE_"),
        source => matches!(source, SettingSource::Default | SettingSource::Detected { .. }),
    })
}

fn contents_text(dir: &Path) -> String {
    format!("the undo and the audit log in {}{}", dir.display(), if is_tmpfs(dir) { " until a reboot" } else { "" })
}

/// Creates and returns a usable state dir, on a disk if there is one. A demo, or a host whose policy fixes the state
/// dir, gets none.
fn create_spare_dir(context: &Context) -> Option<PathBuf> {
    if context.data_origin == DataOrigin::Demo || context.settings.policy.state_dir.is_some() {
        return None;
    }
    let in_home = own_env_variable("HOME").map(|home| Path::new(&home).join(".local/state/krescue"));
    // After sudo, HOME may be that of another user.
    let owner = |dir: &Path| Some(dir.ancestors().find_map(|ancestor| ancestor.metadata().ok())?.uid());
    let in_home = in_home.filter(|dir| dir.is_absolute() && owner(dir) == Some(geteuid().as_raw()));
    let shared =
        ["/var/tmp", "/tmp", "/run", "/dev/shm"].map(|parent| Path::new(parent).join(format!("krescue-{}", geteuid())));
    // The dir is created now, because another user could take its name before the printed command runs.
    let claim = |dir: &Path| files::create_dir_all(dir, 0o700).is_ok() && PrivateDir::open(dir).is_ok();
    let mut candidates = Pod::current().map(Pod::temporary_state_dir).into_iter().chain(in_home).chain(shared);
    candidates.find(|dir| is_usable(dir) && claim(dir))
}

/// Returns this process's command line with `state_dir`. It leaves out `--yes HASH`, because that plan is not stored
/// there.
fn current_command_with(state_dir: &Path) -> String {
    let mut words = vec!["--state-dir".to_owned(), state_dir.display().to_string()];
    let mut typed = std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned());
    while let Some(word) = typed.next() {
        match word.split_once('=').map_or(word.as_str(), |(name, _)| name) {
            "--state-dir" | "--yes" if word.contains('=') => {}
            "--state-dir" | "--yes" => drop(typed.next()),
            _ => words.push(word),
        }
    }
    CommandLine::text_of(words)
}

/// Returns the default state dir in a pod: one on the pod's volumes, or else a temporary one in krescue's container.
/// Once the temporary one has recorded a change, it stays the default, so that its backups are still found.
pub(crate) fn default_in_pod(context: &Context) -> Option<Sourced<PathBuf>> {
    static CHOSEN: OnceLock<PathBuf> = OnceLock::new();
    let pod = Pod::current()?;
    if !is_default(context) {
        return None;
    }
    let choose = || {
        let candidates = SearchResult::find_leniently(context).unwrap_or_default().candidates;
        let brokers = candidates.into_iter().map(|candidate| candidate.broker);
        let dirs = brokers
            .flat_map(|broker| broker.log_dirs.value.into_iter().chain(broker.metadata_log_dir.map(|dir| dir.value)));
        let temporary = pod.temporary_state_dir();
        match pod.lasting_state_dir(&dirs.collect::<Vec<_>>()) {
            Some(lasting) if !has_changes(&temporary) => lasting,
            _ => temporary,
        }
    };
    let source = SettingSource::Detected { how: "the pod's volumes".to_owned() };
    Some(Sourced::new(CHOSEN.get_or_init(choose).clone(), source))
}
