//! The links, repository paths and commands in the manual exist.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use test_support::program::run;

use super::{repository, shell_lines};

/// Text in backticks that starts like this is a path in the repository.
const TOP_FOLDERS: [&str; 9] =
    [".ci/", ".github/", "assets/", "benches/", "demo-data/", "docs/", "packaging/", "src/", "tests/"];

/// Returns the path and the text of every page.
fn pages() -> Vec<(PathBuf, String)> {
    let mut paths = vec![repository().join("README.md"), repository().join("CHANGELOG.md")];
    for folder in ["docs", "docs/runbooks"] {
        let entries = fs::read_dir(repository().join(folder)).unwrap();
        paths.extend(entries.map(|entry| entry.unwrap().path()));
    }
    paths.retain(|path| path.is_file());
    let read = |path: PathBuf| {
        let text = fs::read_to_string(&path).unwrap();
        (path, text)
    };
    paths.into_iter().map(read).collect()
}

/// Returns the parts of a page outside its code blocks.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    page.split("```").step_by(2)
}

pub(super) fn inline_code(page: &str) -> impl Iterator<Item = &str> {
    prose(page).flat_map(|text| text.split('`').skip(1).step_by(2))
}

fn links(page: &str) -> impl Iterator<Item = &str> {
    prose(page).flat_map(|text| text.split("](").skip(1)).map(|rest| rest.split_once(')').unwrap().0)
}

/// Returns whether a heading of the page has this anchor, by GitHub's rules.
fn has_anchor(page: &str, anchor: &str) -> bool {
    let lines = prose(page).flat_map(str::lines);
    lines.filter(|line| line.starts_with('#')).any(|heading| {
        let mut title = heading.trim_start_matches('#').trim().to_lowercase();
        title.retain(|letter| letter.is_alphanumeric() || " -_".contains(letter));
        title.replace(' ', "-") == anchor
    })
}

#[test]
fn every_relative_link_leads_to_a_file_and_a_heading() {
    let mut checked = 0;
    let mut broken = Vec::new();
    for (path, page) in pages() {
        for link in links(&page).filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => path.clone(),
                _ => path.parent().unwrap().join(file),
            };
            let exists =
                target.exists() && (anchor.is_empty() || has_anchor(&fs::read_to_string(target).unwrap(), anchor));
            if !exists {
                broken.push(format!("{}: {link}", path.display()));
            }
            checked += 1;
        }
    }
    assert!(checked > 0 && broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_repository_path_exists() {
    let mut checked = 0;
    let mut missing = Vec::new();
    for (path, page) in pages() {
        let words = inline_code(&page).flat_map(str::split_whitespace);
        for word in words.filter(|word| TOP_FOLDERS.iter().any(|top| word.starts_with(top))) {
            if !repository().join(word).exists() {
                missing.push(format!("{}: {word}", path.display()));
            }
            checked += 1;
        }
    }
    assert!(checked > 0 && missing.is_empty(), "{missing:#?}");
}

#[test]
fn the_readme_is_short_and_links_to_every_page() {
    let readme = include_str!("../../../README.md");
    assert!(readme.split_whitespace().count() <= 900);
    let linked: Vec<PathBuf> = links(readme).map(|link| repository().join(link)).collect();
    for (path, _) in pages() {
        let is_in_docs = path.starts_with(repository().join("docs"));
        assert!(!is_in_docs || linked.contains(&path), "{}", path.display());
    }
}

/// A trailing `--help` makes krescue parse the words before it and run nothing.
#[test]
#[ignore = "slow"]
fn every_command_has_only_options_that_exist() {
    let home = tempfile::tempdir().unwrap();
    let mut checked = 0;
    let mut rejected = Vec::new();
    for (path, page) in pages() {
        let lines = shell_lines(&page).into_iter().chain(inline_code(&page));
        for command in lines.flat_map(|line| line.split(" | ")) {
            let Some(arguments) = command.strip_prefix("krescue ") else {
                continue;
            };
            let arguments = arguments.replace("HASH", "7f3a91c2").replace("COMMAND", "scan").replace('\'', "");
            let words = arguments.split_whitespace();
            let mut words: Vec<&str> = words.take_while(|word| *word != ">").collect();
            if words[0] != "help" {
                words.push("--help");
            }
            let ran = run(home.path(), &words);
            if ran.exit != 0 {
                rejected.push(format!("{}: {command}: {}", path.display(), ran.err));
            }
            checked += 1;
        }
    }
    assert!(checked > 0 && rejected.is_empty(), "{rejected:#?}");
}

#[test]
fn every_option_exists() {
    /// A hidden alias, and the options of other programs.
    const NOT_COMPLETED: [&str; 12] = [
        "--as",
        "--bootstrap-server",
        "--build-arg",
        "--cascade",
        "--features",
        "--git",
        "--hold",
        "--kubeconfig",
        "--no-default-features",
        "--override",
        "--profile",
        "--release",
    ];
    let home = tempfile::tempdir().unwrap();
    let script = run(home.path(), &["completions", "bash"]).exits(0).out;
    let known: BTreeSet<&str> = script.split([' ', '"']).chain(NOT_COMPLETED).collect();
    let mut checked = 0;
    let mut unknown = Vec::new();
    for (path, page) in pages() {
        for code in inline_code(&page).filter(|code| code.starts_with("--")) {
            let option = code.split([' ', '=']).next().unwrap();
            if !known.contains(option) {
                unknown.push(format!("{}: {option}", path.display()));
            }
            checked += 1;
        }
    }
    assert!(checked > 0 && unknown.is_empty(), "{unknown:#?}");
}
