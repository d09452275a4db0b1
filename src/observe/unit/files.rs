//! Finds the files of a systemd unit and reads their settings, by the rules of `systemd.unit(5)`.
//!
//! Each setting keeps the file and the line that set it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The unit directories, highest precedence first.
pub(in crate::observe) const UNIT_DIRS: [&str; 6] = [
    "etc/systemd/system.control",
    "etc/systemd/system",
    "run/systemd/system",
    "usr/local/lib/systemd/system",
    "usr/lib/systemd/system",
    "lib/systemd/system",
];
const SUFFIX: &str = ".service";

/// One `KEY=VALUE` of a unit file or a drop-in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnitAssignment {
    pub(in crate::observe) key: String,
    /// The value, with continuation lines joined and specifiers such as `%i` replaced.
    pub(crate) value: String,
    pub(in crate::observe) file: PathBuf,
    /// The line on which the assignment starts, from 1.
    pub(in crate::observe) line: usize,
}

impl UnitAssignment {
    /// Describes the location, as in `KEY= in FILE line N`.
    pub(crate) fn location_text(&self) -> String {
        format!("{}= in {} line {}", self.key, self.file.display(), self.line)
    }
}

/// Returns the names of all services under `root`. A template is represented by its instances.
pub(super) fn service_names(root: &Path) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for dir in UNIT_DIRS {
        for (name, path) in list_by_suffix(&root.join(dir), "") {
            // An instance has no file of its own. It is enabled by a link, or configured by a drop-in.
            match name.rsplit_once('.') {
                Some((_, "wants" | "requires")) => {
                    names.extend(list_by_suffix(&path, SUFFIX).into_iter().map(|(name, _)| name));
                }
                Some((unit, "d")) => names.extend([unit.to_owned()]),
                _ => names.extend([name]),
            }
        }
    }
    names.retain(|name| name.strip_suffix(SUFFIX).is_some_and(|stem| !stem.ends_with('@')));
    names
}

/// Checks whether a target wants or requires `unit`.
pub(super) fn is_enabled(root: &Path, unit: &str) -> bool {
    let dirs = UNIT_DIRS.iter().flat_map(|dir| list_by_suffix(&root.join(dir), ""));
    dirs.filter(|(name, _)| matches!(name.rsplit_once('.'), Some((_, "wants" | "requires"))))
        .any(|(_, dir)| dir.join(unit).symlink_metadata().is_ok())
}

/// The unit directories, each with the names of its entries. Without the names, every path in it has to be tried.
pub(super) struct UnitDirs([(PathBuf, Option<BTreeSet<OsString>>); UNIT_DIRS.len()]);

impl UnitDirs {
    /// Lists each directory once. Trying every path of every unit would take thousands of system calls.
    pub(super) fn list(root: &Path) -> Self {
        Self(UNIT_DIRS.map(|dir| {
            let dir = root.join(dir);
            // With the dot, a directory that can be listed but not entered fails too.
            let names = match fs::read_dir(dir.join(".")) {
                Ok(entries) => entries.map(|entry| Some(entry.ok()?.file_name())).collect(),
                Err(error) => (error.kind() == io::ErrorKind::NotFound).then(BTreeSet::new),
            };
            (dir, names)
        }))
    }

    /// Returns the paths with these names that may exist, highest directory first.
    fn candidate_paths(&self, names: &[String]) -> impl Iterator<Item = PathBuf> {
        self.0.iter().flat_map(move |(dir, entries)| {
            let may_exist =
                move |name: &&String| entries.as_ref().is_none_or(|listed| listed.contains(OsStr::new(name.as_str())));
            names.iter().filter(may_exist).map(move |name| dir.join(name))
        })
    }
}

#[derive(Default)]
pub(super) struct UnitFiles {
    /// The assignments, highest precedence last.
    pub(super) assignments: Vec<UnitAssignment>,
    /// The files and drop-in directories that cannot be read.
    pub(super) unreadable: Vec<(PathBuf, io::Error)>,
}

