//! Checks the code against the layer table in `src/lib.rs`.

mod command_modules;
mod commands;
mod cycles;
mod dashboard;
mod names;
mod source;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use source::{SourceFile, all_files, expand, read};

/// The layers above the engine. Using one of their items through a re-export counts as using the layer.
const UPPER_LAYERS: [&str; 5] = ["present", "host", "ops", "dashboard", "cli"];

/// The only parts of `cli` that may use `dashboard`.
const OPEN_THE_DASHBOARD: [&str; 3] = ["cli/command/dashboard.rs", "cli/command/demo.rs", "cli/command/replay.rs"];

/// Returns each layer in the order of the table in `text`, with its "may use" cell split at the commas.
fn layer_rows(text: &str) -> Vec<(String, Vec<String>)> {
    let mut rows: Vec<(String, Vec<String>)> = Vec::new();
    for row in text.lines().filter_map(|line| line.strip_prefix("//! | `")) {
        let cells: Vec<String> = row.split('|').map(|cell| cell.trim().replace('`', "")).collect();
        let mut allowed = Vec::new();
        for entry in cells[2].split(", ").filter(|entry| *entry != "nothing") {
            // "all that X uses" stands for the entries of X's row.
            match entry.strip_prefix("all that ").and_then(|rest| rest.strip_suffix(" uses")) {
                Some(layer) => {
                    let earlier = rows.iter().find(|(name, _)| name == layer);
                    let (_, entries) = earlier.unwrap_or_else(|| panic!("{layer} is not an earlier row"));
                    allowed.extend(entries.iter().cloned());
                }
                None => allowed.push(entry.to_owned()),
            }
        }
        rows.push((cells[0].clone(), allowed));
    }
    rows
}

fn layer_table() -> BTreeMap<String, Vec<String>> {
    layer_rows(&read("lib.rs")).into_iter().collect()
}

/// Returns the entries that name no earlier row. A table without any has no cycle.
fn upward_entries(text: &str) -> Vec<String> {
    let mut earlier = BTreeSet::new();
    let mut wrong = Vec::new();
    for (layer, entries) in layer_rows(text) {
        for used in entries.iter().filter_map(|entry| entry.split(' ').next()) {
            if !earlier.contains(used) {
                wrong.push(format!("the row of {layer} names {used}, which is not an earlier row"));
            }
        }
        earlier.insert(layer);
    }
    wrong
}

fn may_use(file: &SourceFile, layer: &str, table: &BTreeMap<String, Vec<String>>) -> bool {
    let own = file.layer().unwrap();
    let opens_dashboard = OPEN_THE_DASHBOARD.iter().any(|module| file.path.starts_with(module));
    let row = table.get(&file.row().unwrap()).unwrap_or_else(|| panic!("{own} is not in the layer table"));
    layer == own
        || row.iter().any(|entry| entry.split(' ').next() == Some(layer))
        || (opens_dashboard && layer == "dashboard")
}

/// Returns each use of a layer that the table forbids, directly or through a chain of re-exports.
fn forbidden_uses(files: &[SourceFile]) -> BTreeSet<String> {
    let table = layer_table();
    let mut origins = BTreeMap::new();
    for file in files {
        for import in file.reexports() {
            if file.layer().as_ref() != import.target.first() {
                origins.insert([file.module(), vec![import.name]].concat(), import.target);
            }
        }
    }
    let mut wrong = BTreeSet::new();
    // Tests may use any layer, whether they are inline or in a file of their own.
    for file in files.iter().filter(|file| file.layer().is_some() && !file.is_tests()) {
        for mut path in file.paths().into_iter().filter(|path| !path.is_empty()) {
            let mut used = vec![path[0].clone()];
            while let Some(origin) = (1..=path.len()).find_map(|end| origins.get(&path[..end])) {
                path.clone_from(origin);
                used.extend(Some(path[0].clone()).filter(|layer| UPPER_LAYERS.contains(&layer.as_str())));
            }
            for layer in used.iter().filter(|layer| !may_use(file, layer, &table)) {
                wrong.insert(format!("{} may not use {layer}", file.path.display()));
            }
        }
    }
    wrong
}

