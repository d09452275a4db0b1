//! Reads what a container's command does to a setting.
//!
//! A command can be any program. It is understood only if it sets variables and then runs the image's own start script.

use std::collections::BTreeMap;

use super::spec::BrokerPod;

/// The start scripts and init processes of the images. They take the settings from the variables.
const START_SCRIPTS: [&str; 8] = [
    "/etc/confluent/docker/run",
    "/etc/kafka/docker/run",
    "/__cacert_entrypoint.sh",
    "/mnt/config/kafka/bin/run",
    "/opt/bitnami/scripts/kafka/entrypoint.sh",
    "/opt/bitnami/scripts/kafka/run.sh",
    "/entrypoint.sh",
    "/run.sh",
];
/// The words that run the rest of a statement, or set the variables in it.
const WRAPPERS: [&str; 6] = ["sh", "bash", "env", "exec", "export", "tini"];

/// A setting of the broker, and the variables that set it in the images of Confluent, Apache and Bitnami.
pub(crate) struct Setting {
    pub(crate) key: &'static str,
    pub(crate) variables: &'static [&'static str],
}

/// What a pod shows about a setting.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Shown {
    /// Nothing in the pod sets it.
    Unset,
    Value(String),
    /// The pod has this value, but its command may replace or ignore it.
    Doubtful(String),
    /// The command may set it.
    UpToCommand,
    /// It is set to a value that is computed, or that comes from outside the pod.
    Hidden,
}

impl Setting {
    pub(crate) fn in_pod(&self, pod: &BrokerPod<'_>) -> Shown {
        let statements = statements(&pod.command().join(" "));
        let words = || statements.iter().flatten().map(String::as_str);
        let literal = |value: &str, shown: fn(String) -> Shown| {
            if value.contains(['$', '`']) { Shown::Hidden } else { shown(value.to_owned()) }
        };

        // An override beats every file and variable. Of several different ones, a script may run any.
        let mut overrides: Vec<&str> = (words().zip(words().skip(1)))
            .filter_map(|(before, word)| match before {
                "--override" => Some(word),
                _ => word.strip_prefix("--override="),
            })
            .chain(words().take(1).filter_map(|word| word.strip_prefix("--override=")))
            .filter_map(|setting| value_of(setting, self.key))
            .collect();
        overrides.dedup();
        match overrides.as_slice() {
            [] => {}
            [only] => return literal(only, Shown::Value),
            [.., last] => return literal(last, Shown::Doubtful),
        }

        let is_understood = statements.iter().all(|statement| is_understood(statement, self.variables));
        let shown = if is_understood { Shown::Value } else { Shown::Doubtful };
        let names = || self.variables.iter().chain([&self.key]);
        let mut assigned = words().filter_map(|word| names().find_map(|name| value_of(word, name)));
        if let Some(value) = assigned.next_back() {
            return literal(value, shown);
        }
        match self.variables.iter().find(|name| pod.sets_variable(name)) {
            Some(name) => pod.variable(name).map_or(Shown::Hidden, |value| literal(value, shown)),
            None if is_understood => Shown::Unset,
            None => Shown::UpToCommand,
        }
    }
}

/// Checks whether `command` runs the start script of a known image.
pub(crate) fn has_start_script(command: &[String]) -> bool {
    statements(&command.join(" ")).iter().flatten().any(|word| START_SCRIPTS.contains(&word.as_str()))
}

/// Returns the variables that the image's start script gets, if `command` is understood. A computed value is `None`.
pub(crate) fn variables_after(
    command: &[String],
    variables: &BTreeMap<String, String>,
) -> Option<BTreeMap<String, Option<String>>> {
    let mut after: BTreeMap<_, _> = variables.iter().map(|(name, value)| (name.clone(), Some(value.clone()))).collect();
    for statement in statements(&command.join(" ")) {
        if !is_understood(&statement, &[]) {
            return None;
        }
        if statement.first().is_some_and(|word| word == "unset") {
            after.retain(|name, _| !statement.contains(name));
        }
        for (name, value) in statement.iter().filter_map(|word| word.split_once('=')) {
            after.insert(name.to_owned(), (!value.contains(['$', '`'])).then(|| value.to_owned()));
        }
    }
    Some(after)
}

/// Checks that `statement` only sets variables or runs the start script, and removes none of the `needed` variables.
fn is_understood(statement: &[String], needed: &[&str]) -> bool {
    let mut words = statement.iter().map(String::as_str);
    match statement.first().map(String::as_str) {
        Some("set") => true,
        Some("unset") => !words.any(|word| needed.contains(&word)),
        _ => words.all(|word| {
            let program = word.rsplit('/').next().unwrap_or(word);
            // The letters of `sh -exc`. `env -i` and `env -u` remove variables.
            let is_flag = word.strip_prefix('-').is_some_and(|flags| flags.chars().all(|flag| "-cex".contains(flag)));
            // Bash runs the file that `BASH_ENV` names.
            is_flag
                || is_assignment(word) && value_of(word, "BASH_ENV").is_none()
                || WRAPPERS.contains(&program)
                || START_SCRIPTS.contains(&word)
        }),
    }
}

fn value_of<'a>(word: &'a str, name: &str) -> Option<&'a str> {
    word.strip_prefix(name)?.strip_prefix('=')
}

fn is_assignment(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
}

/// Splits a script into statements and words, and removes the quotes. A substitution stays a part of its word.
fn statements(script: &str) -> Vec<Vec<String>> {
    let mut statements = Vec::new();
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    let mut depth = 0_usize;
    let mut is_comment = false;
    for c in script.replace("\\\n", " ").chars() {
        match c {
            _ if is_comment && c != '\n' => {}
            _ if quote == Some(c) => quote = None,
            _ if quote.is_some() => word.push(c),
            '"' | '\'' => quote = Some(c),
            '#' if word.is_empty() => is_comment = true,
            ' ' | '\t' | '\n' | ';' | '&' | '|' if depth == 0 => {
                words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
                is_comment = false;
                if !matches!(c, ' ' | '\t') {
                    statements.push(std::mem::take(&mut words));
                }
            }
            _ => {
                match c {
                    '(' | '{' if depth > 0 || word.ends_with('$') => depth += 1,
                    ')' | '}' => depth = depth.saturating_sub(1),
                    _ => {}
                }
                word.push(c);
            }
        }
    }
    // An open quote hides the rest of the script, so that word must not pass for an assignment.
    if quote.is_some() || depth > 0 {
        word.insert(0, '$');
    }
    words.extend((!word.is_empty()).then_some(word));
    statements.push(words);
    statements
}
