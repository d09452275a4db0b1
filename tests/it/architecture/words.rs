//! Finds decisions that depend on the wording of a sentence.

use std::collections::BTreeSet;

use regex::Regex;

use super::assert_none;
use super::source::{SourceFile, all_files};

/// The modules that parse what Kafka, Java, the system or another tool wrote.
const FOREIGN_TEXT: &[&str] = &[
    "dashboard/kit/rows.rs",
    "disk/mount_history.rs",
    "format/harmless.rs",
    "format/text/hosts.rs",
    "mirror/connect_file",
    "observe/startup/threads.rs",
    "observe/host.rs",
    "observe/kernel_log.rs",
    "observe/server_log",
    "observe/supervisor",
    "present/startup/remedy.rs",
    "settings/topic_config.rs",
];

/// The modules that parse what the operator typed.
const TYPED_TEXT: &[&str] = &["dashboard/panes/replicas/state/table.rs", "dashboard/forms/retention/state.rs"];

/// The one reader of each sentence or keyword that a stored file holds in place of a value.
const STORED_SENTENCES: &[&str] = &[
    "check/cluster_facts.rs",
    "log/finding.rs",
    "plan/admin/change.rs",
    "plan/version_source.rs",
    "present/metadata.rs",
    "terms/io_failure.rs",
];

/// A method of `str` that looks for a pattern.
const SEARCH: &str = r"\.(?:contains|starts_with|ends_with|strip_prefix|strip_suffix|trim_start_matches|trim_end_matches|r?find|r?split|r?split_once|replacen?)\(\s*";
/// A string literal with a word next to a space. Names, keys and codes have no spaces.
const PHRASE: &str = r#""(?:[^"\\\n]|\\.)*?(?:[A-Za-z]{2}:? | [A-Za-z]{2})(?:[^"\\\n]|\\.)*""#;
/// The fields of krescue's types that hold a sentence.
const SENTENCE_FIELD: &str = r"\.(?:text|next|message|cause|why|reason|version_source|found_by)\s*";

/// Returns each place that searches for a phrase, compares with one, or searches in a field that holds a sentence.
fn tests_of_words(files: &[SourceFile]) -> Vec<(&SourceFile, String)> {
    let constant = Regex::new(&format!(r"const (\w+): &(?:'static )?str =\s*{PHRASE}")).unwrap();
    let definitions = files.iter().flat_map(|file| constant.captures_iter(&file.code));
    let names: BTreeSet<String> = definitions.map(|captures| captures[1].to_owned()).collect();
    let names = Vec::from_iter(names).join("|");
    let phrase = format!(r"&?(?:Some\(|format!\(\s*)?(?:{PHRASE}|(?:\w+::)*(?:{names})\b)");
    let forms = [
        format!("{SEARCH}{phrase}"),
        format!(r" [=!]= {phrase}"),
        format!(r"(?m:^ *(?:\| )?(?:Some\()?{PHRASE}\)? (?:=>|\|))"),
        format!(r"{SENTENCE_FIELD}{SEARCH}[^'\[|]"),
    ];
    let pattern = Regex::new(&forms.join("|")).unwrap();
    let mut found = Vec::new();
    for file in files {
        for place in pattern.find_iter(&file.code) {
            let line = file.code[..place.start()].matches('\n').count() + 1;
            let text = format!("{}:{line}: {}", file.path.display(), place.as_str().trim());
            found.push((file, text));
        }
    }
    found
}

#[test]
fn only_parsers_decide_from_words() {
    let files = all_files();
    let found = tests_of_words(&files);
    let allowed = [FOREIGN_TEXT, TYPED_TEXT, STORED_SENTENCES].concat();
    let wrong = found
        .iter()
        .filter(|(file, _)| !allowed.iter().any(|module| file.path.starts_with(module)))
        .map(|(_, place)| format!("{place}: carry the kind as a value"));
    let unused = allowed
        .iter()
        .filter(|module| !found.iter().any(|(file, _)| file.path.starts_with(module)))
        .map(|module| format!("{module} reads no words: remove it from its list"));
    assert_none(wrong.chain(unused));
}

#[test]
fn a_decision_from_words_is_found_in_each_form() {
    let count = |code: &str| {
        let files = [
            SourceFile::new("plan/a.rs", r#"const GUESS: &str = "not detected"; const LOG: &str = ".log";"#),
            SourceFile::new("ops/b.rs", code),
        ];
        tests_of_words(&files).len()
    };
    for code in [
        r#"error.to_string().contains("os error 5")"#,
        "source.ends_with(plan::GUESS)",
        r#"line.strip_prefix("quorum: ")"#,
        r#"line.contains(&format!("(os error {})", EIO))"#,
        r#"why.as_deref() == Some("no answer")"#,
        "match label {\n    \"dir offline\" => 1,\n}",
        "finding\n    .text\n    .contains(&needle)",
    ] {
        assert_eq!(count(code), 1, "{code}");
    }
    for code in [
        "name.ends_with(LOG)",
        r#"key == "retention.ms" && name.starts_with("mm2") && say("a b")"#,
        r#"list.split(", ")"#,
        "finding.text.ends_with('.')",
        r#"// text.contains("a comment")"#,
    ] {
        assert_eq!(count(code), 0, "{code}");
    }
}
