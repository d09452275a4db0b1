//! Parses every kind of command that krescue prints with the real argument parser.

use std::ffi::OsString;

use clap::error::ErrorKind;

use super::args::command::Invocation;
use crate::terms::command_line::Subcommand;
use crate::terms::{CommandLine, GlobalOptions};

/// Returns why the parser rejects a printed command, after a shell has split it.
///
/// An example has one argument, so others may be missing. The parser reports that only after it has accepted every word.
fn rejection(line: &str) -> Option<String> {
    let words = shlex::split(line).unwrap();
    let error = Invocation::parse(words.into_iter().map(OsString::from)).err()?;
    let is_accepted = matches!(error.kind(), ErrorKind::MissingRequiredArgument | ErrorKind::DisplayHelp);
    (!is_accepted).then(|| format!("{line}: {error}"))
}

#[test]
fn every_subcommand_parses_with_each_of_its_arguments() {
    let mut lines = vec![CommandLine::metadata_repair().refetch().build()];
    for &subcommand in Subcommand::ALL {
        let bare = || CommandLine::from(subcommand);
        lines.extend(subcommand.examples());
        lines.extend([bare().with(&GlobalOptions::example()), bare().help()]);
        lines.push(bare().with(&GlobalOptions::NONE.broker_login()));
        lines.extend(subcommand.makes_plan().then(|| bare().apply_hash("7f3a91c2")));
        lines.extend(subcommand.takes_quarantine().then(|| bare().quarantine("none")));
    }
    let wrong: Vec<String> = lines.iter().filter_map(|line| rejection(&line.to_string())).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_wrong_word_is_rejected_even_if_an_argument_is_missing() {
    for line in ["krescue salvage --fix", "krescue truncate --hand-over cleanly", "krescue metadata mend"] {
        assert!(rejection(line).is_some(), "{line}");
    }
}
