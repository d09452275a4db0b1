//! Finds import cycles among the modules of one layer.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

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

/// Checks whether `path` is the import of a form by `forms/overlay.rs`, which the cycle check leaves out.
///
/// That file is the list of all forms, and each form opens itself as an entry of the list. If these imports counted, no
/// form could have its state and its keys in one file.
fn is_listed_form(file: &SourceFile, path: &ItemPath) -> bool {
    file.path == Path::new("dashboard/forms/overlay.rs")
        && path.starts_with(&["dashboard".to_owned(), "forms".to_owned()])
}

/// Returns the modules that use an item of another one that leads back to them.
pub(super) fn in_cycles(files: &[SourceFile]) -> Vec<String> {
    let modules: BTreeSet<ItemPath> = files.iter().map(SourceFile::module).collect();
    let owner = |path: ItemPath| {
        let end = (1..=path.len()).rev().find(|&end| modules.contains(&path[..end]))?;
        (end < path.len()).then(|| path[..end].to_vec())
    };
    let used = |file: &SourceFile| {
        let paths = named_paths(file).into_iter().filter(|path| !is_listed_form(file, path));
        paths.filter_map(owner).collect::<BTreeSet<_>>()
    };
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

#[test]
fn the_command_line_has_no_import_cycle() {
    let files: Vec<_> = all_files().into_iter().filter(|file| file.layer().as_deref() == Some("cli")).collect();
    assert_none(in_cycles(&files));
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
