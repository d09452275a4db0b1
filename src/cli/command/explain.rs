//! `explain`: prints the catalog's entry for a code, such as that of a finding or an error, or lists all codes.

use std::io::{self, Write};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::output::{self, command, dim, heading};
use crate::ops::{Exit, OpError};
use crate::present::explain as catalog;
use crate::present::explain::{CatalogEntry, CatalogGroup, FixStep};
use crate::terms::{CommandLine, Placeholder};

pub(super) const HELP: &str = "\
== explain
Findings, lints and errors show their code in brackets. Verdicts, and terms such
as set-aside, have entries too. Needs no broker and no configuration.

Examples:
  krescue explain crc_mismatch
  krescue explain DISK FULL
  krescue explain                # list all codes
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
pub(in crate::cli) struct ExplainArgs {
    /// The code or verdict to explain [default: list all codes]
    #[arg(value_name = "CODE")]
    pub(in crate::cli) code: Vec<String>,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
}

/// An entry, with its name (`code`), its other names and its title.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename = "explanation")]
pub(in crate::cli) struct ExplanationLine<'a> {
    code: &'a str,
    aliases: &'a [&'a str],
    /// `verdicts`, `terms`, `partitions`, `files`, `host`, `plans`, `startup`, `dump`, `mirror`, `lints` or `errors`.
    group: &'a str,
    title: &'a str,
    meaning: &'a str,
    /// What Kafka does about it.
    kafka: &'a str,
    fix: String,
    /// Commands that help. Words in capitals are placeholders.
    commands: Vec<&'a str>,
    /// Rare cases and limits.
    details: &'a [String],
}

pub(in crate::cli) fn explain(code: &[String], json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    if !code.is_empty() {
        // A verdict has several words, and needs no quotes.
        let code = code.join(" ");
        let (group, entry) = catalog::find(&code).ok_or_else(|| unknown_code(&code))?;
        let write = if json { write_json } else { write_entry };
        write(group, entry, out)?;
    } else if json {
        for (group, entry) in catalog::entries() {
            write_json(group, entry, out)?;
        }
    } else {
        write_code_list(out)?;
    }
    Ok(Exit::Ok)
}

fn unknown_code(code: &str) -> OpError {
    let mut error = OpError::usage(format!("there is no code {code:?}"));
    let similar = catalog::suggestions(code);
    if !similar.is_empty() {
        error = error.hint(format!("Similar codes: {}", similar.join(", ")));
    }
    error.hint(format!("List all codes: {}", CommandLine::explain()))
}

fn write_code_list(out: &mut dyn Write) -> io::Result<()> {
    for group in catalog::groups() {
        writeln!(out, "{}", heading(group.title))?;
        output::write_field_table(out, group.entries.iter().map(|entry| (entry.code, entry.title.clone())))?;
        writeln!(out)?;
    }
    output::next_command(out, "", CommandLine::explain().code(Placeholder::Code).to_string())
}

fn write_entry(group: &CatalogGroup, entry: &CatalogEntry, out: &mut dyn Write) -> io::Result<()> {
    let code = dim(format!("[{}]", entry.code));
    writeln!(out, "{} {code}", heading(&entry.title))?;
    writeln!(out, "\n{}", heading("What it means"))?;
    output::paragraph(out, 2, &entry.meaning)?;
    let behavior = format!("What {} does", group.program());
    writeln!(out, "\n{}", heading(behavior))?;
    output::paragraph(out, 2, &entry.kafka)?;
    // The fix comes last, so that it stays on screen.
    if !entry.details.is_empty() {
        writeln!(out, "\n{}", heading("Details"))?;
    }
    for (index, text) in entry.details.iter().enumerate() {
        if index > 0 {
            writeln!(out)?;
        }
        output::paragraph(out, 2, text)?;
    }
    writeln!(out, "\n{}", heading("How to fix it"))?;
    for step in &entry.fix {
        match step {
            FixStep::Text(text) => output::paragraph(out, 2, text)?,
            FixStep::Command(line) => writeln!(out, "    {}", command(line))?,
        }
    }
    if entry.commands().any(has_placeholder) {
        let note = "Replace the words in capitals with your own values.";
        writeln!(out, "\n{}", dim(note))?;
    }
    if entry.commands().any(only_shows_plan) {
        let note = "A plan changes nothing until you run its command again with --apply.";
        writeln!(out, "{}", dim(note))?;
    }
    Ok(())
}

