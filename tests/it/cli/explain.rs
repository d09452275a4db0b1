//! `krescue explain`: every code that krescue prints has an entry, and every entry has a code.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::path::Path;

use krescue::log::FindingCode;
use krescue::testing::observe::server_log::StartupEnd;
use krescue::testing::ops::ErrorCode;
use regex::Regex;
use serde::de::DeserializeOwned;
use test_support::program::{RunOutput, run};
use test_support::schema::assert_described;

use super::assert_snapshot;

/// Runs `explain` in an empty home, without a broker or a configuration.
fn explain(arguments: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    run(home.path(), &[&["explain"], arguments].concat())
}

/// Returns the text of a source file or of all files in a directory, without their test modules.
fn source(path: &Path) -> String {
    if path.is_dir() {
        let files = std::fs::read_dir(path).unwrap();
        return files.map(|file| source(&file.unwrap().path())).collect();
    }
    let text = std::fs::read_to_string(path).unwrap();
    text.split("#[cfg(test)]\nmod").next().unwrap().to_owned()
}

/// Returns the first group of each match of `pattern`. Fails if there is no match.
fn captures(pattern: &str, text: &str) -> BTreeSet<String> {
    let regex = Regex::new(pattern).unwrap();
    let found = regex.captures_iter(text).map(|found| found[1].to_owned());
    let found: BTreeSet<String> = found.collect();
    assert!(!found.is_empty(), "nothing matches {pattern}");
    found
}

/// Returns the JSON names of all variants, which serde lists when it meets an unknown one.
fn variant_names<T: DeserializeOwned + Debug>() -> BTreeSet<String> {
    let error = serde_json::from_str::<T>("\"?\"").unwrap_err();
    captures(r"`(\w+)`", &error.to_string())
}

/// Returns the codes that are string literals in the source instead of variants of an enum.
fn literal_codes() -> BTreeSet<String> {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    [
        ("mirror/lint", r#""([EWI]-[A-Z0-9-]+)""#),
        ("", r#"\b(?:code: |Diagnosis::new\(\s*|MirrorFinding::\w+\(\s*)"([a-z_]+)""#),
        ("ops/diagnosis/outage.rs", r#"const \w+: &str = "([a-z_]+)""#),
        ("check/health/diagnosis.rs", r#"const \w+: &str = "([a-z_]+)""#),
        ("cli", r#"\.write_broker_finding\("([a-z_]+)""#),
        ("cli/command/dump", r#"\.finding\(\s*"([a-z_]+)""#),
        ("present/startup/outcome.rs", r#"=> "([a-z_]+)","#),
        ("present/startup/progress.rs", r#"\w\(\s*"([a-z_]+)","#),
    ]
    .into_iter()
    .flat_map(|(path, pattern)| captures(pattern, &source(&src.join(path))))
    .collect()
}

#[test]
fn the_catalog_has_exactly_the_codes_that_krescue_prints() {
    let mut printed = variant_names::<FindingCode>();
    printed.extend(variant_names::<StartupEnd>());
    printed.extend(literal_codes());
    printed.extend(ErrorCode::ALL.iter().map(ToString::to_string));

    let mut names = BTreeSet::new();
    let mut codes = BTreeSet::new();
    for line in explain(&["--json"]).exits(0).kind("explanation") {
        let code = line["code"].as_str().unwrap().to_owned();
        let aliases = line["aliases"].as_array().unwrap();
        names.extend(aliases.iter().map(|name| name.as_str().unwrap().to_owned()));
        names.insert(code.clone());
        if line["group"] != "terms" && line["group"] != "verdicts" {
            codes.insert(code);
        }
    }
    let missing: Vec<_> = printed.difference(&names).collect();
    assert!(missing.is_empty(), "add {missing:?} to assets/explain");
    let unused: Vec<_> = codes.difference(&printed).collect();
    assert!(unused.is_empty(), "krescue never prints {unused:?}");
}

#[test]
fn every_verdict_has_an_entry_in_each_spelling() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let files = ["check/verdict.rs", "plan/preflight/stop_verdict.rs", "plan/preflight/failed_disk.rs"];
    let labels = files.iter().flat_map(|file| captures(r#""([A-Z]{2,}(?: [A-Z]+)*)[":]"#, &source(&src.join(file))));
    for label in labels {
        let dashed = label.to_lowercase().replace(' ', "-");
        let words: Vec<&str> = label.split(' ').collect();
        for spelling in [vec![label.as_str()], vec![dashed.as_str()], words] {
            let ran = explain(&[spelling.as_slice(), &["--json"]].concat());
            assert_eq!(ran.kind("explanation").len(), 1, "add {label} to assets/explain/verdicts.txt");
        }
    }
}

#[test]
fn text_matches_its_snapshots() {
    assert_snapshot("cli-explain-list", &explain(&[]).exits(0).out);
    let entries = ["[CRC-mismatch]", "w-loc", "broker_running"];
    let entries = entries.map(|code| explain(&[code]).exits(0).out);
    assert_snapshot("cli-explain-entries", &entries.join("\n----\n"));
}

#[test]
fn json_has_one_line_whose_fields_are_documented() {
    let lines = explain(&["index_corrupt", "--json"]).exits(0).lines();
    assert_eq!(lines.len(), 1);
    assert_eq!(lines[0]["code"], "index_corrupt");
    assert_eq!(lines[0]["commands"][0], "krescue verify --partition PARTITION --fix");
    assert_described(&lines);
}

#[test]
fn an_unknown_code_is_a_usage_error_with_suggestions() {
    let ran = explain(&["crc_mismach"]).exits(2);
    assert_eq!(ran.out, "");
    assert!(ran.err.contains("crc_mismatch"), "{}", ran.err);
}

#[test]
fn an_error_has_the_same_code_in_text_and_json() {
    let home = tempfile::tempdir().unwrap();
    let ran = run(home.path(), &["scan", "--log-dirs", "nowhere", "--json"]).exits(1);
    assert_eq!(ran.summary()["error_code"], "log_dir_missing");
    assert!(ran.err.contains("[log_dir_missing]"), "{}", ran.err);
    let pointer = "krescue explain log_dir_missing\n";
    assert!(ran.err.ends_with(pointer), "{}", ran.err);
}

#[test]
fn rare_rules_stand_apart_from_the_fix_and_before_it() {
    let text = explain(&["broker_ambiguous"]).out;
    let (before, fix) = text.split_once("How to fix it").unwrap();
    let rule = "recover and prescan prefer a broker to a separate controller.";
    assert!(before.contains(&format!("Details\n  {rule}")) && !fix.contains(rule), "{text}");
    assert_eq!(explain(&["broker_ambiguous", "--json"]).kind("explanation")[0]["details"][0], rule);
}
