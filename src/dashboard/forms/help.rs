//! `?` shows the help: keys, commands and a glossary, with a search.

use ratatui::text::Span;
use tui_input::Input;

use crate::dashboard::forms::command::help::COMMANDS;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::view::{CLOSE, Dialog, KeyHint, Prose, Theme, input_spans};
use crate::dashboard::screen::keymap::{self, Binding};
use crate::dashboard::state::State;

const TERM_WIDTH: usize = 18;
/// The keys that sort a table are listed after this many global keys.
const KEYS_BEFORE_SORT: usize = 7;

const DIALOG_KEYS: [(&str, &str); 9] = [
    ("↑ ↓ k j", "Move to another row, or scroll"),
    ("← →", "Change the value of the row. Without one, go back or on"),
    ("w", "Enable changes and go to the confirmation"),
    ("y", "Say yes to a plan or a question"),
    ("V", "Show the records that are lost"),
    ("d", "Show or hide the details"),
    ("c", "Show the plan as a shell command, and copy it"),
    ("A", "Choose whether Kafka repeats the recovery at startup: all of it, a part or none"),
    ("Esc q", "Go back. A form keeps its values"),
];

const GLOSSARY: [(&str, &str); 10] = [
    ("Plan", "A list of changes. Nothing happens until you confirm it."),
    ("Read-only", "The state of every new session. Write mode ends after each applied plan."),
    ("Needs a decision", "Kafka would delete valid records at startup. R compares the repairs."),
    ("No data loss", "Only files that can be rebuilt change (class A). You confirm with y."),
    ("Same as Kafka", "Kafka would delete this data too (class B). If a record may be lost, you type what is asked."),
    ("DATA LOSS", "Valid records are deleted (class C). You type the loss."),
    ("Quarantine", "The folder with the backups that make undo possible."),
    ("High watermark", "The offset up to which all in-sync replicas have the records."),
    ("ISR", "The in-sync replicas of a partition."),
    ("Recovery point", "The offset from which Kafka checks a partition after a crash."),
];

pub(crate) fn dialog(input: &Input, scroll: usize, pane_keys: &[&Binding], state: &State, theme: &Theme) -> Dialog {
    let entry = |(term, text): (&str, &str)| (term.to_owned(), text.to_owned());
    let key = |binding: &Binding| entry((binding.label, binding.help));
    let commands = COMMANDS.iter().map(|command| {
        let usage = match command.arguments {
            "" => String::new(),
            arguments => format!(". Takes {arguments}"),
        };
        (format!(":{}", command.name), format!("{}{usage}", command.description))
    });
    let (before_sort, after_sort) = keymap::GLOBAL_KEYS.split_at(KEYS_BEFORE_SORT);
    let everywhere = before_sort.iter().chain(&keymap::SORT_KEYS).chain(after_sort);
    let mut sections: [(_, Vec<_>); 6] = [
        ("Actions", keymap::OPERATION_KEYS.iter().map(key).collect()),
        (
            "This pane",
            pane_keys.iter().copied().filter(|binding| !keymap::repeats_shared_key(binding)).map(key).collect(),
        ),
        ("Everywhere", everywhere.map(key).collect()),
        ("In a dialog", DIALOG_KEYS.map(entry).into()),
        ("Glossary", GLOSSARY.map(entry).into()),
        ("Commands", commands.collect()),
    ];
    if state.view.overlays.iter().any(Overlay::is_plan) {
        // Over a plan, the keys of dialogs come first.
        sections[..4].rotate_right(1);
    }
    let mut dialog = Dialog::new("Help", 100);
    // A slash starts a search for a word whose first letter is a key.
    let search = input.value().strip_prefix('/').unwrap_or(input.value()).to_lowercase();
    for (title, mut entries) in sections {
        entries.retain(|(term, text)| format!("{term} {text}").to_lowercase().contains(&search));
        add_section(&mut dialog.body, title, entries, theme);
    }
    if dialog.body.is_empty() {
        dialog.body.text("Nothing matches the search.", theme.text);
    }
    dialog.scroll = scroll;
    let label = Span::styled("Search: ", theme.text);
    let typed = match input.value() {
        "" => vec![Span::styled("type / and a word", theme.dim)],
        _ => input_spans(input, theme),
    };
    dialog.pinned.hanging(vec![label], typed);
    dialog.keys = vec![KeyHint::new("↑↓ PgUp PgDn", "Scroll"), CLOSE];
    dialog
}

fn add_section(body: &mut Prose, title: &str, entries: Vec<(String, String)>, theme: &Theme) {
    if entries.is_empty() {
        return;
    }
    if !body.is_empty() {
        body.blank();
    }
    body.text(title, theme.title);
    for (term, text) in entries {
        let term = Span::styled(format!("  {term:TERM_WIDTH$} "), theme.key);
        body.hanging(vec![term], vec![Span::styled(text, theme.text)]);
    }
}
