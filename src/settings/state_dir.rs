//! Chooses and checks the state dir, which holds krescue's plans, its jobs, and the quarantine with its backups.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access, statfs};

use super::{SettingSource, SettingsError, Sourced};

/// The host-wide state dir, usually writable only by root.
const SYSTEM_STATE: &str = "/var/lib/krescue";
/// `f_type` of a tmpfs.
const TMPFS_MAGIC: i64 = 0x0102_1994;
/// `f_type` of overlayfs, a container's writable layer.
const OVERLAYFS_MAGIC: i64 = 0x794c_7630;

/// Returns the default state dir: below `XDG_STATE_HOME`, else the host-wide one if it is writable, else below `HOME`.
pub(super) fn default_dir(env: &BTreeMap<OsString, OsString>) -> Option<Sourced<PathBuf>> {
    let var = |name: &str| env.get(&OsString::from(name)).filter(|value| !value.is_empty()).map(PathBuf::from);
    if let Some(xdg) = var("XDG_STATE_HOME") {
        let source = SettingSource::Env { name: "XDG_STATE_HOME".to_owned() };
        return Some(Sourced::new(xdg.join("krescue"), source));
    }
    let system = Path::new(SYSTEM_STATE);
    if can_create_files_in(system) {
        return Some(Sourced::new(system.to_owned(), SettingSource::Default));
    }
    let home = var("HOME")?;
    let source = SettingSource::Env { name: "HOME".to_owned() };
    Some(Sourced::new(home.join(".local/state/krescue"), source))
}

/// Returns whether files can be created in `dir`, or whether a missing `dir` can be created. Nothing is written.
pub(crate) fn can_create_files_in(dir: &Path) -> bool {
    // The last ancestor of a relative path is the empty path, which does not exist.
    let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    dir.ancestors()
        .find(|place| place.exists())
        .is_some_and(|place| access(place, Access::WRITE_OK | Access::EXEC_OK).is_ok())
}

/// Rejects a state dir inside a log dir, because Kafka does not start with an unknown directory there.
pub(crate) fn check_state_dir(state: &Sourced<PathBuf>, log_dirs: &[PathBuf]) -> Result<(), SettingsError> {
    let resolved = resolve_symlinks(&state.value);
    let Some(log_dir) = log_dirs.iter().find(|log_dir| resolved.starts_with(resolve_symlinks(log_dir))) else {
        return Ok(());
    };
    let origin = state.source.clone();
    Err(SettingsError::StateInLogDir { state: state.value.clone(), log_dir: log_dir.clone(), origin })
}

/// Returns a warning if the contents of `state` may not survive a restart.
pub(crate) fn state_dir_warning(state: &Path) -> Option<String> {
    let absolute = std::path::absolute(state).ok()?;
    let existing = absolute.ancestors().find(|dir| dir.exists())?;
    let place = match file_system_magic(existing)? {
        TMPFS_MAGIC => "a tmpfs: plans, jobs, saved scans and the quarantine are lost at a reboot",
        OVERLAYFS_MAGIC => {
            "a container's writable layer: plans, jobs, saved scans and the quarantine are lost with the container"
        }
        _ => return None,
    };
    Some(format!("the state dir {} is on {place}. Choose a persistent directory with --state-dir DIR", state.display()))
}

pub fn is_tmpfs(dir: &Path) -> bool {
    file_system_magic(dir) == Some(TMPFS_MAGIC)
}

fn file_system_magic(dir: &Path) -> Option<i64> {
    #[expect(clippy::useless_conversion, reason = "the field's width depends on the target")]
    let kind = i64::try_from(statfs(dir).ok()?.f_type).ok();
    kind
}

/// Resolves the symlinks in the part of `path` that exists.
fn resolve_symlinks(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    for existing in absolute.ancestors() {
        if let (Ok(real), Ok(rest)) = (existing.canonicalize(), absolute.strip_prefix(existing)) {
            return real.join(rest);
        }
    }
    absolute
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xdg_comes_first() {
        let env = BTreeMap::from([
            (OsString::from("XDG_STATE_HOME"), OsString::from("/x")),
            (OsString::from("HOME"), OsString::from("/h")),
        ]);
        assert_eq!(default_dir(&env).unwrap().value, Path::new("/x/krescue"));
    }

    #[test]
    fn a_state_dir_inside_a_log_dir_is_refused_through_a_link_too() {
        let tmp = tempfile::tempdir().unwrap();
        let data = tmp.path().join("data");
        std::fs::create_dir(&data).unwrap();
        let link = tmp.path().join("link");
        std::os::unix::fs::symlink(&data, &link).unwrap();
        let state = Sourced::new(link.join("not/yet/there"), SettingSource::Default);
        assert!(check_state_dir(&state, std::slice::from_ref(&data)).is_err());
        let beside = Sourced::new(tmp.path().join("data-state"), SettingSource::Default);
        assert!(check_state_dir(&beside, &[data]).is_ok());
    }
}
