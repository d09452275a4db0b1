//! Builds the complete command line: the arguments of every command, with help pages, examples and topics.
//!
//! The text after each command's options is the `HELP` of its module. A page starts with `== COMMAND`. A page named
//! `{name}` in `shared.txt` replaces that name in other pages. Lines are at most 80 columns wide.
//!
//! The top-level help is laid out here, because clap cannot group commands.

use clap::builder::{StyledStr, Styles};
use clap::{Arg, ArgAction, Command, CommandFactory as _};

use super::args::command::Invocation;
use super::command::HELP;

const SHARED_PAGES: &str = include_str!("shared.txt");
const JSON_REFERENCE: &str =
    concat!(include_str!("../../../docs/scripting.md"), "\n", include_str!("../../../docs/json.md"));
const FOOTER: &str = "Global options: krescue help options. JSON fields: krescue help json.";

/// Pairs of a command and an option of Kafka's tools whose value that command takes as a positional argument.
pub(super) const POSITIONAL_ALIASES: [(&str, &str); 2] = [("retention", "topic"), ("mirror translate", "group")];

// The widths of the column of names in the overview. With the descriptions, they fill 80 columns.
const COMMAND_WIDTH: usize = 14;
const OPTION_WIDTH: usize = 22;

/// Returns every command and option without the help pages, which cost more time than all the rest of parsing.
pub fn grammar() -> Command {
    with_positional_aliases(Invocation::command(), "")
}

/// Returns every command and option with its help, for the manual and for completions.
pub(super) fn grammar_with_help() -> Command {
    with_pages(grammar(), "", &pages())
}

/// Returns the parser that prints help and errors. It lists the global options only at the top level, so that the help
/// of a command stays short.
pub(super) fn parser_for_help() -> Command {
    let root = grammar_with_help();
    let overview = overview(&root);
    root.mut_args(|arg| arg.hide(true))
        .mut_subcommands(|command| match topic_text(command.get_name()) {
            Some(text) => command.override_help(text),
            None => with_footer(command),
        })
        .override_usage("krescue [OPTIONS] [COMMAND]")
        .override_help(overview)
}

/// Makes the top-level help that of `-h`, which fits one screen.
pub(super) fn with_short_overview(parser: Command) -> Command {
    let text = short_overview(&parser);
    parser.override_help(text)
}

/// Returns the text of a help topic that is no command, such as `krescue help json`.
pub(super) fn topic_text(name: &str) -> Option<StyledStr> {
    match name {
        "json" => Some(JSON_REFERENCE.into()),
        "options" => Some(global_options(&Invocation::command())),
        _ => None,
    }
}

/// Adds the page of `command`, and of its subcommands. `path` is its name without `krescue`.
fn with_pages(mut command: Command, path: &str, pages: &[(&str, &str)]) -> Command {
    if let Some(text) = page(pages, if path.is_empty() { "krescue" } else { path }) {
        command = command.after_help(with_headings(&text));
    }
    command.mut_subcommands(|inner| {
        let path = format!("{path} {}", inner.get_name());
        with_pages(inner, path.trim_start(), pages)
    })
}

fn with_positional_aliases(mut command: Command, path: &str) -> Command {
    for (_, name) in POSITIONAL_ALIASES.iter().filter(|(owner, _)| *owner == path) {
        // The option takes no value, so the word after it is parsed as the positional argument.
        let alias = Arg::new("positional_alias").long(*name);
        command = command.arg(alias.action(ArgAction::Count).hide(true));
    }
    command.mut_subcommands(|inner| {
        let path = format!("{path} {}", inner.get_name());
        with_positional_aliases(inner, path.trim_start())
    })
}

fn with_footer(command: Command) -> Command {
    let page = command.get_after_help().map(|page| page.ansi().to_string());
    let text = format!("{}\n\n{FOOTER}", page.unwrap_or_default());
    command.after_help(text).mut_subcommands(with_footer)
}

/// Returns the title and the text of each page.
fn pages() -> Vec<(&'static str, &'static str)> {
    let files = HELP.iter().copied().chain([SHARED_PAGES]);
    let pages = files.flat_map(|text| text.trim_start_matches("== ").split("\n== "));
    pages.filter_map(|page| page.trim_end().split_once('\n')).collect()
}

/// Returns a page with its shared paragraphs filled in.
fn page(pages: &[(&str, &str)], name: &str) -> Option<String> {
    let &(_, text) = pages.iter().find(|(title, _)| *title == name)?;
    let shared = pages.iter().filter(|(title, _)| title.starts_with('{'));
    Some(shared.fold(text.to_owned(), |text, (title, body)| text.replace(title, body)))
}

/// Styles the short lines that end in a colon like clap's own headings.
fn with_headings(text: &str) -> String {
    let lines = text
        .lines()
        .map(|line| if line.ends_with(':') && line.split(' ').count() <= 3 { heading(line) } else { line.to_owned() });
    lines.collect::<Vec<_>>().join("\n")
}

/// The commands under each heading of `krescue --help`.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Inspect:", &["status", "preflight", "scan", "verify", "watch", "dump", "export"]),
    ("Recover:", &["recover", "prescan", "salvage", "evacuate", "accept-loss", "truncate", "metadata", "undo"]),
    ("Free space:", &["volumes", "segments", "cleanup", "move", "balance"]),
    (
        "Running cluster:",
        &["replicas", "elect", "groups", "retention", "delete-records", "quota", "cordon", "transactions", "mirror"],
    ),
    ("History:", &["audit", "jobs", "stop", "quarantine", "replay"]),
    ("Other:", &["demo", "rescue-pod", "explain", "completions", "man"]),
];
/// The commands of `krescue -h`, under the three uses that the README names.
const MAIN_GROUPS: [(&str, &[&str]); 3] = [
    ("Launch on a broker's host:", &["status", "replicas", "demo"]),
    ("Watch and recover a crashed broker:", &["preflight", "recover", "watch", "undo"]),
    ("Free a full disk:", &["volumes", "segments", "cleanup", "retention", "move"]),
];

