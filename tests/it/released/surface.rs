//! The library has no public item beyond the released ones.
//!
//! The items are read from the source, in rustfmt's layout, which takes far less time than rustdoc. They must equal
//! what rustdoc found in the release, so that comparison also checks this reader.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use crate::architecture::source::{ItemPath, SourceFile, all_files, expand};

const API: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/released/api");

/// The members of the types in `unnamed.rs`, which rustdoc leaves out.
const UNNAMED_MEMBERS: &str = "ApplyResult at before left lines\nStartupNeeds free reads";

const KEYWORDS: [&str; 15] = [
    "pub", "async", "const", "enum", "extern", "crate", "fn", "mod", "mut", "static", "struct", "trait", "type",
    "union", "unsafe",
];

#[derive(Default)]
struct Module {
    /// Each public name, with the path that it stands for in this module.
    names: Vec<(String, ItemPath)>,
    /// The modules of `pub use PATH::*`.
    globs: Vec<ItemPath>,
}

#[derive(Default)]
struct Surface {
    modules: BTreeMap<ItemPath, Module>,
    /// Each `Type::member`. Types in different modules can share a name, so an entry can repeat.
    members: Vec<String>,
}

/// A block around a line.
enum Block {
    Module(String),
    Type(String),
    Trait(String),
    Private,
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|it| !it.is_empty())
}

fn declared_name(line: &str) -> String {
    words(line).find(|it| !KEYWORDS.contains(it)).unwrap_or_default().to_owned()
}

/// Returns the block that `line` opens.
fn block_of(line: &str) -> Option<Block> {
    let restricted = line.strip_prefix("pub(").and_then(|it| it.split_once(") "));
    let item = line.strip_prefix("pub ").or(restricted.map(|it| it.1)).unwrap_or(line);
    Some(match item.trim_start_matches("unsafe ").split([' ', '<']).next()? {
        "mod" => Block::Module(declared_name(item)),
        "struct" | "trait" if !line.starts_with("pub ") => Block::Private,
        "struct" => Block::Type(declared_name(item)),
        "trait" => Block::Trait(declared_name(item)),
        "impl" => {
            let (mut depth, mut head) = (0, item.replace("->", ""));
            head.retain(|c| {
                depth += i32::from(c == '<') - i32::from(c == '>');
                depth == 0
            });
            Block::Type(words(&head).last()?.to_owned())
        }
        _ => return None,
    })
}

impl Surface {
    fn of(files: &[SourceFile]) -> Vec<String> {
        let mut surface = Self::default();
        for file in files {
            surface.read(file);
        }
        let mut paths = BTreeSet::new();
        surface.walk(&Vec::new(), "krescue", &mut paths);
        paths.into_iter().chain(surface.members).collect()
    }

    fn read(&mut self, file: &SourceFile) {
        self.modules.entry(file.module()).or_default();
        let mut blocks: Vec<(usize, Block)> = Vec::new();
        let mut end = 0;
        for whole in file.code.split_inclusive('\n') {
            end += whole.len();
            let line = whole.trim();
            if matches!(line, "" | "where" | "{") {
                continue;
            }
            let indent = whole.len() - whole.trim_start().len();
            blocks.retain(|it| it.0 < indent);
            let is_public = line.starts_with("pub ");
            let member = |owner| format!("{owner}::{}", declared_name(line));
            match blocks.last() {
                _ if line.starts_with("#[macro_export") => self.members.push(line.to_owned()),
                Some((_, Block::Type(owner))) if is_public => self.members.push(member(owner)),
                Some((outer, Block::Trait(owner)))
                    if indent == outer + 4 && KEYWORDS.contains(&line.split(' ').next().unwrap()) =>
                {
                    self.members.push(member(owner));
                }
                None | Some((_, Block::Module(_))) if is_public => {
                    let mut path = file.module();
                    for (_, block) in &blocks {
                        if let Block::Module(name) = block {
                            self.modules.entry(path.clone()).or_default();
                            path.push(name.clone());
                        }
                    }
                    self.declare(path, &file.code[end - whole.len() + indent..]);
                }
                _ => {}
            }
            blocks.extend(block_of(line).map(|it| (indent, it)));
        }
    }

