//! The top-level help. It is laid out here because clap cannot group commands.

use clap::builder::{StyledStr, Styles};
use clap::{Arg, Command};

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
/// The three uses that the README names.
const MAIN_GROUPS: [(&str, &[&str]); 3] = [
    ("Launch on a broker's host:", &["status", "replicas", "demo"]),
    ("Watch and recover a crashed broker:", &["preflight", "recover", "watch", "undo"]),
    ("Free a full disk:", &["volumes", "segments", "cleanup", "retention", "move"]),
];
/// The widths of the column of names. With the descriptions, they fill 80 columns.
const COMMAND_WIDTH: usize = 14;
const OPTION_WIDTH: usize = 22;

/// Returns the text of `krescue -h`.
pub(super) fn short_overview(root: &Command) -> StyledStr {
    let mut lines = introduction(root);
    lines.push(String::new());
    lines.extend(MAIN_GROUPS.iter().flat_map(|listed| group(root, listed)));
    lines.extend([
        String::new(),
        "All commands and options: krescue --help. One command: krescue COMMAND -h".to_owned(),
    ]);
    lines.join("\n").into()
}

fn introduction(root: &Command) -> Vec<String> {
    vec![
        plain(root.get_about()),
        format!("{} krescue [OPTIONS] [COMMAND]", heading("Usage:")),
        "Without a command, opens the dashboard. Plans change nothing without --apply.".to_owned(),
    ]
}

fn group(root: &Command, (title, names): &(&str, &[&str])) -> Vec<String> {
    let commands = names.iter().filter_map(|name| root.find_subcommand(name));
    let rows = commands.map(|command| row(command.get_name(), COMMAND_WIDTH, &plain(command.get_about())));
    std::iter::once(heading(title)).chain(rows).collect()
}

/// Returns the text of `krescue --help`.
pub(super) fn overview(root: &Command) -> StyledStr {
    let mut lines = introduction(root);
    lines.extend(GROUPS.map(|listed| group(root, &listed)).join(&String::new()));
    lines.push(row("help", COMMAND_WIDTH, "Explain a command, or the topics \"options\" and \"json\""));
    lines.extend([String::new(), heading("Options (before or after the command):")]);
    for arg in root.get_arguments() {
        lines.push(row(&option_name(arg), OPTION_WIDTH, &plain(arg.get_help())));
    }
    lines.push(row("-h, --help", OPTION_WIDTH, "Print help (-V or --version: print the version)"));
    lines.push(String::new());
    lines.extend(root.get_after_help().map(|page| page.ansi().to_string()));
    lines.join("\n").into()
}

/// Returns the text of `krescue help options`: the global options with their defaults.
pub(super) fn global_options(root: &Command) -> StyledStr {
    let args = root.get_arguments().map(|arg| {
        let text = plain(arg.get_long_help().or(arg.get_help())).replace("\n\n", ". ");
        arg.clone().help(text).long_help(None::<&str>).help_heading(None::<&str>)
    });
    Command::new("options")
        .args(args)
        .disable_help_flag(true)
        .max_term_width(100)
        .help_template("These options may come before or after the command.\n\n{all-args}")
        .render_help()
}

fn plain(text: Option<&StyledStr>) -> String {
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
pub(super) fn heading(text: &str) -> String {
    let style = *Styles::default().get_header();
    format!("{style}{text}{style:#}")
}
