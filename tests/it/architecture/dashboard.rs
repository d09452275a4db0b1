//! Checks the imports within the dashboard.

use std::collections::{BTreeMap, BTreeSet};

use super::assert_none;
use super::source::{ItemPath, SourceFile, all_files, expand};

/// Returns the paths that a file names: directly, or through a module that it imports or declares.
fn named_paths(file: &SourceFile) -> Vec<ItemPath> {
    let imports = file.paths();
    let mut paths = imports.clone();
    for found in regex::Regex::new(r"[^\w:]([a-z_]+)::").unwrap().captures_iter(&file.code) {
        let name = found[1].to_owned();
        let prefix = match imports.iter().find(|path| path.last() == Some(&name)) {
            _ if name == "self" => file.module(),
            Some(imported) => imported.clone(),
            None => [file.module(), vec![name]].concat(),
        };
        let mut rest = &file.code[found.get(0).unwrap().end()..];
        paths.extend(expand(&prefix, &mut rest).into_iter().map(|import| import.target));
    }
    paths
}

/// Returns the modules that use an item of another one that leads back to them.
fn in_cycles(files: &[SourceFile]) -> Vec<String> {
    let modules: BTreeSet<ItemPath> = files.iter().map(SourceFile::module).collect();
    let owner = |path: ItemPath| {
        let end = (1..=path.len()).rev().find(|&end| modules.contains(&path[..end]))?;
        (end < path.len()).then(|| path[..end].to_vec())
    };
    let used = |file: &SourceFile| named_paths(file).into_iter().filter_map(owner).collect::<BTreeSet<_>>();
    let graph: BTreeMap<_, _> = files.iter().map(|file| (file.module(), used(file))).collect();
    let is_in_cycle = |start: &&ItemPath| {
        let mut open: Vec<_> = graph[*start].iter().filter(|next| next != start).collect();
        let mut reached = BTreeSet::new();
        while let Some(module) = open.pop() {
            if reached.insert(module) {
                open.extend(&graph[module]);
            }
        }
        reached.contains(*start)
    };
    modules.iter().filter(is_in_cycle).map(|module| module.join("::")).collect()
}

fn without_event_loop() -> Vec<SourceFile> {
    all_files().into_iter().filter(|file| file.row().as_deref() == Some("dashboard")).collect()
}

#[test]
fn panes_forms_and_state_have_no_import_cycle() {
    assert_none(in_cycles(&without_event_loop()));
}

#[test]
fn a_cycle_is_found_through_items_imported_modules_and_child_modules() {
    let files = [
        SourceFile::new("a/mod.rs", "mod b; fn f() { b::g() }"),
        SourceFile::new("a/b.rs", "use crate::c; fn g() { c::h() }"),
        SourceFile::new("c.rs", "use crate::a::f;"),
        SourceFile::new("d.rs", "use crate::c::h;"),
    ];
    assert_eq!(in_cycles(&files), ["a", "a::b", "c"]);
}

#[test]
fn no_pane_or_form_uses_the_event_loop() {
    let is_loop = |path: &ItemPath| path.starts_with(&["dashboard".to_owned(), "run".to_owned()]);
    let files = without_event_loop().into_iter().filter(|file| file.paths().iter().any(is_loop));
    assert_none(files.map(|file| file.path.display().to_string()));
}

/// The other files of `run/` hold the methods of the event loop, so they refer to each other.
#[test]
fn no_worker_is_in_an_import_cycle() {
    let files: Vec<_> =
        all_files().into_iter().filter(|file| file.module().join("::").starts_with("dashboard::run")).collect();
    let is_worker = |module: &String| module.starts_with("dashboard::run::workers");
    assert!(files.iter().any(|file| is_worker(&file.module().join("::"))));
    assert_none(in_cycles(&files).into_iter().filter(is_worker));
}
