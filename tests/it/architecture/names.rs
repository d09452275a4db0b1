//! Finds texts that start with a name which a user chose. As a sentence, `clicks is empty` would become `Clicks is empty`.

use regex::Regex;

use super::assert_none;
use super::source::{SourceFile, all_files};

/// The last words of the variables and fields that hold such a name.
const NAMES: &str = "topic|remote|group|alias|host|mirror|source|target|user|principal|client|connector";

/// The modules in which such a variable holds something else: a label, a file, a device, or a phrase to be typed.
const OTHER_MEANING: [&str; 4] =
    ["dashboard/panes/replicas/text.rs", "host/pod/spec.rs", "plan/preflight/volumes.rs", "present/confirm.rs"];

/// Returns each format string that starts with a name, followed by two words or more.
fn led_by_a_name(files: &[SourceFile]) -> Vec<String> {
    let text = Regex::new(r#"(?s)"\{(\w*)\}([ :,](?:[^"\\]|\\.)*)"(?:,\s*([^,;)\n]*))?"#).unwrap();
    let name = Regex::new(&format!(r"(?:^|[._&])(?:{NAMES})$")).unwrap();
    let mut found = Vec::new();
    for file in files {
        for parts in text.captures_iter(&file.code) {
            let first = match &parts[1] {
                "" => parts.get(3).map_or("", |argument| argument.as_str()),
                inline => inline,
            };
            let words = parts[2].split_whitespace();
            let words = words.filter(|word| word.chars().all(char::is_alphabetic));
            if name.is_match(first) && words.count() >= 2 {
                found.push(format!("{}: start with a noun, as in `topic NAME`: {}", file.path.display(), &parts[0]));
            }
        }
    }
    found
}

#[test]
fn no_text_starts_with_a_name() {
    let mut files = all_files();
    files.retain(|file| !OTHER_MEANING.iter().any(|path| file.path.ends_with(path)));
    assert_none(led_by_a_name(&files));
}

#[test]
fn a_leading_name_is_found_inline_and_as_an_argument() {
    for (code, count) in [
        (r#"format!("{topic} is not empty")"#, 1),
        (r#"format!("{} has no members", it.group)"#, 1),
        (r#"format!("topic {topic} is not empty")"#, 0),
        (r#"format!("{topic} on {alias}")"#, 0),
    ] {
        let found = led_by_a_name(&[SourceFile::new("ops/a.rs", code)]);
        assert_eq!(found.len(), count, "{code}");
    }
}
