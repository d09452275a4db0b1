//! Finds krescue commands that are written inside string literals, where no test can parse them.

use regex::Regex;

use super::assert_none;
use super::source::{SourceFile, all_files, read};

/// The modules that may write a command as text.
const EXCEPTIONS: &[&str] = &[
    // The help, and the hints of the parser about its own grammar.
    "cli/args/parse.rs",
    "cli/help",
    // A constant or a function gives the sentence as a `&'static str`.
    "log/offset_gap.rs",
    "present/replicas.rs",
    // The dashboard's state takes the sentence as a `&'static str`.
    "dashboard/update/work.rs",
    "dashboard/verdict/jobs.rs",
    "present/startup/remedy.rs",
    "present/startup/progress.rs",
    // The operator typed the arguments.
    "dashboard/run/requests.rs",
    // These name the command that wrote a file. They are not instructions.
    "engine/evacuation.rs",
    "present/status/prometheus.rs",
    // `krescue {version}` names a release.
    "ops/recording.rs",
    "present/recording.rs",
];

/// Returns a pattern for `krescue` before a subcommand, an option or an inserted value.
fn command_pattern() -> Regex {
    let grammar = read("terms/command_line/grammar.rs");
    let name = Regex::new(r#"\b[A-Z]\w+ [a-z_]+ "([a-z-]+)"#).unwrap();
    let names: Vec<&str> = name.captures_iter(&grammar).map(|captures| captures.get(1).unwrap().as_str()).collect();
    assert!(names.contains(&"preflight"), "{names:?}");
    let names = names.join("|");
    // `{}as that user` continues a sentence, so an inserted value must end its word.
    Regex::new(&format!(r"\bkrescue(?:\{{\w*\}} | (?:\\\n\s*)?(?:--\w|\{{\w*\}}\W|(?:{names})\b))")).unwrap()
}

fn commands_in(file: &SourceFile, pattern: &Regex) -> Vec<String> {
    let places = pattern.find_iter(&file.code).map(|place| {
        let line = file.code[..place.start()].matches('\n').count() + 1;
        format!("{}:{line}: build `{}` with CommandLine", file.path.display(), place.as_str())
    });
    places.collect()
}

#[test]
fn a_printed_command_is_a_value() {
    let pattern = command_pattern();
    let mut files = all_files();
    files.retain(|file| !file.path.to_string_lossy().ends_with("tests.rs"));
    let is_in = |file: &SourceFile, module: &str| file.path.starts_with(module);
    let checked = files.iter().filter(|file| !EXCEPTIONS.iter().any(|module| is_in(file, module)));
    let unused = EXCEPTIONS
        .iter()
        .filter(|module| files.iter().all(|file| !is_in(file, module) || commands_in(file, &pattern).is_empty()))
        .map(|module| format!("{module} writes no command: remove it from the list"));
    assert_none(checked.flat_map(|file| commands_in(file, &pattern)).chain(unused));
}

#[test]
fn a_command_in_a_literal_is_found_in_each_form() {
    let pattern = command_pattern();
    let count = |code: &str| commands_in(&SourceFile::new("ops/a.rs", code), &pattern).len();
    for code in [
        r#""Run krescue preflight --fix.""#,
        "\"Run krescue \\\n    verify.\"",
        r#"format!("krescue{options} {words}")"#,
        r#"format!("krescue {}", words)"#,
        r#""krescue --bootstrap HOST:PORT elect""#,
    ] {
        assert_eq!(count(code), 1, "{code}");
    }
    for code in [r#""krescue stops here""#, r#""Run krescue {}as that user""#, "// krescue preflight"] {
        assert_eq!(count(code), 0, "{code}");
    }
}