impl UnitFiles {
    pub(super) fn read(root: &Path, unit: &str) -> Self {
        Self::read_in(&UnitDirs(UNIT_DIRS.map(|dir| (root.join(dir), None))), unit)
    }

    pub(super) fn read_in(dirs: &UnitDirs, unit: &str) -> Self {
        let stem = unit.strip_suffix(SUFFIX).unwrap_or(unit);
        let (prefix, instance) = stem.split_once('@').unwrap_or((stem, ""));
        // An instance such as `kafka@1.service` falls back to its template, `kafka@.service`.
        let mut names = vec![unit.to_owned()];
        if !instance.is_empty() {
            names.push(format!("{prefix}@{SUFFIX}"));
        }
        // A masked unit is skipped in favor of the file that it hides: operators mask a broker to keep it down.
        let unit_file = names
            .iter()
            .flat_map(|name| dirs.candidate_paths(std::slice::from_ref(name)))
            .find(|file| fs::metadata(file).is_ok_and(|stat| stat.is_file() && stat.len() > 0));
        let mut files = Self::default();
        let drop_ins = drop_ins(dirs, names, prefix, &mut files.unreadable);
        for file in unit_file.into_iter().chain(drop_ins) {
            let text = read_small_text(&file).unwrap_or_else(|error| {
                if error.kind() == io::ErrorKind::PermissionDenied {
                    files.unreadable.push((file.clone(), error));
                }
                String::new()
            });
            for (line, text) in logical_lines(&text) {
                if let Some((key, value)) = text.split_once('=') {
                    files.assignments.push(UnitAssignment {
                        key: key.trim().to_owned(),
                        value: with_specifiers(value.trim(), stem, prefix, instance),
                        file: file.clone(),
                        line,
                    });
                }
            }
        }
        files
    }

    /// Checks whether every file is in a directory that belongs to packages.
    pub(super) fn is_packaged(&self, root: &Path) -> bool {
        let is_packaged = |file: &Path| ["usr/lib", "lib"].iter().any(|dir| file.starts_with(root.join(dir)));
        self.unreadable.is_empty() && self.assignments.iter().all(|assignment| is_packaged(&assignment.file))
    }
}

/// Returns the assignments of a unit and its drop-ins, highest precedence last.
pub(in crate::observe) fn unit_assignments(root: &Path, unit: &str) -> Vec<UnitAssignment> {
    UnitFiles::read(root, unit).assignments
}

/// Returns the drop-ins in the order of their file names. Of files with one name, only the most specific one counts.
fn drop_ins(
    dirs: &UnitDirs,
    mut names: Vec<String>,
    prefix: &str,
    unreadable: &mut Vec<(PathBuf, io::Error)>,
) -> Vec<PathBuf> {
    // `confluent-.service.d` applies to every unit whose name starts with `confluent-`.
    let families = prefix.rmatch_indices('-').filter_map(|(at, _)| prefix.get(..=at));
    names.extend(families.map(|family| format!("{family}{SUFFIX}")));
    let specific: Vec<String> = names.iter().map(|name| format!("{name}.d")).collect();
    let general = ["service.d".to_owned()];
    let mut files = BTreeMap::new();
    for dir in dirs.candidate_paths(&specific).chain(dirs.candidate_paths(&general)) {
        match fs::read_dir(&dir) {
            Ok(_) => {
                for (name, path) in list_by_suffix(&dir, ".conf") {
                    files.entry(name).or_insert(path);
                }
            }
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => unreadable.push((dir, error)),
            Err(_) => {}
        }
    }
    files.into_values().collect()
}

