//! Checks that each configured log dir is a readable directory of its own, and recognizes common mistakes in its path.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::{SettingSource, SettingsError, Sourced};
use crate::format::file_name::META_PROPERTIES;

/// The search depth for a log dir below a given directory: `MOUNT/kafka-log1`, `MOUNT/data/kafka-log1`.
const MAX_DEPTH: usize = 2;
/// How many subdirectories of one directory are searched, so that a wrong path such as `/` fails quickly.
const MAX_SUBDIRS: usize = 1000;

/// The log dirs of a run, split into usable ones and errors for the rest.
#[derive(Debug)]
pub(crate) struct CheckedLogDirs {
    /// The readable directories, spelled as configured.
    pub usable: Vec<PathBuf>,
    /// One error for each log dir that cannot be used.
    pub errors: Vec<SettingsError>,
}

/// Checks each log dir, and the log dirs against each other, without changing anything.
///
/// An unusable dir does not hide the others, just as a broker keeps running with an offline dir.
///
/// Fails on duplicate or nested log dirs, or on a partition directory, because no plan could be correct.
pub(crate) fn check_log_dirs(log_dirs: &Sourced<Vec<PathBuf>>) -> Result<CheckedLogDirs, SettingsError> {
    let mut checked = CheckedLogDirs { usable: Vec::new(), errors: Vec::new() };
    let mut configured_by_real_path: BTreeMap<PathBuf, PathBuf> = BTreeMap::new();
    let origin = || log_dirs.source.clone();
    for dir in &log_dirs.value {
        let real_path = match check_log_dir(dir, &log_dirs.source) {
            Ok(real_path) => real_path,
            Err(error @ SettingsError::LogDirIsPartition { .. }) => return Err(error),
            Err(error) => {
                checked.errors.push(error);
                continue;
            }
        };
        if let Some(first) = configured_by_real_path.get(&real_path) {
            return Err(SettingsError::LogDirTwice { first: first.clone(), second: dir.clone(), origin: origin() });
        }
        let inner_and_outer = |(other_real_path, other_dir): (&PathBuf, &PathBuf)| {
            if real_path.starts_with(other_real_path) {
                Some((dir.clone(), other_dir.clone()))
            } else if other_real_path.starts_with(&real_path) {
                Some((other_dir.clone(), dir.clone()))
            } else {
                None
            }
        };
        if let Some((inner, outer)) = configured_by_real_path.iter().find_map(inner_and_outer) {
            return Err(SettingsError::LogDirNested { inner, outer, origin: origin() });
        }
        configured_by_real_path.insert(real_path, dir.clone());
        let inside = log_dirs_inside(dir);
        if inside.is_empty() {
            checked.usable.push(dir.clone());
        } else {
            checked.errors.push(SettingsError::LogDirInSubfolder { path: dir.clone(), inside, origin: origin() });
        }
    }
    // `BrokerConfig::read_leniently` gives an empty list the source `Default`. `broker_check` reports that case.
    if log_dirs.value.is_empty() && log_dirs.source != SettingSource::Default {
        return Err(SettingsError::NoLogDir { origin: origin() });
    }
    Ok(checked)
}

/// Checks one log dir and returns its canonical path.
fn check_log_dir(dir: &Path, setting: &SettingSource) -> Result<PathBuf, SettingsError> {
    let origin = || setting.clone();
    let unreadable =
        |source: io::Error| SettingsError::LogDirUnreadable { path: dir.to_owned(), origin: origin(), source };
    let meta = match fs::metadata(dir) {
        Ok(meta) => meta,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(match fs::read_link(dir) {
                Ok(target) => SettingsError::LogDirDangling { path: dir.to_owned(), target, origin: origin() },
                Err(_) => SettingsError::LogDirMissing { path: dir.to_owned(), origin: origin() },
            });
        }
        Err(error) => return Err(unreadable(error)),
    };
    if !meta.is_dir() {
        return Err(SettingsError::LogDirNoDirectory { path: dir.to_owned(), origin: origin() });
    }
    fs::read_dir(dir).map_err(unreadable)?;
    if is_partition_dir(dir) {
        return Err(SettingsError::LogDirIsPartition { path: dir.to_owned(), origin: origin() });
    }
    canonical_path(dir).map_err(unreadable)
}