#[track_caller]
fn assert_none(wrong: impl IntoIterator<Item = String>) {
    let wrong: Vec<String> = wrong.into_iter().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn each_layer_uses_only_the_layers_in_its_row() {
    assert_none(forbidden_uses(&all_files()));
}

#[test]
fn each_row_names_only_earlier_rows() {
    assert_none(upward_entries(&read("lib.rs")));
}

#[test]
fn a_later_row_and_an_unknown_one_are_found() {
    let table = "//! | Layer | Job | May use |\n\
        //! | `a` | | nothing |\n\
        //! | `b` | | a, c (events) |\n\
        //! | `c` | | all that `b` uses, d |";
    assert_eq!(
        upward_entries(table),
        [
            "the row of b names c, which is not an earlier row",
            "the row of c names c, which is not an earlier row",
            "the row of c names d, which is not an earlier row",
        ]
    );
}

#[test]
fn a_forbidden_use_is_found_in_groups_and_through_reexports() {
    let files = [
        SourceFile::new("dashboard/run/a.rs", "use crate::{ops::{Context, Exit}, cli};"),
        SourceFile::new("dashboard/panes/a.rs", "use crate::ops::Context;"),
        SourceFile::new("ops/mod.rs", "use super::dashboard::State;"),
        SourceFile::new("cli/command/demo.rs", "pub use crate::dashboard::Shown;"),
        SourceFile::new("cli/b.rs", "fn f(_: crate::cli::command::demo::Shown) {}"),
        SourceFile::new("cli/c.rs", "use crate::app::State;"),
    ];
    assert_eq!(
        Vec::from_iter(forbidden_uses(&files)),
        [
            "cli/b.rs may not use dashboard",
            "cli/c.rs may not use app",
            "dashboard/panes/a.rs may not use ops",
            "dashboard/run/a.rs may not use cli",
            "ops/mod.rs may not use dashboard",
        ]
    );
}

#[test]
fn pure_layers_use_only_the_events_of_the_engine() {
    let engine = read("engine/mod.rs");
    let groups = ["pub use event::", "pub(crate) use event::"].map(|start| engine.split_once(start).unwrap().1);
    let events: Vec<String> =
        groups.into_iter().flat_map(|mut group| expand(&[], &mut group)).map(|import| import.name).collect();
    // An audit entry is a stored event.
    let is_event = |name: &String| events.contains(name) || name.starts_with("Audit");
    let table = layer_table();
    let mut wrong = Vec::new();
    for file in all_files() {
        let row = file.row().map_or(&[][..], |layer| &table[&layer]);
        if row.contains(&"engine (events)".to_owned()) && !row.contains(&"engine".to_owned()) {
            for path in file.paths() {
                if matches!(&path[..], [layer, name, ..] if layer == "engine" && !is_event(name)) {
                    wrong.push(format!("{}: {} is not an event", file.path.display(), path[1]));
                }
            }
        }
    }
    assert_none(wrong);
}

#[test]
fn layers_keep_out_of_the_terminal_and_the_file_system() {
    let terminal = ["clap::", "crossterm", "ratatui", "stdout()", "stderr()", "stdin()"];
    let io = ["std::fs", "std::net::Tcp", "std::process", "tokio::"];
    let mut wrong = Vec::new();
    for file in all_files() {
        let banned = match file.row().as_deref() {
            Some("host" | "ops") => terminal.to_vec(),
            Some("dashboard") if file.draws() => io.to_vec(),
            Some("check" | "route" | "present" | "dashboard") => [&terminal[..], &io].concat(),
            _ => continue,
        };
        let found = banned.into_iter().filter(|name| file.code.contains(name));
        wrong.extend(found.map(|name| format!("{} uses {name}", file.path.display())));
    }
    assert_none(wrong);
}

/// The tests above do not follow such paths.
#[test]
fn no_path_climbs_two_modules() {
    let files = all_files().into_iter().filter(|file| file.code.contains("super::super"));
    assert_none(files.map(|file| file.path.display().to_string()));
}

/// Each call would add a copy of the stable sort to the binary and to the build time.
#[test]
fn slices_are_sorted_through_one_copy_of_the_stable_sort() {
    let call = regex::Regex::new(r"\.sort_by(_key|_cached_key)?\(\s*\|").unwrap();
    let files = all_files();
    let sorting = files.iter().filter(|file| call.is_match(&file.code));
    let paths: Vec<_> = sorting.map(|file| file.path.to_str().unwrap()).collect();
    assert_eq!(paths, ["terms/order.rs"], "use the methods of terms::Order");
}

/// A call of `std::fs` would follow the links of the broker's user with root's rights.
#[test]
fn only_the_disk_layer_changes_files() {
    let change = r"\bfs::(write|copy|rename|remove_\w+|create_dir\w*|set_permissions|hard_link|symlink|l?chown)\b|\bFile::(create|options)|\b(OpenOptions|DirBuilder|tempfile_in)\b";
    let change = regex::Regex::new(change).unwrap();
    // These read /dev/kmsg, and count the requests to a demo's cluster.
    let exempt = ["disk", "observe/kernel_records.rs", "client/recorded.rs"];
    let mut found = Vec::new();
    for file in all_files() {
        if !exempt.iter().any(|module| file.path.starts_with(module)) {
            let calls = change.find_iter(&file.code);
            found.extend(calls.map(|call| format!("{}: use disk::files, not {}", file.path.display(), call.as_str())));
        }
    }
    assert_none(found);
}