/// Joins continuation lines and drops comments. Returns each line with its number.
fn logical_lines(text: &str) -> Vec<(usize, String)> {
    let mut lines = Vec::new();
    let mut continued: Option<(usize, String)> = None;
    for (index, line) in text.lines().map(str::trim).enumerate() {
        if line.starts_with(['#', ';']) {
            continue;
        }
        let (number, mut joined) = continued.take().unwrap_or((index + 1, String::new()));
        joined.push_str(line.strip_suffix('\\').unwrap_or(line));
        if line.ends_with('\\') {
            joined.push(' ');
            continued = Some((number, joined));
        } else {
            lines.push((number, joined));
        }
    }
    lines.extend(continued);
    lines
}

/// Replaces the specifiers that come from the unit's name. Others are kept as they are.
fn with_specifiers(value: &str, stem: &str, prefix: &str, instance: &str) -> String {
    let mut text = String::new();
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        if c != '%' {
            text.push(c);
            continue;
        }
        match chars.next() {
            Some('i') => text.push_str(instance),
            Some('I') => text.push_str(&instance.replace('-', "/").replace("\\x2d", "-")),
            Some('p') => text.push_str(prefix),
            Some('N') => text.push_str(stem),
            Some('n') => text.extend([stem, SUFFIX]),
            Some('E') => text.push_str("/etc"),
            Some('L') => text.push_str("/var/log"),
            Some('S') => text.push_str("/var/lib"),
            Some('%') | None => text.push('%'),
            Some(other) => text.extend(['%', other]),
        }
    }
    text
}

/// Reads a small regular file. Bytes that are not UTF-8 are replaced.
pub(crate) fn read_small_text(path: &Path) -> io::Result<String> {
    let stat = fs::metadata(path)?;
    if !stat.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let limit = crate::terms::limits::UNIT_FILE;
    if stat.len() > limit.bytes() {
        return Err(io::Error::other(format!("larger than the limit of {limit}")));
    }
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

/// Lists the files of `dir` whose name ends in `suffix`, by name.
pub(in crate::observe) fn list_by_suffix(dir: &Path, suffix: &str) -> Vec<(String, PathBuf)> {
    let mut files: Vec<(String, PathBuf)> = fs::read_dir(dir)
        .into_iter()
        .flatten()
        .filter_map(|entry| {
            let name = entry.ok()?.file_name().into_string().ok()?;
            let path = dir.join(&name);
            name.ends_with(suffix).then_some((name, path))
        })
        .collect();
    files.sort();
    files
}

/// Returns the last value that a unit under `root` and its drop-ins give to `key`; an empty one resets it.
pub(crate) fn unit_setting(root: &Path, unit: &str, key: &str) -> Option<UnitAssignment> {
    // `TimeoutSec` sets the timeouts of both the start and the stop.
    let sets_key = |name: &str| name == key || (name == "TimeoutSec" && key == "TimeoutStopSec");
    let last = unit_assignments(root, unit).into_iter().rfind(|assignment| sets_key(&assignment.key))?;
    (!last.value.is_empty()).then_some(last)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn drop_ins_win_and_an_empty_value_resets() {
        let tmp = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = tmp.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("lib/systemd/system/k.service", "[Service]\nUser=kafka\nLimitNOFILE=1024\nTimeoutStopSec=10\n");
        write("etc/systemd/system/k.service.d/a.conf", "[Service]\nLimitNOFILE = 1024:200000\nTimeoutStopSec=\n");
        let get = |key| unit_setting(tmp.path(), "k.service", key);
        let limit = get("LimitNOFILE").unwrap();
        assert_eq!((limit.value.as_str(), limit.line), ("1024:200000", 2));
        assert!(limit.location_text().ends_with("k.service.d/a.conf line 2"));
        assert_eq!(get("User").unwrap().value, "kafka");
        assert_eq!(get("TimeoutStopSec"), None);

        write("etc/systemd/system/k.service.d/b.conf", "[Service]\nTimeoutStopSec=600\nTimeoutSec=20\n");
        let timeout = get("TimeoutStopSec").unwrap();
        assert_eq!((timeout.key.as_str(), timeout.value.as_str()), ("TimeoutSec", "20"));
    }
}
