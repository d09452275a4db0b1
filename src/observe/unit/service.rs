//! The command and the environment of a service, by the rules of `systemd.service(5)` and `systemd.exec(5)`. Every path
//! is opened under `root`, the root directory of the file system that has the unit.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use super::files::{UnitAssignment, UnitFiles, list_by_suffix, read_small_text};
use super::syntax::{parse_environment_file, split_words};
use crate::observe::path_under_root;
use crate::observe::script::is_script_option;
use crate::observe::script::syntax::is_name_char;

/// The value of an environment variable, and where it is set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::observe) struct Variable {
    pub(in crate::observe) value: String,
    /// The `EnvironmentFile=` that sets it, or `None` for `Environment=`.
    pub(in crate::observe) file: Option<PathBuf>,
}

#[derive(Debug, Default)]
pub(in crate::observe) struct UnitService {
    /// The last `ExecStart=`.
    pub(super) exec_start: Option<UnitAssignment>,
    pub(super) exec_start_pre: Vec<String>,
    pub(super) working_directory: Option<PathBuf>,
    /// The required environment files that do not exist.
    pub(in crate::observe) missing_environment_files: Vec<PathBuf>,
    pub(in crate::observe) environment: BTreeMap<String, Variable>,
    /// The drop-ins and environment files that exist but cannot be read, each with the error.
    pub(in crate::observe) unreadable: Vec<(PathBuf, io::Error)>,
}

impl UnitService {
    pub(in crate::observe) fn read(root: &Path, unit: &str) -> Self {
        Self::from_files(root, UnitFiles::read(root, unit))
    }

