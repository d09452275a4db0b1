//! Reads what a container's command does to a setting.
//!
//! A command can be any program. It is understood only if it sets variables and then runs the image's own start script.

use super::pod::{BrokerPod, items};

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
pub(super) struct Setting {
    pub(super) key: &'static str,
    pub(super) variables: &'static [&'static str],
}

/// What a pod shows about a setting.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Shown {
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
    pub(super) fn in_pod(&self, pod: &BrokerPod<'_>) -> Shown {
        let parts = items(pod.container, "/command").iter();
        let parts = parts.chain(items(pod.container, "/args"));
        let script: Vec<String> = parts
            .filter_map(|part| part.as_str())
            .map(|part| pod.expand(part).unwrap_or_else(|| part.to_owned()))
            .collect();
        let statements = statements(&script.join(" "));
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
            .chain(words().take(1).filter_map(|it| it.strip_prefix("--override=")))
            .filter_map(|setting| value_of(setting, self.key))
            .collect();
        overrides.dedup();
        match overrides.as_slice() {
            [] => {}
            [only] => return literal(only, Shown::Value),
            [.., last] => return literal(last, Shown::Doubtful),
        }

        let is_understood = statements.iter().all(|it| self.is_understood(it));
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

    fn is_understood(&self, statement: &[String]) -> bool {
        let mut words = statement.iter().map(String::as_str);
        match statement.first().map(String::as_str) {
            Some("set") => true,
            Some("unset") => !words.any(|word| self.variables.contains(&word)),
            _ => words.all(|word| {
                let program = word.rsplit('/').next().unwrap_or(word);
                // The letters of `sh -exc`. `env -i` and `env -u` remove variables.
                let is_flag =
                    word.strip_prefix('-').is_some_and(|flags| flags.chars().all(|flag| "-cex".contains(flag)));
                // Bash runs the file that `BASH_ENV` names.
                is_flag
                    || is_assignment(word) && value_of(word, "BASH_ENV").is_none()
                    || WRAPPERS.contains(&program)
                    || START_SCRIPTS.contains(&word)
            }),
        }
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
    let (mut statements, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let (mut quote, mut depth, mut is_comment) = (None, 0_usize, false);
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
