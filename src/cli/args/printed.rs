//! Accepts values in the form in which krescue prints them: `2,106`, `1.5 GiB`, and `data1` for a log dir.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;

use super::GlobalArgs;
use super::word::{Word, items};
use crate::host::names::{log_dir_mounted_at, log_dirs_named};
use crate::ops::Context;
use crate::settings::{Flags, parse_rate};
use crate::terms::shell;

/// The arguments that name a log dir, as the command and the argument's id.
const LOG_DIR_ARGUMENTS: [(&str, &str); 5] =
    [("cordon", "dir"), ("evacuate", "source"), ("evacuate", "to"), ("move", "to"), ("preflight", "failed")];

fn has_value_name(word: &Word<'_>, names: &[&str]) -> bool {
    let name = word.value_of.and_then(|arg| arg.get_value_names()?.first());
    name.is_some_and(|name| names.contains(&name.as_str()))
}

/// Removes the commas between the thousands of a whole number.
pub(super) fn ungroup_digits(word: &mut Word<'_>) {
    let is_number = has_value_name(word, &["N", "OFFSET", "EPOCH", "OFFSET=commit|abort"]);
    if !is_number {
        return;
    }
    let Some(text) = word.text.to_str() else {
        return;
    };
    let mut groups = text.split('=').next().unwrap_or(text).split(',');
    if groups.next().is_some_and(|group| (1..=3).contains(&group.len())) && groups.all(|group| group.len() == 3) {
        word.text = text.replace(',', "").into();
    }
}

/// Checks whether `next` is the unit of the size or rate before it.
pub(super) fn is_unit_of(number: &Word<'_>, next: &OsStr) -> bool {
    let unit = next.to_string_lossy();
    has_value_name(number, &["SIZE", "RATE"])
        && unit.trim_end_matches("/s").ends_with('B')
        && parse_rate(&format!("{} {unit}", number.text.display())).is_ok()
}

/// Replaces the short names of log dirs, and the mount points that name a volume, with the paths of the log dirs.
pub(super) fn expand_log_dirs(words: &mut [Word<'_>]) -> Result<(), clap::Error> {
    // Another broker has other log dirs.
    if words.iter().any(|word| word.is_value_of("broker")) {
        return Ok(());
    }
    let global = broker_options(words);
    for word in words {
        if word.is_value_of("on") {
            word.text = log_dir_of_volume(&global, word.command, Path::new(&word.text))?.into();
        } else if word.is_value_of("and-free")
            && let Some((amount, name)) = word.text.to_str().and_then(|text| text.split_once(':'))
        {
            let dir = log_dir_of_volume(&global, word.command, Path::new(name))?;
            word.text = [OsStr::new(amount), dir.as_os_str()].join(OsStr::new(":"));
        }
        if !word.value_of.is_some_and(|arg| LOG_DIR_ARGUMENTS.contains(&(word.command, arg.get_id().as_str()))) {
            continue;
        }
        let names = if word.is_list() { items(&word.text).collect() } else { vec![word.text.as_os_str()] };
        let mut paths = Vec::new();
        for name in names {
            let path = log_dir_named(&global, word.command, Path::new(name))?;
            paths.push(path.map_or_else(|| name.to_owned(), PathBuf::into_os_string));
        }
        word.text = paths.join(OsStr::new(","));
    }
    Ok(())
}

/// Returns the options among `words` that say where the broker is.
pub(super) fn broker_options(words: &[Word<'_>]) -> GlobalArgs {
    let values =
        |long: &'static str| words.iter().filter(move |word| word.is_value_of(long)).map(|word| word.text.as_os_str());
    let log_dirs: Vec<_> = values("log-dirs").flat_map(items).map(PathBuf::from).collect();
    GlobalArgs {
        config: values("config").next().map(PathBuf::from),
        state_dir: values("state-dir").next().map(PathBuf::from),
        log_dirs: Some(log_dirs).filter(|dirs| !dirs.is_empty()),
        ..GlobalArgs::default()
    }
}

/// Returns a log dir on the volume that `name` stands for, or else `name`.
fn log_dir_of_volume(global: &GlobalArgs, command: &str, name: &Path) -> Result<PathBuf, clap::Error> {
    let mounted = || log_dir_mounted_at(&Context::read(global, Flags::default()).ok()?, name);
    Ok(log_dir_named(global, command, name)?.or_else(mounted).unwrap_or_else(|| name.to_owned()))
}

fn log_dir_named(global: &GlobalArgs, command: &str, name: &Path) -> Result<Option<PathBuf>, clap::Error> {
    // A path that exists keeps its meaning, but a running broker knows its log dirs only by their full paths.
    if name.is_absolute() || name.as_os_str().is_empty() || name.exists() && !matches!(command, "move" | "cordon") {
        return Ok(None);
    }
    // The command reports invalid settings.
    let Ok(context) = Context::read(global, Flags::default()) else {
        return Ok(None);
    };
    let mut dirs = log_dirs_named(&context, name);
    if let Ok(real) = name.canonicalize() {
        dirs.retain(|dir| dir.canonicalize().is_ok_and(|resolved| resolved == real));
    }
    if dirs.len() > 1 {
        let message =
            format!("several log dirs are named {}; give one of: {}\n", shell::quote(name), shell::join(&dirs));
        return Err(clap::Error::raw(ErrorKind::ValueValidation, message));
    }
    Ok(dirs.pop())
}