    /// Applies the assignments of a unit, and reads its environment files.
    pub(super) fn from_files(root: &Path, files: UnitFiles) -> Self {
        let mut service = Self { unreadable: files.unreadable, ..Self::default() };
        let mut env_files = Vec::new();
        for assignment in files.assignments {
            // A leading `-` tells systemd to ignore a failure or a missing file.
            let value = assignment.value.trim_start_matches('-');
            let is_required = value == assignment.value;
            // An empty assignment resets the setting.
            match (assignment.key.as_str(), value.is_empty()) {
                ("ExecStart", true) => service.exec_start = None,
                ("ExecStart", false) => service.exec_start = Some(assignment.clone()),
                ("ExecStartPre", true) => service.exec_start_pre.clear(),
                ("ExecStartPre", false) => service.exec_start_pre.push(value.to_owned()),
                ("WorkingDirectory", true) => service.working_directory = None,
                ("WorkingDirectory", false) => service.working_directory = Some(value.into()),
                ("Environment", true) => service.environment.clear(),
                ("Environment", false) => {
                    for word in split_words(value) {
                        if let Some((name, value)) = word.split_once('=') {
                            service.set_variable(name, value, None);
                        }
                    }
                }
                ("EnvironmentFile", true) => env_files.clear(),
                ("EnvironmentFile", false) => env_files.push((PathBuf::from(value), is_required)),
                _ => {}
            }
        }
        let missing = env_files.iter().filter(|(file, is_required)| *is_required && is_certainly_missing(root, file));
        service.missing_environment_files = missing.map(|(file, _)| file.clone()).collect();
        // The files override `Environment=`, wherever their lines are.
        for file in env_files.iter().flat_map(|(pattern, _)| matching_files(root, pattern)) {
            match read_small_text(&path_under_root(root, &file)) {
                Ok(text) => {
                    for (name, value) in parse_environment_file(&text) {
                        service.set_variable(&name, &value, Some(&file));
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => service.unreadable.push((file, error)),
            }
        }
        service
    }

    pub(super) fn set_variable(&mut self, name: &str, value: &str, file: Option<&Path>) {
        let variable = Variable { value: value.to_owned(), file: file.map(Path::to_owned) };
        self.environment.insert(name.to_owned(), variable);
    }

    /// Returns whether the command uses variables that an unreadable file may set.
    pub(super) fn may_use_unread_variables(&self) -> bool {
        let uses_variables = |assignment: &UnitAssignment| assignment.value.contains('$');
        !self.unreadable.is_empty() && self.exec_start.as_ref().is_some_and(uses_variables)
    }

    /// Returns the words of `ExecStart=`, to search them for an option such as `-Xmx`. The script of a `sh -c` is
    /// expanded and split too, roughly as the shell would do it.
    pub(in crate::observe) fn start_words(&self) -> Vec<String> {
        let line = self.exec_start.as_ref().map_or("", |assignment| assignment.value.as_str());
        self.expand_line(line, |script| {
            let words = split_words(&self.expand_variables(&script.replace("$$", "$"))).into_iter();
            words.map(|word| word.trim_end_matches(';').to_owned()).collect()
        })
    }

    /// Returns the arguments that systemd passes to the program. The script of a `sh -c` stays one word, in which
    /// systemd replaces only `${NAME}` and `$$`. A bare `$NAME` is left for the shell.
    pub(super) fn expand_exec_line(&self, line: &str) -> Vec<String> {
        let expand = |part: &str| match part.rfind("${").map(|at| part.split_at(at)) {
            Some((before, reference)) => before.to_owned() + &self.expand_variables(reference),
            None => part.to_owned(),
        };
        self.expand_line(line, |script| {
            let parts = script.split("$$").map(|part| part.split_inclusive('}').map(expand).collect());
            vec![parts.collect::<Vec<String>>().join("$")]
        })
    }

    /// Splits an `Exec` line into expanded words. The script of a `sh -c` goes to `expand_script` instead.
    fn expand_line(&self, line: &str, expand_script: impl Fn(&str) -> Vec<String>) -> Vec<String> {
        let mut words = Vec::new();
        let mut follows_script_option = false;
        for word in split_words(line.trim_start_matches(['-', '@', ':', '+', '!'])) {
            if follows_script_option {
                words.extend(expand_script(&word));
            } else if word.strip_prefix('$').is_some_and(is_name) {
                // systemd splits the value of a bare `$NAME`, but not that of `${NAME}`.
                words.extend(split_words(&self.expand_variables(&word)));
            } else {
                words.push(self.expand_variables(&word));
            }
            follows_script_option = is_script_option(&word);
        }
        words
    }

    /// Replaces `$NAME`, `${NAME}` and `${NAME:-DEFAULT}`. A variable that is not set is empty.
    pub(super) fn expand_variables(&self, text: &str) -> String {
        let mut expanded = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            expanded.push_str(before);
            let braced = after.strip_prefix('{').and_then(|rest| rest.split_once('}'));
            let (reference, after) =
                braced.unwrap_or_else(|| after.split_at(after.find(|c| !is_name_char(c)).unwrap_or(after.len())));
            let (name, default) = reference.split_once(":-").unwrap_or((reference, ""));
            let value = self.environment.get(name).map(|setting| setting.value.as_str());
            if name.is_empty() {
                expanded.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
            } else {
                expanded.push_str(value.filter(|value| !value.is_empty()).unwrap_or(default));
                rest = after;
            }
        }
        expanded + rest
    }
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(is_name_char)
}

/// Checks whether it is certain that no file matches an `EnvironmentFile=`.
pub(in crate::observe) fn is_certainly_missing(root: &Path, pattern: &Path) -> bool {
    let text = pattern.to_string_lossy();
    let (dir, name) = text.rsplit_once('/').unwrap_or_default();
    let is_unsupported = text.contains(['?', '[', '%']) || dir.contains('*') || name.matches('*').count() > 1;
    if is_unsupported {
        return false;
    }
    if !name.contains('*') {
        return path_under_root(root, pattern).try_exists().is_ok_and(|exists| !exists);
    }
    match path_under_root(root, Path::new(dir)).read_dir() {
        Ok(_) => matching_files(root, pattern).is_empty(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

/// Expands one `*` in the file name of an `EnvironmentFile=`.
fn matching_files(root: &Path, pattern: &Path) -> Vec<PathBuf> {
    let name = pattern.file_name().and_then(|name| name.to_str());
    let (Some(dir), Some((start, end))) = (pattern.parent(), name.and_then(|name| name.split_once('*'))) else {
        return vec![pattern.to_owned()];
    };
    let files = list_by_suffix(&path_under_root(root, dir), end).into_iter();
    files
        .filter(|(name, _)| name.starts_with(start) && !name.starts_with('.'))
        .map(|(name, _)| dir.join(name))
        .collect()
}