    /// Adds the public item that `code` starts with.
    fn declare(&mut self, module: ItemPath, code: &str) {
        let module = self.modules.entry(module).or_default();
        let Some(tree) = code.strip_prefix("pub use ") else {
            let name = declared_name(code);
            let target = Vec::from_iter(code.starts_with("pub mod ").then(|| name.clone()));
            return module.names.push((name, target));
        };
        let tree = tree.split(';').next().unwrap().replace('*', "__glob");
        for mut import in expand(&[], &mut tree.as_str()) {
            if import.target.pop_if(|it| it == "__glob").is_some() {
                module.globs.push(import.target);
            } else {
                module.names.push((import.name, import.target));
            }
        }
    }

    /// Returns the module that `path` names in the module `from`, or `None` for another kind of item.
    fn resolve(&self, from: &ItemPath, path: &[String]) -> Option<ItemPath> {
        let mut module = from.clone();
        for part in path {
            match part.as_str() {
                "crate" => module.clear(),
                "super" => drop(module.pop()),
                _ => module.push(part.clone()),
            }
        }
        (!path.is_empty() && self.modules.contains_key(&module)).then_some(module)
    }

    fn walk(&self, path: &ItemPath, prefix: &str, found: &mut BTreeSet<String>) {
        let module = &self.modules[path];
        for (name, target) in &module.names {
            let public = format!("{prefix}::{name}");
            if let Some(inner) = self.resolve(path, target) {
                self.walk(&inner, &public, found);
            }
            found.insert(public);
        }
        for glob in &module.globs {
            let inner = self.resolve(path, glob);
            let inner = inner.unwrap_or_else(|| panic!("{prefix}: {glob:?} is not where a module is defined"));
            self.walk(&inner, prefix, found);
        }
    }
}

fn released() -> Vec<String> {
    let mut items = Vec::new();
    let mut add = |(owner, names): (&str, &str)| {
        items.extend(words(names).map(|it| format!("{owner}::{it}")));
    };
    for file in fs::read_dir(API).unwrap() {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        for list in text.split("\nitems!(").skip(1) {
            add(list.split(')').next().unwrap().rsplit_once(':').unwrap());
        }
    }
    for line in include_str!("api/members.txt").lines().chain(UNNAMED_MEMBERS.lines()) {
        add(line.split_once(' ').unwrap());
    }
    items
}

/// Returns the entries that `items` has more often than `others`.
fn surplus<'a>(items: &'a [String], others: &[String]) -> Vec<&'a String> {
    let mut left = BTreeMap::<&str, i32>::new();
    for item in others {
        *left.entry(item).or_default() += 1;
    }
    let is_extra = |item: &&'a String| *left.entry(item).and_modify(|it| *it -= 1).or_insert(-1) < 0;
    items.iter().filter(is_extra).collect()
}

#[test]
fn the_public_items_are_the_released_ones() {
    let (today, released) = (Surface::of(&all_files()), released());
    let (new, lost) = (surplus(&today, &released), surplus(&released, &today));
    assert!(
        new.is_empty() && lost.is_empty(),
        "Make these new items pub(crate): {new:#?}\nThese released items were not found: {lost:#?}"
    );
}

#[test]
fn each_kind_of_new_item_is_noticed() {
    let surface = |added: &str| {
        Surface::of(&[
            SourceFile::new("lib.rs", "mod inner;\npub use inner::*;"),
            SourceFile::new("inner.rs", &format!("pub struct Old;\n{added}")),
        ])
    };
    for (added, new) in [
        ("pub enum New {}", &["krescue::New"][..]),
        ("pub const fn new() {}", &["krescue::new"]),
        ("pub static NEW: u8 = 0;", &["krescue::NEW"]),
        ("pub use self::{\n    Old as New,\n};", &["krescue::New"]),
        ("pub mod new {\n    pub use super::Old;\n}", &["krescue::new", "krescue::new::Old"]),
        ("impl<T: Fn() -> u8> Old<T> {\n    pub async fn new() {}\n}", &["Old::new"]),
        ("impl super::Old {\n    pub const NEW: u8 = 0;\n}", &["Old::NEW"]),
        ("pub struct Old {\n    pub new: u8,\n}", &["Old::new"]),
        ("pub trait Old {\n    fn new() {}\n}", &["Old::new"]),
        ("#[macro_export]", &["#[macro_export]"]),
        ("pub(crate) struct New {\n    pub new: u8,\n}", &[]),
    ] {
        assert_eq!(surplus(&surface(added), &surface("")), new, "{added}");
    }
}