/// Returns whether a command has a word in capitals, such as `PARTITION`.
fn has_placeholder(line: &str) -> bool {
    line.split(|c: char| !c.is_ascii_alphabetic())
        .any(|word| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_uppercase()))
}

/// Returns whether a command makes a plan without applying it.
fn only_shows_plan(line: &str) -> bool {
    let has_word = |expected: &str| line.split(' ').any(|word| word == expected);
    let planning_words = ["recover", "cleanup", "undo", "--fix", "--set"];
    has_word("krescue") && planning_words.into_iter().any(has_word) && !has_word("--apply")
}

fn write_json(group: &CatalogGroup, entry: &CatalogEntry, out: &mut dyn Write) -> io::Result<()> {
    let fix = entry.fix.iter().map(|step| match step {
        FixStep::Text(text) | FixStep::Command(text) => text.as_str(),
    });
    let line = ExplanationLine {
        code: entry.code,
        aliases: &entry.aliases,
        group: group.name,
        title: &entry.title,
        meaning: &entry.meaning,
        kafka: &entry.kafka,
        fix: fix.collect::<Vec<_>>().join("\n"),
        commands: entry.commands().collect(),
        details: &entry.details,
    };
    output::write_json_line(out, &line)
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use clap::error::ErrorKind;

    use super::*;
    use crate::cli::args::command::Invocation;

    /// The placeholders that the catalog's `krescue` commands may use, each with a valid value.
    const EXAMPLES: [(&str, &str); 14] = [
        ("ALIAS", "primary"),
        ("DIR2", "/data2"),
        ("DIR", "/data1"),
        ("FILE", "some.properties"),
        ("FLOW", "primary->secondary"),
        ("GROUP", "billing"),
        ("HASH", "7f3a91c2"),
        ("HOST:PORT", "kafka-1:9092"),
        ("NUMBER", "30"),
        ("PARTITION", "orders-7"),
        ("SEGMENT", "00000000000000000000.log"),
        ("SIZE", "20GiB"),
        ("TOPIC", "orders"),
        ("VERSION", "4.1.0"),
    ];

    #[test]
    fn every_krescue_command_in_the_catalog_parses() {
        let lines: Vec<&str> = catalog::entries()
            .flat_map(|(_, entry)| entry.commands())
            .map(|line| line.trim_start_matches("sudo "))
            .filter(|line| line.starts_with("krescue"))
            .collect();
        assert!(lines.len() > 100, "{lines:?}");
        let mut wrong = Vec::new();
        for line in lines {
            let filled = EXAMPLES.iter().fold(line.to_owned(), |line, (name, value)| line.replace(name, value));
            assert!(!has_placeholder(&filled), "{filled}");
            let words = filled.split(' ').take_while(|word| *word != ">");
            match Invocation::parse(words.map(OsString::from)) {
                Err(error) if error.kind() != ErrorKind::DisplayHelp => {
                    wrong.push(format!("{line}: {error}"));
                }
                _ => {}
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }

    #[test]
    fn only_commands_that_plan_get_the_note_about_apply() {
        assert!(only_shows_plan("krescue preflight --fix"));
        assert!(only_shows_plan("krescue recover"));
        assert!(!only_shows_plan("krescue recover --apply --yes HASH"));
        assert!(!only_shows_plan("krescue preflight"));
    }
}