/// Returns the text of `krescue -h`.
fn short_overview(root: &Command) -> StyledStr {
    let mut lines = introduction(root);
    lines.push(String::new());
    lines.extend(MAIN_GROUPS.iter().flat_map(|group| command_group_lines(root, group)));
    lines.push(String::new());
    lines.push("All commands and options: krescue --help. One command: krescue COMMAND -h".to_owned());
    lines.join("\n").into()
}

fn introduction(root: &Command) -> Vec<String> {
    vec![
        plain_text(root.get_about()),
        format!("{} krescue [OPTIONS] [COMMAND]", heading("Usage:")),
        "Without a command, opens the dashboard. Plans change nothing without --apply.".to_owned(),
    ]
}

fn command_group_lines(root: &Command, (title, names): &(&str, &[&str])) -> Vec<String> {
    let commands = names.iter().filter_map(|name| root.find_subcommand(name));
    let rows = commands.map(|command| row(command.get_name(), COMMAND_WIDTH, &plain_text(command.get_about())));
    std::iter::once(heading(title)).chain(rows).collect()
}

/// Returns the text of `krescue --help`.
fn overview(root: &Command) -> StyledStr {
    let mut lines = introduction(root);
    lines.extend(GROUPS.map(|group| command_group_lines(root, &group)).join(&String::new()));
    lines.push(row("help", COMMAND_WIDTH, "Explain a command, or the topics \"options\" and \"json\""));
    lines.extend([String::new(), heading("Options (before or after the command):")]);
    for arg in root.get_arguments() {
        lines.push(row(&option_name(arg), OPTION_WIDTH, &plain_text(arg.get_help())));
    }
    lines.push(row("-h, --help", OPTION_WIDTH, "Print help (-V or --version: print the version)"));
    lines.push(String::new());
    lines.extend(root.get_after_help().map(|page| page.ansi().to_string()));
    lines.join("\n").into()
}

/// Returns the text of `krescue help options`: the global options with their defaults.
fn global_options(root: &Command) -> StyledStr {
    let args = root.get_arguments().map(|arg| {
        let text = plain_text(arg.get_long_help().or(arg.get_help())).replace("\n\n", ". ");
        arg.clone().help(text).long_help(None::<&str>).help_heading(None::<&str>)
    });
    Command::new("options")
        .args(args)
        .disable_help_flag(true)
        .max_term_width(100)
        .help_template("These options may come before or after the command.\n\n{all-args}")
        .render_help()
}

fn plain_text(text: Option<&StyledStr>) -> String {
    text.map_or_default(ToString::to_string)
}

fn row(name: &str, width: usize, text: &str) -> String {
    let style = *Styles::default().get_literal();
    format!("  {style}{name:<width$}{style:#}  {text}")
}

/// Returns an option as it is typed, such as `-v, --verbose` or `--config FILE`.
fn option_name(arg: &Arg) -> String {
    let short = arg.get_short().map(|short| format!("-{short},"));
    let long = arg.get_long().map(|long| format!("--{long}"));
    let value = if arg.get_action().takes_values() { arg.get_value_names() } else { None };
    let value = value.and_then(<[_]>::first).map(ToString::to_string);
    let words: Vec<String> = [short, long, value].into_iter().flatten().collect();
    words.join(" ")
}

/// Returns a heading. clap removes its escape codes when color is off.
fn heading(text: &str) -> String {
    let style = *Styles::default().get_header();
    format!("{style}{text}{style:#}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns every visible command with the words that select it.
    fn commands(command: &Command, path: &str) -> Vec<(String, Command)> {
        let mut all = vec![(path.to_owned(), command.clone())];
        for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
            all.extend(commands(inner, &format!("{path} {}", inner.get_name())));
        }
        all
    }

    #[test]
    fn the_parser_is_consistent() {
        parser_for_help().debug_assert();
    }

    #[test]
    fn every_command_has_two_or_three_examples_that_parse() {
        for (path, command) in commands(&grammar_with_help(), "krescue") {
            let page = command.get_after_help().expect(&path).to_string();
            assert!(!page.contains('{'), "{path}: a shared paragraph is missing");
            let examples: Vec<&str> = page.lines().filter(|line| line.starts_with("  krescue")).collect();
            assert!((2..=3).contains(&examples.len()), "{path}");
            for example in examples {
                assert!(example.trim_start().starts_with(&path), "{example}");
                let words = example
                    .split_whitespace()
                    .take_while(|word| !matches!(*word, "#" | ">" | "|"))
                    .map(|word| word.trim_matches('"').into());
                if let Err(error) = Invocation::parse(words) {
                    panic!("{example}: {error}");
                }
            }
        }
    }

    #[test]
    fn pages_fit_80_columns() {
        for line in pages().iter().flat_map(|(_, text)| text.lines()) {
            assert!(line.len() <= 80, "{line}");
        }
    }

    #[test]
    fn the_overview_lists_every_command_and_global_option() {
        let root = grammar_with_help();
        let text = overview(&root).to_string();
        for command in root.get_subcommands().filter(|command| !command.is_hide_set()) {
            let start = format!("\n  {} ", command.get_name());
            assert_eq!(text.matches(&start).count(), 1, "{start}");
        }
        for arg in root.get_arguments() {
            assert!(text.contains(&format!("--{}", arg.get_long().unwrap())));
        }
    }
}
