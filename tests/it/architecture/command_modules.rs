//! Checks that each command has one module in `cli/command`, and that nothing else is there.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;

use super::assert_none;
use super::source::{all_files, read};

/// Returns the name of the command module that a path is in.
fn command_of(path: &[String]) -> Option<String> {
    path.get(2).filter(|_| path[..2] == ["cli", "command"]).cloned()
}

#[test]
fn each_command_has_one_module_with_its_arguments_help_and_action() {
    let mut modules = BTreeMap::<String, String>::new();
    for file in all_files() {
        if let Some(name) = command_of(&file.module()) {
            modules.entry(name).or_default().push_str(&file.text);
        }
    }
    let list = read("cli/args/command.rs");
    let (commands, _) = list.split_once("enum Incomplete").unwrap();
    let [variant, arguments, word] = [r"(?m)^    ([A-Z]\w+)(\([\w:]+\)| \{[^}]*\})?,", r"\b[A-Z]\w+", r"\B([A-Z])"]
        .map(|pattern| Regex::new(pattern).unwrap());
    for found in variant.captures_iter(commands) {
        let name = word.replace_all(&found[1], "-$1").to_lowercase();
        let module = match name.as_str() {
            "json" | "options" | "incomplete" => continue,
            // This is a keyword.
            "move" => "move_replica".to_owned(),
            name => name.replace('-', "_"),
        };
        let text = modules.remove(&module).expect(&module);
        assert!(text.contains(&format!("fn {module}(")), "{module} lacks its action");
        assert!(name == "job" || text.contains(&format!("\n== {name}\n")), "{module} lacks its help");
        for name in arguments.find_iter(found.get(2).map_or("", |fields| fields.as_str())).map(|name| name.as_str()) {
            let defines = |kind| text.contains(&format!("{kind} {name} "));
            assert!(defines("struct") || defines("enum"), "{module} lacks {name}");
        }
    }
    // The dashboard opens without a command.
    assert_eq!(modules.keys().collect::<Vec<_>>(), ["dashboard"]);
}

#[test]
fn no_command_uses_another_except_to_open_the_dashboard() {
    let mut wrong = BTreeSet::new();
    for file in all_files() {
        let Some(own) = command_of(&file.module()) else { continue };
        let used = file.paths().into_iter().filter_map(|path| command_of(&path));
        wrong.extend(
            used.filter(|command| *command != own && command != "dashboard")
                .map(|command| format!("{own} uses {command}")),
        );
    }
    assert_none(wrong);
}
