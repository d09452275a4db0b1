//! Parses the command line. This file has the options that all commands with a plan share, such as `--apply`.

pub(super) mod command;
mod global;
pub(crate) mod parse;
pub(crate) mod value;
mod words;

use clap::{Args as ClapArgs, ValueEnum};

use self::value::{HashPrefix, parse_hash};
use crate::plan::HandOver;

pub(crate) use global::GlobalArgs;

/// What krescue writes after recovery, which decides how much Kafka reads again at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum HandOverArg {
    /// Write no checkpoint and no marker, so that Kafka reads everything again.
    None,
    /// Set the recovery points to the log end offsets, so that Kafka reads only each last segment again.
    #[default]
    Verify,
    /// Also write an empty clean-shutdown marker, so that Kafka reads nothing again.
    Clean,
}

impl From<HandOverArg> for HandOver {
    fn from(given: HandOverArg) -> Self {
        match given {
            HandOverArg::None => Self::None,
            HandOverArg::Verify => Self::Verify,
            HandOverArg::Clean => Self::Clean,
        }
    }
}

/// Whether to apply a plan, and how it is confirmed.
#[derive(Debug, Clone, Default, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ApplyArgs {
    /// Apply the plan after you confirm it
    #[arg(long, visible_alias = "execute")]
    pub apply: bool,
    /// Apply the stored plan with this hash (8 or more hex digits) without asking
    #[arg(long, value_name = "HASH", requires = "apply", value_parser = parse_hash)]
    pub yes: Option<HashPrefix>,
    /// Answer yes to every confirmation, for scripts
    #[arg(long, requires = "apply", conflicts_with = "yes")]
    pub yes_to_all: bool,
    /// Only show the plan, which is the default
    #[arg(long, conflicts_with = "apply", display_order = 998)]
    pub dry_run: bool,
}

impl ApplyArgs {
    pub(crate) fn stored_plan_hash(&self) -> Option<&HashPrefix> {
        if self.apply { self.yes.as_ref() } else { None }
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::path::PathBuf;

    use super::command::{Command, Invocation};
    use super::*;
    use crate::plan::TruncationTarget;
    use crate::settings::QuarantineSetting;
    use crate::terms::{LeaderEpoch, Offset, Timestamp};

    fn parse(words: &[&str]) -> Result<Invocation, clap::Error> {
        Invocation::parse(std::iter::once(&"krescue").chain(words).map(Into::into))
    }

    #[test]
    fn global_options_go_before_or_after_the_command() {
        for words in
            [["--log-dirs", "/a,/b", "scan", "--threads", "1"], ["scan", "--log-dirs", "/a,/b", "--threads", "1"]]
        {
            let args = parse(&words).unwrap();
            assert_eq!(args.global.log_dirs, Some(vec![PathBuf::from("/a"), PathBuf::from("/b")]));
            assert_eq!(args.global.threads.map(NonZeroUsize::get), Some(1));
            assert!(matches!(args.command, Some(Command::Scan(_))));
        }
    }

    #[test]
    fn invalid_combinations_are_usage_errors() {
        for words in [
            &["recover", "--yes-to-all"][..],
            &["recover", "--yes", "7f3a91c2"],
            &["recover", "--apply", "--yes", "7f3a91"],
            &["recover", "--apply", "--yes", "7f3a91c2", "--yes-to-all"],
            &["scan", "--structure", "--read-batches"],
            &["scan", "--threads", "0"],
            &["truncate", "orders-7"],
            &["truncate", "orders-7", "--to-offset", "-1"],
            &["truncate", "orders-7", "--to-offset", "1", "--to-epoch", "1"],
            &["truncate", "orders", "--to-last-stable"],
        ] {
            let error = parse(words).unwrap_err();
            assert_eq!(error.exit_code(), 2, "{words:?}");
        }
    }

    #[test]
    fn a_full_recover_command_parses() {
        let args = parse(&[
            "--config",
            "F",
            "--log-dirs",
            "A,B",
            "--kafka-version",
            "4.4.0",
            "--now",
            "1700000000000",
            "recover",
            "--like-kafka",
            "--hand-over",
            "none",
            "--quarantine",
            "none",
            "--apply",
            "--yes-to-all",
        ])
        .unwrap();
        let Some(Command::Recover(recover)) = args.command else { panic!("not recover") };
        assert!(recover.answers.apply && recover.answers.yes_to_all && recover.like_kafka);
        assert_eq!(recover.hand_over, Some(HandOverArg::None));
        assert_eq!(recover.quarantine, Some(QuarantineSetting::Disabled));
        assert_eq!(args.global.now, Some(Timestamp(1_700_000_000_000)));
    }

    #[test]
    fn each_truncation_point_has_one_option() {
        for (words, target) in [
            (&["--delete-from", "5"][..], TruncationTarget::Offset(Offset(5))),
            (&["--to-epoch", "3"], TruncationTarget::Epoch(LeaderEpoch(3))),
            (&["--to-high-watermark"], TruncationTarget::HighWatermark),
            (&["--to-last-stable"], TruncationTarget::LastStable),
        ] {
            let all = [&["truncate", "a-b-0"], words].concat();
            let Some(Command::Truncate(truncate)) = parse(&all).unwrap().command else { panic!("not truncate") };
            assert_eq!(truncate.target.target(), target);
            assert_eq!(truncate.partition.to_string(), "a-b-0");
        }
    }

    #[test]
    fn an_alias_means_the_same_as_its_option() {
        let parsed = |line: &str| {
            let words = std::iter::once("krescue").chain(line.split(' '));
            format!("{:?}", Invocation::parse(words.map(Into::into)).unwrap())
        };
        for (alias, option) in [
            ("replicas --bootstrap-server k:1 a b --broker-id 1", "replicas --bootstrap k:1 a b --broker 1"),
            ("retention --add-config retention.ms=1 --topic a --execute", "retention a --set retention.ms=1 --apply"),
            ("retention --topic=a --delete-config x,y", "retention a --reset x y"),
            ("delete-records a-0 --to-offset 5", "delete-records a-0 --delete-before 5"),
            ("dump 0.log --print-data-log", "dump 0.log --records"),
            ("mirror translate --group g", "mirror translate g"),
            ("cleanup --stale-files --on /d --while-running", "cleanup --leftovers --on /d --beside-broker"),
            ("recover --after-recovery clean --ignore-clean-shutdown", "recover --hand-over clean --distrust-marker"),
        ] {
            assert_eq!(parsed(alias), parsed(option));
        }
    }

    #[test]
    fn partitions_are_listed_with_spaces_or_commas() {
        let args = parse(&["recover", "--partition", "a-0,b-1", "c-2", "--json"]).unwrap();
        let Some(Command::Recover(recover)) = args.command else { panic!("not recover") };
        let names: Vec<String> = recover.partition.iter().map(ToString::to_string).collect();
        assert_eq!(names, ["a-0", "b-1", "c-2"]);
    }
}
