//! Reads the source files and the paths that they name.

use std::fs;
use std::path::{Path, PathBuf};

/// A path without its leading `crate`, such as `["plan", "Step"]`.
pub(super) type ItemPath = Vec<String>;

pub(super) struct SourceFile {
    /// The path below `src`.
    pub(super) path: PathBuf,
    /// The text up to the test module.
    pub(super) text: String,
    /// The same text without comments and help pages.
    pub(super) code: String,
}

impl SourceFile {
    pub(super) fn new(path: impl Into<PathBuf>, text: &str) -> Self {
        let text = without_tests(text).to_owned();
        let mut is_help = false;
        let lines = text.lines().map(|line| {
            is_help |= line.ends_with("const HELP: &str = \"\\");
            let code = if is_help { "" } else { line.split("//").next().unwrap() };
            is_help &= !line.ends_with("\";");
            code
        });
        Self { path: path.into(), code: lines.collect::<Vec<_>>().join("\n"), text }
    }

    /// Returns the module's path, whose first part is its layer. It is empty for `lib.rs` and `main.rs`.
    pub(super) fn module(&self) -> ItemPath {
        let path = self.path.with_extension("");
        let parts = path.iter().map(|part| part.to_str().unwrap().to_owned());
        parts.filter(|part| !matches!(part.as_str(), "mod" | "lib" | "main")).collect()
    }

    pub(super) fn layer(&self) -> Option<String> {
        self.module().into_iter().next()
    }

    /// Returns the name of the file's row in the layer table.
    pub(super) fn row(&self) -> Option<String> {
        if self.path.starts_with("dashboard/run") { Some("dashboard::run".to_owned()) } else { self.layer() }
    }

    /// Checks whether the file belongs to the part of the dashboard that knows the terminal.
    pub(super) fn draws(&self) -> bool {
        let module = self.module();
        let is_view = module.contains(&"view".to_owned()) && module[1] != "state";
        self.path.starts_with("dashboard/screen") || is_view || self.is_one_file_form()
    }

    /// Checks whether the file holds a whole form: its state, its keys and its view.
    fn is_one_file_form(&self) -> bool {
        const SHARED_BY_FORMS: [&str; 5] = ["mod.rs", "overlay.rs", "stack.rs", "state.rs", "submission.rs"];
        self.path.parent() == Some(Path::new("dashboard/forms"))
            && !SHARED_BY_FORMS.iter().any(|name| self.path.ends_with(name))
    }

    /// Checks whether the file is a test module.
    pub(super) fn is_tests(&self) -> bool {
        self.path.ends_with("tests.rs")
    }

    /// Returns every path that starts with `crate` or `super`, with `use` groups expanded.
    pub(super) fn paths(&self) -> Vec<ItemPath> {
        let mut parent = self.module();
        parent.pop();
        let mut paths = Vec::new();
        for (marker, prefix) in [("crate::", Vec::new()), ("super::", parent)] {
            for (at, _) in self.code.match_indices(marker) {
                if !self.code[..at].ends_with(is_name_char) {
                    let mut rest = &self.code[at + marker.len()..];
                    paths.extend(expand(&prefix, &mut rest).into_iter().map(|import| import.target));
                }
            }
        }
        paths
    }

    /// Returns the items that this file re-exports by a path that starts with `crate`.
    pub(super) fn reexports(&self) -> Vec<Import> {
        let markers = ["pub use crate::", "pub(crate) use crate::"];
        let found = markers.iter().flat_map(|marker| self.code.match_indices(marker));
        found.flat_map(|(at, marker)| expand(&[], &mut &self.code[at + marker.len()..])).collect()
    }
}

/// One item of a `use` tree.
#[derive(Debug, PartialEq)]
pub(super) struct Import {
    pub(super) target: ItemPath,
    /// The name under which it is imported.
    pub(super) name: String,
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

fn take_name(text: &mut &str) -> String {
    let (name, rest) = text.split_at(text.find(|c| !is_name_char(c)).unwrap_or(text.len()));
    *text = rest;
    name.to_owned()
}

fn take(text: &mut &str, token: &str) -> bool {
    let rest = text.trim_start().strip_prefix(token);
    rest.inspect(|rest| *text = rest.trim_start()).is_some()
}

/// Consumes one path or `use` tree from the start of `text`.
pub(super) fn expand(prefix: &[String], text: &mut &str) -> Vec<Import> {
    if take(text, "{") {
        let mut imports = Vec::new();
        while !take(text, "}") {
            let before = text.len();
            imports.extend(expand(prefix, text));
            take(text, ",");
            assert!(text.len() < before, "not a use tree: {text:.60}");
        }
        return imports;
    }
    let mut target = prefix.to_vec();
    take(text, "*");
    target.extend(Some(take_name(text)).filter(|name| !name.is_empty() && name != "self"));
    if take(text, "::") {
        return expand(&target, text);
    }
    let name = if take(text, "as ") { take_name(text) } else { target.last().cloned().unwrap_or_default() };
    vec![Import { target, name }]
}

fn without_tests(text: &str) -> &str {
    text.match_indices("#[cfg(test)]")
        .find(|(at, marker)| {
            let first = text[at + marker.len()..].trim_start().lines().next().unwrap();
            first.contains("mod ") && first.ends_with('{')
        })
        .map_or(text, |(at, _)| &text[..at])
}

pub(super) fn read(path: &str) -> String {
    fs::read_to_string(source_dir().join(path)).unwrap()
}

fn source_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

pub(super) fn all_files() -> Vec<SourceFile> {
    let mut files = Vec::new();
    let mut dirs = vec![source_dir()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                dirs.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).unwrap();
                files.push(SourceFile::new(path.strip_prefix(source_dir()).unwrap(), &text));
            }
        }
    }
    // This module belongs to no layer, and only exports items for the tests.
    files.retain(|file| file.path != Path::new("testing.rs"));
    files.sort_by(|a, b| a.path.cmp(&b.path));
    files
}