/// Resolves symbolic links. A path into a container stays as it is, because the link `/proc/PID/root` reads as `/`.
pub(crate) fn canonical_path(path: &Path) -> io::Result<PathBuf> {
    if path.starts_with("/proc") && path.iter().nth(3).is_some_and(|part| part == "root") {
        return Ok(path.to_owned());
    }
    path.canonicalize()
}

/// Returns the log dirs below `dir`, if `dir` itself has neither `meta.properties` nor a partition.
fn log_dirs_inside(dir: &Path) -> Vec<PathBuf> {
    if dir.join(META_PROPERTIES).exists() {
        return Vec::new();
    }
    let mut level = subdirs(dir);
    if level.iter().any(|subdir| is_partition_dir(subdir)) {
        return Vec::new();
    }
    for depth in 1..=MAX_DEPTH {
        let has_meta = |subdir: &&PathBuf| subdir.join(META_PROPERTIES).is_file();
        let found: Vec<PathBuf> = level.iter().filter(has_meta).cloned().collect();
        if !found.is_empty() || depth == MAX_DEPTH {
            return found;
        }
        level = level.iter().flat_map(|subdir| subdirs(subdir)).collect();
    }
    Vec::new()
}

fn subdirs(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut subdirs: Vec<PathBuf> = paths.filter(|path| path.is_dir()).take(MAX_SUBDIRS).collect();
    subdirs.sort();
    subdirs
}

/// Returns whether `dir` looks like a partition directory: its name ends in a number, and it has segments but no
/// `meta.properties`.
fn is_partition_dir(dir: &Path) -> bool {
    let number = dir.file_name().and_then(|name| name.to_str()?.rsplit_once('-')?.1.parse::<u32>().ok());
    // A segment's name is its base offset in 20 digits.
    let is_segment = |name: &[u8]| name.len() == 24 && name.ends_with(b".log");
    let has_segment =
        |entries: fs::ReadDir| entries.flatten().any(|file| is_segment(file.file_name().as_encoded_bytes()));
    number.is_some() && !dir.join(META_PROPERTIES).exists() && fs::read_dir(dir).is_ok_and(has_segment)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(dirs: &[&Path]) -> Sourced<Vec<PathBuf>> {
        let source = SettingSource::Flag { name: "--log-dirs" };
        Sourced::new(dirs.iter().map(|dir| (*dir).to_owned()).collect(), source)
    }

    #[test]
    fn a_symlink_is_accepted_but_a_duplicate_is_not() {
        let tmp = tempfile::tempdir().unwrap();
        let real = tmp.path().join("d1");
        fs::create_dir(&real).unwrap();
        let link = tmp.path().join("link");
        std::os::unix::fs::symlink(&real, &link).unwrap();
        let checked = check_log_dirs(&named(&[&link])).unwrap();
        assert_eq!(checked.usable, std::slice::from_ref(&link));
        let error = check_log_dirs(&named(&[&real, &link])).unwrap_err();
        assert!(matches!(error, SettingsError::LogDirTwice { .. }));
        let inner = real.join("inner");
        fs::create_dir(&inner).unwrap();
        let error = check_log_dirs(&named(&[&inner, &real])).unwrap_err();
        assert!(matches!(error, SettingsError::LogDirNested { .. }), "{error}");
    }

    #[test]
    fn an_unusable_dir_does_not_hide_the_others() {
        let tmp = tempfile::tempdir().unwrap();
        let good = tmp.path().join("good");
        fs::create_dir(&good).unwrap();
        let dangling = tmp.path().join("dangling");
        std::os::unix::fs::symlink(tmp.path().join("gone"), &dangling).unwrap();
        let file = tmp.path().join("file");
        fs::write(&file, "").unwrap();
        let partition = tmp.path().join("orders-7");
        fs::create_dir(&partition).unwrap();
        fs::write(partition.join("00000000000000000000.log"), "").unwrap();
        let missing = tmp.path().join("missing");
        let error = check_log_dirs(&named(&[&good, &partition])).unwrap_err();
        assert!(matches!(error, SettingsError::LogDirIsPartition { .. }));
        let checked = check_log_dirs(&named(&[&missing, &good, &dangling, &file])).unwrap();
        assert_eq!(checked.usable, [good]);
        assert!(matches!(
            checked.errors.as_slice(),
            [
                SettingsError::LogDirMissing { .. },
                SettingsError::LogDirDangling { .. },
                SettingsError::LogDirNoDirectory { .. }
            ]
        ));
        assert!(matches!(check_log_dirs(&named(&[])), Err(SettingsError::NoLogDir { .. })));
    }
}
